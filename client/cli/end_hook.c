#include "client/cli/end_hook.h"

#include <stddef.h>

static void (*pending)(void *user, int code);
static void *pending_user;

void end_hook_set(void (*hook)(void *user, int code), void *user)
{
    pending = hook;
    pending_user = user;
}

void end_hook_run(int code)
{
    void (*hook)(void *user, int code) = pending;

    pending = NULL;
    if (hook != NULL) {
        hook(pending_user, code);
    }
}

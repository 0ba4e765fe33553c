#include "client/cli/source_failure.h"

#include <stdlib.h>

#include "proto/base/check.h"

#define VARIABLE "FLYRPC_MARK_SOURCE_FAILURE"
#define MEMBER "source_failure"

static bool noted;

void source_failure_ask(bool asks)
{
    FLY_CHECK((asks ? setenv(VARIABLE, "1", 1) : unsetenv(VARIABLE)) == 0);
}

bool source_failure_take(json_t *output)
{
    return json_object_del(json_object_get(output, "error"), MEMBER) == 0;
}

bool source_failure_is_asked(void)
{
    return getenv(VARIABLE) != NULL;
}

void source_failure_note(void)
{
    noted = true;
}

void source_failure_mark(json_t *output)
{
    if (noted && source_failure_is_asked()) {
        (void)json_object_set_new(json_object_get(output, "error"), MEMBER, json_true());
    }
}

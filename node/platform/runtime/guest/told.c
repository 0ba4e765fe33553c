#include "node/platform/runtime/guest/told.h"

#include <stdbool.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_REFUSED = 127, EXIT_SIGNAL = 128 };

static void tell(enum told_kind kind, int number)
{
    struct told told = {.kind = kind, .number = number};

    if (write(TOLD_FD, &told, sizeof told) < 0) {
        (void)number; /* nobody asked: the exit code says most of it */
    }
}

void told_say(int status)
{
    bool killed = WIFSIGNALED(status);

    tell(killed ? TOLD_SIGNAL : TOLD_CODE, killed ? WTERMSIG(status) : WEXITSTATUS(status));
}

void told_end(int status)
{
    _exit(WIFSIGNALED(status) ? EXIT_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status));
}

void told_refuse(int error)
{
    tell(TOLD_REFUSED, error);
    _exit(EXIT_REFUSED);
}

void told_no_user(void)
{
    tell(TOLD_NO_USER, 0);
    _exit(EXIT_REFUSED);
}

void told_no_group(int index)
{
    tell(TOLD_NO_GROUP, index);
    _exit(EXIT_REFUSED);
}

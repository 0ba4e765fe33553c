#include "node/platform/runtime/guest/guard.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/pidfd.h>

#include "node/platform/runtime/guest/told.h"

int guard_run(void)
{
    struct pollfd events[] = {{.fd = TOLD_FD}, {.fd = GUARD_PROGRAM_FD, .events = POLLIN}};
    sigset_t all;

    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, NULL);
    while (poll(events, 2, -1) < 0 && errno == EINTR) {
    }
    (void)pidfd_send_signal(GUARD_PROGRAM_FD, SIGKILL, NULL, 0);
    return EXIT_SUCCESS;
}

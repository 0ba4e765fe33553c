/* session_interrupt - lets a signal handler end the waits of all sessions. */
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "client/lib/session/session_parts.h"
#include "proto/base/check.h"

/* Written by the signal handler; one per process, as signals are. -1: not made yet. */
static atomic_int interrupt_fd = -1;
static atomic_bool interrupted;

void session_prepare_interrupts(void)
{
    if (atomic_load(&interrupt_fd) < 0) {
        const int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
        FLY_CHECK(fd >= 0);
        atomic_store(&interrupt_fd, fd);
    }
}

void session_interrupt(void)
{
    const uint64_t one = 1;
    int fd = atomic_load(&interrupt_fd);
    int saved = errno;

    atomic_store(&interrupted, true);
    if (fd >= 0) {
        ssize_t written = write(fd, &one, sizeof one);
        (void)written; /* full means that it is readable already */
    }
    errno = saved;
}

bool session_resume(void)
{
    eventfd_t count = 0;

    (void)eventfd_read(atomic_load(&interrupt_fd), &count);
    return atomic_exchange(&interrupted, false);
}

int session_interrupt_fd(void)
{
    return atomic_load(&interrupt_fd);
}

bool session_interrupted(void)
{
    return atomic_load(&interrupted);
}

bool session_stopped(const struct session *session)
{
    struct pollfd fd = {.fd = session->stop_fd, .events = POLLIN};

    return session_interrupted() || (fd.fd >= 0 && poll(&fd, 1, 0) == 1);
}

#include "client/cli/hangup.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>

#include "client/cli/command.h"

static atomic_bool armed;

/* A closed terminal sends several signals, and only the first may interrupt. */
static void on_hangup(int number)
{
    const int saved = errno;

    (void)number;
    if (atomic_exchange(&armed, false)) {
        session_interrupt();
    }
    errno = saved;
}

void hangup_arm(void)
{
    const struct sigaction action = {.sa_handler = on_hangup};
    struct sigaction before;

    if (sigaction(SIGHUP, NULL, &before) == 0 && before.sa_handler != SIG_IGN) {
        atomic_store(&armed, true);
        (void)sigaction(SIGHUP, &action, NULL);
    }
}

void hangup_disarm(void)
{
    atomic_store(&armed, false);
}

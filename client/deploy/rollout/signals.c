#include "client/deploy/rollout/signals.h"

#include <signal.h>
#include <unistd.h>

#include "client/lib/output/exits.h"
#include "client/lib/session/session.h"

static volatile sig_atomic_t caught;
static volatile sig_atomic_t deferred;
static struct sigaction before_sigint;
static struct sigaction before_sigterm;

static void on_signal(int number)
{
    if (caught != 0) {
        _exit(EXIT_INTERRUPTED);
    }
    caught = number;
    if (deferred == 0) {
        session_interrupt();
    }
}

void deploy_watch_defer_signals(void)
{
    const struct sigaction action = {.sa_handler = on_signal};

    deferred = 1;
    (void)sigaction(SIGINT, &action, &before_sigint);
    (void)sigaction(SIGTERM, &action, &before_sigterm);
}

void deploy_watch_deliver_signals(void)
{
    deferred = 0;
    if (caught != 0) {
        session_interrupt();
    }
}

void deploy_watch_restore_signals(void)
{
    deploy_watch_deliver_signals();
    (void)sigaction(SIGINT, &before_sigint, NULL);
    (void)sigaction(SIGTERM, &before_sigterm, NULL);
}

int deploy_watch_caught_signal(void)
{
    return caught;
}

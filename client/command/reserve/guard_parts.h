/* guard_parts - what the client and its guard process exchange. Nobody else includes it. */
#ifndef FLY_CLIENT_COMMAND_RESERVE_GUARD_PARTS_H
#define FLY_CLIENT_COMMAND_RESERVE_GUARD_PARTS_H

#include <signal.h>
#include <stdatomic.h>

#include "client/command/reserve/guard.h"
#include "client/command/reserve/guard_relay.h"

enum { GUARD_VARIABLES_SIZE = 8 << 20 };

struct guard_shared {
    /* The guard's SIGTSTP may merge with the terminal's, so the signal cannot say who sent it. */
    atomic_bool suspends;
    char variables[GUARD_VARIABLES_SIZE]; /* "NAME=value" strings, up to an empty one */
};

struct guard_order {
    enum { ORDER_START, ORDER_RENEWED, ORDER_STOP, ORDER_SIGNAL } kind;
    struct hold_grant grant;    /* START, RENEWED */
    enum hold_cause cause;      /* STOP */
    struct relay_signal signal; /* SIGNAL */
};

/* The guard's whole life. It begins with all signals blocked, and `mask` is for the command. */
_Noreturn void hold_guard_process_run(int socket, struct guard_shared *shared, char *const *program,
                                      const sigset_t *mask);
/* Makes the timerfd readable at this time of the boot clock. */
void hold_guard_set_alarm(int alarm, int64_t at_ms);

#endif

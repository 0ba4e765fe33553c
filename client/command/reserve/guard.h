/*
 * guard - runs a held command below a process that stops it in time. Shell.
 *
 *     shell ── flyrpc (renews) ── guard (own session) ─┬─ command ── its children
 *                                                      └─ witness, twin
 *
 * The client may block on the network or on its output, and may be stopped or killed. The guard
 * waits only for its hold_timer, its children and the client's orders.
 *
 * The command stays in the client's process group, so the terminal, a pipeline and job control
 * treat it as if the shell had started it. The command gets those of the client's signals that
 * it has not had itself (guard_relay.h). The client suspends itself when the command is suspended.
 * One guard for each process.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_GUARD_H
#define FLY_CLIENT_COMMAND_RESERVE_GUARD_H

#include <stddef.h>
#include <sys/types.h>

#include "client/command/reserve/hold_timer.h"
#include "proto/base/status.h"

enum { GUARD_CANNOT_RUN = 126, GUARD_NOT_FOUND = 127 }; /* the shell's exit codes */

struct guard_report {
    enum guard_news {
        GUARD_NOTHING,
        GUARD_STOPPING, /* the processes got their first signal */
        GUARD_STUCK,    /* `process` may not be killed, and the guard waits for its end */
        GUARD_FINISHED, /* no process is left, and nothing follows */
    } news;
    enum hold_cause cause;
    pid_t process;
    int status; /* FINISHED: the command's, as of waitpid */
};

/* Forks the guard, which waits for hold_guard_start or for the client's end. Call it before the
 * first connection, because that starts threads. A signal that was ignored at the program's start
 * is ignored again from here on. */
enum fly_status hold_guard_create(char *const *program, struct fly_error *error);
/* For the command's environment. */
void hold_guard_set_variable(const char *name, const char *value);
/* Starts the command. The client prints `suspension_note` when it is suspended, and borrows it. */
void hold_guard_start(const struct hold_grant *grant, const char *suspension_note);
void hold_guard_renewed(const struct hold_grant *grant);
void hold_guard_stop(enum hold_cause cause);
/* Readable while a report waits. */
int hold_guard_fd(void);
/* Waits for a report until this time of the boot clock. After GUARD_FINISHED, the client has its
 * terminal back, and its signals as after hold_guard_shield. */
struct guard_report hold_guard_wait(int64_t until_ms);
/* The next SIGINT or SIGTERM does not interrupt the client, which has a machine to give back. */
void hold_guard_shield(void);
/* Whether the client has had SIGHUP, SIGINT or SIGTERM since the command's start. */
bool hold_guard_was_cancelled(void);

#endif

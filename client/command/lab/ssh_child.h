/* ssh_child - runs ssh in this process's job, and passes signals on to it. One for each process. */
#ifndef FLY_CLIENT_COMMAND_LAB_SSH_CHILD_H
#define FLY_CLIENT_COMMAND_LAB_SSH_CHILD_H

#include <stdbool.h>
#include <stddef.h>

#include "client/command/lab/ssh_settings.h"

/* Forks the supervisor, which is outside the job, so that no suspension reaches it. Call it before
 * the first connection, because that starts threads. */
void ssh_child_create_supervisor(int (*await_end)(void *user), void *user, void *order,
                                 size_t size);
/* From ssh's start on, each SIGUSR1 runs a second ssh with these arguments, which it borrows.
 * Without this call, the signal is ignored. */
void ssh_child_pass_warnings(const char *const *argv);
/* ssh ends with this process. The proxies of `settings`, which may be NULL, share no connection.
 * Returns an errno. One of the next two functions follows a success. */
int ssh_child_start(const char *const *argv, const struct ssh_settings *settings);
/* Starts the supervisor with a copy of `order`. If its `await_end` returns, with a code from 1 to
 * 255, ssh is ended, and *was_ended is true. Returns that code, or else ssh's as a shell reports
 * it. */
int ssh_child_supervise(bool *was_ended);
/* Below a guard: waits for ssh, and after a signal for the remote work too. Returns its code. */
int ssh_child_follow(bool has_terminal);

#endif

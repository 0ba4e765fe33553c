/* ssh_child - runs ssh in this process's job, and passes signals on to it. One for each process. */
#ifndef FLY_CLIENT_COMMAND_LAB_SSH_CHILD_H
#define FLY_CLIENT_COMMAND_LAB_SSH_CHILD_H

#include <stdbool.h>
#include <stdint.h>

/* ssh ends with this process. Returns an errno. */
int ssh_child_start(const char *const *argv);
/* Readable when ssh_child_wait has something to do. */
int ssh_child_fd(void);
/* Returns whether ssh has ended before this time of the boot clock. */
bool ssh_child_wait(int64_t until_ms);
/* Ends ssh, and waits for that. */
void ssh_child_stop(void);
/* After its end: its exit code, as a shell reports it. */
int ssh_child_code(void);
/* Below a guard: waits for ssh, and after a signal for the remote work too. Returns that code. */
int ssh_child_follow(bool has_terminal);

#endif

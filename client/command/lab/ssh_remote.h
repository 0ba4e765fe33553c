/*
 * ssh_remote - the line that `flyrpc ssh` gives the remote shell.
 *
 * sshd leaves a command running when its client goes away, unless the command has a terminal. A
 * terminal would merge and alter the output, so the line starts a watcher instead, which ends the
 * session's processes once sshd has gone.
 */
#ifndef FLY_CLIENT_COMMAND_LAB_SSH_REMOTE_H
#define FLY_CLIENT_COMMAND_LAB_SSH_REMOTE_H

#include <stdbool.h>

enum { SSH_REMOTE_END_MS = 2000 }; /* from the end of the connection to that of the processes */

/* Passes on the reservation's variables, which must be in the environment. A `program` of one word
 * is shell code, several words stay as they are, and none means a login shell. The caller frees the
 * line. */
char *ssh_remote_line(char *const *program, bool has_terminal);

#endif

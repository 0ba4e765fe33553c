/*
 * ssh_remote - the line that `flyrpc ssh` gives the remote shell.
 *
 * An SSH server leaves a command running when its client goes away, unless the command has a
 * terminal. A terminal would merge and alter the output, so the line starts a watcher instead,
 * which ends the session's processes once the server's process has gone.
 *
 * The login shell may be fish or tcsh, and only starts `sh`. The script for that travels encoded
 * in a variable, where neither a shell's quoting rules nor `pkill -f` reach it.
 */
#ifndef FLY_CLIENT_COMMAND_LAB_SSH_REMOTE_H
#define FLY_CLIENT_COMMAND_LAB_SSH_REMOTE_H

#include <stdbool.h>

enum { SSH_REMOTE_END_MS = 2000 }; /* from the end of the connection to that of the processes */

/* Passes on the reservation's variables, which must be in the environment. One word is a line for
 * the account's shell, and so are several with `joins`, as under ssh. Otherwise they stay as they
 * are. None means a login shell. The caller frees the line. */
char *ssh_remote_line(char *const *program, bool joins, bool has_terminal);
/* A line for a second connection, because ssh cannot pass a signal on. It sends SIGUSR1 as
 * descendants_signal_handlers does, among the processes of this program's first line. It fails if
 * none has a handler within a few seconds. The caller frees it. */
char *ssh_remote_warning_line(void);

#endif

/*
 * ssh_link - puts this program first in PATH under the name `ssh`, to adjust the calls of others.
 *
 * A cleaning's own `ssh` thus gets the remote watcher (ssh_plain.h). The link also brings an
 * option to the ssh of each ProxyJump and ProxyCommand, which OpenSSH does not hand on.
 */
#ifndef FLY_CLIENT_COMMAND_LAB_SSH_LINK_H
#define FLY_CLIENT_COMMAND_LAB_SSH_LINK_H

#include "client/lib/scratch.h"

/* A shared connection would outlast the reservation, or end with another job's. */
#define SSH_UNSHARED "-oControlPath=none"

/* Gives `put` the new PATH. The caller removes the directory afterwards. False: errno. */
bool ssh_link_enter_path(char directory[static SCRATCH_PATH_SIZE],
                         void (*put)(const char *name, const char *value));
/* From here on, `ssh` is OpenSSH's for this process. */
void ssh_link_leave_path(void);
/* Whether this program was started through the link. */
bool ssh_link_is_called(void);

/* Like ssh_link_enter_path, for the proxies of this process's ssh. Returns the path of that ssh,
 * which the caller frees. NULL: there is no link. */
char *ssh_link_enter_for_proxies(char directory[static SCRATCH_PATH_SIZE]);
/* If this process is such a proxy, it becomes an ssh that shares no connection. */
void ssh_link_become_proxy(int argc, char **argv);

#endif

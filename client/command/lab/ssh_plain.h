/*
 * ssh_plain - makes a cleaning's own `ssh` to its machine end there too, as `flyrpc ssh` does.
 *
 * The remote command would otherwise outlive a stopped cleaning, and harm the next holder. The
 * cleaning's PATH therefore begins with a directory in which `ssh` is a link to this program.
 */
#ifndef FLY_CLIENT_COMMAND_LAB_SSH_PLAIN_H
#define FLY_CLIENT_COMMAND_LAB_SSH_PLAIN_H

#include "client/lib/scratch.h"

/* For the guard's command. The caller removes the directory afterwards. False: errno. */
bool ssh_plain_enter_path(char directory[static SCRATCH_PATH_SIZE]);
/* If ssh_link_is_called. */
int ssh_plain_main(int argc, char **argv);

#endif

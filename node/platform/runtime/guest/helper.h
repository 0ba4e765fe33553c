/*
 * helper - what flyinit does as the program of an exec session, so that an image needs no shell and
 * no tar:
 *
 *   flyinit --exec-in DIRECTORY PROGRAM...   sets the session's variables, enters DIRECTORY unless
 *                                            it is empty, and becomes the program
 *   flyinit --copy-files [PATH...]           serves one request of proto/exec/copy.h on its input
 *                                            and output. The mounts at the paths outlast the VM
 *
 * The first form runs after the app's variables are loaded, and after its start script.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_HELPER_H
#define FLY_NODE_RUNTIME_GUEST_HELPER_H

#define HELPER_EXEC_OPTION "--exec-in"
#define HELPER_COPY_OPTION "--copy-files"
/* Precedes a path that is no mount, but a file that the keeper has linked into a volume. */
#define HELPER_KEPT_PREFIX "kept="
/* Followed by a number from 0, with the value NAME=VALUE. Arguments would be visible in `ps`. */
#define HELPER_VARIABLE_PREFIX "FLYLIGHT_EXEC_"

/* Both return an exit code. */
int helper_exec(const char *directory, char **command);
int helper_copy(char *const *durable_paths);

#endif

/*
 * env - the variables that a user gave a program. They are in a file that its VM alone sees, as
 * NAME=VALUE and a NUL each, since what describes the VM to its runtime is stored on the host.
 */
#ifndef FLY_NODE_RUNTIME_GUEST_ENV_H
#define FLY_NODE_RUNTIME_GUEST_ENV_H

#include <stdbool.h>

#define ENV_FILE "/run/flyenv"
/* With an image, /run belongs to the program, which may change its owner or mount over it. */
#define ENV_FILE_IN_DEV "/dev/.fly/env"

/* See proto/model/container/env_names.h, which programs in a VM may not include. */
#define GUEST_SEALED_PREFIX "FLYLIGHT_SEALED_"
#define GUEST_SEALED_KEY GUEST_SEALED_PREFIX "KEY"
#define GUEST_SEALED_MAGIC "flylight-sealed-1\n"
enum { GUEST_VARIABLE_BYTES_MAX = (128 << 10) - 1 };
#define GUEST_LARGE_VALUES "/dev/shm/flylight-"

/* Into the environment of this process, if there are any. With `keep_term`, TERM stays as it is.
 * Replaces the `arguments` that stand for a sealed word; the list ends with NULL. False: errno. */
bool env_take(const char *path, bool keep_term, char **arguments);

#endif

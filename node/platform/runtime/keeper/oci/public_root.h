/*
 * public_root - a path to the VM's root directory that the VM's users may traverse. runc mounts the
 * root as such a user, and the state directory is private. Only the runtime's `create` sees this
 * mount; on the host, the directory stays empty. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_PUBLIC_ROOT_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_PUBLIC_ROOT_H

#include <stdbool.h>

#define PUBLIC_ROOT "/run/flylight-root"

/* For child_way's `prepare`, with and without an image. False: errno. */
bool public_root_of_image(void);
bool public_root_of_host(void);

#endif

/* unseal - decrypts the secrets that a VM mounts (proto/model/container/env_names.h). */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_UNSEAL_H
#define FLY_NODE_RUNTIME_KEEPER_FS_UNSEAL_H

#include <stdbool.h>

/* Whether the open file is encrypted. */
bool unseal_is_needed(int file);
/* Writes the content of `from` to the empty file `to`, which is in memory and open for reading and
 * writing. `env_file` has the key, and may be NULL. False: errno. */
bool unseal_copy(const char *env_file, int from, int to);

#endif

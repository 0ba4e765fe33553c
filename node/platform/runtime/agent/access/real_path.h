/* real_path - resolves the symbolic links in a path whose end need not exist. Shell. */
#ifndef FLY_NODE_RUNTIME_AGENT_ACCESS_REAL_PATH_H
#define FLY_NODE_RUNTIME_AGENT_ACCESS_REAL_PATH_H

#include <limits.h>
#include <stdbool.h>

/* Decides whether to follow a link in `directory`, which is a real path. */
typedef bool real_path_trust(const char *directory, const void *user);

/* `path` is absolute. With a NULL `trust`, all links are followed. False: errno, which is EPERM for
 * a link that is not trusted. */
bool real_path(const char *path, real_path_trust *trust, const void *user,
               char out[static PATH_MAX]);

#endif

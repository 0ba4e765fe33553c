/*
 * suspension - tells the user that failover is suspended, or is about to be.
 */
#ifndef FLY_CLIENT_COMMAND_VOLUME_SUSPENSION_H
#define FLY_CLIENT_COMMAND_VOLUME_SUSPENSION_H

#include "client/cli/command.h"

enum { SUSPENSION_NAMES_SIZE = 256 };

/* "blog, shop and 3 more" */
void suspension_names(char *const *apps, size_t count, char out[static SUSPENSION_NAMES_SIZE]);
/* After a node or slice was removed: warns if too few nodes are left for the apps' failover. */
void suspension_warn(struct command *command, const char *node_or_slice);
/* Says so if a shutdown of this slice's node would end etcd's quorum. */
void suspension_warn_of_shutdown(struct command *command, const char *slice);

#endif

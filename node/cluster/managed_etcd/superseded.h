/*
 * superseded - what a node keeps of a store that another one has replaced, until an admin deletes
 * it:
 *
 *   STATE/etcd/NAME/superseded            the member's data stays when the node gets another seat
 *   STATE/slices/ID.superseded-TIME/vms   a log that was led there, and a list of its VMs
 *
 * Shell.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_SUPERSEDED_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_SUPERSEDED_H

#include "node/statedir/folder.h"

#define SUPERSEDED_FILE "superseded"

/* `data`: a member's directory in `etcd`. */
bool superseded_is(const struct folder *etcd, const char *data);
enum fly_status superseded_set(const struct folder *etcd, const char *data, bool is_superseded,
                               struct fly_error *error);
/* Whether the state directory has any of the above. */
bool superseded_exists(const char *state);

#endif

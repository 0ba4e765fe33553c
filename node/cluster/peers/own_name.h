/*
 * own_name - the address for which a host name of this machine stands. Shell; the lookups block.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_OWN_NAME_H
#define FLY_NODE_CLUSTER_PEERS_OWN_NAME_H

#include "node/config/host_name.h"
#include "node/statedir/settings.h"

/* Sets *out, except for `nat`. `last` is the result of the previous start, and may be empty.
 * UNAVAILABLE: the name has no address now, or several that are equally likely. */
enum fly_status own_name_resolve(const char *name, const struct settings_found *last,
                                 struct settings_found *out, struct fly_error *error);

/* Chooses among a name's addresses: `last` if the name still has it, and otherwise, in the family
 * of the first address, one that `is_local` accepts or the only one. NULL: none of these. */
const struct config_address *own_name_choose(const struct host_addresses *all, const char *last,
                                             bool (*is_local)(const char *host));

/* Replaces the host names in the settings with addresses. `stored` is the content of node.json,
 * and may be empty. *found has a name only if the node advertises one. An advertised name that does
 * not resolve keeps its last address, and such a name in `join` is dropped; both are logged.
 * UNAVAILABLE: another name does not resolve. */
enum fly_status own_name_resolve_settings(struct node_config *config,
                                          const struct node_settings *stored,
                                          struct settings_found *found, struct fly_error *error);

/* If `found` is about the name that `init` or `join` stored, moves the stored addresses there. */
void own_name_follow(struct node_settings *stored, const struct settings_found *found);

#endif

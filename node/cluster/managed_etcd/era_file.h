/*
 * era_file - STATE/etcd/era, the highest store that this node has heard of. It keeps the node away
 * from a store that was given up, even if no member of the later store runs. It also says whether
 * that store is proven. The first era needs no file. Shell.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_ERA_FILE_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_ERA_FILE_H

#include <stdint.h>

#include "node/cluster/managed_etcd/council_era.h"
#include "node/statedir/folder.h"

/* Era 0: there is no file, or it is unreadable. */
struct council_store era_file_read(const struct folder *etcd, bool *is_proven);
enum fly_status era_file_write(const struct folder *etcd, struct council_store store,
                               bool is_proven, struct fly_error *error);

#endif

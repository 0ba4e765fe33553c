/* seat_file - STATE/etcd/seat, which says how this node's etcd member starts. Shell. */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_SEAT_FILE_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_SEAT_FILE_H

#include <stdint.h>

#include "node/cluster/managed_etcd/roster.h"
#include "node/statedir/folder.h"

/* Only 0.19.0 and earlier wrote RESCUED, for data whose rescue they had not finished. */
enum member_way { JOINS, FOUNDS, RESCUED };

enum fly_status seat_file_write(const struct folder *etcd, uint32_t seat, enum member_way way,
                                const char *members, struct fly_error *error);
/* Changes nothing if there is no file. */
enum fly_status seat_file_read(const struct folder *etcd, uint32_t *seat, enum member_way *way,
                               char members[static ROSTER_TEXT_SIZE], struct fly_error *error);

#endif

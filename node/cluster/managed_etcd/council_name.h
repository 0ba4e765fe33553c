/* council_name - the name of a seat's member in etcd, and of its sockets. Pure. */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_NAME_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_NAME_H

#include "node/cluster/managed_etcd/council.h"

/* Such as "0a1b2c3d4e5f6071-1000002". */
enum { COUNCIL_NAME_SIZE = 26 };
void council_name(const struct node_id *node, uint32_t seat, char out[static COUNCIL_NAME_SIZE]);
/* False: it is none. */
bool council_name_read(const char *name, struct node_id *node, uint32_t *seat);

#endif

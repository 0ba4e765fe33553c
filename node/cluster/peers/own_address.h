/*
 * own_address - whether this host has the addresses that its node is to listen at. Shell.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_OWN_ADDRESS_H
#define FLY_NODE_CLUSTER_PEERS_OWN_ADDRESS_H

#include "node/config/config.h"

/* Waits for them: after a boot the network may come later than the node. UNAVAILABLE: one is still
 * missing then; names it, those that the host has, and what to type if it has moved. */
enum fly_status own_address_wait(const struct config_run *run, int64_t timeout_ms,
                                 struct fly_error *error);

#endif

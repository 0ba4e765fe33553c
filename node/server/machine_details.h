/*
 * machine_details - how an edge reads conditions on labels, and which address it shows for a
 * machine.
 */
#ifndef FLY_NODE_SERVER_MACHINE_DETAILS_H
#define FLY_NODE_SERVER_MACHINE_DETAILS_H

#include "node/server/handler.h"
#include "proto/model/machine_labels.h"

/* Reads a request's `where`. False: refused here. */
bool front_take_where(struct rpc_call *call, const char *text, char out[static FLY_WHERE_SIZE]);

/* The keys of `where` that no machine has; none while some machines are unknown. Returns `out`. */
char *front_unknown_keys(const struct front *f, const char *where, char out[static FLY_WHERE_SIZE]);

/* A host has no row. If `address` is empty and the machine is a host, this fills in where the
 * host's VMs answer. */
void front_complete_address(const struct front *f, uint32_t slice, const char *machine,
                            char address[static FLY_MACHINE_ADDRESS_SIZE]);

#endif

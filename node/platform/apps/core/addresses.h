/*
 * addresses - the addresses of the names of routed processes (App.addresses). Pure.
 *
 * Without etcd, both sides of a partition may give out one address. The app whose name sorts first
 * keeps it. The other's callers use relays until its next deploy.
 */
#ifndef FLY_NODE_APPS_CORE_ADDRESSES_H
#define FLY_NODE_APPS_CORE_ADDRESSES_H

#include "node/platform/apps/core/draft.h"
#include "proto/base/private_subnet.h"

/* Initially all zero. It has 64 KiB. */
struct address_holders {
    const Fly__V1__App *of[PRIVATE_REPLICAS_FIRST];
};

void addresses_add_holder(struct address_holders *holders, const Fly__V1__App *app);
/* The address of the process's name; 0: it has none. All records are in `holders`. */
uint32_t addresses_find(const struct address_holders *holders, const Fly__V1__App *app,
                        const char *process);
/* Gives each routed process of the draft an address, and keeps those that it has. A destroyed app
 * gets its former ones back if they are free. Only the other apps are in `holders`, which changes.
 */
void addresses_assign(struct address_holders *holders, struct app_draft *d);

#endif

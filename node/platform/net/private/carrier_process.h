/*
 * carrier_process - the node's hold on its carrier (node/platform/net/private/daemon.h). It takes
 * over the carrier of the previous node, or starts one, and replaces one that exits or hangs.
 * Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PRIVATE_CARRIER_PROCESS_H
#define FLY_NODE_NET_PRIVATE_CARRIER_PROCESS_H

#include <uv.h>

#include "node/platform/net/private/control.h"
#include "node/platform/net/private/owners.h"

struct carrier_process;

struct carrier_process_config {
    uv_loop_t *loop;
    int directory; /* the state directory; borrowed */
    uint32_t slice;
    /* The carrier's state after all orders so far. */
    void (*reported)(void *user, const struct carrier_report *report);
    /* The carrier has ended. The next one knows only the device. */
    void (*ended)(void *user);
    void *user;
};

struct carrier_process *carrier_process_create(const struct carrier_process_config *config);
/* Leaves the carrier running. Its handle closes in the loop's next turns. */
void carrier_process_destroy(struct carrier_process *p);

/* Starts a carrier unless there is one. Returns carrier_process_is_ready. */
bool carrier_process_start(struct carrier_process *p, int64_t now_ms);
/* Kills the carrier, if there is one. `ended` runs before this returns. */
void carrier_process_end(struct carrier_process *p);
void carrier_process_tick(struct carrier_process *p, int64_t now_ms);
int64_t carrier_process_deadline(const struct carrier_process *p);

/* `fd` stays the caller's; -1: none. False: the carrier is not ready, or is far behind. */
bool carrier_process_order(struct carrier_process *p, const struct carrier_order *order, int fd);
/* The same for the addresses of the replicas. `complete`: there are no others. */
bool carrier_process_route(struct carrier_process *p, const struct owners *owners, bool complete);
bool carrier_process_is_ready(const struct carrier_process *p);
/* It is ready, and has answered all orders. */
bool carrier_process_is_idle(const struct carrier_process *p);
/* It runs another executable than this node, as after an upgrade. */
bool carrier_process_is_outdated(const struct carrier_process *p);

/* The node keeps the router's device open too, so packets wait while it replaces the carrier. */
bool carrier_process_has_device(const struct carrier_process *p);
/* Takes `fd` over, in place of an earlier device. */
void carrier_process_take_device(struct carrier_process *p, int fd);

#endif

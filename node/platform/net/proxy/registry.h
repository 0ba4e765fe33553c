/*
 * registry - keeps this node's table of names (names.h): by the events of all slices, and by lists
 * of their VMs where a slice is new here or its log began anew.
 *
 * The slice here is read from its log, the others' owners are asked, one after the other. A slice
 * whose owner is down keeps its names: programs outlive their node. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PROXY_REGISTRY_H
#define FLY_NODE_NET_PROXY_REGISTRY_H

#include "node/cluster/peers/links.h"
#include "node/cluster/peers/streams.h"
#include "node/platform/net/proxy/names.h"
#include "node/slice/core/leader/owner.h"

struct registry;

/* Pointers are borrowed for its life. */
struct registry_config {
    struct streams *streams;
    struct links *links; /* NULL: there are no other nodes (dev) */
    /* Of a slice that is led here; NULL: not now. */
    struct owner *(*owner)(void *user, uint32_t tag);
    void *user;
};

struct registry *registry_create(const struct registry_config *config);
void registry_destroy(struct registry *r);

/* Any slice's next event, as the catalog gets it. */
void registry_event(struct registry *r, const struct event *event);
/* As names_put. registry_list_again replaces such entries with the log's. */
void registry_put(struct registry *r, const struct vm *vm);
void registry_list_again(struct registry *r, uint32_t slice);
/* Whether this host has VMs and has not read its log yet. The table is incomplete meanwhile. */
void registry_await_log(struct registry *r, bool awaited);
/* Lists that are missing. Nearly free when none is. */
void registry_tick(struct registry *r, int64_t now_ms);
int64_t registry_deadline(const struct registry *r);

const struct names *registry_names(const struct registry *r);
/* It has the names of all slices whose owner is alive. */
bool registry_complete(const struct registry *r);

#endif

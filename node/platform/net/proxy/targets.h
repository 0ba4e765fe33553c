/*
 * targets - the destinations of routes that the backend of an app's name does not reach: other
 * services and ports, and this node's dashboard.
 *
 * Each target has a backend of its own, with a server for each replica that has a place (places.h).
 * HAProxy reaches the other replicas through a Unix socket in its private directory, which
 * node/platform/net/ports connects to one. No port opens for a target anywhere. Shell; the loop's
 * thread.
 */
#ifndef FLY_NODE_NET_PROXY_TARGETS_H
#define FLY_NODE_NET_PROXY_TARGETS_H

#include "node/platform/net/proxy/haproxy.h"
#include "node/platform/net/proxy/places.h"

/* Host names are looked up in lower case, so no visitor can name such a backend. */
#define PROXY_TARGET_PREFIX "T"
/* A socket on which the node listens for as long as on those of the targets. */
#define PROXY_TARGETS_PROBE "probe.sock"

static inline bool proxy_target_has_name(const char *name)
{
    return name[0] == PROXY_TARGET_PREFIX[0];
}

struct proxy_target {
    char backend[24]; /* the name of its backend, and of its socket */
    char app[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    char service[FLY_NAME_SIZE];
    uint16_t port; /* 0: the service's web port */
    bool dashboard;
};

struct proxy_targets {
    const struct haproxy_config *config;
    struct proxy_target *items; /* ordered by backend */
    size_t count;
    uint64_t version;
};

void proxy_targets_clear(struct proxy_targets *all);
void proxy_targets_add(struct proxy_targets *all, const struct proxy_target *target);
/* The port of the VM to which the target leads; 0: none. `app` may be NULL. */
uint16_t proxy_target_port(const struct proxy_target *target, const Fly__V1__App *app,
                           const struct named_vm *vm);

/* These accept NULL, for a node that serves no names. */
uint64_t proxy_targets_version(const struct proxy_targets *all);
/* NULL: no target has this backend. */
const struct proxy_target *proxy_targets_find(const struct proxy_targets *all, const char *backend);
/* Adds the targets to the sorted `copies`, and returns the reallocated array. */
struct plan_copy *proxy_targets_extend(const struct proxy_targets *all, const struct places *places,
                                       struct plan_copy *copies, uint32_t *count);
/* As traffic_log_take, but a target's requests count for its app. */
void proxy_targets_take_traffic(const struct proxy_targets *all, struct traffic_log *log,
                                traffic_fn *each, void *user);

#endif

/*
 * ingress - VMs of the whole cluster at http://NAME.localhost:7480/ on this edge, at
 * http://NAME.local/ on its LAN, and at NAME.DOMAIN.
 *
 * It hands HAProxy (haproxy.h) what the table of names says, and tells users where a VM is.
 * Requests travel over TLS to hosts that offer it. Names of nodes and their machines are never a
 * VM's: browsers send the cookies of a dashboard there to all ports. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PROXY_INGRESS_H
#define FLY_NODE_NET_PROXY_INGRESS_H

#include "node/cluster/peers/directory.h"
#include "node/cluster/peers/hosts.h"
#include "node/platform/apps/core/app_source.h"
#include "node/platform/net/proxy/haproxy.h"
#include "node/platform/net/proxy/known_edges.h"
#include "node/platform/net/proxy/places.h"
#include "node/platform/net/proxy/registry.h"
#include "node/server/platform_hooks.h"

struct ingress;
struct lan;
struct proxy_targets;

struct ingress_config {
    const struct registry *registry; /* borrowed, as are the next three */
    const struct directory *directory;
    const struct hosts *hosts;
    const char *node; /* its name */
    struct app_source apps;
    struct route_source routes;
    struct revocation_source revocations;
    const struct proxy_access *access; /* may be NULL */
    struct lan *lan;                   /* may be NULL */
    struct haproxy_config haproxy;
};

/* As haproxy_create. */
enum fly_status ingress_create(struct ingress **out, const struct ingress_config *config,
                               struct fly_error *error);
/* NULL is fine, here and below: this node has none. As haproxy_destroy. */
void ingress_destroy(struct ingress *i, bool for_good);

void ingress_tick(struct ingress *i, int64_t now_ms);
int64_t ingress_deadline(const struct ingress *i);

/* The members changed: hosts may be elsewhere. */
void ingress_members(struct ingress *i);
/* As haproxy_domains; NULL: this node serves no names. */
struct domain_proxy *ingress_domains(const struct ingress *i);
/* As domain_proxy_targets. */
const struct proxy_targets *ingress_targets(const struct ingress *i);
/* As haproxy_hosts_port. While HAProxy starts, the port on which it is expected to listen, so that
 * edges fail requests for this host instead of sending them without TLS. */
uint16_t ingress_hosts_port(const struct ingress *i);
/* Whether other edges reach all ports there to which routes lead, of all routed replicas. */
bool ingress_serves_routes(const struct ingress *i);
/* As haproxy_hosts_problem. */
const char *ingress_hosts_problem(const struct ingress *i);
/* As traffic_log_take. */
void ingress_take_traffic(const struct ingress *i, traffic_fn *each, void *user);
/* As blocked_find. */
struct blocked_replica *ingress_blocked(const struct ingress *i, const char *name, size_t *count);
/* Why this node's proxy has been failing for a while. The texts are static. */
struct ingress_fault {
    uint16_t port; /* 0: it works */
    bool names;    /* it serves names; otherwise only this host's replicas, for the edges */
    const char *cause;
    const char *fix; /* the node's name follows */
};
struct ingress_fault ingress_fault(const struct ingress *i);
/* As haproxy_lan_port. */
uint16_t ingress_lan_port(const struct ingress *i);

/* Who has the name and is not `subject`: another user, "a node" and the like; NULL: nobody. Good
 * until the next event. */
const char *ingress_other(const struct ingress *i, const char *name, const char *subject);

void ingress_find(const struct ingress *i, const struct vm *vm, struct vm_place *out);

/* The URLs of an app's name, whether or not a replica runs. "": there is none. */
struct ingress_urls {
    char url[256];
    char lan_url[128];
    bool lan_waits;    /* mDNS does not answer for the name yet */
    char warning[256]; /* why a URL is not the usual one */
};
void ingress_urls(const struct ingress *i, const char *name, const char *subject,
                  struct ingress_urls *out);
/* Calls `each` with every host name and domain that this edge routes to the app. */
void ingress_names(const struct ingress *i, const char *name, const char *subject,
                   void (*each)(void *user, const char *host), void *user);

#endif

/*
 * haproxy - the HAProxy of this node, through which browsers reach VMs by name, and other nodes the
 * VMs of this one over TLS.
 *
 * A thread starts it, starts it again when it has ended, and tells it of changes through its
 * runtime socket (plan.h says what). HAProxy reloads only when it needs more backends. It outlives
 * the node: the next node with this state folder takes its sockets over, and no request fails. All
 * its files are in DIR/names. Shell.
 */
#ifndef FLY_NODE_NET_PROXY_HAPROXY_H
#define FLY_NODE_NET_PROXY_HAPROXY_H

#include "node/config/config.h"
#include "node/platform/net/proxy/blocked.h"
#include "node/platform/net/proxy/traffic.h"
#include "node/statedir/identity.h"

struct domain_proxy;
struct haproxy;
struct plan_copy;

enum haproxy_state {
    HAPROXY_STARTS,
    HAPROXY_SERVES,
    HAPROXY_MISSING, /* it is not installed */
    HAPROXY_TAKEN,   /* somebody else has the address */
    HAPROXY_SHARED,  /* another node of this cluster has it, and serves the same names */
    HAPROXY_FAILED,  /* it ended at once: the log says why */
};

/* Pointers are borrowed for its life. */
struct haproxy_config {
    const char *dir; /* the state folder */
    const struct node_config *settings;
    struct config_names names;
    const char *domain_cert;         /* a file; "": for names it shows the node's own too */
    const struct identity_tls *tls;  /* the node's own */
    const char *cluster;             /* its id */
    char vm_host[CONFIG_HOST_SIZE];  /* where VMs here have their ports */
    char lan_host[CONFIG_HOST_SIZE]; /* the advertised address; "": it is a loopback address */
    uint16_t vm_port_min;
    uint16_t vm_port_max;
    struct config_address dashboard; /* where this node's dashboard listens; port 0: nowhere */
    bool dashboard_https;
};

/* Whether NAME.localhost leads to this address. */
bool haproxy_is_localhost(const struct config_address *at);

/* INTERNAL: the system refused a folder or a descriptor. */
enum fly_status haproxy_create(struct haproxy **out, const struct haproxy_config *config,
                               struct fly_error *error);
/* Waits for the thread. `for_good`: HAProxy ends too, and else after HAPROXY_LEFT_S, unless a new
 * node has taken it over. NULL is fine. */
#define HAPROXY_LEFT_S "60"
void haproxy_destroy(struct haproxy *h, bool for_good);

/* All copies that there are now, sorted by plan_compare, from malloc: taken over (NULL: none).
 * Before the first call HAProxy is not started: it would serve nothing. */
void haproxy_want(struct haproxy *h, struct plan_copy *copies, uint32_t count);
/* The text of HAPROXY_REPLICAS_MAP, from malloc: taken over. Until the first call, the map is that
 * of the previous node's HAProxy. */
void haproxy_want_replicas(struct haproxy *h, char *map);
/* Any thread. */
enum haproxy_state haproxy_state(const struct haproxy *h);
/* The port on which it serves HTTP at `lan_host`; 0: none. */
uint16_t haproxy_lan_port(const struct haproxy *h);
/* Why it does not have port 80, as an errno; 0: it has the port, or does not want it. */
int haproxy_http_error(const struct haproxy *h);
/* Whether some names or VMs exceed the limits of plan.h. */
bool haproxy_is_full(const struct haproxy *h);
/* The part that serves the domains of apps. */
struct domain_proxy *haproxy_domains(const struct haproxy *h);
struct traffic_log *haproxy_traffic(struct haproxy *h);
struct blocked_set *haproxy_blocked(struct haproxy *h);
/* Whether it asks this VM. */
bool haproxy_serves(struct haproxy *h, uint64_t vm);
/* Where it passes on what other nodes ask of VMs here; 0: nowhere. */
uint16_t haproxy_hosts_port(const struct haproxy *h);

/* Why other nodes reach this host's VMs without TLS, as a static note for gossip; "": they use TLS,
 * or `names` turns it off. */
const char *haproxy_hosts_problem(const struct haproxy *h, const struct config_names *names);
/* Two static texts for a proxy that fails in this state: the cause, and a fix that ends before the
 * node's name. */
const char *const *haproxy_fault_texts(enum haproxy_state state);

#endif

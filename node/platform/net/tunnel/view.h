/*
 * view - what a node knows of the private network, and which processes may reach each other. Pure.
 */
#ifndef FLY_NODE_NET_TUNNEL_VIEW_H
#define FLY_NODE_NET_TUNNEL_VIEW_H

#include "fly/v1/apps.pb-c.h"
#include "node/platform/net/proxy/names.h"

/* What a node knows. */
struct tunnel_view {
    const struct names *names;
    /* NULL: there is no record. */
    const Fly__V1__App *(*app)(const void *user, const char *owner, const char *name);
    /* Whether the node of the VM's host can be reached. */
    bool (*reachable)(const void *user, uint64_t vm);
    const void *user;
    /* All records, in any order. NULL: there are no more. */
    const Fly__V1__App *(*app_at)(const void *user, size_t index);
};

struct tunnel_wish {
    const char *subject; /* the owner of the VM that asks */
    const char *own_app; /* that VM's app, or else its name */
    const char *name;
    const char *process; /* "": none is named */
    bool linked;
    uint32_t own_key;        /* the process_key of the VM that asks */
    const char *own_service; /* the service that it is, or is a one-off run of; NULL or "": none */
    uint32_t port;           /* 0: any */
    bool udp;
    const char *link_owner; /* as Link.owner; NULL or "": none */
    int64_t own_created_ms; /* of the VM that asks */
};

/* 0: the release that is rolling out; 1: the current one. NULL: there is none. */
const Fly__V1__AppRelease *tunnel_release(const Fly__V1__App *app, int i);
/* The process that has this key (process_key.h). NULL: the record, which may be NULL, has none. */
const Fly__V1__AppProcess *tunnel_process(const Fly__V1__App *app, uint32_t key, bool *is_main);
/* The newest version of a process; "" means the main one. NULL: there is none. */
const Fly__V1__AppProcess *tunnel_process_named(const Fly__V1__App *app, const char *name);
bool tunnel_links_to(const Fly__V1__App *app, const char *name);
/* For new connections: reachable hosts come first, and then healthy replicas. 0: it does not run.
 */
int tunnel_rank(const struct tunnel_view *view, const struct named_vm *vm);

enum tunnel_access { TUNNEL_NO_PORT, TUNNEL_PUBLISHED_PORTS, TUNNEL_ALL_PORTS };

/* What a replica of `asker` in the app `own_app` reaches of a process of the same owner. `asker`
 * NULL: a one-off VM, or a replica whose process has left the record. */
enum tunnel_access tunnel_access(const char *own_app, const Fly__V1__AppProcess *asker,
                                 const Fly__V1__App *app, const Fly__V1__AppProcess *p);

#endif

/*
 * choose - which VM a name of the private network means for another VM. Pure.
 *
 * A VM may use these names, and the first that fits counts:
 *
 *   1. The names that it links to. They mean its owner's app or VM, or else that of the user who
 *      has the name (node/net/proxy/names.h).
 *   2. The processes of its own app. For a Compose service, these are the services in its
 *      networks instead (scope.h): first those of its own app, then those of its owner's others.
 *   3. Its own app, and its owner's apps that link to it.
 *
 * An app's name means its main process, unless the request names a process too.
 */
#ifndef FLY_NODE_NET_TUNNEL_CHOOSE_H
#define FLY_NODE_NET_TUNNEL_CHOOSE_H

#include "fly/v1/apps.pb-c.h"
#include "node/net/proxy/names.h"
#include "proto/base/status.h"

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
};

/* Whether the VM may use the name. It need not lead anywhere yet. */
bool tunnel_knows(const struct tunnel_view *view, const struct tunnel_wish *wish);
/* Prefers reachable hosts, and then healthy replicas. `chance`: any number. NULL: none, in words;
 * UNAVAILABLE: a replica is expected soon. */
const struct named_vm *tunnel_choose(const struct tunnel_view *view, const struct tunnel_wish *wish,
                                     uint32_t chance, struct fly_error *error);
/* The process that has this key (process_key.h). NULL: the record, which may be NULL, has none. */
const Fly__V1__AppProcess *tunnel_process(const Fly__V1__App *app, uint32_t key, bool *is_main);

#endif

/*
 * router - a call to a slice's owner, wherever that is: here, or behind a link. It knows the slices
 * that are hosted here: the node's own, and those of others that it may have to lead.
 *
 * Says of every call what became of it, once: an answer, that it certainly did not get there, or
 * that nobody knows (DESIGN 4.8). Answers come back this way too, whoever gave them. The user's
 * token goes before the first call that needs it on a link.
 *
 * An edge sends these calls over a second link to each owner, which libnng carries. While that link
 * is not open, the calls use the ordinary link. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_ROUTER_H
#define FLY_NODE_CLUSTER_PEERS_ROUTER_H

#include "node/cluster/core/catalog/seen.h"
#include "node/cluster/peers/links.h"
#include "node/cluster/peers/peer.h"
#include "node/slice/host.h"
#include "proto/rpc/server.h"

struct router;

struct router_hooks {
    void (*answer)(void *user, const struct owner_answer *answer, struct owner_now now);
    /* No owner was reached: nothing was done and nothing will be. */
    void (*not_sent)(void *user, uint64_t cookie, struct owner_now now);
    /* It may have been reached, and no answer will come. */
    void (*lost)(void *user, uint64_t cookie, struct owner_now now);
};

struct router_config {
    uint32_t tag; /* the node's own slice; 0: none */
    const struct directory *directory;
    struct links *links; /* NULL: no other nodes (dev) */
    /* For the libnng links; `identity` NULL: there are none. */
    const struct identity *identity;
    struct mailbox *mailbox;
    const struct seen
        *seen; /* which slices were declared lost: nobody is asked there; NULL: none */
    /* Takes a call for the owner here that has a `description`, or `succeeds`: it is kept before
     * host_call. NULL: nothing runs here. */
    void (*run)(void *user, const struct owner_call *call, struct owner_now now);
    void *user;
};

enum {
    ROUTER_FLIGHTS_MAX = 8192,
    ROUTER_HOSTS_MAX = 32,
    ROUTER_CALL_MS = 1000, /* as LAUNCH_CALL_MS: an owner does not begin what nobody waits for */
};

struct router *router_create(const struct router_config *config);
/* Like links_close and links_idle, for the libnng links. NULL is fine. */
void router_close(struct router *r);
bool router_idle(const struct router *r);
/* Calls that were sent to other nodes, over libnng or over the ordinary links. */
uint64_t router_calls_sent(const struct router *r, bool nng);
/* No flight may be left. NULL is fine. */
void router_destroy(struct router *r);
/* Before the first call. */
void router_listen(struct router *r, const struct router_hooks *hooks, void *user);
/* `host` NULL: not here any more. */
void router_attach(struct router *r, uint32_t tag, struct host *host);
/* The home of hashed keys, which the slices here learn too. 0: it is lost, and has no successor. */
void router_set_key_home(struct router *r, uint32_t tag);
uint32_t router_key_home(const struct router *r);
/* Who leads the slice here; NULL: nobody. */
struct owner *router_owner(const struct router *r, uint32_t tag);
/* Members changed: nobody waits for a slice's former leader any more. */
void router_members(struct router *r, struct owner_now now);
/* True: one hook will be called for its cookie, now or later. False: it was not sent. `token` NULL:
 * a call that needs none. `parent` (may be NULL): the user's call that it is made for. Its trace
 * goes on; its deadline bounds what begins something, but not what brings it to its end. */
bool router_call(struct router *r, uint32_t to, const struct owner_call *call, const char *token,
                 const struct rpc_call *parent, struct owner_now now);
/* What another node asks the owner here. It must be attached; `answer` will be called. */
void router_call_here(struct router *r, uint32_t tag, const struct owner_call *call,
                      struct owner_now now);
/* The host's answer to any of these calls. */
void router_answer(struct router *r, const struct owner_answer *answer, struct owner_now now);

#endif

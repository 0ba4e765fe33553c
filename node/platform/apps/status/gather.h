/*
 * gather - asks every live node about some apps, and takes over newer records from the replies.
 */
#ifndef FLY_NODE_APPS_STATUS_GATHER_H
#define FLY_NODE_APPS_STATUS_GATHER_H

#include "node/platform/apps/core/volume_guard.h"
#include "node/platform/apps/records/shared_state.h"

enum { GATHER_KEYS_MAX = 64 };

struct gather;
/* May free the gather, or begin it again. */
typedef void gather_done(struct reconciler *r, struct gather *g);

struct gather_target {
    struct node_id id;
    uint32_t slice;
    bool peer;
    bool calling;
    bool ended;
    Fly__V1__AppExchangeReply *reply; /* NULL: the node did not answer */
};

/* Embed it, all zero, in the operation. */
struct gather {
    struct gather_calls *calls; /* NULL: the gather is not running */
    struct front_timer timer;
    gather_done *done;
    struct pool pool; /* freed with the gather; views are in it too */
    Fly__V1__AppKey *keys[GATHER_KEYS_MAX];
    size_t key_count;
    size_t listed_count; /* of a listing: the other keys are apps that these first ones link to */
    struct survival_cache *survival; /* listing.c */
    bool with_records;
    bool with_linking_vms;
    bool with_edges;                /* also asks the nodes that are only edges */
    Fly__V1__PublishedPort **ports; /* that every edge checks */
    size_t port_count;
    const struct app_entry *pushed; /* its record goes to every node; may be NULL */
    struct fly_bytes offered;       /* or this packed record, to the peers only; borrowed */
    int64_t began_ms;
    struct gather_target *targets; /* the first one is this node */
    size_t target_count;
    bool durable; /* the records were on this node's disk */
};

/* An empty owner asks about every owner. */
void gather_add(struct gather *g, const char *name, const char *owner);
/* Adds the other records of the units that apps with this name belong to. */
void gather_add_unit(const struct reconciler *r, struct gather *g, const char *name);
/* Whether a key names the app. */
bool gather_has(const struct gather *g, const Fly__V1__App *app);
/* `done` runs once, on a later turn. The replies are complete unless the front is stopping. */
void gather_begin(struct reconciler *r, struct gather *g, gather_done *done);
/* Leaves the gather all zero. */
void gather_free(struct gather *g);

/* What the replies say about one app. `app` may be the empty record of a draft. */
struct app_view gather_view(struct reconciler *r, struct gather *g, const Fly__V1__App *app);
/* Whether another node that answered may be changing these records. */
bool gather_is_contested(const struct reconciler *r, struct gather *g);

#endif

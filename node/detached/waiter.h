/*
 * waiter - a request for which this edge waits in the line. Private to this directory.
 *
 * The edge calls its own RPC server with the user's token, as the user's program would. Every check
 * of a token, a quota or the line therefore applies without a second implementation.
 */
#ifndef FLY_NODE_DETACHED_WAITER_H
#define FLY_NODE_DETACHED_WAITER_H

#include <stdatomic.h>

#include "fly/v1/line_nodes.pb-c.h"
#include "node/line/core/ticket.h"
#include "node/server/handler.h"
#include "proto/rpc/client.h"

enum {
    DETACHED_MAX = 256,        /* that wait at one edge */
    DETACHED_OF_USER_MAX = 32, /* likewise */
    DETACHED_KEPT_MAX = 512,   /* with those that have ended */
    DETACHED_EDGES_MAX = 64,   /* whose waiters another edge lists */
    DETACHED_WAIT_MAX_S = 86400,
    DETACHED_KEPT_MS = 86400000,
};

#define DETACHED(state) FLY__V1__DETACHED_STATE__DETACHED_STATE_##state

enum waiter_step {
    STEP_PROBE, /* asks whether the key has VMs, or is cancelled */
    STEP_WAIT,
    STEP_LAUNCH,
    STEP_CANCEL, /* settles the key, because a launch may have gone unanswered */
    STEP_LEAVE,
    STEP_DONE,
};

struct waiter {
    /* Stored. */
    Fly__V1__DetachedWaiter *pb;
    char token[TOKEN_TEXT_MAX + 1];
    char ticket[LINE_TICKET_TEXT_SIZE];

    struct fly_key key;
    uint64_t version;       /* of the file, which has its last change */
    bool is_accepted;       /* its user knows that it waits */
    enum fly_status status; /* of `pb->refusal` */

    /* Times are on the boot clock. */
    enum waiter_step step;
    int64_t due_ms;
    int64_t probe_ms;
    int64_t doomed_ms; /* since when each answer has been a final refusal; 0: the last was none */
    bool was_refused;  /* the launch of its last turn */
    bool has_returned; /* its ticket was signed anew, and the line has not taken it yet */
    uint32_t offers;   /* to other edges, in the present hand-over */

    struct rpc_client *client;
    bool is_calling;
    atomic_bool has_reply; /* another thread has filled `reply` */
    struct rpc_reply reply;
};

struct detached_state {
    struct waiter *all[DETACHED_KEPT_MAX]; /* by arrival */
    size_t count;
    int64_t due_ms;
    struct late_file *file;
    uint64_t version;
    bool has_changed;
    bool hands_over; /* this edge is being removed, and takes no waiter */
    bool has_left;

    /* others.c */
    Fly__V1__EdgeWaiters *others[DETACHED_EDGES_MAX];
    size_t other_count;
    bool has_news; /* for the other edges */
    int64_t announce_ms;
    uint64_t directory_updates;
    uint64_t listeners;
};

extern const struct feature detached_feature;

static inline struct detached_state *detached_state(const struct front *f)
{
    return feature_state(f, &detached_feature);
}

static inline bool waiter_waits(const struct waiter *w)
{
    return w->pb->state == DETACHED(WAITING);
}

static inline bool is_other_edge(const struct gossip_member *m)
{
    return !m->self && (m->meta.roles & m->credential.roles & NODE_ROLE_EDGE) != 0;
}

/* store.c */
void waiters_load(struct front *f);
/* Writes the file, if a waiter has changed. */
void waiters_save(struct front *f);
void waiters_close(struct front *f);
/* Copies its arguments. NULL: the message is incomplete, or there is no room. */
struct waiter *waiter_add(struct front *f, const Fly__V1__DetachedWaiter *pb, const char *token);
/* The same for a waiter that this edge or another has accepted before. */
struct waiter *waiter_from_stored(struct front *f, const Fly__V1__StoredWaiter *stored);
/* Borrows from the waiter. */
Fly__V1__StoredWaiter waiter_to_stored(struct waiter *w);
struct waiter *waiter_find(const struct front *f, const char *subject, const struct fly_key *key);
void waiter_disconnect(struct waiter *w);
void waiter_remove(struct front *f, struct waiter *w);
/* Stores the waiter with a copy of `pb`, which may borrow from the present message. */
void waiter_update(struct front *f, struct waiter *w, const Fly__V1__DetachedWaiter *pb);
bool waiter_is_stored(const struct front *f, const struct waiter *w);
/* Copies what another edge has announced. */
void others_add(struct front *f, const Fly__V1__EdgeWaiters *edge);

/* steps.c */
/* Returns when the waiter needs its next tick. */
int64_t waiter_tick(struct front *f, struct waiter *w, struct owner_now now);
void waiter_withdraw(struct front *f, struct waiter *w, const char *by);

/* admit.c */
front_handler detached_admit;

/* handover.c */
front_handler detached_adopt;

/* others.c */
front_handler others_hear;
void others_tick(struct front *f, int64_t now_ms);
int64_t others_deadline(const struct front *f);

/* survey.c */
front_handler detached_list;
front_handler detached_withdraw;
front_handler detached_serve_edge;

#endif

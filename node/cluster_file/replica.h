/*
 * replica - a peer's part in storing the cluster's machines file. Private to this directory.
 *
 * replica.c runs the steps of core/agreement.h and writes their results. exchange.c supplies what
 * the steps need from other peers: it polls their votes, and fetches rows in pages.
 */
#ifndef FLY_NODE_CLUSTER_FILE_REPLICA_H
#define FLY_NODE_CLUSTER_FILE_REPLICA_H

#include "node/cluster_file/cluster_file.h"
#include "node/cluster_file/copy.h"
#include "node/server/handler.h"
#include "proto/wire/window.h"

/* Each of the agreement's peers is the first member of one of these. */
struct file_contact {
    struct file_peer peer;
    uint32_t generation; /* these two: as gossip last showed the peer */
    bool alive;
    bool has_news;     /* this node's votes or view have changed since it last told the peer */
    uint64_t poll;     /* the number of the poll that is under way, or 0 */
    uint64_t answered; /* the number of the last poll that succeeded */
    int64_t due_ms;    /* of the next poll */
    int64_t backoff_ms;
};

struct file_fetch {
    struct file_digest digest;
    ProtobufCBinaryData received;
    struct node_id source; /* of the calls in flight */
    struct window window;
    uint32_t calls;   /* in flight, for the pages that follow `received` */
    uint64_t attempt; /* replies to earlier ones are ignored */
    bool failed;      /* until the exchange has noticed */
    int64_t due_ms;
};

struct file_replica {
    struct front *f;
    struct agreement agreement;
    struct file_copy copy;
    struct file_fetch fetch;
    struct file_votes next; /* on its way to the disk while `writing` */
    bool writing;
    int64_t write_ms; /* when that write began */
    bool changed;     /* something has happened that the next step must see */
    uint64_t polls;   /* counts the polls of all peers */
    int64_t look_ms;  /* of the next look at the members */
    int64_t due_ms;   /* of the next tick that has work */
    struct cluster_file shown;
    uint64_t confirmation; /* on which shown.current rests */
    struct {               /* export.c: the columns that the rows of this version need */
        uint64_t version;
        bool devices, clean, teams;
    } csv;
};

struct file_replica *file_replica_create(struct front *f);
void file_replica_destroy(struct file_replica *r);
void file_replica_tick(struct file_replica *r, int64_t now_ms);
/* Polls every peer again, and returns a number for file_replica_standing. */
uint64_t file_replica_confirm(struct file_replica *r);
enum file_standing file_replica_standing(struct file_replica *r, uint64_t confirmation);

static inline struct file_contact *file_contact_at(const struct file_replica *r, uint32_t index)
{
    return (struct file_contact *)r->agreement.peers[index];
}

static inline void file_replica_wake(struct file_replica *r)
{
    r->changed = true;
    r->due_ms = 0;
}

#endif

/*
 * streams - every slice's numbered events as this node has them, its own slice's among them.
 *
 * A remote slice is followed: messages of the feed and repairs by RPC go through
 * proto/events/follow.h, what is new goes into the catalog and into a ring that watchers read. A
 * slice that is led here is fed by its owner. Whoever asks for events that a ring does not keep
 * asks the slice's owner. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_STREAMS_H
#define FLY_NODE_CLUSTER_PEERS_STREAMS_H

#include "fly/v1/slice.pb-c.h"
#include "node/cluster/core/catalog/catalog.h"
#include "node/cluster/core/catalog/seen.h"
#include "node/cluster/peers/directory.h"
#include "node/cluster/peers/links.h"
#include "node/slice/event_expiry.h"
#include "proto/events/follow.h"
#include "proto/events/retain.h"
#include "proto/feed/feed.h"

struct streams;

enum {
    STREAMS_MAX = DIRECTORY_SLICES_MAX,
    STREAM_EVENTS_MAX = 65536,
    STREAM_BYTES_MAX = 8 << 20, /* address space; pages come when they are touched */
};

/* One slice as this node has it. */
struct stream {
    uint32_t tag;
    bool local;
    bool forgotten;   /* declared lost */
    bool fenced;      /* and the machines that nodes last saw held there are closed */
    bool retired;     /* as node/ledger/retired.h said a moment ago */
    bool owner_known; /* gossip named a leader */
    bool owner_alive; /* as gossip said last */
    struct node_id owner;
    uint32_t served;      /* the owner's generation that was last seen to serve */
    int64_t served_ms;    /* since when */
    struct follow follow; /* remote */
    struct retain retain; /* its events, decoded on reading */
    struct event_expiry expiry;
    uint64_t incarnation;
    uint64_t resets;    /* how often the ring began anew: who reads compares */
    uint64_t news;      /* the first event after this log was heard of here */
    int64_t founded_ms; /* 0: not known */
    uint64_t asked_seq; /* SNAPSHOT under way: of its first page; 0: none */
    uint64_t asked_incarnation;
    uint32_t question;      /* of follow: the one under way */
    bool asking;            /* an RPC of the repair is under way */
    uint64_t asked_refresh; /* the last streams_refresh before the question under way */
    uint64_t refreshed;     /* the last streams_refresh that the owner has answered */
    uint32_t strays;  /* messages of another publisher, which gossip may yet name as the owner */
    int64_t stray_ms; /* of the first */
    int64_t handover_until_ms; /* the former owner's messages may still arrive */
    /* stream_past.c */
    struct links *links;
    uint32_t past_page;   /* events to ask for next; 0: that was all */
    uint64_t past_resets; /* when it was asked */
    bool past_asking;
};

/* Who wants to know all that the catalog is told. All calls are NULL or none. */
struct streams_observer {
    void (*event)(void *user, const struct event *event);
    /* A slice's machines as they are, in any number of pieces; those that are not among them at the
     * end are gone. What was begun and not ended begins again. */
    void (*snapshot_begin)(void *user, uint32_t tag);
    void (*snapshot_put)(void *user, uint32_t tag, const struct catalog_machine *m);
    void (*snapshot_end)(void *user, uint32_t tag, uint64_t incarnation);
    void (*dropped)(void *user, uint32_t tag); /* it was declared lost */
    void *user;
};

struct streams_config {
    uint32_t tag; /* the slice hosted here, which its own log tells of; 0: none */
    struct catalog *catalog;
    struct directory *directory;
    struct links *links;
    struct feed_subscriber *feed; /* NULL: none (dev) */
    uint64_t seed;
    struct seen *seen; /* what was seen of any slice: for the peers file */
    struct streams_observer observer;
};

struct streams *streams_create(const struct streams_config *config);
void streams_destroy(struct streams *s);

/* There is such a slice, whoever leads it: seen in an earlier life of this node, or by others. Its
 * events count as known up to `seq`. Nothing changes for one that is there already. */
void streams_remember(struct streams *s, uint32_t tag, uint64_t incarnation, uint64_t seq);
/* The directory holds all that gossip can tell a newcomer: now the members are asked for what it
 * cannot. */
void streams_ask_others(struct streams *s, int64_t now_ms);
/* Every slice of the cluster is known here, as far as anybody who lives could tell. */
bool streams_complete(const struct streams *s);
/* Asks every owner for its latest events, and repeats the question until the owner has answered.
 * Returns the number of this refresh, so that later ones keep no caller waiting. */
[[nodiscard]] uint64_t streams_refresh(struct streams *s);
/* Whether this node has all that the slice had committed before that refresh. */
bool streams_is_fresh(const struct stream *st, uint64_t refresh);
/* The directory changed: follows new owners, knows new slices. */
void streams_update(struct streams *s, int64_t now_ms);
/* One opened message of the feed; `source` is the publisher that was followed. */
void streams_receive(struct streams *s, uint64_t source, struct fly_bytes message, int64_t now_ms);
/* Questions whose time has come. */
void streams_tick(struct streams *s, int64_t now_ms);
int64_t streams_deadline(const struct streams *s);

/* Makes this node's own slice known before its log is read, which needs a quorum if the log is in
 * etcd. Until then the slice counts as unheard, and not as gone. */
void streams_expect_own(struct streams *s);
/* A slice that is led here. `last`: seq before its next event. */
void streams_host(struct streams *s, uint32_t tag, uint64_t incarnation, uint64_t last,
                  int64_t founded_ms);
void streams_host_event(struct streams *s, const struct event *event, struct fly_bytes body);

/* The machines of a slice as they are, into the catalog and to the observer: of the slice here by
 * the node, of others by the repair. RESOURCE_EXHAUSTED: the catalog is full. */
void streams_snapshot_begin(struct streams *s, uint32_t tag);
enum fly_status streams_snapshot_put(struct streams *s, uint32_t tag,
                                     const struct catalog_machine *m);
void streams_snapshot_end(struct streams *s, uint32_t tag, uint64_t incarnation, uint64_t seq);

uint32_t streams_count(const struct streams *s);
/* Moves on when a slice is added, and when an owner that was asked has answered. */
uint32_t streams_version(const struct streams *s);
struct stream *streams_at(struct streams *s, uint32_t i);
struct stream *streams_find(struct streams *s, uint32_t tag);
/* The ring begins anew behind event `last` of this log. */
void stream_begin(struct stream *st, uint64_t incarnation, uint64_t last);
/* It is not led here any more. */
void stream_leave(struct stream *st, int64_t now_ms);
/* Its owner has told of it, and not only others: it is known when it was founded. */
bool stream_told(const struct stream *st);
/* Events first..last can be read; first > last: none. */
void stream_range(const struct stream *st, uint64_t *first, uint64_t *last);
bool stream_event(const struct stream *st, uint64_t seq, struct event *out);
/* Fetches what led to the picture that the ring begins with, for whoever reads the history. */
void stream_ask_past(struct stream *st, struct links *links, int64_t now_ms);
/* Its picture is in step with the owner. The local one always is. */
bool stream_live(const struct stream *st, int64_t now_ms);
/* Declares it lost here: leaves the catalog, is not followed any more. */
void streams_forget(struct streams *s, uint32_t tag);
/* Counts the messages that were not believed, except for those that a change of owners explains. */
uint64_t streams_refused(struct streams *s, int64_t now_ms);

/* A publisher's number for feed_subscriber_follow. */
uint64_t streams_source(const struct node_id *id);

#endif

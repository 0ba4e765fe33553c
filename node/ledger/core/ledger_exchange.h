/*
 * ledger_exchange - keeps the nodes' copies of the ledger alike, and knows who has what.
 *
 * Every node reads each peer's changes in pages, from where it last stopped. A peer's request also
 * announces that peer's own changes, so nobody polls. All peers pass on cordons and the facts about
 * peers. The many entries about machines and rows travel only to and from their slice's leader.
 * A join gives every peer news for every other, so such news waits, and is announced together.
 *
 * The caller sends the requests, delivers the pages and writes the disk. Pure, but uses the heap.
 */
#ifndef FLY_NODE_LEDGER_CORE_LEDGER_EXCHANGE_H
#define FLY_NODE_LEDGER_CORE_LEDGER_EXCHANGE_H

#include "node/ledger/core/ledger.h"
#include "proto/auth/credential.h"

enum { LEDGER_LEADS_MAX = 32 };

/* Another node that keeps a ledger, as gossip describes it. */
struct ledger_member {
    struct node_id id;
    uint32_t generation;
    bool is_peer;
    enum { LEDGER_MEMBER_ALIVE, LEDGER_MEMBER_SUSPECT, LEDGER_MEMBER_DOWN } state;
};

/* These two equal fly.v1.LedgerRequest and fly.v1.LedgerReply. */
struct ledger_request {
    uint64_t epoch;
    uint64_t after;
    const uint32_t *slices;
    size_t slice_count;
    uint64_t own_epoch;
    uint64_t own_news;
    bool own_ready;
};

struct ledger_page {
    struct ledger_entry *entries;
    size_t count;
    uint64_t epoch;
    uint64_t next;
    bool more;
    bool ready;
    uint64_t stored;
};

struct ledger_exchange_hooks {
    uint32_t (*member_count)(void *user);
    /* False: that member is this node, or keeps no ledger. */
    bool (*member_at)(void *user, uint32_t index, struct ledger_member *out);
    /* True: ledger_exchange_take will get the outcome, with the same `partner`. */
    bool (*send)(void *user, uint32_t index, size_t partner, const struct ledger_request *request);
    /* Whether the disk has the ledger's present cordons, volumes and facts about peers. */
    bool (*has_stored)(void *user);
};

struct ledger_partner;

/* The caller sets the first four members, zeroes the others, and reads none of those. */
struct ledger_exchange {
    struct ledger *ledger;
    const struct ledger_exchange_hooks *hooks;
    void *user;
    uint64_t epoch; /* random; changes whenever the partners must read from the start */

    struct ledger_partner *partners;
    size_t partner_count;
    uint32_t leads[LEDGER_LEADS_MAX];
    size_t lead_count;
    uint64_t examined; /* the version up to which `news` is right */
    uint64_t news;     /* the last change that this node passes on */
    bool has_slow_news;
    int64_t announce_ms; /* when it is announced; 0: not planned yet */
    uint64_t awaited;    /* 0: no cordon waits for copies */
    uint32_t refresh;
    bool is_ready;
    int64_t due_ms;
    int64_t look_ms;
};

void ledger_exchange_fini(struct ledger_exchange *x);
void ledger_exchange_turn(struct ledger_exchange *x, int64_t now_ms);
int64_t ledger_exchange_deadline(const struct ledger_exchange *x);
/* `page` is NULL if the call has failed. */
void ledger_exchange_take(struct ledger_exchange *x, size_t partner, const struct ledger_page *page,
                          int64_t now_ms);
/* `page->entries` has room for `max` entries, which then borrow their texts from the ledger. */
void ledger_exchange_serve(struct ledger_exchange *x, const struct node_id *caller,
                           const struct ledger_request *request, size_t max,
                           struct ledger_page *page);

/* This node has stated the machines of its own slice. */
void ledger_exchange_set_ready(struct ledger_exchange *x);
/* This node has begun or ceased to lead a slice. */
void ledger_exchange_set_leads(struct ledger_exchange *x, uint32_t slice, bool leads);

/* Reads all peers anew. */
void ledger_exchange_refresh(struct ledger_exchange *x);
/* Whether all living peers have answered since the last refresh. Suspects count as living unless a
 * majority has answered. */
bool ledger_exchange_has_read_peers(const struct ledger_exchange *x);
/* Whether this member has answered since then, and has stated its machines. */
bool ledger_exchange_has_read(const struct ledger_exchange *x, const struct node_id *member);
/* Whether any peer has answered in full since this node's start, or no other peer is alive. Each
 * peer has all shared entries. */
bool ledger_exchange_has_heard(const struct ledger_exchange *x);

/* Who has this node's cordons on disk. */
struct ledger_copies {
    bool here;
    bool living_peers;
    bool majority;
};
/* Begins to ask for confirmations of the cordons as they are now, or ceases to. */
void ledger_exchange_await_copies(struct ledger_exchange *x, bool awaits);
/* `peer_count` includes this node, and the peers that are down. */
struct ledger_copies ledger_exchange_copies(const struct ledger_exchange *x, uint32_t peer_count);
/* Whether a majority has this fact about a peer on disk. If not, this node asks the peers. */
bool ledger_exchange_reaches_majority(struct ledger_exchange *x, const struct ledger_entry *e,
                                      uint32_t peer_count);
/* The same for this node and all living peers, and the records of volumes up to a version. */
bool ledger_exchange_reaches_living(struct ledger_exchange *x, uint64_t version);

#endif

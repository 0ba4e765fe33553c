/*
 * replica - one node's part in a slice's log that lies in a store which other nodes reach too.
 *
 * The key `lead` holds the mark of who leads, and whatever a leader writes is written only if its
 * own mark stands there. Marks are never used again, so who was replaced while it stood still
 * writes nothing more, however late its requests arrive.
 *
 *            ┌───────── another leads ◀───────┐
 *            ▼                                │
 *   LOAD ─▶ FOLLOW ── wanted, and near ─▶ TAKE ─▶ CATCH_UP ─▶ LEAD ── another mark ─▶ OVER
 *    └─ a snapshot   reads what is new            reads all that is left
 *
 * - One entry is under way at a time. A request without an answer is sent again as it was, until
 *   one comes: silence is neither success nor failure.
 * - Each entry carries the term of its leader and a sum over all entries up to it, so that a store
 *   that tells its readers different things is noticed.
 * - What a leader says without writing is only true if it still leads: replica_mark, then wait for
 *   proved(). One that nobody asks only looks now and then, which writes nothing. All replicas look
 *   at the same moment, so that the store confirms its leader once for all of them.
 * - OVER is for good: the log is read again from the store, by a new replica with a new boot.
 * - A log that began elsewhere is founded here by its snapshot, where nobody wrote an entry.
 * - It may leave again: then the floor says that there is no snapshot, and whoever leads ends.
 *
 * Pure: requests come out of replica_next, their answers go into replica_answer.
 */
#ifndef FLY_NODE_ETCD_CORE_REPLICA_H
#define FLY_NODE_ETCD_CORE_REPLICA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    REPLICA_DATA_MAX = 128 * 1024, /* of an entry */
    REPLICA_HEAD_BYTES = 16,       /* before it: term and sum */
    REPLICA_SUM_BYTES = 8,
    REPLICA_READ_MAX = 32,  /* entries in one answer */
    REPLICA_AGAIN_MS = 125, /* a request without an answer is sent again */
    REPLICA_LOOK_MS = 1000, /* a leader asks whether it still leads */
    REPLICA_REST_MS = 5000, /* the follower of a log that rests reads */
    REPLICA_BUSY_MS = 100,  /* the follower of a log that grows */
};

struct replica_sizes {
    uint32_t page_bytes; /* of a snapshot [256 KiB] */
    uint32_t kept;       /* entries kept behind a snapshot, for followers [1024] */
    uint32_t trim_max;   /* entries deleted by one request [1000] */
};

/* term 0: nobody led yet. */
struct replica_lead {
    uint64_t term;
    uint64_t boot; /* random */
};

/* The newest snapshot; index 0: there is none. */
struct replica_floor {
    uint64_t index;                    /* of the last entry in it */
    uint64_t first;                    /* no entry before this one is there; more may be gone */
    uint64_t size;                     /* 0: the log has left, behind that entry */
    uint8_t sum[REPLICA_SUM_BYTES];    /* of the log up to `index` */
    uint8_t digest[REPLICA_SUM_BYTES]; /* of its pages */
};

enum replica_ask_kind {
    REPLICA_READ =
        1, /* lead, floor and entries from `index` on, all of one moment, if a past one */
    REPLICA_PAGE_READ,
    /* If `lead` leads: */
    REPLICA_TAKE,   /* `next` leads */
    REPLICA_APPEND, /* entry `index` is `data` */
    REPLICA_PROVE,  /* nothing, but after everything that others wrote */
    REPLICA_PAGE,
    REPLICA_FLOOR, /* and `was` is the floor: it is `floor` */
    REPLICA_TRIM,  /* the entries before `index` and the snapshots before `floor` are gone */
};

struct replica_ask {
    enum replica_ask_kind kind;
    uint64_t id;
    uint32_t tries; /* 1 at first; the next had better go to another server */
    struct replica_lead lead;
    struct replica_lead next;
    uint64_t index; /* of the entry; PAGE, PAGE_READ: of the snapshot */
    bool fresh;     /* READ: not from a server that is behind, if it knows that it is */
    uint32_t page;
    struct replica_floor floor;
    struct replica_floor was;
    struct fly_bytes data; /* borrowed until the answer */
};

struct replica_entry {
    uint64_t index;
    struct fly_bytes data;
};

struct replica_answer {
    uint64_t id;
    bool done;                           /* `lead` led, and it was done */
    struct replica_lead lead;            /* of READ, and of what was not done: who leads … */
    struct replica_floor floor;          /* … and the floor */
    const struct replica_entry *entries; /* READ: in order */
    size_t entry_count;
    struct fly_bytes page; /* PAGE_READ; empty: it is gone */
};

struct replica_hooks {
    /* A snapshot comes, in pages, before any entry. */
    void (*load)(void *user, uint64_t size);
    void (*page)(void *user, uint64_t offset, struct fly_bytes data);
    enum fly_status (*loaded)(void *user, struct fly_error *error);
    /* An entry of the log, in order, once. */
    void (*apply)(void *user, uint64_t index, uint64_t term, struct fly_bytes data);
    /* This node leads, and every entry before was applied; what replica_found brought is kept. */
    void (*lead)(void *user, uint64_t term);
    /* It led after replica_mark said `mark`. */
    void (*proved)(void *user, uint64_t mark);
    /* The snapshot of replica_keep counts, or will not. */
    void (*kept)(void *user);
    /* Nothing more comes. DATA_LOSS: the store tells nonsense. FAILED_PRECONDITION: what was to be
     * founded is there. CANCELLED: the log has left. Anything else: begin again. */
    void (*over)(void *user, const struct fly_error *error);
};

enum replica_state {
    REPLICA_FOLLOWS = 1,
    REPLICA_LOADS,
    REPLICA_TAKES,
    REPLICA_CATCHES_UP,
    REPLICA_LEADS,
    REPLICA_IS_OVER,
};

/* A request under way. */
struct replica_line {
    struct replica_ask ask; /* id 0: none */
    int64_t sent_ms;
};

struct replica {
    struct replica_hooks hooks;
    void *user;
    struct replica_sizes sizes;
    uint64_t boot;
    enum replica_state state;
    bool wanted;                    /* to lead */
    struct fly_bytes founding;      /* NULL: nothing, or it was done */
    uint64_t term_before;           /* of the log that is founded */
    uint64_t term_floor;            /* earlier stores may have had terms up to this one */
    bool near;                      /* the last read had all there was */
    bool leaves;                    /* the log */
    uint64_t last;                  /* entry applied */
    uint8_t sum[REPLICA_SUM_BYTES]; /* up to it */
    uint64_t ids;
    struct replica_lead lead; /* that was seen to lead; mine from CATCH_UP on */
    struct replica_line log;
    int64_t look_ms;
    int64_t round_ms;     /* see replica_align */
    uint64_t marks;       /* given out */
    uint64_t marks_sent;  /* before the request under way was first sent */
    uint64_t marks_known; /* proved */
    int64_t proved_ms;    /* it leads, by a request that was sent then */
    /* keep.c */
    struct replica_line keep;
    struct replica_floor floor;        /* the newest, and what is gone by now */
    struct replica_floor floor_there;  /* as the store has it */
    struct replica_floor floor_next;   /* that is being kept */
    struct fly_bytes snapshot;         /* NULL: none is being kept */
    uint64_t passed;                   /* bytes of a snapshot, to or from the store … */
    uint8_t digest[REPLICA_SUM_BYTES]; /* … and theirs */
    uint64_t cleaned;                  /* the snapshots before this one are gone */
    uint32_t entry_size;               /* in `entry`, with its head; 0: none waits */
    uint8_t entry[REPLICA_HEAD_BYTES + REPLICA_DATA_MAX];
};

/* `boot`: random, of this replica alone. */
void replica_init(struct replica *r, const struct replica_hooks *hooks, void *user, uint64_t boot);
/* Whether it should lead. Who leads goes on: another takes it away. */
void replica_want(struct replica *r, bool wanted);
/* The log has grown, or another leads, as is known otherwise: it reads now. */
void replica_look(struct replica *r);
/* An idle replica reads at whole multiples of REPLICA_LOOK_MS before or after `round_ms`. */
void replica_align(struct replica *r, int64_t round_ms);
/* The state of a log that ended elsewhere in `term`: to be there before this leads. Once, before
 * anything else; data is borrowed until lead() or over(). */
void replica_found(struct replica *r, uint64_t term, struct fly_bytes data);
/* The store was rescued or founded anew, and an earlier one may have had terms up to `term`. */
void replica_outrank(struct replica *r, uint64_t term);
/* It leads, and takes an entry now. */
bool replica_free(const struct replica *r);
/* Only when it is free. The data is copied; it ends in apply() or over(). */
void replica_append(struct replica *r, const void *data, size_t size);
/* What is said now is true once proved() had this number. */
uint64_t replica_mark(struct replica *r);
/* A snapshot can be kept: it leads, and none is on its way. */
bool replica_may_keep(const struct replica *r);
/* Keeps a snapshot of what was applied up to `index`; data is borrowed until kept() or over(). Only
 * then. */
void replica_keep(struct replica *r, uint64_t index, const uint8_t sum[static REPLICA_SUM_BYTES],
                  struct fly_bytes data);
/* The log goes on elsewhere, from the state as it is now: ends in over(), with CANCELLED if no
 * other node led meanwhile. Only when it is free and keeps no snapshot. */
void replica_leave(struct replica *r);

/* The next request to be sent; false: none now. */
bool replica_next(struct replica *r, int64_t now_ms, struct replica_ask *out);
/* In any order, late ones and those that come twice too. */
void replica_answer(struct replica *r, const struct replica_answer *answer, int64_t now_ms);
int64_t replica_deadline(const struct replica *r);

#endif

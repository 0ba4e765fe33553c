/*
 * home - finds the slice that holds a queue, and gives a new queue exactly one (decision 0034).
 *
 * An edge runs a search in up to four rounds of probes, which the slices' leaders answer:
 *
 *   FIND (all) ──▶ RESERVE (candidate) ──▶ REVOKE (all others) ──▶ CONFIRM (candidate)
 *
 * The search ends after the first round in which a slice holds the queue. Pure: no clock, no heap.
 */
#ifndef FLY_NODE_SLICE_CORE_QUEUE_HOME_H
#define FLY_NODE_SLICE_CORE_QUEUE_HOME_H

#include "node/slice/core/queue/work.h"

enum { HOME_SLICES_MAX = 256, HOME_CLAIMS_MAX = 8192, HOME_CLAIM_MS = 10000 };

/* The values are sent between nodes. */
enum home_step { HOME_FIND = 0, HOME_RESERVE = 1, HOME_REVOKE = 2, HOME_CONFIRM = 3 };

/* One slice's answer to a probe. */
struct home_report {
    uint64_t reservation; /* RESERVE; 0: none was made */
    uint32_t open_jobs;   /* the jobs that count towards `jobs_max` */
    uint32_t jobs_max;
    bool holds;
    bool configured; /* the queue has settings in this slice */
    bool has_jobs;   /* in any state, including schedules */
    bool has_ready;
    bool has_key; /* the request's idempotency key or schedule name */
    bool retired; /* the slice takes no new queue */
};

/* --- a slice's leader --- */

struct home_key {
    char queue[WORK_NAME_SIZE];
    uint32_t slice;
    uint64_t term; /* a claim ends with the leader's term */
};

/* A reservation, or once confirmed the right to create the queue. */
struct home_claim {
    struct home_key key;
    uint64_t reservation;
    int64_t until_ms;
    bool confirmed;
};

struct home_claims {
    uint64_t last_reservation; /* start at a random value */
    uint32_t used;
    struct home_claim all[HOME_CLAIMS_MAX];
};

/* Applies a probe. The caller has filled `report` from the slice's state. */
void home_probe(struct home_claims *claims, const struct home_key *key, enum home_step step,
                uint64_t reservation, int64_t now_ms, struct home_report *report);
/* Whether the slice has a confirmed claim, which then lasts at least `extend_ms` from now. */
bool home_claimed(struct home_claims *claims, const struct home_key *key, int64_t now_ms,
                  int64_t extend_ms);

/* --- an edge --- */

enum home_intent { HOME_LIST, HOME_PUT, HOME_LEASE, HOME_CONFIGURE };

enum home_outcome {
    HOME_CONTINUE,    /* send the next round */
    HOME_FOUND,       /* send the request to `target` */
    HOME_FULL,        /* the parts of a split queue have reached its limit together */
    HOME_ABSENT,      /* LIST: the queue does not exist */
    HOME_UNREACHABLE, /* the slice `silent` may hold the queue */
    HOME_CONFLICT,    /* search again after a random pause */
};

struct home_slice {
    uint32_t tag;
    uint32_t known_by; /* answers that named this slice */
    bool asked;
    bool answered;
    struct home_report report;
};

/* Set the first four fields and zero the others, then add the slices that the edge knows. */
struct home_search {
    char queue[WORK_NAME_SIZE];
    enum home_intent intent;
    uint32_t known_parts; /* `parts` of an earlier search */
    bool optimistic;      /* creates the queue although a slice is silent */
    enum home_step step;
    uint64_t reservation;
    uint32_t target;
    uint32_t silent; /* a slice that did not answer; 0: all did */
    uint32_t parts;  /* the home and the other slices that have jobs of the queue */
    uint32_t count;
    struct home_slice slices[HOME_SLICES_MAX];
};

void home_add_slice(struct home_search *s, uint32_t tag);
/* The next slice to probe with `step` and `reservation`; 0: none. Answers may add slices. */
uint32_t home_next_probe(struct home_search *s);
/* `known`: the slices that the answering leader knows, without repeats or forgotten slices. */
void home_answer(struct home_search *s, uint32_t tag, const struct home_report *report,
                 const uint32_t *known, uint32_t known_count);
/* Call when every probe that was sent has been answered or has failed. */
enum home_outcome home_decide(struct home_search *s);
/* Whether part `a` of a split queue is its home rather than part `b`. */
bool home_precedes(const char *queue, uint32_t a, bool a_configured, uint32_t b, bool b_configured);

#endif

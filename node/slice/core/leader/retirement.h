/*
 * retirement - how the leader of a removed peer's slice brings that slice to its end.
 *
 *   retired ─▶ its last machine leaves ─▶ a grace time ─▶ closed ─▶ its last key expires ─▶ spent
 *
 * A closed slice takes no new key that was minted for it, and no new queue. Nothing can therefore
 * arrive between the moment when the slice is spent and the moment when it is forgotten.
 *
 * The log does not say that a slice is closed. It says that the slice has no machine, which never
 * changes again, and a majority of the peers stores that the slice is retired. A leader that begins
 * without a machine thus takes nothing new until it has read the peers, and is then closed at once.
 * Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_LEADER_RETIREMENT_H
#define FLY_NODE_SLICE_CORE_LEADER_RETIREMENT_H

#include "node/slice/core/leader/owner.h"

/* Clients may still mint keys for the slice, because an edge has just named it to them. */
enum { RETIREMENT_GRACE_MS = 10000 };

enum retirement_intake { RETIREMENT_UNKNOWN, RETIREMENT_OPEN, RETIREMENT_CLOSED };

/* A part of the owner, which starts as zeros in each term. */
struct retirement {
    enum retirement_intake intake;
    bool counts_down;
    int64_t closes_ms; /* boot clock */
};

/* What the leader's node knows. */
struct retirement_view {
    bool has_read_peers; /* since it began to lead */
    bool is_retired;
    bool is_stored;        /* a majority of the peers has the retirement on disk */
    bool may_record_texts; /* the slice is the home of text keys, or that home is not known */
};

/* For a leader that stands in, about every second. True: the slice is spent. */
bool retirement_review(struct owner *o, struct retirement_view view, struct owner_now now);
enum retirement_intake retirement_intake(const struct owner *o);
/* Whether a change is on its way to the log, or an earmark may still become one. */
bool retirement_is_busy(const struct owner *o);

#endif

/*
 * book - what the owner has given away beyond what is applied: earmarks, and commands on their way.
 *
 * A flight is one of them. EARMARKED: a reservation in memory, ends by commit, close or time.
 * WAITING: a command for the next batch. PROPOSED: in a batch whose fate the log decides; it
 * neither expires nor closes. A flight keeps its reserve on a machine from its first state to its
 * end, so that applied + proposed + held ≤ capacity (I1). Pure; bounded by flights_max.
 */
#ifndef FLY_NODE_SLICE_CORE_LEADER_BOOK_H
#define FLY_NODE_SLICE_CORE_LEADER_BOOK_H

#include "node/slice/core/base/key_hash.h"
#include "node/slice/core/leader/labels.h"
#include "node/slice/core/state/state.h"
#include "proto/base/index.h"
#include "proto/base/list.h"
#include "proto/base/rng.h"
#include "proto/base/rooms_search.h"
#include "proto/model/placement.h"
#include "proto/model/placing.h"
#include "proto/model/preference.h"
#include "proto/model/team_sets.h"

enum flight_state { FLIGHT_FREE = 0, FLIGHT_EARMARKED, FLIGHT_WAITING, FLIGHT_PROPOSED };

enum { FLIGHT_WAITERS_MAX = 3 };

/* What a flight takes from a machine while it lasts: a LAUNCH its size, a shrinking or removed
 * machine what it is about to lose. */
struct reserve {
    uint32_t machine;
    uint32_t millicores;
    uint64_t memory_bytes;
    bool whole;   /* nothing else is promised there, even if the machine grows */
    bool devices; /* it takes those of its command's terms */
};

/* Who is answered when the flight lands. */
struct waiter {
    uint64_t cookie;
    enum owner_call_kind kind;
    uint32_t before; /* flights that launched VMs for it too, right before this one */
};

struct flight {
    enum flight_state state;
    struct command command;
    struct reserve reserve;
    struct earmark_id id; /* LAUNCH RUN only */
    int64_t expires_ms;   /* EARMARKED: boot clock */
    uint64_t batch;       /* PROPOSED */
    uint32_t hash;        /* of the key */
    bool keyed;           /* in the index by key: LAUNCH, RUN, BIND, CANCEL */
    struct waiter waiters[FLIGHT_WAITERS_MAX];
    uint32_t waiter_count;
    uint32_t behind;      /* so many flights follow this one, and are in its batch */
    struct fly_list link; /* in the list of its state, or of the free */
};

struct book {
    struct flight *flights;
    uint32_t flights_max;
    uint32_t flight_count;
    uint32_t fresh; /* flights from here on were never used: their memory is not touched */
    struct fly_list lists[4]; /* by flight_state; EARMARKED in order of expiry, the others of
                               * arrival: so flights of one batch stay neighbours in memory */
    struct index by_key;
    uint64_t *memory_held; /* per machine slot */
    uint32_t *millicores_held;
    bool *whole_held;
    struct devices *devices_held; /* tallies */
    bool *offered; /* per machine slot; with `only_offered`, no other machine takes VMs */
    bool only_offered;
    struct rooms rooms;              /* of the machines that take VMs, but the one apart */
    struct label_index *label_index; /* of the machines in `rooms` */
    struct team_sets *team_sets;     /* their sections there */
    struct rooms_search *search;
    struct labels labels; /* of VMs that are there, and of flights */
    const struct slice_state *state;
    const char *apart; /* name of a machine that is chosen by name only; "": none */
    uint64_t earmark_counter;
    struct key_hash key_hash;
};

size_t book_size(uint32_t flights_max, uint32_t machines_max);
/* state, apart: lent. */
void book_init(struct book *b, void *memory, const struct slice_state *state, const char *apart,
               uint32_t flights_max, uint32_t machines_max, uint64_t hash_seed);
/* The state has changed on this machine, or `apart` has. */
void book_look(struct book *b, uint32_t machine);

/* A flight in `state` for this command, with its reserve (NULL: none). NULL: the book is full. */
struct flight *book_add(struct book *b, const struct command *command, enum flight_state state,
                        const struct reserve *reserve);
/* Moves a flight to the end of another state's list. */
void book_move(struct book *b, struct flight *f, enum flight_state state);
/* Ends a flight and gives back what it reserved. */
void book_drop(struct book *b, struct flight *f);
/* First of a state's list; NULL: none. */
struct flight *book_first(const struct book *b, enum flight_state state);
/* The keyed flight of (subject, key) that is not FREE; NULL: none. `home` flights are unique. */
struct flight *book_find(const struct book *b, const char *subject, const struct fly_key *key);
/* The flight of this earmark id; NULL: the earmark is dead for ever. */
struct flight *book_find_earmark(const struct book *b, const struct earmark_id *id);
/* False: no room for one more waiter. */
bool flight_wait(struct flight *f, uint64_t cookie, enum owner_call_kind kind);

/* Free on a machine by the book. */
uint32_t book_millicores_free(const struct book *b, const struct slice_state *s, uint32_t machine);
uint64_t book_memory_free(const struct book *b, const struct slice_state *s, uint32_t machine);
static inline bool book_withholds(const struct book *b, uint32_t machine)
{
    return b->only_offered && !b->offered[machine];
}

/* The machine for placing_judge, without what was promised of it. The result borrows `devices`.
 * Its cleanings count as VMs. */
struct placing_machine book_describe(const struct book *b, uint32_t machine,
                                     struct devices *devices);
/* Whether the machine has no VM, and none was promised. */
bool book_is_empty(const struct book *b, uint32_t machine);
/* Whether the book has room to note that these devices are promised. */
bool book_can_hold(const struct book *b, uint32_t machine, const struct devices *wish);
/* Of the machines without teams that can take the spec, but the one apart, that with the most free
 * cores, or with the least; SLICE_NONE when none can. O(log machines). */
uint32_t book_choose(const struct book *b, const char *region, struct reservation amount,
                     bool least);

/* Like book_choose, among the machines that pass the query's machine_filter and that it accepts. Of
 * equally free machines, it takes the lowest slot, unless the preference has an order. Booked
 * machines are a group of their own, which book_choose never visits. */
uint32_t book_choose_matching(const struct book *b, const char *region, struct reservation amount,
                              const struct preference *preference, struct rooms_query query,
                              bool booked);
/* Writes the best machines of one of these two groups, whatever room they have. Returns how many.
 */
uint32_t book_rank(const struct book *b, const char *region, bool booked, struct rooms_query query,
                   uint32_t *out, uint32_t max);

#endif

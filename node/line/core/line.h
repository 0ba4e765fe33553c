/*
 * line - the order of the launches that wait for room, and whose turn it is.
 *
 * A place *wants* every machine that could take one of its VMs if the machine were empty. Each
 * decision walks the line from its front. A place has its turn if its VMs fit without touching what
 * earlier places *claim*. Otherwise it claims something itself:
 *
 *   - If the known ends guarantee a start, it claims only the machines and the period of that
 *     start. That is its *plan* (plans.h).
 *   - Otherwise it claims all its machines, from the earliest time at which it might start.
 *   - If its VMs cannot fit without a cordoned, down or unreachable machine, it claims only those.
 *   - If its launches keep failing where there seems to be room, or it leaves its turn unused, it
 *     claims only the machines without room. The line does not know every rule of a launch.
 *   - If it waits for its user's quota without a plan, it claims nothing (saving.h).
 *
 * A large demand therefore cannot starve, and places that share no machine never meet. stalls.h has
 * the exceptions that prevent deadlocks. Urgent places come before all others.
 *
 * line.c keeps the places, and turns.c decides. Pure: the caller allocates all memory.
 */
#ifndef FLY_NODE_LINE_CORE_LINE_H
#define FLY_NODE_LINE_CORE_LINE_H

#include "node/line/core/demand.h"
#include "node/line/core/ticket.h"
#include "node/line/core/view.h"
#include "proto/base/list.h"
#include "proto/model/quota/quota.h"

enum {
    LINE_PLACES_MAX = 4096,
    LINE_PLACES_OF_USER_MAX = 256,
    LINE_LEASE_MS = 6000,    /* a place lasts so long after its waiter's last call */
    LINE_OPENING_MS = 1000,  /* a new line gives no turn yet, because waiters may be returning */
    LINE_RETURN_MS = 30000,  /* a waiter whose place has lapsed may return for so long */
    LINE_OUTAGE_MS = 600000, /* a new line honours tickets of this age */
    LINE_TURN_MS = 30000,    /* later places pass a turn that stays unused for so long */
    LINE_RETRY_MS = 200,     /* between a refused launch and the next turn */
    LINE_DOUBT_MS = 1000,    /* the catalog may lag by this much */
    LINE_REFUSALS_MAX = 1 + LINE_DOUBT_MS / LINE_RETRY_MS, /* that a lag can explain */
    LINE_REST_MS = 15000,    /* between the turns of a place whose launches keep failing */
    LINE_LEFT_MAX = 4096,    /* ended places that the line remembers */
    LINE_LAUNCH_MS = 100,    /* from a decision to the start of its VMs, as a rule */
    LINE_AGEING_MS = 60000,  /* the least age at which a later VM counts as ahead of a waiter */
    LINE_REVIEW_MS = 30000,  /* between two decisions, because VMs age */
    LINE_OVERDUE_MS = 60000, /* for which plans count on an end that has passed */
    LINE_EFFORT_MAX = 50000, /* machines and periods that a decision examines for plans */
};

struct line_now {
    int64_t boot_ms;
    int64_t wall_ms; /* the cluster's */
};

/* VMs that began until the result count as ahead of a waiter. A later VM joins them once it has
 * lasted longer than the waiter had waited before it. A deadlocked job gets there sooner or later,
 * while a stream of jobs that end does so only at first. */
static inline int64_t line_ahead_until_ms(int64_t senior_ms, int64_t wall_ms)
{
    const int64_t aged_ms = wall_ms - LINE_AGEING_MS - senior_ms;

    return senior_ms + (aged_ms > 0 ? aged_ms / 2 : 0);
}

/* A user's quota, as one request meets it. */
struct line_quota {
    struct quota limit;
    struct quota_use used;   /* by all VMs of the user */
    struct quota_use wanted; /* the least that the request's VMs count */
};

/* Why a place has no plan. The values equal those of fly.v1.NoStart. */
enum line_no_start {
    NO_START_UNKNOWN, /* the line has not learned enough yet */
    NO_START_NO_END,  /* no known end makes room */
    NO_START_BEHIND,  /* an earlier waiter has no plan */
    NO_START_CLOSED,
    NO_START_QUOTA,
    NO_START_REFUSED,
    NO_START_TOO_FAR_BACK,
};

/* Whom a place may pass under the rules of stalls.h. */
enum line_right { PASSES_NOBODY, PASSES_UNPLANNED, PASSES_ALL_STALLED };

/* Where the VMs of a request with several parts go. */
struct line_assignment {
    uint32_t machines[FLY_PARTS_VMS_MAX]; /* one for each VM, in the order of the parts */
    uint32_t spares[FLY_PARTS_MAX][REGION_LIST_MAX];
    uint32_t spare_counts[FLY_PARTS_MAX];
};

struct line_place {
    /* The caller sets these, and zeroes the others. */
    struct line_ticket ticket;
    char subject[FLY_SUBJECT_SIZE];
    struct line_demand demand;
    const struct line_demand *more; /* its further parts */
    uint32_t more_count;
    bool urgent;
    bool nested;         /* its job keeps other VMs until it is served */
    bool may_take_hosts; /* a plain launch, which the line keeps only off listed machines */
    bool at_quota;
    const struct line_quota *quota; /* NULL: its user has none */
    int64_t waits_until_ms; /* wall: when a detached waiter gives up; 0: it is not detached */
    struct line_assignment *assignment; /* filled with the turn of several parts; may be NULL */
    uint64_t *wanted; /* line_place_sets sets for the view's machines, which the line fills */

    /* The last decision. */
    bool turn;
    bool fixed_end;           /* the turn passes a waiter, so its VMs must end in time */
    uint32_t lacking_part;    /* of several, counted from 1: for which there is no room; or 0 */
    uint32_t candidate_count; /* 0: the launch may choose freely */
    uint32_t candidates[REGION_LIST_MAX];
    int64_t start_ms; /* wall: of its plan; 0: it has none, or it has its turn */
    enum line_no_start no_start;
    bool yields_quota; /* its VMs would take quota that an earlier plan of its user needs */
    uint32_t wanted_count;
    uint64_t capacity; /* for its VMs, if all machines were empty and all regions open */
    bool can_ever_fit; /* on those */

    /* Private. Times are on the boot clock, and LINE_NEVER if they do not apply. */
    struct fly_list link;
    uint64_t layout; /* for which `wanted` was filled */
    uint64_t user;
    bool can_fit;                /* on the open machines, if they were empty */
    size_t first_word, end_word; /* `wanted` is empty outside this range */
    int64_t expires_ms;
    int64_t offered_ms;  /* the start of its present turn */
    int64_t launched_ms; /* when an edge began the launch of that turn */
    /* These two count from when its VMs last seemed not to fit. */
    int64_t unused_ms; /* of its earlier turns since the last refusal */
    uint32_t refusals;
    int64_t refused_ms;    /* the last time */
    uint64_t refused_room; /* a hash of the room at that time; 0: not taken yet */
    bool yields;
    bool had_turn;
    /* Wall clock: VMs that began until then were ahead of it. LINE_NEVER: the next decision. */
    int64_t senior_ms;
    int64_t outer_ms; /* likewise: later VMs that began until then may belong to jobs that nest */
    enum line_right right; /* in the last decision */
    /* The first machines of its last plan, which it keeps unless others give an earlier start. */
    uint32_t planned_count;
    uint32_t planned[FLY_PARTS_VMS_MAX];
};

/* A user who has a place. */
struct line_user {
    uint64_t id;
    uint64_t decision; /* the entry is empty in all others */
    bool nests;        /* one of the places is nested */
    bool stalls; /* a waiter without a plan needs a VM of the user to end, which was ahead of it */
    bool stalls_at_all; /* any waiter needs any of the user's VMs to end */
    bool has_profile;
    int64_t planned_ms;       /* wall: the first start that counts against the quota; or 0 */
    uint32_t profile;         /* of the user's quota */
    uint32_t planned_machine; /* 1 + a machine with a VM that was ahead of a plan on it; or 0 */
    uint64_t launching;       /* the place that has the one turn of a user with a quota; or 0 */
};

struct line {
    struct fly_list places; /* in the order of line_precedes */
    uint32_t count;
    uint32_t term;
    int64_t opened_ms;
    int64_t quiet_until_ms;
    int64_t due_ms; /* when to decide again, even if nothing changes */
    int64_t decided_ms;
    int64_t rested_ms; /* until then, a long line gathers arrivals for one decision */
    int64_t expiry_ms; /* no place expires earlier */
    uint64_t last_arrival_us;
    uint64_t left_count;
    uint64_t left[LINE_LEFT_MAX];
    uint64_t decisions;
    struct line_user users[2 * LINE_PLACES_MAX];
};

enum line_admission { LINE_ADMITTED, LINE_TICKET_ENDED, LINE_USER_FULL, LINE_FULL };

static inline const struct line_demand *line_part(const struct line_place *p, uint32_t index)
{
    return index == 0 ? &p->demand : &p->more[index - 1];
}

/* `wanted` has the machines of all parts, and then those of each part if there are several. */
static inline size_t line_place_sets(const struct line_place *p)
{
    return p->more_count > 0 ? 2 + (size_t)p->more_count : 1;
}

/* Grows along the line, and stays below 2^63. */
static inline uint64_t line_rank(const struct line_place *p)
{
    return p->ticket.arrived_us | (uint64_t)!p->urgent << 62;
}

/* Two acting nodes may have given out the same time. */
static inline bool line_precedes(const struct line_place *a, const struct line_place *b)
{
    return line_rank(a) != line_rank(b) ? line_rank(a) < line_rank(b)
                                        : a->ticket.place < b->ticket.place;
}

/* Whether it waits for its user's quota, and not for machines. */
static inline bool line_lacks_quota(const struct line_place *p)
{
    return p->at_quota || p->yields_quota;
}

/* False: only its user's quota keeps it waiting, and it has no plan, so it claims no machine. */
static inline bool line_awaits_machines(const struct line_place *p)
{
    return !line_lacks_quota(p) || p->start_ms != 0;
}

/* Whether the waiters of an earlier line still have time to return. */
static inline bool line_awaits_waiters(const struct line *l, int64_t now_ms)
{
    return now_ms < l->quiet_until_ms && l->quiet_until_ms > l->opened_ms + LINE_OPENING_MS;
}

/* `term` is a random number, by which this line tells its tickets from those of another one. */
void line_open(struct line *l, uint32_t term, int64_t now_ms);
/* The line of this term had waiters. If that is an earlier line, they get one lease to return. */
void line_expect_waiters(struct line *l, uint32_t term);
/* The ticket of a newcomer, who arrives after all known waiters even if the clock has gone back. */
struct line_ticket line_arrive(struct line *l, uint64_t place, uint64_t demand,
                               struct line_now now);
/* NULL: the place is not in the line. */
struct line_place *line_find(const struct line *l, uint64_t place);
/* The first place if `after` is NULL, and NULL after the last. */
struct line_place *line_next(const struct line *l, const struct line_place *after);
/* Whether the ticket still proves an arrival. */
bool line_honours(const struct line *l, const struct line_ticket *t, struct line_now now);
/* Puts a place into the line, at the position of its ticket. */
enum line_admission line_enter(struct line *l, struct line_place *p, struct line_now now);
/* The waiter has called again. This renews the place and its ticket. */
void line_renew(struct line *l, struct line_place *p, struct line_now now);
/* The launch of its turn has found no room. */
void line_note_refusal(struct line *l, struct line_place *p, int64_t now_ms);
/* Takes a place out. Its waiter may return with the ticket. */
void line_remove(struct line *l, struct line_place *p);
/* Ends a ticket for good. Returns its place, which is removed, or NULL. */
struct line_place *line_leave(struct line *l, uint64_t place);
/* Removes and returns a place whose lease has ended; NULL: there is none. */
struct line_place *line_expire(struct line *l, int64_t now_ms);

/* Finds the machines that the places want. A decision does that too. */
void line_find_wanted(const struct line *l, const struct line_view *view);
/* Call it when `due_ms` has come, and after a change of the view. Just after an arrival, a long
 * line may only move `due_ms`. */
void line_decide(struct line *l, const struct line_view *view, int64_t now_ms);

/* The rest needs line_find_wanted. */

/* Whether a place wants one of the machines of a request without a place. */
bool line_competes(const struct line_view *view, struct line_place *p);
/* The index of the place's first wanted machine from `from` on; SIZE_MAX: there is none. */
size_t line_next_wanted(const struct line_place *p, size_t from);
/* Whether any machine could take a VM of this part, counted from 0. */
bool line_part_matches(const struct line_view *view, const struct line_place *p, uint32_t part);

/* The rest needs a current decision. */

/* 1 + the earlier places that want one of its machines. */
uint32_t line_position(const struct line *l, const struct line_place *p);
/* Moves a request without a place to the position of a turn that its user has for its machines. */
void line_use_turn(const struct line *l, const struct line_view *view, struct line_place *p);
/* Judges a request without a place, at the position of its ticket: it has its turn if a launch
 * would overtake nobody. Returns whether that may change in a moment, because the line is opening,
 * or an earlier place is launching. Afterwards, a decision is due. */
bool line_look(struct line *l, const struct line_view *view, struct line_place *p, int64_t now_ms);
/* An edge begins the launch that line_look has just allowed. */
void line_note_launch(struct line *l, const struct line_view *view, const struct line_place *p,
                      int64_t now_ms);
/* How many waiters a booking of the machine would pass, if it starts at this wall time. */
uint32_t line_passed_by_booking(const struct line *l, const struct line_view *view, size_t machine,
                                int64_t starts_ms, int64_t now_ms);
/* The first wall time at which such a booking passes nobody; 0: any. */
int64_t line_awaited_until(const struct line *l, const struct line_view *view, size_t machine,
                           int64_t now_ms);
/* The number of a part that would not fit on empty machines, counted from 1; 0: there is none. */
uint32_t line_impossible_part(const struct line_view *view, const struct line_place *p);

#endif

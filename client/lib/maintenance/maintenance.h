/*
 * maintenance - takes listed machines back for a period, for the command and the HTTP API.
 *
 * The plan is the difference between the machines' holdings and the goal, so it is empty once the
 * goal is reached. Applying it repeats plan and steps until then. That also catches a holder who
 * arrives meanwhile, and finishes what an earlier run has begun.
 */
#ifndef FLY_CLIENT_LIB_MAINTENANCE_MAINTENANCE_H
#define FLY_CLIENT_LIB_MAINTENANCE_MAINTENANCE_H

#include "client/lib/holdings.h"
#include "proto/model/placement.h"
#include "proto/model/vmid.h"

/* Owners read the reason behind this. */
#define MAINTENANCE_PREFIX "maintenance: "
enum { MAINTENANCE_REASON_MAX = FLY_NOTE_SIZE - sizeof MAINTENANCE_PREFIX };

/* The words are part of the JSON. */
#define MAINTENANCE_OBSTACLES(ROW)                                                                 \
    ROW(MAINTENANCE_UNREACHABLE, "unreachable")                                                    \
    ROW(MAINTENANCE_OVERLAPS, "maintenance")                                                       \
    ROW(MAINTENANCE_ALLOCATION, "allocation")                                                      \
    ROW(MAINTENANCE_CALENDAR_FULL, "calendar_full")

enum maintenance_obstacle {
    MAINTENANCE_POSSIBLE,
#define ROW(name, word) name,
    MAINTENANCE_OBSTACLES(ROW)
#undef ROW
};

/* It borrows from the holdings of the last plan. */
struct maintenance_list {
    const struct holding **items;
    size_t count;
};

struct maintained_machine {
    const Fly__V1__Machine *machine;
    int64_t free_by_ms;      /* the boundary */
    char vm[VMID_TEXT_SIZE]; /* of its maintenance; "": it has none yet */
    /* Of the last plan. */
    struct maintenance_list shorten;
    struct maintenance_list cancel;
    struct maintenance_list in_the_way;
    enum maintenance_obstacle obstacle;
    bool is_late; /* a holder and its cleaning cannot end before the start */
    /* What maintenance_apply has done: arrays of shape_holding. */
    json_t *shortened;
    json_t *cancelled;
};

/* The caller sets the first part, whose texts are borrowed, and calls maintenance_fini. */
struct maintenance {
    const char *const *names; /* with `where`, each must match it */
    size_t name_count;
    const char *where; /* may be "" */
    int64_t starts_ms;
    int64_t ends_ms;
    const char *reason;
    const char *given_name; /* "": one that no other VM has */
    int64_t timeout_ms;     /* of each call */
    /* May be NULL. It is called before each machine that needs a step. */
    void (*progress)(const struct maintenance *maintenance, size_t index);

    char name[FLY_NAME_SIZE];
    char subject[FLY_SUBJECT_SIZE];
    struct maintained_machine *machines; /* by name */
    size_t count;
    struct rpc_reply *pages;
    size_t page_count;
    struct holdings holdings;
    bool has_begun; /* a call that changes something was sent */
    bool is_applied;
};

/* Chooses the machines, and changes nothing. An obstacle is no failure here. */
enum fly_status maintenance_plan(struct maintenance *maintenance, struct session *session,
                                 struct failure *failure);
/* Fails if the last plan has an obstacle. */
enum fly_status maintenance_check(const struct maintenance *maintenance, struct failure *failure);
/* After maintenance_plan, and for its machines only. It changes nothing unless a new plan passes
 * maintenance_check. */
enum fly_status maintenance_apply(struct maintenance *maintenance, struct session *session,
                                  struct failure *failure);
void maintenance_fini(struct maintenance *maintenance);

static inline bool maintenance_has_steps(const struct maintained_machine *m)
{
    return m->vm[0] == '\0' || m->shorten.count > 0 || m->cancel.count > 0;
}

/* One sentence. Returns `out`. */
const char *maintenance_obstacle_text(const struct maintained_machine *m,
                                      char out[static RPC_TEXT_SIZE]);
/* The plan, or once it is applied, what was done. */
json_t *shape_maintenance(const struct maintenance *maintenance);

#endif

/* feature_state - what the feature "tending" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_TENDING_FEATURE_STATE_H
#define FLY_NODE_TENDING_FEATURE_STATE_H

#include "fly/v1/tending.pb-c.h"
#include "node/server/handler.h"
#include "node/tending/figures.h"

enum {
    TENDERS_MAX = 256, /* at one edge */
    TENDING_CALL_MS = 5000,
    TENDING_SCOPES = TOKEN_SCOPE_TEND | TOKEN_SCOPE_ADMIN,
};

/* A process that has called Work at this edge. */
struct tender {
    uint64_t id; /* 0: the place is free */
    char subject[FLY_SUBJECT_SIZE];
    char where[FLY_WHERE_SIZE];
    char region[FLY_REGION_SIZE]; /* of its token; "": all */
    bool cleans;
    bool checks;
    uint32_t failing_checks;
    uint32_t unrunnable_checks;
    int64_t seen_ms;
    struct rpc_call *call; /* that waits for work; may be NULL */
    int64_t due_ms;        /* of that call */
};

struct tending_state {
    struct direct_table steps; /* calls that wait for an owner here */
    struct tender tenders[TENDERS_MAX];
    uint32_t tender_places; /* in use end before this */
    uint32_t waiting;       /* tenders with a call */
    uint64_t cleanings_version;
    int64_t look_ms; /* when the waiting calls look for work anyway */
    struct tending_figures figures;
    int64_t figures_until_ms; /* they are outdated then */
    bool wants_figures;
    bool surveys; /* for the figures */
};

extern const struct feature tending_feature;
extern const struct front_method care_step_methods[], check_methods[], shorten_methods[],
    tender_methods[], tending_status_methods[];

static inline struct tending_state *tending_state(const struct front *f)
{
    return feature_state(f, &tending_feature);
}

/* steps.c */

/* The slice that decides about the machine; 0: the catalog has no such machine. */
uint32_t tending_locate(const struct front *f, const char *name, struct catalog_machine *out);
/* The owner must be here. */
void tending_propose(struct front *f, uint32_t slice, const struct front_request *in,
                     const char *machine, const struct care_step *step, uint64_t cookie);
/* False: the output is refused here. */
bool tending_take_output(struct rpc_call *call, const char *text, struct care_step *step);
void tending_step_answer(struct front *f, const struct owner_answer *answer);

/* status.c */

/* Begins the survey that tending_read_figures has asked for. */
void tending_status_tick(struct front *f, struct owner_now now);

/* tenders.c */

void tenders_tick(struct front *f, struct owner_now now);
int64_t tenders_deadline(const struct front *f);
void tenders_stop(struct front *f);
/* Whether this edge hears too little of the peers to know which machines need care. */
bool tending_is_cut_off(const struct front *f);
bool tender_is_alive(const struct tender *t, int64_t now_ms);

#endif

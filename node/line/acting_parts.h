/* acting_parts - what the files of the acting node share. Private to this directory. */
#ifndef FLY_NODE_LINE_ACTING_PARTS_H
#define FLY_NODE_LINE_ACTING_PARTS_H

#include "node/line/acting.h"
#include "node/line/allowance.h"
#include "node/line/view.h"
#include "proto/base/check.h"

struct place {
    struct line_place core;
    size_t words;        /* of core.wanted */
    struct node_id edge; /* through which it has last asked */
    bool knows_turn;
    int64_t short_since_ms;   /* since when it seems never to fit; LINE_NEVER: it may fit */
    struct line_demand *more; /* core.more */
    struct allowance allowance;
    size_t packed_size;
    uint8_t packed[]; /* as in struct read_demand */
};

struct acting {
    struct front *front;
    struct line line;
    struct view view;
    struct view_refresh refresh;
    struct occupancy *occupancy;
    /* As of the last decision. */
    int64_t decided_ms;
    int64_t pause_ms;  /* keeps the decisions about a large line from filling the loop */
    bool awaits_quota; /* a turn may depend on the VMs of any machine */
    bool has_changed;  /* something that matters, since then */
    int64_t wake_ms;
};

static inline struct place *place_of(struct line_place *core)
{
    return core != NULL ? FLY_CONTAINER(core, struct place, core) : NULL;
}

static inline struct place *next_place(const struct acting *a, const struct place *after)
{
    return place_of(line_next(&a->line, after != NULL ? &after->core : NULL));
}

/* acting.c */
/* The ticket of a newcomer. */
struct line_ticket acting_arrive(struct acting *a, const struct read_demand *read,
                                 struct line_now now);
/* Brings the view, and the machines that the places want, up to date. */
void acting_follow(struct acting *a);
/* Decides, unless the last decision still holds. */
void acting_decide(struct acting *a, int64_t now_ms);
/* As line_look. With `uses_turn`, the request takes the position of a turn of its user. */
bool acting_look(struct acting *a, struct place *p, bool uses_turn, int64_t now_ms);

/* place.c */
struct place *place_create(const struct front_request *in, const struct line_ticket *ticket,
                           const struct read_demand *read);
/* NULL is fine. */
void place_destroy(struct place *p);
/* A ticket binds neither the time of a demand nor its user's quota, so those may change. Returns
 * whether they have. */
bool place_take_parts(struct place *p, const struct read_demand *read);
void place_size_sets(struct place *p, const struct line_view *view);
/* It signs the tickets. */
const uint8_t *acting_key(const struct acting *a);
void answer_begin(struct acting_answer *out);
/* Fills in the place's last decision. */
void answer_describe(const struct acting *a, const struct front_request *in,
                     const struct line_place *p, struct acting_answer *out);
char *answer_name(const struct acting *a, size_t machine);

#endif

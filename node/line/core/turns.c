/*
 * turns - decides which places have their turn (line.h).
 *
 * Each place keeps its machines as a set of bits, and a claimed machine is not examined again. One
 * decision therefore visits most machines once, however many places want them.
 */
#include <string.h>

#include "node/line/core/passing.h"
#include "node/line/core/room.h"
#include "node/line/core/sets.h"
#include "proto/base/fnv.h"
#include "proto/model/booking.h"

size_t line_next_wanted(const struct line_place *p, size_t from)
{
    return next_wanted(p, NULL, from);
}

/* --- what a place wants --- */

static bool knows_wanted(const struct line_view *view, const struct line_place *p)
{
    return p->layout == view->layout && view->wall_ms <= p->wanted_until_ms;
}

/* Most waiters want the same as another one, whose set saves a pass over all machines. */
static bool copy_wanted(const struct line *l, const struct line_view *view, struct line_place *p)
{
    for (const struct line_place *q = line_next(l, NULL); q != NULL; q = line_next(l, q)) {
        if (knows_wanted(view, q) && q->ticket.demand == p->ticket.demand &&
            q->more_count + p->more_count == 0 &&
            memcmp((const uint8_t *)&q->demand, (const uint8_t *)&p->demand, sizeof p->demand) ==
                0) {
            memcpy(p->wanted, q->wanted, line_set_words(view->count) * sizeof *p->wanted);
            p->wanted_count = q->wanted_count;
            p->wanted_until_ms = q->wanted_until_ms;
            p->capacity = q->capacity;
            p->can_ever_fit = q->can_ever_fit;
            p->can_fit = q->can_fit;
            p->first_word = q->first_word;
            p->end_word = q->end_word;
            return true;
        }
    }
    return false;
}

static uint64_t capacity_of(const struct line_place *p, const struct line_machine *m)
{
    uint64_t sum = 0;

    for (uint32_t part = 0; part <= p->more_count; part++) {
        sum += demand_capacity(line_part(p, part), m);
    }
    return sum;
}

static uint64_t capacity_in_open_region(const struct line_place *p, struct line_machine m)
{
    m.region_open = true;
    return capacity_of(p, &m);
}

static bool nothing_stays(const void *user, const struct line_holding *holding)
{
    (void)user;
    (void)holding;
    return false;
}

uint32_t line_impossible_part(const struct line_view *view, const struct line_place *p)
{
    return room_lacks(view, p, &(struct outlook){.stays = nothing_stays, .with_closed = true});
}

static void find_wanted(const struct line_view *view, struct line_place *p)
{
    uint64_t later = 0; /* in closed regions, and after bookings */

    memset(p->wanted, 0, line_set_words(view->count) * sizeof *p->wanted);
    p->wanted_count = 0;
    p->wanted_until_ms = INT64_MAX;
    p->capacity = 0;
    p->first_word = p->end_word = 0;
    for (size_t i = 0; i < view->count; i++) {
        const uint64_t capacity = capacity_of(p, &view->machines[i]);
        const int64_t last_ms = demand_last_start_ms(&p->demand, &view->machines[i]);
        if (capacity > 0 && last_ms < view->wall_ms) {
            later += capacity;
        } else if (capacity > 0) {
            set_add(p->wanted, i);
            p->wanted_until_ms = last_ms < p->wanted_until_ms ? last_ms : p->wanted_until_ms;
            p->first_word = p->wanted_count++ == 0 ? i / 64 : p->first_word;
            p->end_word = i / 64 + 1;
            p->capacity += capacity;
        } else if (!view->machines[i].region_open) {
            later += capacity_in_open_region(p, view->machines[i]);
        }
    }
    p->capacity += later;
    p->can_fit = room_lacks(view, p, &(struct outlook){.stays = nothing_stays}) == 0;
    p->can_ever_fit = p->more_count == 0 ? p->capacity >= demand_needs(&p->demand)
                                         : later > 0 || line_impossible_part(view, p) == 0;
}

static void update_wanted(const struct line *l, const struct line_view *view, struct line_place *p)
{
    if (!knows_wanted(view, p) && !copy_wanted(l, view, p)) {
        find_wanted(view, p);
    }
    p->layout = view->layout;
}

/* --- room --- */

static bool fits(const struct line_view *view, const struct line_place *p, const uint64_t *except)
{
    return room_lacks(view, p, &(struct outlook){.except = except}) == 0;
}

/* How many VMs of its parts the machine takes now, if each part had it alone. */
static uint64_t room_on(const struct line_place *p, const struct line_machine *m)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i <= p->more_count; i++) {
        const struct line_demand *part = line_part(p, i);
        sum += p->more_count == 0 || demand_suits(part, m) ? demand_fits(part, m) : 0;
    }
    return sum;
}

/* A hash of the room that the place has, whoever claims it; 0: its VMs do not fit. */
static uint64_t hash_room(const struct line_view *view, const struct line_place *p)
{
    uint64_t hash = 0;

    if (!fits(view, p, NULL)) {
        return 0;
    }
    EACH_WANTED(i, p, NULL)
    {
        if (room_on(p, &view->machines[i]) > 0) {
            hash = (hash ^ (i + 1)) * FLY_FNV64_PRIME + view->machines[i].machine.memory_free_bytes;
        }
    }
    return hash | 1;
}

static bool could_take_any_of(const struct line_view *view, const struct line_place *p,
                              const uint64_t *set)
{
    EACH_WANTED(i, p, NULL)
    {
        if (set_has(set, i) && demand_fits(&p->demand, &view->machines[i]) > 0) {
            return true;
        }
    }
    return false;
}

/* Names the best of the other machines with room. False: those do not take enough VMs. */
static bool choose_candidates(const struct line_view *view, struct line_place *p,
                              const uint64_t *barred)
{
    const uint32_t count = room_choose(view, p, &p->demand, barred, p->candidates);
    uint64_t sum = 0;

    for (uint32_t i = 0; i < count; i++) {
        sum += demand_fits(&p->demand, &view->machines[p->candidates[i]]);
    }
    p->candidate_count = sum >= demand_needs(&p->demand) ? count : 0;
    return p->candidate_count > 0;
}

/* Whether its launch would succeed, and take none of the barred machines. */
static bool may_launch(const struct line_view *view, struct line_place *p, const uint64_t *barred)
{
    if (p->more_count > 0) {
        const bool has_room = fits(view, p, barred);
        if (has_room && p->plan != NULL) {
            room_plan(view, p, barred, p->plan);
        }
        return has_room;
    }
    if (!wants_any_of(p, barred)) {
        return fits(view, p, barred);
    }
    return (demand_takes_candidates(&p->demand) && choose_candidates(view, p, barred)) ||
           (fits(view, p, barred) && !could_take_any_of(view, p, barred));
}

/* It passes a waiter only if it must, and a fixed end is the last resort. */
static bool find_turn(struct passing *pass, struct line_place *p)
{
    const struct line_view *view = pass->view;
    const uint64_t *claimed = set_of(view, p->passes_stalled ? SET_FIRM : SET_CLAIMED);

    if (may_launch(view, p, set_of(view, SET_CLAIMED)) ||
        (p->passes_stalled && !passing_finds_all_full(pass, p) && may_launch(view, p, claimed))) {
        return true;
    }
    const uint64_t *barred = passing_backfill(pass, p, claimed);

    p->fixed_end = barred != NULL && may_launch(view, p, barred);
    return p->fixed_end;
}

/* --- decisions --- */

static void decide_again_at(struct line *l, int64_t due_ms)
{
    l->due_ms = due_ms < l->due_ms ? due_ms : l->due_ms;
}

/* Draws the consequences of the place's earlier turns. Returns when it may have the next one. */
static int64_t review_turns(const struct line_view *view, struct line_place *p, int64_t now_ms)
{
    p->unused_ms += p->offered_ms != LINE_NEVER ? now_ms - p->offered_ms : 0;
    p->offered_ms = LINE_NEVER;
    p->yields = false;
    if (p->unused_ms == 0 && p->refusals == 0) {
        return now_ms;
    }
    const uint64_t room = hash_room(view, p);
    if (room == 0 || p->at_quota) { /* that explains the refusals: another launch was faster */
        p->unused_ms = 0;
        p->refusals = 0;
        return now_ms;
    }
    if (p->unused_ms > 0) {
        p->yields = p->unused_ms >= LINE_TURN_MS;
        return now_ms;
    }
    if (p->refusals < LINE_REFUSALS_MAX) {
        return p->refused_ms + LINE_RETRY_MS;
    }
    p->refused_room = p->refused_room != 0 ? p->refused_room : room;
    const int64_t next_ms =
        p->refused_ms + (room != p->refused_room ? LINE_DOUBT_MS : LINE_REST_MS);
    p->yields = now_ms < next_ms;
    return next_ms;
}

static void claim(struct passing *pass, struct line_place *p)
{
    const struct line_view *view = pass->view;
    uint64_t *claimed = set_of(view, SET_CLAIMED);

    p->claims_all = p->can_fit && !p->yields && !p->at_quota;
    if (p->claims_all) {
        const bool is_stalled = !p->turn && passing_judge_stalled(pass, p);
        uint64_t *kind = set_of(view, is_stalled ? SET_STALLED : SET_FIRM);
        for (size_t w = p->first_word; w < p->end_word; w++) {
            claimed[w] |= p->wanted[w];
            kind[w] |= p->wanted[w];
        }
        return;
    }
    p->senior_ms = LINE_NEVER; /* others may pass it for now, and are then ahead of it */
    /* A closed machine stays claimed, because others may learn sooner that it has opened. */
    EACH_WANTED(i, p, claimed)
    {
        const struct line_machine *m = &view->machines[i];
        if (!p->at_quota && (p->can_fit ? room_on(p, m) == 0 : m->closed)) {
            set_add(claimed, i);
        }
    }
}

/* `looking` is judged by whether it would overtake anybody, even if it finds no room. */
static void decide(struct line *l, const struct line_view *view, struct line_place *looking,
                   int64_t now_ms)
{
    const bool quiet = now_ms < l->quiet_until_ms;
    struct passing pass = passing_begin(l, view, now_ms);

    l->due_ms = l->count == 0 ? LINE_NEVER : quiet ? l->quiet_until_ms : now_ms + LINE_REVIEW_MS;
    memset(view->sets, 0, LINE_SETS * line_set_words(view->count) * sizeof *view->sets);
    for (struct line_place *p = line_next(l, NULL); p != NULL; p = line_next(l, p)) {
        update_wanted(l, view, p);
        const int64_t next_ms = review_turns(view, p, now_ms);
        p->candidate_count = 0;
        p->fixed_end = false;
        p->passes_stalled = passing_may_pass_stalled(&pass, p);
        p->turn =
            (!quiet || p == looking) && !p->at_quota && next_ms <= now_ms && find_turn(&pass, p);
        if (p->turn && !p->fixed_end) {
            passing_note_turn(&pass, p);
        }
        if (p == looking) {
            p->lacking_part = p->turn || p->more_count == 0
                                  ? 0
                                  : room_lacks(view, p, &(struct outlook){.except = NULL});
            p->turn = p->turn || (!p->at_quota && !wants_any_of(p, set_of(view, SET_CLAIMED)));
            return;
        }
        if (next_ms > now_ms) {
            decide_again_at(l, next_ms);
        }
        if (p->turn) {
            p->offered_ms = now_ms;
            p->had_turn = true;
            decide_again_at(l, p->yields ? LINE_NEVER : now_ms + LINE_TURN_MS - p->unused_ms);
        }
        claim(&pass, p);
    }
}

void line_decide(struct line *l, const struct line_view *view, int64_t now_ms)
{
    decide(l, view, NULL, now_ms);
}

uint32_t line_position(const struct line *l, const struct line_place *p)
{
    uint32_t position = 1;

    for (const struct line_place *q = line_next(l, NULL); q != NULL && line_precedes(q, p);
         q = line_next(l, q)) {
        position += !q->at_quota && compete(q, p);
    }
    return position;
}

uint32_t line_passed_by_booking(const struct line *l, const struct line_view *view,
                                const struct line_demand *booking, int64_t starts_ms)
{
    const bool is_soon = starts_ms < view->wall_ms + booking_ms(BOOKING_NOTICE_S);
    uint32_t count = 0;

    for (size_t i = 0; i < view->count; i++) {
        const bool is_booked = demand_suits(booking, &view->machines[i]);
        for (const struct line_place *q = is_booked ? line_next(l, NULL) : NULL; q != NULL;
             q = line_next(l, q)) {
            count +=
                !q->at_quota && set_has(q->wanted, i) && (is_soon || starts_ms < q->waits_until_ms);
        }
    }
    return count;
}

void line_use_turn(const struct line *l, const struct line_view *view, struct line_place *p)
{
    update_wanted(l, view, p);
    for (const struct line_place *q = line_next(l, NULL); q != NULL && line_precedes(q, p);
         q = line_next(l, q)) {
        if (q->turn && strcmp(q->subject, p->subject) == 0 && compete(q, p)) {
            p->ticket.place = q->ticket.place;
            p->ticket.arrived_us = q->ticket.arrived_us;
            p->urgent = q->urgent;
            return;
        }
    }
}

/* The request stands in the line for one decision, because its user then counts as waiting. */
bool line_look(struct line *l, const struct line_view *view, struct line_place *p, int64_t now_ms)
{
    bool is_unsettled = now_ms < l->quiet_until_ms;
    const struct line_place *own = line_find(l, p->ticket.place);

    p->senior_ms = own != NULL ? own->senior_ms : p->senior_ms;
    line_insert(l, p);
    decide(l, view, p, now_ms);
    for (const struct line_place *q = line_next(l, NULL); q != p && !p->turn; q = line_next(l, q)) {
        is_unsettled = is_unsettled || (q->turn && !q->yields && compete(q, p));
    }
    fly_list_drop(&p->link);
    decide(l, view, NULL, now_ms);
    return is_unsettled;
}

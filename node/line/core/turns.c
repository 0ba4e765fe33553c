/*
 * turns - decides which places have their turn (line.h).
 *
 * Each place keeps its machines as a set of bits, and a claimed machine is not examined again. One
 * decision therefore visits most machines once, however many places want them.
 */
#include <string.h>

#include "node/line/core/agenda.h"
#include "node/line/core/claims.h"
#include "node/line/core/room.h"
#include "node/line/core/stalls.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"

/* --- room --- */

static bool fits(const struct decision *d, const struct line_place *p, const uint64_t *except)
{
    return room_lacks(d->view, p, &(struct outlook){.except = except, .wall_ms = d->wall_ms}) == 0;
}

/* A hash of the room that the place has, whoever claims it; 0: its VMs do not fit. */
static uint64_t hash_room(const struct decision *d, const struct line_place *p)
{
    uint64_t hash = 0;

    if (!fits(d, p, NULL)) {
        return 0;
    }
    EACH_WANTED(i, p, NULL)
    {
        if (claims_room_on(d, p, i) > 0) {
            hash = (hash ^ (i + 1)) * FLY_FNV64_PRIME +
                   view_read(d->view, i).machine.memory_free_bytes;
        }
    }
    return hash | 1;
}

static bool could_take_any_of(const struct decision *d, const struct line_place *p,
                              const uint64_t *set)
{
    EACH_WANTED(i, p, set_of(d->view, SET_FULL))
    {
        if (line_set_has(set, i) && claims_room_on(d, p, i) > 0) {
            return true;
        }
    }
    return false;
}

/* Names the best machines with room. False: those do not take enough VMs. A machine with a plan is
 * no spare, because the line must know which of those get a VM. */
static bool choose_candidates(const struct decision *d, struct line_place *p,
                              const struct outlook *outlook)
{
    uint32_t best[REGION_LIST_MAX];
    const uint32_t count = room_choose(d->view, p, 0, outlook, best);
    uint64_t sum = 0;

    p->candidate_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (sum < p->demand.count || decision_note(d, best[i])->planned_ms == LINE_NEVER) {
            p->candidates[p->candidate_count++] = best[i];
            sum += claims_room_on(d, p, best[i]);
        }
    }
    p->candidate_count = sum >= demand_needs(&p->demand) ? p->candidate_count : 0;
    return p->candidate_count > 0;
}

/* Whether its launch would succeed, and take none of the machines in SET_BARRED. */
static bool may_launch(const struct decision *d, struct line_place *p)
{
    const uint64_t *barred = set_of(d->view, SET_BARRED);
    const struct outlook outlook =
        room_narrow(d->view, p, (struct outlook){.except = barred, .wall_ms = d->wall_ms});

    if (!fits(d, p, outlook.except)) {
        return false;
    }
    if (p->more_count > 0 && p->assignment != NULL) {
        room_assign(d->view, p, &outlook, p->assignment);
    }
    return p->more_count > 0 || !wants_any_of(p, set_of(d->view, SET_CLAIMED)) ||
           (demand_takes_candidates(&p->demand) && choose_candidates(d, p, &outlook)) ||
           !could_take_any_of(d, p, barred);
}

/* It passes a waiter only if it must. It rather takes a fixed end than delay a plan. */
static bool find_turn(struct decision *d, struct line_place *p)
{
    static const struct way {
        enum line_right right;
        bool fixed_end;
    } ways[] = {{PASSES_NOBODY, false},   {PASSES_UNPLANNED, false},   {PASSES_NOBODY, true},
                {PASSES_UNPLANNED, true}, {PASSES_ALL_STALLED, false}, {PASSES_ALL_STALLED, true}};
    const int64_t end_ms = agenda_end_ms(&p->demand, NULL, d->wall_ms);
    const bool may_stay = agenda_quota_allows(d, p, LINE_NEVER);
    bool has_tried = false;

    p->yields_quota = !may_stay && !agenda_quota_allows(d, p, end_ms);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(ways) && !p->yields_quota; i++) {
        const struct way way = ways[i];
        if (way.right > p->right || (way.fixed_end ? end_ms == LINE_NEVER : !may_stay)) {
            continue;
        }
        if ((claims_bar(d, p, way.right, way.fixed_end) || !has_tried) && may_launch(d, p)) {
            p->fixed_end = way.fixed_end;
            return true;
        }
        has_tried = true;
    }
    return false;
}

/* --- decisions --- */

static void decide_again_at(struct line *l, int64_t due_ms)
{
    l->due_ms = line_earlier(l->due_ms, due_ms);
}

/* Draws the consequences of the place's earlier turns. Returns when it may have the next one. */
static int64_t review_turns(const struct decision *d, struct line_place *p)
{
    const int64_t now_ms = d->now_ms;

    p->unused_ms += p->offered_ms != LINE_NEVER ? now_ms - p->offered_ms : 0;
    p->offered_ms = LINE_NEVER;
    p->yields = false;
    if (p->unused_ms == 0 && p->refusals == 0) {
        return now_ms;
    }
    const uint64_t room = hash_room(d, p);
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

/* Edges do not know of each other's launches, so two turns could together exceed a quota. */
static bool awaits_own_turn(const struct decision *d, const struct line_place *p)
{
    const uint64_t launching = decision_user(d->line, p->user)->launching;

    return p->quota != NULL && launching != 0 && launching != p->ticket.place;
}

/* Returns when the place may have its next turn. */
static int64_t judge(struct decision *d, struct line_place *p, bool is_open)
{
    const int64_t next_ms = review_turns(d, p);

    d->is_unsettled = false;
    p->candidate_count = 0;
    p->fixed_end = p->yields_quota = false;
    p->right = stalls_right_of(d, p);
    p->turn = is_open && !p->at_quota && next_ms <= d->now_ms && !awaits_own_turn(d, p) &&
              find_turn(d, p);
    if (p->turn && !p->fixed_end) {
        stalls_note_turn(d, p);
    }
    return next_ms;
}

static void offer_turn(const struct decision *d, struct line_place *p)
{
    p->offered_ms = d->now_ms;
    p->had_turn = true;
    if (!p->yields) {
        decision_user(d->line, p->user)->launching = p->ticket.place;
        decide_again_at(d->line, d->now_ms + LINE_TURN_MS - p->unused_ms);
    }
}

/* Decides for the places before `end`, or for all if that is NULL. */
static struct decision decide(struct line *l, const struct line_view *view,
                              const struct line_place *end, int64_t now_ms)
{
    const bool quiet = now_ms < l->quiet_until_ms;
    struct decision d = decision_begin(l, view, now_ms);

    l->due_ms = l->count == 0 ? LINE_NEVER : quiet ? l->quiet_until_ms : now_ms + LINE_REVIEW_MS;
    for (struct line_place *p = line_next(l, NULL); p != end; p = line_next(l, p)) {
        view_find_wanted(view, p);
        const int64_t next_ms = judge(&d, p, !quiet);
        if (next_ms > now_ms) {
            decide_again_at(l, next_ms);
        }
        if (p->turn) {
            offer_turn(&d, p);
        } else if (d.is_unsettled) {
            decide_again_at(l, now_ms + LINE_RETRY_MS);
        }
        if (!p->turn || line_next(l, p) != NULL) { /* a turn claims only against later places */
            claims_add(&d, p);
        }
        p->start_ms = p->turn ? 0 : p->start_ms;
    }
    return d;
}

void line_decide(struct line *l, const struct line_view *view, int64_t now_ms)
{
    line_find_wanted(l, view);
    if (now_ms < l->rested_ms) {
        l->due_ms = l->rested_ms;
        return;
    }
    l->decided_ms = now_ms;
    (void)decide(l, view, NULL, now_ms);
}

uint32_t line_position(const struct line *l, const struct line_place *p)
{
    uint32_t position = 1;

    for (const struct line_place *q = line_next(l, NULL); q != NULL && line_precedes(q, p);
         q = line_next(l, q)) {
        position += line_awaits_machines(q) && compete(q, p);
    }
    return position;
}

/* A booking of the machine that starts before the result would pass this waiter. */
static int64_t awaited_until(const struct line_place *q, size_t machine,
                             const struct line_machine *m, int64_t wall_ms)
{
    int64_t until_ms = 0;

    if (!line_set_has(q->wanted, machine)) {
        return 0;
    }
    if (!q->at_quota && !demand_meets_booking(&q->demand, m, wall_ms)) {
        until_ms = line_later(wall_ms + booking_ms(BOOKING_NOTICE_S), q->waits_until_ms);
    }
    for (uint32_t k = 0; k < q->planned_count && q->start_ms != 0 && q->demand.ttl_s != 0; k++) {
        if (q->planned[k] == machine) {
            until_ms = line_later(until_ms, agenda_end_ms(&q->demand, m, q->start_ms));
        }
    }
    return until_ms;
}

uint32_t line_passed_by_booking(const struct line *l, const struct line_view *view, size_t machine,
                                int64_t starts_ms, int64_t now_ms)
{
    const struct line_machine m = view_read(view, machine);
    uint32_t count = 0;

    for (const struct line_place *q = line_next(l, NULL); q != NULL; q = line_next(l, q)) {
        count += starts_ms < awaited_until(q, machine, &m, now_ms + view->clock_ms);
    }
    return count;
}

int64_t line_awaited_until(const struct line *l, const struct line_view *view, size_t machine,
                           int64_t now_ms)
{
    const struct line_machine m = view_read(view, machine);
    int64_t until_ms = 0;

    for (const struct line_place *q = line_next(l, NULL); q != NULL; q = line_next(l, q)) {
        until_ms = line_later(until_ms, awaited_until(q, machine, &m, now_ms + view->clock_ms));
    }
    return until_ms;
}

void line_use_turn(const struct line *l, const struct line_view *view, struct line_place *p)
{
    view_find_wanted(view, p);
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
    view_find_wanted(view, p);
    line_insert(l, p);
    struct decision d = decide(l, view, p, now_ms);

    /* A launch without a place is not the line's doing, so it needs no turn within its quota. */
    if (own == NULL) {
        decision_user(l, p->user)->launching = 0;
    }
    EACH_WORD(w, p)
    {
        const uint64_t exempt = p->may_take_hosts ? set_of(view, SET_HOSTS)[w] : 0;
        set_of(view, SET_CLAIMED)[w] &= ~exempt;
        set_of(view, SET_OFFERED)[w] &= ~exempt;
    }
    (void)judge(&d, p, true);
    p->lacking_part = p->turn || p->more_count == 0
                          ? 0
                          : room_lacks(view, p, &(struct outlook){.wall_ms = d.wall_ms});
    if (!p->turn && !line_lacks_quota(p) && !awaits_own_turn(&d, p) &&
        !wants_any_of(p, set_of(view, SET_CLAIMED))) {
        p->turn = true; /* it seems to find no room, but it would overtake nobody */
        p->fixed_end = !agenda_quota_allows(&d, p, LINE_NEVER);
    }
    is_unsettled = is_unsettled || (!p->turn && (d.is_unsettled || awaits_own_turn(&d, p) ||
                                                 wants_any_of(p, set_of(view, SET_LAUNCHING))));
    for (const struct line_place *q = line_next(l, NULL); q != p && !p->turn; q = line_next(l, q)) {
        is_unsettled = is_unsettled || (q->turn && !q->yields && compete(q, p));
    }
    fly_list_drop(&p->link);
    l->due_ms = l->count > 0 ? now_ms : LINE_NEVER;
    return is_unsettled;
}

static void await_launch(const void *user, size_t machine, const struct line_demand *part,
                         uint64_t count)
{
    const struct decision *d = user;
    struct machine_note *note = &d->view->notes[machine];

    (void)part;
    (void)count;
    note->launch_seq = view_read(d->view, machine).machine.seq;
    note->launch_until_ms = d->wall_ms + LINE_DOUBT_MS;
}

void line_note_launch(struct line *l, const struct line_view *view, const struct line_place *p,
                      int64_t now_ms)
{
    const struct decision d = {.line = l, .view = view, .wall_ms = now_ms + view->clock_ms};
    struct line_place *own = line_find(l, p->ticket.place);

    if (own != NULL && own->turn) { /* the first waiter also tries where it seems to find no room */
        own->launched_ms = now_ms;
    }
    if (l->count == (own != NULL) || !wants_any_of(p, set_of(view, SET_WANTED))) {
        return;
    }
    /* The owner shares the line's preference, so it will most likely choose the same machines. */
    uint64_t *others = set_of(view, SET_BARRED);

    for (uint32_t i = 0; p->candidate_count > 0 && i < line_set_words(view->count); i++) {
        others[i] = UINT64_MAX;
    }
    for (uint32_t i = 0; i < p->candidate_count; i++) {
        line_set_drop(others, p->candidates[i]);
    }
    struct outlook outlook =
        room_narrow(view, p, (struct outlook){.except = others, .wall_ms = d.wall_ms});

    outlook.user = &d;
    if (room_lacks(view, p, &outlook) == 0) {
        room_fill(view, p, &outlook, await_launch);
    }
}

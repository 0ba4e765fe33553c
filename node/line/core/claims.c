#include "node/line/core/claims.h"

#include "node/line/core/agenda.h"
#include "node/line/core/plans.h"
#include "node/line/core/room.h"
#include "node/line/core/stalls.h"

uint64_t claims_room_on(const struct decision *d, const struct line_place *p, size_t machine)
{
    const struct line_machine m = view_read(d->view, machine);
    uint64_t sum = 0;

    for (uint32_t part = 0; part <= p->more_count; part++) {
        if (line_set_has(part_set(d->view, p, part), machine)) {
            sum += demand_fits(line_part(p, part), &m, d->wall_ms);
        }
    }
    return sum;
}

/* --- what a place claims --- */

static void add_all(const struct line_view *view, enum line_set to, const struct line_place *p,
                    const uint64_t *machines)
{
    uint64_t *set = set_of(view, to);

    EACH_WORD(w, p)
    {
        set[w] |= machines[w];
    }
}

static void foresee_empty(const void *user, size_t index, struct line_machine *m)
{
    (void)user;
    (void)index;
    catalog_machine_vacate(&m->machine);
    m->is_foreseen = true;
}

/* Returns SET_BARRED: the place's machines, except those whose next booking comes too soon. */
static const uint64_t *find_usable(const struct decision *d, const struct line_place *p)
{
    uint64_t *usable = set_of(d->view, SET_BARRED);

    EACH_WORD(w, p)
    {
        usable[w] =
            p->wanted[w] & (~set_of(d->view, SET_BOOKED)[w] | set_of(d->view, SET_TAKEN_FIRMLY)[w]);
    }
    EACH_WANTED(i, p, usable)
    {
        const struct line_machine m = view_read(d->view, i);
        if (!demand_meets_booking(&p->demand, &m, d->wall_ms)) {
            line_set_add(usable, i);
        }
    }
    return usable;
}

static void claim_all(struct decision *d, const struct line_place *p)
{
    const struct line_view *view = d->view;
    const struct line_place *twin = d->last_unplanned;
    const bool is_stalled = !p->turn && stalls_judge(d, p, false);
    const enum line_set taken = is_stalled ? SET_TAKEN : SET_TAKEN_FIRMLY;

    if (wants_only(p, set_of(view, taken))) {
        add_all(view, is_stalled ? SET_STALLED : SET_FIRM, p, p->wanted);
        return;
    }
    /* It cannot start before an earlier place that is like it. */
    if (twin != NULL && view_wants_the_same(twin, p) && twin->right == p->right && !p->turn &&
        twin->demand.ttl_s == p->demand.ttl_s && twin->demand.stay_s == p->demand.stay_s &&
        d->was_stalled == is_stalled) {
        return;
    }
    const int64_t from_ms = plans_earliest_hope(d, p);
    const uint64_t *usable = find_usable(d, p);

    d->last_unplanned = p;
    d->was_stalled = is_stalled;
    add_all(view, SET_CLAIMED, p, usable);
    add_all(view, SET_NEEDED, p, usable);
    add_all(view, is_stalled ? SET_STALLED : SET_FIRM, p, usable);
    if (from_ms <= d->wall_ms) {
        add_all(view, SET_TAKEN, p, usable);
        add_all(view, taken, p, usable);
        return;
    }
    EACH_IN(i, p, usable, NULL)
    {
        struct machine_note *note = decision_note(d, i);
        note->needed_ms = line_earlier(note->needed_ms, from_ms);
        note->needed_firmly_ms =
            is_stalled ? note->needed_firmly_ms : line_earlier(note->needed_firmly_ms, from_ms);
    }
}

/* A closed machine stays claimed, because others may learn sooner that it has opened. */
static void claim_little(const struct decision *d, const struct line_place *p)
{
    const struct line_view *view = d->view;
    const uint64_t *usable = find_usable(d, p);

    EACH_IN(i, p, usable, set_of(view, SET_TAKEN))
    {
        if (p->can_fit ? claims_room_on(d, p, i) == 0 : line_set_has(set_of(view, SET_CLOSED), i)) {
            line_set_add(set_of(view, SET_CLAIMED), i);
            line_set_add(set_of(view, SET_TAKEN), i);
        }
    }
}

void claims_add(struct decision *d, struct line_place *p)
{
    const struct line_view *view = d->view;
    const bool launches = p->launched_ms != LINE_NEVER && !p->yields;

    decision_survey(d, p);
    if (launches || (p->turn && !p->yields)) {
        add_all(view, SET_CLAIMED, p, p->wanted);
        add_all(view, SET_OFFERED, p, p->wanted);
    }
    if (launches) {
        add_all(view, SET_LAUNCHING, p, p->wanted);
        return;
    }
    p->can_fit = room_lacks(view, p,
                            &(struct outlook){set_of(view, SET_CLOSED), foresee_empty, NULL,
                                              d->wall_ms}) == 0;
    const int64_t start_ms = plans_make(d, p);

    if (start_ms == d->wall_ms) { /* its turn is about to come */
        add_all(view, SET_OFFERED, p, p->wanted);
    }
    if (start_ms != 0) {
        add_all(view, SET_CLAIMED, p, p->wanted);
        add_all(view, !p->turn && stalls_judge(d, p, true) ? SET_STALLED : SET_FIRM, p, p->wanted);
    } else if (p->can_fit && !p->yields && !line_lacks_quota(p)) {
        claim_all(d, p);
    } else {
        p->senior_ms = LINE_NEVER; /* others may pass it for now, and are then ahead of it */
        if (!line_lacks_quota(p)) {
            claim_little(d, p);
        }
    }
}

/* --- what a later place may use --- */

/* The launch may put as many VMs there as fit now, so all of those must leave the plans room. */
static bool fits_beside_plans(struct decision *d, const struct line_place *p, size_t machine,
                              const struct line_machine *now, int64_t until_ms)
{
    struct line_machine left = *now;

    agenda_foresee(d, machine, d->wall_ms, until_ms, &left);
    for (uint32_t index = 0; index <= p->more_count; index++) {
        const struct line_demand *part = line_part(p, index);
        const struct line_share share = demand_share(part);
        const uint64_t count = line_set_has(part_set(d->view, p, index), machine)
                                   ? demand_fits(part, now, d->wall_ms)
                                   : 0;
        if (demand_fits(part, &left, d->wall_ms) < count) {
            return false;
        }
        for (uint64_t k = 0; k < count && index < p->more_count; k++) {
            line_machine_take(&left, &share);
        }
    }
    return true;
}

static bool may_use(struct decision *d, const struct line_place *p, size_t machine,
                    enum line_right right, bool fixed_end)
{
    const struct machine_note *note = decision_note(d, machine);
    const int64_t needed_ms = right != PASSES_NOBODY ? note->needed_firmly_ms : note->needed_ms;

    if ((fixed_end ? agenda_end_ms(&p->demand, NULL, d->wall_ms) : LINE_NEVER) > needed_ms ||
        claims_room_on(d, p, machine) == 0) {
        return false;
    }
    const struct line_machine m = view_read(d->view, machine);
    const int64_t end_ms = fixed_end ? agenda_end_ms(&p->demand, &m, d->wall_ms) : LINE_NEVER;
    /* Nothing outlasts the machine's next booking. */
    const int64_t until_ms = line_earlier(end_ms, booking_boundary_ms(m.machine.booked_s, 0));
    const bool awaits_launch =
        note->launch_seq == m.machine.seq && d->wall_ms < note->launch_until_ms;

    if (right == PASSES_ALL_STALLED && !line_set_has(set_of(d->view, SET_FIRM), machine)) {
        return true;
    }
    if (m.is_stale || (until_ms > note->planned_ms && awaits_launch)) {
        d->is_unsettled = true;
        return false;
    }
    for (uint32_t part = 0; part <= p->more_count && note->planned_ms != LINE_NEVER; part++) {
        if (agenda_meets_cleaning(d, machine, &m, line_part(p, part), d->wall_ms)) {
            return false;
        }
    }
    return end_ms <= needed_ms &&
           (until_ms <= note->planned_ms || fits_beside_plans(d, p, machine, &m, until_ms));
}

bool claims_bar(struct decision *d, const struct line_place *p, enum line_right right,
                bool fixed_end)
{
    const struct line_view *view = d->view;
    const uint64_t *taken = set_of(view, right != PASSES_NOBODY ? SET_TAKEN_FIRMLY : SET_TAKEN);
    uint64_t *barred = set_of(view, SET_BARRED);
    uint64_t *hopeless = set_of(view, SET_NARROWED);
    bool gains = false;

    EACH_WORD(w, p)
    {
        barred[w] = set_of(view, SET_CLAIMED)[w];
        hopeless[w] =
            ~barred[w] | taken[w] | set_of(view, SET_OFFERED)[w] | set_of(view, SET_FULL)[w];
    }
    EACH_WANTED(i, p, hopeless)
    {
        if (may_use(d, p, i, right, fixed_end)) {
            line_set_drop(barred, i);
            gains = true;
        }
    }
    return gains;
}

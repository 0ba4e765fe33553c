#include "node/line/core/plans.h"

#include "node/line/core/agenda.h"
#include "node/line/core/room.h"

/* A search that has begun within LINE_EFFORT_MAX may go on until so many times as much. */
enum { EFFORT_FACTOR = 8 };

static uint64_t capacity_by(const struct line_view *view, const struct line_place *p,
                            const uint64_t *set, const uint64_t *except, int64_t wall_ms)
{
    uint64_t sum = 0;

    EACH_IN(i, p, set, except)
    {
        sum += view->notes[i].start_ms <= wall_ms ? view->notes[i].capacity : 0;
    }
    return sum;
}

typedef int64_t first_start(struct decision *d, const struct line_place *p, size_t machine,
                            const struct line_demand *part, int64_t from_ms);

/* When enough machines could each have begun to take VMs of the part, or LINE_NEVER. That is the
 * start of a single VM, and a lower bound for several. It leaves each machine's time in its note.
 */
static int64_t bound_part(struct decision *d, const struct line_place *p, uint32_t index,
                          const uint64_t *except, int64_t from_ms, first_start *find)
{
    const struct line_demand *part = line_part(p, index);
    const uint64_t *set = part_set(d->view, p, index);
    int64_t early_ms = LINE_NEVER;
    int64_t late_ms = from_ms;

    EACH_IN(i, p, set, except)
    {
        struct machine_note *note = &d->view->notes[i];
        note->start_ms = find(d, p, i, part, from_ms);
        note->capacity = 1;
        if (demand_needs(part) > 1 && !part->spec.whole) {
            const struct line_machine m = view_read(d->view, i);
            note->capacity = demand_capacity(part, &m);
        }
        early_ms = line_earlier(early_ms, note->start_ms);
        late_ms = note->start_ms != LINE_NEVER ? line_later(late_ms, note->start_ms) : late_ms;
    }
    if (demand_needs(part) == 1) {
        return early_ms;
    }
    if (capacity_by(d->view, p, set, except, late_ms) < demand_needs(part)) {
        return LINE_NEVER;
    }
    while (early_ms < late_ms) {
        const int64_t middle_ms = early_ms + (late_ms - early_ms) / 2;
        if (capacity_by(d->view, p, set, except, middle_ms) >= demand_needs(part)) {
            late_ms = middle_ms;
        } else {
            early_ms = middle_ms + 1;
        }
    }
    return late_ms;
}

static int64_t bound_parts(struct decision *d, const struct line_place *p, const uint64_t *except,
                           int64_t from_ms, first_start *find)
{
    int64_t bound_ms = from_ms;

    for (uint32_t part = 0; part <= p->more_count && bound_ms != LINE_NEVER; part++) {
        bound_ms = line_later(bound_ms, bound_part(d, p, part, except, from_ms, find));
    }
    return bound_ms;
}

/* --- a guaranteed start --- */

static int64_t find_sure_start(struct decision *d, const struct line_place *p, size_t machine,
                               const struct line_demand *part, int64_t from_ms)
{
    (void)p;
    return agenda_first_start(d, machine, part, from_ms);
}

struct draft {
    struct decision *decision;
    struct line_place *place;
    int64_t start_ms;
    bool is_kept; /* the place remembers its machines */
};

static void foresee_period(const void *user, size_t index, struct line_machine *m)
{
    const struct draft *draft = user;

    agenda_foresee(draft->decision, index, draft->start_ms,
                   agenda_end_ms(&draft->place->demand, m, draft->start_ms), m);
    for (uint32_t part = 0; part <= draft->place->more_count; part++) {
        m->closed =
            m->closed || agenda_meets_cleaning(draft->decision, index, m,
                                               line_part(draft->place, part), draft->start_ms);
    }
}

static void add_to_plan(const void *user, size_t machine, const struct line_demand *part,
                        uint64_t count)
{
    const struct draft *draft = user;
    struct line_place *p = draft->place;

    agenda_add_plan(draft->decision, machine, part, count, draft->start_ms);
    if (draft->is_kept && p->planned_count < FLY_PARTS_VMS_MAX) {
        p->planned[p->planned_count++] = (uint32_t)machine;
    }
}

/* The notes must have the machines' starts, as of a time that is not after the draft's. */
static bool try_draft(struct draft *draft, const uint64_t *unusable)
{
    const struct line_view *view = draft->decision->view;
    struct line_place *p = draft->place;
    uint64_t *late = set_of(view, SET_NARROWED);
    const struct outlook anywhere = {late, foresee_period, draft, draft->start_ms};
    struct outlook outlook = anywhere;
    uint64_t *unplanned = set_of(view, SET_UNPLANNED);

    EACH_WORD(w, p)
    {
        late[w] = unusable[w];
        unplanned[w] = UINT64_MAX;
    }
    EACH_WANTED(i, p, unusable)
    {
        /* A note has the start of the last part that wants the machine. */
        bool is_late = true;
        for (uint32_t part = 0; part < p->more_count && is_late; part++) {
            is_late = !line_set_has(part_set(view, p, part), i) ||
                      agenda_first_start(draft->decision, i, line_part(p, part), draft->start_ms) >
                          draft->start_ms;
        }
        if (is_late && view->notes[i].start_ms > draft->start_ms) {
            line_set_add(late, i);
        }
    }
    for (uint32_t k = 0; k < p->planned_count; k++) {
        const size_t i = p->planned[k];
        if (i < view->count && line_set_has(p->wanted, i) && !line_set_has(late, i)) {
            line_set_drop(unplanned, i);
        }
    }
    outlook.except = unplanned;
    if (room_lacks(view, p, &outlook) != 0) {
        outlook = anywhere;
        if (room_lacks(view, p, &outlook) != 0) {
            return false;
        }
    }
    p->planned_count = draft->is_kept ? 0 : p->planned_count;
    room_fill(view, p, &outlook, add_to_plan);
    return true;
}

static int64_t next_change(struct decision *d, const struct line_place *p, const uint64_t *unusable,
                           int64_t after_ms)
{
    int64_t next_ms = LINE_NEVER;

    EACH_WANTED(i, p, unusable)
    {
        next_ms = line_earlier(next_ms, agenda_next_change(d, i, after_ms));
    }
    return next_ms;
}

static enum line_no_start explain_no_room(const struct decision *d, const struct line_place *p)
{
    if (!p->can_fit && wants_any_of(p, set_of(d->view, SET_CLOSED))) {
        return NO_START_CLOSED;
    }
    return wants_any_of(p, set_of(d->view, SET_NEEDED)) ? NO_START_BEHIND : NO_START_NO_END;
}

/* The quota and the machines each push the start on, until both allow it. */
static bool search(struct draft *draft, const uint64_t *unusable, enum line_no_start *why)
{
    struct decision *d = draft->decision;
    const struct line_place *p = draft->place;
    const bool is_single = p->more_count == 0 && demand_needs(&p->demand) == 1;

    for (int64_t from_ms = d->wall_ms;
         d->profiles.effort < (uint64_t)EFFORT_FACTOR * LINE_EFFORT_MAX;) {
        from_ms = p->quota != NULL ? agenda_first_start_in_quota(d, p, from_ms) : from_ms;
        if (from_ms == LINE_NEVER || (p->at_quota && from_ms == d->wall_ms)) {
            *why = NO_START_QUOTA;
            return false;
        }
        draft->start_ms = bound_parts(d, p, unusable, from_ms, find_sure_start);
        if (draft->start_ms == from_ms ||
            (draft->start_ms != LINE_NEVER && is_single && p->quota == NULL)) {
            if (try_draft(draft, unusable)) {
                return true;
            }
            draft->start_ms = next_change(d, p, unusable, draft->start_ms);
        }
        if (draft->start_ms == LINE_NEVER) {
            *why = explain_no_room(d, p);
            return false;
        }
        from_ms = draft->start_ms;
    }
    *why = NO_START_TOO_FAR_BACK;
    return false;
}

static bool may_search(const struct decision *d, const struct line_place *p,
                       const uint64_t *unusable, enum line_no_start *why)
{
    if (p->yields) {
        *why = NO_START_REFUSED;
    } else if (wants_only(p, unusable)) {
        *why = line_lacks_quota(p) ? NO_START_QUOTA : explain_no_room(d, p);
    } else if (p->right == PASSES_ALL_STALLED && wants_any_of(p, set_of(d->view, SET_STALLED))) {
        *why = NO_START_BEHIND; /* a plan would lie behind the waiters that it is going to pass */
    } else if (d->profiles.effort >= LINE_EFFORT_MAX) {
        *why = NO_START_TOO_FAR_BACK;
    } else if (wants_any_of(p, set_of(d->view, SET_UNLISTED))) {
        *why = NO_START_UNKNOWN;
    } else {
        return true;
    }
    return false;
}

int64_t plans_make(struct decision *d, struct line_place *p)
{
    const struct line_view *view = d->view;
    uint64_t *unusable = set_of(view, SET_BARRED);
    /* While an earlier place launches, the agenda may lack its VMs. For that moment, the place
     * keeps everybody off the machines of its last plan. */
    struct draft draft = {.decision = d,
                          .place = p,
                          .is_kept =
                              p->start_ms == 0 || !wants_any_of(p, set_of(view, SET_LAUNCHING))};

    EACH_WORD(w, p)
    {
        unusable[w] = set_of(view, SET_CLOSED)[w] | set_of(view, SET_TAKEN)[w];
    }
    for (uint32_t k = 0; !draft.is_kept && k < p->planned_count; k++) {
        if (p->planned[k] < view->count && line_set_has(p->wanted, p->planned[k])) {
            line_set_add(set_of(view, SET_OFFERED), p->planned[k]);
            line_set_add(set_of(view, SET_LAUNCHING), p->planned[k]);
        }
    }
    if (!may_search(d, p, unusable, &p->no_start) || !search(&draft, unusable, &p->no_start)) {
        p->start_ms = 0;
        return 0;
    }
    if (p->quota != NULL) {
        agenda_add_plan_to_quota(d, p, draft.start_ms);
    }
    p->start_ms = draft.is_kept ? draft.start_ms : p->start_ms;
    p->no_start = NO_START_UNKNOWN;
    return draft.start_ms;
}

/* --- a possible start --- */

static bool ends_later(const void *user, const struct line_holding *h)
{
    return h->end_ms > *(const int64_t *)user;
}

static bool may_fit_at(const struct decision *d, const struct line_demand *part,
                       struct line_machine m, int64_t at_ms)
{
    line_machine_keep(&m, ends_later, &at_ms);
    m.closed = false; /* it may open at any moment */
    return demand_fits(part, &m, d->wall_ms) > 0;
}

static int64_t find_hope(struct decision *d, const struct line_place *p, size_t machine,
                         const struct line_demand *part, int64_t from_ms)
{
    const struct line_machine m = view_read(d->view, machine);
    const struct machine_note *note = decision_note(d, machine);
    const int64_t claimed_ms = line_earlier(note->planned_ms, note->needed_ms);
    int64_t hope_ms = may_fit_at(d, part, m, from_ms) ? from_ms : LINE_NEVER;

    for (size_t k = 0; k < m.holding_count; k++) {
        const int64_t end_ms = m.holdings[k].end_ms;
        if (end_ms > from_ms && end_ms < hope_ms && may_fit_at(d, part, m, end_ms)) {
            hope_ms = end_ms;
        }
    }
    d->profiles.effort += 1 + m.holding_count;
    /* It must not start in the way of an earlier waiter. */
    return hope_ms != LINE_NEVER && p->right == PASSES_NOBODY &&
                   agenda_end_ms(part, &m, hope_ms) > claimed_ms
               ? line_later(hope_ms, claimed_ms)
               : hope_ms;
}

int64_t plans_earliest_hope(struct decision *d, const struct line_place *p)
{
    if (p->turn || d->profiles.effort >= (uint64_t)(EFFORT_FACTOR + 1) * LINE_EFFORT_MAX) {
        return d->wall_ms;
    }
    const int64_t hope_ms = bound_parts(d, p, NULL, d->wall_ms, find_hope);

    return hope_ms != LINE_NEVER ? hope_ms : d->wall_ms;
}

/* owner_bookable - the machines of the slice on which a booking would be granted. */
#include "node/slice/core/leader/owner_parts.h"
#include "proto/model/machine_filter.h"

struct walk {
    const struct owner *owner;
    const struct owner_call *booking;
    const struct bookable_search *search;
    struct placing_spec spec;
    struct slice_now now;
    bool has_ends; /* `scratch` is filled, which costs a look at each record */
};

static struct placing_verdict judge(struct walk *w, uint32_t slot)
{
    const struct slice_state *state = w->owner->state;
    const struct slice_machine *m = slice_machine_at(state, slot);
    const bool has_holders = m->vm_count > m->cleanings;

    if (has_holders && !w->has_ends) {
        slice_last_ends(state, w->now, 0, slice_machine_slots(state), w->search->scratch);
        w->has_ends = true;
    }
    return owner_judge_booking(w->owner, slot, &w->spec, w->now,
                               has_holders ? w->search->scratch[slot] : INT64_MIN);
}

static void offer(struct walk *w, uint32_t slot)
{
    const struct slice_machine *m = slice_machine_at(w->owner->state, slot);

    if (m->name[0] == '\0') {
        return;
    }
    struct placing_verdict v = judge(w, slot);
    if (v.lacks == 0) {
        w->search->visit(w->search->user, m, &v);
    } else if (w->search->with_later && v.from_ms != 0) {
        placing_round(&v, &w->spec);
        w->search->visit(w->search->user, m, &v);
    }
}

static bool is_bookable(const void *user, uint32_t slot)
{
    return judge((struct walk *)(uintptr_t)user, slot).lacks == 0;
}

/* Accepts none, so the search shows it every matching machine. */
static bool offer_if_used(const void *user, uint32_t slot)
{
    struct walk *w = (struct walk *)(uintptr_t)user;

    if (!book_is_empty(&w->owner->book, slot)) {
        offer(w, slot);
    }
    return false;
}

/* The tree has the empty machines in the order of preference, and the booked ones apart. A machine
 * with devices that nobody has asked for comes after all others, so it does not count. */
static void offer_best(struct walk *w, const char *region)
{
    const struct owner_call *c = w->booking;
    const struct book *book = &w->owner->book;
    const uint32_t enough = w->search->enough;
    char filter[ROOMS_FILTER_SIZE];
    uint32_t slots[OWNER_BOOKABLE_MAX];
    uint32_t good = 0;
    struct rooms_query query = {.filter = machine_filter_format(c->where, &c->terms, filter),
                                .more = team_sets_admitting(book->team_sets, c->teams),
                                .order = preference_of(&c->terms, c->packing, 0).order,
                                .accepts = is_bookable,
                                .user = w};

    for (int booked = 0; booked < 2 && good < enough; booked++) {
        const uint32_t count = book_rank(book, region, booked, query, slots, enough);
        for (uint32_t i = 0; i < count; i++) {
            offer(w, slots[i]);
            good += devices_given(&c->terms.devices) ||
                    !slice_machine_at(w->owner->state, slots[i])->has_devices;
        }
    }
    query.filter = c->where;
    query.order = 0;
    query.accepts = offer_if_used;
    for (int booked = 0; booked < 2 && good < enough; booked++) {
        (void)book_rank(book, region, booked, query, slots, 1);
    }
}

const char *owner_list_bookable(const struct owner *o, const struct owner_call *c,
                                struct owner_now at, const struct bookable_search *search)
{
    const char *hindrance = o->leading && o->ready && o->quarantine_status == FLY_OK && !o->stopped
                                ? owner_hindrance(o, c)
                                : "the slice's owner takes no bookings at the moment";
    struct walk w = {o, c, search, owner_spec(o, c), owner_slice_now(o, at), false};

    if (hindrance != NULL) {
        return hindrance;
    }
    w.spec.now_ms = w.now.wall_ms;
    if (search->machine_count > 0) {
        for (size_t i = 0; i < search->machine_count; i++) {
            const uint32_t slot = slice_machine_find(o->state, search->machines[i]);
            if (slot != SLICE_NONE) {
                offer(&w, slot);
            }
        }
    } else if (search->enough > 0) {
        for (size_t i = 0; i < search->region_count; i++) {
            offer_best(&w, search->regions[i]);
        }
    } else {
        for (uint32_t slot = 0; slot < slice_machine_slots(o->state); slot++) {
            offer(&w, slot);
        }
    }
    return NULL;
}

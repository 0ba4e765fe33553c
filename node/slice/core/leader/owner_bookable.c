/* owner_bookable - the machines of the slice on which a booking would be granted. */
#include "node/slice/core/leader/owner_parts.h"

const char *owner_list_bookable(const struct owner *o, const struct owner_call *c,
                                struct owner_now at, int64_t *scratch, owner_bookable *visit,
                                void *user)
{
    const struct slice_now now = owner_slice_now(o, at);
    const uint32_t slots = slice_machine_slots(o->state);
    const char *hindrance = o->leading && o->ready && o->quarantine_status == FLY_OK && !o->stopped
                                ? owner_hindrance(o, c)
                                : "the slice's owner takes no bookings at the moment";
    struct placing_spec spec = owner_spec(o, c);

    if (hindrance != NULL) {
        return hindrance;
    }
    spec.now_ms = now.wall_ms;
    slice_last_ends(o->state, now, 0, slots, scratch);
    for (uint32_t slot = 0; slot < slots; slot++) {
        const struct slice_machine *m = slice_machine_at(o->state, slot);
        const struct placing_verdict v = owner_judge_booking(o, slot, &spec, now, scratch[slot]);
        if (v.lacks == 0 && m->name[0] != '\0') {
            visit(user, m, v.until_ms);
        }
    }
    return NULL;
}

#include "node/line/core/demand.h"

#include <string.h>

#include "proto/base/fnv.h"
#include "proto/model/booking.h"
#include "proto/model/devices.h"
#include "proto/model/machine.h"
#include "proto/model/preference.h"

enum { UNWANTED = REGION_LIST_MAX + 1, REST_BITS = 64 - 5 - PREFERENCE_MERIT_BITS };

_Static_assert(UNWANTED < 16, "a position and one more bit fit above the merit");

uint64_t line_user_id(const char *subject)
{
    return fly_fnv64_text(FLY_FNV64_BASIS, subject);
}

static void set_free_millicores(struct catalog_machine *m, uint64_t millicores)
{
    m->cores_free = (uint32_t)(millicores / MILLICORES);
    m->extra_millicores_free = (uint32_t)(millicores % MILLICORES);
}

static uint64_t less(uint64_t have, uint64_t taken)
{
    return have > taken ? have - taken : 0;
}

void line_machine_take(struct line_machine *m, const struct line_share *share)
{
    struct catalog_machine *c = &m->machine;
    struct devices taken;

    set_free_millicores(c, share->whole ? 0 : less(MILLICORES_FREE(c), share->size.millicores));
    c->memory_free_bytes = share->whole ? 0 : less(c->memory_free_bytes, share->size.memory_bytes);
    if (share->whole) {
        devices_set_free(&c->devices, false);
    } else if (devices_given(&share->devices) && devices_fits(&c->devices, &share->devices) > 0) {
        devices_take(&c->devices, &share->devices, &taken);
    }
}

void line_machine_keep(struct line_machine *m, line_stays *stays, const void *user)
{
    const struct catalog_machine now = m->machine;
    struct catalog_machine *later = &m->machine;

    catalog_machine_vacate(later);
    m->is_foreseen = true;
    for (size_t i = 0; i < m->holding_count; i++) {
        if (stays(user, &m->holdings[i])) {
            line_machine_take(m, &m->holdings[i].share);
        }
    }
    if (MILLICORES_FREE(&now) > MILLICORES_FREE(later)) {
        set_free_millicores(later, MILLICORES_FREE(&now));
    }
    if (now.memory_free_bytes > later->memory_free_bytes) {
        later->memory_free_bytes = now.memory_free_bytes;
    }
    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && now.devices.kinds[i].count > 0; i++) {
        struct devices one = {.kinds = {now.devices.kinds[i]}};
        one.kinds[0].count = 1;
        if (devices_fits(&now.devices, &one) > devices_fits(&later->devices, &one)) {
            later->devices.kinds[i].numbers = now.devices.kinds[i].numbers;
        }
    }
}

/* The machine's position among the candidates, or else that of its region in the list. */
static uint32_t order_of(const struct line_demand *d, const struct line_machine *m)
{
    uint32_t order = 0;

    while (order < d->region_count && strcmp(d->regions[order], m->machine.region) != 0) {
        order++;
    }
    if (order == d->region_count &&
        !(d->any_region && (m->region_open || d->candidate_count > 0))) {
        return UNWANTED;
    }
    for (uint32_t i = 0; i < d->candidate_count; i++) {
        if (strcmp(d->candidates[i], m->machine.name) == 0) {
            return i;
        }
    }
    return d->candidate_count > 0 ? UNWANTED : order;
}

int64_t line_machine_clean_ms(const struct line_machine *m)
{
    return m->machine.care != NULL ? booking_ms(m->machine.care->clean_s) : 0;
}

struct line_share demand_share(const struct line_demand *d)
{
    return (struct line_share){RESERVED(&d->spec), d->spec.devices, d->spec.whole};
}

bool demand_names(const struct line_demand *d, const struct line_machine *m)
{
    return order_of(d, m) != UNWANTED;
}

/* A cleaning counts only as capacity that is not free, so that an outlook can end it. */
static struct placing_machine describe_machine(const struct line_machine *m)
{
    struct placing_machine out = catalog_machine_describe(&m->machine, m->host);

    out.unreachable = m->closed;
    out.cordoned = out.down = out.cleaning = false;
    out.host_memory_free_bytes = m->is_foreseen ? UINT64_MAX : out.host_memory_free_bytes;
    return out;
}

static struct placing_spec describe_demand(const struct line_demand *d, int64_t wall_ms)
{
    struct placing_spec spec = d->spec;

    spec.arch = d->arch[0] != '\0' ? d->arch : NULL;
    spec.teams = d->teams;
    spec.now_ms = wall_ms;
    spec.until_ms = d->until_s != 0  ? booking_ms(d->until_s)
                    : d->stay_s != 0 ? wall_ms + booking_ms(d->stay_s)
                                     : STAY_ENDLESS;
    return spec;
}

static uint64_t count_fits(const struct line_demand *d, const struct line_machine *m,
                           const struct placing_spec *spec)
{
    const struct placing_machine machine = describe_machine(m);
    const uint64_t fits = placing_judge(&machine, spec).fits;
    const uint64_t most = d->one_each ? 1 : d->count;

    return fits < most ? fits : most;
}

uint64_t demand_capacity(const struct line_demand *d, const struct line_machine *m)
{
    if (!demand_names(d, m)) {
        return 0;
    }
    struct placing_spec spec = describe_demand(d, 0);
    struct line_machine empty = *m;

    spec.where = d->where;
    spec.largest = &d->largest;
    catalog_machine_vacate(&empty.machine);
    empty.machine.booked_s = 0;
    empty.closed = false;
    empty.is_foreseen = true;
    return count_fits(d, &empty, &spec);
}

uint64_t demand_fits(const struct line_demand *d, const struct line_machine *m, int64_t wall_ms)
{
    const struct placing_spec spec = describe_demand(d, wall_ms);

    return count_fits(d, m, &spec);
}

bool demand_meets_booking(const struct line_demand *d, const struct line_machine *m,
                          int64_t wall_ms)
{
    const struct placing_spec spec = describe_demand(d, wall_ms);
    const struct placing_machine machine = describe_machine(m);

    return (placing_judge(&machine, &spec).lacks & PLACING_BIT(PLACING_BOOKED)) != 0;
}

/* Among equal machines, a reservation takes the one whose last event is the oldest. */
uint64_t demand_preference(const struct line_demand *d, const struct line_machine *m)
{
    const struct vm_terms terms = {
        .whole = d->spec.whole, .reserved = d->reserves, .devices = d->spec.devices};
    const struct preference p =
        preference_of(&terms, d->spec.packing, RESERVED(&d->spec).millicores);
    const uint64_t spare = d->spec.runs || m->host == NULL || !m->host->runs;
    const uint32_t millicores = (uint32_t)MILLICORES_FREE(&m->machine);
    const uint64_t merit = p.order != 0 ? preference_merit(&p, &m->machine.devices, millicores)
                           : packing_takes_least(d->spec.packing, false) ? UINT32_MAX - millicores
                                                                         : millicores;
    const uint64_t rest = p.order != 0 ? ~m->machine.seq & ((UINT64_C(1) << REST_BITS) - 1) : 0;
    const uint64_t place = (uint64_t)(UNWANTED - order_of(d, m)) << 1 | spare;

    return (place << PREFERENCE_MERIT_BITS | merit) << REST_BITS | rest;
}

bool demand_takes_candidates(const struct line_demand *d)
{
    return d->count == 1 || d->candidate_count > 0 || d->spec.whole ||
           (d->spec.packing == PACKING_NONE && !d->spec.runs);
}

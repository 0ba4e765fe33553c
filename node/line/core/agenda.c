#include "node/line/core/agenda.h"

#include "proto/model/devices.h"
#include "proto/model/machine.h"

static struct profile_stay stay_of(const struct line_demand *part, const struct line_machine *m)
{
    const int64_t clean_ms = m != NULL ? line_machine_clean_ms(m) : 0;

    return (struct profile_stay){
        .length_ms =
            part->ttl_s != 0 ? LINE_LAUNCH_MS + booking_ms(part->ttl_s) + clean_ms : LINE_NEVER,
        .unbooked_ms = part->stay_s != 0 ? booking_ms(part->stay_s) + clean_ms : LINE_NEVER,
        .until_ms = part->until_s != 0 ? booking_ms(part->until_s) + clean_ms : 0};
}

int64_t agenda_end_ms(const struct line_demand *part, const struct line_machine *m,
                      int64_t start_ms)
{
    const struct profile_stay stay = stay_of(part, m);

    return profile_end_ms(&stay, start_ms);
}

/* Its owner ends a VM a moment late, and the news takes another. What is long overdue is stuck. */
static int64_t expect_end(const struct decision *d, int64_t end_ms, int64_t clean_ms)
{
    return end_ms == 0 || end_ms + clean_ms + LINE_OVERDUE_MS < d->wall_ms
               ? LINE_NEVER
               : line_later(end_ms + clean_ms, d->wall_ms + 1);
}

static void subtract(struct amount *from, const struct amount *part)
{
    for (size_t k = 0; k < AMOUNT_KINDS; k++) {
        from->of[k] -= part->of[k] < from->of[k] ? part->of[k] : from->of[k];
    }
}

static uint64_t count_devices(const struct devices *devices, const char *kind)
{
    const struct device_kind *found = devices_find(devices, kind);

    return found != NULL ? found->count : 0;
}

/* --- machines --- */

static struct amount size_of(const struct catalog_machine *m)
{
    struct amount a = {
        {[AMOUNT_MILLICORES] = (uint64_t)m->cores * MILLICORES, [AMOUNT_MEMORY] = m->memory_bytes}};

    for (size_t k = 0; k < FLY_DEVICE_KINDS_MAX; k++) {
        a.of[AMOUNT_DEVICES + k] = m->devices.kinds[k].count;
    }
    return a;
}

static struct amount in_use_on(const struct catalog_machine *m)
{
    struct amount used = size_of(m);
    struct amount free = {
        {[AMOUNT_MILLICORES] = MILLICORES_FREE(m), [AMOUNT_MEMORY] = m->memory_free_bytes}};

    for (size_t k = 0; k < FLY_DEVICE_KINDS_MAX; k++) {
        free.of[AMOUNT_DEVICES + k] = (uint64_t)__builtin_popcountll(m->devices.kinds[k].numbers);
    }
    subtract(&used, &free);
    return used;
}

static struct amount share_of(const struct catalog_machine *m, const struct line_share *share,
                              uint64_t count)
{
    struct amount a = {{[AMOUNT_MILLICORES] = count * share->size.millicores,
                        [AMOUNT_MEMORY] = count * share->size.memory_bytes}};

    for (size_t k = 0; k < FLY_DEVICE_KINDS_MAX && m->devices.kinds[k].count > 0; k++) {
        a.of[AMOUNT_DEVICES + k] = count * count_devices(&share->devices, m->devices.kinds[k].name);
    }
    return share->whole ? size_of(m) : a;
}

static void assume_use(struct line_machine *m, const struct amount *used)
{
    struct catalog_machine *c = &m->machine;
    struct amount free = size_of(c);

    subtract(&free, used);
    c->cores_free = (uint32_t)(free.of[AMOUNT_MILLICORES] / MILLICORES);
    c->extra_millicores_free = (uint32_t)(free.of[AMOUNT_MILLICORES] % MILLICORES);
    c->memory_free_bytes = free.of[AMOUNT_MEMORY];
    for (size_t k = 0; k < FLY_DEVICE_KINDS_MAX; k++) {
        const uint64_t count = free.of[AMOUNT_DEVICES + k];
        c->devices.kinds[k].numbers = count < 64 ? (UINT64_C(1) << count) - 1 : UINT64_MAX;
    }
    c->booked_s = 0; /* the profile has all its bookings */
    m->is_foreseen = true;
}

static void add_bookings(struct decision *d, uint32_t profile, const struct line_machine *m)
{
    const struct amount one = {{[AMOUNT_BOOKINGS] = 1}};
    bool knows_next = m->machine.booked_s == 0;

    for (size_t k = 0; k < m->booking_count; k++) {
        const struct line_holding *b = &m->holdings[m->holding_count + k];
        profile_add(&d->profiles, profile, b->since_ms, b->end_ms + line_machine_clean_ms(m), &one);
        knows_next = knows_next || b->since_ms == booking_ms(m->machine.booked_s);
    }
    if (!knows_next) {
        profile_add(&d->profiles, profile, booking_ms(m->machine.booked_s), LINE_NEVER, &one);
    }
}

/* Notes when a share runs, and when its cleaning does. A whole machine's amount tells enough. */
static void add_phases(struct decision *d, uint32_t profile, const struct line_machine *m,
                       const struct line_share *share, int64_t from_ms, int64_t cleaned_ms)
{
    const int64_t clean_ms = line_machine_clean_ms(m);

    if (clean_ms == 0 || share->whole) {
        return;
    }
    const int64_t end_ms =
        cleaned_ms != LINE_NEVER ? line_later(cleaned_ms - clean_ms, d->wall_ms + 1) : LINE_NEVER;

    profile_add(&d->profiles, profile, from_ms, end_ms, &(struct amount){{[AMOUNT_VMS] = 1}});
    if (end_ms < cleaned_ms) {
        profile_add(&d->profiles, profile, end_ms, cleaned_ms,
                    &(struct amount){{[AMOUNT_CLEANINGS] = 1}});
    }
}

static uint32_t machine_profile(struct decision *d, size_t index, const struct line_machine *m)
{
    struct machine_note *note = decision_note(d, index);
    const uint32_t profile = (uint32_t)index;

    if (note->has_profile) {
        return profile;
    }
    const enum care_state care = machine_care_state(m->machine.care);
    const int64_t clean_ms = line_machine_clean_ms(m);
    struct amount rest = in_use_on(&m->machine);
    int64_t rest_until_ms = LINE_NEVER;

    note->has_profile = true;
    profile_clear(&d->profiles, profile);
    for (size_t k = 0; k < m->holding_count; k++) {
        const struct line_holding *h = &m->holdings[k];
        const struct amount held = share_of(&m->machine, &h->share, 1);
        const int64_t cleaned_ms = expect_end(d, h->end_ms, clean_ms);
        profile_add(&d->profiles, profile, 0, cleaned_ms, &held);
        add_phases(d, profile, m, &h->share, 0, cleaned_ms);
        subtract(&rest, &held);
    }
    if (care == CARE_CLEANING || care == CARE_CLEANING_SHARES) {
        rest_until_ms = expect_end(d, m->machine.care->since_ms + clean_ms, 0);
    }
    profile_add(&d->profiles, profile, 0, rest_until_ms, &rest);
    add_bookings(d, profile, m);
    return profile;
}

bool agenda_meets_cleaning(struct decision *d, size_t machine, const struct line_machine *m,
                           const struct line_demand *part, int64_t start_ms)
{
    const int64_t clean_ms = line_machine_clean_ms(m);

    if (clean_ms == 0 || part->spec.whole) {
        return false;
    }
    const uint32_t profile = machine_profile(d, machine, m);
    const struct amount at_start = profile_peak(&d->profiles, profile, start_ms, start_ms + 1);
    const int64_t cleaned_ms = agenda_end_ms(part, m, start_ms);
    const int64_t end_ms = cleaned_ms - clean_ms;

    if (at_start.of[AMOUNT_VMS] == 0 && at_start.of[AMOUNT_CLEANINGS] > 0) {
        return true;
    }
    return cleaned_ms != LINE_NEVER &&
           profile_peak(&d->profiles, profile, end_ms, end_ms + 1).of[AMOUNT_VMS] == 0 &&
           profile_peak(&d->profiles, profile, end_ms, cleaned_ms).of[AMOUNT_VMS] > 0;
}

/* The next start at which the stay begins in another step, or its VMs end in one. */
static int64_t next_start(struct decision *d, uint32_t profile, const struct profile_stay *stay,
                          int64_t clean_ms, int64_t start_ms)
{
    const int64_t next_ms = profile_next_change(&d->profiles, profile, start_ms);

    if (stay->until_ms != 0 || stay->length_ms == LINE_NEVER) {
        return next_ms;
    }
    const int64_t run_ms = stay->length_ms - clean_ms;
    const int64_t end_ms = profile_next_change(&d->profiles, profile, start_ms + run_ms);

    return end_ms != LINE_NEVER ? line_earlier(next_ms, end_ms - run_ms) : next_ms;
}

struct attempt {
    const struct line_demand *part;
    struct line_machine *machine;
    int64_t wall_ms;
};

static bool fits_machine(const void *user, const struct amount *used)
{
    const struct attempt *a = user;

    assume_use(a->machine, used);
    return demand_fits(a->part, a->machine, a->wall_ms) > 0;
}

int64_t agenda_first_start(struct decision *d, size_t machine, const struct line_demand *part,
                           int64_t from_ms)
{
    struct line_machine m = view_read(d->view, machine);
    const struct profile_stay stay = stay_of(part, &m);
    const uint32_t profile = machine_profile(d, machine, &m);
    int64_t start_ms = from_ms;

    while (start_ms != LINE_NEVER) {
        start_ms = profile_first_gap(&d->profiles, profile, start_ms, &stay, fits_machine,
                                     &(struct attempt){part, &m, d->wall_ms});
        if (start_ms == LINE_NEVER || !agenda_meets_cleaning(d, machine, &m, part, start_ms)) {
            break;
        }
        start_ms = next_start(d, profile, &stay, line_machine_clean_ms(&m), start_ms);
    }
    return start_ms == LINE_NEVER ||
                   (part->until_s != 0 && start_ms >= booking_ms(part->until_s)) ||
                   profile_end_ms(&stay, start_ms) > decision_note(d, machine)->needed_ms
               ? LINE_NEVER
               : start_ms;
}

void agenda_foresee(struct decision *d, size_t machine, int64_t from_ms, int64_t until_ms,
                    struct line_machine *m)
{
    const struct amount peak =
        profile_peak(&d->profiles, machine_profile(d, machine, m), from_ms, until_ms);

    assume_use(m, &peak);
}

int64_t agenda_next_change(struct decision *d, size_t machine, int64_t after_ms)
{
    const struct line_machine m = view_read(d->view, machine);

    return profile_next_change(&d->profiles, machine_profile(d, machine, &m), after_ms);
}

void agenda_add_plan(struct decision *d, size_t machine, const struct line_demand *part,
                     uint64_t count, int64_t start_ms)
{
    const struct line_machine m = view_read(d->view, machine);
    const struct line_share share = demand_share(part);
    const struct amount amount = share_of(&m.machine, &share, count);
    const uint32_t profile = machine_profile(d, machine, &m);
    const int64_t cleaned_ms = agenda_end_ms(part, &m, start_ms);
    struct machine_note *note = decision_note(d, machine);

    profile_add(&d->profiles, profile, start_ms, cleaned_ms, &amount);
    add_phases(d, profile, &m, &share, start_ms, cleaned_ms);
    note->planned_ms = line_earlier(note->planned_ms, start_ms);
}

/* --- quotas --- */

static struct amount amount_of(const struct quota *limit, const struct quota_use *use)
{
    struct amount a = {{[AMOUNT_VMS] = use->vms,
                        [AMOUNT_MILLICORES] = use->millicores,
                        [AMOUNT_MEMORY] = use->memory_bytes}};

    for (uint32_t k = 0; k < limit->max.devices.kind_count; k++) {
        const struct device_count *kind =
            device_counts_find(&use->devices, limit->max.devices.kinds[k].name);
        a.of[AMOUNT_DEVICES + k] = kind != NULL ? kind->count : 0;
    }
    return a;
}

static bool fits_quota(const void *user, const struct amount *used)
{
    const struct line_quota *q = user;
    struct quota_use use = quota_nothing(&q->limit);

    use.vms = used->of[AMOUNT_VMS];
    use.millicores = used->of[AMOUNT_MILLICORES];
    use.memory_bytes = used->of[AMOUNT_MEMORY];
    for (uint32_t k = 0; k < use.devices.kind_count; k++) {
        use.devices.kinds[k].count = (uint32_t)used->of[AMOUNT_DEVICES + k];
    }
    return quota_judge(&q->limit, &use, &q->wanted) == QUOTA_FITS;
}

static uint32_t quota_profile(struct decision *d, const struct line_place *p)
{
    struct line_user *user = decision_user(d->line, p->user);
    const struct quota *limit = &p->quota->limit;

    if (user->has_profile) {
        return user->profile;
    }
    struct amount rest = amount_of(limit, &p->quota->used);

    user->has_profile = true;
    profile_clear(&d->profiles, user->profile);
    for (const struct line_holding *h = NULL;
         (h = d->view->source->next_held(d->view, p->user, h)) != NULL;) {
        struct quota_use use = quota_nothing(limit);
        quota_add_vms(&use, 1, h->share.size.millicores, h->share.size.memory_bytes,
                      &h->share.devices);
        const struct amount held = amount_of(limit, &use);
        profile_add(&d->profiles, user->profile, h->is_booking ? h->since_ms : 0,
                    expect_end(d, h->end_ms, 0), &held);
        subtract(&rest, &held);
    }
    profile_add(&d->profiles, user->profile, 0, LINE_NEVER, &rest);
    return user->profile;
}

int64_t agenda_first_start_in_quota(struct decision *d, const struct line_place *p, int64_t from_ms)
{
    const struct profile_stay stay = stay_of(&p->demand, NULL);

    return profile_first_gap(&d->profiles, quota_profile(d, p), from_ms, &stay, fits_quota,
                             p->quota);
}

void agenda_add_plan_to_quota(struct decision *d, const struct line_place *p, int64_t start_ms)
{
    const struct amount wanted = amount_of(&p->quota->limit, &p->quota->wanted);
    struct line_user *user = decision_user(d->line, p->user);

    profile_add(&d->profiles, quota_profile(d, p), start_ms,
                agenda_end_ms(&p->demand, NULL, start_ms), &wanted);
    user->planned_ms = user->planned_ms != 0 ? line_earlier(user->planned_ms, start_ms) : start_ms;
}

bool agenda_quota_allows(struct decision *d, const struct line_place *p, int64_t until_ms)
{
    const int64_t planned_ms = decision_user(d->line, p->user)->planned_ms;

    /* A waiter may be waiting for the job of a nested request. */
    if (p->quota == NULL || p->nested || planned_ms == 0 || until_ms <= planned_ms) {
        return true;
    }
    const struct amount peak =
        profile_peak(&d->profiles, quota_profile(d, p), planned_ms, until_ms);

    return fits_quota(p->quota, &peak);
}

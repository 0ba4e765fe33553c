#include "node/placement/front_bookable.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/core/catalog/lookup.h"
#include "node/placement/booking_bars.h"
#include "node/placement/front_times.h"
#include "node/server/forward.h"
#include "node/server/machine_vms.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"

/* --- the owner --- */

_Static_assert((int)CANDIDATES_MAX <= (int)OWNER_BOOKABLE_MAX, "an owner can rank a whole list");

struct found {
    int64_t from_ms;
    uint64_t rank;
    const char *name;
    int64_t until_ms;
};

struct best {
    const Fly__V1__BookableRequest *request;
    struct found *found; /* 2 * limit */
    size_t count;
    bool trimmed; /* the first `limit` are sorted, and worse machines can be skipped */
    uint32_t total;
    const char *region; /* of the last machine, whose neighbours mostly share it */
    uint32_t region_order;
};

static int compare_found(const void *left, const void *right)
{
    const struct found *a = left;
    const struct found *b = right;

    if (a->from_ms != b->from_ms) {
        return a->from_ms < b->from_ms ? -1 : 1;
    }
    return a->rank != b->rank ? (a->rank < b->rank ? -1 : 1) : strcmp(a->name, b->name);
}

static void trim(struct best *best)
{
    qsort(best->found, best->count, sizeof *best->found, compare_found);
    best->trimmed = best->count >= best->request->limit;
    best->count = best->trimmed ? best->request->limit : best->count;
}

/* UINT32_MAX: the request excludes the region. */
static uint32_t region_order(const Fly__V1__BookableRequest *q, const char *region)
{
    for (uint32_t i = 0; i < q->n_regions; i++) {
        if (strcmp(q->regions[i], region) == 0) {
            return i < q->ordered_regions ? i : q->ordered_regions;
        }
    }
    return UINT32_MAX;
}

/* The order of placing_rank for whole machines. A plan leaves devices to those who ask for them,
 * and holders and other bookings the room to grow. Named machines keep their order. */
static uint64_t rank_of(const struct best *best, const struct slice_machine *m)
{
    const Fly__V1__BookableRequest *q = best->request;
    uint64_t tier = 0;

    for (size_t i = 0; i < q->n_machines; i++) {
        if (strcmp(q->machines[i], m->name) == 0) {
            return i;
        }
    }
    if (q->order == FLY__V1__BOOKABLE_ORDER__BOOKABLE_ORDER_IDLE) {
        tier = (m->has_devices && q->devices[0] == '\0' ? 4U : 0U) | (m->vm_count > 0 ? 2U : 0U) |
               (m->booked_s != 0 ? 1U : 0U);
    }
    return (uint64_t)best->region_order << 35 | tier << 32 |
           (q->largest_first ? UINT32_MAX - m->cores : m->cores);
}

static void add_found(void *user, const struct slice_machine *m, const struct placing_verdict *v)
{
    struct best *best = user;
    const uint32_t limit = best->request->limit;

    if (best->region == NULL || strcmp(best->region, m->region) != 0) {
        best->region = m->region;
        best->region_order = region_order(best->request, m->region);
    }
    const struct found found = {v->lacks != 0 ? v->from_ms : 0, rank_of(best, m), m->name,
                                v->from_until_ms != STAY_ENDLESS ? v->from_until_ms : 0};

    best->total += best->region_order != UINT32_MAX;
    if (best->region_order == UINT32_MAX ||
        (best->trimmed && compare_found(&found, &best->found[limit - 1]) >= 0)) {
        return;
    }
    best->found[best->count++] = found;
    if (best->count == 2 * (size_t)limit) {
        trim(best);
    }
}

static void keep(struct bookable_slice *out, struct found found)
{
    struct bookable_machine *m = &out->machines[out->count++];

    (void)fly_copy_string(m->name, sizeof m->name, found.name);
    m->free_until_ms = found.until_ms;
    m->rank = found.rank;
    m->from_ms = found.from_ms;
}

static bool read_request(const Fly__V1__BookableRequest *q, struct owner_call *booking)
{
    struct fly_error error;

    *booking = (struct owner_call){.packing = q->largest_first ? PACKING_SPREAD : PACKING_NONE,
                                   .terms = {.whole = true,
                                             .reserved = true,
                                             .calendar = (uint8_t)q->calendar,
                                             .starts_s = q->starts_s,
                                             .until_s = q->until_s}};
    for (size_t i = 0; i < q->n_regions; i++) {
        if (strlen(q->regions[i]) >= FLY_REGION_SIZE) {
            return false;
        }
    }
    return q->starts_s != 0 && q->limit != 0 && q->limit <= CANDIDATES_MAX &&
           q->calendar <= CALENDAR_ADMIN && q->n_machines <= REGION_LIST_MAX &&
           fly_copy_string(booking->subject, sizeof booking->subject, q->subject) &&
           fly_copy_string(booking->where, sizeof booking->where, q->where) &&
           strchr(q->where, ' ') == NULL && /* a blank ends the conditions in a filter */
           fly_copy_string(booking->teams, sizeof booking->teams, q->teams) &&
           devices_parse(q->devices, &booking->terms.devices, &error) == FLY_OK;
}

/* Returns why there is no answer, or NULL. The caller frees `out->machines`. */
static const char *list_here(struct owner *owner, const Fly__V1__BookableRequest *q,
                             struct bookable_slice *out)
{
    struct owner_call booking;

    if (!read_request(q, &booking)) {
        return "the request is invalid";
    }
    struct best best = {.request = q, .found = calloc(2 * (size_t)q->limit, sizeof *best.found)};
    const struct bookable_search search = {
        .machines = (const char *const *)q->machines,
        .machine_count = q->n_machines,
        .enough = q->order == FLY__V1__BOOKABLE_ORDER__BOOKABLE_ORDER_IDLE ? q->limit : 0,
        .regions = (const char *const *)q->regions,
        .region_count = q->n_regions,
        .with_later = q->order == FLY__V1__BOOKABLE_ORDER__BOOKABLE_ORDER_START,
        .scratch = malloc((slice_machine_slots(owner_state(owner)) + 1) * sizeof(int64_t)),
        .visit = add_found,
        .user = &best};

    out->machines = calloc(q->limit, sizeof *out->machines);
    FLY_CHECK(best.found != NULL && search.scratch != NULL && out->machines != NULL);
    const char *hindrance = owner_list_bookable(owner, &booking, host_now(), &search);
    trim(&best);
    for (size_t i = 0; i < best.count; i++) {
        keep(out, best.found[i]);
    }
    out->answered = hindrance == NULL;
    out->total = best.total;
    free(search.scratch);
    free(best.found);
    return hindrance;
}

static void reply(struct rpc_call *call, struct bookable_slice *list)
{
    Fly__V1__BookableReply message = FLY__V1__BOOKABLE_REPLY__INIT;
    char *names[CANDIDATES_MAX];
    int64_t ends_ms[CANDIDATES_MAX];
    int64_t starts_ms[CANDIDATES_MAX];
    uint64_t ranks[CANDIDATES_MAX];

    for (size_t i = 0; i < list->count; i++) {
        names[i] = list->machines[i].name;
        ends_ms[i] = list->machines[i].free_until_ms;
        starts_ms[i] = list->machines[i].from_ms;
        ranks[i] = list->machines[i].rank;
    }
    message.from_ms = starts_ms;
    message.ranks = ranks;
    message.machines = names;
    message.free_until_ms = ends_ms;
    message.n_machines = message.n_free_until_ms = message.n_from_ms = message.n_ranks =
        list->count;
    message.total = list->total;
    rpc_call_reply(call, &message.base);
}

void front_slice_bookable(struct front *f, const struct front_request *in)
{
    const Fly__V1__BookableRequest *q = in->message;
    struct owner *owner = front_leader(f, in->call, q->slice);
    struct bookable_slice list = {0};

    if (owner == NULL) {
        return;
    }
    const char *hindrance = list_here(owner, q, &list);
    if (hindrance != NULL) {
        front_refuse(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, NULL, "%s",
                     hindrance);
    } else {
        reply(in->call, &list);
    }
    free(list.machines);
}

/* --- the edge --- */

struct search {
    struct fanout fan;
    uint64_t cookie; /* of the call, in front.served */
    bookable_done *done;
    struct placing_spec spec;
    struct booking_bars bars;
    size_t count;
    struct bookable_slice slices[];
};

void front_bookable_take(const struct rpc_reply *reply, struct bookable_slice *out)
{
    const Fly__V1__BookableReply *list = (const Fly__V1__BookableReply *)reply->message;

    if (reply->status != FLY_OK || list->n_machines != list->n_free_until_ms ||
        list->n_machines != list->n_ranks || list->n_machines != list->n_from_ms) {
        return;
    }
    out->machines = calloc(list->n_machines + 1, sizeof *out->machines);
    FLY_CHECK(out->machines != NULL);
    for (size_t i = 0; i < list->n_machines; i++) {
        keep(out, (struct found){list->from_ms[i], list->ranks[i], list->machines[i],
                                 list->free_until_ms[i]});
    }
    out->answered = true;
    out->total = list->total;
}

static void on_reply(struct fanout *fan, uint64_t index, const struct rpc_reply *reply)
{
    front_bookable_take(reply, &FLY_CONTAINER(fan, struct search, fan)->slices[index]);
}

/* The owner has judged the machine itself, with its labels and teams. `index` is the machine's in
 * the bars. */
static bool passes_bars(struct search *s, struct bookable_slice *list,
                        struct bookable_machine *found, size_t index)
{
    const struct placing_schedule schedule = {0};
    struct catalog_machine m;

    if (catalog_machine_lookup(s->fan.front->config.catalog, found->name, &m) == 0) {
        return false;
    }
    struct placing_machine machine = {.cores = m.cores,
                                      .memory_bytes = m.memory_bytes,
                                      .devices = &m.devices,
                                      .schedule = &schedule};

    booking_bars_apply(&s->bars, index, &s->spec, &machine);
    const struct placing_verdict v = placing_judge(&machine, &s->spec);
    list->over_quota += (v.lacks & PLACING_BIT(PLACING_QUOTA_IN_USE)) != 0;
    list->awaited += (v.lacks & PLACING_BIT(PLACING_AWAITED)) != 0;
    if (v.until_ms < (found->free_until_ms != 0 ? found->free_until_ms : STAY_ENDLESS)) {
        found->free_until_ms = v.until_ms;
    }
    return v.lacks == 0;
}

static void drop_barred(struct search *s)
{
    size_t index = 0;

    s->spec.now_ms = front_wall_ms(s->fan.front, host_now());
    for (struct bookable_slice *list = s->slices; list < s->slices + s->count; list++) {
        size_t kept = 0;
        for (size_t i = 0; i < list->count; i++) {
            if (passes_bars(s, list, &list->machines[i], index++)) {
                list->machines[kept++] = list->machines[i];
            }
        }
        list->total -= (uint32_t)(list->count - kept);
        list->count = kept;
    }
}

static void on_bars(struct front *f, struct rpc_call *call, struct booking_bars *bars)
{
    struct search *s = FLY_CONTAINER(bars, struct search, bars);
    struct refusal r;

    if (call != NULL && booking_bars_are_unknown(bars, &r)) {
        refusal_send(call, &r);
    } else if (call != NULL) {
        drop_barred(s);
        s->done(f, call, s->slices, s->count);
    }
    for (size_t i = 0; i < s->count; i++) {
        free(s->slices[i].machines);
    }
    booking_bars_free(bars);
    free(s);
}

static void on_listed(struct fanout *fan)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);
    struct rpc_call *call = front_slot_give(&fan->front->served, s->cookie);
    size_t count = 0;

    if (call == NULL) {
        on_bars(fan->front, NULL, &s->bars);
        return;
    }
    for (size_t i = 0; i < s->count; i++) {
        count += s->slices[i].count;
    }
    const char **names = (const char **)calloc(count + 1, sizeof *names);

    FLY_CHECK(names != NULL);
    count = 0;
    for (size_t i = 0; i < s->count; i++) {
        for (size_t k = 0; k < s->slices[i].count; k++) {
            names[count++] = s->slices[i].machines[k].name;
        }
    }
    booking_bars_fetch(&s->bars, fan->front, call, names, count, true, on_bars);
    free((void *)names);
}

void front_bookable_ask(struct fanout *fan, struct rpc_call *call,
                        const Fly__V1__BookableRequest *request, uint64_t context,
                        struct bookable_slice *out)
{
    struct front *f = fan->front;
    struct owner *owner = router_owner(f->config.router, request->slice);
    const struct remote_call remote = {.to = directory_owner(f->config.directory, request->slice),
                                       .method = &rpc_slice_bookable,
                                       .request = &request->base,
                                       .parent = call,
                                       .timeout_ms = machine_vms_owner_ms(call)};

    out->slice = request->slice;
    if (!catalog_slice_reachable(f->config.catalog, request->slice)) {
        return;
    }
    if (owner != NULL) {
        (void)list_here(owner, request, out);
    } else if (remote.timeout_ms > 0) {
        (void)fanout_send(fan, &remote, context);
    }
}

void front_bookable_fetch(struct front *f, struct rpc_call *call, Fly__V1__BookableRequest request,
                          bookable_done *done)
{
    const uint64_t cookie = front_slot_take(&f->served, call);
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);

    request.subject = (char *)(uintptr_t)front_user(call)->subject;
    request.calendar = front_calendar(f, front_user(call));
    if (cookie == 0) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again",
                        "this edge is waiting for too many other nodes");
        return;
    }
    struct search *s = calloc(1, sizeof *s + count * sizeof s->slices[0]);

    FLY_CHECK(s != NULL);
    s->fan = fanout_begin(f, on_reply, on_listed);
    s->cookie = cookie;
    s->done = done;
    s->count = count;
    s->spec = (struct placing_spec){.whole = true,
                                    .starts_ms = booking_ms(request.starts_s),
                                    .until_ms = booking_ms(request.until_s)};
    if (booking_bars_may_apply(&s->bars, f, call)) { /* the best ones may be barred */
        request.limit = CANDIDATES_MAX;
    }
    for (uint32_t i = 0; i < count; i++) {
        request.slice = s->slices[i].slice = slices[i];
        if (catalog_may_match(f->config.catalog, slices[i], request.where)) {
            front_bookable_ask(&s->fan, call, &request, i, &s->slices[i]);
        }
    }
    fanout_release(&s->fan);
}

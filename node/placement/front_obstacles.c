#include "node/placement/front_obstacles.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/ledger/core/cordons.h"
#include "node/ledger/ledger_sync.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_times.h"
#include "node/placement/front_where.h"
#include "node/placement/obstacle_words.h"
#include "node/server/machine_details.h"
#include "node/server/machine_vms.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/model/holding_end.h"
#include "proto/model/machine.h"

enum { SHOWN = MACHINE_VMS_MACHINES };

_Static_assert((int)REGION_LIST_MAX <= (int)SHOWN, "every candidate can be shown");

/* A refusal that waits for its holders. */
struct pending {
    struct refusal refusal;
    struct launch_spec spec;
    char unknown_keys[FLY_WHERE_SIZE];
    char names[SHOWN][EVENT_NAME_SIZE];
    uint32_t count; /* of all suitable machines */
    bool replaces;  /* the message only says that the named machines have no room */
};

/* An Obstacle message, and all that it points to. */
struct obstacle {
    Fly__V1__Obstacle pb;
    Fly__V1__Holder holders[MACHINE_VMS_MAX];
    Fly__V1__Holder *holder_pointers[MACHINE_VMS_MAX];
    struct vm_message vms[MACHINE_VMS_MAX];
    Fly__V1__Holder bookings[MACHINE_VMS_MAX];
    Fly__V1__Holder *booking_pointers[MACHINE_VMS_MAX];
    struct care_message care;
};

static uint32_t count_shown(const struct pending *p)
{
    return p->count < SHOWN ? p->count : SHOWN;
}

/* --- the machines --- */

static void find_named(const struct front *f, struct pending *p)
{
    const struct launch_spec *spec = &p->spec;
    struct catalog_machine m;

    for (uint32_t i = 0; i < spec->region_count; i++) {
        if (catalog_machine_lookup(f->config.catalog, spec->regions[i].machine, &m) != 0 &&
            where_matches(spec->where, m.labels, m.name) && m.cores >= launch_cores(spec) &&
            m.memory_bytes >= launch_memory(spec) &&
            devices_suffice(&m.devices, &spec->terms.devices)) {
            memcpy(p->names[p->count++], m.name, sizeof m.name);
        }
    }
}

static void find_matching(const struct front *f, struct pending *p)
{
    const struct catalog *c = f->config.catalog;
    const struct launch_spec *spec = &p->spec;
    const struct catalog_wish wish = front_where_wish(f, spec);

    for (uint32_t i = 0; i < (spec->any ? catalog_region_count(c) : spec->region_count); i++) {
        const struct catalog_region *region =
            spec->any ? catalog_region_at(c, i) : catalog_region_find(c, spec->regions[i].code);
        if (region != NULL && (!spec->any || catalog_region_open(region))) {
            const uint32_t shown = count_shown(p);
            p->count +=
                catalog_wish_machines(c, region->code, &wish, p->names + shown, SHOWN - shown);
        }
    }
}

/* A scheduler that fills a cluster gets many refusals, and those must stay cheap. Only a
 * reservation therefore costs a look at the VMs, and another launch is told only of cordons
 * and bookings. */
static bool has_obstacles(const struct front *f, const struct launch_spec *spec,
                          const struct refusal *r)
{
    const bool is_cordoned = r->reason == FLY__V1__REASON__REASON_CORDONED;

    if (spec->only_existing || spec->ahead > 0 || spec->offline || r->settled ||
        workload_given(&spec->workload)) {
        return false;
    }
    return is_cordoned ||
           (r->reason == FLY__V1__REASON__REASON_REGION_FULL &&
            (vm_terms_given(&spec->terms) || catalog_has_bookings(f->config.catalog)));
}

static bool shows_booked_machine(const struct front *f, const struct pending *p)
{
    struct catalog_machine m;

    for (uint32_t i = 0; i < count_shown(p); i++) {
        if (catalog_machine_lookup(f->config.catalog, p->names[i], &m) != 0 && m.booked_s != 0) {
            return true;
        }
    }
    return false;
}

/* --- the answer --- */

/* The time for which a launch needs one machine, with the cleanings before and after it. */
struct span {
    int64_t now_ms;
    int64_t from_ms;
    int64_t until_ms;
    bool books;
};

static struct span span_of(const struct front *f, const struct launch_spec *spec, uint32_t clean_s)
{
    const int64_t end_ms = front_times_end_ms(f, spec);
    const int64_t now_ms = front_wall_ms(f, host_now());
    const bool books = spec->terms.starts_s != 0;

    return (struct span){now_ms, books ? booking_boundary_ms(spec->terms.starts_s, clean_s) : 0,
                         end_ms != STAY_ENDLESS ? end_ms + booking_ms(clean_s) : end_ms, books};
}

/* Every booking of a full calendar is in the way of a further one. A machine that has to leave its
 * slice is cordoned without an author, and stays so until its last booking has ended. */
static void fill_bookings(struct obstacle *o, const struct machine_vms *vms, struct span span)
{
    const bool is_full = span.books && vms->booking_count == BOOKINGS_MAX;
    const bool is_leaving = strcmp(o->pb.state, "cordoned") == 0 && o->pb.cordoned_by[0] == '\0';

    o->pb.bookings = o->booking_pointers;
    for (size_t i = 0; i < vms->booking_count && o->pb.n_bookings < MACHINE_VMS_MAX; i++) {
        const struct machine_booking *b = &vms->bookings[i];
        if (is_full || is_leaving ||
            (!b->missed && b->starts_ms < span.until_ms && span.from_ms < b->ends_ms)) {
            o->bookings[o->pb.n_bookings] = machine_booking_message(b);
            o->booking_pointers[o->pb.n_bookings] = &o->bookings[o->pb.n_bookings];
            o->pb.n_bookings++;
        }
    }
}

static bool leaves_before(const struct vm *vm, struct span span)
{
    const bool renews = vm->held && vm->revoked_by[0] == '\0';

    return span.books && holder_end_ms(renews, vm->ends_ms, vm->limit_ms, span.now_ms) <=
                             span.from_ms + BOOKING_SLACK_MS;
}

static void fill_holders(struct obstacle *o, const struct machine_vms *vms, struct span span)
{
    o->pb.holders = o->holder_pointers;
    o->pb.holders_incomplete = vms->incomplete;
    for (size_t i = 0; i < vms->count; i++) {
        const Fly__V1__Vm *vm = &o->vms[i].pb;
        Fly__V1__Holder *holder = &o->holders[i];
        vm_message_fill(&o->vms[i], &vms->vms[i]);
        *holder = (Fly__V1__Holder)FLY__V1__HOLDER__INIT;
        holder->vm = vm->id;
        holder->name = vm->name;
        holder->subject = vm->subject;
        holder->ends_at_ms = holding_end_ms(vm);
        holder->held = vm->held;
        holder->devices = vm->devices;
        if (!leaves_before(&vms->vms[i], span)) {
            o->holder_pointers[o->pb.n_holders++] = holder;
        }
    }
}

/* `vms` NULL: nobody has asked for them. False: the machine has gone. */
static bool fill_obstacle(const struct front *f, const struct launch_spec *spec, char *name,
                          const struct machine_vms *vms, struct obstacle *o)
{
    struct catalog_machine m;
    const uint32_t slice = catalog_machine_lookup(f->config.catalog, name, &m);

    if (slice == 0) {
        return false;
    }
    const bool is_reachable = !m.withheld && catalog_slice_reachable(f->config.catalog, slice);
    o->pb = (Fly__V1__Obstacle)FLY__V1__OBSTACLE__INIT;
    o->pb.machine = name;
    o->pb.state = (char *)(uintptr_t)MACHINE_STATUS(&m, is_reachable).state;
    o->pb.care = care_message_fill(&o->care, m.care);
    if (m.cordoned) {
        const struct cordon_note note = cordons_note(front_ledger(f), slice, m.name);
        o->pb.cordoned_by = (char *)(uintptr_t)note.author;
        o->pb.cordon_reason = (char *)(uintptr_t)note.reason;
    }
    if (vms != NULL) {
        const struct span span = span_of(f, spec, m.care->clean_s);
        fill_holders(o, vms, span);
        fill_bookings(o, vms, span);
    } else {
        o->pb.holders_incomplete = m.memory_free_bytes < m.memory_bytes && !care_closes(o->pb.care);
    }
    return true;
}

static void send_with_tags(const struct front *f, struct rpc_call *call,
                           const struct launch_spec *spec, struct refusal r)
{
    struct region_tags tags;

    tags.count = 0;
    for (uint32_t i = 0; i < spec->region_count; i++) {
        region_tags_add(&tags, f->config.catalog, spec->regions[i].code);
    }
    r.tags = &tags;
    refusal_send(call, &r);
}

static void answer(struct front *f, struct rpc_call *call, const struct machine_vms *vms,
                   void *user)
{
    struct pending *p = user;
    struct refusal r = p->refusal;
    struct obstacle *obstacles = calloc(count_shown(p) + 1, sizeof *obstacles);
    Fly__V1__Obstacle *pointers[SHOWN];

    FLY_CHECK(obstacles != NULL);
    r.obstacles = pointers;
    r.obstacle_count = p->count;
    r.unknown_keys = p->unknown_keys;
    for (uint32_t i = 0; call != NULL && i < count_shown(p); i++) {
        if (fill_obstacle(f, &p->spec, p->names[i], vms != NULL ? &vms[i] : NULL, &obstacles[i])) {
            pointers[r.obstacles_shown++] = &obstacles[i].pb;
        }
    }
    if (call != NULL && p->spec.terms.starts_s != 0 && vms != NULL &&
        vms[0].booking_count == BOOKINGS_MAX) {
        (void)snprintf(r.message, sizeof r.message, "%s already has the limit of %d bookings",
                       p->names[0], BOOKINGS_MAX);
    } else if (call != NULL) {
        obstacle_words_add(&(struct obstacle_list){pointers, r.obstacles_shown, p->count},
                           p->replaces && p->count == p->spec.region_count, r.message,
                           sizeof r.message);
    }
    if (call != NULL) {
        send_with_tags(f, call, &p->spec, r);
    }
    free(obstacles);
    free(p);
}

/* The part that has no room, with the times of its request. Otherwise the request itself. */
static const struct launch_spec *lacking_spec(const struct launch_spec *request,
                                              const struct refusal *r, struct launch_spec *part)
{
    if (request->parts == NULL || request->parts->lacking_part == 0 ||
        r->cause != FLY__V1__CAUSE__CAUSE_MACHINES_IN_USE) {
        return request;
    }
    *part = request->parts->parts[request->parts->lacking_part - 1].spec;
    part->ttl_s = request->ttl_s;
    part->max_ttl_s = request->max_ttl_s;
    part->terms.until_s = request->terms.until_s;
    part->terms.lease_s = request->terms.lease_s;
    return part;
}

void front_obstacles_refuse(struct front *f, struct rpc_call *call,
                            const struct launch_spec *request, const struct refusal *refusal)
{
    struct launch_spec part;
    const struct launch_spec *spec = lacking_spec(request, refusal, &part);
    const bool explains = has_obstacles(f, spec, refusal);
    const char *names[SHOWN];

    if ((front_user(call)->scopes & TOKEN_SCOPE_READ) == 0 ||
        (!explains && spec->where[0] == '\0')) {
        send_with_tags(f, call, spec, *refusal);
        return;
    }
    struct pending *p = calloc(1, sizeof *p);
    FLY_CHECK(p != NULL);
    p->refusal = *refusal;
    p->spec = *spec;
    p->replaces = launch_named(spec) && spec == request;
    (void)front_unknown_keys(f, spec->where, p->unknown_keys);
    if (explains) {
        (launch_named(spec) ? find_named : find_matching)(f, p);
    }
    if (p->count == 0 || (!vm_terms_given(&spec->terms) && !shows_booked_machine(f, p))) {
        answer(f, call, NULL, p);
        return;
    }
    for (uint32_t i = 0; i < count_shown(p); i++) {
        names[i] = p->names[i];
    }
    machine_vms_fetch(f, call, names, count_shown(p), answer, p);
}

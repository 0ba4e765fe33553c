#include "node/placement/obstacle.h"

#include <string.h>

#include "node/ledger/core/cordons.h"
#include "node/ledger/ledger_sync.h"
#include "node/placement/front_judge.h"
#include "proto/model/holding_end.h"
#include "proto/model/machine.h"
#include "proto/model/placing_facts.h"

_Static_assert((int)PLACING_TIME_QUOTA == (int)FLY__V1__NO_TIME__NO_TIME_QUOTA,
               "the reasons are sent as they are");

struct schedule {
    struct placing_schedule all;
    struct placing_holder holders[MACHINE_VMS_MAX];
    struct placing_booking bookings[BOOKINGS_MAX];
};

static struct placing_holder holder_of(const struct vm *vm, const struct placing_spec *spec)
{
    struct placing_holder holder =
        placing_holder_of(vm->held && vm->revoked_by[0] == '\0', vm->ends_ms, vm->limit_ms, spec);

    holder.whole = vm->whole;
    holder.size = RESERVED(vm);
    holder.devices = &vm->devices;
    return holder;
}

static void read_schedule(const struct machine_vms *vms, const struct placing_spec *spec,
                          struct schedule *out)
{
    out->all = (struct placing_schedule){.holders = out->holders,
                                         .holder_count = vms->count,
                                         .bookings = out->bookings,
                                         .booking_count = vms->booking_count};
    for (size_t i = 0; i < vms->count; i++) {
        out->holders[i] = holder_of(&vms->vms[i], spec);
    }
    for (size_t i = 0; i < vms->booking_count; i++) {
        const struct machine_booking *b = &vms->bookings[i];
        out->bookings[i] = (struct placing_booking){(uint32_t)(b->starts_ms / 1000),
                                                    (uint32_t)(b->ends_ms / 1000), b->missed};
    }
}

/* Whether the request would have this lack if the machine had nothing but `only`. */
static bool causes(struct placing_machine m, struct placing_schedule only,
                   const struct placing_spec *spec, enum placing_lack lack)
{
    m.schedule = &only;
    m.booked_s = only.booking_count > 0 ? only.bookings[0].starts_s : 0;
    return (placing_judge(&m, spec).lacks & PLACING_BIT(lack)) != 0;
}

static void fill_holders(struct obstacle *o, const struct placing_machine *m,
                         const struct placing_spec *spec, const struct machine_vms *vms,
                         const struct schedule *schedule)
{
    o->pb.holders = o->holder_pointers;
    o->pb.holders_incomplete = vms->incomplete;
    for (size_t i = 0; i < vms->count; i++) {
        const struct placing_schedule only = {.holders = &schedule->holders[i], .holder_count = 1};
        const Fly__V1__Vm *vm = &o->vms[i].pb;
        Fly__V1__Holder *holder = &o->holders[i];
        vm_message_fill(&o->vms[i], &vms->vms[i]);
        *holder = (Fly__V1__Holder)FLY__V1__HOLDER__INIT;
        holder->vm = vm->id;
        holder->name = vm->name;
        holder->subject = vm->subject;
        holder->ends_at_ms = holding_end_ms(vm);
        holder->held = vm->held;
        holder->starts_at_ms = vm->starts_at_ms;
        holder->devices = vm->devices;
        if (spec->starts_ms == 0 || causes(*m, only, spec, PLACING_IN_USE)) {
            o->holder_pointers[o->pb.n_holders++] = holder;
        }
    }
}

/* Every booking of a full calendar is in the way of a further one. A machine that has to leave its
 * slice is cordoned without an author, and stays so until its last booking has ended. */
static void fill_bookings(struct obstacle *o, const struct placing_machine *m,
                          const struct placing_spec *spec, const struct machine_vms *vms,
                          const struct schedule *schedule)
{
    const bool is_full = causes(*m, schedule->all, spec, PLACING_CALENDAR_FULL);
    const bool is_leaving = strcmp(o->pb.state, "cordoned") == 0 && o->pb.cordoned_by[0] == '\0';

    o->pb.bookings = o->booking_pointers;
    for (size_t i = 0; i < vms->booking_count && o->pb.n_bookings < MACHINE_VMS_MAX; i++) {
        const struct placing_schedule only = {.bookings = &schedule->bookings[i],
                                              .booking_count = 1};
        if (is_full || is_leaving ||
            (!vms->bookings[i].missed && causes(*m, only, spec, PLACING_BOOKED))) {
            o->bookings[o->pb.n_bookings] = machine_booking_message(&vms->bookings[i]);
            o->booking_pointers[o->pb.n_bookings] = &o->bookings[o->pb.n_bookings];
            o->pb.n_bookings++;
        }
    }
}

static void fill_verdict(struct obstacle *o, const struct placing_machine *m,
                         const struct placing_spec *spec)
{
    struct placing_verdict v = placing_judge(m, spec);

    placing_round(&v, spec);
    o->pb.why_not = o->why_not;
    for (enum placing_lack lack = 0; lack < PLACING_LACKS; lack++) {
        if ((v.lacks & PLACING_BIT(lack)) != 0) {
            o->why_not[o->pb.n_why_not++] = (char *)(uintptr_t)placing_code(lack);
        }
    }
    o->pb.clean_s = m->clean_s;
    /* Without a lack, something that this edge cannot see is in the way, so it promises nothing. */
    o->pb.no_time = (Fly__V1__NoTime)(v.lacks != 0 ? v.no_time : PLACING_TIME_UNKNOWN);
    if (v.lacks != 0) {
        o->pb.free_until_ms = v.until_ms;
        o->pb.free_from_ms = v.from_ms;
        o->pb.free_from_until_ms = v.from_until_ms != STAY_ENDLESS ? v.from_until_ms : 0;
        o->pb.bookable_until_ms = placing_bookable_until(m, spec, &v);
    }
}

bool obstacle_fill(struct obstacle *o, const struct front *f, const struct placing_spec *spec,
                   const char *name, const struct machine_vms *vms, struct booking_bars *bars,
                   size_t index)
{
    struct catalog_machine m;
    struct schedule schedule;
    const uint32_t slice = catalog_machine_lookup(f->config.catalog, name, &m);

    if (slice == 0) {
        return false;
    }
    const struct judged_slice facts = front_judge_slice(f, slice);
    struct placing_machine machine = front_judge_machine(&facts, &m);

    o->pb = (Fly__V1__Obstacle)FLY__V1__OBSTACLE__INIT;
    o->pb.machine = (char *)(uintptr_t)name;
    o->pb.state = (char *)(uintptr_t)MACHINE_STATUS(&m, !machine.unreachable).state;
    o->pb.care = care_message_fill(&o->care, m.care);
    if (m.cordoned) {
        const struct cordon_note note = cordons_note(front_ledger(f), slice, m.name);
        o->pb.cordoned_by = (char *)(uintptr_t)note.author;
        o->pb.cordon_reason = (char *)(uintptr_t)note.reason;
    }
    if (vms != NULL) {
        read_schedule(vms, spec, &schedule);
        booking_bars_apply(bars, index, spec, &machine);
        for (size_t i = 0; spec->subject != NULL && i < vms->booking_count; i++) {
            machine.own_bookings += strcmp(vms->bookings[i].subject, spec->subject) == 0;
        }
        fill_holders(o, &machine, spec, vms, &schedule);
        fill_bookings(o, &machine, spec, vms, &schedule);
        machine.schedule = vms->incomplete ? NULL : &schedule.all;
    } else {
        o->pb.holders_incomplete = machine.in_use && !care_closes(o->pb.care);
    }
    fill_verdict(o, &machine, spec);
    return true;
}

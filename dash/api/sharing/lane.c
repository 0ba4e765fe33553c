#include "dash/api/sharing/lane.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/machine.h"
#include "proto/model/placing_facts.h"

enum {
    MINUTE_MS = 60000,
    GAP_MIN_MS = 15 * MINUTE_MS,
    SHARE_MEMORY_BYTES = 1000000, /* of a reservation that asks only for devices */
};

struct lane {
    const Fly__V1__Vm **vms; /* its holders, and then its bookings by their starts */
    size_t holder_count;
    size_t count;
    struct placing_holder *holders;
    struct placing_booking *bookings;
    struct placing_schedule schedule;
    struct placing_machine machine;
};

/* Without a schedule. */
static struct placing_machine describe(const struct machine_page_row *row)
{
    const struct picture_machine *m = &row->machine;
    struct placing_machine out = {.name = m->name,
                                  .labels = row->details.labels,
                                  .cores = m->cores,
                                  .memory_bytes = m->memory_bytes,
                                  .millicores_free = MILLICORES_FREE(m),
                                  .memory_free_bytes = m->memory_free_bytes,
                                  .devices = &row->devices,
                                  .in_use = m->memory_free_bytes < m->memory_bytes,
                                  .unreachable = m->unreachable,
                                  .cordoned = m->cordoned,
                                  .is_host = row->is_host,
                                  .booked_s = m->booked_s};

    placing_add_care(&row->care, &out);
    return out;
}

/* The shortest reservation of the whole machine from now on. */
static struct placing_spec spec_of(const struct lane_view *view)
{
    return (struct placing_spec){.whole = true,
                                 .teams = view->teams,
                                 .now_ms = view->now_ms,
                                 .until_ms = view->now_ms + MINUTE_MS,
                                 .calendar = view->is_admin ? CALENDAR_ADMIN : CALENDAR_LONG};
}

/* The latest end that delays no waiter. */
static int64_t unawaited_until_ms(const struct placing_machine *m, const struct lane_view *view)
{
    const json_t *start = json_object_get(view->awaited, m->name);

    return start != NULL
               ? (json_integer_value(start) - booking_ms(m->clean_s)) / MINUTE_MS * MINUTE_MS
               : STAY_ENDLESS;
}

static struct placing_spec spec_on(const struct placing_machine *m, const struct lane_view *view)
{
    struct placing_spec spec = spec_of(view);

    spec.is_behind = unawaited_until_ms(m, view) < spec.until_ms;
    return spec;
}

enum lane_room lane_room(const struct machine_page_row *row, const struct lane_view *view)
{
    const struct placing_machine machine = describe(row);
    const struct device_kind *kinds = row->devices.kinds;
    struct placing_spec spec = spec_on(&machine, view);

    if (placing_judge(&machine, &spec).lacks == 0) {
        return LANE_FREE;
    }
    spec.whole = false;
    spec.memory_bytes = SHARE_MEMORY_BYTES;
    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && kinds[i].count != 0; i++) {
        spec.devices.kinds[0] = kinds[i];
        spec.devices.kinds[0].count = 1;
        if (placing_judge(&machine, &spec).lacks == 0) {
            return LANE_FREE_DEVICES;
        }
    }
    return LANE_TAKEN;
}

/* --- the schedule --- */

static bool is_booking(const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED;
}

static int holders_first(const void *left, const void *right)
{
    const Fly__V1__Vm *a = *(const Fly__V1__Vm *const *)left;
    const Fly__V1__Vm *b = *(const Fly__V1__Vm *const *)right;
    const int64_t a_ms = is_booking(a) ? a->starts_at_ms : 0;
    const int64_t b_ms = is_booking(b) ? b->starts_at_ms : 0;

    return a_ms != b_ms ? (a_ms < b_ms ? -1 : 1) : strcmp(a->id, b->id);
}

static void find_vms(struct lane *lane, const struct holdings *holdings, const char *slice)
{
    lane->vms = (const Fly__V1__Vm **)calloc(holdings->count + 1, sizeof(void *));
    FLY_CHECK(lane->vms != NULL);
    for (const struct holding *h = holdings->items; h < holdings->items + holdings->count; h++) {
        if (strcmp(h->machine, lane->machine.name) == 0 && strcmp(h->vm->slice, slice) == 0) {
            lane->vms[lane->count++] = h->vm;
            lane->holder_count += !is_booking(h->vm);
        }
    }
    qsort((void *)lane->vms, lane->count, sizeof(void *), holders_first);
}

/* The slice's answer is newer than the picture, so it overrules that. */
static void read_bookings(struct lane *lane, const struct lane_view *view)
{
    const size_t count = lane->count - lane->holder_count;

    lane->holders = calloc(lane->holder_count + 1, sizeof *lane->holders);
    lane->bookings = calloc(count + 1, sizeof *lane->bookings);
    FLY_CHECK(lane->holders != NULL && lane->bookings != NULL);
    lane->machine.booked_s = 0;
    for (size_t i = count; i-- > 0;) {
        const Fly__V1__Vm *vm = lane->vms[lane->holder_count + i];
        lane->bookings[i] =
            (struct placing_booking){.starts_s = (uint32_t)(vm->starts_at_ms / 1000),
                                     .until_s = (uint32_t)(vm->ends_at_ms / 1000),
                                     .missed = vm->missed};
        lane->machine.booked_s = vm->missed ? lane->machine.booked_s : lane->bookings[i].starts_s;
        lane->machine.own_bookings += strcmp(vm->subject, view->subject) == 0;
    }
    lane->schedule =
        (struct placing_schedule){lane->holders, lane->holder_count, lane->bookings, count};
    lane->machine.schedule = &lane->schedule;
    lane->machine.in_use = lane->machine.in_use || lane->holder_count > 0;
}

static struct placing_verdict judge(struct lane *lane, const struct placing_spec *spec)
{
    for (size_t i = 0; i < lane->holder_count; i++) {
        const Fly__V1__Vm *vm = lane->vms[i];
        lane->holders[i] = placing_holder_of(vm->held && vm->revoked_by[0] == '\0', vm->ends_at_ms,
                                             vm->limit_at_ms, spec);
    }
    struct placing_verdict verdict = placing_judge(&lane->machine, spec);

    placing_round(&verdict, spec);
    return verdict;
}

/* --- JSON --- */

static void put_end(struct json_out *out, const char *key, int64_t ms)
{
    json_out_time_or_null(out, key, ms != STAY_ENDLESS ? ms : 0);
}

static void put_verdict(struct json_out *out, struct lane *lane, const struct lane_view *view)
{
    const struct placing_spec spec = spec_on(&lane->machine, view);
    const struct placing_verdict v = judge(lane, &spec);
    const int64_t unawaited_ms = unawaited_until_ms(&lane->machine, view);

    json_out_array(out, "why_not");
    for (enum placing_lack lack = 0; lack < PLACING_LACKS; lack++) {
        if ((v.lacks & PLACING_BIT(lack)) != 0) {
            json_out_text(out, NULL, placing_code(lack));
        }
    }
    json_out_close(out);
    put_end(out, "free_until",
            v.until_ms != 0 && unawaited_ms < v.until_ms ? unawaited_ms : v.until_ms);
    put_end(out, "free_from", v.lacks != 0 ? v.from_ms : 0);
}

static void put_gaps(struct json_out *out, struct lane *lane, const struct lane_view *view)
{
    struct placing_spec spec = spec_of(view);
    const int64_t last_ms = view->now_ms + booking_ms(booking_limits_of(spec.calendar).ahead_s);

    json_out_array(out, "gaps");
    spec.starts_ms = view->since_ms > view->now_ms ? view->since_ms : view->now_ms;
    while (spec.starts_ms < view->until_ms && spec.starts_ms < last_ms) {
        spec.until_ms = spec.starts_ms + GAP_MIN_MS;
        const struct placing_verdict v = judge(lane, &spec);
        if (v.from_ms == 0 || v.from_ms >= view->until_ms) {
            break;
        }
        json_out_object(out, NULL);
        json_out_time(out, "starts_at", v.from_ms);
        json_out_time(out, "ends_at", v.from_until_ms < last_ms ? v.from_until_ms : last_ms);
        json_out_close(out);
        spec.starts_ms = v.from_until_ms;
    }
    json_out_close(out);
}

static void put_vms(struct json_out *out, const struct lane *lane, const struct lane_view *view)
{
    size_t later = 0;

    json_out_array(out, "holders");
    for (size_t i = 0; i < lane->holder_count; i++) {
        api_put_vm(out, lane->vms[i]);
    }
    json_out_close(out);
    json_out_array(out, "bookings");
    for (size_t i = lane->holder_count; i < lane->count; i++) {
        const Fly__V1__Vm *vm = lane->vms[i];
        if (!vm->missed && vm->starts_at_ms >= view->until_ms) {
            later++;
        } else if (!vm->missed && vm->ends_at_ms > view->since_ms) {
            api_put_vm(out, vm);
        }
    }
    json_out_close(out);
    json_out_number(out, "later_bookings", later);
}

void lane_put(struct json_out *out, const struct machine_page *page,
              const struct machine_page_row *row, const struct holdings *holdings,
              const struct lane_view *view)
{
    struct lane lane = {.machine = describe(row)};
    char slice[8];

    (void)snprintf(slice, sizeof slice, "%06x", row->machine.slice & 0xffffff);
    find_vms(&lane, holdings, slice);
    read_bookings(&lane, view);
    lane.machine.unreachable = lane.machine.unreachable || holdings_lack(holdings, slice);
    json_out_object(out, NULL);
    machine_page_put_row(out, "machine", page, row);
    json_out_bool(out, "has_free_devices",
                  !lane.machine.unreachable && lane_room(row, view) == LANE_FREE_DEVICES);
    put_vms(out, &lane, view);
    put_verdict(out, &lane, view);
    put_gaps(out, &lane, view);
    json_out_close(out);
    free((void *)lane.vms);
    free(lane.holders);
    free(lane.bookings);
}

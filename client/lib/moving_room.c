#include "client/lib/moving_room.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/holdings.h"
#include "client/lib/name_group.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/placing_wire.h"

/* A machine without the booking that moves. */
struct calendar {
    struct placing_holder *holders;
    struct placing_booking *bookings;
    struct placing_schedule schedule;
    struct placing_machine machine;
};

static int by_start(const void *a, const void *b)
{
    const uint32_t x = ((const struct placing_booking *)a)->starts_s;
    const uint32_t y = ((const struct placing_booking *)b)->starts_s;

    return (x > y) - (x < y);
}

static void read_schedule(struct calendar *c, const Fly__V1__Vm *vm, const struct holdings *all,
                          int64_t now_ms)
{
    struct placing_schedule *s = &c->schedule;

    s->holders = c->holders = calloc(all->count + 1, sizeof *c->holders);
    s->bookings = c->bookings = calloc(all->count + 1, sizeof *c->bookings);
    FLY_CHECK(c->holders != NULL && c->bookings != NULL);
    for (size_t i = 0; i < all->count; i++) {
        const Fly__V1__Vm *other = all->items[i].vm;
        if (strcmp(other->machine, vm->machine) != 0 || strcmp(other->id, vm->id) == 0) {
            continue;
        }
        if (other->state == FLY__V1__VM_STATE__VM_STATE_BOOKED) {
            c->bookings[s->booking_count++] =
                (struct placing_booking){(uint32_t)(other->starts_at_ms / 1000),
                                         (uint32_t)(other->ends_at_ms / 1000), other->missed};
        } else {
            c->holders[s->holder_count++] = (struct placing_holder){
                .end_ms = holder_end_ms(other->held && other->revoked_by[0] == '\0',
                                        other->ends_at_ms, other->limit_at_ms, now_ms),
                .whole = true};
        }
    }
    qsort(c->bookings, s->booking_count, sizeof *c->bookings, by_start);
    c->machine.schedule = s;
}

/* False: the edge has not described the machine. */
static bool read_machine(struct calendar *c, struct session *session, char *name,
                         const struct placing_spec *spec, int64_t timeout_ms)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name_prefix = name;
    const Fly__V1__Machine *m =
        session_call(session, &rpc_edge_machines, &request.base, timeout_ms, &reply, NULL) == FLY_OK
            ? name_find_machine(name, &reply)
            : NULL;
    if (m != NULL) {
        c->machine.clean_s = m->clean_s;
        c->machine.cordoned = (placing_judge_message(m, spec).lacks & PLACING_CLOSED) != 0;
    }
    rpc_reply_fini(&reply);
    return m != NULL;
}

/* Each machine that refuses postpones the start, until all in a row have taken it. */
static struct placing_period find_later(const struct calendar *all, size_t count,
                                        struct placing_spec spec)
{
    for (size_t i = 0, agreed = 0; agreed < count; i = (i + 1) % count) {
        struct placing_verdict verdict = placing_judge(&all[i].machine, &spec);
        if (verdict.lacks == 0) {
            agreed++;
            continue;
        }
        placing_round(&verdict, &spec);
        if (verdict.from_ms <= spec.starts_ms) {
            return (struct placing_period){.from_ms = 0};
        }
        spec.until_ms += verdict.from_ms - spec.starts_ms;
        spec.starts_ms = verdict.from_ms;
        agreed = 0;
    }
    return (struct placing_period){.from_ms = spec.starts_ms, .until_ms = spec.until_ms};
}

struct moving_room moving_room_find(struct session *session, const Fly__V1__Vm *const *bookings,
                                    size_t count, struct placing_period period, int64_t timeout_ms)
{
    const struct placing_spec spec = {.whole = true,
                                      .now_ms = session_wall_ms(session),
                                      .starts_ms = period.from_ms,
                                      .until_ms = period.until_ms,
                                      .calendar = CALENDAR_ADMIN};
    const char **machines = (const char **)calloc(count, sizeof *machines);
    struct calendar *calendars = calloc(count, sizeof *calendars);
    const struct holdings_query query = {HOLDINGS_STARTED | HOLDINGS_BOOKED, .machines = machines,
                                         .machine_count = count, .timeout_ms = timeout_ms};
    struct moving_room room = {.first_taken = count};
    struct holdings others = {.count = 0};

    FLY_CHECK(machines != NULL && calendars != NULL);
    for (size_t i = 0; i < count; i++) {
        machines[i] = bookings[i]->machine;
    }
    bool is_complete = holdings_fetch(&others, session, &query) == FLY_OK && others.incomplete == 0;
    for (size_t i = 0; i < count; i++) {
        read_schedule(&calendars[i], bookings[i], &others, spec.now_ms);
        if (!read_machine(&calendars[i], session, bookings[i]->machine, &spec, timeout_ms)) {
            is_complete = false;
        } else if (room.first_taken == count &&
                   placing_judge(&calendars[i].machine, &spec).lacks != 0) {
            room.first_taken = i;
        }
    }
    if (is_complete && room.first_taken < count) {
        room.later = find_later(calendars, count, spec);
    }
    for (size_t i = 0; i < count; i++) {
        free(calendars[i].holders);
        free(calendars[i].bookings);
    }
    holdings_fini(&others);
    free(calendars);
    free((void *)machines);
    return room;
}

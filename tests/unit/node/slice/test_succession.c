/* Guests, hand-overs and moves of bookings, as a slice's leader and its log decide them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/slice/core/leader/owner.h"
#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/snapshot.h"
#include "proto/base/check.h"
#include "proto/model/guests.h"
#include "proto/model/teams.h"
#include "proto/model/vmid.h"

enum { NOW_S = 1800000000, HOUR_S = 3600, CLEAN_S = 60 };

static const struct owner_config config = {.slice = {.machines_max = 2, .records_max = 1024},
                                           .tag = 7,
                                           .root_tag = 7,
                                           .boot = 1,
                                           .flights_max = 64,
                                           .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                           .events_max = 16,
                                           .events_bytes_max = 16384};
static const struct owner_now now = {1000, NOW_S *INT64_C(1000)};
static struct owner *owner;

static void settle(void)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    size_t size = 0;

    while ((size = owner_next_batch(owner, now, batch, sizeof batch)) > 0) {
        assert_int_equal(owner_apply(owner, batch, size, NULL), FLY_OK);
    }
}

static struct owner_answer next_answer(void)
{
    struct owner_answer answer;

    settle();
    assert_true(owner_next_answer(owner, &answer));
    return answer;
}

static struct owner_answer ask(struct owner_call call)
{
    owner_call(owner, &call, now);
    return next_answer();
}

static void add_machine(const char *name, const char *labels)
{
    struct machine_details details = {.labels = ""};
    struct owner_call call = {.kind = OWNER_MACHINE,
                              .machine_change = OWNER_MACHINE_ADD,
                              .region = "FRA",
                              .cores = 4,
                              .memory_bytes = UINT64_C(8000000000),
                              .details = &details,
                              .care = &(struct care_step){CARE_SET_TIME, .seconds = CLEAN_S}};

    (void)fly_copy_string(call.name, sizeof call.name, name);
    (void)fly_copy_string(details.labels, sizeof details.labels, labels);
    assert_int_equal(ask(call).code, OWNER_DONE_OK);
}

static int set_up(void **state)
{
    (void)state;
    owner = owner_init(calloc(1, owner_size(&config)), &config);
    owner_set_own_machine(owner, "");
    owner_allow_formats(owner);
    owner_lead(owner, 1, 1, now);
    settle();
    add_machine("pi", "");
    add_machine("fw", "@fw");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    free(owner);
    return 0;
}

static struct owner_call reservation(const char *user, uint32_t ttl_s, uint64_t predecessor)
{
    static unsigned keys;
    struct owner_call call = {
        .kind = OWNER_OPEN, .commit = true, .region = "FRA", .machine = "pi", .ttl_s = ttl_s};
    char key[16];

    (void)snprintf(key, sizeof key, "%u", ++keys);
    assert_true(key_from_text(key, &call.key));
    (void)fly_copy_string(call.subject, sizeof call.subject, user);
    call.terms = (struct vm_terms){.whole = true, .reserved = true, .predecessor = predecessor};
    return call;
}

static struct owner_call booking(const char *user, uint32_t from_h, uint32_t until_h,
                                 uint64_t predecessor)
{
    struct owner_call call = reservation(user, 1, predecessor);

    call.terms.calendar = CALENDAR_LONG;
    call.terms.starts_s = NOW_S + from_h * HOUR_S;
    call.terms.until_s = NOW_S + until_h * HOUR_S;
    return call;
}

static struct vm granted(struct owner_call call)
{
    const struct owner_answer answer = ask(call);

    assert_int_equal(answer.code, OWNER_VM);
    return answer.vm;
}

static struct owner_call change(uint64_t vm, enum access_change access, const char *user)
{
    struct owner_call call = {.kind = OWNER_ACCESS, .vm = vm, .access = access, .subject = "ana"};

    (void)fly_copy_string(call.name, sizeof call.name, user);
    return call;
}

static struct vm vm_of(uint64_t id)
{
    struct vm vm;

    assert_true(owner_vm_at(owner, slice_vm_find(owner_state(owner), id), &vm));
    return vm;
}

/* 0 is the last one. */
static struct event event_before(uint64_t count)
{
    struct event e;

    assert_true(owner_event(owner, slice_totals(owner_state(owner))->seq - count, &e));
    return e;
}

static void a_move_replaces_its_booking(void **state)
{
    struct owner_call first = booking("ana", 2, 4, 0);

    (void)state;
    memcpy(first.name, "class", sizeof "class");
    memcpy(first.labels, "a,b", sizeof "a,b");
    const struct vm old = granted(first);
    (void)granted(change(old.id, ACCESS_ALLOWED, "ben"));
    const struct owner_call move = booking("ana", 3, 5, old.id);
    const struct vm moved = granted(move);

    assert_true(moved.number > old.number);
    assert_int_equal(moved.starts_s, NOW_S + 3 * HOUR_S);
    assert_string_equal(moved.name, "class");
    assert_string_equal(moved.labels, "a,b");
    assert_string_equal(moved.access.guests, "ben");
    assert_int_equal(vm_of(old.id).state, VM_DESTROYED);
    assert_string_equal(vm_of(old.id).access.guests, "");
    assert_int_equal(slice_totals(owner_state(owner))->bookings, 1);
    assert_int_equal(event_before(1).end_cause, END_MOVED);
    assert_int_equal(event_before(1).other_vm, moved.id);
    assert_int_equal(event_before(1).machine_booked_s, moved.starts_s);
    assert_int_equal(event_before(0).other_vm, old.id);
    const struct owner_answer again = ask(move);
    assert_true(again.replayed);
    assert_int_equal(again.vm_id, moved.id);
}

static void a_refused_move_changes_nothing(void **state)
{
    const uint64_t holder = granted(reservation("ana", HOUR_S + 1800, 0)).id;
    const uint64_t own = granted(booking("ana", 2, 4, 0)).id;
    const uint64_t others = granted(booking("ben", 6, 7, 0)).id;
    struct owner_call elsewhere = booking("ana", 2, 4, own);

    (void)state;
    memcpy(elsewhere.machine, "fw", sizeof "fw");
    memcpy(elsewhere.teams, "fw", sizeof "fw");
    const struct owner_call refused[] = {
        booking("ana", 3, 6, own), /* it leaves no time for the cleaning */
        booking("ana", 1, 3, own),     booking("ana", 8, 9, others), booking("ana", 8, 9, holder),
        booking("ana", 8, 9, own + 9), reservation("ana", 60, own),  elsewhere};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(refused); i++) {
        assert_int_equal(ask(refused[i]).code, OWNER_ELSEWHERE);
    }
    assert_int_equal(vm_of(own).state, VM_BOOKED);
    assert_int_equal(slice_totals(owner_state(owner))->bookings, 2);
}

static void a_full_calendar_allows_moves(void **state)
{
    uint64_t last = 0;

    (void)state;
    for (uint32_t i = 0; i < BOOKINGS_SHARED_MAX; i++) {
        last = granted(booking(i % 2 == 0 ? "ben" : "ana", 2 + 2 * i, 3 + 2 * i, 0)).id;
    }
    assert_int_equal(ask(booking("ana", 500, 501, 0)).code, OWNER_ELSEWHERE);
    assert_string_equal(granted(booking("ana", 500, 501, last)).name, vm_of(last).name);
}

static void of_two_successors_one_wins(void **state)
{
    const uint64_t held = granted(reservation("ana", HOUR_S, 0)).id;
    const uint64_t booked = granted(booking("ana", 2, 3, 0)).id;
    const struct owner_call pairs[][2] = {
        {reservation("ben", 0, held), reservation("ben", 0, held)},
        {booking("ana", 4, 5, booked), booking("ana", 6, 7, booked)}};

    (void)state;
    (void)granted(change(held, ACCESS_OFFERED, "ben"));
    for (size_t i = 0; i < FLY_ARRAY_COUNT(pairs); i++) {
        owner_call(owner, &pairs[i][0], now);
        owner_call(owner, &pairs[i][1], now);
        assert_int_equal(next_answer().code, OWNER_VM);
        assert_int_equal(next_answer().status, FLY_ABORTED);
    }
    assert_int_equal(slice_totals(owner_state(owner))->vms_started, 1);
    assert_int_equal(slice_totals(owner_state(owner))->bookings, 1);
}

static void a_hand_over_keeps_the_end_and_causes_no_cleaning(void **state)
{
    const struct vm first = granted(reservation("ana", HOUR_S, 0));
    struct owner_call past_waiter = reservation("ben", 8 * HOUR_S, first.id);

    (void)state;
    (void)granted(booking("dee", 2, 3, 0));
    (void)granted(change(first.id, ACCESS_ALLOWED, "cy"));
    assert_int_equal(ask(reservation("cy", 0, first.id)).code, OWNER_ELSEWHERE);
    (void)granted(change(first.id, ACCESS_OFFERED, "ben"));
    assert_int_equal(ask(reservation("cy", 0, first.id)).code, OWNER_ELSEWHERE);
    past_waiter.terms.fixed_end = true;
    const struct vm second = granted(past_waiter);

    assert_int_equal(second.ends_ms, first.ends_ms);
    assert_string_equal(second.access.guests, "");
    assert_string_equal(second.access.offered_to, "");
    assert_int_equal(event_before(1).end_cause, END_TAKEN);
    assert_int_equal(event_before(1).machine_cores_free, 0);
    assert_string_equal(event_before(1).by, "ben");
    assert_string_equal(event_before(0).access_user, "ana");
    assert_int_equal(slice_machine_at(owner_state(owner), 0)->cleanings, 0);
    assert_int_equal(slice_use_of(owner_state(owner), "ana").vms, 0);
    assert_int_equal(slice_use_of(owner_state(owner), "ben").vms, 1);

    (void)granted(change(second.id, ACCESS_OFFERED, "ana"));
    const struct vm third = granted(reservation("ana", 600, second.id));
    assert_true(third.fixed_end);
    assert_int_equal(third.ends_ms, now.wall_ms + 600000);
    assert_int_equal(third.access.continues, first.id);
    (void)granted((struct owner_call){.kind = OWNER_DESTROY, .vm = third.id});
    assert_int_equal(slice_machine_at(owner_state(owner), 0)->cleanings, 1);
}

static void a_recipient_needs_the_team_and_the_quota(void **state)
{
    struct owner_call call = reservation("ana", HOUR_S, 0);

    (void)state;
    memcpy(call.machine, "fw", sizeof "fw");
    memcpy(call.teams, "fw", sizeof "fw");
    const uint64_t vm = granted(call).id;
    (void)granted(change(vm, ACCESS_OFFERED, "ben"));
    call = reservation("ben", 0, vm);
    memcpy(call.machine, "fw", sizeof "fw");
    assert_int_equal(ask(call).code, OWNER_ELSEWHERE);
    memcpy(call.teams, "fw", sizeof "fw");
    call.largest.millicores = 3000;
    assert_int_equal(ask(call).code, OWNER_ELSEWHERE);
    call.largest.millicores = 4000;
    assert_int_equal(granted(call).access.continues, vm);
}

static void only_a_whole_running_reservation_is_offered(void **state)
{
    struct owner_call calls[] = {reservation("ana", HOUR_S, 0), reservation("ana", HOUR_S, 0),
                                 booking("ana", 2, 3, 0)};

    (void)state;
    calls[0].terms.lease_s = 60;
    calls[1].terms.whole = false;
    calls[1].cores = 1;
    calls[1].memory_bytes = 1000000;
    memcpy(calls[1].machine, "fw", sizeof "fw");
    memcpy(calls[1].teams, TEAMS_ALL, sizeof TEAMS_ALL);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(calls); i++) {
        const uint64_t vm = granted(calls[i]).id;
        assert_int_equal(ask(change(vm, ACCESS_OFFERED, "ben")).status, FLY_FAILED_PRECONDITION);
        assert_string_equal(granted(change(vm, ACCESS_ALLOWED, "ben")).access.guests, "ben");
    }
}

/* Another leader continues from a snapshot. */
static void restart(void)
{
    static uint64_t term = 1;
    struct slice_view *view = slice_view_take(owner_state(owner));
    uint8_t *data = malloc(snapshot_size_max(view));
    const size_t size = snapshot_encode(view, data, snapshot_size_max(view));

    free(owner);
    owner = owner_init(calloc(1, owner_size(&config)), &config);
    assert_int_equal(snapshot_decode(owner_state(owner), data, size, NULL), FLY_OK);
    free(data);
    owner_set_own_machine(owner, "");
    owner_allow_formats(owner);
    owner_lead(owner, ++term, 1, now);
    settle();
}

static void the_longest_list_survives_a_snapshot(void **state)
{
    const uint64_t vm = granted(reservation("ana", HOUR_S, 0)).id;
    char name[FLY_NAME_SIZE];

    (void)state;
    for (unsigned i = 0; i < GUESTS_MAX; i++) {
        (void)snprintf(name, sizeof name, "%0*u", i == 0 ? 18 : 19, i);
        assert_false(ask(change(vm, ACCESS_ALLOWED, name)).replayed);
        assert_true(ask(change(vm, ACCESS_ALLOWED, name)).replayed);
    }
    assert_int_equal(ask(change(vm, ACCESS_ALLOWED, "x")).status, FLY_FAILED_PRECONDITION);
    (void)snprintf(name, sizeof name, "%063u", 1U);
    const struct vm before = granted(change(vm, ACCESS_OFFERED, name));
    assert_int_equal(strlen(before.access.guests), FLY_GUESTS_SIZE - 1);

    restart();
    assert_string_equal(vm_of(vm).access.guests, before.access.guests);
    assert_string_equal(vm_of(vm).access.offered_to, name);
}

enum {
    WITH_GUEST = 1,
    WITH_OFFER = 2,
    IDLE = 4,
    FIXED = 8,
    ENDLESS = 16,
    TAKEN_BEFORE = 32,
    ALL = 64
};

static void every_hand_over_survives_a_snapshot(void **state)
{
    for (unsigned has = 0; has < ALL; has++) {
        struct owner_call first = reservation("ana", (has & ENDLESS) != 0 ? 0 : 4 * HOUR_S, 0);
        first.terms.fixed_end = (has & FIXED) != 0;
        uint64_t vm = granted(first).id;
        if ((has & TAKEN_BEFORE) != 0) {
            (void)granted(change(vm, ACCESS_OFFERED, "dan"));
            vm = granted(reservation("dan", 0, vm)).id;
        }
        if ((has & IDLE) != 0) {
            const struct owner_call idle = {.kind = OWNER_EXTEND,
                                            .vm = vm,
                                            .subject = "tend",
                                            .ttl_s = HOUR_S,
                                            .shortens = SHORTENS_IDLE};
            assert_int_not_equal(granted(idle).former_end_ms, 0);
        }
        (void)granted(
            change(vm, (has & WITH_GUEST) != 0 ? ACCESS_ALLOWED : ACCESS_DISALLOWED, "cy"));
        (void)granted(
            change(vm, (has & WITH_OFFER) != 0 ? ACCESS_OFFERED : ACCESS_WITHDRAWN, "ben"));
        const struct vm before = vm_of(vm);
        restart();
        assert_string_equal(vm_of(vm).access.guests, before.access.guests);
        assert_string_equal(vm_of(vm).access.offered_to, before.access.offered_to);
        assert_int_equal(vm_of(vm).access.continues, before.access.continues);
        assert_int_equal(vm_of(vm).former_end_ms, before.former_end_ms);

        (void)granted(change(vm, ACCESS_OFFERED, "ben"));
        const struct vm taken = granted(reservation("ben", 0, vm));
        restart();
        assert_int_equal(vm_of(taken.id).ends_ms, before.ends_ms);
        assert_int_equal(vm_of(taken.id).fixed_end, before.fixed_end);
        assert_int_equal(vm_of(taken.id).access.continues,
                         (has & TAKEN_BEFORE) != 0 ? before.access.continues : vm);
        const struct slice_state *s = owner_state(owner);
        assert_int_equal(slice_record_at(s, slice_vm_find(s, vm))->state, VM_DESTROYED);
        assert_int_equal(slice_record_at(s, slice_vm_find(s, vm))->tenure.former_end_ms, 0);
        (void)tear_down(state);
        (void)set_up(state);
    }
}

static void a_move_survives_a_snapshot(void **state)
{
    const struct vm old = granted(booking("ana", 2, 4, 0));

    (void)state;
    (void)granted(change(old.id, ACCESS_ALLOWED, "ben"));
    restart();
    const uint64_t moved = granted(booking("ana", 3, 5, old.id)).id;
    restart();
    assert_int_equal(vm_of(old.id).state, VM_DESTROYED);
    assert_string_equal(vm_of(moved).name, old.name);
    assert_string_equal(vm_of(moved).access.guests, "ben");
    assert_int_equal(ask(booking("cy", 4, 5, 0)).code, OWNER_ELSEWHERE);
    assert_int_equal(ask(booking("cy", 1, 2, 0)).code, OWNER_VM);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_move_replaces_its_booking),
                                       TEST(a_refused_move_changes_nothing),
                                       TEST(a_full_calendar_allows_moves),
                                       TEST(of_two_successors_one_wins),
                                       TEST(a_hand_over_keeps_the_end_and_causes_no_cleaning),
                                       TEST(a_recipient_needs_the_team_and_the_quota),
                                       TEST(only_a_whole_running_reservation_is_offered),
                                       TEST(the_longest_list_survives_a_snapshot),
                                       TEST(every_hand_over_survives_a_snapshot),
                                       TEST(a_move_survives_a_snapshot)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

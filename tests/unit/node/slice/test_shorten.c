/* Shortenings and maintenances, as the log applies them and snapshots keep them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/snapshot.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/model/idle.h"

enum { START_S = 1800000000, GRACE_S = 900, HOUR_S = 3600 };

static const struct slice_config config = {.machines_max = 1, .records_max = 64};
static struct slice_effects effects;
static struct slice_state *slice;
static uint32_t now_s;

static struct slice_state *new_state(void)
{
    return slice_state_init(calloc(1, slice_state_size(&config)), &config);
}

/* Each command also meets a state that has come from a snapshot. */
static enum slice_code apply(struct command c)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    char asker[FLY_SUBJECT_SIZE] = "";
    struct fly_writer w;

    entry_begin(&w, batch, sizeof batch,
                &(struct batch_head){
                    .wall_ms = booking_ms(now_s), .slice_ms = booking_ms(now_s), .boot = 1});
    assert_true(entry_put_asked(&w, asker, &c));
    assert_int_equal(slice_apply(slice, batch, entry_end(&w), &effects, NULL), FLY_OK);

    struct slice_view *view = slice_view_take(slice);
    const size_t max = snapshot_size_max(view);
    uint8_t *data = malloc(max);
    const size_t size = snapshot_encode(view, data, max);
    slice_view_drop(slice, view);
    free(slice);
    slice = new_state();
    assert_int_equal(snapshot_decode(slice, data, size, NULL), FLY_OK);
    free(data);
    return effects.results[effects.result_count - 1].code;
}

static int set_up(void **state)
{
    (void)state;
    now_s = START_S;
    slice = new_state();
    (void)apply((struct command){.type = COMMAND_FOUND,
                                 .tag = 7,
                                 .incarnation = 1,
                                 .machines_max = config.machines_max,
                                 .records_max = config.records_max});
    (void)apply((struct command){.type = COMMAND_LEAD, .term = 1});
    (void)apply((struct command){
        .type = COMMAND_MACHINE_ADD, .name = "m", .region = "FRA", .cores = 1, .memory_bytes = 1});
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    free(slice);
    return 0;
}

/* Returns the id, or 0 if the log refuses. */
static uint64_t launch(uint32_t ttl_s, struct vm_terms terms)
{
    static unsigned count;
    struct command c = {.type = ttl_s != 0 ? COMMAND_LAUNCH_FOR : COMMAND_LAUNCH,
                        .subject = "ana",
                        .cores = 1,
                        .memory_bytes = 1,
                        .ttl_s = ttl_s};
    char key[16];

    (void)snprintf(key, sizeof key, "%u", ++count);
    assert_true(key_from_text(key, &c.key));
    c.terms = terms;
    c.terms.whole = true;
    return apply(c) == SLICE_OK ? effects.events[0].vm : 0;
}

static uint64_t book(enum booking_calendar calendar, uint32_t from_s, uint32_t until_s)
{
    return launch(1, (struct vm_terms){.calendar = (uint8_t)calendar,
                                       .starts_s = START_S + from_s,
                                       .until_s = START_S + until_s});
}

/* `end_s` 0: it is idle. */
static enum slice_code shorten(uint64_t vm, uint32_t end_s)
{
    return apply((struct command){.type = COMMAND_SHORTEN,
                                  .subject = "root",
                                  .vm = vm,
                                  .ttl_s = GRACE_S,
                                  .shorten = {end_s != 0 ? START_S + end_s : 0, "why"}});
}

static enum slice_code prolong(uint64_t vm, uint32_t end_s)
{
    return apply((struct command){.type = COMMAND_PROLONG,
                                  .subject = "ana",
                                  .vm = vm,
                                  .ttl_s = 1,
                                  .most_s = UINT32_MAX,
                                  .end_s = START_S + end_s});
}

static const struct slice_record *record(uint64_t vm)
{
    return slice_record_at(slice, slice_vm_find(slice, vm));
}

static int64_t end_s(uint64_t vm)
{
    return slice_record_end(record(vm)) / 1000 - START_S;
}

static void a_later_round_postpones_nothing(void **state)
{
    const uint64_t vm = launch(8 * HOUR_S, (struct vm_terms){0});

    (void)state;
    assert_int_equal(shorten(vm, 0), SLICE_OK);
    assert_true(effects.events[0].shortened && effects.events[0].idle);
    assert_string_equal(effects.events[0].note, "why");
    assert_string_equal(effects.events[0].by, "root");
    for (now_s += 60; now_s < START_S + GRACE_S; now_s += 60) {
        assert_int_equal(shorten(vm, 0), SLICE_REPLAYED);
        assert_int_equal(shorten(vm, HOUR_S), SLICE_REPLAYED);
    }
    assert_int_equal(end_s(vm), GRACE_S);
    assert_int_equal(record(vm)->tenure.former_end_ms, booking_ms(START_S + 8 * HOUR_S));
}

static void an_extension_counts_as_use_for_one_grace(void **state)
{
    const uint64_t vm = launch(8 * HOUR_S, (struct vm_terms){0});

    (void)state;
    assert_int_equal(shorten(vm, 0), SLICE_OK);
    now_s += 600;
    assert_int_equal(apply((struct command){.type = COMMAND_PROLONG,
                                            .vm = vm,
                                            .ttl_s = HOUR_S,
                                            .addition = 1,
                                            .most_s = UINT32_MAX}),
                     SLICE_OK);
    now_s += GRACE_S - 1;
    assert_int_equal(shorten(vm, 0), SLICE_REPLAYED);
    now_s += 1;
    assert_int_equal(shorten(vm, 0), SLICE_OK);
    assert_int_equal(record(vm)->tenure.former_end_ms, booking_ms(START_S + 8 * HOUR_S));
}

static void a_fixed_end_returns_only_as_far_as_it_was(void **state)
{
    const uint64_t vm = launch(HOUR_S, (struct vm_terms){.fixed_end = true});

    (void)state;
    assert_int_equal(shorten(vm, 0), SLICE_OK);
    assert_int_equal(prolong(vm, HOUR_S + 2), SLICE_REPLAYED);
    assert_int_equal(prolong(vm, HOUR_S + 1), SLICE_OK);
    assert_int_equal(end_s(vm), HOUR_S);
    assert_int_equal(prolong(vm, HOUR_S + 1), SLICE_REPLAYED);
}

/* The previous release reads a fixed end only from version 11, but wrote it into version 10. */
static void a_snapshot_with_only_a_fixed_end_opens(void **state)
{
    enum { VERSION_AT = 4 };
    static uint8_t data[8192];

    (void)state;
    const uint64_t vm = launch(HOUR_S, (struct vm_terms){.fixed_end = true});
    struct slice_view *view = slice_view_take(slice);
    const size_t size = snapshot_encode(view, data, sizeof data);
    slice_view_drop(slice, view);
    assert_int_equal(data[VERSION_AT], 11);
    data[VERSION_AT] = 10;
    free(slice);
    slice = new_state();
    assert_int_equal(snapshot_decode(slice, data, size, NULL), FLY_OK);
    assert_true(record(vm)->tenure.fixed_end);
}

static void a_booking_takes_the_time_and_an_admin_the_right(void **state)
{
    const uint64_t vm = launch(0, (struct vm_terms){0});

    (void)state;
    assert_int_equal(shorten(vm, 0), SLICE_OK);
    assert_int_equal(record(vm)->tenure.former_end_ms, STAY_ENDLESS);
    assert_true(book(CALENDAR_LONG, HOUR_S, 2 * HOUR_S) != 0);
    assert_int_equal(prolong(vm, HOUR_S + 1), SLICE_IN_USE);
    assert_int_equal(prolong(vm, HOUR_S), SLICE_OK);
    assert_int_equal(shorten(vm, GRACE_S), SLICE_OK);
    assert_int_equal(record(vm)->tenure.former_end_ms, 0);
}

static void idleness_spares_a_started_booking(void **state)
{
    const uint64_t vm = book(CALENDAR_LONG, 0, HOUR_S);

    (void)state;
    assert_int_equal(apply((struct command){.type = COMMAND_START, .vm = vm}), SLICE_OK);
    assert_int_equal(shorten(vm, 0), SLICE_REPLAYED);
    assert_int_equal(shorten(vm, 60), SLICE_OK);
}

/* A limit at the later boundary would let it run into the earlier booking. */
static void a_held_vm_keeps_an_earlier_boundary(void **state)
{
    (void)state;
    assert_true(book(CALENDAR_LONG, 2 * HOUR_S, 3 * HOUR_S) != 0);
    const uint64_t vm = launch(0, (struct vm_terms){.lease_s = 60});
    assert_int_equal(shorten(vm, 0), SLICE_REPLAYED);
    assert_int_equal(shorten(vm, 5 * HOUR_S), SLICE_REPLAYED);
    assert_int_equal(shorten(vm, 30), SLICE_OK);
    assert_int_equal(end_s(vm), 30);
    assert_int_equal(record(vm)->ends_ms, booking_ms(START_S + 60));
}

static void a_maintenance_passes_holders_but_no_booking(void **state)
{
    const uint64_t held = launch(0, (struct vm_terms){.lease_s = 60});

    (void)state;
    assert_true(book(CALENDAR_ADMIN, 600, 700) == 0);
    assert_true(book(CALENDAR_LONG, 2 * HOUR_S, 3 * HOUR_S) != 0);
    assert_int_equal(slice_lease_boundary_ms(slice, record(held)), STAY_ENDLESS);
    const uint64_t vm = book(CALENDAR_MAINTENANCE, 600, 700);
    assert_true(effects.events[0].maintenance && record(vm)->tenure.maintenance);
    assert_true(book(CALENDAR_MAINTENANCE, 650, 750) == 0);
    assert_int_equal(slice_lease_boundary_ms(slice, record(held)), booking_ms(START_S + 600));
    now_s += 600;
    assert_int_equal(apply((struct command){.type = COMMAND_START, .vm = vm}), SLICE_REPLAYED);
    assert_int_equal(apply((struct command){.type = COMMAND_DESTROY, .vm = held}), SLICE_OK);
    assert_int_equal(apply((struct command){.type = COMMAND_START, .vm = vm}), SLICE_OK);
    assert_true(record(vm)->tenure.maintenance);
}

static enum slice_code restore(uint64_t vm, uint32_t most_s)
{
    return apply((struct command){.type = COMMAND_PROLONG,
                                  .subject = "ana",
                                  .vm = vm,
                                  .ttl_s = 1,
                                  .most_s = most_s,
                                  .end_s = IDLE_FORMER_END_S});
}

static void a_reservation_becomes_endless_again(void **state)
{
    const uint64_t vm = launch(0, (struct vm_terms){0});

    (void)state;
    assert_int_equal(shorten(vm, 0), SLICE_OK);
    const uint64_t booking = book(CALENDAR_LONG, HOUR_S, 2 * HOUR_S);
    assert_int_equal(restore(vm, IDLE_NO_LIMIT_S), SLICE_IN_USE);
    assert_int_equal(apply((struct command){.type = COMMAND_DESTROY, .vm = booking}), SLICE_OK);
    assert_int_equal(restore(vm, HOUR_S), SLICE_NO_ROOM);
    assert_int_equal(restore(vm, IDLE_NO_LIMIT_S), SLICE_OK);
    assert_true(effects.events[0].ends_ms == 0 && !effects.events[0].shortened);
    assert_int_equal(record(vm)->ends_ms, 0);
    assert_int_equal(restore(vm, IDLE_NO_LIMIT_S), SLICE_REPLAYED);
    assert_int_equal(shorten(vm, 0), SLICE_REPLAYED);
    now_s += GRACE_S;
    assert_int_equal(apply((struct command){.type = COMMAND_EXPIRE, .vm = vm}), SLICE_REPLAYED);
    assert_int_equal(shorten(vm, HOUR_S), SLICE_OK);
    assert_int_equal(restore(vm, IDLE_NO_LIMIT_S), SLICE_REPLAYED);
    assert_int_equal(end_s(vm), HOUR_S);
}

static void a_booking_is_cancelled_only_before_its_start(void **state)
{
    const uint64_t started = book(CALENDAR_LONG, 0, HOUR_S);
    const uint64_t later = book(CALENDAR_LONG, HOUR_S, 2 * HOUR_S);

    (void)state;
    assert_int_equal(apply((struct command){.type = COMMAND_START, .vm = started}), SLICE_OK);
    assert_int_equal(shorten(started, 600), SLICE_OK);
    assert_int_equal(record(started)->state, VM_STARTED);
    assert_int_equal(shorten(later, 0), SLICE_REPLAYED);
    assert_int_equal(shorten(later, 2 * HOUR_S), SLICE_REPLAYED);
    assert_int_equal(shorten(later, 600), SLICE_OK);
    assert_int_equal(effects.events[0].type, EVENT_VM_UNBOOKED);
    assert_string_equal(effects.events[0].by, "root");
    assert_string_equal(record(later)->tenure.end_reason, "why");
    assert_int_equal(shorten(later, 600), SLICE_REPLAYED);
}

static void care(struct care_step step)
{
    assert_int_equal(apply((struct command){.type = COMMAND_CARE, .name = "m", .care = step}),
                     SLICE_OK);
}

static enum slice_code act(enum command_type type, uint64_t vm)
{
    return apply((struct command){.type = type, .vm = vm});
}

static void a_maintenance_leaves_a_machine_down(void **state)
{
    const uint64_t booking = book(CALENDAR_LONG, 0, 60);

    (void)state;
    care((struct care_step){.action = CARE_FAIL_CHECK});
    assert_int_equal(act(COMMAND_START, booking), SLICE_REPLAYED);
    assert_int_equal(act(COMMAND_DESTROY, booking), SLICE_OK);
    for (unsigned cleans = 0; cleans < 2; cleans++) {
        const uint64_t vm = book(CALENDAR_MAINTENANCE, 0, HOUR_S);
        assert_int_equal(act(COMMAND_START, vm), SLICE_OK);
        if (cleans == 1) {
            care((struct care_step){.action = CARE_SET_TIME, .seconds = 60});
        }
        assert_int_equal(act(COMMAND_DESTROY, vm), SLICE_OK);
        assert_int_equal(slice_machine_at(slice, 0)->down, cleans == 0);
        assert_int_equal(slice_machine_at(slice, 0)->cleanings, cleans);
        assert_true(launch(0, (struct vm_terms){0}) == 0);
    }
}

static void a_maintenance_postpones_only_a_failed_cleaning(void **state)
{
    (void)state;
    care((struct care_step){.action = CARE_SET_TIME, .seconds = 60});
    assert_int_equal(act(COMMAND_DESTROY, launch(0, (struct vm_terms){0})), SLICE_OK);
    const uint64_t vm = book(CALENDAR_MAINTENANCE, 0, HOUR_S);
    assert_int_equal(act(COMMAND_START, vm), SLICE_REPLAYED);
    care((struct care_step){.action = CARE_LEASE, .lease = 1, .seconds = 10});
    assert_int_equal(act(COMMAND_START, vm), SLICE_REPLAYED);
    care((struct care_step){.action = CARE_FAIL, .lease = 1});
    assert_int_equal(act(COMMAND_START, vm), SLICE_OK);
    assert_null(slice_next_cleaning(slice, 0));
    assert_int_equal(act(COMMAND_DESTROY, vm), SLICE_OK);
    assert_int_equal(slice_care_at(slice, 0)->phase, CARE_WAITING);
    assert_true(launch(0, (struct vm_terms){0}) == 0);
}

static void no_order_of_steps_passes_a_fixed_end(void **state)
{
    enum { SEED = 151, END_S = 8 * HOUR_S };
    const uint64_t vm = launch(END_S, (struct vm_terms){.fixed_end = true});
    unsigned changes[2] = {0};
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, SEED);
    for (; end_s(vm) > now_s - START_S; now_s += (uint32_t)fly_rng_below(&rng, 120)) {
        const int64_t before_s = end_s(vm);
        const bool shortens = fly_rng_below(&rng, 8) != 0;
        const enum slice_code code =
            shortens ? shorten(vm, 0) : prolong(vm, END_S - 3 + (uint32_t)fly_rng_below(&rng, 5));
        changes[shortens] += code == SLICE_OK;
        assert_true(end_s(vm) <= (shortens ? before_s : END_S));
        assert_true(code != SLICE_OK || !shortens || end_s(vm) == now_s - START_S + GRACE_S);
    }
    assert_true(changes[0] > 0 && changes[1] > 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(a_later_round_postpones_nothing),
                                       TEST(an_extension_counts_as_use_for_one_grace),
                                       TEST(a_fixed_end_returns_only_as_far_as_it_was),
                                       TEST(a_snapshot_with_only_a_fixed_end_opens),
                                       TEST(a_booking_takes_the_time_and_an_admin_the_right),
                                       TEST(idleness_spares_a_started_booking),
                                       TEST(a_held_vm_keeps_an_earlier_boundary),
                                       TEST(a_maintenance_passes_holders_but_no_booking),
                                       TEST(a_reservation_becomes_endless_again),
                                       TEST(a_booking_is_cancelled_only_before_its_start),
                                       TEST(a_maintenance_leaves_a_machine_down),
                                       TEST(a_maintenance_postpones_only_a_failed_cleaning),
                                       TEST(no_order_of_steps_passes_a_fixed_end)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

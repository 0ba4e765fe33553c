/* Cleanings where the simulation does not reach: a full table, a changed row, damaged snapshots. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/snapshot.h"
#include "proto/model/devices.h"

enum { RECORDS = 16, DAY_MS = 25 * 3600 * 1000 };

static const struct slice_config config = {.machines_max = 2, .records_max = RECORDS};
static struct slice_effects effects;
static struct slice_state *slice;
static int64_t now_ms;

static struct slice_state *state_create(void)
{
    return slice_state_init(calloc(1, slice_state_size(&config)), &config);
}

static enum slice_code apply(struct command c)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    struct fly_writer w;

    entry_begin(&w, batch, sizeof batch,
                &(struct batch_head){.wall_ms = now_ms, .slice_ms = now_ms, .boot = 1});
    assert_true(entry_put(&w, &c));
    assert_int_equal(slice_apply(slice, batch, entry_end(&w), &effects, NULL), FLY_OK);
    return effects.results[0].code;
}

static enum slice_code step(enum care_action action, uint32_t seconds, uint64_t lease)
{
    return apply((struct command){.type = COMMAND_CARE,
                                  .name = "m",
                                  .care = {.action = action, .seconds = seconds, .lease = lease}});
}

/* 0: refused. */
static uint64_t launch(bool reserved)
{
    static unsigned keys;
    struct command c = {.type = COMMAND_LAUNCH, .subject = "ana", .cores = 1, .memory_bytes = 1};
    char text[16];

    (void)snprintf(text, sizeof text, "%u", keys++);
    assert_true(key_from_text(text, &c.key));
    c.terms.reserved = reserved;
    return apply(c) == SLICE_OK ? effects.events[0].vm : 0;
}

static void destroy(uint64_t vm)
{
    assert_int_equal(apply((struct command){.type = COMMAND_DESTROY, .vm = vm}), SLICE_OK);
}

static struct machine_care care_of(const struct slice_state *s)
{
    struct machine_care care;

    slice_machine_care(s, 0, &care);
    return care;
}

static int set_up(void **state)
{
    (void)state;
    slice = state_create();
    now_ms = INT64_C(1800000000000);
    (void)apply((struct command){.type = COMMAND_FOUND,
                                 .tag = 7,
                                 .incarnation = 1,
                                 .machines_max = 2,
                                 .records_max = RECORDS});
    (void)apply((struct command){.type = COMMAND_LEAD, .term = 1});
    (void)apply((struct command){.type = COMMAND_MACHINE_ADD,
                                 .name = "m",
                                 .region = "FRA",
                                 .cores = 64,
                                 .memory_bytes = 64});
    return step(CARE_SET_TIME, 600, 0) == SLICE_OK ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    free(slice);
    return 0;
}

static void test_only_a_reservation_soils(void **state)
{
    (void)state;
    destroy(launch(false));
    assert_int_equal(care_of(slice).state, CARE_NONE);

    const uint64_t plain = launch(false);
    const uint64_t share = launch(true);
    destroy(share);
    assert_int_equal(slice_use_of(slice, "ana").vms, 1);
    assert_int_equal(step(CARE_LEASE, 10, 1), SLICE_OK);
    assert_int_equal(step(CARE_SUCCEED, 0, 1), SLICE_OK);
    assert_int_equal(care_of(slice).state, CARE_NONE);
    destroy(plain);
    assert_int_equal(effects.events[0].care.state, CARE_CLEANING);
    assert_int_equal(effects.events[0].care.last_vm, share);
    assert_int_equal(effects.events[0].machine_memory_free_bytes, 0);
}

static void test_a_cleaning_outlasts_changes_of_the_row(void **state)
{
    (void)state;
    destroy(launch(true));
    assert_int_equal(step(CARE_SET_TIME, 0, 0), SLICE_OK);
    assert_int_equal(apply((struct command){.type = COMMAND_MACHINE_REMOVE, .name = "m"}),
                     SLICE_IN_USE);
    assert_int_equal(
        apply((struct command){
            .type = COMMAND_MACHINE_RESIZE, .name = "m", .cores = 99, .memory_bytes = 99}),
        SLICE_OK);
    assert_int_equal(launch(false), 0);
    assert_int_equal(slice_next_cleaning(slice, 0)->limit_s, 600);
    assert_int_equal(step(CARE_DECLARE, 0, 0), SLICE_OK);
    destroy(launch(true));
    assert_int_equal(care_of(slice).state, CARE_NONE);
}

static void test_events_carry_the_care(void **state)
{
    uint8_t body[EVENT_BODY_BYTES_MAX];
    struct event read;

    (void)state;
    destroy(launch(true));
    assert_int_equal(step(CARE_LEASE, 10, 1), SLICE_OK);
    assert_int_equal(
        apply((struct command){.type = COMMAND_CARE,
                               .name = "m",
                               .care = {.action = CARE_FAIL, .lease = 1, .output = "L\xc3\xbc"}}),
        SLICE_OK);
    const struct event *e = &effects.events[0];
    assert_int_equal(event_decode(body, event_encode(e, body), 7, 1, &read, NULL), FLY_OK);
    assert_int_equal(read.care_change, CARE_CHANGE_FAILED);
    assert_int_equal(read.care.clean_s, 600);
    assert_int_equal(read.care.state, CARE_CLEANING);
    assert_int_equal(read.care.phase, CARE_PAUSED);
    assert_int_equal(read.care.since_ms, now_ms);
    assert_int_equal(read.care.failures, 1);
    assert_int_equal(read.care.last_vm, e->care.last_vm);
    assert_string_equal(read.care.last_owner, "ana");
    assert_string_equal(read.care.output, e->care.output);
}

static void lose_entries(void)
{
    assert_int_equal(apply((struct command){.type = COMMAND_LOSS,
                                            .incarnation = 1,
                                            .seq = slice_totals(slice)->seq + 1,
                                            .margin = SLICE_LOSS_MARGIN}),
                     SLICE_OK);
}

static void restart_from_snapshot(void)
{
    struct slice_view *view = slice_view_take(slice);
    uint8_t *bytes = malloc(snapshot_size_max(view));
    const size_t size = snapshot_encode(view, bytes, snapshot_size_max(view));

    slice_view_drop(slice, view);
    free(slice);
    slice = state_create();
    assert_int_equal(snapshot_decode(slice, bytes, size, NULL), FLY_OK);
    free(bytes);
}

static void expect_cleaning_opens(void)
{
    restart_from_snapshot();
    assert_int_equal(care_of(slice).state, CARE_CLEANING);
    assert_int_equal(launch(true), 0);
    assert_int_equal(step(CARE_LEASE, 10, 1), SLICE_OK);
    restart_from_snapshot();
    assert_int_equal(step(CARE_SUCCEED, 0, 1), SLICE_OK);
    assert_int_equal(care_of(slice).state, CARE_NONE);
}

static void test_a_loss_soils_every_machine(void **state)
{
    (void)state;
    lose_entries();
    assert_int_equal(care_of(slice).last_vm, 0);
    expect_cleaning_opens();

    assert_int_equal(step(CARE_FAIL_CHECK, 0, 0), SLICE_OK);
    lose_entries();
    expect_cleaning_opens();

    const uint64_t stays = launch(false);
    lose_entries();
    restart_from_snapshot();
    assert_int_equal(launch(true), 0);
    assert_int_equal(step(CARE_LEASE, 10, 1), SLICE_REPLAYED);
    destroy(stays);
    expect_cleaning_opens();

    assert_int_equal(step(CARE_SET_TIME, 0, 0), SLICE_OK);
    lose_entries();
    assert_int_equal(care_of(slice).state, CARE_NONE);
}

static void test_a_loss_replaces_the_cleanings_of_shares(void **state)
{
    const uint64_t plain = launch(false);

    (void)state;
    destroy(launch(true));
    assert_int_equal(step(CARE_LEASE, 10, 2), SLICE_OK);
    assert_int_equal(step(CARE_DECLARE, 0, 0), SLICE_OK);
    destroy(plain);
    lose_entries();
    restart_from_snapshot();
    assert_int_equal(step(CARE_LEASE, 10, 1), SLICE_REPLAYED);
    assert_int_equal(step(CARE_GIVE_UP, 0, 2), SLICE_OK);
    expect_cleaning_opens();
}

static void lose_entries_beside_a_gpu(const char *row)
{
    struct command equip = {.type = COMMAND_MACHINE_EQUIP, .name = "m"};
    struct command share = {
        .type = COMMAND_LAUNCH, .subject = "ana", .cores = 1, .memory_bytes = 1};

    assert_int_equal(devices_parse_row(row, &equip.terms.devices, NULL), FLY_OK);
    assert_int_equal(apply(equip), SLICE_OK);
    assert_true(key_from_text("gpu", &share.key));
    share.terms.reserved = true;
    assert_int_equal(devices_parse("gpu", &share.terms.devices, NULL), FLY_OK);
    assert_int_equal(apply(share), SLICE_OK);
    lose_entries();
}

static void test_a_cleaning_has_the_gpus_that_shares_hold(void **state)
{
    (void)state;
    lose_entries_beside_a_gpu("gpu=[0 1 3]");
    restart_from_snapshot();
    assert_int_equal(slice_care_at(slice, 0)->last.devices.kinds[0].numbers, 0xb);
    restart_from_snapshot();
    assert_int_equal(slice_care_at(slice, 0)->last.devices.kinds[0].numbers, 0xb);
}

/* As 0.20.0 wrote it. */
static void test_a_stored_cleaning_may_lack_those_gpus(void **state)
{
    (void)state;
    lose_entries_beside_a_gpu("gpu=4");
    struct slice_view *view = slice_view_take(slice);
    uint8_t *bytes = malloc(snapshot_size_max(view));
    const size_t size = snapshot_encode(view, bytes, snapshot_size_max(view));
    size_t at = size - 5;
    slice_view_drop(slice, view);

    while (memcmp(bytes + at, "\3gpu\4", 5) != 0) {
        at--;
    }
    uint8_t *numbers = memchr(bytes + at + 5, 0xf, 8);
    assert_non_null(numbers);
    *numbers = 0xe;
    free(slice);
    slice = state_create();
    assert_int_equal(snapshot_decode(slice, bytes, size, NULL), FLY_OK);
    assert_int_equal(slice_care_at(slice, 0)->last.devices.kinds[0].numbers, 0xf);
    free(bytes);
}

static uint64_t overflow_the_table(void)
{
    const uint64_t stays = launch(true);

    for (int i = 0; i <= RECORDS; i++) {
        now_ms += DAY_MS; /* so that the slice forgets the earlier records */
        destroy(launch(true));
    }
    return stays;
}

static void test_a_full_table_closes_the_machine(void **state)
{
    const uint64_t stays = overflow_the_table();

    (void)state;
    assert_int_equal(slice_totals(slice)->share_cleanings, RECORDS);
    assert_int_equal(care_of(slice).state, CARE_CLEANING);
    assert_int_equal(launch(true), 0);
    destroy(stays);
    assert_int_equal(slice_totals(slice)->share_cleanings, 0);
    assert_int_equal(step(CARE_LEASE, 10, 1), SLICE_OK);
    assert_int_equal(step(CARE_SUCCEED, 0, 1), SLICE_OK);
    assert_int_not_equal(launch(true), 0);
}

/* A damaged snapshot is refused, or else has a state that can be told and changed. */
static void test_snapshots(void **state)
{
    (void)state;
    (void)overflow_the_table();
    assert_int_equal(step(CARE_LEASE, 10, 1), SLICE_OK);
    struct slice_state *original = slice;
    struct slice_view *view = slice_view_take(slice);
    uint8_t *bytes = malloc(snapshot_size_max(view));
    const size_t size = snapshot_encode(view, bytes, snapshot_size_max(view));
    slice_view_drop(slice, view);

    for (size_t at = 0; at <= size; at++) {
        slice = state_create();
        assert_int_equal(snapshot_decode(slice, bytes, at, NULL) == FLY_OK, at == size);
        assert_true(at < size || (care_of(slice).phase == CARE_RUNNING && launch(true) == 0));
        free(slice);
    }
    for (size_t at = size / 4; at < size; at++) {
        slice = state_create();
        bytes[at] ^= 1;
        if (snapshot_decode(slice, bytes, size, NULL) == FLY_OK) {
            (void)step(CARE_FAIL, 0, 1);
            (void)step(CARE_DECLARE, 0, 0);
        }
        bytes[at] ^= 1;
        free(slice);
    }
    free(bytes);
    slice = original;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_a_reservation_soils, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_cleaning_outlasts_changes_of_the_row, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_full_table_closes_the_machine, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_events_carry_the_care, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_loss_soils_every_machine, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_loss_replaces_the_cleanings_of_shares, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_cleaning_has_the_gpus_that_shares_hold, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_stored_cleaning_may_lack_those_gpus, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_snapshots, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

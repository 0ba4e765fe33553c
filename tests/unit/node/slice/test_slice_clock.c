/* A slice whose leader's wall clock is wrong, or that was down for long. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/slice/core/leader/owner.h"
#include "node/slice/core/queue/desk.h"
#include "node/slice/core/state/snapshot.h"
#include "node/slice/core/state/timeless_key.h"
#include "proto/base/bytes.h"
#include "proto/model/failover.h"
#include "proto/model/vmid.h"

#define MINUTE INT64_C(60000)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)
#define YEAR (365 * DAY)
#define TODAY INT64_C(1800000000000) /* at 08:00 */

enum { TAG = 7, ROOT_TAG = 8, ENTRIES_MAX = 128, ENTRY_BYTES_MAX = 32768, SLICE_MS_AT = 12 };

enum { MEMORY_MAX = 100000 };

static struct {
    uint8_t bytes[ENTRY_BYTES_MAX];
    size_t size;
} entries[ENTRIES_MAX];
static size_t entry_count;
static struct owner *owner;
static struct owner_now now;
static uint64_t term;
static uint8_t key_count;

static void commit(void)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    size_t size = 0;

    while ((size = owner_next_batch(owner, now, batch, sizeof batch)) > 0) {
        assert_true(entry_count < ENTRIES_MAX && size <= ENTRY_BYTES_MAX);
        memcpy(entries[entry_count].bytes, batch, size);
        entries[entry_count++].size = size;
        assert_int_equal(owner_apply(owner, batch, size, NULL), FLY_OK);
    }
}

/* A new process reads the log and leads, with a wall clock that has moved by `step_ms`. */
static void restart(int64_t step_ms)
{
    const struct owner_config config = {.slice = {.machines_max = 1,
                                                  .records_max = 64,
                                                  .memory_max = MEMORY_MAX,
                                                  .jobs_max = WORK_JOBS_MIN},
                                        .tag = TAG,
                                        .root_tag = ROOT_TAG,
                                        .flights_max = 16,
                                        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                        .events_max = 64,
                                        .events_bytes_max = 16384,
                                        .boot = ++term};

    free(owner);
    owner = owner_init(calloc(1, owner_size(&config)), &config);
    for (size_t i = 0; i < entry_count; i++) {
        assert_int_equal(owner_apply(owner, entries[i].bytes, entries[i].size, NULL), FLY_OK);
    }
    now.wall_ms += step_ms;
    owner_lead(owner, term, 42, now);
    commit();
    assert_true(owner_ready(owner));
}

static void run_for(int64_t ms)
{
    now.boot_ms += ms;
    now.wall_ms += ms;
    owner_stamp_time(owner, now);
    owner_correct_times(owner, now);
    commit();
    owner_tick(owner, now);
    commit();
}

static enum owner_code call(const struct owner_call *c, uint64_t *vm)
{
    struct owner_answer answer;

    owner_call(owner, c, now);
    commit();
    assert_true(owner_next_answer(owner, &answer));
    *vm = answer.vm_id;
    return answer.code;
}

static struct owner_call launch_call(int64_t ttl_ms)
{
    const uint8_t random[FLY_KEY_RANDOM_SIZE] = {++key_count};
    struct owner_call c = {.kind = OWNER_OPEN,
                           .subject = "ada",
                           .region = "SIN",
                           .cores = 1,
                           .memory_bytes = 1000000,
                           .ttl_s = (uint32_t)(ttl_ms / 1000),
                           .commit = true};

    key_mint(&c.key, TAG, (uint32_t)(now.wall_ms / 1000), random);
    return c;
}

static uint64_t launch(int64_t ttl_ms)
{
    const struct owner_call c = launch_call(ttl_ms);
    uint64_t vm = 0;

    assert_int_equal(call(&c, &vm), OWNER_VM);
    return vm;
}

static bool lives(uint64_t vm)
{
    return slice_vm_ends(owner_state(owner), slice_vm_find(owner_state(owner), vm)) != 0;
}

static const struct work *work(void)
{
    return slice_work(owner_state(owner));
}

static uint64_t submit(struct work_command command)
{
    memcpy(command.queue, "night", sizeof "night");
    memcpy(command.who, "ada", sizeof "ada");
    desk_call(owner_desk(owner), &(struct desk_call){.command = command}, now.boot_ms);
    commit();
    return work_totals(work())->numbers;
}

static const struct work_job *job(uint64_t number)
{
    return work_job_at(work(), work_find(work(), number));
}

static int set_up(void **state)
{
    const struct owner_call add = {.kind = OWNER_MACHINE,
                                   .machine_change = OWNER_MACHINE_ADD,
                                   .name = "a",
                                   .region = "SIN",
                                   .cores = 64,
                                   .memory_bytes = UINT64_C(1) << 40};
    uint64_t none = 0;

    (void)state;
    entry_count = 0;
    now = (struct owner_now){.boot_ms = 1000, .wall_ms = TODAY};
    restart(0);
    assert_int_equal(call(&add, &none), OWNER_DONE_OK);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    free(owner);
    owner = NULL;
    return 0;
}

static void wrong_clocks_end_nothing(void **state)
{
    static const int64_t errors[] = {-TODAY, -TODAY, -TODAY - 1, 2 * YEAR, 200 * YEAR};
    const uint64_t vm = launch(HOUR);
    const uint64_t delayed = submit((struct work_command){.type = WORK_PUT, .ms = HOUR});

    (void)state;
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        restart(errors[i]);
        run_for(MINUTE);
        restart(-errors[i]);
        run_for(MINUTE);
    }
    now.wall_ms += 5 * HOUR; /* a jump while it runs is no downtime */
    run_for(0);
    restart(0);
    run_for(MINUTE);
    assert_true(lives(vm));
    assert_int_equal(job(delayed)->place, WORK_DELAYED);
    run_for(HOUR);
    assert_false(lives(vm));
    assert_int_equal(job(delayed)->place, WORK_HIGH);
}

static void short_downtime_and_idle_uptime_count(void **state)
{
    const uint64_t vm = launch(4 * DAY);

    (void)state;
    run_for(3 * DAY);
    restart(DAY);
    run_for(MINUTE);
    assert_false(lives(vm));
}

static void skipped_time_counts_only_for_what_came_before(void **state)
{
    const uint64_t old_vm = launch(5 * DAY);
    const uint64_t long_vm = launch(12 * DAY);
    const uint64_t old_job = submit((struct work_command){.type = WORK_PUT, .ms = 5 * DAY});

    (void)state;
    restart(10 * DAY);
    const uint64_t new_vm = launch(5 * DAY);
    const uint64_t new_job = submit((struct work_command){.type = WORK_PUT, .ms = 5 * DAY});
    run_for(DAY);
    assert_true(lives(old_vm));
    assert_true(owner_skip_time(
        owner, (struct skipped_time){.ms = 10 * DAY, .last_vm = 2, .last_job = old_job}));
    run_for(MINUTE);
    assert_false(lives(old_vm));
    assert_true(lives(long_vm) && lives(new_vm));
    assert_int_equal(job(old_job)->place, WORK_HIGH);
    assert_int_equal(job(new_job)->place, WORK_DELAYED);
    restart(0);
    run_for(DAY);
    assert_false(lives(long_vm));
    assert_true(lives(new_vm));
}

static void a_log_with_a_time_beyond_2106_opens(void **state)
{
    const uint64_t vm = launch(HOUR);

    (void)state;
    restart(0);
    fly_store_u64(entries[entry_count - 1].bytes + SLICE_MS_AT, (uint64_t)(3 * TODAY));
    restart(0);
    run_for(MINUTE);
    assert_true(lives(vm));
    run_for(HOUR);
    assert_false(lives(vm));
}

static void expect_readable_snapshot(void)
{
    const struct slice_config config = {
        .machines_max = 1, .records_max = 64, .memory_max = MEMORY_MAX, .jobs_max = WORK_JOBS_MIN};
    struct slice_state *original = (struct slice_state *)(uintptr_t)owner_state(owner);
    struct slice_view *view = slice_view_take(original);
    const size_t max = snapshot_size_max(view);
    uint8_t *bytes = malloc(max);
    void *memory = calloc(1, slice_state_size(&config));
    struct slice_state *copy = slice_state_init(memory, &config);

    assert_int_equal(snapshot_decode(copy, bytes, snapshot_encode(view, bytes, max), NULL), FLY_OK);
    assert_int_equal(slice_totals(copy)->slice_ms, slice_totals(original)->slice_ms);
    slice_view_drop(original, view);
    free(memory);
    free(bytes);
}

/* A leader has added the error of its clock to slice time. */
static void damage_log(int64_t slice_ms)
{
    restart(0);
    fly_store_u64(entries[entry_count - 1].bytes + SLICE_MS_AT, (uint64_t)slice_ms);
    restart(0);
}

static void expect_deadlines_to_work(void)
{
    const uint64_t vm = launch(HOUR);
    const uint64_t delayed = submit((struct work_command){.type = WORK_PUT, .ms = HOUR});

    restart(30 * MINUTE);
    run_for(29 * MINUTE);
    assert_true(lives(vm));
    assert_int_equal(job(delayed)->place, WORK_DELAYED);
    expect_readable_snapshot();
    run_for(2 * MINUTE);
    assert_false(lives(vm));
    assert_int_equal(job(delayed)->place, WORK_HIGH);
    run_for(SLICE_KEY_LIFE_MS + MINUTE);
    restart(0);
    assert_int_equal(slice_totals(owner_state(owner))->records, 0);
}

static void a_damaged_log_works_for_thirty_years(void **state)
{
    (void)state;
    damage_log(2 * TODAY);
    damage_log(3 * TODAY);
    run_for(30 * YEAR);
    expect_deadlines_to_work();
}

static void a_log_that_was_damaged_up_to_2106_works(void **state)
{
    (void)state;
    damage_log(SLICE_TIME_MAX);
    expect_deadlines_to_work();
}

static void brief_records_expire_in_order_when_their_seconds_wrap(void **state)
{
    const int64_t wrap_ms = (INT64_C(1) << 32) * 1000;
    uint64_t none = 0;

    (void)state;
    damage_log(SLICE_TIME_MAX);
    owner_bound_memory(owner, MEMORY_MAX, 1);
    commit();
    run_for(wrap_ms - SLICE_TIME_MAX - SLICE_KEY_LIFE_MS - MINUTE);
    for (int i = 0; i < 4; i++) { /* the second key expires at the wrap */
        struct owner_call cancel = launch_call(0);
        cancel.kind = OWNER_CANCEL;
        assert_int_equal(call(&cancel, &none), OWNER_CANCELLED);
        run_for(MINUTE);
    }
    restart(0);
    assert_int_equal(slice_totals(owner_state(owner))->finished, 3);
    expect_readable_snapshot();
    restart(SLICE_KEY_LIFE_MS - 3 * MINUTE);
    assert_int_equal(slice_totals(owner_state(owner))->finished, 1);
    restart(MINUTE);
    assert_int_equal(slice_totals(owner_state(owner))->finished, 0);
}

static void forget_a_key_while_ahead(int64_t ahead_ms)
{
    now.wall_ms += ahead_ms;
    (void)launch(MINUTE);
    run_for(2 * MINUTE);
    run_for(SLICE_KEY_LIFE_MS + MINUTE);
    (void)launch(0);
    now.wall_ms -= ahead_ms;
}

static void keys_work_again_after_the_clock_was_ahead(void **state)
{
    uint64_t vm = 0;

    (void)state;
    forget_a_key_while_ahead(2 * YEAR);
    const struct owner_call c = launch_call(0);
    assert_int_equal(call(&c, &vm), OWNER_KEY_EXPIRED);
    run_for(0);
    assert_int_equal(call(&c, &vm), OWNER_VM);
}

static void after_a_small_step_back_only_a_replica_has_a_key_without_a_time(void **state)
{
    uint64_t vm = 0;

    (void)state;
    forget_a_key_while_ahead(5 * HOUR);
    run_for(0);
    struct owner_call c = launch_call(0);
    assert_int_equal(call(&c, &vm), OWNER_KEY_EXPIRED);
    assert_true(key_from_text("any", &c.key));
    assert_int_equal(call(&c, &vm), OWNER_KEY_INVALID);
    c.succeeds = true;
    assert_int_equal(call(&c, &vm), OWNER_VM);
}

static struct owner_call successor_call(enum owner_call_kind kind, uint64_t lost_vm,
                                        uint32_t mint_s)
{
    struct owner_call c = launch_call(0);

    c.kind = kind;
    c.succeeds = true;
    failover_key(lost_vm, mint_s, &c.key);
    return c;
}

static void a_successor_starts_once_whatever_the_clock_said(void **state)
{
    const uint64_t lost = launch(0);
    uint64_t vm = 0;
    uint64_t again = 0;

    (void)state;
    forget_a_key_while_ahead(5 * HOUR);
    run_for(0);
    struct owner_call c = successor_call(OWNER_OPEN, lost, (uint32_t)(now.wall_ms / 1000));
    assert_int_equal(call(&c, &vm), OWNER_KEY_EXPIRED);
    c = successor_call(OWNER_OPEN, lost, timeless_next_s(key_mint_s(&c.key)));
    c.succeeds = false;
    assert_int_equal(call(&c, &vm), OWNER_KEY_INVALID);
    c.succeeds = true;
    assert_int_equal(call(&c, &vm), OWNER_VM);
    restart(-TODAY);
    assert_int_equal(call(&c, &again), OWNER_VM);
    assert_int_equal(again, vm);
    c = successor_call(OWNER_EARMARK, vmid_make(ROOT_TAG, 1), timeless_next_s(0));
    assert_int_equal(call(&c, &vm), OWNER_EARMARKED);
}

static void a_forgotten_timeless_key_blocks_no_other(void **state)
{
    const uint64_t lost = launch(0);
    struct owner_call c = successor_call(OWNER_CANCEL, lost, timeless_next_s(0));
    uint64_t vm = 0;

    (void)state;
    assert_int_equal(call(&c, &vm), OWNER_CANCELLED);
    c = successor_call(OWNER_OPEN, lost, timeless_next_s(key_mint_s(&c.key)));
    assert_int_equal(call(&c, &vm), OWNER_VM);
    restart(SLICE_KEY_LIFE_MS + MINUTE);
    assert_int_equal(slice_totals(owner_state(owner))->records, 2);
    (void)launch(0);
}

static void a_plan_resumes_and_repeats_no_job(void **state)
{
    const uint64_t plan = submit(
        (struct work_command){.type = WORK_PLAN, .plan = "tick", .times = "0 9 * * *", .key = {1}});

    (void)state;
    run_for(HOUR + MINUTE);
    assert_int_equal(job(plan)->put_ms, TODAY + DAY + HOUR);
    now.wall_ms -= 20 * HOUR;
    run_for(2 * MINUTE);
    assert_int_equal(job(plan)->put_ms, TODAY + DAY + HOUR);
    now.wall_ms = 0; /* a boot without a battery */
    run_for(2 * MINUTE);
    assert_int_equal(job(plan)->put_ms, TODAY + DAY + HOUR);
    now.wall_ms = TODAY + YEAR;
    run_for(2 * MINUTE);
    assert_int_equal(job(plan)->put_ms, TODAY + YEAR + HOUR);
    now.wall_ms = TODAY + 2 * HOUR;
    run_for(0);
    assert_int_equal(job(plan)->put_ms, TODAY + DAY + HOUR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(wrong_clocks_end_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(short_downtime_and_idle_uptime_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(skipped_time_counts_only_for_what_came_before, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_log_with_a_time_beyond_2106_opens, set_up, tear_down),
        cmocka_unit_test_setup_teardown(keys_work_again_after_the_clock_was_ahead, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            after_a_small_step_back_only_a_replica_has_a_key_without_a_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_damaged_log_works_for_thirty_years, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_log_that_was_damaged_up_to_2106_works, set_up, tear_down),
        cmocka_unit_test_setup_teardown(brief_records_expire_in_order_when_their_seconds_wrap,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_successor_starts_once_whatever_the_clock_said, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_forgotten_timeless_key_blocks_no_other, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_plan_resumes_and_repeats_no_job, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

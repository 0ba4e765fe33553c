/* Sharing in a slice: the cases that the simulation of launches does not play. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/slice/core/leader/owner.h"
#include "node/slice/core/state/snapshot.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"

enum { TAG = 7, HOUR_S = 3600 };

static struct owner_now now;
static struct owner *owner;
static uint64_t term;
static unsigned snapshot_version; /* of the last takeover */

static void commit(void)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];

    for (size_t size; (size = owner_next_batch(owner, now, batch, sizeof batch)) > 0;) {
        assert_int_equal(owner_apply(owner, batch, size, NULL), FLY_OK);
    }
}

static void pass(int64_t seconds)
{
    now.boot_ms += seconds * 1000;
    now.wall_ms += seconds * 1000;
    owner_tick(owner, now);
    commit();
}

/* Another leader continues from a snapshot. */
static void take_over(void)
{
    const struct owner_config config = {.slice = {.machines_max = 4, .records_max = 64},
                                        .tag = TAG,
                                        .root_tag = TAG,
                                        .flights_max = 16,
                                        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                        .events_max = 64,
                                        .events_bytes_max = 16384,
                                        .boot = ++term};
    struct owner *next = owner_init(calloc(1, owner_size(&config)), &config);

    if (owner != NULL) {
        const struct slice_view *view = slice_view_take(owner_state(owner));
        uint8_t *bytes = malloc(snapshot_size_max(view));
        const size_t size = snapshot_encode(view, bytes, snapshot_size_max(view));
        assert_int_equal(snapshot_decode(owner_state(next), bytes, size, NULL), FLY_OK);
        assert_int_equal(slice_memory_used(owner_state(next)),
                         slice_memory_used(owner_state(owner)));
        snapshot_version = bytes[4];
        free(bytes);
        free(owner);
    }
    owner = next;
    owner_set_own_machine(owner, "");
    owner_lead(owner, term, 42, now);
    commit();
}

static struct owner_answer ask(struct owner_call call)
{
    struct owner_answer answer;

    owner_call(owner, &call, now);
    commit();
    assert_true(owner_next_answer(owner, &answer));
    return answer;
}

static struct owner_call machine_call(enum owner_machine_change what, const char *devices)
{
    struct owner_call call = {.kind = OWNER_MACHINE,
                              .machine_change = what,
                              .name = "rig",
                              .region = "SIN",
                              .cores = 8,
                              .memory_bytes = UINT64_C(1) << 40};

    assert_int_equal(devices_parse(devices, &call.terms.devices, NULL), FLY_OK);
    return call;
}

static struct owner_call launch_of(const char *key, const char *devices)
{
    struct owner_call call = {.kind = OWNER_OPEN,
                              .subject = "ada",
                              .region = "SIN",
                              .cores = 1,
                              .memory_bytes = 1000000,
                              .commit = true};

    assert_true(key_from_text(key, &call.key));
    assert_int_equal(devices_parse(devices, &call.terms.devices, NULL), FLY_OK);
    return call;
}

static struct owner_answer extend(uint64_t vm, uint32_t ttl_s, uint32_t max_ttl_s)
{
    return ask((struct owner_call){
        .kind = OWNER_EXTEND, .subject = "ada", .vm = vm, .ttl_s = ttl_s, .max_ttl_s = max_ttl_s});
}

static struct event last_event(void)
{
    struct event event;

    assert_true(owner_event(owner, slice_totals(owner_state(owner))->seq, &event));
    return event;
}

static struct vm stored(uint64_t id)
{
    struct vm vm;

    assert_true(owner_vm_at(owner, slice_vm_find(owner_state(owner), id), &vm));
    return vm;
}

static int setup(void **state)
{
    (void)state;
    now = (struct owner_now){.boot_ms = 1000, .wall_ms = INT64_C(1800000000000)};
    take_over();
    assert_int_equal(ask(machine_call(OWNER_MACHINE_ADD, "")).code, OWNER_DONE_OK);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    free(owner);
    owner = NULL;
    return 0;
}

static void test_older_members(void **state)
{
    struct owner_call reserves = launch_of("reserves", "");
    struct owner_call cordon = machine_call(OWNER_MACHINE_CORDON, "");
    const uint64_t plain = ask(launch_of("plain", "")).vm.id;

    (void)state;
    reserves.terms.reserved = true;
    cordon.note = "new fans";
    assert_int_equal(ask(reserves).status, FLY_UNAVAILABLE);
    assert_int_equal(extend(plain, 60, 0).status, FLY_UNAVAILABLE);
    assert_int_equal(ask(cordon).code, OWNER_DONE_OK);
    assert_int_equal(ask(machine_call(OWNER_MACHINE_UNCORDON, "")).code, OWNER_DONE_OK);
    take_over();
    assert_false(owner_stores_sharing(owner));

    owner_allow_formats(owner);
    assert_int_equal(ask(launch_of("another", "")).code, OWNER_VM);
    take_over();
    assert_false(owner_stores_sharing(owner));
    owner_allow_formats(owner);
    assert_true(ask(reserves).vm.reserved);
    take_over();
    assert_int_equal(extend(plain, 60, 0).code, OWNER_VM); /* the log has the format already */
}

static void test_a_cordon_names_its_author(void **state)
{
    struct owner_call cordon = machine_call(OWNER_MACHINE_CORDON, "");

    (void)state;
    owner_allow_formats(owner);
    (void)fly_copy_string(cordon.subject, sizeof cordon.subject, "root");
    cordon.note = "two\nlines";
    assert_int_equal(ask(cordon).status, FLY_INVALID_ARGUMENT);
    cordon.note = "L\u00fcfter";
    assert_int_equal(ask(cordon).code, OWNER_DONE_OK);
    const struct event event = last_event();
    assert_int_equal(event.type, EVENT_MACHINE_CORDONED);
    assert_string_equal(event.by, "root");
    assert_string_equal(event.note, cordon.note);
}

static void test_the_quota_counts_from_the_launch(void **state)
{
    struct owner_call launch = launch_of("first", "");

    (void)state;
    owner_allow_formats(owner);
    launch.ttl_s = 2 * HOUR_S;
    const uint64_t vm = ask(launch).vm.id;
    pass(HOUR_S);
    const struct owner_answer refused = extend(vm, 3 * HOUR_S, 3 * HOUR_S);
    assert_int_equal(refused.status, FLY_OUT_OF_RANGE);
    assert_int_equal(refused.left_ms, 2 * HOUR_S * 1000);
    assert_int_equal(extend(vm, 2 * HOUR_S, 3 * HOUR_S).code, OWNER_VM);
    assert_int_equal(extend(vm, HOUR_S, 60).code, OWNER_VM); /* it may always end sooner */
}

static void test_a_heartbeat_of_extensions_makes_few_events(void **state)
{
    (void)state;
    owner_allow_formats(owner);
    const uint64_t vm = ask(launch_of("first", "")).vm.id;
    const uint64_t before = last_event().seq;
    for (int beat = 0; beat < 30; beat++) {
        assert_int_equal(extend(vm, 30, 0).vm.ends_ms, now.wall_ms + 30000);
        pass(10);
    }
    assert_int_equal(last_event().seq - before, 5);
    pass(21);
    assert_int_equal(extend(vm, 30, 0).vm.state, VM_DESTROYED);
}

static void test_downtime_spares_leases_and_later_extensions(void **state)
{
    struct owner_call launch = launch_of("plain", "");

    (void)state;
    owner_allow_formats(owner);
    launch.ttl_s = HOUR_S;
    const uint64_t plain = ask(launch).vm.id;
    assert_true(key_from_text("extended", &launch.key));
    const uint64_t extended = ask(launch).vm.id;
    launch = launch_of("held", "");
    launch.terms.lease_s = 60;
    const struct vm held = ask(launch).vm;
    (void)extend(extended, HOUR_S, 0);
    assert_true(owner_skip_time(
        owner, (struct skipped_time){.ms = INT64_C(2000) * HOUR_S, .last_vm = held.number}));
    commit();
    pass(2);
    assert_int_equal(stored(plain).state, VM_DESTROYED);
    assert_int_equal(stored(extended).state, VM_STARTED);
    assert_int_equal(stored(held.id).state, VM_STARTED);
}

/* These need more than one string of a record. */
static void test_the_most_devices_survive_a_takeover(void **state)
{
    static const char all[] = "aaaaaaaaaaaaaaa=14 bbbbbbbbbbbbbbb=10 ccccccccccccccc=10 "
                              "ddddddddddddddd=10 eeeeeeeeeeeeeee=10 fffffffffffffff=10";
    char granted[DEVICE_NUMBERS_SIZE];
    char kept[DEVICE_NUMBERS_SIZE];

    (void)state;
    owner_allow_formats(owner);
    assert_int_equal(ask(machine_call(OWNER_MACHINE_EQUIP, all)).code, OWNER_DONE_OK);
    struct vm vm = ask(launch_of("all", all)).vm;
    assert_non_null(strstr(devices_format_numbers(&vm.devices, granted), "f=0,1,2,3,4,5,6,7,8,9"));
    take_over();
    vm = stored(vm.id);
    assert_string_equal(devices_format_numbers(&vm.devices, kept), granted);
    assert_true(ask(launch_of("one", "fffffffffffffff")).room.devices_taken);
    assert_int_equal(ask(machine_call(OWNER_MACHINE_EQUIP, "")).code, OWNER_REFUSED);
    assert_int_equal(ask((struct owner_call){.kind = OWNER_DESTROY, .vm = vm.id}).code, OWNER_VM);
    assert_int_equal(ask(launch_of("one", "fffffffffffffff")).code, OWNER_VM);
}

static struct owner_call prolong_call(uint64_t vm, uint32_t ttl_s, uint64_t addition)
{
    return (struct owner_call){.kind = OWNER_EXTEND,
                               .subject = "ada",
                               .vm = vm,
                               .ttl_s = ttl_s,
                               .keeps_later = true,
                               .addition = addition};
}

static uint64_t launch_for(const char *key, uint32_t ttl_s, uint32_t lease_s)
{
    struct owner_call launch = launch_of(key, "");

    owner_allow_formats(owner);
    launch.ttl_s = ttl_s;
    launch.terms.lease_s = lease_s;
    return ask(launch).vm.id;
}

static void test_a_prolongation_never_shortens(void **state)
{
    static const struct {
        const char *what;
        uint32_t launched_s;
        uint32_t lease_s;
        uint32_t asked_s;
        uint64_t addition;
        int64_t left_s; /* 0: it has no end */
    } rows[] = {
        {"a later end stays", 26 * HOUR_S, 0, HOUR_S, 0, 26 * HOUR_S},
        {"an earlier end moves", HOUR_S, 0, 4 * HOUR_S, 0, 4 * HOUR_S},
        {"no end stays", 0, 0, HOUR_S, 0, 0},
        {"an addition", 26 * HOUR_S, 0, HOUR_S, 7, 27 * HOUR_S},
        {"an addition to no end", 0, 0, HOUR_S, 7, 0},
        {"a later limit stays", 2 * HOUR_S, 60, HOUR_S, 0, 2 * HOUR_S},
        {"an addition to a limit", 2 * HOUR_S, 60, HOUR_S, 7, 3 * HOUR_S},
        {"no limit stays", 0, 60, HOUR_S, 0, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const uint64_t vm = launch_for(rows[i].what, rows[i].launched_s, rows[i].lease_s);
        const uint64_t seq = last_event().seq;
        const struct owner_answer a = ask(prolong_call(vm, rows[i].asked_s, rows[i].addition));
        const bool stays = rows[i].left_s == rows[i].launched_s;
        if ((a.vm.held ? a.vm.limit_ms : a.vm.ends_ms) !=
                (rows[i].left_s != 0 ? now.wall_ms + rows[i].left_s * 1000 : 0) ||
            a.replayed != stays || last_event().seq != seq + !stays) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_an_addition_counts_once(void **state)
{
    const uint64_t vm = launch_for("first", HOUR_S, 0);
    const int64_t end_ms = now.wall_ms + (1 + SLICE_ADDITIONS_MAX) * HOUR_S * INT64_C(1000);

    (void)state;
    for (uint64_t addition = 1; addition <= SLICE_ADDITIONS_MAX; addition++) {
        assert_false(ask(prolong_call(vm, HOUR_S, addition)).replayed);
    }
    take_over();
    for (uint64_t addition = 1; addition <= SLICE_ADDITIONS_MAX; addition++) {
        assert_true(ask(prolong_call(vm, HOUR_S, addition)).replayed);
    }
    assert_int_equal(stored(vm).ends_ms, end_ms);
    assert_false(ask(prolong_call(vm, HOUR_S, 100)).replayed);
    pass((1 + SLICE_ADDITIONS_MAX) * HOUR_S + 1);
    assert_int_equal(stored(vm).state, VM_STARTED);
    pass(HOUR_S);
    assert_int_equal(stored(vm).state, VM_DESTROYED);
}

static void test_additions_in_one_entry_keep_the_quota(void **state)
{
    const uint64_t vm = launch_for("first", HOUR_S, 0);
    const uint64_t additions[] = {1, 1, 2};
    struct owner_answer answers[FLY_ARRAY_COUNT(additions)];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(additions); i++) {
        struct owner_call call = prolong_call(vm, 2 * HOUR_S, additions[i]);
        call.max_ttl_s = 4 * HOUR_S;
        owner_call(owner, &call, now);
    }
    commit();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(additions); i++) {
        assert_true(owner_next_answer(owner, &answers[i]));
    }
    assert_false(answers[0].replayed);
    assert_true(answers[1].code == OWNER_VM && answers[1].replayed);
    assert_int_equal(answers[2].status, FLY_OUT_OF_RANGE);
    assert_int_equal(answers[2].left_ms, HOUR_S * 1000);
    assert_int_equal(stored(vm).ends_ms, now.wall_ms + 3 * HOUR_S * 1000);
    assert_int_equal(ask(prolong_call(vm, 366 * 24 * HOUR_S, 3)).status, FLY_OUT_OF_RANGE);
}

static void test_shortening_after_an_addition_has_an_event(void **state)
{
    const uint64_t vm = launch_for("first", HOUR_S, 0);

    (void)state;
    (void)extend(vm, HOUR_S, 0);
    (void)ask(prolong_call(vm, HOUR_S, 1));
    (void)extend(vm, HOUR_S, 0);
    assert_int_equal(last_event().ends_ms, now.wall_ms + HOUR_S * 1000);
}

static void expect_cause(uint64_t vm, enum event_type type, const char *reason)
{
    const struct event event = last_event();

    assert_int_equal(event.type, type);
    assert_string_equal(event.by, "root");
    assert_string_equal(event.note, reason);
    take_over();
    const struct vm kept = stored(vm);
    assert_string_equal(kept.revoked_by, "root");
    assert_string_equal(kept.end_reason, reason);
}

static void test_the_last_event_has_the_first_reason(void **state)
{
    char longest[FLY_NOTE_SIZE] = "";
    const uint64_t plain = launch_for("plain", 0, 0);
    const uint64_t held = launch_for("held", 0, 60);
    struct owner_call destroy = {.kind = OWNER_DESTROY, .subject = "root", .note = ""};

    (void)state;
    destroy.vm = launch_for("unexplained", 0, 0);
    assert_int_equal(ask(destroy).vm.state, VM_DESTROYED);
    take_over();
    assert_int_equal(snapshot_version, 10); /* which the previous release reads */

    for (size_t i = 0; i < sizeof longest - 1; i++) {
        longest[i] = (char)('a' + i % 26);
    }
    destroy.vm = plain;
    destroy.note = longest;
    assert_int_equal(ask(destroy).vm.state, VM_DESTROYED);
    expect_cause(plain, EVENT_VM_DESTROYED, longest);
    assert_int_equal(snapshot_version, 11);

    destroy.vm = held;
    destroy.note = "L\u00fcfter";
    assert_int_equal(ask(destroy).vm.state, VM_STARTED);
    expect_cause(held, EVENT_VM_CHANGED, "L\u00fcfter");
    destroy.note = "another";
    assert_true(ask(destroy).replayed);
    pass(61);
    expect_cause(held, EVENT_VM_DESTROYED, "L\u00fcfter");
}

static uint64_t hold(const char *key)
{
    struct owner_call launch = launch_of(key, "");

    launch.terms.lease_s = 60;
    return ask(launch).vm_id;
}

/* Returns the number of answers after `ms`. */
static unsigned answers_after(int64_t ms)
{
    struct owner_answer answer;
    unsigned count = 0;

    now.boot_ms += ms;
    now.wall_ms += ms;
    pass(0);
    for (; owner_next_answer(owner, &answer); count++) {
        assert_int_equal(answer.code, OWNER_VM);
        assert_true(answer.logged);
    }
    return count;
}

static unsigned renew(uint64_t vm)
{
    owner_call(
        owner,
        &(struct owner_call){.kind = OWNER_RENEW, .subject = "ada", .vm = vm, .terms.lease_s = 60},
        now);
    return answers_after(0);
}

static void test_routine_renewals_share_an_entry(void **state)
{
    (void)state;
    owner_allow_formats(owner);
    const uint64_t vms[] = {hold("a"), hold("b"), hold("c")};
    pass(10);
    const uint64_t batches = owner_counters(owner)->batches;

    assert_int_equal(renew(vms[0]), 1); /* the log was idle */
    assert_int_equal(renew(vms[1]) + answers_after(100) + renew(vms[2]), 0);
    assert_int_equal(owner_deadline(owner), now.boot_ms + OWNER_GATHER_MS - 100);
    assert_int_equal(answers_after(OWNER_GATHER_MS - 101), 0);
    assert_int_equal(answers_after(1), 2);
    assert_int_equal(owner_counters(owner)->batches, batches + 2);
    take_over();
    assert_int_equal(stored(vms[2]).ends_ms, now.wall_ms + 60000);
}

static void test_other_calls_wait_for_no_renewal(void **state)
{
    (void)state;
    owner_allow_formats(owner);
    const uint64_t late = hold("late");
    pass(21);
    const uint64_t vms[] = {hold("a"), hold("b"), hold("c")};
    pass(10);
    const uint64_t fresh = hold("fresh");
    const struct owner_call launch = launch_of("plain", "");

    assert_int_equal(renew(vms[0]) + answers_after(200), 0);
    assert_int_equal(renew(fresh), 2); /* the one before its command starts */
    assert_int_equal(renew(vms[1]), 0);
    assert_int_equal(renew(late), 2); /* over half of its lease is gone */
    assert_int_equal(renew(vms[2]), 0);
    owner_call(owner, &launch, now);
    assert_int_equal(answers_after(0), 2);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_older_members),
        TEST(test_a_cordon_names_its_author),
        TEST(test_the_quota_counts_from_the_launch),
        TEST(test_a_heartbeat_of_extensions_makes_few_events),
        TEST(test_downtime_spares_leases_and_later_extensions),
        TEST(test_the_most_devices_survive_a_takeover),
        TEST(test_a_prolongation_never_shortens),
        TEST(test_an_addition_counts_once),
        TEST(test_additions_in_one_entry_keep_the_quota),
        TEST(test_shortening_after_an_addition_has_an_event),
        TEST(test_the_last_event_has_the_first_reason),
        TEST(test_routine_renewals_share_an_entry),
        TEST(test_other_calls_wait_for_no_renewal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Random calendars on a real owner: the list of bookable machines agrees with booking, and each
 * time that the rule advises is granted. The log's own checks have the last word in both.
 */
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
#include "proto/base/rng.h"
#include "proto/model/placing.h"

enum { SEEDS = 40, ROUNDS = 120, MACHINES = 6, TAG = 7, WALL_S = 1800000000, HOUR_S = 3600 };

#define GB UINT64_C(1000000000)

static struct owner *owner;
static struct fly_rng rng;
static struct owner_now now;
static unsigned keys;
static unsigned advised, listed, unlisted;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)fly_rng_below(&rng, bound);
}

static void settle(void)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];

    for (size_t size; (size = owner_next_batch(owner, now, batch, sizeof batch)) > 0;) {
        assert_int_equal(owner_apply(owner, batch, size, NULL), FLY_OK);
    }
}

/* Returns the id of its VM, or 0. */
static uint64_t perform(struct owner_call call)
{
    struct owner_answer answer;
    char key[16];

    (void)snprintf(key, sizeof key, "%u", keys++);
    assert_true(key_from_text(key, &call.key));
    owner_call(owner, &call, now);
    settle();
    assert_true(owner_next_answer(owner, &answer));
    assert_true(answer.code == OWNER_VM || answer.code == OWNER_DONE_OK ||
                answer.code == OWNER_ELSEWHERE);
    return answer.code == OWNER_VM ? answer.vm_id : 0;
}

static struct owner_call request(uint32_t machine, int64_t starts_ms, int64_t until_ms)
{
    struct owner_call call = {.kind = OWNER_OPEN,
                              .commit = true,
                              .subject = "ana",
                              .region = "SIN",
                              .ttl_s = until_ms != 0,
                              .terms = {.whole = true,
                                        .reserved = true,
                                        .starts_s = (uint32_t)(starts_ms / 1000),
                                        .until_s = (uint32_t)(until_ms / 1000)}};

    (void)snprintf(call.machine, sizeof call.machine, "m%u", machine);
    return call;
}

/* A cleaning would follow a reservation, so only a booking can be undone without a trace. */
static bool is_granted(uint32_t machine, int64_t starts_ms, int64_t until_ms)
{
    const uint64_t vm = perform(request(machine, starts_ms, until_ms));

    if (vm != 0) {
        (void)perform((struct owner_call){.kind = OWNER_DESTROY, .vm = vm});
    }
    return vm != 0;
}

/* Often on a grid, so that periods touch each other exactly. */
static int64_t some_time_ms(uint32_t most_s)
{
    const uint32_t seconds = 1 + below(most_s);

    return booking_ms(below(2) == 0 ? seconds : seconds / 600 * 600 + 600);
}

static void *begin(uint64_t seed)
{
    const struct owner_config config = {.slice = {.machines_max = MACHINES, .records_max = 8192},
                                        .tag = TAG,
                                        .root_tag = TAG,
                                        .flights_max = 64,
                                        .events_max = 1024,
                                        .events_bytes_max = 1 << 20,
                                        .boot = 1};
    void *memory = calloc(1, owner_size(&config));

    assert_non_null(memory);
    fly_rng_seed(&rng, seed);
    now = (struct owner_now){.boot_ms = 1, .wall_ms = booking_ms(WALL_S) + below(1000)};
    owner = owner_init(memory, &config);
    owner_set_own_machine(owner, "");
    owner_allow_formats(owner);
    owner_lead(owner, 1, 1, now);
    settle();
    for (uint32_t i = 0; i < MACHINES; i++) {
        const struct care_step clean = {CARE_SET_TIME, .seconds = i % 3 == 1 ? 600 : 95};
        struct owner_call call = {.kind = OWNER_MACHINE,
                                  .machine_change = OWNER_MACHINE_ADD,
                                  .region = "SIN",
                                  .cores = 4,
                                  .memory_bytes = 8 * GB,
                                  .care = i % 3 != 0 ? &clean : NULL};
        (void)snprintf(call.name, sizeof call.name, "m%u", i);
        (void)perform(call);
        assert_int_equal(slice_machine_at(owner_state(owner), i)->clean_s != 0, i % 3 != 0);
        call = request(i, 0, 0);
        call.ttl_s = below(4) != 0 ? 1 + below(4 * HOUR_S) : 0;
        call.terms.lease_s = below(3) == 0 ? 60 : 0;
        if (below(3) != 0) {
            assert_int_not_equal(perform(call), 0);
        }
    }
    return memory;
}

/* Judges as an edge does, from the VMs that the owner lists. */
static void check_advice(uint32_t slot, const struct placing_spec *spec, bool is_free)
{
    const struct slice_state *s = owner_state(owner);
    struct placing_booking bookings[BOOKINGS_MAX];
    struct placing_holder holder;
    struct placing_schedule schedule = {&holder, 0, bookings, slice_machine_at(s, slot)->bookings};
    const struct placing_machine m = {.clean_s = slice_machine_at(s, slot)->clean_s,
                                      .schedule = &schedule};
    struct vm vm;

    for (uint32_t i = 0; i < slice_record_slots(s); i++) {
        if (slice_vm_machine(s, i) == slot && owner_vm_at(owner, i, &vm) && vm.state != VM_BOOKED) {
            holder = (struct placing_holder){
                holder_end_ms(vm.held, vm.ends_ms, vm.limit_ms, now.wall_ms),
                .open = vm.held && vm.limit_ms == 0, .whole = true};
            schedule.holder_count = 1;
        }
    }
    for (uint32_t i = 0; i < schedule.booking_count; i++) {
        const struct booking *b = slice_booking_at(s, slot, i);
        bookings[i] = (struct placing_booking){b->starts_s, b->until_s, b->missed};
    }
    struct placing_verdict v = placing_judge(&m, spec);

    assert_int_equal(v.lacks == 0, is_free);
    if (is_free) {
        return;
    }
    if (v.until_ms != 0) { /* it is the latest end */
        assert_false(is_granted(slot, spec->starts_ms, v.until_ms + 1000));
    }
    placing_round(&v, spec);
    if (v.until_ms != 0) {
        assert_true(is_granted(slot, spec->starts_ms, v.until_ms));
    }
    if (v.from_ms == 0) {
        assert_false(
            is_granted(slot, booking_ms(WALL_S + 500 * HOUR_S), booking_ms(WALL_S + 501 * HOUR_S)));
        return;
    }
    advised++;
    assert_true(v.from_ms > spec->starts_ms);
    assert_true(is_granted(slot, v.from_ms, placing_bookable_until(&m, spec, &v)));
    if (v.from_until_ms != STAY_ENDLESS) {
        assert_true(is_granted(slot, v.from_ms, v.from_until_ms));
    }
}

static void note_bookable(void *user, const struct slice_machine *m,
                          const struct placing_verdict *v)
{
    ((int64_t *)user)[slice_machine_find(owner_state(owner), m->name)] = v->until_ms;
}

static void play_round(void)
{
    const int64_t starts_ms = booking_ms(WALL_S) + some_time_ms(24 * HOUR_S);
    const struct placing_spec spec = {.whole = true,
                                      .now_ms = now.wall_ms,
                                      .starts_ms = starts_ms,
                                      .until_ms = starts_ms + some_time_ms(2 * HOUR_S),
                                      .keeps_end = below(2) == 0};
    const struct owner_call any = request(0, spec.starts_ms, spec.until_ms);
    int64_t free_until_ms[MACHINES] = {0};
    int64_t scratch[MACHINES];
    int64_t by_tree_ms[MACHINES] = {0};
    struct bookable_search search = {
        .scratch = scratch, .visit = note_bookable, .user = free_until_ms};

    assert_null(owner_list_bookable(owner, &any, now, &search));
    search.regions = (const char *const[]){any.region};
    search.region_count = 1;
    search.enough = MACHINES;
    search.user = by_tree_ms;
    assert_null(owner_list_bookable(owner, &any, now, &search));
    assert_memory_equal(by_tree_ms, free_until_ms, sizeof by_tree_ms);
    for (uint32_t i = 0; i < MACHINES; i++) {
        const bool is_free = free_until_ms[i] != 0;
        assert_int_equal(is_free, slice_may_book(owner_state(owner), i, any.subject, &any.terms,
                                                 slice_now(owner_state(owner))));
        assert_int_equal(is_free, is_granted(i, spec.starts_ms, spec.until_ms));
        if (is_free && free_until_ms[i] != STAY_ENDLESS) {
            assert_true(is_granted(i, spec.starts_ms, free_until_ms[i]));
        }
        check_advice(i, &spec, is_free);
        *(is_free ? &listed : &unlisted) += 1;
    }
    (void)perform(request(below(MACHINES), spec.starts_ms, spec.until_ms));
}

static void test_random_calendars(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        void *memory = begin(seed);
        for (int round = 0; round < ROUNDS; round++) {
            play_round();
        }
        free(memory);
    }
    assert_true(advised > 1000 && listed > 1000 && unlisted > advised);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_calendars)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

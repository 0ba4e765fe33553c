/*
 * Several VMs that are launched with one call to their slice's owner: how many, on which machines,
 * in which entry, and what is said when that fails or is asked again.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/slice/core/leader/owner.h"
#include "proto/base/bytes.h"

enum { TAG = 7, MACHINES = 3, MACHINE_CORES = 100 };

#define WALL_MS INT64_C(1800000000000)

static const struct owner_now now = {.boot_ms = 1000, .wall_ms = WALL_MS};
static struct owner *owner;
static uint8_t batch[SLICE_BATCH_BYTES_MAX];

/* The next entry: how many commands it has; 0: nothing waits. */
static unsigned log_one(void)
{
    struct batch_head head;
    size_t size = owner_next_batch(owner, now, batch, sizeof batch);

    if (size == 0) {
        return 0;
    }
    struct fly_reader r = fly_reader_over(batch, size);
    assert_int_equal(entry_head_decode(&r, &head, NULL), FLY_OK);
    assert_int_equal(owner_apply(owner, batch, size, NULL), FLY_OK);
    return head.count;
}

static struct owner_answer answered(void)
{
    struct owner_answer a;

    assert_true(owner_next_answer(owner, &a));
    return a;
}

static int setup(void **state)
{
    const struct owner_config config = {.slice = {.machines_max = MACHINES, .records_max = 1024},
                                        .tag = TAG,
                                        .root_tag = TAG,
                                        .flights_max = 512,
                                        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                        .events_max = 64,
                                        .events_bytes_max = 16384,
                                        .boot = 9};
    (void)state;
    owner = owner_init(calloc(1, owner_size(&config)), &config);
    owner_lead(owner, 1, 42, now);
    for (int i = 0; i < MACHINES; i++) {
        struct owner_call add = {.kind = OWNER_MACHINE,
                                 .machine_change = OWNER_MACHINE_ADD,
                                 .region = "SIN",
                                 .cores = MACHINE_CORES,
                                 .memory_bytes = UINT64_C(1) << 40};
        add.name[0] = (char)('a' + i);
        assert_int_not_equal(log_one(), 0);
        owner_call(owner, &add, now);
    }
    assert_int_not_equal(log_one(), 0);
    for (int i = 0; i < MACHINES; i++) {
        assert_int_equal(answered().code, OWNER_DONE_OK);
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    free(owner);
    return 0;
}

static struct owner_call launch_of(uint8_t key, uint32_t count)
{
    const uint8_t random[FLY_KEY_RANDOM_SIZE] = {key};
    struct owner_call c = {.kind = OWNER_OPEN,
                           .cookie = key,
                           .subject = "ada",
                           .region = "SIN",
                           .cores = 1,
                           .memory_bytes = 1000000,
                           .commit = true,
                           .count = count};

    key_mint(&c.key, TAG, (uint32_t)(WALL_MS / 1000), random);
    return c;
}

/* They spread over the machines, and a second try finds them all. */
static void test_one_call(void **state)
{
    const struct owner_call c = launch_of(1, 6);
    unsigned on[MACHINES] = {0};

    (void)state;
    for (int again = 0; again < 2; again++) {
        owner_call(owner, &c, now);
        assert_int_equal(log_one(), again == 0 ? 6 : 0);
        const struct owner_answer a = answered();
        assert_int_equal(a.code, OWNER_VM);
        assert_int_equal(a.replayed, again);
        assert_int_equal(a.more, 5);
        for (uint32_t i = 0; i < a.more && again == 0; i++) {
            const struct fly_key key = key_next(&c.key, (int32_t)i + 1);
            assert_true(key_equal(&a.others[i].key, &key));
            on[a.others[i].machine[0] - 'a']++;
        }
    }
    for (int i = 0; i < MACHINES; i++) {
        assert_in_range(on[i], 1, 2);
    }
}

/* As many as there is room for, and none beyond a key that has become something else. */
static void test_fewer(void **state)
{
    struct owner_call c = launch_of(1, 200);
    struct owner_call cancel = launch_of(2, 0);

    (void)state;
    owner_call(owner, &c, now);
    assert_int_equal(log_one(), 200);
    assert_int_equal(answered().more, 199);
    cancel.key = key_next(&cancel.key, 3);
    cancel.kind = OWNER_CANCEL;
    owner_call(owner, &cancel, now);
    assert_int_equal(log_one(), 1);
    assert_int_equal(answered().code, OWNER_CANCELLED);
    c = launch_of(2, 200);
    owner_call(owner, &c, now);
    assert_int_equal(log_one(), 3);
    assert_int_equal(answered().more, 2);
    c = launch_of(3, 200);
    owner_call(owner, &c, now);
    assert_int_equal(log_one(), 97);
    assert_int_equal(answered().more, 96);
    c = launch_of(4, 2);
    owner_call(owner, &c, now);
    assert_int_equal(answered().code, OWNER_ELSEWHERE);
}

/* An entry that has no room for all of them leaves them to the next one. */
static void test_one_entry(void **state)
{
    struct owner_call c;

    (void)state;
    for (uint8_t i = 1; i <= 200; i++) {
        c = launch_of(i, 1);
        owner_call(owner, &c, now);
    }
    c = launch_of(201, 60);
    owner_call(owner, &c, now);
    assert_int_equal(log_one(), 200);
    assert_int_equal(log_one(), 60);
    for (uint8_t i = 1; i <= 200; i++) {
        assert_int_equal(answered().more, 0);
    }
    assert_int_equal(answered().more, 59);
}

/* A log that refuses them refuses all, and their room is free again. */
static void test_refused(void **state)
{
    const struct owner_call c = launch_of(1, 250);

    (void)state;
    for (int again = 0; again < 3; again++) {
        owner_call(owner, &c, now);
        assert_int_not_equal(owner_next_batch(owner, now, batch, sizeof batch), 0);
        owner_batch_refused(owner, FLY_UNAVAILABLE, "disk full");
        assert_int_equal(answered().code, OWNER_REFUSED);
    }
    owner_call(owner, &c, now);
    assert_int_equal(log_one(), 250);
    assert_int_equal(answered().more, 249);
}

/* Copies that keep apart: one on each machine, until one of them goes. */
static void test_apart(void **state)
{
    struct owner_call c = launch_of(1, 5);
    struct owner_call destroy = {.kind = OWNER_DESTROY};

    (void)state;
    (void)fly_copy_string(c.labels, sizeof c.labels, "web,eu");
    (void)fly_copy_string(c.not_with, sizeof c.not_with, "db,web");
    owner_call(owner, &c, now);
    assert_int_equal(log_one(), MACHINES);
    const struct owner_answer first = answered();
    assert_int_equal(first.more, MACHINES - 1);
    assert_string_equal(first.others[1].labels, "web,eu");
    const char lost = first.others[1].machine[0];
    destroy.vm = first.others[1].id;
    for (int again = 0; again < 2; again++) {
        c.key = key_next(&c.key, 100);
        owner_call(owner, &c, now);
        const struct owner_answer none = answered();
        assert_int_equal(none.code, OWNER_ELSEWHERE);
        assert_true(none.room.apart);
        if (again == 0) {
            owner_call(owner, &destroy, now);
            assert_int_equal(log_one(), 1);
            assert_int_equal(answered().vm.state, VM_DESTROYED);
            owner_call(owner, &c, now);
            assert_int_equal(log_one(), 1);
            assert_int_equal(answered().vm.machine[0], lost);
        }
    }
    (void)fly_copy_string(c.subject, sizeof c.subject, "bob"); /* whose labels are his own */
    owner_call(owner, &c, now);
    assert_int_equal(log_one(), MACHINES);
    assert_int_equal(answered().more, MACHINES - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_one_call, setup, teardown),
        cmocka_unit_test_setup_teardown(test_fewer, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_entry, setup, teardown),
        cmocka_unit_test_setup_teardown(test_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_apart, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

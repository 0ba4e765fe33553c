/* rooms: the best machine, against a look at all of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/bytes.h"
#include "proto/base/rooms.h"

enum { MACHINES = 60 };

static struct room rooms[MACHINES];
static bool there[MACHINES];

static struct room some_room(struct fly_rng *rng)
{
    static const char *const regions[] = {"SIN", "NRT", "FRANKFURT"};
    struct room room = {.cores = (uint32_t)fly_rng_below(rng, 12),
                        .memory_bytes = fly_rng_below(rng, 12)};

    (void)fly_copy_string(room.region, sizeof room.region, regions[fly_rng_below(rng, 3)]);
    return room;
}

static bool takes(uint32_t machine, const struct room *wanted)
{
    const struct room *room = &rooms[machine];

    return there[machine] && strcmp(room->region, wanted->region) == 0 &&
           room->cores >= wanted->cores && room->memory_bytes >= wanted->memory_bytes;
}

static void check(const struct rooms *r, const struct room *wanted, bool least)
{
    uint32_t found = rooms_find(r, wanted, least);
    bool any = false;

    for (uint32_t i = 0; i < MACHINES; i++) {
        if (takes(i, wanted)) {
            any = true;
            assert_true(found < MACHINES);
            assert_true(least ? rooms[i].cores >= rooms[found].cores
                              : rooms[i].cores <= rooms[found].cores);
        }
    }
    assert_int_equal(found != UINT32_MAX, any);
    assert_true(!any || takes(found, wanted));
}

static void test_against_all(void **state)
{
    void *memory = calloc(1, rooms_size(MACHINES));
    struct rooms r;
    struct fly_rng rng;

    (void)state;
    assert_non_null(memory);
    rooms_init(&r, memory, 5);
    fly_rng_seed(&rng, 9);
    for (int step = 0; step < 100000; step++) {
        uint32_t machine = (uint32_t)fly_rng_below(&rng, MACHINES);
        there[machine] = !fly_rng_chance(&rng, 300);
        rooms[machine] = some_room(&rng);
        rooms_put(&r, machine, there[machine] ? &rooms[machine] : NULL);
        struct room wanted = some_room(&rng);
        wanted.memory_bytes++;
        check(&r, &wanted, fly_rng_chance(&rng, 500));
    }
    free(memory);
}

/* Machines with equally much room get VMs in turn. */
static void test_equals_take_turns(void **state)
{
    void *memory = calloc(1, rooms_size(MACHINES));
    unsigned times[MACHINES] = {0};
    const struct room room = {.region = "SIN", .cores = 8, .memory_bytes = 8};
    const struct room less = {.region = "SIN", .cores = 7, .memory_bytes = 7};
    const struct room wanted = {.region = "SIN", .cores = 1, .memory_bytes = 1};
    struct rooms r;

    (void)state;
    assert_non_null(memory);
    rooms_init(&r, memory, 5);
    for (uint32_t i = 0; i < MACHINES; i++) {
        rooms_put(&r, i, &room);
    }
    for (int step = 0; step < MACHINES * 200; step++) {
        uint32_t found = rooms_find(&r, &wanted, false);
        assert_true(found < MACHINES);
        times[found]++;
        rooms_put(&r, found, &less); /* a VM comes and goes */
        rooms_put(&r, found, &room);
    }
    for (uint32_t i = 0; i < MACHINES; i++) {
        assert_int_equal(times[i], 200);
    }
    free(memory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_against_all),
        cmocka_unit_test(test_equals_take_turns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The order of machines for reservations, and its search in a tree. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/model/preference.h"

enum { MACHINES = 40, NONE = -1 };

/* NONE: the machine has no devices. */
static struct preference_machine machine_with(int gpus_free, uint32_t cores_free)
{
    struct preference_machine m = {.millicores = (uint64_t)cores_free * MILLICORES};

    if (gpus_free != NONE) {
        assert_true(devices_add_kind(&m.devices, "gpu", 8, (UINT64_C(1) << gpus_free) - 1));
    }
    return m;
}

static struct preference asking(uint32_t gpus, uint32_t cores, bool whole, enum vm_packing packing)
{
    struct vm_terms terms = {.reserved = true, .whole = whole};

    assert_true(gpus == 0 || devices_add_kind(&terms.devices, "gpu", gpus, 0));
    return preference_of(&terms, packing, (uint64_t)cores * MILLICORES);
}

static uint64_t merit_of(const struct preference *p, struct preference_machine m)
{
    return preference_merit(p, &m.devices, m.millicores);
}

static void test_the_better_machine(void **state)
{
    static const struct {
        const char *name;
        uint32_t gpus, cores;
        bool whole;
        enum vm_packing packing;
        struct {
            int gpus;
            uint32_t cores;
        } better, worse;
    } rows[] = {
        {"no devices at all", 0, 8, false, PACKING_NONE, {NONE, 8}, {0, 64}},
        {"the most cores among those", 0, 8, false, PACKING_NONE, {NONE, 32}, {NONE, 16}},
        {"or the fewest", 0, 8, false, PACKING_BINPACK, {NONE, 16}, {NONE, 32}},
        {"cores that no device needs", 0, 8, false, PACKING_NONE, {0, 8}, {8, 96}},
        {"an empty server stays empty", 0, 8, false, PACKING_NONE, {2, 32}, {8, 96}},
        {"unless a device would be stranded", 0, 8, false, PACKING_NONE, {8, 96}, {2, 15}},
        {"the fewest stranded devices", 0, 8, false, PACKING_NONE, {1, 8}, {4, 16}},
        {"spreading takes the most cores", 0, 8, false, PACKING_SPREAD, {8, 96}, {0, 8}},
        {"the fewest free devices", 1, 8, false, PACKING_NONE, {2, 64}, {3, 32}},
        {"then the fewest cores", 1, 8, false, PACKING_NONE, {2, 12}, {2, 64}},
        {"the second device keeps cores", 1, 16, false, PACKING_NONE, {3, 32}, {2, 16}},
        {"the last device needs no more", 2, 16, false, PACKING_NONE, {2, 16}, {3, 32}},
        {"the smallest whole machine", 0, 0, true, PACKING_NONE, {8, 16}, {2, 64}},
        {"with the fewest devices", 1, 0, true, PACKING_NONE, {2, 2}, {4, 64}},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct preference p =
            asking(rows[i].gpus, rows[i].cores, rows[i].whole, rows[i].packing);
        if (merit_of(&p, machine_with(rows[i].better.gpus, rows[i].better.cores)) <=
            merit_of(&p, machine_with(rows[i].worse.gpus, rows[i].worse.cores))) {
            fail_msg("%s", rows[i].name);
        }
    }
    assert_int_equal(preference_of(&(struct vm_terms){0}, PACKING_NONE, MILLICORES).order, 0);
}

static struct preference_machine machines[MACHINES];
static int gpus_free[MACHINES];

static bool ranks_before(const void *user, unsigned order, uint32_t a, uint32_t b)
{
    const uint64_t x = preference_rank(order, &machines[a].devices, machines[a].millicores);
    const uint64_t y = preference_rank(order, &machines[b].devices, machines[b].millicores);

    (void)user;
    return x != y ? x > y : a < b;
}

static bool has_no_exceptions(const void *user, const char *filter, struct rooms_exceptions *out)
{
    (void)user, (void)filter, (void)out;
    return false;
}

static bool has_devices(const void *preference, uint32_t machine)
{
    const struct preference *p = preference;

    return p->devices == 0 || gpus_free[machine] >= (int)p->devices;
}

static void describe(const void *user, uint32_t machine, struct preference_machine *out)
{
    (void)user;
    *out = machines[machine];
}

/* The line compares merits, while owners and edges search their trees. */
static void test_the_search_finds_the_highest_merit(void **state)
{
    void *nodes = calloc(1, rooms_size(MACHINES));
    struct rooms rooms;
    struct fly_rng rng;
    unsigned skips = 0;

    (void)state;
    fly_rng_seed(&rng, 1);
    rooms_init(&rooms, nodes, 1);
    struct rooms_search *search =
        rooms_search_init(calloc(1, rooms_search_size(MACHINES)),
                          &(struct rooms_search_config){.rooms = &rooms,
                                                        .machines_max = MACHINES,
                                                        .ranks_before = ranks_before,
                                                        .exceptions = has_no_exceptions});
    for (uint32_t round = 0; round < 20000; round++) {
        const uint32_t at = round % MACHINES;
        gpus_free[at] = (int)fly_rng_below(&rng, 10) + NONE;
        machines[at] = machine_with(gpus_free[at], (uint32_t)fly_rng_below(&rng, 48));
        rooms_put(&rooms, at, &(struct room){.cores = (uint32_t)machines[at].millicores});

        const struct preference p =
            asking((uint32_t)fly_rng_below(&rng, 4), 1 + (uint32_t)fly_rng_below(&rng, 40), false,
                   (enum vm_packing)fly_rng_below(&rng, 3));
        const struct rooms_query query = {.wanted.cores = (uint32_t)p.millicores,
                                          .filter = "",
                                          .order = p.order,
                                          .accepts = has_devices,
                                          .user = &p};
        uint32_t expected = MACHINES;
        uint32_t found = MACHINES;
        uint32_t first = MACHINES;
        for (uint32_t i = 0; i < MACHINES; i++) {
            if (machines[i].millicores >= p.millicores && has_devices(&p, i) &&
                (expected == MACHINES ||
                 merit_of(&p, machines[i]) > merit_of(&p, machines[expected]))) {
                expected = i;
            }
        }
        assert_int_equal(preference_search(&p, search, query, describe, NULL, &found),
                         expected != MACHINES);
        assert_int_equal(found, expected);
        skips += rooms_rank(search, &query, &first, 1) > 0 && first != found;
    }
    assert_true(skips > 100);
    free(search);
    free(nodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_better_machine),
        cmocka_unit_test(test_the_search_finds_the_highest_merit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

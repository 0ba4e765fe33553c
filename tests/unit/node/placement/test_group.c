/* The choice of a group's machines, against a search of all assignments. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/placement/core/group.h"
#include "proto/base/rng.h"

enum { MACHINES = 7, PARTS = 3, OFFERS_MAX = MACHINES * PARTS, ROUNDS = 3000 };

static struct group_offer offer(uint32_t machine, uint32_t part, int64_t from_ms)
{
    struct group_offer o = {
        .part = part, .rank = machine, .from_ms = from_ms, .cores = 1 + machine};

    (void)snprintf(o.machine, sizeof o.machine, "m%u", machine);
    return o;
}

/* Hall's condition: every set of parts has enough machines. */
static bool can_be_complete(const uint32_t suits[static PARTS], const struct group_wish *wish)
{
    for (uint32_t set = 1; set < 1U << PARTS; set++) {
        uint32_t machines = 0;
        uint32_t wanted = 0;
        for (uint32_t part = 0; part < PARTS; part++) {
            machines |= (set >> part & 1) != 0 ? suits[part] : 0;
            wanted += (set >> part & 1) != 0 ? wish->counts[part] : 0;
        }
        if ((uint32_t)__builtin_popcount(machines) < wanted) {
            return false;
        }
    }
    return true;
}

static void test_random_parts(void **state)
{
    uint32_t complete = 0;
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int round = 0; round < ROUNDS; round++) {
        struct group_offer offers[OFFERS_MAX];
        struct group_wish wish = {.part_count = PARTS};
        uint32_t suits[PARTS] = {0};
        uint32_t got[PARTS] = {0};
        uint32_t used = 0;
        uint32_t count = 0;
        for (uint32_t part = 0; part < PARTS; part++) {
            wish.counts[part] = (uint32_t)fly_rng_below(&rng, 4);
            suits[part] = (uint32_t)fly_rng_below(&rng, 1U << MACHINES);
            for (uint32_t m = MACHINES; m-- > 0;) {
                offers[count++] = offer(m, part, (suits[part] >> m & 1) != 0 ? 0 : 1000);
            }
        }
        const struct group_choice choice = group_choose(offers, count, &wish, qsort);
        assert_int_equal(choice.is_complete, can_be_complete(suits, &wish));
        for (const struct group_offer *o = offers; o < offers + count; o++) {
            const uint32_t bit = o->chosen ? 1U << o->rank : 0;
            assert_int_equal(bit & (used | ~suits[o->part]), 0);
            used |= bit;
            got[o->part] += o->chosen;
        }
        assert_int_equal(__builtin_popcount(used), choice.found);
        if (choice.is_complete) {
            assert_memory_equal(got, wish.counts, sizeof got);
            complete++;
        }
    }
    assert_in_range(complete, ROUNDS / 10, ROUNDS * 9 / 10);
}

static void test_quota_counts_the_sum(void **state)
{
    struct group_offer offers[] = {offer(2, 0, 0), offer(0, 0, 0), offer(1, 0, 0)};
    struct group_wish wish = {.part_count = 1, .counts = {3}, .largest.millicores = 5000};
    struct group_choice choice = group_choose(offers, 3, &wish, qsort);

    (void)state;
    assert_true(!choice.is_complete && choice.over_quota && choice.found == 2);
    wish.largest.millicores = 6000;
    choice = group_choose(offers, 3, &wish, qsort);
    assert_true(choice.is_complete);
}

static void test_next_start(void **state)
{
    struct group_offer offers[] = {offer(0, 0, 0), offer(1, 0, 9000), offer(2, 0, 5000),
                                   offer(0, 1, 0)};
    static const struct {
        uint32_t counts[2];
        int64_t next_ms;
    } cases[] = {{{2, 0}, 5000}, {{3, 0}, 9000}, {{4, 0}, 0}, {{1, 1}, 5000}, {{1, 2}, 0}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct group_wish wish = {.part_count = 2,
                                        .counts = {cases[i].counts[0], cases[i].counts[1]}};
        assert_false(group_choose(offers, 4, &wish, qsort).is_complete);
        assert_int_equal(group_next_start(offers, 4, &wish), cases[i].next_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_parts),
        cmocka_unit_test(test_quota_counts_the_sum),
        cmocka_unit_test(test_next_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

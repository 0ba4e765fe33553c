/* member_log: each transition has its event, and a watcher of any speed ends with the same list. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/events/core/member_log.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

enum { NODES = 40 };

static void test_transitions(void **state)
{
    static const struct {
        enum member_life life; /* 0: not listed */
        uint32_t generation;
        Fly__V1__MemberEventType type;
    } steps[] = {
        {MEMBER_IS_ALIVE, 1, MEMBER_EVENT(JOINED)},
        {MEMBER_IS_ALIVE, 1, MEMBER_EVENT(NONE)},
        {MEMBER_IS_SUSPECT, 1, MEMBER_EVENT(SUSPECTED)},
        {MEMBER_IS_ALIVE, 1, MEMBER_EVENT(RETURNED)},
        {MEMBER_IS_ALIVE, 2, MEMBER_EVENT(RETURNED)},
        {MEMBER_HAS_LEFT, 2, MEMBER_EVENT(LEFT)},
        {0, 2, MEMBER_EVENT(REMOVED)},
        {MEMBER_IS_DEAD, 3, MEMBER_EVENT(DIED)},
    };
    static struct member_log changes;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(steps); i++) {
        const struct member_entry m = {.life = steps[i].life, .generation = steps[i].generation};
        const uint64_t before = changes.next;
        member_log_update(&changes, &m, m.life != 0, 0);
        assert_int_equal(changes.next - before, steps[i].type != MEMBER_EVENT(NONE));
        assert_true(changes.next == before ||
                    member_log_at(&changes, before)->type == steps[i].type);
    }
    assert_false(member_log_reaches(&changes, changes.next + 1));
}

static void test_watcher_follows(void **state)
{
    static struct member_log changes;
    enum member_life truth[NODES] = {0};
    enum member_life watched[NODES] = {0};
    uint64_t next = 0;
    unsigned resets = 0;
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (unsigned round = 0; round < 2000; round++) {
        struct member_entry list[NODES];
        uint32_t count = 0;
        for (unsigned i = 0; i < NODES; i++) {
            const uint8_t node = (uint8_t)((i + round) % NODES);
            truth[node] = (enum member_life)fly_rng_below(&rng, MEMBER_HAS_LEFT + 1);
            list[count] = (struct member_entry){.id = {{node}}, .life = truth[node]};
            count += truth[node] != 0;
        }
        member_log_update(&changes, list, count, round);
        if (!fly_rng_chance(&rng, 80)) {
            continue;
        }
        if (!member_log_reaches(&changes, next)) {
            memset(watched, 0, sizeof watched);
            for (uint32_t i = 0; i < changes.count; i++) {
                watched[changes.members[i].id.bytes[0]] = changes.members[i].life;
            }
            next = changes.next;
            resets++;
        }
        for (; next < changes.next; next++) {
            const struct member_change *c = member_log_at(&changes, next);
            watched[c->member.id.bytes[0]] = c->type == MEMBER_EVENT(REMOVED) ? 0 : c->member.life;
        }
        assert_memory_equal(watched, truth, sizeof truth);
    }
    assert_in_range(resets, 1, 40);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_transitions),
        cmocka_unit_test(test_watcher_follows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* When idle replicas read the store: at their full rate, and all at the same moment. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/etcd/core/replica.h"

enum { ROUND_MS = 1000500, SETTLED_MS = 10000, END_MS = 70000, ANSWER_MS = 3 };

static struct replica replica;

static void on_lead(void *user, uint64_t term)
{
    (void)user;
    (void)term;
}

static void on_apply(void *user, uint64_t index, uint64_t term, struct fly_bytes data)
{
    (void)user;
    (void)index;
    (void)term;
    (void)data;
}

static void answer(const struct replica_ask *ask, int64_t now_ms)
{
    const struct replica_answer a = {.id = ask->id, .done = true, .lead = ask->lead};

    replica_answer(&replica, &a, now_ms + ANSWER_MS);
}

/* Returns the number of reads from SETTLED_MS on. */
static unsigned idle(int64_t began_ms, bool leads)
{
    static const struct replica_hooks hooks = {.lead = on_lead, .apply = on_apply};
    struct replica_ask ask;
    unsigned count = 0;

    replica_init(&replica, &hooks, NULL, 1);
    replica_align(&replica, ROUND_MS);
    replica_want(&replica, leads);
    for (int64_t now_ms = began_ms; now_ms < END_MS; now_ms++) {
        if (!replica_next(&replica, now_ms, &ask)) {
            continue;
        }
        if (now_ms >= SETTLED_MS) {
            assert_int_equal(ask.kind, REPLICA_READ);
            assert_int_equal(ask.fresh, leads);
            assert_int_equal(now_ms % REPLICA_LOOK_MS, ROUND_MS % REPLICA_LOOK_MS);
            count++;
        }
        answer(&ask, now_ms);
    }
    return count;
}

static void test_all_read_in_one_round(void **state)
{
    (void)state;
    for (int64_t began_ms = 0; began_ms < REPLICA_LOOK_MS; began_ms += 13) {
        assert_int_equal(idle(began_ms, true), (END_MS - SETTLED_MS) / REPLICA_LOOK_MS);
        assert_int_equal(idle(began_ms, false), (END_MS - SETTLED_MS) / REPLICA_REST_MS);
    }
}

/* The next write would have to wait for a read. */
static void test_a_busy_leader_does_not_read(void **state)
{
    struct replica_ask ask;

    (void)state;
    (void)idle(0, true);
    for (int64_t now_ms = END_MS; now_ms < END_MS + 10000; now_ms += 900) {
        replica_append(&replica, "entry", 5);
        assert_true(replica_next(&replica, now_ms, &ask));
        assert_int_equal(ask.kind, REPLICA_APPEND);
        answer(&ask, now_ms);
        assert_false(replica_next(&replica, now_ms + 899, &ask));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_read_in_one_round),
        cmocka_unit_test(test_a_busy_leader_does_not_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* What many connections together may have waiting to be sent. */
#include "tests/unit/support/transport_fixture.h"

enum { BUDGET = 4 * TRANSPORT_BUDGET_STEP, PIECE = 1024 };

static const char *const LOOPBACK = "tcp://127.0.0.1:0";

struct world {
    struct transport_budget budget;
    struct house house;
    struct side *first;
    struct side *second;
    int first_fd;
    int second_fd;
};

static void world_open(struct world *w)
{
    transport_budget_init(&w->budget, BUDGET);
    house_open(&w->house, LOOPBACK,
               &(struct transport_config){
                   .events = &side_events, .out_max = 1 << 20, .budget = &w->budget});
    w->first_fd = house_visit(&w->house, 0, &w->first);
    w->second_fd = house_visit(&w->house, 0, &w->second);
}

static void world_close(struct world *w)
{
    (void)close(w->first_fd);
    (void)close(w->second_fd);
    house_close(&w->house);
    assert_int_equal(atomic_load(&w->budget.used), 0);
    transport_budget_fini(&w->budget);
}

/* Reserves, and does not send, until refused; the bytes. */
static size_t fill(struct side *side)
{
    size_t size = 0;

    while (side_put(side, PIECE, false)) {
        size += PIECE;
        assert_true(size < 1 << 20);
    }
    return size;
}

static void test_shared(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    size_t taken = fill(w.first);
    assert_int_equal(taken, BUDGET + TRANSPORT_BUDGET_FREE);
    assert_int_equal(atomic_load(&w.budget.used), BUDGET);
    /* each has its free part all the same */
    assert_int_equal(fill(w.second), TRANSPORT_BUDGET_FREE);
    assert_int_equal(atomic_load(&w.budget.refused), 2);
    assert_true(side_put(w.second, PIECE, true)); /* urgent: over it */
    assert_int_equal(atomic_load(&w.budget.used), BUDGET + TRANSPORT_BUDGET_STEP);

    /* the second has more to say than fits, nothing of its own under way, and hears of room */
    transport_flush(w.first->transport);
    assert_true(socket_read(w.first_fd, taken));
    AWAIT(atomic_load(&w.first->drained) == 1 && atomic_load(&w.second->drained) == 1);
    assert_int_equal(atomic_load(&w.budget.used), TRANSPORT_BUDGET_STEP);
    assert_true(side_put(w.second, PIECE, false));
    world_close(&w);
}

/* Refused again and again, and told again. */
static void test_again(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    for (unsigned round = 1; round <= 50; round++) {
        size_t taken = fill(w.first);
        assert_false(side_put(w.second, 2 * TRANSPORT_BUDGET_FREE, false));
        transport_flush(w.first->transport);
        assert_true(socket_read(w.first_fd, taken));
        AWAIT(atomic_load(&w.first->drained) >= round && atomic_load(&w.second->drained) == round);
        AWAIT(atomic_load(&w.budget.used) == 0);
    }
    world_close(&w);
}

/* One ends while it waits for room, the one that had spent it ends as well: nothing is kept. */
static void test_ends(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    (void)fill(w.first);
    (void)fill(w.second);
    transport_close(w.second->transport);
    AWAIT(atomic_load(&w.second->closed) == 1);
    assert_int_equal(atomic_load(&w.budget.waiters), 1);
    transport_close(w.first->transport);
    AWAIT(atomic_load(&w.first->closed) == 1);
    assert_int_equal(atomic_load(&w.budget.waiters), 0);
    assert_int_equal(atomic_load(&w.second->drained), 0);
    world_close(&w);
}

/* A message larger than all of it goes through: what is refused is only what comes on top. */
static void test_large(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    assert_true(side_put(w.first, 4 * BUDGET, false));
    assert_false(side_put(w.second, 2 * TRANSPORT_BUDGET_FREE, false));
    transport_flush(w.first->transport);
    assert_true(socket_read(w.first_fd, 4 * BUDGET));
    AWAIT(atomic_load(&w.second->drained) == 1);
    world_close(&w);
}

enum { SHARE = BUDGET / 4 };

static void join(struct side *side, struct transport_share *share)
{
    transport_lock(side->transport);
    transport_join_share(side->transport, share);
    transport_unlock(side->transport);
}

static bool is_crowded(struct side *side)
{
    transport_lock(side->transport);
    const bool crowded = transport_crowded(side->transport);
    transport_unlock(side->transport);
    return crowded;
}

/* A share refuses while the budget is free, and tells only when it has room itself. */
static void test_share(void **state)
{
    struct world w;
    struct transport_share share;
    struct side *outside;

    (void)state;
    world_open(&w);
    int outside_fd = house_visit(&w.house, 0, &outside);
    transport_share_init(&share, SHARE);
    assert_true(side_put(w.first, 2 * TRANSPORT_BUDGET_FREE, false)); /* counts once it joins */
    join(w.first, &share);
    join(w.second, &share);
    size_t taken = 2 * TRANSPORT_BUDGET_FREE + fill(w.first);
    assert_int_equal(taken, SHARE + TRANSPORT_BUDGET_FREE);
    assert_int_equal(fill(w.second), TRANSPORT_BUDGET_FREE);

    assert_true(side_put(outside, SHARE, false));
    assert_true(is_crowded(w.first));
    assert_false(is_crowded(outside));
    transport_flush(outside->transport);
    assert_true(socket_read(outside_fd, SHARE));
    AWAIT(atomic_load(&w.budget.used) == SHARE);
    assert_int_equal(atomic_load(&w.budget.waiters), 2);

    transport_flush(w.first->transport);
    assert_true(socket_read(w.first_fd, taken));
    AWAIT(atomic_load(&w.first->drained) >= 1 && atomic_load(&w.second->drained) == 1);
    assert_true(side_put(w.second, PIECE, false));
    (void)close(outside_fd);
    world_close(&w);
    assert_int_equal(atomic_load(&share.used), 0);
}

/* Urgent frames may exceed a share by a quarter. */
static void test_share_cuts(void **state)
{
    enum { LARGE_SHARE = 8 * TRANSPORT_BUDGET_STEP };
    struct world w;
    struct transport_share share;
    size_t taken = 0;

    (void)state;
    world_open(&w);
    transport_share_init(&share, LARGE_SHARE);
    join(w.first, &share);
    while (side_put(w.first, PIECE, true)) {
        taken += PIECE;
    }
    assert_int_equal(taken, LARGE_SHARE + LARGE_SHARE / 4 + TRANSPORT_BUDGET_FREE);
    /* nor can a connection bring them along */
    assert_true(side_put(w.second, 2 * TRANSPORT_BUDGET_FREE, true));
    join(w.second, &share);
    transport_flush(w.second->transport);
    transport_flush(w.first->transport);
    AWAIT(atomic_load(&w.first->closed) == 1 && atomic_load(&w.second->closed) == 1);
    world_close(&w);
    assert_int_equal(atomic_load(&share.used), 0);
}

/* A connection keeps its assured part of a spent share, and stops waiting when it leaves. */
static void test_share_assured(void **state)
{
    struct world w;
    struct transport_share share;

    (void)state;
    world_open(&w);
    transport_share_init(&share, 2 * SHARE);
    share.assured = SHARE;
    join(w.first, &share);
    join(w.second, &share);
    assert_int_equal(fill(w.first), 2 * SHARE + TRANSPORT_BUDGET_FREE);
    assert_int_equal(fill(w.second), SHARE + TRANSPORT_BUDGET_FREE);
    join(w.second, NULL);
    assert_int_equal(atomic_load(&share.used), 2 * SHARE);
    assert_int_equal(atomic_load(&w.budget.waiters), 1);
    assert_true(side_put(w.second, PIECE, false));
    world_close(&w);
}

/* What the budget refuses, the share gets back. */
static void test_share_in_spent_budget(void **state)
{
    struct world w;
    struct transport_share share;

    (void)state;
    world_open(&w);
    transport_share_init(&share, SHARE);
    join(w.second, &share);
    size_t taken = fill(w.first);
    assert_false(side_put(w.second, 2 * TRANSPORT_BUDGET_FREE, false));
    assert_int_equal(atomic_load(&share.used), 0);
    assert_int_equal(atomic_load(&w.budget.waiters), 2);
    transport_flush(w.first->transport);
    assert_true(socket_read(w.first_fd, taken));
    AWAIT(atomic_load(&w.second->drained) == 1);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shared),        cmocka_unit_test(test_again),
        cmocka_unit_test(test_ends),          cmocka_unit_test(test_large),
        cmocka_unit_test(test_share),         cmocka_unit_test(test_share_cuts),
        cmocka_unit_test(test_share_assured), cmocka_unit_test(test_share_in_spent_budget),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

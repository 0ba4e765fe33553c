/*
 * Several VMs of one launch against a small world: keys that get a VM, room that ends, answers that
 * are lost, and edges that stop in between. Random runs from fixed seeds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/placement/core/together.h"
#include "proto/base/rng.h"

enum { SEEDS = 20000, WANTED_MAX = 9, TRIES_MAX = 200 };

enum key_is { OPEN = 0, VM, DESTROYED, CANCELLED };

struct world {
    struct fly_rng rng;
    enum key_is keys[WANTED_MAX + 1];
    uint32_t room;
    uint32_t wanted;
    bool partial;
    bool calm; /* nothing is lost any more */
};

static uint64_t below(struct world *w, uint64_t n)
{
    return fly_rng_below(&w->rng, n);
}

/* What launch.h promises of one key, and of those behind it that may come with it. */
static struct launch_result launch(struct world *w, uint32_t key, bool cancel)
{
    const bool lost = !w->calm && below(w, 12) == 0;
    struct launch_result r = {.end = LAUNCH_OK, .code = OWNER_VM};

    if (lost && below(w, 2) == 0) { /* before it did anything */
        return (struct launch_result){.end = LAUNCH_UNKNOWN};
    }
    if (!cancel && key > 0 && !w->calm && below(w, 12) == 0) { /* the home's node is down */
        return (struct launch_result){
            .end = LAUNCH_NOT_DONE, .code = OWNER_REFUSED, .status = FLY_UNAVAILABLE};
    }
    if (w->keys[key] == CANCELLED) {
        r.code = OWNER_CANCELLED;
        r.end = cancel ? LAUNCH_OK : LAUNCH_NOT_DONE;
    } else if (w->keys[key] == OPEN && cancel) {
        w->keys[key] = CANCELLED;
        r.code = OWNER_CANCELLED;
    } else if (w->keys[key] == OPEN && w->room == 0) {
        r.code = OWNER_ELSEWHERE;
        r.end = LAUNCH_NOT_DONE;
    } else if (w->keys[key] == OPEN) {
        const uint32_t max = 1 + (uint32_t)below(w, w->wanted - key);
        uint32_t made = 0;
        while (made < max && w->room > 0 && w->keys[key + made] == OPEN) {
            w->keys[key + made++] = VM;
            w->room--;
        }
        r.more = made - 1;
    }
    return lost ? (struct launch_result){.end = LAUNCH_UNKNOWN} : r;
}

/* One edge; it may stop at any step, and then nobody is told. */
static enum launch_end run(struct world *w, struct together *t, bool cancel)
{
    cancel ? together_init_cancel(t) : together_init(t, w->wanted, w->partial);
    while (t->step != TOGETHER_END) {
        if (!w->calm && below(w, 25) == 0) {
            return LAUNCH_UNKNOWN;
        }
        if (t->step == TOGETHER_UNDO) {
            bool sure = w->calm || below(w, 5) != 0;
            for (uint32_t i = 0; i < t->made; i++) {
                if (w->keys[i] == VM && (sure || below(w, 2) == 0)) {
                    w->keys[i] = DESTROYED;
                    w->room++;
                }
            }
            together_undone(t, sure);
        } else {
            const struct launch_result r = launch(w, t->made, t->step == TOGETHER_CANCEL);
            together_launched(t, &r);
        }
    }
    return t->end;
}

static uint32_t count(const struct world *w, enum key_is what)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i <= w->wanted; i++) {
        n += w->keys[i] == what;
    }
    return n;
}

static void test_all_or_none(void **state)
{
    uint32_t seen[4] = {0};

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world w = {.wanted = 0};
        struct together t;
        enum launch_end end = LAUNCH_UNKNOWN;
        fly_rng_seed(&w.rng, seed);
        w.wanted = 1 + (uint32_t)below(&w, WANTED_MAX);
        w.room = (uint32_t)below(&w, WANTED_MAX + 3);
        w.partial = below(&w, 3) == 0;
        for (int tries = 0; end == LAUNCH_UNKNOWN; tries++) {
            assert_true(tries < TRIES_MAX);
            w.room += (uint32_t)below(&w, 8) == 0;
            w.calm = tries > 20;
            end = run(&w, &t, false);
        }
        const uint32_t made = count(&w, VM);
        seen[end]++;
        if (end == LAUNCH_OK) {
            assert_int_equal(made, t.made);
            assert_true(made == w.wanted || (w.partial && made > 0));
        } else {
            assert_int_equal(made, 0);
        }
        /* Whoever asks again gets no VM more, and cancel tells those that are there. */
        w.room = 99;
        w.calm = true;
        if (end == LAUNCH_OK || count(&w, DESTROYED) > 0) {
            assert_int_equal(run(&w, &t, false), end);
            assert_int_equal(count(&w, VM), made);
        }
        assert_int_equal(run(&w, &t, true), LAUNCH_OK);
        assert_int_equal(t.made, made + count(&w, DESTROYED));
        assert_int_equal(run(&w, &t, false), made > 0 ? LAUNCH_OK : LAUNCH_NOT_DONE);
        assert_int_equal(count(&w, VM), made);
    }
    assert_true(seen[LAUNCH_OK] > SEEDS / 4 && seen[LAUNCH_NOT_DONE] > SEEDS / 10);
}

static void test_outages_cancel_no_launch_that_fits(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world w = {.room = WANTED_MAX};
        struct together t;
        enum launch_end end = LAUNCH_UNKNOWN;
        fly_rng_seed(&w.rng, seed);
        w.wanted = 1 + (uint32_t)below(&w, WANTED_MAX);
        w.partial = below(&w, 3) == 0;
        for (int tries = 0; end == LAUNCH_UNKNOWN; tries++) {
            w.calm = tries > 20;
            end = run(&w, &t, false);
        }
        assert_int_equal(count(&w, CANCELLED), 0);
        assert_int_equal(end, LAUNCH_OK);
        assert_int_equal(count(&w, VM), w.wanted);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_or_none),
        cmocka_unit_test(test_outages_cancel_no_launch_that_fits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

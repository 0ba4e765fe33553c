/* plan: HAProxy comes to serve what is wanted, told step by step. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/net/proxy/plan.h"
#include "proto/base/bytes.h"
#include "proto/base/rng.h"

enum { LATER_MS = 100000, SERVERS_MAX = 1 << 16 };

static struct plan *make(void)
{
    struct plan *p = calloc(1, sizeof *p);

    assert_non_null(p);
    return p;
}

static struct plan_copy copy(const char *name, uint64_t vm, bool healthy)
{
    struct plan_copy c = {
        .vm = vm, .healthy = healthy, .host = "10.0.0.1", .port = (uint16_t)(vm + 1)};

    (void)fly_copy_string(c.name, sizeof c.name, name);
    return c;
}

static struct plan_step expect_step(struct plan *p, int64_t now_ms, enum plan_action action,
                                    bool done)
{
    struct plan_step step;
    int64_t due_ms = 0;

    assert_true(plan_next(p, now_ms, &step, &due_ms));
    assert_int_equal(step.action, action);
    plan_did(p, &step, done, now_ms);
    return step;
}

static void expect_rest(const struct plan *p, int64_t now_ms, int64_t due_ms)
{
    struct plan_step step;
    int64_t due = 0;

    assert_false(plan_next(p, now_ms, &step, &due));
    assert_int_equal(due, due_ms);
}

static void test_a_copy_comes_and_goes(void **state)
{
    const struct plan_copy starts = copy("shop", 1, false);
    const struct plan_copy runs = copy("shop", 1, true);
    struct plan *p = make();

    (void)state;
    expect_rest(p, 0, -1);
    plan_want(p, &starts, 1);
    assert_string_equal(expect_step(p, 0, PLAN_MAP, true).copy.name, "shop");
    expect_rest(p, 0, -1);
    plan_want(p, &runs, 1);
    struct plan_step add = expect_step(p, 0, PLAN_ADD, false);
    assert_int_equal(add.copy.port, 2);
    expect_rest(p, 0, PLAN_AGAIN_MS);
    struct plan_step again = expect_step(p, PLAN_AGAIN_MS, PLAN_ADD, true);
    assert_int_not_equal(again.server, add.server);
    expect_rest(p, PLAN_AGAIN_MS, -1);

    plan_want(p, &starts, 1);
    expect_step(p, 10000, PLAN_DRAIN, true);
    expect_rest(p, 10000, 10000 + PLAN_AGAIN_MS); /* requests under way end first */
    plan_want(p, &runs, 1);
    expect_step(p, 13000, PLAN_RESUME, true);
    plan_want(p, NULL, 0);
    expect_step(p, 20000, PLAN_DRAIN, true);
    expect_step(p, 20000, PLAN_UNMAP, true);
    expect_step(p, 23000, PLAN_REMOVE, false); /* a WebSocket lives there */
    expect_rest(p, 23000, 23000 + PLAN_AGAIN_MS);
    expect_step(p, 26000, PLAN_REMOVE, true);
    expect_rest(p, 26000, -1);
    free(p);
}

static void test_a_copy_moves(void **state)
{
    const struct plan_copy here = copy("shop", 1, true);
    struct plan_copy there = here;
    struct plan *p = make();

    (void)state;
    (void)fly_copy_string(there.host, sizeof there.host, "10.0.0.2");
    plan_want(p, &there, 1);
    expect_step(p, 0, PLAN_ADD, true);
    expect_step(p, 0, PLAN_MAP, true);
    plan_want(p, &here, 1);
    expect_step(p, 0, PLAN_ADD, true);
    expect_step(p, 0, PLAN_DRAIN, true);
    plan_want(p, &there, 1);
    expect_step(p, 0, PLAN_RESUME, true); /* at once, or nobody would answer */
    expect_step(p, 0, PLAN_DRAIN, true);
    free(p);
}

static void test_a_name_comes_to_another_user(void **state)
{
    struct plan_copy ana[] = {copy("shop", 2, true), copy("shop", 3, true)};
    struct plan_copy ben = copy("shop", 1, true);
    struct plan *p = make();

    (void)state;
    ana[0].subject[0] = ana[1].subject[0] = 'a';
    ben.subject[0] = 'b';
    plan_want(p, ana, 2);
    expect_step(p, 0, PLAN_ADD, true);
    expect_step(p, 0, PLAN_ADD, true);
    expect_step(p, 0, PLAN_MAP, true);
    plan_want(p, &ben, 1);
    assert_int_equal(expect_step(p, 0, PLAN_DRAIN, true).copy.vm, 2);
    assert_int_equal(expect_step(p, 0, PLAN_DRAIN, true).copy.vm, 3);
    assert_int_equal(expect_step(p, 0, PLAN_ADD, true).copy.vm, 1);
    free(p);
}

static void test_a_file_has_it_all(void **state)
{
    const struct plan_copy both[] = {copy("blog", 2, false), copy("shop", 1, true)};
    struct plan *p = make();
    uint32_t count = 0;

    (void)state;
    plan_want(p, both, 2);
    expect_step(p, 0, PLAN_ADD, true);
    plan_want(p, both, 1);
    expect_step(p, 0, PLAN_DRAIN, true);
    plan_begin(p); /* what was drained is not in the new one */
    const struct plan_entry *entries = plan_entries(p, &count);
    assert_int_equal(count, 1);
    assert_int_equal(entries[0].told, PLAN_NOTHING);
    assert_true(p->backends[entries[0].backend].mapped);
    expect_rest(p, 0, -1);
    plan_want(p, both, 2);
    plan_begin(p);
    expect_rest(p, 0, -1);
    free(p);
}

static void test_more_than_there_is_room(void **state)
{
    struct plan_copy *all = calloc(PLAN_COPIES_MAX + 1, sizeof *all);
    struct plan *p = make();
    char name[16];

    (void)state;
    assert_non_null(all);
    for (uint32_t i = 0; i <= PLAN_NAMES_MAX; i++) {
        (void)snprintf(name, sizeof name, "n-%05u", i);
        all[i] = copy(name, i, true);
    }
    plan_want(p, all, PLAN_NAMES_MAX + 1);
    assert_int_equal(p->lost, 1);
    plan_want(p, all, PLAN_NAMES_MAX);
    assert_int_equal(p->lost, 0);
    plan_want(p, NULL, 0);
    for (uint32_t i = 0; i <= PLAN_COPIES_MAX; i++) {
        all[i] = copy("shop", i, true);
    }
    plan_want(p, all, PLAN_COPIES_MAX + 1);
    assert_int_equal(p->lost, 1);
    free(p);
    free(all);
}

/* What HAProxy does with the steps. */
struct proxy {
    struct server {
        bool there;
        bool drained;
        uint32_t backend;
        uint16_t port;
    } servers[SERVERS_MAX];
    char names[PLAN_NAMES_MAX][FLY_NAME_SIZE]; /* by backend; "": not mapped */
};

static void obey(struct proxy *x, const struct plan_step *step)
{
    struct server *s = &x->servers[step->server];

    switch (step->action) {
    case PLAN_ADD:
        assert_false(s->there);
        *s = (struct server){.there = true, .backend = step->backend, .port = step->copy.port};
        break;
    case PLAN_RESUME:
    case PLAN_DRAIN:
        assert_true(s->there && s->drained == (step->action == PLAN_RESUME));
        s->drained = step->action == PLAN_DRAIN;
        break;
    case PLAN_REMOVE:
        assert_true(s->there && s->drained);
        s->there = false;
        break;
    case PLAN_MAP:
        assert_string_equal(x->names[step->backend], "");
        (void)fly_copy_string(x->names[step->backend], FLY_NAME_SIZE, step->copy.name);
        break;
    case PLAN_UNMAP:
        assert_string_equal(x->names[step->backend], step->copy.name);
        x->names[step->backend][0] = '\0';
        break;
    default:
        fail();
    }
}

/* Whether a request for the name can come to this copy. */
static bool serves(const struct proxy *x, const struct plan_copy *c)
{
    for (uint32_t i = 0; i < SERVERS_MAX; i++) {
        const struct server *s = &x->servers[i];
        if (s->there && !s->drained && s->port == c->port &&
            strcmp(x->names[s->backend], c->name) == 0) {
            return true;
        }
    }
    return false;
}

static void test_it_comes_to_what_is_wanted(void **state)
{
    enum { VMS = 24, ROUNDS = 300 };
    struct proxy *x = calloc(1, sizeof *x);
    struct plan *p = make();
    struct fly_rng rng;
    int64_t now_ms = 0;

    (void)state;
    assert_non_null(x);
    fly_rng_seed(&rng, 5);
    for (int round = 0; round < ROUNDS; round++) {
        struct plan_copy all[VMS];
        struct plan_copy wanted[VMS];
        uint32_t count = 0;
        for (uint32_t i = 0; i < VMS; i++) {
            char name[8];
            (void)snprintf(name, sizeof name, "n%u", i % 7);
            all[i] = copy(name, i, fly_rng_next(&rng) % 3 != 0);
            if (fly_rng_next(&rng) % 3 != 0) {
                wanted[count++] = all[i];
            } else {
                all[i].healthy = false;
            }
        }
        qsort(wanted, count, sizeof wanted[0], plan_compare);
        plan_want(p, wanted, count);
        struct plan_step step;
        int64_t due_ms = 0;
        bool whole = round % 4 == 3; /* else the next wish comes amid the steps */
        for (int steps = 0; steps < (whole ? 1000 : 5); steps++, now_ms += LATER_MS) {
            if (!plan_next(p, now_ms, &step, &due_ms)) {
                break;
            }
            bool done = fly_rng_next(&rng) % 8 != 0;
            if (done) {
                obey(x, &step);
            }
            plan_did(p, &step, done, now_ms);
        }
        for (uint32_t i = 0; whole && i < VMS; i++) {
            assert_int_equal(serves(x, &all[i]), all[i].healthy);
        }
    }
    free(x);
    free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_copy_comes_and_goes),
        cmocka_unit_test(test_a_copy_moves),
        cmocka_unit_test(test_a_name_comes_to_another_user),
        cmocka_unit_test(test_a_file_has_it_all),
        cmocka_unit_test(test_more_than_there_is_room),
        cmocka_unit_test(test_it_comes_to_what_is_wanted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

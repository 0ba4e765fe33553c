/*
 * The queues of a slice against the naive oracle: random batches of every command, tables so small
 * that they fill, clocks that leap, batches of dead leaders. After each batch all results are
 * compared, and now and then the whole state, also after its way through a snapshot whose picture
 * was taken earlier.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/slice/core/state/snapshot.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "tests/unit/support/oracle_work.h"

enum { TAG = 0x0a0b0c, BOOT = 7, BATCH_MAX = 20000 };

struct duel {
    struct fly_rng rng;
    struct slice_config config;
    struct slice_state *state;
    struct oracle_work *oracle;
    int64_t slice_ms;
    int64_t wall_ms;
    uint64_t leases[16]; /* the last ones given */
    uint64_t leased[16];
    unsigned tally[WORK_REFUSED + 1];
    struct slice_view *view;
    struct oracle_work *viewed;
};

static uint64_t below(struct duel *d, uint64_t bound)
{
    return fly_rng_below(&d->rng, bound);
}

static struct slice_state *new_state(const struct slice_config *config)
{
    void *memory = calloc(1, slice_state_size(config));

    assert_non_null(memory);
    return slice_state_init(memory, config);
}

/* FOUND and LEAD, so that the leader counts. */
static void found(struct duel *d, uint64_t boot)
{
    struct batch_head head = {.boot = boot, .slice_ms = d->slice_ms, .wall_ms = d->wall_ms};
    const struct command commands[] = {
        {.type = COMMAND_FOUND, .tag = TAG, .incarnation = 5, .machines_max = 1, .records_max = 16},
        {.type = COMMAND_LEAD, .term = boot}};
    uint8_t out[512];
    struct fly_writer w;
    struct slice_effects *effects = calloc(1, sizeof *effects);

    entry_begin(&w, out, sizeof out, &head);
    assert_true(entry_put(&w, &commands[0]) && entry_put(&w, &commands[1]));
    assert_int_equal(slice_apply(d->state, out, entry_end(&w), effects, NULL), FLY_OK);
    free(effects);
}

static uint64_t some_job(struct duel *d)
{
    const uint64_t all = d->oracle->numbers;

    return all > 30 && below(d, 8) > 0 ? all - below(d, 30) : 1 + below(d, all + 1);
}

static void random_command(struct duel *d, struct work_command *c, uint8_t *data)
{
    static const uint8_t mix[] = {WORK_PUT,   WORK_PUT,    WORK_PUT,    WORK_PUT,      WORK_LEASE,
                                  WORK_LEASE, WORK_LEASE,  WORK_DONE,   WORK_DONE,     WORK_LATER,
                                  WORK_NEVER, WORK_EXTEND, WORK_DUE,    WORK_DUE,      WORK_DUE,
                                  WORK_DUE,   WORK_RETRY,  WORK_CANCEL, WORK_GIVE_BACK};
    const size_t lease = below(d, FLY_ARRAY_COUNT(d->leases));

    *c = (struct work_command){.type = (enum work_command_type)mix[below(d, sizeof mix)]};
    if (below(d, 30) == 0) {
        static const char *const times[] = {"* * * * *", "*/5 * * * *", "0 3 * * *"};
        c->type = WORK_PLAN;
        (void)snprintf(c->times, sizeof c->times, "%s", times[below(d, FLY_ARRAY_COUNT(times))]);
        (void)snprintf(c->plan, sizeof c->plan, "plan");
    }
    if (below(d, 100) == 0) {
        c->type = WORK_SET;
        c->set = (struct work_settings){.attempts = (uint32_t)below(d, 4),
                                        .results_s = (uint32_t)below(d, 100),
                                        .jobs_max = (uint32_t)below(d, 3) * 9};
    }
    (void)snprintf(c->queue, sizeof c->queue, "q%u", (unsigned)below(d, 4));
    (void)snprintf(c->who, sizeof c->who, "%.*s", (int)below(d, 63),
                   "somebody-with-a-name-that-is-as-long-as-names-may-be-in-a-cluster");
    if (below(d, 4) == 0 || c->type == WORK_PLAN) {
        c->key[0] = (uint8_t)(1 + below(d, 30));
        c->key[15] = below(d, 9) == 0;
    }
    if (c->type == WORK_CANCEL && strlen(c->who) % 2 == 0) {
        c->type = WORK_CANCEL_BY;
    }
    c->priority = (uint8_t)below(d, 3);
    c->attempts = (uint8_t)below(d, 4);
    c->away = below(d, 9) == 0;
    c->number = some_job(d);
    c->lease = 1 + below(d, 5);
    c->ms = below(d, 3) == 0 ? 0 : below(d, 3000);
    if (c->type != WORK_LEASE && below(d, 5) > 0 && d->leases[lease] != 0) {
        c->number = d->leased[lease];
        c->lease = d->leases[lease];
    } else if (c->type == WORK_LEASE) {
        c->lease = fly_rng_next(&d->rng) | 1;
    }
    c->data.size = below(d, below(d, 50) == 0 ? 3000 : 150);
    fly_rng_fill(&d->rng, data, c->data.size);
    c->data.data = data;
}

static size_t random_batch(struct duel *d, uint8_t *out, bool *stale)
{
    static uint8_t data[4096];
    struct fly_writer w = fly_writer_over(out, BATCH_MAX);
    struct batch_head head = {.count = (uint16_t)(1 + below(d, 6)),
                              .wall_ms = d->wall_ms,
                              .slice_ms = d->slice_ms,
                              .boot = BOOT};
    struct work_command c;

    *stale = below(d, 50) == 0;
    head.boot += *stale;
    work_entry_head_put(&w, &head);
    for (unsigned i = 0; i < head.count; i++) {
        random_command(d, &c, data);
        if (d->oracle->jobs_max == 0) {
            c = (struct work_command){.type = WORK_BOUND, .number = WORK_JOBS_MIN};
        }
        work_command_put(&w, &c);
        if (c.type == WORK_LEASE) { /* the job is known once it is applied */
            const size_t at = below(d, FLY_ARRAY_COUNT(d->leases));
            d->leases[at] = c.lease;
            d->leased[at] = 0;
        }
    }
    assert_false(w.failed);
    return w.size;
}

static void learn_leases(struct duel *d)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(d->leases); i++) {
        for (uint32_t at = 0; at < d->oracle->count && d->leased[i] == 0; at++) {
            if (d->leases[i] != 0 && d->oracle->jobs[at].lease == d->leases[i]) {
                d->leased[i] = d->oracle->jobs[at].number;
            }
        }
    }
}

static void compare(const struct oracle_work *o, const struct slice_state *s, unsigned step)
{
    char what[ORACLE_TEXT] = "";

    if (!oracle_work_same(o, slice_work(s), what)) {
        fail_msg("step %u: %s", step, what);
    }
}

/* Through a snapshot, of a picture that may have been taken long ago. */
static void take_view(struct duel *d, unsigned step, bool stays)
{
    if (d->view == NULL) {
        d->view = slice_view_take(d->state);
        d->viewed = oracle_work_copy(d->oracle);
        assert_non_null(d->view);
        return;
    }
    const size_t max = snapshot_size_max(d->view);
    uint8_t *bytes = malloc(max);
    struct slice_state *copy = new_state(&d->config);
    struct fly_error error = {0};
    assert_non_null(bytes);
    const size_t size = snapshot_encode(d->view, bytes, max);
    if (snapshot_decode(copy, bytes, size, &error) != FLY_OK) {
        fail_msg("step %u: %s", step, error.text);
    }
    compare(d->viewed, copy, step);
    slice_view_drop(d->state, d->view);
    d->view = NULL;
    free(bytes);
    if (stays) {
        free(copy);
        oracle_work_destroy(d->viewed);
    } else { /* goes on from there */
        free(d->state);
        d->state = copy;
        oracle_work_destroy(d->oracle);
        d->oracle = d->viewed;
    }
    d->viewed = NULL;
}

static void fight(uint64_t seed, unsigned steps, unsigned *tally)
{
    struct duel *d = calloc(1, sizeof *d);
    struct slice_effects *effects = calloc(1, sizeof *effects);
    static struct work_result results[WORK_BATCH_MAX];
    static uint8_t batch[BATCH_MAX];

    assert_true(d != NULL && effects != NULL);
    fly_rng_seed(&d->rng, seed);
    d->config = (struct slice_config){
        .machines_max = 1, .records_max = 16, .jobs_max = WORK_JOBS_MIN, .hash_seed = seed};
    d->state = new_state(&d->config);
    d->oracle = oracle_work_create();
    d->slice_ms = 1000;
    d->wall_ms = 1000000;
    found(d, BOOT);
    for (unsigned step = 0; step < steps; step++) {
        bool stale = false;
        const int64_t passed = (int64_t)below(d, below(d, 200) == 0 ? 20000000 : 500);
        d->slice_ms += passed;
        d->wall_ms += passed;
        d->wall_ms += below(d, 50) == 0 ? (int64_t)below(d, 300000) - 150000 : 0;
        d->wall_ms = d->wall_ms > 0 ? d->wall_ms : 0;
        const size_t size = random_batch(d, batch, &stale);
        assert_int_equal(slice_apply(d->state, batch, size, effects, NULL), FLY_OK);
        const unsigned count =
            oracle_work_apply(d->oracle, batch, size, d->slice_ms, stale, results);
        const struct work_effects *e = work_effects(slice_work(d->state));
        assert_int_equal(e->count, count);
        for (unsigned i = 0; i < count; i++) {
            if (e->results[i].code != results[i].code ||
                e->results[i].number != results[i].number) {
                fail_msg("seed %llu, step %u, command %u of type %u: code %d, should %d",
                         (unsigned long long)seed, step, i, e->types[i], (int)e->results[i].code,
                         (int)results[i].code);
            }
            tally[results[i].code]++;
        }
        learn_leases(d);
        if (below(d, 10) == 0) {
            compare(d->oracle, d->state, step);
        }
        if (below(d, 30) == 0) {
            take_view(d, step, below(d, 3) > 0);
        }
    }
    if (d->view != NULL) {
        take_view(d, steps, true);
    }
    oracle_work_destroy(d->oracle);
    free(d->state);
    free(effects);
    free(d);
}

static void test_against_the_oracle(void **state)
{
    unsigned tally[WORK_REFUSED + 1] = {0};

    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        fight(seed, 1500, tally);
    }
    for (unsigned code = 0; code < WORK_REFUSED; code++) { /* each thing happened */
        if (tally[code] == 0 && code != WORK_QUEUES_FULL) {
            fail_msg("code %u never came", code);
        }
    }
}

/* At this time of the first day, one command. */
static void apply_at(struct duel *d, int64_t wall_ms, struct work_command c)
{
    static uint8_t out[BATCH_MAX];
    struct slice_effects *effects = calloc(1, sizeof *effects);
    struct fly_writer w = fly_writer_over(out, sizeof out);

    d->slice_ms += 60000; /* the plan looks at the clock by then */
    const struct batch_head head = {
        .count = 1, .wall_ms = wall_ms, .slice_ms = d->slice_ms, .boot = BOOT};
    work_entry_head_put(&w, &head);
    work_command_put(&w, &c);
    assert_non_null(effects);
    assert_int_equal(slice_apply(d->state, out, w.size, effects, NULL), FLY_OK);
    assert_int_equal(work_effects(slice_work(d->state))->results[0].code, WORK_OK);
    free(effects);
}

/* A clock that is set back begins nothing twice, and what nobody began is not put again. */
static void test_plan(void **state)
{
    enum { HOUR = 3600000 };
    const struct work_command plan = {
        .type = WORK_PLAN, .queue = "night", .plan = "backup", .times = "0 3 * * *", .key = {1}};
    const struct work_command look = {.type = WORK_DUE, .number = 1};
    const struct work_command lease = {
        .type = WORK_LEASE, .queue = "night", .lease = 9, .ms = UINT64_C(1000) * HOUR};
    static const struct {
        int64_t wall_ms;
        unsigned put; /* jobs so far */
        bool begins;  /* a worker takes the last one */
    } rows[] = {
        {3 * HOUR - 1, 0, false}, {3 * HOUR, 1, true},       {2 * HOUR, 1, false},
        {3 * HOUR + 5, 1, false}, {26 * HOUR, 1, false},     {28 * HOUR, 2, false},
        {60 * HOUR, 2, true},     {24 * 9 * HOUR, 3, false}, {24 * 9 * HOUR + 1, 3, false},
    };
    struct duel d = {.slice_ms = 1000, .wall_ms = 1000};

    (void)state;
    d.config =
        (struct slice_config){.machines_max = 1, .records_max = 16, .jobs_max = WORK_JOBS_MIN};
    d.state = new_state(&d.config);
    found(&d, BOOT);
    apply_at(&d, HOUR, (struct work_command){.type = WORK_BOUND, .number = WORK_JOBS_MIN});
    apply_at(&d, HOUR, plan);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        apply_at(&d, rows[i].wall_ms, look);
        assert_int_equal(work_queue_at(slice_work(d.state), 0)->put, rows[i].put);
        if (rows[i].begins) {
            apply_at(&d, rows[i].wall_ms, lease);
        }
    }
    free(d.state);
}

/* The leader renews the offsets of a time zone at any moment, even just before it looks at a plan.
 */
static void test_new_offsets_keep_a_due_run(void **state)
{
    const int64_t hour_ms = 3600000;
    struct work_command plan = {
        .type = WORK_PLAN, .queue = "night", .plan = "a", .times = "0 5 * * * +0200", .key = {1}};
    struct duel d = {.slice_ms = 1000, .wall_ms = 1000};

    (void)state;
    d.config =
        (struct slice_config){.machines_max = 1, .records_max = 16, .jobs_max = WORK_JOBS_MIN};
    d.state = new_state(&d.config);
    found(&d, BOOT);
    apply_at(&d, hour_ms, (struct work_command){.type = WORK_BOUND, .number = WORK_JOBS_MIN});
    apply_at(&d, hour_ms, plan);
    apply_at(&d, 3 * hour_ms - 1, (struct work_command){.type = WORK_DUE, .number = 1});
    assert_int_equal(work_queue_at(slice_work(d.state), 0)->put, 0);
    assert_true(fly_copy_string(plan.times, sizeof plan.times, "0 5 * * * +0200/00090000/+0100"));
    apply_at(&d, 3 * hour_ms, plan);
    apply_at(&d, 3 * hour_ms + 1, (struct work_command){.type = WORK_DUE, .number = 2});
    assert_int_equal(work_queue_at(slice_work(d.state), 0)->put, 1);
    free(d.state);
}

static void test_names(void **state)
{
    static const struct {
        const char *name;
        bool ok;
        const char *nearest;
    } rows[] = {
        {"thumbs", true, "thumbs"},
        {"Mail.v2_now-1", true, "Mail.v2_now-1"},
        {"my photos", false, "my-photos"},
        {"-x", false, "x"},
        {"", false, "jobs"},
        {"//", false, "jobs"},
        {"caf\xc3\xa9 au lait", false, "caf-au-lait"},
    };
    char nearest[WORK_NAME_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_int_equal(work_name_ok(rows[i].name, nearest), rows[i].ok);
        assert_string_equal(nearest, rows[i].nearest);
        assert_true(work_name_ok(rows[i].nearest, nearest));
    }
}

/* A slice that comes takes its share of the queues, and no other moves. */
static void test_home(void **state)
{
    char name[32];
    unsigned moved = 0;

    (void)state;
    for (unsigned i = 0; i < 3000; i++) {
        (void)snprintf(name, sizeof name, "queue-%u", i);
        const uint32_t before = work_weight(name, 11) > work_weight(name, 12) ? 11 : 12;
        moved += work_weight(name, 13) > work_weight(name, before);
    }
    assert_in_range(moved, 900, 1100);
}

/* Every cut and every changed byte of an entry is refused, or is another entry. */
static void test_damage(void **state)
{
    uint8_t out[1024];
    struct fly_writer w = fly_writer_over(out, sizeof out);
    const struct batch_head head = {.count = 1, .wall_ms = 5, .slice_ms = 5, .boot = 1};
    const struct work_command c = {.type = WORK_PUT, .queue = "q", .data = {out, 5}};
    struct work_command got;
    struct batch_head read;

    (void)state;
    work_entry_head_put(&w, &head);
    work_command_put(&w, &c);
    for (size_t size = 0; size < w.size; size++) {
        struct fly_reader r = fly_reader_over(out, size);
        assert_true(work_entry_head_get(&r, &read, NULL) != FLY_OK ||
                    work_command_get(&r, &got, NULL) != FLY_OK);
    }
    out[1] = 2; /* a version of a newer node */
    struct fly_reader r = fly_reader_over(out, w.size);
    assert_int_equal(work_entry_head_get(&r, &read, NULL), FLY_UNIMPLEMENTED);
    out[36] = 99;
    r = fly_reader_over(out + 36, w.size - 36);
    assert_int_equal(work_command_get(&r, &got, NULL), FLY_UNIMPLEMENTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_against_the_oracle),
        cmocka_unit_test(test_plan),
        cmocka_unit_test(test_new_offsets_keep_a_due_run),
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_home),
        cmocka_unit_test(test_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * rollout: several deploys of an app at once, some of which are interrupted or fail, never leave it
 * without a copy that is well; and the next one leaves exactly what it wants.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/app/rollout.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

enum { COPIES_MAX = 256, DEPLOYS = 4, WANTED_MAX = 3, SEEDS = 20000 };

struct world {
    struct fly_rng rng;
    struct rollout_copy copies[COPIES_MAX]; /* by their ids, as all see them */
    bool alive[COPIES_MAX];
    size_t count;
};

/* One that deploys. It sees and does one thing at a time, and others come between. */
struct deploy {
    char digest[RELEASE_DIGEST_SIZE];
    struct release release;
    size_t wanted;
    size_t mine[WANTED_MAX]; /* copies that it started */
    size_t mine_count;
    size_t ends[COPIES_MAX];
    size_t end_count;
    enum { LOOKS, STARTS, WAITS, LOOKS_AGAIN, ENDS, OVER } at;
    bool fails; /* its program never gets well */
    bool falls; /* it ends again before anybody looks */
};

/* What a list shows: the copies in the order of their ids; `ids` says which they are. */
static size_t look(const struct world *w, struct rollout_copy *out, size_t *ids)
{
    size_t count = 0;

    for (size_t i = 0; i < w->count; i++) {
        if (w->alive[i]) {
            ids[count] = i;
            out[count++] = w->copies[i];
        }
    }
    return count;
}

static size_t well(const struct world *w, const struct release *release)
{
    size_t count = 0;

    for (size_t i = 0; i < w->count; i++) {
        const struct release *its = &w->copies[i].release;
        count += w->alive[i] && w->copies[i].state == ROLLOUT_WELL &&
                 (release == NULL ||
                  (its->number == release->number && strcmp(its->digest, release->digest) == 0));
    }
    return count;
}

static void begin(struct deploy *d, const char *digest, size_t wanted, bool fails)
{
    *d = (struct deploy){.wanted = wanted, .fails = fails};
    (void)snprintf(d->digest, sizeof d->digest, "%s", digest);
}

static void step(struct world *w, struct deploy *d)
{
    struct rollout_copy seen[COPIES_MAX];
    size_t ids[COPIES_MAX];
    size_t count = look(w, seen, ids);

    switch (d->at) {
    case LOOKS:
        d->release = rollout_release(seen, count, d->digest, 0);
        d->mine_count = rollout_missing(seen, count, &d->release, d->wanted);
        d->at = STARTS;
        break;
    case STARTS:
        for (size_t i = 0; i < d->mine_count; i++) {
            FLY_CHECK(w->count < COPIES_MAX);
            d->mine[i] = w->count;
            w->alive[w->count] = true;
            w->copies[w->count++] =
                (struct rollout_copy){.release = d->release, .state = ROLLOUT_STARTING};
        }
        d->at = WAITS;
        break;
    case WAITS:
        for (size_t i = 0; i < d->mine_count; i++) {
            w->copies[d->mine[i]].state = d->fails || d->falls ? ROLLOUT_DEAD : ROLLOUT_WELL;
            w->alive[d->mine[i]] = w->alive[d->mine[i]] && !d->fails;
        }
        d->at = d->fails && d->mine_count > 0 ? OVER : LOOKS_AGAIN;
        break;
    case LOOKS_AGAIN:
        count = look(w, seen, ids);
        (void)rollout_end(seen, count, &d->release, d->wanted);
        for (size_t i = 0; i < count; i++) {
            if (seen[i].ends) {
                d->ends[d->end_count++] = ids[i];
            }
        }
        d->at = ENDS;
        break;
    case ENDS:
        if (d->end_count > 0) {
            w->alive[d->ends[--d->end_count]] = false;
        }
        d->at = d->end_count > 0 ? ENDS : OVER;
        break;
    case OVER:
        break;
    }
}

static void run(struct world *w, struct deploy *d)
{
    while (d->at != OVER) {
        step(w, d);
    }
}

static void test_many_at_once(void **state)
{
    static const char *const digests[] = {"a", "b", "c"};

    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct world w = {.count = 0};
        struct deploy deploys[DEPLOYS];
        struct deploy last;
        fly_rng_seed(&w.rng, seed);
        begin(&last, "a", 1 + fly_rng_below(&w.rng, WANTED_MAX), false);
        run(&w, &last);
        for (size_t i = 0; i < DEPLOYS; i++) {
            begin(&deploys[i], digests[fly_rng_below(&w.rng, 3)],
                  1 + fly_rng_below(&w.rng, WANTED_MAX), fly_rng_below(&w.rng, 4) == 0);
            deploys[i].falls = fly_rng_below(&w.rng, 8) == 0;
        }
        for (unsigned i = 0; i < 100; i++) {
            struct deploy *d = &deploys[fly_rng_below(&w.rng, DEPLOYS)];
            step(&w, d);
            if (fly_rng_below(&w.rng, 50) == 0) {
                d->at = OVER; /* it was killed */
            }
            if (well(&w, NULL) == 0) {
                fail_msg("seed %llu: no copy is well", (unsigned long long)seed);
            }
        }
        for (size_t i = 0; i < w.count; i++) { /* those that nobody waits for any more */
            w.copies[i].state =
                w.copies[i].state == ROLLOUT_STARTING ? ROLLOUT_WELL : w.copies[i].state;
        }
        begin(&last, digests[fly_rng_below(&w.rng, 3)], 1 + fly_rng_below(&w.rng, WANTED_MAX),
              false);
        run(&w, &last);
        if (well(&w, &last.release) != last.wanted || well(&w, NULL) != last.wanted) {
            fail_msg("seed %llu: %zu copies of the last release and %zu in all, not %zu",
                     (unsigned long long)seed, well(&w, &last.release), well(&w, NULL),
                     last.wanted);
        }
    }
}

static void test_labels(void **state)
{
    static const struct {
        const char *labels;
        uint32_t number; /* 0: none */
        const char *digest;
    } rows[] = {
        {"release=7-3f9a", 7, "3f9a"},
        {"app,release=12-00ff,web", 12, "00ff"},
        {"", 0, ""},
        {"prerelease=7-3f9a", 0, ""},
        {"release=x", 0, ""},
        {"release=0-3f9a", 0, ""},
        {"release=7", 0, ""},
        {"release=99999999999-3f9a", 0, ""},
        {"release=7-0123456789abcdef0123", 0, ""},
    };
    const struct release release = {.number = 4000000000, .digest = "0123456789abcdef"};
    struct release read;
    char text[RELEASE_LABEL_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct release out = {.number = 0};
        assert_int_equal(release_of(rows[i].labels, &out), rows[i].number != 0);
        assert_int_equal(out.number, rows[i].number);
        assert_string_equal(out.digest, rows[i].digest);
    }
    release_label(&release, text);
    assert_true(release_of(text, &read));
    assert_int_equal(release_compare(&read, &release), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_many_at_once),
        cmocka_unit_test(test_labels),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

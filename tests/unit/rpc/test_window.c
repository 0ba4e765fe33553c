/* The window of a transfer, on simulated paths with one bottleneck. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/wire/window.h"

enum { PART = 64 << 10, PARTS = 2000, PARTS_MAX = WINDOW_MAX / PART };

struct path {
    int64_t round_trip_ms;
    int64_t bytes_per_s;
    int64_t later_bytes_per_s; /* for the second half of the parts */
};

/* Of the last quarter of the parts, unless it says otherwise. */
struct outcome {
    int64_t bytes_per_s;
    int64_t queued_ms; /* the longest wait of a part at the bottleneck */
    size_t in_flight;
    size_t in_flight_ever;
};

static struct outcome simulate(struct path path)
{
    static struct {
        int64_t sent_us;
        int64_t answered_us;
        size_t answered; /* parts, when it was sent */
    } parts[PARTS];
    struct window w = window_make(PART);
    struct outcome out = {0};
    int64_t now_us = 0;
    int64_t free_us = 0;
    size_t sent = 0;

    window_sample(&w, 50, path.round_trip_ms); /* a transfer begins with an empty call */
    for (size_t answered = 0; answered < PARTS; answered++) {
        for (; sent < PARTS && window_has_room(&w, (sent - answered) * PART, WINDOW_MAX); sent++) {
            const int64_t rate = sent < PARTS / 2 ? path.bytes_per_s : path.later_bytes_per_s;
            const int64_t queued_us = free_us > now_us ? free_us - now_us : 0;
            const size_t in_flight = sent + 1 - answered;
            free_us = now_us + queued_us + INT64_C(1000000) * PART / rate;
            parts[sent].sent_us = now_us;
            parts[sent].answered_us = free_us + 1000 * path.round_trip_ms;
            parts[sent].answered = answered;
            out.in_flight_ever = in_flight > out.in_flight_ever ? in_flight : out.in_flight_ever;
            if (sent >= PARTS / 4 * 3) {
                out.queued_ms = queued_us / 1000 > out.queued_ms ? queued_us / 1000 : out.queued_ms;
                out.in_flight = in_flight > out.in_flight ? in_flight : out.in_flight;
            }
        }
        now_us = parts[answered].answered_us;
        window_sample(&w, (answered + 1 - parts[answered].answered) * PART,
                      (now_us - parts[answered].sent_us) / 1000);
    }
    out.bytes_per_s =
        INT64_C(1000000) * PART * (PARTS / 4) / (now_us - parts[PARTS / 4 * 3 - 1].answered_us);
    return out;
}

static void test_fills_the_path_with_a_short_queue(void **state)
{
    static const int64_t round_trips_ms[] = {1, 30, 150, 400, 800};
    static const int64_t rates[] = {250000, 1000000, 4000000};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(round_trips_ms); i++) {
        for (size_t k = 0; k < FLY_ARRAY_COUNT(rates); k++) {
            const struct outcome out =
                simulate((struct path){round_trips_ms[i], rates[k], rates[k]});
            assert_true(out.bytes_per_s >= rates[k] * 85 / 100);
            assert_true(out.queued_ms <= WINDOW_ALLOWANCE_MAX_MS + 1000 * PART / rates[k]);
        }
    }
}

static void test_stops_at_its_limit(void **state)
{
    (void)state;
    assert_int_equal(simulate((struct path){400, 1000000000, 1000000000}).in_flight_ever,
                     PARTS_MAX);
}

/* A part takes 4 s, and a keepalive that waited behind a second one would come too late. */
static void test_slow_link_has_one_part(void **state)
{
    (void)state;
    assert_int_equal(simulate((struct path){20, 16000, 16000}).in_flight_ever, 1);
    assert_int_equal(simulate((struct path){800, 16000, 16000}).in_flight_ever, 1);
}

static void test_follows_a_changing_rate(void **state)
{
    const struct outcome slower = simulate((struct path){150, 20000000, 16000});
    const struct outcome faster = simulate((struct path){150, 16000, 10000000});

    (void)state;
    assert_int_equal(slower.in_flight_ever, PARTS_MAX);
    assert_int_equal(slower.in_flight, 1);
    assert_true(faster.bytes_per_s >= 9000000);
}

static void test_any_samples_keep_the_bounds(void **state)
{
    struct window w = window_make(PART);
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int i = 0; i < 100000; i++) {
        const uint64_t bytes = fly_rng_next(&rng) >> fly_rng_next(&rng) % 64;
        window_sample(&w, bytes, (int64_t)(fly_rng_next(&rng) >> fly_rng_next(&rng) % 64));
        assert_true(w.size >= PART && w.size <= WINDOW_MAX);
        assert_true(window_has_room(&w, 0, 0));
        assert_false(window_has_room(&w, 1, 0));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fills_the_path_with_a_short_queue),
        cmocka_unit_test(test_stops_at_its_limit),
        cmocka_unit_test(test_slow_link_has_one_part),
        cmocka_unit_test(test_follows_a_changing_rate),
        cmocka_unit_test(test_any_samples_keep_the_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

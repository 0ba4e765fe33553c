/* retain: what is kept is the newest, whole, and within both bounds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/rng.h"
#include "proto/events/past.h"
#include "proto/events/retain.h"

static struct event event_of(uint64_t seq, struct fly_rng *rng)
{
    struct event e = {.slice = 7, .incarnation = 9, .seq = seq, .type = EVENT_MACHINE_ADDED};
    size_t name = 1 + fly_rng_below(rng, 60);

    memset(e.machine, 'm', name);
    memcpy(e.region, "SIN", 4);
    e.cores = (uint32_t)seq;
    return e;
}

static void test_window(void **state)
{
    static const struct {
        const char *what;
        uint32_t events_max;
        uint32_t bytes_max;
    } rows[] = {
        {"bounded by count", 10, 100000},
        {"bounded by bytes", 1000, 700},
        {"barely one", 5, EVENT_BODY_BYTES_MAX},
    };
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 3);
    for (size_t row = 0; row < sizeof rows / sizeof rows[0]; row++) {
        struct retain r;
        void *memory = calloc(1, retain_size(rows[row].events_max, rows[row].bytes_max));
        assert_non_null(memory);
        retain_init(&r, memory, rows[row].events_max, rows[row].bytes_max);
        retain_start(&r, 41);
        assert_int_equal(retain_first(&r), 42);
        for (uint64_t seq = 42; seq < 5000; seq++) {
            struct event e = event_of(seq, &rng);
            retain_add(&r, &e);
            uint64_t first = retain_first(&r);
            size_t bytes = 0;
            assert_true(first <= seq && seq - first < rows[row].events_max);
            for (uint64_t at = first; at <= seq; at++) {
                struct fly_bytes body = retain_at(&r, at);
                struct event back;
                assert_int_equal(event_decode(body.data, body.size, 7, 9, &back, NULL), FLY_OK);
                if (back.seq != at || back.cores != (uint32_t)at) {
                    fail_msg("%s: event %llu", rows[row].what, (unsigned long long)at);
                }
                bytes += body.size;
            }
            assert_true(bytes <= rows[row].bytes_max);
            assert_int_equal(retain_at(&r, first - 1).size, 0);
            assert_int_equal(retain_at(&r, seq + 1).size, 0);
        }
        free(memory);
    }
}

static void expect_whole(const struct retain *r, uint64_t last)
{
    assert_int_equal(r->last, last);
    for (uint64_t seq = retain_first(r); seq <= last; seq++) {
        struct fly_bytes body = retain_at(r, seq);
        struct event back;
        assert_int_equal(event_decode(body.data, body.size, 7, 9, &back, NULL), FLY_OK);
        assert_int_equal(back.seq, seq);
    }
}

/* What is taken back and added again is there once, and what stood before it stays. */
static void test_back(void **state)
{
    enum { EVENTS = 50, BYTES = 3000 };
    void *memory = calloc(1, retain_size(EVENTS, BYTES));
    struct retain r;
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 4);
    retain_init(&r, memory, EVENTS, BYTES);
    for (int round = 0; round < 5000; round++) {
        struct event e = event_of(r.last + 1, &rng);
        retain_add(&r, &e);
        if (fly_rng_below(&rng, 10) == 0) {
            uint64_t first = retain_first(&r);
            uint64_t last = r.last - fly_rng_below(&rng, r.last < 60 ? r.last : 60);
            retain_back(&r, last);
            assert_int_equal(retain_first(&r), last >= first ? first : last + 1);
        }
        expect_whole(&r, r.last);
    }
    retain_back(&r, r.last + 5);
    assert_int_equal(r.count, 0);
    free(memory);
}

/* Older events come in before the first; what is there stays, and makes room as ever. */
static void test_before(void **state)
{
    enum { EVENTS = 50, BYTES = 3000 };
    void *memory = calloc(1, retain_size(EVENTS, BYTES));
    struct retain r;
    struct fly_rng rng;
    unsigned added = 0;
    unsigned full = 0;

    (void)state;
    fly_rng_seed(&rng, 6);
    retain_init(&r, memory, EVENTS, BYTES);
    retain_start(&r, 100000);
    for (int round = 0; round < 15000; round++) {
        uint64_t first = retain_first(&r);
        uint64_t last = r.last;
        if (fly_rng_below(&rng, 3) > 0) {
            struct event e = event_of(first - 1, &rng);
            bool there = retain_add_before(&r, &e);
            assert_int_equal(retain_first(&r), there ? first - 1 : first);
            added += there;
            full += !there;
        } else {
            struct event e = event_of(last + 1, &rng);
            retain_add(&r, &e);
            last++;
        }
        expect_whole(&r, last);
        if (fly_rng_below(&rng, 200) == 0) {
            retain_start(&r, last);
        }
    }
    assert_true(added > 1000 && full > 1000);
    free(memory);
}

/* A ring through its stored form: all of it, or up to an earlier moment; else nothing. */
static void test_past(void **state)
{
    enum { EVENTS = 9000, BYTES = 1 << 20 };
    struct retain from;
    struct retain to;
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 5);
    retain_init(&from, calloc(1, retain_size(EVENTS, BYTES)), EVENTS, BYTES);
    retain_init(&to, calloc(1, retain_size(EVENTS, BYTES)), EVENTS, BYTES);
    retain_start(&from, 100);
    uint8_t none[64];
    assert_in_range(past_size_max(&from), 1, sizeof none);
    assert_int_equal(past_encode(&from, 7, 9, none), 0);
    while (from.last < 8000) { /* more than one message */
        struct event e = event_of(from.last + 1, &rng);
        retain_add(&from, &e);
    }
    uint8_t *data = malloc(past_size_max(&from));
    size_t size = past_encode(&from, 7, 9, data);
    uint64_t first = retain_first(&from);
    assert_false(past_decode(data, size, 7, 9, 8000, &to)); /* not sealed */
    past_seal(data, size);

    const struct {
        uint64_t incarnation;
        uint64_t last;
        size_t size;
        bool whole;
    } rows[] = {
        {9, 8000, size, true},  {9, 7777, size, true},       {9, first, size, true},
        {9, 8001, size, false}, {9, first - 1, size, false}, {8, 8000, size, false},
        {9, 8000, 0, false},    {9, 8000, size - 1, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        bool whole = past_decode(data, rows[i].size, 7, rows[i].incarnation, rows[i].last, &to);
        assert_int_equal(whole, rows[i].whole);
        assert_int_equal(retain_first(&to), whole ? first : rows[i].last + 1);
        expect_whole(&to, rows[i].last);
    }
    for (int i = 0; i < 200; i++) {
        size_t at = (size_t)fly_rng_below(&rng, size);
        data[at] ^= 1;
        assert_false(past_decode(data, size, 7, 9, 8000, &to));
        data[at] ^= 1;
    }
    free(data);
    free(from.entries);
    free(to.entries);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_window), cmocka_unit_test(test_back),
                                       cmocka_unit_test(test_before), cmocka_unit_test(test_past)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

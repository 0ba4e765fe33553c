/* history: page after page, each event that is kept comes once, the newest first. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/events/core/history.h"
#include "proto/base/rng.h"

enum { SLICES = 5, RING = 100, BYTES = 1 << 16 };

static void add(struct retain *r, uint32_t tag, int64_t time_ms)
{
    const struct event e = {.slice = tag,
                            .incarnation = tag,
                            .seq = r->last + 1,
                            .type = EVENT_VM_STARTED,
                            .time_ms = time_ms};

    retain_add(r, &e);
}

/* A page of at most `limit`, from `place` on; its events are checked against what came before. */
static uint32_t read_page(const struct retain *rings, struct cursors *place, bool first,
                          uint32_t limit, uint64_t *told, int64_t *time_ms)
{
    static struct history h;
    struct event e;
    uint32_t count = 0;

    history_begin(&h, "");
    for (uint32_t i = 0; i < SLICES; i++) {
        assert_true(history_add(&h, i + 1, i + 1, &rings[i],
                                history_first(i + 1, i + 1, rings[i].last, first ? NULL : place),
                                false));
    }
    for (; count < limit && history_next(&h, &e); count++) {
        assert_int_equal(e.seq, told[e.slice - 1] - 1);
        assert_true(e.time_ms <= *time_ms);
        told[e.slice - 1] = e.seq;
        *time_ms = e.time_ms;
    }
    history_place(&h, place);
    return count;
}

static void test_pages(void **state)
{
    struct retain rings[SLICES];
    struct fly_rng rng;

    (void)state;
    for (uint64_t seed = 1; seed < 200; seed++) {
        uint64_t told[SLICES];
        uint64_t firsts[SLICES];
        uint32_t kept = 0;
        fly_rng_seed(&rng, seed);
        for (uint32_t i = 0; i < SLICES; i++) {
            retain_init(&rings[i], calloc(1, retain_size(RING, BYTES)), RING, BYTES);
        }
        int64_t now_ms = 1000;
        for (uint64_t left = fly_rng_below(&rng, 900); left > 0; left--) {
            uint32_t i = (uint32_t)fly_rng_below(&rng, SLICES - (seed % 2));
            now_ms += (int64_t)fly_rng_below(&rng, 3);
            add(&rings[i], i + 1, now_ms);
        }
        for (uint32_t i = 0; i < SLICES; i++) {
            told[i] = rings[i].last + 1;
            firsts[i] = retain_first(&rings[i]);
            kept += rings[i].count;
        }
        struct cursors place = {.count = 0};
        uint32_t count = read_page(rings, &place, true, 7, told, &now_ms);
        while (place.count > 0) {
            uint32_t limit = 1 + (uint32_t)fly_rng_below(&rng, 50);
            count += read_page(rings, &place, false, limit, told, &now_ms);
        }
        assert_int_equal(count, kept);
        for (uint32_t i = 0; i < SLICES; i++) {
            assert_int_equal(told[i], firsts[i]);
            free(rings[i].entries);
        }
    }
}

/* Between two pages, the place travels as text. */
static void page_through(uint32_t slices)
{
    enum { EACH = 3, PAGE = 50, SMALL_BYTES = 1 << 13 };
    static struct history h;
    static char text[CURSORS_TEXT_SIZE];
    struct retain *rings = calloc(slices, sizeof *rings);
    struct cursors place = {.count = 0};
    int64_t time_ms = 0;
    struct event e;

    for (uint32_t i = 0; i < slices; i++) {
        retain_init(&rings[i], calloc(1, retain_size(RING, SMALL_BYTES)), RING, SMALL_BYTES);
    }
    for (uint32_t i = 0; i < EACH * slices; i++) {
        add(&rings[i % slices], i % slices + 1, ++time_ms);
    }
    for (bool first = true; first || cursors_parse(text, &place); first = false) {
        history_begin(&h, "");
        for (uint32_t i = 0; i < slices; i++) {
            const uint64_t from = history_first(i + 1, i + 1, EACH, first ? NULL : &place);
            assert_true(history_add(&h, i + 1, i + 1, &rings[i], from, false));
        }
        for (uint32_t count = 0; count < PAGE && history_next(&h, &e); count++) {
            assert_int_equal(e.time_ms, time_ms--);
        }
        history_place(&h, &place);
        (void)cursors_format(&place, text);
    }
    assert_int_equal(time_ms, 0);
    for (uint32_t i = 0; i < slices; i++) {
        free(rings[i].entries);
    }
    free(rings);
}

static void test_many_slices(void **state)
{
    (void)state;
    page_through(64);
    page_through(65);
    page_through(256);
}

/* What a ring has lost since the last page, and a log that began anew, end there. */
static void test_gone(void **state)
{
    struct retain ring;
    struct cursors place = {.count = 0};
    struct event e;
    static struct history h;

    (void)state;
    retain_init(&ring, calloc(1, retain_size(RING, BYTES)), RING, BYTES);
    add(&ring, 1, 5);
    (void)cursors_put(&place, (struct cursor){.slice = 1, .incarnation = 1, .seq = 1});
    history_begin(&h, "");
    assert_true(history_add(&h, 1, 2, &ring, history_first(1, 2, ring.last, &place), false));
    assert_false(history_next(&h, &e));
    for (int i = 0; i < RING; i++) {
        add(&ring, 1, 6);
    }
    assert_true(history_add(&h, 1, 1, &ring, history_first(1, 1, ring.last, &place), false));
    assert_false(history_next(&h, &e));
    history_begin(&h, "");
    for (uint32_t i = 0; i < CURSORS_MAX; i++) {
        assert_true(history_add(&h, i + 1, 1, &ring, 1, false));
    }
    assert_false(history_add(&h, CURSORS_MAX + 1, 1, &ring, 1, false));
    free(ring.entries);
}

/* A peek tells the next event, whichever fields that has, and passing it equals reading it. */
static void test_peek(void **state)
{
    const struct event events[] = {
        {.seq = 1, .type = EVENT_VM_DESTROYED, .time_ms = 7, .vm = 9, .name = "n", .machine = "a"},
        {.seq = 2, .type = EVENT_MACHINE_ADDED, .machine = "b", .region = "SIN"},
        {.seq = 3, .type = EVENT_VM_STARTED, .time_ms = -1, .name = "a", .region = "SIN"},
        {.seq = 4, .type = EVENT_VM_CHANGED}};
    static struct history h;
    struct retain ring;
    struct event e;

    (void)state;
    retain_init(&ring, calloc(1, retain_size(RING, BYTES)), RING, BYTES);
    for (size_t i = 0; i < 4; i++) {
        retain_add(&ring, &events[i]);
    }
    history_begin(&h, "");
    assert_true(history_add(&h, 1, 1, &ring, ring.last, false));
    for (size_t i = 4; i-- > 0;) {
        const struct event_glance *next = history_peek(&h);
        assert_non_null(next);
        assert_int_equal(next->seq, events[i].seq);
        assert_int_equal(next->type, events[i].type);
        assert_int_equal(next->time_ms, events[i].time_ms);
        assert_string_equal(next->machine, events[i].machine);
        assert_true(history_next(&h, i > 0 ? NULL : &e));
    }
    assert_int_equal(e.vm, 9);
    assert_null(history_peek(&h));
    free(ring.entries);
}

/* The first slice's clock was two hours behind for its fourth event. */
static void test_slow_clock(void **state)
{
    static const int minutes_ago[2][5] = {{500, 50, 40, 150, 20}, {400, 130, 90, 70, 10}};
    static struct history h;
    const int64_t now_ms = INT64_C(1800000000000);
    struct retain rings[2];
    struct event e;
    int sum = 0;

    (void)state;
    history_begin(&h, "");
    for (uint32_t i = 0; i < 2; i++) {
        retain_init(&rings[i], calloc(1, retain_size(RING, BYTES)), RING, BYTES);
        for (size_t k = 0; k < 5; k++) {
            add(&rings[i], i + 1, now_ms - minutes_ago[i][k] * INT64_C(60000));
        }
        assert_true(history_add(&h, i + 1, i + 1, &rings[i], rings[i].last, false));
    }
    while (history_peek(&h) != NULL) {
        if (!history_skip_older(&h, now_ms - 3600000)) {
            assert_true(history_next(&h, &e));
            sum += (int)((now_ms - e.time_ms) / 60000);
        }
    }
    assert_int_equal(sum, 10 + 20 + 40 + 50);
    free(rings[0].entries);
    free(rings[1].entries);
}

/* The ring has wrapped. An end without an owner may be any machine's. */
static void test_one_machine(void **state)
{
    enum { KEPT = 20000, ADDED = 33333, MACHINES = 3001, UNOWNED = 25000 };
    static struct history h;
    struct retain ring;
    struct event e;
    uint32_t looks = 0;
    uint64_t expected = ADDED - ADDED % MACHINES + 7;
    uint64_t seen = ADDED;
    bool has_unowned = false;

    (void)state;
    retain_init(&ring, calloc(1, retain_size(KEPT, 4 << 20)), KEPT, 4 << 20);
    for (uint64_t seq = 1; seq <= ADDED; seq++) {
        e = (struct event){
            .seq = seq, .type = EVENT_VM_DESTROYED, .time_ms = INT64_C(1800000000000)};
        e.owner[0] = seq == UNOWNED ? '\0' : 'a';
        (void)snprintf(e.machine, sizeof e.machine, "m-%u", (unsigned)(seq % MACHINES));
        retain_add(&ring, &e);
    }
    history_begin(&h, "M-7");
    assert_true(history_add(&h, 1, 1, &ring, ring.last, false));
    for (; history_next(&h, &e); looks++) {
        assert_in_range(seen - e.seq, 0, RETAIN_SEEK_MAX + 1);
        seen = e.seq;
        has_unowned |= e.seq == UNOWNED;
        if (strcmp(e.machine, "m-7") == 0) {
            assert_int_equal(e.seq, expected);
            expected -= MACHINES;
        }
    }
    assert_true(has_unowned);
    assert_true(expected < retain_first(&ring));
    assert_int_equal(seen, retain_first(&ring));
    assert_in_range(looks, 1, 40);
    free(ring.entries);
}

/* The machine's only event is from a boot in 1970, and older than one of last week. */
static void test_one_machine_after_a_boot_in_1970(void **state)
{
    static struct history h;
    const int64_t now_ms = INT64_C(1800000000000);
    struct retain ring;
    struct event e = {.seq = 1, .type = EVENT_VM_STARTED, .time_ms = 5000, .machine = "board"};

    (void)state;
    retain_init(&ring, calloc(1, retain_size(RING, BYTES)), RING, BYTES);
    retain_add(&ring, &e);
    add(&ring, 1, now_ms - 7 * INT64_C(86400000));
    add(&ring, 1, now_ms);
    history_begin(&h, "board");
    assert_true(history_add(&h, 1, 1, &ring, ring.last, false));
    while (history_peek(&h) != NULL) {
        if (!history_skip_older(&h, now_ms - 3600000)) {
            assert_true(history_next(&h, &e));
            assert_string_not_equal(e.machine, "board");
        }
    }
    free(ring.entries);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_pages),
                                       cmocka_unit_test(test_slow_clock),
                                       cmocka_unit_test(test_many_slices),
                                       cmocka_unit_test(test_one_machine),
                                       cmocka_unit_test(test_gone),
                                       cmocka_unit_test(test_peek),
                                       cmocka_unit_test(test_one_machine_after_a_boot_in_1970)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

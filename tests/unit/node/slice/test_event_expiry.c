/* event_expiry: a ring keeps its recent events whole, and its resident memory levels off. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/slice/event_expiry.h"

enum { EVENTS_MAX = 65536, BYTES_MAX = 2 << 20, INCARNATION = 9, MARGIN = 48, PER_DAY = 100 };

static const int64_t day_ms = 86400000;

struct fixture {
    uint8_t *memory; /* the ring, between two margins that belong to its neighbours */
    size_t size;
    struct retain ring;
    struct event_expiry expiry;
};

static int set_up(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->size = MARGIN + retain_size(EVENTS_MAX, BYTES_MAX) + MARGIN;
    f->memory = mmap(NULL, f->size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(f->memory != MAP_FAILED);
    (void)madvise(f->memory, f->size, MADV_NOHUGEPAGE);
    memset(f->memory, 1, MARGIN);
    memset(f->memory + f->size - MARGIN, 1, MARGIN);
    retain_init(&f->ring, f->memory + MARGIN, EVENTS_MAX, BYTES_MAX);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(munmap(f->memory, f->size), 0);
    free(f);
    return 0;
}

static void add_events(struct retain *ring, int count)
{
    for (int i = 0; i < count; i++) {
        struct event event = {.seq = ring->last + 1, .type = EVENT_MACHINE_ADDED};
        memset(event.machine, 'm', 1 + event.seq % 60);
        retain_add(ring, &event);
    }
}

static void expect_whole(const struct fixture *f)
{
    for (uint64_t seq = retain_first(&f->ring); seq <= f->ring.last; seq++) {
        const struct fly_bytes body = retain_at(&f->ring, seq);
        struct event event;
        assert_int_equal(event_decode(body.data, body.size, 7, INCARNATION, &event, NULL), FLY_OK);
        assert_int_equal(event.seq, seq);
    }
    assert_int_equal(f->memory[MARGIN - 1], 1);
    assert_int_equal(f->memory[f->size - MARGIN], 1);
}

static size_t resident_bytes(const struct fixture *f)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    size_t bytes = 0;

    for (size_t offset = 0; offset < f->size; offset += page) {
        unsigned char flags = 0;
        assert_int_equal(mincore(f->memory + offset, 1, &flags), 0);
        bytes += (flags & 1) != 0 ? page : 0;
    }
    return bytes;
}

/* Both the entries and the bytes wrap around in these years. */
static void test_memory_levels_off(void **state)
{
    struct fixture *f = *state;
    size_t plateau = 0;

    for (int day = 1; day <= 1000; day++) {
        add_events(&f->ring, PER_DAY);
        event_expiry_tick(&f->expiry, &f->ring, INCARNATION, day * day_ms);
        plateau = day == EVENT_EXPIRY_DAYS ? resident_bytes(f) : plateau;
        if (day > EVENT_EXPIRY_DAYS && day % 20 == 0) {
            assert_in_range(f->ring.count, EVENT_EXPIRY_DAYS * PER_DAY,
                            (EVENT_EXPIRY_DAYS + EVENT_EXPIRY_STEP_DAYS) * PER_DAY);
            assert_in_range(resident_bytes(f), 1, plateau * 3 / 2);
            expect_whole(f);
        }
    }
}

static void test_an_idle_ring_keeps_its_newest_events(void **state)
{
    struct fixture *f = *state;

    add_events(&f->ring, 5000);
    for (int year = 0; year < 3; year++) {
        event_expiry_tick(&f->expiry, &f->ring, INCARNATION, day_ms * 365 * year);
        assert_int_equal(f->ring.count, year == 0 ? 5000 : EVENT_EXPIRY_KEPT);
        assert_int_equal(f->ring.last, 5000);
        expect_whole(f);
    }
}

static void test_the_events_of_a_new_log_are_new(void **state)
{
    struct fixture *f = *state;

    add_events(&f->ring, 5000);
    event_expiry_tick(&f->expiry, &f->ring, INCARNATION - 1, 0);
    retain_start(&f->ring, 0);
    add_events(&f->ring, 3000);
    event_expiry_tick(&f->expiry, &f->ring, INCARNATION, EVENT_EXPIRY_DAYS * day_ms);
    assert_int_equal(f->ring.count, 3000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_memory_levels_off, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_idle_ring_keeps_its_newest_events, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_the_events_of_a_new_log_are_new, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

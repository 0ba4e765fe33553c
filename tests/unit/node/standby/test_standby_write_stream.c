/* When the primary of a synchronous standby acknowledges writes and flushes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "node/platform/standby/core/write_stream.h"
#include "proto/base/check.h"

enum { ID = 7 };

static struct write_stream in_phase(enum write_stream_phase phase)
{
    struct write_stream s = {0};

    if (phase != STREAM_ALONE) {
        assert_true(write_stream_begin(&s, ID, 0));
    }
    while (s.phase < phase && s.phase < STREAM_ENTERING) {
        (void)write_stream_queue(&s, 10);
        write_stream_close_batch(&s);
        assert_true(write_stream_confirm(&s, s.queued - 1, 0));
    }
    if (phase >= STREAM_LIVE) {
        assert_true(write_stream_confirm(&s, s.queued, 0));
    }
    if (phase == STREAM_BROKEN) {
        write_stream_break(&s);
    }
    assert_int_equal(s.phase, phase);
    return s;
}

static void test_who_releases_a_flush(void **state)
{
    static const struct {
        enum write_stream_phase phase;
        bool at_once, after_confirmation, after_break;
    } rows[] = {
        {STREAM_ALONE, true, true, true},        {STREAM_FIRST_BATCH, true, true, true},
        {STREAM_SECOND_BATCH, true, true, true}, {STREAM_ENTERING, false, true, true},
        {STREAM_LIVE, false, true, false},       {STREAM_BROKEN, false, false, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct write_stream s = in_phase(rows[i].phase);
        const uint64_t flush = write_stream_queue_flush(&s, 1);
        assert_false(write_stream_confirm(&s, flush + 1, 0));
        assert_int_equal(write_stream_releases_flush(&s, flush), rows[i].at_once);
        struct write_stream confirmed = s;
        (void)write_stream_confirm(&confirmed, flush, 0);
        assert_int_equal(write_stream_releases_flush(&confirmed, flush),
                         rows[i].after_confirmation);
        write_stream_break(&s);
        write_stream_end(&s, ID + 1);
        assert_int_equal(write_stream_releases_flush(&s, flush), rows[i].after_break);
        write_stream_end(&s, ID);
        assert_true(write_stream_releases_flush(&s, flush));
    }
}

static void test_a_waiver_covers_no_later_flush(void **state)
{
    struct write_stream s = in_phase(STREAM_BROKEN);
    const uint64_t first = write_stream_queue_flush(&s, 1);
    const uint64_t second = write_stream_queue_flush(&s, 1);

    (void)state;
    write_stream_waive(&s, first);
    assert_false(write_stream_begin(&s, ID + 1, 0));
    assert_true(write_stream_releases_flush(&s, first));
    assert_false(write_stream_releases_flush(&s, second));
}

static void test_a_silent_standby_delays_no_program_for_long(void **state)
{
    struct write_stream s = in_phase(STREAM_FIRST_BATCH);

    (void)state;
    assert_true(write_stream_admits_write(&s, write_stream_queue(&s, STREAM_WINDOW_BYTES)));
    assert_false(write_stream_admits_write(&s, write_stream_queue(&s, 1)));
    assert_false(write_stream_is_overdue(&s, true, STREAM_PATIENCE_MS - 1));
    assert_false(write_stream_is_overdue(&s, false, STREAM_PATIENCE_MS));
    assert_true(write_stream_is_overdue(&s, true, STREAM_PATIENCE_MS));
    write_stream_break(&s);
    assert_true(write_stream_admits_write(&s, s.queued));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_releases_a_flush),
        cmocka_unit_test(test_a_waiver_covers_no_later_flush),
        cmocka_unit_test(test_a_silent_standby_delays_no_program_for_long),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

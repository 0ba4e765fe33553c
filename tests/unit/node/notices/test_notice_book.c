/* notice_book: which events become notices, when an end is announced, and what withdraws that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/notices/core/book.h"
#include "proto/base/check.h"
#include "proto/events/notice.h"

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, VM = 7 };

static const int64_t start_ms = INT64_C(1800000000000);
static struct notice_book book;

static int clear(void **state)
{
    (void)state;
    notice_book_clear(&book);
    return 0;
}

static struct event event_of(uint8_t type, int64_t life_ms)
{
    return (struct event){.type = type,
                          .vm = VM,
                          .time_ms = start_ms,
                          .ends_ms = life_ms != 0 ? start_ms + life_ms : 0,
                          .owner = "ana",
                          .machine = "m1",
                          .tenure = {.reserved = true, .started_ms = start_ms}};
}

static void take(uint8_t type, int64_t life_ms)
{
    const struct event e = event_of(type, life_ms);

    notice_book_take_event(&book, &e);
}

/* The texts of all notices at that time after the start, with a semicolon after each. */
static const char *told(int64_t after_ms)
{
    static char all[4 * NOTICE_TEXT_SIZE];
    char text[NOTICE_TEXT_SIZE];

    all[0] = '\0';
    notice_book_pass_time(&book, start_ms + after_ms);
    for (uint64_t i = notice_book_first(&book); i < book.count; i++) {
        const struct notice *n = notice_book_at(&book, i, start_ms + after_ms);
        if (n != NULL) {
            notice_text(n, text);
            (void)snprintf(all + strlen(all), sizeof all - strlen(all), "%s;", text);
        }
    }
    return all;
}

static void an_event_is_told_once_and_only_if_it_is_news(void **state)
{
    static const struct {
        uint8_t type;
        uint32_t waited_ms;
        uint32_t starts_s;
        const char *by;
        const char *expected;
    } cases[] = {
        {EVENT_VM_STARTED, NOTICE_WAITED_MIN_MS - 1, 0, "ana", ""},
        {EVENT_VM_STARTED, NOTICE_WAITED_MIN_MS, 0, "ana", "ana's turn on m1 has begun;"},
        {EVENT_VM_BOOKED, 0, 1, "ana", ""},
        {EVENT_VM_STARTED, 0, 1, "", "ana's booking on m1 has begun;"},
        {EVENT_VM_CHANGED, 0, 0, "ben", ""},
        {EVENT_VM_DESTROYED, 0, 0, "", ""},
        {EVENT_VM_DESTROYED, 0, 0, "ana", ""},
        {EVENT_VM_DESTROYED, 0, 0, "ben", "ben has ended ana's reservation on m1;"},
        {EVENT_VM_UNBOOKED, 0, 1, "ben", "ben has ended ana's reservation on m1;"},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct event e = event_of(cases[i].type, 0);
        e.tenure.waited_ms = cases[i].waited_ms;
        e.starts_s = cases[i].starts_s;
        (void)snprintf(e.by, sizeof e.by, "%s", cases[i].by);
        notice_book_take_event(&book, &e);
        notice_book_take_event(&book, &e);
        assert_string_equal(told(0), cases[i].expected);
        assert_string_equal(told(NOTICE_KEPT_MS), "");
        (void)clear(state);
        e.tenure.reserved = false;
        notice_book_take_event(&book, &e);
        assert_string_equal(told(0), "");
    }
}

static void an_end_is_told_ahead(void **state)
{
    static const struct {
        int64_t life_ms;
        int64_t due_ms;
        const char *expected;
    } cases[] = {
        {INT64_C(8) * HOUR_MS, INT64_C(465) * MINUTE_MS, "ana's reservation on m1 ends in 15m;"},
        {INT64_C(20) * MINUTE_MS, INT64_C(15) * MINUTE_MS, "ana's reservation on m1 ends in 5m;"},
        {NOTICE_LIFE_MIN_MS - 1, NOTICE_LIFE_MIN_MS - 2, ""},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        take(EVENT_VM_STARTED, cases[i].life_ms);
        assert_string_equal(told(cases[i].due_ms - 1), "");
        assert_string_equal(told(cases[i].due_ms), cases[i].expected);
        assert_string_equal(told(cases[i].life_ms - 1), cases[i].expected);
        (void)clear(state);
    }
}

static void an_extension_or_a_release_withdraws_the_notice(void **state)
{
    char first[NOTICE_ID_SIZE];
    char second[NOTICE_ID_SIZE];

    (void)state;
    take(EVENT_VM_STARTED, HOUR_MS);
    assert_string_not_equal(told(INT64_C(50) * MINUTE_MS), "");
    notice_id(&book.notices[0], first);
    take(EVENT_VM_CHANGED, INT64_C(2) * HOUR_MS);
    assert_string_equal(told(HOUR_MS), "");
    assert_string_equal(told(INT64_C(110) * MINUTE_MS), "ana's reservation on m1 ends in 10m;");
    notice_id(&book.notices[1], second);
    assert_string_not_equal(first, second);
    take(EVENT_VM_DESTROYED, INT64_C(2) * HOUR_MS);
    assert_string_equal(told(INT64_C(111) * MINUTE_MS), "");
    assert_int_equal(book.end_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_event_is_told_once_and_only_if_it_is_news, clear),
        cmocka_unit_test_teardown(an_end_is_told_ahead, clear),
        cmocka_unit_test_teardown(an_extension_or_a_release_withdraws_the_notice, clear),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

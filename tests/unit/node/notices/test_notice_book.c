/* notice_book: which events become notices, when an end is announced, and what withdraws that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/notices/core/message.h"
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
    struct notice_message m;

    all[0] = '\0';
    notice_book_pass_time(&book, start_ms + after_ms);
    for (uint64_t i = notice_book_first(&book); i < book.count; i++) {
        const struct notice *n = notice_book_at(&book, i, start_ms + after_ms);
        if (n != NULL) {
            (void)snprintf(all + strlen(all), sizeof all - strlen(all), "%s;",
                           notice_message_fill(&m, n)->text);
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

/* --- what upsets a plan --- */

enum { TAG = 5, DAY_MS = 24 * HOUR_MS };

#define BOOKING "ana's booking VM of m1 from 2027-01-22 08:00 UTC until 2027-01-22 10:00 UTC"

/* One event for each letter. Those in capitals are about another machine. */
static struct event step_of(char letter, uint64_t seq)
{
    struct event e = event_of(EVENT_VM_UNBOOKED, INT64_C(7) * DAY_MS + 2 * HOUR_MS);
    const struct event cordon = {.type = EVENT_MACHINE_CORDONED, .by = "ben", .note = "fan"};
    const struct event care = {.type = EVENT_MACHINE_CHANGED, .care = {.output = "no ping"}};

    e.vm = vmid_make(TAG, 1);
    e.starts_s = (uint32_t)((start_ms + INT64_C(7) * DAY_MS) / 1000);
    e = strchr("cCiu", letter) != NULL ? cordon : strchr("dlp", letter) != NULL ? care : e;
    e.type = letter == 'b'                  ? EVENT_VM_BOOKED
             : letter == 's'                ? EVENT_VM_STARTED
             : letter == 'u'                ? EVENT_MACHINE_UNCORDONED
             : strchr("hk", letter) != NULL ? EVENT_VM_CHANGED
                                            : e.type;
    e.shortened = strchr("hk", letter) != NULL;
    e.end_cause = letter == 'm' ? END_MISSED : 0;
    e.care.state = strchr("dl", letter) != NULL ? CARE_DOWN : CARE_NONE;
    e.care_change = letter == 'd'   ? CARE_CHANGE_DOWN
                    : letter == 'l' ? CARE_CHANGE_CLEANED
                    : letter == 'p' ? CARE_CHANGE_UP
                                    : 0;
    (void)fly_copy_string(e.by, sizeof e.by,
                          strchr("cCuxh", letter) != NULL ? "ben"
                          : strchr("ok", letter) != NULL  ? "ana"
                                                          : "");
    (void)fly_copy_string(e.machine, sizeof e.machine, letter == 'C' ? "m2" : "m1");
    e.slice = TAG;
    e.seq = seq;
    e.time_ms = start_ms;
    return e;
}

static void play(const char *story)
{
    for (size_t i = 0; story[i] != '\0'; i++) {
        const struct event e = step_of(story[i], i + 1);
        notice_book_take_event(&book, &e);
    }
}

/* As `told`, with "VM" for the id. */
static const char *told_of_booking(int64_t after_ms)
{
    static char all[4 * NOTICE_TEXT_SIZE];
    char id[VMID_TEXT_SIZE];

    vmid_format(vmid_make(TAG, 1), id);
    (void)fly_copy_string(all, sizeof all, told(after_ms));
    for (char *at = NULL; (at = strstr(all, id)) != NULL; memcpy(at, "VM", 2)) {
        memmove(at + 2, at + strlen(id), strlen(at + strlen(id)) + 1);
    }
    return all;
}

static void an_end_that_has_drifted_keeps_its_minute(void **state)
{
    struct event e = step_of('h', 1);

    (void)state;
    e.ends_ms -= 4;
    notice_book_take_event(&book, &e);
    assert_non_null(strstr(told(0), "until 2027-01-22 10:00 UTC"));
}

static void an_upset_plan_is_told_while_it_is_true(void **state)
{
    static const char at_risk[] = BOOKING " is at risk, because ben has cordoned the machine: fan;";
    static const char down[] =
        BOOKING " cannot start while the machine is down after a failed check: no ping;";
    static const struct {
        const char *story;
        const char *expected;
        bool stands; /* two days later */
    } cases[] = {
        {"bc", at_risk, true},
        {"bcuc", at_risk, true},
        {"bcc", at_risk, true},
        {"bco", at_risk, false}, /* ana has cancelled it */
        {"bcu", "", false},
        {"bC", "", false},
        {"bi", "", false}, /* slices settle which of them has the machine */
        {"boc", "", false},
        {"cub", "", false},
        {"bd", down, true},
        {"bl", down, true}, /* the check after a cleaning */
        {"bdp", "", false},
        {"bx", "ben has cancelled " BOOKING ";", false},
        {"bo", "", false},
        {"bmec", BOOKING " was missed, because it could not start before its end;", false},
        {"bmb", "", false}, /* a wrong clock */
        {"h",
         "ben has shortened ana's reservation VM on m1, which now lasts until 2027-01-22 10:00 "
         "UTC;",
         false},
        {"k", "", false},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        play(cases[i].story);
        const uint64_t count = book.count;
        assert_string_equal(told_of_booking(0), cases[i].expected);
        notice_book_drop_slice(&book, TAG);
        play(cases[i].story);
        assert_int_equal(book.count, count);
        assert_string_equal(told_of_booking(0), cases[i].expected);
        assert_string_equal(told_of_booking(INT64_C(2) * DAY_MS),
                            cases[i].stands ? cases[i].expected : "");
        (void)clear(state);
    }
}

static void a_listed_booking_hears_only_of_later_events(void **state)
{
    const struct noticed listed = {.vm = vmid_make(TAG, 1), .machine = "m1"};

    (void)state;
    notice_book_watch_booking(&book, &listed, 3);
    play("cu");
    assert_int_equal(book.count, 0);
    play("cubcs");
    assert_int_equal(book.count, 2);
    play("cubcsuc"); /* a cordon does not upset a reservation that runs */
    assert_int_equal(book.count, 2);
    assert_null(notice_book_at(&book, 0, start_ms));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_event_is_told_once_and_only_if_it_is_news, clear),
        cmocka_unit_test_teardown(an_end_is_told_ahead, clear),
        cmocka_unit_test_teardown(an_extension_or_a_release_withdraws_the_notice, clear),
        cmocka_unit_test_teardown(an_end_that_has_drifted_keeps_its_minute, clear),
        cmocka_unit_test_teardown(an_upset_plan_is_told_while_it_is_true, clear),
        cmocka_unit_test_teardown(a_listed_booking_hears_only_of_later_events, clear),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

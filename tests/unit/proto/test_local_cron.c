/* Schedules in time zones, against the C library's reading of the same database. */
#include <fts.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/time_zone.h"
#include "proto/model/local_cron.h"

#define DATABASE "/usr/share/zoneinfo"

enum { MINUTE_S = 60, DAY_S = 86400, YEAR_S = 366 * DAY_S };

static int64_t at_s(const char *text)
{
    struct tm tm = {.tm_isdst = 0};

    assert_non_null(strptime(text, "%Y-%m-%d %H:%M", &tm));
    return timegm(&tm);
}

static void use_zone(const char *zone)
{
    assert_int_equal(setenv("TZ", zone, 1), 0);
    tzset();
}

static long offset_at(int64_t time_s)
{
    const time_t time = time_s;
    struct tm tm;

    assert_non_null(localtime_r(&time, &tm));
    return tm.tm_gmtoff;
}

/* As a leader writes the plan at that time, and as the log then reads it. */
static int64_t next_s(const char *expression, const char *zone, int64_t after_s)
{
    char offsets[LOCAL_CRON_OFFSETS_SIZE];
    char text[2 * LOCAL_CRON_SIZE];
    struct local_cron local;

    assert_true(time_zone_offsets(zone, after_s * 1000, &local.offsets));
    local_cron_format_offsets(&local.offsets, offsets);
    (void)snprintf(text, sizeof text, "%s %s", expression, offsets);
    assert_true(local_cron_parse(text, &local));
    return local_cron_next(&local, after_s * 1000) / 1000;
}

static void test_changes(void **state)
{
    static const struct {
        const char *cron;
        const char *zone;
        const char *times[5]; /* in UTC; each follows the one before */
    } rows[] = {
        {"30 2 * * *",
         "Europe/Berlin",
         {"2025-03-29 01:30", "2025-03-30 01:00", "2025-03-31 00:30"}},
        {"30 2 * * *",
         "Europe/Berlin",
         {"2025-10-25 00:30", "2025-10-26 00:30", "2025-10-27 01:30"}},
        {"0,30 2,3 * * *",
         "Europe/Berlin",
         {"2025-03-30 00:00", "2025-03-30 01:00", "2025-03-30 01:30"}},
        {"0 2,3 * * *",
         "Europe/Berlin",
         {"2025-10-25 23:00", "2025-10-26 00:00", "2025-10-26 02:00"}},
        {"30 * * * *",
         "Europe/Berlin",
         {"2025-10-25 23:30", "2025-10-26 00:30", "2025-10-26 01:30"}},
        {"30 * * * *", "Europe/Berlin", {"2025-03-30 00:30", "2025-03-30 01:30"}},
        {"30 2 * * *", "Europe/Berlin", {"2025-10-26 01:10", "2025-10-27 01:30"}},
        {"0 9 * * mon", "America/New_York", {"2025-03-03 14:00", "2025-03-10 13:00"}},
        {"@daily",
         "America/Santiago",
         {"2024-09-07 04:00", "2024-09-08 04:00", "2024-09-09 03:00"}},
        {"15 2 * * *",
         "Australia/Lord_Howe",
         {"2024-10-04 15:45", "2024-10-05 15:30", "2024-10-06 15:15"}},
        {"@monthly", "Asia/Kathmandu", {"2025-01-15 00:00", "2025-01-31 18:15"}},
        {"@daily", "UTC", {"2025-01-15 00:00", "2025-01-16 00:00"}},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        for (size_t k = 1; rows[i].times[k] != NULL; k++) {
            if (next_s(rows[i].cron, rows[i].zone, at_s(rows[i].times[k - 1])) !=
                at_s(rows[i].times[k])) {
                fail_msg("%s in %s after %s", rows[i].cron, rows[i].zone, rows[i].times[k - 1]);
            }
        }
    }
}

static void check_zone(const char *zone, int64_t time_s)
{
    const int64_t from_s = time_s - ZONE_CHANGE_KEPT_S;
    struct zone_offsets z;

    if (!time_zone_offsets(zone, time_s * 1000, &z)) {
        fail_msg("%s cannot be read", zone);
    }
    const int64_t end_s =
        z.change_s != 0 && z.change_s < from_s + YEAR_S ? z.change_s : from_s + YEAR_S;
    bool same = z.change_s == 0 || (offset_at(z.change_s - 1) == z.before_s &&
                                    offset_at(z.change_s) == z.after_s && z.before_s != z.after_s);
    for (int64_t at = from_s; same && at < end_s; at += 20 * (int64_t)DAY_S) {
        same = offset_at(at) == z.before_s;
    }
    if (!same) {
        fail_msg("%s at %lld: %d until %lld, then %d", zone, (long long)time_s, z.before_s,
                 (long long)z.change_s, z.after_s);
    }
}

/* Most tables end in 2037, and a rule follows. */
static void test_every_zone(void **state)
{
    static const char *const times[] = {"2027-01-15 00:00", "2027-07-15 00:00", "2037-12-15 00:00",
                                        "2040-02-29 00:00", "2040-07-15 00:00", "2100-12-31 12:00"};
    char *roots[] = {(char *)(uintptr_t)DATABASE, NULL};
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    size_t count = 0;

    (void)state;
    assert_non_null(walk);
    for (const FTSENT *entry = fts_read(walk); entry != NULL; entry = fts_read(walk)) {
        if (entry->fts_info == FTS_F && zone_name_ok(entry->fts_path + sizeof DATABASE)) {
            use_zone(entry->fts_path + sizeof DATABASE);
            for (size_t i = 0; i < FLY_ARRAY_COUNT(times); i++) {
                check_zone(entry->fts_path + sizeof DATABASE, at_s(times[i]));
            }
            count++;
        }
    }
    (void)fts_close(walk);
    assert_true(count > 300);
}

/* A daily job runs once on each local day: as soon as the clock has reached its time. */
static void test_a_year_of_days(void **state)
{
    static const char *const zones[] = {"Europe/Dublin", "America/Santiago", "Africa/Casablanca",
                                        "America/Nuuk", "Australia/Lord_Howe"};
    char cron[32];

    (void)state;
    for (size_t i = 0; i < 4 * FLY_ARRAY_COUNT(zones); i++) {
        const int hour = (int)(23 + i % 4) % 24;
        int64_t time_s = at_s("2027-01-01 12:00");
        int64_t wanted_s = 0;
        use_zone(zones[i / 4]);
        (void)snprintf(cron, sizeof cron, "15 %d * * *", hour);
        for (int day = 0; day < 366; day++, wanted_s += DAY_S) {
            time_s = next_s(cron, zones[i / 4], time_s);
            wanted_s = day == 0 ? time_s + offset_at(time_s) : wanted_s;
            const int64_t earlier_s = time_s - MINUTE_S;
            assert_int_equal(wanted_s % DAY_S, hour * 3600 + 15 * MINUTE_S);
            assert_true(time_s + offset_at(time_s) >= wanted_s);
            assert_true(earlier_s + offset_at(earlier_s) < wanted_s);
        }
    }
}

static void test_refused(void **state)
{
    static const char *const zones[] = {
        "",     "Europe",    "europe/berlin", "../../../etc/localtime",
        "/UTC", "localtime", "right/UTC",     "Mars/Olympus"};
    static const char *const texts[] = {
        "@daily +1",     "@daily +2400",       "@daily +0100/1/+0200",
        "@daily +0100/", "@daily +0100 +0100", " +0100"};
    static uint8_t file[8192];
    struct local_cron local;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(zones); i++) {
        assert_false(time_zone_offsets(zones[i], 0, &local.offsets));
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        assert_false(local_cron_parse(texts[i], &local));
    }
    assert_false(cron_parse("0 3 * * * +0100", &local.cron)); /* no client can store offsets */
    FILE *berlin = fopen(DATABASE "/Europe/Berlin", "re");
    assert_non_null(berlin);
    const size_t size = fread(file, 1, sizeof file, berlin);
    (void)fclose(berlin);
    for (size_t cut = 0; cut <= size; cut++) {
        assert_int_equal(zone_data_offsets((struct fly_bytes){file, cut}, 0, &local.offsets),
                         cut == size);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_changes),
        cmocka_unit_test(test_every_zone),
        cmocka_unit_test(test_a_year_of_days),
        cmocka_unit_test(test_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

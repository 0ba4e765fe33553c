/* timetable: which of a user's bookings and VMs count against a request for some period. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/admin/timetable.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

enum { MINUTE_MS = 60000, ENDLESS = -1, DAY_MIN = 24 * 60 };

static const int64_t now_ms = INT64_C(1800000000000);
static const struct quota quota = {.max.devices = {2, {{"fpga", 1}, {"gpu", 4}}}};

static int64_t at(int minutes)
{
    return minutes == ENDLESS ? STAY_ENDLESS : now_ms + (int64_t)minutes * MINUTE_MS;
}

static struct quota_use use_of(uint32_t gpus, uint32_t fpgas)
{
    return (struct quota_use){.vms = 1, .devices = {2, {{"fpga", fpgas}, {"gpu", gpus}}}};
}

static void put(struct timetable *t, bool booked, int from, int until, struct quota_use use)
{
    timetable_put(t, &(struct quota_span){.vm = t->count + 1,
                                          .from_ms = at(from),
                                          .until_ms = at(until),
                                          .booked = booked,
                                          .use = use});
}

static uint32_t peak_gpus(const struct timetable *t, int from, int until, uint64_t omits)
{
    const struct quota_window window = {now_ms, at(from), at(until), omits};

    return timetable_peak(t, &window).devices.kinds[1].count;
}

static void only_what_overlaps_counts_and_the_booking_in_the_way_is_named(void **state)
{
    static const struct {
        int from;
        int until;
        uint64_t omits;
        uint32_t peak;
        uint64_t named; /* against a request for two GPUs */
    } cases[] = {
        {0, 60, 0, 1, 0},    {0, 120, 0, 1, 0},     {0, 121, 0, 3, 3},     {180, 240, 0, 4, 4},
        {240, 999, 0, 0, 0}, {0, ENDLESS, 0, 4, 3}, {0, 180, 3, 1, 0},     {60, 120, 0, 0, 0},
        {179, 181, 0, 4, 3}, {-5, 1, 0, 1, 0},      {0, ENDLESS, 3, 4, 4},
    };
    struct timetable t = {.always = quota_nothing(&quota)};
    const struct quota_use wanted = use_of(2, 0);
    struct quota_clash clash;

    (void)state;
    put(&t, false, -30, 60, use_of(1, 0));
    put(&t, true, 100, 130, use_of(0, 1)); /* has nothing that the request lacks */
    put(&t, true, 120, 180, use_of(3, 0));
    put(&t, true, 180, 240, use_of(4, 0));
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const struct quota_window w = {now_ms, at(cases[i].from), at(cases[i].until),
                                       cases[i].omits};
        assert_int_equal(peak_gpus(&t, cases[i].from, cases[i].until, w.omits), cases[i].peak);
        assert_int_equal(timetable_clash(&t, &w, &quota, &wanted, &clash) ? clash.booking.vm : 0,
                         cases[i].named);
    }
    timetable_free(&t);
}

static void an_open_command_lasts_an_hour_and_an_overdue_vm_counts_now(void **state)
{
    struct timetable t = {.always = quota_nothing(&quota)};

    (void)state;
    put(&t, false, -300, 2, use_of(1, 0));
    t.spans[0].open_ended = true;
    put(&t, false, -300, -2, use_of(2, 0));
    assert_int_equal(peak_gpus(&t, 0, 0, 0), 3);
    assert_int_equal(peak_gpus(&t, 59, 90, 0), 1);
    assert_int_equal(peak_gpus(&t, 60, 90, 0), 0);
    timetable_free(&t);
}

static void the_peak_is_that_of_the_busiest_minute(void **state)
{
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 147);
    for (unsigned round = 0; round < 200; round++) {
        struct timetable t = {.always = use_of(1, 0)};
        uint32_t gpus[2 * DAY_MIN] = {0};
        for (uint64_t left = fly_rng_below(&rng, 30); left > 0; left--) {
            const bool booked = fly_rng_below(&rng, 3) != 0;
            const int from = booked ? 30 * (int)fly_rng_below(&rng, 48) : 0;
            const int until = from + 30 + 30 * (int)fly_rng_below(&rng, 12);
            const uint32_t count = (uint32_t)fly_rng_below(&rng, 5);
            put(&t, booked, from, until, use_of(count, 0));
            for (int minute = from; minute < until; minute++) {
                gpus[minute] += count;
            }
        }
        const int from = 30 * (int)fly_rng_below(&rng, 48);
        const int until = from + 30 + 30 * (int)fly_rng_below(&rng, 24);
        uint32_t most = 0;
        for (int minute = from; minute < until; minute++) {
            most = gpus[minute] > most ? gpus[minute] : most;
        }
        assert_int_equal(peak_gpus(&t, from, until, 0), most + 1);
        timetable_free(&t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_overlaps_counts_and_the_booking_in_the_way_is_named),
        cmocka_unit_test(an_open_command_lasts_an_hour_and_an_overdue_vm_counts_now),
        cmocka_unit_test(the_peak_is_that_of_the_busiest_minute),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

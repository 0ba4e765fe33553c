/* schedules: which slice writes, keeps or drops an app's cron plans. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/apps/host/schedules.h"
#include "node/slice/core/queue/work.h"
#include "proto/base/check.h"

enum record { LIVE, NO_SCHEDULES, STOPPED, ZERO, DESTROYED, UNMANAGED, ADOPTED, MISSING };

struct fixture {
    Fly__V1__App app;
    Fly__V1__AppRelease release;
    Fly__V1__AppProcess process;
    Fly__V1__AppProcess *processes[1];
    Fly__V1__AppSchedule schedule[2];
    Fly__V1__AppSchedule *schedules[2];
};

static const uint32_t slices[] = {1, 2, 3};

static const Fly__V1__App *make_app(struct fixture *x, enum record record)
{
    static char names[][8] = {"ada", "shop", "clean", "report", "@daily"};

    fly__v1__app__init(&x->app);
    fly__v1__app_release__init(&x->release);
    fly__v1__app_process__init(&x->process);
    for (size_t i = 0; i < 2; i++) {
        fly__v1__app_schedule__init(&x->schedule[i]);
        x->schedule[i].name = names[2 + i];
        x->schedule[i].times = names[4];
        x->schedules[i] = &x->schedule[i];
    }
    x->process.count = record != ZERO;
    x->processes[0] = &x->process;
    x->release.processes = x->processes;
    x->release.n_processes = 1;
    x->release.schedules = x->schedules;
    x->release.n_schedules = record == NO_SCHEDULES || record == ADOPTED ? 0 : 2;
    x->release.adopted = record == ADOPTED;
    x->app.owner = names[0];
    x->app.name = names[1];
    x->app.current = record != DESTROYED ? &x->release : NULL;
    x->app.stopped = record == STOPPED;
    x->app.unmanaged = record == UNMANAGED;
    return record != MISSING ? &x->app : NULL;
}

/* One letter for each slice: nothing, write, hold (SCHEDULES_WAIT) or drop. */
static void decide_all(const Fly__V1__App *app, const struct schedules_view *view, char out[4])
{
    static const char letters[] = {[SCHEDULES_NOTHING] = '-',
                                   [SCHEDULES_WRITE] = 'w',
                                   [SCHEDULES_WAIT] = 'h',
                                   [SCHEDULES_DROP] = 'd'};

    for (size_t i = 0; i < 3; i++) {
        out[i] = letters[schedules_decide(app, view, slices[i])];
    }
    out[3] = '\0';
}

static void test_decisions(void **state)
{
    static const struct {
        const char *what;
        enum record record;
        bool complete;
        struct schedules_part parts[2]; /* queue, slice, plans, ran_ms, since_ms */
        const char *actions;
    } cases[] = {
        {"the holder keeps the plans", LIVE, true, {{"", 2, 1, 0, 5}}, "-w-"},
        {"also while a slice is silent", LIVE, false, {{"", 2, 1, 0, 5}}, "-w-"},
        {"old jobs attract no plans", LIVE, true, {{"", 1, 0, 9, 0}, {"", 3, 1, 0, 5}}, "--w"},
        {"new plans join the jobs", LIVE, true, {{"", 3, 0, 9, 0}}, "--w"},
        {"a silent slice may have them", LIVE, false, {{"", 3, 0, 9, 0}}, "---"},
        {"the substitute ran last", LIVE, true, {{"", 1, 1, 6, 5}, {"", 2, 1, 9, 8}}, "dh-"},
        {"the substitute never ran", LIVE, true, {{"", 1, 1, 0, 8}, {"", 2, 1, 6, 5}}, "dh-"},
        {"neither ran", LIVE, true, {{"", 1, 1, 0, 8}, {"", 3, 1, 0, 5}}, "d-h"},
        {"a tie has one winner", LIVE, true, {{"", 3, 1, 0, 5}, {"", 2, 1, 0, 5}}, "-hd"},
        {"the last schedule was removed", NO_SCHEDULES, false, {{"", 2, 1, 0, 5}}, "-d-"},
        {"no schedules, no plans", NO_SCHEDULES, true, {{"", 2, 0, 9, 0}}, "---"},
        {"stopped", STOPPED, true, {{"", 2, 1, 0, 5}}, "-d-"},
        {"zero replicas", ZERO, true, {{"", 2, 1, 0, 5}}, "-d-"},
        {"destroyed", DESTROYED, true, {{"", 1, 1, 0, 5}, {"", 2, 1, 0, 5}}, "dd-"},
        {"unmanaged", UNMANAGED, true, {{"", 2, 1, 0, 5}}, "---"},
        {"adopted", ADOPTED, true, {{"", 2, 1, 0, 5}}, "---"},
        {"no record", MISSING, true, {{"", 2, 1, 0, 5}}, "---"},
    };
    struct fixture x;
    char actions[4];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const struct schedules_view view = {.parts = cases[i].parts,
                                            .part_count = cases[i].parts[1].slice != 0 ? 2 : 1,
                                            .slices = slices,
                                            .slice_count = 3,
                                            .complete = cases[i].complete};
        decide_all(make_app(&x, cases[i].record), &view, actions);
        if (strcmp(actions, cases[i].actions) != 0) {
            fail_msg("%s: %s", cases[i].what, actions);
        }
    }
}

static void test_new_queue_goes_to_highest_weight(void **state)
{
    const struct schedules_view view = {.slices = slices, .slice_count = 3, .complete = true};
    const char *queue = "flylight.cron.ada.shop";
    char expected[] = "---";
    struct fixture x;
    char actions[4];
    size_t best = 0;

    (void)state;
    for (size_t i = 1; i < 3; i++) {
        best = work_weight(queue, slices[i]) > work_weight(queue, slices[best]) ? i : best;
    }
    expected[best] = 'w';
    decide_all(make_app(&x, LIVE), &view, actions);
    assert_string_equal(actions, expected);
}

static void test_check(void **state)
{
    static struct {
        const char *what;
        char app[64];
        char name[40];
        char times[16];
        enum fly_status status;
    } cases[] = {
        {"valid", "shop", "nightly", "0 3 * * *", FLY_OK},
        {"a bad name", "shop", "a-b", "@daily", FLY_INVALID_ARGUMENT},
        {"bad times", "shop", "nightly", "61 * * * *", FLY_INVALID_ARGUMENT},
        {"a repeated name", "shop", "clean", "@daily", FLY_INVALID_ARGUMENT},
        {"the longest queue", "a12345678901234567890123456789012345678901234", "a", "@daily",
         FLY_OK},
        {"a longer queue", "a123456789012345678901234567890123456789012345", "a", "@daily",
         FLY_INVALID_ARGUMENT},
    };
    struct fixture x;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        (void)make_app(&x, LIVE);
        x.schedule[1].name = cases[i].name;
        x.schedule[1].times = cases[i].times;
        if (schedules_check("ada", cases[i].app, &x.release, NULL) != cases[i].status) {
            fail_msg("%s", cases[i].what);
        }
    }
}

static void test_offsets_without_the_zone(void **state)
{
    static char deployed[] = "+0100/29000000/+0200";
    const int64_t change_ms = INT64_C(29000000) * 60000;
    const int64_t later_ms = change_ms + INT64_C(2) * ZONE_CHANGE_KEPT_S * 1000;
    const char *stored = "@daily +0300";
    struct fixture x;

    (void)state;
    (void)make_app(&x, LIVE);
    assert_int_equal(schedules_guess_offsets(&x.release, "", 0).after_s, 0);
    assert_int_equal(schedules_guess_offsets(&x.release, stored, 0).after_s, 10800);
    x.release.zone_offsets = deployed;
    assert_int_equal(schedules_guess_offsets(&x.release, stored, change_ms).after_s, 7200);
    assert_int_equal(schedules_guess_offsets(&x.release, stored, later_ms).after_s, 10800);
    assert_int_equal(schedules_guess_offsets(&x.release, "@daily", later_ms).after_s, 7200);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_decisions),
        cmocka_unit_test(test_new_queue_goes_to_highest_weight),
        cmocka_unit_test(test_check),
        cmocka_unit_test(test_offsets_without_the_zone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

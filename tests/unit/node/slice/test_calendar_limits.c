/* The limits of a calendar, as the log enforces them for old and new entries. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/slice/core/state/calendar.h"
#include "proto/base/check.h"

enum { NOW_S = 1800000000 };

static const struct slice_config config = {.machines_max = 1, .records_max = 512};
static struct slice_effects effects;
static struct slice_state *slice;

static enum slice_code apply(struct command c)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    const int64_t now_ms = booking_ms(NOW_S);
    struct fly_writer w;

    entry_begin(&w, batch, sizeof batch,
                &(struct batch_head){.wall_ms = now_ms, .slice_ms = now_ms, .boot = 1});
    assert_true(entry_put(&w, &c));
    assert_int_equal(slice_apply(slice, batch, entry_end(&w), &effects, NULL), FLY_OK);
    return effects.results[0].code;
}

/* Books free hours until the log refuses one, and returns how many it has got. */
static unsigned book_all(const char *subject, enum booking_calendar calendar)
{
    static uint32_t hours;

    for (unsigned count = 0;; count++) {
        struct command c = {.type = COMMAND_LAUNCH_FOR, .cores = 1, .memory_bytes = 1, .ttl_s = 1};
        char key[16];
        (void)snprintf(key, sizeof key, "%u", ++hours);
        assert_true(key_from_text(key, &c.key));
        (void)snprintf(c.subject, sizeof c.subject, "%s", subject);
        c.terms = (struct vm_terms){.whole = true,
                                    .calendar = (uint8_t)calendar,
                                    .starts_s = NOW_S + 3600 * hours,
                                    .until_s = NOW_S + 3600 * (hours + 1)};
        if (apply(c) != SLICE_OK) {
            assert_int_equal(effects.results[0].code, SLICE_NO_ROOM);
            return count;
        }
    }
}

static void each_entry_has_the_limits_that_it_states(void **state)
{
    static const struct {
        const char *subject;
        enum booking_calendar calendar;
        unsigned count;
    } stories[][5] = {
        {{"ana", CALENDAR_SHORT, 32},
         {"root", CALENDAR_SHORT, 0},
         {"ana", CALENDAR_LONG, 32},
         {"ben", CALENDAR_LONG, 64},
         {"root", CALENDAR_ADMIN, 2}},
        {{"root", CALENDAR_ADMIN, 66},
         {"ana", CALENDAR_SHORT, 0},
         {"ana", CALENDAR_LONG, 62},
         {"ben", CALENDAR_LONG, 0},
         {"boss", CALENDAR_ADMIN, 2}},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(stories); i++) {
        slice = slice_state_init(calloc(1, slice_state_size(&config)), &config);
        (void)apply((struct command){.type = COMMAND_FOUND,
                                     .tag = 7,
                                     .incarnation = 1,
                                     .machines_max = config.machines_max,
                                     .records_max = config.records_max});
        (void)apply((struct command){.type = COMMAND_LEAD, .term = 1});
        (void)apply((struct command){.type = COMMAND_MACHINE_ADD,
                                     .name = "m",
                                     .region = "FRA",
                                     .cores = 1,
                                     .memory_bytes = 1});
        for (size_t k = 0; k < FLY_ARRAY_COUNT(stories[i]); k++) {
            assert_int_equal(book_all(stories[i][k].subject, stories[i][k].calendar),
                             stories[i][k].count);
        }
        assert_int_equal(slice_machine_at(slice, 0)->bookings, BOOKINGS_MAX);
        free(slice);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_entry_has_the_limits_that_it_states)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

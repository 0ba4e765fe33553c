/* usage_machines: reading a machine's events backwards gives the times that it has really had. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/events/usage_machines.h"
#include "proto/base/rng.h"

enum { STEPS = 40, STEP_MS = 10, LIVES = 5000 };

struct life {
    bool listed, down, cordoned;
};

/* Changes the machine as a slice may, and returns the event of that. */
static struct event live(struct life *m, uint64_t choice)
{
    struct event e = {.type = EVENT_MACHINE_CHANGED, .machine = "m1"};

    if (!m->listed || choice == 0) {
        e.type = m->listed ? EVENT_MACHINE_REMOVED : EVENT_MACHINE_ADDED;
        *m = (struct life){.listed = !m->listed};
    } else if (choice == 1) {
        e.care_change = m->down ? CARE_CHANGE_UP : CARE_CHANGE_DOWN;
        m->down = !m->down;
    } else if (choice == 2) {
        e.care_change = CARE_CHANGE_DECLARED;
        m->down = false;
    } else if (choice == 3) {
        e.type = m->cordoned ? EVENT_MACHINE_UNCORDONED : EVENT_MACHINE_CORDONED;
        m->cordoned = !m->cordoned;
    } else if (choice == 4) {
        e.type = EVENT_MACHINE_CORDONED;
        e.note[0] = 'x';
        m->cordoned = true;
    } else if (choice == 5 && !m->down) {
        e.type = EVENT_VM_STARTED;
        e.starts_s = m->cordoned; /* only a booking starts on a cordoned machine */
    }
    e.care.state = m->down ? CARE_DOWN : CARE_NONE;
    return e;
}

static void test_any_period_of_any_life(void **state)
{
    static struct event events[STEPS];
    struct fly_rng rng;
    size_t read_beyond = 0;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int n = 0; n < LIVES; n++) {
        const int64_t first = 1 + (int64_t)(fly_rng_next(&rng) % (STEPS - 1));
        const int64_t end = first + 1 + (int64_t)(fly_rng_next(&rng) % (uint64_t)(STEPS - first));
        struct usage_machines u = {.since_ms = first * STEP_MS, .until_ms = end * STEP_MS};
        struct machine_times expected = {0};
        struct machine_times found = {0};
        struct life m = {0};
        for (int64_t i = 0; i < STEPS; i++) {
            const uint64_t ms = i >= first && i < end ? STEP_MS : 0;
            events[i] = live(&m, fly_rng_next(&rng) % 8);
            expected.listed_ms += m.listed * ms;
            expected.down_ms += m.down * ms;
            expected.cordoned_ms += m.cordoned * ms;
        }
        const struct machine_care care = {.state = m.down ? CARE_DOWN : CARE_NONE};
        if (m.listed) {
            usage_machines_begin(
                &u, &(struct catalog_machine){.name = "m1", .cordoned = m.cordoned, .care = &care});
        }
        for (int64_t i = STEPS - 1; i >= 0 && (i >= first || u.doubts > 0); i--) {
            assert_true(i >= first || usage_machines_doubt(&u, "m1"));
            usage_machines_take(&u, &events[i], i * STEP_MS);
            read_beyond += i < first;
        }
        assert_int_equal(u.doubts, 0);
        (void)usage_machines_sum(&u, 0, &found);
        assert_memory_equal(&found, &expected, sizeof found);
        usage_machines_fini(&u);
    }
    assert_in_range(read_beyond, 1, 5 * LIVES);
}

static void test_shares_count_with_the_resource_that_they_use_most(void **state)
{
    static const struct devices none;
    static const struct devices gpu = {.kinds = {{"gpu", 1, 1, 0}}};
    const struct catalog_machine server = {
        .name = "m1", .cores = 8, .devices.kinds = {{"gpu", 4, 15, 0}}};
    const struct {
        struct usage_item item;
        uint64_t used_ms;
    } steps[] = {
        {{.whole = true, .millicores = 8000, .devices = &none, .ended_ms = 200}, 200},
        {{.devices = &gpu, .started_ms = 200, .ended_ms = INT64_MAX}, 400},
        {{.millicores = 1000, .devices = &none, .started_ms = 200, .ended_ms = 1000}, 400},
        {{.millicores = 3000, .devices = &none, .started_ms = 200, .ended_ms = 1000}, 600},
    };
    struct usage_machines u = {.until_ms = 1000};
    struct machine_times times;

    (void)state;
    usage_machines_begin(&u, &server);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct usage_item item = steps[i].item;
        item.machine = "m1";
        usage_machines_reserve(&u, &item);
        assert_string_equal(usage_machines_sum(&u, 0, &times), "m1");
        assert_int_equal(times.used_ms, steps[i].used_ms);
    }
    usage_machines_fini(&u);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_period_of_any_life),
        cmocka_unit_test(test_shares_count_with_the_resource_that_they_use_most),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

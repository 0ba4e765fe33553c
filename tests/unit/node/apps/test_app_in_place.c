/* Rollouts on a full cluster with sizes that the simulator lacks, and replicas that share. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/node/apps/fixture.h"

struct shape {
    uint32_t count;
    uint32_t millicores;
    uint32_t workers; /* of one core */
};

/* Only the third host, with 4 cores, is in FRA. */
static void prepare_shape(struct shape shape)
{
    prepare(CHANGE(DEPLOY));
    x.release.region = TEXT("FRA");
    x.release.n_processes = shape.workers > 0 ? 2 : 1;
    x.worker.count = shape.workers;
    x.web.count = shape.count;
    x.web.cores = shape.millicores > 0 ? (uint32_t)cores_rounded_up(shape.millicores) : 1;
    x.web.reserved_millicores = shape.millicores;
    x.web.reserved_memory_bytes = GB / 10;
}

static void test_acceptance(void **state)
{
    static const struct {
        const char *what;
        struct shape before;
        struct shape after;
        bool in_place;
        const char *refusal; /* without allow_downtime */
        bool fits;           /* with it */
    } rows[] = {
        {"spare capacity", {2, 1000, 0}, {2, 1000, 0}, false, NULL, true},
        {"shared replicas beside a full host", {4, 1000, 0}, {9, 0, 0}, false, NULL, true},
        {"two replicas", {2, 2000, 0}, {2, 2000, 0}, true, NULL, true},
        {"fractions", {5, 800, 0}, {8, 500, 0}, true, NULL, true},
        {"the only replica", {1, 4000, 0}, {1, 4000, 0}, true, "needs downtime", true},
        {"one replica for two", {2, 2000, 0}, {1, 3000, 0}, true, "needs downtime", true},
        {"one replica for three", {4, 1000, 0}, {1, 3000, 0}, true, NULL, true},
        {"the only worker borrows room", {3, 1000, 1}, {3, 1000, 1}, true, NULL, true},
        {"one of each", {1, 3000, 1}, {1, 3000, 1}, true, "needs downtime", true},
        {"too many", {4, 1000, 0}, {5, 1000, 0}, true, "only 4 of the 5 replicas", false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows) * 2; i++) {
        const size_t row = i / 2;
        const bool allowed = i % 2 == 1;
        reset();
        prepare_shape(rows[row].before);
        deploy();
        const size_t slots = x.app->n_slots;
        prepare_shape(rows[row].after);
        x.rollout.allow_downtime = allowed;
        const bool accepted = submit();
        if (accepted != (allowed ? rows[row].fits : rows[row].refusal == NULL) ||
            (!accepted && strstr(x.refusal.text, rows[row].refusal) == NULL) ||
            (!accepted &&
             (x.refusal.cause == FLY__V1__CAUSE__CAUSE_NEEDS_DOWNTIME) != rows[row].fits) ||
            (accepted && (bool)x.app->rollout->in_place != rows[row].in_place) ||
            app_slots(x.app, x.app->current->processes[0], 0, SLOTS_ACTIVE) +
                    rows[row].before.workers !=
                slots) {
            fail_msg("%s, %s downtime: %s", rows[row].what, allowed ? "with" : "without",
                     x.refusal.text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_acceptance)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* outbox: a burst of notices that is larger than the table of alerts reaches the webhook whole. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "node/platform/monitoring/alerts/outbox.h"
#include "node/platform/monitoring/alerts/webhook_body.h"
#include "proto/model/vmid.h"

enum { BURST = 2000, BURSTS = 2, PER_ROUND = 40, HOUR_MS = 3600000 };

static const int64_t start_ms = INT64_C(1800000000000);
static struct notice_book book;
static struct alerts tables[2];
static struct outbox outbox;
static unsigned received[BURSTS * BURST];

static int clear(void **state)
{
    (void)state;
    notice_book_clear(&book);
    outbox_clear(&outbox);
    tables[0].count = tables[1].count = 0;
    memset(received, 0, sizeof received);
    return 0;
}

/* An admin ends that many reservations in one moment. A machine's name is its number. */
static void end_reservations(unsigned burst, int64_t time_ms)
{
    for (unsigned i = burst * BURST; i < (burst + 1) * BURST; i++) {
        struct event e = {.type = EVENT_VM_DESTROYED,
                          .vm = vmid_make(1 + burst, i + 1),
                          .time_ms = time_ms,
                          .owner = "ana",
                          .by = "admin",
                          .tenure.reserved = true};
        (void)snprintf(e.machine, sizeof e.machine, "%u", i);
        notice_book_take_event(&book, &e);
    }
}

static void deliver(struct alerts *t, const struct alert *a)
{
    char *text = webhook_body(&(struct webhook_event){.cluster = "c", .alert = a});
    json_t *body = json_loads(text, 0, NULL);

    assert_string_equal(json_string_value(json_object_get(body, "owner")), "ana");
    received[strtoul(json_string_value(json_object_get(body, "machine")), NULL, 10)]++;
    json_decref(body);
    free(text);
    alerts_sent(t, a->key, a->sent + 1);
}

/* One node posts and delivers for at most that many rounds, and the other merges its table. */
static void work(size_t node, unsigned rounds, int64_t now_ms)
{
    struct alerts *t = &tables[node];

    for (bool goes_on = true; goes_on && rounds-- > 0;) {
        goes_on = outbox_feed(&outbox, &book, t, start_ms, now_ms) || alerts_next(t, 0) != NULL;
        assert_false(alerts_are_full(t));
        for (unsigned i = 0; i < PER_ROUND && alerts_next(t, 0) != NULL; i++) {
            deliver(t, alerts_next(t, 0));
        }
        for (size_t i = 0; (rounds % 8 == 0 || !goes_on) && i < t->count; i++) {
            (void)alerts_merge(&tables[1 - node], &t->list[i]);
        }
    }
}

static void expect_each_once(unsigned bursts)
{
    for (unsigned i = 0; i < bursts * BURST; i++) {
        assert_int_equal(received[i], 1);
    }
}

static void a_burst_arrives_once_also_through_takeovers_and_a_restart(void **state)
{
    (void)state;
    end_reservations(0, start_ms);
    work(0, 16, start_ms);
    outbox_clear(&outbox);
    work(1, 24, start_ms + 2 * HOUR_MS);
    outbox_clear(&outbox);
    work(0, 1000, start_ms + 2 * HOUR_MS);
    expect_each_once(1);
    outbox_clear(&outbox);
    work(0, 1000, start_ms + 1000);
    expect_each_once(1);
}

static void a_slice_whose_events_come_late_loses_none(void **state)
{
    (void)state;
    end_reservations(0, start_ms + 500);
    work(0, 1000, start_ms + 1000);
    end_reservations(1, start_ms);
    work(0, 1000, start_ms + 2000);
    expect_each_once(2);
}

static void a_problem_goes_before_the_notices_that_wait(void **state)
{
    const struct alert_problem problem = {"host:beta", "beta is down", "", true};

    (void)state;
    end_reservations(0, start_ms);
    work(0, 3, start_ms);
    assert_true(alerts_observe(&tables[0],
                               &(struct alert_observation){&problem, 1, NULL, 0, start_ms + 1000}));
    assert_string_equal(alerts_next(&tables[0], 0)->key, problem.key);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_burst_arrives_once_also_through_takeovers_and_a_restart, clear),
        cmocka_unit_test_teardown(a_slice_whose_events_come_late_loses_none, clear),
        cmocka_unit_test_teardown(a_problem_goes_before_the_notices_that_wait, clear),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

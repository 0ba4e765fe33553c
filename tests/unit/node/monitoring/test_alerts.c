/* alerts: the rules by example, and a seeded simulation of three nodes with a failing webhook. */
#include "node/platform/monitoring/core/alerts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "node/platform/monitoring/alerts/webhook_body.h"
#include "node/platform/monitoring/core/webhook.h"

enum { NODES = 3, KEYS = 3, SEEDS = 200, STEPS = 300, CALM_STEPS = 20 };

static const char *const keys[KEYS] = {"app:ada/shop", "app:ada/shop-2", "host:beta"};
static struct alerts tables[NODES];

static void clear(void)
{
    for (size_t i = 0; i < NODES; i++) {
        tables[i].count = tables[i].doubt_count = 0;
    }
}

/* `seen` has a character for each key: x is a problem, ? is unknown, and . is healthy. */
static void observe(struct alerts *t, const char *seen, int64_t time_ms)
{
    struct alert_problem problems[KEYS];
    const char *unknown[KEYS];
    struct alert_observation o = {problems, 0, unknown, 0, time_ms};

    for (size_t k = 0; k < KEYS && seen[k] != '\0'; k++) {
        if (seen[k] == 'x') {
            problems[o.problem_count++] = (struct alert_problem){keys[k], "down", "fix it", false};
        } else if (seen[k] == '?') {
            unknown[o.unknown_count++] = keys[k];
        }
    }
    (void)alerts_observe(t, &o);
}

static void test_rules(void **state)
{
    static const struct {
        const char *what;
        const char *seen; /* one key, over time */
        uint32_t events;
    } cases[] = {
        {"one observation is no alert", ".x.x.x.", 0},
        {"a lasting problem is one event", "xxxxxx", 1},
        {"a brief recovery is none", "xx.x.xx", 1},
        {"a recovery is one more", "xx.....", 2},
        {"what could not be checked has not recovered", "xx?????", 1},
        {"a crash loop that is seen starting", "x?x", 1},
        {"undelivered events of a flapping alert collapse", "xx..xx..xx..", 2},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        clear();
        for (const char *at = cases[i].seen; *at != '\0'; at++) {
            observe(tables, (const char[]){*at, '\0'}, at - cases[i].seen);
        }
        if ((tables->count > 0 ? tables->list[0].decided : 0) != cases[i].events) {
            fail_msg("%s", cases[i].what);
        }
    }
    clear();
    observe(tables, ".x", 1);
    observe(tables, ".x", 2);
    observe(tables, "?.", 3);
    observe(tables, "?.", 4);
    assert_false(alert_is_open(&tables->list[0])); /* an unknown shop does not cover shop-2 */
}

struct world {
    uint64_t random;
    char truth[KEYS + 1];
    uint32_t heard[KEYS]; /* the last event that the webhook received */
    unsigned repeats;
};

static bool chance(struct world *w, unsigned percent)
{
    w->random = w->random * 6364136223846793005U + 1442695040888963407U;
    return (w->random >> 33) % 100 < percent;
}

static void deliver(struct world *w, struct alerts *t, unsigned turn, bool faults, bool loses)
{
    const struct alert *a = alerts_next(t, turn);
    size_t k = 0;

    if (a == NULL || (faults && chance(w, 40))) {
        return;
    }
    while (strcmp(keys[k], a->key) != 0) {
        k++;
    }
    assert_true(a->sent <= w->heard[k]); /* no event is skipped */
    w->repeats += a->sent < w->heard[k];
    w->heard[k] += a->sent == w->heard[k];
    if (!(loses && chance(w, 20))) {
        alerts_sent(t, keys[k], a->sent + 1);
    }
}

static void exchange(struct alerts *from)
{
    for (size_t n = 0; n < NODES; n++) {
        for (size_t i = 0; &tables[n] != from && i < from->count; i++) {
            (void)alerts_merge(&tables[n], &from->list[i]);
        }
    }
}

/* `loses`: answers and exchanges get lost, so an event may be repeated with its number. */
static struct world simulate(uint64_t seed, bool loses)
{
    struct world w = {.random = seed, .truth = "..."};
    size_t notifier = 0;

    clear();
    for (unsigned step = 0; step < STEPS + CALM_STEPS; step++) {
        const bool faults = step < STEPS;
        char seen[KEYS + 1] = "";
        for (size_t k = 0; k < KEYS; k++) {
            if (faults && chance(&w, 12)) {
                w.truth[k] = w.truth[k] == 'x' ? '.' : 'x';
            }
            seen[k] = w.truth[k];
            if (faults && chance(&w, 15)) {
                seen[k] = '?';
            }
        }
        if (faults && chance(&w, 10)) {
            tables[notifier].doubt_count = 0;
            notifier = (notifier + 1) % NODES;
        }
        observe(&tables[notifier], seen, 1000 * (int64_t)step + 700 * (int64_t)notifier);
        deliver(&w, &tables[notifier], step, faults, faults && loses);
        for (size_t n = 0; n < NODES && !(faults && loses && chance(&w, 50)); n++) {
            exchange(&tables[(notifier + n) % NODES]);
        }
    }
    return w;
}

static void test_simulation(void **state)
{
    unsigned events = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct world w = simulate(seed, false);
        for (size_t k = 0; k < KEYS; k++) {
            events += w.heard[k];
            if (w.repeats != 0 || (w.heard[k] % 2 == 1) != (w.truth[k] == 'x')) {
                fail_msg("seed %u: the webhook has a repeat or a wrong state", (unsigned)seed);
            }
        }
        const struct world lossy = simulate(seed, true);
        for (size_t k = 0; k < KEYS; k++) {
            if ((lossy.heard[k] % 2 == 1) != (lossy.truth[k] == 'x')) {
                fail_msg("seed %u with losses: the webhook has a wrong state", (unsigned)seed);
            }
        }
    }
    assert_true(events > 10 * SEEDS);
}

static void test_webhook(void **state)
{
    static const char *const refused[] = {"",          "file:///etc/passwd", "http://",
                                          "http://u@", "https://a/b c",      "http://a/\nurl = x"};
    const struct alert alert = {"app:ada/shop", .decided = 1, .summary = "\"<!all> @here\\\n"};
    char origin[WEBHOOK_URL_SIZE];

    (void)state;
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_false(webhook_url_ok(refused[i]));
    }
    webhook_origin("https://u:p@ss@chat.example:8443/hooks/a@b", origin);
    assert_string_equal(origin, "https://chat.example:8443");
    char *text = webhook_body(&(struct webhook_event){"c", 1, &alert, 0});
    json_t *body = json_loads(text, 0, NULL);
    assert_string_equal(json_string_value(json_object_get(body, "summary")), alert.summary);
    assert_string_equal(json_string_value(json_object_get(body, "text")),
                        "Flylight: \"&lt;!all&gt; @\u200bhere\\\n");
    json_decref(body);
    free(text);
}

static void test_an_overdue_problem_needs_one_observation(void **state)
{
    static struct alerts table;
    const struct alert_problem problem = {"app:ada/shop", "down", "fix it", true};
    const struct alert_observation down = {&problem, 1, NULL, 0, 1000};
    const struct alert_observation well = {NULL, 0, NULL, 0, 2000};

    (void)state;
    assert_true(alerts_observe(&table, &down));
    assert_false(alerts_observe(&table, &down));
    assert_int_equal(table.list[0].decided, 1);
    assert_false(alerts_observe(&table, &well));
    assert_true(alerts_observe(&table, &well));
    assert_int_equal(table.list[0].decided, 2);
}

static void test_a_promotion_is_one_event(void **state)
{
    const struct alert_problem promotion = {"promotion:ada/shop/1/2", "promoted", "look", true};

    (void)state;
    clear();
    assert_true(alerts_announce(&tables[0], &promotion, 1000));
    assert_true(alerts_announce(&tables[1], &promotion, 1000));
    for (int64_t time_ms = 2000; time_ms < 5000; time_ms += 1000) { /* the webhook is down */
        observe(&tables[0], "", time_ms);
    }
    const struct alert *due = alerts_next(&tables[0], 0);
    assert_string_equal(alert_event(due->key), "standby_promoted");
    assert_string_equal(due->summary, "promoted");
    assert_int_equal(due->decided, 1);
    alerts_sent(&tables[0], promotion.key, 1);
    assert_true(alerts_merge(&tables[1], &tables[0].list[0]));
    for (size_t i = 0; i < 2; i++) {
        assert_false(alerts_announce(&tables[i], &promotion, 1000));
        assert_null(alerts_next(&tables[i], 0));
        assert_false(alert_is_open(&tables[i].list[0]));
    }
}

static void test_the_expiry_of_a_token_is_no_recovery(void **state)
{
    struct alert alert = {"token:ci/a1/5000", .decided = 2, .sent = 1, .summary = "soon"};
    const struct webhook_event event = {.cluster = "c", .alert = &alert};
    char summary[WEBHOOK_SUMMARY_SIZE];

    (void)state;
    alert.changed_ms = 4999;
    assert_true(webhook_is_recovery(&event));
    alert.changed_ms = 5000;
    webhook_summary(&event, summary);
    assert_string_equal(summary,
                        "the token a1 of ci has expired, so whatever still uses it is refused");
    char *body = webhook_body(&event);
    assert_non_null(strstr(body, "\"status\":\"expired\""));
    free(body);
}

static void test_a_wrong_clock_hides_no_news(void **state)
{
    const int64_t day_ms = 86400000;
    const int64_t today_ms = 1800000000000;
    struct timeline timeline = {.count = 0};

    (void)state;
    timeline_start(&timeline, "boot", (struct timeline_reading){0, today_ms - 30 * day_ms});
    (void)timeline_advance(&timeline, (struct timeline_reading){30 * day_ms, today_ms});
    assert_true(webhook_is_news(&timeline, today_ms - day_ms, today_ms - 20 * day_ms));
    assert_false(webhook_is_news(&timeline, today_ms - 8 * day_ms, today_ms - 20 * day_ms));
    assert_false(webhook_is_news(&timeline, today_ms - 2 * day_ms, today_ms - day_ms));
    assert_true(webhook_is_news(&timeline, today_ms, today_ms + 400 * day_ms));
    assert_true(webhook_is_news(&timeline, 90000, today_ms - day_ms));
    (void)timeline_advance(&timeline,
                           (struct timeline_reading){30 * day_ms, today_ms + 400 * day_ms});
    assert_true(webhook_is_news(&timeline, today_ms - day_ms, today_ms - 20 * day_ms));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rules),
        cmocka_unit_test(test_a_promotion_is_one_event),
        cmocka_unit_test(test_an_overdue_problem_needs_one_observation),
        cmocka_unit_test(test_the_expiry_of_a_token_is_no_recovery),
        cmocka_unit_test(test_a_wrong_clock_hides_no_news),
        cmocka_unit_test(test_simulation),
        cmocka_unit_test(test_webhook)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

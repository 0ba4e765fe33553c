/* The lease of a group's primary, and the failover time of its standby. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/standby/core/duty.h"
#include "node/platform/standby/core/loss.h"
#include "node/platform/standby/core/synchrony.h"
#include "node/platform/standby/core/withdrawal.h"

enum { PRIMARY = 1, STANDBY = 2, FENCE = 7, BOUND_MS = 30000, LEASE_MS = 11250, STEP_MS = 100 };

static Fly__V1__AppStandby entry;
static Fly__V1__StandbyCopy copy;
static Fly__V1__StandbyRound last_round;
static Fly__V1__StandbyCursor cursor;
static struct duty duty;
static struct duty_facts facts;

static void begin(uint32_t self)
{
    fly__v1__app_standby__init(&entry);
    entry.epoch = 1;
    entry.primary = PRIMARY;
    entry.standby = STANDBY;
    entry.interval_ms = 1000;
    entry.failover_s = 15;
    entry.armed = true;
    entry.promised_lag_ms = BOUND_MS;
    fly__v1__standby_cursor__init(&cursor);
    cursor.volume = 1;
    fly__v1__standby_round__init(&last_round);
    last_round.cursor = &cursor;
    last_round.time_ms = 100000;
    fly__v1__standby_copy__init(&copy);
    copy.epoch = 1;
    copy.n_volumes = 1;
    copy.role = self == PRIMARY ? ROLE_PRIMARY : ROLE_STANDBY;
    copy.peer = self == PRIMARY ? STANDBY : PRIMARY;
    copy.tracked = self == PRIMARY;
    copy.round = self == PRIMARY ? NULL : &last_round;
    duty = (struct duty){.seen_epoch = 0};
    facts = (struct duty_facts){.self = self,
                                .entry = &entry,
                                .copy = &copy,
                                .quorum = true,
                                .now_ms = 100000,
                                .wall_ms = 100000};
    duty_observe(&duty, &facts);
}

/* No round succeeds meanwhile. */
static void pass(int64_t ms, bool has_quorum)
{
    for (int64_t passed_ms = 0; passed_ms < ms; passed_ms += STEP_MS) {
        facts.now_ms += STEP_MS;
        facts.wall_ms += STEP_MS;
        duty_observe(&duty, &facts);
        if (has_quorum && duty_needs_proof(&duty, &facts)) {
            duty_proved(&duty, &facts, facts.now_ms);
        }
    }
}

static void complete_round(void)
{
    assert_int_equal(duty_next(&duty, &facts), DUTY_ROUND);
    duty_done(&duty, &facts, DUTY_ROUND, &(struct duty_outcome){.ok = true, .complete = true});
}

static Fly__V1__StandbyReport report(void)
{
    Fly__V1__StandbyReport out = FLY__V1__STANDBY_REPORT__INIT;

    duty_report(&duty, &facts, &out);
    return out;
}

static void test_promise_limits_the_lease(void **state)
{
    (void)state;
    begin(PRIMARY);
    pass(STEP_MS, true);
    assert_int_equal(duty_lease_ms(&duty, &facts), 0); /* the node knows of no round yet */
    complete_round();
    const int64_t copied_ms = facts.now_ms;
    pass(BOUND_MS, true);
    assert_int_equal(report().promised_lag_ms, BOUND_MS);
    pass(5000, true);
    assert_int_equal(duty_lease_ms(&duty, &facts), copied_ms + BOUND_MS + LEASE_MS);
    assert_int_equal(report().promised_lag_ms, 0);
    assert_true(report().excess_lag_ms >= BOUND_MS + 5000);
    entry.promised_lag_ms = 0;
    assert_true(duty_lease_ms(&duty, &facts) > copied_ms + BOUND_MS + LEASE_MS);
}

static void test_a_promise_awaits_the_verdict_on_a_hung_disk(void **state)
{
    (void)state;
    begin(PRIMARY);
    pass(STEP_MS, true);
    complete_round();
    const int64_t copied_ms = facts.now_ms;
    facts.disk_verdict_is_due = true;
    pass(BOUND_MS + 2000, true);
    assert_int_equal(report().promised_lag_ms, BOUND_MS);
    assert_int_equal(report().excess_lag_ms, 0);
    assert_int_equal(duty_lease_ms(&duty, &facts), copied_ms + BOUND_MS + LEASE_MS);
    facts.disk_verdict_is_due = false;
    assert_int_equal(report().promised_lag_ms, 0);
    entry.promised_lag_ms = 0;
    facts.disk_verdict_is_due = true;
    assert_int_equal(report().promised_lag_ms, 0);
}

static void test_failed_disk_ends_renewals(void **state)
{
    (void)state;
    begin(PRIMARY);
    pass(STEP_MS, true);
    complete_round();
    assert_int_equal(report().renewal, STANDBY_RENEWAL(WORKS));
    facts.disk_failed = true;
    pass(2000, true);
    assert_int_equal(duty_lease_ms(&duty, &facts), 0);
    assert_int_equal(duty_next(&duty, &facts), DUTY_WAIT);
    assert_int_equal(report().renewal, STANDBY_RENEWAL(DISK_FAILED));
}

static void test_standby_misses_renewals(void **state)
{
    (void)state;
    begin(STANDBY);
    pass(10000, true);
    duty_hear_renewal(&duty, &facts, PRIMARY);
    pass(10000, true);
    assert_false(report().unrenewed);
    duty_hear_renewal(&duty, &facts, STANDBY + 1);
    pass(2000, true);
    assert_true(report().unrenewed);
}

static void test_failover_time_needs_a_quorum(void **state)
{
    (void)state;
    begin(STANDBY);
    entry.fence = FENCE;
    pass(10000, true);
    pass(60000, false);
    assert_int_equal(report().fence, 0);
    pass(14000, true);
    assert_int_equal(report().fence, 0);
    pass(2000, true);
    assert_int_equal(report().fence, FENCE);
    assert_false(report().stale);
}

static void apply_round(void)
{
    duty_stamp_round(&duty, (struct duty_stamp){facts.wall_ms, facts.now_ms});
    last_round.time_ms = facts.wall_ms;
    duty_observe(&duty, &facts);
}

/* The record promises nothing, so the copy's age decides. */
static void lose_primary(int64_t lag_ms, int64_t clock_step_ms)
{
    begin(STANDBY);
    entry.promised_lag_ms = 0;
    apply_round();
    pass(lag_ms, true);
    duty_stamp_round(&duty, (struct duty_stamp){facts.wall_ms, facts.now_ms}); /* never applied */
    facts.wall_ms += clock_step_ms;
    entry.fence = FENCE;
    pass(16000, true);
    assert_int_equal(report().fence, FENCE);
    assert_int_equal(report().age_ms, lag_ms + 16000);
}

static void test_a_step_of_the_clock_changes_no_verdict(void **state)
{
    (void)state;
    lose_primary(50000, -45000);
    assert_true(report().stale);
    lose_primary(1000, 3600000);
    assert_false(report().stale);
    lose_primary(1000, -90000);
    assert_false(report().stale);
}

/* The copy is an hour old, but the host has started with the date of the copy. */
static struct loss restart_with_stale_date(uint32_t promised_lag_ms, uint32_t excess_lag_ms)
{
    begin(STANDBY);
    entry.promised_lag_ms = promised_lag_ms;
    entry.excess_lag_ms = excess_lag_ms;
    entry.fence = FENCE;
    pass(16000, true);
    const Fly__V1__StandbyReport told = report();
    assert_int_equal(told.fence, FENCE);
    return loss_judge(&entry, &told);
}

static void test_a_stale_date_understates_no_loss(void **state)
{
    (void)state;
    struct loss loss = restart_with_stale_date(0, 0);
    assert_true(report().stale);
    assert_true(loss.estimated);
    loss = restart_with_stale_date(0, LOSS_LAG_UNKNOWN);
    assert_true(report().stale);
    assert_true(loss.estimated);
    loss = restart_with_stale_date(0, 3600000);
    assert_int_equal(loss.lag_ms, 3600000);
    assert_false(loss.estimated);
    loss = restart_with_stale_date(30000, 0);
    assert_false(report().stale);
    assert_int_equal(loss.lag_ms, 30000);
    apply_round();
    assert_false(report().age_estimated);
}

static void test_the_lease_that_arms_can_be_lost(void **state)
{
    (void)state;
    begin(PRIMARY);
    entry.armed = false;
    lapses_grant(&duty.lapses, facts.now_ms + LEASE_MS, facts.now_ms);
    pass(STEP_MS, true);
    entry.armed = true;
    pass(LEASE_MS, false);
    assert_int_equal(report().n_lapse_ages_ms, 1);
}

static bool standby_tolerates(uint32_t failover_s, int64_t stall_ms, int64_t outage_ms)
{
    begin(STANDBY);
    entry.failover_s = failover_s;
    pass(60000, true);
    const int64_t before_ms = report().quorum_ms;
    facts.now_ms += stall_ms;
    pass(outage_ms, false);
    pass(STEP_MS, true);
    return report().quorum_ms > before_ms;
}

static void test_a_long_lease_tolerates_longer_pauses(void **state)
{
    (void)state;
    assert_false(standby_tolerates(15, 3000, 0));
    assert_false(standby_tolerates(15, 0, 6000));
    assert_true(standby_tolerates(60, 8000, 0));
    assert_true(standby_tolerates(60, 0, 12000));
    assert_false(standby_tolerates(60, 10000, 0));
    assert_false(standby_tolerates(60, 0, 16000));
}

static void test_only_a_read_ends_a_stream(void **state)
{
    static Fly__V1__StandbyStream stream = FLY__V1__STANDBY_STREAM__INIT;

    (void)state;
    begin(PRIMARY);
    entry.sync = true;
    stream.id = 5;
    stream.state = STREAM_STATE(BROKEN);
    copy.stream = &stream;
    entry.stream = 4; /* the record on the host's disk is older than the stream */
    assert_int_equal(synchrony_stream_to_end(&duty, &facts), 0);
    entry.stream = 5;
    duty_proved(&duty, &facts, facts.now_ms);
    assert_int_equal(synchrony_stream_to_end(&duty, &facts), 0);
    entry.stream = 6;
    assert_int_equal(synchrony_stream_to_end(&duty, &facts), 5);
    entry_promote(&entry, STANDBY);
    duty_proved(&duty, &facts, facts.now_ms);
    assert_int_equal(synchrony_stream_to_end(&duty, &facts), 0);
}

static enum withdrawal wait_for_coordinator(bool has_quorum)
{
    (void)withdrawal_next(&duty, &facts);
    pass(WITHDRAWAL_PATIENCE_MS, has_quorum);
    return withdrawal_next(&duty, &facts);
}

static void test_an_unheard_primary_withdraws_its_promise(void **state)
{
    (void)state;
    begin(PRIMARY);
    pass(1000, true);
    complete_round();
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_NOTHING);
    pass(BOUND_MS + LEASE_MS, false);
    assert_int_equal(wait_for_coordinator(false), WITHDRAW_NOTHING);
    pass(STEP_MS, true);
    assert_int_equal(withdrawal_next(&duty, &facts), WITHDRAW_NOTHING);
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_LAG);
    assert_int_equal(duty_lease_ms(&duty, &facts), 0);
    entry_withdraw(&entry, WITHDRAW_LAG);
    assert_true(entry_bars_failover(&entry));
    assert_int_not_equal(duty_lease_ms(&duty, &facts), 0);
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_NOTHING);
}

static void test_a_healthy_primary_lifts_an_unforced_fence(void **state)
{
    Fly__V1__StandbyStream stream = FLY__V1__STANDBY_STREAM__INIT;

    (void)state;
    begin(PRIMARY);
    entry.sync = entry.stream_current = true;
    entry.stream = stream.id = 5;
    entry.fence = FENCE;
    assert_int_equal(wait_for_coordinator(false), WITHDRAW_NOTHING);
    pass(STEP_MS, true);
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_FENCE);

    entry.forced_by = "ada";
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_NOTHING);
    entry.forced_by = "";
    facts.disk_failed = true;
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_NOTHING);
    facts.disk_failed = false;
    copy.stream = &stream;
    stream.disk_error = true;
    stream.heard_ms = facts.now_ms;
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_NOTHING);
    copy.stream = NULL;

    lapses_grant(&duty.lapses, facts.now_ms + 1, facts.now_ms);
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_FENCE);
    lapses_grant(&duty.lapses, facts.now_ms + 1, facts.now_ms); /* the second loss */
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_NOTHING);

    entry_withdraw(&entry, WITHDRAW_FENCE);
    assert_true(entry.fence == 0 && entry.stream == 0 && entry_bars_failover(&entry));
    entry.sync = false;
    assert_true(entry.promised_lag_ms == 0 && entry_bars_failover(&entry));
}

static void test_an_unhealthy_primary_lifts_only_a_futile_fence(void **state)
{
    (void)state;
    begin(PRIMARY);
    facts.runs_no_programs = true;
    entry.fence = FENCE;
    pass(15000, true);
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_NOTHING);
    entry.sync = true; /* and the copy is stale */
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_FENCE);
    entry.sync = false;
    pass(WITHDRAWAL_OVERDUE_MS, true);
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_FENCE);
    entry.forced_by = "ada";
    assert_int_equal(wait_for_coordinator(true), WITHDRAW_NOTHING);
}

static void test_a_former_standby_outlives_a_lost_primary(void **state)
{
    static const struct {
        const char *what;
        uint32_t standby;
        uint64_t copy_epoch;
        bool forgotten, dismissed, alive;
        enum duty_step step;
    } rows[] = {
        {"the primary may return", 0, 1, .step = DUTY_ASK},
        {"the primary has dismissed the copy", 0, 1, .dismissed = true, .alive = true,
         .step = DUTY_DROP},
        {"it has died since", 0, 1, .dismissed = true, .step = DUTY_WAIT},
        {"the primary is lost", 0, 1, .forgotten = true, .step = DUTY_RETIRE},
        {"it is lost after the dismissal", 0, 1, true, true, .step = DUTY_RETIRE},
        {"a user can promote the standby", STANDBY, 1, .forgotten = true, .step = DUTY_WAIT},
        {"a user can promote the former one", STANDBY + 1, 1, .forgotten = true, .step = DUTY_ASK},
        {"the record lags behind the copy", 0, 2, .forgotten = true, .step = DUTY_WAIT},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        begin(STANDBY);
        entry_turn_off(&entry);
        entry.standby = rows[i].standby;
        copy.handed_over = true;
        copy.epoch = rows[i].copy_epoch;
        duty.dispensable = rows[i].dismissed;
        facts.primary_is_alive = rows[i].alive;
        facts.primary_is_forgotten = rows[i].forgotten;
        if (duty_next(&duty, &facts) != rows[i].step || duty_lease_ms(&duty, &facts) != 0) {
            fail_msg("%s", rows[i].what);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_promise_limits_the_lease),
        cmocka_unit_test(test_a_promise_awaits_the_verdict_on_a_hung_disk),
        cmocka_unit_test(test_an_unheard_primary_withdraws_its_promise),
        cmocka_unit_test(test_a_healthy_primary_lifts_an_unforced_fence),
        cmocka_unit_test(test_an_unhealthy_primary_lifts_only_a_futile_fence),
        cmocka_unit_test(test_only_a_read_ends_a_stream),
        cmocka_unit_test(test_failed_disk_ends_renewals),
        cmocka_unit_test(test_standby_misses_renewals),
        cmocka_unit_test(test_failover_time_needs_a_quorum),
        cmocka_unit_test(test_a_step_of_the_clock_changes_no_verdict),
        cmocka_unit_test(test_a_stale_date_understates_no_loss),
        cmocka_unit_test(test_the_lease_that_arms_can_be_lost),
        cmocka_unit_test(test_a_long_lease_tolerates_longer_pauses),
        cmocka_unit_test(test_a_former_standby_outlives_a_lost_primary),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

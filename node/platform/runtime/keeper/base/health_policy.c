#include "node/platform/runtime/keeper/base/health_policy.h"

void health_policy_start(struct health_record *record, int64_t now_ms)
{
    *record = (struct health_record){
        .started_ms = now_ms, .failing_ms = -1, .doublings = record->doublings};
}

/* A program that has not passed yet may be installing packages or recovering a database, and a
 * restart would only repeat that work. */
static bool counts(const struct health_policy *policy, const struct health_record *record,
                   enum health_result result)
{
    const bool had_time = record->passed || (record->doublings > 0 && !policy->stateful);

    return !policy->no_restart &&
           (policy->restart_after_ms != 0 || (had_time && result == HEALTH_FAILED));
}

bool health_policy_apply(const struct health_policy *policy, struct health_record *record,
                         enum health_result result, int64_t now_ms)
{
    const int64_t age_ms = now_ms - record->started_ms;
    const int retries = policy->retries != 0 ? policy->retries : HEALTH_RETRIES;
    const int64_t limit_ms = policy->restart_after_ms != 0 ? policy->restart_after_ms
                             : policy->stateful            ? HEALTH_RESTART_STATEFUL_MS
                                                           : HEALTH_RESTART_AFTER_MS;

    if (result == HEALTH_PASSED) {
        record->healthy = record->passed = true;
        record->failures = 0;
        record->failing_ms = -1;
        record->doublings = age_ms >= HEALTH_STABLE_MS ? 0 : record->doublings;
        return false;
    }
    record->failures++;
    record->healthy = record->healthy && record->failures < retries;
    if (age_ms < policy->start_period_ms || !counts(policy, record, result)) {
        record->failing_ms = -1;
        return false;
    }
    record->failing_ms = record->failing_ms < 0 ? now_ms : record->failing_ms;
    if (record->failures < retries || now_ms - record->failing_ms < limit_ms << record->doublings) {
        return false;
    }
    record->doublings += record->doublings < HEALTH_DOUBLINGS_MAX;
    return true;
}

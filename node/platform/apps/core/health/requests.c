#include "node/platform/apps/core/health/requests.h"

static bool has_ended(const struct request_log *log, int64_t now_ms)
{
    return log->bad_samples == 0 ||
           now_ms - log->last_bad_ms >=
               (log->last_was_good ? REQUESTS_PROOF_MS : REQUESTS_QUIET_MS);
}

/* Clients also cancel requests to an app that works, so those count only if none was answered. */
static uint64_t failures_in(const struct request_sample *sample)
{
    return sample->errors + sample->abandoned >= sample->requests ? sample->requests
                                                                  : sample->errors;
}

void request_log_note(struct request_log *log, const struct request_sample *sample, int64_t now_ms)
{
    const uint64_t failed = failures_in(sample);
    const bool is_good = 2 * failed < sample->requests;
    const bool is_new_release = log->release != sample->release;

    if (sample->unserved || has_ended(log, now_ms) || (log->suspended && is_good) ||
        (is_new_release && !log->confirmed)) {
        *log = (struct request_log){.release = sample->release};
    }
    log->suspended = log->release != sample->release; /* the sample may be of both releases */
    log->release = sample->release;
    if (sample->unserved || log->suspended) {
        return;
    }
    log->requests += sample->requests;
    log->failed += failed;
    log->last_was_good = is_good;
    if (now_ms - log->last_bad_ms >= REQUESTS_PAUSE_MS) {
        log->down_samples = 0;
    }
    log->down_samples = failed >= sample->requests ? log->down_samples + 1 : 0;
    if (!is_good) {
        log->bad_samples++;
        log->last_bad_ms = now_ms;
    }
    log->confirmed = log->confirmed || log->down_samples >= REQUESTS_DOWN_SAMPLES ||
                     (log->bad_samples >= REQUESTS_BAD_SAMPLES && 2 * log->failed >= log->requests);
}

bool request_log_is_failing(const struct request_log *log, uint32_t release, int64_t now_ms)
{
    return log->confirmed && !log->suspended && log->release == release && !has_ended(log, now_ms);
}

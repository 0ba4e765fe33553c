#include "client/lib/session/attempts.h"

#include <stdio.h>
#include <string.h>

#define UNKNOWN FLY__V1__REASON__REASON_OUTCOME_UNKNOWN

/* The time ran out, at either end, or the connection failed. */
static bool is_silence(const struct failure *failure)
{
    return failure->status == FLY_DEADLINE_EXCEEDED ||
           (failure->status == FLY_UNAVAILABLE && failure->reason == FLY__V1__REASON__REASON_NONE);
}

void attempts_count(struct attempts *attempts, const struct rpc_method *method,
                    struct failure *failure)
{
    const bool was_lost = failure->sent && failure->refusal == NULL && is_silence(failure);

    if ((method->flags & RPC_READ_ONLY) == 0 && (was_lost || failure->reason == UNKNOWN)) {
        attempts->doubt = true;
    }
    attempts->sent = attempts->sent || failure->sent;
    failure->sent = attempts->sent;
}

void attempts_keep(struct attempts *attempts, struct failure *failure)
{
    /* After an edge has stopped, its absence is the better explanation. */
    if (failure->status != FLY_DEADLINE_EXCEEDED && failure->refusal != NULL &&
        failure->reason != FLY__V1__REASON__REASON_STOPPING) {
        failure_fini(&attempts->answer);
        attempts->answer = *failure;
        failure->refusal = NULL;
    }
    failure_fini(failure);
}

static void add_cause(struct failure *last, const struct failure *answer)
{
    char message[sizeof last->message];

    (void)snprintf(message, sizeof message,
                   "an attempt may have taken effect; the last answer was: %s", answer->message);
    memcpy(last->message, message, sizeof message);
    memmove(last->hint, answer->hint, sizeof last->hint);
    last->connected = true;
}

enum fly_status attempts_report(struct attempts *attempts, struct failure *last)
{
    struct failure *answer = &attempts->answer;

    if (!is_silence(last)) {
        if (attempts->doubt && last->status == FLY_UNAVAILABLE && last->reason != UNKNOWN) {
            add_cause(last, last);
            last->reason = UNKNOWN;
        }
    } else if (answer->status != FLY_OK && attempts->doubt && answer->reason != UNKNOWN) {
        add_cause(last, answer);
    } else if (answer->status != FLY_OK) {
        failure_fini(last);
        *last = *answer;
        last->sent = last->sent || attempts->sent;
        answer->refusal = NULL;
    }
    return last->status;
}

void attempts_fini(struct attempts *attempts)
{
    failure_fini(&attempts->answer);
}

/*
 * session_end - how the calls of a session end: in words for a person and a program, and when all
 * of them together have had enough time or bytes.
 */
#include <stdio.h>
#include <string.h>

#include "client/lib/session/session_parts.h"
#include "proto/auth/token.h"
#include "proto/auth/token_chain.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"

void session_limit(struct session *session, int64_t time_ms, uint64_t bytes)
{
    session->limits = (struct session_limits){.time_ms = time_ms,
                                              .until_ms = fly_clock_boot_ms() + time_ms,
                                              .bytes = bytes,
                                              .left = bytes};
}

int64_t session_end_of(const struct session *session, int64_t timeout_ms)
{
    int64_t until = fly_clock_boot_ms() + timeout_ms;

    return session->limits.time_ms != 0 && until > session->limits.until_ms
               ? session->limits.until_ms
               : until;
}

void failure_fini(struct failure *failure)
{
    if (failure->refusal != NULL) {
        fly__v1__refusal__free_unpacked(failure->refusal, NULL);
    }
    failure->refusal = NULL;
}

enum fly_status failure_set(struct failure *failure, enum fly_status status, const char *message)
{
    *failure = (struct failure){.status = status, .connected = true};
    (void)fly_copy_string(failure->message, sizeof failure->message, message);
    return status;
}

void failure_from_reply(struct failure *failure, const struct rpc_reply *reply)
{
    *failure = (struct failure){
        .status = reply->status, .sent = reply->sent, .connected = true, .message = ""};
    (void)fly_copy_string(failure->message, sizeof failure->message, reply->text);
    if (reply->detail.size == 0) {
        return;
    }
    Fly__V1__Refusal *refusal =
        fly__v1__refusal__unpack(NULL, reply->detail.size, reply->detail.data);
    if (refusal == NULL) {
        return;
    }
    failure->refusal = refusal;
    failure->reason = (uint32_t)refusal->reason;
    failure->cause = refusal->cause;
    failure->retryable = refusal->retryable;
    if (refusal->message[0] != '\0') {
        (void)fly_copy_string(failure->message, sizeof failure->message, refusal->message);
    }
    (void)fly_copy_string(failure->hint, sizeof failure->hint, refusal->hint);
    if (refusal->advice != NULL) {
        (void)fly_copy_string(failure->advice.setting, sizeof failure->advice.setting,
                              refusal->advice->setting);
        (void)fly_copy_string(failure->advice.value, sizeof failure->advice.value,
                              refusal->advice->value);
        (void)fly_copy_string(failure->advice.lead, sizeof failure->advice.lead,
                              refusal->advice->lead);
    }
}

Fly__V1__Cause failure_cause(const struct failure *failure)
{
    return failure->cause != CAUSE(UNSTATED) ? failure->cause : CAUSE(OTHER);
}

void session_say_time_over(const struct session *session, struct failure *failure)
{
    (void)snprintf(failure->message, sizeof failure->message,
                   "the result was not complete within %lld ms (responses: %u)",
                   (long long)session->limits.time_ms, session->limits.answers);
    (void)snprintf(failure->hint, sizeof failure->hint, "increase --timeout, or request less data");
}

/* An edge that refuses a token for its time, which is right by our clock, may have a wrong one. */
static bool doubts_time(const struct session *session, const struct failure *failure)
{
    int64_t now_ms = fly_clock_wall_ms();
    struct token_claims claims;

    return (failure->reason == FLY__V1__REASON__REASON_TOKEN_EXPIRED ||
            failure->reason == FLY__V1__REASON__REASON_TOKEN_INVALID) &&
           session->token != NULL && token_claims_peek(session->token, &claims) &&
           claims.not_before_ms <= now_ms && now_ms < claims.expires_ms;
}

bool session_is_answer(const struct session *session, const struct failure *failure)
{
    return failure->connected && !doubts_time(session, failure) &&
           (failure->status == FLY_UNAUTHENTICATED || failure->status == FLY_PERMISSION_DENIED ||
            failure->status == FLY_INVALID_ARGUMENT);
}

/* Said of what the edge has heard of: there may be more. */
static bool depends_on_news(const struct failure *failure)
{
    switch (failure->reason) {
    case FLY__V1__REASON__REASON_REGION_UNKNOWN:
    case FLY__V1__REASON__REASON_REGION_FULL:
    case FLY__V1__REASON__REASON_TOO_LARGE:
    case FLY__V1__REASON__REASON_NO_MATCH:
    case FLY__V1__REASON__REASON_NOT_FOUND:
        return true;
    default:
        return false;
    }
}

void session_weigh(struct session *session, struct failure *failure)
{
    const char *url = choices_url(&session->choices);
    bool early = failure->reason == FLY__V1__REASON__REASON_OWNER_UNREACHABLE && !failure->sent;

    if (early) {
        (void)fly_copy_string(session->early, sizeof session->early, url);
    } else if (strcmp(session->early, url) == 0) {
        if (failure->status != FLY_DEADLINE_EXCEEDED) { /* silence is no answer */
            session->early[0] = '\0';
        }
    } else if (session->early[0] != '\0' && depends_on_news(failure)) {
        size_t size = strlen(failure->message);
        (void)snprintf(failure->message + size, sizeof failure->message - size,
                       ", as far as this edge knows: another edge has just started");
        (void)snprintf(failure->hint, sizeof failure->hint, "try again in a moment");
        failure->status = FLY_UNAVAILABLE;
        failure->reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
        failure->retryable = true;
    }
}

enum fly_status session_count_answer(struct session *session, struct rpc_reply *reply,
                                     struct failure *failure)
{
    struct session_limits *limits = &session->limits;
    uint64_t size = protobuf_c_message_get_packed_size(reply->message);

    limits->answers++;
    if (limits->time_ms == 0 || size <= limits->left) {
        limits->left -= limits->time_ms == 0 ? 0 : size;
        return FLY_OK;
    }
    rpc_reply_fini(reply);
    *failure = (struct failure){
        .status = FLY_FAILED_PRECONDITION, .sent = true, .connected = true, .message = ""};
    (void)snprintf(failure->message, sizeof failure->message,
                   "the result exceeds the limit of %llu MiB (responses: %u)",
                   (unsigned long long)(limits->bytes >> 20), limits->answers);
    (void)snprintf(failure->hint, sizeof failure->hint, "request less data, such as one region");
    return failure->status;
}

int64_t session_wall_ms(const struct session *session)
{
    if (session->hello == NULL || session->hello->time_ms <= 0) {
        return fly_clock_wall_ms();
    }
    int64_t now_ms = 0;
    return __builtin_add_overflow(session->hello->time_ms,
                                  fly_clock_boot_ms() - session->hello_boot_ms, &now_ms)
               ? INT64_MAX
               : now_ms;
}

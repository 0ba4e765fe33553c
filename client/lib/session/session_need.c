/* session_need - whether the edge is new enough for what is asked of it. */
#include <stdio.h>

#include "client/lib/session/session.h"
#include "client/lib/session/session_parts.h"
#include "proto/model/old_member.h"

bool session_refuses_edge(const Fly__V1__HelloReply *hello, struct failure *failure)
{
    if (!old_member_version(hello->version)) {
        return false;
    }
    *failure = (struct failure){.status = FLY_FAILED_PRECONDITION, .connected = true};
    (void)snprintf(failure->message, sizeof failure->message, OLD_MEMBER_FORMAT, hello->node,
                   hello->version);
    (void)snprintf(failure->hint, sizeof failure->hint, OLD_MEMBER_STEPS);
    return true;
}

enum fly_status session_need(struct session *session, unsigned minor, int64_t timeout_ms,
                             struct failure *failure)
{
    enum fly_status status = session_connect(session, timeout_ms, failure);
    unsigned major = 0;
    unsigned its_minor = 0;

    if (status != FLY_OK) {
        return status;
    }
    (void)sscanf(session->hello->version, "%u.%u", &major, &its_minor);
    if (major > 0 || its_minor >= minor) {
        return FLY_OK;
    }
    return failure_set(failure, FLY_UNIMPLEMENTED, "the edge is too old for this request");
}

/* session_need - whether the edge is new enough for what is asked of it. */
#include <stdio.h>

#include "client/lib/session/session.h"
#include "client/lib/session/session_parts.h"
#include "proto/model/cause.h"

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
    (void)failure_set(failure, FLY_UNIMPLEMENTED, "the edge is too old for this request");
    failure->cause = CAUSE(NEEDS_UPGRADE);
    return FLY_UNIMPLEMENTED;
}

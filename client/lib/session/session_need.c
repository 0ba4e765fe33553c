/* session_need - whether the edge is new enough for what is asked of it. */
#include <stdio.h>

#include "client/lib/session/session.h"
#include "client/lib/session/session_parts.h"
#include "proto/model/cause.h"

bool session_edge_is_at_least(const Fly__V1__HelloReply *hello, unsigned minor)
{
    unsigned major = 0;
    unsigned its_minor = 0;

    (void)sscanf(hello->version, "%u.%u", &major, &its_minor);
    return major > 0 || its_minor >= minor;
}

enum fly_status session_need(struct session *session, unsigned minor, int64_t timeout_ms,
                             struct failure *failure)
{
    enum fly_status status = session_connect(session, timeout_ms, failure);

    if (status != FLY_OK || session_edge_is_at_least(session->hello, minor)) {
        return status;
    }
    (void)failure_set(failure, FLY_UNIMPLEMENTED, "the edge is too old for this request");
    failure->cause = CAUSE(NEEDS_UPGRADE);
    return FLY_UNIMPLEMENTED;
}

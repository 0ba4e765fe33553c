/* session_old_edge - refuses an edge that is too old for any request, or for conditions. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/session/session_parts.h"
#include "proto/model/cause.h"
#include "proto/model/machine_labels.h"
#include "proto/model/old_member.h"
#include "proto/model/software.h"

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

bool session_edge_ignores_conditions(const struct session *session, struct failure *failure)
{
    const Fly__V1__HelloReply *hello = session->hello;
    const unsigned needed = session->sends_sharing      ? SOFTWARE_SHARING
                            : session->sends_conditions ? SOFTWARE_CONDITIONS
                                                        : 0;

    if (strncmp(hello->version, "0.", 2) != 0 ||
        strtoul(hello->version + 2, NULL, 10) >= needed >> 8) {
        return false;
    }
    *failure = (struct failure){.status = FLY_UNAVAILABLE,
                                .reason = FLY__V1__REASON__REASON_OLDER_NODE,
                                .cause = CAUSE(NEEDS_UPGRADE),
                                .connected = true,
                                .hint = OLDER_NODE_HINT};
    (void)snprintf(
        failure->message, sizeof failure->message,
        session->sends_sharing
            ? "node %.63s runs a release that knows neither reservations nor whole machines"
            : OLDER_NODE_FORMAT,
        hello->node);
    return true;
}

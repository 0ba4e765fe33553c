/* session_old_edge - refuses an edge that is too old for any request. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/session/session_parts.h"
#include "proto/model/cause.h"
#include "proto/model/machine_labels.h"
#include "proto/model/old_member.h"

bool session_refuses_edge(const Fly__V1__HelloReply *hello, struct failure *failure)
{
    if (!old_member_version(hello->version)) {
        return false;
    }
    *failure = (struct failure){
        .status = FLY_FAILED_PRECONDITION, .cause = CAUSE(NEEDS_UPGRADE), .connected = true};
    (void)snprintf(failure->message, sizeof failure->message, OLD_MEMBER_FORMAT, hello->node,
                   hello->version);
    (void)snprintf(failure->hint, sizeof failure->hint, OLD_MEMBER_STEPS);
    return true;
}

/* session_old_edge - refuses an edge that is too old for any request. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/session/session_parts.h"
#include "proto/model/cause.h"
#include "proto/model/cluster_version.h"
#include "proto/model/old_member.h"

bool session_refuses_edge(const Fly__V1__HelloReply *hello, struct failure *failure)
{
    if (!old_member_is(hello->version, 0)) {
        return false;
    }
    *failure = (struct failure){
        .status = FLY_FAILED_PRECONDITION, .cause = CAUSE(NEEDS_UPGRADE), .connected = true};
    (void)fly_copy_string(failure->message, sizeof failure->message,
                          old_member_refusal(hello->node, software_parse(hello->version), 0).text);
    (void)fly_copy_string(failure->hint, sizeof failure->hint,
                          "use the flyrpc of that release, or upgrade the cluster");
    return true;
}

#include "client/cli/cluster_version.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/admin.rpc.h"

bool version_is_below(const char *version, unsigned software)
{
    return strncmp(version, "0.", 2) == 0 && strtoul(version + 2, NULL, 10) < software >> 8;
}

/* `otherwise` is the answer about the members if the edge does not list them. */
static bool has_older(struct command *command, unsigned software, bool otherwise)
{
    const Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    bool old = otherwise;

    if (command_try(command, &rpc_admin_members, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__MembersReply *told = (const Fly__V1__MembersReply *)reply.message;
        old = false;
        for (size_t i = 0; i < told->n_members; i++) {
            old = old || (told->members[i]->state != FLY__V1__MEMBER_STATE__MEMBER_LEFT &&
                          version_is_below(told->members[i]->version_text, software));
        }
    }
    rpc_reply_fini(&reply);
    return old || (command->session.hello != NULL &&
                   version_is_below(command->session.hello->version, software));
}

bool cluster_version_below(struct command *command, unsigned software)
{
    return has_older(command, software, false);
}

bool cluster_version_reaches(struct command *command, unsigned software)
{
    return !has_older(command, software, true);
}

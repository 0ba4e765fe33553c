#include "client/command/cluster/successor.h"

#include <string.h>

#include "fly/v1/admin.rpc.h"
#include "proto/base/clock.h"

enum { WAIT_MS = 5000, PAUSE_MS = 100 };

static enum successor_need need_in(const Fly__V1__SlicesReply *all, const char *slice)
{
    for (size_t i = 0; i < all->n_slices; i++) {
        if (strcmp(all->slices[i]->slice, slice) == 0) {
            return all->slices[i]->records_keys ? SUCCESSOR_NEEDED : SUCCESSOR_NOT_NEEDED;
        }
    }
    return SUCCESSOR_UNKNOWN;
}

enum successor_need successor_need_find(struct command *command, const char *slice)
{
    const Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct session session;
    enum successor_need need = SUCCESSOR_UNKNOWN;

    /* The change that follows needs the rest of --timeout, and the node that the user named. */
    command_limit(command);
    session_init_beside(&session, &command->session);
    if (session_call(&session, &rpc_admin_slices, &request.base, command->timeout_ms / 4, &reply,
                     NULL) == FLY_OK) {
        const Fly__V1__SlicesReply *all = (const Fly__V1__SlicesReply *)reply.message;
        need = need_in(all, slice);
    }
    rpc_reply_fini(&reply);
    session_fini(&session);
    return need;
}

void successor_warn(struct command *command, enum successor_need need)
{
    if (need != SUCCESSOR_NOT_NEEDED) {
        command_say(command,
                    "%sall earlier invites have ended, and a launch that repeats its --key may "
                    "start a second VM",
                    need == SUCCESSOR_UNKNOWN
                        ? "cannot tell whether this slice recorded invites and text keys: if so, "
                        : "");
    }
}

void successor_await(struct command *command)
{
    const Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    const int64_t until_ms = fly_clock_boot_ms() + WAIT_MS;

    for (bool waits = true; waits;) {
        struct rpc_reply reply = {0};
        const enum fly_status status = session_call(&command->session, &rpc_admin_members,
                                                    &request.base, WAIT_MS, &reply, NULL);
        const Fly__V1__MembersReply *all = (const Fly__V1__MembersReply *)reply.message;
        waits = status == FLY_OK && all->successor_obstacle[0] != '\0';
        if (waits && (fly_clock_boot_ms() >= until_ms || !session_pause(PAUSE_MS))) {
            command_say(command, "%s: %s", all->successor_obstacle, all->successor_hint);
            waits = false;
        }
        rpc_reply_fini(&reply);
    }
}

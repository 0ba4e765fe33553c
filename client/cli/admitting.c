/* admitting - calls that only a node can answer that lets others in: it has the keys for it. */
#include <string.h>

#include "client/cli/admitting.h"
#include "client/cli/command.h"
#include "fly/v1/admin.rpc.h"
#include "proto/base/clock.h"

enum { PAUSE_MS = 200 };

/* Repeats only a call that certainly was not executed, such as one to a node that is starting. */
static enum fly_status call_when_ready(struct session *session, const struct rpc_method *method,
                                       const ProtobufCMessage *request, int64_t timeout_ms,
                                       struct rpc_reply *reply, struct failure *failure)
{
    const int64_t until_ms = fly_clock_boot_ms() + timeout_ms;
    enum fly_status status = session_call(session, method, request, timeout_ms, reply, failure);

    while (status == FLY_UNAVAILABLE && !failure->sent && failure->retryable &&
           fly_clock_boot_ms() + (int64_t)2 * PAUSE_MS < until_ms && session_pause(PAUSE_MS)) {
        rpc_reply_fini(reply);
        failure_fini(failure);
        status =
            session_call(session, method, request, until_ms - fly_clock_boot_ms(), reply, failure);
    }
    return status;
}

/* Another node may have what this one has not. */
static bool ask_elsewhere(const struct failure *failure)
{
    return failure->reason == FLY__V1__REASON__REASON_ROLE ||
           failure->reason == FLY__V1__REASON__REASON_NOT_FOUND;
}

static bool admits(const Fly__V1__Member *member)
{
    bool found = false;

    for (size_t i = 0; i < member->n_roles; i++) {
        found = found || strcmp(member->roles[i], "admit") == 0;
    }
    return found && !member->self && member->rpc[0] != '\0' &&
           member->state != FLY__V1__MEMBER_STATE__MEMBER_DEAD &&
           member->state != FLY__V1__MEMBER_STATE__MEMBER_LEFT;
}

/* The nodes that admit, as the edge tells, in `nodes`; only what is no step down (choices.h). A
 * token without the scope for that finds none, and the first refusal stands. */
static void find_admitting(struct command *command, struct choices *nodes)
{
    Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    char *urls[CHOICES_MAX];
    size_t count = 0;

    *nodes = (struct choices){.count = 0};
    if (command_try(command, &rpc_admin_members, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__MembersReply *message = (const Fly__V1__MembersReply *)reply.message;
        for (size_t i = 0; i < message->n_members && count < CHOICES_MAX; i++) {
            if (admits(message->members[i])) {
                urls[count++] = message->members[i]->rpc;
            }
        }
        (void)choices_add(nodes, choices_url(&command->session.choices));
        choices_tell(nodes, urls, count);
    }
    rpc_reply_fini(&reply);
}

enum fly_status command_call_admitting(struct command *command, const struct rpc_method *method,
                                       const ProtobufCMessage *request, struct rpc_reply *reply,
                                       struct failure *failure)
{
    struct choices nodes;

    command_limit(command);
    enum fly_status status =
        call_when_ready(&command->session, method, request, command->timeout_ms, reply, failure);
    if (status == FLY_OK || !ask_elsewhere(failure)) {
        return status;
    }
    find_admitting(command, &nodes);
    for (size_t i = 0; i < nodes.count && status != FLY_OK && ask_elsewhere(failure); i++) {
        struct rpc_reply other = {0};
        struct failure other_failure = {0};
        struct session session;
        if (!nodes.items[i].told) {
            continue;
        }
        session_init(&session, nodes.items[i].url, command->settings.token);
        session.ca_pem = command->session.ca_pem;
        session.limits = command->session.limits;
        session.limits.answers = 0; /* those were others' */
        if (call_when_ready(&session, method, request, command->timeout_ms, &other,
                            &other_failure) == FLY_OK) {
            status = FLY_OK;
            rpc_reply_fini(reply);
            rpc_reply_move(reply, &other);
        } else if (other_failure.connected) { /* it knows better than who admits nobody */
            status = other_failure.status;
            failure_fini(failure);
            *failure = other_failure;
            other_failure.refusal = NULL;
        }
        rpc_reply_fini(&other);
        failure_fini(&other_failure);
        session_fini(&session);
    }
    return status;
}

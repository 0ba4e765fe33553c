/* front_old_processes - asks every host for its processes that are too old for this release. */
#include "fly/v1/upgrade.rpc.h"
#include "node/platform/platform_base/front_round.h"

static const ProtobufCMessage *make_request(uint32_t slice, const void *what)
{
    static Fly__V1__HostOldProcessesRequest q;

    (void)what;
    fly__v1__host_old_processes_request__init(&q);
    q.slice = slice;
    return &q.base;
}

static void complete(const struct front *f, char *machine, ProtobufCMessage *message)
{
    const Fly__V1__OldProcessesReply *reply = (Fly__V1__OldProcessesReply *)message;

    (void)f;
    for (size_t i = 0; i < reply->n_processes; i++) {
        reply->processes[i]->machine = machine;
    }
}

static const struct round_kind kind = {.reply = &fly__v1__old_processes_reply__descriptor,
                                       .method = &rpc_upgrade_nodes_old_processes,
                                       .question = AGENT_OLD_PROCESSES,
                                       .request = make_request,
                                       .complete = complete};
static const struct agent_upload everything = {.size = 0};

static void ask_hosts(struct front *f, const struct front_request *in)
{
    (void)front_round(f, in->call, &kind, NULL, &everything, front_round_answer, NULL);
}

static void answer_edge(struct front *f, const struct front_request *in)
{
    const Fly__V1__HostOldProcessesRequest *q = in->message;

    if (front_user_here(f, in->call, q->slice, TOKEN_SCOPE_ADMIN, q->token_hash, in->now) != NULL) {
        front_round_here(f, in->call, &kind, &everything);
    }
}

const struct front_method old_process_methods[] = {
    {&rpc_upgrade_old_processes, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .handle = ask_hosts},
    {&rpc_upgrade_nodes_old_processes, .roles = NODE_ROLE_EDGE, .handle = answer_edge},
    {.method = NULL},
};

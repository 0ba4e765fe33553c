/* front_build_caches - asks every host to list or delete build caches. */
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/platform/platform_base/front_round.h"
#include "node/server/handler.h"

struct question {
    bool all;
    bool remove;
};

static const ProtobufCMessage *make_request(uint32_t slice, const void *what)
{
    static Fly__V1__SliceBuildCachesRequest q;
    const struct question *question = what;

    fly__v1__slice_build_caches_request__init(&q);
    q.slice = slice;
    q.all = question->all;
    q.remove = question->remove;
    return &q.base;
}

static void complete(const struct front *f, char *machine, ProtobufCMessage *message)
{
    Fly__V1__BuildCachesReply *reply = (Fly__V1__BuildCachesReply *)message;

    for (size_t i = 0; i < reply->n_caches; i++) {
        reply->caches[i]->machine = machine;
        reply->caches[i]->region = (char *)(uintptr_t)f->config.region;
    }
}

static uint64_t *total(ProtobufCMessage *reply)
{
    return &((Fly__V1__BuildCachesReply *)reply)->freed_bytes;
}

#define CACHES_KIND(question_)                                                                     \
    {                                                                                              \
        .reply = &fly__v1__build_caches_reply__descriptor, .method = &rpc_slice_build_caches,      \
        .question = (question_), .request = make_request, .complete = complete, .total = total     \
    }
static const struct round_kind kinds[] = {CACHES_KIND(AGENT_BUILD_CACHES),
                                          CACHES_KIND(AGENT_BUILD_CACHES_DELETE)};

/* False: refused here. */
static bool choose_owner(struct front *f, const struct front_request *in,
                         const struct gate_peer *user, bool all, struct agent_upload *about)
{
    *about = (struct agent_upload){
        .bytes = {(const uint8_t *)user->subject, all ? 0 : strlen(user->subject)}};
    return !all || front_scope(f, in->call, user, TOKEN_SCOPE_ADMIN, in->now);
}

static void ask_hosts(struct front *f, const struct front_request *in, bool remove)
{
    const Fly__V1__BuildCachesRequest *q = in->message;
    const struct question question = {.all = q->all, .remove = remove};
    struct agent_upload about;

    if (choose_owner(f, in, front_user(in->call), q->all, &about)) {
        (void)front_round(f, in->call, &kinds[remove], &question, &about, front_round_answer, NULL);
    }
}

static void list_caches(struct front *f, const struct front_request *in)
{
    ask_hosts(f, in, false);
}

static void delete_caches(struct front *f, const struct front_request *in)
{
    ask_hosts(f, in, true);
}

static void answer_edge(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceBuildCachesRequest *q = in->message;
    const struct gate_peer *user =
        front_user_here(f, in->call, q->slice, q->remove ? TOKEN_SCOPE_RUN : TOKEN_SCOPE_READ,
                        q->token_hash, in->now);
    struct agent_upload about;

    if (user != NULL && choose_owner(f, in, user, q->all, &about)) {
        front_round_here(f, in->call, &kinds[q->remove != 0], &about);
    }
}

const struct front_method build_cache_methods[] = {
    {&rpc_edge_build_caches, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = list_caches},
    {&rpc_edge_delete_build_caches, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = delete_caches},
    {&rpc_slice_build_caches, .roles = NODE_ROLE_EDGE, .handle = answer_edge},
    {.method = NULL},
};

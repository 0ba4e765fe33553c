/* front_releases - releases of apps that hosts keep: told to their users, and dropped. */
#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/platform/apps/records/app_access.h"
#include "node/platform/platform_base/front_round.h"
#include "node/server/handler.h"

enum { QUESTION_MAX = 4096 };

static const ProtobufCMessage *make_request(uint32_t slice, const void *what)
{
    static Fly__V1__SliceReleasesRequest q;

    q = *(const Fly__V1__SliceReleasesRequest *)what;
    q.slice = slice;
    return &q.base;
}

static void complete(const struct front *f, char *machine, ProtobufCMessage *message)
{
    Fly__V1__ReleasesReply *reply = (Fly__V1__ReleasesReply *)message;

    for (size_t i = 0; i < reply->n_releases; i++) {
        reply->releases[i]->machine = machine;
        reply->releases[i]->region = (char *)(uintptr_t)f->config.region;
    }
}

static const struct round_kind kind = {.reply = &fly__v1__releases_reply__descriptor,
                                       .method = &rpc_slice_releases,
                                       .question = AGENT_RELEASES,
                                       .request = make_request,
                                       .complete = complete};

/* What the user asks of one host, about apps that are his. */
struct question {
    Fly__V1__SliceReleasesRequest q;
    Fly__V1__ReleasesRequest ask;
    Fly__V1__DropReleasesRequest drop;
    uint8_t packed[QUESTION_MAX];
    struct agent_upload about;
};

static char *owner_of(const struct front *f, const struct gate_peer *user, const char *app,
                      char *subject)
{
    return subject[0] != '\0' && app_access_allows(f, user, subject, app)
               ? subject
               : front_whose(user, app, subject);
}

/* False: refused here. */
static bool make(const struct front *f, struct question *out, struct rpc_call *call,
                 const struct gate_peer *user, const Fly__V1__ReleasesRequest *ask,
                 const Fly__V1__DropReleasesRequest *drop)
{
    fly__v1__slice_releases_request__init(&out->q);
    fly__v1__releases_request__init(&out->ask);
    if (ask != NULL) {
        out->ask = *ask;
        out->ask.subject = owner_of(f, user, ask->app, ask->subject);
    }
    if (drop != NULL) {
        out->drop = *drop;
        out->drop.subject = owner_of(f, user, drop->app, drop->subject);
        out->q.drop = &out->drop;
        out->ask.app = drop->app;
        out->ask.subject = out->drop.subject;
    }
    out->q.ask = &out->ask;
    const bool unnamed = drop != NULL && drop->app[0] == '\0';
    if (unnamed || fly__v1__slice_releases_request__get_packed_size(&out->q) > sizeof out->packed) {
        rpc_call_turn_away(call, FLY_INVALID_ARGUMENT,
                           unnamed ? "invalid app name" : "the request is limited to 4 KB",
                           (struct fly_bytes){.size = 0});
        return false;
    }
    out->about.bytes = (struct fly_bytes){
        out->packed, fly__v1__slice_releases_request__pack(&out->q, out->packed)};
    return true;
}

static uint32_t scope_of(const Fly__V1__SliceReleasesRequest *q)
{
    return q->drop != NULL                         ? TOKEN_SCOPE_RUN | TOKEN_SCOPE_DESTROY
           : q->ask != NULL && q->ask->number != 0 ? TOKEN_SCOPE_RUN
                                                   : TOKEN_SCOPE_READ;
}

static void front_releases(struct front *f, const struct front_request *in)
{
    const ProtobufCMessage *request = rpc_call_request(in->call);
    const struct gate_peer *user = in->user;
    const bool drops = rpc_call_method(in->call) == &rpc_edge_drop_releases;
    struct question question = {.about = {.size = 0}};

    if (make(f, &question, in->call, user, drops ? NULL : (const Fly__V1__ReleasesRequest *)request,
             drops ? (const Fly__V1__DropReleasesRequest *)request : NULL) &&
        front_scope(f, in->call, user, scope_of(&question.q), in->now)) {
        (void)front_round(f, in->call, &kind, &question.q, &question.about, front_round_answer,
                          NULL);
    }
}

static void front_slice_releases(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceReleasesRequest *q = in->message;
    const struct gate_peer *user =
        front_user_here(f, in->call, q->slice, scope_of(q), q->token_hash, in->now);
    struct question question = {.about = {.size = 0}};

    if (user != NULL && make(f, &question, in->call, user, q->ask, q->drop)) {
        front_round_here(f, in->call, &kind, &question.about);
    }
}

const struct front_method release_methods[] = {
    {&rpc_edge_releases, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = front_releases},
    {&rpc_edge_drop_releases, .scope = TOKEN_SCOPE_RUN | TOKEN_SCOPE_DESTROY, .route = ROUTE_EDGE,
     .handle = front_releases},
    {&rpc_slice_releases, .roles = NODE_ROLE_EDGE, .handle = front_slice_releases},
    {.method = NULL},
};

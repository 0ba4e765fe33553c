/* front_volumes - what hosts have of users' volumes, and do with them. No table says where one is.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "fly/v1/volume_transfers.rpc.h"
#include "node/front/core/front_parts.h"
#include "node/front/core/front_round.h"
#include "node/front/storage/storage.h"
#include "proto/base/check.h"

enum { QUESTION_MAX = 512 };

static const ProtobufCMessage *make_request(uint32_t slice, const void *what)
{
    static Fly__V1__SliceVolumesRequest q;

    fly__v1__slice_volumes_request__init(&q);
    q.slice = slice;
    q.change = (Fly__V1__ChangeVolumeRequest *)(uintptr_t)what;
    return &q.base;
}

static void complete(const struct front *f, char *machine, ProtobufCMessage *message)
{
    Fly__V1__VolumesReply *reply = (Fly__V1__VolumesReply *)message;

    for (size_t i = 0; i < reply->n_volumes; i++) {
        reply->volumes[i]->machine = machine;
        reply->volumes[i]->region = (char *)(uintptr_t)f->config.region;
        reply->volumes[i]->slice = f->config.tag;
    }
}

static const struct round_kind kind = {.reply = &fly__v1__volumes_reply__descriptor,
                                       .method = &rpc_slice_volumes,
                                       .question = AGENT_VOLUMES,
                                       .request = make_request,
                                       .complete = complete,
                                       .paged = true};

/* False: it cannot be a question. */
static bool pack(const Fly__V1__ChangeVolumeRequest *q, uint8_t out[static QUESTION_MAX],
                 struct agent_upload *about)
{
    bool ok = fly__v1__change_volume_request__get_packed_size(q) <= QUESTION_MAX;

    *about = (struct agent_upload){.size = 0};
    about->bytes = (struct fly_bytes){out, ok ? fly__v1__change_volume_request__pack(q, out) : 0};
    return ok;
}

static void refuse_question(struct rpc_call *call)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false,
                 "list volumes with `flyrpc volume list`", "invalid volume name");
}

static bool ask_all(struct front *f, struct rpc_call *call, const Fly__V1__ChangeVolumeRequest *q,
                    round_done *done, void *user)
{
    uint8_t packed[QUESTION_MAX];
    struct agent_upload about;

    if (!pack(q, packed, &about)) {
        refuse_question(call);
        return false;
    }
    return front_round(f, call, &kind, q, &about, done, user);
}

/* Whether the user asks for volumes of `subject` as a collaborator. */
static bool collaborates(const struct front *f, const struct gate_peer *user, const char *subject)
{
    return (user->scopes & TOKEN_SCOPE_ADMIN) == 0 && strcmp(subject, user->subject) != 0 &&
           f->sharing->volume(f, user, subject, NULL);
}

static void answer_shared(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                          void *user)
{
    const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)all;
    Fly__V1__VolumesReply reply = *told;

    (void)user;
    if (call == NULL) {
        return;
    }
    reply.n_volumes = 0;
    reply.volumes = (Fly__V1__HostVolume **)calloc(told->n_volumes + 1, sizeof(void *));
    FLY_CHECK(reply.volumes != NULL);
    for (size_t i = 0; i < told->n_volumes; i++) {
        Fly__V1__HostVolume *volume = told->volumes[i];
        if (f->sharing->volume(f, front_user(call), volume->subject, volume->name)) {
            reply.volumes[reply.n_volumes++] = volume;
        }
    }
    rpc_call_reply(call, &reply.base);
    free((void *)reply.volumes);
}

static void list_volumes(struct front *f, const struct front_request *in)
{
    Fly__V1__ChangeVolumeRequest q = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;
    const Fly__V1__VolumesRequest *asked = in->message;
    const bool shared = collaborates(f, in->user, asked->subject);

    q.name = asked->name;
    q.subject = shared ? asked->subject : front_whose(in->user, q.name, asked->subject);
    if (asked->subject[0] != '\0' && strcmp(q.subject, asked->subject) != 0) {
        front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                        false, "ask the owner, or use a token with the scope admin",
                        "%.64s has shared no app that has a volume with %s", asked->subject,
                        in->user->subject);
        return;
    }
    (void)ask_all(f, in->call, &q, shared ? answer_shared : front_round_answer, NULL);
}

static void change_volume(struct front *f, const struct front_request *in)
{
    Fly__V1__ChangeVolumeRequest q = *(const Fly__V1__ChangeVolumeRequest *)in->message;

    if (!front_may_be_in(in->call, in->user, "")) {
        return;
    }
    if (q.name[0] == '\0') {
        refuse_question(in->call);
        return;
    }
    q.subject = front_whose(in->user, q.name, q.subject);
    (void)ask_all(f, in->call, &q, front_round_answer, NULL);
}

static void front_slice_volumes(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceVolumesRequest *asked = in->message;
    Fly__V1__ChangeVolumeRequest q = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;
    uint8_t packed[QUESTION_MAX];
    struct agent_upload about;

    q = asked->change != NULL ? *asked->change : q;
    /* who launches asks where they are */
    const bool tells =
        asked->change != NULL && q.change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_NONE;
    const struct gate_peer *user =
        front_user_here(f, in->call, asked->slice, TOKEN_SCOPE_RUN | (tells ? TOKEN_SCOPE_READ : 0),
                        asked->token_hash, in->now);
    if (user == NULL) {
        return;
    }
    if (!tells || !collaborates(f, user, q.subject)) { /* else the edge filters the answer */
        q.subject = front_whose(user, q.name, q.subject);
    }
    if (pack(&q, packed, &about)) {
        front_round_here(f, in->call, &kind, &about);
    } else {
        refuse_question(in->call);
    }
}

void front_volumes_refuse(struct rpc_call *call, const struct fly_error *why)
{
    bool silent = why->status == FLY_UNAVAILABLE;

    front_refuse(call, why->status,
                 silent ? FLY__V1__REASON__REASON_OWNER_UNREACHABLE
                        : FLY__V1__REASON__REASON_INVALID_SPEC,
                 silent,
                 silent ? "try again; if that host is permanently lost, use `flyrpc slice forget`"
                        : "`flyrpc volume list` shows where volumes are",
                 "%s", why->text);
}

void front_volumes_of(struct front *f, struct rpc_call *call, const char *owner, round_done *done,
                      void *user)
{
    Fly__V1__ChangeVolumeRequest q = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;

    q.subject = (char *)(uintptr_t)owner;
    if (!ask_all(f, call, &q, done, user)) {
        free(user);
    }
}

const struct front_method volume_methods[] = {
    {&rpc_volume_transfers_export, .scope = TOKEN_SCOPE_RUN, .roles = NODE_ROLE_EDGE,
     .unmetered = true, .handle = front_transfer},
    {&rpc_volume_transfers_import, .scope = TOKEN_SCOPE_RUN, .roles = NODE_ROLE_EDGE,
     .unmetered = true, .handle = front_transfer},
    {&rpc_edge_volumes, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = list_volumes},
    {&rpc_edge_change_volume, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = change_volume},
    {&rpc_slice_volumes, .roles = NODE_ROLE_EDGE, .handle = front_slice_volumes},
    {.method = NULL},
};

/* front_volumes - what hosts have of users' volumes, and do with them. */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "fly/v1/volume_transfers.rpc.h"
#include "node/platform/platform_base/front_round.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/storage.h"
#include "node/platform/storage/volume_lookup.h"
#include "node/platform/storage/volume_records.h"
#include "node/platform/storage/volume_users.h"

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

static bool removes_volume(const Fly__V1__ChangeVolumeRequest *q)
{
    return q->change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE && q->snapshot == 0;
}

static bool is_for_this_host(const struct front *f, const Fly__V1__ChangeVolumeRequest *q)
{
    static struct host_facts facts; /* the loop's thread only */

    return q->machine[0] == '\0' || !hosts_own(f->config.hosts, &facts) ||
           strcmp(q->machine, facts.machine) == 0;
}

/* The edge and each host do this, so that no node that the user asks next is behind. */
static void update_records(struct front *f, const Fly__V1__ChangeVolumeRequest *q)
{
    const struct volume_key key = volume_key_of(q->subject, q->name);
    struct volume_lookup lookup;

    volume_records_verify(f);
    if (removes_volume(q) && is_for_this_host(f, q)) {
        volume_records_note_removal(f, q->subject, q->name);
    }
    if (removes_volume(q) && q->machine[0] == '\0') {
        volume_lookup_begin(&lookup, f, NULL);
        volume_table_forget(&lookup.table, &key);
    }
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
    update_records(f, q);
    return front_round(f, call, &kind, q, &about, done, user);
}

/* Whether the user asks for volumes of `subject` as a collaborator. */
static bool collaborates(const struct front *f, const struct gate_peer *user, const char *subject)
{
    return (user->scopes & TOKEN_SCOPE_ADMIN) == 0 && strcmp(subject, user->subject) != 0 &&
           f->config.platform->sharing->volume(f, user, subject, NULL);
}

/* A copy whose volumes the caller may change. */
static Fly__V1__VolumesReply copy_of(const ProtobufCMessage *all, struct pool *pool)
{
    const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)all;
    Fly__V1__VolumesReply reply = *told;
    Fly__V1__HostVolume *copies = pool_take(pool, told->n_volumes, sizeof *copies);

    reply.volumes = (Fly__V1__HostVolume **)pool_take(pool, told->n_volumes, sizeof(void *));
    for (size_t i = 0; i < told->n_volumes; i++) {
        copies[i] = *told->volumes[i];
        reply.volumes[i] = &copies[i];
    }
    return reply;
}

static bool may_see(const struct front *f, const struct gate_peer *caller, const char *owner,
                    const char *name)
{
    return (caller->scopes & TOKEN_SCOPE_ADMIN) != 0 || strcmp(owner, caller->subject) == 0 ||
           f->config.platform->sharing->volume(f, caller, owner, name);
}

static Fly__V1__ChangeVolumeRequest make_question(const struct front *f,
                                                  const struct gate_peer *user,
                                                  const Fly__V1__VolumesRequest *asked)
{
    Fly__V1__ChangeVolumeRequest q = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;

    q.name = asked->name;
    q.subject = collaborates(f, user, asked->subject) ? asked->subject
                                                      : front_whose(user, q.name, asked->subject);
    return q;
}

static void answer_list(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                        void *user)
{
    struct pool pool = {0};

    (void)user;
    if (call == NULL) {
        return;
    }
    const struct gate_peer *caller = front_user(call);
    Fly__V1__VolumesReply reply = copy_of(all, &pool);
    const Fly__V1__ChangeVolumeRequest q =
        make_question(f, caller, (const Fly__V1__VolumesRequest *)rpc_call_request(call));
    volume_lookup_complete(f, &q, &reply, &pool);
    const size_t count = reply.n_volumes;
    const size_t missing_count = reply.n_missing;
    reply.n_volumes = reply.n_missing = 0;
    for (size_t i = 0; i < count; i++) {
        if (may_see(f, caller, reply.volumes[i]->subject, reply.volumes[i]->name)) {
            reply.volumes[reply.n_volumes++] = reply.volumes[i];
        }
    }
    for (size_t i = 0; i < missing_count; i++) {
        if (may_see(f, caller, reply.missing[i]->subject, reply.missing[i]->name)) {
            reply.missing[reply.n_missing++] = reply.missing[i];
        }
    }
    volume_users_name(f, &reply, &pool);
    rpc_call_reply(call, &reply.base);
    pool_free(&pool);
}

static void list_volumes(struct front *f, const struct front_request *in)
{
    const Fly__V1__VolumesRequest *asked = in->message;
    const Fly__V1__ChangeVolumeRequest q = make_question(f, in->user, asked);

    if (asked->subject[0] != '\0' && strcmp(q.subject, asked->subject) != 0) {
        front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                        false, "ask the owner, or use a token with the scope admin",
                        "%.64s has shared no app with %s", asked->subject, in->user->subject);
        return;
    }
    (void)ask_all(f, in->call, &q, answer_list, NULL);
}

static void refuse_removal(struct rpc_call *call, enum volume_use use)
{
    front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                    "try again in a moment", "%s: nothing was removed",
                    use == VOLUME_MOUNTED
                        ? "an app mounts the volume"
                        : "this node does not know yet whether an app mounts the volume");
}

static void answer_change(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                          void *user)
{
    struct pool pool = {0};

    (void)user;
    if (call == NULL) {
        return;
    }
    Fly__V1__ChangeVolumeRequest q = *(const Fly__V1__ChangeVolumeRequest *)rpc_call_request(call);
    Fly__V1__VolumesReply reply = *(const Fly__V1__VolumesReply *)all;
    q.subject = front_whose(front_user(call), q.name, q.subject);
    if (q.machine[0] == '\0') { /* otherwise the other hosts have listed nothing */
        volume_lookup_complete(f, &q, &reply, &pool);
    }
    rpc_call_reply(call, &reply.base);
    pool_free(&pool);
}

/* `all` lists every copy of a volume that an app mounts. */
static void remove_if_spare(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                            void *user)
{
    struct pool pool = {0};

    (void)user;
    if (call == NULL) {
        return;
    }
    Fly__V1__ChangeVolumeRequest q = *(const Fly__V1__ChangeVolumeRequest *)rpc_call_request(call);
    Fly__V1__VolumesReply reply = copy_of(all, &pool);
    q.subject = front_whose(front_user(call), q.name, q.subject);
    if (volume_users_allow_removal(f, q.machine, &reply, &pool)) {
        (void)ask_all(f, call, &q, answer_change, NULL);
    } else if (((const Fly__V1__VolumesReply *)all)->n_volumes == 0) {
        answer_change(f, call, all, NULL);
    } else {
        rpc_call_reply(call, &reply.base);
    }
    pool_free(&pool);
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
    const char *named = q.subject;
    q.subject = front_whose(in->user, q.name, q.subject);
    if (named[0] != '\0' && strcmp(named, q.subject) != 0) {
        front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                        false, "ask the owner, or use a token with the scope admin",
                        "only %.64s or an admin can change this volume", named);
        return;
    }
    const enum volume_use use =
        removes_volume(&q) ? volume_users_find(f, q.subject, q.name, 0) : VOLUME_UNUSED;
    if (use == VOLUME_USE_UNKNOWN) {
        refuse_removal(in->call, use);
    } else if (use == VOLUME_MOUNTED) {
        Fly__V1__ChangeVolumeRequest look = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;
        look.name = q.name;
        look.subject = q.subject;
        (void)ask_all(f, in->call, &look, remove_if_spare, NULL);
    } else {
        (void)ask_all(f, in->call, &q, answer_change, NULL);
    }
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
    /* The edge has checked this too, unless it has missed a deploy. */
    const enum volume_use use = removes_volume(&q) && is_for_this_host(f, &q)
                                    ? volume_users_find(f, q.subject, q.name, f->config.tag)
                                    : VOLUME_UNUSED;
    if (use != VOLUME_UNUSED) {
        refuse_removal(in->call, use);
    } else if (pack(&q, packed, &about)) {
        update_records(f, &q);
        front_round_here(f, in->call, &kind, &about);
    } else {
        refuse_question(in->call);
    }
}

void front_volumes_refuse(struct rpc_call *call, const struct fly_error *why)
{
    bool silent = why->status == FLY_UNAVAILABLE;

    front_refuse(
        call, why->status,
        silent ? FLY__V1__REASON__REASON_OWNER_UNREACHABLE : FLY__V1__REASON__REASON_INVALID_SPEC,
        silent,
        silent ? "try again; if that host is permanently lost, use `flyrpc machines remove`"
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

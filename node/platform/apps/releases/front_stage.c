/*
 * front_stage - Apps.Stage at the edge, which checks the workload, finds its volumes, seals its
 * variables for the chosen host, and passes it on to that host (stage_host.h).
 */
#include <string.h>

#include "fly/v1/apps.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/placement/core/place.h"
#include "node/placement/launch.h"
#include "node/platform/apps/host/stage_host.h"
#include "node/platform/apps/records/app_access.h"
#include "node/platform/storage/storage.h"
#include "node/server/forward.h"
#include "proto/base/id.h"
#include "proto/model/container/container.h"

enum { HOST_MS = 10000 };

/* A checked request. Its pointers are valid until the next workload is checked. */
struct checked {
    const Fly__V1__StageRequest *request;
    const struct gossip_member *host; /* NULL: this node */
    const char *region;
    const Fly__V1__Workload *workload;
    struct fly_bytes packed; /* without the variables */
    struct fly_bytes env;
};

static void refuse_unreachable(struct rpc_call *call, const struct gossip_member *host)
{
    front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                    "try again; `flyrpc members` shows why", "host %s is unreachable",
                    host->credential.name);
}

/* False: refused here. */
static bool find_host(const struct front *f, struct rpc_call *call, struct checked *c)
{
    const uint32_t slice = c->request->slice;
    const bool here = slice == f->config.tag;

    c->host = here ? NULL : directory_host(f->config.directory, slice);
    if (slice == 0 ||
        (here ? f->config.platform->fetch == NULL : c->host == NULL || !c->host->meta.runs)) {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "list hosts with `flyrpc machines`",
                        "slice %06x has no host that runs programs", slice);
        return false;
    }
    c->region = here ? f->config.region : c->host->meta.region;
    return front_may_be_in(call, front_user(call), c->region);
}

/* False: refused here. */
static bool check(const struct front *f, struct rpc_call *call, struct checked *c)
{
    const Fly__V1__StageRequest *q = (const Fly__V1__StageRequest *)rpc_call_request(call);
    const struct gate_peer *user = front_user(call);
    const struct env_launch whose = {.subject = q->owner[0] != '\0' ? q->owner : user->subject};
    struct fly_error error;

    c->request = q;
    if (strlen(q->arch) >= FLY_ARCH_SIZE || !fly_name_ok(whose.subject)) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "invalid %s",
                        fly_name_ok(whose.subject) ? "architecture" : "name of the app's owner");
        return false;
    }
    if (front_env_split(f, (struct fly_bytes){q->workload.data, q->workload.len}, whose, &c->packed,
                        &c->env, &error) != FLY_OK) {
        front_turn_away(call, error.status, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL, "%s",
                        error.text);
        return false;
    }
    c->workload = stage_check(f, call, user, c->packed, NULL);
    return c->workload != NULL && find_host(f, call, c);
}

/* Staging is idempotent, so the caller may repeat a call whose connection to the host was lost. */
static void on_host_reply(struct front *f, struct rpc_call *call, const struct rpc_reply *reply)
{
    if ((reply->status == FLY_UNAVAILABLE || reply->status == FLY_DEADLINE_EXCEEDED) &&
        reply->detail.size == 0) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                     "try again; `flyrpc members` shows why", "the host did not answer: %s",
                     reply->text);
    } else {
        front_relay(f, call, reply);
    }
}

static void pass_on(struct front *f, struct rpc_call *call, const struct checked *c)
{
    Fly__V1__SliceStageRequest q = FLY__V1__SLICE_STAGE_REQUEST__INIT;
    Fly__V1__StagedWorkload staged = FLY__V1__STAGED_WORKLOAD__INIT;
    const struct fly_bytes sealed = front_env_seal(f, c->request->slice, c->env);
    const struct remote_call remote = {
        .to = c->host, .method = &rpc_slice_stage, .request = &q.base, .timeout_ms = HOST_MS};

    staged.workload = (ProtobufCBinaryData){c->packed.size, (uint8_t *)(uintptr_t)c->packed.data};
    staged.env = (ProtobufCBinaryData){sealed.size, (uint8_t *)(uintptr_t)sealed.data};
    staged.runs = c->request->runs;
    q.slice = c->request->slice;
    q.arch = c->request->arch;
    q.staged = &staged;
    if (c->env.size > 0 && sealed.size == 0) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again in a moment", "the host is not ready for this program yet");
    } else if (c->host == NULL) {
        stage_here(f, call, front_user(call), &q);
    } else if (!front_forward(f, call, remote, on_host_reply)) {
        refuse_unreachable(call, c->host);
    }
}

static const char *machine_of(const Fly__V1__VolumesReply *told, uint32_t slice)
{
    for (size_t i = 0; i < told->n_volumes; i++) {
        if (told->volumes[i]->slice == slice) {
            return told->volumes[i]->machine;
        }
    }
    return "";
}

/* The request is checked again, because nothing was kept of it. */
static void on_volumes(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                       void *user)
{
    const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)all;
    struct fly_error error;
    struct checked c;
    uint32_t slice = 0;

    (void)user;
    if (call == NULL || !check(f, call, &c)) {
        return;
    }
    const enum fly_status sizes = app_access_may_grow(front_user(call), c.workload)
                                      ? FLY_OK
                                      : app_access_sizes(c.workload, told, &error);
    if (sizes == FLY_PERMISSION_DENIED) {
        front_turn_away(call, sizes, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "leave out the size, or ask the app's owner", "%s", error.text);
    } else if (sizes != FLY_OK || (c.request->runs && volumes_place(c.workload, c.region, told,
                                                                    &slice, &error) != FLY_OK)) {
        front_volumes_refuse(call, &error);
    } else if (slice != 0 && slice != c.request->slice) {
        (void)fly_error_set(&error, FLY_FAILED_PRECONDITION,
                            "the app's volumes are on machine %s, and it can only run there",
                            machine_of(told, slice));
        front_volumes_refuse(call, &error);
    } else {
        pass_on(f, call, &c);
    }
}

static void stage(struct front *f, const struct front_request *in)
{
    struct checked c;

    if (!check(f, in->call, &c)) {
        return;
    }
    if ((c.request->runs && c.workload->n_volumes > 0) ||
        !app_access_may_grow(in->user, c.workload)) {
        front_volumes_of(f, in->call, c.workload->owner, on_volumes, NULL);
    } else {
        pass_on(f, in->call, &c);
    }
}

static void stage_for_edge(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceStageRequest *q = in->message;

    if (q->staged == NULL || q->staged->env.len > ENV_SEALED_MAX) {
        rpc_call_turn_away(in->call, FLY_INVALID_ARGUMENT,
                           "the request needs a workload with at most 376 KiB of variables",
                           (struct fly_bytes){.size = 0});
    } else {
        stage_here(f, in->call, in->user, q);
    }
}

const struct front_method stage_methods[] = {
    {&rpc_apps_stage, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .handle = stage},
    {&rpc_slice_stage, .roles = NODE_ROLE_EDGE, .route = ROUTE_LOCAL_SLICE,
     .user_scope = TOKEN_SCOPE_RUN, .handle = stage_for_edge},
    {.method = NULL},
};

/* methods - the Deploys service. Calls about another edge's deploy are forwarded to that edge. */
#include <string.h>

#include "fly/v1/deploys.rpc.h"
#include "node/cluster/peers/refusal_cause.h"
#include "node/platform/apps/deploys/jobs.h"
#include "node/platform/apps/records/app_access.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "proto/base/id.h"
#include "proto/base/log.h"

enum { PART_MAX = 512 << 10, WAIT_MAX_MS = 30000, FORWARD_MS = 10000, REPLY_MARGIN_MS = 500 };

static void refuse_input(struct rpc_call *call, const char *text)
{
    front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "%s", text);
}

static bool has_scopes(struct front *f, const struct front_request *in, uint32_t scopes)
{
    for (uint32_t scope = 1; scope <= scopes; scope <<= 1) {
        if ((scopes & scope) != 0 && !front_scope(f, in->call, in->user, scope, in->now)) {
            return false;
        }
    }
    return true;
}

static void start(struct front *f, const struct front_request *in)
{
    const Fly__V1__StartDeployRequest *q = in->message;
    struct fly_error error;

    if (deploy_request_check(q, &error) != FLY_OK) {
        refuse_spec(in->call, &error, q->base.n_unknown_fields != 0);
        return;
    }
    if (!has_scopes(f, in, deploy_request_scopes(q))) {
        return;
    }
    const Fly__V1__DeploySettings *s = q->settings;
    if (q->action != FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_PLAN &&
        (app_access_change(f, in->user, q->app, s != NULL ? s->volume : q->volumes,
                           s != NULL ? s->n_volume : q->n_volumes, &error) != FLY_OK ||
         (q->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON &&
          app_access_public(f, in->user, q->app, &error) != FLY_OK))) {
        front_turn_away(in->call, error.status, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "ask the app's owner, or use a token with the scope admin", "%s",
                        error.text);
        return;
    }
    if (q->database != NULL && app_access_database(f, in->user, q->app, &error) != FLY_OK) {
        front_turn_away(in->call, error.status, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "ask the app's owner", "%s", error.text);
        return;
    }
    struct deploy_job *job = deploy_job_start(f, in, &error);
    if (job == NULL) {
        const bool busy = error.status == FLY_UNAVAILABLE;
        front_refuse(in->call, error.status,
                     busy ? FLY__V1__REASON__REASON_OVERLOADED : FLY__V1__REASON__REASON_NONE, busy,
                     busy ? "try again in a moment" : NULL, "%s", error.text);
        return;
    }
    fly_log_info("deploy.started", F_STR("id", job->id), F_STR("subject", job->user.subject),
                 F_STR("app", q->app));
    deploy_job_reply(job, in->call, 0);
}

/* NULL: the id is invalid, this node's, or of no known node. */
static const struct gossip_member *other_edge(const struct front *f, const char *id)
{
    const struct directory *d = f->config.directory;
    uint8_t bytes[DEPLOY_ID_BYTES];

    if (!fly_hex_decode(id, strlen(id), bytes, sizeof bytes)) {
        return NULL;
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && (m->credential.roles & NODE_ROLE_EDGE) != 0 &&
            memcmp(m->credential.id.bytes, bytes, DEPLOY_ID_NODE_BYTES) == 0) {
            return m;
        }
    }
    return NULL;
}

static void forward(struct front *f, const struct front_request *in,
                    const struct gossip_member *edge)
{
    const struct remote_call remote = {.to = edge,
                                       .method = rpc_call_method(in->call),
                                       .request = in->message,
                                       .timeout_ms = WAIT_MAX_MS + FORWARD_MS};

    if (!front_forward(f, in->call, remote, front_relay)) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "a rollout that has begun continues without that node",
                        "node %s runs this deploy and is unreachable", edge->credential.name);
    }
}

/* The caller's job on this edge. NULL: the call was refused or forwarded. */
static struct deploy_job *find(struct front *f, const struct front_request *in, const char *id,
                               ProtobufCBinaryData token_hash)
{
    const struct peer *peer = rpc_call_peer(in->call);
    const bool forwarded = peer->kind == PEER_NODE;
    const uint32_t scope = front_method_of(f, in->call)->scope;
    const struct gate_peer *user =
        forwarded ? front_presented(f, in->call, scope, token_hash, in->now) : in->user;

    if (user == NULL) {
        return NULL;
    }
    struct deploy_job *job = deploy_job_find(f, id, user->subject);
    const struct gossip_member *edge = job == NULL && !forwarded ? other_edge(f, id) : NULL;
    if (edge != NULL) {
        forward(f, in, edge);
    } else if (job == NULL) {
        front_refuse(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                     "a change is kept for 10 minutes after it finishes",
                     "no such change for this user");
    }
    return job;
}

static void upload(struct front *f, const struct front_request *in)
{
    const Fly__V1__UploadDeployRequest *q = in->message;
    struct deploy_job *job = find(f, in, q->id, q->token_hash);

    if (job == NULL) {
        return;
    }
    if (q->data.len > PART_MAX) {
        refuse_input(in->call, "a part of an archive is limited to 512 KiB");
    } else if (q->offset > job->archive_size || q->data.len > job->archive_size - q->offset) {
        refuse_input(in->call, "the part ends beyond the archive_size of this deploy");
    } else if (q->last && !job->pushed) {
        refuse_input(in->call, "last applies only to a deploy with git_push");
    } else {
        if (job->state == FLY__V1__DEPLOY_STATE__DEPLOY_STATE_UPLOADING &&
            q->offset == job->received && (q->data.len > 0 || q->last)) {
            deploy_job_receive(f, job, q->data, q->last, in->now.boot_ms);
        }
        deploy_job_reply(job, in->call, 0);
    }
}

static void get(struct front *f, const struct front_request *in)
{
    const Fly__V1__GetDeployRequest *q = in->message;
    struct deploy_job *job = find(f, in, q->id, q->token_hash);
    const int64_t deadline_ms = job != NULL ? rpc_call_deadline_ms(in->call) : 0;
    int64_t until_ms = in->now.boot_ms;

    if (job == NULL) {
        return;
    }
    until_ms += q->wait_ms < WAIT_MAX_MS ? q->wait_ms : WAIT_MAX_MS;
    if (deadline_ms != 0 && until_ms > deadline_ms - REPLY_MARGIN_MS) {
        until_ms = deadline_ms - REPLY_MARGIN_MS;
    }
    if (job->download.size != 0) {
        deploy_job_reply_download(job, in->call, q->from_line, q->download_offset, in->now.boot_ms);
    } else if (until_ms > in->now.boot_ms) {
        deploy_job_wait(f, job, in->call, q->from_line, until_ms);
    } else {
        deploy_job_reply(job, in->call, q->from_line);
    }
}

static void cancel(struct front *f, const struct front_request *in)
{
    const Fly__V1__CancelDeployRequest *q = in->message;
    struct deploy_job *job = find(f, in, q->id, q->token_hash);

    if (job != NULL) {
        deploy_job_cancel(f, job, in->now.boot_ms);
        deploy_job_reply(job, in->call, 0);
    }
}

const struct front_method deploy_methods[] = {
    {&rpc_deploys_start, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .handle = start},
    {&rpc_deploys_upload, .scope = TOKEN_SCOPE_RUN, .roles = NODE_ROLE_EDGE, .route = ROUTE_EDGE,
     .unmetered = true, .handle = upload},
    {&rpc_deploys_get, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_RUN, .roles = NODE_ROLE_EDGE,
     .route = ROUTE_EDGE, .handle = get},
    {&rpc_deploys_cancel, .scope = TOKEN_SCOPE_RUN, .roles = NODE_ROLE_EDGE, .route = ROUTE_EDGE,
     .handle = cancel},
    {.method = NULL},
};

#include "node/platform/apps/coordinator/changes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/app_nodes.rpc.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/trash.rpc.h"
#include "node/platform/apps/coordinator/feature_state.h"
#include "node/platform/apps/coordinator/operation.h"
#include "node/platform/apps/core/decide/change.h"
#include "node/platform/apps/core/volume_guard.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/new_volumes.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/storage/storage.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/app/app_life.h"
#include "proto/model/region_list.h"
#include "proto/model/workload.h"

enum { RETRY_MS = 20, CONNECT_MS = 2000, COMMIT_MS = 30000 };

/* --- checks, at the edge and again at the coordinator --- */

static bool has_scopes(struct front *f, const struct front_request *in,
                       const Fly__V1__ChangeAppRequest *q)
{
    static const uint32_t of_follower[] = {TOKEN_SCOPE_LAUNCH, TOKEN_SCOPE_READ,
                                           TOKEN_SCOPE_DESTROY, TOKEN_SCOPE_EXEC};
    const bool follows = q->change == FLY__V1__APP_CHANGE__APP_CHANGE_FOLLOW && q->follow != NULL &&
                         q->follow->since_ms == 0;
    const bool deletes = q->change == FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY ||
                         q->change == FLY__V1__APP_CHANGE__APP_CHANGE_FREE_NAME;

    for (size_t i = 0; follows && i < FLY_ARRAY_COUNT(of_follower); i++) {
        if (!front_scope(f, in->call, in->user, of_follower[i], in->now)) {
            return false;
        }
    }
    return front_scope(f, in->call, in->user, deletes ? TOKEN_SCOPE_DESTROY : TOKEN_SCOPE_RUN,
                       in->now);
}

static bool is_allowed(struct front *f, const struct front_request *in,
                       const Fly__V1__ChangeAppRequest *q)
{
    struct app_refusal why;

    if (!app_change_check(q, &why)) {
        front_turn_away(in->call, why.status, why.reason, false, why.hint, "%s", why.text);
        return false;
    }
    return has_scopes(f, in, q);
}

/* Writes the regions with their canonical codes. False: refused here. */
static bool resolve_regions(struct front *f, struct rpc_call *call, const char *list,
                            char out[static REGION_LIST_SIZE])
{
    char word[WORD_LIST_WORD_SIZE];

    out[0] = '\0';
    for (size_t count = 0; word_list_next(&list, word); count++) {
        const struct catalog_region *region =
            region_is_any(word) ? NULL : front_region(f, call, word);
        if (region == NULL && !region_is_any(word)) {
            return false;
        }
        if (count == REGION_LIST_MAX) {
            front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                            NULL, "an app is limited to %d regions", REGION_LIST_MAX);
            return false;
        }
        const size_t size = strlen(out);
        (void)snprintf(out + size, REGION_LIST_SIZE - size, "%s%s", count > 0 ? "," : "",
                       region != NULL ? region->code : "any");
    }
    return true;
}

/* --- the answer --- */

static bool is_change(const struct rpc_call *call)
{
    return rpc_call_method(call) == &rpc_apps_change ||
           rpc_call_method(call) == &rpc_app_nodes_commit;
}

/* A user must be able to free disk space without a quorum. The name then stays kept until the entry
 * would have expired. Returns whether the call goes on without its change. */
static bool continues_without_change(struct front *f, struct rpc_call *call)
{
    const bool empties = rpc_call_method(call) == &rpc_trash_empty;

    if (empties) {
        app_coordinator_state(f)->empty_trash(f, call);
    }
    return empties;
}

/* Some changes need no right to read logs. An edge gets the whole record, which it may store. */
static void send_reply(struct rpc_call *call, Fly__V1__ChangeAppReply reply)
{
    Fly__V1__App shown;

    if (reply.app != NULL && rpc_call_method(call) == &rpc_apps_change) {
        shown = *reply.app;
        shown.build_log.len = 0;
        reply.app = &shown;
    }
    rpc_call_reply(call, &reply.base);
}

static void answer(struct front *f, struct rpc_call *call, const Fly__V1__ChangeAppReply *reply,
                   const struct refusal *refusal)
{
    if (reply == NULL) {
        if (!continues_without_change(f, call)) {
            refusal_send(call, refusal);
        }
    } else if (is_change(call)) {
        send_reply(call, *reply);
    } else {
        f->config.dispatch(f, call, host_now());
    }
}

static void on_committed(struct front *f, struct rpc_call *call, const struct rpc_reply *reply)
{
    const Fly__V1__ChangeAppReply *told = (const Fly__V1__ChangeAppReply *)reply->message;

    if (reply->status != FLY_OK && continues_without_change(f, call)) {
        return;
    }
    if (reply->status != FLY_OK) {
        front_relay(f, call, reply);
        return;
    }
    if (!is_change(call) && told->app != NULL) { /* the push may have left this node out */
        uint8_t *packed = malloc(fly__v1__app__get_packed_size(told->app) + 1);
        FLY_CHECK(packed != NULL);
        (void)table_merge(&reconciler_of(f)->table,
                          (struct fly_bytes){packed, fly__v1__app__pack(told->app, packed)});
        free(packed);
    }
    answer(f, call, told, NULL);
}

/* --- the way to the coordinator --- */

struct submission {
    struct front_timer timer;
    uint64_t ticket;
    int64_t until_ms;
    Fly__V1__ChangeAppRequest *request;
};

static void try_submit(struct front *f, struct front_timer *timer)
{
    struct submission *s = FLY_CONTAINER(timer, struct submission, timer);
    struct reconciler *r = reconciler_of(f);
    struct rpc_call *call = front_slot_give(&f->served, s->ticket);
    const struct remote_call remote = {.to = members_coordinator(r),
                                       .method = &rpc_app_nodes_commit,
                                       .request = &s->request->base,
                                       .timeout_ms = COMMIT_MS};

    if (call != NULL && members_coordinates(r)) {
        operation_change(r, call, s->request, front_user(call), answer);
    } else if (call != NULL && (f->stopping || !front_forward(f, call, remote, on_committed))) {
        s->ticket = !f->stopping && fly_clock_boot_ms() < s->until_ms
                        ? front_slot_take(&f->served, call)
                        : 0;
        if (s->ticket != 0) {
            front_timer_set(f, timer, RETRY_MS, try_submit);
            return;
        }
        if (!continues_without_change(f, call)) {
            char hint[ABSENCE_HINT_SIZE] = "try again; `flyrpc doctor` shows why";
            (void)absence_of_quorum(f, hint);
            front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                            hint,
                            "no peer can change apps, perhaps because etcd lacks a quorum: nothing "
                            "was changed");
        }
    }
    message_free(s->request);
    free(s);
}

static void submit(struct front *f, struct rpc_call *call, const Fly__V1__ChangeAppRequest *q)
{
    const uint64_t ticket = front_slot_take(&f->served, call);

    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    struct submission *s = calloc(1, sizeof *s);
    FLY_CHECK(s != NULL);
    s->ticket = ticket;
    s->until_ms =
        fly_clock_boot_ms() + CONNECT_MS + directory_peer_allowance_ms(f->config.directory);
    s->request = message_copy(&q->base);
    front_timer_set(f, &s->timer, 0, try_submit);
}

/* On any other host than that of the volume, the process would get an empty one. */
static bool is_listed(const Fly__V1__VolumesReply *told, const char *name, uint32_t slice)
{
    for (size_t i = 0; i < told->n_volumes; i++) {
        if (strcmp(told->volumes[i]->name, name) == 0 && told->volumes[i]->slice == slice) {
            return true;
        }
    }
    return false;
}

static void note_found(Fly__V1__ChangeAppRequest *q, const Fly__V1__AppRelease *release,
                       const Fly__V1__VolumesReply *told, struct pool *pool)
{
    q->found_volumes =
        (char **)pool_take(pool, release->n_processes * WORKLOAD_VOLUMES_MAX, sizeof(char *));
    q->n_found_volumes = 0;
    for (size_t i = 0; told != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            if (is_listed(told, p->volumes[k], p->slice)) {
                q->found_volumes[q->n_found_volumes++] = p->volumes[k];
            }
        }
    }
}

static const char *owner_of(const Fly__V1__App *app, const Fly__V1__ChangeAppRequest *q,
                            const struct gate_peer *user)
{
    return app != NULL ? app->owner : q->owner[0] != '\0' ? q->owner : user->subject;
}

/* `volumes` lists the owner's volumes; NULL: the hosts were not asked. */
static void submit_deploy(struct front *f, struct rpc_call *call, const ProtobufCMessage *volumes,
                          void *user)
{
    (void)user;
    if (call == NULL) {
        return;
    }
    Fly__V1__ChangeAppRequest q = *(const Fly__V1__ChangeAppRequest *)rpc_call_request(call);
    Fly__V1__AppRollout rollout = *q.rollout;
    Fly__V1__AppRelease release = *rollout.release;
    char regions[REGION_LIST_SIZE];
    struct pool pool = {0};
    const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)volumes;
    const Fly__V1__App *app = apps_resolve(f, front_user(call), q.owner, q.name);
    const bool checks = told != NULL && (app == NULL || !app_has_change(app, q.id));

    if (resolve_regions(f, call, release.region, regions) &&
        (!checks || new_volumes_allow_deploy(f, call, owner_of(app, &q, front_user(call)), app,
                                             &rollout, told))) {
        release.region = regions;
        rollout.release = &release;
        q.rollout = &rollout;
        note_found(&q, &release, told, &pool);
        submit(f, call, &q);
    }
    pool_free(&pool);
}

static void submit_protect(struct front *f, struct rpc_call *call, const ProtobufCMessage *volumes,
                           void *user)
{
    (void)user;
    if (call == NULL) {
        return;
    }
    Fly__V1__ChangeAppRequest q = *(const Fly__V1__ChangeAppRequest *)rpc_call_request(call);
    const Fly__V1__App *app = apps_resolve(f, front_user(call), q.owner, q.name);
    struct pool pool = {0};

    q.n_found_volumes = 0;
    if (app != NULL && app->current != NULL) {
        note_found(&q, app->current, (const Fly__V1__VolumesReply *)volumes, &pool);
    }
    submit(f, call, &q);
    pool_free(&pool);
}

static void protect(struct front *f, const struct front_request *in)
{
    const Fly__V1__ChangeAppRequest *q = in->message;
    const Fly__V1__App *app = apps_resolve(f, in->user, q->owner, q->name);

    if (q->protection != NULL && app_has_release(app) && apps_may_change(app, in->user)) {
        front_volumes_of(f, in->call, app->owner, submit_protect, NULL);
    } else {
        submit_protect(f, in->call, NULL, NULL);
    }
}

static void change(struct front *f, const struct front_request *in)
{
    const Fly__V1__ChangeAppRequest *q = in->message;

    if (!is_allowed(f, in, q)) {
        return;
    }
    if (q->change == FLY__V1__APP_CHANGE__APP_CHANGE_PROTECT) {
        protect(f, in);
        return;
    }
    if (q->change != FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY) {
        submit(f, in->call, q);
        return;
    }
    const Fly__V1__App *app = apps_resolve(f, in->user, q->owner, q->name);
    const char *owner = owner_of(app, q, in->user);
    const bool may_change = app != NULL ? apps_may_change(app, in->user)
                                        : strcmp(owner, in->user->subject) == 0 ||
                                              (in->user->scopes & TOKEN_SCOPE_ADMIN) != 0;
    if (q->restore == NULL && may_change && volume_guard_relocates(app, q->rollout->release)) {
        front_volumes_of(f, in->call, owner, submit_deploy, NULL);
    } else {
        submit_deploy(f, in->call, NULL, NULL);
    }
}

static void commit(struct front *f, const struct front_request *given)
{
    const Fly__V1__AppCommitRequest *q = given->message;
    struct front_request in = *given;

    if (q->request == NULL) {
        front_turn_away(in.call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "the field `request` is missing");
        return;
    }
    in.user =
        front_presented(f, in.call, TOKEN_SCOPE_RUN | TOKEN_SCOPE_DESTROY, q->token_hash, in.now);
    if (in.user == NULL || !is_allowed(f, &in, q->request)) {
        return;
    }
    if (members_coordinates(reconciler_of(f))) {
        operation_change(reconciler_of(f), in.call, q->request, in.user, answer);
    } else {
        front_turn_away(in.call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NOT_LEADER, true,
                        "try again", "node %s does not coordinate apps: nothing was changed",
                        f->config.node_name);
    }
}

void changes_free_name(struct front *f, struct rpc_call *call, const Fly__V1__App *app,
                       int64_t trashed_ms, void (*empty)(struct front *f, struct rpc_call *call))
{
    Fly__V1__ChangeAppRequest q = FLY__V1__CHANGE_APP_REQUEST__INIT;

    q.name = app->name;
    q.owner = app->owner;
    q.change = FLY__V1__APP_CHANGE__APP_CHANGE_FREE_NAME;
    q.id = fly_rng_next(&f->rng) | 1;
    q.any_revision = true;
    q.trashed_ms = trashed_ms;
    app_coordinator_state(f)->empty_trash = empty;
    submit(f, call, &q);
}

const struct front_method app_change_methods[] = {
    {&rpc_apps_change, .scope = TOKEN_SCOPE_RUN | TOKEN_SCOPE_DESTROY, .route = ROUTE_EDGE,
     .handle = change},
    {&rpc_app_nodes_commit, .roles = NODE_ROLE_EDGE, .handle = commit},
    {.method = NULL},
};

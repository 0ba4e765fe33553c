/* reads - Apps.Get and Apps.List at an edge, and AppNodes.Exchange at every node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/app_nodes.rpc.h"
#include "fly/v1/apps.rpc.h"
#include "node/admin/front_settings.h"
#include "node/platform/apps/coordinator/decide.h"
#include "node/platform/apps/coordinator/operation.h"
#include "node/platform/apps/feature_state.h"
#include "node/platform/apps/host/report.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/members.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/apps/status/listing.h"
#include "node/platform/apps/status/strangers.h"
#include "node/platform/apps/status/summaries.h"
#include "node/platform/apps/sync.h"
#include "node/platform/apps/users/unknown.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"

enum {
    POLL_MS = 2,
    DESCRIBE_MS = 1000,
    DISK_MS = 2500,
    SYNC_MS = 3000,
    READS_MAX = 1024,
};

/* A call that waits in front.served. */
struct read {
    uint64_t ticket;
    int64_t began_ms;
    struct front_timer timer;
    struct gather gather;
    char *next;
};

/* NULL: refused here. */
static struct read *hold(struct front *f, struct rpc_call *call)
{
    const uint64_t ticket =
        apps_state(f)->read_count < READS_MAX ? front_slot_take(&f->served, call) : 0;

    if (ticket == 0) {
        front_refuse_overloaded(call, "reads of apps");
        return NULL;
    }
    struct read *read = calloc(1, sizeof *read);
    FLY_CHECK(read != NULL);
    read->ticket = ticket;
    read->began_ms = fly_clock_boot_ms();
    apps_state(f)->read_count++;
    return read;
}

/* `reply` NULL: the call has been answered, or is answered with `refusal`. */
static void release(struct front *f, struct read *read, const ProtobufCMessage *reply,
                    const char *refusal)
{
    struct rpc_call *call = front_slot_give(&f->served, read->ticket);

    if (call != NULL && reply != NULL) {
        rpc_call_reply(call, reply);
    } else if (call != NULL) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, NULL,
                     "%s", refusal);
    }
    apps_state(f)->read_count--;
    gather_free(&read->gather);
    free(read);
}

/* NULL: the node is closing, and the read has ended. */
static struct rpc_call *call_of(struct front *f, struct read *read)
{
    struct rpc_call *call = front_slot_peek(&f->served, read->ticket);

    if (call == NULL || reconciler_of(f)->closed) {
        release(f, read, NULL, "the node is stopping");
        return NULL;
    }
    return call;
}

/* --- Exchange --- */

static void answer_exchange(struct front *f, struct front_timer *timer)
{
    struct reconciler *r = reconciler_of(f);
    struct read *read = FLY_CONTAINER(timer, struct read, timer);
    const int64_t waited_ms = fly_clock_boot_ms() - read->began_ms;
    const struct rpc_call *call = call_of(f, read);
    struct pool pool = {0};
    bool ready = false;
    bool durable = false;

    if (call == NULL) {
        return;
    }
    const Fly__V1__AppExchangeRequest *q = (const void *)rpc_call_request(call);
    Fly__V1__AppExchangeReply *reply = report_build(r, q, &pool, &ready, &durable);
    reply->coordinates = members_coordinates(r);
    const struct gossip_member *coordinator = members_coordinator(r);
    reply->coordinator = coordinator != NULL ? coordinator->credential.slice_tag : 0;
    for (size_t i = 0; i < q->n_apps; i++) {
        reply->coordinates = reply->coordinates || operation_is_deciding(r, q->apps[i]->name);
    }
    if (ready || waited_ms >= (durable ? DESCRIBE_MS : DISK_MS)) {
        release(f, read, &reply->base, NULL);
    } else {
        front_timer_set(f, timer, POLL_MS + waited_ms / 16, answer_exchange);
    }
    pool_free(&pool);
}

static void exchange(struct front *f, const struct front_request *in)
{
    const Fly__V1__AppExchangeRequest *q = in->message;
    const struct peer *caller = rpc_call_peer(in->call);

    if (q->n_records > 0 && (caller->node.roles & NODE_ROLE_PEER) == 0) {
        front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_ROLE, false, NULL,
                        "only a peer may send app records");
        return;
    }
    if (q->n_apps > GATHER_KEYS_MAX) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "a call is limited to %d apps", GATHER_KEYS_MAX);
        return;
    }
    front_audience_learn(f, q->n_records > 0 ? q->audience : NULL);
    for (size_t i = 0; i < q->n_records; i++) {
        (void)table_merge(&reconciler_of(f)->table,
                          (struct fly_bytes){q->records[i].data, q->records[i].len});
    }
    struct read *read = hold(f, in->call);
    if (read != NULL) {
        front_timer_set(f, &read->timer, 0, answer_exchange);
    }
}

/* --- Get --- */

/* The caller's own replicas without a record are an app too. */
static bool has_replicas(const struct gather *g, const char *name, const char *owner)
{
    for (size_t i = 0; i < g->target_count; i++) {
        const Fly__V1__AppExchangeReply *reply = g->targets[i].reply;
        for (size_t k = 0; reply != NULL && k < reply->n_reports; k++) {
            if (reply->reports[k]->n_unmanaged > 0 && strcmp(reply->reports[k]->name, name) == 0 &&
                strcmp(reply->reports[k]->owner, owner) == 0) {
                return true;
            }
        }
    }
    return false;
}

static void on_got(struct reconciler *r, struct gather *g)
{
    struct read *read = FLY_CONTAINER(g, struct read, gather);
    const struct rpc_call *call = call_of(r->f, read);
    Fly__V1__GetAppReply reply = FLY__V1__GET_APP_REPLY__INIT;
    char other[APP_TEXT_SIZE];
    char taken[2 * APP_TEXT_SIZE];

    if (call == NULL) {
        return;
    }
    const Fly__V1__GetAppRequest *q = (const void *)rpc_call_request(call);
    const struct gate_peer *user = front_user(call);
    const char *wanted =
        q->owner[0] == '\0' && has_replicas(g, q->name, user->subject) ? user->subject : q->owner;
    const Fly__V1__App *app = apps_resolve(r->f, user, wanted, q->name);
    /* Without with_pending, another user's pending app would look like a destroyed own one. */
    const Fly__V1__App *holder = apps_resolve(r->f, user, "", q->name);
    const bool is_hidden = !q->with_pending && holder != NULL && app_is_pending(holder) &&
                           strcmp(holder->owner, user->subject) != 0 &&
                           (wanted[0] == '\0' || strcmp(wanted, user->subject) == 0);
    const char *owner = app != NULL && !is_hidden ? app->owner
                        : wanted[0] != '\0'       ? wanted
                                                  : user->subject;
    reply.status = listing_status(r, g, q->name, owner);
    if (!q->with_pending && app_is_pending(reply.status->app) && !reply.status->app->created) {
        reply.status->state = pool_text(&g->pool, "destroyed");
        reply.status->cause = pool_text(&g->pool, "");
    }
    reply.may_change = apps_may_change(reply.status->app, user);
    if (reply.may_change) {
        unknown_users_find(r->f, user->subject, reply.status, &g->pool);
    }
    summaries_hide(reply.status->app, user);
    strangers_hide(reply.status, user, &g->pool);
    decide_name_taken(r, q->name, reply.may_change ? owner : user->subject, other);
    if (!app_has_release(reply.status->app) && other[0] != '\0' &&
        (!is_hidden || holder->created)) {
        (void)snprintf(taken, sizeof taken, "the name %s belongs to %s", q->name, other);
        reply.name_taken = taken;
    }
    release(r->f, read, &reply.base, NULL);
}

static void get(struct front *f, const struct front_request *in)
{
    const Fly__V1__GetAppRequest *q = in->message;

    if (!fly_name_ok(q->name) || (q->owner[0] != '\0' && !fly_name_ok(q->owner))) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL,
                        "invalid app name or owner: use lower-case letters, digits and hyphens");
        return;
    }
    struct read *read = hold(f, in->call);
    if (read != NULL) {
        listing_one(reconciler_of(f), &read->gather, q->name, q->owner);
        read->gather.with_records = true;
        gather_begin(reconciler_of(f), &read->gather, on_got);
    }
}

/* --- List --- */

/* As listing_includes takes it. */
static const struct gate_peer *user_of_pending(const struct rpc_call *call)
{
    return ((const Fly__V1__ListAppsRequest *)rpc_call_request(call))->with_pending
               ? front_user(call)
               : NULL;
}

static void on_listed(struct reconciler *r, struct gather *g)
{
    struct read *read = FLY_CONTAINER(g, struct read, gather);
    Fly__V1__ListAppsReply reply = FLY__V1__LIST_APPS_REPLY__INIT;
    Fly__V1__AppStatus *all[GATHER_KEYS_MAX];
    const struct rpc_call *call = call_of(r->f, read);

    if (call == NULL) {
        return;
    }
    for (size_t i = 0; i < g->listed_count; i++) {
        all[reply.n_apps] = listing_status(r, g, g->keys[i]->name, g->keys[i]->owner);
        all[reply.n_apps]->app->build_log.len = 0;
        summaries_hide(all[reply.n_apps]->app, front_user(call));
        strangers_hide(all[reply.n_apps], front_user(call), &g->pool);
        reply.n_apps += listing_includes(all[reply.n_apps]->app, user_of_pending(call));
    }
    reply.apps = all;
    reply.lan_only = front_lan_only(r->f);
    reply.next = read->next;
    release(r->f, read, &reply.base, NULL);
}

static void begin_list(struct front *f, struct front_timer *timer)
{
    struct read *read = FLY_CONTAINER(timer, struct read, timer);
    const struct rpc_call *call = call_of(f, read);

    if (call == NULL) {
        return;
    }
    if (apps_synced(f)) {
        const Fly__V1__ListAppsRequest *q = (const void *)rpc_call_request(call);
        read->next = listing_page(reconciler_of(f), &read->gather, q->after, user_of_pending(call));
        if (read->gather.key_count == 0) {
            on_listed(reconciler_of(f), &read->gather);
        } else {
            gather_begin(reconciler_of(f), &read->gather, on_listed);
        }
    } else if (fly_clock_boot_ms() - read->began_ms < SYNC_MS) {
        front_timer_set(f, timer, (int64_t)10 * POLL_MS, begin_list);
    } else {
        release(f, read, NULL, "this node has just started and is still reading the apps");
    }
}

static void list(struct front *f, const struct front_request *in)
{
    struct read *read = hold(f, in->call);

    if (read != NULL) {
        front_timer_set(f, &read->timer, 0, begin_list);
    }
}

const struct front_method app_read_methods[] = {
    {&rpc_apps_get, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = get},
    {&rpc_apps_list, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = list},
    {&rpc_app_nodes_exchange, .roles = NODE_ROLE_PEER | NODE_ROLE_EDGE, .while_stopping = true,
     .handle = exchange},
    {&rpc_app_nodes_sync, .roles = NODE_ROLE_PEER | NODE_ROLE_EDGE, .while_stopping = true,
     .handle = sync_serve},
    {.method = NULL},
};

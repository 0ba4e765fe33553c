/* listing - the methods of fly.v1.Standby: an edge asks every host for its copies. */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/standby.rpc.h"
#include "fly/v1/standby_nodes.rpc.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/standby/copies.h"
#include "node/platform/standby/overview.h"
#include "node/platform/standby/parts.h"
#include "node/server/forward.h"
#include "node/server/node_name.h"
#include "proto/base/check.h"
#include "proto/model/mounts.h"

enum { LIST_MS = 2000, REMOVE_MS = 60000 };

struct inquiry {
    struct fanout fan;
    uint64_t ticket;
    Fly__V1__StandbyCopiesRequest *request;
    size_t count;
    struct host_copies hosts[];
};

static void add_removed(struct overview *o, Fly__V1__RemoveOldCopiesReply *reply)
{
    size_t count = 0;

    for (size_t i = 0; i < o->host_count; i++) {
        count += o->hosts[i].reply != NULL ? o->hosts[i].reply->n_groups : 0;
    }
    reply->removed = (Fly__V1__VolumeCopy **)pool_take(&o->pool, count, sizeof(void *));
    for (size_t i = 0; i < o->host_count; i++) {
        const Fly__V1__StandbyCopiesReply *told = o->hosts[i].reply;
        for (size_t k = 0; told != NULL && k < told->n_groups; k++) {
            if (told->groups[k]->copy != NULL) {
                reply->removed[reply->n_removed++] =
                    overview_copy(o, o->hosts[i].slice, told->groups[k]);
            }
        }
    }
}

static void answer(const struct inquiry *inquiry, struct rpc_call *call)
{
    const struct front *f = inquiry->fan.front;
    const Fly__V1__StandbyCopiesRequest *q = inquiry->request;
    struct overview o = {
        .front = f, .hosts = inquiry->hosts, .host_count = inquiry->count, .volume = q->volume};
    Fly__V1__RemoveOldCopiesReply removed = FLY__V1__REMOVE_OLD_COPIES_REPLY__INIT;
    Fly__V1__ListStandbysReply list = FLY__V1__LIST_STANDBYS_REPLY__INIT;

    list.unreachable = (char **)pool_take(&o.pool, inquiry->count, sizeof(char *));
    for (size_t i = 0; i < inquiry->count; i++) {
        if (inquiry->hosts[i].reply == NULL) {
            char name[FLY_NAME_SIZE];
            list.unreachable[list.n_unreachable++] =
                pool_text(&o.pool, front_host_name(f, inquiry->hosts[i].slice, name));
        }
    }
    if (q->remove_old) {
        removed.unreachable = list.unreachable;
        removed.n_unreachable = list.n_unreachable;
        add_removed(&o, &removed);
    }
    for (size_t i = 0; !q->remove_old && i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        if ((q->owner[0] == '\0' || strcmp(q->owner, app->owner) == 0) &&
            apps_may_change(app, front_user(call))) {
            overview_add(&o, app);
        }
    }
    if (!q->remove_old) {
        overview_snapshots(&o, front_user(call), &list);
    }
    list.groups = o.groups;
    list.n_groups = o.count;
    rpc_call_reply(call, q->remove_old ? &removed.base : &list.base);
    free((void *)o.groups);
    pool_free(&o.pool);
}

static void on_all(struct fanout *fan)
{
    struct inquiry *inquiry = FLY_CONTAINER(fan, struct inquiry, fan);
    struct rpc_call *call = front_slot_give(&fan->front->served, inquiry->ticket);

    if (call != NULL) {
        answer(inquiry, call);
    }
    for (size_t i = 0; i < inquiry->count; i++) {
        message_free(inquiry->hosts[i].reply);
    }
    message_free(inquiry->request);
    free(inquiry);
}

static void on_reply(struct fanout *fan, uint64_t index, const struct rpc_reply *reply)
{

    if (reply->status == FLY_OK) {
        FLY_CONTAINER(fan, struct inquiry, fan)->hosts[index].reply = message_copy(reply->message);
    }
}

static void on_own(void *user, uint64_t index, const Fly__V1__StandbyCopiesReply *reply,
                   const char *error)
{
    struct inquiry *inquiry = user;

    inquiry->hosts[index].reply = error == NULL ? message_copy(&reply->base) : NULL;
    fanout_release(&inquiry->fan);
}

static void ask_host(struct inquiry *inquiry, struct rpc_call *call, const struct gossip_member *m,
                     uint32_t slice)
{
    const size_t index = inquiry->count++;
    const struct remote_call remote = {.to = m,
                                       .method = &rpc_standby_nodes_copies,
                                       .request = &inquiry->request->base,
                                       .parent = call,
                                       .timeout_ms =
                                           inquiry->request->remove_old ? REMOVE_MS : LIST_MS,
                                       .as_user = true};

    inquiry->hosts[index].slice = slice;
    if (m == NULL) {
        fanout_hold(&inquiry->fan);
        copies_answer(inquiry->fan.front, inquiry->request, on_own, inquiry, index);
    } else if (m->state == GOSSIP_ALIVE) {
        (void)fanout_send(&inquiry->fan, &remote, index);
    }
}

/* `machine` "": every host. */
static void inquire(struct front *f, struct rpc_call *call, const Fly__V1__StandbyCopiesRequest *q,
                    const char *machine)
{
    const struct directory *d = f->config.directory;
    const uint64_t ticket = front_slot_take(&f->served, call);

    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    struct inquiry *inquiry =
        calloc(1, sizeof *inquiry + (d->member_count + 1) * sizeof inquiry->hosts[0]);
    FLY_CHECK(inquiry != NULL);
    inquiry->fan = fanout_begin(f, on_reply, on_all);
    inquiry->ticket = ticket;
    inquiry->request = message_copy(&q->base);
    if (standby_of(f)->list != NULL &&
        (machine[0] == '\0' || strcmp(machine, f->config.node_name) == 0)) {
        ask_host(inquiry, call, NULL, f->config.tag);
    }
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && m->meta.runs && m->credential.slice_tag != 0 && !front_host_is_gone(f, m) &&
            (machine[0] == '\0' || strcmp(machine, m->credential.name) == 0)) {
            ask_host(inquiry, call, m, m->credential.slice_tag);
        }
    }
    fanout_release(&inquiry->fan);
}

static void list(struct front *f, const struct front_request *in)
{
    const Fly__V1__ListStandbysRequest *asked = in->message;
    Fly__V1__StandbyCopiesRequest q = FLY__V1__STANDBY_COPIES_REQUEST__INIT;

    q.owner = asked->owner;
    q.volume = asked->volume;
    inquire(f, in->call, &q, "");
}

static void remove_old(struct front *f, const struct front_request *in)
{
    const Fly__V1__RemoveOldCopiesRequest *asked = in->message;
    Fly__V1__StandbyCopiesRequest q = FLY__V1__STANDBY_COPIES_REQUEST__INIT;

    if (!volume_name_ok(asked->volume)) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false,
                     "list volumes with `flyrpc volume list`", "invalid volume name");
        return;
    }
    q.volume = asked->volume;
    q.owner = front_whose(in->user, q.volume, asked->owner);
    q.remove_old = true;
    q.purge = asked->purge;
    if (asked->owner[0] != '\0' && strcmp(q.owner, asked->owner) != 0) {
        front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                        false, "ask the owner, or use a token with the scope admin",
                        "only %.64s may remove the volume's old copies", asked->owner);
    } else if (front_may_be_in(in->call, in->user, "") &&
               node_name_check(f, in->call, asked->machine, NODE_NAME_HINT_DOCTOR)) {
        inquire(f, in->call, &q, asked->machine);
    }
}

const struct front_method standby_methods[] = {
    {&rpc_standby_list, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = list},
    {&rpc_standby_remove_old, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .handle = remove_old},
    {.method = NULL},
};

#include "node/platform/standby/copies.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/standby_nodes.rpc.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/standby/calls.h"
#include "node/platform/standby/expiry.h"
#include "node/platform/standby/parts.h"
#include "node/platform/standby/table.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"

struct removal {
    struct standby *standby;
    Fly__V1__StandbyCopiesReply *reply;
    bool purge;
    size_t pending;
    copies_done *done;
    void *user;
    uint64_t context;
    char error[CAUSE_SIZE];
};

static const char *cause_of(struct group *g, struct pool *pool)
{
    const struct duty_facts facts = group_facts(g);
    char text[CAUSE_SIZE];
    char host[FLY_NAME_SIZE];

    if (facts.entry == NULL || facts.entry->primary != facts.self ||
        (facts.copy == NULL && facts.entry->standby == 0) || duty_lease_ms(&g->duty, &facts) != 0) {
        return g->cause;
    }
    if (facts.quorum || entry_failover_s(facts.entry) != 0) {
        return "the host waits for a quorum to confirm that it is still the primary";
    }
    (void)snprintf(text, sizeof text,
                   "the host waits for %.63s to confirm that it is still the primary",
                   front_host_name(g->standby->front, duty_peer(&facts), host));
    return pool_text(pool, text);
}

/* `g` may be NULL. The age stays 0 if it is unknown. */
static void fill_age(Fly__V1__StandbyHostGroup *out, const Fly__V1__StandbyCopy *copy,
                     struct group *g)
{
    if (copy->role == ROLE_OLD) {
        out->age_ms = copy->retired_ms != 0 ? clock_watch_age_ms(copy->retired_ms) : 0;
        return;
    }
    if (copy_whole_volumes(copy) == 0 || copy->round->time_ms == 0) {
        return;
    }
    if (g == NULL || g->copy != copy) {
        out->age_ms = clock_watch_age_ms(copy->round->time_ms);
        out->age_estimated = true;
        return;
    }
    const struct duty_facts facts = group_facts(g);
    const int64_t age_ms = duty_copy_age_ms(&g->duty, &facts);
    out->age_ms = age_ms > 0 ? age_ms : 0;
    out->age_estimated = duty_age_is_estimated(&g->duty, &facts);
}

static void add(Fly__V1__StandbyCopiesReply *reply, struct pool *pool,
                const Fly__V1__StandbyCopy *copy, struct group *g)
{
    Fly__V1__StandbyHostGroup *one = pool_message(pool, &fly__v1__standby_host_group__descriptor);

    one->copy = (Fly__V1__StandbyCopy *)(uintptr_t)copy;
    fill_age(one, copy, g);
    if (g != NULL) {
        one->cause = (char *)(uintptr_t)cause_of(g, pool);
        one->cause_kind = one->cause == g->cause ? g->cause_kind : CAUSE(OTHER);
        one->round_ms = g->round_ms;
        one->round_bytes = g->round_bytes;
        one->round_sent_bytes = g->round_sent_bytes;
    }
    reply->groups[reply->n_groups++] = one;
}

static bool is_asked(const Fly__V1__StandbyCopiesRequest *q, const Fly__V1__StandbyCopy *copy)
{
    return (q->owner[0] == '\0' || strcmp(q->owner, copy->owner) == 0) &&
           (q->volume[0] == '\0' || app_names_include(copy->volumes, copy->n_volumes, q->volume));
}

/* An old copy, or the standby of a group that no longer has one. */
static bool is_removable(const struct front *f, const Fly__V1__StandbyCopy *copy)
{
    const Fly__V1__AppStandby *entry = groups_entry(apps_find(f, copy->owner, copy->app), copy->id);

    return copy->role == ROLE_OLD ||
           (copy->role == ROLE_STANDBY && entry != NULL && entry->standby == 0 &&
            entry->epoch >= copy->epoch && entry->primary != f->config.tag);
}

/* A group without a copy can still have a failure to tell. */
static void add_absent(struct standby *s, const Fly__V1__StandbyCopiesRequest *q,
                       Fly__V1__StandbyCopiesReply *reply, struct pool *pool)
{
    for (struct fly_list *at = s->groups.next; at != &s->groups; at = at->next) {
        struct group *g = FLY_CONTAINER(at, struct group, link);
        const Fly__V1__AppStandby *entry = g->copy == NULL ? group_facts(g).entry : NULL;
        if (entry != NULL) {
            Fly__V1__StandbyCopy *copy = pool_message(pool, &fly__v1__standby_copy__descriptor);
            copy->id = g->id;
            copy->owner = g->owner;
            copy->app = g->app;
            copy->volumes = entry->volumes;
            copy->n_volumes = entry->n_volumes;
            if (is_asked(q, copy)) {
                add(reply, pool, copy, g);
            }
        }
    }
}

static void collect(struct standby *s, const Fly__V1__StandbyCopiesRequest *q,
                    Fly__V1__StandbyCopiesReply *reply, struct pool *pool)
{
    size_t count = s->list->n_copies;

    for (const struct fly_list *at = s->groups.next; at != &s->groups; at = at->next) {
        count++;
    }
    reply->groups = (Fly__V1__StandbyHostGroup **)pool_take(pool, count, sizeof(void *));
    for (size_t i = 0; i < s->list->n_copies; i++) {
        const Fly__V1__StandbyCopy *copy = s->list->copies[i];
        struct group *g = group_find(s, copy->id);
        if (is_asked(q, copy) && (!q->remove_old || is_removable(s->front, copy))) {
            add(reply, pool, copy, g != NULL && g->copy == copy ? g : NULL);
            reply->groups[reply->n_groups - 1]->expires_ms = expiry_of(s, copy);
        }
    }
    if (!q->remove_old) {
        add_absent(s, q, reply, pool);
    }
}

static void on_removed(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                       const char *error)
{
    struct removal *r = user;

    (void)context;
    (void)answer;
    if (error != NULL) {
        (void)fly_copy_string(r->error, sizeof r->error, error);
    }
    if (--r->pending == 0) {
        const bool ok = r->error[0] == '\0';
        groups_want_list(r->standby);
        r->done(r->user, r->context, ok ? r->reply : NULL, ok ? NULL : r->error);
        message_free(r->reply);
        free(r);
    }
}

static void remove_all(struct removal what)
{
    struct removal *r = malloc(sizeof *r);

    FLY_CHECK(r != NULL);
    *r = what;
    r->pending = r->reply->n_groups + 1;
    for (size_t i = 0; i < what.reply->n_groups; i++) {
        Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
        order.verb = STANDBY_VERB(REMOVE);
        order.copy = what.reply->groups[i]->copy;
        order.name = (char *)(uintptr_t)copy_name(order.copy);
        order.purge = what.purge;
        calls_order(what.standby, &order, on_removed, r, 0);
    }
    on_removed(r, 0, NULL, NULL);
}

void copies_answer(struct front *f, const Fly__V1__StandbyCopiesRequest *q, copies_done *done,
                   void *user, uint64_t context)
{
    Fly__V1__StandbyCopiesReply reply = FLY__V1__STANDBY_COPIES_REPLY__INIT;
    struct standby *s = standby_of(f);
    struct pool pool = {0};

    if (s->list == NULL) {
        done(user, context, NULL, "the host's agent is not ready");
        return;
    }
    collect(s, q, &reply, &pool);
    if (q->remove_old) {
        remove_all((struct removal){.standby = s,
                                    .reply = message_copy(&reply.base),
                                    .purge = q->purge,
                                    .done = done,
                                    .user = user,
                                    .context = context});
    } else {
        done(user, context, &reply, NULL);
    }
    pool_free(&pool);
}

/* --- for other nodes --- */

static void on_answered(void *user, uint64_t ticket, const Fly__V1__StandbyCopiesReply *reply,
                        const char *error)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, ticket);

    if (call != NULL && reply != NULL) {
        rpc_call_reply(call, &reply->base);
    } else if (call != NULL) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE, false, NULL, "%s", error);
    }
}

/* The edge decides which groups a reader sees. */
static void serve_copies(struct front *f, const struct front_request *in)
{
    Fly__V1__StandbyCopiesRequest q = *(const Fly__V1__StandbyCopiesRequest *)in->message;
    const struct gate_peer *user =
        front_presented(f, in->call, TOKEN_SCOPE_RUN | (q.remove_old ? 0 : TOKEN_SCOPE_READ),
                        q.token_hash, in->now);

    if (user == NULL) {
        return;
    }
    q.owner = q.remove_old ? front_whose(user, "volume", q.owner) : q.owner;
    const uint64_t ticket = front_slot_take(&f->served, in->call);
    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
    } else {
        copies_answer(f, &q, on_answered, f, ticket);
    }
}

const struct front_method standby_copies_methods[] = {
    {&rpc_standby_nodes_copies, .roles = NODE_ROLE_EDGE, .handle = serve_copies},
    {.method = NULL},
};

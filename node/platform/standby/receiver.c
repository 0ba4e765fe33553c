/* receiver - answers other hosts: a primary's rounds, and questions about a group's status. */
#include <string.h>

#include "fly/v1/standby_nodes.rpc.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/host/host.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/standby/calls.h"
#include "node/platform/standby/parts.h"
#include "node/platform/standby/stock.h"
#include "node/platform/standby/table.h"

static uint32_t caller_of(const struct rpc_call *call)
{
    const struct peer *peer = rpc_call_peer(call);

    return peer->node.slice_tag;
}

/* Without `answer` and `busy`, the reply says that the host does not take the caller's rounds. */
static void reply(struct group *g, struct rpc_call *call, const Fly__V1__StandbyAnswer *answer,
                  bool busy)
{
    Fly__V1__StandbyExchangeReply message = FLY__V1__STANDBY_EXCHANGE_REPLY__INIT;
    const struct duty_facts facts = group_facts(g);

    duty_answer(&g->duty, &facts, caller_of(call), answer != NULL && answer->present, &message);
    message.stocked = stock_is_complete(g, facts.entry);
    message.busy = busy;
    message.answer = (Fly__V1__StandbyAnswer *)(uintptr_t)answer;
    rpc_call_reply(call, &message.base);
}

static void on_answer(void *user, uint64_t ticket, const Fly__V1__StandbyAnswer *answer,
                      const char *error)
{
    struct group *g = user;
    struct rpc_call *call = front_slot_give(&g->standby->front->served, ticket);

    if (call != NULL && error != NULL) {
        struct refusal r;
        refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, NULL, "%s",
                    error);
        r.cause = g->failure;
        refusal_send(call, &r);
    } else if (call != NULL) {
        reply(g, call, answer, false);
    }
}

static void on_changed(void *user, uint64_t ticket, const Fly__V1__StandbyAnswer *answer,
                       const char *error)
{
    struct group *g = user;

    g->receiving = false;
    group_changed(g);
    on_answer(g, ticket, answer, error);
}

static void on_hashed(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                      const char *error)
{
    struct group *g = user;

    (void)context;
    (void)answer;
    g->receiving = false;
    g->hashing_failed = error != NULL;
    group_set_cause(g, error);
}

/* The primary asks again until the hashes exist. */
static void on_hashes_read(void *user, uint64_t ticket, const Fly__V1__StandbyAnswer *answer,
                           const char *error)
{
    struct group *g = user;
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;

    if (error == NULL || g->hashing_failed || g->hashed) {
        g->failure = g->hashing_failed ? g->cause_kind : g->failure;
        on_answer(g, ticket, answer, error != NULL && g->hashing_failed ? g->cause : error);
        g->hashing_failed = g->hashed = false;
        return;
    }
    struct rpc_call *call = front_slot_give(&g->standby->front->served, ticket);
    if (call != NULL) {
        reply(g, call, NULL, true);
    }
    if (!g->receiving) {
        g->receiving = g->hashed = true;
        order.verb = STANDBY_VERB(HASH);
        calls_order_for(g, &order, on_hashed, 0);
    }
}

static void forward(struct group *g, const struct front_request *in,
                    const Fly__V1__AppStandby *entry)
{
    static const struct {
        Fly__V1__StandbyVerb verb;
        order_done *done;
    } topics[] = {
        [STANDBY_TOPIC(STATUS)] = {STANDBY_VERB(PRESENT), on_answer},
        [STANDBY_TOPIC(OFFER)] = {STANDBY_VERB(OFFER), on_changed},
        [STANDBY_TOPIC(HASHES)] = {STANDBY_VERB(READ), on_hashes_read},
        [STANDBY_TOPIC(PUT)] = {STANDBY_VERB(WRITE), on_answer},
        [STANDBY_TOPIC(COMMIT)] = {STANDBY_VERB(APPLY), on_changed},
        [STANDBY_TOPIC(CONFIRM)] = {STANDBY_VERB(CONFIRM), on_changed},
        [STANDBY_TOPIC(STREAM)] = {STANDBY_VERB(RECEIVE), on_changed},
    };
    const Fly__V1__StandbyExchangeRequest *q = in->message;
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;
    Fly__V1__StandbyRound round = FLY__V1__STANDBY_ROUND__INIT;
    const uint64_t ticket = front_slot_take(&g->standby->front->served, in->call);

    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
        return;
    }
    copy.id = g->id;
    if (q->topic == STANDBY_TOPIC(STATUS) || q->topic == STANDBY_TOPIC(OFFER)) {
        copy.owner = g->owner;
        copy.app = g->app;
        copy.volumes = entry->volumes;
        copy.n_volumes = entry->n_volumes;
    }
    round = q->round != NULL ? *q->round : round;
    const int64_t age_ms = round.time_ms > 0 ? round.time_ms : 0;
    round.time_ms = in->now.wall_ms - age_ms;
    if (q->topic == STANDBY_TOPIC(COMMIT) || q->topic == STANDBY_TOPIC(CONFIRM)) {
        duty_stamp_round(&g->duty, (struct duty_stamp){round.time_ms, in->now.boot_ms - age_ms});
    }
    order.verb = topics[q->topic].verb;
    order.copy = &copy;
    order.round = &round;
    order.offset = q->offset;
    order.data = q->data;
    g->receiving = g->receiving || topics[q->topic].done == on_changed;
    calls_order_for(g, &order, topics[q->topic].done, ticket);
}

static bool admits(const struct duty_facts *facts, const Fly__V1__StandbyRound *round)
{
    return duty_admits(facts, round) &&
           round->roster == copy_roster(facts->entry->volumes, facts->entry->n_volumes);
}

static void hear_renewal(struct front *f, struct rpc_call *call, uint64_t id)
{
    const Fly__V1__StandbyExchangeReply nothing = FLY__V1__STANDBY_EXCHANGE_REPLY__INIT;
    struct group *g = group_find(standby_of(f), id);

    if (g != NULL) {
        const struct duty_facts facts = group_facts(g);
        duty_hear_renewal(&g->duty, &facts, caller_of(call));
    }
    rpc_call_reply(call, &nothing.base);
}

static bool is_known(Fly__V1__StandbyTopic topic)
{
    return (unsigned)topic <= STANDBY_TOPIC(COMMIT) || topic == STANDBY_TOPIC(CONFIRM) ||
           topic == STANDBY_TOPIC(STREAM);
}

static void exchange(struct front *f, const struct front_request *in)
{
    const Fly__V1__StandbyExchangeRequest *q = in->message;

    if (q->topic == STANDBY_TOPIC(RENEWED)) {
        hear_renewal(f, in->call, q->id);
        return;
    }
    if (standby_of(f)->list == NULL || standby_of(f)->closed) {
        front_refuse(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE, true, NULL,
                     "its agent is not ready");
        return;
    }
    if (*f->config.platform->disk_failed && q->topic != STANDBY_TOPIC(STATUS)) {
        front_refuse(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, NULL,
                     "its disk has failed");
        return;
    }
    if (!is_known(q->topic) || q->data.len > STANDBY_PIECE_BYTES ||
        (q->topic != STANDBY_TOPIC(STATUS) &&
         (q->round == NULL || q->round->primary != caller_of(in->call)))) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, NULL,
                     "invalid request");
        return;
    }
    if (groups_entry(apps_find(f, q->owner, q->app), q->id) == NULL &&
        group_find(standby_of(f), q->id) == NULL) {
        const Fly__V1__StandbyExchangeReply nothing = FLY__V1__STANDBY_EXCHANGE_REPLY__INIT;
        rpc_call_reply(in->call, &nothing.base);
        return;
    }
    struct group *g = group_open(standby_of(f), q->id, q->owner, q->app);
    const struct duty_facts facts = group_facts(g);
    if (facts.entry == NULL || (q->topic != STANDBY_TOPIC(STATUS) && !admits(&facts, q->round))) {
        reply(g, in->call, NULL, false);
    } else if (q->topic != STANDBY_TOPIC(STATUS) && q->topic != STANDBY_TOPIC(PUT) &&
               (g->receiving || g->step != DUTY_WAIT)) {
        reply(g, in->call, NULL, true);
    } else {
        forward(g, in, facts.entry);
    }
}

const struct front_method standby_receiver_methods[] = {
    {&rpc_standby_nodes_exchange, .roles = NODE_ROLE_PEER, .handle = exchange},
    {.method = NULL},
};

#include "node/platform/standby/calls.h"

#include <stdio.h>
#include <stdlib.h>

#include "fly/v1/standby_nodes.rpc.h"
#include "node/cluster/peers/refusal_cause.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/model/cause.h"

struct pending {
    struct standby *standby;
    struct group *group; /* NULL: `user` is no group */
    order_done *order_done;
    exchange_done *exchange_done;
    void *user;
    uint32_t slice;
};

static struct pending *begin(struct pending what)
{
    struct pending *p = malloc(sizeof *p);

    FLY_CHECK(p != NULL);
    *p = what;
    if (p->group != NULL) {
        p->group->calls++;
    }
    return p;
}

static void end(struct pending *p)
{
    if (p->group != NULL) {
        p->group->calls--;
    }
    free(p);
}

static void note_failure(const struct pending *p, Fly__V1__Cause cause)
{
    if (p->group != NULL) {
        p->group->failure = cause;
    }
}

static void on_told(void *user, uint64_t context, const struct agent_told *told)
{
    struct pending *p = user;
    Fly__V1__StandbyAnswer *answer =
        told->error.status == FLY_OK
            ? fly__v1__standby_answer__unpack(NULL, told->bytes.size, told->bytes.data)
            : NULL;
    const char *error = told->error.status != FLY_OK ? told->error.text
                        : answer == NULL             ? "the agent's answer is malformed"
                        : answer->error[0] != '\0'   ? answer->error
                                                     : NULL;

    if (error != NULL) {
        note_failure(p, answer != NULL ? answer->error_kind : CAUSE(OTHER));
    }
    p->order_done(p->user, context, error == NULL ? answer : NULL, error);
    message_free(answer);
    end(p);
}

static void send_order(struct pending *p, const Fly__V1__StandbyOrder *order, uint64_t context)
{
    struct fetch *fetch = p->standby->front->config.platform->fetch;
    uint8_t *packed = malloc(fly__v1__standby_order__get_packed_size(order) + 1);

    FLY_CHECK(packed != NULL);
    const struct agent_upload about = {
        .bytes = {packed, fly__v1__standby_order__pack(order, packed)}};
    const bool sent = !p->standby->closed && fetch != NULL &&
                      fetch_ask(fetch, AGENT_STANDBY, &about, on_told, p, context);
    free(packed);
    if (!sent) {
        note_failure(p, CAUSE(OTHER));
        p->order_done(p->user, context, NULL, "the host's agent is busy or not running");
        end(p);
    }
}

void calls_order(struct standby *s, const Fly__V1__StandbyOrder *order, order_done *done,
                 void *user, uint64_t context)
{
    send_order(begin((struct pending){.standby = s, .order_done = done, .user = user}), order,
               context);
}

void calls_order_for(struct group *g, Fly__V1__StandbyOrder *order, order_done *done,
                     uint64_t context)
{
    Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;
    Fly__V1__StandbyOrder complete = *order;

    copy.id = g->id;
    complete.copy = order->copy != NULL ? order->copy : &copy;
    send_order(
        begin((struct pending){.standby = g->standby, .group = g, .order_done = done, .user = g}),
        &complete, context);
}

static void fail_exchange(struct pending *p, uint64_t context, const char *why, bool disconnected)
{
    char error[CAUSE_SIZE];
    char host[FLY_NAME_SIZE];

    p->group->disconnected = disconnected;
    (void)snprintf(error, sizeof error, "host %.63s: %.180s",
                   front_host_name(p->standby->front, p->slice, host), why);
    p->exchange_done(p->group, context, NULL, error);
}

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct pending *p = user;

    if (reply->status == FLY_OK) {
        p->exchange_done(p->group, context, (const Fly__V1__StandbyExchangeReply *)reply->message,
                         NULL);
    } else {
        const Fly__V1__Cause cause = refusal_stated_cause(reply->detail);
        note_failure(p, cause == CAUSE(NO_SPACE) ? CAUSE(STANDBY_NO_SPACE) : CAUSE(OTHER));
        fail_exchange(p, context, reply->text,
                      reply->status == FLY_UNAVAILABLE || reply->status == FLY_DEADLINE_EXCEEDED ||
                          reply->status == FLY_CANCELLED);
    }
    rpc_reply_fini(reply);
    end(p);
}

void calls_exchange(struct group *g, uint32_t slice, Fly__V1__StandbyExchangeRequest *request,
                    int64_t timeout_ms, exchange_done *done, uint64_t context)
{
    struct front *f = g->standby->front;
    const struct remote_call remote = {.to = directory_host(f->config.directory, slice),
                                       .method = &rpc_standby_nodes_exchange,
                                       .request = &request->base,
                                       .timeout_ms = timeout_ms};
    struct pending *p = begin(
        (struct pending){.standby = g->standby, .group = g, .exchange_done = done, .slice = slice});

    request->owner = g->owner;
    request->app = g->app;
    request->id = g->id;
    if (g->standby->closed || remote.to == NULL || !directory_serves(remote.to) ||
        !front_send(f, &remote, on_reply, p, context)) {
        note_failure(p, CAUSE(OTHER));
        fail_exchange(p, context, "unreachable", true);
        end(p);
    }
}

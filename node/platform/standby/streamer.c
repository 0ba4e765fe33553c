#include "node/platform/standby/streamer.h"

#include <sodium.h>
#include <stdlib.h>

#include "node/platform/runtime/psk/channel.h"
#include "node/platform/standby/calls.h"
#include "node/platform/standby/table.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { CALL_MS = 15000 };

/* The context of the one call that is in progress. */
struct attempt {
    step_done *done;
    int64_t began_ms;
    uint32_t peer;
    Fly__V1__StandbyRound *round;
    uint8_t key[PSK_KEY_SIZE];
};

static struct attempt *attempt_of(uint64_t context)
{
    return (struct attempt *)(uintptr_t)context;
}

static void finish(struct group *g, struct attempt *attempt, const char *error)
{
    const struct duty_outcome outcome = {.ok = error == NULL,
                                         .complete = error == NULL,
                                         .stocked = g->sending.stocked,
                                         .took_ms = fly_clock_boot_ms() - attempt->began_ms};
    step_done *done = attempt->done;

    message_free(attempt->round);
    sodium_memzero(attempt, sizeof *attempt);
    free(attempt);
    done(g, &outcome, error);
}

static void on_streamed(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                        const char *error)
{
    (void)answer;
    finish(user, attempt_of(context), error);
}

static void on_awaited(struct group *g, uint64_t context,
                       const Fly__V1__StandbyExchangeReply *reply, const char *error)
{
    struct attempt *attempt = attempt_of(context);
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    struct in6_addr address;

    if (reply == NULL || reply->answer == NULL) {
        finish(g, attempt, reply == NULL ? error : "the standby refused the stream");
        return;
    }
    const struct gossip_member *member =
        directory_host(g->standby->front->config.directory, attempt->peer);
    if (member == NULL) {
        finish(g, attempt, "the standby's host has left the cluster");
        return;
    }
    memcpy(&address, member->meta.address.ip, sizeof address);
    order.verb = STANDBY_VERB(STREAM);
    order.round = attempt->round;
    order.data = (ProtobufCBinaryData){sizeof attempt->key, attempt->key};
    order.address = (ProtobufCBinaryData){sizeof address, address.s6_addr};
    order.port = member->meta.rpc_port;
    calls_order_for(g, &order, on_streamed, context);
}

void streamer_begin(struct group *g, const struct duty_facts *facts, uint64_t id, step_done *done)
{
    Fly__V1__StandbyExchangeRequest request = FLY__V1__STANDBY_EXCHANGE_REQUEST__INIT;
    struct attempt *attempt = malloc(sizeof *attempt);
    Fly__V1__StandbyRound *round = g->sending.round;

    FLY_CHECK(attempt != NULL);
    *attempt = (struct attempt){
        .done = done, .began_ms = facts->now_ms, .peer = facts->entry->standby, .round = round};
    g->sending.round = NULL; /* the standby will no longer have it */
    if (round == NULL || round->epoch != facts->entry->epoch ||
        round->pairing != facts->entry->pairing) {
        finish(g, attempt, "the standby needs another round first");
        return;
    }
    round->base_round = round->id;
    round->id = round->changed_bytes = round->file_bytes = 0;
    while (round->id == 0) {
        randombytes_buf(&round->id, sizeof round->id);
    }
    round->stream = id;
    round->time_ms = 0;
    round->last = false;
    randombytes_buf(attempt->key, sizeof attempt->key);
    request.topic = STANDBY_TOPIC(STREAM);
    request.round = round;
    request.data = (ProtobufCBinaryData){sizeof attempt->key, attempt->key};
    calls_exchange(g, attempt->peer, &request, CALL_MS, on_awaited, (uintptr_t)attempt);
}

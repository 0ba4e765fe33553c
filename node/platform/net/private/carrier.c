#include "node/platform/net/private/carrier.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/peer.h"
#include "node/platform/net/private/carrier_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    RETRY_MS = 50,
    RETRY_MAX_MS = 500,
    ARRIVAL_MS = 10000, /* for how long after an offer the carrier gets sockets */
};

static bool lives(const struct gossip_member *member)
{
    return member != NULL && (member->state == GOSSIP_ALIVE || member->state == GOSSIP_SUSPECT);
}

static void due_at(struct carrier *c, int64_t due_ms)
{
    c->due_ms = due_ms < c->due_ms ? due_ms : c->due_ms;
}

/* --- the process --- */

static bool tell(struct carrier *c, enum carrier_order_kind kind, uint32_t slice, int fd)
{
    const struct carrier_order order = {.kind = kind, .slice = slice};

    return carrier_process_order(c->process, &order, fd);
}

static void on_ended(void *user)
{
    struct carrier *c = user;

    c->routes_sent = false;
    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        links_stream_close(&host->offer);
        host->told = TOLD_NOTHING;
        host->has_node = false;
        host->link = CARRIER_UNLINKED;
    }
}

static void on_reported(void *user, const struct carrier_report *report)
{
    for (uint32_t i = 0; i < report->count && i < CARRIER_HOSTS_MAX; i++) {
        const struct carrier_host_report *now = &report->hosts[i];
        struct peer_host *host = carrier_host(user, now->slice);
        char slice[16];
        (void)snprintf(slice, sizeof slice, "%06x", host->slice);
        if (now->link == CARRIER_LINKED && host->link != CARRIER_LINKED) {
            fly_log_info("carrier.connected", F_STR("slice", slice));
            host->pause_ms = 0;
        } else if (now->error != 0 && now->error != host->error) {
            fly_log_info("carrier.disconnected", F_STR("slice", slice),
                         F_STR("reason", strerror(now->error)));
        }
        host->has_node = true;
        host->node = now->node;
        host->link = now->link;
        host->error = now->error;
    }
}

/* A carrier gets no connection before it can check the addresses. */
static bool prepare(struct carrier *c, int64_t now_ms)
{
    if (!carrier_process_start(c->process, now_ms)) {
        return false;
    }
    c->routes_sent =
        c->routes_sent || carrier_process_route(c->process, c->config.owners, c->complete);
    return c->routes_sent;
}

/* The connections of an outdated carrier last until the next carrier can have them at once. */
static bool can_reconnect(struct carrier *c, int64_t now_ms)
{
    struct links *links = c->config.node->links;
    bool can = c->complete;

    for (const struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        const struct gossip_member *member = carrier_member(c, host->slice);
        if (host->link == CARRIER_LINKED) {
            links_want(links, &host->node, now_ms);
            can =
                can && member != NULL && directory_serves(member) && links_open(links, &host->node);
        }
    }
    return can;
}

/* --- connections --- */

/* False: there is no link to the node. */
static bool offer(struct carrier *c, struct peer_host *host, const struct gossip_member *member)
{
    const struct tunnels_config *node = c->config.node;
    const struct rpc_call_options options = {.bulk = true, .timeout_ms = ARRIVAL_MS};
    Fly__V1__SliceDial first = FLY__V1__SLICE_DIAL__INIT;

    host->dial = (struct carrier_order){.kind = CARRIER_DIAL,
                                        .slice = host->slice,
                                        .node = member->credential.id,
                                        .port = member->meta.rpc_port};
    memcpy(&host->dial.address, member->meta.address.ip, sizeof host->dial.address);
    randombytes_buf(host->dial.key, sizeof host->dial.key);
    first.packets = true;
    first.bytes = (ProtobufCBinaryData){sizeof host->dial.key, host->dial.key};
    host->offer = (struct links_stream){.changed = node->ring, .user = node->user};
    if (!links_stream_open(node->links, &host->dial.node, &rpc_slice_dial, &options,
                           &host->offer)) {
        return false;
    }
    if (rpc_stream_send(host->offer.stream, &first.base, 0) != FLY_OK) {
        links_stream_close(&host->offer);
    }
    node->ring(node->user); /* a stream tells only who has looked */
    return true;
}

static void hear_answer(struct carrier *c, struct peer_host *host)
{
    struct rpc_reply got;
    const enum rpc_next next = rpc_stream_next(host->offer.stream, 0, &got);

    rpc_reply_fini(&got);
    if (next == RPC_NEXT_MESSAGE && carrier_process_order(c->process, &host->dial, -1)) {
        host->has_node = true;
        host->node = host->dial.node;
        host->link = CARRIER_DIALLING;
    }
    if (next == RPC_NEXT_MESSAGE || next == RPC_NEXT_END) {
        links_stream_close(&host->offer);
        sodium_memzero(host->dial.key, sizeof host->dial.key);
    }
}

void carrier_move(struct carrier *c)
{
    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        if (host->offer.stream != NULL) {
            hear_answer(c, host);
        }
    }
}

static void expect(struct carrier *c, struct peer_host *host, struct rpc_call *call,
                   struct fly_bytes key)
{
    const struct peer *caller = rpc_call_peer(call);
    const Fly__V1__SliceDial accepted = FLY__V1__SLICE_DIAL__INIT;
    struct carrier_order order = {
        .kind = CARRIER_EXPECT, .slice = host->slice, .node = caller->node.id};

    memcpy(order.key, key.data, sizeof order.key);
    if (carrier_process_order(c->process, &order, -1)) {
        host->has_node = true;
        host->node = order.node;
        c->arrivals_until_ms = fly_clock_boot_ms() + ARRIVAL_MS;
        (void)rpc_call_send(call, &accepted.base);
    }
    sodium_memzero(&order, sizeof order);
}

/* The caller tries again if this node does not know it yet. */
void carrier_serve(struct carrier *c, struct rpc_call *call, struct fly_bytes key)
{
    const struct credential *caller = &((const struct peer *)rpc_call_peer(call))->node;
    const struct gossip_member *member = carrier_member(c, caller->slice_tag);

    if (c->process != NULL && caller->slice_tag != 0 && caller->slice_tag != c->config.node->tag &&
        lives(member) && node_id_equal(&member->credential.id, &caller->id) &&
        key.size == CARRIER_KEY_SIZE && prepare(c, fly_clock_boot_ms())) {
        expect(c, carrier_host(c, caller->slice_tag), call, key);
    }
    rpc_call_reply(call, NULL);
}

void carrier_take_socket(struct carrier *c, int fd)
{
    if (c->process != NULL && fly_clock_boot_ms() < c->arrivals_until_ms) {
        (void)tell(c, CARRIER_SOCKET_CAME, 0, fd);
    }
    (void)close(fd);
}

static void connect_to(struct carrier *c, struct peer_host *host,
                       const struct gossip_member *member, int64_t now_ms)
{
    if (host->link != CARRIER_UNLINKED || host->offer.stream != NULL) {
        return;
    }
    if (now_ms >= host->retry_ms) {
        host->pause_ms += host->pause_ms < RETRY_MAX_MS ? RETRY_MS : 0;
        host->retry_ms = now_ms + host->pause_ms;
        if (prepare(c, now_ms) && !offer(c, host, member)) {
            links_want(c->config.node->links, &member->credential.id, now_ms);
        }
    }
    due_at(c, host->retry_ms);
}

/* --- hosts --- */

/* A revoked node leaves the directory, but so is every node missing just after this one's start. */
static void cut_if_replaced(struct carrier *c, struct peer_host *host,
                            const struct gossip_member *member)
{
    if (host->has_node &&
        (member != NULL ? !node_id_equal(&member->credential.id, &host->node)
                        : !c->config.accepts(c->config.node->user, &host->node)) &&
        tell(c, CARRIER_CUT, host->slice, -1)) {
        host->has_node = false;
        host->link = CARRIER_UNLINKED;
    }
}

static void judge_absence(struct carrier *c, struct peer_host *host, bool present, int64_t now_ms)
{
    const int64_t patience_ms = host->link == CARRIER_LINKED ? CARRIER_ALONE_MS : CARRIER_LOST_MS;

    host->away_ms = present ? 0 : host->away_ms != 0 ? host->away_ms : now_ms;
    host->lost = !present && now_ms - host->away_ms >= patience_ms;
    if (host->lost) {
        links_stream_close(&host->offer);
    } else if (!present) {
        due_at(c, host->away_ms + patience_ms);
    }
    const enum told news = host->lost ? TOLD_LOST : present ? TOLD_BACK : host->told;
    if (news != host->told && tell(c, host->lost ? CARRIER_LOST : CARRIER_BACK, host->slice, -1)) {
        host->told = news;
        if (host->lost) {
            host->has_node = false;
            host->link = CARRIER_UNLINKED;
        }
    }
}

/* Returns whether the host's reachability has changed. */
static bool watch(struct carrier *c, struct peer_host *host, int64_t now_ms)
{
    const struct gossip_member *member = carrier_member(c, host->slice);
    const bool served = host->serves;
    const bool was_lost = host->lost;

    host->serves = member != NULL && directory_serves(member);
    cut_if_replaced(c, host, member);
    judge_absence(c, host, lives(member), now_ms);
    const bool dials = lives(member) && host->has_replicas && carrier_has_device(c) &&
                       c->config.node->tag < host->slice;
    if (dials) {
        connect_to(c, host, member, now_ms);
    }
    if (!dials || host->link == CARRIER_LINKED) {
        host->unlinked_ms = 0;
    } else if (host->unlinked_ms == 0) {
        host->unlinked_ms = now_ms;
    }
    return served != host->serves || was_lost != host->lost;
}

bool carrier_tick(struct carrier *c, bool complete, int64_t now_ms)
{
    bool changed = false;

    c->due_ms = INT64_MAX;
    if (c->process == NULL) {
        return false;
    }
    c->routes_sent = c->routes_sent && complete == c->complete;
    c->complete = complete;
    carrier_process_tick(c->process, now_ms);
    if (carrier_process_is_outdated(c->process) && can_reconnect(c, now_ms)) {
        carrier_process_end(c->process);
        (void)prepare(c, now_ms);
    }
    if (carrier_process_is_idle(c->process)) {
        (void)prepare(c, now_ms);
    }
    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        changed = watch(c, host, now_ms) || changed;
    }
    return changed;
}

int64_t carrier_deadline(const struct carrier *c)
{
    const int64_t process_ms =
        c->process != NULL ? carrier_process_deadline(c->process) : INT64_MAX;

    return process_ms < c->due_ms ? process_ms : c->due_ms;
}

/* --- its life --- */

bool carrier_has_device(const struct carrier *c)
{
    return c->process != NULL && carrier_process_has_device(c->process);
}

void carrier_take_device(struct carrier *c, int fd)
{
    if (c->process != NULL) {
        carrier_process_take_device(c->process, fd);
    } else {
        (void)close(fd);
    }
}

struct carrier *carrier_create(const struct carrier_config *config)
{
    struct carrier *c = malloc(sizeof *c);
    const struct carrier_process_config process = {
        config->node->loop, config->directory, config->node->tag, on_reported, on_ended, c};

    FLY_CHECK(c != NULL);
    *c = (struct carrier){.config = *config, .due_ms = INT64_MAX};
    c->process = config->node->links != NULL ? carrier_process_create(&process) : NULL;
    return c;
}

void carrier_stop(struct carrier *c, bool for_good)
{
    bool linked = false;

    c->due_ms = INT64_MAX;
    if (c->process == NULL) {
        return;
    }
    for (struct peer_host *host = c->hosts; host != NULL; host = host->next) {
        linked = linked || host->link == CARRIER_LINKED;
        links_stream_close(&host->offer);
    }
    if (for_good || (!linked && carrier_process_is_idle(c->process))) {
        carrier_process_end(c->process);
    }
    carrier_process_destroy(c->process);
    c->process = NULL;
}

void carrier_destroy(struct carrier *c)
{
    for (struct peer_host *host = c->hosts, *next = NULL; host != NULL; host = next) {
        next = host->next;
        free(host);
    }
    free(c);
}

#include "node/platform/net/tunnel/tunnel.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/cluster/peers/answer.h"
#include "node/platform/net/tunnel/tunnel_parts.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "node/platform/runtime/keeper/net/relay.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"
#include "proto/base/json_member.h"
#include "proto/model/vmid.h"

#define LIMIT_TEXT "this node has reached its limit of %d connections between VMs"

struct tunnels *tunnels_create(const struct tunnels_config *config)
{
    struct tunnels *all = calloc(1, sizeof *all);

    FLY_CHECK(all != NULL);
    all->config = *config;
    fly_list_init(&all->live);
    fly_list_init(&all->ended);
    all->bells =
        (struct bells){.wake = config->ring, .user = config->user, .unused = all->bell_memory};
    return all;
}

void tunnels_destroy(struct tunnels *all)
{
    FLY_CHECK(all == NULL || (fly_list_empty(&all->live) && fly_list_empty(&all->ended)));
    free(all);
}

static void on_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct tunnel, ends));
}

/* --- who asks --- */

static void identify(struct tunnel *t, uint64_t from)
{
    struct fly_error error;
    json_t *identity = where_identity(&t->all->config, from, &error);

    if (identity == NULL) {
        tunnel_fail(t, &error);
        return;
    }
    tunnel_answer(t, json_pack("{s:b, s:o}", "ok", 1, "identity", identity), -1);
    tunnel_finish(t);
}

/* `answer` NULL: `error` says why. */
static void tell(struct tunnel *t, json_t *answer, const struct fly_error *error)
{
    if (answer == NULL) {
        tunnel_fail(t, error);
        return;
    }
    tunnel_answer(t, answer, -1);
    tunnel_finish(t);
}

static void take_question(struct tunnel *t, const json_t *request)
{
    const char *verb = fly_json_text(request, "do");
    const struct tunnel_wish wish = {
        .name = fly_json_text(request, verb[0] == '\0' ? "name" : "host"),
        .process = fly_json_text(request, "process"),
        .linked = !json_is_false(json_object_get(request, "linked")),
        .link_owner = fly_json_text(request, "link_owner"),
        .own_service = fly_json_text(request, "service"),
        .port = (uint32_t)json_integer_value(json_object_get(request, "port")),
        .udp = strcmp(verb, "udp") == 0};
    struct tunnel_target target;
    struct fly_error error;
    uint64_t from = 0;
    const bool has_vm = vmid_parse(fly_json_text(request, "vm"), &from);

    t->port = wish.port;
    t->udp = wish.udp;
    if (has_vm && strcmp(verb, "identify") == 0) {
        identify(t, from);
    } else if (!has_vm || wish.name[0] == '\0') {
        tunnel_fail_with(t, FLY_INVALID_ARGUMENT, "the node expects vm, name and port");
    } else if (strcmp(verb, "resolve") == 0) {
        tell(t, where_resolves(&t->all->config, from, &wish, &error), &error);
    } else if (strcmp(verb, "reverse") == 0) {
        tell(t, where_names(&t->all->config, from, &wish, &error), &error);
    } else if (t->udp != (t->carried >= 0) || (t->udp && !descriptors_spare(t->carried))) {
        tunnel_fail_with(t, FLY_UNAVAILABLE, "the node is out of file descriptors");
    } else if (where_leads(&t->all->config, from, &wish, &target, &error) != FLY_OK) {
        t->starting = target.starting;
        tunnel_fail(t, &error);
    } else {
        tunnel_reach(t, &target);
    }
}

static void on_asker(struct end *end)
{
    struct tunnel *t = FLY_CONTAINER(end->of, struct tunnel, ends);
    char text[LINKS_PACKET_MAX];
    const ssize_t size = t->asked ? 0 : packet_receive(end->fd, text, sizeof text, &t->carried);

    if (size < 0 && errno == EAGAIN) {
        return;
    }
    if (size <= 0) {
        tunnel_finish(t); /* it does not wait any more */
        return;
    }
    t->asked = true;
    json_t *request = json_loadb(text, (size_t)size, 0, NULL);
    take_question(t, request);
    json_decref(request);
}

static struct tunnel *make(struct tunnels *all)
{
    static void (*const ready[ENDS])(struct end *) = {on_asker, tunnel_on_keeper, tunnel_on_socket};
    struct tunnel *t = all->count < TUNNELS_MAX && !all->stopped ? calloc(1, sizeof *t) : NULL;

    if (t == NULL) {
        return NULL;
    }
    t->all = all;
    t->carried = -1;
    t->bell = bells_take(&all->bells, t);
    t->id = TUNNEL_TICKET | ++all->next_id;
    t->ends = (struct ends){.loop = all->config.loop, .gone = on_gone};
    for (enum which which = ASKER; which < ENDS; which++) {
        t->end[which] = (struct end){.of = &t->ends, .ready = ready[which], .fd = -1};
    }
    fly_list_append(&all->live, &t->link);
    all->count++;
    return t;
}

void tunnels_ask(struct tunnels *all, int fd)
{
    struct tunnel *t = make(all);

    if (t == NULL) {
        (void)close(fd); /* it asks again */
        return;
    }
    end_open(&t->end[ASKER], fd);
    end_wait(&t->end[ASKER], UV_READABLE);
}

static void note_client(struct tunnel *t)
{
    const union ip_address client = t->entry.client;
    const void *address = client.any.sa_family == AF_INET ? (const void *)&client.v4.sin_addr
                                                          : (const void *)&client.v6.sin6_addr;

    (void)inet_ntop(client.any.sa_family, address, t->client, sizeof t->client);
}

void tunnels_carry(struct tunnels *all, const struct tunnel_entry *entry, int fd)
{
    struct tunnel_target target = {.vm = entry->vm};
    struct tunnel *t = make(all);
    struct fly_error error;

    if (t == NULL) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, LIMIT_TEXT, TUNNELS_MAX);
        entry->done(entry->user, entry->context, fd, &error);
        return;
    }
    t->entry = *entry;
    t->carried = fd;
    t->port = entry->port;
    t->udp = entry->udp;
    t->published = t->asked = true;
    if (!t->udp) {
        relay_prepare(fd);
        note_client(t);
    }
    (void)fly_copy_string(target.subject, sizeof target.subject, entry->subject);
    if (where_runs(&all->config, &target, &error) != FLY_OK) {
        tunnel_fail(t, &error);
    } else {
        tunnel_reach(t, &target);
    }
}

/* Another node's first message. */
static void hear_call(struct tunnel *t)
{
    struct rpc_reply got;
    enum rpc_next next = rpc_call_next(t->call, 0, &got);

    if (next == RPC_NEXT_MESSAGE) {
        const Fly__V1__SliceDial *first = (const Fly__V1__SliceDial *)got.message;
        t->asked = true;
        t->port = first->port;
        t->granted = first->grants;
        t->udp = first->udp;
        t->published = first->published;
        struct tunnel_target target = {.vm = first->vm};
        if (first->client[strspn(first->client, "0123456789abcdef.:")] == '\0') {
            (void)fly_copy_string(t->client, sizeof t->client, first->client);
        }
        (void)fly_copy_string(target.subject, sizeof target.subject, first->subject);
        if (first->packets && t->from_peer) {
            t->all->config.packets(t->all->config.user, t->call,
                                   (struct fly_bytes){first->bytes.data, first->bytes.len});
            tunnel_finish(t);
        } else if (t->from_peer ||
                   (t->published && where_is_served(&t->all->config, &target, t->port, t->udp))) {
            tunnel_reach(t, &target);
        } else {
            tunnel_fail_with(
                t, FLY_PERMISSION_DENIED,
                "a node without the role peer reaches only stable and published ports");
        }
    } else if (next == RPC_NEXT_END) {
        rpc_call_reply(t->call, NULL);
        tunnel_finish(t);
    }
    rpc_reply_fini(&got);
}

static void on_changed(void *bell, struct rpc_call *call)
{
    (void)call;
    bell_ring(bell);
}

void tunnels_serve(struct tunnels *all, struct rpc_call *call, bool from_peer)
{
    struct tunnel *t = make(all);
    struct refusal r;

    if (t == NULL) {
        refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OVERLOADED, true, NULL, LIMIT_TEXT,
                    TUNNELS_MAX);
        refusal_turn_away(call, &r);
        return;
    }
    t->call = call;
    t->from_peer = from_peer;
    rpc_call_watch(call, on_changed, t->bell);
    bell_ring(t->bell);
}

/* --- all of them --- */

static void turn(void *tunnel)
{
    struct tunnel *t = tunnel;

    if (t->pump != NULL) {
        tunnel_move(t);
    } else if (t->call != NULL && rpc_call_cancelled(t->call)) {
        tunnel_fail_with(t, FLY_CANCELLED, "the caller disconnected");
    } else if (t->call != NULL && !t->asked) {
        hear_call(t);
    } else if (t->there.changed != NULL) {
        tunnel_hear_away(t);
    }
}

static void free_ended(struct tunnels *all)
{
    for (struct fly_list *at = all->ended.next, *next; at != &all->ended; at = next) {
        struct tunnel *t = FLY_CONTAINER(at, struct tunnel, link);
        next = at->next;
        free(t->pump);
        ends_leave(&t->ends);
    }
    fly_list_init(&all->ended);
}

void tunnels_turn(struct tunnels *all)
{
    bells_answer(&all->bells, turn);
    free_ended(all);
}

void tunnels_tick(struct tunnels *all, int64_t now_ms)
{
    spares_expire(&all->spares, now_ms);
    free_ended(all);
}

int64_t tunnels_deadline(const struct tunnels *all)
{
    return fly_list_empty(&all->ended) ? spares_deadline(&all->spares) : 0;
}

void tunnels_stop(struct tunnels *all)
{
    all->stopped = true;
    while (!fly_list_empty(&all->live)) {
        tunnel_fail_with(FLY_CONTAINER(all->live.next, struct tunnel, link), FLY_UNAVAILABLE,
                         "the node is stopping");
    }
    tunnels_tick(all, INT64_MAX);
}

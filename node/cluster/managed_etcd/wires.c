#include "node/cluster/managed_etcd/wires.h"

#include <stdlib.h>
#include <unistd.h>

#include "fly/v1/council.rpc.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/bells.h"
#include "node/cluster/peers/ends.h"
#include "node/cluster/peers/peer.h"
#include "node/cluster/peers/pump.h"
#include "proto/base/check.h"
#include "proto/base/list.h"

struct wire {
    struct fly_list link;
    struct wires *all;
    struct bell *bell;
    struct ends ends;
    struct end socket;
    struct rpc_call *call;     /* of another node; or … */
    struct links_stream there; /* … to it */
    bool begun;
    struct pump pump;
};

struct wires {
    struct wires_config config;
    struct fly_list live;
    struct fly_list ended;
    uint32_t count;
    bool stopped;
    struct bells bells;
    struct bell bell_memory[WIRES_MAX];
};

struct wires *wires_create(const struct wires_config *config)
{
    struct wires *all = calloc(1, sizeof *all);

    FLY_CHECK(all != NULL);
    all->config = *config;
    fly_list_init(&all->live);
    fly_list_init(&all->ended);
    all->bells =
        (struct bells){.wake = config->ring, .user = config->user, .unused = all->bell_memory};
    return all;
}

void wires_destroy(struct wires *all)
{
    FLY_CHECK(all == NULL || (fly_list_empty(&all->live) && fly_list_empty(&all->ended)));
    free(all);
}

static void on_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct wire, ends));
}

/* The next turn frees it. */
static void finish(struct wire *w)
{
    end_close(&w->socket);
    links_stream_close(&w->there);
    w->call = NULL;
    bell_release(w->bell);
    w->all->count--;
    fly_list_drop(&w->link);
    fly_list_append(&w->all->ended, &w->link);
    w->all->config.ring(w->all->config.user);
}

static void refuse(struct rpc_call *call, const char *words)
{
    struct refusal r;

    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE, true, NULL, "%s", words);
    refusal_send(call, &r);
}

static void cut(struct wire *w, const char *words)
{
    if (w->call != NULL) {
        refuse(w->call, words);
    }
    finish(w);
}

static void move(struct wire *w)
{
    switch (pump_move(&w->pump)) {
    case PUMP_WAITS:
        return;
    case PUMP_MORE:
        bell_ring(w->bell);
        return;
    case PUMP_OVER:
        if (w->call != NULL) {
            rpc_call_reply(w->call, NULL);
        }
        finish(w);
        return;
    case PUMP_BROKE:
    default:
        cut(w, "the connection was lost");
        return;
    }
}

static void on_socket(struct end *end)
{
    struct wire *w = FLY_CONTAINER(end->of, struct wire, ends);

    w->pump.readable = true;
    move(w);
}

static void begin(struct wire *w, int fd, uint64_t granted)
{
    end_open(&w->socket, fd);
    w->pump.socket = &w->socket;
    w->pump.call = w->call;
    w->pump.there = &w->there;
    w->pump.granted = granted;
    w->pump.readable = true;
    w->begun = true;
    bell_ring(w->bell);
}

static struct wire *make(struct wires *all)
{
    struct wire *w = all->count < WIRES_MAX && !all->stopped ? calloc(1, sizeof *w) : NULL;

    if (w == NULL) {
        return NULL;
    }
    w->all = all;
    w->bell = bells_take(&all->bells, w);
    w->ends = (struct ends){.loop = all->config.loop, .gone = on_gone};
    w->socket = (struct end){.of = &w->ends, .ready = on_socket, .fd = -1};
    fly_list_append(&all->live, &w->link);
    all->count++;
    return w;
}

void wires_join(struct wires *all, const struct node_id *node, uint32_t seat, enum wire_for who,
                int fd)
{
    const struct rpc_call_options options = {.timeout_ms = 0};
    Fly__V1__SliceDial first = FLY__V1__SLICE_DIAL__INIT;
    struct wire *w = make(all);

    if (w == NULL) {
        (void)close(fd);
        return;
    }
    w->there.changed = bell_ring;
    w->there.user = w->bell;
    first.port = seat;
    first.vm = who;
    first.grants = PUMP_WINDOW;
    if (!links_stream_open(all->config.links, node, &rpc_council_carry, &options, &w->there) ||
        rpc_stream_send(w->there.stream, &first.base, 0) != FLY_OK) {
        (void)close(fd);
        finish(w);
        return;
    }
    begin(w, fd, 0); /* the other node grants when it has reached its member */
}

/* Another node's first message. */
static void hear_call(struct wire *w)
{
    const struct wires_config *config = &w->all->config;
    Fly__V1__SliceDial stands = FLY__V1__SLICE_DIAL__INIT;
    struct rpc_reply got;
    enum rpc_next next = rpc_call_next(w->call, 0, &got);

    if (next == RPC_NEXT_MESSAGE) {
        const Fly__V1__SliceDial *first = (const Fly__V1__SliceDial *)got.message;
        const struct peer *caller = rpc_call_peer(w->call);
        const int fd =
            config->reach(config->user, &caller->node.id, first->port, (enum wire_for)first->vm);
        if (fd < 0) {
            cut(w, "no such etcd member on this node");
        } else {
            stands.grants = PUMP_WINDOW;
            (void)rpc_call_send(w->call, &stands.base);
            begin(w, fd, first->grants);
        }
    } else if (next == RPC_NEXT_END) {
        cut(w, "the request must name an etcd member");
    }
    rpc_reply_fini(&got);
}

static void on_changed(void *bell, struct rpc_call *call)
{
    (void)call;
    bell_ring(bell);
}

void wires_serve(struct wires *all, struct rpc_call *call)
{
    struct wire *w = make(all);

    if (w == NULL) {
        refuse(call, "too many etcd connections through this node");
        return;
    }
    w->call = call;
    rpc_call_watch(call, on_changed, w->bell);
    bell_ring(w->bell);
}

static void turn(void *wire)
{
    struct wire *w = wire;

    if (w->call != NULL && rpc_call_cancelled(w->call)) {
        cut(w, "the caller disconnected");
    } else if (w->begun) {
        move(w);
    } else {
        hear_call(w);
    }
}

static void free_ended(struct wires *all)
{
    for (struct fly_list *at = all->ended.next, *next; at != &all->ended; at = next) {
        struct wire *w = FLY_CONTAINER(at, struct wire, link);
        next = at->next;
        ends_leave(&w->ends);
    }
    fly_list_init(&all->ended);
}

void wires_turn(struct wires *all)
{
    bells_answer(&all->bells, turn);
    free_ended(all);
}

void wires_stop(struct wires *all)
{
    all->stopped = true;
    while (!fly_list_empty(&all->live)) {
        cut(FLY_CONTAINER(all->live.next, struct wire, link), "the node is stopping");
    }
    free_ended(all);
}

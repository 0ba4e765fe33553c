#include "node/tunnel/tunnel.h"

#include <errno.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fly/v1/slice.rpc.h"
#include "node/keeper/base/packet.h"
#include "node/keeper/net/relay.h"
#include "node/links/answer.h"
#include "node/tunnel/bells.h"
#include "node/tunnel/pump.h"
#include "node/tunnel/where.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"
#include "proto/base/list.h"
#include "proto/model/software.h"
#include "proto/model/vmid.h"

enum { TEXT_MAX = 1024 }; /* of what a keeper says */

enum which { ASKER, KEEPER, SOCKET, ENDS };

struct tunnel {
    struct fly_list link;
    struct tunnels *all;
    struct bell *bell;
    uint64_t id;
    struct ends ends;
    struct end end[ENDS]; /* the keeper here that asks; the one that is asked; bytes */
    /* The other node: whose VM asks, or which has the VM. */
    struct rpc_call *call;
    struct links_stream there;
    char node[FLY_NAME_SIZE]; /* its name, if it has the VM */
    uint32_t port;
    bool stranger; /* who asks is not the user whose VM it is */
    bool asked;    /* what is wanted is known */
    uint32_t granted;
    struct pump *pump; /* NULL: it does not stand yet */
};

struct tunnels {
    struct tunnels_config config;
    struct fly_list live;
    struct fly_list ended;
    uint32_t count; /* of those that live */
    bool stopped;
    uint64_t next_id;
    struct bells bells;
    struct bell bell_memory[TUNNELS_MAX];
};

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

/* --- the end of one --- */

static void on_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct tunnel, ends));
}

/* The next turn frees it. */
static void finish(struct tunnel *t)
{
    for (enum which which = ASKER; which < ENDS; which++) {
        end_close(&t->end[which]);
    }
    links_stream_close(&t->there);
    t->call = NULL;
    bell_release(t->bell);
    t->all->count--;
    fly_list_drop(&t->link);
    fly_list_append(&t->all->ended, &t->link);
    t->all->config.ring(t->all->config.user);
}

/* {KEY: TEXT} for the keeper that asked. */
static void answer(struct tunnel *t, const char *key, json_t *value, int fd)
{
    json_t *all = json_pack("{s:o}", key, value);
    char *text = json_dumps(all, JSON_COMPACT);

    FLY_CHECK(text != NULL);
    (void)packet_send(t->end[ASKER].fd, (struct fly_bytes){(const uint8_t *)text, strlen(text)},
                      fd);
    free(text);
    json_decref(all);
}

/* UNAVAILABLE: who wants it may try again. */
static void fail(struct tunnel *t, const struct fly_error *error)
{
    struct refusal r;

    if (t->end[SOCKET].fd >= 0) {
        relay_spoil(t->end[SOCKET].fd);
    }
    if (t->end[ASKER].fd >= 0) {
        answer(t, error->status == FLY_UNAVAILABLE ? "again" : "error", json_string(error->text),
               -1);
    }
    if (t->call != NULL) {
        refusal_set(&r, error->status, FLY__V1__REASON__REASON_NONE,
                    error->status == FLY_UNAVAILABLE, NULL, "%s", error->text);
        refusal_send(t->call, &r);
    }
    finish(t);
}

__attribute__((format(printf, 3, 4))) static void
fail_with(struct tunnel *t, enum fly_status status, const char *format, ...)
{
    struct fly_error error = {.status = status};
    va_list args;

    va_start(args, format);
    (void)vsnprintf(error.text, sizeof error.text, format, args);
    va_end(args);
    fail(t, &error);
}

/* --- bytes --- */

static void move(struct tunnel *t)
{
    switch (pump_move(t->pump)) {
    case PUMP_WAITS:
        return;
    case PUMP_MORE:
        bell_ring(t->bell);
        return;
    case PUMP_OVER:
        if (t->call != NULL) {
            rpc_call_reply(t->call, NULL);
        }
        finish(t);
        return;
    case PUMP_BROKE:
        fail_with(t, FLY_UNAVAILABLE, "the connection was lost");
        return;
    }
}

static void on_socket(struct end *end)
{
    struct tunnel *t = FLY_CONTAINER(end->of, struct tunnel, ends);

    t->pump->readable = true;
    move(t);
}

static void begin(struct tunnel *t, int fd)
{
    t->pump = malloc(sizeof *t->pump);
    FLY_CHECK(t->pump != NULL);
    memset(t->pump, 0, offsetof(struct pump, chunk)); /* untouched buffers take no memory */
    end_open(&t->end[SOCKET], fd);
    t->pump->socket = &t->end[SOCKET];
    t->pump->call = t->call;
    t->pump->there = &t->there;
    t->pump->granted = t->granted;
    t->pump->readable = true;
    move(t);
}

/* --- to a VM on this host --- */

/* Its keeper has made the connection. */
static void take_connection(struct tunnel *t, int fd)
{
    Fly__V1__SliceDial stands = FLY__V1__SLICE_DIAL__INIT;

    if (t->call == NULL) {
        answer(t, "ok", json_true(), fd);
        (void)close(fd);
        finish(t);
    } else if (!descriptors_spare(fd)) { /* the last ones are the log's */
        (void)close(fd);
        fail_with(t, FLY_UNAVAILABLE, "the node is out of file descriptors");
    } else {
        relay_prepare(fd);
        stands.grants = PUMP_WINDOW;
        (void)rpc_call_send(t->call, &stands.base);
        end_close(&t->end[KEEPER]);
        begin(t, fd);
    }
}

static void on_keeper(struct end *end)
{
    struct tunnel *t = FLY_CONTAINER(end->of, struct tunnel, ends);
    char line[TEXT_MAX];
    int fd = -1;
    ssize_t size = packet_receive(end->fd, line, sizeof line, &fd);

    if (size < 0 && errno == EAGAIN) {
        return;
    }
    if (fd >= 0) {
        take_connection(t, fd);
        return;
    }
    json_t *all = size > 0 ? json_loadb(line, (size_t)size, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    const char *why = json_string_value(json_object_get(all, "error"));
    if (why != NULL && strncmp(why, "\"do\" must be", 12) == 0) { /* a keeper of 0.4.0 */
        fail_with(t, FLY_FAILED_PRECONDITION,
                  "the VM was launched before its host was upgraded: launch the VM again");
    } else if (why != NULL) {
        fail_with(t, FLY_FAILED_PRECONDITION, "%s", why);
    } else {
        fail_with(t, FLY_UNAVAILABLE, "the VM has stopped");
    }
    json_decref(all);
}

void tunnels_opened(struct tunnels *all, uint64_t ticket, int fd, const struct fly_error *error)
{
    char line[80];

    for (struct fly_list *at = all->live.prev; at != &all->live; at = at->prev) {
        struct tunnel *t = FLY_CONTAINER(at, struct tunnel, link);
        if (t->id != ticket) {
            continue;
        }
        if (fd < 0) {
            fail(t, error);
            return;
        }
        int size = snprintf(line, sizeof line, "{\"do\":\"link\",\"port\":%u,\"stranger\":%s}\n",
                            t->port, t->stranger ? "true" : "false");
        (void)send(fd, line, (size_t)size, MSG_DONTWAIT | MSG_NOSIGNAL);
        end_open(&t->end[KEEPER], fd);
        end_wait(&t->end[KEEPER], UV_READABLE);
        return;
    }
    if (fd >= 0) {
        (void)close(fd); /* nobody wants it any more */
    }
}

static void reach(struct tunnel *t, uint64_t vm, const char *subject)
{
    const struct tunnels_config *config = &t->all->config;
    struct fly_error error;

    if (where_is(config, vm, subject, &t->stranger, &error) != FLY_OK) {
        fail(t, &error);
    } else if (!config->open(config->user, vm, t->id)) {
        fail_with(t, FLY_UNAVAILABLE, "too many concurrent requests to VMs on the target host");
    }
}

/* --- to a VM on another host --- */

static void reach_away(struct tunnel *t, const struct tunnel_target *target)
{
    const struct tunnels_config *config = &t->all->config;
    const struct rpc_call_options options = {.bulk = target->owner->meta.software >=
                                                     SOFTWARE_BULK_CALLS};
    Fly__V1__SliceDial first = FLY__V1__SLICE_DIAL__INIT;

    (void)fly_copy_string(t->node, sizeof t->node, target->owner->credential.name);
    t->there.changed = bell_ring;
    t->there.user = t->bell;
    first.vm = target->vm;
    first.port = t->port;
    first.subject = (char *)target->subject;
    first.grants = PUMP_WINDOW;
    if (config->links == NULL ||
        !links_stream_open(config->links, &target->owner->credential.id, &rpc_slice_dial, &options,
                           &t->there) ||
        rpc_stream_send(t->there.stream, &first.base, 0) != FLY_OK) {
        fail_with(t, FLY_UNAVAILABLE, "node %s, which runs the VM, is unreachable", t->node);
        return;
    }
    bell_ring(t->bell); /* a stream tells only who has looked */
}

/* The other node has made the connection: the keeper that asked gets one end of ours. */
static void hand_over(struct tunnel *t)
{
    int ends[2] = {-1, -1};

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0 ||
        !descriptors_spare(ends[0]) || !descriptors_spare(ends[1])) {
        fail_with(t, FLY_UNAVAILABLE, "the node is out of file descriptors");
        for (int i = 0; i < 2 && ends[i] >= 0; i++) {
            (void)close(ends[i]);
        }
        return;
    }
    answer(t, "ok", json_true(), ends[1]);
    (void)close(ends[1]);
    end_close(&t->end[ASKER]);
    begin(t, ends[0]);
}

static void hear_away(struct tunnel *t)
{
    struct rpc_reply got = {.status = FLY_UNAVAILABLE};
    enum rpc_next next =
        t->there.stream != NULL ? rpc_stream_next(t->there.stream, 0, &got) : RPC_NEXT_END;

    if (next == RPC_NEXT_MESSAGE) {
        t->granted = ((const Fly__V1__SliceDial *)got.message)->grants;
        hand_over(t);
    } else if (next == RPC_NEXT_END && got.status == FLY_UNIMPLEMENTED) {
        fail_with(t, FLY_FAILED_PRECONDITION,
                  "node %s, which runs the VM, is too old to support links: upgrade the node",
                  t->node);
    } else if (next == RPC_NEXT_END) {
        fail_with(t, got.status, "%s",
                  got.text[0] != '\0' ? got.text : "the connection to the VM's node was lost");
    }
    rpc_reply_fini(&got);
}

/* --- who asks --- */

static void take_question(struct tunnel *t, const char *text, size_t size)
{
    const struct tunnels_config *config = &t->all->config;
    json_t *all = json_loadb(text, size, 0, NULL);
    const char *vm = json_string_value(json_object_get(all, "vm"));
    const char *name = json_string_value(json_object_get(all, "name"));
    struct tunnel_target target;
    struct fly_error error;
    uint64_t from = 0;

    t->port = (uint32_t)json_integer_value(json_object_get(all, "port"));
    if (vm == NULL || name == NULL || !vmid_parse(vm, &from)) {
        fail_with(t, FLY_INVALID_ARGUMENT, "the node expects vm, name and port");
    } else if (where_leads(config, from, name, &target, &error) != FLY_OK) {
        fail(t, &error);
    } else if (target.owner == NULL) {
        reach(t, target.vm, target.subject);
    } else {
        reach_away(t, &target);
    }
    json_decref(all);
}

static void on_asker(struct end *end)
{
    struct tunnel *t = FLY_CONTAINER(end->of, struct tunnel, ends);
    char text[TEXT_MAX];
    ssize_t size = recv(end->fd, text, sizeof text, MSG_DONTWAIT);

    if (size < 0 && errno == EAGAIN) {
        return;
    }
    if (size <= 0 || t->asked) {
        finish(t); /* it does not wait any more */
        return;
    }
    t->asked = true;
    take_question(t, text, (size_t)size);
}

static struct tunnel *make(struct tunnels *all)
{
    static void (*const ready[ENDS])(struct end *) = {on_asker, on_keeper, on_socket};
    struct tunnel *t = all->count < TUNNELS_MAX && !all->stopped ? calloc(1, sizeof *t) : NULL;

    if (t == NULL) {
        return NULL;
    }
    t->all = all;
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
        reach(t, first->vm, first->subject);
    } else if (next == RPC_NEXT_END) {
        fail_with(t, FLY_INVALID_ARGUMENT, "the request must name a VM");
    }
    rpc_reply_fini(&got);
}

static void on_changed(void *bell, struct rpc_call *call)
{
    (void)call;
    bell_ring(bell);
}

void tunnels_serve(struct tunnels *all, struct rpc_call *call)
{
    struct tunnel *t = make(all);
    struct refusal r;

    if (t == NULL) {
        refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OVERLOADED, true, NULL,
                    "this node has reached its limit of %d connections between VMs", TUNNELS_MAX);
        refusal_turn_away(call, &r);
        return;
    }
    t->call = call;
    rpc_call_watch(call, on_changed, t->bell);
    bell_ring(t->bell);
}

/* --- all of them --- */

static void turn(void *tunnel)
{
    struct tunnel *t = tunnel;

    if (t->pump != NULL) {
        move(t);
    } else if (t->call != NULL && rpc_call_cancelled(t->call)) {
        fail_with(t, FLY_CANCELLED, "the caller disconnected");
    } else if (t->call != NULL && !t->asked) {
        hear_call(t);
    } else if (t->there.changed != NULL) {
        hear_away(t);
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

void tunnels_stop(struct tunnels *all)
{
    all->stopped = true;
    while (!fly_list_empty(&all->live)) {
        fail_with(FLY_CONTAINER(all->live.next, struct tunnel, link), FLY_UNAVAILABLE,
                  "the node is stopping");
    }
    free_ended(all);
}

/*
 * exec_port - a forwarded connection to a port of a VM on this machine. The VM's keeper connects as
 * it does for a link of the same user, and hands the socket over.
 */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/cluster/peers/ends.h"
#include "node/platform/programs/exec/exec_parts.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "node/platform/runtime/keeper/net/relay.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"
#include "proto/exec/forward.h"

enum { GIVE_MAX = 16 };

#define NO_REASON FLY__V1__REASON__REASON_NONE

struct exec_port {
    struct exec x;
    struct ends all;
    struct end keeper;
    struct end socket;
    uint32_t port;
    struct forward forward;
};

static void take_socket(struct exec_port *p, int fd)
{
    if (!descriptors_spare(fd)) {
        (void)close(fd);
        exec_fail(&p->x, FLY_UNAVAILABLE, NO_REASON, "the node is out of file descriptors");
        return;
    }
    relay_prepare(fd);
    end_open(&p->socket, fd);
    p->forward.fd = fd;
    p->forward.readable = true;
    p->forward.to_grant = FORWARD_WINDOW;
    p->x.begun = true;
    exec_pump(&p->x);
}

static void on_keeper(struct end *end)
{
    struct exec_port *p = FLY_CONTAINER(end->of, struct exec_port, all);
    char line[LINKS_PACKET_MAX];
    int fd = -1;

    if (p->x.call == NULL) {
        return;
    }
    const ssize_t size = packet_receive(end->fd, line, sizeof line, &fd);
    if (size < 0 && errno == EAGAIN) {
        return;
    }
    end_close(end);
    if (fd >= 0) {
        take_socket(p, fd);
        return;
    }
    json_t *all = size > 0 ? json_loadb(line, (size_t)size, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    const char *error = json_string_value(json_object_get(all, "error"));
    const char *again = json_string_value(json_object_get(all, "again"));
    if (error != NULL) {
        exec_fail_at_keeper(&p->x, error);
    } else {
        exec_fail(&p->x, FLY_UNAVAILABLE, NO_REASON, "%s",
                  again != NULL ? again : "the VM has stopped");
    }
    json_decref(all);
}

static void on_socket(struct end *end)
{
    struct exec_port *p = FLY_CONTAINER(end->of, struct exec_port, all);

    p->forward.readable = true;
    if (p->x.call != NULL) {
        exec_pump(&p->x);
    }
}

static void on_opened(struct exec *x, int fd, const struct fly_error *error)
{
    struct exec_port *p = FLY_CONTAINER(x, struct exec_port, x);
    char line[64];

    if (fd < 0) {
        exec_fail(x, FLY_FAILED_PRECONDITION, NO_REASON, "the VM is not running: %s", error->text);
        return;
    }
    const int size = snprintf(line, sizeof line, "{\"do\":\"link\",\"port\":%u}\n", p->port);
    (void)packet_send(fd, (struct fly_bytes){(const uint8_t *)line, (size_t)size}, -1);
    p->all.loop = exec_config(x)->loop;
    end_open(&p->keeper, fd);
    end_wait(&p->keeper, UV_READABLE);
}

static bool take(struct exec *x, const Fly__V1__ExecRequest *said)
{
    struct exec_port *p = FLY_CONTAINER(x, struct exec_port, x);
    const struct forward_piece piece =
        said == NULL ? (struct forward_piece){.ends = true}
                     : (struct forward_piece){said->input.data, said->input.len,
                                              said->input_ends != 0, said->grants};

    if (!forward_take(&p->forward, piece)) {
        exec_fail(x, FLY_INVALID_ARGUMENT, NO_REASON, "the caller sent more than it was granted");
        return false;
    }
    return true;
}

/* False: there is nothing to send, or the caller cannot take it now. */
static bool send_piece(struct exec_port *p)
{
    Fly__V1__ExecReply reply = FLY__V1__EXEC_REPLY__INIT;
    struct forward_piece piece;

    if (!forward_next(&p->forward, &piece)) {
        return false;
    }
    reply.output = (ProtobufCBinaryData){piece.size, (uint8_t *)(uintptr_t)piece.data};
    reply.output_ends = piece.ends;
    reply.grants = piece.grants;
    if (rpc_call_send(p->x.call, &reply.base) == FLY_RESOURCE_EXHAUSTED) {
        return false;
    }
    forward_sent(&p->forward);
    return true;
}

static void give(struct exec *x)
{
    struct exec_port *p = FLY_CONTAINER(x, struct exec_port, x);
    int given = 0;
    int error = 0;

    if (p->socket.fd < 0) {
        return;
    }
    while (given < GIVE_MAX && (error = forward_move(&p->forward)) == 0 && send_piece(p)) {
        given++;
    }
    if (error != 0) {
        exec_fail(x, FLY_ABORTED, NO_REASON, "the connection to the VM's port %u broke: %s",
                  p->port, strerror(error));
    } else if (forward_is_complete(&p->forward)) {
        rpc_call_reply(x->call, NULL);
        exec_over(x);
    } else if (given == GIVE_MAX) {
        exec_config(x)->ring(exec_config(x)->user);
    } else {
        end_wait(&p->socket, (forward_wants_read(&p->forward) ? UV_READABLE : 0) |
                                 (forward_wants_write(&p->forward) ? UV_WRITABLE : 0));
    }
}

static void end(struct exec *x)
{
    struct exec_port *p = FLY_CONTAINER(x, struct exec_port, x);

    if (p->socket.fd >= 0 && !forward_is_complete(&p->forward)) {
        forward_abort(&p->forward);
    }
    end_close(&p->keeper);
    end_close(&p->socket);
    ends_leave(&p->all);
}

static void on_gone(struct ends *all)
{
    free(FLY_CONTAINER(all, struct exec_port, all));
}

void exec_port_begin(struct execs *e, struct rpc_call *call, uint64_t vm, struct rpc_reply *first)
{
    static const struct exec_way way = {
        .take = take, .give = give, .opened = on_opened, .end = end};
    struct exec_port *p = calloc(1, sizeof *p);

    FLY_CHECK(p != NULL);
    p->keeper = (struct end){.of = &p->all, .ready = on_keeper, .fd = -1};
    p->socket = (struct end){.of = &p->all, .ready = on_socket, .fd = -1};
    p->all.gone = on_gone;
    p->x.way = &way;
    if (!exec_begin(e, &p->x, call, first)) {
        free(p);
        return;
    }
    p->port = p->x.said->start->port;
    if (exec_may_start(&p->x)) {
        exec_open_keeper(&p->x, vm);
    }
}

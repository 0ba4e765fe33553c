#include "client/command/inside/proxy_connections.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/cli/vm_word.h"
#include "client/command/vm/app_word.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/exec/forward.h"

enum {
    PATIENCE_MS = 15000, /* for a replica, or for an edge */
    PAUSE_MS = 200,
    CHOICE_MS = 1000, /* for so long, new connections go to the same replica */
    LOOK_UP_MS = 3000,
    MOVES_MAX = 16,
};

enum { WAKE, LISTENER, FIRST_CONNECTION };

/* A session must not reconnect while it has streams, so a broken one is replaced. */
struct carrier {
    struct session session;
    size_t users; /* streams, and the proxy while this is its current carrier */
};

struct connection {
    struct carrier *carrier;
    struct rpc_stream *stream; /* NULL: it waits for its next attempt, or the stream has ended */
    char vm[VMID_TEXT_SIZE];
    int64_t retry_ms;
    int64_t until_ms;
    bool begun;
    bool ended;  /* no more bytes will come, but the socket gets those that have come */
    bool broken; /* the socket is reset in the end */
    struct forward forward;
};

struct proxy {
    struct command *command;
    struct exec_target *target; /* its `vm` is "" while no replica runs */
    uint16_t port;
    int wake[2];
    struct carrier *carrier; /* NULL: there is none now */
    int64_t chosen_ms;
    bool choice_is_stale; /* the latest look-up got no answer */
    int64_t accept_ms;    /* it accepts nothing before this time */
    int code;             /* not EXIT_DONE: the proxy ends */
    struct connection *all[PROXY_CONNECTIONS_MAX];
    size_t count;
};

static void wake(void *user)
{
    const struct proxy *p = user;

    (void)!write(p->wake[1], "", 1);
}

/* --- the way to the replica --- */

static void release_carrier(struct carrier **carrier)
{
    if (*carrier != NULL && --(*carrier)->users == 0) {
        session_fini(&(*carrier)->session);
        free(*carrier);
    }
    *carrier = NULL;
}

static bool connect_carrier(struct proxy *p, struct failure *failure)
{
    const struct session *like = &p->command->session;

    if (p->carrier != NULL) {
        return true;
    }
    p->carrier = calloc(1, sizeof *p->carrier);
    FLY_CHECK(p->carrier != NULL);
    p->carrier->users = 1;
    session_init(&p->carrier->session, like->addr, like->token);
    p->carrier->session.ca_pem = like->ca_pem;
    session_trace(&p->carrier->session, &like->trace);
    if (session_connect(&p->carrier->session, p->command->timeout_ms, failure) != FLY_OK) {
        release_carrier(&p->carrier);
    }
    return p->carrier != NULL;
}

/* Without an answer, the earlier choice stays. All connections wait meanwhile. */
static void choose_replica(struct proxy *p, int64_t max_age_ms)
{
    Fly__V1__GetAppRequest request = FLY__V1__GET_APP_REQUEST__INIT;
    struct exec_target *t = p->target;
    struct rpc_reply reply = {0};

    if (t->app[0] == '\0' || fly_clock_boot_ms() - p->chosen_ms < max_age_ms) {
        return;
    }
    request.name = t->app;
    request.owner = t->owner;
    p->choice_is_stale = session_call(&p->command->session, &rpc_apps_get, &request.base,
                                      LOOK_UP_MS, &reply, NULL) != FLY_OK;
    if (!p->choice_is_stale) {
        const Fly__V1__AppStatus *status = ((const Fly__V1__GetAppReply *)reply.message)->status;
        const Fly__V1__Vm *vm = status != NULL && status->app != NULL
                                    ? app_word_best_replica(status, t->process)
                                    : NULL;
        (void)fly_copy_string(t->vm, sizeof t->vm, vm != NULL ? vm->id : "");
    }
    rpc_reply_fini(&reply);
    p->chosen_ms = fly_clock_boot_ms();
}

static void close_stream(struct connection *c)
{
    rpc_stream_close(c->stream);
    c->stream = NULL;
    release_carrier(&c->carrier);
}

static bool is_fatal(const struct proxy *p, const struct failure *failure)
{
    return failure->status == FLY_UNAUTHENTICATED || failure->status == FLY_PERMISSION_DENIED ||
           failure->status == FLY_INVALID_ARGUMENT || failure->status == FLY_UNIMPLEMENTED ||
           (failure->status == FLY_NOT_FOUND && p->target->app[0] == '\0');
}

/* Until the VM has accepted, no byte was read from the socket, so another attempt is safe. */
static bool may_retry(struct proxy *p, const struct connection *c, const struct failure *failure)
{
    if (c->begun || fly_clock_boot_ms() >= c->until_ms) {
        return false;
    }
    choose_replica(p, failure->status == FLY_FAILED_PRECONDITION ? 0 : PAUSE_MS);
    return failure->status != FLY_FAILED_PRECONDITION || p->choice_is_stale ||
           strcmp(c->vm, p->target->vm) != 0;
}

/* Finishes `failure`. */
static void fail_connection(struct proxy *p, struct connection *c, struct failure *failure)
{
    const bool fatal = is_fatal(p, failure);

    if (failure->refusal == NULL && c->carrier != NULL && c->carrier == p->carrier) {
        release_carrier(&p->carrier); /* no node has answered */
    }
    close_stream(c);
    if (!fatal && may_retry(p, c, failure)) {
        c->retry_ms = fly_clock_boot_ms() + PAUSE_MS;
    } else {
        c->ended = c->broken = true;
        if (fatal && p->code == EXIT_DONE) {
            p->code = command_fail_vm(p->command, failure, false);
        } else if (!fatal && !session_interrupted()) {
            command_say(p->command, "a connection failed: %s", failure->message);
        }
    }
    failure_fini(failure);
}

static enum fly_status open_stream(struct proxy *p, struct connection *c, struct failure *failure)
{
    Fly__V1__ExecRequest request = FLY__V1__EXEC_REQUEST__INIT;
    Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
    struct fly_error error;

    choose_replica(p, p->target->vm[0] != '\0' ? CHOICE_MS : PAUSE_MS);
    memcpy(c->vm, p->target->vm, sizeof c->vm);
    if (c->vm[0] == '\0') {
        return failure_set(failure, FLY_UNAVAILABLE, "no replica is running");
    }
    if (!connect_carrier(p, failure)) {
        return failure->status;
    }
    c->carrier = p->carrier;
    c->carrier->users++;
    const struct rpc_call_options options = session_options(&c->carrier->session, 0);
    const enum fly_status status = rpc_stream_open(&c->stream, c->carrier->session.channel,
                                                   &rpc_edge_exec, NULL, &options, &error);
    if (status != FLY_OK) {
        c->stream = NULL;
        return failure_set(failure, status, error.text);
    }
    rpc_stream_watch(c->stream, wake, p);
    start.vm = c->vm;
    start.port = p->port;
    request.start = &start;
    request.grants = FORWARD_WINDOW;
    /* If the stream has ended, its next reply says why. */
    return rpc_stream_send(c->stream, &request.base, LOOK_UP_MS) == FLY_RESOURCE_EXHAUSTED
               ? failure_set(failure, FLY_UNAVAILABLE, "the edge accepts no more data")
               : FLY_OK;
}

/* --- one connection --- */

/* False: nothing has come. */
static bool receive_piece(struct proxy *p, struct connection *c)
{
    struct failure failure = {0};
    struct rpc_reply reply;
    const enum rpc_next next = rpc_stream_next(c->stream, 0, &reply);

    if (next == RPC_NEXT_MESSAGE) {
        const Fly__V1__ExecReply *said = (const Fly__V1__ExecReply *)reply.message;
        c->begun = true;
        if (!forward_take(&c->forward,
                          (struct forward_piece){said->output.data, said->output.len,
                                                 said->output_ends != 0, said->grants})) {
            (void)failure_set(&failure, FLY_INTERNAL, "the node sent more than it was granted");
        }
    } else if (next == RPC_NEXT_END && reply.status == FLY_OK) {
        close_stream(c);
        c->ended = true;
    } else if (next == RPC_NEXT_END) {
        failure_from_reply(&failure, &reply);
    }
    rpc_reply_fini(&reply);
    if (failure.status != FLY_OK) {
        fail_connection(p, c, &failure);
    }
    return next != RPC_NEXT_NOTHING;
}

static bool send_piece(struct connection *c)
{
    Fly__V1__ExecRequest request = FLY__V1__EXEC_REQUEST__INIT;
    struct forward_piece piece;

    if (c->stream == NULL || !forward_next(&c->forward, &piece)) {
        return false;
    }
    request.input = (ProtobufCBinaryData){piece.size, (uint8_t *)(uintptr_t)piece.data};
    request.input_ends = piece.ends;
    request.grants = piece.grants;
    if (rpc_stream_send(c->stream, &request.base, 0) != FLY_OK) {
        return false;
    }
    forward_sent(&c->forward);
    return true;
}

/* False: the connection is over. Only the node ends a stream in order, once the VM has all bytes.
 */
static bool advance(struct proxy *p, struct connection *c, short events)
{
    struct forward *f = &c->forward;
    struct failure failure = {0};
    bool moved = true;

    if ((events & (POLLERR | POLLHUP)) != 0 && !f->shut && !forward_wants_read(f) &&
        f->chunk_size == 0) {
        c->broken = true; /* the client has reset it */
        return false;
    }
    f->readable = f->readable || events != 0;
    if (c->stream == NULL && !c->ended && fly_clock_boot_ms() >= c->retry_ms &&
        open_stream(p, c, &failure) != FLY_OK) {
        fail_connection(p, c, &failure);
    }
    for (int i = 0; i < MOVES_MAX && moved; i++) {
        moved = c->stream != NULL && receive_piece(p, c);
        if (forward_move(f) != 0) {
            c->broken = true;
            return false;
        }
        moved = send_piece(c) || moved;
    }
    if (moved) {
        wake(p);
    }
    return !c->ended || forward_wants_write(f);
}

static void drop_connection(struct proxy *p, size_t index)
{
    struct connection *c = p->all[index];

    if (c->broken || !forward_is_complete(&c->forward)) {
        forward_abort(&c->forward);
    }
    close_stream(c);
    (void)close(c->forward.fd);
    free(c);
    p->all[index] = p->all[--p->count];
}

/* --- all of them --- */

static void accept_connection(struct proxy *p, int listener)
{
    const int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    const int on = 1;

    if (fd < 0) {
        p->accept_ms = errno == EAGAIN ? 0 : fly_clock_boot_ms() + PAUSE_MS;
        return;
    }
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    struct connection *c = calloc(1, sizeof *c);
    FLY_CHECK(c != NULL);
    c->forward.fd = fd;
    c->until_ms = fly_clock_boot_ms() +
                  (p->command->timeout_given_ms != 0 ? p->command->timeout_given_ms : PATIENCE_MS);
    p->all[p->count++] = c;
    wake(p);
}

/* A hang-up is always reported, so a socket for which it means nothing now is left out. */
static struct pollfd watch_of(const struct connection *c)
{
    const struct forward *f = &c->forward;
    const short events =
        (short)((forward_wants_read(f) ? POLLIN : 0) | (forward_wants_write(f) ? POLLOUT : 0));

    return (struct pollfd){events == 0 && (f->shut || f->chunk_size > 0) ? -1 : f->fd, events, 0};
}

static void turn(struct proxy *p, int listener)
{
    struct pollfd watched[FIRST_CONNECTION + PROXY_CONNECTIONS_MAX];
    const bool accepts = p->count < PROXY_CONNECTIONS_MAX && fly_clock_boot_ms() >= p->accept_ms;
    char wakes[4096];

    watched[WAKE] = (struct pollfd){.fd = p->wake[0], .events = POLLIN};
    watched[LISTENER] = (struct pollfd){.fd = accepts ? listener : -1, .events = POLLIN};
    for (size_t i = 0; i < p->count; i++) {
        watched[FIRST_CONNECTION + i] = watch_of(p->all[i]);
    }
    if (poll(watched, FIRST_CONNECTION + p->count, PAUSE_MS) < 0) {
        return;
    }
    (void)!read(p->wake[0], wakes, sizeof wakes);
    for (size_t i = p->count; i > 0; i--) {
        if (!advance(p, p->all[i - 1], watched[FIRST_CONNECTION + i - 1].revents)) {
            drop_connection(p, i - 1);
        }
    }
    if (watched[LISTENER].revents != 0) {
        accept_connection(p, listener);
    }
}

int proxy_connections_serve(struct command *command, struct exec_target *target, int listener,
                            uint16_t port)
{
    struct proxy p = {.command = command, .target = target, .port = port};

    FLY_CHECK(pipe2(p.wake, O_CLOEXEC | O_NONBLOCK) == 0);
    session_limit(&command->session, 0, 0);
    while (p.code == EXIT_DONE && !session_interrupted()) {
        turn(&p, listener);
    }
    while (p.count > 0) {
        drop_connection(&p, p.count - 1);
    }
    release_carrier(&p.carrier);
    (void)close(p.wake[0]);
    (void)close(p.wake[1]);
    return session_interrupted() ? EXIT_INTERRUPTED : p.code;
}

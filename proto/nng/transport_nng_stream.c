/*
 * One receive is always pending until the connection ends. At most one send is pending. Each
 * pending operation, and the armed watchdog, holds a reference to the transport.
 *
 * libnng 1.5.2 never completes an operation that begins after nng_stream_close, so both happen
 * under `lock`. Its aios are freed on the timer thread, because freeing waits for the callback.
 */
#include "proto/nng/transport_nng_stream.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/rpc/batch.h"
#include "proto/rpc/transport_internal.h"
#include "proto/rpc/transport_tls.h"

enum { RECEIVE_SIZE = 32 * 1024, DECRYPT_SIZE = 16 * 1024 };

/* What has become of the bytes that the transport's writer handed over. */
enum writer { WRITER_NONE, WRITER_WAITING, WRITER_ON_WIRE };

struct connection {
    struct transport base;
    nng_stream *stream;
    nng_aio *receive_aio;
    nng_aio *send_aio;
    struct tls_session *tls; /* or NULL */
    struct rpc_timer watchdog;

    /* Only the receive callback uses these. */
    uint8_t *received;              /* RECEIVE_SIZE */
    struct transport_buffer frames; /* plaintext that does not yet form a frame */
    bool shut_down;                 /* the last receive failed with NNG_ECONNSHUT */

    pthread_mutex_t lock; /* guards the rest; never held while base.lock is taken */
    struct transport_buffer wire;
    size_t wire_sent;
    enum writer writer;
    bool sending;
    bool send_failed;
    bool closed;
    bool watching;         /* the watchdog is armed */
    bool probed;           /* a PING was sent since unanswered_ms */
    int64_t unanswered_ms; /* the first send since the last receive, or the PING; 0: none */
};

static struct connection *connection_of(struct transport *t)
{
    return FLY_CONTAINER(t, struct connection, base);
}

static void lock(struct connection *c)
{
    (void)pthread_mutex_lock(&c->lock);
}

static void unlock(struct connection *c)
{
    (void)pthread_mutex_unlock(&c->lock);
}

/* With the lock. Pending operations complete with an error. */
static void close_stream(struct connection *c)
{
    if (!c->closed) {
        c->closed = true;
        nng_stream_close(c->stream);
    }
}

/* ---- the watchdog ---- */

/* With the lock. A third of the time passes before the PING, and the rest after it. */
static int64_t watchdog_due_ms(const struct connection *c)
{
    const int64_t limit_ms = c->base.config.unacknowledged_ms;

    return c->unanswered_ms + (c->probed ? limit_ms - limit_ms / 3 : limit_ms / 3);
}

/* With the lock, before a send. The channel's own timeout covers the handshake. */
static void expect_answer(struct connection *c)
{
    if (c->base.config.unacknowledged_ms == 0 || transport_bytes_in(&c->base) == 0 ||
        c->unanswered_ms != 0) {
        return;
    }
    c->unanswered_ms = fly_clock_boot_ms();
    if (!c->watching) {
        c->watching = true;
        transport_hold(&c->base);
    }
    (void)rpc_timer_arm(&c->watchdog, watchdog_due_ms(c));
}

static void on_watchdog(void *user)
{
    struct connection *c = user;
    struct transport *t = &c->base;
    const int64_t now_ms = fly_clock_boot_ms();

    lock(c);
    const bool overdue = c->unanswered_ms != 0 && now_ms >= watchdog_due_ms(c);
    const bool probe = overdue && !c->probed;
    if (probe) {
        c->probed = true;
        c->unanswered_ms = now_ms;
    } else if (overdue) {
        close_stream(c);
    }
    const bool again = c->unanswered_ms != 0 && !c->closed;
    c->watching = again;
    if (again) {
        transport_hold(t);
        (void)rpc_timer_arm(&c->watchdog, watchdog_due_ms(c));
    } else {
        (void)rpc_timer_cancel(&c->watchdog); /* a send may have armed it while this waited */
    }
    unlock(c);
    if (probe) {
        transport_lock(t);
        transport_probe(t);
        transport_unlock(t);
        transport_flush(t);
    }
    transport_drop(t);
}

/* ---- sending ---- */

/* With the lock: refills the empty `wire` with the TLS handshake and the writer's bytes. */
static bool fill_wire(struct connection *c)
{
    const struct transport *t = &c->base;
    const bool waiting = c->writer == WRITER_WAITING;
    const uint8_t *data = waiting ? t->sending.data + t->sent : NULL;
    const size_t size = waiting ? t->sending.size - t->sent : 0;
    enum tls_push result = TLS_PUSH_DONE;

    transport_buffer_empty(&c->wire);
    c->wire_sent = 0;
    if (c->tls != NULL) {
        result = tls_session_encrypt(c->tls, data, size, &c->wire);
    } else if (waiting) {
        uint8_t *room = transport_buffer_extend(&c->wire, size);
        if (room == NULL) {
            return false;
        }
        memcpy(room, data, size);
    }
    if (waiting && result == TLS_PUSH_DONE) {
        c->writer = WRITER_ON_WIRE;
    }
    return result != TLS_PUSH_BROKEN;
}

/* With the lock: begins the next send, if there is something to send. True: sending is over for
 * good and the writer was dismissed, which the caller must tell it. */
static bool send_next(struct connection *c)
{
    if (c->sending) {
        return false;
    }
    if (!c->closed && !c->send_failed) {
        const bool sound = c->wire_sent < c->wire.size || fill_wire(c);
        if (c->wire_sent < c->wire.size) {
            const nng_iov iov = {c->wire.data + c->wire_sent, c->wire.size - c->wire_sent};
            FLY_CHECK(nng_aio_set_iov(c->send_aio, 1, &iov) == 0);
            expect_answer(c);
            c->sending = true;
            transport_hold(&c->base);
            nng_stream_send(c->stream, c->send_aio);
        }
        if (!sound) {
            close_stream(c);
        }
    }
    const bool dismissed = (c->closed || c->send_failed) && !c->sending && c->writer != WRITER_NONE;
    c->writer = dismissed ? WRITER_NONE : c->writer;
    return dismissed;
}

static void keep_sending(struct connection *c)
{
    lock(c);
    const bool dismissed = send_next(c);
    unlock(c);
    if (dismissed) {
        transport_sent(&c->base, false);
    }
}

static void on_sent(void *user)
{
    struct connection *c = user;
    struct transport *t = &c->base;

    lock(c);
    c->sending = false;
    c->send_failed = nng_aio_result(c->send_aio) != 0;
    c->wire_sent += c->send_failed ? 0 : nng_aio_count(c->send_aio);
    const bool done = c->writer == WRITER_ON_WIRE && c->wire_sent == c->wire.size;
    c->writer = done ? WRITER_NONE : c->writer;
    unlock(c);
    if (done) {
        transport_count_sent(t, t->sending.size - t->sent);
        transport_sent(t, true);
    }
    keep_sending(c);
    transport_drop(t);
}

/* libnng writes at once, but always reports through the callback. */
static bool send_now(struct transport *t)
{
    (void)t;
    return true;
}

static bool send_later(struct transport *t)
{
    struct connection *c = connection_of(t);

    lock(c);
    c->writer = WRITER_WAITING;
    const bool dismissed = send_next(c);
    unlock(c);
    return !dismissed;
}

/* ---- receiving ---- */

/* False: the stream is closed. */
static bool receive_next(struct transport *t)
{
    struct connection *c = connection_of(t);
    const nng_iov iov = {c->received, RECEIVE_SIZE};

    lock(c);
    const bool open = !c->closed;
    if (open) {
        FLY_CHECK(nng_aio_set_iov(c->receive_aio, 1, &iov) == 0);
        nng_stream_recv(c->stream, c->receive_aio);
    }
    unlock(c);
    return open;
}

/* Hands over whole frames, and keeps the rest. False: the connection is to be cut. */
static bool deliver(struct connection *c, const uint8_t *data, size_t size)
{
    struct transport *t = &c->base;
    uint8_t *room = transport_buffer_extend(&c->frames, size);
    size_t wanted = 0;

    if (room == NULL) {
        return false;
    }
    memcpy(room, data, size);
    (void)atomic_fetch_add_explicit(&t->bytes_in, size, memory_order_relaxed);
    const size_t used =
        t->config.events->received(t->user, c->frames.data, c->frames.size, &wanted);
    if (used == SIZE_MAX) {
        return false;
    }
    c->frames.size -= used;
    if (c->frames.size == 0) {
        transport_buffer_empty(&c->frames);
    } else if (used > 0) {
        memmove(c->frames.data, c->frames.data + used, c->frames.size);
    }
    return true;
}

static bool decrypt_and_deliver(struct connection *c, size_t size)
{
    uint8_t plaintext[DECRYPT_SIZE];
    bool alive = true;
    ssize_t count = 0;

    tls_session_feed(c->tls, c->received, size);
    do {
        count = tls_session_read(c->tls, plaintext, sizeof plaintext, &c->base.failure);
        alive = count > 0 ? deliver(c, plaintext, (size_t)count) : count == 0;
    } while (alive && count > 0);
    tls_session_feed(c->tls, NULL, 0);
    keep_sending(c); /* the handshake's next message, or an alert */
    return alive;
}

static void end(struct connection *c)
{
    struct transport *t = &c->base;

    transport_close(t);
    lock(c);
    close_stream(c); /* another thread's transport_close may not have come this far */
    if (c->watching) {
        (void)rpc_timer_arm(&c->watchdog, 1); /* fires at once, and drops its reference */
    }
    unlock(c);
    keep_sending(c);
    transport_end(t);
}

static void on_received(void *user)
{
    struct connection *c = user;
    const size_t size = nng_aio_count(c->receive_aio);
    const int failure = nng_aio_result(c->receive_aio);
    /* After a reset, libnng fails the pending receive without reading. The peer's last bytes, such
     * as a refusal, may still be in the kernel, and a further receive returns them. */
    bool alive = failure == NNG_ECONNSHUT && !c->shut_down;

    c->shut_down = failure == NNG_ECONNSHUT;
    if (failure == 0 && size > 0) {
        lock(c);
        c->unanswered_ms = 0;
        c->probed = false;
        unlock(c);
        rpc_batch_begin();
        alive = c->tls != NULL ? decrypt_and_deliver(c, size) : deliver(c, c->received, size);
        rpc_batch_end();
    }
    if (!alive || !receive_next(&c->base)) {
        end(c);
    }
}

/* ---- life cycle ---- */

/* The receive reports the end, after the peer's last bytes. */
static void hush(struct transport *t)
{
    (void)t;
}

static void shut(struct transport *t)
{
    struct connection *c = connection_of(t);

    lock(c);
    close_stream(c);
    unlock(c);
}

static void destroy(struct transport *t)
{
    struct connection *c = connection_of(t);

    nng_aio_free(c->receive_aio);
    nng_aio_free(c->send_aio);
    nng_stream_free(c->stream);
    tls_session_free(c->tls);
    transport_buffer_empty(&c->frames);
    transport_buffer_empty(&c->wire);
    free(c->received);
    (void)pthread_mutex_destroy(&c->lock);
    transport_fini(t);
    free(c);
}

struct transport *transport_nng_make(nng_stream *stream, const struct transport_config *config,
                                     const struct transport_address *peer,
                                     const struct tls_context *tls)
{
    static const struct transport_ops ops = {.start = receive_next,
                                             .resume = receive_next,
                                             .send_now = send_now,
                                             .send_later = send_later,
                                             .hush = hush,
                                             .shut = shut,
                                             .destroy = destroy};
    struct connection *c = calloc(1, sizeof *c);

    FLY_CHECK(!config->hold_back); /* only servers hold back */
    if (c == NULL) {
        nng_stream_free(stream);
        return NULL;
    }
    transport_init(&c->base, &ops, config);
    transport_name(c->base.remote, &peer->socket.any, "nng");
    (void)pthread_mutex_init(&c->lock, NULL);
    rpc_timer_init(&c->watchdog, on_watchdog, c);
    c->stream = stream;
    c->received = malloc(RECEIVE_SIZE);
    c->tls = tls != NULL ? tls_session_make(tls) : NULL;
    if (c->received == NULL || (tls != NULL && c->tls == NULL) ||
        nng_aio_alloc(&c->receive_aio, on_received, c) != 0 ||
        nng_aio_alloc(&c->send_aio, on_sent, c) != 0) {
        destroy(&c->base);
        return NULL;
    }
    return &c->base;
}

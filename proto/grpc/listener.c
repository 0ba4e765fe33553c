#include "proto/grpc/listener.h"

#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/grpc/parts.h"
#include "proto/grpc/reflection.h"

enum {
    PATIENCE_MS = 30000,
    UNACKNOWLEDGED_MS = 60000, /* until the kernel gives up on a client's host */
    OUT_MAX = 128 << 10,       /* of frames; further output stays in the calls' buffers */
};

/* With the lock. */
static void unlist(struct grpc_connection *c)
{
    if (!fly_list_empty(&c->node)) {
        fly_list_drop(&c->node);
        c->listener->listed--;
    }
}

static void on_closed(void *user)
{
    struct grpc_connection *c = user;

    (void)pthread_mutex_lock(&c->listener->lock);
    unlist(c);
    (void)pthread_mutex_unlock(&c->listener->lock);
    grpc_post(c, &c->task, GRPC_CLOSED);
    transport_drop(c->transport); /* the reference that on_accepted got */
}

static void on_drained(void *user)
{
    struct grpc_connection *c = user;

    grpc_post(c, &c->task, GRPC_WRITABLE);
}

static void on_disposed(void *user)
{
    struct grpc_listener *listener = ((struct grpc_connection *)user)->listener;

    grpc_connection_destroy(user);
    (void)pthread_mutex_lock(&listener->lock);
    listener->count--;
    (void)pthread_cond_broadcast(&listener->changed);
    (void)pthread_mutex_unlock(&listener->lock);
}

/* With the lock: unlists the oldest connection that never had a valid token, or else the one that
 * has been without a call for the longest time. Returns its transport, held, or NULL. */
static struct transport *evict(struct grpc_listener *listener)
{
    struct grpc_connection *chosen = NULL;
    int64_t earliest_ms = INT64_MAX;

    for (struct fly_list *at = listener->connections.next; at != &listener->connections;
         at = at->next) {
        struct grpc_connection *c = FLY_CONTAINER(at, struct grpc_connection, node);
        if (!atomic_load_explicit(&c->authenticated, memory_order_relaxed)) {
            chosen = c;
            break;
        }
        const int64_t unused_ms = atomic_load_explicit(&c->unused_ms, memory_order_relaxed);
        if (unused_ms < earliest_ms) {
            earliest_ms = unused_ms;
            chosen = c;
        }
    }
    if (chosen == NULL) {
        return NULL;
    }
    unlist(chosen);
    transport_hold(chosen->transport);
    return chosen->transport;
}

static void on_accepted(void *user, struct transport *transport)
{
    struct grpc_listener *listener = user;

    if (transport == NULL) {
        return;
    }
    struct grpc_connection *c = grpc_connection_create(listener, transport);
    (void)pthread_mutex_lock(&listener->lock);
    struct transport *evicted =
        listener->listed == listener->connections_max ? evict(listener) : NULL;
    bool room = !listener->draining && listener->listed < listener->connections_max;
    if (room) {
        listener->listed++;
        listener->count++;
        fly_list_append(&listener->connections, &c->node);
    }
    (void)pthread_mutex_unlock(&listener->lock);
    if (evicted != NULL) {
        transport_close(evicted);
        transport_drop(evicted);
    }
    if (room) {
        grpc_post(c, &c->task, GRPC_TIMER);
        transport_start(transport, c);
    } else {
        grpc_connection_destroy(c);
        transport_drop(transport);
    }
}

static void release(struct grpc_listener *listener)
{
    door_pool_destroy(listener->pool);
    grpc_reflection_destroy(listener->reflection);
    nghttp2_session_callbacks_del(listener->callbacks);
    nghttp2_option_del(listener->options);
    (void)pthread_mutex_destroy(&listener->memory_lock);
    (void)pthread_mutex_destroy(&listener->lock);
    (void)pthread_cond_destroy(&listener->changed);
    free(listener);
}

/* A limit, reduced in proportion to the available descriptors. */
static uint32_t scaled(uint32_t limit, const struct grpc_listener_config *config)
{
    if (config->descriptors_max == 0 || config->descriptors_max >= GRPC_DESCRIPTORS_MAX) {
        return limit;
    }
    uint32_t reduced = limit * config->descriptors_max / GRPC_DESCRIPTORS_MAX;
    return reduced > 0 ? reduced : 1;
}

static struct grpc_listener *make(const struct grpc_listener_config *config)
{
    static const struct transport_events events = {.received = grpc_connection_receive,
                                                   .closed = on_closed,
                                                   .drained = on_drained,
                                                   .disposed = on_disposed};
    const struct door_pool_config pool = {.server = config->server,
                                          .agent = "grpc",
                                          .channels_max = scaled(GRPC_CHANNELS_MAX, config)};
    struct grpc_listener *listener = calloc(1, sizeof *listener);

    FLY_CHECK(listener != NULL);
    listener->transport = (struct transport_config){.events = &events,
                                                    .out_max = OUT_MAX,
                                                    .unacknowledged_ms = UNACKNOWLEDGED_MS,
                                                    .hold_back = true};
    listener->pool = door_pool_create(&pool);
    listener->reflection = grpc_reflection_create(config->services, config->service_count);
    listener->connections_max = scaled(GRPC_CONNECTIONS_MAX, config);
    listener->patience_ms = config->patience_ms > 0 ? config->patience_ms : PATIENCE_MS;
    grpc_connection_configure(listener);
    fly_list_init(&listener->connections);
    fly_list_init(&listener->shares);
    (void)pthread_mutex_init(&listener->memory_lock, NULL);
    (void)pthread_mutex_init(&listener->lock, NULL);
    (void)pthread_cond_init(&listener->changed, NULL);
    return listener;
}

enum fly_status grpc_listener_create(struct grpc_listener **out,
                                     const struct grpc_listener_config *config,
                                     struct fly_error *error)
{
    struct rpc_tls tls = config->tls != NULL ? *config->tls : (struct rpc_tls){.ca_pem = NULL};
    enum fly_status status = rpc_timer_hold(error);

    if (status != FLY_OK) {
        return status;
    }
    struct grpc_listener *listener = make(config);
    tls.alpn_h2 = true;
    status = transport_listen(&listener->socket, config->url, &tls, &listener->transport,
                              on_accepted, listener, error);
    if (status != FLY_OK) {
        release(listener);
        rpc_timer_release();
        return status;
    }
    *out = listener;
    return FLY_OK;
}

const char *grpc_listener_url(const struct grpc_listener *listener)
{
    return transport_listener_url(listener->socket);
}

/* With the lock. */
static struct grpc_connection *next_unposted(struct grpc_listener *listener)
{
    for (struct fly_list *at = listener->connections.next; at != &listener->connections;
         at = at->next) {
        struct grpc_connection *c = FLY_CONTAINER(at, struct grpc_connection, node);
        if (c->unposted != 0) {
            return c;
        }
    }
    return NULL;
}

/* A post may run the connection's work, which takes the lock and may change the list. */
static void post_to_all(struct grpc_listener *listener, unsigned event)
{
    struct grpc_connection *c = NULL;

    (void)pthread_mutex_lock(&listener->lock);
    listener->draining = listener->draining || event == GRPC_DRAIN;
    for (struct fly_list *at = listener->connections.next; at != &listener->connections;
         at = at->next) {
        FLY_CONTAINER(at, struct grpc_connection, node)->unposted |= event;
    }
    while ((c = next_unposted(listener)) != NULL) {
        struct transport *transport = c->transport;
        const unsigned events = c->unposted;
        c->unposted = 0;
        transport_hold(transport);
        (void)pthread_mutex_unlock(&listener->lock);
        grpc_post(c, &c->task, events);
        transport_drop(transport);
        (void)pthread_mutex_lock(&listener->lock);
    }
    (void)pthread_mutex_unlock(&listener->lock);
}

void grpc_listener_drain(struct grpc_listener *listener)
{
    if (listener != NULL) {
        transport_listener_close(listener->socket);
        post_to_all(listener, GRPC_DRAIN);
    }
}

void grpc_listener_end_watches(struct grpc_listener *listener)
{
    if (listener != NULL) {
        (void)atomic_fetch_add(&listener->watch_round, 1);
        post_to_all(listener, GRPC_END_WATCHES);
    }
}

bool grpc_listener_idle(struct grpc_listener *listener)
{
    if (listener == NULL) {
        return true;
    }
    (void)pthread_mutex_lock(&listener->lock);
    const bool idle = listener->listed == 0;
    (void)pthread_mutex_unlock(&listener->lock);
    return idle;
}

void grpc_listener_destroy(struct grpc_listener *listener)
{
    if (listener == NULL) {
        return;
    }
    grpc_listener_drain(listener);
    transport_listener_destroy(listener->socket);
    (void)pthread_mutex_lock(&listener->lock);
    while (!fly_list_empty(&listener->connections)) {
        struct grpc_connection *c =
            FLY_CONTAINER(listener->connections.next, struct grpc_connection, node);
        struct transport *transport = c->transport;
        unlist(c);
        transport_hold(transport);
        (void)pthread_mutex_unlock(&listener->lock);
        transport_close(transport);
        transport_drop(transport);
        (void)pthread_mutex_lock(&listener->lock);
    }
    /* a call that waits for a channel ends when the server answers HELLO, or the opening times out
     */
    while (listener->count > 0) {
        (void)pthread_cond_wait(&listener->changed, &listener->lock);
    }
    (void)pthread_mutex_unlock(&listener->lock);
    release(listener);
    rpc_timer_release();
}

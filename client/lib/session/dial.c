#include "client/lib/session/dial.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "client/lib/session/nng_way.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/nng/transport_nng.h"
#include "proto/wire/window.h"

enum {
    HELLO_SIZE_MAX = 8192,
    KEEPALIVE_MS = 3000, /* a stopped edge is left after twice that */
};

/* The name in every node's certificate. */
#define TLS_SERVER_NAME "flylight"

struct dial {
    struct dial_config config;
    char url[ADDRESS_URL_SIZE];
    int64_t began_ms;
    int64_t setup_ms; /* for loading TLS and starting threads, which says nothing of distance */
    struct nng_way *way;
    struct rpc_channel *channel;
    enum session_transport transport;
    char fallback_reason[RPC_TEXT_SIZE];
    struct failure failure;   /* of an attempt that never had a channel */
    struct rpc_reply refusal; /* the library's thread owns it until `ended` is set */
    pthread_mutex_t lock;     /* of `ended` */
    bool ended;
};

/* The session may free the attempt and close `wake_fd` as soon as it sees the end. */
static void end(struct dial *d)
{
    (void)pthread_mutex_lock(&d->lock);
    d->ended = true;
    (void)eventfd_write(d->config.wake_fd, 1);
    (void)pthread_mutex_unlock(&d->lock);
}

static bool is_ended(struct dial *d)
{
    (void)pthread_mutex_lock(&d->lock);
    const bool ended = d->ended;
    (void)pthread_mutex_unlock(&d->lock);
    return ended;
}

static void fail(struct dial *d, enum fly_status status, const char *message)
{
    d->failure.status = status;
    (void)fly_copy_string(d->failure.message, sizeof d->failure.message, message);
    end(d);
}

static void on_opened(void *user, struct rpc_channel *channel, struct rpc_reply *refusal)
{
    struct dial *d = user;

    (void)channel;
    if (refusal != NULL) {
        rpc_reply_move(&d->refusal, refusal);
    }
    end(d);
}

static const char *channel_url(const struct dial *d)
{
    return d->way != NULL ? nng_way_url(d->way) : d->config.url;
}

/* The race ends an attempt that would pass the user's deadline. */
static bool may_take_longer(const struct dial *d)
{
    const int64_t user_until_ms = d->config.session->user_until_ms;

    return user_until_ms == 0 || user_until_ms > d->began_ms + d->config.timeout_ms;
}

static void open_channel(struct dial *d)
{
    const int64_t left_ms = d->config.timeout_ms - dial_age_ms(d);
    Fly__V1__Hello hello = FLY__V1__HELLO__INIT;
    uint8_t packed[HELLO_SIZE_MAX];
    struct fly_error error = {.text = ""};

    hello.token = (char *)(uintptr_t)d->config.session->token;
    hello.agent = (char *)(uintptr_t) "flyrpc/" FLY_VERSION;
    if (fly__v1__hello__get_packed_size(&hello) > sizeof packed) {
        fail(d, FLY_INVALID_ARGUMENT, "the token is too long");
        return;
    }
    /* HELLO tells who the node is, and its certificate proves that it belongs to the cluster. */
    const struct rpc_tls tls = {
        .ca_pem = d->config.session->ca_pem, .server_name = TLS_SERVER_NAME, .verify_peer = true};
    const struct rpc_channel_config config = {
        .url = channel_url(d),
        .tls = address_url_tls(channel_url(d)) ? &tls : NULL,
        .hello = {packed, fly__v1__hello__pack(&hello, packed)},
        .connect_timeout_ms = left_ms > 0 ? left_ms : 1,
        .out_max = 2 * WINDOW_MAX, /* a transfer leaves room for other calls */
        .connect_follows_distance = may_take_longer(d),
        .keepalive_ms = KEEPALIVE_MS,
        .dialer = d->transport == SESSION_NNG_STREAM ? &transport_nng_dialer : NULL,
    };
    const int64_t before_ms = fly_clock_boot_ms();
    const enum fly_status status =
        rpc_channel_start_open(&d->channel, &config, on_opened, d, &error);
    d->setup_ms += fly_clock_boot_ms() - before_ms;
    explicit_bzero(packed, sizeof packed);
    if (status != FLY_OK) {
        d->channel = NULL;
        fail(d, status, error.text);
    }
}

static void refuse_without_ca(struct dial *d)
{
    char message[RPC_TEXT_SIZE];

    (void)snprintf(message, sizeof message,
                   "%s uses TLS, but the cluster's CA certificate is not configured",
                   d->config.url);
    fail(d, FLY_INVALID_ARGUMENT, message);
    (void)fly_copy_string(
        d->failure.hint, sizeof d->failure.hint,
        "copy tls-ca.pem from a node's state directory, and pass it with --ca or FLYRPC_CA");
}

static void open_way(struct dial *d)
{
    const struct nng_way_config way = {.url = d->config.url,
                                       .ca_pem = d->config.session->ca_pem,
                                       .server_name = TLS_SERVER_NAME,
                                       .timeout_ms = d->config.blocking_ms};
    struct fly_error error;

    d->transport = SESSION_NNG_GATEWAY;
    if (!transport_nng_threads_available()) {
        fail(d, FLY_RESOURCE_EXHAUSTED, "this process may not start enough threads for libnng");
    } else if (nng_way_open(&d->way, &way, &error) == FLY_OK) {
        open_channel(d);
    } else {
        fail(d, error.status, error.text);
    }
}

struct dial *dial_begin(const struct dial_config *config)
{
    struct dial *d = calloc(1, sizeof *d);

    FLY_CHECK(d != NULL && pthread_mutex_init(&d->lock, NULL) == 0);
    d->config = *config;
    (void)fly_copy_string(d->url, sizeof d->url, config->url);
    d->config.url = d->url;
    d->began_ms = fly_clock_boot_ms();
    if (address_url_tls(config->url) && config->session->ca_pem == NULL) {
        refuse_without_ca(d);
    } else if (address_url_nng(config->url)) {
        open_way(d);
    } else {
        if (config->session->prefers_nng && transport_nng_threads_available()) {
            d->transport = SESSION_NNG_STREAM;
        } else if (config->session->prefers_nng) {
            (void)fly_copy_string(d->fallback_reason, sizeof d->fallback_reason,
                                  "this process may not start enough threads for libnng");
        }
        open_channel(d);
    }
    return d;
}

static enum fly_status outcome(const struct dial *d)
{
    return d->channel != NULL ? d->refusal.status : d->failure.status;
}

bool dial_has_ended(struct dial *d)
{
    if (!is_ended(d)) {
        return false;
    }
    if (d->transport != SESSION_NNG_STREAM || outcome(d) != TRANSPORT_NNG_CANNOT_DIAL) {
        return true;
    }
    if (d->channel != NULL) {
        (void)snprintf(d->fallback_reason, sizeof d->fallback_reason, "%s: %s", d->config.url,
                       d->refusal.text);
    } else {
        (void)fly_copy_string(d->fallback_reason, sizeof d->fallback_reason, d->failure.message);
    }
    rpc_channel_close(d->channel);
    rpc_reply_fini(&d->refusal);
    d->refusal = (struct rpc_reply){0};
    d->failure = (struct failure){0};
    d->channel = NULL;
    d->transport = SESSION_SOCKET;
    d->ended = false; /* no channel is open */
    open_channel(d);
    return is_ended(d);
}

int64_t dial_age_ms(const struct dial *d)
{
    return fly_clock_boot_ms() - d->began_ms;
}

const char *dial_url(const struct dial *d)
{
    return d->url;
}

static void describe_refusal(struct dial *d, struct failure *failure)
{
    const enum fly_status status = d->refusal.status;
    char words[RPC_TEXT_SIZE];

    (void)fly_copy_string(words, sizeof words, d->refusal.text);
    (void)snprintf(d->refusal.text, sizeof d->refusal.text, "%s: %s", channel_url(d), words);
    failure_from_reply(failure, &d->refusal);
    failure->status = status;
    failure->sent = false;
    /* An edge that has refused was reached. */
    failure->connected = d->refusal.detail.size > 0 || status == FLY_UNAUTHENTICATED ||
                         status == FLY_PERMISSION_DENIED;
}

enum fly_status dial_take(struct dial *d, struct session *session, struct failure *failure)
{
    const enum fly_status status = outcome(d);

    session->transport = d->transport;
    memcpy(session->fallback_reason, d->fallback_reason, sizeof d->fallback_reason);
    if (d->channel == NULL) {
        *failure = d->failure;
    } else if (status != FLY_OK) {
        describe_refusal(d, failure);
    } else {
        session->channel = d->channel;
        session->way = d->way;
        session->connect_ms = dial_age_ms(d) - d->setup_ms;
        d->channel = NULL;
        d->way = NULL;
    }
    return status;
}

void dial_destroy(struct dial *d)
{
    if (d != NULL) {
        rpc_channel_close(d->channel);
        nng_way_close(d->way);
        rpc_reply_fini(&d->refusal);
        (void)pthread_mutex_destroy(&d->lock);
        free(d);
    }
}

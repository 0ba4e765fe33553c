#include <errno.h>
#include <netdb.h>
#include <nng/nng.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/descriptors.h"
#include "proto/nng/transport_nng.h"
#include "proto/nng/transport_nng_stream.h"
#include "proto/rpc/transport_internal.h"
#include "proto/rpc/transport_tls.h"

struct dial {
    struct transport_dial base;
    struct transport_address address;
    struct tls_context *tls; /* or NULL */
    nng_stream_dialer *dialer;
    nng_aio *aio;
};

static void dial_free(struct dial *d)
{
    if (d->dialer != NULL) {
        nng_stream_dialer_close(d->dialer);
    }
    nng_aio_free(d->aio);
    if (d->dialer != NULL) {
        nng_stream_dialer_free(d->dialer);
    }
    tls_context_free(d->tls);
    free(d);
}

static void on_dialled(void *user)
{
    rpc_job_post(&((struct dial *)user)->base.job);
}

static void stop(struct transport_dial *dial)
{
    nng_stream_dialer_close(FLY_CONTAINER(dial, struct dial, base)->dialer);
}

/* libnng has one error for an unreachable network and an unreachable host. Connecting a UDP socket
 * tells them apart, and sends nothing. */
static int unreachable_errno(const struct transport_address *address)
{
    const int fd = socket(address->socket.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return EHOSTUNREACH;
    }
    const bool no_route =
        connect(fd, &address->socket.any, address->size) != 0 && errno == ENETUNREACH;
    (void)close(fd);
    return no_route ? ENETUNREACH : EHOSTUNREACH;
}

/* libnng adds the negative codes of getaddrinfo to NNG_ESYSERR, and has no text for the sums. */
static const char *error_text(int failure)
{
    const bool from_resolver = failure < NNG_ESYSERR && failure > NNG_ESYSERR / 2;

    return from_resolver ? gai_strerror(failure - NNG_ESYSERR) : nng_strerror(failure);
}

/* Reports a failure of the network with the same message as a plain socket. */
static enum fly_status explain(int failure, const struct transport_address *address,
                               struct fly_error *error)
{
    switch (failure) {
    case NNG_ECONNREFUSED:
        return fly_error_set(error, FLY_UNAVAILABLE, "%s", strerror(ECONNREFUSED));
    case NNG_ECONNRESET:
        return fly_error_set(error, FLY_UNAVAILABLE, "%s", strerror(ECONNRESET));
    case NNG_ETIMEDOUT:
        return fly_error_set(error, FLY_UNAVAILABLE, "%s", strerror(ETIMEDOUT));
    case NNG_EUNREACHABLE:
        return fly_error_set(error, FLY_UNAVAILABLE, "%s", strerror(unreachable_errno(address)));
    default:
        return fly_error_set(error, TRANSPORT_NNG_CANNOT_DIAL, "libnng cannot dial: %s",
                             error_text(failure));
    }
}

static struct transport *finish(struct transport_dial *dial, struct fly_error *why)
{
    struct dial *d = FLY_CONTAINER(dial, struct dial, base);
    const int failure = nng_aio_result(d->aio);
    struct transport *transport = NULL;

    if (failure != 0) {
        (void)explain(failure, &d->address, why);
    } else {
        transport =
            transport_nng_make(nng_aio_get_output(d->aio, 0), &dial->config, &d->address, d->tls);
        if (transport == NULL) {
            (void)fly_error_set(why, FLY_RESOURCE_EXHAUSTED, "out of memory");
        }
    }
    dial_free(d);
    return transport;
}

/* libnng opens the socket itself, so the descriptors that are kept for files are checked first. */
static bool descriptor_available(void)
{
    const int fd = eventfd(0, EFD_CLOEXEC);
    const bool available = fd >= 0 && descriptors_spare(fd);

    if (fd >= 0) {
        (void)close(fd);
    }
    return available;
}

/* Returns an error number of libnng. */
static int prepare(struct dial *d)
{
    char address[TRANSPORT_REMOTE_SIZE];
    char url[TRANSPORT_URL_SIZE];

    if (d->address.kind != TRANSPORT_TCP) {
        return NNG_ENOTSUP;
    }
    if (!descriptor_available()) {
        return NNG_ENOFILES;
    }
    transport_name(address, &d->address.socket.any, "");
    (void)snprintf(url, sizeof url, "tcp://%s", address);
    int failure = nng_stream_dialer_alloc(&d->dialer, url);
    if (failure == 0) {
        failure = nng_stream_dialer_set_bool(d->dialer, NNG_OPT_TCP_NODELAY, true);
    }
    return failure == 0 ? nng_aio_alloc(&d->aio, on_dialled, d) : failure;
}

static enum fly_status begin(struct transport_dial **out, const struct transport_address *address,
                             struct tls_context *tls, const struct transport_dial *common,
                             struct fly_error *error)
{
    struct dial *d = calloc(1, sizeof *d);

    if (d == NULL) {
        tls_context_free(tls);
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "out of memory");
    }
    d->base = *common;
    d->base.stop = stop;
    d->base.finish = finish;
    d->address = *address;
    d->tls = tls;
    const int failure = prepare(d);
    if (failure != 0) {
        dial_free(d);
        return explain(failure, address, error);
    }
    *out = &d->base;
    nng_stream_dialer_dial(d->dialer, d->aio);
    return FLY_OK;
}

const struct transport_dialer transport_nng_dialer = {.begin = begin};

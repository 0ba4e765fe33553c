#include <nng/nng.h>
#include <stdio.h>
#include <stdlib.h>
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

static struct transport *finish(struct transport_dial *dial, struct fly_error *why)
{
    struct dial *d = FLY_CONTAINER(dial, struct dial, base);
    const int failure = nng_aio_result(d->aio);
    struct transport *transport = NULL;

    if (failure != 0) {
        (void)fly_error_set(why, FLY_UNAVAILABLE, "%s", nng_strerror(failure));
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
        return fly_error_set(error, FLY_UNAVAILABLE, "libnng: %s", nng_strerror(failure));
    }
    *out = &d->base;
    nng_stream_dialer_dial(d->dialer, d->aio);
    return FLY_OK;
}

const struct transport_dialer transport_nng_dialer = {.begin = begin};

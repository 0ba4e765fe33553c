/* The publisher: nng's PUB gives each subscriber a queue of its own and drops what a slow one does
 * not take; front.h is its wire. All nng calls of the feed stand here. */
#include "proto/feed/feed.h"

#include <fcntl.h>
#include <nng/nng.h>
#include <nng/protocol/pubsub0/pub.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/feed/front.h"

struct feed_publisher {
    nng_socket socket;
    int door; /* the file that nng listens at; its name is gone */
    struct feed_front *front;
    bool sealed;
    struct seal_ring ring;
    struct fly_rng rng;
    struct feed_counts counts;
};

/* nng listens at a file that only this process can find once its name is gone. */
static int listen_in(struct feed_publisher *p, const char *folder)
{
    char file[64];
    char url[72];

    (void)snprintf(file, sizeof file, "%s/feed", folder);
    (void)snprintf(url, sizeof url, "ipc://%s", file);
    int rv = nng_listen(p->socket, url, NULL, 0);
    if (rv == 0 && (p->door = open(file, O_PATH | O_CLOEXEC)) < 0) {
        rv = NNG_ENOFILES;
    }
    (void)unlink(file);
    (void)rmdir(folder);
    return rv;
}

static int open_nng(struct feed_publisher *p)
{
    char folders[][32] = {"/tmp/flynode.XXXXXX", "/dev/shm/flynode.XXXXXX",
                          "/var/tmp/flynode.XXXXXX"};
    const int queue_max = p->sealed ? FEED_SEND_QUEUE_MAX : FEED_LOCAL_QUEUE_MAX;
    int rv = 0;

    if ((rv = nng_socket_set_size(p->socket, NNG_OPT_RECVMAXSZ, 1)) != 0 ||
        (rv = nng_socket_set_int(p->socket, NNG_OPT_SENDBUF, queue_max)) != 0) {
        return rv;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(folders); i++) {
        if (mkdtemp(folders[i]) != NULL) {
            return listen_in(p, folders[i]);
        }
    }
    return NNG_EPERM;
}

/* The rest of what create began, and of what it made. */
static void discard(struct feed_publisher *p)
{
    (void)nng_close(p->socket); /* returns when its pipes are gone */
    if (p->front != NULL) {
        feed_front_destroy(p->front);
    }
    if (p->door >= 0) {
        (void)close(p->door);
    }
    seal_ring_wipe(&p->ring);
    free(p);
}

/* `ring` NULL: messages are not sealed. */
static enum fly_status create(struct feed_publisher **out, const char *url,
                              const struct sp_address *at, const struct seal_ring *ring,
                              struct fly_error *error)
{
    int code = 0;
    int rv = 0;
    struct feed_publisher *p = calloc(1, sizeof *p);

    if (p == NULL || nng_pub0_open(&p->socket) != 0) {
        free(p);
        return fly_error_set(error, FLY_UNAVAILABLE, "%s: out of memory", url);
    }
    p->door = -1;
    p->sealed = ring != NULL;
    if (ring != NULL) {
        p->ring = *ring;
    }
    if ((rv = open_nng(p)) != 0 ||
        (code = feed_front_create(&p->front, at, p->door, &p->counts)) != 0) {
        discard(p);
        return fly_error_set(error, FLY_UNAVAILABLE, "%s%s: %s", ring != NULL ? "feed " : "", url,
                             rv != 0 ? nng_strerror(rv) : strerror(code));
    }
    *out = p;
    return FLY_OK;
}

enum fly_status feed_publisher_create(struct feed_publisher **out, const char *url,
                                      const struct seal_ring *ring, uint64_t seed,
                                      struct fly_error *error)
{
    struct sp_address at;

    if (!sp_address_parse(url, &at)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "feed %.64s: not a numeric address", url);
    }
    const enum fly_status status = create(out, url, &at, ring, error);
    if (status == FLY_OK) {
        fly_rng_seed(&(*out)->rng, seed);
    }
    return status;
}

enum fly_status feed_publisher_create_local(struct feed_publisher **out, const char *url,
                                            struct fly_error *error)
{
    struct sp_address at;

    return sp_address_parse_ipc(url, &at)
               ? create(out, url, &at, NULL, error)
               : fly_error_set(error, FLY_INVALID_ARGUMENT, "%.64s: expected ipc:///PATH", url);
}

uint16_t feed_publisher_port(const struct feed_publisher *p)
{
    return feed_front_port(p->front);
}

void feed_publish(struct feed_publisher *p, struct fly_bytes message)
{
    const size_t size = message.size + (p->sealed ? SEAL_OVERHEAD : 0);
    nng_msg *copy = NULL;

    FLY_CHECK(message.size <= FEED_MESSAGE_MAX - SEAL_OVERHEAD);
    if (nng_msg_alloc(&copy, size) != 0) {
        feed_count(&p->counts.dropped, 1); /* a gap like any other */
        return;
    }
    if (p->sealed) {
        (void)seal_close(&p->ring, &p->rng, message.data, message.size, nng_msg_body(copy));
    } else {
        memcpy(nng_msg_body(copy), message.data, message.size);
    }
    if (nng_sendmsg(p->socket, copy, NNG_FLAG_NONBLOCK) != 0) {
        nng_msg_free(copy);
        feed_count(&p->counts.dropped, 1);
        return;
    }
    feed_count(&p->counts.messages, 1);
    feed_count(&p->counts.bytes, size);
}

void feed_publish_heartbeat(struct feed_publisher *p, struct fly_bytes message)
{
    uint8_t sealed[FEED_HEARTBEAT_MAX + SEAL_OVERHEAD];
    const size_t size = message.size + SEAL_OVERHEAD;

    FLY_CHECK(p->sealed && size <= sizeof sealed);
    (void)seal_close(&p->ring, &p->rng, message.data, message.size, sealed);
    if (!feed_front_send_to_idle(p->front, (struct fly_bytes){.data = sealed, .size = size})) {
        feed_count(&p->counts.dropped, 1);
        return;
    }
    feed_count(&p->counts.messages, 1);
    feed_count(&p->counts.bytes, size);
}

void feed_publisher_set_ring(struct feed_publisher *p, const struct seal_ring *ring)
{
    p->ring = *ring;
}

void feed_publisher_counters(struct feed_publisher *p, struct feed_counters *out)
{
    feed_counts_read(&p->counts, out);
}

void feed_publisher_destroy(struct feed_publisher *p)
{
    discard(p);
}

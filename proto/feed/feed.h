/*
 * feed - the stream between nodes: nng PUB and SUB with sealed messages of proto/events/event.h.
 *
 * The publisher sends what it is given; a subscriber hands up what it could open. Neither repairs:
 * PUB drops silently, so nothing may rely on either; proto/events/follow.h finds the gaps by number
 * and the node fills them by RPC (DESIGN 6). What may be hung up on, and when it is dialled again,
 * is judged by proto/wire/pulse.h: a publisher speaks at least once a second.
 *
 *   message    sealed (proto/auth/seal.h, SEAL_FEED) EVENTS or HEARTBEAT
 *
 * The wire is SP over TCP (sp.h), as nng speaks it. publisher.c has nng's PUB, and front.h the wire
 * before it; subscriber.c is the other end. Addresses are numeric and go to the kernel as they are:
 * a resolver would refuse those of a family of which the host has only loopback. What a stranger
 * can make us keep is bounded: message sizes, connections, messages that wait, the pace of dialling
 * again. Shell.
 */
#ifndef FLY_FEED_FEED_H
#define FLY_FEED_FEED_H

#include <stdint.h>

#include "proto/auth/seal.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    FEED_MESSAGE_MAX = (1 << 20) + SEAL_OVERHEAD,
    FEED_HEARTBEAT_MAX = 64,
    FEED_URLS_MAX = 512,        /* of one subscriber, at a time */
    FEED_CONNECTIONS_MAX = 256, /* of one publisher; more are turned away */
    FEED_DESCRIPTORS_MAX = FEED_URLS_MAX + 3 * FEED_CONNECTIONS_MAX, /* of both */
    FEED_SEND_QUEUE_MAX = 128, /* messages that wait for one slow subscriber; more are dropped */
    FEED_LOCAL_QUEUE_MAX =
        8192, /* the same for a local publisher, whose messages are single events */
};

struct feed_publisher;
struct feed_subscriber;

struct feed_counters {
    uint64_t messages; /* published, or handed up and taken */
    uint64_t bytes;    /* of them, sealed */
    uint64_t refused;  /* subscriber: not sealed by the group; publisher: connections turned away */
    uint64_t dropped;  /* subscriber: `received` had no room */
    uint64_t opened; /* connections that greeted, ever; a message over FEED_MESSAGE_MAX ends one */
    uint64_t closed;
};

/* Listens on tcp://ADDRESS:PORT (a numeric address; port 0: any). UNAVAILABLE: in use. The ring is
 * copied. `seed`: of real randomness. */
enum fly_status feed_publisher_create(struct feed_publisher **out, const char *url,
                                      const struct seal_ring *ring, uint64_t seed,
                                      struct fly_error *error);
/* A publisher for programs on this host, at ipc://PATH. It seals nothing, so the socket's file
 * permissions guard the messages. UNAVAILABLE: in use, or the socket cannot be created. */
enum fly_status feed_publisher_create_local(struct feed_publisher **out, const char *url,
                                            struct fly_error *error);
uint16_t feed_publisher_port(const struct feed_publisher *p);
/* Seals and publishes one message; copies it. Never waits. One thread at a time. (nng 1.5.2 loses
 * the memory of a message that is being sent when its connection breaks: #1713.) */
void feed_publish(struct feed_publisher *p, struct fly_bytes message);
/* The same for a message of at most FEED_HEARTBEAT_MAX bytes that the next one replaces. It skips
 * nng's queues, which cost most of an idle publisher's time: a subscriber that is busy with another
 * message misses it, and it may overtake one. Not for a local publisher. */
void feed_publish_heartbeat(struct feed_publisher *p, struct fly_bytes message);
/* On the thread that publishes. */
void feed_publisher_set_ring(struct feed_publisher *p, const struct seal_ring *ring);
void feed_publisher_counters(struct feed_publisher *p, struct feed_counters *out);
void feed_publisher_destroy(struct feed_publisher *p);

struct feed_subscriber_config {
    const struct seal_ring *ring; /* copied */
    /* On the subscriber's thread: one opened message, valid during the call. Must not wait; false:
     * no room, it is dropped and counted (the gap will be repaired). */
    bool (*received)(void *user, uint64_t source, struct fly_bytes message);
    void *user;
};

enum fly_status feed_subscriber_create(struct feed_subscriber **out,
                                       const struct feed_subscriber_config *config);
/* Follows a publisher at tcp://ADDRESS:PORT, and dials again for as long as it is followed.
 * `source` comes back with each message. A url that is followed already only changes its source; a
 * source that is followed at another url has moved: the old one is not followed any more. One url
 * too many takes the place of who has been away for longest. INVALID_ARGUMENT: the address is not
 * numeric. RESOURCE_EXHAUSTED: FEED_URLS_MAX others are all there; follow.h then asks by RPC, every
 * FOLLOW_STALE_MS. */
enum fly_status feed_subscriber_follow(struct feed_subscriber *s, const char *url, uint64_t source,
                                       struct fly_error *error);
/* Its connection is closed, and its messages are dropped from now on (one that is being handed up
 * may still arrive). */
void feed_subscriber_unfollow(struct feed_subscriber *s, uint64_t source);
void feed_subscriber_set_ring(struct feed_subscriber *s, const struct seal_ring *ring);
void feed_subscriber_counters(struct feed_subscriber *s, struct feed_counters *out);
/* Nothing is handed up any more when it returns. Not from `received`. */
void feed_subscriber_destroy(struct feed_subscriber *s);

#endif

/*
 * feed_fixture - readers and publishers of the feed on loopback, and bytes by hand. After cmocka.h.
 */
#ifndef FLY_TESTS_FEED_FIXTURE_H
#define FLY_TESTS_FEED_FIXTURE_H

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/feed/feed.h"

#ifdef __SANITIZE_ADDRESS__
/* nng 1.5.2 loses a message that is being sent when its connection breaks (#1713): those, and no
 * other allocation, may leak here. */
const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void)
{
    return "leak:feed_publish\n";
}
#endif

#ifdef __SANITIZE_THREAD__
/* A PUB message belongs to all its pipes; TSan does not see nng count the references (its atomics
 * are not instrumented), and takes the free by one thread and the send by another for a race. Only
 * here, and only what nng itself calls: our own accesses are all seen. */
const char *__tsan_default_options(void);
const char *__tsan_default_options(void)
{
    return "ignore_noninstrumented_modules=1";
}
#endif

enum { PATIENCE_MS = 30000 };

#define CLUSTER "00112233445566778899aabbccddeeff"

static inline struct seal_ring ring_of(uint8_t first)
{
    struct seal_ring group = {.count = 1, .ids = {7}};
    struct seal_ring ring;

    memset(group.keys[0], first, sizeof group.keys[0]);
    seal_ring_derive(&ring, &group, SEAL_FEED, CLUSTER);
    return ring;
}

/* Keeps what came, under a lock. */
struct reader {
    pthread_mutex_t lock;
    struct feed_subscriber *subscriber;
    uint64_t sources[16];
    uint64_t received;
    uint64_t last_source;
    uint8_t last[64];
    size_t last_size;
    bool full;
    bool heard_old; /* "the old place" */
};

static inline bool take(void *user, uint64_t source, struct fly_bytes message)
{
    struct reader *r = user;

    (void)pthread_mutex_lock(&r->lock);
    bool room = !r->full;
    if (room) {
        r->received++;
        r->last_source = source;
        r->last_size = message.size;
        memcpy(r->last, message.data, message.size < 64 ? message.size : 64);
        r->sources[source % 16]++;
        r->heard_old |= message.size == 13 && memcmp(message.data, "the old place", 13) == 0;
    }
    (void)pthread_mutex_unlock(&r->lock);
    return room;
}

static inline void reader_init(struct reader *r, uint8_t key)
{
    struct seal_ring ring = ring_of(key);
    struct feed_subscriber_config config = {.ring = &ring, .received = take, .user = r};

    *r = (struct reader){.received = 0};
    (void)pthread_mutex_init(&r->lock, NULL);
    assert_int_equal(feed_subscriber_create(&r->subscriber, &config), FLY_OK);
}

static inline uint64_t got(struct reader *r, uint64_t source)
{
    (void)pthread_mutex_lock(&r->lock);
    uint64_t count = r->sources[source % 16];
    (void)pthread_mutex_unlock(&r->lock);
    return count;
}

static inline bool last_is(struct reader *r, const void *data, size_t size)
{
    (void)pthread_mutex_lock(&r->lock);
    bool same = r->last_size == size && memcmp(r->last, data, size < 64 ? size : 64) == 0;
    (void)pthread_mutex_unlock(&r->lock);
    return same;
}

static inline bool heard_old(struct reader *r)
{
    (void)pthread_mutex_lock(&r->lock);
    bool heard = r->heard_old;
    (void)pthread_mutex_unlock(&r->lock);
    return heard;
}

static inline void set_full(struct reader *r, bool full)
{
    (void)pthread_mutex_lock(&r->lock);
    r->full = full;
    (void)pthread_mutex_unlock(&r->lock);
}

static inline struct feed_counters counted(struct reader *r)
{
    struct feed_counters c;

    feed_subscriber_counters(r->subscriber, &c);
    return c;
}

static inline int64_t now_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static inline void breathe(void)
{
    (void)poll(NULL, 0, 1);
}

/* Waits for what must happen; what must not happen is looked at after something that must. */
#define UNTIL(condition)                                                                           \
    for (int64_t end_ = now_ms() + PATIENCE_MS; !(condition); breathe()) {                         \
        if (now_ms() > end_) {                                                                     \
            fail_msg("waited in vain for %s", #condition);                                         \
        }                                                                                          \
    }

static inline struct feed_publisher *publisher_on(uint16_t port, uint8_t key)
{
    struct seal_ring ring = ring_of(key);
    struct feed_publisher *p = NULL;
    char url[64];

    (void)snprintf(url, sizeof url, "tcp://127.0.0.1:%u", port);
    UNTIL(feed_publisher_create(&p, url, &ring, 5, NULL) == FLY_OK);
    return p;
}

static inline void follow(struct reader *r, uint16_t port, uint64_t source)
{
    char url[64];

    (void)snprintf(url, sizeof url, "tcp://127.0.0.1:%u", port);
    assert_int_equal(feed_subscriber_follow(r->subscriber, url, source, NULL), FLY_OK);
}

static inline void publish(struct feed_publisher *p, const char *text)
{
    feed_publish(p, (struct fly_bytes){.data = (const uint8_t *)text, .size = strlen(text)});
}

/* Publishes until the reader has one more of this source. */
static inline void until_heard(struct reader *r, struct feed_publisher *p, const char *text,
                               uint64_t source)
{
    uint64_t before = got(r, source);

    for (int64_t end = now_ms() + PATIENCE_MS; got(r, source) == before; breathe()) {
        assert_true(now_ms() < end);
        publish(p, text);
    }
}

static inline bool send_all(int fd, const void *data, size_t size)
{
    const uint8_t *p = data;

    while (size > 0) {
        ssize_t n = send(fd, p, size, MSG_NOSIGNAL);
        if (n <= 0) {
            return false;
        }
        p += n;
        size -= (size_t)n;
    }
    return true;
}

static inline bool send_frame(int fd, uint64_t announced, const void *data, size_t size)
{
    uint8_t head[8];

    for (int i = 0; i < 8; i++) {
        head[i] = (uint8_t)(announced >> (56 - 8 * i));
    }
    return send_all(fd, head, sizeof head) && send_all(fd, data, size);
}

static inline int dial(uint16_t port)
{
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof a), 0);
    return fd;
}

#endif

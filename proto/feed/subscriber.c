/* The subscriber: one connection per url on sockets of our own, since nng 1.5.2 can neither give up
 * a dial nor close a SUB socket safely. One thread reads, opens and hands up. */
#include "proto/feed/feed.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/feed/counts.h"
#include "proto/feed/sp.h"
#include "proto/wire/pulse.h"

enum {
    AWAY_S = 3,
    EVENTS_MAX = 64,
    READS_MAX = 8, /* of one connection, before the others have their turn */
};

/* One url. */
struct tap {
    /* under the lock */
    char url[SP_URL_SIZE];
    struct sp_address address;
    uint64_t source;
    bool followed;
    bool moved;      /* the url is another one than that of the connection */
    int64_t away_ms; /* not connected since then; INT64_MAX: it is */

    /* the thread's own */
    int fd; /* -1: none */
    bool connected;
    bool greeted;
    struct pulse pulse;
    uint8_t head[SP_LENGTH_SIZE]; /* the greeting, then each message's length */
    size_t head_size;
    size_t size;      /* of the message that is coming, once its head is whole */
    size_t have;      /* of it in `message` */
    uint8_t *message; /* NULL: nothing had to be kept */
};

struct feed_subscriber {
    struct feed_subscriber_config config;
    struct seal_ring ring;
    struct feed_counts counts;
    pthread_t thread;
    int epoll;
    int wake;
    pthread_mutex_t lock; /* never held in `received` */
    bool stopping;
    uint32_t tap_count; /* of taps that were ever used */
    struct tap taps[FEED_URLS_MAX];

    /* the thread's own */
    int64_t due_ms; /* the first of the pulses' deadlines, or before */
    struct fly_rng rng;
    uint8_t bytes[SP_READ_SIZE];
    uint8_t plain[FEED_MESSAGE_MAX];
};

static void lock(struct feed_subscriber *s)
{
    FLY_CHECK(pthread_mutex_lock(&s->lock) == 0);
}

static void unlock(struct feed_subscriber *s)
{
    FLY_CHECK(pthread_mutex_unlock(&s->lock) == 0);
}

/* --- the thread: connections --- */

static void hang_up(struct feed_subscriber *s, struct tap *tap)
{
    if (tap->fd < 0) {
        return;
    }
    feed_count(&s->counts.closed, tap->greeted ? 1 : 0);
    (void)close(tap->fd);
    free(tap->message);
    tap->fd = -1;
    tap->connected = tap->greeted = false;
    tap->head_size = tap->size = tap->have = 0;
    tap->message = NULL;
}

static void lose(struct feed_subscriber *s, struct tap *tap, int64_t now_ms)
{
    hang_up(s, tap);
    pulse_lost(&tap->pulse, now_ms);
    lock(s);
    tap->away_ms = tap->away_ms == INT64_MAX ? now_ms : tap->away_ms;
    unlock(s);
}

/* Under the lock. */
static void dial(struct feed_subscriber *s, struct tap *tap, int64_t now_ms)
{
    const struct sp_address *to = &tap->address;
    struct epoll_event event = {.events = EPOLLOUT, .data.ptr = tap};

    tap->fd = socket(to->kernel.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (tap->fd >= 0) {
        sp_tune(tap->fd, AWAY_S);
    }
    if (tap->fd < 0 || !descriptors_spare(tap->fd) ||
        epoll_ctl(s->epoll, EPOLL_CTL_ADD, tap->fd, &event) != 0 ||
        (connect(tap->fd, (const struct sockaddr *)&to->kernel, to->size) != 0 &&
         errno != EINPROGRESS)) {
        hang_up(s, tap);
        pulse_lost(&tap->pulse, now_ms);
    }
}

/* Under the lock. When it is to be asked again. */
static int64_t tend_tap(struct feed_subscriber *s, struct tap *tap, int64_t now_ms)
{
    enum pulse_want want = PULSE_NOTHING;

    if (tap->moved || !tap->followed) {
        hang_up(s, tap);
        pulse_init(&tap->pulse, fly_rng_next(&s->rng), now_ms);
        tap->moved = false;
    }
    if (!tap->followed) {
        return INT64_MAX;
    }
    while ((want = pulse_next(&tap->pulse, now_ms)) != PULSE_NOTHING) {
        if (want == PULSE_HANG_UP) {
            hang_up(s, tap);
            tap->away_ms = tap->away_ms == INT64_MAX ? now_ms : tap->away_ms;
        } else {
            dial(s, tap, now_ms);
        }
    }
    return pulse_deadline(&tap->pulse);
}

/* False: it is time to end. */
static bool tend(struct feed_subscriber *s, int64_t now_ms)
{
    s->due_ms = INT64_MAX;
    lock(s);
    for (uint32_t i = 0; i < s->tap_count; i++) {
        int64_t due_ms = tend_tap(s, &s->taps[i], now_ms);
        s->due_ms = due_ms < s->due_ms ? due_ms : s->due_ms;
    }
    bool stopping = s->stopping;
    unlock(s);
    return !stopping;
}

/* --- the thread: what comes --- */

/* Opens one message and hands it up; whether it was of this cluster. */
static bool take_message(struct feed_subscriber *s, struct tap *tap, const uint8_t *sealed,
                         size_t size)
{
    size_t plain_size = 0;

    lock(s);
    const bool opened = seal_open(&s->ring, sealed, size, s->plain, &plain_size);
    bool wanted = tap->followed && !tap->moved && !s->stopping;
    uint64_t source = tap->source;
    tap->away_ms = opened ? INT64_MAX : tap->away_ms;
    unlock(s);
    if (!opened) {
        feed_count(&s->counts.refused, 1);
        return false;
    }
    if (!wanted) {
        return true;
    }
    if (s->config.received(s->config.user, source,
                           (struct fly_bytes){.data = s->plain, .size = plain_size})) {
        feed_count(&s->counts.messages, 1);
        feed_count(&s->counts.bytes, size);
    } else {
        feed_count(&s->counts.dropped, 1);
    }
    return true;
}

/* The greeting or a length is whole. False: it is not to be talked to. */
static bool take_head(struct feed_subscriber *s, struct tap *tap)
{
    uint64_t size = 0;

    if (!tap->greeted) {
        tap->greeted = sp_greeting_is(tap->head, SP_PUB);
        feed_count(&s->counts.opened, tap->greeted ? 1 : 0);
        tap->head_size = 0;
        return tap->greeted;
    }
    for (size_t i = 0; i < SP_LENGTH_SIZE; i++) {
        size = size << 8 | tap->head[i];
    }
    tap->size = (size_t)size;
    if (size == 0) { /* there is no body to wait for */
        (void)take_message(s, tap, NULL, 0);
        tap->head_size = 0;
    }
    return size <= FEED_MESSAGE_MAX;
}

/* How many bytes of the message that is coming are in data[size]; 0: no memory. */
static size_t take_body(struct feed_subscriber *s, struct tap *tap, const uint8_t *data,
                        size_t size, int64_t now_ms)
{
    const uint8_t *whole = data;
    size_t missing = tap->size - tap->have;
    size_t part = size < missing ? size : missing;

    if (part < tap->size) { /* not whole in this read */
        if (tap->message == NULL && (tap->message = malloc(tap->size)) == NULL) {
            return 0;
        }
        memcpy(tap->message + tap->have, data, part);
        whole = tap->message;
    }
    tap->have += part;
    if (tap->have == tap->size) {
        if (take_message(s, tap, whole, tap->size)) {
            pulse_heard(&tap->pulse, now_ms);
        }
        free(tap->message);
        tap->message = NULL;
        tap->head_size = tap->size = tap->have = 0;
    }
    return part;
}

static bool take_bytes(struct feed_subscriber *s, struct tap *tap, const uint8_t *data, size_t size,
                       int64_t now_ms)
{
    while (size > 0) {
        size_t part = sizeof tap->head - tap->head_size;
        if (part > 0) {
            part = part < size ? part : size;
            memcpy(tap->head + tap->head_size, data, part);
            tap->head_size += part;
            if (tap->head_size == sizeof tap->head && !take_head(s, tap)) {
                return false;
            }
        } else if ((part = take_body(s, tap, data, size, now_ms)) == 0) {
            return false;
        }
        data += part;
        size -= part;
    }
    return true;
}

static bool greet(struct feed_subscriber *s, struct tap *tap, int64_t now_ms)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = tap};
    uint8_t greeting[SP_GREETING_SIZE];

    sp_greeting(SP_SUB, greeting);
    if (send(tap->fd, greeting, sizeof greeting, MSG_NOSIGNAL) != sizeof greeting ||
        epoll_ctl(s->epoll, EPOLL_CTL_MOD, tap->fd, &event) != 0) {
        return false;
    }
    tap->connected = true;
    pulse_connected(&tap->pulse, now_ms);
    return true;
}

static void hear(struct feed_subscriber *s, struct tap *tap, int64_t now_ms)
{
    if (!tap->connected) { /* or refused: then this fails */
        if (!greet(s, tap, now_ms)) {
            lose(s, tap, now_ms);
        }
        return;
    }
    for (int i = 0; i < READS_MAX; i++) {
        ssize_t size = recv(tap->fd, s->bytes, sizeof s->bytes, 0);
        if (size < 0 && sp_later()) {
            return;
        }
        if (size <= 0 || !take_bytes(s, tap, s->bytes, (size_t)size, now_ms)) {
            lose(s, tap, now_ms);
            return;
        }
        if ((size_t)size < sizeof s->bytes) {
            return; /* epoll tells of more */
        }
    }
}

static void ready(struct feed_subscriber *s, struct tap *tap, int64_t now_ms)
{
    hear(s, tap, now_ms);
    int64_t due_ms = pulse_deadline(&tap->pulse);
    s->due_ms = due_ms < s->due_ms ? due_ms : s->due_ms;
}

static int wait_ms(const struct feed_subscriber *s, int64_t now_ms)
{
    if (s->due_ms == INT64_MAX) {
        return -1;
    }
    return s->due_ms > now_ms ? (int)(s->due_ms - now_ms) : 0;
}

static void *run(void *user)
{
    struct feed_subscriber *s = user;
    struct epoll_event events[EVENTS_MAX];
    int64_t now_ms = fly_clock_boot_ms();
    bool goes_on = tend(s, now_ms);

    while (goes_on) {
        int count = epoll_wait(s->epoll, events, EVENTS_MAX, wait_ms(s, now_ms));
        bool told = false;
        now_ms = fly_clock_boot_ms();
        for (int i = 0; i < count; i++) {
            if (events[i].data.ptr == NULL) {
                uint64_t times = 0;
                told = read(s->wake, &times, sizeof times) > 0;
            } else {
                ready(s, events[i].data.ptr, now_ms);
            }
        }
        /* who is silent is known only when all that waited was read */
        if (told || (now_ms >= s->due_ms && count < EVENTS_MAX)) {
            goes_on = tend(s, now_ms);
        }
    }
    return NULL;
}

/* --- callers --- */

static void wake(struct feed_subscriber *s)
{
    uint64_t one = 1;

    (void)!write(s->wake, &one, sizeof one); /* a full counter wakes as well */
}

/* Without the thread. */
static void discard(struct feed_subscriber *s)
{
    for (uint32_t i = 0; i < s->tap_count; i++) {
        hang_up(s, &s->taps[i]);
    }
    if (s->epoll >= 0) {
        (void)close(s->epoll);
    }
    if (s->wake >= 0) {
        (void)close(s->wake);
    }
    (void)pthread_mutex_destroy(&s->lock);
    seal_ring_wipe(&s->ring);
    free(s);
}

enum fly_status feed_subscriber_create(struct feed_subscriber **out,
                                       const struct feed_subscriber_config *config)
{
    struct feed_subscriber *s = calloc(1, sizeof *s);
    struct epoll_event event = {.events = EPOLLIN};

    if (s == NULL) {
        return FLY_RESOURCE_EXHAUSTED;
    }
    s->config = *config;
    s->ring = *config->ring;
    s->config.ring = &s->ring;
    fly_rng_seed(&s->rng, (uint64_t)fly_clock_boot_us());
    FLY_CHECK(pthread_mutex_init(&s->lock, NULL) == 0);
    s->epoll = epoll_create1(EPOLL_CLOEXEC);
    s->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (s->epoll < 0 || s->wake < 0 || epoll_ctl(s->epoll, EPOLL_CTL_ADD, s->wake, &event) != 0 ||
        !sp_thread_start(&s->thread, "feed-in", run, s)) {
        discard(s);
        return FLY_RESOURCE_EXHAUSTED;
    }
    *out = s;
    return FLY_OK;
}

static struct tap *find_tap(struct feed_subscriber *s, const char *url)
{
    for (uint32_t i = 0; i < s->tap_count; i++) {
        if (strcmp(s->taps[i].url, url) == 0) {
            return &s->taps[i];
        }
    }
    return NULL;
}

/* A place for one more url: one that is free, or that of who has been away for longest. */
static struct tap *vacant_tap(struct feed_subscriber *s)
{
    struct tap *longest = NULL;

    for (uint32_t i = 0; i < s->tap_count; i++) {
        struct tap *tap = &s->taps[i];
        if (!tap->followed) {
            return tap;
        }
        if (tap->away_ms != INT64_MAX && (longest == NULL || tap->away_ms < longest->away_ms)) {
            longest = tap;
        }
    }
    if (s->tap_count < FEED_URLS_MAX) {
        s->taps[s->tap_count].fd = -1;
        return &s->taps[s->tap_count++];
    }
    return longest;
}

/* Under the lock. */
static void unfollow(struct feed_subscriber *s, uint64_t source, const struct tap *but)
{
    for (uint32_t i = 0; i < s->tap_count; i++) {
        if (s->taps[i].source == source && &s->taps[i] != but) {
            s->taps[i].followed = false;
        }
    }
}

/* Under the lock. */
static bool follow(struct feed_subscriber *s, const char *url, const struct sp_address *address,
                   uint64_t source)
{
    struct tap *tap = find_tap(s, url);

    unfollow(s, source, tap);
    if (tap == NULL && (tap = vacant_tap(s)) == NULL) {
        return false;
    }
    if (strcmp(tap->url, url) != 0) {
        memcpy(tap->url, url, strlen(url) + 1);
        tap->address = *address;
        tap->moved = true;
    }
    if (tap->moved || !tap->followed) {
        tap->away_ms = fly_clock_boot_ms();
    }
    tap->source = source;
    tap->followed = true;
    return true;
}

enum fly_status feed_subscriber_follow(struct feed_subscriber *s, const char *url, uint64_t source,
                                       struct fly_error *error)
{
    struct sp_address address;

    if (!sp_address_parse(url, &address)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "feed %.64s: not a numeric address", url);
    }
    lock(s);
    bool followed = follow(s, url, &address, source);
    unlock(s);
    if (!followed) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                             "feed %s: already subscribed to the maximum of %d feeds", url,
                             FEED_URLS_MAX);
    }
    wake(s);
    return FLY_OK;
}

void feed_subscriber_unfollow(struct feed_subscriber *s, uint64_t source)
{
    lock(s);
    unfollow(s, source, NULL);
    unlock(s);
    wake(s);
}

void feed_subscriber_set_ring(struct feed_subscriber *s, const struct seal_ring *ring)
{
    lock(s);
    s->ring = *ring;
    unlock(s);
}

void feed_subscriber_counters(struct feed_subscriber *s, struct feed_counters *out)
{
    feed_counts_read(&s->counts, out);
}

void feed_subscriber_destroy(struct feed_subscriber *s)
{
    lock(s);
    s->stopping = true;
    unlock(s);
    wake(s);
    FLY_CHECK(pthread_join(s->thread, NULL) == 0);
    discard(s);
}

#include "node/events/event_feed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    FEED_WAITING_MAX = 32 << 20,
    FEED_TELL_MS = 60000, /* what the feed refused is told once in so long */
};

/* A message of the feed on its way to the loop. */
struct feed_letter {
    uint64_t source;
    size_t size;
    uint8_t bytes[];
};

_Static_assert((int)EVENT_HEAD_BYTES_MAX <= (int)FEED_HEARTBEAT_MAX, "the feed takes heartbeats");

static bool keep_repeat(struct event_feed *feed, uint64_t source, struct fly_bytes message)
{
    const int64_t now_ms = fly_clock_boot_ms();

    FLY_CHECK(pthread_mutex_lock(&feed->repeats_lock) == 0);
    const bool is_kept = repeats_keep(&feed->repeats, source, message, now_ms);
    FLY_CHECK(pthread_mutex_unlock(&feed->repeats_lock) == 0);
    return is_kept;
}

static void hand_on(void *streams, uint64_t source, struct fly_bytes message, int64_t heard_ms)
{
    streams_receive(streams, source, message, heard_ms);
}

void event_feed_take_repeats(struct event_feed *feed, struct streams *streams, int64_t now_ms)
{
    if (feed->subscriber != NULL) {
        FLY_CHECK(pthread_mutex_lock(&feed->repeats_lock) == 0);
        repeats_take(&feed->repeats, now_ms, hand_on, streams);
        FLY_CHECK(pthread_mutex_unlock(&feed->repeats_lock) == 0);
    }
}

/* Runs on the thread of the feed. */
static bool on_feed(void *user, uint64_t source, struct fly_bytes message)
{
    struct event_feed *feed = user;
    struct feed_letter *letter = NULL;

    if (keep_repeat(feed, source, message)) {
        return true;
    }
    if (atomic_fetch_add(&feed->waiting, message.size) > FEED_WAITING_MAX ||
        (letter = malloc(sizeof *letter + message.size)) == NULL) {
        atomic_fetch_sub(&feed->waiting, message.size);
        return false;
    }
    letter->source = source;
    letter->size = message.size;
    memcpy(letter->bytes, message.data, message.size);
    if (!mailbox_post(feed->mailbox, MAIL_STREAM, MAIL_FEED, letter)) {
        atomic_fetch_sub(&feed->waiting, message.size);
        free(letter);
        return false;
    }
    return true;
}

void event_feed_take(struct event_feed *feed, struct streams *streams, void *what, int64_t now_ms)
{
    struct feed_letter *letter = what;

    streams_receive(streams, letter->source,
                    (struct fly_bytes){.data = letter->bytes, .size = letter->size}, now_ms);
    atomic_fetch_sub(&feed->waiting, letter->size);
    free(letter);
}

enum fly_status event_feed_open(struct event_feed *feed, const struct seal_ring *ring,
                                const struct config_address *listen, uint64_t seed,
                                struct fly_error *error)
{
    char address[CONFIG_ADDRESS_TEXT_SIZE];
    char url[CONFIG_ADDRESS_TEXT_SIZE + 8];
    const struct feed_subscriber_config config = {.ring = ring, .received = on_feed, .user = feed};

    feed->repeats_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    enum fly_status status = feed_subscriber_create(&feed->subscriber, &config);
    if (status == FLY_OK && listen != NULL) {
        config_address_format(listen->host, listen->port, address);
        (void)snprintf(url, sizeof url, "tcp://%s", address);
        status = feed_publisher_create(&feed->publisher, url, ring, seed, error);
    }
    return status;
}

static struct fly_bytes body_of(void *user, uint64_t seq)
{
    const struct stream *st = user;

    return retain_at(&st->retain, seq);
}

static void send_out(void *publisher, struct fly_bytes message)
{
    if (repeats_is_heartbeat(message)) {
        feed_publish_heartbeat(publisher, message);
    } else {
        feed_publish(publisher, message);
    }
}

void event_feed_publish(struct event_feed *feed, struct stream *st, struct outlet *o,
                        int64_t now_ms, int64_t into_round_ms)
{
    if (st == NULL || !st->local) {
        o->resets = 0;
        return;
    }
    if (o->resets != st->resets) { /* another log, or one that was read again */
        o->resets = st->resets;
        flush_init(&o->flush, feed->flush_interval_ms, st->retain.last, now_ms);
    }
    flush_note(&o->flush, st->retain.last);
    const struct flush_source source = {
        .slice = st->tag, .incarnation = st->incarnation, .body = body_of, .user = st};
    if (flush_run(&o->flush, &source, now_ms, feed->message, send_out, feed->publisher)) {
        flush_hasten(&o->flush, into_round_ms);
    }
}

/* Somebody publishes what is not to be believed, or more than we can take: once a minute at most,
 * and at the end. unsealed: not of this cluster; disbelieved: of who does not lead that slice, or
 * nonsense. */
void event_feed_log_refused(struct event_feed *feed, struct streams *streams, int64_t now_ms,
                            bool last)
{
    struct feed_counters c;

    if (feed->subscriber == NULL || (now_ms < feed->tell_ms && !last)) {
        return;
    }
    feed_subscriber_counters(feed->subscriber, &c);
    uint64_t disbelieved = streams_refused(streams, last ? INT64_MAX : now_ms);
    uint64_t sum = c.refused + c.dropped + disbelieved;
    if (sum != feed->refused) {
        feed->refused = sum;
        feed->tell_ms = now_ms + FEED_TELL_MS;
        fly_log_warn("feed.refused", F_U64("unsealed", c.refused),
                     F_U64("disbelieved", disbelieved), F_U64("dropped", c.dropped),
                     F_U64("taken", c.messages));
    }
}

void event_feed_close(struct event_feed *feed)
{
    if (feed->subscriber != NULL) {
        feed_subscriber_destroy(feed->subscriber);
        feed->subscriber = NULL;
    }
    if (feed->publisher != NULL) {
        feed_publisher_destroy(feed->publisher);
        feed->publisher = NULL;
    }
}

/*
 * event_feed - publishes the events of the slices that this node leads, and receives all others.
 *
 * The publisher sends events in batches, so that a busy slice does not wake every node for each
 * change. Messages arrive on the subscriber's thread, and reach the streams through the loop's
 * mailbox. A heartbeat without news waits for the loop's next turn instead (core/repeats.h). The
 * feed may drop a message, because a stream notices the gap and asks the slice's owner.
 */
#ifndef FLY_NODE_EVENTS_EVENT_FEED_H
#define FLY_NODE_EVENTS_EVENT_FEED_H

#include <pthread.h>
#include <stdatomic.h>

#include "node/cluster/peers/mailbox.h"
#include "node/cluster/peers/streams.h"
#include "node/config/config.h"
#include "node/events/core/repeats.h"
#include "proto/events/flush.h"
#include "proto/feed/feed.h"

/* Events of a slice that is led here, on their way to all. */
struct outlet {
    struct flush flush;
    uint64_t resets; /* of the stream that flush counts; 0: none yet */
};

/* The caller sets the first two members, and zeroes the others. */
struct event_feed {
    struct mailbox *mailbox;
    int64_t flush_interval_ms;
    struct feed_publisher *publisher; /* NULL: this node has no slice */
    struct feed_subscriber *subscriber;
    atomic_size_t waiting; /* bytes in the mailbox */
    uint64_t refused;      /* messages, as last logged */
    int64_t tell_ms;       /* no refusal is logged before this time */
    pthread_mutex_t repeats_lock;
    struct repeats repeats;
    uint8_t message[FLUSH_MESSAGE_BYTES];
};

/* `listen` is the publisher's address, or NULL. */
enum fly_status event_feed_open(struct event_feed *feed, const struct seal_ring *ring,
                                const struct config_address *listen, uint64_t seed,
                                struct fly_error *error);
void event_feed_close(struct event_feed *feed);
/* Consumes a letter of the kind MAIL_FEED. */
void event_feed_take(struct event_feed *feed, struct streams *streams, void *what, int64_t now_ms);
/* Hands on the heartbeats that did not wake the loop. Each turn does so before it reads a slice's
 * age. */
void event_feed_take_repeats(struct event_feed *feed, struct streams *streams, int64_t now_ms);
/* Sends what is due. `st` may be NULL. `into_round_ms` aligns the heartbeats of all nodes. */
void event_feed_publish(struct event_feed *feed, struct stream *st, struct outlet *o,
                        int64_t now_ms, int64_t into_round_ms);
void event_feed_log_refused(struct event_feed *feed, struct streams *streams, int64_t now_ms,
                            bool last);

#endif

/* event_feed - publishes the events of this node's slices, and receives those of the others. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/events/event_pub.h"
#include "node/loop/cluster/parts.h"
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

/* Runs on the thread of the feed. */
static bool on_feed(void *user, uint64_t source, struct fly_bytes message)
{
    struct node *n = user;
    struct feed_letter *letter = NULL;

    if (atomic_fetch_add(&n->feed_waiting, message.size) > FEED_WAITING_MAX ||
        (letter = malloc(sizeof *letter + message.size)) == NULL) {
        atomic_fetch_sub(&n->feed_waiting, message.size);
        return false;
    }
    letter->source = source;
    letter->size = message.size;
    memcpy(letter->bytes, message.data, message.size);
    if (!mailbox_post(&n->mailbox, MAIL_STREAM, MAIL_FEED, letter)) {
        atomic_fetch_sub(&n->feed_waiting, message.size);
        free(letter);
        return false;
    }
    return true;
}

void node_take_feed(struct node *n, void *what, struct owner_now now)
{
    struct feed_letter *letter = what;

    streams_receive(n->streams, letter->source,
                    (struct fly_bytes){.data = letter->bytes, .size = letter->size}, now.boot_ms);
    atomic_fetch_sub(&n->feed_waiting, letter->size);
    free(letter);
}

static void on_link_down(void *user, const struct node_id *id)
{
    struct node *n = user;

    if (n->gossip != NULL) {
        gossip_thread_hint_down(n->gossip, id);
    }
}

static void on_event(void *user, const struct event *event)
{
    struct node *n = user;

    registry_event(n->registry, event);
    if (n->events_pub != NULL) {
        event_pub_send(n->events_pub, event);
    }
    node_dash_observer(n).event(n, event);
}

static struct owner *owner_here(void *user, uint32_t tag)
{
    const struct node *n = user;

    return router_owner(n->router, tag);
}

void node_make_streams(struct node *n)
{
    const struct links_config links = {
        .identity = &n->identity, .mailbox = &n->mailbox, .down = on_link_down, .user = n};

    n->seen = seen_init(calloc(1, seen_size()), node_random_u64());
    n->peers = peers_init(calloc(1, peers_size()), node_random_u64());
    if (n->run != NULL) {
        n->links = links_create(&links);
    }
    struct streams_config streams = {.tag = n->tag,
                                     .catalog = n->catalog,
                                     .directory = &n->directory,
                                     .links = n->links,
                                     .feed = n->subscriber,
                                     .seed = node_random_u64(),
                                     .seen = n->seen,
                                     .observer = node_dash_observer(n)};
    streams.observer.event = on_event;
    n->streams = streams_create(&streams);
    n->registry = registry_create(&(struct registry_config){
        .streams = n->streams, .links = n->links, .owner = owner_here, .user = n});
}

static enum fly_status make_feed(struct node *n, struct fly_error *error)
{
    char address[CONFIG_ADDRESS_TEXT_SIZE];
    char url[CONFIG_ADDRESS_TEXT_SIZE + 8];
    struct seal_ring ring;
    enum fly_status status = FLY_OK;

    seal_ring_derive(&ring, &n->keys.view.group, SEAL_FEED, n->identity.record.id);
    const struct feed_subscriber_config config = {.ring = &ring, .received = on_feed, .user = n};
    status = feed_subscriber_create(&n->subscriber, &config);
    if (status == FLY_OK && n->tag != 0) {
        config_address_format(n->run->pub.host, n->run->pub.port, address);
        (void)snprintf(url, sizeof url, "tcp://%s", address);
        status = feed_publisher_create(&n->publisher, url, &ring, node_random_u64(), error);
    }
    seal_ring_wipe(&ring);
    return status;
}

/* Before anything dials or is dialled: nng's feed sockets. */
enum fly_status node_open_feed(struct node *n, struct fly_error *error)
{
    return n->run != NULL ? make_feed(n, error) : FLY_OK;
}

static struct fly_bytes body_of(void *user, uint64_t seq)
{
    const struct stream *st = user;

    return retain_at(&st->retain, seq);
}

static void send_out(void *publisher, struct fly_bytes message)
{
    feed_publish(publisher, message);
}

static void publish(struct node *n, uint32_t tag, struct outlet *o, struct owner_now now)
{
    const int64_t now_ms = now.boot_ms;
    struct stream *st = streams_find(n->streams, tag);

    if (st == NULL || !st->local) {
        o->resets = 0;
        return;
    }
    if (o->resets != st->resets) { /* another log, or one that was read again */
        o->resets = st->resets;
        flush_init(&o->flush, n->run->flush_interval_ms, st->retain.last, now_ms);
    }
    flush_note(&o->flush, st->retain.last);
    const struct flush_source source = {
        .slice = st->tag, .incarnation = st->incarnation, .body = body_of, .user = st};
    if (flush_run(&o->flush, &source, now_ms, n->feed_message, send_out, n->publisher)) {
        flush_hasten(&o->flush, node_into_round_ms(now, FLUSH_HEARTBEAT_MS));
    }
}

void node_publish(struct node *n, struct owner_now now)
{
    if (n->publisher == NULL) {
        return;
    }
    if (n->standing_begun) {
        publish(n, n->tag, &n->outlet, now);
    }
    for (size_t i = 0; i < STANDBYS_MAX && n->standby_count > 0; i++) {
        if (n->standbys[i].leads) {
            publish(n, n->standbys[i].tag, &n->standbys[i].outlet, now);
        }
    }
}

/* Somebody publishes what is not to be believed, or more than we can take: once a minute at most,
 * and at the end. unsealed: not of this cluster; disbelieved: of who does not lead that slice, or
 * nonsense. */
void node_log_refused_feed(struct node *n, int64_t now_ms, bool last)
{
    struct feed_counters c;

    if (n->subscriber == NULL || (now_ms < n->feed_tell_ms && !last)) {
        return;
    }
    feed_subscriber_counters(n->subscriber, &c);
    uint64_t disbelieved = streams_refused(n->streams);
    uint64_t sum = c.refused + c.dropped + disbelieved;
    if (sum != n->feed_refused) {
        n->feed_refused = sum;
        n->feed_tell_ms = now_ms + FEED_TELL_MS;
        fly_log_warn("feed.refused", F_U64("unsealed", c.refused),
                     F_U64("disbelieved", disbelieved), F_U64("dropped", c.dropped),
                     F_U64("taken", c.messages));
    }
}

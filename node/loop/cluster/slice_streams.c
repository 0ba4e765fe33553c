/*
 * slice_streams - connects the event feed to the node. The loop knows which slices this node leads,
 * and who observes the events that arrive.
 */
#include <stdlib.h>

#include "node/events/event_pub.h"
#include "node/loop/cluster/parts.h"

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

    PLATFORM_CALL(n->hooks, event, n, event);
    if (n->events_pub != NULL) {
        event_pub_send(n->events_pub, event);
    }
    node_dash_observer(n).event(n, event);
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
                                     .feed = n->feed.subscriber,
                                     .seed = node_random_u64(),
                                     .seen = n->seen,
                                     .observer = node_dash_observer(n)};
    streams.observer.event = on_event;
    n->streams = streams_create(&streams);
}

/* Before anything dials or is dialled: nng's feed sockets. */
enum fly_status node_open_feed(struct node *n, struct fly_error *error)
{
    struct seal_ring ring;

    if (n->run == NULL) {
        return FLY_OK;
    }
    n->feed.mailbox = &n->mailbox;
    n->feed.flush_interval_ms = n->run->flush_interval_ms;
    seal_ring_derive(&ring, &n->keys.view.group, SEAL_FEED, n->identity.record.id);
    const enum fly_status status = event_feed_open(
        &n->feed, &ring, n->tag != 0 ? &n->run->pub : NULL, node_random_u64(), error);
    seal_ring_wipe(&ring);
    return status;
}

static void publish(struct node *n, uint32_t tag, struct outlet *outlet, struct owner_now now)
{
    event_feed_publish(&n->feed, streams_find(n->streams, tag), outlet, now.boot_ms,
                       node_into_round_ms(now, FLUSH_HEARTBEAT_MS));
}

void node_publish(struct node *n, struct owner_now now)
{
    if (n->feed.publisher == NULL) {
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

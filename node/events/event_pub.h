/*
 * event_pub - events for stock nng SUB sockets (--events-pub).
 *
 *   message   TYPE "." REGION " " MAP        vm_started.SIN <msgpack>
 *
 * The map has the fields of `flyrpc watch --json`, without the cursor.
 */
#ifndef FLY_NODE_EVENTS_EVENT_PUB_H
#define FLY_NODE_EVENTS_EVENT_PUB_H

#include "proto/events/event.h"
#include "proto/feed/feed.h"

/* Never waits. Encodes nothing while nobody subscribes. */
void event_pub_send(struct feed_publisher *publisher, const struct event *event);

#endif

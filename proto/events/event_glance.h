/* event_glance - the first fields of an event's body, by which a reader can pass over the event. */
#ifndef FLY_WIRE_EVENT_GLANCE_H
#define FLY_WIRE_EVENT_GLANCE_H

#include "proto/events/event.h"

struct event_glance {
    uint64_t seq;
    uint8_t type;
    int64_t time_ms;
    char machine[EVENT_NAME_SIZE];
};

/* The body must be valid, as those of a ring are. */
void event_glance(struct fly_bytes body, struct event_glance *out);

#endif

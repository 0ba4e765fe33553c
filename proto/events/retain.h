/*
 * retain - the newest events of a slice, encoded, for replay to watchers (DESIGN 6).
 *
 * A ring bounded twice: by count and by bytes; the oldest make room. Sequence numbers are
 * consecutive. Pure; memory is the caller's.
 */
#ifndef FLY_WIRE_RETAIN_H
#define FLY_WIRE_RETAIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/events/event.h"

enum { RETAIN_SEEK_MAX = 1024 };

struct retain_entry {
    uint32_t offset;
    uint16_t size;
    uint16_t machine; /* a hash of its name, for retain_seek */
};

struct retain {
    struct retain_entry *entries; /* ring, by seq % events_max */
    uint8_t *bytes;
    uint32_t events_max;
    uint32_t bytes_max;
    uint32_t count;
    uint32_t write_at;
    uint64_t last; /* seq of the newest, or where the next one will follow */
};

/* bytes_max ≥ EVENT_BODY_BYTES_MAX. */
size_t retain_size(uint32_t events_max, uint32_t bytes_max);
void retain_init(struct retain *r, void *memory, uint32_t events_max, uint32_t bytes_max);
/* Empties the ring; the next event is last + 1. */
void retain_start(struct retain *r, uint64_t last);
/* Takes the events behind `last` back, to be added again; those before stay as far as they are
 * there. */
void retain_back(struct retain *r, uint64_t last);
/* event->seq must be last + 1. */
void retain_add(struct retain *r, const struct event *event);
/* The same, if the caller has encoded the event. */
void retain_add_body(struct retain *r, const struct event *event, struct fly_bytes body);
/* Puts the event before the first one, whose number must follow. False: there is no room for it. */
bool retain_add_before(struct retain *r, const struct event *event);
uint64_t retain_first(const struct retain *r);
/* The encoded body of event `seq`; size 0 when it is not there. */
struct fly_bytes retain_at(const struct retain *r, uint64_t seq);
/* Goes back from `seq` to an event that may concern the machine, whose name may have any case. It
 * also stops at the ring's first event, and after RETAIN_SEEK_MAX events, so that the caller sees
 * how old they are. Returns `seq` if the name is empty, or the ring lacks that event. */
uint64_t retain_seek(const struct retain *r, uint64_t seq, const char *machine);

#endif

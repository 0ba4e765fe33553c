/* event_parts - the maps of events, for event.c (bodies) and event_message.c. */
#ifndef FLY_WIRE_EVENT_PARTS_H
#define FLY_WIRE_EVENT_PARTS_H

#include <stddef.h>
#include <stdint.h>

#include <msgpack/pack.h>

#include "proto/base/bytes.h"
#include "proto/events/event.h"

/* Begins a map of so many pairs in what `w` writes. */
void event_pack_head(msgpack_packer *packer, struct fly_writer *w, size_t pairs);
void event_pack_pair(msgpack_packer *packer, unsigned key, uint64_t value);

/* The next key of a map; keys ascend strictly, so none is there twice. `last`: the one before, -1
 * at first. */
unsigned event_get_key(struct fly_reader *r, int64_t *last);
/* What is malformed fails the reader and leaves *out as it was. */
void event_get_body(struct fly_reader *r, uint32_t slice, uint64_t incarnation, struct event *out);

/* The largest body without a machine's labels and address. Programs that were written before those
 * existed may have buffers of this size. */
enum { EVENT_PLAIN_BYTES_MAX = 348 };

#endif

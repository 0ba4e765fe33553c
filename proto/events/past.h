/*
 * past - the events of a ring as bytes, and back: stored beside a slice's snapshot, so that a node
 * that starts from it can tell what led there.
 *
 *   "FLYPAST1" | BLAKE2b-128 of what follows | { u32 size | an EVENTS message }, the oldest first
 *
 * Nothing depends on it: whatever is wrong with it, the ring begins later. Pure.
 */
#ifndef FLY_WIRE_PAST_H
#define FLY_WIRE_PAST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/events/retain.h"

enum { PAST_EVENTS_MAX = 16384 }; /* copying them stops an owner's loop for a millisecond */

/* An upper bound of what past_encode writes. */
size_t past_size_max(const struct retain *r);
/* Copies the ring's newest events into out[past_size_max]; returns the size, 0 when it has none.
 * Not yet whole: past_seal must follow, on any thread. */
size_t past_encode(const struct retain *r, uint32_t slice, uint64_t incarnation, uint8_t *out);
void past_seal(uint8_t *data, size_t size);

/* Makes the ring hold the events up to `last`. False, and the ring is empty behind `last`: these
 * bytes are damaged, of another log, or do not reach it. */
bool past_decode(const uint8_t *data, size_t size, uint32_t slice, uint64_t incarnation,
                 uint64_t last, struct retain *into);

#endif

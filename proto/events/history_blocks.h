/*
 * history_blocks - events of a slice as they lie in its history's files, and travel from there.
 *
 *   { u32 size | BLAKE2b-128 of the message | an EVENTS message of that size }, the oldest first
 *
 * Numbers grow from block to block, with gaps where events are not known. Reading ends at the first
 * block that is not whole, as the last one after a crash may be. Pure.
 */
#ifndef FLY_WIRE_HISTORY_BLOCKS_H
#define FLY_WIRE_HISTORY_BLOCKS_H

#include "proto/events/retain.h"

enum {
    HISTORY_BLOCK_EVENTS = 256,
    HISTORY_BLOCK_MAX = 20 + EVENT_HEAD_BYTES_MAX + HISTORY_BLOCK_EVENTS * EVENT_BODY_BYTES_MAX,
};

/* A block of the ring's events from *from on, which moves past them; its size. It is not whole
 * before history_blocks_seal. */
size_t history_block_encode(const struct retain *r, uint32_t slice, uint64_t incarnation,
                            uint64_t *from, uint8_t out[static HISTORY_BLOCK_MAX]);
/* Of blocks that were just encoded; on any thread. */
void history_blocks_seal(uint8_t *data, size_t size);

/* The newest blocks that begin at `upto` or before, as many as fit into `max`, which one does.
 * *last: the last event in them. Size 0: there is none. */
struct fly_bytes history_blocks_cut(struct fly_bytes all, uint64_t upto, size_t max,
                                    uint64_t *last);
/* Fills the ring with their newest events up to `upto` that have no gap between them. */
void history_blocks_read(struct fly_bytes all, uint32_t slice, uint64_t incarnation, uint64_t upto,
                         struct retain *into);

#endif

/*
 * finished - keys whose VMs were destroyed a while ago: all that is left of them is that a late
 * retry gets the same answer.
 *
 * Only minted keys come here, in the order in which they are forgotten, 28 bytes each. What a key
 * of 16 bytes says beside its tag, time and chance can be computed. Once the log says SERIES, keys
 * that were launched and destroyed one behind the other share such a record, up to 16 of them.
 *
 * They are found block by block of that order. A block has a small table of its own, and knows when
 * its keys were minted: a new key is younger than all, and is looked for nowhere. So what a launch
 * costs does not grow with what is remembered. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_FINISHED_H
#define FLY_NODE_SLICE_CORE_STATE_FINISHED_H

#include "node/slice/core/base/chunks.h"
#include "node/slice/core/state/state.h"

enum { FINISHED_KEY_BYTES = 13, FINISHED_DIGEST_BYTES = 3, FINISHED_SERIES_MAX = 16 };

struct finished {
    uint32_t expires_s;    /* the low bits of slice time, rounded up */
    uint32_t number;       /* low part of the VM's; all of it 0: the key was cancelled */
    uint32_t subject : 24; /* shared.h */
    uint32_t number_high : 4;
    uint32_t more : 4;               /* keys behind this one, whose VMs have the next numbers */
    uint8_t key[FINISHED_KEY_BYTES]; /* without the mark before it and the check behind it */
    uint8_t digest[FINISHED_DIGEST_BYTES];
};

struct finished_block;

/* A ring of them, and what finds them. */
struct finished_ring {
    struct chunks items;
    uint32_t max;
    uint32_t first_slot; /* each key that a place may hold has a slot, from here on */
    uint32_t block_items;
    uint32_t block_count;
    struct finished_block *blocks;
    uint16_t *tables; /* two places for each item of a block */
};

size_t finished_size(uint32_t max);
/* memory: finished_size bytes, zeroed. max: a multiple of CHUNK_ITEMS. */
void finished_init(struct finished_ring *ring, void *memory, uint32_t max, uint32_t first_slot);

/* Puts it behind the others, and takes over its user's string. */
void finished_add(struct slice_state *s, const struct finished *f);
/* The same for one key, which becomes a part of the newest record where it can. */
void finished_join(struct slice_state *s, const struct finished *f);
/* SLICE_NONE: it is not here. */
uint32_t finished_find(const struct slice_state *s, const char *subject, const struct fly_key *key);
/* The oldest; NULL: there is none. */
const struct finished *finished_first(const struct slice_state *s);
void finished_drop_first(struct slice_state *s);
/* The i-th of the view's, in their order, and in *count how many stand behind each other there. */
const struct finished *finished_pictured(const struct slice_view *view, uint32_t i,
                                         uint32_t *count);
/* What is still known of the key in a slot: `brief` records (state.h). */
void finished_open(const struct slice_state *s, uint32_t slot, struct slice_record *out);
/* Whether a log could have made it. */
bool finished_possible(const struct slice_state *s, const struct finished *f);
uint32_t finished_mint_s(const struct finished *f);
int64_t finished_expires_ms(const struct slice_state *s, const struct finished *f);

static inline uint64_t finished_number(const struct finished *f)
{
    return (uint64_t)f->number_high << 32 | f->number;
}

static inline void finished_set_number(struct finished *f, uint64_t number)
{
    f->number = (uint32_t)number;
    f->number_high = number >> 32 & 0xf;
}

#endif

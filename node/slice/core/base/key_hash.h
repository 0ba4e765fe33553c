/*
 * key_hash - where a key stands in a slice's tables.
 *
 * Multiply-shift over the key's words (Dietzfelbinger 1996), with factors that nobody outside the
 * process knows: two keys collide no more often than by chance, whoever chose them. Keys that count
 * on from each other (key_next) get neighbouring values, and so share their places in memory. The
 * check of a minted key is left out: a brief record has none. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_BASE_KEY_HASH_H
#define FLY_NODE_SLICE_CORE_BASE_KEY_HASH_H

#include "proto/model/key.h"

struct key_hash {
    uint64_t factors[FLY_KEY_SIZE / 4];
    uint64_t offset;
};

void key_hash_init(struct key_hash *h, uint64_t seed);
uint32_t key_hash_of(const struct key_hash *h, const struct fly_key *key);
/* For tables that probe their neighbours: neighbouring values are set far apart. */
uint32_t key_hash_scatter(uint32_t hash);

#endif

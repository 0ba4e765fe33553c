#include "node/slice/core/base/key_hash.h"

#include "proto/base/bytes.h"
#include "proto/base/rng.h"

void key_hash_init(struct key_hash *h, uint64_t seed)
{
    struct fly_rng rng;

    fly_rng_seed(&rng, seed);
    for (unsigned i = 0; i < FLY_KEY_SIZE / 4; i++) {
        h->factors[i] = fly_rng_next(&rng);
    }
    h->offset = fly_rng_next(&rng);
}

uint32_t key_hash_scatter(uint32_t hash)
{
    return (uint32_t)(hash * UINT64_C(0x9e3779b97f4a7c15) >> 32);
}

uint32_t key_hash_of(const struct key_hash *h, const struct fly_key *key)
{
    const uint8_t *b = key->bytes;
    const unsigned shift = key_minted(key) ? 8 : 24; /* of the byte that counts on, in its word */
    const uint32_t last = fly_load_u32(b + 12);
    uint64_t sum = h->offset + h->factors[0] * fly_load_u32(b) +
                   h->factors[1] * fly_load_u32(b + 4) + h->factors[2] * fly_load_u32(b + 8) +
                   h->factors[3] * (last & ((UINT32_C(1) << shift) - 1));

    return (uint32_t)(sum >> 32) + (last >> shift & 0xff);
}

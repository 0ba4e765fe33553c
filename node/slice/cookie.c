#include "node/slice/cookie.h"

#include "proto/base/check.h"

enum { PLACE_SHIFT = 8, GENERATION_SHIFT = 24, KIND_SHIFT = 56 };

uint64_t cookie_encode(struct cookie t)
{
    FLY_CHECK(t.place < COOKIE_PLACES_MAX && t.step < COOKIE_STEPS_MAX);
    return (uint64_t)t.kind << KIND_SHIFT | (uint64_t)t.generation << GENERATION_SHIFT |
           (uint64_t)t.place << PLACE_SHIFT | t.step;
}

struct cookie cookie_decode(uint64_t cookie)
{
    return (struct cookie){.kind = (enum cookie_kind)(cookie >> KIND_SHIFT),
                           .generation = (uint32_t)(cookie >> GENERATION_SHIFT),
                           .place = (uint32_t)(cookie >> PLACE_SHIFT) % COOKIE_PLACES_MAX,
                           .step = (uint32_t)cookie % COOKIE_STEPS_MAX};
}

#include "node/slice/ticket.h"

#include "proto/base/check.h"

enum { PLACE_SHIFT = 8, GENERATION_SHIFT = 24, KIND_SHIFT = 56 };

uint64_t ticket_encode(struct ticket t)
{
    FLY_CHECK(t.place < TICKET_PLACES_MAX && t.step < TICKET_STEPS_MAX);
    return (uint64_t)t.kind << KIND_SHIFT | (uint64_t)t.generation << GENERATION_SHIFT |
           (uint64_t)t.place << PLACE_SHIFT | t.step;
}

struct ticket ticket_decode(uint64_t ticket)
{
    return (struct ticket){.kind = (enum ticket_kind)(ticket >> KIND_SHIFT),
                           .generation = (uint32_t)(ticket >> GENERATION_SHIFT),
                           .place = (uint32_t)(ticket >> PLACE_SHIFT) % TICKET_PLACES_MAX,
                           .step = (uint32_t)ticket % TICKET_STEPS_MAX};
}

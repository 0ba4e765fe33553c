#include "proto/base/index.h"

#include "proto/base/check.h"

enum { FIRST_PLACES = 8 };

static uint32_t place_count(uint32_t slot_max)
{
    uint32_t n = FIRST_PLACES;

    FLY_CHECK(slot_max <= UINT32_C(1) << 30);
    while (n < 2 * slot_max) {
        n *= 2;
    }
    return n;
}

size_t index_size(uint32_t slot_max)
{
    return place_count(slot_max) * sizeof(struct index_place);
}

void index_init(struct index *ix, void *memory, uint32_t slot_max)
{
    *ix = (struct index){
        .places = memory, .mask = FIRST_PLACES - 1, .full_mask = place_count(slot_max) - 1};
}

static void put(struct index *ix, struct index_place place)
{
    uint32_t i = place.hash & ix->mask;

    while (ix->places[i].slot != 0) {
        i = (i + 1) & ix->mask;
    }
    ix->places[i] = place;
}

/* An item of a run that wrapped around may land behind the old end, and past a place that is
 * emptied later. So the run that begins at the old end is placed again as well. */
static void double_places(struct index *ix)
{
    const uint32_t old_end = ix->mask + 1;

    ix->mask = 2 * old_end - 1;
    for (uint32_t i = 0; i < old_end || ix->places[i].slot != 0; i++) {
        const struct index_place place = ix->places[i];
        if (place.slot != 0) {
            ix->places[i] = (struct index_place){0};
            put(ix, place);
        }
    }
}

void index_add(struct index *ix, uint32_t hash, uint32_t slot)
{
    if (ix->count > ix->mask / 2 && ix->mask != ix->full_mask) {
        double_places(ix);
    }
    put(ix, (struct index_place){.hash = hash, .slot = slot + 1});
    ix->count++;
}

void index_drop(struct index *ix, uint32_t hash, uint32_t slot)
{
    uint32_t hole = hash & ix->mask;

    while (ix->places[hole].slot != slot + 1) {
        FLY_CHECK(ix->places[hole].slot != 0);
        hole = (hole + 1) & ix->mask;
    }
    /* Pull back every later place of the run that may stand in the hole (algorithm R). */
    for (uint32_t i = (hole + 1) & ix->mask; ix->places[i].slot != 0; i = (i + 1) & ix->mask) {
        uint32_t wanted = ix->places[i].hash & ix->mask;
        if (((i - wanted) & ix->mask) >= ((i - hole) & ix->mask)) {
            ix->places[hole] = ix->places[i];
            hole = i;
        }
    }
    ix->places[hole] = (struct index_place){0};
    ix->count--;
}

struct index_cursor index_search(const struct index *ix, uint32_t hash)
{
    return (struct index_cursor){.hash = hash, .place = hash & ix->mask};
}

uint32_t index_next(const struct index *ix, struct index_cursor *cursor)
{
    for (;;) {
        const struct index_place *p = &ix->places[cursor->place];
        if (p->slot == 0) {
            return UINT32_MAX;
        }
        cursor->place = (cursor->place + 1) & ix->mask;
        if (p->hash == cursor->hash) {
            return p->slot - 1;
        }
    }
}

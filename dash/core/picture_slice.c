/*
 * picture_slice - the slices of a picture, where they have machines, and how stale that makes a
 * region: as stale as the stalest slice there.
 */
#include <string.h>

#include "dash/core/picture_parts.h"
#include "proto/base/check.h"

/* Fibonacci hashing; tags are allotted at random. */
static uint32_t hash_tag(const struct picture *p, uint32_t tag)
{
    return (uint32_t)((tag ^ p->config.hash_seed) * UINT64_C(0x9e3779b97f4a7c15) >> 32);
}

struct picture_slice *picture_slice_find(const struct picture *p, uint32_t tag)
{
    struct index_cursor at = index_search(&p->by_tag, hash_tag(p, tag));

    for (;;) {
        uint32_t place = index_next(&p->by_tag, &at);
        if (place == UINT32_MAX) {
            return NULL;
        }
        if (p->slices[place].tag == tag) {
            return &p->slices[place];
        }
    }
}

struct picture_slice *picture_slice_in(struct picture *p, uint32_t tag)
{
    struct picture_slice *s = picture_slice_find(p, tag);
    uint32_t place = 0;

    FLY_CHECK(tag != 0);
    if (s != NULL) {
        return s;
    }
    while (place < p->slice_places && p->slices[place].tag != 0) {
        place++;
    }
    if (place == PICTURE_SLICES_MAX) {
        return NULL;
    }
    if (place == p->slice_places) {
        p->slice_places++;
    }
    s = &p->slices[place];
    *s = (struct picture_slice){.tag = tag, .first = PICTURE_NONE, .last_region = PICTURE_HOLE};
    index_add(&p->by_tag, hash_tag(p, tag), place);
    return s;
}

void picture_slice_empty(struct picture *p, struct picture_slice *s, uint8_t generation)
{
    uint32_t next;

    for (uint32_t i = s->first; i != PICTURE_NONE; i = next) {
        next = p->rows[i].next;
        if (generation == 0 || p->rows[i].generation != generation) {
            picture_machine_drop(p, i);
        }
    }
}

void picture_drop_slice(struct picture *p, uint32_t slice)
{
    struct picture_slice *s = picture_slice_find(p, slice);

    if (s != NULL) {
        picture_slice_empty(p, s, 0);
        index_drop(&p->by_tag, hash_tag(p, slice), (uint32_t)(s - p->slices));
        s->tag = 0;
    }
}

/* --- staleness --- */

static void set_stale(struct picture *p, uint32_t region, int64_t stale_ms)
{
    struct picture_region *r = &p->regions[region];
    bool was = r->stale_ms >= PICTURE_STALE_MS;

    r->stale_ms = stale_ms;
    if (was != (stale_ms >= PICTURE_STALE_MS)) {
        picture_region_touch(p, region);
    }
}

static void refresh_stale(struct picture *p, uint32_t region)
{
    int64_t most = 0;

    for (uint32_t w = 0; w < PICTURE_SLICE_WORDS; w++) {
        for (uint64_t bits = p->region_slices[region][w]; bits != 0; bits &= bits - 1) {
            int64_t ms = p->slices[w * 64 + (uint32_t)__builtin_ctzll(bits)].stale_ms;
            most = ms > most ? ms : most;
        }
    }
    set_stale(p, region, most);
}

bool picture_slice_silent(const struct picture_slice *s)
{
    return s->stale_ms >= PICTURE_STALE_MS;
}

/* Machines of the slice come to those of the region that are unreachable, or go. */
static void count_unreachable(struct picture *p, uint32_t region, uint32_t machines, bool in)
{
    p->regions[region].unreachable += in ? machines : -machines;
    p->unreachable_changed = true;
    picture_region_touch(p, region);
}

void picture_count_withheld(struct picture *p, uint32_t index, bool in)
{
    const struct picture_row *m = &p->rows[index];

    if (m->withheld && m->counted && !picture_slice_silent(&p->slices[m->slice])) {
        count_unreachable(p, p->region_of[index], 1, in);
    }
}

static void count_all_withheld(struct picture *p, const struct picture_slice *s, bool in)
{
    for (uint32_t i = s->withheld > 0 ? s->first : PICTURE_NONE; i != PICTURE_NONE;
         i = p->rows[i].next) {
        picture_count_withheld(p, i, in);
    }
}

void picture_set_withheld(struct picture *p, uint32_t index, bool withheld)
{
    struct picture_row *m = &p->rows[index];

    if (m->withheld != withheld) {
        picture_count_withheld(p, index, false);
        m->withheld = withheld;
        p->slices[m->slice].withheld += withheld ? 1 : UINT32_MAX;
        picture_count_withheld(p, index, true);
        p->unreachable_changed = true;
    }
}

void picture_withhold(struct picture *p, uint32_t slice, const char *name, bool withheld)
{
    const struct picture_slice *s = picture_slice_in(p, slice);
    const uint32_t index = s != NULL ? picture_machine_find(p, s, name) : PICTURE_NONE;

    if (index != PICTURE_NONE) {
        picture_set_withheld(p, index, withheld);
    }
}

size_t picture_unreachable(const struct picture *p, uint8_t *out)
{
    bool any = false;

    for (uint32_t place = 0; place < p->slice_places; place++) {
        const struct picture_slice *s = &p->slices[place];
        const bool silent = picture_slice_silent(s);
        for (uint32_t i = s->tag != 0 && (silent || s->withheld > 0) ? s->first : PICTURE_NONE;
             i != PICTURE_NONE; i = p->rows[i].next) {
            if (silent || p->rows[i].withheld) {
                out[i / 8] |= (uint8_t)(1u << i % 8);
                any = true;
            }
        }
    }
    return any ? (p->count + 7) / 8 : 0;
}

bool picture_take_unreachable(struct picture *p)
{
    bool changed = p->unreachable_changed;

    p->unreachable_changed = false;
    return changed;
}

void picture_hear(struct picture *p, uint32_t slice, int64_t stale_ms)
{
    struct picture_slice *s = picture_slice_in(p, slice);

    if (s == NULL) {
        p->refused++;
        return;
    }
    int64_t was_ms = s->stale_ms;
    bool was_silent = picture_slice_silent(s);
    if (!was_silent && stale_ms >= PICTURE_STALE_MS) {
        count_all_withheld(p, s, false);
    }
    s->stale_ms = stale_ms > 0 ? stale_ms : 0;
    if (was_silent) {
        count_all_withheld(p, s, true);
    }
    p->unreachable_changed |= was_silent != picture_slice_silent(s) && s->first != PICTURE_NONE;
    for (uint32_t w = 0; w < PICTURE_REGION_WORDS; w++) {
        for (uint64_t bits = s->regions[w]; bits != 0; bits &= bits - 1) {
            uint32_t region = w * 64 + (uint32_t)__builtin_ctzll(bits);
            int64_t most_ms = p->regions[region].stale_ms;
            if (was_silent != picture_slice_silent(s)) {
                count_unreachable(p, region, p->shares[s - p->slices][region], !was_silent);
            }
            if (s->stale_ms >= most_ms) {
                set_stale(p, region, s->stale_ms);
            } else if (was_ms == most_ms) {
                refresh_stale(p, region); /* it was the stalest there */
            }
        }
    }
}

void picture_slice_enter(struct picture *p, struct picture_slice *s, uint16_t region)
{
    uint32_t place = (uint32_t)(s - p->slices);

    s->last_region = region;
    if (p->shares[place][region]++ == 0) {
        s->regions[region / 64] |= UINT64_C(1) << region % 64;
        p->region_slices[region][place / 64] |= UINT64_C(1) << place % 64;
        if (s->stale_ms > p->regions[region].stale_ms) {
            set_stale(p, region, s->stale_ms);
        }
    }
    if (picture_slice_silent(s)) {
        count_unreachable(p, region, 1, true);
    }
}

void picture_slice_leave(struct picture *p, struct picture_slice *s, uint16_t region)
{
    uint32_t place = (uint32_t)(s - p->slices);

    if (picture_slice_silent(s)) {
        count_unreachable(p, region, 1, false);
    }
    if (--p->shares[place][region] == 0) {
        s->regions[region / 64] &= ~(UINT64_C(1) << region % 64);
        p->region_slices[region][place / 64] &= ~(UINT64_C(1) << place % 64);
        if (s->stale_ms == p->regions[region].stale_ms) {
            refresh_stale(p, region);
        }
    }
}

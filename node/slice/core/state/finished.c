#include "node/slice/core/state/finished.h"

#include <string.h>

#include "node/slice/core/state/record.h"
#include "node/slice/core/state/state_parts.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

/* LAST: the byte of `key` that counts on. Those of one series differ in its lower half only. */
enum { BLOCK_ITEMS_MAX = 32768, BLOCKS_MIN = 8, LAST = FINISHED_KEY_BYTES - 1 };

struct finished_block {
    uint32_t mint_min_s;
    uint32_t mint_max_s;
    uint32_t mint_until_s; /* no key of this block or of one before it is younger */
};

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

static uint32_t block_items_of(uint32_t max)
{
    uint32_t items = BLOCK_ITEMS_MAX;

    while (items > max / BLOCKS_MIN) {
        items /= 2;
    }
    return items;
}

/* The oldest and the newest are partly used. */
static uint32_t block_count_of(uint32_t max)
{
    return max / block_items_of(max) + 2;
}

size_t finished_size(uint32_t max)
{
    return aligned(chunks_size(sizeof(struct finished), max)) +
           aligned(block_count_of(max) * sizeof(struct finished_block)) +
           (size_t)block_count_of(max) * 2 * block_items_of(max) * sizeof(uint16_t);
}

void finished_init(struct finished_ring *ring, void *memory, uint32_t max, uint32_t first_slot)
{
    uint8_t *at = memory;

    FLY_CHECK(first_slot + (uint64_t)max * FINISHED_SERIES_MAX < SLICE_NONE);
    *ring = (struct finished_ring){.max = max,
                                   .first_slot = first_slot,
                                   .block_items = block_items_of(max),
                                   .block_count = block_count_of(max)};
    chunks_init(&ring->items, at, sizeof(struct finished), max);
    at += aligned(chunks_size(sizeof(struct finished), max));
    ring->blocks = (struct finished_block *)(void *)at;
    at += aligned(ring->block_count * sizeof(struct finished_block));
    ring->tables = (uint16_t *)(void *)at;
}

/* Records are numbered as they came: that is their serial number. */
static uint32_t place_of(const struct finished_ring *ring, uint64_t serial)
{
    return (uint32_t)(serial % ring->max);
}

static uint32_t slot_of(const struct finished_ring *ring, uint64_t serial, uint32_t member)
{
    return ring->first_slot + place_of(ring, serial) * FINISHED_SERIES_MAX + member;
}

static uint16_t *table_of(const struct finished_ring *ring, uint64_t block)
{
    return ring->tables + block % ring->block_count * 2 * ring->block_items;
}

/* Where in a table the search for a key begins: at the same place for a whole series. */
static uint32_t start_of(const struct slice_state *s, const uint8_t key[static FINISHED_KEY_BYTES])
{
    struct fly_key first = {.bytes = {0}};

    memcpy(first.bytes, key, FINISHED_KEY_BYTES);
    first.bytes[LAST] -= key[LAST] % FINISHED_SERIES_MAX;
    return key_hash_scatter(key_hash_of(&s->key_hash, &first)) & (2 * s->finished.block_items - 1);
}

uint32_t finished_mint_s(const struct finished *f)
{
    return (uint32_t)f->key[3] << 24 | (uint32_t)f->key[4] << 16 | (uint32_t)f->key[5] << 8 |
           f->key[6];
}

static uint32_t later(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static void index_newest(struct slice_state *s, const struct finished *f)
{
    const struct finished_ring *ring = &s->finished;
    const uint64_t number = s->core.finished_end / ring->block_items;
    const uint32_t item = (uint32_t)(s->core.finished_end % ring->block_items);
    const uint32_t mint_s = finished_mint_s(f);
    struct finished_block *block = &ring->blocks[number % ring->block_count];
    uint16_t *table = table_of(ring, number);

    if (item == 0) {
        const uint64_t before = (number + ring->block_count - 1) % ring->block_count;
        *block = (struct finished_block){.mint_min_s = mint_s,
                                         .mint_until_s = ring->blocks[before].mint_until_s};
        memset(table, 0, (size_t)2 * ring->block_items * sizeof *table);
    }
    block->mint_min_s = mint_s < block->mint_min_s ? mint_s : block->mint_min_s;
    block->mint_max_s = later(block->mint_max_s, mint_s);
    block->mint_until_s = later(block->mint_until_s, mint_s);
    uint32_t at = start_of(s, f->key);
    while (table[at] != 0) {
        at = (at + 1) & (2 * ring->block_items - 1);
    }
    table[at] = (uint16_t)(item + 1);
}

void finished_add(struct slice_state *s, const struct finished *f)
{
    struct slice_core *core = &s->core;

    FLY_CHECK(core->totals.finished < s->finished.max - CHUNK_ITEMS);
    *(struct finished *)chunks_write(&s->finished.items,
                                     place_of(&s->finished, core->finished_end)) = *f;
    index_newest(s, f);
    core->finished_end++;
    core->totals.finished++;
}

/* Which of the record's keys this is; FINISHED_SERIES_MAX: none that it could have. */
static uint32_t member_of(const struct finished *f, const uint8_t key[static FINISHED_KEY_BYTES])
{
    bool same = memcmp(f->key, key, LAST) == 0 && key[LAST] >= f->key[LAST] &&
                key[LAST] / FINISHED_SERIES_MAX == f->key[LAST] / FINISHED_SERIES_MAX;

    return same ? (uint32_t)(key[LAST] - f->key[LAST]) : FINISHED_SERIES_MAX;
}

static bool goes_on(const struct finished *f, const struct finished *next)
{
    const uint32_t count = f->more + 1U;

    return count < FINISHED_SERIES_MAX && member_of(f, next->key) == count &&
           finished_number(f) != 0 && finished_number(next) == finished_number(f) + count &&
           next->subject == f->subject && next->expires_s == f->expires_s &&
           memcmp(next->digest, f->digest, sizeof f->digest) == 0;
}

void finished_join(struct slice_state *s, const struct finished *f)
{
    const uint32_t newest = place_of(&s->finished, s->core.finished_end - 1);

    if (s->core.totals.series && s->core.totals.finished > 0 &&
        goes_on(chunks_at(&s->finished.items, newest), f)) {
        ((struct finished *)chunks_write(&s->finished.items, newest))->more++;
        shared_give_back(&s->strings, f->subject);
    } else {
        finished_add(s, f);
    }
}

static uint32_t find_in(const struct slice_state *s, uint64_t block, const char *subject,
                        const uint8_t key[static FINISHED_KEY_BYTES])
{
    const struct finished_ring *ring = &s->finished;
    const uint16_t *table = table_of(ring, block);

    for (uint32_t at = start_of(s, key); table[at] != 0;
         at = (at + 1) & (2 * ring->block_items - 1)) {
        const uint64_t serial = block * ring->block_items + table[at] - 1;
        if (serial < s->core.finished_first) {
            continue;
        }
        const struct finished *f = chunks_at(&ring->items, place_of(ring, serial));
        const uint32_t member = member_of(f, key);
        if (member <= f->more && shared_is(&s->strings, f->subject, subject)) {
            return slot_of(ring, serial, member);
        }
    }
    return SLICE_NONE;
}

uint32_t finished_find(const struct slice_state *s, const char *subject, const struct fly_key *key)
{
    const struct finished_ring *ring = &s->finished;
    const uint32_t mint_s = key_mint_s(key);
    uint32_t slot = SLICE_NONE;

    if (s->core.totals.finished == 0 || !key_minted(key)) {
        return SLICE_NONE;
    }
    for (uint64_t number = (s->core.finished_end - 1) / ring->block_items;; number--) {
        const struct finished_block *block = &ring->blocks[number % ring->block_count];
        if (mint_s >= block->mint_min_s && mint_s <= block->mint_max_s) {
            slot = find_in(s, number, subject, key->bytes + 1);
        }
        if (slot != SLICE_NONE || mint_s > block->mint_until_s ||
            number * ring->block_items <= s->core.finished_first) {
            return slot;
        }
    }
}

const struct finished *finished_first(const struct slice_state *s)
{
    return s->core.totals.finished == 0
               ? NULL
               : chunks_at(&s->finished.items, place_of(&s->finished, s->core.finished_first));
}

void finished_drop_first(struct slice_state *s)
{
    const uint32_t place = place_of(&s->finished, s->core.finished_first);
    const struct finished *f = finished_first(s);

    FLY_CHECK(f != NULL);
    shared_give_back(&s->strings, f->subject);
    for (uint32_t member = 0; member <= f->more; member++) {
        record_forget(s, slot_of(&s->finished, s->core.finished_first, member));
    }
    s->core.finished_first++;
    s->core.totals.finished--;
    if (place % CHUNK_ITEMS == CHUNK_ITEMS - 1) {
        chunks_clear(&s->finished.items, place);
    }
}

const struct finished *finished_pictured(const struct slice_view *view, uint32_t i, uint32_t *count)
{
    const struct finished_ring *ring = &view->state->finished;
    const uint32_t place = place_of(ring, view->core.finished_first + i);
    const uint32_t left = view->core.totals.finished - i;

    *count = CHUNK_ITEMS - place % CHUNK_ITEMS < left ? CHUNK_ITEMS - place % CHUNK_ITEMS : left;
    return chunks_picture_at(&ring->items, place);
}

/* The latest time with these low bits at which a key can expire. */
int64_t finished_expires_ms(const struct slice_state *s, const struct finished *f)
{
    const int64_t period_s = INT64_C(1) << 32;
    const int64_t latest_s = (s->core.totals.slice_ms + SLICE_KEY_LIFE_MS) / 1000 + 1;
    const int64_t periods = (latest_s - f->expires_s) / period_s;

    return (f->expires_s + periods * period_s) * 1000;
}

bool finished_possible(const struct slice_state *s, const struct finished *f)
{
    const bool series = s->core.totals.series && finished_number(f) != 0 &&
                        f->key[LAST] % FINISHED_SERIES_MAX + f->more < FINISHED_SERIES_MAX;

    return (f->key[0] | f->key[1] | f->key[2]) != 0 && finished_expires_ms(s, f) > 0 &&
           finished_number(f) + f->more <= s->core.totals.vms_created && (f->more == 0 || series);
}

void finished_open(const struct slice_state *s, uint32_t slot, struct slice_record *out)
{
    const uint32_t at = slot - s->finished.first_slot;
    const struct finished *f = chunks_at(&s->finished.items, at / FINISHED_SERIES_MAX);
    const struct shared_string *subject = shared_at(&s->strings, f->subject, false);
    const uint32_t tag = (uint32_t)f->key[0] << 16 | (uint32_t)f->key[1] << 8 | f->key[2];
    uint8_t random[FLY_KEY_RANDOM_SIZE];

    *out = (struct slice_record){.kind = finished_number(f) == 0 ? RECORD_CANCELLED : RECORD_VM,
                                 .brief = true,
                                 .machine = SLICE_NONE,
                                 .expires_ms = finished_expires_ms(s, f)};
    memcpy(random, f->key + 7, sizeof random);
    random[sizeof random - 1] += at % FINISHED_SERIES_MAX;
    key_mint(&out->key, tag, finished_mint_s(f), random);
    memcpy(out->digest.bytes, f->digest, sizeof f->digest);
    memcpy(out->subject, subject->bytes, subject->size);
    if (out->kind == RECORD_VM) {
        out->number = finished_number(f) + at % FINISHED_SERIES_MAX;
        out->vm = vmid_make(s->core.totals.tag, out->number);
        out->state = VM_DESTROYED;
    }
}

#include "node/slice/core/base/shared.h"

#include <sodium.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { LOAD = 2 };

static const struct shared_string nothing;

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

size_t shared_size(uint32_t max)
{
    return aligned(chunks_size(sizeof(struct shared_string), max + 1)) +
           buckets_size(max + 1, LOAD);
}

static uint32_t hash_of(const struct shared *s, const void *bytes, size_t size)
{
    uint8_t key[crypto_shorthash_KEYBYTES] = {0};
    uint8_t hash[crypto_shorthash_BYTES];

    fly_store_u64(key, s->seed);
    (void)crypto_shorthash(hash, bytes, size, key);
    return fly_load_u32(hash);
}

static uint32_t hash_number(const void *user, uint32_t number)
{
    const struct shared *s = user;
    const struct shared_string *at = chunks_at(&s->strings, number);

    return hash_of(s, at->bytes, at->size);
}

void shared_init(struct shared *s, void *memory, uint32_t max, uint64_t seed)
{
    uint8_t *index =
        (uint8_t *)memory + aligned(chunks_size(sizeof(struct shared_string), max + 1));

    FLY_CHECK(max >= 1 && max <= SHARED_MAX);
    *s = (struct shared){.max = max, .used = 1, .seed = seed};
    chunks_init(&s->strings, memory, sizeof(struct shared_string), max + 1);
    buckets_init(&s->by_hash, index, max + 1, LOAD, hash_number, s);
}

/* Whether the string of this number is there and has these bytes. */
static bool has_bytes(const struct shared *s, uint32_t number, const void *bytes, size_t size)
{
    const struct shared_string *string = chunks_at(&s->strings, number);

    return string->refs > 0 && string->size == size && memcmp(string->bytes, bytes, size) == 0;
}

bool shared_is(const struct shared *s, uint32_t number, const char *text)
{
    return number == 0 ? text[0] == '\0' : has_bytes(s, number, text, strlen(text));
}

void shared_take_again(struct shared *s, uint32_t number)
{
    if (number != 0) {
        ((struct shared_string *)chunks_write(&s->strings, number))->refs++;
    }
}

uint32_t shared_find(const struct shared *s, const void *bytes, size_t size)
{
    uint32_t hash = size == 0 ? 0 : hash_of(s, bytes, size);
    uint32_t at = size == 0 ? UINT32_MAX : buckets_first(&s->by_hash, hash);

    while (at != UINT32_MAX && !has_bytes(s, at, bytes, size)) {
        at = buckets_next(&s->by_hash, hash, at);
    }
    return at != UINT32_MAX ? at : 0;
}

uint32_t shared_take(struct shared *s, const void *bytes, size_t size)
{
    const uint8_t *text = bytes;
    uint32_t *recent =
        &s->recent[size == 0 ? 0 : (text[0] + text[size - 1] + size) % SHARED_RECENT];

    FLY_CHECK(size <= SHARED_BYTES);
    uint32_t number =
        *recent != 0 && has_bytes(s, *recent, bytes, size) ? *recent : shared_find(s, bytes, size);
    if (number != 0) {
        *recent = number;
        shared_take_again(s, number);
        return number;
    }
    if (size == 0) {
        return 0;
    }
    number = s->free != 0 ? s->free : s->used++;
    FLY_CHECK(number <= s->max);
    struct shared_string *string = chunks_write(&s->strings, number);
    if (number == s->free) {
        memcpy(&s->free, string->bytes, sizeof s->free);
    }
    string->refs = 1;
    string->size = (uint8_t)size;
    memcpy(string->bytes, bytes, size);
    buckets_add(&s->by_hash, number);
    s->count++;
    return number;
}

void shared_give_back(struct shared *s, uint32_t number)
{
    if (number == 0) {
        return;
    }
    struct shared_string *string = chunks_write(&s->strings, number);
    FLY_CHECK(string->refs > 0);
    if (string->refs > 1) {
        string->refs--;
        return;
    }
    buckets_drop(&s->by_hash, number);
    string->refs = 0;
    memcpy(string->bytes, &s->free, sizeof s->free);
    s->free = number;
    s->count--;
}

const struct shared_string *shared_at(const struct shared *s, uint32_t number, bool pictured)
{
    if (number == 0) {
        return &nothing;
    }
    return pictured ? chunks_picture_at(&s->strings, number) : chunks_at(&s->strings, number);
}

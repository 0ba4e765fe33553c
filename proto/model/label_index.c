#include "proto/model/label_index.h"

#include <string.h>

enum {
    COLUMN_BITS = 9,
    COLUMNS = 1 << COLUMN_BITS,
    PROBES = 6, /* columns for each label */
    WORDS = 8,  /* of a column in one block: a cache line */
    BLOCK_MACHINES = 64 * WORDS,
    /* Conditions are rare if they concern a few machines, or one in so many. */
    RARE_COUNT = 8,
    RARE_SHARE = 32,
};

struct block {
    uint64_t columns[COLUMNS][WORDS];
    uint64_t digests[BLOCK_MACHINES]; /* of what was put; 0: nothing */
};

struct label_index {
    uint32_t end; /* no machine from here on was put */
    struct block blocks[];
};

/* The columns that a machine must have. */
struct question {
    uint32_t count;
    uint16_t columns[PROBES * ROOMS_FILTER_SIZE / 2];
};

size_t label_index_size(uint32_t machines_max)
{
    return sizeof(struct label_index) +
           ((size_t)machines_max + BLOCK_MACHINES - 1) / BLOCK_MACHINES * sizeof(struct block);
}

struct label_index *label_index_init(void *memory)
{
    return memory;
}

static uint64_t mix(uint64_t hash, uint8_t byte)
{
    hash = (hash + byte) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 29;
}

static uint64_t mix_text(uint64_t hash, const char *text)
{
    for (; *text != '\0'; text++) {
        hash = mix(hash, (uint8_t)*text);
    }
    return hash;
}

/* KEY!=VALUE gets the hash of KEY=VALUE. Case does not count, because it does not in a name. */
static uint64_t hash_item(uint64_t hash, const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        hash = text[i] == '!' ? hash : mix(hash, (uint8_t)text[i] | 0x20);
    }
    return hash;
}

static uint16_t column_of(uint64_t hash, unsigned probe)
{
    return (uint16_t)((mix(hash, 0) >> COLUMN_BITS * probe) % COLUMNS);
}

static void set(struct block *block, uint32_t place, uint64_t hash)
{
    for (unsigned probe = 0; probe < PROBES; probe++) {
        block->columns[column_of(hash, probe)][place / 64] |= UINT64_C(1) << place % 64;
    }
}

void label_index_put(struct label_index *index, uint32_t machine, const char *labels,
                     const char *name)
{
    struct block *block = &index->blocks[machine / BLOCK_MACHINES];
    const uint32_t place = machine % BLOCK_MACHINES;
    const uint64_t digest = mix_text(mix(mix_text(1, labels), 0), name) | 1;

    if (block->digests[place] == digest) {
        return;
    }
    for (size_t column = 0; block->digests[place] != 0 && column < COLUMNS; column++) {
        block->columns[column][place / 64] &= ~(UINT64_C(1) << place % 64);
    }
    block->digests[place] = digest;
    index->end = machine < index->end ? index->end : machine + 1;
    set(block, place, hash_item(hash_item(0, "name=", 5), name, strlen(name)));
    for (const char *at = labels; *at != '\0'; at += *at == ',') {
        const size_t size = strcspn(at, ",");
        set(block, place, hash_item(0, at, strcspn(at, "=,")));
        set(block, place, hash_item(0, at, size));
        at += size;
    }
}

static void ask_for(struct question *q, const char *condition, size_t size)
{
    const uint64_t hash = hash_item(0, condition, size);

    for (unsigned probe = 0; probe < PROBES; probe++) {
        q->columns[q->count++] = column_of(hash, probe);
    }
}

/* Adds the machines that have all the columns. False: they are not rare, and none was added. */
static bool collect(const struct label_index *index, const struct question *q,
                    struct rooms_exceptions *out)
{
    const uint32_t rare = RARE_COUNT + index->end / RARE_SHARE;
    const uint32_t max = rare < ROOMS_EXCEPTIONS_MAX ? rare : ROOMS_EXCEPTIONS_MAX;
    uint32_t count = out->count;

    for (uint32_t first = 0; first < index->end; first += 64) {
        const struct block *block = &index->blocks[first / BLOCK_MACHINES];
        uint64_t found = UINT64_MAX;
        for (uint32_t i = 0; i < q->count; i++) {
            found &= block->columns[q->columns[i]][first / 64 % WORDS];
        }
        for (; found != 0; found &= found - 1) {
            if (count == max) {
                return false;
            }
            out->machines[count++] = first + (uint32_t)__builtin_ctzll(found);
        }
    }
    out->count = count;
    return true;
}

static bool is_negated(const char *condition, size_t size)
{
    return memchr(condition, '!', size) != NULL;
}

/* Only machines with every wanted label can pass. */
static bool collect_wanted(const struct label_index *index, const char *filter,
                           struct rooms_exceptions *out)
{
    struct question q;

    q.count = 0;
    for (const char *at = filter; *at != '\0' && *at != ' '; at += *at == ',') {
        const size_t size = strcspn(at, ", ");
        if (size > 0 && !is_negated(at, size)) {
            ask_for(&q, at, size);
        }
        at += size;
    }
    return q.count > 0 && collect(index, &q, out);
}

/* A machine without any of the rare unwanted labels passes as if nobody had named them. */
static bool collect_unwanted(const struct label_index *index, const char *filter,
                             struct rooms_exceptions *out)
{
    const char *at = filter;
    size_t used = 0;

    for (; *at != '\0' && *at != ' '; at += *at == ',') {
        const size_t size = strcspn(at, ", ");
        struct question q;
        q.count = 0;
        ask_for(&q, at, size);
        if (is_negated(at, size) && collect(index, &q, out)) {
            out->has_base = true;
        } else {
            out->base[used] = ',';
            used += used > 0;
            memcpy(out->base + used, at, size);
            used += size;
        }
        at += size;
    }
    memcpy(out->base + used, at, strlen(at) + 1);
    return out->has_base;
}

bool label_index_exceptions(const struct label_index *index, const char *filter,
                            struct rooms_exceptions *out)
{
    out->count = 0;
    out->has_base = false;
    return collect_wanted(index, filter, out) || collect_unwanted(index, filter, out);
}

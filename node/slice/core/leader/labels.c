#include "node/slice/core/leader/labels.h"

#include <sodium.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/model/word_list.h"

enum { HASH_SIZE = 16, PLACE_SIZE = HASH_SIZE + 4 };

size_t labels_size(void)
{
    return shared_size(LABELS_PLACES_MAX);
}

void labels_init(struct labels *l, void *memory, uint64_t seed)
{
    shared_init(&l->places, memory, LABELS_PLACES_MAX, seed);
}

/* False: there is no other. */
static bool next(const char **at, char word[static WORD_LIST_WORD_SIZE])
{
    return *at != NULL && **at != '\0' && word_list_next(at, word);
}

static void place_of(const char *subject, const char *word, uint32_t machine,
                     uint8_t out[static PLACE_SIZE])
{
    char both[FLY_SUBJECT_SIZE + WORD_LIST_WORD_SIZE];
    size_t size = strlen(subject) + 1;

    memcpy(both, subject, size);
    memcpy(both + size, word, strlen(word) + 1);
    (void)crypto_generichash(out, HASH_SIZE, (const uint8_t *)both, size + strlen(word), NULL, 0);
    fly_store_u32(out + HASH_SIZE, machine);
}

void labels_add(struct labels *l, const char *subject, const char *labels, uint32_t machine)
{
    char word[WORD_LIST_WORD_SIZE];
    uint8_t place[PLACE_SIZE];

    for (const char *at = labels; next(&at, word);) {
        place_of(subject, word, machine, place);
        if (shared_find(&l->places, place, sizeof place) == 0 && l->places.count == l->places.max) {
            l->full = true;
        } else {
            (void)shared_take(&l->places, place, sizeof place);
        }
    }
}

void labels_drop(struct labels *l, const char *subject, const char *labels, uint32_t machine)
{
    char word[WORD_LIST_WORD_SIZE];
    uint8_t place[PLACE_SIZE];

    for (const char *at = labels; next(&at, word);) {
        place_of(subject, word, machine, place);
        shared_give_back(&l->places, shared_find(&l->places, place, sizeof place));
    }
}

bool labels_on(const struct labels *l, const char *subject, const char *labels, uint32_t machine)
{
    char word[WORD_LIST_WORD_SIZE];
    uint8_t place[PLACE_SIZE];

    for (const char *at = labels; next(&at, word);) {
        place_of(subject, word, machine, place);
        if (l->full || shared_find(&l->places, place, sizeof place) != 0) {
            return true;
        }
    }
    return false;
}

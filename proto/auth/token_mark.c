#include "proto/auth/token_mark.h"

#include <sodium.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { DIGITS = 2 * TOKEN_MARK_SIZE, ID_DIGITS_MIN = 16 };
/* An id with a subject mark: random digits, SUBJECT_TAG, the subject mark, and the mark. */
enum { ID_DIGITS = 32, SUBJECT_AT = ID_DIGITS - 2 * DIGITS, SUBJECT_TAG_AT = SUBJECT_AT - DIGITS };

static const char SUBJECT_TAG[DIGITS + 1] = "5b7ec7";

void token_mark_of(struct token_revocations known, uint8_t out[static TOKEN_MARK_SIZE])
{
    uint8_t times[2 * sizeof(uint64_t)];
    uint8_t hash[crypto_generichash_BYTES_MIN];

    fly_store_u64(times, (uint64_t)known.subject_ms);
    fly_store_u64(times + sizeof(uint64_t), (uint64_t)known.key_ms);
    (void)crypto_generichash(hash, sizeof hash, times, sizeof times, NULL, 0);
    memcpy(out, hash, TOKEN_MARK_SIZE);
}

static void format(struct token_revocations known, char out[static DIGITS + 1])
{
    uint8_t mark[TOKEN_MARK_SIZE];

    token_mark_of(known, mark);
    fly_hex_encode(mark, sizeof mark, out);
}

void token_mark_put(char *id, struct token_revocations known)
{
    const size_t size = strlen(id);

    FLY_CHECK(size >= ID_DIGITS_MIN);
    if (known.subject_ms != 0 || known.key_ms != 0) {
        format(known, id + size - DIGITS);
    }
}

bool token_mark_fits(const char *id, struct token_revocations known)
{
    const size_t size = strcspn(id, ".");
    char digits[DIGITS + 1];

    format(known, digits);
    return size >= ID_DIGITS_MIN && memcmp(id + size - DIGITS, digits, DIGITS) == 0;
}

void token_mark_put_subject(char *id, int64_t subject_ms)
{
    char digits[DIGITS + 1];

    FLY_CHECK(strlen(id) == ID_DIGITS);
    format((struct token_revocations){.subject_ms = subject_ms}, digits);
    memcpy(id + SUBJECT_TAG_AT, SUBJECT_TAG, DIGITS);
    memcpy(id + SUBJECT_AT, digits, DIGITS);
}

bool token_mark_predates(const char *id, int64_t subject_ms)
{
    char digits[DIGITS + 1];

    if (strcspn(id, ".") != ID_DIGITS || memcmp(id + SUBJECT_TAG_AT, SUBJECT_TAG, DIGITS) != 0) {
        return false;
    }
    format((struct token_revocations){.subject_ms = subject_ms}, digits);
    return memcmp(id + SUBJECT_AT, digits, DIGITS) != 0;
}

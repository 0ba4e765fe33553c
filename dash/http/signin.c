#include "dash/http/signin.h"

#include <sodium.h>
#include <string.h>

#include "proto/auth/base64.h"
#include "proto/base/check.h"

enum {
    ADDRESS_WAYS = 8,
    ADDRESS_SETS = SIGNIN_ADDRESSES_MAX / ADDRESS_WAYS,
    FAILURE_MS = 60 * 1000 / SIGNIN_FAILURES_A_MINUTE, /* one failure is forgiven in this time */
    TIME_SIZE = SIGNIN_ID_SIZE - SIGNIN_RANDOM_SIZE,
    TAG_SIZE = crypto_aead_xchacha20poly1305_ietf_ABYTES,
    NONCE_AT = SIGNIN_ID_SIZE + 1, /* in a continued cookie, after the id and the flag */
    CONTINUED_HEAD_SIZE = NONCE_AT + SIGNIN_NONCE_SIZE,
    SEALED_MAX = CONTINUED_HEAD_SIZE + TOKEN_TEXT_MAX + TAG_SIZE,
    CLOCK_MS = 24 * 60 * 60 * 1000, /* clocks are set: a token may end later than it was thought */
    HEAD_SIZE = 8,
    ENDED_SIZE = SIGNIN_ID_SIZE + 8,
};
_Static_assert((int)SIGNIN_ID_SIZE == (int)crypto_aead_xchacha20poly1305_ietf_NPUBBYTES &&
                   (int)DASH_SESSION_KEY_SIZE == (int)crypto_aead_xchacha20poly1305_ietf_KEYBYTES,
               "an id is a nonce");
_Static_assert(DASH_ENDED_SIZE_MAX == HEAD_SIZE + ENDED_SIZE * (SIGNIN_ENDED_MAX + 1), "all fit");

/* Of what signin_encode writes: with a version. */
static const char magic[HEAD_SIZE] = "flyout1";

struct ended {
    uint8_t id[SIGNIN_ID_SIZE];
    int64_t token_ends_ms;
};

/* GCRA: `due_ms` is when the address would have paid for all its failures. */
struct address {
    uint64_t address;
    int64_t due_ms;
};

struct signin {
    uint8_t key[DASH_SESSION_KEY_SIZE];
    uint8_t address_key[TOKEN_HASH_KEY_SIZE];
    uint32_t count;
    struct ended ended[SIGNIN_ENDED_MAX + 1]; /* by id; the first stands for all before it */
    struct address addresses[ADDRESS_SETS][ADDRESS_WAYS];
};

size_t signin_size(void)
{
    return sizeof(struct signin);
}

struct signin *signin_init(void *memory, const uint8_t key[static DASH_SESSION_KEY_SIZE],
                           const uint8_t address_key[static TOKEN_HASH_KEY_SIZE])
{
    struct signin *s = memory;
    memcpy(s->key, key, sizeof s->key);
    memcpy(s->address_key, address_key, sizeof s->address_key);
    s->count = 1;
    return s;
}

void signin_fini(struct signin *s)
{
    sodium_memzero(s->key, sizeof s->key);
    sodium_memzero(s->address_key, sizeof s->address_key);
}

/* --- ids --- */

static void time_put(uint8_t id[static SIGNIN_ID_SIZE], uint64_t ms)
{
    for (unsigned i = 0; i < TIME_SIZE; i++) {
        id[i] = (uint8_t)(ms >> (56 - 8 * i));
    }
}

static uint64_t time_of(const uint8_t id[static SIGNIN_ID_SIZE])
{
    uint64_t ms = 0;
    for (unsigned i = 0; i < TIME_SIZE; i++) {
        ms = ms << 8 | id[i];
    }
    return ms;
}

/* The first that is not before the id. */
static uint32_t place_of(const struct signin *s, const uint8_t id[static SIGNIN_ID_SIZE])
{
    uint32_t from = 0;
    uint32_t to = s->count;
    while (from < to) {
        uint32_t middle = (from + to) / 2;
        if (memcmp(s->ended[middle].id, id, SIGNIN_ID_SIZE) < 0) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    return from;
}

static bool has_ended(const struct signin *s, const uint8_t id[static SIGNIN_ID_SIZE])
{
    uint32_t at = place_of(s, id);
    return at == 0 || (at < s->count && memcmp(s->ended[at].id, id, SIGNIN_ID_SIZE) == 0);
}

/* --- sessions --- */

void signin_new_id(const struct signin *s, int64_t now_ms,
                   const uint8_t random[static SIGNIN_RANDOM_SIZE],
                   uint8_t id[static SIGNIN_ID_SIZE])
{
    uint64_t first_ms = time_of(s->ended[0].id) + 1; /* whatever the clock was set to since */
    time_put(id, (uint64_t)now_ms > first_ms ? (uint64_t)now_ms : first_ms);
    memcpy(id + TIME_SIZE, random, SIGNIN_RANDOM_SIZE);
}

void signin_begin(const struct signin *s, const char *token, size_t size, int64_t now_ms,
                  const uint8_t random[static SIGNIN_RANDOM_SIZE],
                  char cookie[static SIGNIN_COOKIE_SIZE])
{
    uint8_t sealed[SEALED_MAX];
    FLY_CHECK(size <= TOKEN_TEXT_MAX);
    signin_new_id(s, now_ms, random, sealed);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(
        sealed + SIGNIN_ID_SIZE, NULL, (const uint8_t *)token, size, NULL, 0, NULL, sealed, s->key);
    base64_encode(sealed, SIGNIN_ID_SIZE + size + TAG_SIZE, cookie, SIGNIN_COOKIE_SIZE);
}

void signin_continue(const struct signin *s, const uint8_t id[static SIGNIN_ID_SIZE],
                     bool remembered, const char *token, size_t size,
                     const uint8_t nonce[static SIGNIN_NONCE_SIZE],
                     char cookie[static SIGNIN_COOKIE_SIZE])
{
    uint8_t sealed[SEALED_MAX];
    FLY_CHECK(size <= TOKEN_TEXT_MAX);
    memcpy(sealed, id, SIGNIN_ID_SIZE);
    sealed[SIGNIN_ID_SIZE] = remembered;
    memcpy(sealed + NONCE_AT, nonce, SIGNIN_NONCE_SIZE);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(sealed + CONTINUED_HEAD_SIZE, NULL,
                                                     (const uint8_t *)token, size, sealed, NONCE_AT,
                                                     NULL, nonce, s->key);
    base64_encode(sealed, CONTINUED_HEAD_SIZE + size + TAG_SIZE, cookie, SIGNIN_COOKIE_SIZE);
}

/* The tag also covers the bytes before the nonce, so neither form can pass for the other. */
static bool unseal(const struct signin *s, const uint8_t *sealed, size_t size, size_t nonce_at,
                   struct signin_session *out)
{
    const size_t head = nonce_at + SIGNIN_NONCE_SIZE;
    if (size < head + TAG_SIZE || size > head + TOKEN_TEXT_MAX + TAG_SIZE ||
        crypto_aead_xchacha20poly1305_ietf_decrypt((uint8_t *)out->token, NULL, NULL, sealed + head,
                                                   size - head, sealed, nonce_at, sealed + nonce_at,
                                                   s->key) != 0) {
        return false;
    }
    memcpy(out->id, sealed, sizeof out->id);
    out->continued = nonce_at != 0;
    out->remembered = out->continued && sealed[SIGNIN_ID_SIZE] != 0;
    out->token_size = size - head - TAG_SIZE;
    out->token[out->token_size] = '\0';
    return true;
}

bool signin_find(const struct signin *s, const char *cookie, size_t size,
                 struct signin_session *out)
{
    uint8_t sealed[SEALED_MAX];
    size_t sealed_size = 0;
    return base64_decode(cookie, size, sealed, sizeof sealed, &sealed_size) &&
           (unseal(s, sealed, sealed_size, 0, out) ||
            unseal(s, sealed, sealed_size, NONCE_AT, out)) &&
           !has_ended(s, out->id);
}

static void forget_old(struct signin *s, int64_t now_ms)
{
    uint32_t kept = 1;
    for (uint32_t i = 1; i < s->count; i++) {
        if (s->ended[i].token_ends_ms > now_ms - CLOCK_MS) {
            s->ended[kept++] = s->ended[i];
        }
    }
    s->count = kept;
}

void signin_end(struct signin *s, const uint8_t id[static SIGNIN_ID_SIZE], int64_t token_ends_ms,
                int64_t now_ms)
{
    forget_old(s, now_ms);
    if (s->count > SIGNIN_ENDED_MAX) {
        s->count--;
        memmove(&s->ended[0], &s->ended[1], s->count * sizeof s->ended[0]);
    }
    if (has_ended(s, id)) {
        return;
    }
    uint32_t at = place_of(s, id);
    memmove(&s->ended[at + 1], &s->ended[at], (s->count - at) * sizeof s->ended[0]);
    memcpy(s->ended[at].id, id, SIGNIN_ID_SIZE);
    s->ended[at].token_ends_ms = token_ends_ms;
    s->count++;
}

void signin_end_all(struct signin *s, int64_t now_ms)
{
    s->count = 1;
    time_put(s->ended[0].id, (uint64_t)now_ms);
    memset(s->ended[0].id + TIME_SIZE, 0xff, SIGNIN_RANDOM_SIZE);
}

size_t signin_encode(const struct signin *s, uint8_t out[static DASH_ENDED_SIZE_MAX])
{
    struct fly_writer w = fly_writer_over(out, DASH_ENDED_SIZE_MAX);
    fly_put_bytes(&w, magic, sizeof magic);
    for (uint32_t i = 0; i < s->count; i++) {
        fly_put_bytes(&w, s->ended[i].id, SIGNIN_ID_SIZE);
        fly_put_u64(&w, (uint64_t)s->ended[i].token_ends_ms);
    }
    FLY_CHECK(!w.failed);
    return w.size;
}

bool signin_decode(struct signin *s, struct fly_bytes ended)
{
    struct fly_reader r = fly_reader_over(ended.data, ended.size);
    const uint8_t *head = fly_get_bytes(&r, sizeof magic);
    size_t count = fly_reader_left(&r) / ENDED_SIZE;
    bool good = head != NULL && memcmp(head, magic, sizeof magic) == 0 && count >= 1 &&
                count <= SIGNIN_ENDED_MAX + 1 && fly_reader_left(&r) % ENDED_SIZE == 0;
    for (size_t i = 0; good && i < count; i++) {
        fly_get_copy(&r, s->ended[i].id, SIGNIN_ID_SIZE);
        s->ended[i].token_ends_ms = (int64_t)fly_get_u64(&r);
        good = i == 0 || memcmp(s->ended[i - 1].id, s->ended[i].id, SIGNIN_ID_SIZE) < 0;
    }
    s->count = good ? (uint32_t)count : 1;
    if (!good) {
        memset(&s->ended[0], 0, sizeof s->ended[0]);
    }
    return good;
}

/* --- attempts --- */

static uint32_t hash_head(const uint8_t hash[static TOKEN_HASH_SIZE])
{
    uint32_t head = 0;
    memcpy(&head, hash, sizeof head);
    return head;
}

/* The set is chosen with the secret key: nobody can aim at another's place in it. */
static uint32_t address_set(const struct signin *s, uint64_t address)
{
    uint8_t hash[TOKEN_HASH_SIZE];
    token_hash(s->address_key, (const char *)&address, sizeof address, hash);
    return hash_head(hash) % ADDRESS_SETS;
}

bool signin_may_try(const struct signin *s, uint64_t address, int64_t now_ms, int64_t *wait_ms)
{
    *wait_ms = 0;
    const struct address *set = s->addresses[address_set(s, address)];
    for (uint32_t i = 0; i < ADDRESS_WAYS; i++) {
        int64_t owed_ms = set[i].due_ms - now_ms;
        int64_t owed_max_ms = (SIGNIN_FAILURES_A_MINUTE - 1) * FAILURE_MS;
        if (set[i].due_ms != 0 && set[i].address == address && owed_ms > owed_max_ms) {
            *wait_ms = owed_ms - owed_max_ms;
        }
    }
    return *wait_ms == 0;
}

void signin_failed(struct signin *s, uint64_t address, int64_t now_ms)
{
    struct address *set = s->addresses[address_set(s, address)];
    struct address *place = &set[0];
    for (uint32_t i = 0; i < ADDRESS_WAYS; i++) {
        if (set[i].due_ms != 0 && set[i].address == address) {
            place = &set[i];
            break;
        }
        if (set[i].due_ms < place->due_ms) {
            place = &set[i];
        }
    }
    if (place->address != address || place->due_ms < now_ms) {
        place->address = address;
        place->due_ms = now_ms;
    }
    place->due_ms += FAILURE_MS;
}

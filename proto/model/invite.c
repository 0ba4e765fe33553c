#include "proto/model/invite.h"

#include <stdio.h>
#include <string.h>

#include <sodium.h>

#include "proto/auth/base64.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

static const char header[] = "fly-invite-1.";
static const char family[] = "fly-invite-";

enum {
    CHECK_SIZE = 4,
    HEADER_SIZE = sizeof header - 1,
    BYTES_MAX = CLUSTER_HASH_SIZE + INVITE_ID_SIZE + 3 * 4 + 1 + TOKEN_SUBJECT_SIZE + 1 +
                INVITE_EDGES_SIZE + INVITE_SEAL_SIZE + CHECK_SIZE,
};

_Static_assert(HEADER_SIZE + (BYTES_MAX * 4 + 2) / 3 < INVITE_TEXT_MAX, "the longest fits");

/* --- bytes --- */

static void put_text(struct fly_writer *w, const char *text)
{
    fly_put_u8(w, (uint8_t)strlen(text));
    fly_put_bytes(w, text, strlen(text));
}

/* False: too long, or not printable. */
static bool get_text(struct fly_reader *r, char *out, size_t max)
{
    size_t size = fly_get_u8(r);
    bool ok = size > 0 && size < max;

    memset(out, 0, max);
    fly_get_copy(r, out, ok ? size : 0);
    for (size_t i = 0; ok && i < size; i++) {
        ok = out[i] > ' ' && out[i] <= '~';
    }
    return ok;
}

/* All that the seal covers. */
static void put_body(struct fly_writer *w, const struct invite *invite)
{
    fly_put_bytes(w, invite->tls_ca_hash, sizeof invite->tls_ca_hash);
    fly_put_bytes(w, invite->id, sizeof invite->id);
    fly_put_u32(w, invite->scopes);
    fly_put_u32(w, invite->expires_s);
    fly_put_u32(w, invite->session_s);
    put_text(w, invite->subject);
    put_text(w, invite->edges);
    FLY_CHECK(!w->failed);
}

static bool get_body(struct fly_reader *r, struct invite *invite)
{
    fly_get_copy(r, invite->tls_ca_hash, sizeof invite->tls_ca_hash);
    fly_get_copy(r, invite->id, sizeof invite->id);
    invite->scopes = fly_get_u32(r);
    invite->expires_s = fly_get_u32(r);
    invite->session_s = fly_get_u32(r);
    bool ok = get_text(r, invite->subject, sizeof invite->subject) &&
              get_text(r, invite->edges, sizeof invite->edges) && fly_name_ok(invite->subject);
    fly_get_copy(r, invite->seal, sizeof invite->seal);
    return ok && invite->scopes != 0 && fly_reader_done(r);
}

static void check_of(const uint8_t *data, size_t size, uint8_t out[static CHECK_SIZE])
{
    uint8_t hash[32];

    (void)crypto_generichash(hash, sizeof hash, data, size, NULL, 0);
    memcpy(out, hash, CHECK_SIZE);
}

/* --- the time of issue --- */

enum { STAMP_SIZE = 5 };

void invite_stamp(struct invite *invite, int64_t now_ms)
{
    for (unsigned i = 0; i < STAMP_SIZE; i++) {
        invite->id[i] = (uint8_t)((uint64_t)now_ms >> (8 * i));
    }
}

int64_t invite_issued_ms(const struct invite *invite)
{
    const int64_t expires_ms = (int64_t)invite->expires_s * 1000;
    uint64_t stamp = 0;

    for (unsigned i = 0; i < STAMP_SIZE; i++) {
        stamp |= (uint64_t)invite->id[i] << (8 * i);
    }
    const int64_t life_ms =
        (int64_t)(((uint64_t)expires_ms - stamp) % (UINT64_C(1) << (8 * STAMP_SIZE)));
    return expires_ms - (life_ms < INVITE_LIFE_MAX_MS ? life_ms : INVITE_LIFE_MAX_MS);
}

/* --- the seal --- */

static void seal_of(const struct invite *invite, const struct token_secret_key *issuer,
                    uint32_t successor, uint8_t out[static INVITE_SEAL_SIZE])
{
    static const uint8_t purpose[] = "flylight invite";
    uint8_t key[32];
    uint8_t bytes[BYTES_MAX];
    struct fly_writer w = fly_writer_over(bytes, sizeof bytes);

    put_body(&w, invite);
    if (successor != 0) {
        fly_put_u32(&w, successor);
    }
    (void)crypto_generichash(key, sizeof key, purpose, sizeof purpose - 1, issuer->bytes,
                             TOKEN_SEED_SIZE);
    (void)crypto_generichash(out, INVITE_SEAL_SIZE, bytes, w.size, key, sizeof key);
    sodium_memzero(key, sizeof key);
}

void invite_seal(struct invite *invite, const struct token_secret_key *issuer)
{
    invite_seal_for(invite, issuer, 0);
}

void invite_seal_for(struct invite *invite, const struct token_secret_key *issuer,
                     uint32_t successor)
{
    FLY_CHECK(fly_name_ok(invite->subject) && invite->scopes != 0 && invite->edges[0] != '\0');
    seal_of(invite, issuer, successor, invite->seal);
}

bool invite_sealed_by(const struct invite *invite, const struct token_secret_key *issuer)
{
    return invite_sealed_for(invite, issuer, 0);
}

bool invite_sealed_for(const struct invite *invite, const struct token_secret_key *issuer,
                       uint32_t successor)
{
    uint8_t seal[INVITE_SEAL_SIZE];

    seal_of(invite, issuer, successor, seal);
    return sodium_memcmp(seal, invite->seal, sizeof seal) == 0;
}

void invite_id_format(const struct invite *invite, char out[static INVITE_ID_TEXT_SIZE])
{
    fly_hex_encode(invite->id, sizeof invite->id, out);
}

void invite_key(const struct invite *invite, struct fly_key *out)
{
    char id[INVITE_ID_TEXT_SIZE];
    char text[sizeof "invite " + INVITE_ID_TEXT_SIZE];

    invite_id_format(invite, id);
    (void)snprintf(text, sizeof text, "invite %s", id);
    FLY_CHECK(key_from_text(text, out));
}

/* --- the word --- */

size_t invite_encode(const struct invite *invite, char out[static INVITE_TEXT_MAX])
{
    uint8_t bytes[BYTES_MAX];
    uint8_t check[CHECK_SIZE];
    struct fly_writer w = fly_writer_over(bytes, sizeof bytes);

    put_body(&w, invite);
    fly_put_bytes(&w, invite->seal, sizeof invite->seal);
    check_of(bytes, w.size, check);
    fly_put_bytes(&w, check, sizeof check);
    FLY_CHECK(!w.failed);
    memcpy(out, header, HEADER_SIZE);
    size_t size = base64_encode(bytes, w.size, out + HEADER_SIZE, INVITE_TEXT_MAX - HEADER_SIZE);
    sodium_memzero(bytes, sizeof bytes);
    return HEADER_SIZE + size;
}

static enum fly_status mistyped(struct fly_error *error)
{
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "the invite is truncated or mistyped: copy the whole invite code");
}

static enum fly_status decode_bytes(const uint8_t *bytes, size_t size, struct invite *out,
                                    struct fly_error *error)
{
    uint8_t check[CHECK_SIZE];
    struct invite invite = {.scopes = 0};

    if (size <= CHECK_SIZE) {
        return mistyped(error);
    }
    check_of(bytes, size - CHECK_SIZE, check);
    struct fly_reader r = fly_reader_over(bytes, size - CHECK_SIZE);
    if (memcmp(check, bytes + size - CHECK_SIZE, CHECK_SIZE) != 0 || !get_body(&r, &invite)) {
        return mistyped(error);
    }
    *out = invite;
    sodium_memzero(&invite, sizeof invite);
    return FLY_OK;
}

enum fly_status invite_decode(const char *text, struct invite *out, struct fly_error *error)
{
    char word[INVITE_TEXT_MAX];
    uint8_t bytes[BYTES_MAX];
    size_t size = 0;
    size_t decoded = 0;

    for (const char *c = text; *c != '\0'; c++) {
        if (strchr(" \t\r\n", *c) != NULL) {
            continue;
        }
        if (size == sizeof word - 1) {
            return mistyped(error);
        }
        word[size++] = *c;
    }
    word[size] = '\0';
    if (strncmp(word, family, sizeof family - 1) != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "not an invite: an invite code begins with \"%s\"", header);
    }
    if (strncmp(word, header, HEADER_SIZE) != 0) {
        bool newer = word[sizeof family - 1] >= '2' && word[sizeof family - 1] <= '9';
        return newer ? fly_error_set(error, FLY_UNIMPLEMENTED,
                                     "the invite requires a newer version of this program")
                     : mistyped(error);
    }
    enum fly_status status =
        base64_decode(word + HEADER_SIZE, size - HEADER_SIZE, bytes, sizeof bytes, &decoded)
            ? decode_bytes(bytes, decoded, out, error)
            : mistyped(error);
    sodium_memzero(bytes, sizeof bytes);
    sodium_memzero(word, sizeof word);
    return status;
}

/*
 * signin - who is signed in, and how often an address may try.
 *
 * A session is its cookie: a nonce, which is its id, and the token, sealed with a key that the
 * caller keeps (XChaCha20-Poly1305). So a session costs nothing here, goes on in the next process
 * with the same key, and ends with its token; whoever finds the key finds no token. Only which
 * sessions were signed out is remembered. No clock, no randomness of its own: both are arguments.
 *
 * A session keeps its id when the browser gets another token, so that signing out ends all of its
 * cookies. Such a cookie has a nonce of its own after the id.
 * Source: OWASP, "Session Management Cheat Sheet"; GCRA: ITU-T I.371, Annex A.
 */
#ifndef FLY_DASH_SIGNIN_H
#define FLY_DASH_SIGNIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dash/core/shared.h"
#include "proto/auth/token.h"
#include "proto/base/bytes.h"

enum {
    SIGNIN_ID_SIZE = 24, /* when it began, then random bits: ids sort by age */
    SIGNIN_RANDOM_SIZE = 16,
    SIGNIN_NONCE_SIZE = 24,
    /* base64url of id, flag, nonce, token and tag, and the NUL: browsers take 4,096 in all */
    SIGNIN_COOKIE_SIZE = (SIGNIN_ID_SIZE + 1 + SIGNIN_NONCE_SIZE + TOKEN_TEXT_MAX + 16) * 4 / 3 + 2,
    SIGNIN_ENDED_MAX = 4096,
    SIGNIN_FAILURES_A_MINUTE = 20, /* of one address; as many at once */
    SIGNIN_ADDRESSES_MAX = 4096,
};

struct signin;

struct signin_session {
    uint8_t id[SIGNIN_ID_SIZE];
    bool continued;  /* the cookie is from signin_continue, so the session may have others */
    bool remembered; /* the browser keeps the cookie when it closes, and may renew it */
    size_t token_size;
    char token[TOKEN_TEXT_MAX + 1]; /* the caller's to wipe */
};

size_t signin_size(void);
/* memory: signin_size bytes, zeroed, aligned for int64_t. `key` seals sessions; `address_key` is
 * random. */
struct signin *signin_init(void *memory, const uint8_t key[static DASH_SESSION_KEY_SIZE],
                           const uint8_t address_key[static TOKEN_HASH_KEY_SIZE]);
/* Wipes the keys. */
void signin_fini(struct signin *s);

/* The id of a session that begins now. */
void signin_new_id(const struct signin *s, int64_t now_ms,
                   const uint8_t random[static SIGNIN_RANDOM_SIZE],
                   uint8_t id[static SIGNIN_ID_SIZE]);
/* A new session's cookie. FLY_CHECKs size ≤ TOKEN_TEXT_MAX. */
void signin_begin(const struct signin *s, const char *token, size_t size, int64_t now_ms,
                  const uint8_t random[static SIGNIN_RANDOM_SIZE],
                  char cookie[static SIGNIN_COOKIE_SIZE]);
/* A further cookie of the session `id`. `nonce` is random. FLY_CHECKs size ≤ TOKEN_TEXT_MAX. */
void signin_continue(const struct signin *s, const uint8_t id[static SIGNIN_ID_SIZE],
                     bool remembered, const char *token, size_t size,
                     const uint8_t nonce[static SIGNIN_NONCE_SIZE],
                     char cookie[static SIGNIN_COOKIE_SIZE]);
/* False: no session of this key, or it was signed out. Whether its token still counts is for the
 * caller to find out. */
bool signin_find(const struct signin *s, const char *cookie, size_t size,
                 struct signin_session *out);
/* Signs it out. That is forgotten some time after `token_ends_ms`. When SIGNIN_ENDED_MAX are
 * remembered, all that began before the oldest of them end too. */
void signin_end(struct signin *s, const uint8_t id[static SIGNIN_ID_SIZE], int64_t token_ends_ms,
                int64_t now_ms);
/* Signs out all that began until now. */
void signin_end_all(struct signin *s, int64_t now_ms);

/* Which were signed out, as bytes for the next process; their size. */
size_t signin_encode(const struct signin *s, uint8_t out[static DASH_ENDED_SIZE_MAX]);
/* Into a new table. False: that is damaged, and nothing was taken. */
bool signin_decode(struct signin *s, struct fly_bytes ended);

/* An address may try: *wait_ms is 0, or how long it must wait. `address` is any number that stands
 * for it. Only failures count: signin_failed. A full table forgets who failed longest ago. */
bool signin_may_try(const struct signin *s, uint64_t address, int64_t now_ms, int64_t *wait_ms);
void signin_failed(struct signin *s, uint64_t address, int64_t now_ms);

#endif

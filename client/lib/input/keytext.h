/*
 * keytext - the idempotency key that a person's text means: the one way in, at every door.
 *
 * A key is the same however it came here: blanks, line ends and what nobody sees around it do not
 * count, nor do the quotes of a Structured Field string (RFC 9651, 4.2.5: "order-91"), the way in
 * which Unicode writes a letter (NFC counts), or the case and hyphens of 32 hex digits. What stands
 * inside must be visible. Bytes that are no UTF-8 are read as Latin-1, which is what browsers send
 * in a header. Pure.
 */
#ifndef FLY_CLIENT_KEYTEXT_H
#define FLY_CLIENT_KEYTEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/status.h"
#include "proto/model/key.h"
#include "proto/model/vmid.h"

enum { KEYTEXT_RAW_MAX = 1024, KEYTEXT_DIGITS_MAX = 64 };

struct keytext {
    struct fly_key key;
    char text[FLY_KEY_TEXT_MAX + 1]; /* as it counts */
    /* Older clients hash the bytes as they came, or quotes that this one takes off: a launch may be
     * known by that key. */
    bool hashed_raw;
    struct fly_key raw;
    /* Hex digits that may be a minted key with a mistake; "": they are none. */
    char doubtful[KEYTEXT_DIGITS_MAX + 1];
};

/* FLY_OK, or INVALID_ARGUMENT with words that go behind "--key: ". */
enum fly_status keytext_read(const char *raw, struct keytext *out, struct fly_error *error);
/* A key for a detached waiter, which is easy to type. */
void keytext_of_waiter(const uint8_t random[static FLY_KEY_RANDOM_SIZE],
                       char out[static FLY_KEY_TEXT_MAX + 1]);
/* The id of a VM, or the beginning of one, which people write in the same ways. Into `out` as ids
 * are printed; false: it is none. */
bool keytext_vm(const char *raw, char out[static VMID_TEXT_SIZE]);
/* An edge must be asked first (launching_settle): `key` alone does not say all. */
bool keytext_open(const struct keytext *text);
/* INVALID_ARGUMENT if the doubtful digits are a key cut short or mistyped: their slice is one of
 * these and their time can be. People have hex keys of their own, which are texts like any other.
 */
enum fly_status keytext_check(const struct keytext *text, Fly__V1__RegionTag *const *tags,
                              size_t count, int64_t wall_ms, struct fly_error *error);

#endif

#include "node/line/core/ticket.h"

#include <sodium.h>
#include <string.h>

#include "proto/base/id.h"

enum { BODY_SIZE = 36, MAC_SIZE = 16, TICKET_SIZE = BODY_SIZE + MAC_SIZE };

_Static_assert(2 * TICKET_SIZE + 1 == LINE_TICKET_TEXT_SIZE, "a ticket's text is hexadecimal");

/* The key has other uses, so each hash begins with its purpose. */
static void keyed_hash(const uint8_t key[static LINE_KEY_SIZE], const char *purpose,
                       const char *subject, struct fly_bytes data, uint8_t out[static MAC_SIZE])
{
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, key, LINE_KEY_SIZE, MAC_SIZE);
    (void)crypto_generichash_update(&state, (const uint8_t *)purpose, strlen(purpose) + 1);
    (void)crypto_generichash_update(&state, (const uint8_t *)subject, strlen(subject) + 1);
    (void)crypto_generichash_update(&state, data.data, data.size);
    (void)crypto_generichash_final(&state, out, MAC_SIZE);
}

static void sign(const uint8_t key[static LINE_KEY_SIZE], const char *subject,
                 const uint8_t body[static BODY_SIZE], uint8_t out[static MAC_SIZE])
{
    keyed_hash(key, "flylight line ticket", subject, (struct fly_bytes){body, BODY_SIZE}, out);
}

void line_ticket_format(const struct line_ticket *t, const uint8_t key[static LINE_KEY_SIZE],
                        const char *subject, char out[static LINE_TICKET_TEXT_SIZE])
{
    uint8_t bytes[TICKET_SIZE];

    fly_store_u64(bytes, t->place);
    fly_store_u64(bytes + 8, t->arrived_us);
    fly_store_u64(bytes + 16, (uint64_t)t->renewed_ms);
    fly_store_u32(bytes + 24, t->term);
    fly_store_u64(bytes + 28, t->demand);
    sign(key, subject, bytes, bytes + BODY_SIZE);
    fly_hex_encode(bytes, sizeof bytes, out);
}

bool line_ticket_parse(const char *text, const uint8_t key[static LINE_KEY_SIZE],
                       const char *subject, struct line_ticket *out)
{
    uint8_t bytes[TICKET_SIZE];
    uint8_t mac[MAC_SIZE];

    if (!fly_hex_decode(text, strlen(text), bytes, sizeof bytes)) {
        return false;
    }
    sign(key, subject, bytes, mac);
    if (sodium_memcmp(mac, bytes + BODY_SIZE, sizeof mac) != 0) {
        return false;
    }
    *out = (struct line_ticket){.place = fly_load_u64(bytes),
                                .arrived_us = fly_load_u64(bytes + 8),
                                .renewed_ms = (int64_t)fly_load_u64(bytes + 16),
                                .term = fly_load_u32(bytes + 24),
                                .demand = fly_load_u64(bytes + 28)};
    return true;
}

uint64_t line_ticket_place(const char *text)
{
    uint8_t bytes[TICKET_SIZE];

    return fly_hex_decode(text, strlen(text), bytes, sizeof bytes) ? fly_load_u64(bytes) : 0;
}

uint64_t line_ticket_digest(const uint8_t key[static LINE_KEY_SIZE], struct fly_bytes demand)
{
    uint8_t hash[MAC_SIZE];

    keyed_hash(key, "flylight line demand", "", demand, hash);
    return fly_load_u64(hash);
}

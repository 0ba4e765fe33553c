/* ask - what replica.c and keep.c have in common: requests, sums, and the end. */
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>

#include "node/etcd/core/replica_parts.h"

void replica_end(struct replica *r, enum fly_status status, const char *format, ...)
{
    struct fly_error error = {.status = status};
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(error.text, sizeof error.text, format, arguments);
    va_end(arguments);
    r->state = REPLICA_IS_OVER;
    r->log.ask.id = 0;
    r->keep.ask.id = 0;
    r->hooks.over(r->user, &error);
}

void replica_sum(uint8_t sum[static REPLICA_SUM_BYTES], const struct fly_bytes *parts, size_t count)
{
    uint8_t whole[crypto_generichash_BYTES_MIN];
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, NULL, 0, sizeof whole);
    (void)crypto_generichash_update(&state, sum, REPLICA_SUM_BYTES);
    for (size_t i = 0; i < count; i++) {
        (void)crypto_generichash_update(&state, parts[i].data, parts[i].size);
    }
    (void)crypto_generichash_final(&state, whole, sizeof whole);
    memcpy(sum, whole, REPLICA_SUM_BYTES);
}

struct replica_ask *replica_ask(struct replica *r, struct replica_line *line,
                                enum replica_ask_kind kind)
{
    line->ask = (struct replica_ask){.kind = kind, .id = ++r->ids, .lead = r->lead};
    line->sent_ms = INT64_MIN;
    return &line->ask;
}

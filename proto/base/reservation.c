#include "proto/base/reservation.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/time.h"

#define PARTIAL (UINT32_C(1) << 31)

enum { WHOLE_DIGITS_MAX = 9, DECIMALS_MAX = 3 };

bool reservation_ok(uint32_t cores, uint64_t memory_bytes, struct reservation r)
{
    if (!reservation_is_partial(r)) {
        return r.millicores == 0;
    }
    return r.memory_bytes <= memory_bytes && cores < PARTIAL &&
           (r.millicores == 0 ||
            (r.millicores >= MILLICORES_MIN && cores_rounded_up(r.millicores) == cores));
}

void reservation_put_size(struct fly_writer *w, uint32_t cores, uint64_t memory_bytes,
                          struct reservation r)
{
    fly_put_u32(w, reservation_is_partial(r) ? cores | PARTIAL : cores);
    fly_put_u64(w, memory_bytes);
    if (reservation_is_partial(r)) {
        fly_put_u32(w, r.millicores);
        fly_put_u64(w, r.memory_bytes);
    }
}

void reservation_get_size(struct fly_reader *r, uint32_t *cores, uint64_t *memory_bytes,
                          struct reservation *out)
{
    const uint32_t first = fly_get_u32(r);

    *cores = first & ~PARTIAL;
    *memory_bytes = fly_get_u64(r);
    *out = (struct reservation){0, 0};
    if ((first & PARTIAL) != 0) {
        out->millicores = fly_get_u32(r);
        out->memory_bytes = fly_get_u64(r);
        r->failed = r->failed || !reservation_is_partial(*out) ||
                    !reservation_ok(*cores, *memory_bytes, *out);
    }
}

bool millicores_parse(const char *text, uint64_t *out)
{
    const size_t whole = strspn(text, "0123456789");
    const char *fraction = text + whole + (text[whole] == '.');
    const size_t decimals = strspn(fraction, "0123456789");
    uint64_t value = 0;

    if (whole > WHOLE_DIGITS_MAX || decimals > DECIMALS_MAX || fraction[decimals] != '\0' ||
        (text[whole] == '.' && decimals == 0)) {
        return false;
    }
    for (size_t i = 0; i < whole; i++) {
        value = value * 10 + (uint64_t)(text[i] - '0');
    }
    for (size_t i = 0; i < DECIMALS_MAX; i++) {
        value = value * 10 + (i < decimals ? (uint64_t)(fraction[i] - '0') : 0);
    }
    *out = value;
    return value >= MILLICORES_MIN;
}

const char *millicores_format(uint64_t millicores, char out[static CORES_TEXT_SIZE])
{
    int size =
        snprintf(out, CORES_TEXT_SIZE, "%llu.%03u", (unsigned long long)(millicores / MILLICORES),
                 (unsigned)(millicores % MILLICORES));

    while (out[size - 1] == '0') {
        size--;
    }
    out[size - (out[size - 1] == '.')] = '\0';
    return out;
}

const char *reservation_format(struct reservation amount, char out[static RESERVATION_TEXT_SIZE])
{
    char cores[CORES_TEXT_SIZE];
    char memory[FLY_TIME_TEXT_SIZE];

    fly_size_format(amount.memory_bytes, memory);
    if (amount.millicores == 0) {
        (void)snprintf(out, RESERVATION_TEXT_SIZE, "%s", memory);
    } else {
        (void)snprintf(out, RESERVATION_TEXT_SIZE, "%s core%s and %s",
                       millicores_format(amount.millicores, cores),
                       amount.millicores == MILLICORES ? "" : "s", memory);
    }
    return out;
}

#include "proto/events/past.h"

#include <sodium.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/events/flush.h"

enum { SUM_SIZE = 16, HEAD_SIZE = 8 + SUM_SIZE, LENGTH_SIZE = 4 };

static const uint8_t magic[] = {'F', 'L', 'Y', 'P', 'A', 'S', 'T', '1'};

static void sum_of(const uint8_t *data, size_t size, uint8_t out[static SUM_SIZE])
{
    (void)crypto_generichash(out, SUM_SIZE, data + HEAD_SIZE, size - HEAD_SIZE, NULL, 0);
}

static struct fly_bytes body_of(void *user, uint64_t seq)
{
    return retain_at(user, seq);
}

static uint32_t count_of(const struct retain *r)
{
    return r->count < PAST_EVENTS_MAX ? r->count : PAST_EVENTS_MAX;
}

size_t past_size_max(const struct retain *r)
{
    const size_t one = LENGTH_SIZE + EVENT_HEAD_BYTES_MAX + EVENT_BODY_BYTES_MAX;

    return HEAD_SIZE + count_of(r) * one;
}

size_t past_encode(const struct retain *r, uint32_t slice, uint64_t incarnation, uint8_t *out)
{
    struct retain ring = *r;
    const struct flush_source source = {
        .slice = slice, .incarnation = incarnation, .body = body_of, .user = &ring};
    size_t size = HEAD_SIZE;

    for (uint64_t from = r->last - count_of(r) + 1; from <= r->last; from++) {
        size_t left = past_size_max(r) - size - LENGTH_SIZE;
        size_t most = left < FLUSH_MESSAGE_BYTES ? left : FLUSH_MESSAGE_BYTES;
        uint8_t *length = out + size;
        size_t written = flush_message(&source, from, r->last, length + LENGTH_SIZE, most, &from);
        FLY_CHECK(written > 0);
        struct fly_writer w = fly_writer_over(length, LENGTH_SIZE);
        fly_put_u32(&w, (uint32_t)written);
        size += LENGTH_SIZE + written;
    }
    memcpy(out, magic, sizeof magic);
    return r->count > 0 ? size : 0;
}

void past_seal(uint8_t *data, size_t size)
{
    FLY_CHECK(size >= HEAD_SIZE);
    sum_of(data, size, data + sizeof magic);
}

/* The next message; false: there is none, or not of this log. */
static bool next_message(struct fly_reader *r, uint32_t slice, uint64_t incarnation,
                         struct event_message *out)
{
    size_t size = fly_get_u32(r);
    const uint8_t *data = fly_get_bytes(r, size);

    return data != NULL && event_message_decode(data, size, out, NULL) == FLY_OK &&
           out->form == EVENT_FORM_EVENTS && out->slice == slice && out->incarnation == incarnation;
}

bool past_decode(const uint8_t *data, size_t size, uint32_t slice, uint64_t incarnation,
                 uint64_t last, struct retain *into)
{
    uint8_t sum[SUM_SIZE];
    struct event_message message;
    struct event event;

    retain_start(into, last);
    if (size < HEAD_SIZE || memcmp(data, magic, sizeof magic) != 0) {
        return false;
    }
    sum_of(data, size, sum);
    struct fly_reader r = fly_reader_over(data + HEAD_SIZE, size - HEAD_SIZE);
    bool whole = memcmp(sum, data + sizeof magic, SUM_SIZE) == 0;
    bool begun = false;
    while (whole && fly_reader_left(&r) > 0 && (!begun || into->last < last)) {
        whole = next_message(&r, slice, incarnation, &message) &&
                (begun ? message.from == into->last + 1 : message.from <= last);
        if (whole && !begun) {
            retain_start(into, message.from - 1);
            begun = true;
        }
        while (whole && into->last < last && event_message_next(&message, &event)) {
            retain_add(into, &event);
        }
    }
    if (whole && begun && into->last == last) {
        return true;
    }
    retain_start(into, last);
    return false;
}

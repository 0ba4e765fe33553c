#include "node/events/core/repeats.h"

#include <string.h>

bool repeats_is_heartbeat(struct fly_bytes message)
{
    struct event_message decoded;
    struct fly_error error;

    return message.size <= EVENT_HEAD_BYTES_MAX &&
           event_message_decode(message.data, message.size, &decoded, &error) == FLY_OK &&
           decoded.form == EVENT_FORM_HEARTBEAT;
}

static bool is_recent(const struct repeat *h, int64_t now_ms)
{
    return now_ms - h->heard_ms < REPEATS_PAUSE_MAX_MS;
}

static struct repeat *find(struct repeats *r, uint64_t source, struct fly_bytes message)
{
    for (uint32_t i = 0; i < r->count; i++) {
        struct repeat *h = &r->heard[i];
        if (h->source == source && h->size == message.size &&
            memcmp(h->message, message.data, message.size) == 0) {
            return h;
        }
    }
    return NULL;
}

static struct repeat *find_vacant(struct repeats *r, int64_t now_ms)
{
    for (uint32_t i = 0; i < r->count; i++) {
        if (!r->heard[i].waits && !is_recent(&r->heard[i], now_ms)) {
            return &r->heard[i];
        }
    }
    return r->count < REPEATS_MAX ? &r->heard[r->count++] : NULL;
}

bool repeats_keep(struct repeats *r, uint64_t source, struct fly_bytes message, int64_t now_ms)
{
    struct repeat *h = find(r, source, message);

    if (h != NULL) {
        const bool is_kept = is_recent(h, now_ms);
        r->waiting += is_kept && !h->waits;
        h->waits |= is_kept;
        h->heard_ms = now_ms;
        return is_kept;
    }
    if (repeats_is_heartbeat(message) && (h = find_vacant(r, now_ms)) != NULL) {
        *h = (struct repeat){.source = source, .heard_ms = now_ms, .size = (uint8_t)message.size};
        memcpy(h->message, message.data, message.size);
    }
    return false;
}

void repeats_take(struct repeats *r, int64_t now_ms, repeats_sink *sink, void *user)
{
    for (uint32_t i = 0; r->waiting > 0; i++) {
        struct repeat *h = &r->heard[i];
        if (h->waits) {
            h->waits = false;
            r->waiting--;
            sink(user, h->source, (struct fly_bytes){.data = h->message, .size = h->size},
                 h->heard_ms < now_ms ? h->heard_ms : now_ms);
        }
    }
}

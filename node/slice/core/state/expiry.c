#include "node/slice/core/state/expiry.h"

#include "node/slice/core/state/finished.h"
#include "node/slice/core/state/state_parts.h"

int64_t slice_next_expiry_ms(const struct slice_state *s)
{
    const struct finished *brief = finished_first(s);
    int64_t next_ms = brief != NULL ? finished_expires_ms(s, brief) : INT64_MAX;

    for (unsigned queue = 0; queue < QUEUE_COUNT; queue++) {
        const uint32_t head = s->core.queues[queue].head;
        if (head != SLICE_NONE && slice_record_at(s, head)->expires_ms < next_ms) {
            next_ms = slice_record_at(s, head)->expires_ms;
        }
    }
    return next_ms;
}

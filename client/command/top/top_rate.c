/* top_rate - how many changes a second. */
#include "client/command/top/top.h"

double top_rate_take(struct top_rate *rate, uint64_t count, int64_t now_ms)
{
    uint32_t last = (rate->count + TOP_RATE_SAMPLES - 1) % TOP_RATE_SAMPLES;

    if (rate->count == 0 || now_ms - rate->times_ms[last] >= TOP_RATE_EVERY_MS) {
        last = rate->count++ % TOP_RATE_SAMPLES;
        rate->counts[last] = count;
        rate->times_ms[last] = now_ms;
    }
    uint32_t first = rate->count > TOP_RATE_SAMPLES ? rate->count % TOP_RATE_SAMPLES : 0;
    int64_t took_ms = now_ms - rate->times_ms[first];
    return took_ms <= 0 ? 0.0 : (double)(count - rate->counts[first]) * 1000.0 / (double)took_ms;
}

/* Any input is refused whole, or is encoded back to the same bytes. */
#include <string.h>

#include "node/platform/runtime/agent/agent_core_cache.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct agent_cache cache;
    static uint8_t bytes[AGENT_CACHE_BYTES_MAX];

    if (agent_cache_decode(&cache, (struct fly_bytes){data, size})) {
        FLY_CHECK(agent_cache_encode(&cache, bytes) == size && memcmp(bytes, data, size) == 0);
    } else {
        FLY_CHECK(cache.count == 0);
    }
    return 0;
}

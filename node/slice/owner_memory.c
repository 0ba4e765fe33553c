#include "node/slice/owner_memory.h"

#include <sys/mman.h>

#include "node/slice/out_of_memory.h"
#include "proto/base/log.h"

enum { SPARE_BYTES = 256 << 20, MB = 1000000 };

/* A slice that took all that is left would end the node at its next allocation. */
static void *map_with_spare(size_t bytes)
{
    void *memory = mmap(NULL, bytes + SPARE_BYTES, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    if (memory != MAP_FAILED) {
        (void)mremap(memory, bytes + SPARE_BYTES, bytes, 0);
    }
    out_of_memory_forget();
    return memory != MAP_FAILED ? memory : NULL;
}

struct owner *owner_memory_make(struct owner_config *config, size_t *bytes, struct fly_error *error)
{
    const uint64_t wanted = config->slice.memory_max;
    const size_t wanted_mb = (owner_size(config) + SPARE_BYTES) / MB + 1;
    void *memory = NULL;

    *bytes = owner_size(config);
    while ((memory = map_with_spare(*bytes)) == NULL && config->slice.memory_max > 0) {
        config->slice.memory_max /= 2;
        *bytes = owner_size(config);
    }
    if (memory == NULL) {
        (void)fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                            "out of memory: slice %06x needs another %zu MB of address space: %s",
                            config->tag, wanted_mb, OUT_OF_MEMORY_HINT);
        return NULL;
    }
    if (config->slice.memory_max < wanted) {
        fly_log_warn("slice.memory_lowered", F_U64("wanted_bytes", wanted),
                     F_U64("bytes", config->slice.memory_max), F_U64("address_space_mb", wanted_mb),
                     F_STR("hint", OUT_OF_MEMORY_HINT));
    }
    return owner_init(memory, config);
}

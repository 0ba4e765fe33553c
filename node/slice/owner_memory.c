#include "node/slice/owner_memory.h"

#include <sys/mman.h>

#include "proto/base/check.h"

struct owner *owner_memory_make(struct owner_config *config, size_t *bytes)
{
    for (;;) {
        *bytes = owner_size(config);
        void *memory = mmap(NULL, *bytes, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (memory != MAP_FAILED) {
            return owner_init(memory, config);
        }
        FLY_CHECK(config->slice.memory_max > 0);
        config->slice.memory_max /= 2;
    }
}

#include "proto/model/ports/process_key.h"

#include "proto/base/fnv.h"
#include "proto/model/failover.h"

uint32_t process_key_of(uint32_t release, const char *digest)
{
    const uint32_t hash = fly_fnv32_text(FLY_FNV32_BASIS, digest) + release;

    return hash != 0 ? hash : 1;
}

uint32_t process_key(const char *labels)
{
    const uint32_t release = failover_release(labels);
    char digest[FLY_LABELS_SIZE];

    if (release == 0) {
        return 0;
    }
    failover_digest(labels, digest);
    return process_key_of(release, digest);
}

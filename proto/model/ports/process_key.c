#include "proto/model/ports/process_key.h"

#include "proto/model/failover.h"

uint32_t process_key_of(uint32_t release, const char *digest)
{
    uint32_t hash = UINT32_C(0x811c9dc5); /* FNV-1a */

    for (const char *at = digest; *at != '\0'; at++) {
        hash = (hash ^ (uint8_t)*at) * UINT32_C(0x01000193);
    }
    hash += release;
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

#include "proto/model/app/retention.h"

#include <string.h>

/* False: the set has the value already, or is full. */
static bool add(struct retention_set *set, const uint8_t *value, size_t size)
{
    for (size_t i = 0; i < set->count; i++) {
        if (memcmp(set->seen[i], value, size) == 0) {
            return false;
        }
    }
    if (set->count == RETENTION_COUNT) {
        return false;
    }
    memcpy(set->seen[set->count++], value, size);
    return true;
}

bool retention_keeps(struct retention *r, const uint8_t made_of[static RETENTION_MADE_OF_SIZE])
{
    const bool recent = r->releases++ < RETENTION_COUNT;
    const bool other_deploy = add(&r->deploys, made_of, RETENTION_MADE_OF_SIZE);
    const bool other_code = add(&r->code, made_of, RETENTION_CODE_SIZE);

    return recent || other_deploy || other_code;
}

/* space - how much more a volume can hold. Thin volumes share the spare space of their host. */
#ifndef FLY_CLIENT_LIB_VOLUME_SPACE_H
#define FLY_CLIENT_LIB_VOLUME_SPACE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/edge.pb-c.h"

/* False: the host has not reported it. */
static inline bool volume_free_bytes(const Fly__V1__HostVolume *v, uint64_t *out)
{
    const uint64_t capacity = v->thin ? v->capacity_bytes : v->size_bytes;

    *out = capacity > v->used_bytes ? capacity - v->used_bytes : 0;
    return capacity != 0;
}

static inline json_t *volume_free_json(const Fly__V1__HostVolume *v)
{
    uint64_t bytes = 0;

    return volume_free_bytes(v, &bytes) ? json_integer((json_int_t)bytes) : json_null();
}

#endif

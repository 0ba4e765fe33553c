/*
 * fnv - the hash FNV-1a (Fowler, Noll, Vo), which is no defence against a chosen input.
 *
 * Each function continues `hash`, so begin with the basis. Some results are stored, or compared
 * between releases, so none may change.
 */
#ifndef FLY_BASE_FNV_H
#define FLY_BASE_FNV_H

#include <stddef.h>
#include <stdint.h>

#define FLY_FNV32_BASIS UINT32_C(0x811c9dc5)
#define FLY_FNV32_PRIME UINT32_C(0x01000193)
#define FLY_FNV64_BASIS UINT64_C(0xcbf29ce484222325)
#define FLY_FNV64_PRIME UINT64_C(0x100000001b3)

/* Without the NUL. */
static inline uint32_t fly_fnv32_text(uint32_t hash, const char *text)
{
    for (; *text != '\0'; text++) {
        hash = (hash ^ (uint8_t)*text) * FLY_FNV32_PRIME;
    }
    return hash;
}

static inline uint64_t fly_fnv64_byte(uint64_t hash, uint8_t byte)
{
    return (hash ^ byte) * FLY_FNV64_PRIME;
}

static inline uint64_t fly_fnv64(uint64_t hash, const void *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        hash = fly_fnv64_byte(hash, ((const uint8_t *)bytes)[i]);
    }
    return hash;
}

/* Without the NUL. */
static inline uint64_t fly_fnv64_text(uint64_t hash, const char *text)
{
    for (; *text != '\0'; text++) {
        hash = fly_fnv64_byte(hash, (uint8_t)*text);
    }
    return hash;
}

#endif

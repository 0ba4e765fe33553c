/*
 * bytes - bounded little-endian cursors over memory that somebody else owns.
 *
 * A writer or reader that ran past its end turns `failed` and stays so: callers encode or decode a
 * whole record and look once. A failed reader gives zeros. Pure, no allocation.
 */
#ifndef FLY_BASE_BYTES_H
#define FLY_BASE_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* A borrowed run of bytes. */
struct fly_bytes {
    const uint8_t *data;
    size_t size;
};

struct fly_writer {
    uint8_t *data;
    size_t size; /* written */
    size_t max;
    bool failed;
};

struct fly_reader {
    const uint8_t *data;
    size_t size;
    size_t offset;
    bool failed;
};

/* --- numbers and runs of bytes: here, since logs, snapshots and frames consist of them --- */

static inline uint64_t fly_little_endian(uint64_t value)
{
    return __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? __builtin_bswap64(value) : value;
}

static inline uint64_t fly_load_u64(const uint8_t *p)
{
    uint64_t value;

    memcpy(&value, p, sizeof value);
    return fly_little_endian(value);
}

static inline uint32_t fly_load_u32(const uint8_t *p)
{
    return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

static inline void fly_store_u64(uint8_t *p, uint64_t value)
{
    value = fly_little_endian(value);
    memcpy(p, &value, sizeof value);
}

static inline void fly_store_u32(uint8_t *p, uint32_t value)
{
    p[0] = (uint8_t)value;
    p[1] = (uint8_t)(value >> 8);
    p[2] = (uint8_t)(value >> 16);
    p[3] = (uint8_t)(value >> 24);
}

/* Where the next `size` bytes go; NULL: there is no room for them. */
static inline uint8_t *fly_put_place(struct fly_writer *w, size_t size)
{
    if (w->failed || w->max - w->size < size) {
        w->failed = true;
        return NULL;
    }
    w->size += size;
    return w->data + w->size - size;
}

static inline void fly_put_bytes(struct fly_writer *w, const void *data, size_t size)
{
    uint8_t *p = size > 0 ? fly_put_place(w, size) : NULL;

    if (p != NULL) {
        memcpy(p, data, size);
    }
}

static inline void fly_put_u8(struct fly_writer *w, uint8_t value)
{
    uint8_t *p = fly_put_place(w, 1);

    if (p != NULL) {
        *p = value;
    }
}

static inline void fly_put_u16(struct fly_writer *w, uint16_t value)
{
    uint8_t *p = fly_put_place(w, 2);

    if (p != NULL) {
        p[0] = (uint8_t)value;
        p[1] = (uint8_t)(value >> 8);
    }
}

static inline void fly_put_u32(struct fly_writer *w, uint32_t value)
{
    uint8_t *p = fly_put_place(w, 4);

    if (p != NULL) {
        fly_store_u32(p, value);
    }
}

static inline void fly_put_u64(struct fly_writer *w, uint64_t value)
{
    uint8_t *p = fly_put_place(w, 8);

    if (p != NULL) {
        fly_store_u64(p, value);
    }
}

/* Borrows `size` bytes of the reader's memory; NULL when they are not there. */
static inline const uint8_t *fly_get_bytes(struct fly_reader *r, size_t size)
{
    if (r->failed || r->size - r->offset < size) {
        r->failed = true;
        return NULL;
    }
    r->offset += size;
    return r->data + r->offset - size;
}

static inline void fly_get_copy(struct fly_reader *r, void *out, size_t size)
{
    const uint8_t *p = size > 0 ? fly_get_bytes(r, size) : NULL;

    if (p != NULL) {
        memcpy(out, p, size);
    } else if (size > 0) {
        memset(out, 0, size);
    }
}

static inline uint8_t fly_get_u8(struct fly_reader *r)
{
    const uint8_t *p = fly_get_bytes(r, 1);

    return p != NULL ? *p : 0;
}

static inline uint16_t fly_get_u16(struct fly_reader *r)
{
    const uint8_t *p = fly_get_bytes(r, 2);

    return (uint16_t)(p != NULL ? p[0] | (unsigned)p[1] << 8 : 0U);
}

static inline uint32_t fly_get_u32(struct fly_reader *r)
{
    const uint8_t *p = fly_get_bytes(r, 4);

    return p != NULL ? fly_load_u32(p) : 0;
}

static inline uint64_t fly_get_u64(struct fly_reader *r)
{
    const uint8_t *p = fly_get_bytes(r, 8);

    return p != NULL ? fly_load_u64(p) : 0;
}

/* --- the rest --- */

struct fly_writer fly_writer_over(void *data, size_t max);
/* One length byte, then the characters: for names of at most 255 bytes (FLY_CHECKed). */
void fly_put_string8(struct fly_writer *w, const char *text);

struct fly_reader fly_reader_over(const void *data, size_t size);
/* Reads what fly_put_string8 wrote into out[max], NUL-terminated; fails when it does not fit or
 * holds a NUL. */
void fly_get_string8(struct fly_reader *r, char *out, size_t max);
size_t fly_reader_left(const struct fly_reader *r);
/* Nothing failed and nothing is left over. */
bool fly_reader_done(const struct fly_reader *r);

/* Copies a C string into out[max], cut to fit between two characters of UTF-8, always terminated.
 * Returns false when it was cut. */
bool fly_copy_string(char *out, size_t max, const char *text);
/* The same behind the string that is in out[max]. */
bool fly_append_string(char *out, size_t max, const char *text);
/* Takes out of a token what none holds, and what mails, terminals and editors put there: white
 * space, quotes, a byte-order mark, and the "FLYRPC_TOKEN=" of an assignment. */
void fly_bare_token(char *text);

#endif

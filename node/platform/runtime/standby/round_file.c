#include "node/platform/runtime/standby/round_file.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>
#include <zstd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { HEADER_SIZE = 24, BUFFER_SIZE = 1 << 17, KIND_DATA = 1, KIND_ZERO = 2, LEVEL = 1 };

struct round_writer {
    int fd;
    ZSTD_CCtx *zstd;
    uint8_t buffer[BUFFER_SIZE];
};

struct round_writer *round_writer_create(int fd)
{
    struct round_writer *w = malloc(sizeof *w);

    FLY_CHECK(w != NULL);
    w->fd = fd;
    w->zstd = ZSTD_createCCtx();
    FLY_CHECK(w->zstd != NULL);
    (void)ZSTD_CCtx_setParameter(w->zstd, ZSTD_c_compressionLevel, LEVEL);
    return w;
}

void round_writer_destroy(struct round_writer *writer)
{
    (void)ZSTD_freeCCtx(writer->zstd);
    free(writer);
}

static bool write_all(int fd, const uint8_t *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        const ssize_t written = write(fd, data + done, size - done);
        if (written <= 0) {
            return false;
        }
        done += (size_t)written;
    }
    return true;
}

static bool compress(struct round_writer *w, const void *data, size_t size, ZSTD_EndDirective end)
{
    ZSTD_inBuffer in = {data, size, 0};
    size_t left = 0;

    do {
        ZSTD_outBuffer out = {w->buffer, sizeof w->buffer, 0};
        left = ZSTD_compressStream2(w->zstd, &out, &in, end);
        FLY_CHECK(!ZSTD_isError(left));
        if (!write_all(w->fd, w->buffer, out.pos)) {
            return false;
        }
    } while (in.pos < in.size || (end == ZSTD_e_end && left > 0));
    return true;
}

bool round_writer_add(struct round_writer *writer, const struct round_extent *extent)
{
    uint8_t header[HEADER_SIZE];
    struct fly_writer w = {.data = header, .max = sizeof header};

    fly_put_u32(&w, extent->volume);
    fly_put_u32(&w, extent->data != NULL ? KIND_DATA : KIND_ZERO);
    fly_put_u64(&w, extent->offset);
    fly_put_u64(&w, extent->size);
    return compress(writer, header, sizeof header, ZSTD_e_continue) &&
           (extent->data == NULL || compress(writer, extent->data, extent->size, ZSTD_e_continue));
}

bool round_writer_finish(struct round_writer *writer)
{
    return compress(writer, "", 0, ZSTD_e_end);
}

bool round_file_digest(int fd, uint8_t digest[static ROUND_DIGEST_SIZE], uint64_t *size)
{
    uint8_t buffer[BUFFER_SIZE / 2];
    crypto_generichash_state state;
    ssize_t got = 0;

    (void)crypto_generichash_init(&state, NULL, 0, ROUND_DIGEST_SIZE);
    for (*size = 0; (got = pread(fd, buffer, sizeof buffer, (off_t)*size)) > 0;
         *size += (uint64_t)got) {
        (void)crypto_generichash_update(&state, buffer, (size_t)got);
    }
    (void)crypto_generichash_final(&state, digest, ROUND_DIGEST_SIZE);
    return got == 0;
}

struct reader {
    int fd;
    off_t offset;
    ZSTD_DCtx *zstd;
    ZSTD_inBuffer in;
    bool ended; /* the frame is complete */
    uint8_t buffer[BUFFER_SIZE];
    uint8_t data[ROUND_EXTENT_MAX];
};

/* Returns how many bytes it has put into r->data: fewer than `size` at the end. -1: errno. */
static ssize_t expand(struct reader *r, size_t size)
{
    ZSTD_outBuffer out = {r->data, size, 0};

    while (out.pos < size && !r->ended) {
        const size_t before = out.pos;
        if (r->in.pos == r->in.size) {
            const ssize_t got = pread(r->fd, r->buffer, sizeof r->buffer, r->offset);
            if (got < 0) {
                return -1;
            }
            r->offset += got;
            r->in = (ZSTD_inBuffer){r->buffer, (size_t)got, 0};
        }
        const size_t left = ZSTD_decompressStream(r->zstd, &out, &r->in);
        r->ended = left == 0;
        if (ZSTD_isError(left) || (!r->ended && r->in.size == 0 && out.pos == before)) {
            errno = EBADMSG;
            return -1;
        }
    }
    return (ssize_t)out.pos;
}

static bool parse(struct reader *r, const uint64_t *sizes, size_t volumes, struct round_extent *e)
{
    struct fly_reader header = {.data = r->data, .size = HEADER_SIZE};

    e->volume = fly_get_u32(&header);
    const uint32_t kind = fly_get_u32(&header);
    e->offset = fly_get_u64(&header);
    e->size = fly_get_u64(&header);
    e->data = kind == KIND_DATA ? r->data : NULL;
    errno = EBADMSG;
    if (e->volume >= volumes || e->offset > sizes[e->volume] ||
        e->size > sizes[e->volume] - e->offset) {
        return false;
    }
    return kind == KIND_ZERO || (kind == KIND_DATA && e->size <= ROUND_EXTENT_MAX &&
                                 expand(r, e->size) == (ssize_t)e->size);
}

bool round_file_each(int fd, const uint64_t *sizes, size_t volumes, round_visit *visit, void *user)
{
    struct reader *r = calloc(1, sizeof *r);
    struct round_extent extent;
    ssize_t got = 0;

    FLY_CHECK(r != NULL);
    r->fd = fd;
    r->zstd = ZSTD_createDCtx();
    FLY_CHECK(r->zstd != NULL);
    do {
        got = expand(r, HEADER_SIZE);
    } while (got == HEADER_SIZE && parse(r, sizes, volumes, &extent) && visit(user, &extent));
    const int error = got > 0 && got < HEADER_SIZE ? EBADMSG : errno;
    (void)ZSTD_freeDCtx(r->zstd);
    free(r);
    errno = error;
    return got == 0;
}

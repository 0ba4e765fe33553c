/*
 * mirror - copies an image in passes. A snapshot's last pass, which pauses the volume, reads all
 * data but writes only what has changed.
 *
 * The file SUMS holds a random key, and then a Poly1305 checksum for each chunk of the copy; zeros
 * stand for an empty chunk. Poly1305 is a fast universal hash: while the key stays secret, no
 * contents make a collision likely.
 */
#include <fcntl.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/check.h"

enum { CHUNK_BYTES = 256 << 10, THREADS = 4, SUM_BYTES = crypto_onetimeauth_BYTES };

/* A file's next run of data. It is looked up once, because a lookup costs more than a chunk. */
struct extent {
    uint64_t start;
    uint64_t end;
};

struct mirror {
    int image;
    int copy;
    int sums;
    uint64_t size;
    uint8_t key[crypto_onetimeauth_KEYBYTES];
    pthread_mutex_t lock; /* guards the rest */
    uint64_t cursor;
    struct extent in_image;
    struct extent in_copy;
};

static uint64_t next_data(const struct mirror *m, int fd, struct extent *extent)
{
    if (extent->end <= m->cursor) {
        extent->start = tool_next_data(fd, m->cursor, m->size);
        const off_t hole = lseek(fd, (off_t)extent->start, SEEK_HOLE);
        extent->end = hole > 0 ? (uint64_t)hole : m->size;
    }
    return extent->start > m->cursor ? extent->start : m->cursor;
}

/* Chunks with data in the copy count too: the image may have discarded them since the last pass. */
static bool claim_chunk(struct mirror *m, uint64_t *at)
{
    FLY_CHECK(pthread_mutex_lock(&m->lock) == 0);
    const uint64_t in_image = next_data(m, m->image, &m->in_image);
    const uint64_t in_copy = next_data(m, m->copy, &m->in_copy);
    const uint64_t next = in_image < in_copy ? in_image : in_copy;
    const bool found = next < m->size;
    if (found) {
        *at = next - next % CHUNK_BYTES;
        m->cursor = *at + CHUNK_BYTES;
    }
    FLY_CHECK(pthread_mutex_unlock(&m->lock) == 0);
    return found;
}

static void store_chunk(const struct mirror *m, const uint8_t *bytes, size_t size, uint64_t at,
                        bool was_empty)
{
    tool_need_space(m->sums, size); /* the copy may be on a FUSE mount */
    if (!was_empty) {
        tool_write_at(m->copy, bytes, size, at);
        return;
    }
    for (size_t start = 0, run; (run = tool_next_run(bytes, size, &start)) > 0; start += run) {
        tool_write_at(m->copy, bytes + start, run, at + start);
    }
}

static void *copy_chunks(void *user)
{
    struct mirror *m = user;
    uint8_t *bytes = malloc(CHUNK_BYTES);
    uint64_t at = 0;

    FLY_CHECK(bytes != NULL);
    while (claim_chunk(m, &at)) {
        const size_t size = m->size - at < CHUNK_BYTES ? (size_t)(m->size - at) : CHUNK_BYTES;
        const uint64_t sum_at = sizeof m->key + at / CHUNK_BYTES * SUM_BYTES;
        uint8_t before[SUM_BYTES] = {0};
        uint8_t now[SUM_BYTES] = {0};
        tool_check(pread(m->image, bytes, size, (off_t)at) == (ssize_t)size &&
                       pread(m->sums, before, SUM_BYTES, (off_t)sum_at) >= 0,
                   "cannot read the volume");
        if (!tool_is_zero(bytes, size)) {
            (void)crypto_onetimeauth(now, bytes, size, m->key);
        }
        if (memcmp(before, now, SUM_BYTES) != 0) {
            store_chunk(m, bytes, size, at, tool_is_zero(before, SUM_BYTES));
            tool_write_at(m->sums, now, SUM_BYTES, sum_at);
        }
    }
    free(bytes);
    return NULL;
}

void volume_data_bytes(char **arguments)
{
    const int image = open(arguments[0], O_RDONLY | O_CLOEXEC);
    struct stat info = {0};

    tool_check(image >= 0 && fstat(image, &info) == 0, "cannot read the volume");
    (void)printf("%llu\n", (unsigned long long)tool_count_data(image, (uint64_t)info.st_size));
}

void volume_mirror(char **arguments)
{
    struct mirror m = {.image = open(arguments[0], O_RDONLY | O_CLOEXEC),
                       .copy = open(arguments[1], O_RDWR | O_CREAT | O_CLOEXEC, 0600),
                       .sums = open(arguments[2], O_RDWR | O_CREAT | O_CLOEXEC, 0600),
                       .lock = PTHREAD_MUTEX_INITIALIZER};
    pthread_t threads[THREADS];
    struct stat info = {0};
    struct stat copy = {0};

    tool_check(m.image >= 0 && m.copy >= 0 && m.sums >= 0 && fstat(m.image, &info) == 0 &&
                   fstat(m.copy, &copy) == 0 &&
                   (copy.st_size >= info.st_size || ftruncate(m.copy, info.st_size) == 0),
               "cannot copy the volume");
    m.size = (uint64_t)info.st_size;
    /* readahead would cache unwritten blocks, which then no longer count as holes */
    (void)posix_fadvise(m.image, 0, 0, POSIX_FADV_RANDOM);
    if (tool_read(m.sums, m.key, sizeof m.key) == 0) {
        /* before other volumes run out of space */
        tool_need_space(m.copy, tool_count_data(m.image, m.size));
        randombytes_buf(m.key, sizeof m.key);
        tool_write_at(m.sums, m.key, sizeof m.key, 0);
    }
    for (size_t i = 0; i < THREADS; i++) {
        tool_check(pthread_create(&threads[i], NULL, copy_chunks, &m) == 0,
                   "cannot start a thread");
    }
    for (size_t i = 0; i < THREADS; i++) {
        FLY_CHECK(pthread_join(threads[i], NULL) == 0);
    }
}

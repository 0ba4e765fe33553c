/*
 * round_file - the changed bytes of one round: a zstd frame of extents. Shell.
 *
 * An extent is a header (volume u32, kind u32, offset u64, size u64; little-endian), followed by
 * its bytes unless they are all zero. fly.v1.StandbyRound has the file's size and digest.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_ROUND_FILE_H
#define FLY_NODE_RUNTIME_STANDBY_ROUND_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ROUND_DIGEST_SIZE = 32, ROUND_EXTENT_MAX = 1 << 20 };

struct round_extent {
    uint32_t volume;
    uint64_t offset;
    uint64_t size;       /* with `data`, at most ROUND_EXTENT_MAX */
    const uint8_t *data; /* NULL: zeros */
};

struct round_writer;

/* Borrows `fd`. The functions that return false set errno. */
struct round_writer *round_writer_create(int fd);
bool round_writer_add(struct round_writer *writer, const struct round_extent *extent);
bool round_writer_finish(struct round_writer *writer);
void round_writer_destroy(struct round_writer *writer);

/* Of the whole file. */
bool round_file_digest(int fd, uint8_t digest[static ROUND_DIGEST_SIZE], uint64_t *size);

/* Returns false to stop, and sets errno. */
typedef bool round_visit(void *user, const struct round_extent *extent);
/* Visits the extents in order. EBADMSG: the file is damaged, or an extent lies outside `sizes`. */
bool round_file_each(int fd, const uint64_t *sizes, size_t volumes, round_visit *visit, void *user);

#endif

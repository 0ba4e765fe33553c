/*
 * archive - a folder as one run of bytes, as it travels to the host that runs something with it.
 *
 *   entry: kind (1) | size of the name (1) | size (8, little-endian) | name | `size` bytes
 *
 * `d` begins a folder, whose entries follow until its `u`, which has neither name nor bytes. `f` is
 * a file, `x` one that may be run, and the bytes of `l`, a link, are its target. The last `u` is
 * that of the folder itself, and ends the archive.
 *
 * A name is one part of a path and never "..", so no archive reaches out of its folder, whoever
 * made it. There are no times, owners, devices or other modes: the same files give the same bytes
 * everywhere. Both ends together are less code than the checks that a tar file needs. Pure.
 */
#ifndef FLY_WIRE_ARCHIVE_H
#define FLY_WIRE_ARCHIVE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    ARCHIVE_NAME_MAX = 255,
    ARCHIVE_TARGET_MAX = 1023,
    ARCHIVE_HEAD_SIZE = 10,
    ARCHIVE_DEPTH_MAX = 64,
    ARCHIVE_ENTRIES_MAX = 100000,
    ARCHIVE_SIZE_MAX = 1 << 30,   /* of all of it */
    ARCHIVE_PIECE_MAX = 64 << 10, /* travels at a time: a packet of a unix socket takes it */
};

enum archive_kind {
    ARCHIVE_FOLDER = 'd',
    ARCHIVE_UP = 'u',
    ARCHIVE_FILE = 'f',
    ARCHIVE_PROGRAM = 'x',
    ARCHIVE_LINK = 'l',
};

/* The head and the name of an entry, into `out`. UP has the name "". The size of both. */
size_t archive_put(enum archive_kind kind, const char *name, uint64_t size,
                   uint8_t out[static ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX]);
/* Whether a link that stands `depth` folders down leads to a place in the archive, or to /usr,
 * which is the host's in every VM: so does the python3 of a virtual environment. */
bool archive_link_ok(const char *target, uint32_t depth);

enum archive_step {
    ARCHIVE_MORE,  /* all bytes are taken */
    ARCHIVE_ENTRY, /* `kind`, `name` and, of a link, `target` */
    ARCHIVE_DATA,  /* `data` goes on with the file */
    ARCHIVE_WRONG, /* `error` says why; nothing comes after it */
};

/* Caller's memory; all zero: at the beginning. */
struct archive_reader {
    enum archive_kind kind;
    const char *name; /* both live until the next call */
    const char *target;
    struct fly_bytes data;
    bool ended; /* the archive is whole */

    /* private */
    uint32_t depth;
    uint32_t entries;
    uint64_t left; /* of the file */
    size_t size;   /* of `entry` */
    uint8_t entry[ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX + ARCHIVE_TARGET_MAX];
    char name_text[ARCHIVE_NAME_MAX + 1];
    char target_text[ARCHIVE_TARGET_MAX + 1];
};

/* The next step of an archive that comes in pieces; takes what it needs from the front of `in`.
 * That a name stands twice in a folder is for the file system to find. */
enum archive_step archive_next(struct archive_reader *r, struct fly_bytes *in,
                               struct fly_error *error);

#endif

#include "node/slice/home.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/slice/journal/segment/segment_check.h"
#include "node/statedir/folder.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    INDEX = 1,  /* the log's first entry is in the snapshot */
    SERVER = 1, /* the only one, as a journal founds its log */
    VOTER = 1,
    META_MAX = 64,
    META_HEAD = 32,
};

static enum fly_status clear(const struct folder *folder, const char *dir, struct fly_error *error)
{
    DIR *all = opendir(dir);
    enum fly_status status = FLY_OK;

    if (all == NULL) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%.200s: %s", dir, strerror(errno));
    }
    for (struct dirent *at = readdir(all); at != NULL && status == FLY_OK; at = readdir(all)) {
        if (segment_name_parse(at->d_name).kind != SEGMENT_OTHER ||
            strcmp(at->d_name, SEGMENT_MARK_FILE) == 0) {
            status = folder_remove(folder, at->d_name, error);
        }
    }
    (void)closedir(all);
    return status;
}

/* libraft's: format, checksum, where the configuration stands in the log, its size, and itself. */
static size_t meta(const struct segment_crc *crc, uint8_t out[static META_MAX])
{
    struct fly_writer w = fly_writer_over(out + META_HEAD, META_MAX - META_HEAD);

    fly_put_u8(&w, 1);
    fly_put_u64(&w, 1);
    fly_put_u64(&w, SERVER);
    fly_put_bytes(&w, "1", sizeof "1"); /* its address, which leads nowhere */
    fly_put_u8(&w, VOTER);
    while (w.size % 8 != 0) {
        fly_put_u8(&w, 0);
    }
    fly_store_u64(out, 1);
    fly_store_u64(out + 16, INDEX);
    fly_store_u64(out + 24, w.size);
    fly_store_u64(out + 8, segment_crc_update(crc, 0, out + 16, META_HEAD - 16 + w.size));
    return META_HEAD + w.size;
}

static enum fly_status write_snapshot(const struct folder *folder, const struct segment_crc *crc,
                                      uint64_t term, struct fly_bytes state,
                                      struct fly_error *error)
{
    const size_t size = SEGMENT_SNAPSHOT_HEAD + state.size;
    uint8_t *bytes = malloc(size);
    uint8_t about[META_MAX];
    char name[SEGMENT_NAME_MAX];

    FLY_CHECK(bytes != NULL);
    segment_snapshot_head_encode(crc, bytes, INDEX, state.data, state.size);
    memcpy(bytes + SEGMENT_SNAPSHOT_HEAD, state.data, state.size);
    int end = snprintf(name, sizeof name, "snapshot-%" PRIu64 "-%d-%" PRId64, term, INDEX,
                       fly_clock_wall_ms());
    enum fly_status status = folder_write(folder, name, (const char *)bytes, size, error);
    free(bytes);
    if (status == FLY_OK) {
        (void)snprintf(name + end, sizeof name - (size_t)end, ".meta");
        status = folder_write(folder, name, (const char *)about, meta(crc, about), error);
    }
    return status;
}

static enum fly_status write_term(const struct folder *folder, const struct segment_crc *crc,
                                  uint64_t term, struct fly_error *error)
{
    const struct segment_mark mark = {
        .index = INDEX, .term = term, .current = {.version = 1, .term = term, .vote = SERVER}};
    uint8_t metadata[SEGMENT_METADATA_SIZE];
    uint8_t file[SEGMENT_MARK_SIZE] = {0};

    fly_store_u64(metadata, 1);
    fly_store_u64(metadata + 8, mark.current.version);
    fly_store_u64(metadata + 16, mark.current.term);
    fly_store_u64(metadata + 24, mark.current.vote);
    segment_mark_encode(crc, &mark, file);
    enum fly_status status =
        folder_write(folder, "metadata1", (const char *)metadata, sizeof metadata, error);
    return status == FLY_OK
               ? folder_write(folder, SEGMENT_MARK_FILE, (const char *)file, sizeof file, error)
               : status;
}

enum fly_status home_write(const char *dir, uint64_t term, struct fly_bytes state,
                           struct fly_error *error)
{
    struct folder folder = folder_part(dir);
    struct segment_crc crc;

    segment_crc_init(&crc);
    enum fly_status status = clear(&folder, dir, error);
    if (status == FLY_OK) {
        status = write_snapshot(&folder, &crc, term, state, error);
    }
    if (status == FLY_OK) {
        status = write_term(&folder, &crc, term, error);
    }
    folder_close(&folder);
    return status;
}

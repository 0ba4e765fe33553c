#include "node/cluster/managed_etcd/wal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bytes.h"

enum { RECORD_METADATA = 1, RECORD_STATE = 3 };
enum { TAG_TYPE = 0x08, TAG_CRC = 0x10, TAG_DATA = 0x1a };
enum { TAG_MEMBER_ID = 0x08, TAG_COMMIT = 0x18 };
enum {
    FRAME_HEAD = 8,
    SMALL_RECORD_MAX = 64, /* holds the two types above */
    ID_BYTES = 7,          /* of the id's varint that change */
};

#define FRAME_SIZE_MASK ((UINT64_C(1) << 56) - 1)
#define VARINT_FLAGS UINT64_C(0x80808080808080)
#define CRC32C_POLYNOMIAL UINT64_C(0x105ec76f1) /* all 33 bits, in the order of the data's bits */

/* --- records --- */

struct record {
    uint64_t type; /* 0: it is long, or of an unknown form */
    uint8_t bytes[SMALL_RECORD_MAX];
    struct fly_reader data;
    off_t data_offset;
};

static uint64_t get_varint(struct fly_reader *r)
{
    uint64_t value = 0;

    for (unsigned shift = 0; shift < 64; shift += 7) {
        const uint8_t byte = fly_get_u8(r);
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            return value;
        }
    }
    r->failed = true;
    return 0;
}

static uint64_t get_field(struct fly_reader *r, uint8_t tag)
{
    r->failed |= fly_get_u8(r) != tag;
    return get_varint(r);
}

static void parse_record(struct record *out, size_t size, off_t offset)
{
    struct fly_reader r = fly_reader_over(out->bytes, size);
    const uint64_t type = get_field(&r, TAG_TYPE);

    (void)get_field(&r, TAG_CRC);
    const uint64_t data_size = get_field(&r, TAG_DATA);
    if (!r.failed && data_size == fly_reader_left(&r)) {
        out->type = type;
        out->data = fly_reader_over(out->bytes + size - data_size, (size_t)data_size);
        out->data_offset = offset + (off_t)(size - data_size);
    }
}

/* False at the end of the log. etcd fills the rest of the file with zeros. */
static bool next_record(FILE *file, struct record *out)
{
    uint8_t head[FRAME_HEAD];

    if (fread(head, 1, sizeof head, file) != sizeof head) {
        return false;
    }
    const uint64_t word = fly_load_u64(head);
    const uint64_t size = word & FRAME_SIZE_MASK;
    const uint64_t padding = word >> 63 != 0 ? word >> 56 & 7 : 0;
    const off_t offset = ftello(file);

    out->type = 0;
    if (size == 0 || size > INT32_MAX) {
        return false;
    }
    if (size <= sizeof out->bytes && fread(out->bytes, 1, (size_t)size, file) == size) {
        parse_record(out, (size_t)size, offset);
    }
    return fseeko(file, offset + (off_t)(size + padding), SEEK_SET) == 0;
}

/* --- files --- */

struct wal_files {
    int dir;
    struct dirent **names; /* oldest first */
    int count;
};

static int is_wal(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');

    return dot != NULL && strcmp(dot, ".wal") == 0;
}

static struct wal_files list_files(int dir, const char *data)
{
    char path[PATH_MAX];
    struct wal_files files = {.names = NULL};

    (void)snprintf(path, sizeof path, "%s/member/wal", data);
    files.dir = openat(dir, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int count =
        files.dir >= 0 ? scandirat(files.dir, ".", &files.names, is_wal, alphasort) : 0;
    files.count = count > 0 ? count : 0;
    return files;
}

static void free_files(struct wal_files *files)
{
    for (int i = 0; i < files->count; i++) {
        free(files->names[i]);
    }
    free((void *)files->names);
    if (files->dir >= 0) {
        (void)close(files->dir);
    }
}

static FILE *open_file(const struct wal_files *files, int index, int access)
{
    const int fd = openat(files->dir, files->names[index]->d_name, access | O_CLOEXEC);
    FILE *file = fd >= 0 ? fdopen(fd, "r") : NULL;

    if (file == NULL && fd >= 0) {
        (void)close(fd);
    }
    return file;
}

/* --- the end --- */

static uint64_t commit_of(struct fly_reader state)
{
    while (fly_reader_left(&state) > 0 && !state.failed) {
        const uint8_t tag = fly_get_u8(&state);
        const uint64_t value = get_varint(&state);
        if (tag == TAG_COMMIT && !state.failed) {
            return value;
        }
    }
    return 0;
}

/* Each file repeats the state at its start, so the last file is enough. */
struct wal_end wal_read_end(int dir, const char *data)
{
    struct wal_files files = list_files(dir, data);
    FILE *file = files.count > 0 ? open_file(&files, files.count - 1, O_RDONLY) : NULL;
    struct wal_end end = {.commit = 0};
    struct record record;
    struct stat status;

    while (file != NULL && next_record(file, &record)) {
        const uint64_t commit = record.type == RECORD_STATE ? commit_of(record.data) : 0;
        end.commit = commit > end.commit ? commit : end.commit;
    }
    if (file != NULL) {
        if (fstat(fileno(file), &status) == 0) {
            end.written_ms =
                status.st_mtim.tv_sec * INT64_C(1000) + status.st_mtim.tv_nsec / 1000000;
        }
        (void)fclose(file);
    }
    free_files(&files);
    return end;
}

/* --- the id --- */

/* Every later record's CRC covers the id. Adding a multiple of the CRC's polynomial changes none of
 * them, and one that spares the varint's flag bits changes no size either. */
static uint64_t draw_difference(void)
{
    enum { SHIFTS = 8 * ID_BYTES - 32 };
    uint64_t difference = 0;

    while (difference == 0 || (difference & VARINT_FLAGS) != 0) {
        const uint32_t factor = randombytes_random();
        difference = 0;
        for (unsigned shift = 0; shift < SHIFTS; shift++) {
            difference ^= (factor >> shift & 1) != 0 ? CRC32C_POLYNOMIAL << shift : 0;
        }
    }
    return difference;
}

/* Reads the first bytes of the id, and returns their offset; -1: the file has no such id. */
static off_t find_id(FILE *file, uint8_t id[static ID_BYTES])
{
    struct record record;

    for (int i = 0; i < 2 && next_record(file, &record); i++) {
        if (record.type != RECORD_METADATA) {
            continue;
        }
        struct fly_reader whole = record.data;
        (void)get_field(&whole, TAG_MEMBER_ID);
        /* The size counts, because an earlier change may have left leading zeros. */
        if (whole.failed || fly_reader_left(&record.data) - fly_reader_left(&whole) <= ID_BYTES) {
            return -1;
        }
        (void)fly_get_u8(&record.data);
        fly_get_copy(&record.data, id, ID_BYTES);
        return record.data_offset + 1;
    }
    return -1;
}

enum fly_status wal_change_member_id(int dir, const char *data, struct fly_error *error)
{
    struct wal_files files = list_files(dir, data);
    const uint64_t difference = draw_difference();
    const char *problem = files.count == 0 ? "there is no log" : NULL;
    uint8_t id[ID_BYTES] = {0};

    for (int i = 0; i < files.count && problem == NULL; i++) {
        FILE *file = open_file(&files, i, O_RDWR);
        uint8_t old[ID_BYTES] = {0};
        if (file == NULL) {
            problem = strerror(errno);
            break;
        }
        const off_t offset = find_id(file, old);
        for (unsigned k = 0; i == 0 && k < ID_BYTES; k++) {
            id[k] = old[k] ^ (uint8_t)(difference >> 8 * k);
        }
        if (offset < 0) {
            problem = "the log has an unknown format";
        } else if (pwrite(fileno(file), id, sizeof id, offset) != (ssize_t)sizeof id ||
                   fdatasync(fileno(file)) != 0) {
            problem = strerror(errno);
        }
        (void)fclose(file);
    }
    free_files(&files);
    return problem == NULL ? FLY_OK
                           : fly_error_set(error, FLY_FAILED_PRECONDITION,
                                           "cannot use the copy in etcd/%s: %s", data, problem);
}

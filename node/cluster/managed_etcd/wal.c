#include "node/cluster/managed_etcd/wal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bytes.h"

enum {
    RECORD_METADATA = 1,
    RECORD_ENTRY = 2,
    RECORD_STATE = 3,
    RECORD_CRC = 4,
    RECORD_SNAPSHOT = 5
};
enum { TAG_SNAPSHOT_TERM = 0x10 };
enum { TAG_TYPE = 0x08, TAG_CRC = 0x10, TAG_DATA = 0x1a };
enum { TAG_MEMBER_ID = 0x08 };
enum { TAG_TERM = 0x08, TAG_VOTE = 0x10, TAG_COMMIT = 0x18 };
enum {
    TAG_ENTRY_TYPE = 0x08,
    TAG_ENTRY_TERM = 0x10,
    TAG_ENTRY_INDEX = 0x18,
    TAG_ENTRY_DATA = 0x22
};
enum { TAG_CHANGE_TYPE = 0x10, TAG_CHANGE_MEMBER = 0x18 };
enum { ENTRY_CHANGE = 1, CHANGE_REMOVAL = 1 };
enum {
    FRAME_HEAD = 8,
    RECORD_HEAD_MAX = 96, /* holds the numbers of an entry, and all of the other types */
    SECTOR = 512,
    ID_BYTES = 7, /* of the id's varint that change */
};

#define FRAME_SIZE_MASK ((UINT64_C(1) << 56) - 1)
#define VARINT_FLAGS UINT64_C(0x80808080808080)
#define CRC32C_POLYNOMIAL UINT64_C(0x105ec76f1) /* all 33 bits, in the order of the data's bits */

/* --- records --- */

struct record {
    uint64_t type; /* 0: it is cut, or of an unknown form */
    uint32_t crc;
    uint8_t bytes[RECORD_HEAD_MAX];
    struct fly_reader data; /* as much of it as `bytes` holds */
    off_t data_offset;
    size_t data_size;
    off_t offset; /* behind the frame's head */
    off_t end;    /* of the frame */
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

/* One of the numbers with which a message begins; 0: it is absent. */
static uint64_t find_number(struct fly_reader message, uint8_t wanted)
{
    while (fly_reader_left(&message) > 0 && !message.failed) {
        const uint8_t tag = fly_get_u8(&message);
        const uint64_t value = get_varint(&message);
        if ((tag & 7) != 0) {
            break;
        }
        if (tag == wanted && !message.failed) {
            return value;
        }
    }
    return 0;
}

/* `bytes` holds the first `known` bytes of `size`. */
static void parse_record(struct record *out, size_t known, size_t size)
{
    struct fly_reader r = fly_reader_over(out->bytes, known);
    const uint64_t type = get_field(&r, TAG_TYPE);

    out->crc = (uint32_t)get_field(&r, TAG_CRC);
    const uint64_t data_size = fly_reader_left(&r) > 0 ? get_field(&r, TAG_DATA) : 0;
    const size_t head = known - fly_reader_left(&r);
    if (!r.failed && data_size == size - head) {
        out->type = type;
        out->data = fly_reader_over(out->bytes + head, known - head);
        out->data_offset = out->offset + (off_t)head;
        out->data_size = size - head;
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
    const size_t known = size < sizeof out->bytes ? (size_t)size : sizeof out->bytes;

    out->type = 0;
    out->offset = ftello(file);
    out->end = out->offset + (off_t)(size + padding);
    if (size == 0) {
        return false;
    }
    if (size > INT32_MAX) { /* no torn write leaves such a size, and no record follows it */
        out->end = out->offset;
        return fseeko(file, 0, SEEK_END) == 0;
    }
    if (fread(out->bytes, 1, known, file) == known) {
        parse_record(out, known, (size_t)size);
    }
    return fseeko(file, out->end, SEEK_SET) == 0;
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

/* OK if `problem` is NULL. */
static enum fly_status refuse_copy(const char *data, const char *problem, struct fly_error *error)
{
    return problem == NULL ? FLY_OK
                           : fly_error_set(error, FLY_FAILED_PRECONDITION,
                                           "cannot use the copy in etcd/%s: %s", data, problem);
}

/* --- the end --- */

/* Each file repeats the state at its start, so the last file is enough. */
struct wal_end wal_read_end(int dir, const char *data)
{
    struct wal_files files = list_files(dir, data);
    FILE *file = files.count > 0 ? open_file(&files, files.count - 1, O_RDONLY) : NULL;
    struct wal_end end = {.commit = 0};
    struct record record;
    struct stat status;

    while (file != NULL && next_record(file, &record)) {
        const uint64_t commit =
            record.type == RECORD_STATE ? find_number(record.data, TAG_COMMIT) : 0;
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

/* --- the commit index --- */

static uint32_t crc32c(uint32_t crc, const uint8_t *data, size_t size)
{
    static uint32_t table[256];

    for (uint32_t i = table[255] == 0 ? 0 : 256; i < 256; i++) {
        uint32_t value = i;
        for (int bit = 0; bit < 8; bit++) {
            value = value >> 1 ^ ((value & 1) != 0 ? (uint32_t)(CRC32C_POLYNOMIAL >> 1) : 0);
        }
        table[i] = value;
    }
    crc = ~crc;
    for (size_t i = 0; i < size; i++) {
        crc = crc >> 8 ^ table[(crc ^ data[i]) & 0xff];
    }
    return ~crc;
}

/* Whether the record is whole, and continues the checksum `before`. */
static bool is_sound(int fd, const struct record *record, uint32_t before)
{
    uint8_t piece[16384];

    if (record->type == 0) {
        return false;
    }
    size_t done = fly_reader_left(&record->data);
    uint32_t crc = crc32c(record->type == RECORD_CRC ? record->crc : before,
                          record->bytes + (record->data_offset - record->offset), done);
    while (done < record->data_size) {
        const size_t left = record->data_size - done;
        const ssize_t got = pread(fd, piece, left < sizeof piece ? left : sizeof piece,
                                  record->data_offset + (off_t)done);
        if (got <= 0) {
            return false;
        }
        crc = crc32c(crc, piece, (size_t)got);
        done += (size_t)got;
    }
    return crc == record->crc;
}

/* etcd's own rule: a power cut leaves a record short, or a sector of it zero. */
static bool is_torn(int fd, const struct record *record)
{
    uint8_t piece[SECTOR];

    for (off_t at = record->offset; at < record->end;) {
        const off_t next = (at / SECTOR + 1) * SECTOR;
        const size_t size = (size_t)((next < record->end ? next : record->end) - at);
        const ssize_t got = pread(fd, piece, size, at);
        if (got < 0) {
            return false;
        }
        if ((size_t)got < size || sodium_is_zero(piece, size) != 0) {
            return true;
        }
        at = next;
    }
    return false;
}

struct wal_tail {
    off_t size; /* of the sound records */
    uint32_t crc;
    uint64_t term, vote, commit;
    uint64_t entry_term, entry_index; /* of the entry written last, which has replaced later ones */
    uint64_t first_index;
    uint64_t member;
    bool is_torn;
    uint64_t removal; /* the index of the entry that removes this member; 0: none */
};

static bool removes(struct fly_reader entry, uint64_t member)
{
    if (find_number(entry, TAG_ENTRY_TYPE) != ENTRY_CHANGE) {
        return false;
    }
    for (uint8_t tag = 0; tag != TAG_ENTRY_DATA && !entry.failed;) {
        tag = fly_get_u8(&entry);
        (void)get_varint(&entry);
    }
    return find_number(entry, TAG_CHANGE_TYPE) == CHANGE_REMOVAL &&
           find_number(entry, TAG_CHANGE_MEMBER) == member;
}

static void note_record(struct wal_tail *tail, const struct record *record)
{
    tail->size = record->end;
    tail->crc = record->crc;
    if (record->type == RECORD_METADATA) {
        tail->member = find_number(record->data, TAG_MEMBER_ID);
    } else if (record->type == RECORD_STATE) {
        tail->term = find_number(record->data, TAG_TERM);
        tail->vote = find_number(record->data, TAG_VOTE);
        tail->commit = find_number(record->data, TAG_COMMIT);
    } else if (record->type == RECORD_ENTRY) {
        tail->entry_term = find_number(record->data, TAG_ENTRY_TERM);
        tail->entry_index = find_number(record->data, TAG_ENTRY_INDEX);
        tail->first_index = tail->first_index != 0 ? tail->first_index : tail->entry_index;
        if (removes(record->data, tail->member)) {
            tail->removal = tail->entry_index;
        } else if (tail->entry_index <= tail->removal) {
            tail->removal = 0;
        }
    } else if (record->type == RECORD_SNAPSHOT &&
               find_number(record->data, TAG_SNAPSHOT_TERM) > tail->entry_term) {
        tail->entry_index = tail->removal = 0; /* a later leader has replaced all entries */
    }
}

/* Continues `tail` with the next file. False: the file is damaged or unreadable. */
static bool read_tail(const struct wal_files *files, int index, struct wal_tail *tail)
{
    FILE *file = open_file(files, index, O_RDONLY);
    struct record record;
    bool fine = true;

    tail->size = 0;
    tail->is_torn = false;
    if (file == NULL) {
        return false;
    }
    while (next_record(file, &record)) {
        if (!is_sound(fileno(file), &record, tail->crc)) {
            fine = tail->is_torn = is_torn(fileno(file), &record);
            break;
        }
        note_record(tail, &record);
    }
    fine = fine && ferror(file) == 0 && tail->size > 0;
    (void)fclose(file);
    return fine;
}

static size_t put_field(uint8_t *out, uint8_t tag, uint64_t value)
{
    size_t size = 0;

    out[size++] = tag;
    for (; value >= 0x80; value >>= 7) {
        out[size++] = (uint8_t)(value | 0x80);
    }
    out[size++] = (uint8_t)value;
    return size;
}

/* Damage in the middle can look like a torn end, so a copy of the file stays, as in etcd's own
 * repair. An earlier copy for the same cut is the more complete one. */
static bool keep_torn(const struct wal_files *files, const char *name, off_t cut)
{
    char kept[NAME_MAX + 32];
    ssize_t copied = -1;

    (void)snprintf(kept, sizeof kept, "%s.%lld.broken", name, (long long)cut);
    if (faccessat(files->dir, kept, F_OK, 0) == 0) {
        return true;
    }
    const int from = openat(files->dir, name, O_RDONLY | O_CLOEXEC);
    const int to =
        openat(files->dir, "copy.broken", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    while (from >= 0 && to >= 0 && (copied = sendfile(to, from, NULL, INT32_MAX / 2)) > 0) {
    }
    const bool fine = copied == 0 && fdatasync(to) == 0 &&
                      renameat(files->dir, "copy.broken", files->dir, kept) == 0 &&
                      fsync(files->dir) == 0;
    const int reason = errno;
    (void)close(from);
    (void)close(to);
    (void)unlinkat(files->dir, "copy.broken", 0); /* a partial copy may have filled the disk */
    errno = reason;
    return fine;
}

/* What follows the sound records goes first, or etcd might read it behind the new one. */
static bool append_commit(int fd, const struct wal_tail *tail, uint64_t commit)
{
    uint8_t state[RECORD_HEAD_MAX];
    uint8_t frame[FRAME_HEAD + RECORD_HEAD_MAX] = {0};
    uint8_t *record = frame + FRAME_HEAD;
    const bool is_later = tail->entry_term > tail->term; /* its state was not written */
    size_t state_size = put_field(state, TAG_TERM, is_later ? tail->entry_term : tail->term);

    state_size += put_field(state + state_size, TAG_VOTE, is_later ? 0 : tail->vote);
    state_size += put_field(state + state_size, TAG_COMMIT, commit);
    size_t size = put_field(record, TAG_TYPE, RECORD_STATE);
    size += put_field(record + size, TAG_CRC, crc32c(tail->crc, state, state_size));
    size += put_field(record + size, TAG_DATA, state_size);
    memcpy(record + size, state, state_size);
    size += state_size;
    const size_t padding = (8 - size % 8) % 8;
    fly_store_u64(frame, size | (padding != 0 ? (UINT64_C(0x80) | padding) << 56 : 0));
    size += FRAME_HEAD + padding;
    const off_t allocated = lseek(fd, 0, SEEK_END);
    if (ftruncate(fd, tail->size) != 0) {
        return false;
    }
    (void)fallocate(fd, 0, 0, allocated); /* etcd reserves a file's space only once */
    errno = ENOSPC;                       /* a short write sets none */
    return fdatasync(fd) == 0 && pwrite(fd, frame, size, tail->size) == (ssize_t)size &&
           fdatasync(fd) == 0;
}

enum fly_status wal_commit_all(int dir, const char *data, struct fly_error *error)
{
    struct wal_files files = list_files(dir, data);
    const int last = files.count - 1;
    struct wal_tail tail = {.size = 0};
    bool is_read = last >= 0 && read_tail(&files, last, &tail);

    if (is_read && last > 0 && (tail.first_index == 0 || tail.first_index > tail.commit + 1)) {
        tail = (struct wal_tail){.size = 0}; /* uncommitted entries may lie in the file before */
        is_read = read_tail(&files, last - 1, &tail) && read_tail(&files, last, &tail);
    }
    const uint64_t commit = tail.removal != 0 ? tail.removal - 1 : tail.entry_index;
    const char *problem = is_read ? NULL : "the log is missing or damaged";
    if (is_read && commit > tail.commit) {
        const int fd = openat(files.dir, files.names[last]->d_name, O_WRONLY | O_CLOEXEC);
        const bool may_cut =
            fd >= 0 && (!tail.is_torn || keep_torn(&files, files.names[last]->d_name, tail.size));
        problem = may_cut && append_commit(fd, &tail, commit) ? NULL : strerror(errno);
        if (fd >= 0) {
            (void)close(fd);
        }
    }
    free_files(&files);
    return refuse_copy(data, problem, error);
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
    return refuse_copy(data, problem, error);
}

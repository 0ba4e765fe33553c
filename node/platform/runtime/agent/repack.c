/*
 * repack - restores the archive of an uploaded directory, one part at a time, for another host.
 *
 * The directory's index (unpack.h) has the entries in their original order, so the result has the
 * original digest. A directory from before 0.13.0 has no index: its entries are put in the order
 * that flyrpc uses, and the receiver's check of the digest shows whether that was right.
 */
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fly/v1/slice.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/unpack.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/archive.h"

enum { HEX_SIZE = 2 * FLY_WORKLOAD_SIZE, NO_PARENT = -1 };

struct entry {
    uint64_t offset;    /* in the archive */
    size_t head;        /* offset in the index */
    uint32_t head_size; /* with the name, and the target of a link */
    int32_t parent;
};

struct repack {
    struct fly_workload digest;
    char owner[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];
    bool packages_last;
    int root;
    char *index;
    size_t index_size;
    struct entry *entries;
    size_t count;
    uint64_t size; /* of the archive */
};

/* --- the index --- */

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

static bool holds_packages(const FTSENT *entry)
{
    return entry->fts_level == 1 && (strcmp(entry->fts_name, "node_modules") == 0 ||
                                     strcmp(entry->fts_name, ".packages") == 0);
}

static int by_packages_last(const FTSENT **a, const FTSENT **b)
{
    const int order = holds_packages(*a) - holds_packages(*b);

    return order != 0 ? order : by_name(a, b);
}

static bool list_entry(FILE *index, const FTSENT *entry)
{
    char target[ARCHIVE_TARGET_MAX];
    ssize_t size = 0;

    switch (entry->fts_info) {
    case FTS_D:
        return entry->fts_level == 0 ||
               unpack_index_put(index, ARCHIVE_FOLDER, entry->fts_name, 0, "");
    case FTS_DP:
        return unpack_index_put(index, ARCHIVE_UP, "", 0, "");
    case FTS_F:
        return unpack_index_put(
            index, (entry->fts_statp->st_mode & S_IXUSR) != 0 ? ARCHIVE_PROGRAM : ARCHIVE_FILE,
            entry->fts_name, (uint64_t)entry->fts_statp->st_size, "");
    case FTS_SL:
        size = readlink(entry->fts_accpath, target, sizeof target);
        return size > 0 &&
               unpack_index_put(index, ARCHIVE_LINK, entry->fts_name, (uint64_t)size, target);
    default:
        return false;
    }
}

static bool list_tree(FILE *index, char *path, bool packages_last)
{
    char *const paths[] = {path, NULL};
    FTS *walk =
        fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, packages_last ? by_packages_last : by_name);
    const FTSENT *entry = NULL;
    bool ok = walk != NULL;

    while (ok && (entry = fts_read(walk)) != NULL) {
        ok = list_entry(index, entry);
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
    return ok;
}

static bool copy_file(FILE *to, int from)
{
    char bytes[16384];
    ssize_t size = 0;

    while ((size = read(from, bytes, sizeof bytes)) > 0) {
        if (fwrite(bytes, 1, (size_t)size, to) != (size_t)size) {
            return false;
        }
    }
    return size == 0;
}

static bool read_index(const struct agent *a, struct repack *r)
{
    char name[HEX_SIZE + sizeof UNPACK_INDEX];
    char path[sizeof a->folders.dir.dir + sizeof name];
    FILE *index = open_memstream(&r->index, &r->index_size);

    FLY_CHECK(index != NULL);
    fly_hex_encode(r->digest.bytes, sizeof r->digest.bytes, name);
    (void)snprintf(path, sizeof path, "%s/%s", a->folders.dir.dir, name);
    r->root = openat(a->folders.dir.fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    memcpy(name + HEX_SIZE, UNPACK_INDEX, sizeof UNPACK_INDEX);
    const int stored = openat(a->folders.dir.fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    const bool ok = r->root >= 0 && (stored >= 0 ? copy_file(index, stored)
                                                 : list_tree(index, path, r->packages_last));
    if (stored >= 0) {
        (void)close(stored);
    }
    return fclose(index) == 0 && ok;
}

/* Finds where each entry begins in the archive. False: the index is damaged. */
static bool locate_entries(struct repack *r)
{
    int32_t parent = NO_PARENT;
    size_t capacity = 0;

    for (size_t at = 0; r->index_size - at >= ARCHIVE_HEAD_SIZE;) {
        const uint8_t *head = (const uint8_t *)r->index + at;
        const uint64_t size = fly_load_u64(head + 2);
        const uint64_t head_size =
            ARCHIVE_HEAD_SIZE + (uint64_t)head[1] + (head[0] == ARCHIVE_LINK ? size : 0);
        if (size > ARCHIVE_SIZE_MAX || head_size > r->index_size - at) {
            return false;
        }
        if (r->count == capacity) {
            capacity = 2 * capacity + 64;
            r->entries = reallocarray(r->entries, capacity, sizeof r->entries[0]);
            FLY_CHECK(r->entries != NULL);
        }
        r->entries[r->count++] = (struct entry){r->size, at, (uint32_t)head_size, parent};
        r->size += ARCHIVE_HEAD_SIZE + (uint64_t)head[1] + size;
        at += head_size;
        if (head[0] == ARCHIVE_FOLDER) {
            parent = (int32_t)r->count - 1;
        } else if (head[0] == ARCHIVE_UP && parent == NO_PARENT) {
            return at == r->index_size;
        } else if (head[0] == ARCHIVE_UP) {
            parent = r->entries[parent].parent;
        }
    }
    return false;
}

static void free_repack(struct repack *r)
{
    if (r == NULL) {
        return;
    }
    if (r->root >= 0) {
        (void)close(r->root);
    }
    free(r->entries);
    free(r->index);
    free(r);
}

/* NULL: no release of the app uses the directory here, or it cannot be read. */
static struct repack *load(struct agent *a, const Fly__V1__FolderRequest *q)
{
    struct repack *r = calloc(1, sizeof *r);

    FLY_CHECK(r != NULL);
    r->root = -1;
    r->packages_last = q->packages_last;
    memcpy(r->digest.bytes, q->digest.data, sizeof r->digest.bytes);
    if (fly_copy_string(r->owner, sizeof r->owner, q->owner) &&
        fly_copy_string(r->app, sizeof r->app, q->app) &&
        releases_use_folder(a, r->owner, r->app, &r->digest) && read_index(a, r) &&
        locate_entries(r)) {
        return r;
    }
    free_repack(r);
    return NULL;
}

static bool matches(const struct repack *r, const Fly__V1__FolderRequest *q)
{
    return r != NULL && memcmp(r->digest.bytes, q->digest.data, sizeof r->digest.bytes) == 0 &&
           strcmp(r->owner, q->owner) == 0 && strcmp(r->app, q->app) == 0 &&
           r->packages_last == (q->packages_last != 0);
}

static const struct repack *find_or_load(struct agent *a, const Fly__V1__FolderRequest *q)
{
    size_t at = 0;

    while (at < REPACKS_MAX - 1 && !matches(a->repacks[at], q)) {
        at++;
    }
    struct repack *r = matches(a->repacks[at], q) ? a->repacks[at] : load(a, q);
    if (r == NULL) {
        return NULL;
    }
    if (r != a->repacks[at]) {
        free_repack(a->repacks[at]);
    }
    for (; at > 0; at--) {
        a->repacks[at] = a->repacks[at - 1];
    }
    a->repacks[0] = r;
    return r;
}

uint64_t repack_size(const struct agent *a, const char *hex)
{
    char name[HEX_SIZE + sizeof UNPACK_INDEX];
    struct repack *r = calloc(1, sizeof *r);

    FLY_CHECK(r != NULL);
    r->root = -1;
    (void)snprintf(name, sizeof name, "%s" UNPACK_INDEX, hex);
    const bool is_known = folder_has(&a->folders.dir, name) &&
                          fly_hex_decode(hex, HEX_SIZE, r->digest.bytes, sizeof r->digest.bytes) &&
                          read_index(a, r) && locate_entries(r);
    const uint64_t size = is_known ? r->size : 0;
    free_repack(r);
    return size;
}

void repack_close(struct agent *a)
{
    for (size_t i = 0; i < REPACKS_MAX; i++) {
        free_repack(a->repacks[i]);
        a->repacks[i] = NULL;
    }
}

/* --- the archive --- */

static int open_file(const struct repack *r, const struct entry *entry)
{
    char path[PATH_MAX];
    size_t at = sizeof path;

    for (const struct entry *e = entry; e != NULL;
         e = e->parent != NO_PARENT ? &r->entries[e->parent] : NULL) {
        const size_t size = e->head_size - ARCHIVE_HEAD_SIZE;
        if (size + 1 > at) {
            errno = ENAMETOOLONG;
            return -1;
        }
        path[--at] = e == entry ? '\0' : '/';
        at -= size;
        memcpy(path + at, r->index + e->head + ARCHIVE_HEAD_SIZE, size);
    }
    return openat(r->root, path + at, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
}

/* The entry that contains this offset of the archive. */
static size_t entry_at(const struct repack *r, uint64_t offset)
{
    size_t low = 0;
    size_t high = r->count;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        if (r->entries[middle].offset <= offset) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Reads up to `max` bytes, but not beyond one head or one file. 0: a file cannot be read. */
static size_t read_run(const struct repack *r, uint64_t offset, uint8_t *out, size_t max)
{
    const size_t i = entry_at(r, offset);
    const struct entry *e = &r->entries[i];
    const uint64_t within = offset - e->offset;

    if (within < e->head_size) {
        const size_t size = e->head_size - within < max ? e->head_size - within : max;
        memcpy(out, r->index + e->head + within, size);
        return size;
    }
    const uint64_t left = r->entries[i + 1].offset - offset; /* the last entry has no contents */
    const int fd = open_file(r, e);
    if (fd < 0) {
        return 0;
    }
    const ssize_t size = pread(fd, out, left < max ? left : max, (off_t)(within - e->head_size));
    (void)close(fd);
    return size > 0 ? (size_t)size : 0;
}

static void read_part(const struct repack *r, uint64_t offset, struct agent_told *told)
{
    static uint8_t part[ARCHIVE_PIECE_MAX]; /* the agent's thread only */
    size_t size = 0;

    while (size < sizeof part && offset < r->size - size) {
        const size_t more = read_run(r, offset + size, part + size, sizeof part - size);
        if (more == 0) {
            (void)fly_error_set(&told->error, FLY_DATA_LOSS,
                                "a file of the directory cannot be read");
            return;
        }
        size += more;
    }
    told->bytes = (struct fly_bytes){part, size};
}

void repack_answer(struct agent *a, struct fly_bytes question, uint64_t ticket)
{
    Fly__V1__FolderRequest *q = fly__v1__folder_request__unpack(NULL, question.size, question.data);
    const struct repack *r =
        q != NULL && q->digest.len == FLY_WORKLOAD_SIZE ? find_or_load(a, q) : NULL;
    struct agent_told told = {.error.status = FLY_OK};

    if (r == NULL) {
        (void)fly_error_set(&told.error, FLY_NOT_FOUND, "this host does not have the directory");
    } else {
        told.have = r->size;
        if (!q->size_only) {
            read_part(r, q->offset, &told);
        }
    }
    a->hooks.told(a->hooks.user, ticket, &told);
    if (q != NULL) {
        fly__v1__folder_request__free_unpacked(q, NULL);
    }
}

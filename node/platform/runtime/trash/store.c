#include "node/platform/runtime/trash/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/text.h"

#define ENTRY "entry"
#define EVICTED "evicted"
#define EVICTED_DATA "gone"
#define HELD "held"
#define UNFINISHED "new"

#define OLD_COPY_LINE "old-copy\n" /* may follow the detail */

enum { TEXT_SIZE = 512, NUMBER_SIZE = 24, PENDING_MS = 3600000 };

int trash_open(int at, const char *path)
{
    return openat(at, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
}

const char *trash_path(const char *id, const char *file, char out[static TRASH_PATH_SIZE])
{
    (void)snprintf(out, TRASH_PATH_SIZE, "%.24s/%.24s", id, file);
    return out;
}

static DIR *list_directory(int at, const char *path)
{
    const int fd = trash_open(at, path);
    DIR *list = fd >= 0 ? fdopendir(fd) : NULL;

    if (list == NULL && fd >= 0) {
        (void)close(fd);
    }
    return list;
}

static bool is_id(const char *text)
{
    uint64_t number = 0;

    return strlen(text) == TRASH_ID_DIGITS && fly_crockford_decode(text, TRASH_ID_DIGITS, &number);
}

/* --- deleting --- */

/* Deletes a file, or a directory of files and empty directories. */
static void delete_flat(int at, const char *path)
{
    DIR *list = unlinkat(at, path, 0) == 0 ? NULL : list_directory(at, path);
    const struct dirent *entry = NULL;

    if (list == NULL) {
        return;
    }
    while ((entry = readdir(list)) != NULL) {
        if (unlinkat(dirfd(list), entry->d_name, 0) != 0) {
            (void)unlinkat(dirfd(list), entry->d_name, AT_REMOVEDIR);
        }
    }
    (void)closedir(list);
    (void)unlinkat(at, path, AT_REMOVEDIR);
}

/* The rename decides a race with a restore, which then gets all of the data or none. */
static void delete_data(int trash, const char *directory)
{
    char data[TRASH_PATH_SIZE];
    char gone[TRASH_PATH_SIZE];

    (void)renameat(trash, trash_path(directory, TRASH_DATA, data), trash,
                   trash_path(directory, EVICTED_DATA, gone));
    delete_flat(trash, gone);
    delete_flat(trash, data);
}

static void delete_entry(int trash, const char *directory)
{
    delete_data(trash, directory);
    delete_flat(trash, directory);
}

void trash_discard(int trash, const char *id)
{
    char gone[TRASH_PATH_SIZE];

    (void)snprintf(gone, sizeof gone, TRASH_GONE "%.12s", id);
    if (renameat(trash, id, trash, gone) != 0) { /* a full disk may have no room for the name */
        delete_entry(trash, id);
    }
}

void trash_delete_gone(int trash)
{
    DIR *list = list_directory(trash, ".");
    const struct dirent *entry = NULL;

    if (list == NULL) {
        return;
    }
    while ((entry = readdir(list)) != NULL) {
        if (strncmp(entry->d_name, TRASH_GONE, strlen(TRASH_GONE)) == 0) {
            delete_entry(trash, entry->d_name);
        }
    }
    (void)closedir(list);
}

/* --- writing --- */

bool trash_commit(int trash, const char *id, const char *file)
{
    const int directory = trash_open(trash, id);
    const bool ok = directory >= 0 && renameat(directory, file, directory, TRASH_DATA) == 0 &&
                    fsync(directory) == 0 && fsync(trash) == 0;
    const int error = errno;

    if (directory >= 0) {
        (void)close(directory);
    }
    errno = error;
    return ok;
}

bool trash_write(int trash, const char *id, const char *file, const void *bytes, size_t size)
{
    const struct fly_replacement how = {
        .temporary = UNFINISHED, .mode = 0600, .durability = FILE_SYNC_ALL};
    const int directory = trash_open(trash, id);

    if (directory < 0) {
        return false;
    }
    const bool ok = fly_file_replace(directory, file, bytes, size, &how) && fsync(trash) == 0;
    const int error = errno;
    (void)close(directory);
    errno = error;
    return ok;
}

bool trash_begin(int trash, struct trash_entry *entry)
{
    char detail[TRASH_DETAIL_SIZE];
    char text[TEXT_SIZE];
    uint64_t random = 0;

    if (entry->id[0] == '\0') {
        if (getrandom(&random, sizeof random, 0) != sizeof random) {
            return false;
        }
        fly_crockford_encode(random >> 4, TRASH_ID_DIGITS, entry->id);
    }
    fly_text_copy(entry->detail, detail, sizeof detail, FLY_TEXT_LINE);
    const int size = snprintf(text, sizeof text, "%s %" PRId64 " %" PRIu64 " %s %s\n%s\n%s",
                              entry->kind, entry->deleted_ms, entry->bytes, entry->owner,
                              entry->name, detail, entry->of_old_copy ? OLD_COPY_LINE : "");
    if (mkdirat(trash, entry->id, 0700) != 0) {
        return false;
    }
    if (!trash_write(trash, entry->id, ENTRY, text, (size_t)size) ||
        (entry->held && !trash_write(trash, entry->id, HELD, "", 0))) {
        const int error = errno;
        delete_entry(trash, entry->id);
        errno = error;
        return false;
    }
    return true;
}

/* --- reading --- */

static bool parse(const char *text, struct trash_entry *out)
{
    char time[NUMBER_SIZE];
    char bytes[NUMBER_SIZE];
    const char *detail = strchr(text, '\n');

    if (detail == NULL || sscanf(text, "%15s %18[0-9] %18[0-9] %63s %63s", out->kind, time, bytes,
                                 out->owner, out->name) != 5) {
        return false;
    }
    out->deleted_ms = strtoll(time, NULL, 10);
    out->bytes = strtoull(bytes, NULL, 10);
    const char *flags = strchr(detail + 1, '\n');
    out->of_old_copy = flags != NULL && strcmp(flags + 1, OLD_COPY_LINE) == 0;
    (void)snprintf(out->detail, sizeof out->detail, "%.*s", (int)strcspn(detail + 1, "\n"),
                   detail + 1);
    return true;
}

bool trash_read(int trash, const char *id, struct trash_entry *out)
{
    char path[TRASH_PATH_SIZE];
    char text[TEXT_SIZE] = "";
    struct stat info;

    if (!is_id(id)) {
        errno = ENOENT;
        return false;
    }
    *out = (struct trash_entry){.state = TRASH_KEPT};
    memcpy(out->id, id, TRASH_ID_SIZE);
    int fd = openat(trash, trash_path(id, ENTRY, path), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        out->state = TRASH_EVICTED;
        fd = openat(trash, trash_path(id, EVICTED, path), O_RDONLY | O_CLOEXEC);
    }
    if (fd < 0) {
        return false;
    }
    const bool was_read = fly_read_all(fd, text, sizeof text - 1) >= 0 && fstat(fd, &info) == 0;
    (void)close(fd);
    if (!was_read || !parse(text, out)) {
        errno = was_read ? ENOENT : EIO;
        return false;
    }
    out->written_ms = (int64_t)info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1000000;
    out->held = faccessat(trash, trash_path(id, HELD, path), F_OK, 0) == 0 || errno != ENOENT;
    if (out->state == TRASH_EVICTED) {
        out->evicted_ms = out->written_ms;
    } else if (fstatat(trash, trash_path(id, TRASH_DATA, path), &info, AT_SYMLINK_NOFOLLOW) != 0) {
        out->state = TRASH_PENDING;
        return errno == ENOENT;
    }
    return true;
}

static int by_age(const void *x, const void *y)
{
    const struct trash_entry *a = x;
    const struct trash_entry *b = y;

    if (a->deleted_ms != b->deleted_ms) {
        return a->deleted_ms < b->deleted_ms ? -1 : 1;
    }
    return strcmp(a->id, b->id);
}

struct trash_listing trash_list(int trash)
{
    DIR *list = list_directory(trash, ".");
    struct trash_listing out = {.complete = list != NULL};
    const struct dirent *found = NULL;
    struct trash_entry entry;
    size_t capacity = 0;

    if (list == NULL) {
        return out;
    }
    while ((found = readdir(list)) != NULL) {
        if (!trash_read(trash, found->d_name, &entry)) {
            out.complete = out.complete && errno == ENOENT;
            continue;
        }
        if (out.count == capacity) {
            capacity = 2 * capacity + 16;
            out.entries = reallocarray(out.entries, capacity, sizeof entry);
            FLY_CHECK(out.entries != NULL);
        }
        out.entries[out.count++] = entry;
    }
    (void)closedir(list);
    if (out.count > 0) {
        qsort(out.entries, out.count, sizeof entry, by_age);
    }
    return out;
}

size_t trash_read_contents(int trash, const char *id, uint8_t out[static TRASH_CONTENTS_BYTES])
{
    char path[TRASH_PATH_SIZE];
    const ssize_t size = fly_file_read(trash, trash_path(id, TRASH_CONTENTS, path), FILE_FOLLOW,
                                       out, TRASH_CONTENTS_BYTES);

    return size > 0 ? (size_t)size : 0;
}

bool trash_is_expendable(const struct trash_entry *entry)
{
    return strcmp(entry->kind, TRASH_WRITTEN) == 0 && !entry->held;
}

static int by_eviction(const void *x, const void *y)
{
    if (trash_is_expendable(x) != trash_is_expendable(y)) {
        return trash_is_expendable(x) ? -1 : 1;
    }
    return by_age(x, y);
}

static struct trash_listing list_for_eviction(int trash)
{
    const struct trash_listing all = trash_list(trash);

    if (all.count > 0) {
        qsort(all.entries, all.count, sizeof all.entries[0], by_eviction);
    }
    return all;
}

/* --- expiry --- */

/* An app's time of deletion comes from another node, and may follow a clock that was wrong. */
static int64_t age_ms(const struct trash_entry *e, const struct timeline *timeline)
{
    const int64_t wall_ms = timeline_wall_ms(timeline);
    const int64_t by_entry_ms = timeline_age_ms(timeline, e->deleted_ms);
    const int64_t by_file_ms = timeline_age_ms(timeline, e->written_ms);

    if (!timeline_is_possible(e->deleted_ms) || timeline_is_ahead(e->deleted_ms, wall_ms)) {
        return by_file_ms;
    }
    return e->deleted_ms > wall_ms && by_file_ms < by_entry_ms ? by_file_ms : by_entry_ms;
}

int64_t trash_expires_ms(const struct trash_entry *entry, const struct timeline *timeline)
{
    return timeline_wall_ms(timeline) + TRASH_KEPT_MS - age_ms(entry, timeline);
}

/* An entry from a future that the timeline does not know would never age. It starts again now. */
static void redate(int trash, const struct trash_entry *e, const struct timeline *timeline)
{
    char path[TRASH_PATH_SIZE];

    if (timeline_is_settled(timeline) &&
        timeline_is_ahead(e->written_ms, timeline_wall_ms(timeline)) && age_ms(e, timeline) == 0) {
        (void)utimensat(trash, trash_path(e->id, e->state == TRASH_EVICTED ? EVICTED : ENTRY, path),
                        NULL, 0);
    }
}

/* Discards directories whose creator died before it had written `entry`. */
static size_t discard_nameless(int trash, const struct timeline *timeline)
{
    DIR *list = list_directory(trash, ".");
    const struct dirent *found = NULL;
    struct trash_entry entry;
    struct stat info;
    size_t count = 0;

    if (list == NULL) {
        return 0;
    }
    while ((found = readdir(list)) != NULL) {
        if (is_id(found->d_name) && !trash_read(trash, found->d_name, &entry) && errno == ENOENT &&
            fstatat(trash, found->d_name, &info, 0) == 0 &&
            timeline_age_ms(timeline, (int64_t)info.st_mtim.tv_sec * 1000) >= TRASH_KEPT_MS) {
            trash_discard(trash, found->d_name);
            count++;
        }
    }
    (void)closedir(list);
    return count;
}

size_t trash_expire(int trash, const struct timeline *timeline)
{
    const struct trash_listing all = list_for_eviction(trash);
    size_t count = discard_nameless(trash, timeline);
    char path[TRASH_PATH_SIZE];

    for (size_t i = 0; i < all.count; i++) {
        const struct trash_entry *e = &all.entries[i];
        const int64_t life_ms = e->state == TRASH_PENDING ? PENDING_MS : TRASH_KEPT_MS;
        redate(trash, e, timeline);
        if (age_ms(e, timeline) >= life_ms || (all.count - i > TRASH_ENTRIES_MAX && !e->held)) {
            trash_discard(trash, e->id);
            count++;
        } else if (e->state == TRASH_EVICTED) { /* a crash may have interrupted the eviction */
            delete_data(trash, e->id);
        } else if (e->held && age_ms(e, timeline) >= TRASH_HELD_MS) {
            (void)unlinkat(trash, trash_path(e->id, HELD, path), 0);
        }
    }
    free(all.entries);
    return count;
}

/* --- eviction --- */

static bool is_evictable(const struct trash_entry *e)
{
    return e->state == TRASH_KEPT && !e->held;
}

static uint64_t sum_bytes(const struct trash_listing *all)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < all->count; i++) {
        bytes += is_evictable(&all->entries[i]) ? all->entries[i].bytes : 0;
    }
    return bytes;
}

uint64_t trash_bytes(int trash)
{
    const struct trash_listing all = trash_list(trash);
    const uint64_t bytes = sum_bytes(&all);

    free(all.entries);
    return bytes;
}

void trash_evict_entry(int trash, const char *id)
{
    char entry[TRASH_PATH_SIZE];
    char evicted[TRASH_PATH_SIZE];

    (void)utimensat(trash, trash_path(id, ENTRY, entry), NULL, 0);
    if (renameat(trash, entry, trash, trash_path(id, EVICTED, evicted)) == 0) {
        delete_data(trash, id);
    } else if (errno != ENOENT) {
        delete_entry(trash, id);
    }
}

/* It counts the entries' sizes, because btrfs and XFS report freed space only later. */
static size_t evict_in_order(int trash, const struct trash_listing *all, uint64_t bytes,
                             uint64_t smallest)
{
    uint64_t freed = 0;
    size_t count = 0;

    for (size_t i = 0; i < all->count && freed < bytes; i++) {
        const struct trash_entry *e = &all->entries[i];
        if (is_evictable(e) && e->bytes >= smallest) {
            trash_evict_entry(trash, e->id);
            freed += e->bytes;
            count++;
        }
    }
    return count;
}

size_t trash_evict(int trash, uint64_t bytes)
{
    const struct trash_listing all = list_for_eviction(trash);
    const size_t count = evict_in_order(trash, &all, bytes, 0);

    free(all.entries);
    return count;
}

static bool make_room(int trash, uint64_t bytes, bool only_expendable)
{
    struct trash_listing all = list_for_eviction(trash);

    while (only_expendable && all.count > 0 && !trash_is_expendable(&all.entries[all.count - 1])) {
        all.count--;
    }
    const bool suffices = sum_bytes(&all) >= bytes;
    if (suffices) {
        (void)evict_in_order(trash, &all, bytes, 1);
    }
    free(all.entries);
    return suffices;
}

bool trash_make_room(int trash, uint64_t bytes)
{
    return make_room(trash, bytes, false);
}

bool trash_make_room_among_expendable(int trash, uint64_t bytes)
{
    return make_room(trash, bytes, true);
}

bool trash_make_room_at(int at, const char *path, uint64_t bytes)
{
    const int trash = trash_open(at, path);

    if (trash < 0) {
        return false;
    }
    const bool suffices = trash_make_room(trash, bytes);
    (void)close(trash);
    return suffices;
}

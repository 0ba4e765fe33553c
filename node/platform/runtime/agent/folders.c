/*
 * folders - what users sent for their VMs, below `folders` in the state folder:
 *
 *   HEX/          a folder, by the digest of its archive (proto/model/archive.h); a VM's /app
 *   HEX-SUBJECT   empty: this subject sent all of it, and may name it
 *   HEX.index     the archive without the contents of its files, from which repack.c restores it
 *   new-N/        as far as an archive has come
 *   gone/         being removed
 *
 * An archive is unpacked while it comes, and is itself kept nowhere. One that was broken off, by
 * the death of this process too, begins anew: its sender is told how many bytes are here.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/unpack.h"
#include "node/platform/runtime/keeper/fs/host_space.h"
#include "node/platform/runtime/trash/store.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/archive.h"
#include "proto/model/workload.h"

#define GONE "gone"

enum {
    UPLOADS_MAX = 32, /* at a time; one more ends the one that rests longest */
    DEFAULT_DISK_NEEDS = 64000000,
    SYNC_BYTES = 8 << 20, /* at a time: the log of the slice has the same disk */
    HEX_SIZE = 2 * FLY_WORKLOAD_SIZE,
    NAME_SIZE = HEX_SIZE + 1 + FLY_SUBJECT_SIZE,
};

struct upload {
    crypto_generichash_state hash; /* first: it is aligned */
    struct fly_list link;
    struct agent_upload of; /* its subject, digest and size */
    char fresh[32];
    int root; /* its own descriptor: syncfs tells each an error once */
    uint64_t have;
    uint64_t unsynced;
    int64_t used_ms;
    struct unpack unpack;
};

static void name_of(const char *subject, const struct fly_workload *digest,
                    char out[static NAME_SIZE])
{
    fly_hex_encode(digest->bytes, sizeof digest->bytes, out);
    (void)snprintf(out + HEX_SIZE, NAME_SIZE - HEX_SIZE, "-%s", subject);
}

bool folders_sent(struct agent *a, const char *subject, const struct fly_workload *digest)
{
    char name[NAME_SIZE];

    name_of(subject, digest, name);
    bool sent = utimensat(a->folders.dir.fd, name, NULL, 0) == 0;
    memcpy(name + HEX_SIZE, UNPACK_INDEX, sizeof UNPACK_INDEX);
    if (sent) {
        (void)utimensat(a->folders.dir.fd, name, NULL, 0);
    }
    name[HEX_SIZE] = '\0';
    return sent && utimensat(a->folders.dir.fd, name, NULL, 0) == 0;
}

/* Whether superseded releases, build caches and the trash have given back what the disk lacks for
 * `size`. */
static bool takes_from_trash(struct agent *a, uint64_t size)
{
    struct host_space host;

    (void)superseded_delete(a);
    const uint64_t pending = superseded_pending_bytes(a);
    if (!host_space_read(a->folders.dir.dir, &host) || host.spare_bytes >= size) {
        return true;
    }
    const uint64_t overdrawn =
        host.free_bytes < host.reserve_bytes ? host.reserve_bytes - host.free_bytes : 0;
    const uint64_t needed = size - host.spare_bytes + overdrawn;
    if (pending >= needed) { /* the reserve bridges the time until the files are gone */
        return true;
    }
    const uint64_t lacking = needed - pending;
    const uint64_t cached = build_caches_idle_bytes(a);
    if (cached < lacking &&
        !trash_make_room_at(a->volumes.dir.fd, TRASH_DIRECTORY, lacking - cached)) {
        return false;
    }
    (void)build_caches_evict(a, lacking);
    return true;
}

/* For the rest of a folder, or a VM's disk: others come in at the same time. */
enum fly_status folders_check_disk(struct agent *a, uint64_t size, const char *what,
                                   struct fly_error *error)
{
    struct host_space host;

    if (!host_space_read(a->folders.dir.dir, &host) ||
        (!host.lacks_inodes && (host.spare_bytes >= size || takes_from_trash(a, size)))) {
        return FLY_OK;
    }
    if (host.spare_bytes >= size) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                             "not enough disk space on the host for %s: no free inodes", what);
    }
    return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                         "not enough disk space on the host for %s: needs %llu MB, but %llu MB "
                         "are free beyond the host's reserve of %llu MB",
                         what, (unsigned long long)size / 1000000 + 1,
                         (unsigned long long)host.spare_bytes / 1000000,
                         (unsigned long long)host.reserve_bytes / 1000000);
}

uint64_t folders_disk_needed(const Fly__V1__Workload *w)
{
    const uint64_t size = workload_disk(w);

    return w->disk_bytes != 0 || size < DEFAULT_DISK_NEEDS ? size : DEFAULT_DISK_NEEDS;
}

enum fly_status folders_check(struct agent *a, const char *subject, struct fly_bytes description,
                              struct fly_error *error)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *workload = NULL;
    struct fly_workload folder;
    enum fly_status status = workload_check(description, &arena, &workload, NULL, error);

    if (status == FLY_OK && workload->folder.len != 0) {
        memcpy(folder.bytes, workload->folder.data, sizeof folder.bytes);
        status = folders_sent(a, subject, &folder)
                     ? FLY_OK
                     : fly_error_set(error, FLY_NOT_FOUND,
                                     "the VM's uploaded directory is not on this host");
    }
    return status == FLY_OK
               ? folders_check_disk(a, folders_disk_needed(workload), "the VM's disk", error)
               : status;
}

/* By a child, because there may be many files. */
static void remove_gone(struct agent *a)
{
    char path[PATH_MAX + 32];
    const char *const argv[] = {"rm", "-rf", "--", path, NULL};

    (void)snprintf(path, sizeof path, "%s/folders/" GONE, a->dir);
    if (a->folders.removes.watch.fd < 0 && folder_has(&a->folders.dir, GONE)) {
        a->folders.removes_more = false;
        (void)child_run(&a->folders.removes, argv, "/dev/null");
    }
}

static void on_removed(struct child_run *child, int status)
{
    struct agent *a = FLY_CONTAINER(child, struct agent, folders.removes);

    if (status == 0 || a->folders.removes_more) { /* rm fails if its directory grows meanwhile */
        loop_set(&a->loop, &a->sweep, 0);         /* for what could not be moved meanwhile */
    }
}

/* Moves a directory out of use, for remove_gone. The first one becomes GONE itself, because a full
 * disk has no room for a new directory. */
static void discard(struct agent *a, const char *name)
{
    const int dir = a->folders.dir.fd;
    char target[sizeof GONE + 32];

    (void)snprintf(target, sizeof target, GONE "/.gone-%llu",
                   (unsigned long long)a->folders.next++);
    a->folders.removes_more = true;
    if (renameat(dir, name, dir, target) != 0) {
        (void)renameat(dir, name, dir, GONE);
    }
}

/* --- an archive that comes in --- */

static void close_upload(struct agent *a, struct upload *u)
{
    unpack_end(&u->unpack);
    if (u->root >= 0) {
        (void)close(u->root);
    }
    fly_list_drop(&u->link);
    a->folders.upload_count--;
    free(u);
}

static struct upload *find(struct agent *a, const struct agent_upload *of)
{
    for (struct fly_list *at = a->folders.uploads.next; at != &a->folders.uploads; at = at->next) {
        struct upload *u = FLY_CONTAINER(at, struct upload, link);
        if (memcmp(&u->of.digest, &of->digest, sizeof of->digest) == 0 &&
            strcmp(u->of.subject, of->subject) == 0) {
            return u;
        }
    }
    return NULL;
}

static enum fly_status begin(struct agent *a, const struct agent_upload *of, struct upload **out,
                             struct fly_error *error)
{
    if (a->folders.upload_count == UPLOADS_MAX) {
        close_upload(a, FLY_CONTAINER(a->folders.uploads.next, struct upload, link));
    }
    size_t size = (sizeof(struct upload) + 63) / 64 * 64;
    struct upload *u = aligned_alloc(64, size);
    FLY_CHECK(u != NULL);
    memset(u, 0, size);
    u->of = *of;
    u->of.bytes = (struct fly_bytes){.size = 0};
    u->root = u->unpack.at = u->unpack.file = -1;
    fly_list_append(&a->folders.uploads, &u->link);
    a->folders.upload_count++;
    (void)crypto_generichash_init(&u->hash, NULL, 0, sizeof of->digest);
    int made = -1;
    do { /* older ones are left from an agent that was killed */
        (void)snprintf(u->fresh, sizeof u->fresh, "new-%llu",
                       (unsigned long long)a->folders.next++);
        made = mkdirat(a->folders.dir.fd, u->fresh, 0755);
    } while (made != 0 && errno == EEXIST);
    u->root = openat(a->folders.dir.fd, u->fresh, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    if (u->root < 0 || !unpack_begin(&u->unpack, u->root)) {
        const enum fly_status status =
            fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", a->folders.dir.dir, strerror(errno));
        close_upload(a, u);
        return status;
    }
    *out = u;
    return FLY_OK;
}

static enum fly_status refuse_disk(struct fly_error *error)
{
    return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                         "cannot write the directory to the host's disk: %s", strerror(errno));
}

enum fly_status folders_grant(struct agent *a, const char *subject,
                              const struct fly_workload *digest, struct fly_error *error)
{
    const struct folder *dir = &a->folders.dir;
    char name[NAME_SIZE];

    name_of(subject, digest, name);
    const int marker = openat(dir->fd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    const bool ok = marker >= 0 && close(marker) == 0 && fsync(dir->fd) == 0;
    return ok && folders_sent(a, subject, digest) ? FLY_OK : refuse_disk(error);
}

/* All of it came: the folder appears whole, and the subject may name it. */
static enum fly_status finish(struct agent *a, struct upload *u, struct fly_error *error)
{
    const struct folder *dir = &a->folders.dir;
    struct fly_workload digest;
    char name[NAME_SIZE];

    (void)crypto_generichash_final(&u->hash, digest.bytes, sizeof digest.bytes);
    if (!u->unpack.reader.ended || memcmp(&digest, &u->of.digest, sizeof digest) != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the uploaded directory does not match its digest: upload it again");
    }
    name_of(u->of.subject, &digest, name);
    memcpy(name + HEX_SIZE, UNPACK_INDEX, sizeof UNPACK_INDEX);
    bool ok = unpack_keep_index(&u->unpack, dir->fd, name);
    name[HEX_SIZE] = '\0';
    ok = ok && syncfs(u->root) == 0 &&
         (renameat(dir->fd, u->fresh, dir->fd, name) == 0 || errno == ENOTEMPTY ||
          errno == EEXIST); /* another's */
    return ok ? folders_grant(a, u->of.subject, &digest, error) : refuse_disk(error);
}

static enum fly_status take(struct agent *a, struct upload *u, const struct agent_upload *part,
                            struct fly_error *error)
{
    enum fly_status status = folders_check_disk(a, u->of.size - u->have, "the directory", error);

    status = status == FLY_OK ? unpack_take(&u->unpack, part->bytes, error) : status;
    (void)crypto_generichash_update(&u->hash, part->bytes.data, part->bytes.size);
    u->have += part->bytes.size;
    u->unsynced += part->bytes.size;
    if (status == FLY_OK && u->have == u->of.size) {
        return finish(a, u, error);
    }
    if (status == FLY_OK && u->unsynced >= SYNC_BYTES) {
        u->unsynced = 0;
        status = syncfs(u->root) == 0 ? FLY_OK : refuse_disk(error);
    }
    return status;
}

enum fly_status folders_take(struct agent *a, const struct agent_upload *part, uint64_t *have,
                             struct fly_error *error)
{
    struct upload *u = find(a, part);
    enum fly_status status = FLY_OK;

    if (folders_sent(a, part->subject, &part->digest)) {
        *have = part->size;
        return FLY_OK;
    }
    if (part->size > ARCHIVE_SIZE_MAX || (u != NULL && u->of.size != part->size)) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid directory size: must be the same in all chunks and at most %d MB",
            ARCHIVE_SIZE_MAX / 1000000);
    }
    if (u == NULL && part->offset == 0 && part->bytes.size > 0) {
        status = begin(a, part, &u, error);
    }
    if (u == NULL) {
        *have = 0;
        return status;
    }
    u->used_ms = fly_clock_boot_ms();
    fly_list_drop(&u->link);
    fly_list_append(&a->folders.uploads, &u->link);
    if (part->offset == u->have && part->bytes.size > 0 &&
        part->bytes.size <= u->of.size - u->have) {
        status = take(a, u, part, error);
    }
    *have = u->have;
    if (status != FLY_OK || u->have == u->of.size) {
        discard(a, u->fresh); /* if it did not become the folder */
        remove_gone(a);
        close_upload(a, u);
    }
    return status;
}

/* --- what nobody needs --- */

struct named {
    struct fly_workload *digests;
    size_t count;
};

static void add_named(void *user, const struct fly_workload *digest, const Fly__V1__Workload *w,
                      const struct stat *info)
{
    struct named *out = user;

    (void)digest;
    (void)info;
    if (w->folder.len != 0) {
        out->digests = reallocarray(out->digests, out->count + 1, sizeof out->digests[0]);
        FLY_CHECK(out->digests != NULL);
        memcpy(out->digests[out->count++].bytes, w->folder.data, sizeof out->digests[0].bytes);
    }
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct fly_workload));
}

static bool is_needed(struct agent *a, const char *name, const struct named *named)
{
    struct fly_workload digest;
    struct stat info;

    for (struct fly_list *at = a->folders.uploads.next; at != &a->folders.uploads; at = at->next) {
        if (strcmp(FLY_CONTAINER(at, struct upload, link)->fresh, name) == 0) {
            return true;
        }
    }
    if (!fly_hex_decode(name, strnlen(name, HEX_SIZE), digest.bytes, sizeof digest.bytes)) {
        return name[0] == '.';
    }
    if (named->count > 0 &&
        bsearch(&digest, named->digests, named->count, sizeof digest, compare) != NULL) {
        return true;
    }
    return fstatat(a->folders.dir.fd, name, &info, AT_SYMLINK_NOFOLLOW) != 0 ||
           info.st_mtim.tv_sec + AGENT_UNUSED_S >= fly_clock_wall_ms() / 1000;
}

void folders_sweep(struct agent *a)
{
    DIR *list = store_list(a->folders.dir.fd, ".");
    const struct dirent *entry = NULL;
    struct named named = {.count = 0};

    for (struct fly_list *at = a->folders.uploads.next; at != &a->folders.uploads;) {
        struct upload *u = FLY_CONTAINER(at, struct upload, link);
        at = at->next;
        if (u->used_ms + AGENT_UNUSED_S * 1000 < fly_clock_boot_ms()) {
            close_upload(a, u);
        }
    }
    bool known = store_each(a, add_named, &named);
    if (named.count > 0) {
        qsort(named.digests, named.count, sizeof named.digests[0], compare);
    }
    while (list != NULL && known && (entry = readdir(list)) != NULL) {
        if (is_needed(a, entry->d_name, &named)) {
            continue;
        }
        if (strlen(entry->d_name) > HEX_SIZE) {
            (void)unlinkat(a->folders.dir.fd, entry->d_name, 0);
        } else if (strcmp(entry->d_name, GONE) != 0) {
            discard(a, entry->d_name);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    free(named.digests);
    remove_gone(a);
}

/* --- its life --- */

void folders_init(struct agent *a)
{
    a->folders.dir = (struct folder){.fd = -1, .lock_fd = -1};
    a->folders.removes = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_removed};
    fly_list_init(&a->folders.uploads);
}

void folders_close(struct agent *a)
{
    for (struct fly_list *at = a->folders.uploads.next, *next; at != &a->folders.uploads;
         at = next) {
        next = at->next;
        close_upload(a, FLY_CONTAINER(at, struct upload, link));
    }
    loop_close(&a->loop, &a->folders.removes.watch);
    folder_close(&a->folders.dir);
}

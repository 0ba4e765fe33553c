/* inventory - what a host reports about its volumes. */
#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node/platform/runtime/agent/last_mount.h"
#include "node/platform/runtime/agent/volume/volume.h"
#include "node/platform/runtime/keeper/fs/host_space.h"
#include "node/platform/runtime/keeper/fs/image_blocks.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/fs/volume_image.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/text.h"

#define SNAPSHOT "snapshot-"

enum { STAT_BLOCK_BYTES = 512, PAGE_BYTES = 16 << 10, TEXT_SIZE = 4096 };

/* --- one volume --- */

/* The script may not have the lock yet, or may be that of an agent that was killed. */
static bool is_busy(struct agent *a, const struct volume *v, int directory)
{
    for (struct fly_list *at = a->volumes.changes.next; at != &a->volumes.changes; at = at->next) {
        const struct volume_change *c = FLY_CONTAINER(at, struct volume_change, link);
        if (strcmp(c->owner, v->owner) == 0 && strcmp(c->name, v->name) == 0) {
            return true;
        }
    }
    const int fd = openat(directory, "lock", O_RDONLY | O_CLOEXEC);
    const bool locked = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return locked;
}

static bool read_text(int directory, const char *name, char out[static TEXT_SIZE])
{
    return fly_file_read_text(directory, name, FILE_FOLLOW, out, TEXT_SIZE) > 0;
}

static void add_snapshot(struct volume *v, uint32_t number, const struct stat *info)
{
    size_t at = v->pb.n_snapshots++;

    v->snapshot_pointers[at] = &v->snapshots[at];
    for (; at > 0 && v->snapshots[at - 1].number > number; at--) {
        v->snapshots[at] = v->snapshots[at - 1];
    }
    fly__v1__volume_snapshot__init(&v->snapshots[at]);
    v->snapshots[at].number = number;
    v->snapshots[at].time_ms = (int64_t)info->st_mtim.tv_sec * 1000;
    v->snapshots[at].bytes = (uint64_t)info->st_blocks * STAT_BLOCK_BYTES;
}

/* qemu-storage-daemon, and so every standby, rounds an image up to whole sectors. */
static uint64_t stated_size(uint64_t bytes)
{
    const uint64_t excess = bytes % 1000000;

    return excess < STAT_BLOCK_BYTES ? bytes - excess : bytes;
}

static void read_files(const struct agent *a, struct volume *v, DIR *list, int directory)
{
    const struct dirent *entry = NULL;
    struct stat info;
    uint64_t done = 0;

    while ((entry = readdir(list)) != NULL) {
        if (fstatat(directory, entry->d_name, &info, AT_SYMLINK_NOFOLLOW) != 0) {
            continue;
        }
        const uint64_t stored = (uint64_t)info.st_blocks * STAT_BLOCK_BYTES;
        if (strcmp(entry->d_name, "disk") == 0) {
            v->pb.size_bytes = stated_size((uint64_t)info.st_size);
            v->stored_bytes = stored < v->pb.size_bytes ? stored : v->pb.size_bytes;
            const uint64_t taken = volume_usage_of(a, entry->d_ino);
            v->pb.outgrown_bytes = taken > v->pb.size_bytes ? taken - v->pb.size_bytes : 0;
        } else if (strcmp(entry->d_name, "new") == 0) {
            done = stored;
        } else if (strncmp(entry->d_name, SNAPSHOT, strlen(SNAPSHOT)) == 0 &&
                   v->pb.n_snapshots < VOLUMES_SNAPSHOTS_MAX) {
            add_snapshot(v, (uint32_t)strtoul(entry->d_name + strlen(SNAPSHOT), NULL, 10), &info);
        }
    }
    const uint64_t all = v->stored_bytes;
    v->pb.percent = all == 0 ? 0 : done < all ? (uint32_t)(done * 100 / all) : 99;
}

static void read_image(struct volume *v, int directory)
{
    struct volume_image image;
    char text[TEXT_SIZE];
    char *rest = NULL;

    (void)volume_image_read(directory, "disk", &image);
    v->pb.thin = image.thin;
    if (!volume_read_usage(directory, "disk", &v->pb.used_bytes)) {
        v->pb.used_bytes = image.used_bytes;
    }
    if (read_text(directory, "grow", text)) {
        v->pb.growing_to_bytes = strtoull(text, &rest, 10);
        v->pb.size_bytes = strtoull(rest, NULL, 10);
    }
}

/* A clone of an empty file copies nothing, and fails on a file system without reflinks. */
static bool has_reflinks(struct agent *a)
{
    struct volumes *volumes = &a->volumes;

    if (!volumes->knows_reflinks) {
        const int from = openat(volumes->dir.fd, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
        const int to = openat(volumes->dir.fd, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
        volumes->knows_reflinks = from >= 0 && to >= 0;
        volumes->reflinks = volumes->knows_reflinks && ioctl(to, FICLONE, from) == 0;
        if (from >= 0) {
            (void)close(from);
        }
        if (to >= 0) {
            (void)close(to);
        }
    }
    return volumes->reflinks;
}

static bool see_user(void *user, const struct volume_holder *holder)
{
    struct volume *v = user;
    const size_t at = v->pb.n_vms++;

    if (at == 0) {
        v->holder = *holder;
        v->pb.concurrent = holder->concurrent;
    }
    memcpy(v->users[at], holder->id, VMID_TEXT_SIZE);
    v->user_pointers[at] = v->users[at];
    return v->pb.n_vms < VOLUME_USERS_MAX;
}

bool volume_read(struct agent *a, const char *owner, const char *name, struct volume *out)
{
    char path[VOLUME_PATH_SIZE];
    char words[TEXT_SIZE];

    if (!fly_name_ok(owner) || !volume_name_ok(name)) {
        return false;
    }
    (void)snprintf(path, sizeof path, "%.63s/%.63s", owner, name);
    DIR *list = store_list(a->volumes.dir.fd, path);
    if (list == NULL) {
        return false;
    }
    *out = (struct volume){.pb = FLY__V1__HOST_VOLUME__INIT};
    (void)fly_copy_string(out->owner, sizeof out->owner, owner);
    (void)fly_copy_string(out->name, sizeof out->name, name);
    out->pb.name = out->name;
    out->pb.subject = out->owner;
    out->pb.vm = out->holder.id;
    out->pb.vm_name = out->holder.name;
    out->pb.vms = out->user_pointers;
    out->pb.failed = out->failed;
    out->pb.snapshots = out->snapshot_pointers;
    out->pb.busy = is_busy(a, out, dirfd(list)); /* first: if not, the files show the result */
    const bool has_standby = faccessat(dirfd(list), "standby", F_OK, 0) == 0;
    const int uncovered = has_standby ? volume_image_uncover(dirfd(list), ".") : -1;
    const int directory = uncovered >= 0 ? uncovered : dirfd(list);
    read_files(a, out, list, directory);
    read_image(out, directory);
    if (uncovered >= 0) {
        (void)close(uncovered);
    }
    /* With a standby, `disk` is a FUSE mount. */
    out->pb.reflinks = has_reflinks(a) && !has_standby && image_may_be_cloned(dirfd(list), "disk");
    if (out->pb.busy == 0 && read_text(dirfd(list), "words", words)) {
        volume_script_error(words, out->failed);
    }
    (void)closedir(list);
    volume_each_user(a, owner, name, see_user, out);
    return true;
}

bool volume_has_snapshot(const struct volume *v, uint32_t number)
{
    for (size_t i = 0; i < v->pb.n_snapshots; i++) {
        if (v->snapshots[i].number == number) {
            return true;
        }
    }
    return false;
}

/* --- answers --- */

/* Packed replies, one behind the other, are one reply. */
struct page {
    uint8_t bytes[2 * PAGE_BYTES];
    size_t size;
};

struct leftovers {
    char keep[VOLUME_KEEPING_BYTES];
    char conflict[2 * (NAME_MAX + 1)];
};

/* An answer about one volume has no room for the unfinished keep. */
static void read_leftovers(struct agent *a, Fly__V1__HostVolume *told, bool with_keep,
                           struct leftovers *out)
{
    char path[VOLUME_PATH_SIZE];
    char conflict[sizeof out->conflict] = "";
    struct fly_error error;
    ssize_t size = 0;

    (void)snprintf(path, sizeof path, "%s/%s/" VOLUME_KEEPING, told->subject, told->name);
    if (with_keep &&
        folder_read(&a->volumes.dir, path, out->keep, sizeof out->keep, &size, &error) == FLY_OK &&
        size > 0) {
        told->unfinished_keep = (ProtobufCBinaryData){(size_t)size, (uint8_t *)out->keep};
    }
    (void)snprintf(path, sizeof path, "%s/%s/" VOLUME_AWAITED, told->subject, told->name);
    told->awaits_files = folder_has(&a->volumes.dir, path);
    (void)snprintf(path, sizeof path, "%s/%s/" VOLUME_CONFLICT, told->subject, told->name);
    (void)!readlinkat(a->volumes.dir.fd, path, conflict, sizeof conflict - 1);
    fly_text_copy(conflict, out->conflict, sizeof out->conflict, FLY_TEXT_LINE);
    told->conflict = out->conflict;
}

static void append(struct agent *a, struct page *page, struct volume *v, bool with_links)
{
    Fly__V1__VolumesReply reply = FLY__V1__VOLUMES_REPLY__INIT;
    Fly__V1__HostVolume told = v->pb;
    Fly__V1__HostVolume *pointer = &told;
    Fly__V1__VolumeLastMount *stored = last_mount_read(a, v->owner, v->name);
    Fly__V1__VolumeLastMount last;
    struct host_space host;
    struct leftovers leftovers;

    read_leftovers(a, &told, !with_links, &leftovers);
    if (told.thin && host_space_read(a->volumes.dir.dir, &host)) {
        const uint64_t possible = told.used_bytes + host.spare_bytes;
        told.capacity_bytes = possible < told.size_bytes ? possible : told.size_bytes;
    }
    if (stored != NULL) {
        last = *stored;
        last.n_linked_names = with_links ? last.n_linked_names : 0;
        told.last_mount = &last;
    }
    reply.volumes = &pointer;
    reply.n_volumes = 1;
    FLY_CHECK(fly__v1__volumes_reply__get_packed_size(&reply) <= sizeof page->bytes - page->size);
    page->size += fly__v1__volumes_reply__pack(&reply, page->bytes + page->size);
    fly__v1__volume_last_mount__free_unpacked(stored, NULL);
}

void volume_tell(struct agent *a, struct volume *v, uint64_t ticket)
{
    struct page page = {.size = 0};
    char path[VOLUME_PATH_SIZE];
    char merge[PAGE_BYTES];
    struct fly_error error;
    ssize_t size = 0;

    if (v != NULL) {
        (void)snprintf(path, sizeof path, "%s/%s/merge", v->owner, v->name);
        if (folder_read(&a->volumes.dir, path, merge, sizeof merge, &size, &error) == FLY_OK &&
            size > 0) {
            v->pb.merge = (ProtobufCBinaryData){(size_t)size, (uint8_t *)merge};
        }
        append(a, &page, v, true);
        v->pb.merge = (ProtobufCBinaryData){0, NULL};
    }
    a->hooks.told(a->hooks.user, ticket, &(struct agent_told){.bytes = {page.bytes, page.size}});
}

/* The order of inodes lets a listing continue although volumes come and go between its pages. */
struct found {
    uint64_t inode;
    char owner[FLY_NAME_SIZE];
    char name[VOLUME_NAME_SIZE];
};

struct listing {
    struct found *list;
    size_t count;
    uint64_t cursor;
};

static void list_owner(struct agent *a, struct listing *l, const char *owner)
{
    DIR *list = fly_name_ok(owner) ? store_list(a->volumes.dir.fd, owner) : NULL;
    const struct dirent *entry = NULL;

    while (list != NULL && (entry = readdir(list)) != NULL) {
        if (entry->d_ino > l->cursor && volume_name_ok(entry->d_name)) {
            l->list = reallocarray(l->list, l->count + 1, sizeof *l->list);
            FLY_CHECK(l->list != NULL);
            struct found *found = &l->list[l->count++];
            found->inode = entry->d_ino;
            (void)fly_copy_string(found->owner, sizeof found->owner, owner);
            (void)fly_copy_string(found->name, sizeof found->name, entry->d_name);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
}

static int by_inode(const void *x, const void *y)
{
    const uint64_t a = ((const struct found *)x)->inode;
    const uint64_t b = ((const struct found *)y)->inode;

    return (a > b) - (a < b);
}

void volume_tell_page(struct agent *a, const char *owner, uint64_t cursor, uint64_t ticket)
{
    struct listing l = {.cursor = cursor};
    struct page page = {.size = 0};
    struct agent_told told = {.have = 0};
    struct volume v;
    DIR *owners = owner[0] == '\0' ? store_list(a->volumes.dir.fd, ".") : NULL;
    const struct dirent *entry = NULL;

    list_owner(a, &l, owner);
    while (owners != NULL && (entry = readdir(owners)) != NULL) {
        list_owner(a, &l, entry->d_name);
    }
    if (owners != NULL) {
        (void)closedir(owners);
    }
    if (l.count > 0) {
        qsort(l.list, l.count, sizeof *l.list, by_inode);
    }
    for (size_t i = 0; i < l.count && page.size < PAGE_BYTES; i++) {
        if (volume_read(a, l.list[i].owner, l.list[i].name, &v)) {
            append(a, &page, &v, false);
        }
        told.have = l.list[i].inode;
        told.comes = i + 1 < l.count;
    }
    free(l.list);
    told.bytes = (struct fly_bytes){page.bytes, page.size};
    a->hooks.told(a->hooks.user, ticket, &told);
}

#include "node/platform/runtime/standby/tool/snapshot.h"

#include <fcntl.h>
#include <libnbd.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/standby/tool/qmp.h"
#include "node/platform/runtime/standby/tool/tracker.h"

#define FROZEN "frozen"
#define SCRATCH "scratch"

enum { EXTENTS_MAX = 1 << 17, QUERY_BYTES = 1 << 30, DIRTY = 1, PATH_SIZE = 48 };

/* One NBD connection for each map, since a query returns all of a connection's maps. */
struct map {
    struct nbd_handle *nbd;
    uint64_t start; /* of the extent at `next` */
    size_t next;
    size_t count;
    uint32_t entries[2 * EXTENTS_MAX]; /* length and flags */
};

static struct map maps[2];
static size_t volume_count;
static bool incremental;
static int sealed_image = -1; /* nothing can write to it, so it is read without the daemon */
static bool uses_memory;
static int memory_files[STANDBY_VOLUMES_MAX];
static size_t memory_file_count;

/* --- the daemon's nodes --- */

static json_t *tops_above(const char *kind)
{
    json_t *options = json_array();

    for (size_t i = 0; i < volume_count; i++) {
        (void)json_array_append_new(options, json_pack("{s:s, s:s, s:s, s:s}", "driver", "raw",
                                                       "node-name", qmp_name("top", i), "file",
                                                       qmp_name(kind, i), "discard", "unmap"));
    }
    return json_pack("{s:o}", "options", options);
}

static void delete_nodes(const char *kind)
{
    for (size_t i = 0; i < volume_count; i++) {
        (void)qmp_try("blockdev-del", json_pack("{s:s}", "node-name", qmp_name(kind, i)));
    }
}

static void disconnect(void)
{
    if (sealed_image >= 0) {
        (void)close(sealed_image);
    }
    sealed_image = -1;
    for (size_t i = 0; i < 2; i++) {
        if (maps[i].nbd != NULL) {
            nbd_close(maps[i].nbd);
        }
        maps[i].nbd = NULL;
        maps[i].next = maps[i].count = 0;
    }
}

void snapshot_release(void)
{
    on_failure(NULL);
    disconnect();
    (void)qmp_unexport("nbd");
    delete_nodes("view");
    (void)qmp_try("blockdev-reopen", tops_above("disk"));
    delete_nodes("filter");
    delete_nodes(SCRATCH);
    (void)unlink(SCRATCH);
}

static json_t *query_nodes(void)
{
    return json_deep_copy(qmp_run("query-named-block-nodes", json_pack("{s:b}", "flat", true)));
}

static const json_t *find_named(const json_t *list, const char *key, const char *name)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *its = json_string_value(json_object_get(json_array_get(list, i), key));
        if (its != NULL && strcmp(its, name) == 0) {
            return json_array_get(list, i);
        }
    }
    return NULL;
}

/* Behind a relay, the daemon does not know this. */
static json_int_t allocated_bytes(const struct group *g, size_t volume)
{
    const int directory = group_open_below_export(g, volume);
    struct stat info;

    require(fstatat(directory, "disk", &info, 0) == 0, "inspect a volume's image");
    (void)close(directory);
    return info.st_blocks * S_BLKSIZE;
}

void snapshot_inspect(const struct group *g, uint64_t base, struct snapshot_volume *volumes)
{
    char name[LAYOUT_NAME_SIZE];

    if (!qmp_connect()) {
        fail("qemu-storage-daemon is not running");
    }
    volume_count = g->copy->n_volumes;
    json_t *nodes = query_nodes();
    const bool relayed = group_is_relayed(g);
    if (json_array_size(nodes) != (relayed ? 3 : 2) * volume_count) {
        snapshot_release();
    }
    for (size_t i = 0; i < volume_count; i++) {
        const json_t *node = find_named(nodes, "node-name", qmp_name("disk", i));
        const json_t *image = json_object_get(node, "image");
        const json_t *bitmap = find_named(json_object_get(node, "dirty-bitmaps"), "name",
                                          layout_name("r", base, name));
        const json_int_t size = json_integer_value(json_object_get(image, "virtual-size"));
        if (size <= 0) {
            fail("qemu-storage-daemon does not have volume '%s'", g->copy->volumes[i]);
        }
        const json_int_t allocated =
            relayed ? allocated_bytes(g, i)
                    : json_integer_value(json_object_get(image, "actual-size"));
        volumes[i] = (struct snapshot_volume){
            .size = (uint64_t)size,
            .reserved = allocated >= size,
            .changed = bitmap != NULL ? json_integer_value(json_object_get(bitmap, "count")) : -1};
    }
    json_decref(nodes);
}

/* The standby has `base`, so no other round can be its base again. */
static void remove_bitmaps(uint64_t base)
{
    char kept[LAYOUT_NAME_SIZE];
    json_t *nodes = query_nodes();

    (void)layout_name("r", base, kept);
    for (size_t i = 0; i < volume_count; i++) {
        const json_t *bitmaps =
            json_object_get(find_named(nodes, "node-name", qmp_name("disk", i)), "dirty-bitmaps");
        for (size_t k = 0; k < json_array_size(bitmaps); k++) {
            const char *name =
                json_string_value(json_object_get(json_array_get(bitmaps, k), "name"));
            if (name != NULL && strcmp(name, kept) != 0 &&
                strncmp(name, SNAPSHOT_STAMP, strlen(SNAPSHOT_STAMP)) != 0) {
                (void)qmp_run("block-dirty-bitmap-remove",
                              json_pack("{s:s, s:s}", "node", qmp_name("disk", i), "name", name));
            }
        }
    }
    json_decref(nodes);
}

void snapshot_use_memory(void)
{
    uses_memory = true;
}

uint64_t snapshot_memory_bytes(void)
{
    uint64_t bytes = 0;
    struct stat info;

    for (size_t i = 0; i < memory_file_count; i++) {
        bytes += fstat(memory_files[i], &info) == 0 ? (uint64_t)info.st_blocks * S_BLKSIZE : 0;
    }
    return bytes;
}

/* `path` receives the name under which the daemon opens the file. */
static void create_scratch(uint64_t size, char path[static PATH_SIZE])
{
    (void)unlink(SCRATCH);
    const int fd = uses_memory ? memfd_create(SCRATCH, MFD_CLOEXEC)
                               : open(SCRATCH, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    require(fd >= 0 && ftruncate(fd, (off_t)size) == 0, "create a scratch file");
    if (uses_memory) {
        memory_files[memory_file_count++] = fd;
        (void)snprintf(path, PATH_SIZE, "/proc/%d/fd/%d", getpid(), fd);
    } else {
        (void)close(fd);
        (void)snprintf(path, PATH_SIZE, SCRATCH);
    }
}

static void add_filter(size_t volume, uint64_t size)
{
    char path[PATH_SIZE];

    create_scratch(size, path);
    (void)qmp_run("blockdev-add", json_pack("{s:s, s:s, s:s, s:s, s:{s:b}}", "driver", "file",
                                            "node-name", qmp_name(SCRATCH, volume), "filename",
                                            path, "locking", "off", "cache", "no-flush", true));
    (void)qmp_run("blockdev-add",
                  json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "driver", "copy-before-write",
                            "node-name", qmp_name("filter", volume), "file",
                            qmp_name("disk", volume), "target", qmp_name(SCRATCH, volume),
                            "on-cbw-error", "break-snapshot", "discard", "unmap"));
}

static void export_view(size_t volume, uint64_t base)
{
    char name[LAYOUT_NAME_SIZE];
    json_t *bitmaps = json_array();

    if (base != 0) { /* NBD exports only a bitmap that no longer changes */
        tracker_add_bitmap(volume, FROZEN, true);
        (void)qmp_run("block-dirty-bitmap-merge",
                      json_pack("{s:s, s:s, s:[s]}", "node", qmp_name("disk", volume), "target",
                                FROZEN, "bitmaps", layout_name("r", base, name)));
        (void)json_array_append_new(
            bitmaps, json_pack("{s:s, s:s}", "node", qmp_name("disk", volume), "name", FROZEN));
    }
    (void)qmp_run("block-export-add",
                  json_pack("{s:s, s:s, s:s, s:o}", "type", "nbd", "id", qmp_name("nbd", volume),
                            "node-name", qmp_name("view", volume), "bitmaps", bitmaps));
}

void snapshot_take(const struct group *g, const struct snapshot_volume *volumes, uint64_t base,
                   uint64_t round)
{
    char name[LAYOUT_NAME_SIZE];

    volume_count = g->copy->n_volumes;
    incremental = base != 0;
    on_failure(snapshot_release);
    if (round != 0) {
        remove_bitmaps(base);
    }
    for (size_t i = 0; i < volume_count; i++) {
        if (round != 0) {
            tracker_add_bitmap(i, layout_name("r", round, name), false);
        }
        add_filter(i, volumes[i].size);
    }
    /* The moment: the daemon finishes the requests of all volumes before it switches any. */
    (void)qmp_run("blockdev-reopen", tops_above("filter"));
    for (size_t i = 0; i < volume_count; i++) {
        (void)qmp_run("blockdev-add",
                      json_pack("{s:s, s:s, s:s}", "driver", "snapshot-access", "node-name",
                                qmp_name("view", i), "file", qmp_name("filter", i)));
        export_view(i, base);
    }
}

void snapshot_take_map(const struct group *g, const struct snapshot_volume *volumes, uint64_t base,
                       uint64_t round)
{
    char name[LAYOUT_NAME_SIZE];

    volume_count = g->copy->n_volumes;
    incremental = true;
    on_failure(snapshot_release);
    remove_bitmaps(base);
    for (size_t i = 0; i < volume_count; i++) {
        tracker_add_bitmap(i, layout_name("r", round, name), false);
    }
    (void)qmp_run("blockdev-reopen", tops_above("disk")); /* finishes the requests in progress */
    for (size_t i = 0; i < volume_count; i++) {
        (void)qmp_run("blockdev-add",
                      json_pack("{s:s, s:s, s:I}", "driver", "null-co", "node-name",
                                qmp_name("view", i), "size", (json_int_t)volumes[i].size));
        export_view(i, base);
    }
}

/* --- reading --- */

static void check(bool ok)
{
    if (!ok) {
        fail("cannot read the snapshot: %s", nbd_get_error());
    }
}

static void connect_map(struct map *map, size_t volume, const char *context)
{
    map->nbd = nbd_create();
    check(map->nbd != NULL && nbd_set_export_name(map->nbd, qmp_name("view", volume)) == 0 &&
          nbd_add_meta_context(map->nbd, context) == 0 && nbd_connect_unix(map->nbd, "nbd") == 0);
}

void snapshot_select(const struct group *g, size_t volume)
{
    char path[PATH_MAX];

    disconnect();
    if (!qmp_has_export("fuse")) {
        sealed_image =
            open(group_path(g, volume, PLACE_PARKED, "disk", path), O_RDONLY | O_CLOEXEC);
    }
    connect_map(&maps[SNAPSHOT_ALLOCATED], volume, LIBNBD_CONTEXT_BASE_ALLOCATION);
    if (incremental) {
        connect_map(&maps[SNAPSHOT_CHANGED], volume, "qemu:dirty-bitmap:" FROZEN);
    }
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libnbd defines the signature */
static int on_extents(void *user, const char *context, uint64_t offset, uint32_t *entries,
                      size_t count, int *error)
{
    struct map *map = user;

    (void)context;
    (void)error;
    map->start = offset;
    map->count = count / 2 < EXTENTS_MAX ? count / 2 : EXTENTS_MAX;
    memcpy(map->entries, entries, map->count * 2 * sizeof entries[0]);
    return 0;
}

static void query(struct map *map, uint64_t start, uint64_t limit)
{
    const uint64_t size = limit - start < QUERY_BYTES ? limit - start : QUERY_BYTES;

    map->next = map->count = 0;
    check(nbd_block_status(map->nbd, size, start,
                           (nbd_extent_callback){.callback = on_extents, .user_data = map},
                           0) == 0);
    if (map->count == 0 || map->entries[0] == 0) {
        fail("qemu-storage-daemon sent an empty block map");
    }
}

bool snapshot_next(enum snapshot_map kind, uint64_t *start, uint64_t *end, uint64_t limit)
{
    struct map *map = &maps[kind];

    while (*start < limit) {
        if (map->next == map->count || *start < map->start) {
            query(map, *start, limit);
        }
        const uint64_t extent_end = map->start + map->entries[2 * map->next];
        const uint32_t flags = map->entries[2 * map->next + 1];
        if (extent_end > *start &&
            (kind == SNAPSHOT_CHANGED ? (flags & DIRTY) != 0 : (flags & LIBNBD_STATE_ZERO) == 0)) {
            *end = extent_end < limit ? extent_end : limit;
            return true;
        }
        *start = extent_end > *start ? extent_end : *start;
        if (extent_end > limit) {
            break;
        }
        map->start = extent_end;
        map->next++;
    }
    return false;
}

void snapshot_read(uint8_t *data, uint64_t offset, size_t size)
{
    if (sealed_image >= 0) {
        /* the daemon rounds an image's size up to whole sectors */
        const ssize_t got = pread(sealed_image, data, size, (off_t)offset);
        require(got >= 0, "read a volume's image");
        if ((size_t)got == size) {
            return;
        }
    }
    check(nbd_pread(maps[SNAPSHOT_ALLOCATED].nbd, data, size, offset, 0) == 0);
}

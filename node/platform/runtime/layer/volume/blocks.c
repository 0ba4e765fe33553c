/* blocks - the verbs for node/platform/runtime/keeper/fs/image_blocks.h. */
#include <dirent.h>
#include <endian.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/btrfs_tree.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/image_blocks.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/check.h"

enum { FIRST_CAPACITY = 1024 };

void volume_in_place(char **arguments)
{
    const int directory = open(arguments[0], O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    tool_check(directory >= 0, "cannot open the volume's directory");
    image_overwrite_in_place(directory);
}

void volume_may_clone(char **arguments)
{
    if (!image_may_be_cloned(AT_FDCWD, arguments[0])) {
        tool_fail("a clone would undo the volume's reservation");
    }
}

void volume_clone(char **arguments)
{
    volume_may_clone(arguments);
    const int from = open(arguments[0], O_RDONLY | O_CLOEXEC);
    const int to = open(arguments[1], O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    tool_check(from >= 0 && to >= 0 && image_clone(from, to), "cannot copy the volume");
}

/* --- measuring. Neither stat nor FIEMAP shows the replaced parts of an extent. --- */

struct extent {
    uint64_t address;
    uint64_t bytes;
};

/* Those of which the image uses only a part, perhaps at several places. */
struct split_extents {
    struct extent *list;
    size_t count;
    size_t capacity;
};

static void add_split(struct split_extents *split, struct extent extent)
{
    if (split->count > 0 && split->list[split->count - 1].address == extent.address) {
        return;
    }
    if (split->count == split->capacity) {
        split->capacity = 2 * split->capacity + FIRST_CAPACITY;
        struct extent *list = reallocarray(split->list, split->capacity, sizeof *list);
        FLY_CHECK(list != NULL);
        split->list = list;
    }
    split->list[split->count++] = extent;
}

static int by_address(const void *left, const void *right)
{
    const uint64_t a = ((const struct extent *)left)->address;
    const uint64_t b = ((const struct extent *)right)->address;

    if (a == b) {
        return 0;
    }
    return a < b ? -1 : 1;
}

static uint64_t sum_distinct(struct split_extents *split)
{
    uint64_t bytes = 0;

    if (split->count > 0) {
        qsort(split->list, split->count, sizeof *split->list, by_address);
    }
    for (size_t i = 0; i < split->count; i++) {
        if (i == 0 || split->list[i].address != split->list[i - 1].address) {
            bytes += split->list[i].bytes;
        }
    }
    return bytes;
}

/* Returns the size of the whole extents in a page of results, and moves the search behind it. */
static uint64_t take_page(struct btrfs_ioctl_search_args *search, struct split_extents *split)
{
    struct btrfs_ioctl_search_header header = {0};
    struct btrfs_file_extent_item item;
    const char *at = search->buf;
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < search->key.nr_items; i++, at += sizeof header + header.len) {
        memcpy(&header, at, sizeof header);
        search->key.min_offset = header.offset + 1;
        if (header.len != sizeof item) {
            continue;
        }
        memcpy(&item, at + sizeof header, sizeof item);
        if (item.type == BTRFS_FILE_EXTENT_INLINE) {
            continue;
        }
        if (item.num_bytes == item.disk_num_bytes) {
            bytes += le64toh(item.disk_num_bytes);
        } else {
            add_split(split,
                      (struct extent){le64toh(item.disk_bytenr), le64toh(item.disk_num_bytes)});
        }
    }
    return bytes;
}

static uint64_t measure_image(int directory, uint64_t inode)
{
    struct btrfs_ioctl_search_args search = {.key = {.min_objectid = inode,
                                                     .max_objectid = inode,
                                                     .min_type = BTRFS_EXTENT_DATA_KEY,
                                                     .max_type = BTRFS_EXTENT_DATA_KEY,
                                                     .max_offset = UINT64_MAX,
                                                     .max_transid = UINT64_MAX}};
    struct split_extents split = {.count = 0};
    uint64_t bytes = 0;

    do {
        search.key.nr_items = UINT32_MAX;
        tool_check(ioctl(directory, BTRFS_IOC_TREE_SEARCH, &search) == 0,
                   "cannot list the extents of a volume");
        bytes += take_page(&search, &split);
    } while (search.key.nr_items > 0);
    bytes += sum_distinct(&split);
    free(split.list);
    return bytes;
}

/* The directory's entry has the image's inode even while a standby's FUSE mount covers it. */
static void measure_volume(const char *path)
{
    DIR *directory = opendir(path);
    const struct dirent *entry = NULL;

    if (directory == NULL) {
        return;
    }
    while ((entry = readdir(directory)) != NULL) {
        if (strcmp(entry->d_name, "disk") == 0) {
            const struct image_usage usage = {entry->d_ino,
                                              measure_image(dirfd(directory), entry->d_ino)};
            tool_write(STDOUT_FILENO, &usage, sizeof usage);
        }
    }
    (void)closedir(directory);
}

void volume_measure(char **arguments)
{
    glob_t volumes;

    tool_check(chdir(arguments[0]) == 0, "cannot open the state directory");
    if (glob("volumes/*/*", GLOB_NOSORT, NULL, &volumes) != 0) {
        return;
    }
    for (size_t i = 0; i < volumes.gl_pathc; i++) {
        measure_volume(volumes.gl_pathv[i]);
    }
    globfree(&volumes);
}

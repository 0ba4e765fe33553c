/*
 * written_scan - finds what a replica has written to its own disk (written_disk.h). Shell.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_WRITTEN_SCAN_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_WRITTEN_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

/* A directory, or a file with its companions (merge.h). */
struct written_item {
    char *path; /* visible; that of a directory ends with a slash */
    uint64_t bytes;
    uint64_t cache_bytes; /* in addition */
    uint32_t file_count;
};

/* What one entry of the trash takes. */
struct written_set {
    struct written_item *items; /* sorted by path */
    size_t count;
    uint64_t archive_bytes; /* 0: the entry is not needed */
};

struct written_scan {
    struct written_set databases;
    /* Directories that a volume could keep, and files that lie in no such directory. An item's size
     * includes its databases, but the archive does not. */
    struct written_set files;
    /* Code of the release that the replica has deleted, as installers delete themselves. */
    struct written_set deleted_code;
};

/* `stored` may be relative to the working directory. */
typedef void written_see(const char *stored, const char *visible, const struct stat *info);

/* Without `with_markers`, lock files and empty files count only beside other files. */
const struct written_scan *written_scan_run(bool with_markers);
/* After that: whether an item of `files` includes the path. */
bool written_scan_includes(const char *visible);
/* Calls `see` for all that the archive of `set` takes of an item, each directory before its files.
 */
void written_scan_visit(const struct written_set *set, const struct written_item *item,
                        written_see *see);

#endif

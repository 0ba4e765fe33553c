/*
 * written_disk - a replica's own disk, and the release that lies below it. Shell.
 *
 * A stored path is one on the disk, and a visible path is the one under which the VM sees the file.
 * The replica may still be running.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_WRITTEN_DISK_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_WRITTEN_DISK_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

/* Confines the process to the disk. `facts` are the arguments that
 * node/platform/runtime/keeper/fs/visit.h describes. False: the VM has no disk. */
bool written_disk_enter(char **facts);

/* Both keep a trailing slash. False: the other side has no such path. */
bool written_disk_visible(const char *stored, char out[static PATH_MAX]);
bool written_disk_stored(const char *visible, char out[static PATH_MAX]);
/* Iterates over the values of a fact, such as "kept=". *at begins as 0. NULL: there are no more. */
const char *written_disk_fact(const char *key, size_t *at);
/* Whether a visible path is within one of the paths of a fact. */
bool written_disk_has(const char *key, const char *visible);
/* Whether one of the paths of a fact is within a visible path. */
bool written_disk_contains(const char *key, const char *visible);
uint32_t written_disk_id_in_vm(uint32_t id);

/* Whether a regular file is neither the release's nor from the app's installation. */
bool written_disk_is_written(const char *visible, const struct stat *info);
/* Whether the release has code at this path, or below it. */
bool written_disk_has_released_code(const char *visible);
/* Whether a volume at this visible directory would cover no code, no mount, and no files of other
 * programs. */
bool written_disk_suits_volume(const char *visible);
/* Whether a volume that follows the release may cover this directory, although it has code or
 * mounts. That holds below the app's root. */
bool written_disk_suits_merge(const char *visible);
/* Whether the path is in the app's root, or below it. */
bool written_disk_is_among_code(const char *visible);
/* Whether a layer of the release has the path. */
bool written_disk_is_released(const char *visible);
/* For a directory: whether it is empty, and is neither the release's nor a mount point. */
bool written_disk_is_new_and_empty(const char *stored, const char *visible);

/* Whether the replica's directories can be read whole, with the release's files in them. */
bool written_disk_is_whole(void);
/* Both open a directory: as the replica saw it, and as the release has it. -1: there is none, or
 * for the first, the disk alone has all that can be read of it. */
int written_disk_open_merged(const char *visible);
int written_disk_open_released(const char *visible);

#endif

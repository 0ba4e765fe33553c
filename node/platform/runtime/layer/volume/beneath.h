/*
 * beneath - paths in a volume that running programs may change at any moment. Shell.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_BENEATH_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_BENEATH_H

#include <stdbool.h>

/* Exits on failure, also if the last component is a symbolic link. */
int beneath_open_directory(const char *path);
/* Opens `path` below `root` without following any symbolic link. -1: errno. */
int beneath_open(int root, const char *path, int flags);
/* The directory `path` below `root`. Missing directories are created, each with the owner of its
 * parent. -1: errno. */
int beneath_make_directories(int root, const char *path);
/* Gives a new entry the owner of its directory. False: errno. */
bool beneath_inherit_owner(int directory, int entry_directory, const char *name);
bool beneath_is_empty(int directory);
/* Removes a tree of our own below the working directory, if it exists. Exits on failure. */
void beneath_remove_tree(const char *path);
/* Removes all that is in the working directory, which is our own. Exits on failure. */
void beneath_empty_directory(void);
/* Flushes the volume. Exits on failure. */
void beneath_sync(void);

#endif

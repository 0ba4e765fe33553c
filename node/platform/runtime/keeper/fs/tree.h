/*
 * tree - removes a directory tree that a program has written. The program chooses its depth, and
 * nftw would recurse until the keeper's stack overflows.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_TREE_H
#define FLY_NODE_RUNTIME_KEEPER_FS_TREE_H

#include <stdbool.h>

/* Follows no link and enters no other file system. False: something remains, such as an entry whose
 * path is longer than PATH_MAX. */
bool tree_remove(const char *path, bool keep_root);

#endif

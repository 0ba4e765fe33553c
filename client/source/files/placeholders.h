/*
 * placeholders - finds what git leaves in place of content that it has not fetched: the empty
 * directory of a submodule, and the pointer to a Git LFS file.
 */
#ifndef FLY_CLIENT_SOURCE_FILES_PLACEHOLDERS_H
#define FLY_CLIENT_SOURCE_FILES_PLACEHOLDERS_H

#include <stdbool.h>

enum { LFS_POINTER_MAX = 1024 };

/* Warns of those that the root's ignore files do not exclude, and returns a phrase such as
 * "submodules". NULL: there are none. `cloned`: git has just written the files. Any other directory
 * is searched only if its .gitmodules or .gitattributes gives cause. */
const char *placeholders_warn(const char *root, bool cloned);
bool placeholder_is_lfs_pointer(const char *path);

#endif

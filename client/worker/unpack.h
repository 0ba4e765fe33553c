/*
 * unpack - unpacks a stranger's tar or tar.gz archive.
 *
 * No entry is written through a symlink. Symlinks lead only into the archive or to /usr, owners and
 * modes other than "executable" are dropped, and .git is omitted. The limits are those of an app's
 * directory (proto/model/archive.h).
 */
#ifndef FLY_CLIENT_WORKER_UNPACK_H
#define FLY_CLIENT_WORKER_UNPACK_H

#include "proto/base/status.h"

/* Creates `directory`. INVALID_ARGUMENT: the archive is at fault. UNAVAILABLE: this machine is. */
enum fly_status unpack_archive(int fd, const char *directory, struct fly_error *error);
/* The same for a git commit's files, but it omits the symlinks that may lead outside. The caller
 * decides whether the app can do without them. */
enum fly_status unpack_commit(int fd, const char *directory, struct fly_error *error);

/* Unpacks an app's files, which a VM has sent, into the current directory. The code that packs them
 * again applies the ignore rules and the limits. So this function keeps .git and all symlinks, has
 * no size limit, and lets a later entry replace an earlier one. It writes through no symlink
 * either. */
enum fly_status unpack_app_files(int fd, struct fly_error *error);

#endif

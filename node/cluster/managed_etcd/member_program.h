/*
 * member_program - chooses the etcd program that runs this node's member.
 *
 * An etcd cluster has the version of its oldest member, never lowers that version, and refuses an
 * older program. A program that is two minor versions ahead writes log entries that stop the other
 * members for good, so it must not start. A member begins with the system's etcd, which gets the
 * system's security updates, and changes to the etcd in Flylight's package if that one does not
 * fit.
 *
 *   STATE/etcd/packaged   exists while the member's data belongs to the package's etcd
 *              version    the cluster's minor version, as the member last heard it
 *
 * Shell.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_PROGRAM_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_PROGRAM_H

#include <limits.h>
#include <stdint.h>

#include "node/statedir/folder.h"

/* A path in `buffer`, or a name to look up in PATH. */
const char *member_program(const struct folder *etcd, char buffer[static PATH_MAX]);
/* Where the next process's output will begin in the log. */
off_t member_program_log_size(int log);
/* Whether the process whose output begins at `from` has ended because its cluster is newer. */
bool member_program_was_refused(int dir, off_t from);
/* False: there is no package, or the member already uses the package's etcd. */
bool member_program_use_packaged(const struct folder *etcd);
/* For a member that begins without data. */
void member_program_use_system(const struct folder *etcd);
/* 0: not known. */
uint32_t member_program_read_version(const struct folder *etcd);
enum fly_status member_program_write_version(const struct folder *etcd, uint32_t minor,
                                             struct fly_error *error);
/* The path of etcd's tool for snapshots. False: none is installed. */
bool member_program_find_tool(const struct folder *etcd, char out[static PATH_MAX]);
/* False: `name` is not in PATH. */
bool member_program_find(const char *name, char out[static PATH_MAX]);

#endif

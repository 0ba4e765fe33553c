/*
 * member_program - chooses the etcd program that runs this node's member.
 *
 * An etcd cluster has the version of its oldest member, never lowers that version, and refuses an
 * older program. A program that is two minor versions ahead writes log entries that stop the other
 * members for good, so it must not start. A member begins with the system's etcd, which gets the
 * system's security updates, and changes to the etcd in Flylight's package if that one does not
 * fit. A member that begins a store alone sets its version, so it takes the package's etcd if that
 * is older, which every other peer can run too.
 *
 *   STATE/etcd/packaged   exists while the member's data belongs to the package's etcd
 *              trial      exists if a rescue has chosen that etcd, which the data may yet refuse
 *              version    the cluster's minor version, as the member last heard it
 *
 * Shell.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_PROGRAM_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_PROGRAM_H

#include <limits.h>
#include <stdint.h>

#include "node/statedir/folder.h"

bool member_program_is_packaged(const struct folder *etcd);
/* False: there is no package. */
bool member_program_find_packaged(char out[static PATH_MAX]);
/* A path in `buffer`, or a name to look up in PATH. */
const char *member_program(bool packaged, char buffer[static PATH_MAX]);
/* Where the next process's output will begin in the log. */
off_t member_program_log_size(int log);
/* Whether the process whose output begins at `from` has ended because its cluster is newer. */
bool member_program_was_refused(int dir, off_t from);
/* False: there is no package, or the member already uses the package's etcd. */
bool member_program_use_packaged(const struct folder *etcd);
/* Likewise for rescued data. */
void member_program_try_packaged(const struct folder *etcd);
/* Returns whether the member was only trying the package's etcd, and now uses the system's. */
bool member_program_end_trial(const struct folder *etcd);
/* For a member that begins without data. */
void member_program_use_system(const struct folder *etcd);
/* 0: not known. */
uint32_t member_program_read_version(const struct folder *etcd);
enum fly_status member_program_write_version(const struct folder *etcd, uint32_t minor,
                                             struct fly_error *error);
/* The path of etcd's tool for snapshots. False: none is installed. */
bool member_program_find_tool(bool packaged, char out[static PATH_MAX]);
/* False: `name` is not in PATH. */
bool member_program_find(const char *name, char out[static PATH_MAX]);

#endif

/*
 * member_program - chooses the etcd program that runs this node's member.
 *
 * An etcd cluster has the version of its oldest member, never lowers that version, and refuses an
 * older program. A member therefore starts with the system's etcd, which gets the system's security
 * updates, and changes to the newer etcd in Flylight's package only if the cluster refuses it.
 *
 *   STATE/etcd/packaged   exists while the member's data belongs to the package's etcd
 *
 * Shell.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_PROGRAM_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_PROGRAM_H

#include <limits.h>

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

#endif

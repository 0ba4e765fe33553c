/* member_disk - the log file and the free space in an etcd member's directory. Shell. */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_DISK_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_MEMBER_DISK_H

#include <stdbool.h>
#include <stdint.h>

/* Opens `log` for appending; -1 on failure. */
int member_disk_open_log(int dir);
/* If `log` exceeds 4 MiB, copies its last MiB to `log.1` and empties it. etcd keeps the file open,
 * so a line that etcd writes between these two steps is lost. */
void member_disk_rotate_log(int dir);
/* In bytes; 0 if unknown. */
int64_t member_disk_free(int dir);
/* Whether etcd may lack the room for its log files. */
bool member_disk_is_full(int dir);

#endif

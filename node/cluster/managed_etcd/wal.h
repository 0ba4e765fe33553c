/*
 * wal - the little that a rescue needs of an etcd member's write-ahead log, DATA/member/wal.
 *
 * A file is a series of frames: a little-endian u64 with the size and the padding, and a protobuf
 * record {1: type, 2: CRC-32C of all data so far, 3: data}. Shell; it blocks while it reads.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_WAL_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_WAL_H

#include <stdint.h>

#include "proto/base/status.h"

struct wal_end {
    uint64_t commit; /* the last committed Raft index; 0: there is no readable log */
    int64_t written_ms;
};

/* `data`: the member's data directory, below the descriptor `dir`. */
struct wal_end wal_read_end(int dir, const char *data);
/* Gives the member a new random id, so that etcd does not take it for a removed one. Only the id
 * changes, and a second call completes an interrupted one. */
enum fly_status wal_change_member_id(int dir, const char *data, struct fly_error *error);

/* Appends a record that commits the log's entries, up to this member's own removal. No etcd may be
 * using the log. etcd stores its commit index late, so its database may hold later entries.
 * --force-new-cluster would drop those from the log, and new members would never get them.
 * FAILED_PRECONDITION: the log is damaged, or cannot be written. */
enum fly_status wal_commit_all(int dir, const char *data, struct fly_error *error);

#endif

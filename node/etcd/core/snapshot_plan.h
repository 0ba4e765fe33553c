/*
 * snapshot_plan - when a leader replaces the log in the store with a snapshot.
 *
 * The snapshot of a growing queue is as large as the log, so storing it would only double the data.
 * The leader therefore encodes the state first, and stores it only if that pays. Pure.
 */
#ifndef FLY_NODE_ETCD_CORE_SNAPSHOT_PLAN_H
#define FLY_NODE_ETCD_CORE_SNAPSHOT_PLAN_H

#include <stdbool.h>
#include <stdint.h>

/* The log from some entry to its end. */
struct log_span {
    uint64_t entries;
    uint64_t bytes;
};

/* Whether to encode the state. The last encoding had `state_bytes`, `age_ms` ago. */
bool snapshot_plan_due(struct log_span since, uint64_t state_bytes, int64_t age_ms);
/* Whether to store `state_bytes` in place of the stored snapshot and the log after it. */
bool snapshot_plan_pays(struct log_span log, uint64_t stored_bytes, uint64_t state_bytes);
/* How many entries of the replaced log stay for followers that lag. */
uint32_t snapshot_plan_kept(struct log_span log);

#endif

/*
 * withdrawal - the changes that a primary makes to its own entry, so that it can serve without its
 * standby. Pure.
 *
 * The coordinator normally makes these changes. If it does not hear the primary, the primary swaps
 * the record in etcd itself. A promotion swaps the same record, so only one of the two succeeds,
 * and no withdrawal makes a copy fit for a promotion that would lose more than the user accepts.
 *
 * A healthy primary also lifts any fence that no user has set. It withdraws its promise and its
 * stream in the same swap, because the coordinator would otherwise set the next fence.
 */
#ifndef FLY_NODE_STANDBY_CORE_WITHDRAWAL_H
#define FLY_NODE_STANDBY_CORE_WITHDRAWAL_H

#include "node/platform/standby/core/duty.h"

enum {
    WITHDRAWAL_PATIENCE_MS = 1000, /* with the coordinator */
    WITHDRAWAL_OVERDUE_MS = 8000,  /* after the failover time, a promotion takes less than this */
};

/* What the host must withdraw now. Call it regularly, because it measures the coordinator's delay.
 */
enum withdrawal withdrawal_next(struct duty *duty, const struct duty_facts *facts);

#endif

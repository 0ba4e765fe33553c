/* policy - when a host needs the space of its trash. Pure. */
#ifndef FLY_NODE_RUNTIME_TRASH_POLICY_H
#define FLY_NODE_RUNTIME_TRASH_POLICY_H

#include <stdint.h>

/* How many bytes the trash must give back on a file system of `total_bytes`, so that thin disks can
 * grow at full speed. `spare_bytes` is the free space above the reserve. Negative: the disk can
 * lose that much more. */
int64_t trash_shortfall(uint64_t total_bytes, uint64_t spare_bytes);
/* When to measure again, before fast writers can use up a negative shortfall. */
int64_t trash_interval_ms(int64_t shortfall);

#endif

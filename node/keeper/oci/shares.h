/*
 * shares - how the kernel ranks a VM when the host is short of CPU time or memory. Pure.
 */
#ifndef FLY_KEEPER_SHARES_H
#define FLY_KEEPER_SHARES_H

#include "node/keeper/base/vm.h"

/* The VM's cpu.weight on cgroup v2, where 100 is the weight of an ordinary service. */
uint32_t shares_cpu_weight(const struct vm *vm);
/* The member "cpu" of a bundle's resources. A VM that shares the CPU has no quota. */
json_t *shares_cpu(const struct vm *vm);
/* The oom_score_adj of the VM's processes. */
int shares_oom_score(const struct vm *vm);

#endif

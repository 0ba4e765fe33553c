/*
 * shares - how the kernel ranks a VM when the host is short of CPU time or memory. Pure.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_SHARES_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_SHARES_H

#include <jansson.h>

#include "proto/base/reservation.h"

struct vm; /* of base/vm.h */

/* The VM's cpu.weight on cgroup v2, where 100 is the weight of an ordinary service. */
uint32_t shares_cpu_weight(uint32_t cores, struct reservation reservation);
/* The member "cpu" of a bundle's resources. A VM that shares the CPU has no quota. On v2, the
 * weight belongs to the cgroup above. */
json_t *shares_cpu(const struct vm *vm, bool v2);
/* Whether the VM may use more memory than it reserves. */
bool shares_memory(const struct vm *vm);

/* The oom_score_adj of such a VM. The agent normally acts first
 * (node/platform/runtime/agent/pressure). If the kernel has to, it prefers these VMs to the node,
 * to etcd and to every other VM. */
enum { OOM_SCORE_SHARED = 1000 };
/* `crun exec` ignores oomScoreAdj, so its process must inherit this value. */
int shares_oom_score(const struct vm *vm);

#endif

#include "node/keeper/oci/shares.h"

enum {
    CPU_PERIOD_US = 100000,
    WEIGHT_SHARED = 100,
    WEIGHT_RESERVED = 10000, /* for one core, and the kernel's maximum */
    SHARES_USUAL = 1024,     /* on cgroup v1, in place of WEIGHT_SHARED */
    OOM_SCORE_SHARED = 1000,
};

/* Its quota bounds a VM with reserved CPU time, so its weight can outrank all shared VMs. */
uint32_t shares_cpu_weight(const struct vm *vm)
{
    const uint64_t weight = reservation_shares_cpu(vm->reservation)
                                ? (uint64_t)vm->cores * WEIGHT_SHARED
                                : (uint64_t)RESERVED(vm).millicores * WEIGHT_RESERVED / MILLICORES;

    return weight < WEIGHT_RESERVED ? (uint32_t)weight : WEIGHT_RESERVED;
}

json_t *shares_cpu(const struct vm *vm)
{
    const json_int_t shares = (json_int_t)shares_cpu_weight(vm) * SHARES_USUAL / WEIGHT_SHARED;
    const json_int_t quota = (json_int_t)RESERVED(vm).millicores * CPU_PERIOD_US / MILLICORES;

    return quota == 0 ? json_pack("{s:I}", "shares", shares)
                      : json_pack("{s:I, s:I, s:i}", "shares", shares, "quota", quota, "period",
                                  CPU_PERIOD_US);
}

/* The agent normally acts first (node/agent/pressure.h). If the kernel has to, the highest score
 * makes it prefer any VM with shared memory to the node, to etcd and to every other VM. */
int shares_oom_score(const struct vm *vm)
{
    return RESERVED(vm).memory_bytes < vm->memory_bytes ? OOM_SCORE_SHARED : 0;
}

#include "node/platform/runtime/keeper/oci/shares.h"

#include "node/platform/runtime/keeper/base/vm.h"

enum {
    CPU_PERIOD_US = 100000,
    WEIGHT_SHARED = 100,
    WEIGHT_RESERVED = 10000, /* for one core, and the kernel's maximum */
    SHARES_USUAL = 1024,     /* on cgroup v1, in place of WEIGHT_SHARED */
};

/* Its quota bounds a VM with reserved CPU time, so its weight can outrank all shared VMs. */
uint32_t shares_cpu_weight(uint32_t cores, struct reservation reservation)
{
    const uint64_t millicores = reservation_amount(cores, 0, reservation).millicores;
    const uint64_t weight = millicores == 0 ? (uint64_t)cores * WEIGHT_SHARED
                                            : millicores * WEIGHT_RESERVED / MILLICORES;

    return weight < WEIGHT_RESERVED ? (uint32_t)weight : WEIGHT_RESERVED;
}

json_t *shares_cpu(const struct vm *vm, bool v2)
{
    const json_int_t weight = shares_cpu_weight(vm->cores, vm->reservation);
    const uint32_t reserved = RESERVED(vm).millicores;
    const json_int_t quota =
        (json_int_t)(reserved != 0 ? reserved : vm->container.limit_millicores) * CPU_PERIOD_US /
        MILLICORES;
    json_t *cpu = quota == 0 ? json_object()
                             : json_pack("{s:I, s:i}", "quota", quota, "period", CPU_PERIOD_US);

    if (!v2) {
        (void)json_object_set_new(cpu, "shares",
                                  json_integer(weight * SHARES_USUAL / WEIGHT_SHARED));
    }
    return cpu;
}

bool shares_memory(const struct vm *vm)
{
    return RESERVED(vm).memory_bytes < vm->memory_bytes;
}

int shares_oom_score(const struct vm *vm)
{
    return shares_memory(vm) ? OOM_SCORE_SHARED : 0;
}

#include "client/workload/vm_size.h"

#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

#define SHARED "shared"

enum { SLEEPER_RESERVED = 2000000 }; /* its keeper, which stays while the program sleeps */

struct reservation vm_size_reservation(uint32_t cores, uint64_t memory_bytes,
                                       struct reservation reserved)
{
    if (reserved.memory_bytes == 0 || reserved.memory_bytes > memory_bytes) {
        reserved.memory_bytes = memory_bytes;
    }
    const struct reservation whole = reservation_amount(cores, 0, (struct reservation){0, 0});

    return reserved.millicores == whole.millicores && reserved.memory_bytes == memory_bytes
               ? (struct reservation){0, 0}
               : reserved;
}

struct reservation vm_size_reserved(struct reservation amount, uint64_t memory_bytes)
{
    amount.memory_bytes = amount.memory_bytes < memory_bytes ? amount.memory_bytes : 0;
    return amount;
}

void vm_size_take_cores(const char *value, uint32_t *cores, struct reservation *reserved)
{
    uint64_t millicores = 0;

    if (strcmp(value, SHARED) == 0) {
        *cores = 1;
        reserved->millicores = 0;
        return;
    }
    if (!millicores_parse(value, &millicores)) {
        command_usage("--cores: '%.40s' is not a number of cores such as 2 or 0.25 (at least "
                      "0.01), or 'shared'",
                      value);
    }
    *cores = (uint32_t)cores_rounded_up(millicores);
    reserved->millicores = millicores < UINT32_MAX ? (uint32_t)millicores : UINT32_MAX;
}

void vm_size_take_memory(const char *value, uint64_t *memory_bytes, struct reservation *reserved)
{
    const bool limited = strncmp(value, SHARED ":", sizeof SHARED) == 0;

    reserved->memory_bytes = limited || strcmp(value, SHARED) == 0 ? VM_SIZE_RESERVED : 0;
    if (strcmp(value, SHARED) == 0) {
        *memory_bytes = 0;
    } else if (!fly_size_parse(limited ? value + sizeof SHARED : value, memory_bytes)) {
        command_usage("--memory: '%.40s' is not a size such as 6 (GB), 512MB or 4GiB", value);
    }
}

uint64_t vm_size_shared_memory(const Fly__V1__Workload *w)
{
    if (w->sleep_ms != 0) {
        return SLEEPER_RESERVED;
    }
    return workload_is_site(w) ? VM_SIZE_SITE_RESERVED : VM_SIZE_RESERVED;
}

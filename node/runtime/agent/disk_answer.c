#include "node/runtime/agent/disk_answer.h"

#include "node/runtime/agent/agent_parts.h"
#include "node/runtime/agent/disk/monitor.h"

void disk_error_answer(struct agent *a, uint64_t ticket)
{
    a->disk = a->disk != NULL ? a->disk : disk_monitor_create(a->dir);
    a->hooks.told(a->hooks.user, ticket,
                  &(struct agent_told){.have = (uint64_t)disk_monitor_error(a->disk)});
}

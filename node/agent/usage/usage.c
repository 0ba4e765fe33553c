/* usage - answers AGENT_USAGE from cgroups and disk images, without waking any keeper. */
#include "node/agent/usage/usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "node/keeper/oci/cgroup_memory.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

struct fly_writer usage_measure(int vms_dir, struct fly_bytes ids, size_t max)
{
    const size_t count = ids.size / 8 < max ? ids.size / 8 : max;
    const enum cgroup_layout layout = cgroup_memory_layout();
    struct fly_reader in = fly_reader_over(ids.data, ids.size);
    struct fly_writer out = fly_writer_over(malloc(24 * count + 1), 24 * count);

    FLY_CHECK(out.data != NULL);
    for (size_t i = 0; i < count; i++) {
        char id[VMID_TEXT_SIZE];
        char path[VMID_TEXT_SIZE + 8];
        struct stat disk;
        vmid_format(fly_get_u64(&in), id);
        (void)snprintf(path, sizeof path, "%s/disk", id);
        fly_put_u64(&out, cgroup_cpu_used_us(layout, id));
        fly_put_u64(&out, cgroup_memory_used(layout, id));
        fly_put_u64(&out,
                    fstatat(vms_dir, path, &disk, 0) == 0 ? 512 * (uint64_t)disk.st_blocks : 0);
    }
    return out;
}

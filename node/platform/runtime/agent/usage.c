/* usage - answers AGENT_USAGE from cgroups and disk images, without waking any keeper. */
#include "node/platform/runtime/agent/usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "node/platform/runtime/keeper/base/start_state.h"
#include "node/platform/runtime/keeper/fs/tmp_disk.h"
#include "node/platform/runtime/keeper/oci/cgroup_memory.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

static uint64_t stored_bytes(int vms_dir, const char *id, const char *image)
{
    char path[VMID_TEXT_SIZE + sizeof TMP_DISK_IMAGE];
    struct stat info;

    (void)snprintf(path, sizeof path, "%s/%s", id, image);
    return fstatat(vms_dir, path, &info, 0) == 0 ? 512 * (uint64_t)info.st_blocks : 0;
}

static struct fly_writer measure_resources(int vms_dir, struct fly_bytes ids, size_t max)
{
    const size_t count = ids.size / 8 < max ? ids.size / 8 : max;
    const enum cgroup_layout layout = cgroup_memory_layout();
    struct fly_reader in = fly_reader_over(ids.data, ids.size);
    struct fly_writer out = fly_writer_over(malloc(24 * count + 1), 24 * count);

    FLY_CHECK(out.data != NULL);
    for (size_t i = 0; i < count; i++) {
        char id[VMID_TEXT_SIZE];
        vmid_format(fly_get_u64(&in), id);
        fly_put_u64(&out, cgroup_cpu_used_us(layout, vms_dir, id));
        fly_put_u64(&out, cgroup_memory_used(layout, vms_dir, id));
        fly_put_u64(&out,
                    stored_bytes(vms_dir, id, "disk") + stored_bytes(vms_dir, id, TMP_DISK_IMAGE));
    }
    return out;
}

static struct fly_writer read_starts(int vms_dir, struct fly_bytes ids)
{
    const size_t count = ids.size / 8 < USAGE_STARTS_MAX ? ids.size / 8 : USAGE_STARTS_MAX;
    const size_t size = count * USAGE_START_SIZE;
    struct fly_reader in = fly_reader_over(ids.data, ids.size);
    struct fly_writer out = fly_writer_over(malloc(size + 1), size);

    FLY_CHECK(out.data != NULL);
    for (size_t i = 0; i < count; i++) {
        const uint64_t vm = fly_get_u64(&in);
        char id[VMID_TEXT_SIZE];
        struct start_state state;
        vmid_format(vm, id);
        if (!start_state_read(vms_dir, id, &state)) {
            state = (struct start_state){.flags = 0};
        }
        fly_put_u64(&out, vm);
        fly_put_u64(&out, (uint64_t)state.began_ms);
        fly_put_u64(&out, (uint64_t)state.written_ms);
        fly_put_u64(&out, state.flags);
    }
    return out;
}

struct fly_writer usage_measure(int vms_dir, struct fly_bytes ids, size_t max)
{
    return ids.size % 8 == 1 ? read_starts(vms_dir, ids) : measure_resources(vms_dir, ids, max);
}

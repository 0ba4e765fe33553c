#include "node/platform/node_disk.h"

#include <string.h>
#include <unistd.h>

#include "node/platform/apps/host/host.h"
#include "node/platform/parts.h"
#include "node/platform/runtime/agent/disk/monitor.h"
#include "node/platform/runtime/keeper/fs/host_space.h"
#include "node/platform/runtime/trash/policy.h"
#include "proto/base/log.h"

enum { ASK_MS = 2000 };

static bool has_separate_agent(void)
{
    return geteuid() != 0;
}

static void on_agent_answered(void *user, uint64_t context, const struct agent_told *told)
{
    struct node_disk *disk = user;

    (void)context;
    disk->asking = false;
    if (told->error.status == FLY_OK) {
        disk->agent_error = (int)told->have;
    }
}

static void ask_agent(struct node *n, int64_t now_ms)
{
    static const struct agent_upload nothing;
    struct node_disk *disk = &n->platform->disk;

    if (has_separate_agent() && n->platform->fetch != NULL && !disk->asking &&
        now_ms >= disk->ask_ms) {
        disk->ask_ms = now_ms + ASK_MS;
        disk->asking =
            fetch_ask(n->platform->fetch, AGENT_DISK_ERROR, &nothing, on_agent_answered, disk, 0);
    }
}

void node_disk_turn(struct node *n, int64_t now_ms)
{
    struct node_disk *disk = &n->platform->disk;

    if (disk->monitor == NULL) {
        disk->monitor = disk_monitor_create(n->config->state);
    }
    ask_agent(n, now_ms);
    disk->full = disk_monitor_is_full(disk->monitor);
    disk->verdict_is_due = disk_monitor_verdict_is_due(disk->monitor);
    const int own_error = disk_monitor_error(disk->monitor);
    const int error = own_error != 0 ? own_error : disk->agent_error;
    const bool failed = error != 0;
    if (failed == disk->failed) {
        return;
    }
    disk->failed = failed;
    if (failed) {
        fly_log_error("disk.failed",
                      F_STR("directory", own_error != 0 ? n->config->state : AGENT_STATE),
                      F_STR("error", strerror(error)),
                      F_STR("effect", "this host renews no leases, and takes no replicas"));
    } else {
        fly_log_warn("disk.recovered", F_STR("effect", "this host takes replicas again"));
    }
    node_tell(n);
    reconciler_wake(n->front);
}

static bool read_space(const struct node *n, struct host_space *out)
{
    return host_space_read(has_separate_agent() ? AGENT_STATE : n->config->state, out) &&
           out->total_bytes != 0;
}

bool node_disk_trash_is_full(void *node)
{
    struct host_space space;

    return read_space(node, &space) &&
           (space.lacks_inodes || trash_shortfall(space.total_bytes, space.spare_bytes) > 0);
}

void node_disk_describe(struct node *n, struct host_facts *out)
{
    const uint64_t trash_bytes = trash_gauge_read(&n->platform->agent.trash, n->platform->fetch);
    struct host_space space;

    if (!read_space(n, &space)) {
        return;
    }
    const uint64_t free_bytes = space.free_bytes + trash_bytes;
    out->disk_bytes = space.total_bytes;
    out->disk_free_bytes = free_bytes < space.total_bytes ? free_bytes : space.total_bytes;
    if (host_space_is_low(&space, trash_bytes)) {
        out->disk_space = FLY__V1__HOST_DISK_SPACE__HOST_DISK_SPACE_LOW;
    } else if (space.lacks_inodes) {
        out->disk_space = FLY__V1__HOST_DISK_SPACE__HOST_DISK_SPACE_NO_INODES;
    } else {
        out->disk_space = FLY__V1__HOST_DISK_SPACE__HOST_DISK_SPACE_ENOUGH;
    }
}

void node_disk_fini(struct node *n)
{
    disk_monitor_destroy(n->platform->disk.monitor);
    n->platform->disk.monitor = NULL;
}

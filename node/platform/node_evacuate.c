/*
 * node_evacuate - moves this host's replicas to other hosts when deploy/stop-vms asks for it.
 *
 * SIGTERM cannot mean that, because programs keep running while the node restarts. The script
 * creates or removes `evacuate` in the state directory and sends SIGUSR1. The node creates
 * `evacuated` when the programs may be stopped.
 */
#include "node/platform/apps/host/host.h"
#include "node/platform/parts.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { EVACUATE_MS = 90000, LOOK_MS = 100 };

void node_evacuate_signal(struct node *n)
{
    if (n->front == NULL || n->phase >= DRAINING) {
        return;
    }
    if (folder_has(&n->identity.folder, "evacuate")) {
        fly_log_info("node.evacuating", F_U64("limit_s", EVACUATE_MS / 1000));
        n->platform->evacuate_until_ms = fly_clock_boot_ms() + EVACUATE_MS;
        apps_evacuate(n->front);
    } else {
        n->platform->evacuate_until_ms = 0;
        apps_evacuate_end(n->front);
    }
}

void node_evacuate_turn(struct node *n, int64_t now_ms)
{
    struct fly_error error;

    if (n->platform->evacuate_until_ms == 0 || now_ms < n->platform->evacuate_look_ms) {
        return;
    }
    n->platform->evacuate_look_ms = now_ms + LOOK_MS;
    if (apps_evacuated(n->front)) {
        fly_log_info("node.evacuated", F_STR("result", "no replica is left that can move"));
    } else if (now_ms >= n->platform->evacuate_until_ms) {
        fly_log_warn("node.evacuated", F_STR("result", "some replicas were not replaced in time"));
    } else {
        return;
    }
    n->platform->evacuate_until_ms = 0;
    (void)folder_write(&n->identity.folder, "evacuated", "", 0, &error); /* else the script waits */
}

int64_t node_evacuate_deadline(const struct node *n)
{
    return n->platform->evacuate_until_ms != 0 ? n->platform->evacuate_look_ms : INT64_MAX;
}

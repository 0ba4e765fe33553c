/*
 * volume_probe - checks a mounted volume in a child process. Shell.
 *
 * A check waits while a backup has frozen the volume, or while its disk hangs. The keeper's loop
 * must go on meanwhile, because it serves the VM's ports, names and log.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_PROBE_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_PROBE_H

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/fs/thin.h"

typedef bool volume_probe_check(const struct thin *thin);

/* All zero at first. It must not move while a check runs. */
struct volume_probe {
    struct child child;
    void (*confirmed)(struct volume_probe *probe);
};

bool volume_probe_is_running(const struct volume_probe *probe);
/* Calls `confirmed` later, if `check` has returned true. False: no process could be started. */
bool volume_probe_start(struct volume_probe *probe, struct fly_list *children,
                        const struct thin *thin, volume_probe_check *check,
                        void (*confirmed)(struct volume_probe *probe));
/* Takes the result if the check ends within the time. Otherwise the check continues. */
void volume_probe_await(struct volume_probe *probe, int timeout_ms);
/* Drops the result. The process keeps the volume mounted until it ends, which `waits` waits for. */
void volume_probe_cancel(struct volume_probe *probe, bool waits);

#endif

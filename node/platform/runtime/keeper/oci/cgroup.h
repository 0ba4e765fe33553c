/*
 * cgroup - where a VM's limits are: cgroup v2, or v1 with or without v2 beside it. Shell.
 *
 * On v2 the keeper gets a folder of its own beside the VM's, so that a VM over its memory never
 * takes the keeper along. Both are below the keeper's systemd scope, if it was started in one with
 * Delegate=yes, and else below a folder of their own at the top.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_CGROUP_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_CGROUP_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CGROUP_MISSING_SIZE = 320 };

/* What this machine's kernel can limit. */
struct cgroup_limits {
    bool cores;
    bool memory;
    bool swap;
    bool processes;
};

struct cgroup {
    struct cgroup_limits limits;
    bool v2;
    bool hybrid;         /* v1, with v2 at /sys/fs/cgroup/unified */
    bool scope;          /* the base is systemd's, which removes it */
    char base[PATH_MAX]; /* from the mount point down: "/NAME" (cgroup_name.h); v2: the keeper's and
                            the VM's are in it */
    char path[PATH_MAX]; /* the VM's */
    char home[PATH_MAX]; /* v2: where the keeper came from */
};

/* Looks, and on v2 moves this process into its folder. The current directory is the VM's. */
void cgroup_enter(struct cgroup *c, const char *id);
/* Before the kernel moves a process to another cgroup it waits for all processors, about 10 ms; for
 * some 20 ms it need not do so again. This has it wait from now on, moves nothing, and returns at
 * once. */
void cgroup_hurry(void);
/* What of it is missing, and the line that mends it; "": nothing. */
void cgroup_missing(const struct cgroup_limits *limits, char out[static CGROUP_MISSING_SIZE]);
/* What the VM takes. */
struct cgroup_use {
    uint64_t cpu_us;       /* since it was started */
    uint64_t memory_bytes; /* without what the kernel only keeps to be fast */
    uint32_t processes;
};
/* All 0 while it does not run, or where the kernel does not count. */
void cgroup_use(const struct cgroup *c, struct cgroup_use *out);
/* The ids of the VM's processes, one on each line, as far as they fit. */
void cgroup_processes(const struct cgroup *c, char *out, size_t size);
/* How often the kernel has ended a process of the VM for its memory. */
uint64_t cgroup_oom_kills(const struct cgroup *c);
/* Whether the VM has reached its own memory limit. */
bool cgroup_reached_limit(const struct cgroup *c);
/* On v2, sets the CPU weight of the keeper and the VM together. */
void cgroup_set_weight(const struct cgroup *c, uint32_t weight);
/* How often it wanted one process more than it may have. */
uint64_t cgroup_forks_refused(const struct cgroup *c);
/* Ends what runs in the VM's folders and removes them: what a runtime that was killed left behind.
 */
void cgroup_sweep(const struct cgroup *c);
/* Gives the program of a killed keeper a moment to end with it, and removes its cgroups of the
 * legacy name. It kills nothing, because this directory may be a copy of a running VM's. */
void cgroup_await_legacy(const struct cgroup *c, const char *id);
/* The keeper's own too; the last thing it does. */
void cgroup_leave(const struct cgroup *c);

#endif

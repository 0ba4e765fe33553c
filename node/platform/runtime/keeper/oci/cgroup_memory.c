#include "node/platform/runtime/keeper/oci/cgroup_memory.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/oci/cgroup_name.h"
#include "proto/base/file.h"

#define TOP "/sys/fs/cgroup"
#define MARK "evicted"

enum { STAT_SIZE = 8192, PROCS_SIZE = 65536 };

enum cgroup_layout cgroup_memory_layout(void)
{
    if (access(TOP "/cgroup.controllers", F_OK) != 0) {
        return CGROUP_V1;
    }
    return access(TOP "/flylight.slice", F_OK) == 0 ? CGROUP_V2_SCOPES : CGROUP_V2;
}

static int open_file(enum cgroup_layout layout, const char *group, const char *name)
{
    char path[256];
    int fd = -1;

    if (layout == CGROUP_V2_SCOPES) {
        (void)snprintf(path, sizeof path, TOP "/flylight.slice/%s.scope/vm/%s", group, name);
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (fd < 0) { /* a keeper that could not use its scope has this layout too */
        if (layout == CGROUP_V1) {
            (void)snprintf(path, sizeof path, TOP "/%s/%s/%s",
                           strncmp(name, "cpu", 3) == 0 ? "cpuacct" : "memory", group, name);
        } else {
            (void)snprintf(path, sizeof path, TOP "/%s/vm/%s", group, name);
        }
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    return fd;
}

static void read_file(enum cgroup_layout layout, int vms, const char *id, const char *name,
                      char *out, size_t max)
{
    char group[CGROUP_NAME_SIZE];

    cgroup_name(vms, id, id, group);
    int fd = open_file(layout, group, name);
    if (fd < 0) {
        cgroup_name_of_program(vms, id, id, group);
        fd = open_file(layout, group, name);
    }
    const ssize_t size = fd >= 0 ? fly_read_all(fd, out, max - 1) : 0;

    out[size > 0 ? size : 0] = '\0';
    if (fd >= 0) {
        (void)close(fd);
    }
}

uint64_t cgroup_memory_parse(enum cgroup_layout layout, const char *stat)
{
    static const char *const v1[] = {"total_rss ", "total_shmem ", NULL};
    static const char *const v2[] = {
        "anon ", "shmem ", "kernel_stack ", "pagetables ", "sock ", "slab_unreclaimable ", NULL};
    uint64_t sum = 0;

    for (const char *line = stat; *line != '\0'; line += strspn(line, "\n")) {
        for (const char *const *name = layout == CGROUP_V1 ? v1 : v2; *name != NULL; name++) {
            if (line[0] == **name && strncmp(line, *name, strlen(*name)) == 0) {
                sum += strtoull(line + strlen(*name), NULL, 10);
            }
        }
        line += strcspn(line, "\n");
    }
    return sum;
}

uint64_t cgroup_memory_used(enum cgroup_layout layout, int vms, const char *id)
{
    char stat[STAT_SIZE];

    read_file(layout, vms, id, "memory.stat", stat, sizeof stat);
    return cgroup_memory_parse(layout, stat);
}

uint64_t cgroup_cpu_used_us(enum cgroup_layout layout, int vms, const char *id)
{
    char text[64]; /* the first line of cpu.stat is "usage_usec N" */

    read_file(layout, vms, id, layout == CGROUP_V1 ? "cpuacct.usage" : "cpu.stat", text,
              sizeof text);
    const uint64_t used = strtoull(text + strcspn(text, "0123456789"), NULL, 10);
    return layout == CGROUP_V1 ? used / 1000 : used;
}

/* The VM's process 1 is among them, and its end also ends any that are forked meanwhile. */
void cgroup_memory_evict(enum cgroup_layout layout, int vms, const char *id)
{
    char path[NAME_MAX + 1 + sizeof MARK];
    char pids[PROCS_SIZE];

    (void)snprintf(path, sizeof path, "%s/" MARK, id);
    const int mark = openat(vms, path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (mark >= 0) {
        (void)close(mark);
    }
    read_file(layout, vms, id, "cgroup.procs", pids, sizeof pids);
    for (char *at = pids, *end = NULL; (end = strchr(at, '\n')) != NULL; at = end + 1) {
        const long pid = strtol(at, NULL, 10);
        if (pid > 1) {
            (void)kill((pid_t)pid, SIGKILL);
        }
    }
}

bool cgroup_memory_take_mark(void)
{
    return unlink(MARK) == 0;
}

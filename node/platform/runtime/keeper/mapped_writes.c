#include "node/platform/runtime/keeper/mapped_writes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

enum {
    PROCESSES_SIZE = 2048, /* about 250 processes */
    MAPPINGS_MAX = 20000,  /* in one look, so that a VM cannot keep its keeper busy */
    PATH_SIZE = 96,
};

static bool is_volume(const struct volume_mounts *volumes, dev_t device)
{
    char path[PATH_SIZE];
    struct stat info;

    for (size_t i = 0; i < volumes->count; i++) {
        (void)snprintf(path, sizeof path, VOLUME_DISK, i);
        if (stat(path, &info) == 0 && info.st_dev == device) {
            return true;
        }
    }
    return false;
}

/* A line of proc_pid_maps(5): "START-END rw-s OFFSET MAJOR:MINOR INODE PATH". 0: it is not a
 * writable mapping of a file on a volume. */
static int64_t change_of(const struct volume_mounts *volumes, long pid, char *line)
{
    char path[PATH_SIZE];
    struct stat info;
    char *at = NULL;
    const unsigned long long start = strtoull(line, &at, 16);
    const unsigned long long end = *at == '-' ? strtoull(at + 1, &at, 16) : 0;

    if (end == 0 || strnlen(at, 5) < 5 || at[2] != 'w' || at[4] != 's') {
        return 0;
    }
    (void)strtoull(at + 5, &at, 16);
    const unsigned major = (unsigned)strtoul(at, &at, 16);
    const unsigned minor = *at == ':' ? (unsigned)strtoul(at + 1, NULL, 16) : 0;
    (void)snprintf(path, sizeof path, "/proc/%ld/map_files/%llx-%llx", pid, start, end);
    if (!is_volume(volumes, makedev(major, minor)) || stat(path, &info) != 0) {
        return 0;
    }
    return (int64_t)info.st_ctim.tv_sec * 1000000000 + info.st_ctim.tv_nsec;
}

int64_t mapped_writes_latest_ns(const struct cgroup *cgroup, const struct volume_mounts *volumes)
{
    char processes[PROCESSES_SIZE];
    char path[PATH_SIZE];
    char *line = NULL;
    size_t capacity = 0;
    size_t count = 0;
    int64_t latest_ns = 0;

    cgroup_processes(cgroup, processes, sizeof processes);
    for (char *at = processes; count < MAPPINGS_MAX;) {
        const long pid = strtol(at, &at, 10);
        if (pid <= 0 || *at != '\n') {
            break;
        }
        (void)snprintf(path, sizeof path, "/proc/%ld/maps", pid);
        FILE *maps = fopen(path, "re");
        if (maps == NULL) {
            continue;
        }
        while (count++ < MAPPINGS_MAX && getline(&line, &capacity, maps) > 0) {
            const int64_t changed_ns = change_of(volumes, pid, line);
            latest_ns = changed_ns > latest_ns ? changed_ns : latest_ns;
        }
        (void)fclose(maps);
    }
    free(line);
    return latest_ns;
}

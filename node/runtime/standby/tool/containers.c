#include "node/runtime/standby/tool/containers.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "proto/base/check.h"

/* `process` is a directory in /proc. node/runtime/keeper/oci/cgroup.c chooses the cgroups. */
static bool is_in_vm(int process, const char *vm)
{
    static const char *const endings[] = {"\n", "/vm", ".scope/vm"};
    char cgroups[4096] = "";
    char wanted[NAME_MAX + 32];
    const int fd = openat(process, "cgroup", O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    const ssize_t size = read(fd, cgroups, sizeof cgroups - 1);
    (void)close(fd);
    for (size_t i = 0; size > 0 && i < FLY_ARRAY_COUNT(endings); i++) {
        (void)snprintf(wanted, sizeof wanted, "/fly-%s%s", vm, endings[i]);
        if (strstr(cgroups, wanted) != NULL) {
            return true;
        }
    }
    return false;
}

void containers_kill(const char *vm)
{
    glob_t processes;

    if (glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes) != 0) {
        return;
    }
    for (size_t i = 0; i < processes.gl_pathc; i++) {
        const int process = open(processes.gl_pathv[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (process < 0) {
            continue;
        }
        if (is_in_vm(process, vm)) {
            (void)pidfd_send_signal(process, SIGKILL, NULL, 0);
        }
        (void)close(process);
    }
    globfree(&processes);
}

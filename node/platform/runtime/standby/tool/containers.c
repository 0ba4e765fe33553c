#include "node/platform/runtime/standby/tool/containers.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/oci/cgroup_name.h"
#include "proto/base/check.h"

/* `out` stays as it is if the file cannot be opened. */
static void read_text(int dir, const char *path, char *out, size_t max)
{
    const int fd = openat(dir, path, O_RDONLY | O_CLOEXEC);

    if (fd >= 0) {
        const ssize_t size = read(fd, out, max - 1);
        out[size > 0 ? size : 0] = '\0';
        (void)close(fd);
    }
}

/* `process` is a directory in /proc. node/platform/runtime/keeper/oci/cgroup.c chooses the cgroups.
 */
static bool is_in_vm(int process, const char *name)
{
    static const char *const endings[] = {"\n", "/vm", ".scope/vm"};
    char cgroups[4096] = "";
    char wanted[NAME_MAX + 32];

    read_text(process, "cgroup", cgroups, sizeof cgroups);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(endings); i++) {
        (void)snprintf(wanted, sizeof wanted, "/%s%s", name, endings[i]);
        if (strstr(cgroups, wanted) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_in_any_vm(int process)
{
    char cgroups[4096] = "";
    char name[NAME_MAX + 1];

    read_text(process, "cgroup", cgroups, sizeof cgroups);
    for (const char *at = strstr(cgroups, "/fly-"); at != NULL; at = strstr(at + 1, "/fly-")) {
        if (sscanf(at, "/%255[^./\n]", name) == 1 && is_in_vm(process, name)) {
            return true;
        }
    }
    return false;
}

/* `mount` is a line of mountinfo. Loop devices have the major number 7. */
static bool is_mount_of(const char *mount, const char *image)
{
    char minor[16];
    char path[64];
    char backing[PATH_MAX + 1] = "";

    if (sscanf(mount, "%*s %*s 7:%15[0-9]", minor) != 1) {
        return false;
    }
    (void)snprintf(path, sizeof path, "/sys/dev/block/7:%s/loop/backing_file", minor);
    read_text(AT_FDCWD, path, backing, sizeof backing);
    backing[strcspn(backing, "\n")] = '\0';
    return strcmp(backing, image) == 0;
}

static bool has_mounted(int process, const char *image)
{
    const int fd = openat(process, "mountinfo", O_RDONLY | O_CLOEXEC);
    char *line = NULL;
    size_t capacity = 0;
    bool uses = false;

    if (fd < 0) {
        return false;
    }
    FILE *mounts = fdopen(fd, "r");
    FLY_CHECK(mounts != NULL);
    while (!uses && getline(&line, &capacity, mounts) > 0) {
        uses = is_mount_of(line, image);
    }
    free(line);
    (void)fclose(mounts);
    return uses;
}

static bool uses_image(int process, const char *image)
{
    return is_in_any_vm(process) && has_mounted(process, image);
}

static bool keeps_image(int process, const char *image)
{
    char name[32] = "";

    read_text(process, "comm", name, sizeof name);
    return strcmp(name, "flykeeper\n") == 0 && has_mounted(process, image);
}

static void signal_matching(bool (*matches)(int process, const char *name), const char *name,
                            int signal)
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
        if (matches(process, name)) {
            (void)pidfd_send_signal(process, signal, NULL, 0);
        }
        (void)close(process);
    }
    globfree(&processes);
}

void containers_kill(int dir, const char *vm)
{
    char name[CGROUP_NAME_SIZE];

    cgroup_name_of_program(dir, ".", vm, name);
    signal_matching(is_in_vm, name, SIGKILL);
}

void containers_signal_users(const char *image, int number)
{
    signal_matching(uses_image, image, number);
}

void containers_kill_users(const char *image)
{
    signal_matching(keeps_image, image, SIGTERM); /* or the keeper would restart its program */
    signal_matching(uses_image, image, SIGKILL);
}

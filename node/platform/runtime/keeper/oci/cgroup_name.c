#include "node/platform/runtime/keeper/oci/cgroup_name.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/file.h"

enum { TEXT_SIZE = 4096 };

void cgroup_name(int at, const char *path, const char *id, char out[static CGROUP_NAME_SIZE])
{
    struct stat dir = {.st_ino = 0};

    (void)fstatat(at, path, &dir, 0); /* without the directory, no cgroup has the name */
    (void)snprintf(out, CGROUP_NAME_SIZE, "fly-%.63s-%llx-%llu", id, (unsigned long long)dir.st_dev,
                   (unsigned long long)dir.st_ino);
}

void cgroup_name_legacy(const char *id, char out[static CGROUP_NAME_SIZE])
{
    (void)snprintf(out, CGROUP_NAME_SIZE, "fly-%.63s", id);
}

static void read_process_file(long pid, const char *name, char out[static TEXT_SIZE])
{
    char path[64];

    (void)snprintf(path, sizeof path, "/proc/%ld/%s", pid, name);
    (void)fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, out, TEXT_SIZE);
}

/* 0: none runs. A copied directory records the program of its original, whose keeper is elsewhere.
 */
static long find_program(int at, const char *path)
{
    static const char label[] = "\nPPid:";
    char file[PATH_MAX + 16];
    char text[TEXT_SIZE];
    struct stat own;
    struct stat its;

    (void)snprintf(file, sizeof file, "%s/bundle/pid", path);
    (void)fly_file_read_text(at, file, FILE_NOFOLLOW, text, sizeof text);
    const long pid = strtol(text, NULL, 10);
    read_process_file(pid, "status", text);
    const char *parent = strstr(text, label);
    if (parent == NULL) {
        return 0;
    }
    (void)snprintf(file, sizeof file, "/proc/%ld/cwd", strtol(parent + strlen(label), NULL, 10));
    return fstatat(at, path, &own, 0) == 0 && stat(file, &its) == 0 && own.st_dev == its.st_dev &&
                   own.st_ino == its.st_ino
               ? pid
               : 0;
}

void cgroup_name_of_program(int at, const char *path, const char *id,
                            char out[static CGROUP_NAME_SIZE])
{
    const long pid = find_program(at, path);
    char groups[TEXT_SIZE];

    cgroup_name(at, path, id, out);
    read_process_file(pid, "cgroup", groups);
    if (strstr(groups, "/fly-") != NULL && strstr(groups, out) == NULL) {
        cgroup_name_legacy(id, out);
    }
}

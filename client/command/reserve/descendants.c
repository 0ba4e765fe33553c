#include "client/command/reserve/descendants.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/base/check.h"

struct process {
    pid_t pid;
    pid_t parent;
    bool zombie;
};

bool descendants_adopt(void)
{
    char self[16] = "";

    return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 &&
           readlink("/proc/self", self, sizeof self - 1) > 0 && strtol(self, NULL, 10) == getpid();
}

static bool read_process(int proc, const char *name, struct process *process)
{
    char path[32];
    char text[256];

    if (name[0] < '1' || name[0] > '9') {
        return false;
    }
    (void)snprintf(path, sizeof path, "%.16s/stat", name);
    const int fd = openat(proc, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const ssize_t size = read(fd, text, sizeof text - 1);
    (void)close(fd);
    text[size > 0 ? size : 0] = '\0';
    /* "PID (NAME) STATE PARENT", where the name may contain anything */
    const char *after = strrchr(text, ')');
    if (after == NULL || strlen(after) < sizeof ") S 1" - 1) {
        return false;
    }
    *process = (struct process){.pid = (pid_t)strtol(name, NULL, 10),
                                .parent = (pid_t)strtol(after + 4, NULL, 10),
                                .zombie = after[2] == 'Z'};
    return true;
}

static struct process *list_processes(size_t *count)
{
    DIR *proc = opendir("/proc");
    struct process *all = NULL;
    size_t room = 0;

    *count = 0;
    if (proc == NULL) {
        return NULL;
    }
    for (const struct dirent *entry = readdir(proc); entry != NULL; entry = readdir(proc)) {
        if (*count == room) {
            room = 2 * room + 256;
            struct process *grown = realloc(all, room * sizeof *all);
            FLY_CHECK(grown != NULL);
            all = grown;
        }
        *count += read_process(dirfd(proc), entry->d_name, &all[*count]);
    }
    (void)closedir(proc);
    return all;
}

size_t descendants_signal(int number, pid_t *refused)
{
    size_t count = 0;
    struct process *all = list_processes(&count);
    size_t found = 0; /* the descendants move to the front, parents before their children */
    size_t living = 0;

    for (size_t next = 0; next <= found; next++) {
        const pid_t parent = next == 0 ? getpid() : all[next - 1].pid;
        for (size_t i = found; i < count; i++) {
            if (all[i].parent == parent) {
                const struct process child = all[i];
                all[i] = all[found];
                all[found++] = child;
            }
        }
    }
    for (size_t i = 0; i < found; i++) {
        /* A process looks like a zombie once its first thread has ended, so signal those too. */
        if (kill(all[i].pid, number) != 0 && errno == EPERM && !all[i].zombie && refused != NULL) {
            *refused = all[i].pid;
        }
        living += !all[i].zombie;
    }
    free(all);
    return living;
}

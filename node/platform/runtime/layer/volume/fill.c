/*
 * fill - copies a directory of the image into an empty volume, as Docker does. A volume that awaits
 * the files of a replica (awaited.h) gets those instead, or on top of that copy.
 *
 * The copy is made in `fill.new`, outside the VMs' view, and is renamed to `fill-HASH` when it is
 * on the disk. Its entries then move to the target, which another VM may have mounted already.
 * After a crash, the next start discards `fill.new` or finishes the move.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/awaited.h"
#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/id.h"
#include "proto/base/parent_death.h"

#define COPY "fill.new"
#define READY "fill-"

enum { HASH_BYTES = 16 };

static void copy_source(void)
{
    const pid_t parent = getpid();
    struct stat source;
    int status = 0;

    if (awaited_is_whole() || fstat(STDIN_FILENO, &source) != 0 || !S_ISDIR(source.st_mode)) {
        tool_check(mkdir(COPY, 0755) == 0, "cannot fill the volume");
        return;
    }
    const pid_t pid = fork();
    if (pid == 0) {
        if (parent_death_signal(parent, SIGKILL)) {
            (void)execlp("cp", "cp", "-a", "/proc/self/fd/0/.", COPY, NULL);
        }
        tool_fail("cannot run cp: %s", strerror(errno));
    }
    tool_check(pid > 0 && waitpid(pid, &status, 0) == pid, "cannot run cp");
    if (status != 0) {
        beneath_remove_tree(COPY);
        tool_fail("cannot copy the image's files: the volume or its host may be full");
    }
}

/* Whatever a running VM has created meanwhile stays. */
static void move_entries(const char *ready, int target)
{
    DIR *list = opendir(ready);
    const struct dirent *entry = NULL;
    struct stat info;

    if (list == NULL || fstat(dirfd(list), &info) != 0) {
        tool_fail("cannot read the image's files: %s", strerror(errno));
    }
    tool_check(fchown(target, info.st_uid, info.st_gid) == 0 &&
                   fchmod(target, info.st_mode & ALLPERMS) == 0,
               "cannot set the volume's owner");
    while ((entry = readdir(list)) != NULL) {
        const char *name = entry->d_name;
        tool_check(strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
                       renameat2(dirfd(list), name, target, name, RENAME_NOREPLACE) == 0 ||
                       errno == EEXIST,
                   "cannot move the image's files into the volume");
    }
    (void)futimens(target, (const struct timespec[]){info.st_atim, info.st_mtim});
    (void)closedir(list);
}

static void fill(const char *subpath)
{
    const int target = beneath_make_directories(beneath_open_directory("data"), subpath);
    uint8_t hash[HASH_BYTES];
    char ready[sizeof READY + 2 * sizeof hash] = READY;

    if (target < 0 && (errno == ENOTDIR || errno == ELOOP)) {
        return; /* the subpath exists, and is not an empty directory */
    }
    tool_check(target >= 0, "cannot create the subpath");
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)subpath, strlen(subpath), NULL, 0);
    fly_hex_encode(hash, sizeof hash, ready + strlen(READY));
    beneath_remove_tree(COPY);
    if (access(ready, F_OK) != 0) {
        if (!beneath_is_empty(target)) {
            return;
        }
        copy_source();
        awaited_apply(COPY, target);
        beneath_sync();
        tool_check(rename(COPY, ready) == 0, "cannot fill the volume");
    }
    move_entries(ready, target);
    tool_check(rename(ready, COPY) == 0, "cannot fill the volume");
    beneath_remove_tree(COPY);
    beneath_sync();
}

void volume_fill(char **arguments)
{
    fill(arguments[0]);
}

void volume_take_over(char **arguments)
{
    (void)arguments;
    fill("");
}

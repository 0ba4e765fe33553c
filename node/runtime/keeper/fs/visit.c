#include "node/runtime/keeper/fs/visit.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "node/runtime/keeper/fs/app_share.h"
#include "node/runtime/keeper/fs/disk.h"

enum { ARGUMENTS_MAX = 16, TEXT_SIZE = 32, TRIES_MAX = 500, AGAIN_MS = 10 };

/* The kernel unmounts a disk a moment after its last process has ended. False: errno. */
static bool mount_privately(void)
{
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0) {
        return false;
    }
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        if (disk_mount_read_only("disk", "data")) {
            return true;
        }
        if (errno != EAGAIN && errno != EBUSY) {
            return false;
        }
        (void)poll(NULL, 0, AGAIN_MS);
    }
    errno = EAGAIN;
    return false;
}

void visit_disk(const struct vm *vm, pid_t keeper, char *const *argv)
{
    const char *all[ARGUMENTS_MAX + 3] = {argv[0]};
    char directory[TEXT_SIZE];
    char ids[TEXT_SIZE];
    size_t count = 1;

    for (; argv[count] != NULL; count++) {
        if (count == ARGUMENTS_MAX) {
            errno = E2BIG;
            return;
        }
        all[count] = argv[count];
    }
    (void)snprintf(ids, sizeof ids, "%u", vm->ids);
    all[count] = ids;
    all[count + 1] = vm->layers != NULL ? "image" : app_share_is_chosen(vm) ? "shared" : "plain";
    (void)snprintf(directory, sizeof directory, "/proc/%d/cwd", (int)keeper);
    if (keeper != 0 ? chdir(directory) == 0 : access("disk", F_OK) != 0 || mount_privately()) {
        (void)execvp(all[0], (char *const *)all);
    }
}

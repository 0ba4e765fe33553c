/* main - selects the verb of `flylayer volume`, and enters the VM's user namespace for some. */
#include <fcntl.h>
#include <grp.h>
#include <sched.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/awaited.h"
#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/clerk.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/check.h"
#include "proto/base/parent_death.h"

enum { VOLUME_FD = 3, USER_NAMESPACE_FD = 4 };

static void need_space(char **arguments)
{
    const int here = beneath_open_directory(".");

    tool_need_space(here, strtoull(arguments[0], NULL, 10));
}

/* Not every sync(1) flushes only its arguments, or reports their write errors. */
static void flush(char **arguments)
{
    for (; *arguments != NULL; arguments++) {
        const int fd = open(*arguments, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        tool_check(fd >= 0 && fsync(fd) == 0 && close(fd) == 0, "cannot flush a file to the disk");
    }
}

/* Other VMs may use the volume meanwhile. The lock only excludes other runs of this program. */
static void enter_volume(void)
{
    const pid_t keeper = getppid();

    tool_check(setns(USER_NAMESPACE_FD, CLONE_NEWUSER) == 0 && setgroups(0, NULL) == 0 &&
                   setgid(0) == 0 && setuid(0) == 0 && parent_death_signal(keeper, SIGKILL),
               "cannot enter the VM's user namespace");
    tool_check(fchdir(VOLUME_FD) == 0 && flock(VOLUME_FD, LOCK_EX) == 0, "cannot lock the volume");
}

void volume_tool_main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(char **arguments);
        int arguments;
        bool in_vm;
    } verbs[] = {
        {"need-space", need_space, 1, false},
        {"flush", flush, 1, false},
        {"mirror", volume_mirror, 3, false},
        {"moment", volume_moment, 3, false},
        {"data-bytes", volume_data_bytes, 1, false},
        {"in-place", volume_in_place, 1, false},
        {"may-clone", volume_may_clone, 1, false},
        {"clone", volume_clone, 2, false},
        {"measure", volume_measure, 1, false},
        {"make-room", volume_make_room, 1, false},
        {"trash", volume_trash, 4, false},
        {"send-image", volume_send_image, 1, false},
        {"receive-image", volume_receive_image, 1, false},
        {"send-tar", volume_send_tar, 1, false},
        {"receive-tar", volume_receive_tar, 1, false},
        {"recover", volume_recover, 1, false},
        {"list-written", volume_list_written, 8, false},
        {"save-written", volume_save_written, 8, false},
        {"list-keepable", volume_list_keepable, 8, false},
        {"find-hidden", volume_find_hidden, 5, false},
        {"follow", volume_follow, 1, true},
        {"follow-checkout", volume_follow_checkout, 2, true},
        {"fill", volume_fill, 1, true},
        {"take-over", volume_take_over, 1, true},
        {"take-over", volume_take_over, 2, true},
        {"seed", volume_seed, 2, true},
        {"seed", volume_seed, 3, true},
    };

    (void)umask(022);
    tool_check(sodium_init() >= 0, "cannot initialize libsodium");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(verbs); i++) {
        const bool follows =
            verbs[i].run == volume_follow || verbs[i].run == volume_follow_checkout;
        const bool takes_more = verbs[i].run == flush || verbs[i].run == volume_list_written ||
                                verbs[i].run == volume_save_written ||
                                verbs[i].run == volume_list_keepable ||
                                verbs[i].run == volume_find_hidden || follows;
        if ((argc == verbs[i].arguments + 1 || (takes_more && argc > verbs[i].arguments)) &&
            strcmp(argv[0], verbs[i].name) == 0) {
            if (verbs[i].run == volume_take_over) {
                awaited_open(argv[1], argv[2]);
            }
            if (follows) {
                clerk_start(argv[1]);
            }
            if (verbs[i].run == volume_seed && argc == 4) {
                clerk_start(argv[3]);
            }
            if (verbs[i].in_vm) {
                enter_volume();
            }
            verbs[i].run(argv + 1);
            tool_check(fflush(stdout) == 0, "cannot write the output");
            _exit(EXIT_SUCCESS); /* a confined process cannot run a sanitizer's exit checks */
        }
    }
    tool_fail("unknown operation or wrong arguments");
}

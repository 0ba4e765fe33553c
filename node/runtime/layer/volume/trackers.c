#include "node/runtime/layer/volume/trackers.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/runtime/layer/volume/tool.h"

enum { COMMAND_SIZE = 96 };

static struct tracker {
    const char *group;
    pid_t pid;
    int socket;
} trackers[IMAGE_MOMENT_VOLUMES_MAX];
static size_t tracker_count;

static void start(struct tracker *t, const struct source *s)
{
    char self[PATH_MAX] = "";
    char program[PATH_MAX + sizeof "/flyvolume"];
    char option[] = "--moment";
    char *const argv[] = {program, option, NULL};
    posix_spawn_file_actions_t files;
    int ends[2] = {-1, -1};

    tool_check(readlink("/proc/self/exe", self, sizeof self - 1) > 0 &&
                   socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0 &&
                   posix_spawn_file_actions_init(&files) == 0,
               "cannot start flyvolume");
    (void)snprintf(program, sizeof program, "%s/flyvolume", dirname(self));
    if (posix_spawn_file_actions_addfchdir_np(&files, s->directory) != 0 ||
        posix_spawn_file_actions_adddup2(&files, ends[1], STDIN_FILENO) != 0 ||
        posix_spawn_file_actions_adddup2(&files, ends[1], STDOUT_FILENO) != 0 ||
        posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0) != 0 ||
        posix_spawn(&t->pid, program, &files, NULL, argv, environ) != 0) {
        tool_fail("cannot start flyvolume");
    }
    (void)posix_spawn_file_actions_destroy(&files);
    (void)close(ends[1]);
    t->group = s->group;
    t->socket = ends[0];
}

static const struct tracker *find_or_start(const struct source *s)
{
    for (size_t i = 0; i < tracker_count; i++) {
        if (strcmp(trackers[i].group, s->group) == 0) {
            return &trackers[i];
        }
    }
    start(&trackers[tracker_count], s);
    return &trackers[tracker_count++];
}

void trackers_ask(const struct source *s, const char *verb, char *answer, size_t max)
{
    const struct tracker *t = find_or_start(s);
    char command[COMMAND_SIZE];
    const int length = snprintf(command, sizeof command, "%s %s\n", verb, s->name);
    bool ok = send(t->socket, command, (size_t)length, MSG_NOSIGNAL) == length;
    size_t size = 0;
    char letter = '\0';

    while (ok && (ok = read(t->socket, &letter, 1) == 1) && letter != '\n') {
        if (size + 1 < max) {
            answer[size++] = letter;
        }
    }
    if (!ok) {
        tool_fail("the standby's tracker cannot copy volume %s", s->name);
    }
    if (max > 0) {
        answer[size] = '\0';
    }
}

void trackers_end(void)
{
    for (; tracker_count > 0; tracker_count--) {
        (void)close(trackers[tracker_count - 1].socket);
        (void)waitpid(trackers[tracker_count - 1].pid, NULL, 0);
    }
}

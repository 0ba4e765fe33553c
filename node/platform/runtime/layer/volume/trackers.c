#include "node/platform/runtime/layer/volume/trackers.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/process.h"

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
    const char *const argv[] = {program, "--moment", NULL};
    int ends[2] = {-1, -1};

    tool_check(readlink("/proc/self/exe", self, sizeof self - 1) > 0 &&
                   socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0,
               "cannot start flyvolume");
    (void)snprintf(program, sizeof program, "%s/flyvolume", dirname(self));
    const struct fly_process flyvolume = {
        .argv = argv,
        .directory_fd = &s->directory,
        .files = {FLY_FILE_COPY(ends[1]), FLY_FILE_COPY(ends[1]), FLY_FILE_NULL(O_WRONLY)}};
    if (fly_process_start(&flyvolume, &t->pid) != 0) {
        tool_fail("cannot start flyvolume");
    }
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

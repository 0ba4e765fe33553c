#include "node/platform/runtime/guest/stop.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TEXT_SIZE = 512, ORPHAN_SEARCH_MS = 100 };

static void read_process_file(pid_t pid, const char *name, char out[static TEXT_SIZE])
{
    (void)snprintf(out, TEXT_SIZE, "/proc/%d/%s", pid, name);
    const int fd = open(out, O_RDONLY | O_CLOEXEC);
    const ssize_t size = fd >= 0 ? read(fd, out, TEXT_SIZE - 1) : 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    out[size > 0 ? size : 0] = '\0';
}

pid_t stop_parent_of(pid_t pid)
{
    char text[TEXT_SIZE];

    read_process_file(pid, "stat", text);
    const char *name_end = strrchr(text, ')'); /* a name may hold anything */
    return name_end != NULL && strlen(name_end) > strlen(") S ")
               ? (pid_t)strtol(name_end + strlen(") S "), NULL, 10)
               : 0;
}

bool stop_is_suspended(pid_t pid)
{
    char text[TEXT_SIZE];

    read_process_file(pid, "stat", text);
    const char *name_end = strrchr(text, ')');
    return name_end != NULL && strncmp(name_end, ") T ", strlen(") T ")) == 0;
}

static bool is_shell(pid_t pid)
{
    char text[TEXT_SIZE];

    read_process_file(pid, "cmdline", text);
    const char *slash = strrchr(text, '/');
    const char *name = slash != NULL ? slash + 1 : text;
    return strcmp(name, "sh") == 0 || strcmp(name, "bash") == 0 || strcmp(name, "dash") == 0 ||
           strcmp(name, "ash") == 0;
}

static bool is_member(const struct stop *stop, pid_t pid)
{
    return pid > 0 && getpgid(pid) == stop->program;
}

static bool is_among_first(const struct stop *stop, size_t count, pid_t pid)
{
    for (size_t i = 0; i < count; i++) {
        if (stop->signalled[i] == pid) {
            return true;
        }
    }
    return false;
}

/* Whether all of the process's ancestors in the group are shells. A shell that has survived an
 * earlier signal is running its trap, whose commands must not be interrupted. */
static bool is_due(const struct stop *stop, size_t earlier, pid_t pid)
{
    for (pid_t at = pid; is_member(stop, at); at = stop_parent_of(at)) {
        if (is_among_first(stop, earlier, at) || (at != pid && !is_shell(at))) {
            return false;
        }
    }
    return true;
}

static bool remember(struct stop *stop, pid_t pid)
{
    pid_t *list = reallocarray(stop->signalled, stop->signalled_count + 1, sizeof *list);

    if (list != NULL) {
        stop->signalled = list;
        list[stop->signalled_count++] = pid;
    }
    return list != NULL;
}

/* Lists the processes first, because a signal changes the tree. False: it could not list them. */
static bool signal_due(struct stop *stop)
{
    const size_t earlier = stop->signalled_count;
    DIR *all = opendir("/proc");
    bool listed = true;

    if (all == NULL) {
        return false;
    }
    for (const struct dirent *entry; listed && (entry = readdir(all)) != NULL;) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        listed = !is_member(stop, pid) || !is_due(stop, earlier, pid) || remember(stop, pid);
    }
    (void)closedir(all);
    for (size_t i = earlier; listed && i < stop->signalled_count; i++) {
        (void)kill(stop->signalled[i], stop->signal);
    }
    return listed;
}

static void signal_members(struct stop *stop)
{
    if (!stop->group_signalled && (stop->rule != STOP_PARENTS_FIRST || !signal_due(stop))) {
        stop->group_signalled = true;
        (void)kill(-stop->program, stop->signal);
    }
}

void stop_ask(struct stop *stop)
{
    stop->asked = true;
    stop->group_signalled = false;
    stop->signalled_count = 0;
    if (stop->rule == STOP_GROUP || is_shell(stop->program)) {
        signal_members(stop);
    } else {
        (void)remember(stop, stop->program);
        (void)kill(stop->program, stop->signal);
    }
}

int stop_signal_orphans(struct stop *stop)
{
    if (!stop->asked || stop->rule != STOP_PARENTS_FIRST || stop->group_signalled) {
        return -1;
    }
    (void)signal_due(stop);
    return ORPHAN_SEARCH_MS;
}

bool stop_continue(struct stop *stop)
{
    if (!stop->asked) {
        return false;
    }
    signal_members(stop);
    return kill(-stop->program, 0) == 0;
}

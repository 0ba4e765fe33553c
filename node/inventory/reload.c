#include "node/inventory/reload.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/auth/cluster.h"
#include "proto/base/file.h"

enum { ANSWER_MS = 60000, LINE_SIZE = 1024 };

static const char pipe_name[] = "reload";

/* A pipe that is also open for reading never raises SIGPIPE. */
int reload_open_answer(int state_fd)
{
    const int fd = openat(state_fd, pipe_name, O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;

    if (fd >= 0 && (fstat(fd, &st) != 0 || !S_ISFIFO(st.st_mode))) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

void reload_answer(int fd, const char *problem)
{
    if (fd >= 0) {
        (void)dprintf(fd, "%.*s\n", LINE_SIZE - 2, problem);
        (void)close(fd);
    }
}

/* The lock's number may be of another PID namespace. A service's /proc may hide the process. */
static bool is_other_program(long pid)
{
    char path[64];
    char name[32];

    (void)snprintf(path, sizeof path, "/proc/%ld/comm", pid);
    return fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, name, sizeof name) > 0 &&
           strncmp(name, "flynode", strlen("flynode")) != 0;
}

/* The process that holds the state directory's lock; 0: none does. */
static pid_t find_node(int dir)
{
    const int fd = openat(dir, CLUSTER_LOCK_FILE, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    char text[10] = "";

    if (fd < 0) {
        return 0;
    }
    const bool held = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK &&
                      read(fd, text, sizeof text - 1) > 0;
    const long pid = held ? strtol(text, NULL, 10) : 0;
    (void)close(fd);
    return pid > 0 && !is_other_program(pid) ? (pid_t)pid : 0;
}

static enum fly_status await_answer(int fd, struct fly_error *error)
{
    struct pollfd answer = {.fd = fd, .events = POLLIN};
    char line[LINE_SIZE] = "";
    const ssize_t size = poll(&answer, 1, ANSWER_MS) == 1 ? read(fd, line, sizeof line - 1) : 0;

    if (size <= 0) {
        return fly_error_set(error, FLY_DEADLINE_EXCEEDED,
                             "the node has not answered; its log says whether it has reloaded");
    }
    line[strcspn(line, "\n")] = '\0';
    return line[0] == '\0' ? FLY_OK
                           : fly_error_set(error, FLY_INVALID_ARGUMENT,
                                           "%s; the node keeps its machines and regions", line);
}

static enum fly_status ask(int dir, pid_t node, struct fly_error *error)
{
    struct stat owner;

    (void)flock(dir, LOCK_EX); /* commands take turns */
    (void)unlinkat(dir, pipe_name, 0);
    const int fd = mkfifoat(dir, pipe_name, 0600) == 0 ? reload_open_answer(dir) : -1;
    const bool asked = fd >= 0 && fstat(dir, &owner) == 0 &&
                       (owner.st_uid == geteuid() || fchown(fd, owner.st_uid, owner.st_gid) == 0) &&
                       kill(node, SIGHUP) == 0;
    const enum fly_status status =
        asked ? await_answer(fd, error)
              : fly_error_set(error, FLY_UNAVAILABLE, "cannot ask the node: %s", strerror(errno));
    (void)unlinkat(dir, pipe_name, 0);
    if (fd >= 0) {
        (void)close(fd);
    }
    return status;
}

enum fly_status reload_request(const char *state, struct fly_error *error)
{
    const int dir = open(state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir < 0) {
        return fly_error_set(error, FLY_NOT_FOUND, "%s: %s", state, strerror(errno));
    }
    const pid_t node = find_node(dir);
    const enum fly_status status =
        node != 0
            ? ask(dir, node, error)
            : fly_error_set(error, FLY_UNAVAILABLE, "no node runs with the state in %s", state);
    (void)close(dir);
    return status;
}

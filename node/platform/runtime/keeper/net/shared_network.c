#include "node/platform/runtime/keeper/net/shared_network.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/packet.h"
#include "proto/base/check.h"

enum { BACKLOG = 128, ANSWER_S = 1, PATH_SIZE = 64 };

static const json_t *service_member(const struct vm *vm, const char *name)
{
    return json_object_get(json_object_get(vm->json, "service"), name);
}

/* The key is the same for all services in one namespace. */
static void name_socket(const struct vm *vm, const char *directory, char out[static PATH_SIZE])
{
    const char *key = json_string_value(service_member(vm, "network_key"));

    (void)snprintf(out, PATH_SIZE, "%.8snetwork.%.32s", directory, key != NULL ? key : "");
}

static bool is_owner(const struct vm *vm)
{
    return service_member(vm, "network_key") != NULL && !vm->container.joins_network &&
           json_is_true(service_member(vm, "replica"));
}

static void close_descriptor(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

/* --- the owner --- */

/* Each of three packets has the owner's first user id, and one descriptor. */
static void on_caller(struct loop_watch *watch, uint32_t events)
{
    const struct shared_network *shared = FLY_CONTAINER(watch, struct shared_network, listener);
    const struct fly_bytes ids = {(const uint8_t *)&shared->vm->ids, sizeof shared->vm->ids};
    const int caller = accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    (void)events;
    if (caller >= 0) {
        (void)(packet_send(caller, ids, shared->network) &&
               packet_send(caller, ids, shared->users) &&
               packet_send(caller, ids, shared->alive[0]));
        (void)close(caller);
    }
}

static int open_namespace(pid_t pid, const char *type)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "/proc/%d/ns/%s", pid, type);
    return open(path, O_RDONLY | O_CLOEXEC);
}

bool shared_network_offer(struct shared_network *shared, pid_t pid)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    if (!is_owner(shared->vm) || pid == 0) {
        return true;
    }
    shared->network = open_namespace(pid, "net");
    shared->users = open_namespace(pid, "user");
    if (shared->network < 0 || shared->users < 0 || pipe2(shared->alive, O_CLOEXEC) != 0) {
        return false;
    }
    name_socket(shared->vm, "", at.sun_path);
    (void)unlink(at.sun_path);
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return false;
    }
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || chmod(at.sun_path, 0600) != 0 ||
        listen(fd, BACKLOG) != 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return false;
    }
    return loop_watch(shared->loop, &shared->listener, fd, EPOLLIN);
}

/* --- the others --- */

static void on_owner_ended(struct loop_watch *watch, uint32_t events)
{
    struct shared_network *shared = FLY_CONTAINER(watch, struct shared_network, owner);

    (void)events;
    loop_close(shared->loop, watch);
    shared->lost(shared);
}

static bool receive(int from, uint32_t *ids, int *fd)
{
    return packet_receive(from, ids, sizeof *ids, fd) == (ssize_t)sizeof *ids && *fd >= 0;
}

static bool fetch(struct shared_network *shared, const char *path)
{
    const struct timeval limit = {.tv_sec = ANSWER_S};
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    uint32_t ids = 0;
    int alive = -1;

    const bool ok = fd >= 0 && fly_copy_string(at.sun_path, sizeof at.sun_path, path) &&
                    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit) == 0 &&
                    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit) == 0 &&
                    connect(fd, (const struct sockaddr *)&at, sizeof at) == 0 &&
                    receive(fd, &ids, &shared->network) && receive(fd, &ids, &shared->users) &&
                    receive(fd, &ids, &alive) &&
                    loop_watch(shared->loop, &shared->owner, alive, EPOLLIN);
    if (fd >= 0) {
        (void)close(fd);
    }
    if (!ok) {
        shared_network_leave(shared);
    } else if (ids == 0 || ids != shared->vm->ids) {
        close_descriptor(&shared->users);
    }
    return ok;
}

enum fly_status shared_network_join(struct shared_network *shared, struct fly_error *error)
{
    const char *owner = json_string_value(service_member(shared->vm, "network_of"));
    char pattern[PATH_SIZE];
    glob_t sockets = {0};
    bool joined = false;

    shared_network_leave(shared);
    name_socket(shared->vm, "../*/", pattern);
    (void)glob(pattern, 0, NULL, &sockets);
    for (size_t i = 0; i < sockets.gl_pathc && !joined; i++) {
        joined = fetch(shared, sockets.gl_pathv[i]);
    }
    globfree(&sockets);
    if (joined) {
        return FLY_OK;
    }
    if (json_is_true(service_member(shared->vm, "replica"))) {
        return fly_error_set(error, FLY_ABORTED, "waiting for the network of the service %s",
                             owner);
    }
    return fly_error_set(error, FLY_UNAVAILABLE,
                         "it needs the network of the service %s, which does not run on this host",
                         owner);
}

static json_t *path_of(int fd)
{
    return fd >= 0 ? json_sprintf("/proc/%d/fd/%d", getpid(), fd) : NULL;
}

/* Capabilities such as NET_ADMIN count only in the user namespace that owns the network. */
json_t *shared_network_paths(const struct shared_network *shared)
{
    return json_pack("{s:o*, s:o*}", "network", path_of(shared->network), "user",
                     path_of(shared->users));
}

/* --- both --- */

void shared_network_init(struct shared_network *shared)
{
    shared->network = shared->users = shared->alive[0] = shared->alive[1] = -1;
    shared->listener = (struct loop_watch){.fd = -1, .ready = on_caller};
    shared->owner = (struct loop_watch){.fd = -1, .ready = on_owner_ended};
}

void shared_network_leave(struct shared_network *shared)
{
    char path[PATH_SIZE];

    if (shared->listener.fd >= 0) {
        name_socket(shared->vm, "", path);
        (void)unlink(path);
    }
    loop_close(shared->loop, &shared->listener);
    loop_close(shared->loop, &shared->owner);
    close_descriptor(&shared->network);
    close_descriptor(&shared->users);
    close_descriptor(&shared->alive[0]);
    close_descriptor(&shared->alive[1]);
}

/*
 * link_socket - where keepers ask for links (node/platform/runtime/keeper/private_net/link_wire.h).
 * The node answers them: here each connection is only handed on.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"

enum { BACKLOG = 4096 };

static void on_keeper(struct loop_watch *watch, uint32_t events)
{
    const struct agent *a = FLY_CONTAINER(watch, struct agent, links);
    const struct fly_error none = {.status = FLY_OK};
    int fd = accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    (void)events;
    if (fd >= 0 && !descriptors_spare(fd)) {
        (void)close(fd); /* the last ones are the log's; the keeper asks again */
    } else if (fd >= 0) {
        a->hooks.opened(a->hooks.user, AGENT_LINK, fd, &none);
    }
}

bool link_socket_open(struct agent *a)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int dir = open(a->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    /* by the folder's descriptor: a path may have only 107 bytes */
    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/links", dir);
    (void)unlink(at.sun_path); /* the state folder's lock says that nobody listens there */
    a->links.ready = on_keeper;
    bool ok = dir >= 0 && fd >= 0 && bind(fd, (const struct sockaddr *)&at, sizeof at) == 0 &&
              listen(fd, BACKLOG) == 0 && loop_watch(&a->loop, &a->links, fd, EPOLLIN);
    int error = errno;
    if (dir >= 0) {
        (void)close(dir);
    }
    errno = error;
    return ok;
}

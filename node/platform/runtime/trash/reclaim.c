#include "node/platform/runtime/trash/reclaim.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum { BACKLOG = 256, PATIENCE_MS = 60000 };

/* The absolute path may be too long for an address. */
static struct sockaddr_un address_of(int at, const char *state)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    if (at == AT_FDCWD) {
        (void)snprintf(address.sun_path, sizeof address.sun_path, "%s/reclaim", state);
    } else {
        (void)snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s/reclaim", at,
                       state);
    }
    return address;
}

int reclaim_listen(int at, const char *state)
{
    const struct sockaddr_un address = address_of(at, state);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    (void)unlink(address.sun_path);
    if (fd >= 0 && (bind(fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
                    chmod(address.sun_path, 0600) != 0 || listen(fd, BACKLOG) != 0)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

void reclaim_request(int at, const char *state)
{
    const struct sockaddr_un address = address_of(at, state);
    struct pollfd agent = {.fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0),
                           .events = POLLIN};

    if (agent.fd < 0) {
        return;
    }
    if (connect(agent.fd, (const struct sockaddr *)&address, sizeof address) == 0) {
        (void)poll(&agent, 1, PATIENCE_MS);
    }
    (void)close(agent.fd);
}

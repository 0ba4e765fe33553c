#include "node/runtime/standby/stream/handover.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/runtime/keeper/base/packet.h"

static int open_socket(uint64_t round, struct sockaddr_un *at)
{
    *at = (struct sockaddr_un){.sun_family = AF_UNIX};
    (void)snprintf(at->sun_path + 1, sizeof at->sun_path - 1, "flylight-standby-%016" PRIx64,
                   round);
    return socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

int stream_handover_listen(uint64_t round)
{
    struct sockaddr_un at;
    const int fd = open_socket(round, &at);

    if (fd >= 0 && (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, 1) != 0)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static bool is_readable_within(int fd, int patience_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, patience_ms) > 0;
}

int stream_handover_take(int listener, int patience_ms)
{
    const int node = is_readable_within(listener, patience_ms)
                         ? accept4(listener, NULL, NULL, SOCK_CLOEXEC)
                         : -1;
    uint8_t byte = 0;
    int fd = -1;

    if (node < 0) {
        return -1;
    }
    if (is_readable_within(node, patience_ms)) {
        (void)packet_receive(node, &byte, 1, &fd);
    }
    (void)close(node);
    return fd;
}

/* Any user can listen at an abstract name. */
static bool leads_to_root(int fd)
{
    struct ucred peer;
    socklen_t size = sizeof peer;

    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == 0;
}

void stream_handover_give(void *user, int fd, const char *rest)
{
    static const uint8_t byte = 0;
    struct sockaddr_un at;
    const int receiver = open_socket(strtoull(rest, NULL, 16), &at);

    (void)user;
    if (receiver >= 0) {
        if (connect(receiver, (const struct sockaddr *)&at, sizeof at) == 0 &&
            leads_to_root(receiver)) {
            (void)packet_send(receiver, (struct fly_bytes){&byte, 1}, fd);
        }
        (void)close(receiver);
    }
    (void)close(fd);
}

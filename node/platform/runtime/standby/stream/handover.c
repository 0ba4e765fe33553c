#include "node/platform/runtime/standby/stream/handover.h"

#include <inttypes.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/packet.h"
#include "proto/base/clock.h"

enum { BACKLOG = 64, CALLER_MS = 500 };

static uint64_t hash(const uint8_t *bytes, size_t size)
{
    uint8_t digest[crypto_hash_sha256_BYTES];

    (void)crypto_hash_sha256(digest, bytes, size);
    return fly_load_u64(digest);
}

uint64_t stream_handover_token(const uint8_t key[static PSK_KEY_SIZE])
{
    return hash(key, PSK_KEY_SIZE);
}

static int open_socket(uint64_t token, struct sockaddr_un *at)
{
    *at = (struct sockaddr_un){.sun_family = AF_UNIX};
    (void)snprintf(at->sun_path + 1, sizeof at->sun_path - 1, "flylight-standby-%016" PRIx64,
                   hash((const uint8_t *)&token, sizeof token));
    return socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

int stream_handover_listen(uint64_t token)
{
    struct sockaddr_un at;
    const int fd = open_socket(token, &at);

    if (fd >= 0 &&
        (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, BACKLOG) != 0)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static bool is_readable_within(int fd, int patience_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, patience_ms) > 0;
}

/* -1: the next caller has no connection with that token. */
static int take_from_caller(int listener, uint64_t token)
{
    const int caller = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    uint64_t presented = 0;
    int fd = -1;

    if (caller < 0) {
        return -1;
    }
    if (is_readable_within(caller, CALLER_MS)) {
        (void)packet_receive(caller, &presented, sizeof presented, &fd);
    }
    (void)close(caller);
    if (fd >= 0 && presented != token) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

int stream_handover_take(int listener, uint64_t token, int patience_ms)
{
    const int64_t until_ms = fly_clock_boot_ms() + patience_ms;
    int fd = -1;

    while (fd < 0 && fly_clock_boot_ms() < until_ms) {
        fd = is_readable_within(listener, CALLER_MS) ? take_from_caller(listener, token) : -1;
    }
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
    const uint64_t token = strtoull(rest, NULL, 16);
    struct sockaddr_un at;
    const int receiver = open_socket(token, &at);

    (void)user;
    if (receiver >= 0) {
        if (connect(receiver, (const struct sockaddr *)&at, sizeof at) == 0 &&
            leads_to_root(receiver)) {
            (void)packet_send(receiver, (struct fly_bytes){(const uint8_t *)&token, sizeof token},
                              fd);
        }
        (void)close(receiver);
    }
    (void)close(fd);
}

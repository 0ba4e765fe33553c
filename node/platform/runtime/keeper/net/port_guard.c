#include "node/platform/runtime/keeper/net/port_guard.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/source.h"

static void put_end(const union ip_address *end, uint32_t address[static 4], uint16_t *port)
{
    if (end->any.sa_family == AF_INET) {
        address[0] = end->v4.sin_addr.s_addr;
        *port = end->v4.sin_port;
    } else {
        memcpy(address, &end->v6.sin6_addr, sizeof end->v6.sin6_addr);
        *port = end->v6.sin6_port;
    }
}

/* The user who owns the other end of the connection; -1: it is not on this host, or has closed. */
static int64_t user_of_peer(const union ip_address *peer, const union ip_address *own)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                  .nlmsg_flags = NLM_F_REQUEST},
                 {.sdiag_family = (uint8_t)peer->any.sa_family,
                  .sdiag_protocol = IPPROTO_TCP,
                  .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
    } reply;
    const int diag = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

    if (diag < 0) {
        return -1;
    }
    put_end(peer, request.body.id.idiag_src, &request.body.id.idiag_sport);
    put_end(own, request.body.id.idiag_dst, &request.body.id.idiag_dport);
    /* Without such a connection, the kernel may answer with a listener on the peer's port. */
    const bool found = send(diag, &request, sizeof request, MSG_DONTWAIT) > 0 &&
                       recv(diag, &reply, sizeof reply, MSG_DONTWAIT) == (ssize_t)sizeof reply &&
                       reply.head.nlmsg_type == SOCK_DIAG_BY_FAMILY &&
                       reply.body.idiag_state != TCP_LISTEN && reply.body.idiag_inode != 0;
    (void)close(diag);
    return found ? (int64_t)reply.body.idiag_uid : -1;
}

/* `proxies` is the file's first line. */
static bool is_proxy(const char *proxies, int fd)
{
    union ip_address peer = {.v6.sin6_family = AF_UNSPEC};
    union ip_address own = {.v6.sin6_family = AF_UNSPEC};
    socklen_t peer_size = sizeof peer;
    socklen_t own_size = sizeof own;
    char *addresses = NULL;
    const int64_t user = strtoll(proxies, &addresses, 10);

    if (getpeername(fd, &peer.any, &peer_size) != 0 || getsockname(fd, &own.any, &own_size) != 0) {
        return false;
    }
    return user_of_peer(&peer, &own) == user ||
           (!source_same_host(&peer, &own) && lan_networks_contain(addresses, &peer));
}

bool port_guard_admits(const char *path, const char *app, int fd)
{
    FILE *file = fopen(path, "re");
    char *proxies = NULL;
    char *line = NULL;
    size_t capacities[2] = {0, 0};
    bool guarded = false;

    if (file == NULL) {
        return errno == ENOENT;
    }
    const bool has_proxies = getline(&proxies, &capacities[0], file) > 0;
    while (!guarded && getline(&line, &capacities[1], file) > 0) {
        line[strcspn(line, "\n")] = '\0';
        guarded = app[0] != '\0' && (strcmp(line, app) == 0 || strcmp(line, PORT_GUARD_ALL) == 0);
    }
    const bool admits = has_proxies && (!guarded || is_proxy(proxies, fd));
    free(proxies);
    free(line);
    (void)fclose(file);
    return admits;
}

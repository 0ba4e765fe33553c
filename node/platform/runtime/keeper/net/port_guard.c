#include "node/platform/runtime/keeper/net/port_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/source.h"
#include "proto/base/file.h"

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

/* The user who owns the other end of the connection, whose inode it sets; -1: that end is not on
 * this host, or has closed. */
static int64_t user_of_peer(const union ip_address *peer, const union ip_address *own,
                            uint32_t *inode)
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
    *inode = found ? reply.body.idiag_inode : 0;
    return found ? (int64_t)reply.body.idiag_uid : -1;
}

static bool has_socket(const char *process, uint32_t inode)
{
    char pattern[PATH_MAX];
    glob_t fds = {0};
    struct stat file;
    bool found = false;

    (void)snprintf(pattern, sizeof pattern, "%s/fd/*", process);
    (void)glob(pattern, GLOB_NOSORT, NULL, &fds);
    for (size_t i = 0; i < fds.gl_pathc && !found; i++) {
        found = stat(fds.gl_pathv[i], &file) == 0 && S_ISSOCK(file.st_mode) && file.st_ino == inode;
    }
    globfree(&fds);
    return found;
}

/* Each slirp4netns connects as root on behalf of its VM. */
static bool may_be_from_vm(uint32_t inode)
{
    char path[PATH_MAX];
    char name[32];
    glob_t processes = {0};
    bool found = glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes) != 0;

    for (size_t i = 0; i < processes.gl_pathc && !found; i++) {
        (void)snprintf(path, sizeof path, "%s/comm", processes.gl_pathv[i]);
        (void)fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, name, sizeof name);
        found = strcmp(name, "slirp4netns\n") == 0 && has_socket(processes.gl_pathv[i], inode);
    }
    globfree(&processes);
    return found;
}

static bool is_users_own(const union ip_address *peer, const union ip_address *own, int64_t user)
{
    uint32_t inode = 0;

    /* The second look rules out that the socket was closed before the search came to it. */
    return user_of_peer(peer, own, &inode) == user &&
           (user != 0 || (!may_be_from_vm(inode) && user_of_peer(peer, own, &inode) == user));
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
    return is_users_own(&peer, &own, user) ||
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

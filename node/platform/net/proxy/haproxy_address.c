/*
 * haproxy_address - who has the address that HAProxy is to have: nobody, a stranger, or the HAProxy
 * of another node of this cluster, which serves the same names.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "node/platform/net/proxy/haproxy_parts.h"
#include "proto/base/check.h"

enum { ANSWER_S = 1 };

struct place {
    struct sockaddr_storage address;
    socklen_t size;
};

static struct place place_of(const struct config_address *at)
{
    struct place p = {.size = sizeof(struct sockaddr_in)};
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(at->port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(at->port)};

    if (inet_pton(AF_INET, at->host, &four.sin_addr) == 1) {
        memcpy(&p.address, &four, sizeof four);
    } else {
        (void)inet_pton(AF_INET6, at->host, &six.sin6_addr);
        memcpy(&p.address, &six, sizeof six);
        p.size = sizeof six;
    }
    return p;
}

int haproxy_dial(const char *host, uint16_t port)
{
    struct config_address at = {.port = port};
    const char *bare = host + (host[0] == '[');

    (void)snprintf(at.host, sizeof at.host, "%.*s", (int)strcspn(bare, "]"), bare);
    const struct place p = place_of(&at);
    const int fd = socket(p.address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd >= 0 && connect(fd, (const struct sockaddr *)&p.address, p.size) != 0 &&
        errno != EINPROGRESS) {
        const int cause = errno;
        (void)close(fd);
        errno = cause;
        return -1;
    }
    return fd;
}

int haproxy_try_bind(const struct config_address *at)
{
    const struct place p = place_of(at);
    const int on = 1;
    const int fd = socket(p.address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return errno;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const int error = bind(fd, (const struct sockaddr *)&p.address, p.size) != 0 ? errno : 0;
    (void)close(fd);
    return error;
}

bool haproxy_can_bind(const struct config_address *at)
{
    return haproxy_try_bind(at) != EADDRINUSE;
}

bool haproxy_is_ours(const struct config_address *at, const char *cluster)
{
    static const char question[] = "GET / HTTP/1.0\r\nHost: " HAPROXY_OWN_NAME "\r\n\r\n";
    const struct timeval patience = {.tv_sec = ANSWER_S};
    const struct place p = place_of(at);
    char answer[1024];
    size_t used = 0;
    ssize_t got = 1;
    int fd = socket(p.address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    if (connect(fd, (const struct sockaddr *)&p.address, p.size) == 0 &&
        send(fd, question, sizeof question - 1, MSG_NOSIGNAL) == (ssize_t)sizeof question - 1) {
        while (got > 0 && used < sizeof answer - 1) {
            got = read(fd, answer + used, sizeof answer - 1 - used);
            used += got > 0 ? (size_t)got : 0;
        }
    }
    answer[used] = '\0';
    if (fd >= 0) {
        (void)close(fd);
    }
    return strstr(answer, cluster) != NULL;
}

bool haproxy_is_localhost(const struct config_address *at)
{
    static const char *const hosts[] = {"127.0.0.1", "0.0.0.0", "::1", "::"};
    bool is = false;

    for (size_t k = 0; k < FLY_ARRAY_COUNT(hosts); k++) {
        is |= strcmp(at->host, hosts[k]) == 0;
    }
    return is;
}

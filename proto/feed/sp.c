#include "proto/feed/sp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

bool sp_address_parse(const char *url, struct sp_address *out)
{
    struct sockaddr_in *v4 = (struct sockaddr_in *)&out->kernel;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)&out->kernel;
    char host[SP_URL_SIZE];
    char rest = 0;
    unsigned port = 0;

    *out = (struct sp_address){.size = 0};
    if (strlen(url) >= SP_URL_SIZE) {
        return false;
    }
    if (sscanf(url, "tcp://[%63[0-9a-fA-F:.]]:%5u%c", host, &port, &rest) == 2) {
        v6->sin6_family = AF_INET6;
        v6->sin6_port = htons((uint16_t)port);
        out->size = sizeof *v6;
        return port <= UINT16_MAX && inet_pton(AF_INET6, host, &v6->sin6_addr) == 1;
    }
    if (sscanf(url, "tcp://%63[0-9.]:%5u%c", host, &port, &rest) != 2) {
        return false;
    }
    v4->sin_family = AF_INET;
    v4->sin_port = htons((uint16_t)port);
    out->size = sizeof *v4;
    return port <= UINT16_MAX && inet_pton(AF_INET, host, &v4->sin_addr) == 1;
}

uint16_t sp_address_port(const struct sp_address *at)
{
    return ntohs(at->kernel.ss_family == AF_INET6
                     ? ((const struct sockaddr_in6 *)&at->kernel)->sin6_port
                     : ((const struct sockaddr_in *)&at->kernel)->sin_port);
}

void sp_greeting(uint16_t protocol, uint8_t out[static SP_GREETING_SIZE])
{
    const uint8_t bytes[SP_GREETING_SIZE] = {
        0, 'S', 'P', 0, (uint8_t)(protocol >> 8), (uint8_t)protocol, 0, 0};

    memcpy(out, bytes, sizeof bytes);
}

bool sp_greeting_is(const uint8_t in[static SP_GREETING_SIZE], uint16_t protocol)
{
    uint8_t wanted[SP_GREETING_SIZE];

    sp_greeting(protocol, wanted);
    return memcmp(in, wanted, sizeof wanted) == 0;
}

static void set(int fd, int level, int option, int value)
{
    (void)setsockopt(fd, level, option, &value, sizeof value);
}

void sp_tune(int fd, int away_s)
{
    set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    set(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set(fd, IPPROTO_TCP, TCP_KEEPIDLE, 2 * away_s / 3); /* longer than between two heartbeats */
    set(fd, IPPROTO_TCP, TCP_KEEPINTVL, away_s / 3);
    set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, away_s * 1000); /* RFC 5482; for probes too */
}

bool sp_later(void)
{
    return errno == EAGAIN || errno == EINTR;
}

bool sp_thread_start(pthread_t *thread, const char *name, void *(*run)(void *), void *user)
{
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    if (pthread_sigmask(SIG_SETMASK, &all, &before) != 0) {
        return false;
    }
    bool started = pthread_create(thread, NULL, run, user) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (started) {
        (void)pthread_setname_np(*thread, name);
    }
    return started;
}

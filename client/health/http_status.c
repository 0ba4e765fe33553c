#include "client/health/http_status.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/model/health_settings.h"

enum { TIMEOUT_S = 2 };

static int connect_to(const Fly__V1__Vm *vm)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    const char *address = vm->address + (vm->address[0] == '[');
    struct addrinfo *found = NULL;
    char host[64];
    char port[16];

    (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(address, "]"), address);
    (void)snprintf(port, sizeof port, "%u", vm->port);
    if (getaddrinfo(host, port, &hints, &found) != 0) {
        return -1;
    }
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) != 0 ||
                    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0 ||
                    connect(fd, found->ai_addr, found->ai_addrlen) != 0)) {
        (void)close(fd);
        fd = -1;
    }
    freeaddrinfo(found);
    return fd;
}

static bool send_request(int fd, const Fly__V1__Vm *vm, const Fly__V1__HealthSettings *check)
{
    const char *name = strstr(vm->url, "://");
    char host[300];
    char request[sizeof host + 100];

    name = name != NULL ? name + strlen("://") : "localhost";
    (void)snprintf(host, sizeof host, "Host: %.*s", (int)strcspn(name, "/"), name);
    for (size_t i = 0; check != NULL && i < check->n_headers; i++) {
        if (strncasecmp(check->headers[i], "Host:", strlen("Host:")) == 0) {
            (void)snprintf(host, sizeof host, "%s", check->headers[i]);
        }
    }
    const int size =
        snprintf(request, sizeof request,
                 "GET / HTTP/1.1\r\n%s\r\nUser-Agent: flyrpc\r\nConnection: close\r\n\r\n", host);
    return health_settings_header_ok(host) && send(fd, request, (size_t)size, MSG_NOSIGNAL) == size;
}

int http_status_get(const Fly__V1__Vm *vm, const Fly__V1__HealthSettings *check)
{
    const int fd = connect_to(vm);
    const int64_t until_ms = fly_clock_boot_ms() + (int64_t)TIMEOUT_S * 1000;
    char head[sizeof "HTTP/1.1 200"] = "";
    char rest[4096];

    if (fd < 0) {
        return HTTP_STATUS_UNREACHABLE;
    }
    const bool http = send_request(fd, vm, check) &&
                      recv(fd, head, sizeof head - 1, MSG_WAITALL) == (ssize_t)sizeof head - 1 &&
                      strncmp(head, "HTTP/1.", strlen("HTTP/1.")) == 0;
    /* servers log an error for a response that is cut off */
    while (http && fly_clock_boot_ms() < until_ms && recv(fd, rest, sizeof rest, 0) > 0) {
    }
    (void)close(fd);
    const long status = http ? strtol(head + strlen("HTTP/1.1 "), NULL, 10) : 0;
    return status >= 100 ? (int)status : HTTP_STATUS_NONE;
}

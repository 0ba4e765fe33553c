#include "node/platform/apps/host/probe.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/cluster/peers/directory.h"
#include "node/platform/apps/core/decide/verdict.h"

enum { TIMEOUT_MS = 4000, POLL_MS = 5, PAUSE_MS = 250, READS_MAX = 64 };

void probe_reset(struct probe *probe)
{
    if (probe->open) {
        (void)close(probe->fd);
    }
    *probe = (struct probe){.open = false};
}

static int connect_to(const Fly__V1__Vm *vm)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    const char *address = vm->address[0] == '\0' ? directory_vm_host("127.0.0.1")
                                                 : vm->address + (vm->address[0] == '[');
    struct addrinfo *found = NULL;
    char host[64];
    char port[16];

    (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(address, "]"), address);
    (void)snprintf(port, sizeof port, "%u", vm->port);
    if (getaddrinfo(host, port, &hints, &found) != 0) {
        return -1;
    }
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) != 0 && errno != EINPROGRESS) {
        (void)close(fd);
        fd = -1;
    }
    freeaddrinfo(found);
    return fd;
}

/* False: the exchange has ended. */
static bool send_request(struct probe *probe, const char *host)
{
    char request[512];
    const int size = snprintf(request, sizeof request,
                              "GET / HTTP/1.1\r\nHost: %.*s\r\nUser-Agent: flylight\r\n"
                              "Connection: close\r\n\r\n",
                              (int)strnlen(host, 300), host);
    const ssize_t sent = send(probe->fd, request, (size_t)size, MSG_NOSIGNAL);

    probe->sent = sent == size;
    return probe->sent || (sent < 0 && errno == EAGAIN);
}

/* Reads to the end, because servers log an error for a response that is cut off. */
static bool receive(struct probe *probe)
{
    char bytes[16384];

    for (int i = 0; i < READS_MAX; i++) {
        const ssize_t got = recv(probe->fd, bytes, sizeof bytes, 0);
        const size_t room = sizeof probe->head - 1 - probe->size;
        if (got <= 0) {
            return got < 0 && errno == EAGAIN;
        }
        const size_t taken = (size_t)got < room ? (size_t)got : room;
        memcpy(probe->head + probe->size, bytes, taken);
        probe->size = (uint8_t)(probe->size + taken);
        if (taken > 0 && taken == room) {
            const long status = strtol(probe->head + strlen("HTTP/1.1 "), NULL, 10);
            const bool http = strncmp(probe->head, "HTTP/1.", strlen("HTTP/1.")) == 0;
            probe->status = http && status >= 100 ? (uint32_t)status : VERDICT_NO_RESPONSE;
        }
    }
    return true;
}

int64_t probe_step(struct probe *probe, const Fly__V1__Vm *vm, const char *host,
                   enum probe_subject subject, int64_t now_ms)
{
    if (strcmp(probe->vm, vm->id) != 0) {
        probe_reset(probe);
        (void)snprintf(probe->vm, sizeof probe->vm, "%s", vm->id);
    }
    if (!probe->open) {
        if (probe->status != 0 && (subject == PROBE_PREVIOUS || probe->status < 500)) {
            return INT64_MAX;
        }
        if (now_ms < probe->due_ms) {
            return probe->due_ms;
        }
        probe->fd = connect_to(vm);
        probe->open = probe->fd >= 0;
        probe->sent = false;
        probe->size = 0;
        probe->due_ms = now_ms + (subject == PROBE_FIRST ? VERDICT_FIRST_ANSWER_MS : TIMEOUT_MS);
    }
    if (probe->open && now_ms < probe->due_ms && (probe->sent || send_request(probe, host)) &&
        (!probe->sent || receive(probe))) {
        return now_ms + POLL_MS;
    }
    if (probe->open) {
        (void)close(probe->fd);
    }
    probe->open = false;
    probe->status = probe->status != 0 ? probe->status : VERDICT_NO_RESPONSE;
    probe->due_ms = now_ms + PAUSE_MS;
    return probe->due_ms;
}

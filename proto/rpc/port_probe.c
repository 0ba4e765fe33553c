#include "proto/rpc/port_probe.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <netinet/in.h>

enum { RESEND_POLLS = 5, BLIND_POLLS = 3 * RESEND_POLLS };

bool port_probe_address(const char *address, uint16_t port, struct sockaddr_storage *out,
                        socklen_t *size)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};

    memset(out, 0, sizeof *out);
    if (inet_pton(AF_INET, address, &v4.sin_addr) == 1) {
        *size = sizeof v4;
        memcpy(out, &v4, sizeof v4);
        return true;
    }
    *size = sizeof v6;
    const bool valid = inet_pton(AF_INET6, address, &v6.sin6_addr) == 1;
    memcpy(out, &v6, sizeof v6);
    return valid;
}

void port_probe_address_text(const struct sockaddr_storage *address,
                             char out[static PORT_PROBE_ADDRESS_SIZE])
{
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;

    out[0] = '\0';
    memcpy(&v4, address, sizeof v4);
    memcpy(&v6, address, sizeof v6);
    if (address->ss_family == AF_INET) {
        (void)inet_ntop(AF_INET, &v4.sin_addr, out, PORT_PROBE_ADDRESS_SIZE);
    } else if (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr)) {
        (void)inet_ntop(AF_INET, &v6.sin6_addr.s6_addr[12], out, PORT_PROBE_ADDRESS_SIZE);
    } else {
        (void)inet_ntop(AF_INET6, &v6.sin6_addr, out, PORT_PROBE_ADDRESS_SIZE);
    }
}

void port_probe_greeting(const char *nonce, char out[static PORT_PROBE_TEXT_SIZE])
{
    (void)snprintf(out, PORT_PROBE_TEXT_SIZE, "flylight %.*s", PORT_PROBE_NONCE_MAX, nonce);
}

void port_probe_stop(struct port_probe *probe)
{
    if (probe->fd >= 0) {
        (void)close(probe->fd);
    }
    probe->fd = -1;
}

static void end(struct port_probe *probe, Fly__V1__PortState state)
{
    probe->state = state;
    port_probe_stop(probe);
}

static void end_with_errno(struct port_probe *probe, int error)
{
    if (error == EAGAIN || error == EINTR || error == EINPROGRESS) {
        return;
    }
    end(probe, error == ECONNREFUSED ? FLY__V1__PORT_STATE__PORT_REFUSED
               : error == ECONNRESET ? FLY__V1__PORT_STATE__PORT_FOREIGN
                                     : FLY__V1__PORT_STATE__PORT_UNREACHABLE);
}

void port_probe_start(struct port_probe *probe, const char *address, uint16_t port, bool udp,
                      const char *nonce)
{
    struct sockaddr_storage to;
    socklen_t size = 0;

    *probe = (struct port_probe){.fd = -1, .udp = udp, .state = FLY__V1__PORT_STATE__PORT_SILENT};
    if (nonce[0] != '\0') {
        port_probe_greeting(nonce, probe->greeting);
    }
    if (port_probe_address(address, port, &to, &size)) {
        probe->fd = socket(to.ss_family,
                           (udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    }
    if (probe->fd < 0) {
        end(probe, FLY__V1__PORT_STATE__PORT_UNREACHABLE);
    } else if (connect(probe->fd, (const struct sockaddr *)&to, size) != 0) {
        end_with_errno(probe, errno);
    }
}

/* Nothing that another program sends is kept, except an address after the right nonce. */
static void judge_answer(struct port_probe *probe)
{
    const size_t size = strlen(probe->greeting);
    struct sockaddr_storage source;
    socklen_t source_size = 0;

    probe->answer[strcspn(probe->answer, "\n")] = '\0';
    if (size == 0 || strncmp(probe->answer, probe->greeting, size) != 0 ||
        probe->answer[size] != ' ' ||
        !port_probe_address(probe->answer + size + 1, 0, &source, &source_size)) {
        end(probe, FLY__V1__PORT_STATE__PORT_FOREIGN);
        return;
    }
    port_probe_address_text(&source, probe->source);
    end(probe, FLY__V1__PORT_STATE__PORT_OPEN);
}

static void receive(struct port_probe *probe)
{
    const size_t room = sizeof probe->answer - 1 - probe->answer_size;
    const ssize_t got = recv(probe->fd, probe->answer + probe->answer_size, room, 0);

    if (got < 0) {
        end_with_errno(probe, errno);
        return;
    }
    probe->answer_size += (size_t)got;
    if (probe->udp || got == 0 || (size_t)got == room || strchr(probe->answer, '\n') != NULL) {
        judge_answer(probe);
    }
}

static void poll_udp(struct port_probe *probe)
{
    const bool blind = probe->greeting[0] == '\0';
    const char *text = blind ? "flylight" : probe->greeting;

    if (blind && probe->polls == BLIND_POLLS) {
        port_probe_stop(probe);
    } else if (probe->polls++ % RESEND_POLLS == 0 && send(probe->fd, text, strlen(text), 0) < 0) {
        end_with_errno(probe, errno);
    }
    if (probe->fd >= 0) {
        receive(probe);
    }
}

static void poll_tcp(struct port_probe *probe)
{
    struct pollfd connecting = {.fd = probe->fd, .events = POLLOUT};
    int error = 0;
    socklen_t size = sizeof error;

    if (poll(&connecting, 1, 0) != 1) {
        return;
    }
    if (getsockopt(probe->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0 || error != 0) {
        end_with_errno(probe, error);
    } else if (probe->greeting[0] == '\0') {
        end(probe, FLY__V1__PORT_STATE__PORT_OPEN);
    } else {
        probe->state = FLY__V1__PORT_STATE__PORT_FOREIGN; /* until the answer comes */
        receive(probe);
    }
}

bool port_probe_poll(struct port_probe *probe)
{
    if (probe->fd >= 0 && probe->udp) {
        poll_udp(probe);
    } else if (probe->fd >= 0) {
        poll_tcp(probe);
    }
    return probe->fd < 0;
}

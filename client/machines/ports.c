#include "client/machines/ports.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <netinet/in.h>

#include "proto/base/check.h"

/* If the connection to the user is lost, stdin may never end. */
enum { LISTENER_IDLE_MS = 60000 };

void port_list_add(struct port_list *list, unsigned port, bool udp)
{
    FLY_CHECK(list->count < PORT_LIST_MAX);
    list->items[list->count++] = (struct probed_port){.port = (uint16_t)port, .udp = udp};
}

void port_text(const struct probed_port *port, char out[static PORT_TEXT_SIZE])
{
    (void)snprintf(out, PORT_TEXT_SIZE, "%u/%s", port->port, port->udp ? "udp" : "tcp");
}

bool port_list_parse(struct port_list *list, const char *text)
{
    char *end = NULL;
    const unsigned long port = strtoul(text, &end, 10);
    const bool udp = strcmp(end, "/udp") == 0;

    if (port == 0 || port > UINT16_MAX || list->count == PORT_LIST_MAX ||
        (!udp && strcmp(end, "/tcp") != 0)) {
        return false;
    }
    port_list_add(list, (unsigned)port, udp);
    return true;
}

void port_list_probe(struct port_list *list, const char *address, const char *nonce)
{
    struct port_probe probes[PORT_LIST_MAX];
    bool ended = false;

    for (size_t i = 0; i < list->count; i++) {
        port_probe_start(&probes[i], address, list->items[i].port, list->items[i].udp, nonce);
    }
    for (int polls = 0; !ended && polls < PORT_PROBE_MS / PORT_PROBE_POLL_MS; polls++) {
        (void)poll(NULL, 0, polls > 0 ? PORT_PROBE_POLL_MS : 0);
        ended = true;
        for (size_t i = 0; i < list->count; i++) {
            ended = port_probe_poll(&probes[i]) && ended;
        }
    }
    for (size_t i = 0; i < list->count; i++) {
        list->items[i].state = probes[i].state;
        port_probe_stop(&probes[i]);
    }
}

/* On all addresses of the machine. -1: the port is taken, or the family is unavailable. */
static int listen_at(const struct probed_port *port, const char *any)
{
    struct sockaddr_storage address;
    socklen_t size = 0;
    const int on = 1;

    FLY_CHECK(port_probe_address(any, port->port, &address, &size));
    const int fd = socket(address.ss_family,
                          (port->udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return -1;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &on, sizeof on);
    if (bind(fd, (struct sockaddr *)&address, size) != 0 || (!port->udp && listen(fd, 16) != 0)) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static size_t answer_text(const char *greeting, const struct sockaddr_storage *from,
                          char out[static PORT_PROBE_TEXT_SIZE])
{
    char source[PORT_PROBE_ADDRESS_SIZE];

    port_probe_address_text(from, source);
    (void)snprintf(out, PORT_PROBE_TEXT_SIZE, "%s %s\n", greeting, source);
    return strlen(out);
}

/* The packet information goes back with the answer, which therefore comes from the address that was
 * probed. */
static void answer_datagram(int fd, const char *greeting)
{
    struct sockaddr_storage from = {0};
    char text[PORT_PROBE_TEXT_SIZE] = "";
    _Alignas(struct cmsghdr) char control[128];
    struct iovec data = {text, sizeof text - 1};
    struct msghdr message = {.msg_name = &from,
                             .msg_namelen = sizeof from,
                             .msg_iov = &data,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof control};

    if (recvmsg(fd, &message, 0) > 0 && strcmp(text, greeting) == 0) {
        data.iov_len = answer_text(greeting, &from, text);
        (void)sendmsg(fd, &message, 0);
    }
}

static void answer_connection(int fd, const char *greeting)
{
    struct sockaddr_storage from = {0};
    socklen_t size = sizeof from;
    char text[PORT_PROBE_TEXT_SIZE];
    const int connection = accept4(fd, (struct sockaddr *)&from, &size, SOCK_CLOEXEC);

    if (connection >= 0) {
        (void)send(connection, text, answer_text(greeting, &from, text), MSG_NOSIGNAL);
        (void)close(connection);
    }
}

void port_list_listen(const struct port_list *list, const char *nonce)
{
    struct pollfd sockets[2 * PORT_LIST_MAX + 1];
    const size_t count = 2 * list->count;
    char greeting[PORT_PROBE_TEXT_SIZE];

    port_probe_greeting(nonce, greeting);
    for (size_t i = 0; i < count; i++) {
        sockets[i] = (struct pollfd){
            .fd = listen_at(&list->items[i / 2], i % 2 == 0 ? "0.0.0.0" : "::"), .events = POLLIN};
    }
    sockets[count] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    (void)puts("ready");
    (void)fflush(stdout);
    while (poll(sockets, count + 1, LISTENER_IDLE_MS) > 0 && sockets[count].revents == 0) {
        for (size_t i = 0; i < count; i++) {
            if (sockets[i].revents != 0 && list->items[i / 2].udp) {
                answer_datagram(sockets[i].fd, greeting);
            } else if (sockets[i].revents != 0) {
                answer_connection(sockets[i].fd, greeting);
            }
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (sockets[i].fd >= 0) {
            (void)close(sockets[i].fd);
        }
    }
}

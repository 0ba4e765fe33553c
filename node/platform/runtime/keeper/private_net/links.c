#include "node/platform/runtime/keeper/private_net/links.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/private_net/dns_message.h"
#include "node/platform/runtime/keeper/private_net/service_names.h"
#include "node/platform/runtime/keeper/private_net/steer.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    STEERED_PORT = 1, /* the program cannot bind this port to all addresses */
    BATCH_MAX = 64,
    DATAGRAM_BUFFER = 2 << 20,
    IDENTIFY_AGAIN_MS = 2000,
};

static bool is_name_server(const struct sockaddr_in *at)
{
    return ntohl(at->sin_addr.s_addr) == LINK_NAME_SERVER && ntohs(at->sin_port) == DNS_PORT;
}

static void dial_out(struct relay *relay, struct dial *dial, int caller)
{
    struct links *links = FLY_CONTAINER(relay, struct links, relay);
    struct sockaddr_in to = {.sin_port = 0};
    socklen_t size = sizeof to;
    const int target = handshakes_take(&links->handshakes, caller);

    if (target >= 0) {
        gate_note_use(links->inside->gate);
        dial->done(dial, target, 0);
        return;
    }
    (void)getsockname(caller, (struct sockaddr *)&to, &size);
    const int index = link_names_at(&links->asker.names, ntohl(to.sin_addr.s_addr));
    if (index >= 0) {
        gate_note_use(links->inside->gate);
        link_ask_tcp(&links->asker, dial, index, ntohs(to.sin_port));
        return;
    }
    const int fd = is_name_server(&to) ? dns_connect(&links->dns) : -1;
    dial->done(dial, fd, fd >= 0 ? 0 : ECONNREFUSED);
}

static void on_datagrams(struct loop_watch *watch, uint32_t events)
{
    struct links *links = FLY_CONTAINER(watch, struct links, datagrams);
    uint8_t buffer[DATAGRAM_MAX];
    struct datagram datagram;
    struct sockaddr_in to;

    (void)events;
    for (int i = 0; i < BATCH_MAX && steer_receive(watch->fd, buffer, &datagram, &to); i++) {
        if (is_name_server(&to)) {
            dns_take_datagram(&links->dns, &datagram);
        } else {
            gate_note_use(links->inside->gate);
            udp_out_send(&links->udp, &to, &datagram);
        }
    }
}

static void on_identified(struct dial *dial, int fd, int error)
{
    struct links *links = FLY_CONTAINER(dial, struct links, identify);

    (void)fd;
    links->identified = error == 0;
    if (error != 0 && error != ENOENT) {
        loop_set(links->asker.loop, &links->identify_again, IDENTIFY_AGAIN_MS);
    }
}

static void identify(struct loop_timer *timer)
{
    struct links *links = FLY_CONTAINER(timer, struct links, identify_again);

    dial_drop(&links->identify);
    links->identify = (struct dial){.done = on_identified};
    link_ask_identify(&links->asker, &links->identify);
}

void links_init(struct links *links, struct loop *loop, uint32_t files)
{
    links->raw = links->steered = -1;
    links->datagrams = (struct loop_watch){.fd = -1, .ready = on_datagrams};
    links->identify_again.due = identify;
    links->asker = (struct link_asker){.loop = loop, .vm = links->vm, .output = links->output};
    link_names_init(&links->asker.names, links->vm);
    links->relay =
        (struct relay){.loop = loop, .dial = dial_out, .output = links->output, .outgoing = true};
    relay_init(&links->relay, files);
    links->handshakes = (struct handshakes){.asker = &links->asker, .raw = &links->raw};
    handshakes_init(&links->handshakes);
    links->udp = (struct udp_out){.asker = &links->asker, .raw = &links->raw};
    udp_out_init(&links->udp);
    links->dns = (struct dns){.asker = &links->asker, .inside = links->inside, .raw = &links->raw};
    dns_init(&links->dns);
    links->inbound = (struct inbound){.loop = loop,
                                      .vm = links->vm,
                                      .inside = links->inside,
                                      .life = links->life,
                                      .relay = links->incoming};
    inbound_init(&links->inbound);
}

/* Returns a socket at this port of the name server's address; -1: errno. */
static int open_socket(const struct links *links, int type, uint16_t port)
{
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(LINK_NAME_SERVER)};
    const int fd = inside_socket(links->inside, AF_INET, type, 0);
    const int room = DATAGRAM_BUFFER;
    const int on = 1;

    if (fd < 0) {
        return -1;
    }
    if (type == SOCK_DGRAM) {
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room);
    }
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 ||
        (type == SOCK_STREAM
             ? listen(fd, SOMAXCONN)
             : setsockopt(fd, IPPROTO_IP, IP_RECVORIGDSTADDR, &on, sizeof on)) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* False: errno. */
static bool listen_at(struct links *links, uint16_t port)
{
    struct loop *loop = links->asker.loop;

    relay_shut(&links->relay);
    loop_close(loop, &links->datagrams);
    const int tcp = open_socket(links, SOCK_STREAM, port);
    if (tcp < 0 || !relay_serve(&links->relay, tcp)) {
        return false;
    }
    const int udp = open_socket(links, SOCK_DGRAM, port);
    return udp >= 0 && loop_watch(loop, &links->datagrams, udp, EPOLLIN);
}

static void log_failure(const struct links *links, const char *what)
{
    char text[200];

    (void)snprintf(text, sizeof text, "%s: %s", what, strerror(errno));
    output_say(links->output, text);
}

void private_links_open(struct links *links)
{
    links->inbound.started_ms = fly_clock_boot_ms();
    links->raw = inside_socket(links->inside, AF_INET, SOCK_RAW, IPPROTO_RAW);
    if (links->raw < 0 || !listen_at(links, STEERED_PORT)) {
        log_failure(links, "the VM has no name server and no private network");
        return;
    }
    links->steered = steer_begin(links->inside->vm, links->relay.listener.fd, links->datagrams.fd);
    if (links->steered < 0) {
        log_failure(links, "links do not work: Linux 5.9 or newer must allow BPF on this host");
        (void)listen_at(links, DNS_PORT);
    } else if (service_of(links->vm) != NULL &&
               !handshakes_open(&links->handshakes, links->inside, links->relay.listener.fd)) {
        log_failure(links, "connect() may succeed before another service has accepted");
    }
    if (!links->identified) {
        identify(&links->identify_again);
    }
}

static void close_socket(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

void links_shut(struct links *links)
{
    if (links->datagrams.fd >= 0) {
        on_datagrams(&links->datagrams, 0);
    }
    relay_shut(&links->relay);
    loop_close(links->asker.loop, &links->datagrams);
    handshakes_shut(&links->handshakes);
    dns_close(&links->dns);
    udp_in_shut(&links->inbound.udp);
    close_socket(&links->steered);
    close_socket(&links->raw);
}

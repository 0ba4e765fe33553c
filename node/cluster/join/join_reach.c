#include "node/cluster/join/join_reach.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <sodium.h>

#include "node/cluster/peers/own_address.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/host_features.h"
#include "proto/base/program.h"
#include "proto/model/ports/firewall.h"

enum { BACKLOG = 128 };

static int listen_on(const char *host, uint16_t port, int type)
{
    const int on = 1;
    struct sockaddr_storage at;
    socklen_t size = 0;

    FLY_CHECK(port_probe_address(host, port, &at, &size));
    const int fd = socket(at.ss_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd >= 0 && type == SOCK_STREAM) {
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    }
    if (fd >= 0 && (bind(fd, (struct sockaddr *)&at, size) != 0 ||
                    (type == SOCK_STREAM && listen(fd, BACKLOG) != 0))) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* The answer of a probe listener (port_probe.h). Other datagrams get none. */
static void answer(int fd, bool udp, const char *nonce)
{
    struct sockaddr_storage from = {.ss_family = AF_UNSPEC};
    socklen_t from_size = sizeof from;
    struct sockaddr *peer = (struct sockaddr *)&from;
    char greeting[PORT_PROBE_TEXT_SIZE];
    char source[PORT_PROBE_ADDRESS_SIZE];
    char text[PORT_PROBE_TEXT_SIZE + PORT_PROBE_ADDRESS_SIZE + 2] = "";

    port_probe_greeting(nonce, greeting);
    const int connection = udp ? -1 : accept4(fd, peer, &from_size, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (udp ? recvfrom(fd, text, sizeof text - 1, 0, peer, &from_size) < 0 ||
                  strcmp(text, greeting) != 0
            : connection < 0) {
        return;
    }
    port_probe_address_text(&from, source);
    const size_t size = (size_t)snprintf(text, sizeof text, "%s %s\n", greeting, source);
    if (udp) {
        (void)sendto(fd, text, size, 0, peer, from_size);
    } else {
        (void)send(connection, text, size, MSG_NOSIGNAL);
        (void)close(connection);
    }
}

static void *run_listener(void *user)
{
    const struct join_reach *reach = user;
    const size_t count = reach->probe.count;
    struct pollfd ready[JOIN_PROBE_PORTS_MAX + 1] = {{.fd = reach->stop_fd, .events = POLLIN}};

    for (size_t i = 0; i < count; i++) {
        ready[i + 1] = (struct pollfd){.fd = reach->fds[i], .events = POLLIN};
    }
    while (ready[0].revents == 0) {
        (void)poll(ready, count + 1, -1);
        for (size_t i = 0; i < count; i++) {
            if (ready[i + 1].revents != 0) {
                answer(reach->fds[i], i == 0, reach->probe.nonce);
            }
        }
    }
    return NULL;
}

static void close_ports(const struct join_reach *reach)
{
    for (size_t i = 0; i < reach->probe.count; i++) {
        if (reach->fds[i] >= 0) {
            (void)close(reach->fds[i]);
        }
    }
}

bool join_reach_open(struct join_reach *reach, const char *own)
{
    struct join_probe *probe = &reach->probe;
    uint8_t nonce[PORT_PROBE_NONCE_MAX / 2];
    bool listens = true;

    reach->verdict = JOIN_UNCHECKED;
    (void)fly_copy_string(reach->own, sizeof reach->own, own);
    (void)fly_copy_string(probe->address, sizeof probe->address,
                          reach->told[0] != '\0' ? reach->told : own);
    randombytes_buf(nonce, sizeof nonce);
    (void)sodium_bin2hex(probe->nonce, sizeof probe->nonce, nonce, sizeof nonce);
    /* On a wildcard address, a UDP answer may leave from another address than the probed one. */
    const char *host = own_address_is_local(probe->address)  ? probe->address
                       : strchr(probe->address, ':') != NULL ? "::"
                                                             : "0.0.0.0";
    for (size_t i = 0; i < probe->count; i++) {
        reach->fds[i] = listen_on(host, probe->ports[i], i == 0 ? SOCK_DGRAM : SOCK_STREAM);
        listens = listens && reach->fds[i] >= 0;
    }
    if (!listens) {
        close_ports(reach);
        return false;
    }
    reach->stop_fd = eventfd(0, EFD_CLOEXEC);
    FLY_CHECK(reach->stop_fd >= 0 &&
              pthread_create(&reach->listener, NULL, run_listener, reach) == 0);
    return true;
}

void join_reach_close(struct join_reach *reach)
{
    FLY_CHECK(eventfd_write(reach->stop_fd, 1) == 0 && pthread_join(reach->listener, NULL) == 0);
    (void)close(reach->stop_fd);
    close_ports(reach);
}

static const char *state_text(uint32_t state)
{
    switch (state) {
    case FLY__V1__PORT_STATE__PORT_REFUSED:
        return "refused";
    case FLY__V1__PORT_STATE__PORT_UNREACHABLE:
        return "unreachable";
    case FLY__V1__PORT_STATE__PORT_FOREIGN:
        return "another program answers";
    default:
        return "no answer";
    }
}

static void list_blocked(struct join_reach *reach, const struct join_probe_result *result)
{
    reach->blocked[0] = '\0';
    for (size_t i = 0; i < reach->probe.count; i++) {
        const size_t used = strlen(reach->blocked);
        if (result->states[i] != FLY__V1__PORT_STATE__PORT_OPEN) {
            (void)snprintf(reach->blocked + used, sizeof reach->blocked - used, "%s%u/%s (%s)",
                           used > 0 ? ", " : "", reach->probe.ports[i], i == 0 ? "udp" : "tcp",
                           state_text(result->states[i]));
        }
    }
}

bool join_reach_next(struct join_reach *reach, const char *admitter,
                     const struct join_probe_result *result)
{
    const bool first = reach->verdict == JOIN_UNCHECKED;

    (void)fly_copy_string(reach->admitter, sizeof reach->admitter, admitter);
    list_blocked(reach, result);
    if (reach->blocked[0] == '\0') {
        reach->verdict = first ? JOIN_REACHED : JOIN_REACHED_AT_SOURCE;
        return false;
    }
    reach->verdict = JOIN_UNREACHED;
    if (!first) {
        return false;
    }
    memcpy(reach->source, result->source, sizeof reach->source);
    if (reach->told[0] != '\0' || reach->source[0] == '\0' ||
        strcmp(reach->source, reach->own) == 0) {
        return false;
    }
    memcpy(reach->probe.address, reach->source, sizeof reach->probe.address);
    return true;
}

static bool is_translated(const struct join_reach *reach)
{
    return reach->source[0] != '\0' && strcmp(reach->source, reach->own) != 0;
}

bool join_reach_refuses(const struct join_reach *reach)
{
    const bool may_be_firewall =
        !is_translated(reach) && own_address_is_local(reach->probe.address);

    return reach->verdict == JOIN_UNREACHED && !reach->only_warns &&
           !(reach->unattended && may_be_firewall);
}

void join_reach_explain(const struct join_reach *reach)
{
    const char *address = reach->probe.address;
    const char *admitter = reach->admitter;

    fly_program_say("%snode %s cannot connect back to this machine at %s: %s",
                    join_reach_refuses(reach) ? "" : "warning: ", admitter, address,
                    reach->blocked);
    if (is_translated(reach) && strcmp(address, reach->source) == 0) {
        fly_program_say("cause: this machine is behind NAT: its address is %s, but %s sees %s",
                        reach->own, admitter, reach->source);
        fly_program_say("fix: on a cloud machine, allow these ports in the provider's firewall and "
                        "in the machine's own. Behind a router, forward them to %s, or connect "
                        "the machines with a VPN such as WireGuard, and use its addresses",
                        reach->own);
    } else if (reach->source[0] != '\0' && strcmp(address, reach->source) != 0) {
        fly_program_say("cause: %s does not lead to this machine, or a firewall blocks the ports; "
                        "%s sees this machine as %s",
                        address, admitter, reach->source);
        fly_program_say("fix: join with --advertise %s, or allow the ports", reach->source);
    } else {
        char advice[FIREWALL_ADVICE_SIZE];
        firewall_advise(host_firewall(), firewall_node_ports, advice);
        fly_program_say("cause: a firewall lets this machine connect out, but blocks these ports");
        fly_program_say("fix: allow them from all other nodes, here and on any router in between. "
                        "For all of a node's default ports: %s",
                        advice);
    }
}

#include "node/platform/runtime/keeper/net/requests.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sched.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/proxy_path.h"
#include "proto/base/check.h"

/* TCP states as bits. netinet/tcp.h has their numbers, but conflicts with linux/tcp.h. */
enum {
    ESTABLISHED = 1 << 1,
    FIN_WAIT1 = 1 << 4,
    UNCONNECTED = 1 << 7,
    CLOSE_WAIT = 1 << 8,
    LISTENING = 1 << 10
};
enum { BUFFER_SIZE = 32768, PORT_COUNT = 65536, EPHEMERAL_MIN = 32768 };

struct survey {
    int fd;
    bool udp;        /* lists UDP sockets instead */
    uint32_t states; /* of the connections to list; 0: ESTABLISHED and CLOSE_WAIT */
    int64_t draining_ms;
    const struct upgrades *upgrades; /* not NULL: only unanswered requests are in flight */
    uint8_t listens[PORT_COUNT / 8]; /* one bit per port */
    bool only_listeners;
    uint8_t offers_ipv4[PORT_COUNT / 8];
    bool ipv6_alone;
    bool in_flight;
    bool connected;
    bool proxied;
    bool bound;
    bool offered;
    uint16_t port;     /* in network byte order */
    bool on_localhost; /* something listens there on that port */
};

bool request_unanswered(const struct connection_activity *c, int64_t draining_ms)
{
    if (c->received_ms < 0) {
        return false;
    }
    if (c->sent_ms < 0) {
        return true; /* its first request has no response yet */
    }
    /* waiting, unless this is already a later request */
    return c->received_ms < c->sent_ms && c->sent_ms >= draining_ms;
}

bool request_in_flight(const struct connection_activity *c, int64_t draining_ms)
{
    if (c->sent_ms < 0 || c->received_ms < c->sent_ms) {
        return request_unanswered(c, draining_ms);
    }
    return c->received_ms >= draining_ms && (c->unsent || c->sent_ms < REQUEST_QUIET_MS);
}

/* Links that the program opens lead to other loopback addresses than localhost. */
enum place { LOCALHOST, OTHER_LOOPBACK, OUTSIDE };

static enum place place_of(uint8_t family, const uint32_t words[static 4])
{
    const uint32_t v4 = ntohl(words[family == AF_INET ? 0 : 3]);
    struct in6_addr v6;

    memcpy(&v6, words, sizeof v6);
    if (family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(&v6)) {
        return IN6_IS_ADDR_LOOPBACK(&v6) ? LOCALHOST : OUTSIDE;
    }
    return v4 == INADDR_LOOPBACK                      ? LOCALHOST
           : v4 >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET ? OTHER_LOOPBACK
                                                      : OUTSIDE;
}

/* Either end counts: behind a full backlog, only the caller's end exists. */
static bool is_of_caller(const struct inet_diag_msg *socket)
{
    const enum place near = place_of(socket->idiag_family, socket->id.idiag_src);
    const enum place far = place_of(socket->idiag_family, socket->id.idiag_dst);

    return (near == LOCALHOST && far == OUTSIDE) || (near == OUTSIDE && far == LOCALHOST);
}

/* For an accepted connection. The VM's own processes connect from the address that they dial. */
static bool is_from_elsewhere(const struct inet_diag_msg *socket)
{
    return place_of(socket->idiag_family, socket->id.idiag_dst) == OUTSIDE &&
           memcmp(socket->id.idiag_src, socket->id.idiag_dst, sizeof socket->id.idiag_src) != 0;
}

/* For an accepted connection. Those that the keeper relays lead to localhost, or have a mark. */
static bool is_from_proxy(const struct inet_diag_msg *socket, uint32_t mark)
{
    struct in6_addr far;

    memcpy(&far, socket->id.idiag_dst, sizeof far);
    const bool ipv4 = socket->idiag_family == AF_INET || IN6_IS_ADDR_V4MAPPED(&far);
    return ipv4 && mark == 0 && is_from_elsewhere(socket) &&
           place_of(socket->idiag_family, socket->id.idiag_src) != LOCALHOST &&
           proxy_path_is_caller(ntohl(far.s6_addr32[socket->idiag_family == AF_INET ? 0 : 3]));
}

/* Copies the attribute of this type, as far as it fits. `out` is unchanged if there is none. */
static void read_attribute(const uint8_t *data, size_t size, uint16_t type, void *out, size_t room)
{
    struct rtattr part;

    for (size_t at = sizeof(struct inet_diag_msg); at + sizeof part <= size;
         at += RTA_ALIGN(part.rta_len)) {
        memcpy(&part, data + at, sizeof part);
        if (part.rta_len < sizeof part || at + part.rta_len > size) {
            return;
        }
        const size_t length = part.rta_len - sizeof part;
        if (part.rta_type == type) {
            memcpy(out, data + at + sizeof part, length < room ? length : room);
        }
    }
}

/* The IPv4 listeners are listed first. */
static void inspect_listener(struct survey *survey, const struct inet_diag_msg *socket,
                             bool refuses_ipv4)
{
    const uint16_t port = socket->id.idiag_sport;
    const uint8_t bit = (uint8_t)(1U << port % 8);

    survey->listens[port / 8] |= bit;
    if (place_of(socket->idiag_family, socket->id.idiag_src) != OUTSIDE) {
        survey->on_localhost = survey->on_localhost || port == survey->port;
        return;
    }
    survey->offered = survey->offered || socket->idiag_uid != geteuid();
    if (!refuses_ipv4) {
        survey->offers_ipv4[port / 8] |= bit;
    } else if ((survey->offers_ipv4[port / 8] & bit) == 0) {
        survey->ipv6_alone = true;
    }
}

/* The kernel's times are in ticks, and the proxy may reuse a connection within the tick of the
 * previous response. If the response had come last, a delayed ACK would have followed it. */
static bool was_reused_at_once(const struct tcp_info *info)
{
    return info->tcpi_data_segs_in > 1 && info->tcpi_data_segs_out > 0 &&
           info->tcpi_last_data_recv == info->tcpi_last_data_sent &&
           info->tcpi_last_data_recv == info->tcpi_last_ack_recv;
}

static void inspect(struct survey *survey, const uint8_t *data, size_t size)
{
    struct inet_diag_msg socket;
    struct tcp_info info = {0};
    uint32_t mark = 0;

    memcpy(&socket, data, sizeof socket);
    const uint16_t port = socket.id.idiag_sport;
    if (survey->udp) { /* the keeper has sockets there too */
        survey->bound =
            survey->bound || (ntohs(port) < EPHEMERAL_MIN && socket.idiag_uid != geteuid());
        return;
    }
    if (1 << socket.idiag_state == LISTENING) {
        uint8_t refuses_ipv4 = 0;
        read_attribute(data, size, INET_DIAG_SKV6ONLY, &refuses_ipv4, sizeof refuses_ipv4);
        inspect_listener(survey, &socket, refuses_ipv4 != 0);
        return;
    }
    survey->connected = survey->connected || is_of_caller(&socket);
    if ((survey->listens[port / 8] & 1U << port % 8) == 0) {
        return; /* an outgoing connection */
    }
    survey->connected = survey->connected || is_from_elsewhere(&socket);
    read_attribute(data, size, INET_DIAG_INFO, &info, sizeof info);
    read_attribute(data, size, INET_DIAG_MARK, &mark, sizeof mark);
    survey->proxied = survey->proxied || is_from_proxy(&socket, mark);
    struct connection_activity activity = {
        .received_ms = info.tcpi_data_segs_in > 0 ? (int64_t)info.tcpi_last_data_recv : -1,
        .sent_ms = info.tcpi_data_segs_out > 0 ? (int64_t)info.tcpi_last_data_sent : -1,
        .unsent = info.tcpi_notsent_bytes > 0};
    if (survey->upgrades == NULL) {
        survey->in_flight = survey->in_flight || request_in_flight(&activity, survey->draining_ms);
        return;
    }
    if (is_from_proxy(&socket, mark) && was_reused_at_once(&info)) {
        activity.sent_ms++;
    }
    survey->in_flight = survey->in_flight || (request_unanswered(&activity, survey->draining_ms) &&
                                              !upgrades_include(survey->upgrades, &socket.id));
}

/* The kernel produces each part of the list during recv(), so this never waits. */
static void list_sockets(struct survey *survey, uint8_t family, uint32_t states)
{
    const struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                  .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 {.sdiag_family = family,
                  .sdiag_protocol = survey->udp ? IPPROTO_UDP : IPPROTO_TCP,
                  .idiag_ext = 1 << (INET_DIAG_INFO - 1),
                  .idiag_states = states}};
    uint8_t buffer[BUFFER_SIZE];
    struct nlmsghdr head;
    ssize_t size = send(survey->fd, &request, sizeof request, 0);

    while (size > 0 && (size = recv(survey->fd, buffer, sizeof buffer, MSG_DONTWAIT)) > 0) {
        for (size_t at = 0; at + sizeof head <= (size_t)size; at += NLMSG_ALIGN(head.nlmsg_len)) {
            memcpy(&head, buffer + at, sizeof head);
            if (head.nlmsg_type != SOCK_DIAG_BY_FAMILY || at + head.nlmsg_len > (size_t)size ||
                head.nlmsg_len < sizeof head + sizeof(struct inet_diag_msg)) {
                return; /* the end of the list, or an error */
            }
            inspect(survey, buffer + at + sizeof head, head.nlmsg_len - sizeof head);
        }
    }
}

static void take_survey(struct survey *survey, const struct inside *inside)
{
    if (inside->vm < 0 || inside->on_host || setns(inside->vm, CLONE_NEWNET) != 0) {
        return;
    }
    survey->fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    FLY_CHECK(setns(inside->home, CLONE_NEWNET) == 0);
    if (survey->fd < 0) {
        return;
    }
    list_sockets(survey, AF_INET, survey->udp ? UNCONNECTED : LISTENING);
    list_sockets(survey, AF_INET6, survey->udp ? UNCONNECTED : LISTENING);
    if (!survey->udp && !survey->only_listeners) {
        const uint32_t states = survey->states != 0 ? survey->states : ESTABLISHED | CLOSE_WAIT;
        list_sockets(survey, AF_INET, states);
        list_sockets(survey, AF_INET6, states);
    }
    (void)close(survey->fd);
}

bool requests_in_flight(const struct inside *inside, int64_t draining_ms)
{
    struct survey survey = {.draining_ms = draining_ms};

    take_survey(&survey, inside);
    return survey.in_flight;
}

bool requests_unanswered(const struct inside *inside, const struct upgrades *upgrades,
                         int64_t draining_ms)
{
    struct survey survey = {.draining_ms = draining_ms, .upgrades = upgrades};

    take_survey(&survey, inside);
    return survey.in_flight;
}

bool requests_from_proxy(const struct inside *inside)
{
    struct survey survey = {.states = ESTABLISHED | FIN_WAIT1};

    take_survey(&survey, inside);
    return survey.proxied;
}

bool requests_tcp_offered(const struct inside *inside)
{
    struct survey survey = {.offered = false};

    take_survey(&survey, inside);
    return survey.offered;
}

bool requests_on_localhost(const struct inside *inside, uint16_t port)
{
    struct survey survey = {.port = htons(port)};

    take_survey(&survey, inside);
    return survey.on_localhost;
}

bool requests_ipv6_alone(const struct inside *inside)
{
    struct survey survey = {.only_listeners = true};

    take_survey(&survey, inside);
    return survey.ipv6_alone;
}

bool requests_udp_bound(const struct inside *inside)
{
    struct survey survey = {.udp = true};

    take_survey(&survey, inside);
    return survey.bound;
}

bool requests_connected(const struct inside *inside)
{
    struct survey survey = {.connected = false};

    take_survey(&survey, inside);
    return survey.connected;
}

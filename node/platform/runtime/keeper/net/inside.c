#include "node/platform/runtime/keeper/net/inside.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/routes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/private_subnet.h"

/* Any IPv6 address that is not ::1 reaches only listeners on all addresses. */
#define OWN_ADDRESS_V6 "fd66:6c79::3"

enum { PATIENT_PAUSE_MIN_MS = 20, PATIENT_PAUSE_MAX_MS = 500 };

bool inside_init(struct inside *inside, bool on_host)
{
    *inside = (struct inside){
        .home = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC), .vm = -1, .on_host = on_host};
    return inside->home >= 0;
}

int inside_socket(const struct inside *inside, int family, int type, int protocol)
{
    if (inside->vm < 0) {
        errno = ECONNREFUSED;
        return -1;
    }
    if (setns(inside->vm, CLONE_NEWNET) != 0) {
        return -1;
    }
    int fd = socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
    int error = errno;
    FLY_CHECK(setns(inside->home, CLONE_NEWNET) == 0);
    errno = error;
    return fd;
}

int inside_netlink(const struct inside *inside)
{
    if (inside->on_host) {
        errno = EPERM;
        return -1;
    }
    return inside_socket(inside, AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);
}

static bool route_replies(struct inside *inside)
{
    const int netlink = inside_netlink(inside);

    if (netlink < 0) {
        return false;
    }
    inside->ipv6 = routes_keep_replies(netlink, AF_INET6);
    const bool routed = routes_keep_replies(netlink, AF_INET);
    (void)close(netlink);
    return routed;
}

bool inside_enter(struct inside *inside, pid_t pid)
{
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_RUNNING};
    char path[64];

    (void)snprintf(path, sizeof path, "/proc/%d/ns/net", pid);
    inside->vm = open(path, O_RDONLY | O_CLOEXEC);
    if (inside->on_host) {
        inside->ipv6 = true;
        return inside->vm >= 0;
    }
    int fd = inside->vm >= 0 ? inside_socket(inside, AF_INET, SOCK_DGRAM, 0) : -1;
    if (fd < 0) {
        return false;
    }
    bool up = ioctl(fd, SIOCSIFFLAGS, &lo) == 0;
    (void)close(fd);
    return up && route_replies(inside);
}

void inside_forget(struct inside *inside)
{
    if (inside->vm >= 0) {
        (void)close(inside->vm);
    }
    inside->vm = -1;
}

/* A table of the kernel about the network that this thread is in: proc(5), /proc/net/tcp. What the
 * keeper itself listens on there is for links. */
static uint16_t next_port(FILE *table, uint16_t after, uint16_t best)
{
    char line[512];
    unsigned port = 0;
    unsigned state = 0;
    unsigned user = 0;

    while (table != NULL && fgets(line, sizeof line, table) != NULL) {
        if (sscanf(line, " %*u: %*[0-9A-F]:%x %*s %x %*s %*s %*s %u", &port, &state, &user) == 3 &&
            state == TCP_LISTEN && user != geteuid() && port > after &&
            (best == 0 || port < best)) {
            best = (uint16_t)port;
        }
    }
    return best;
}

uint16_t inside_next_port(const struct inside *inside, uint16_t after)
{
    if (inside->vm < 0 || inside->on_host || setns(inside->vm, CLONE_NEWNET) != 0) {
        return 0;
    }
    FILE *tables[] = {fopen("/proc/thread-self/net/tcp", "re"),
                      fopen("/proc/thread-self/net/tcp6", "re")};
    FLY_CHECK(setns(inside->home, CLONE_NEWNET) == 0);
    uint16_t port = 0;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(tables); i++) {
        port = next_port(tables[i], after, port);
        if (tables[i] != NULL) {
            (void)fclose(tables[i]);
        }
    }
    return port;
}

bool inside_counter(const struct inside *inside, const char *table, const char *key, int skip,
                    uint64_t *out)
{
    char line[512];

    *out = 0;
    (void)snprintf(line, sizeof line, "/proc/thread-self/net/%s", table);
    if (inside->vm < 0 || setns(inside->vm, CLONE_NEWNET) != 0) {
        return false;
    }
    FILE *file = fopen(line, "re");
    FLY_CHECK(setns(inside->home, CLONE_NEWNET) == 0);
    if (file == NULL) {
        return false;
    }
    while (fgets(line, sizeof line, file) != NULL) {
        char *at = strstr(line, key);
        at = at != NULL ? at + strlen(key) : NULL;
        for (int i = 0; at != NULL && i <= skip; i++) {
            *out = strtoull(at, &at, 10);
        }
    }
    (void)fclose(file);
    return true;
}

static union ip_address address_v4(uint32_t address, uint16_t port)
{
    union ip_address at = source_loopback(AF_INET, port);

    at.v4.sin_addr.s_addr = htonl(address);
    return at;
}

int inside_targets(const struct inside *inside, int family, uint16_t port,
                   union ip_address out[static INSIDE_TARGETS_MAX])
{
    const union ip_address own = address_v4(inside->address, port);
    union ip_address v6 = source_loopback(AF_INET6, port);
    int count = 0;

    if (inside->private_localhost) {
        (void)inet_pton(AF_INET6, OWN_ADDRESS_V6, &v6.v6.sin6_addr);
    }
    if (inside->ipv6 && family == AF_INET6) {
        out[count++] = v6;
    }
    out[count++] = inside->private_localhost ? own : source_loopback(AF_INET, port);
    if (inside->ipv6 && family != AF_INET6) {
        out[count++] = v6;
    }
    if (inside->address != 0 && !inside->private_localhost) {
        out[count++] = own;
    }
    return count;
}

union ip_address inside_neighbor(const struct inside *inside)
{
    return inside->address != 0 ? address_v4(PRIVATE_GATEWAY, 0) : source_parse("");
}

static void end(struct dial *dial, int error)
{
    int fd = loop_release(dial->loop, &dial->watch);

    loop_unset(&dial->timer);
    if (error != 0 && fd >= 0) {
        (void)close(fd);
    }
    if (error == 0 && dial->outside) {
        gate_note_use(dial->inside->gate);
    }
    dial->done(dial, error == 0 ? fd : -1, error);
}

/* Returns 0 or errno. */
static int start_connect(struct dial *dial, const union ip_address *to)
{
    const int family = to->any.sa_family;
    const union ip_address loopback = source_loopback(family, 0);
    const union ip_address from = source_in_family(family, &dial->source);
    const bool marked = !source_same_host(to, &loopback);
    const bool binds = (dial->outside && !dial->inside->on_host) || (marked && family == AF_INET6);
    const int mark = ROUTES_KEPT_MARK;
    const int fd = inside_socket(dial->inside, family, SOCK_STREAM, 0);

    if (fd < 0) {
        return errno;
    }
    if ((marked && setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof mark) != 0) ||
        (binds && !source_bind(fd, &from)) ||
        (connect(fd, &to->any, sizeof *to) != 0 && errno != EINPROGRESS)) {
        const int error = errno;
        (void)close(fd);
        return error;
    }
    return loop_watch(dial->loop, &dial->watch, fd, EPOLLOUT) ? 0 : ENOMEM;
}

/* False: the caller has waited long enough. */
static bool wait_for_listener(struct dial *dial)
{
    const int64_t elapsed_ms = fly_clock_boot_ms() - dial->since_ms;
    const int64_t pause_ms = PATIENT_PAUSE_MIN_MS + elapsed_ms / 4;

    if (!dial->patient || elapsed_ms >= DIAL_CALLER_LIMIT_MS ||
        !dial->inside->starting(dial->inside->inbound)) {
        return false;
    }
    dial->attempts = 0;
    loop_set(dial->loop, &dial->timer,
             pause_ms < PATIENT_PAUSE_MAX_MS ? pause_ms : PATIENT_PAUSE_MAX_MS);
    return true;
}

static void try_next_target(struct dial *dial)
{
    union ip_address targets[INSIDE_TARGETS_MAX];
    const int count = inside_targets(dial->inside, dial->source.any.sa_family, dial->port, targets);
    int error = ECONNREFUSED;

    loop_close(dial->loop, &dial->watch);
    while (error != 0 && dial->attempts < count) {
        const union ip_address *to = &targets[dial->attempts++];
        const int result = start_connect(dial, to);
        error = result == 0 || to->any.sa_family == AF_INET ? result : error;
    }
    if (error != 0 && (error != ECONNREFUSED || !wait_for_listener(dial))) {
        end(dial, error);
    }
}

static void on_ready(struct loop_watch *watch, uint32_t events)
{
    struct dial *dial = FLY_CONTAINER(watch, struct dial, watch);
    int error = 0;
    socklen_t size = sizeof error;

    (void)events;
    if (getsockopt(watch->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) {
        error = errno;
    }
    if (error == ECONNREFUSED) {
        try_next_target(dial);
    } else {
        end(dial, error);
    }
}

static void on_late(struct loop_timer *timer)
{
    struct dial *dial = FLY_CONTAINER(timer, struct dial, timer);

    if (dial->watch.fd >= 0) {
        end(dial, ETIMEDOUT);
        return;
    }
    loop_set(dial->loop, timer, DIAL_CALLER_LIMIT_MS); /* a pause of wait_for_listener() is over */
    try_next_target(dial);
}

static void prepare(struct dial *dial, struct loop *loop, const struct inside *inside,
                    uint16_t port)
{
    dial->loop = loop;
    dial->inside = inside;
    dial->port = port;
    dial->since_ms = fly_clock_boot_ms();
    dial->watch = (struct loop_watch){.fd = -1, .ready = on_ready};
    dial->timer.due = on_late;
}

static void begin(struct dial *dial, int default_limit_ms)
{
    if (dial->port == 0 && dial->inside->gate != NULL) {
        dial->port = dial->inside->gate->port;
    }
    loop_set(dial->loop, &dial->timer, dial->limit_ms != 0 ? dial->limit_ms : default_limit_ms);
    try_next_target(dial);
}

void dial_start(struct dial *dial, struct loop *loop, const struct inside *inside, uint16_t port)
{
    prepare(dial, loop, inside, port);
    begin(dial, DIAL_LIMIT_MS);
}

static void on_gate(struct gate_wait *wait, bool ready)
{
    struct dial *dial = FLY_CONTAINER(wait, struct dial, wait);

    if (ready) {
        begin(dial, DIAL_CALLER_LIMIT_MS);
    } else {
        end(dial, ECONNREFUSED);
    }
}

void dial_from(struct dial *dial, struct loop *loop, const struct inside *inside, uint16_t port,
               const union ip_address *source)
{
    prepare(dial, loop, inside, port);
    dial->outside = true;
    dial->source = source_same_host(source, &inside->former_host) ? source_of(-1) : *source;
    dial->wait.done = on_gate;
    if (gate_enter(inside->gate, &dial->wait)) {
        begin(dial, DIAL_CALLER_LIMIT_MS);
    }
}

void dial_for_caller(struct dial *dial, struct loop *loop, const struct inside *inside,
                     uint16_t port, int caller)
{
    const union ip_address source = source_of(caller);

    dial_from(dial, loop, inside, port, &source);
}

void dial_drop(struct dial *dial)
{
    if (dial->loop != NULL) {
        loop_close(dial->loop, &dial->watch);
        loop_unset(&dial->timer);
        gate_leave(&dial->wait);
    }
}

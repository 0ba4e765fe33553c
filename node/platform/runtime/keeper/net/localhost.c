#include "node/platform/runtime/keeper/net/localhost.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter_ipv4.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/net/devices.h"
#include "node/platform/runtime/keeper/net/ethernet.h"
#include "node/platform/runtime/keeper/net/proxy_path.h"
#include "node/platform/runtime/keeper/net/requests.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#define ADDRESS "127.255.0.1" /* LOCALHOST_KEEPER */
#define ARRIVES "iifname \"" ETHERNET_DEVICE "\" "

enum { PORT = 2 }; /* as in the rules. The program cannot bind this port to all addresses. */
enum { REVIEW_MIN_MS = 250, REVIEW_MAX_MS = 30000 };

/* A transparent proxy would need no connection tracking, but its sockets would occupy the port that
 * the program is about to bind. */
static const char rules[] =
    "table ip flylight { "
    "chain untracked { type filter hook output priority -300; oifname \"lo\" notrack; }; "
    "chain unheard { type nat hook prerouting priority -100; " ARRIVES
    "socket wildcard <= 1 accept; " ARRIVES "meta l4proto tcp dnat to " ADDRESS ":2; " ARRIVES
    "meta l4proto udp dnat to 127.0.0.1; }; }";

/* The callers are those of proxy_path_is_caller. */
static const char service_rules[] =
    "table ip flylight { chain unheard { type nat hook prerouting priority -99; "
    "ip saddr " PRIVATE_SUBNET_TEXT " ip saddr != 172.23.255.254 accept; "
    "socket wildcard <= 1 accept; " ARRIVES "ip daddr " PRIVATE_SUBNET_TEXT
    " tcp flags syn dnat to " ADDRESS ":2; }; }";

static void dial_in(struct relay *relay, struct dial *dial, int caller)
{
    const struct localhost *l = FLY_CONTAINER(relay, struct localhost, relay);
    struct sockaddr_in to = {.sin_port = 0};
    socklen_t size = sizeof to;

    if (getsockopt(caller, IPPROTO_IP, SO_ORIGINAL_DST, &to, &size) != 0 ||
        ntohl(to.sin_addr.s_addr) != l->inside->address) {
        dial->done(dial, -1, ECONNREFUSED);
        return;
    }
    /* The proxy follows a program that has chosen another web port by itself. */
    const union ip_address from = source_of(caller);
    const bool is_web =
        ntohs(to.sin_port) == l->web_port && proxy_path_is_caller(ntohl(from.v4.sin_addr.s_addr));
    dial->patient = true;
    dial_from(dial, relay->loop, l->inside, is_web ? 0 : ntohs(to.sin_port), &from);
}

static void log_failure(const struct localhost *l, const char *why)
{
    char text[200];

    (void)snprintf(text, sizeof text, "%s: %s",
                   l->needs_ipv6 ? "the proxy cannot reach ports that listen only on IPv6"
                                 : "links cannot reach ports that listen only on localhost",
                   why);
    output_say(l->relay.output, text);
}

static void on_ended(struct child *child, int status)
{
    struct localhost *l = FLY_CONTAINER(child, struct localhost, nft);

    if (WIFEXITED(status) && WEXITSTATUS(status) != 0) {
        log_failure(l, WEXITSTATUS(status) == CHILD_NOT_RUN
                           ? "nft is not installed: apt install nftables"
                           : "the kernel needs the modules nft_socket and nft_nat");
    }
    l->changed(l);
}

static void on_timer(struct loop_timer *timer)
{
    localhost_review(FLY_CONTAINER(timer, struct localhost, timer));
}

void localhost_init(struct localhost *l, struct loop *loop, struct output *output)
{
    l->relay = (struct relay){.loop = loop, .dial = dial_in, .output = output};
    relay_init(&l->relay, RELAY_FILES);
    l->nft.ended = on_ended;
    l->timer.due = on_timer;
}

static bool listen_inside(struct localhost *l)
{
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(PORT), .sin_addr.s_addr = htonl(LOCALHOST_KEEPER)};
    const int fd = inside_socket(l->inside, AF_INET, SOCK_STREAM, 0);

    if (fd < 0) {
        return false;
    }
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, SOMAXCONN) != 0) {
        (void)close(fd);
        return false;
    }
    return relay_serve(&l->relay, fd);
}

static void load_rules(struct localhost *l)
{
    const char *const argv[] = {"nft", l->needs_ipv6 ? service_rules : rules, NULL};
    const struct child_way way = {.argv = argv};

    if (!listen_inside(l) || setns(l->inside->vm, CLONE_NEWNET) != 0) {
        log_failure(l, strerror(errno));
        return;
    }
    const bool started = devices_configure(ETHERNET_DEVICE, "route_localnet", "1") &&
                         child_start(l->children, &l->nft, &way);
    const int error = errno;
    FLY_CHECK(setns(l->inside->home, CLONE_NEWNET) == 0);
    if (!started) {
        log_failure(l, strerror(error));
    }
}

void localhost_open(struct localhost *l)
{
    l->watches = l->inside->private_localhost && !l->needs_ipv6;
    if (l->watches) {
        l->began_ms = fly_clock_boot_ms();
        loop_set(l->relay.loop, &l->timer, REVIEW_MIN_MS);
    } else {
        load_rules(l);
    }
}

void localhost_review(struct localhost *l)
{
    if (!l->watches) {
        return;
    }
    if (requests_ipv6_alone(l->inside)) {
        l->needs_ipv6 = true;
        localhost_open(l);
        return;
    }
    const int64_t pause_ms = REVIEW_MIN_MS + (fly_clock_boot_ms() - l->began_ms) / 4;
    loop_set(l->relay.loop, &l->timer, pause_ms < REVIEW_MAX_MS ? pause_ms : REVIEW_MAX_MS);
}

void localhost_shut(struct localhost *l)
{
    l->watches = false;
    loop_unset(&l->timer);
    relay_finish(&l->relay);
    if (l->nft.pid != 0) {
        (void)kill(l->nft.pid, SIGKILL);
    }
}

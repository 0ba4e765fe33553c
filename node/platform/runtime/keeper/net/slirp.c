#include "node/platform/runtime/keeper/net/slirp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/routes.h"
#include "node/platform/runtime/keeper/net/subnet.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { BACKOFF_MIN_MS = 100, BACKOFF_MAX_MS = 10000 };

/* Releases the pipes and, unless the VM has ended, schedules a restart. */
static void handle_exit(struct slirp *slirp, const char *why)
{
    const bool was_ready = !slirp->starting && !slirp->down;
    char text[160];

    slirp->starting = false;
    loop_close(slirp->loop, &slirp->ready);
    if (slirp->exit_fd >= 0) {
        (void)close(slirp->exit_fd);
        slirp->exit_fd = -1;
    }
    if (slirp->vm == 0) {
        return;
    }
    if (was_ready) { /* what the device has received is no longer known */
        gate_note_use(slirp->inside->gate);
    }
    if (!slirp->down) {
        slirp->down = true;
        (void)snprintf(text, sizeof text, "this VM has no outbound network: %s", why);
        output_say(slirp->output, text);
    }
    if (fly_clock_boot_ms() - slirp->started_ms > BACKOFF_MAX_MS) {
        slirp->backoff_ms = BACKOFF_MIN_MS;
    }
    loop_set(slirp->loop, &slirp->restart, slirp->backoff_ms);
    slirp->backoff_ms =
        2 * slirp->backoff_ms < BACKOFF_MAX_MS ? 2 * slirp->backoff_ms : BACKOFF_MAX_MS;
}

static void on_ended(struct child *child, int status)
{
    struct slirp *slirp = FLY_CONTAINER(child, struct slirp, process);

    handle_exit(slirp, WIFEXITED(status) && WEXITSTATUS(status) == CHILD_NOT_RUN
                           ? "slirp4netns is not installed: apt install slirp4netns"
                           : "slirp4netns exited and will be restarted");
    slirp->changed(slirp);
}

/* slirp4netns leaves this to router advertisements, which come after the program has started. */
static void configure_ipv6(const struct inside *inside)
{
    const union ip_address address = source_parse(SUBNET_ADDRESS_V6);
    const union ip_address gateway = source_parse(SUBNET_GATEWAY_V6);
    const int netlink = inside_netlink(inside);
    struct ifreq device = {.ifr_name = SLIRP_DEVICE};

    if (netlink < 0) {
        return;
    }
    if (ioctl(netlink, SIOCGIFINDEX, &device) == 0) {
        (void)routes_add_ipv6(netlink, (uint32_t)device.ifr_ifindex, &address.v6.sin6_addr,
                              &gateway.v6.sin6_addr);
    }
    (void)close(netlink);
}

/* In place of --configure, which would give the replica a second address. */
static void bring_up(const struct slirp *slirp)
{
    const int netlink = inside_netlink(slirp->inside);
    struct ifreq device = {.ifr_name = SLIRP_DEVICE, .ifr_mtu = SLIRP_MTU};

    if (netlink < 0) {
        return;
    }
    (void)ioctl(netlink, SIOCSIFMTU, &device);
    device.ifr_flags = IFF_UP | IFF_BROADCAST | IFF_MULTICAST;
    (void)ioctl(netlink, SIOCSIFFLAGS, &device);
    if (ioctl(netlink, SIOCGIFINDEX, &device) == 0) {
        (void)routes_set(netlink, &(struct route){.to = slirp->subnet,
                                                  .bits = 24,
                                                  .device = (uint32_t)device.ifr_ifindex});
    }
    (void)close(netlink);
}

static void on_ready(struct loop_watch *watch, uint32_t events)
{
    struct slirp *slirp = FLY_CONTAINER(watch, struct slirp, ready);

    loop_close(slirp->loop, watch);
    if ((events & EPOLLIN) == 0) {
        return; /* on_ended() follows */
    }
    if (slirp->inside->address != 0) {
        bring_up(slirp);
    }
    if (slirp->ipv6) {
        configure_ipv6(slirp->inside);
    }
    if (slirp->down) {
        output_say(slirp->output, "slirp4netns was restarted: outgoing connections work again");
    }
    slirp->down = false;
    slirp->starting = false;
    slirp->changed(slirp);
}

static void spawn(struct loop_timer *timer)
{
    struct slirp *slirp = FLY_CONTAINER(timer, struct slirp, restart);
    char userns[64];
    char pid[32];
    int ready[2] = {-1, -1};
    int end[2] = {-1, -1};
    char cidr[32];
    char mtu[16];

    slirp->ipv6 = slirp->inside->ipv6 && subnet_host_has_ipv6();
    const uint32_t subnet = subnet_choose("/proc/net/route");
    slirp->subnet = subnet;
    const char *argv[] = {"slirp4netns",
                          mtu,
                          "--disable-host-loopback",
                          "--disable-dns",
                          "--enable-sandbox",
                          "--enable-seccomp",
                          "--ready-fd=3",
                          "--exit-fd=4",
                          cidr,
                          userns,
                          pid,
                          SLIRP_DEVICE,
                          NULL,
                          NULL,
                          NULL};
    const char **option = &argv[FLY_ARRAY_COUNT(argv) - 3];
    if (slirp->inside->address == 0) {
        *option++ = "--configure";
    }
    *option = slirp->ipv6 ? "--enable-ipv6" : NULL;
    (void)snprintf(mtu, sizeof mtu, "--mtu=%d", SLIRP_MTU);
    (void)snprintf(cidr, sizeof cidr, "--cidr=%u.%u.%u.0/24", subnet >> 24, subnet >> 16 & 0xff,
                   subnet >> 8 & 0xff);
    (void)snprintf(userns, sizeof userns, "--userns-path=/proc/%d/ns/user", slirp->vm);
    if (slirp->host_ids) { /* the default, in place of the option */
        (void)snprintf(userns, sizeof userns, "--netns-type=pid");
    }
    (void)snprintf(pid, sizeof pid, "%d", slirp->vm);
    slirp->started_ms = fly_clock_boot_ms();
    const bool piped = pipe2(ready, O_CLOEXEC) == 0 &&
                       loop_watch(slirp->loop, &slirp->ready, ready[0], EPOLLIN) &&
                       pipe2(end, O_CLOEXEC) == 0;
    const struct child_way way = {.argv = argv, .fds = {0, 0, 0, ready[1], end[0]}};
    slirp->exit_fd = end[1];
    slirp->starting = piped && child_start(slirp->children, &slirp->process, &way);
    if (!slirp->starting) {
        handle_exit(slirp, strerror(errno));
    }
    for (int i = STDERR_FILENO + 1; i < CHILD_FDS; i++) {
        if (way.fds[i] >= 0) {
            (void)close(way.fds[i]);
        }
    }
}

void slirp_start(struct slirp *slirp, pid_t vm)
{
    slirp->process.ended = on_ended;
    slirp->ready = (struct loop_watch){.fd = -1, .ready = on_ready};
    slirp->restart.due = spawn;
    slirp->vm = vm;
    slirp->down = false;
    slirp->backoff_ms = BACKOFF_MIN_MS;
    ping_watch_begin(&slirp->pings, slirp->loop, slirp->inside, slirp->output);
    spawn(&slirp->restart);
}

/* Whether anything but router and neighbour advertisements has come from the outside. */
static bool has_received(const struct inside *inside)
{
    uint64_t packets = 0;
    uint64_t advertisements = 0;

    (void)inside_counter(inside, "dev_snmp6/" SLIRP_DEVICE, "Icmp6InMsgs", 0, &advertisements);
    return inside->vm >= 0 && (!inside_counter(inside, "dev", SLIRP_DEVICE ":", 1, &packets) ||
                               packets > advertisements);
}

void slirp_stop(struct slirp *slirp)
{
    if (slirp->vm != 0 && has_received(slirp->inside)) { /* the device ends with the process */
        gate_note_use(slirp->inside->gate);
    }
    ping_watch_end(&slirp->pings);
    slirp->vm = 0;
    loop_unset(&slirp->restart);
    if (slirp->process.pid != 0) {
        (void)kill(slirp->process.pid, SIGKILL);
    }
}

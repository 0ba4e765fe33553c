#include "node/platform/runtime/keeper/net/host_router.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/netlink.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/state.h"
#include "node/platform/runtime/keeper/net/devices.h"
#include "node/platform/runtime/keeper/net/routes.h"
#include "proto/base/check.h"
#include "proto/base/private_subnet.h"

#define OWN_NAMESPACE "/proc/thread-self/ns/net"
#define HOLDER "holder."
#define CURRENT "current"

static void close_keeping_errno(int fd)
{
    const int error = errno;

    if (fd >= 0) {
        (void)close(fd);
    }
    errno = error;
}

static bool replace_link(const struct host_router *router, const char *name, const char *target)
{
    (void)unlinkat(router->directory, name, 0);
    return symlinkat(target, router->directory, name) == 0;
}

bool host_router_note(const struct host_router *router, const char *name)
{
    return host_router_has_note(router, name) || replace_link(router, name, router->id);
}

bool host_router_has_note(const struct host_router *router, const char *name)
{
    char id[ROUTER_ID_SIZE] = "";

    return readlinkat(router->directory, name, id, sizeof id - 1) > 0 &&
           strcmp(id, router->id) == 0;
}

/* The kernel reuses the inode numbers of namespaces, but not their cookies. */
static bool identify(struct host_router *router)
{
    const int fd = host_router_socket(router, AF_UNIX, SOCK_DGRAM, 0);
    char boot_id[STATE_BOOT_SIZE];
    uint64_t cookie = 0;
    socklen_t size = sizeof cookie;
    struct stat info;

    const bool known = fd >= 0 && fstat(router->fd, &info) == 0;
    if (known) {
        (void)getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &size); /* since Linux 5.14 */
        state_read_boot_id(boot_id);
        (void)snprintf(router->id, sizeof router->id, "%s:%llu:%llu", boot_id,
                       (unsigned long long)info.st_ino, (unsigned long long)cookie);
    }
    close_keeping_errno(fd);
    return known;
}

/* The holder may have ended, and its process id may belong to any other program now. */
static bool join(struct host_router *router, const char *link)
{
    struct stat any;
    struct stat info;

    if (fstat(router->home, &any) != 0 || fstatat(router->directory, link, &info, 0) != 0 ||
        info.st_dev != any.st_dev) {
        return false;
    }
    router->fd = openat(router->directory, link, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (router->fd >= 0 && identify(router) && host_router_has_note(router, CURRENT)) {
        return true;
    }
    close_keeping_errno(router->fd);
    router->fd = -1;
    return false;
}

/* False: errno. A lack of descriptors or memory must not look like the end of all holders. */
static bool find(struct host_router *router)
{
    const int fd = openat(router->directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *all = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *entry = NULL;
    int error = 0;

    if (all == NULL) {
        close_keeping_errno(fd);
        return false;
    }
    while (router->fd < 0 && error == 0 && (entry = readdir(all)) != NULL) {
        errno = 0;
        if (strncmp(entry->d_name, HOLDER, strlen(HOLDER)) != 0 || join(router, entry->d_name)) {
            continue;
        }
        error = errno == EMFILE || errno == ENFILE || errno == ENOMEM ? errno : 0;
        if (error == 0) {
            (void)unlinkat(router->directory, entry->d_name, 0);
        }
    }
    (void)closedir(all);
    errno = error;
    return error == 0;
}

/* Routes the subnet, or its first part, to a new TUN device. Returns its descriptor; -1: errno. */
static int add_subnet_device(const char *name, int flags, uint8_t bits, uint32_t metric)
{
    const int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    const int fd = netlink >= 0 ? devices_open_tun(name, flags) : -1;
    const struct route subnet = {PRIVATE_SUBNET, bits,
                                 fd >= 0 ? devices_bring_up(netlink, name) : 0, .metric = metric};
    const bool routed = subnet.device != 0 && devices_configure(name, "rp_filter", "0") &&
                        routes_set(netlink, &subnet);

    close_keeping_errno(netlink);
    close_keeping_errno(routed ? -1 : fd);
    return routed ? fd : -1;
}

/* The carrier reads whole TCP bursts without checksums, as a network card would. */
int host_router_add_hosts(const struct host_router *router)
{
    const unsigned long offloads = TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO_ECN;

    if (!host_router_enter(router)) {
        return -1;
    }
    const int fd = add_subnet_device(ROUTER_HOSTS, IFF_VNET_HDR, PRIVATE_SUBNET_BITS, 0);
    host_router_leave(router);
    if (fd >= 0) {
        (void)ioctl(fd, TUNSETOFFLOAD, offloads);
    }
    return fd;
}

int host_router_add_names(const struct host_router *router)
{
    enum { NAMES_BITS = 19 };
    _Static_assert(1 << (32 - NAMES_BITS) == PRIVATE_REPLICAS_FIRST, "the names have a prefix");

    if (!host_router_enter(router)) {
        return -1;
    }
    const int fd = add_subnet_device(ROUTER_NAMES, 0, NAMES_BITS, 0);
    host_router_leave(router);
    return fd;
}

/* In the new namespace, which has inherited the host's IPv4 settings. Strict reverse-path filtering
 * drops the packets of a replica that uses another's address. */
static bool furnish(void)
{
    const int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

    (void)devices_set("ipv6/conf/default/disable_ipv6", "1");
    bool ok = netlink >= 0 && devices_set("ipv4/ip_forward", "0") &&
              devices_configure("default", "forwarding", "0") &&
              devices_configure("all", "rp_filter", "0") &&
              devices_configure("default", "rp_filter", "1") &&
              devices_configure("all", "ignore_routes_with_linkdown", "0") &&
              devices_configure("default", "ignore_routes_with_linkdown", "0") &&
              devices_configure("all", "send_redirects", "0") &&
              devices_configure("default", "send_redirects", "0") &&
              devices_configure("all", "accept_source_route", "0");
    const int down = ok ? add_subnet_device(ROUTER_HOSTS_DOWN, 0, PRIVATE_SUBNET_BITS, 1) : -1;
    ok = down >= 0 && ioctl(down, TUNSETPERSIST, 1) == 0;
    close_keeping_errno(down);
    const uint32_t loopback = ok ? devices_bring_up(netlink, "lo") : 0;
    ok = loopback != 0 && devices_add_address(netlink, loopback, PRIVATE_GATEWAY, 32);
    close_keeping_errno(netlink);
    return ok;
}

static bool create(struct host_router *router)
{
    if (unshare(CLONE_NEWNET) != 0) {
        return false;
    }
    router->fd = open(OWN_NAMESPACE, O_RDONLY | O_CLOEXEC);
    const bool furnished = router->fd >= 0 && furnish();
    host_router_leave(router);
    return furnished && identify(router) && host_router_note(router, CURRENT);
}

static bool hold(const struct host_router *router, bool holds)
{
    char name[64];
    char target[64];

    (void)snprintf(name, sizeof name, HOLDER "%s", router->holder);
    (void)snprintf(target, sizeof target, "/proc/%d/fd/%d", (int)getpid(), router->fd);
    return holds ? replace_link(router, name, target) : unlinkat(router->directory, name, 0) == 0;
}

bool host_router_open(struct host_router *router, const char *directory, const char *holder)
{
    (void)mkdir(directory, 0700);
    *router = (struct host_router){.fd = -1,
                                   .home = open(OWN_NAMESPACE, O_RDONLY | O_CLOEXEC),
                                   .directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                                   .holder = holder};
    const bool ok = router->home >= 0 && router->directory >= 0 &&
                    flock(router->directory, LOCK_EX) == 0 && find(router) &&
                    (router->fd >= 0 || create(router)) && hold(router, true);
    const int error = errno;

    if (router->directory >= 0) {
        (void)flock(router->directory, LOCK_UN);
    }
    if (!ok) {
        close_keeping_errno(router->fd);
        close_keeping_errno(router->home);
        close_keeping_errno(router->directory);
        router->fd = -1;
    }
    errno = error;
    return ok;
}

void host_router_close(struct host_router *router)
{
    if (router->fd >= 0) {
        (void)hold(router, false);
        (void)close(router->fd);
        (void)close(router->home);
        (void)close(router->directory);
        router->fd = -1;
    }
}

bool host_router_enter(const struct host_router *router)
{
    return setns(router->fd, CLONE_NEWNET) == 0;
}

void host_router_leave(const struct host_router *router)
{
    const int error = errno;

    FLY_CHECK(setns(router->home, CLONE_NEWNET) == 0);
    errno = error;
}

int host_router_socket(const struct host_router *router, int family, int type, int protocol)
{
    if (!host_router_enter(router)) {
        return -1;
    }
    const int fd = socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
    host_router_leave(router);
    return fd;
}

void host_router_drop_note(const struct host_router *router, const char *name)
{
    (void)unlinkat(router->directory, name, 0);
}

int host_router_listen(const struct host_router *router)
{
    const struct sockaddr_nl group = {.nl_family = AF_NETLINK, .nl_groups = 1};
    const int fd = host_router_socket(router, AF_NETLINK, SOCK_RAW, NETLINK_USERSOCK);

    if (fd >= 0 && bind(fd, (const struct sockaddr *)&group, sizeof group) != 0) {
        close_keeping_errno(fd);
        return -1;
    }
    return fd;
}

void host_router_announce(const struct host_router *router)
{
    const struct sockaddr_nl group = {.nl_family = AF_NETLINK, .nl_groups = 1};
    const int fd = host_router_socket(router, AF_NETLINK, SOCK_RAW, NETLINK_USERSOCK);

    if (fd >= 0) {
        (void)sendto(fd, "", 1, 0, (const struct sockaddr *)&group, sizeof group);
        (void)close(fd);
    }
}

bool host_router_is_shared(const struct host_router *router)
{
    const int fd = openat(router->directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *all = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *entry = NULL;
    bool shared = false;

    if (all == NULL) {
        close_keeping_errno(fd);
        return true;
    }
    while (!shared && (entry = readdir(all)) != NULL) {
        shared = strncmp(entry->d_name, HOLDER, strlen(HOLDER)) == 0 &&
                 strcmp(entry->d_name + strlen(HOLDER), router->holder) != 0 &&
                 faccessat(router->directory, entry->d_name, F_OK, 0) == 0;
    }
    (void)closedir(all);
    return shared;
}

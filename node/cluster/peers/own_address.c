#include "node/cluster/peers/own_address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/sockets.h"

enum { LOOK_MS = 200, LIST_SIZE = 160 };

/* Returns the size of *out, or 0 if `host` is malformed. */
static socklen_t socket_address(const char *host, uint16_t port, union ip_address *out)
{
    *out = (union ip_address){.v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)}};
    if (inet_pton(AF_INET6, host, &out->v6.sin6_addr) == 1) {
        return sizeof out->v6;
    }
    out->v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port)};
    return inet_pton(AF_INET, host, &out->v4.sin_addr) == 1 ? sizeof out->v4 : 0;
}

/* Anything but "no such address" is for those to tell who listen. */
bool own_address_is_local(const char *host)
{
    union ip_address at;
    const socklen_t size = socket_address(host, 0, &at);
    const int fd = socket(at.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool missing = fd >= 0 && bind(fd, &at.any, size) != 0 && errno == EADDRNOTAVAIL;

    if (fd >= 0) {
        (void)close(fd);
    }
    return !missing;
}

bool own_address_is_public(const char *host)
{
    union ip_address at;

    return socket_address(host, 0, &at) != 0 && !lan_networks_contain(LAN_RANGES, &at);
}

bool own_address_toward(const char *host, char out[static CONFIG_HOST_SIZE])
{
    union ip_address at;
    struct config_address source;
    socklen_t size = socket_address(host, CONFIG_RPC_PORT, &at);
    const int family = at.any.sa_family;
    const int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool known =
        fd >= 0 && connect(fd, &at.any, size) == 0 && getsockname(fd, &at.any, &size) == 0 &&
        inet_ntop(family, family == AF_INET ? (void *)&at.v4.sin_addr : (void *)&at.v6.sin6_addr,
                  out, CONFIG_HOST_SIZE) != NULL &&
        config_host_parse(out, &source) && !source.any && !source.loopback;

    if (fd >= 0) {
        (void)close(fd);
    }
    if (!known) {
        out[0] = '\0';
    }
    return known;
}

static bool is_missing(const struct config_address *a)
{
    return !a->any && a->host[0] != '\0' && !own_address_is_local(a->host);
}

static const struct config_address *find_missing(const struct config_run *run)
{
    const struct config_address *const all[] = {&run->rpc, &run->gossip, &run->pub};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(all); i++) {
        if (is_missing(all[i])) {
            return all[i];
        }
    }
    return NULL;
}

/* Those that others could reach: "10.0.0.9, fd00::9"; as many as fit. */
static void list_addresses(char out[static LIST_SIZE])
{
    struct ifaddrs *all = NULL;
    size_t size = 0;

    (void)snprintf(out, LIST_SIZE, "none");
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        char text[INET6_ADDRSTRLEN] = "";
        if (at->ifa_addr == NULL || (at->ifa_flags & IFF_LOOPBACK) != 0) {
            continue;
        }
        if (at->ifa_addr->sa_family == AF_INET) {
            (void)inet_ntop(AF_INET, &((const struct sockaddr_in *)at->ifa_addr)->sin_addr, text,
                            sizeof text);
        } else if (at->ifa_addr->sa_family == AF_INET6) {
            const struct in6_addr *ip = &((const struct sockaddr_in6 *)at->ifa_addr)->sin6_addr;
            if (!IN6_IS_ADDR_LINKLOCAL(ip)) {
                (void)inet_ntop(AF_INET6, ip, text, sizeof text);
            }
        }
        if (text[0] != '\0' && size + strlen(text) + 3 < LIST_SIZE) {
            fly_text_append(out, LIST_SIZE, &size, "%s%s", size > 0 ? ", " : "", text);
        }
    }
    freeifaddrs(all);
}

bool own_address_main(char out[static CONFIG_HOST_SIZE])
{
    static const char anywhere[] = "192.0.2.255"; /* reserved for documentation */
    struct ifaddrs *all = NULL;
    size_t count = 0;

    if (own_address_toward(anywhere, out)) {
        return true;
    }
    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next) {
        if (at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET &&
            (at->ifa_flags & IFF_LOOPBACK) == 0) {
            (void)inet_ntop(AF_INET, &((const struct sockaddr_in *)at->ifa_addr)->sin_addr, out,
                            CONFIG_HOST_SIZE);
            count++;
        }
    }
    freeifaddrs(all);
    return count == 1;
}

bool own_address_is_translated(const struct settings_found *now, const struct settings_found *last,
                               const char *source)
{
    if (strcmp(now->address, last->address) == 0 ||
        (now->name[0] != '\0' && strcmp(now->name, last->name) == 0)) {
        return last->nat;
    }
    return own_address_is_public(now->address) && !own_address_is_public(source);
}

static void move_listeners(struct config_run *run, const char *host)
{
    struct config_address *const all[] = {&run->rpc, &run->gossip, &run->pub, &run->http.address};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(all); i++) {
        if (strcmp(all[i]->host, run->advertise) == 0) {
            (void)fly_copy_string(all[i]->host, sizeof all[i]->host, host);
        }
    }
}

void own_address_move(struct config_run *run, const char *host)
{
    move_listeners(run, host);
    (void)fly_copy_string(run->advertise, sizeof run->advertise, host);
}

void own_address_move_stored(struct node_settings *stored, const char *host)
{
    struct config_address rpc;

    if (config_address_parse(stored->rpc, CONFIG_RPC_PORT, &rpc) &&
        strcmp(rpc.host, stored->advertise) == 0) {
        config_address_format(host, rpc.port, stored->rpc);
    }
    (void)fly_copy_string(stored->advertise, sizeof stored->advertise, host);
}

/* Sets run->local. Returns an address that is still missing, or NULL. */
static const char *settle(struct config_run *run, const struct settings_found *last,
                          const struct settings_found *found)
{
    char source[CONFIG_HOST_SIZE] = "";

    memcpy(run->local, run->advertise, sizeof run->local);
    if (own_address_is_local(run->advertise)) {
        /* nothing to translate */
    } else if (!run->rpc.any && strcmp(run->rpc.host, run->advertise) != 0) {
        memcpy(run->local, run->rpc.host, sizeof run->local);
    } else {
        const bool routed = own_address_toward(run->advertise, source);
        if (own_address_is_translated(found, last, source)) {
            if (!routed) {
                return run->advertise;
            }
            memcpy(run->local, source, sizeof run->local);
        }
    }
    move_listeners(run, run->local);
    const struct config_address *missing = find_missing(run);
    return missing != NULL ? missing->host : NULL;
}

enum fly_status own_address_wait(struct config_run *run, const struct settings_found *last,
                                 struct settings_found *found, int64_t timeout_ms,
                                 struct fly_error *error)
{
    const int64_t until_ms = fly_clock_boot_ms() + timeout_ms;
    const struct config_run told = *run;
    char has[LIST_SIZE];

    (void)fly_copy_string(found->address, sizeof found->address, run->advertise);
    const char *missing = settle(run, last, found);
    if (missing != NULL && timeout_ms > 0) {
        list_addresses(has);
        fly_log_warn("node.waits_for_address", F_STR("address", missing), F_STR("host_has", has),
                     F_I64("ms", timeout_ms));
    }
    while (missing != NULL && fly_clock_boot_ms() < until_ms) {
        (void)poll(NULL, 0, LOOK_MS);
        *run = told;
        missing = settle(run, last, found);
    }
    if (missing == NULL) {
        found->nat = strcmp(run->local, run->advertise) != 0;
        return FLY_OK;
    }
    list_addresses(has);
    return fly_error_set(error, FLY_UNAVAILABLE,
                         "%s is not an address of this host, which has: %s; if the address "
                         "changed, start with --advertise ADDR; behind NAT, add --rpc LOCAL_ADDR",
                         missing, has);
}

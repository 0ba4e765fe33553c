#include "node/platform/runtime/keeper/net/slirp_flows.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/private_subnet.h"

enum { MAPPED_DIGITS = 24 }; /* in front of the IPv4 address of an IPv6 socket */

static int compare(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(struct route_flow));
}

/* Reads " ADDRESS:PORT" in hex, and moves `at` behind it. False: the address is not IPv4. */
static bool read_end(char **at, uint32_t *address, uint16_t *port)
{
    char mapped[MAPPED_DIGITS + 1];

    (void)snprintf(mapped, sizeof mapped, "%016X%08X", 0U, htonl(UINT16_MAX));
    *at += strspn(*at, " ");
    *at += strncmp(*at, mapped, MAPPED_DIGITS) == 0 ? MAPPED_DIGITS : 0;
    if (strcspn(*at, ":") != 2 * sizeof *address) {
        return false;
    }
    *address = ntohl((uint32_t)strtoul(*at, at, 16));
    if (**at != ':') {
        return false;
    }
    *port = (uint16_t)strtoul(*at + 1, at, 16);
    return true;
}

/* A line of /proc/net/tcp begins with "NUMBER: ADDRESS:PORT ADDRESS:PORT STATE". */
static bool read_flow(char *line, uint32_t own, struct route_flow *out)
{
    char *at = strchr(line, ':');
    uint32_t from = 0;

    if (at == NULL) {
        return false;
    }
    at++;
    return read_end(&at, &from, &out->from_port) && read_end(&at, &out->to, &out->to_port) &&
           strtol(at, NULL, 16) != TCP_TIME_WAIT && from == own && out->to != 0 &&
           !private_contains(out->to);
}

static void read_table(const char *name, uint32_t protocol, uint32_t own, struct slirp_flows *out)
{
    char path[40];
    char line[256];
    struct route_flow flow = {.protocol = protocol};

    (void)snprintf(path, sizeof path, "/proc/thread-self/net/%s", name);
    FILE *table = fopen(path, "re");
    if (table == NULL) {
        return;
    }
    while (fgets(line, sizeof line, table) != NULL) {
        if (read_flow(line, own, &flow)) {
            out->list = reallocarray(out->list, out->count + 1, sizeof flow);
            FLY_CHECK(out->list != NULL);
            out->list[out->count++] = flow;
        }
    }
    (void)fclose(table);
}

/* False: they are unknown. */
static bool list_sockets(const struct inside *inside, struct slirp_flows *out)
{
    *out = (struct slirp_flows){.count = 0};
    if (setns(inside->vm, CLONE_NEWNET) != 0) {
        return false;
    }
    read_table("tcp", IPPROTO_TCP, inside->address, out);
    read_table("tcp6", IPPROTO_TCP, inside->address, out);
    read_table("udp", IPPROTO_UDP, inside->address, out);
    read_table("udp6", IPPROTO_UDP, inside->address, out);
    FLY_CHECK(setns(inside->home, CLONE_NEWNET) == 0);
    if (out->count > 0) {
        qsort(out->list, out->count, sizeof out->list[0], compare);
    }
    return true;
}

void slirp_flows_keep(struct slirp_flows *flows, const struct inside *inside, int netlink)
{
    struct slirp_flows open;

    slirp_flows_prune(flows, inside, netlink);
    if (list_sockets(inside, &open)) {
        slirp_flows_fini(flows);
        *flows = open;
    }
    for (size_t i = 0; i < flows->count; i++) {
        (void)routes_add_flow_rule(netlink, &flows->list[i], SLIRP_FLOWS_TABLE);
    }
}

void slirp_flows_prune(struct slirp_flows *flows, const struct inside *inside, int netlink)
{
    struct slirp_flows open;
    size_t kept = 0;

    if (flows->count == 0 || !list_sockets(inside, &open)) {
        return;
    }
    for (size_t i = 0; i < flows->count; i++) {
        const struct route_flow *flow = &flows->list[i];
        if (open.count > 0 && bsearch(flow, open.list, open.count, sizeof *flow, compare) != NULL) {
            flows->list[kept++] = *flow;
        } else {
            (void)routes_remove_flow_rule(netlink, flow, SLIRP_FLOWS_TABLE);
        }
    }
    flows->count = kept;
    slirp_flows_fini(&open);
}

void slirp_flows_fini(struct slirp_flows *flows)
{
    free(flows->list);
    *flows = (struct slirp_flows){.count = 0};
}

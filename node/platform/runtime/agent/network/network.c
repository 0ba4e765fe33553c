/*
 * network - keeps the rules of the host's router (node/platform/runtime/keeper/net/host_router.h)
 * equal to the node's plan. The rules stay in force while the node or the agent is down. The
 * agent's thread.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/network/nat.h"
#include "node/platform/runtime/agent/network/proxy_link.h"
#include "node/platform/runtime/agent/network/rules.h"
#include "node/platform/runtime/keeper/net/devices.h"
#include "node/platform/runtime/keeper/net/host_router.h"
#include "node/platform/runtime/keeper/net/netlink.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/model/ports/subnet.h"

#define COMPLETE "complete" /* a note: the router has had a plan that was not partial */

struct network {
    struct agent *agent;
    struct host_router router;
    char errors[PATH_MAX + 32]; /* the file for nft's messages */
    Fly__V1__NetworkPlan *plan; /* in force, with `rules`; NULL: unknown */
    char *rules;
    struct nat *nat;
    bool wants_nat;
    int names; /* ROUTER_NAMES; -1: not yet */
    struct proxy_link proxy;
    bool has_proxy;
    uint32_t proxy_user;

    struct child_run nft;
    Fly__V1__NetworkPlan *next; /* what nft is loading */
    char *next_rules;
    uint64_t ticket;
};

/* NAT and the proxy's link start only behind the router's rules. Each has a part of the report,
 * and protobuf merges the two messages. */
static void tell_report(const struct agent *a, uint64_t ticket)
{
    struct network *n = a->network;
    Fly__V1__NetworkReport proxy = FLY__V1__NETWORK_REPORT__INIT;

    nat_want(n->nat, n->wants_nat);
    if (n->has_proxy) {
        proxy_link_check(&n->proxy, &n->router, n->proxy_user, n->rules != NULL);
        proxy.proxy_subnet = n->proxy.subnet;
        proxy.proxy_obstacle = n->proxy.obstacle;
        proxy.proxy_checking = n->proxy.checking;
    }
    uint8_t *report = malloc(NAT_REPORT_MAX + fly__v1__network_report__get_packed_size(&proxy));
    FLY_CHECK(report != NULL);
    size_t size = nat_report(n->nat, report);
    size += fly__v1__network_report__pack(&proxy, report + size);
    a->hooks.told(a->hooks.user, ticket, &(struct agent_told){.bytes = {report, size}});
    free(report);
}

static void tell(const struct agent *a, uint64_t ticket, const struct fly_error *error)
{
    if (error->status == FLY_OK) {
        tell_report(a, ticket);
    } else {
        a->hooks.told(a->hooks.user, ticket, &(struct agent_told){.error = *error});
    }
}

static void free_plan(Fly__V1__NetworkPlan **plan, char **rules)
{
    fly__v1__network_plan__free_unpacked(*plan, NULL);
    free(*rules);
    *plan = NULL;
    *rules = NULL;
}

/* A sender that never pauses would otherwise keep its flow to a replica that has gone. */
static void end_flows_to(const struct network *n, uint32_t backend)
{
    const struct nfgenmsg body = {.nfgen_family = AF_INET};
    struct netlink_request r =
        netlink_begin(NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE, 0, &body, sizeof body);
    const int netlink = host_router_socket(&n->router, AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER);

    netlink_put_number(&r, CTA_MARK, htonl(backend));
    netlink_put_number(&r, CTA_MARK_MASK, UINT32_MAX);
    if (netlink >= 0) {
        (void)netlink_submit(netlink, &r);
        (void)close(netlink);
    }
}

static void note_backends(const Fly__V1__NetworkPlan *plan, struct private_set *out)
{
    for (size_t i = 0; i < plan->n_groups; i++) {
        for (size_t k = 0; k < plan->groups[i]->n_backends; k++) {
            private_set_add(out, plan->groups[i]->backends[k]);
        }
    }
}

static void note_mark(const struct nlmsghdr *flow, struct private_set *out)
{
    const uint8_t *bytes = (const uint8_t *)flow;
    struct nlattr attribute;
    uint32_t mark = 0;

    for (size_t at = NLMSG_SPACE(sizeof(struct nfgenmsg));
         at + sizeof attribute + sizeof mark <= flow->nlmsg_len;
         at += (attribute.nla_len + 3U) & ~3U) {
        memcpy(&attribute, bytes + at, sizeof attribute);
        memcpy(&mark, bytes + at + sizeof attribute, sizeof mark);
        if (attribute.nla_len < sizeof attribute) {
            return;
        }
        if (attribute.nla_type == CTA_MARK && private_contains(ntohl(mark))) {
            private_set_add(out, ntohl(mark));
        }
    }
}

/* The backends to which the kernel has flows. It writes each part of the list during recv(). */
static void note_flows(const struct network *n, struct private_set *out)
{
    const struct nfgenmsg body = {.nfgen_family = AF_INET};
    struct netlink_request r = netlink_begin(NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
                                             NLM_F_DUMP, &body, sizeof body);
    const int netlink = host_router_socket(&n->router, AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER);
    struct nlmsghdr part[32768 / sizeof(struct nlmsghdr)];
    ssize_t size = 0;

    if (netlink < 0) {
        return;
    }
    netlink_put_number(&r, CTA_MARK, htonl(PRIVATE_SUBNET));
    netlink_put_number(&r, CTA_MARK_MASK, htonl(UINT32_MAX << (32 - PRIVATE_SUBNET_BITS)));
    (void)send(netlink, &r, r.head.nlmsg_len, 0);
    while ((size = recv(netlink, part, sizeof part, 0)) > 0) {
        for (struct nlmsghdr *m = part; NLMSG_OK(m, size); m = NLMSG_NEXT(m, size)) {
            if (m->nlmsg_type >= NLMSG_MIN_TYPE) {
                note_mark(m, out);
            }
        }
    }
    (void)close(netlink);
}

/* A new agent does not know its predecessor's plan, whose backends may have left since. */
static void end_stale_flows(const struct network *n)
{
    struct private_set before = {0};
    struct private_set after = {0};

    if (n->plan != NULL) {
        note_backends(n->plan, &before);
    } else {
        note_flows(n, &before);
    }
    note_backends(n->next, &after);
    for (uint32_t address = PRIVATE_SUBNET; private_contains(address); address++) {
        if (private_set_has(&before, address) && !private_set_has(&after, address)) {
            end_flows_to(n, address);
        }
    }
}

/* Packets between hosts may be lost while a node restarts, so the kernel must not judge TCP
 * windows. False: errno. */
static bool start_forwarding(const struct network *n)
{
    if (!host_router_enter(&n->router)) {
        return false;
    }
    (void)devices_set("netfilter/nf_conntrack_tcp_be_liberal", "1");
    const bool forwards = devices_set("ipv4/ip_forward", "1");
    host_router_leave(&n->router);
    return forwards;
}

static void read_error(const struct network *n, struct fly_error *error)
{
    char line[200];

    (void)fly_file_read_text(AT_FDCWD, n->errors, FILE_FOLLOW, line, sizeof line);
    line[strcspn(line, "\n")] = '\0';
    (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "nft failed: %s", line);
}

/* The rules in force are those of a complete plan. */
static void note_complete(struct network *n)
{
    (void)host_router_note(&n->router, COMPLETE);
    if (n->names < 0) {
        n->names = host_router_add_names(&n->router);
    }
}

static void on_loaded(struct child_run *child, int status)
{
    struct network *n = FLY_CONTAINER(child, struct network, nft);
    struct fly_error error = {.status = FLY_OK};

    free(n->rules); /* nft may have replaced them, whatever else fails */
    n->rules = NULL;
    if (status != 0) {
        read_error(n, &error);
    } else if (!start_forwarding(n)) {
        (void)fly_error_set(&error, FLY_FAILED_PRECONDITION,
                            "cannot turn on the router's forwarding: %s", strerror(errno));
    } else {
        end_stale_flows(n);
        free_plan(&n->plan, &n->rules);
        n->plan = n->next;
        n->rules = n->next_rules;
        n->next = NULL;
        n->next_rules = NULL;
        if (!n->plan->partial) {
            note_complete(n);
        }
    }
    free_plan(&n->next, &n->next_rules);
    tell(n->agent, n->ticket, &error);
}

/* The input is in memory, so that a full disk does not freeze the rules. False: errno. */
static bool load(struct network *n)
{
    const char *const argv[] = {"nft", "-f", "-", NULL};
    const size_t size = strlen(n->next_rules);
    const int input = memfd_create("rules", MFD_CLOEXEC);

    if (input < 0) {
        return false;
    }
    bool started =
        pwrite(input, n->next_rules, size, 0) == (ssize_t)size && host_router_enter(&n->router);
    if (started) {
        started = child_run_stream(&n->nft, argv, n->errors, input);
        host_router_leave(&n->router);
    }
    const int error = errno;
    (void)close(input);
    errno = error;
    return started;
}

static void give_device(const struct network *n)
{
    const struct agent_hooks *hooks = &n->agent->hooks;
    const int fd = host_router_add_hosts(&n->router);

    if (fd >= 0) { /* otherwise the node has it already, or asks again */
        hooks->opened(hooks->user, AGENT_PACKETS, fd, &(struct fly_error){.status = FLY_OK});
    }
}

/* NULL: errno. */
static struct network *open_network(struct agent *a)
{
    char directory[PATH_MAX + 16];

    if (a->network == NULL) {
        a->network = calloc(1, sizeof *a->network);
        FLY_CHECK(a->network != NULL);
        a->network->agent = a;
        proxy_link_init(&a->network->proxy);
        a->network->router.fd = -1;
        a->network->names = -1;
        a->network->nft = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_loaded};
    }
    struct network *n = a->network;
    (void)snprintf(directory, sizeof directory, "%s/" ROUTER_DIRECTORY, a->dir);
    (void)snprintf(n->errors, sizeof n->errors, "%s/nft.err", directory);
    if (n->nat == NULL) {
        n->nat = nat_create(&a->loop, &n->router, directory);
    }
    return n->router.fd >= 0 || host_router_open(&n->router, directory, "agent") ? n : NULL;
}

/* Takes the plan over. True: on_loaded() answers. */
static bool follow(struct network *n, Fly__V1__NetworkPlan *plan, struct fly_error *error)
{
    n->next = plan;
    n->wants_nat = plan->nat;
    n->has_proxy = plan->has_proxy;
    n->proxy_user = plan->proxy_user;
    n->next_rules = rules_text(plan);
    if (plan->wants_device) {
        give_device(n);
    }
    const bool current = n->rules != NULL && strcmp(n->rules, n->next_rules) == 0;
    if (current) {
        if (!plan->partial) {
            note_complete(n);
        }
    } else if (!plan->partial || !host_router_has_note(&n->router, COMPLETE)) {
        if (load(n)) {
            return true;
        }
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "cannot run nft: %s%s", strerror(errno),
                            errno == ENOENT ? ": apt install nftables" : "");
    }
    free_plan(&n->next, &n->next_rules);
    return false;
}

void network_answer(struct agent *a, struct fly_bytes question, uint64_t ticket)
{
    Fly__V1__NetworkPlan *plan = fly__v1__network_plan__unpack(NULL, question.size, question.data);
    const bool valid = plan != NULL && rules_plan_valid(plan);
    struct network *n = valid ? open_network(a) : NULL;
    struct fly_error error = {.status = FLY_OK};

    if (!valid) {
        (void)fly_error_set(&error, FLY_INVALID_ARGUMENT, "the network plan is not valid");
    } else if (n == NULL) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "cannot create the router: %s",
                            strerror(errno));
    } else if (n->next != NULL) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "nft is still loading the previous rules");
    } else {
        n->ticket = ticket;
        if (follow(n, plan, &error)) {
            return;
        }
        plan = NULL;
    }
    fly__v1__network_plan__free_unpacked(plan, NULL);
    tell(a, ticket, &error);
}

void network_close(struct agent *a)
{
    struct network *n = a->network;

    if (n == NULL) {
        return;
    }
    if (n->nft.watch.fd >= 0) { /* it must not overwrite the next agent's rules */
        (void)kill(n->nft.pid, SIGKILL);
        (void)waitpid(n->nft.pid, NULL, 0);
        loop_close(&a->loop, &n->nft.watch);
    }
    free_plan(&n->plan, &n->rules);
    free_plan(&n->next, &n->next_rules);
    proxy_link_fini(&n->proxy);
    nat_destroy(n->nat);
    if (n->names >= 0) {
        (void)close(n->names);
    }
    host_router_close(&n->router);
    free(n);
    a->network = NULL;
}

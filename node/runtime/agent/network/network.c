/*
 * network - keeps the rules of the host's router (node/runtime/keeper/net/host_router.h) equal to
 * the node's plan. The rules stay in force while the node or the agent is down. The agent's thread.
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

#include "node/runtime/agent/agent_parts.h"
#include "node/runtime/agent/network/nat.h"
#include "node/runtime/agent/network/rules.h"
#include "node/runtime/keeper/net/devices.h"
#include "node/runtime/keeper/net/host_router.h"
#include "node/runtime/keeper/net/netlink.h"
#include "proto/base/check.h"

#define COMPLETE "complete" /* a note: the router has had a plan that was not partial */

struct network {
    struct agent *agent;
    struct host_router router;
    char errors[PATH_MAX + 32]; /* the file for nft's messages */
    Fly__V1__NetworkPlan *plan; /* in force, with `rules`; NULL: unknown */
    char *rules;
    struct nat *nat;
    bool wants_nat;

    struct child_run nft;
    Fly__V1__NetworkPlan *next; /* what nft is loading */
    char *next_rules;
    uint64_t ticket;
};

/* NAT starts only behind the router's rules. */
static void tell(const struct agent *a, uint64_t ticket, const struct fly_error *error)
{
    uint8_t report[NAT_REPORT_MAX];
    struct agent_told told = {.error = *error, .bytes.data = report};

    if (error->status == FLY_OK) {
        nat_want(a->network->nat, a->network->wants_nat);
        told.bytes.size = nat_report(a->network->nat, report);
    }
    a->hooks.told(a->hooks.user, ticket, &told);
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

static void end_stale_flows(const struct network *n)
{
    uint8_t stays[(UINT16_MAX + 1) / 8] = {0};

    for (size_t i = 0; i < n->next->n_groups; i++) {
        for (size_t k = 0; k < n->next->groups[i]->n_backends; k++) {
            const uint16_t offset = (uint16_t)n->next->groups[i]->backends[k];
            stays[offset / 8] |= (uint8_t)(1U << offset % 8);
        }
    }
    for (size_t i = 0; n->plan != NULL && i < n->plan->n_groups; i++) {
        for (size_t k = 0; k < n->plan->groups[i]->n_backends; k++) {
            const uint32_t backend = n->plan->groups[i]->backends[k];
            if ((stays[(uint16_t)backend / 8] & 1U << backend % 8) == 0) {
                end_flows_to(n, backend);
            }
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
    FILE *file = fopen(n->errors, "re");
    char line[200] = "";

    if (file != NULL) {
        line[fgets(line, sizeof line, file) != NULL ? strcspn(line, "\n") : 0] = '\0';
        (void)fclose(file);
    }
    (void)fly_error_set(error, FLY_UNAVAILABLE, "nft failed: %s", line);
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
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "cannot turn on the router's forwarding: %s",
                            strerror(errno));
    } else {
        end_stale_flows(n);
        free_plan(&n->plan, &n->rules);
        n->plan = n->next;
        n->rules = n->next_rules;
        n->next = NULL;
        n->next_rules = NULL;
        (void)(n->plan->partial || host_router_note(&n->router, COMPLETE));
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

    if (fd >= 0) { /* otherwise the node asks again */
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
        a->network->router.fd = -1;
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
    n->next_rules = rules_text(plan);
    if (plan->wants_device) {
        give_device(n);
    }
    const bool current = n->rules != NULL && strcmp(n->rules, n->next_rules) == 0;
    if (current) {
        (void)(plan->partial || host_router_note(&n->router, COMPLETE));
    } else if (!plan->partial || !host_router_has_note(&n->router, COMPLETE)) {
        if (load(n)) {
            return true;
        }
        (void)fly_error_set(error, FLY_UNAVAILABLE, "cannot run nft: %s%s", strerror(errno),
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
    nat_destroy(n->nat);
    host_router_close(&n->router);
    free(n);
    a->network = NULL;
}

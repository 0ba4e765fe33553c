#include "node/platform/runtime/agent/network/nat.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fly/v1/network.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/network/host_table.h"
#include "node/platform/runtime/agent/network/nat_probe.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/host_features.h"
#include "proto/model/host/host_facts.h"

enum {
    WORKING_MS = 5000,
    BLOCKED_MS = 15000, /* a firewall may log each probe that it drops */
    SOON_MS = 300,
    /* A switch to slirp4netns ends connections, so the moment of a reload must not cause one. */
    FAILURES_MAX = 4,
    /* ufw reloads in many steps, and passes or drops everything between them. A switch therefore
     * waits until the rules are quiet, but not for ever. */
    QUIET_MS = 3000,
    POSTPONE_MAX_MS = 15000,
};

enum wish { WISH_UNKNOWN, WISH_SLIRP, WISH_NAT };

struct nat {
    struct loop *loop;
    const struct host_router *router;
    char errors[PATH_MAX + 32]; /* the file for nft's messages */
    enum wish wish;
    struct uplink uplink;
    bool intact; /* the host's table */
    struct child_run nft;
    struct nat_probe probe;
    struct loop_watch rules_changed;
    struct loop_watch devices_changed;
    struct loop_timer check;
    bool stale;        /* the host has changed since the check began */
    uint32_t failures; /* in a row */
    int64_t quiet_ms;  /* when the last change of the host's rules is old enough */
    int64_t switch_ms; /* the latest time for a postponed switch; 0: there is none */
    struct host_network report;
};

/* --- decisions --- */

static void decide(struct nat *nat, bool works)
{
    const char *note = works ? ROUTER_NOTE_NAT : ROUTER_NOTE_SLIRP;
    const bool is_new = !host_router_has_note(nat->router, note);

    host_router_drop_note(nat->router, works ? ROUTER_NOTE_SLIRP : ROUTER_NOTE_NAT);
    const bool noted = host_router_note(nat->router, note);
    /* the previous agent may have ended between its note and its announcement */
    if (is_new || (!nat->report.nat && nat->report.nat_obstacle[0] == '\0')) {
        host_router_announce(nat->router);
    }
    nat->report = (struct host_network){.nat = works && noted};
}

/* True: the result would cause a switch too early, and another check follows. */
static bool postpone_switch(struct nat *nat, bool works)
{
    const int64_t now = fly_clock_boot_ms();

    if (nat->switch_ms == 0) {
        nat->switch_ms = now + POSTPONE_MAX_MS;
    }
    if (now < nat->quiet_ms && now < nat->switch_ms &&
        host_router_has_note(nat->router, works ? ROUTER_NOTE_SLIRP : ROUTER_NOTE_NAT)) {
        loop_set(nat->loop, &nat->check, SOON_MS);
        return true;
    }
    nat->switch_ms = 0;
    return false;
}

/* A device's name may have any bytes, and clients refuse a reply that is not UTF-8. */
static void keep_ascii(char *text)
{
    for (; *text != '\0'; text++) {
        *text = (unsigned char)*text < 0x80 ? *text : '?';
    }
}

static void give_up(struct nat *nat, const char *obstacle, const char *detail, const char *fix)
{
    nat->failures += nat->failures < FAILURES_MAX ? 1 : 0;
    if (nat->failures < FAILURES_MAX && !host_router_has_note(nat->router, ROUTER_NOTE_SLIRP)) {
        loop_set(nat->loop, &nat->check, nat->failures * SOON_MS / 2);
        return;
    }
    if (postpone_switch(nat, false)) {
        return;
    }
    decide(nat, false);
    (void)snprintf(nat->report.nat_obstacle, sizeof nat->report.nat_obstacle, "%s%s", obstacle,
                   detail);
    keep_ascii(nat->report.nat_obstacle);
    (void)fly_copy_string(nat->report.nat_fix, sizeof nat->report.nat_fix, fix);
    keep_ascii(nat->report.nat_fix);
    loop_set(nat->loop, &nat->check, nat->stale ? SOON_MS : BLOCKED_MS);
}

static void blame_firewall(struct nat *nat, enum nat_leg leg)
{
    static const struct {
        const char *obstacle, *ufw, *chain, *direction;
    } legs[NAT_LEGS] = {
        [NAT_LEG_FORWARD] = {"a firewall drops the traffic that is forwarded from ",
                             "route allow in", "FORWARD", "i"},
        [NAT_LEG_REPLY] = {"a firewall drops the replies to ", "allow out", "OUTPUT", "o"},
        [NAT_LEG_INPUT] = {"a firewall drops the traffic to the host itself from ", "allow in",
                           "INPUT", "i"},
    };
    const char *name = nat->uplink.name;
    char fix[sizeof nat->report.nat_fix];
    const char *firewall = host_firewall();

    if (strcmp(firewall, "ufw") == 0) {
        /* By default, ufw also drops the last leg. */
        (void)snprintf(fix, sizeof fix, "with ufw, `sudo ufw %s on %s%s%s`", legs[leg].ufw, name,
                       leg == NAT_LEG_FORWARD ? " && sudo ufw allow in on " : "",
                       leg == NAT_LEG_FORWARD ? name : "");
    } else if (strcmp(firewall, "firewalld") == 0) {
        (void)snprintf(fix, sizeof fix,
                       "with firewalld, `sudo firewall-cmd --permanent --zone=trusted "
                       "--add-interface=%s && sudo firewall-cmd --reload`",
                       name);
    } else if (leg == NAT_LEG_FORWARD && if_nametoindex("docker0") != 0) {
        (void)snprintf(fix, sizeof fix,
                       "with Docker, `sudo iptables -I FORWARD -i %s -j ACCEPT` at each boot",
                       name);
    } else {
        (void)snprintf(fix, sizeof fix,
                       "with nftables, add `%sifname %s accept` to the chain; with iptables, `sudo "
                       "iptables -I %s -%s %s -j ACCEPT` at each boot",
                       legs[leg].direction, name, legs[leg].chain, legs[leg].direction, name);
    }
    give_up(nat, legs[leg].obstacle, name, fix);
}

/* --- a check --- */

static void on_probed(struct nat_probe *probe, enum nat_leg reached)
{
    struct nat *nat = FLY_CONTAINER(probe, struct nat, probe);

    if (reached != NAT_LEGS) {
        blame_firewall(nat, reached);
        return;
    }
    nat->failures = 0;
    if (postpone_switch(nat, true)) {
        return;
    }
    decide(nat, true);
    loop_set(nat->loop, &nat->check, nat->stale ? SOON_MS : WORKING_MS);
}

static void examine_host(struct nat *nat)
{
    struct uplink_survey survey;
    char fix[80];

    if (!uplink_survey(&survey)) {
        give_up(nat, "cannot list the host's addresses: ", strerror(errno), "");
    } else if (!survey.has_ipv4) {
        give_up(nat, "the host has no IPv4 address, and NAT does not carry IPv6", "", "");
    } else if (survey.merges[0] != '\0') {
        (void)snprintf(fix, sizeof fix, "`sudo ethtool -K %s lro off` at each boot", survey.merges);
        give_up(nat, "large receive offload prevents forwarding from ", survey.merges, fix);
    } else if (!nat_probe_start(&nat->probe, nat->router, &nat->uplink)) {
        give_up(nat, "cannot test the host's firewall: ", strerror(errno), "");
    }
}

static void on_loaded(struct child_run *child, int status)
{
    struct nat *nat = FLY_CONTAINER(child, struct nat, nft);
    char line[120] = "";

    nat->intact =
        host_table_read_events(&nat->uplink, nat->rules_changed.fd, nat->intact) && status == 0;
    if (nat->intact) {
        examine_host(nat);
    } else if (status == 0) {
        loop_set(nat->loop, &nat->check, SOON_MS / 10); /* a reload is still in progress */
    } else {
        (void)fly_file_read_text(AT_FDCWD, nat->errors, FILE_FOLLOW, line, sizeof line);
        line[strcspn(line, "\n")] = '\0';
        give_up(nat, "nft failed: ", line,
                "use a kernel with the modules nft_masq, nft_ct, nft_socket and nft_dup_ipv4");
    }
}

static bool subscribe(struct nat *nat, struct loop_watch *watch, int protocol, uint32_t groups)
{
    const struct sockaddr_nl at = {.nl_family = AF_NETLINK, .nl_groups = groups};

    if (watch->fd >= 0) {
        return true;
    }
    const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        (void)close(fd);
        return false;
    }
    return fd >= 0 && loop_watch(nat->loop, watch, fd, EPOLLIN);
}

/* A write to net.ipv4.ip_forward also sets the uplink's forwarding, hence the NETCONF events. */
static void on_check(struct loop_timer *timer)
{
    struct nat *nat = FLY_CONTAINER(timer, struct nat, check);
    const uint32_t devices = RTMGRP_IPV4_IFADDR | 1U << (RTNLGRP_IPV4_NETCONF - 1);
    const struct uplink before = nat->uplink;
    char rules[HOST_TABLE_TEXT_SIZE];

    nat->stale = false;
    if (!subscribe(nat, &nat->rules_changed, NETLINK_NETFILTER, 1U << (NFNLGRP_NFTABLES - 1)) ||
        !subscribe(nat, &nat->devices_changed, NETLINK_ROUTE, devices) ||
        !uplink_connect(nat->router, &nat->uplink)) {
        nat->intact = false;
        give_up(nat, "cannot connect the router to the host: ", strerror(errno), "");
        return;
    }
    if (nat->intact && before.address == nat->uplink.address) {
        examine_host(nat);
        return;
    }
    nat->intact = false;
    host_table_text(&nat->uplink, rules);
    if (!child_run(&nat->nft, (const char *const[]){"nft", rules, NULL}, nat->errors)) {
        give_up(nat, "cannot run nft: ", strerror(errno), "");
    }
}

/* --- events --- */

static void check_soon(struct nat *nat)
{
    const bool busy = nat->nft.watch.fd >= 0 || nat->probe.watch.fd >= 0;

    nat->stale = true;
    if (!busy && nat->check.due_ms > fly_clock_boot_ms() + SOON_MS) {
        loop_set(nat->loop, &nat->check, SOON_MS);
    }
}

/* While nft runs, `intact` follows its changes too, and on_loaded() acts on the result. */
static void on_rules_changed(struct loop_watch *watch, uint32_t events)
{
    struct nat *nat = FLY_CONTAINER(watch, struct nat, rules_changed);
    const bool was_intact = nat->intact;

    (void)events;
    nat->quiet_ms = fly_clock_boot_ms() + QUIET_MS;
    nat->intact = host_table_read_events(&nat->uplink, watch->fd, was_intact);
    if (was_intact && !nat->intact && nat->nft.watch.fd < 0) {
        nat_probe_stop(&nat->probe);
        loop_set(nat->loop, &nat->check, 0);
    } else {
        check_soon(nat);
    }
}

static void on_devices_changed(struct loop_watch *watch, uint32_t events)
{
    char byte = 0;

    (void)events;
    (void)recv(watch->fd, &byte, 1, 0);
    check_soon(FLY_CONTAINER(watch, struct nat, devices_changed));
}

/* --- the setting --- */

static void stop_checks(struct nat *nat)
{
    if (nat->nft.watch.fd >= 0) {
        (void)kill(nat->nft.pid, SIGKILL);
        (void)waitpid(nat->nft.pid, NULL, 0);
        loop_close(nat->loop, &nat->nft.watch);
    }
    nat_probe_stop(&nat->probe);
    loop_unset(&nat->check);
    loop_close(nat->loop, &nat->rules_changed);
    loop_close(nat->loop, &nat->devices_changed);
    nat->intact = false;
}

struct nat *nat_create(struct loop *loop, const struct host_router *router, const char *directory)
{
    struct nat *nat = calloc(1, sizeof *nat);

    FLY_CHECK(nat != NULL);
    nat->loop = loop;
    nat->router = router;
    (void)snprintf(nat->errors, sizeof nat->errors, "%s/nat.err", directory);
    nat->nft = (struct child_run){.loop = loop, .watch.fd = -1, .ended = on_loaded};
    nat->rules_changed = (struct loop_watch){.fd = -1, .ready = on_rules_changed};
    nat->devices_changed = (struct loop_watch){.fd = -1, .ready = on_devices_changed};
    nat->check.due = on_check;
    nat_probe_init(&nat->probe, loop, on_probed);
    return nat;
}

void nat_destroy(struct nat *nat)
{
    stop_checks(nat);
    if (nat->uplink.address != 0 && !host_router_is_shared(nat->router)) {
        host_router_drop_note(nat->router, ROUTER_NOTE_NAT);
        host_router_announce(nat->router); /* to a keeper that is just starting */
        host_table_remove(&nat->uplink);
    }
    free(nat);
}

void nat_want(struct nat *nat, bool wanted)
{
    const enum wish wish = wanted ? WISH_NAT : WISH_SLIRP;
    struct uplink unused;

    if (wish == nat->wish) {
        return;
    }
    nat->wish = wish;
    if (wanted) {
        loop_set(nat->loop, &nat->check, 0);
        return;
    }
    stop_checks(nat);
    decide(nat, false);
    if (uplink_remove(nat->router, &unused)) {
        host_table_remove(&unused);
    }
    nat->uplink = (struct uplink){.address = 0};
}

size_t nat_report(const struct nat *nat, uint8_t out[static NAT_REPORT_MAX])
{
    struct host_network texts = nat->report;
    Fly__V1__NetworkReport report = FLY__V1__NETWORK_REPORT__INIT;

    report.nat = texts.nat;
    report.obstacle = texts.nat_obstacle;
    report.fix = texts.nat_fix;
    FLY_CHECK(fly__v1__network_report__get_packed_size(&report) <= NAT_REPORT_MAX);
    return fly__v1__network_report__pack(&report, out);
}

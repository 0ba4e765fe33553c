#include "node/platform/runtime/agent/network/rules.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/platform/runtime/keeper/net/host_router.h"
#include "node/platform/runtime/keeper/net/proxy_path.h"
#include "node/platform/runtime/keeper/net/source.h"
#include "proto/base/check.h"
#include "proto/model/ports/subnet.h"

#define HOSTS "\"" ROUTER_HOSTS "\""
#define ANY_HOSTS "\"" ROUTER_HOSTS "*\"" /* ROUTER_HOSTS_DOWN and ROUTER_NAMES too */
#define PROXY "\"" ROUTER_PROXY "\""
#define WAKE "\"" ROUTER_WAKE_PREFIX "*\""

/* A packet's mark holds the index of its backend, and later that of its group. */
enum { FIRST_MARK = ROUTER_WAKE_MARK + 1 };

/* --- validation --- */

/* Adds the addresses to `once`, which must not have them yet. */
static bool replicas_valid(const uint32_t *addresses, size_t count, struct private_set *once)
{
    for (size_t i = 0; i < count; i++) {
        if (!private_contains(addresses[i]) || (uint16_t)addresses[i] < PRIVATE_REPLICAS_FIRST ||
            private_set_has(once, addresses[i])) {
            return false;
        }
        private_set_add(once, addresses[i]);
    }
    return true;
}

static bool name_valid(uint32_t address, struct private_set *once)
{
    const bool valid = address >= PRIVATE_SUBNET + PRIVATE_NAMES_FIRST &&
                       address < PRIVATE_SUBNET + PRIVATE_REPLICAS_FIRST &&
                       !private_set_has(once, address);

    private_set_add(once, address);
    return valid;
}

static bool callers_valid(const Fly__V1__NetworkCallers *c, size_t groups, struct private_set *once)
{
    bool valid = replicas_valid(c->addresses, c->n_addresses, once);

    for (size_t i = 0; i < c->n_groups; i++) {
        valid = valid && c->groups[i] < groups;
    }
    for (size_t i = 0; i < c->n_ports; i++) {
        valid = valid && c->ports[i]->group < groups && c->ports[i]->port <= UINT16_MAX;
    }
    return valid;
}

bool rules_plan_valid(const Fly__V1__NetworkPlan *plan)
{
    struct private_set targets = {0};
    struct private_set backends = {0};
    struct private_set located = {0};
    struct private_set starting = {0};
    uint64_t permissions = 0;
    bool valid = replicas_valid(plan->remote, plan->n_remote, &located) &&
                 replicas_valid(plan->starting, plan->n_starting, &starting);

    for (size_t i = 0; i < plan->n_groups; i++) {
        const Fly__V1__NetworkGroup *g = plan->groups[i];
        valid = valid && (g->address == 0 || name_valid(g->address, &targets)) &&
                replicas_valid(g->members, g->n_members, &targets) &&
                replicas_valid(g->backends, g->n_backends, &backends);
    }
    for (size_t i = 0; i < plan->n_callers; i++) {
        const Fly__V1__NetworkCallers *c = plan->callers[i];
        valid = valid && callers_valid(c, plan->n_groups, &located);
        permissions += (uint64_t)c->n_addresses * (c->n_groups + c->n_ports);
    }
    return valid && permissions <= RULES_PERMISSIONS_MAX;
}

/* --- rules with a set, which nft refuses if the set is empty --- */

struct rule {
    FILE *file;
    const char *before;
    bool begun;
};

/* The element is the address, followed by what `format` gives. */
__attribute__((format(printf, 3, 4))) static void add(struct rule *r, uint32_t address,
                                                      const char *format, ...)
{
    char text[PRIVATE_TEXT_SIZE];
    va_list args;

    (void)fprintf(r->file, "%s%s %s", r->begun ? "" : r->before, r->begun ? "," : " {",
                  private_format(address, text));
    va_start(args, format);
    (void)vfprintf(r->file, format, args);
    va_end(args);
    r->begun = true;
}

static void add_all(struct rule *r, const uint32_t *addresses, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        add(r, addresses[i], "%s", "");
    }
}

static void finish(const struct rule *r, const char *after)
{
    if (r->begun) {
        (void)fprintf(r->file, " } %s\n", after);
    }
}

/* --- chains --- */

static size_t backend_count(const Fly__V1__NetworkGroup *g)
{
    return g->address != 0 ? g->n_backends : 0;
}

/* Marks a packet with the index of a backend. One rule serves all names with equally many.
 * `node_down`: the rules apply only then, and keep to the backends on this host, because those
 * on other hosts may have been replaced. */
static void write_choices(FILE *file, const Fly__V1__NetworkPlan *plan, bool node_down)
{
    char after[128];

    for (size_t count = 1, next = 0; count != SIZE_MAX; count = next) {
        struct rule some = {file, "ip daddr", false};
        next = SIZE_MAX;
        for (size_t i = 0; i < plan->n_groups; i++) {
            const size_t all = backend_count(plan->groups[i]);
            const size_t local = plan->groups[i]->local_backends;
            const size_t its = !node_down ? all : local < all ? local : 0;
            add_all(&some, &plan->groups[i]->address, its == count);
            next = its > count && its < next ? its : next;
        }
        (void)snprintf(after, sizeof after, "%smeta mark set numgen random mod %zu offset %d",
                       node_down ? "fib daddr oifname != \"" ROUTER_NAMES "\" " : "", count,
                       FIRST_MARK);
        finish(&some, after);
    }
}

static void write_names(FILE *file, const Fly__V1__NetworkPlan *plan)
{
    struct rule choice = {file, "dnat to ip daddr . meta mark map", false};
    char text[PRIVATE_TEXT_SIZE];

    (void)fputs("chain names { type nat hook prerouting priority -100\n", file);
    write_choices(file, plan, false);
    write_choices(file, plan, true);
    for (size_t i = 0; i < plan->n_groups; i++) {
        const Fly__V1__NetworkGroup *g = plan->groups[i];
        for (size_t k = 0; k < backend_count(g); k++) {
            add(&choice, g->address, " . %zu : %s", FIRST_MARK + k,
                private_format(g->backends[k], text));
        }
    }
    finish(&choice, "");
    (void)fputs("}\n", file);
}

/* A replica that its own name leads to must not see its own address as the source. */
static void write_sources(FILE *file, const Fly__V1__NetworkPlan *plan)
{
    struct rule itself = {file, "ip saddr . ip daddr", false};
    char text[PRIVATE_TEXT_SIZE];
    char after[64];

    (void)fputs("chain sources { type nat hook postrouting priority 100\n"
                "oifname \"" ROUTER_UPLINK "\" masquerade\n",
                file);
    for (size_t i = 0; i < plan->n_callers; i++) {
        for (size_t k = 0; k < plan->callers[i]->n_addresses; k++) {
            const uint32_t address = plan->callers[i]->addresses[k];
            add(&itself, address, " . %s", private_format(address, text));
        }
    }
    (void)snprintf(after, sizeof after, "snat to %s", private_format(PRIVATE_GATEWAY, text));
    finish(&itself, after);
    (void)fputs("}\n", file);
}

/* The proxy reaches every TCP port of the replicas on this host (proxy_path.h). Its connections and
 * those that a keeper relays may show the same address. The inverted source port keeps them apart,
 * because the keeper's ports are above 32767. */
static void write_proxy(FILE *file, const Fly__V1__NetworkPlan *plan)
{
    static const char show[] = "ip saddr %s tcp dport %d-65535 snat to %s : tcp sport ^ 0xffff\n";
    char text[PRIVATE_TEXT_SIZE];

    if (!plan->has_proxy) {
        (void)fputs("chain proxied { drop; }\n", file);
        return;
    }
    (void)fprintf(file,
                  "chain proxy_targets { type nat hook prerouting priority -102\n"
                  "iifname " PROXY " dnat to ip daddr & 0.0.255.255 | %s\n}\n"
                  "chain proxy_sources { type nat hook postrouting priority 99\n",
                  private_format(PRIVATE_SUBNET, text));
    if (plan->proxy_web_caller != 0) {
        (void)fprintf(file, show, PROXY_WEB_SOURCE, 1,
                      private_format(plan->proxy_web_caller, text));
    }
    (void)fprintf(file, show, PROXY_OTHER_SOURCE, PROXY_HIGH_PORT,
                  private_format(PROXY_HIGH_PORT_CALLER, text));
    (void)fprintf(file, show, PROXY_OTHER_SOURCE, 1, SOURCE_GATEWAY_V4);
    (void)fprintf(file,
                  "}\nchain proxied {\n"
                  "ip saddr != { " PROXY_WEB_SOURCE ", " PROXY_OTHER_SOURCE " } drop\n"
                  "tcp flags & (syn | ack) == syn oifgroup & %d == 0 accept\n"
                  "goto refuse\n}\n",
                  ROUTER_CLOSED_GROUP);
}

/* For addresses that no replica on this host has at the moment. */
static void write_absent(FILE *file, const Fly__V1__NetworkPlan *plan)
{
    struct rule remote = {file, "iifname != " HOSTS " ip daddr", false};
    struct rule soon = {file, "ip daddr", false};
    struct rule known = {file, "ip daddr", false};

    (void)fputs("chain absent {\niifname " PROXY " goto refuse\n", file);
    add_all(&remote, plan->remote, plan->n_remote);
    finish(&remote, "return");
    (void)fputs("tcp flags & (syn | ack) == syn | ack drop\n"
                "tcp flags & ack == ack goto refuse\n",
                file);
    add_all(&soon, plan->starting, plan->n_starting);
    for (size_t i = 0; i < plan->n_groups; i++) {
        const Fly__V1__NetworkGroup *g = plan->groups[i];
        add_all(&soon, &g->address, g->address != 0 && g->expected);
    }
    finish(&soon, "drop");
    for (size_t i = 0; i < plan->n_groups; i++) {
        const Fly__V1__NetworkGroup *g = plan->groups[i];
        add_all(&known, &g->address, g->address != 0);
        add_all(&known, g->members, g->n_members);
    }
    finish(&known, "goto refuse");
    (void)fputs("drop\n}\n", file);
}

static void write_permissions(FILE *file, const Fly__V1__NetworkPlan *plan)
{
    struct rule groups = {file, "meta mark set ip daddr map", false};
    struct rule whole = {file, "ip saddr . meta mark", false};
    struct rule ports = {file, "ip saddr . meta mark . meta l4proto . th dport", false};

    (void)fputs("meta mark set 0\n", file);
    for (size_t i = 0; i < plan->n_groups; i++) {
        for (size_t k = 0; k < plan->groups[i]->n_members; k++) {
            add(&groups, plan->groups[i]->members[k], " : %zu", FIRST_MARK + i);
        }
    }
    finish(&groups, "");
    for (size_t i = 0; i < plan->n_callers; i++) {
        const Fly__V1__NetworkCallers *c = plan->callers[i];
        for (size_t k = 0; k < c->n_addresses * c->n_groups; k++) {
            add(&whole, c->addresses[k / c->n_groups], " . %u",
                FIRST_MARK + c->groups[k % c->n_groups]);
        }
    }
    finish(&whole, "accept");
    for (size_t i = 0; i < plan->n_callers; i++) {
        const Fly__V1__NetworkCallers *c = plan->callers[i];
        for (size_t k = 0; k < c->n_addresses * c->n_ports; k++) {
            const Fly__V1__NetworkPort *port = c->ports[k % c->n_ports];
            add(&ports, c->addresses[k / c->n_ports], " . %u . %s . %u", FIRST_MARK + port->group,
                port->udp ? "udp" : "tcp", port->port);
        }
    }
    finish(&ports, "accept");
}

static void write_callers(FILE *file, const Fly__V1__NetworkPlan *plan, const char *before,
                          const char *after)
{
    struct rule rule = {file, before, false};

    for (size_t i = 0; i < plan->n_callers; i++) {
        const Fly__V1__NetworkCallers *c = plan->callers[i];
        add_all(&rule, c->addresses, c->n_addresses);
    }
    finish(&rule, after);
}

/* A replica on this host that has another replica's address has a route too, until the node has
 * replaced it. It must not receive the other's packets. */
static void write_conflicts(FILE *file, const Fly__V1__NetworkPlan *plan)
{
    struct rule elsewhere = {file, "iifname != " PROXY " oifname != " ANY_HOSTS " ip daddr", false};
    struct private_set here = {0};

    for (size_t i = 0; i < plan->n_callers; i++) {
        for (size_t k = 0; k < plan->callers[i]->n_addresses; k++) {
            private_set_add(&here, plan->callers[i]->addresses[k]);
        }
    }
    for (size_t i = 0; i < plan->n_groups; i++) {
        const Fly__V1__NetworkGroup *g = plan->groups[i];
        for (size_t k = 0; k < g->n_members; k++) {
            add_all(&elsewhere, &g->members[k], !private_set_has(&here, g->members[k]));
        }
    }
    finish(&elsewhere, "drop");
}

/* The sender's host has checked what arrives from other hosts. The mark of a UDP flow, and of a
 * connection that has had no answer, names its backend. When that backend leaves, the agent deletes
 * the entry, and the next packet goes to another. */
static void write_forward(FILE *file, const Fly__V1__NetworkPlan *plan)
{
    struct rule flows = {file, "ct status dnat ct mark set ip daddr map", false};

    (void)fputs("chain forward { type filter hook forward priority 0; policy drop\n", file);
    write_conflicts(file, plan);
    (void)fputs("oifname " ANY_HOSTS " jump absent\n"
                "tcp flags & syn == syn ct direction reply ct mark set 0\n"
                "ct state established,related accept\n"
                "iifname " PROXY " goto proxied\n"
                "iifname " WAKE " oifname " WAKE " goto refuse\n"
                "iifname " WAKE " accept\n"
                "ct state invalid drop\n"
                "iifname \"" ROUTER_UPLINK "\" drop\n",
                file);
    write_callers(file, plan, "iifname " HOSTS " ip daddr", "accept");
    (void)fputs("iifname " HOSTS " drop\n", file);
    (void)fprintf(file, "oifname \"" ROUTER_UPLINK "\" iifgroup & %d != 0 accept\n",
                  ROUTER_OUTBOUND_GROUP);
    for (size_t i = 0; i < plan->n_groups; i++) {
        const Fly__V1__NetworkGroup *g = plan->groups[i];
        for (size_t k = 0; k < backend_count(g); k++) {
            add(&flows, g->backends[k], " : %u", g->backends[k]);
        }
    }
    finish(&flows, "");
    write_permissions(file, plan);
    write_callers(file, plan, "meta mark != 0 ip saddr", "goto refuse");
    (void)fputs("}\n", file);
}

char *rules_text(const Fly__V1__NetworkPlan *plan)
{
    char *text = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);

    FLY_CHECK(file != NULL);
    (void)fprintf(file,
                  "table ip flylight\nflush table ip flylight\ntable ip flylight {\n"
                  "chain refuse {\n"
                  "meta l4proto tcp reject with tcp reset\n"
                  "meta l4proto udp reject\n"
                  "reject with icmp type host-unreachable\n}\n"
                  "chain woken { type filter hook prerouting priority -300\n"
                  "iifname " WAKE " notrack\n}\n"
                  "chain wakes { type filter hook prerouting priority 0\n"
                  "ct state new meta mark set %d\n"
                  "meta l4proto udp ct direction original meta mark set %d\n}\n"
                  "chain sealed { type filter hook postrouting priority 200\n" /* host_table.h */
                  "oifname \"" ROUTER_UPLINK "\" ct direction original ip saddr set 0.0.0.0\n}\n"
                  "chain probes { type nat hook prerouting priority -101\n"
                  "iifname \"" ROUTER_UPLINK "\" udp dport %d redirect\n}\n"
                  "chain input { type filter hook input priority 0\n"
                  "iifname " PROXY " ip saddr != " PROXY_SOURCES_TEXT " drop\n"
                  "meta l4proto udp ct original proto-dst %d accept\n"
                  "iifname \"" ROUTER_UPLINK "\" drop\n}\n",
                  ROUTER_WAKE_MARK, ROUTER_WAKE_MARK, ROUTER_PROBE_PORT, ROUTER_PROBE_PORT);
    write_names(file, plan);
    write_sources(file, plan);
    write_proxy(file, plan);
    write_absent(file, plan);
    write_forward(file, plan);
    (void)fputs("}\n", file);
    FLY_CHECK(fclose(file) == 0);
    return text;
}

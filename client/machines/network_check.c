#include "client/machines/network_check.h"

#include <string.h>

#include <sodium.h>

#include "fly/v1/admin.rpc.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"

enum {
    CANDIDATES_MAX = 8,
    PORT_GOSSIP = 7400,
    PORT_RPC = 7401,
    PORT_EVENTS = 7402,
    PORT_DASHBOARD = 7403,
    PORT_PROXY = 7406,
    PORT_NAMES = 7480,
    PORT_HTTP = 80,
    PORT_HTTPS = 443,
    PORT_FIRST_STABLE = 30000,
};

struct check {
    struct target *target;
    const Fly__V1__MembersReply *all;
    const Fly__V1__Member *first; /* a live node; NULL: there is no cluster yet */
    char nonce[PORT_PROBE_NONCE_MAX + 1];
    char candidates[CANDIDATES_MAX][PORT_PROBE_ADDRESS_SIZE];
    size_t candidate_count;
    bool follows;
    struct fly_error *error;
};

static bool is_v6(const char *address)
{
    return strchr(address, ':') != NULL;
}

/* Other machines cannot use a loopback or link-local address. */
static bool is_routable(const char *address)
{
    struct sockaddr_storage parsed;
    socklen_t size = 0;

    return port_probe_address(address, 0, &parsed, &size) && strncmp(address, "127.", 4) != 0 &&
           strcmp(address, "::1") != 0 && strncmp(address, "fe80:", 5) != 0 &&
           strcmp(address, "0.0.0.0") != 0 && strcmp(address, "::") != 0;
}

static void add_candidate(struct check *check, const char *address)
{
    struct address_parts first;

    for (size_t i = 0; i < check->candidate_count; i++) {
        if (strcmp(check->candidates[i], address) == 0) {
            return;
        }
    }
    if (check->candidate_count < CANDIDATES_MAX && is_routable(address) &&
        (check->first == NULL ||
         (member_endpoint(check->first->rpc, &first) && is_v6(first.host) == is_v6(address)))) {
        (void)fly_copy_string(check->candidates[check->candidate_count++], PORT_PROBE_ADDRESS_SIZE,
                              address);
    }
}

/* IPv4 comes first, because the IPv6 addresses of a LAN tend to change. */
static void add_candidates_of(struct check *check, const char *host)
{
    char urls[ADDRESS_URLS_MAX][ADDRESS_URL_SIZE];
    char text[ADDRESS_URL_SIZE];
    struct address_parts parts;
    struct fly_error error;
    size_t count = 0;

    (void)snprintf(text, sizeof text, is_v6(host) && host[0] != '[' ? "[%s]" : "%s", host);
    if (address_resolve(text, urls, &count, &error) != FLY_OK) {
        return;
    }
    for (size_t i = 0; i < 2 * count; i++) {
        if (member_endpoint(urls[i % count], &parts) && is_v6(parts.host) == (i >= count)) {
            add_candidate(check, parts.host);
        }
    }
}

/* A port that another program has is reported by another check. */
static void add_if_free(const struct check *check, struct port_list *list, unsigned port, bool udp)
{
    const struct probed_port probed = {.port = (uint16_t)port, .udp = udp};
    char text[PORT_TEXT_SIZE];

    port_text(&probed, text);
    if (fact_member(check->target->facts, "listeners", text) == NULL) {
        port_list_add(list, port, udp);
    }
}

static void add_node_ports(const struct check *check, struct port_list *list)
{
    add_if_free(check, list, PORT_GOSSIP, true);
    add_if_free(check, list, PORT_RPC, false);
    add_if_free(check, list, PORT_EVENTS, false);
    add_if_free(check, list, PORT_PROXY, false);
}

static void add_browser_ports(const struct check *check, struct port_list *list)
{
    add_if_free(check, list, PORT_HTTP, false);
    add_if_free(check, list, PORT_HTTPS, false);
    add_if_free(check, list, PORT_DASHBOARD, false);
    add_if_free(check, list, PORT_NAMES, false);
    add_if_free(check, list, PORT_FIRST_STABLE, false);
}

static size_t count_in(const struct port_list *list, Fly__V1__PortState state)
{
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        count += list->items[i].state == state;
    }
    return count;
}

static size_t count_open(const struct port_list *list)
{
    return count_in(list, FLY__V1__PORT_STATE__PORT_OPEN);
}

/* Starts `flyrpc machines remote STEP WORD PORT...` on the machine, and reads its first line. */
static bool start_remote(const struct check *check, const char *step, const char *word,
                         const struct port_list *ports, struct ssh_job *job, char *line)
{
    char texts[PORT_LIST_MAX][PORT_TEXT_SIZE];
    const char *arguments[PORT_LIST_MAX + 6] = {check->target->client, "machines", "remote", step,
                                                word};

    for (size_t i = 0; i < ports->count; i++) {
        port_text(&ports->items[i], texts[i]);
        arguments[5 + i] = texts[i];
    }
    if (ssh_start(&check->target->ssh, "exec \"$@\"", arguments, job) && ssh_read_line(job, line)) {
        return true;
    }
    (void)fly_error_set(check->error, FLY_UNAVAILABLE, "the network check did not run on %s",
                        check->target->ssh.destination);
    return false;
}

/* `node` NULL: this computer probes. `datagrams` may be NULL. */
static bool probe_from(const struct check *check, const Fly__V1__Member *node, const char *address,
                       const char *nonce, struct port_list *ports, uint64_t *datagrams)
{
    Fly__V1__ReachRequest request = FLY__V1__REACH_REQUEST__INIT;
    Fly__V1__ProbedPort items[PORT_LIST_MAX];
    Fly__V1__ProbedPort *pointers[PORT_LIST_MAX];
    struct rpc_reply reply = {0};

    if (node == NULL) {
        port_list_probe(ports, address, nonce);
        return true;
    }
    for (size_t i = 0; i < ports->count; i++) {
        fly__v1__probed_port__init(&items[i]);
        items[i].port = ports->items[i].port;
        items[i].udp = ports->items[i].udp;
        pointers[i] = &items[i];
    }
    request.node = node->name;
    request.address = (char *)(uintptr_t)address;
    request.nonce = (char *)(uintptr_t)nonce;
    request.ports = pointers;
    request.n_ports = ports->count;
    const bool answered = roster_call(check->target->command, &rpc_admin_reach, &request.base,
                                      &reply, check->error) == FLY_OK;
    const Fly__V1__ReachReply *results = (const Fly__V1__ReachReply *)reply.message;
    for (size_t i = 0; answered && i < ports->count && i < results->n_results; i++) {
        ports->items[i].state = results->results[i]->state;
    }
    if (answered && datagrams != NULL) {
        *datagrams = results->foreign_datagrams;
    } else if (!answered) {
        (void)fly_error_wrap(check->error, "%s cannot check the network", node->name);
    }
    rpc_reply_fini(&reply);
    return answered;
}

/* Takes the first address at which both the cluster and this computer reach the machine, or else
 * the first at which the cluster does. If none works, reports on the one that ssh used. */
static const char *choose_address(const struct check *check)
{
    const char *fallback = check->candidates[check->candidate_count > 1 && check->first != NULL];
    bool is_reached = false;

    for (size_t i = 0; i < check->candidate_count && check->candidate_count > 1; i++) {
        struct port_list from_node = {.count = 0};
        add_node_ports(check, &from_node);
        struct port_list from_here = from_node;
        if (check->first != NULL && !probe_from(check, check->first, check->candidates[i],
                                                check->nonce, &from_node, NULL)) {
            return NULL;
        }
        if (check->first != NULL && count_open(&from_node) == 0) {
            continue;
        }
        port_list_probe(&from_here, check->candidates[i], check->nonce);
        if (count_open(&from_here) > 0) {
            return check->candidates[i];
        }
        if (check->first != NULL && !is_reached) {
            is_reached = true;
            fallback = check->candidates[i];
        }
    }
    return fallback;
}

static bool check_inbound(const struct check *check, const Fly__V1__Member *node,
                          const char *address, const struct port_list *ports,
                          enum finding_level level)
{
    struct target *target = check->target;
    struct path_report path = {.from = node != NULL ? node->name : "this computer",
                               .to = fly_json_text(target->facts, "hostname"),
                               .address = address,
                               .ports = *ports,
                               .firewall = fly_json_text(target->facts, "firewall"),
                               .exposed = json_object_get(target->facts, "exposed"),
                               .is_translated =
                                   fact_member(target->facts, "addresses", address) == NULL};
    struct port_list control = {.count = 0};

    if (!probe_from(check, node, address, check->nonce, &path.ports, NULL)) {
        return false;
    }
    if (count_open(&path.ports) == 0 && target->ssh.port != 0) {
        port_list_add(&control, target->ssh.port, false);
        if (!probe_from(check, node, address, "", &control, NULL)) {
            return false;
        }
    }
    path.has_route = count_open(&control) > 0;
    preflight_path(&path, level, &target->findings);
    return true;
}

/* A node does not answer a stranger's datagram, but counts it. Only a host with a proxy listens on
 * the proxy's port, so a refusal there shows an open path. */
static bool check_outbound(const struct check *check, const Fly__V1__Member *node)
{
    struct address_parts rpc;
    struct address_parts other;
    char firewall[ROSTER_FIREWALL_SIZE] = "";
    struct path_report path = {.from = fly_json_text(check->target->facts, "hostname"),
                               .to = node->name,
                               .address = rpc.host,
                               .firewall = firewall,
                               .has_route = true};
    struct port_list none = {.count = 0};
    struct ssh_job job = {.pid = 0};
    char line[SSH_LINE_SIZE];
    uint64_t before = 0;
    uint64_t after = 0;

    if (!member_endpoint(node->rpc, &rpc) || !member_endpoint(node->gossip, &other)) {
        return true;
    }
    port_list_add(&path.ports, other.port, true);
    port_list_add(&path.ports, rpc.port, false);
    if (member_endpoint(node->pub, &other)) {
        port_list_add(&path.ports, other.port, false);
    }
    port_list_add(&path.ports, rpc.port + (PORT_PROXY - PORT_RPC), false);
    bool done = probe_from(check, node, "", "", &none, &before) &&
                start_remote(check, "probe", rpc.host, &path.ports, &job, line);
    (void)ssh_finish(&job);
    if (!done || !probe_from(check, node, "", "", &none, &after)) {
        return false;
    }
    for (size_t i = 0; i < path.ports.count && line[i] != '\0'; i++) {
        const Fly__V1__PortState state = (Fly__V1__PortState)(line[i] - '0');
        const bool passes =
            i == 0 ? after > before
                   : i == path.ports.count - 1 && state == FLY__V1__PORT_STATE__PORT_REFUSED;
        path.ports.items[i].state = passes ? FLY__V1__PORT_STATE__PORT_OPEN : state;
    }
    if (count_open(&path.ports) < path.ports.count) {
        roster_firewall(check->target->command, node, firewall);
    }
    preflight_path(&path, FINDING_PROBLEM, &check->target->findings);
    return true;
}

static bool check_nodes(const struct check *check, const char *address)
{
    struct port_list ports = {.count = 0};

    add_node_ports(check, &ports);
    for (size_t i = 0; i < check->all->n_members; i++) {
        const Fly__V1__Member *node = check->all->members[i];
        if (!member_lives(node) && roster_find(check->all, node->name) == node) {
            findings_add(&check->target->findings, "network", FINDING_WARNING,
                         "run 'flyrpc doctor' when the node is back",
                         "%s is down, so the network to it was not checked", node->name);
        } else if (member_lives(node) &&
                   (!check_inbound(check, node, address, &ports, FINDING_PROBLEM) ||
                    !check_outbound(check, node))) {
            return false;
        }
    }
    return true;
}

static bool check_paths(const struct check *check, const char *address)
{
    struct findings *findings = &check->target->findings;
    struct port_list ports = {.count = 0};

    add_if_free(check, &ports, PORT_RPC, false);
    if (check->first != NULL ? !check_nodes(check, address)
                             : !check_inbound(check, NULL, address, &ports, FINDING_PROBLEM)) {
        return false;
    }
    if (check->first == NULL) {
        ports.count = 0;
    }
    add_browser_ports(check, &ports);
    if (!check->follows && json_is_true(fact_member(check->target->facts, "addresses", address))) {
        findings_add(findings, "network", FINDING_WARNING,
                     "reserve the address for this machine in the router",
                     "%s is a leased address, and the node stops if it changes", address);
    }
    return check_inbound(check, NULL, address, &ports, FINDING_WARNING);
}

static void find_candidates(struct check *check, const char *given)
{
    const struct target *target = check->target;

    if (given != NULL) {
        add_candidates_of(check, given);
        return;
    }
    add_candidate(check, fly_json_text(target->facts, "source"));
    add_candidates_of(check, target->ssh.host);
    add_candidate(check, target->ssh.server_address);
}

enum fly_status network_check(struct target *target, const Fly__V1__MembersReply *all,
                              const char *given, char address[static PORT_PROBE_ADDRESS_SIZE],
                              struct fly_error *error)
{
    struct check check = {.target = target, .all = all, .follows = given == NULL, .error = error};
    struct port_list ports = {.count = 0};
    struct ssh_job listener = {.pid = 0};
    uint8_t nonce[PORT_PROBE_NONCE_MAX / 2];
    char line[SSH_LINE_SIZE];

    for (size_t i = 0; all != NULL && i < all->n_members; i++) {
        check.first = all->members[i]->self ? all->members[i] : check.first;
    }
    find_candidates(&check, given);
    if (check.candidate_count == 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%.100s has no address that other machines can use%s: name one with "
                             "--advertise",
                             given != NULL ? given : target->ssh.host,
                             check.first != NULL ? ", in the IP version of the cluster" : "");
    }
    randombytes_buf(nonce, sizeof nonce);
    fly_hex_encode(nonce, sizeof nonce, check.nonce);
    add_node_ports(&check, &ports);
    add_browser_ports(&check, &ports);
    const char *chosen = start_remote(&check, "listen", check.nonce, &ports, &listener, line)
                             ? choose_address(&check)
                             : NULL;
    const bool done = chosen != NULL && check_paths(&check, chosen);
    (void)ssh_finish(&listener);
    if (done) {
        (void)fly_copy_string(address, PORT_PROBE_ADDRESS_SIZE, chosen);
    }
    return done ? FLY_OK : error->status;
}

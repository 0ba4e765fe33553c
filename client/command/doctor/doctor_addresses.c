#include "client/command/doctor/doctor_addresses.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/machines/roster.h"
#include "proto/model/ports/firewall.h"
#include "proto/rpc/port_probe.h"

enum { PORTS_MAX = 200, NAMED_MAX = 4, OWN_PORTS_MAX = 8, HTTP_PORT = 80 };

struct survey {
    struct app_port {
        uint16_t number;
        const char *app;
        bool is_closed; /* at the edge that was probed last */
    } ports[PORTS_MAX];
    size_t count;
};

static void add_port(struct survey *survey, uint32_t number, const char *app)
{
    for (size_t i = 0; i < survey->count; i++) {
        if (survey->ports[i].number == number) {
            return;
        }
    }
    if (number != 0 && number <= UINT16_MAX && survey->count < PORTS_MAX) {
        survey->ports[survey->count++] = (struct app_port){.number = (uint16_t)number, .app = app};
    }
}

static uint32_t port_of_url(const char *url)
{
    const char *host = strstr(url, "://");

    if (host == NULL) {
        return 0;
    }
    host += strlen("://");
    const char *end = host + strcspn(host, ":/");
    return *end == ':' ? (uint32_t)strtoul(end + 1, NULL, 10) : HTTP_PORT;
}

/* A connection to a stable or published port would wake an app that sleeps, or keep it awake. */
static void add_ports_of(struct survey *survey, const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppRelease *release = status->app->current;

    if (status->address == NULL || release == NULL || status->healthy == 0) {
        return;
    }
    add_port(survey, port_of_url(status->address->lan_url), status->app->name);
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *process = release->processes[i];
        if (process->sleep_ms != 0) {
            continue;
        }
        if (i == 0) {
            add_port(survey, status->address->port, status->app->name);
        }
        for (size_t k = 0; k < process->n_publish; k++) {
            if (!process->publish[k]->udp && !process->publish[k]->loopback) {
                add_port(survey, process->publish[k]->port, status->app->name);
            }
        }
    }
}

/* Only the answering edge has said on which ports it listens, so another edge may refuse some.
 * Returns the number of closed ports. */
static size_t probe(struct survey *survey, const char *host, bool may_refuse)
{
    struct port_probe probes[PORTS_MAX];
    size_t closed = 0;
    bool ended = false;

    for (size_t i = 0; i < survey->count; i++) {
        port_probe_start(&probes[i], host, survey->ports[i].number, false, "");
    }
    for (int polls = 0; !ended && polls < PORT_PROBE_MS / PORT_PROBE_POLL_MS; polls++) {
        (void)poll(NULL, 0, polls > 0 ? PORT_PROBE_POLL_MS : 0);
        ended = true;
        for (size_t i = 0; i < survey->count; i++) {
            ended = port_probe_poll(&probes[i]) && ended;
        }
    }
    for (size_t i = 0; i < survey->count; i++) {
        const Fly__V1__PortState state = probes[i].state;
        survey->ports[i].is_closed = state != FLY__V1__PORT_STATE__PORT_OPEN &&
                                     (state != FLY__V1__PORT_STATE__PORT_REFUSED || !may_refuse);
        closed += survey->ports[i].is_closed ? 1 : 0;
        port_probe_stop(&probes[i]);
    }
    return closed;
}

static void report_closed(struct doctor *d, const struct survey *survey, size_t closed,
                          const char *node, const char *host)
{
    char list[DOCTOR_TEXT_SIZE] = "";
    size_t named = 0;

    for (size_t i = 0; i < survey->count && named < NAMED_MAX; i++) {
        const size_t used = strlen(list);
        if (survey->ports[i].is_closed) {
            (void)snprintf(list + used, sizeof list - used, "%s%u (%.63s)", named > 0 ? ", " : "",
                           survey->ports[i].number, survey->ports[i].app);
            named++;
        }
    }
    if (closed > named) {
        const size_t used = strlen(list);
        (void)snprintf(list + used, sizeof list - used, " and %zu more", closed - named);
    }
    doctor_put(d, FINDING_APP_PORTS_BLOCKED, node,
               doctor_text(d, "this machine cannot reach these ports of apps on %s at %s: %s", node,
                           host, list),
               NULL);
}

static void advise(struct doctor *d, const char *node, const char *firewall,
                   struct port_ranges ports)
{
    char advice[FIREWALL_ADVICE_SIZE];

    firewall_advise(firewall, ports, advice);
    doctor_put(d, FINDING_APP_PORTS_BLOCKED, node,
               doctor_text(d, "if everyone may reach them, on %s: %s", node, advice), NULL);
}

/* A published port is usually not among the node's own ports. */
static void report_fixes(struct doctor *d, const struct survey *survey, const Fly__V1__Member *node)
{
    struct port_range published[OWN_PORTS_MAX];
    char firewall[ROSTER_FIREWALL_SIZE];
    size_t count = 0;
    bool lacks_node_ports = false;

    for (size_t i = 0; i < survey->count; i++) {
        const struct app_port *port = &survey->ports[i];
        if (port->is_closed && firewall_lists(firewall_node_ports, port->number, false)) {
            lacks_node_ports = true;
        } else if (port->is_closed && count < OWN_PORTS_MAX) {
            published[count++] = (struct port_range){port->number, port->number, false};
        }
    }
    roster_firewall(d->command, node, firewall);
    if (lacks_node_ports) {
        advise(d, node->name, firewall, firewall_node_ports);
    }
    if (count > 0) {
        advise(d, node->name, firewall, (struct port_ranges){published, count});
    }
}

void doctor_check_addresses(struct doctor *d, const Fly__V1__MembersReply *all,
                            const struct app_list *apps)
{
    const char *used_url = choices_url(&d->command->session.choices);
    struct survey survey = {.count = 0};
    size_t edges = 0;
    bool are_open = true;

    for (size_t i = 0; i < apps->count; i++) {
        add_ports_of(&survey, apps->apps[i]);
    }
    for (size_t i = 0; i < all->n_members && survey.count > 0; i++) {
        const Fly__V1__Member *node = all->members[i];
        const char *url = node->self ? used_url : node->rpc;
        struct address_parts edge;
        /* No firewall stands between this machine and itself. */
        if (!member_lives(node) || !member_has_role(node, "edge") || !member_endpoint(url, &edge) ||
            address_is_here(url)) {
            continue;
        }
        edges++;
        const size_t closed = probe(&survey, edge.host, !node->self);
        if (closed > 0) {
            are_open = false;
            report_closed(d, &survey, closed, node->name, edge.host);
            report_fixes(d, &survey, node);
        }
    }
    if (edges > 0 && are_open) {
        doctor_pass(
            d, "addresses",
            doctor_text(d, "no firewall blocks the ports of apps from this machine: %zu checked",
                        survey.count));
    }
}

#include "client/command/doctor/doctor_network.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/private_subnet.h"

static void check_host(struct doctor *d, const char *name, const Fly__V1__Host *host)
{
    char fix[DOCTOR_TEXT_SIZE];

    if (host->network_fault[0] != '\0') {
        (void)snprintf(fix, sizeof fix,
                       "on %s: sudo apt install nftables, and check that the kernel has nf_tables, "
                       "tun and veth; or deploy with --network relayed",
                       name);
        doctor_put(d, FINDING_NETWORK_FAULT, name,
                   doctor_text(d, "new replicas on %s cannot reach other replicas: %s", name,
                               host->network_fault),
                   fix);
    }
    if (host->carrier_fault[0] != '\0') {
        doctor_put(
            d, FINDING_NETWORK_FAULT, name,
            doctor_text(d, "replicas on %s cannot reach those on %s", name, host->carrier_fault),
            "let both hosts open new connections to each other's RPC port, and look for "
            "\"carrier\" in the logs of both nodes");
    }
    if (host->proxy_obstacle[0] != '\0') {
        doctor_put(d, FINDING_PROXY_SLOW, name,
                   doctor_text(d, "requests for replicas on %s take a slower path: %s", name,
                               host->proxy_obstacle),
                   NULL);
    }
    if (host->subnet_overlap[0] != '\0') {
        doctor_put(d, FINDING_SUBNET_OVERLAP, name,
                   doctor_text(d,
                               "%s has a route or an address (%s) inside " PRIVATE_SUBNET_TEXT
                               ", so routed replicas cannot reach those machines; deploy the apps "
                               "that need them with --network relayed",
                               name, host->subnet_overlap),
                   NULL);
    }
    if (host->nat_obstacle[0] != '\0') {
        doctor_put(d, FINDING_NAT_UNAVAILABLE, name,
                   doctor_text(d, "%s uses slirp4netns instead of the faster NAT: %s", name,
                               host->nat_obstacle),
                   NULL);
    }
    if (host->nat_fix[0] != '\0') {
        doctor_put(d, FINDING_NAT_UNAVAILABLE, name,
                   doctor_text(d, "to use NAT on %s: %s", name, host->nat_fix), NULL);
    }
}

void doctor_check_networks(struct doctor *d, const struct machine_list *list)
{
    size_t with_nat = 0;

    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        if (m->host != NULL && strcmp(m->state, "unreachable") != 0) {
            check_host(d, m->name, m->host);
            with_nat += m->host->nat ? 1 : 0;
        }
    }
    if (with_nat > 0) {
        doctor_pass(d, "outbound",
                    doctor_text(d, "hosts that use the kernel's NAT: %zu", with_nat));
    }
}

void doctor_show_transport(struct doctor *d)
{
    char transport[DOCTOR_TEXT_SIZE];

    session_describe_transport(&d->command->session, transport, sizeof transport);
    doctor_pass(
        d, "transport",
        doctor_text(d, "lookups, launches and watches reach the edge through %s", transport));
}

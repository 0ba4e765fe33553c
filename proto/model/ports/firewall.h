/*
 * firewall - the ports that a node with the default settings listens on, and the texts that open
 * them in a host's firewall. Pure.
 */
#ifndef FLY_PROTO_MODEL_PORTS_FIREWALL_H
#define FLY_PROTO_MODEL_PORTS_FIREWALL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FIREWALL_TEXT_SIZE = 1024, FIREWALL_ADVICE_SIZE = 384 };

struct port_range {
    uint16_t first;
    uint16_t last;
    bool udp;
};

struct port_ranges {
    const struct port_range *items;
    size_t count;
};

/* The table of ports in docs/reference/SETTINGS.md explains each one. */
extern const struct port_ranges firewall_node_ports;

bool firewall_lists(struct port_ranges ports, unsigned port, bool udp);
/* What opens the ports in `firewall`, which is "ufw", "firewalld", "nftables", or "" if it is not
 * known. For the first two, the text is a shell command. */
void firewall_advise(const char *firewall, struct port_ranges ports,
                     char out[static FIREWALL_ADVICE_SIZE]);
/* The package's application profile for "ufw", or its service for "firewalld". False: the firewall
 * has no such file. */
bool firewall_profile(const char *firewall, char out[static FIREWALL_TEXT_SIZE]);

#endif

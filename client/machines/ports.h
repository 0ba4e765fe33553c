/* ports - lists of ports, and probes of them from this process. */
#ifndef FLY_CLIENT_MACHINES_PORTS_H
#define FLY_CLIENT_MACHINES_PORTS_H

#include "proto/rpc/port_probe.h"

enum { PORT_LIST_MAX = 12, PORT_TEXT_SIZE = 16 };

struct port_list {
    struct probed_port {
        uint16_t port;
        bool udp;
        Fly__V1__PortState state;
    } items[PORT_LIST_MAX];
    size_t count;
};

void port_list_add(struct port_list *list, unsigned port, bool udp);
/* "7400/udp" */
void port_text(const struct probed_port *port, char out[static PORT_TEXT_SIZE]);
/* Adds a port in that form. False: it is invalid, or the list is full. */
bool port_list_parse(struct port_list *list, const char *text);
/* Sets the state of each port. Takes up to PORT_PROBE_MS. */
void port_list_probe(struct port_list *list, const char *address, const char *nonce);
/* Answers probes on those of the ports that are free, until stdin ends. Prints a line when it is
 * ready. */
void port_list_listen(const struct port_list *list, const char *nonce);

#endif

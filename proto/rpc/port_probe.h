/*
 * port_probe - finds out whether a port of another machine can be reached. Never blocks. Shell.
 *
 * With a nonce, the port must belong to a probe listener, which answers a connection or the
 * datagram "flylight NONCE" with "flylight NONCE SOURCE\n". SOURCE is the address that the
 * listener saw, which reveals NAT. Without a nonce, a TCP handshake is enough, and a UDP probe
 * only sends.
 */
#ifndef FLY_RPC_PORT_PROBE_H
#define FLY_RPC_PORT_PROBE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "fly/v1/admin.pb-c.h"

enum {
    PORT_PROBE_MS = 4000,    /* a handshake survives the loss of two SYN packets */
    PORT_PROBE_POLL_MS = 50, /* between two calls of port_probe_poll */
    PORT_PROBE_NONCE_MAX = 32,
    PORT_PROBE_ADDRESS_SIZE = 48,
    PORT_PROBE_TEXT_SIZE = 96,
};

struct port_probe {
    int fd; /* -1: the probe has ended */
    bool udp;
    unsigned polls;
    Fly__V1__PortState state;             /* PORT_SILENT until something else is known */
    char source[PORT_PROBE_ADDRESS_SIZE]; /* as the listener saw it; empty: unknown */
    char greeting[PORT_PROBE_TEXT_SIZE];  /* empty: no nonce */
    char answer[PORT_PROBE_TEXT_SIZE];
    size_t answer_size;
};

/* False: `address` is not a numeric IP address. */
bool port_probe_address(const char *address, uint16_t port, struct sockaddr_storage *out,
                        socklen_t *size);
/* The numeric address, without the prefix of an IPv4-mapped one. */
void port_probe_address_text(const struct sockaddr_storage *address,
                             char out[static PORT_PROBE_ADDRESS_SIZE]);
/* "flylight NONCE" */
void port_probe_greeting(const char *nonce, char out[static PORT_PROBE_TEXT_SIZE]);

void port_probe_start(struct port_probe *probe, const char *address, uint16_t port, bool udp,
                      const char *nonce);
/* Whether the probe has ended. */
bool port_probe_poll(struct port_probe *probe);
void port_probe_stop(struct port_probe *probe);

#endif

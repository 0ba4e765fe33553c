/*
 * floating_service - a privileged thread that competes for the floating address (floating.h) for
 * as long as a node keeps asking for it. It runs in flyagent, or in a node that is root.
 *
 * The node sends a request on a datagram socket every FLOATING_ASK_MS, and gets a reply to each.
 * Shell.
 */
#ifndef FLY_NODE_NET_LAN_FLOATING_SERVICE_H
#define FLY_NODE_NET_LAN_FLOATING_SERVICE_H

#include <stdint.h>

/* Where flyagent takes requests, from the user that it was told. */
#define FLOATING_SOCKET "/run/flyagent/floating"

enum {
    FLOATING_VERSION = 1,
    FLOATING_ASK_MS = 500,
    FLOATING_SILENCE_MS = 2000, /* without a request, the service gives the address up */
    FLOATING_PROBLEM_SIZE = 78,
};

struct floating_request {
    uint8_t version;
    uint8_t eligible; /* the node's proxy is serving */
    uint8_t own[4];
    uint8_t floating[4];
};

struct floating_reply {
    uint8_t version;
    uint8_t holds;
    char problem[FLOATING_PROBLEM_SIZE]; /* why this host cannot compete; "": it can */
};

struct floating_service;

/* Takes over `fd`, a datagram socket. */
struct floating_service *floating_service_create(int fd);
/* Gives the address up. */
void floating_service_destroy(struct floating_service *s);

#endif

/*
 * floating - decides whether this host holds the floating address, by ARP alone (after RFC 5227).
 *
 * A candidate probes for the address, and takes it when nobody has answered for a second. The
 * holder's kernel answers each probe, so a candidate never takes the address from another device.
 * Candidates that probe at the same time defer to the lowest MAC address, and so do two holders
 * that find each other after a partition. A holder that meets a device that does not defer gives
 * the address up.
 *
 * Pure: no clock, no socket, no heap.
 */
#ifndef FLY_NODE_NET_LAN_FLOATING_H
#define FLY_NODE_NET_LAN_FLOATING_H

#include "proto/base/bytes.h"

enum {
    FLOATING_TICK_MS = 250,
    FLOATING_LIFETIME_S = 2, /* the kernel removes an address that is not renewed for this long */
    FLOATING_ARP_SIZE = 28,
    FLOATING_MAC_SIZE = 6,
};

struct floating {
    uint8_t address[4];
    uint8_t mac[FLOATING_MAC_SIZE];
    bool holds;
    bool probed;   /* as the holder, its last packet was a probe */
    bool answered; /* since the last probe, by … */
    uint8_t holder[FLOATING_MAC_SIZE];
    unsigned misses;        /* consecutive probes without an answer */
    unsigned ticks;         /* since this host took the address */
    unsigned announcements; /* left to send */
    unsigned conflicts;     /* answers of other holders since the last unanswered probe */
};

/* What the shell does after a tick, in this order. */
struct floating_step {
    bool release;
    bool renew; /* adds the address, or extends its lifetime */
    bool send;
    uint8_t to[FLOATING_MAC_SIZE];
    uint8_t arp[FLOATING_ARP_SIZE];
};

void floating_init(struct floating *f, const uint8_t address[static 4],
                   const uint8_t mac[static FLOATING_MAC_SIZE]);
/* An ARP packet from another host. */
void floating_receive(struct floating *f, struct fly_bytes arp, bool broadcast);
/* Call it every FLOATING_TICK_MS. `eligible`: the host can serve at the address now. */
struct floating_step floating_tick(struct floating *f, bool eligible);

#endif

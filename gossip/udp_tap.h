/*
 * udp_tap - copies of the datagrams that the gossip thread sends to chosen addresses, for another
 * transport. Shell; any thread may call these functions.
 */
#ifndef FLY_GOSSIP_UDP_TAP_H
#define FLY_GOSSIP_UDP_TAP_H

#include "gossip/gossip.h"

struct udp_tap;

struct udp_tap_target {
    struct gossip_address address;
    bool answers; /* over the other transport, so an ICMP error only shows a firewall */
};

struct udp_tap_copy {
    struct gossip_address to;
    size_t size;
    uint8_t bytes[GOSSIP_PACKET_MAX];
};

struct udp_tap *udp_tap_create(void);
void udp_tap_destroy(struct udp_tap *tap);
/* Replaces the targets with a copy of these. */
void udp_tap_choose(struct udp_tap *tap, const struct udp_tap_target *targets, size_t count);
bool udp_tap_answers(struct udp_tap *tap, const struct gossip_address *address);

/* Returns whether the tap has kept a copy. A full tap keeps none. */
bool udp_tap_sent(struct udp_tap *tap, const struct gossip_address *to, const uint8_t *bytes,
                  size_t size);
/* The oldest copy. False: there is none. */
bool udp_tap_take(struct udp_tap *tap, struct udp_tap_copy *out);

void udp_tap_received(struct udp_tap *tap, const uint8_t *bytes, size_t size);
/* Whether this datagram is among the latest that UDP has delivered. */
bool udp_tap_has_received(struct udp_tap *tap, const uint8_t *bytes, size_t size);

#endif

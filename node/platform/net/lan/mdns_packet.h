/*
 * mdns_packet - reads and writes the DNS messages of multicast DNS (RFC 1035 section 4, RFC 6762
 * section 18), for names of the form LABEL.local. Pure.
 */
#ifndef FLY_NODE_NET_LAN_MDNS_PACKET_H
#define FLY_NODE_NET_LAN_MDNS_PACKET_H

#include "proto/base/bytes.h"

enum {
    MDNS_PORT = 5353,
    MDNS_LABEL_SIZE = 64,
    MDNS_HEADER_SIZE = 12,
    MDNS_SEND_MAX = 1232,    /* fits into every IPv6 link's MTU */
    MDNS_RECEIVE_MAX = 9000, /* section 17 */
    MDNS_TYPE_A = 1,
    MDNS_TYPE_AAAA = 28,
    MDNS_TYPE_NSEC = 47,
    MDNS_TYPE_ANY = 255,
};

enum mdns_section { MDNS_QUESTION, MDNS_ANSWER, MDNS_AUTHORITY, MDNS_ADDITIONAL, MDNS_SECTIONS };

struct mdns_address {
    uint8_t size; /* 4 or 16 */
    uint8_t bytes[16];
};

struct mdns_header {
    uint16_t id;
    bool response;
    uint16_t counts[MDNS_SECTIONS];
};

/* A question or a record. */
struct mdns_item {
    enum mdns_section section;
    char label[MDNS_LABEL_SIZE]; /* lower case; "": the name is not LABEL.local in class IN */
    uint16_t type;
    uint32_t ttl_s;
    struct fly_bytes data; /* borrowed from the packet */
};

struct mdns_reader {
    struct fly_reader bytes;
    struct mdns_header header; /* its counts are the items that are left */
};

/* False: the packet is too short, or has an opcode or a response code, and must be ignored. */
bool mdns_read_header(struct mdns_reader *r, struct fly_bytes packet);
/* False: no item is left, or the rest is malformed. */
bool mdns_read_item(struct mdns_reader *r, struct mdns_item *out);

bool mdns_address_equal(const struct mdns_address *a, const struct mdns_address *b);
uint16_t mdns_address_type(const struct mdns_address *address);

void mdns_put_header(struct fly_writer *w, const struct mdns_header *header);
void mdns_put_question(struct fly_writer *w, const char *label, uint16_t type);
/* `flush`: receivers replace what they have cached for the name. */
void mdns_put_address(struct fly_writer *w, const char *label, const struct mdns_address *address,
                      uint32_t ttl_s, bool flush);
/* An NSEC record, which says that the name has no record except `address`. */
void mdns_put_only(struct fly_writer *w, const char *label, const struct mdns_address *address,
                   uint32_t ttl_s);
/* At least the size of any two of the items above. */
size_t mdns_pair_size(const char *label);

#endif

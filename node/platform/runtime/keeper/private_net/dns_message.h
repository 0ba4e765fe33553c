/*
 * dns_message - reads the question of a DNS query, and writes a reply to it.
 * Source: RFC 1035. Pure.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_DNS_MESSAGE_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_DNS_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum {
    DNS_HEADER_SIZE = 12,
    DNS_NAME_SIZE = 256,
    DNS_REPLY_MAX = 512, /* what every client accepts by UDP */
    DNS_PORT = 53,
};

enum dns_type { DNS_A = 1, DNS_PTR = 12, DNS_AAAA = 28 };
enum dns_code { DNS_OK = 0, DNS_SERVFAIL = 2, DNS_NXDOMAIN = 3, DNS_NOTIMP = 4, DNS_REFUSED = 5 };

struct dns_question {
    /* In lower case, without the last dot. '?' stands for a byte that no host name has. */
    char name[DNS_NAME_SIZE];
    uint16_t type;
    bool ordinary; /* a standard query of class IN */
    size_t end;    /* offset of what follows the question */
};

/* False: it is not a query with one well-formed question. */
bool dns_question_decode(struct fly_bytes query, struct dns_question *out);

struct dns_answer {
    enum dns_code code;
    /* Records of the question's type, each of `record_size` bytes. Those that fit are sent. */
    struct fly_bytes records;
    size_t record_size;
};

/* Returns the size. */
size_t dns_reply_encode(struct fly_bytes query, const struct dns_question *question,
                        const struct dns_answer *answer, uint8_t out[static DNS_REPLY_MAX]);
/* The data of a PTR record. Returns the size; 0: the name is not valid. */
size_t dns_name_encode(const char *name, uint8_t out[static DNS_NAME_SIZE]);
/* The address, in host byte order, of a name below in-addr.arpa. False: it is another name. */
bool dns_reverse_parse(const char *name, uint32_t *address);

#endif

/*
 * ticket - a waiter's proof of its arrival, which any node can check.
 *
 * The waiter keeps the ticket, so the line needs no log: the next acting node rebuilds the order
 * from the tickets that return. A ticket is valid for one user and one demand. Pure.
 */
#ifndef FLY_NODE_LINE_CORE_TICKET_H
#define FLY_NODE_LINE_CORE_TICKET_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum { LINE_KEY_SIZE = 32, LINE_TICKET_TEXT_SIZE = 2 * 52 + 1 };

/* Its times are on the cluster's wall clock. */
struct line_ticket {
    uint64_t place; /* a random id */
    uint64_t arrived_us;
    int64_t renewed_ms;
    uint32_t term;   /* of the line that renewed it */
    uint64_t demand; /* line_ticket_digest */
};

void line_ticket_format(const struct line_ticket *t, const uint8_t key[static LINE_KEY_SIZE],
                        const char *subject, char out[static LINE_TICKET_TEXT_SIZE]);
/* False: the cluster has not given this text to this user. */
bool line_ticket_parse(const char *text, const uint8_t key[static LINE_KEY_SIZE],
                       const char *subject, struct line_ticket *out);
/* The place that a ticket names, without any check; 0: the text is no ticket. */
uint64_t line_ticket_place(const char *text);
/* The hash is keyed, so nobody can search for two demands that share a ticket. */
uint64_t line_ticket_digest(const uint8_t key[static LINE_KEY_SIZE], struct fly_bytes demand);

#endif

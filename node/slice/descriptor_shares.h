/*
 * descriptor_shares - who gets how many of this process's descriptors.
 *
 * A log that finds none left cannot go on, so the last ones are kept for it
 * (proto/base/descriptors.h). When the limit is too low for all that a node promises, half of what
 * is left is for RPC, as launches come over it, and an eighth at most for the door. Pure.
 */
#ifndef FLY_NODE_SLICE_DESCRIPTOR_SHARES_H
#define FLY_NODE_SLICE_DESCRIPTOR_SHARES_H

#include <stdint.h>

struct descriptor_shares {
    uint32_t rpc;     /* connections of clients and other nodes */
    uint32_t cluster; /* links and feeds to other nodes; 0: none */
    uint32_t dash;    /* browsers; 0: none */
    uint32_t door;    /* programs that call over nng or gRPC; 0: none */
    uint32_t kept;    /* for the log, its snapshots and marks, the peers file */
};

/* Fills `kept` and, if the limit is lower than what is returned, cuts the others to what fits; each
 * that was wished for is left one at least. Returns the limit at which all fit. */
uint32_t descriptor_shares_fit(struct descriptor_shares *s, uint32_t limit);

#endif

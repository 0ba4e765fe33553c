/*
 * ticket - which part of this node asked an owner, and for what: a call's `ticket` (placement.h).
 *
 *    63    56 55         24 23    8 7    0
 *   |  kind  | generation  | place | step |
 *
 * The answer brings it back, maybe long after its asker has ended: the generation tells a place's
 * users apart. 0 is nobody's ticket. Pure.
 */
#ifndef FLY_NODE_SLICE_TICKET_H
#define FLY_NODE_SLICE_TICKET_H

#include <stdint.h>

enum ticket_kind {
    TICKET_LAUNCH = 1, /* a launch or cancel at this edge; its calls are steps */
    TICKET_DESTROY,    /* a destroy at this edge */
    TICKET_SERVED,     /* a call of another node */
    TICKET_SWEEP,      /* counts its calls in all that is below the kind */
    TICKET_QUIET,      /* nobody waits for the answer */
    TICKET_LISTED,     /* a change of a machine by its place in the inventory; step: which change */
    TICKET_MACHINE,    /* the same by its slot in the slice */
    TICKET_LOSS,       /* OWNER_LOSS */
    TICKET_AGENT,      /* what the agent of the host here saw, or wants destroyed */
    TICKET_UNDO,       /* a VM of a launch at this edge that came to nothing */
    TICKET_FAILOVER,   /* the launch of a successor; its calls are steps */
    TICKET_LEASE,      /* whether this node still leads its slice */
    TICKET_APPS,       /* a host starts, stops or removes a replica */
    TICKET_CARE,       /* a step in cleaning a machine */
};

enum { TICKET_PLACES_MAX = 1 << 16, TICKET_STEPS_MAX = 1 << 8 };

struct ticket {
    enum ticket_kind kind;
    uint32_t generation;
    uint32_t place; /* below TICKET_PLACES_MAX */
    uint32_t step;  /* below TICKET_STEPS_MAX */
};

uint64_t ticket_encode(struct ticket t);
struct ticket ticket_decode(uint64_t ticket);

#endif

/*
 * cookie - which part of this node asked an owner, and for what: a call's `cookie` (placement.h).
 *
 *    63    56 55         24 23    8 7    0
 *   |  kind  | generation  | place | step |
 *
 * The answer brings it back, maybe long after its asker has ended: the generation tells a place's
 * users apart. 0 is nobody's cookie. Pure.
 */
#ifndef FLY_NODE_SLICE_COOKIE_H
#define FLY_NODE_SLICE_COOKIE_H

#include <stdint.h>

enum cookie_kind {
    COOKIE_LAUNCH = 1, /* a launch or cancel at this edge; its calls are steps */
    COOKIE_DESTROY,    /* a destroy at this edge */
    COOKIE_SERVED,     /* a call of another node */
    COOKIE_SWEEP,      /* counts its calls in all that is below the kind */
    COOKIE_QUIET,      /* nobody waits for the answer */
    COOKIE_LISTED,     /* a change of a machine by its place in the inventory; step: which change */
    COOKIE_MACHINE,    /* the same by its slot in the slice */
    COOKIE_LOSS,       /* OWNER_LOSS */
    COOKIE_AGENT,      /* what the agent of the host here saw, or wants destroyed */
    COOKIE_UNDO,       /* a VM of a launch at this edge that came to nothing */
    COOKIE_FAILOVER,   /* the launch of a successor; its calls are steps */
    COOKIE_LEASE,      /* whether this node still leads its slice */
    COOKIE_APPS,       /* a host starts, stops or removes a replica */
    COOKIE_CARE,       /* a step in cleaning a machine */
};

enum { COOKIE_PLACES_MAX = 1 << 16, COOKIE_STEPS_MAX = 1 << 8 };

struct cookie {
    enum cookie_kind kind;
    uint32_t generation;
    uint32_t place; /* below COOKIE_PLACES_MAX */
    uint32_t step;  /* below COOKIE_STEPS_MAX */
};

uint64_t cookie_encode(struct cookie t);
struct cookie cookie_decode(uint64_t cookie);

#endif

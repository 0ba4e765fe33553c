/*
 * duplicate - keeps a machine in one slice, although the files of several peers may list it.
 *
 * Each slice hands out the cores of its own copy of a machine, so two open copies overbook it. No
 * log spans two slices. A peer therefore bids for a machine first, and looks afterwards:
 *
 *   1. While another slice has the machine, the peer waits.
 *   2. The peer adds the machine cordoned.
 *   3. After that commit, the peer reads every other slice anew.
 *   4. If none has the machine, the peer uncordons its copy.
 *
 * Of two bids, the later one always sees the earlier one. A copy never opens beside another one,
 * not even beside a cordoned and empty one, which may still have launches under way. The weaker
 * copy is removed instead, which its owner refuses until those launches have ended. A copy with VMs
 * is the strongest, then an open one, and then that of the older slice.
 *
 * Releases before 0.17.0 may have left VMs on two copies. Both stay cordoned until one is empty.
 *
 * Nothing is remembered between decisions, so a restart changes nothing. Pure.
 */
#ifndef FLY_NODE_CLUSTER_CORE_CATALOG_DUPLICATE_H
#define FLY_NODE_CLUSTER_CORE_CATALOG_DUPLICATE_H

#include <stdbool.h>
#include <stdint.h>

#include "node/cluster/core/catalog/catalog.h"

/* What the deciding peer knows of the other slices. */
struct duplicate_view {
    const struct catalog *catalog;
    uint32_t slice; /* its own */
    bool heard;     /* all others have been heard lately */
    bool fresh;     /* all others were read after this slice's last bid was committed */
};

enum { DUPLICATE_ALIASES_MAX = 8 };

/* A name under which a slice may have the same machine, going by its region and address. */
struct duplicate_alias {
    uint32_t slice;
    const char *name;
};

/* A machine in the deciding peer's slice or inventory. */
struct duplicate_machine {
    const char *name;
    const struct duplicate_alias *aliases;
    uint32_t alias_count;
    bool present; /* in the slice */
    bool cordoned;
    bool has_vms;
    bool dropped;     /* the inventory no longer lists it */
    bool wanted_open; /* neither the inventory nor an admin has cordoned it */
    bool was_open;    /* its cordon is no bid: no other copy can have opened meanwhile */
    bool must_close;  /* its row or an admin forbids new VMs */
    bool permanent;   /* nothing would add it again after a removal */
};

enum duplicate_action {
    DUPLICATE_KEEP,
    DUPLICATE_WAIT, /* for the rival, or without one for a slice that has not answered */
    DUPLICATE_BID,  /* add it cordoned */
    DUPLICATE_OPEN,
    DUPLICATE_CORDON,
    DUPLICATE_REMOVE,
};

struct duplicate_verdict {
    enum duplicate_action action;
    uint32_t rival; /* another slice that has the machine; 0: none */
};

struct duplicate_verdict duplicate_decide(const struct duplicate_view *view,
                                          const struct duplicate_machine *m);

#endif

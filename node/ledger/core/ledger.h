/*
 * ledger - what the nodes tell each other about machines, beside the slices' logs.
 *
 * A log describes a machine only while the machine is in that slice, and does not say why it is
 * cordoned. The ledger has the facts that another slice or another leader needs: where a machine
 * is, which file lists it, whether an admin has cordoned it, and which volumes it has. Each entry
 * merges on its own, and the later stamp prevails, so copies converge in any order. This module
 * uses the heap, but does no I/O.
 */
#ifndef FLY_NODE_LEDGER_CORE_LEDGER_H
#define FLY_NODE_LEDGER_CORE_LEDGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/model/cordon_note.h"
#include "proto/model/mounts.h"
#include "proto/model/placement.h"

enum { LEDGER_ENTRIES_MAX = 1 << 21 };

/* These numbers and the flags are stored, and sent to other nodes. */
enum ledger_kind {
    LEDGER_MACHINE = 1,    /* the slice has this machine, or waits to add it */
    LEDGER_ROW,            /* the peer's own options give it this row */
    LEDGER_UNOWNED,        /* no peer takes this row; `number` counts all such rows */
    LEDGER_CORDON,         /* an admin's cordon of one machine, which holds in every slice */
    LEDGER_PEER_CORDON,    /* this machine was cordoned with its peer, which holds only there */
    LEDGER_PEER,           /* the slice takes part in the division of the cluster's file */
    LEDGER_PEER_CLOSED,    /* an admin has cordoned the whole peer */
    LEDGER_PEER_GONE,      /* the peer was removed, but its slice lives on */
    LEDGER_STAND_IN,       /* the leader of term `number` serves the cluster's machines */
    LEDGER_WAITING_ROW,    /* the slice has this row's machine under another name, or has given the
                              row's name to another machine */
    LEDGER_FENCE,          /* a lost log's holder may use the machine for `number` ms (fences.h) */
    LEDGER_LOSS_FENCED,    /* the fences are raised for the slice's LOSS at slice time `number` */
    LEDGER_VOLUME,         /* the slice's host, named in `labels`, has the volume "OWNER/NAME" */
    LEDGER_VOLUMES_LISTED, /* that host has stated all its volumes */
    LEDGER_KIND_LAST = LEDGER_VOLUMES_LISTED,
};

/* Whether every peer passes such entries on. Only a slice's leader keeps the others right. */
static inline bool ledger_kind_is_shared(uint32_t kind)
{
    return kind >= LEDGER_CORDON && kind != LEDGER_WAITING_ROW;
}

enum {
    LEDGER_OF_CLUSTER = 1 << 0, /* the cluster's file governs the machine */
    LEDGER_HOST = 1 << 1,
    LEDGER_UNAVAILABLE = 1 << 2,  /* by the row's status */
    LEDGER_UNLISTED = 1 << 3,     /* the machine has no row any more */
    LEDGER_EXCEEDED = 1 << 4,     /* its VMs need more than its row offers */
    LEDGER_CLOSED = 1 << 5,       /* its row, or the lack of one, keeps it cordoned */
    LEDGER_BID = 1 << 6,          /* it came with a cordon, and its bid is not settled yet */
    LEDGER_RETIRED = 1 << 8,      /* of LEDGER_PEER_GONE: the slice keeps its allocations */
    LEDGER_SPENT = 1 << 9,        /* and has nothing left, so a key holder may forget it */
    LEDGER_NEW_ADDRESS = 1 << 10, /* it got its address in 0.19.0 or later */
    LEDGER_ESTABLISHED = 1 << 11, /* it has not, and no other file governs it (row_identity.h) */
    LEDGER_WAS_OPEN = 1 << 12,    /* only a fence has closed it, so it needs no bid to open */
    LEDGER_NO_DEVICES = 1 << 13,  /* the row of a machine that is to come lists none */
};

/* The flags of LEDGER_VOLUME. With the first two, `number` is the time on the host's boot clock. */
enum {
    LEDGER_VOLUME_PLANNED = 1 << 0, /* the host may be creating it */
    LEDGER_VOLUME_LEAVING = 1 << 1, /* the host may be removing it */
    LEDGER_VOLUME_MISSING = 1 << 2, /* the host cannot find it */
    LEDGER_VOLUME_CLOSED = 1 << 3,  /* the host itself has ended the entry */
};

/* A machine is known by its name, and by its region with its address. NULL counts as "". */
struct ledger_machine {
    const char *name;
    const char *region;
    const char *address;
};

/* The key is the kind, the slice and the name. The key of a cordon has the address too. */
struct ledger_entry {
    uint32_t kind;
    uint32_t slice;
    struct ledger_machine machine;
    const char *labels;      /* of a row; NULL counts as "" */
    struct cordon_note note; /* of LEDGER_CORDON and LEDGER_PEER_CLOSED; likewise */
    bool ended; /* the fact no longer holds, and the entry remains to overrule older copies */
    uint32_t flags;
    uint32_t cores;
    uint64_t memory_bytes;
    uint64_t number;
    int64_t stamp; /* wall time in milliseconds, raised above the stamp that it replaces */
};

/* Whether the node with this slice stores the entry. Each move of a row leaves an ended entry,
 * which only that slice's leader needs: it ends the fact again if an old copy brings it back. */
static inline bool ledger_is_stored(const struct ledger_entry *e, uint32_t own_slice)
{
    return !e->ended || e->kind != LEDGER_MACHINE || e->slice == own_slice;
}

/* Reads the name of a LEDGER_VOLUME. False: it is invalid. */
bool ledger_split_volume(const char *text, char owner[static FLY_SUBJECT_SIZE],
                         char name[static VOLUME_NAME_SIZE]);

struct ledger;

struct ledger *ledger_create(void);
void ledger_destroy(struct ledger *l);

/* Takes an entry of another copy. False: the entry is outdated or invalid. */
bool ledger_merge(struct ledger *l, const struct ledger_entry *entry);
/* The same, and remembers which copy has it. `source` is a number of the caller's, but not 0. */
void ledger_merge_from(struct ledger *l, const struct ledger_entry *entry, uint64_t source);
/* States a fact on this node. Nothing changes if the ledger says so already. */
void ledger_put(struct ledger *l, struct ledger_entry entry, int64_t wall_ms);
/* Ends the slice's entries of this kind that were not put since the previous sweep, except for
 * those with one of the flags `spared`. */
void ledger_sweep(struct ledger *l, enum ledger_kind kind, uint32_t slice, uint32_t spared,
                  int64_t wall_ms);

/* Each change gets the next version. These return the last one, in all and of one kind. */
uint64_t ledger_version(const struct ledger *l);
uint64_t ledger_kind_version(const struct ledger *l, enum ledger_kind kind);
uint64_t ledger_entry_version(const struct ledger_entry *entry);
bool ledger_entry_is_from(const struct ledger_entry *entry, uint64_t source);

/* All entries below are borrowed until the ledger changes. */

/* These two list the entries after a version in the order of their changes, ended ones too. */
const struct ledger_entry *ledger_after(const struct ledger *l, uint64_t version);
const struct ledger_entry *ledger_next(const struct ledger *l, const struct ledger_entry *entry);
/* Lists the entries that have an author, in no order. *cursor starts at 0. */
const struct ledger_entry *ledger_next_authored(const struct ledger *l, size_t *cursor);
/* NULL: there is no such entry, or it has ended. Facts about a whole slice have the name "". */
const struct ledger_entry *ledger_find(const struct ledger *l, enum ledger_kind kind,
                                       uint32_t slice, const char *name);
/* The flags of the slice's machine; 0 if the ledger lacks the machine. */
uint32_t ledger_flags(const struct ledger *l, uint32_t slice, const char *name);
/* The slice's machine, with its address if the ledger has one. */
struct ledger_machine ledger_locate(const struct ledger *l, uint32_t slice, const char *name);

typedef void ledger_visit(void *user, const struct ledger_entry *entry, bool by_address);
/* Visits the entries of this kind with the machine's address, and then those with its name. That
 * includes ended entries. The visitor must not change the ledger. */
void ledger_search(const struct ledger *l, enum ledger_kind kind, struct ledger_machine machine,
                   ledger_visit *visit, void *user);

#endif

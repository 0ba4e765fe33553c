/*
 * ledger_store - keeps this node's ledger in its state directory, and converts its entries.
 *
 * One file has the whole ledger. While few entries of a large ledger have changed since that file
 * was written, the store writes only those, into a second file. Both files are replaced atomically.
 *
 * Releases up to 0.19.0 stored the names of cordoned machines in the file `cordons`. At a start,
 * the store adds those that the ledger lacks.
 */
#ifndef FLY_NODE_LEDGER_LEDGER_STORE_H
#define FLY_NODE_LEDGER_LEDGER_STORE_H

#include "fly/v1/slice.pb-c.h"
#include "node/ledger/core/ledger.h"
#include "node/statedir/folder.h"

struct ledger_store {
    struct ledger *ledger;
    uint32_t slice;
    struct late_file *file;            /* NULL: the node has no state directory */
    struct late_file *recent_file;     /* likewise */
    bool may_split;                    /* the caller sets it once every release reads both files */
    bool has_split;                    /* this or a crashed process has used the second file */
    bool relies_on_recent;             /* the whole file says that it needs the second one */
    uint64_t epoch;                    /* tells this process's files from older ones */
    size_t whole_count;                /* the entries in the whole file */
    const struct folder *names_folder; /* NULL: the file `cordons` does not exist */
    uint64_t saved;                    /* the version that the writer has got */
    uint64_t saved_cordons;            /* the version of cordons and volumes at that time */
    uint64_t awaited;                  /* the first saved version with the present cordons */
    int64_t cordons_again_ms;
    int64_t again_ms;
    int64_t others_again_ms;
    uint64_t examined;    /* the version up to which `has_urgent_news` is right */
    bool has_urgent_news; /* the file lacks a fact of this node's slice, or of a host */
};

/* `folder` may be NULL. */
void ledger_store_open(struct ledger_store *s, const struct folder *folder, uint32_t slice,
                       int64_t wall_ms);
void ledger_store_close(struct ledger_store *s);
/* Saves changed cordons and volumes at once, and the facts of this node's slice at most once a
 * second. What other nodes have told waits longer if the ledger is large. */
void ledger_store_turn(struct ledger_store *s, int64_t now_ms);
int64_t ledger_store_deadline(const struct ledger_store *s);
bool ledger_store_has_cordons(const struct ledger_store *s);
/* Removes the file `cordons` once the ledger on the disk has its names. */
void ledger_store_migrate(struct ledger_store *s);

/* Both results borrow the texts. */
Fly__V1__LedgerEntry ledger_entry_write(const struct ledger_entry *e);
struct ledger_entry ledger_entry_read(const Fly__V1__LedgerEntry *pb);

#endif

/*
 * node_inventory - a node's machines and regions, from its files into its catalog and its slice.
 *
 * In inventory/, load.c reads the files at the start and after SIGHUP. apply.c brings each slice
 * that the node leads in line with those files and the cluster's file. It goes on watching, because
 * another slice may give a machine up at any time.
 */
#ifndef FLY_NODE_LOOP_NODE_INVENTORY_H
#define FLY_NODE_LOOP_NODE_INVENTORY_H

#include <uv.h>

#include "gossip/gossip.h"
#include "node/config/config.h"
#include "node/inventory/assign.h"
#include "node/slice/claims.h"

struct node;
struct standby;

struct node_reload {
    enum { RELOAD_IDLE, RELOAD_READING, RELOAD_READ } state;
    struct config_run run;         /* as at the start */
    struct inventory_machine host; /* likewise; without a name, the node has none */

    /* While the state is READING, these belong to a thread of libuv's pool: */
    uv_work_t work;
    struct inventory next;
    struct fly_error error;

    int answer_fd;                        /* for `flynode reload`, unless the state is IDLE */
    char problem[GOSSIP_NOTE_SIZE];       /* why the last reload was refused */
    char problem_row[INVENTORY_ROW_SIZE]; /* as inventory.refused_row */
};

/* If one of these changes, a slice may have other rows. */
struct row_versions {
    uint64_t file;
    uint64_t peer_rows;
    uint64_t peers; /* a digest */
    uint64_t current;
};

/* The work on one slice that this node leads. */
struct node_applying {
    uint32_t tag;
    struct host *host;
    struct reconcile *reconcile;
    struct assignment assignment;
    struct row_versions sources; /* of `assignment` */
    bool has_read_peers;         /* since this node began to lead */
    bool repeats;                /* the files have not changed since the last round */
    uint64_t published; /* the ledger's version when the pass began; 0: it follows a round */
    int64_t look_ms;    /* when `sources` are compared again */

    enum { APPLY_DUE, APPLY_ROUND, APPLY_PAUSE, APPLY_PASS } state;
    bool runs;         /* the slice could be changed in the last turn */
    int64_t due_ms;    /* of the next round or pass */
    int64_t report_ms; /* the round's result is logged by then; 0: it has been */
    struct claims_pass pass;
    uint64_t version; /* of the catalog when the pass began */
    uint32_t changes; /* reconcile's count at that time */
    uint32_t silent;  /* a slice that had not answered by then */
    bool claiming;    /* for catalog_slice_state */
    char waiting[GOSSIP_NOTE_SIZE];
};

/* The same for the slice of a peer that is away. */
struct stand_in_rows {
    struct node_applying applying;
    struct reconcile reconcile;
};

/* Lets the process survive SIGHUP until the event loop watches that signal. */
void node_catch_hangup(void);
/* For the event loop's SIGHUP. False: the node's terminal was closed, so the node should stop. */
bool node_take_hangup(void);

enum fly_status node_load_inventory(struct node *n, struct fly_error *error);
/* Describes the inventory's regions in the catalog. */
void node_describe_regions(struct node *n);
void node_reload_turn(struct node *n);

/* `may_change`: this node leads its slice, and may decide. */
void node_inventory_turn(struct node *n, bool may_change, struct owner_now now);
int64_t node_inventory_deadline(const struct node *n);
/* The slice has a new owner, which knows nothing of the calls that were under way. */
void node_inventory_new_owner(struct node *n);
/* Returns the fly.v1.NoteKind of what an admin should know; `out` is empty if there is nothing.
 * `row` gets the file and line that it concerns, or "". */
unsigned node_inventory_note(const struct node *n, char out[static GOSSIP_NOTE_SIZE],
                             char row[static INVENTORY_ROW_SIZE]);
/* Tells the owners on this node whether every member reads labels and conditions. */
void node_allow_conditions(struct node *n);
void node_inventory_fini(struct node *n);
/* Another node may have led the slice, so its rows and cordons count only once peers confirm them.
 */
void node_inventory_confirm(struct node *n, struct node_applying *a);

/* stand_in.c. This node has begun or ceased to lead the standby's slice. */
void node_stand_in_begin(struct node *n, struct standby *s);
void node_stand_in_end(struct node *n, struct standby *s);
/* After each pass over such a slice. */
void node_stand_in_offer(struct node *n, const struct node_applying *a, int64_t wall_ms);
/* Completes the judgement of any slice, before the catalog gets it. */
void node_stand_in_judge(struct node *n, uint32_t tag, struct catalog_slice_state *state);

#endif

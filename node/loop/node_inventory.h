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

#include "fly/v1/slice.pb-c.h"
#include "gossip/gossip.h"
#include "node/config/config.h"
#include "node/slice/host.h"
#include "node/slice/rounds.h"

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

/* The work on the slice of a peer that is away. */
struct stand_in_rows {
    struct rounds applying;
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
/* Tells the owners on this node when they may use this release's formats. */
void node_allow_formats(struct node *n);
void node_inventory_fini(struct node *n);
/* Sets what the rounds need of this node, and of a slice that it leads. */
void node_rounds_attach(struct node *n, struct rounds *a, uint32_t tag, struct host *host);

/* stand_in.c. This node has begun or ceased to lead the standby's slice. */
void node_stand_in_begin(struct node *n, struct standby *s);
void node_stand_in_end(struct node *n, struct standby *s);
/* Completes the judgement of any slice, before the catalog gets it. */
void node_stand_in_judge(struct node *n, uint32_t tag, struct catalog_slice_state *state);

/* node_removal.c. The catalog is about to drop this slice, whose cleanings are lost with it. */
void node_cordon_dirty_machines(const struct node *n, uint32_t tag);
/* If this node has not heard the slice since its own start, any missing machine may be dirty. */
void node_cordon_unheard_machines(const struct node *n, uint32_t tag);

/* fencing.c. The catalog's `lease_unknown`. */
void node_remember_lease(void *node, uint32_t slice, const struct catalog_machine *m);
/* Adds a page of leases to the reply, which borrows them until the next call. */
void node_list_leases(const struct node *n, uint64_t after, Fly__V1__SeenReply *reply);

#endif

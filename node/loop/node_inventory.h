/*
 * node_inventory - a node's machines and regions, from its files into its catalog and its slice.
 *
 * In inventory/, load.c reads the files at the start and after SIGHUP. apply.c brings the slice in
 * line with them, and goes on watching, because another slice may give a machine up at any time.
 */
#ifndef FLY_NODE_LOOP_NODE_INVENTORY_H
#define FLY_NODE_LOOP_NODE_INVENTORY_H

#include <uv.h>

#include "gossip/gossip.h"
#include "node/config/config.h"
#include "node/slice/claims.h"

struct node;

struct node_reload {
    enum { RELOAD_IDLE, RELOAD_READING, RELOAD_READ } state;
    struct config_run run;         /* as at the start */
    struct inventory_machine host; /* likewise; without a name, the node has none */

    /* While the state is READING, these belong to a thread of libuv's pool: */
    uv_work_t work;
    struct inventory next;
    struct fly_error error;

    char problem[GOSSIP_NOTE_SIZE]; /* why the last reload was refused */
};

struct node_applying {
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
/* Returns the fly.v1.NoteKind of what an admin should know; `out` is empty if there is nothing. */
unsigned node_inventory_note(const struct node *n, char out[static GOSSIP_NOTE_SIZE]);
/* Tells the owners on this node whether every member reads labels and conditions. */
void node_allow_conditions(struct node *n);
void node_inventory_fini(struct node *n);

#endif

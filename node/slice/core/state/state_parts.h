/*
 * state_parts - the insides of slice_state, for state.c (queries), apply.c and snapshot.c only.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_STATE_PARTS_H
#define FLY_NODE_SLICE_CORE_STATE_STATE_PARTS_H

#include "node/slice/core/base/buckets.h"
#include "node/slice/core/base/chunks.h"
#include "node/slice/core/base/key_hash.h"
#include "node/slice/core/base/shared.h"
#include "node/slice/core/queue/work_parts.h"
#include "node/slice/core/state/finished.h"
#include "node/slice/core/state/state.h"
#include "node/slice/core/state/uses.h"
#include "proto/base/index.h"

/* Records in their last life, the first to be forgotten at the head; slots, SLICE_NONE: empty. */
struct expiry_queue {
    uint32_t head;
    uint32_t tail;
    uint32_t count;
};

/* AWAY: keys whose VM is in another slice; they stay whole. */
enum { QUEUE_MINTED = 0, QUEUE_HASHED, QUEUE_AWAY, QUEUE_COUNT };

struct slice_core {
    struct slice_totals totals;
    struct expiry_queue queues[QUEUE_COUNT];
    uint32_t machines_used; /* slots ever used */
    uint32_t records_used;
    uint64_t finished_first; /* brief records, numbered as they came; [first, end) */
    uint64_t finished_end;
};

/* Opened records. One at a time is being changed, and packed again by state_settle. */
struct open_records {
    struct slice_record at[SLICE_OPEN_MAX];
    uint32_t slot[SLICE_OPEN_MAX]; /* SLICE_NONE: empty */
    uint32_t next;                 /* to be replaced */
    uint32_t changing;             /* SLICE_OPEN_MAX: none */
};

struct slice_view {
    struct slice_core core;
    const struct slice_state *state; /* for its chunks' picture */
};

struct slice_state {
    struct slice_config config;
    struct slice_core core;
    /* Free slots through `next`, + 1; 0: none. They are used again in the order in which they were
     * freed: so records that come and go together stay neighbours, however long that goes on. */
    uint32_t free_first;
    uint32_t free_last;
    struct chunks machines;
    struct chunks details;         /* machine_details of the same slots */
    struct chunks devices;         /* likewise, for those that have any */
    struct chunks cares;           /* slice_care, likewise */
    struct chunks calendars;       /* likewise; no snapshot reads them */
    struct chunks shares;          /* the cleanings of shares */
    uint32_t shares_used;          /* places ever used */
    uint32_t free_share;           /* + 1, and on through `next` */
    struct chunks records;         /* packed_record */
    struct chunks runs;            /* packed_run of the same slots */
    struct finished_ring finished; /* its slots are behind those of the records */
    struct shared strings;
    struct slice_uses uses;
    struct index machine_by_name;
    struct key_hash key_hash;
    struct buckets record_by_key;
    struct buckets record_by_number;
    struct open_records *open;
    uint64_t memory_wanted; /* by an entry or a snapshot that was refused for it */
    struct work work;       /* queues of jobs */
    struct slice_view view;
    bool viewed;
    bool loading; /* from a snapshot whose keys need not be looked for meanwhile */
};

/* RESOURCE_EXHAUSTED when a slice with these bounds does not fit into this memory. */
enum fly_status state_fits(const struct slice_state *s, uint32_t machines_max, uint32_t records_max,
                           struct fly_error *error);
enum fly_status state_fits_memory(struct slice_state *s, uint64_t memory_max,
                                  struct fly_error *error);
/* By the log's bound, for one record more. */
bool state_has_room(const struct slice_state *s);
/* Whether every replica has room for the strings of one more tenure. */
bool state_has_room_for_tenure(const struct slice_state *s);
bool state_has_room_for_remarks(const struct slice_state *s);
bool state_has_room_for_access(const struct slice_state *s);
struct slice_machine *state_machine_write(struct slice_state *s, uint32_t slot);
/* Opened for a change, which counts from the next state_settle on. */
struct slice_record *state_record_write(struct slice_state *s, uint32_t slot);
void state_settle(struct slice_state *s);
/* An empty state is about to get so many records; `unseen`: nobody looks for one before all are
 * there, and state_loaded was called. */
void state_expect(struct slice_state *s, uint32_t records, bool unseen);
void state_loaded(struct slice_state *s);
/* A free record slot with key and subject set and indexed by them. */
uint32_t state_record_add(struct slice_state *s, const char *subject, const struct fly_key *key);
/* Indexes a record that became a VM. */
void state_vm_index(struct slice_state *s, uint32_t slot);
/* Forgets a record. */
void state_record_drop(struct slice_state *s, uint32_t slot);
/* Fills a machine slot (free until now) and indexes it; raises machines_used. */
void state_machine_put(struct slice_state *s, uint32_t slot, const struct slice_machine *machine);
void state_machine_drop(struct slice_state *s, uint32_t slot);
void state_machine_describe(struct slice_state *s, uint32_t slot,
                            const struct machine_details *details);
/* Replaces them, with their free numbers. */
void state_machine_equip(struct slice_state *s, uint32_t slot, const struct devices *devices);
/* To take or give back devices of a machine that has some. */
struct devices *state_devices_write(struct slice_state *s, uint32_t slot);
/* Appends to the record's expiry queue; its expires_ms must be set. */
void state_queue_append(struct slice_state *s, unsigned queue, uint32_t slot);
/* Takes the head off; FLY_CHECKs that there is one. */
uint32_t state_queue_pop(struct slice_state *s, unsigned queue);
unsigned state_queue_of(const struct slice_record *r);
/* Slot behind this one in its queue, in a view. */
uint32_t state_queue_next(const struct slice_view *view, uint32_t slot);
/* Of the keys in their last life leaves the newest whole, as many as the log allows. */
void state_shorten(struct slice_state *s);

#endif

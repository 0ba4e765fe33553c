/*
 * work_parts - the insides of a slice's queues, for work.c (tables and lists), work_apply.c
 * (commands), work_bytes.c (data) and work_snapshot.c.
 */
#ifndef FLY_NODE_SLICE_CORE_QUEUE_WORK_PARTS_H
#define FLY_NODE_SLICE_CORE_QUEUE_WORK_PARTS_H

#include "node/slice/core/base/buckets.h"
#include "node/slice/core/base/chunks.h"
#include "node/slice/core/base/entry.h"
#include "node/slice/core/queue/work.h"

enum { WORK_BLOCK_BYTES = 60 };

struct work_block {
    uint32_t next; /* block + 1 */
    uint8_t bytes[WORK_BLOCK_BYTES];
};

struct work_core {
    struct work_totals totals;
    uint32_t jobs_used; /* slots ever used */
    uint32_t queues_used;
    uint32_t blocks_used;
    uint32_t evicted; /* queue whose result made room last */
};

struct work {
    struct work_core core;
    uint32_t jobs_room; /* slots in this memory */
    uint32_t free_job;  /* slot + 1, through `next` */
    uint32_t free_block;
    uint64_t hash_seed;
    struct chunks jobs;
    struct chunks queues;
    struct chunks blocks;
    struct buckets by_number;
    struct buckets by_key;
    struct work_effects *effects;
    uint64_t lost_at; /* VMs' numbers went on from here after an accepted loss; 0: none was */
    struct work_core viewed; /* as it was when the picture was taken */
};

size_t work_size(uint32_t jobs_room);
/* memory: work_size bytes, zeroed. The place of `w` must not change. */
void work_init(struct work *w, void *memory, uint32_t jobs_room, uint64_t hash_seed);
void work_view_take(struct work *w);
void work_view_drop(struct work *w);

/* Jobs of a log that was lost may have any number up to here: none is given again. */
uint64_t work_number_after(uint64_t number, uint64_t lost_at);

/* Applies an entry for queues whose head was read. `stale`: it is of an earlier leader. */
enum fly_status work_apply(struct work *w, const struct batch_head *head, int64_t slice_ms,
                           bool stale, struct fly_reader *r, struct fly_error *error);

/* Whether queues were ever used: if not, nothing is written of them. */
bool work_viewed(const struct work *w);
size_t work_snapshot_size_max(const struct work *w);
void work_snapshot_put(const struct work *w, struct fly_writer *out);
enum fly_status work_snapshot_get(struct work *w, struct fly_reader *r, struct fly_error *error);

/* work.c */
struct work_job *work_job_write(struct work *w, uint32_t slot);
struct work_queue *work_queue_write(struct work *w, uint32_t slot);
/* UINT32_MAX: no room for another. */
uint32_t work_queue_make(struct work *w, const char *name);
/* A free slot, which counts from now on; indexed by number and key. */
uint32_t work_job_add(struct work *w, const struct work_job *job);
/* Out of its list, and into another one of its queue. */
void work_move(struct work *w, uint32_t slot, enum work_place place, bool first);
/* Forgets a job, and its queue if that has no other and was told nothing. */
void work_job_drop(struct work *w, uint32_t slot);

/* A command of an entry. */
struct work_step {
    struct work *w;
    const struct batch_head *head;
    int64_t now_ms; /* slice time */
    struct work_result *result;
};

/* work_put.c. For so many bytes, beside what every leased job may need to name its worker. Results
 * are forgotten for it; false: even that is not enough. */
bool work_make_room(struct work *w, uint32_t jobs, size_t bytes);
enum work_code work_apply_put(struct work_step *t, const struct work_command *c);

/* work_plan.c */
enum work_code work_apply_plan(struct work_step *t, const struct work_command *c);
/* A plan's time to look at the clock has come. However many of its times have passed, they are
 * one. */
void work_plan_look(const struct work_step *t, uint32_t slot);
/* Whether a plan's next time was computed from a clock that was over a day ahead of this one. */
bool work_plans_are_ahead(const struct work *w, int64_t wall_ms);
/* Computes the next time of such plans from `wall_ms`. */
void work_plans_restart(struct work *w, int64_t wall_ms);
/* Counts `ms` towards the delay with which each job up to `last_job` was submitted. */
void work_shorten_delays(struct work *w, uint64_t last_job, int64_t ms);

/* work_bytes.c */
uint32_t work_blocks_for(size_t size);
/* The bytes of `who` as a string8, then data. 0: no room; *size is what they take. */
uint32_t work_store(struct work *w, const char *who, struct fly_bytes data, uint32_t *size);
void work_release(struct work *w, uint32_t blocks);
/* As it is in the picture. */
void work_read_viewed(const struct work *w, uint32_t blocks, uint32_t size, struct fly_writer *out);

#endif

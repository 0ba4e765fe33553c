/*
 * work - the queues of jobs that a slice keeps: a part of its replicated state, folded from the
 * same log as its VMs.
 *
 *   put ──▶ waiting ──lease──▶ working ──▶ worked ──▶ forgotten
 *              ▲  ▲              │  │
 *              │  └─ lease ended ┘  ├─ later ─▶ delayed ─▶ waiting
 *              └─────── retry ──── failed ◀──── never, or no attempts left
 *
 * A plan is a job that puts others at its times, one for each: it knows the next time, so that a
 * clock that is set back begins nothing twice. If the last one still waits for a worker, no other
 * joins it.
 *
 * A job has one lease at a time: an answer under any other changes nothing. Times are slice time;
 * the leader alone looks at the clock, and says DUE for each job whose time has come (desk.h). Of
 * what has worked the oldest makes room for new jobs; what failed never does.
 *
 * Jobs stand in slots, their data and results in chains of blocks; a picture for a snapshot is
 * taken as for VMs (chunks.h). Pure: no clock, no heap.
 */
#ifndef FLY_NODE_SLICE_CORE_QUEUE_WORK_H
#define FLY_NODE_SLICE_CORE_QUEUE_WORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum {
    WORK_NAME_SIZE = 64, /* of a queue, a worker and a user, with the NUL */
    WORK_KEY_SIZE = 16,
    WORK_KEY_NAME_SIZE = 12, /* of the key: what it is; the rest says for which data */
    WORK_QUEUES_MAX = 1024,
    WORK_INLINE_MAX = 16384, /* bytes of data, and of a result, in an entry */
    WORK_JOBS_MIN = 64,
    WORK_JOBS_MAX = 1 << 21, /* in a slice */
    WORK_BLOCKS_PER_JOB = 4,
    WORK_BATCH_MAX = 1024, /* commands of an entry */
    WORK_ATTEMPTS_MAX = 255,
};

/* Where a job stands; each queue has a list of each, the oldest first. */
enum work_place {
    WORK_HIGH = 0, /* waiting, by priority */
    WORK_NORMAL,
    WORK_LOW,
    WORK_DELAYED,
    WORK_WORKING,
    WORK_WORKED,
    WORK_FAILED,
    WORK_PLANNED, /* puts other jobs (cron.h), and is never done itself */
    WORK_PLACES
};

/* What a queue was told to do; 0: as any other. */
struct work_settings {
    uint32_t attempts;
    uint32_t lease_s;
    uint32_t results_s; /* how long what has worked is kept */
    uint32_t failed_s;  /* and what failed */
    uint32_t jobs_max;  /* waiting, delayed and under way */
};
extern const struct work_settings work_defaults;

struct work_list {
    uint32_t head; /* slot + 1; 0: empty */
    uint32_t tail;
    uint32_t count;
};

struct work_queue {
    char name[WORK_NAME_SIZE]; /* "": the slot is free */
    struct work_settings set;
    struct work_list lists[WORK_PLACES];
    uint64_t put; /* ever */
    uint64_t worked;
    uint64_t failed;
    uint64_t again; /* attempts that were not the last */
};

struct work_job {
    uint64_t number; /* 1..; 0: the slot is free */
    uint64_t lease;  /* the last one; 0: none, or it ended without an answer. PLANNED: the job that
                      * it put last */
    uint8_t key[WORK_KEY_SIZE];
    int64_t due_ms; /* when its place ends: slice time; 0: never */
    int64_t put_ms; /* wall clock; PLANNED: when it puts the next one */
    int64_t changed_ms;
    uint32_t next; /* in its list, slot + 1 */
    uint32_t prev;
    uint32_t data; /* blocks: who put it, then what */
    uint32_t data_size;
    uint32_t result; /* blocks: who works on it or did, then the result or the last error;
                      * PLANNED: the plan's name, then its times */
    uint32_t result_size;
    uint16_t queue;
    uint8_t place;
    uint8_t priority; /* HIGH..LOW */
    uint8_t attempts;
    uint8_t attempts_max;
    bool data_away; /* its bytes are a digest and a size (work_away) */
    bool result_away;
};

enum work_command_type {
    WORK_BOUND = 1, /* first of all: `number` jobs at most */
    WORK_PUT = 2,   /* `ms`: delay */
    WORK_LEASE = 3, /* the next job of the queue, for `ms` */
    WORK_EXTEND = 4,
    WORK_DONE = 5,  /* with a result */
    WORK_LATER = 6, /* again in `ms` if attempts are left, with the error */
    WORK_NEVER = 7,
    WORK_DUE = 8,   /* the time of the job's place has come */
    WORK_RETRY = 9, /* what failed waits again, with all its attempts */
    WORK_CANCEL = 10,
    WORK_SET = 11,
    WORK_GIVE_BACK = 12, /* nobody took the lease: it was no attempt */
    WORK_PLAN = 13,      /* instead of the one with this key */
    WORK_CANCEL_BY = 14, /* as WORK_CANCEL, and the job's error names `who` */
};

/* Which fields count is told by the type. */
struct work_command {
    enum work_command_type type;
    char queue[WORK_NAME_SIZE];
    char who[WORK_NAME_SIZE];   /* PUT PLAN CANCEL_BY: the user; LEASE: the worker */
    char plan[WORK_NAME_SIZE];  /* PLAN: its name */
    char times[WORK_NAME_SIZE]; /* PLAN: as cron_parse takes them */
    uint8_t key[WORK_KEY_SIZE]; /* PUT; zero: none */
    uint8_t priority;           /* PUT: HIGH..LOW */
    uint8_t attempts;           /* PUT; 0: as the queue has it */
    bool away;                  /* `data` is a digest and a size */
    uint64_t number;
    uint64_t lease;
    uint64_t ms;
    struct work_settings set;
    struct fly_bytes data; /* borrowed */
};

enum work_code {
    WORK_OK = 0,
    WORK_REPLAYED,    /* PUT: there is one with this key */
    WORK_KEY_REUSED,  /* … for other data */
    WORK_EMPTY,       /* LEASE: nothing waits */
    WORK_NOT_FOUND,   /* no such job, or it was forgotten */
    WORK_NOT_LEASED,  /* the lease has ended, or is another's: nothing changed */
    WORK_NOT_FAILED,  /* RETRY of a job that did not */
    WORK_OVER,        /* CANCEL of a job that has ended */
    WORK_FULL,        /* the slice has no room for another job */
    WORK_QUEUE_FULL,  /* the queue was told to take no more */
    WORK_QUEUES_FULL, /* no room for another queue */
    WORK_STALE,       /* of an earlier leader */
    WORK_REFUSED,     /* the log took nothing (desk.h) */
};

struct work_result {
    enum work_code code;
    uint32_t slot; /* of the job; UINT32_MAX: none */
    uint64_t number;
};

struct work_effects {
    uint32_t count; /* one for each command, in order */
    struct work_result results[WORK_BATCH_MAX];
    uint8_t types[WORK_BATCH_MAX];
};

/* What is counted. */
struct work_totals {
    uint32_t jobs_max; /* from BOUND; 0: there were never any jobs */
    uint32_t jobs;
    uint32_t queues;
    uint32_t blocks;
    uint64_t numbers; /* given so far */
};

struct work;

const struct work_totals *work_totals(const struct work *w);
/* Of the entry that was applied last. */
const struct work_effects *work_effects(const struct work *w);
/* UINT32_MAX: there is none. */
uint32_t work_find(const struct work *w, uint64_t number);
uint32_t work_queue_find(const struct work *w, const char *name);
/* The job with this key whose data is whatever it is; UINT32_MAX: none. */
uint32_t work_key_find(const struct work *w, const uint8_t key[static WORK_KEY_SIZE]);
/* Whether the queue has settings of its own. */
bool work_configured(const struct work_queue *q);
/* Slots of jobs and queues in use end before these. */
uint32_t work_job_slots(const struct work *w);
uint32_t work_queue_slots(const struct work *w);
/* Borrowed until the next apply; a free slot reads as zeros. */
const struct work_job *work_job_at(const struct work *w, uint32_t slot);
const struct work_queue *work_queue_at(const struct work *w, uint32_t slot);
/* Jobs that wait for a worker now. */
uint32_t work_ready(const struct work_queue *q);
/* With the defaults where it was told nothing. */
struct work_settings work_settings_of(const struct work_queue *q);
/* The name before the data or result, and how many bytes follow it. */
uint32_t work_read_who(const struct work *w, uint32_t blocks, uint32_t size,
                       char who[static WORK_NAME_SIZE]);
/* Those bytes; out has room for them. */
void work_read(const struct work *w, uint32_t blocks, uint32_t size, uint8_t *out);

/* A new queue goes to the slice with the highest weight (rendezvous hashing, Thaler 1998). */
uint64_t work_weight(const char *queue, uint32_t slice);

/* "A name of 1 to 63 letters, digits, '.', '_' and '-' that does not begin with '-' or '.'"; false:
 * `nearest` is one, made of the text. */
bool work_name_ok(const char *name, char nearest[static WORK_NAME_SIZE]);

#endif

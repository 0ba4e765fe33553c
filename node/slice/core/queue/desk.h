/*
 * desk - where users and workers come for a slice's queues: the leader's side of work.h.
 *
 *   call ──▶ desk_call ──▶ command ──▶ desk_next_batch ──▶ log ──▶ desk_applied ──▶
 * desk_next_answer │                                                      ▲ └─▶ waits for a job, or
 * for a job's end ───────────────┘
 *
 * Nothing is said to be done before the log has it. A worker that waits is given the next job with
 * a lease of its own; the desk also says which jobs' time has come. All of it is memory of one
 * leader: whoever gets no answer asks again, and the log tells what came of it.
 *
 * Pure: no clock, no heap. Bounded; past a bound a call is WORK_REFUSED.
 */
#ifndef FLY_NODE_SLICE_CORE_QUEUE_DESK_H
#define FLY_NODE_SLICE_CORE_QUEUE_DESK_H

#include "node/slice/core/base/ending.h"
#include "node/slice/core/queue/work_entry.h"
#include "proto/base/rng.h"

enum {
    DESK_FLIGHTS_MAX = 16384, /* commands on their way through the log */
    DESK_WAITERS_MAX = 8192,
    DESK_BYTES_MAX = 4 << 20, /* of commands that wait for it */
    DESK_GROUPS = 256,
};

struct desk_call {
    uint64_t cookie; /* 0: nobody waits for the answer */
    /* As the log is to have it; or LEASE, for which the desk waits, or … */
    struct work_command command;
    bool waits_end; /* … none: the end of job `command.number` */
    int64_t wait_ms;
};

struct desk_answer {
    uint64_t cookie;
    enum work_code code; /* EMPTY: it waited in vain; OK for one that waited for an end: it came, or
                          * the time is up */
    uint32_t slot;       /* of the job; UINT32_MAX: none */
    uint64_t number;
    uint64_t lease;
};

struct desk_flight {
    uint64_t cookie; /* 0: nobody waits */
    uint64_t batch;  /* 0: in no entry yet */
    uint64_t lease;
    uint32_t waiter; /* of a LEASE, + 1 */
    uint32_t queue;
    uint8_t type;
};

struct desk_waiter {
    uint64_t cookie; /* 0: free */
    uint64_t number; /* 0: it waits for a job of … */
    char queue[WORK_NAME_SIZE];
    char worker[WORK_NAME_SIZE];
    uint64_t lease_ms;
    int64_t until_ms; /* boot clock */
    uint32_t next;    /* in its group, or free: + 1 */
    uint32_t prev;
    bool asked; /* its LEASE is on its way */
};

struct desk_group {
    uint32_t head;
    uint32_t tail;
};

struct desk {
    const struct work *work;
    uint32_t jobs_max;
    struct fly_rng rng;
    int64_t ahead_ms; /* of slice time over the boot clock */
    uint64_t turn;    /* grows when it forgot all who wait */
    bool leading;
    struct ending ending;  /* jobs whose place ends some day */
    int64_t ending_due_ms; /* boot clock, as the next one */
    int64_t waiters_due_ms;
    uint8_t *bytes; /* commands, not in an entry yet */
    uint32_t bytes_from;
    uint32_t bytes_to;
    struct desk_flight *flights; /* a ring: [first, sent) are in entries, [sent, end) are not */
    uint32_t first;
    uint32_t sent;
    uint32_t end;
    struct desk_waiter *waiters;
    uint32_t waiters_used;
    uint32_t waiter_free; /* + 1 */
    struct desk_group groups[DESK_GROUPS];
    uint32_t leasing[WORK_QUEUES_MAX]; /* LEASEs on their way, by queue */
    struct desk_answer *answers;       /* a ring */
    uint32_t answer_first;
    uint32_t answer_end;
};

size_t desk_size(uint32_t jobs_max);
/* memory: desk_size bytes, zeroed. */
void desk_init(struct desk *d, void *memory, const struct work *work, uint32_t jobs_max,
               uint64_t seed);
/* The log was read, and it is this slice time. */
void desk_lead(struct desk *d, int64_t boot_ms, int64_t slice_ms);
/* The times of any jobs may have changed. Only while it leads. */
void desk_follow_all(struct desk *d);
/* Nobody who waits gets an answer: what is not in an entry yet never will be. */
void desk_forget(struct desk *d);

void desk_call(struct desk *d, const struct desk_call *call, int64_t boot_ms);
void desk_tick(struct desk *d, int64_t boot_ms, int64_t slice_ms);
int64_t desk_deadline(const struct desk *d);
/* As owner_next_batch; `head` but for its count. */
size_t desk_next_batch(struct desk *d, struct batch_head *head, uint8_t *out, size_t max);
/* The log did not take the last one. */
void desk_refused(struct desk *d, uint64_t batch);
/* An entry for queues was applied. `ours`: this leader made it. */
void desk_applied(struct desk *d, const struct batch_head *head, bool ours);
bool desk_next_answer(struct desk *d, struct desk_answer *out);

#endif

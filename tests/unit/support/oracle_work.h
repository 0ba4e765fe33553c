/*
 * oracle_work - a slice's queues, done naively: plain arrays, linear search, an order as a number.
 * Only the decoder of entries is shared with node/slice/core/queue/work*.c, and the calendar, which
 * has a test of its own.
 */
#ifndef FLY_TESTS_ORACLE_WORK_H
#define FLY_TESTS_ORACLE_WORK_H

#include "node/slice/core/queue/work_entry.h"

enum { ORACLE_TEXT = 160 };

struct oracle_job {
    uint64_t number;
    uint64_t lease;
    uint8_t key[WORK_KEY_SIZE];
    int64_t due_ms;
    int64_t put_ms;
    int64_t changed_ms;
    int64_t order; /* among those of its place */
    char user[WORK_NAME_SIZE];
    char worker[WORK_NAME_SIZE];
    uint8_t *data;
    size_t data_size;
    uint8_t *result; /* NULL: there is none, nor a worker */
    size_t result_size;
    uint32_t queue;
    uint8_t place;
    uint8_t priority;
    uint8_t attempts;
    uint8_t attempts_max;
    bool data_away;
    bool result_away;
};

struct oracle_queue {
    char name[WORK_NAME_SIZE];
    struct work_settings set;
    uint64_t put;
    uint64_t worked;
    uint64_t failed;
    uint64_t again;
};

struct oracle_work {
    uint32_t jobs_max;
    uint64_t numbers;
    uint64_t lost_at; /* where VMs' numbers go on after an accepted loss; 0: none was */
    uint32_t evicted;
    uint32_t queues_used;
    struct oracle_queue queues[WORK_QUEUES_MAX];
    struct oracle_job *jobs;
    uint32_t count;
    uint32_t room;
    int64_t first_order;
    int64_t last_order;
};

struct oracle_work *oracle_work_create(void);
struct oracle_work *oracle_work_copy(const struct oracle_work *o);
void oracle_work_destroy(struct oracle_work *o);
/* Folds an entry that decodes; results[WORK_BATCH_MAX] get no slots. Returns how many commands. */
unsigned oracle_work_apply(struct oracle_work *o, const uint8_t *data, size_t size,
                           int64_t slice_ms, bool stale, struct work_result *results);
/* The loss at `lost_at` counts: its jobs' numbers are not given again. */
void oracle_work_lost(struct oracle_work *o);
/* NULL: forgotten, or never there. */
struct oracle_job *oracle_work_find(struct oracle_work *o, uint64_t number);
/* False: `what` says where they differ. */
bool oracle_work_same(const struct oracle_work *o, const struct work *w,
                      char what[static ORACLE_TEXT]);

#endif

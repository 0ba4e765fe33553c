/*
 * store - the directory of metrics: one ring file for each app, and one that records when this node
 * took samples. A thread does all reading and writing, so the loop never waits for the disk.
 */
#ifndef FLY_NODE_MONITORING_USAGE_STORE_H
#define FLY_NODE_MONITORING_USAGE_STORE_H

#include <stdatomic.h>
#include <stddef.h>

#include "node/platform/monitoring/usage/series.h"
#include "proto/base/list.h"
#include "proto/model/placement.h"

enum { USAGE_APPS_MAX = 4096 }; /* files; further apps have no history */

struct usage_store;

/* An empty name stands for the node. */
struct usage_key {
    char name[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
};

struct usage_job {
    struct fly_list link;
    struct series_range range; /* a write has only `from_s`, the time of its samples */
    size_t count;
    struct usage_key *keys;
    struct series_values *values; /* for each key: `range.points` results, or one sample */
    atomic_bool done;             /* of a read */
};

/* `points` 0: a job that writes. */
struct usage_job *usage_job_create(size_t count, uint32_t points);
void usage_job_destroy(struct usage_job *job);

/* `state`: the node's directory. */
struct usage_store *usage_store_create(const char *state);
/* Completes the jobs that wait. */
void usage_store_destroy(struct usage_store *store);
/* The store destroys a job that writes. False: too many jobs wait, and the caller keeps the job. */
bool usage_store_submit(struct usage_store *store, struct usage_job *job);

#endif

/*
 * shape_work - jobs, queues and workers as JSON, the same for a terminal and over HTTP: a contract
 * with programs.
 */
#ifndef FLY_CLIENT_SHAPE_WORK_H
#define FLY_CLIENT_SHAPE_WORK_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/work.pb-c.h"

/* Bytes that are no text stand in hexadecimal digits under "data_hex" or "result_hex". */
json_t *shape_job(const Fly__V1__WorkJob *job);
/* For the answer to GET. Only there does a missing result mean an empty one. */
json_t *shape_whole_job(const Fly__V1__WorkJob *job);
json_t *shape_queue(const Fly__V1__WorkQueue *queue);
json_t *shape_worker(const Fly__V1__WorkWorker *worker);
/* "pending"; "unknown" for numbers of a newer server. */
const char *shape_job_state(Fly__V1__WorkState state);
/* By name; false when there is no such state. */
bool shape_job_state_find(const char *name, Fly__V1__WorkState *out);

#endif

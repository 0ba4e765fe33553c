/*
 * front_work - the service Work: queues of jobs (docs/guides/JOBS.md).
 *
 * A queue is at home in one slice, where it stays (node/slice/core/queue/home.h); a
 * job's id names its slice. An edge hands a call to the node that leads it (Work.At), or serves it
 * here. Who waits, for a job or for its end, waits at the slice's desk
 * (node/slice/core/queue/desk.h).
 */
#ifndef FLY_NODE_JOBS_FRONT_WORK_H
#define FLY_NODE_JOBS_FRONT_WORK_H

#include <stdbool.h>

#include "node/slice/core/leader/owner.h"
#include "proto/rpc/server.h"

struct front;
struct front_work;

/* `f` outlives it. */
struct front_work *front_work_create(struct front *f);
/* NULL is fine. */
void front_work_destroy(struct front_work *w);
/* Answers what the log has decided. */
void front_work_turn(struct front_work *w, struct owner_now now);
/* When it wants a turn; INT64_MAX: the slices' owners say it. */
int64_t front_work_deadline(const struct front_work *w);
/* Answers everything that is left. */
void front_work_abandon(struct front_work *w);
bool front_work_idle(const struct front_work *w);
/* The age of the oldest run of this [cron] entry that this node waits for; 0: there is none. */
int64_t front_work_run_age_ms(const struct front_work *w, const char *queue, const char *entry,
                              int64_t now_ms);

#endif

/*
 * deploy_size - chooses the size of each process: from the command line, the app's files, the live
 * release, or else a shared CPU and shared memory.
 */
#ifndef FLY_CLIENT_DEPLOY_SIZE_H
#define FLY_CLIENT_DEPLOY_SIZE_H

#include "client/deploy/deploy_plan.h"
#include "client/deploy/deploy_target.h"

/* Completes the main process's size in plan->input, as for a first deploy. */
void deploy_size_fill(struct deploy_plan *plan);
/* Keeps the earlier size where neither the command line nor a file states one. */
void deploy_size_inherit(struct deploy_plan *plan, uint32_t cores, uint64_t memory_bytes,
                         struct reservation reserved);
/* Sizes a further process. `declared` is its entry in [processes], `tables` has its [[vm]], and
 * `live` may be NULL. */
void deploy_size_other(struct deploy_process *p, const json_t *declared, const struct app *tables,
                       const Fly__V1__AppProcess *live, const struct deploy_process *first);

#endif

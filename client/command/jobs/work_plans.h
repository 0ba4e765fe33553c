/*
 * work_plans - plans that are not wanted any more end. A queue is at home in another slice once one
 * has come, so a plan of before is not replaced by its name alone.
 */
#ifndef FLY_CLIENT_COMMAND_JOBS_WORK_PLANS_H
#define FLY_CLIENT_COMMAND_JOBS_WORK_PLANS_H

#include "client/command/jobs/work.h"

/* Ends the queue's plans of this name, or with NULL of any. `kept` has ids by names: in the slice
 * of each the plan of that name stays, even if somebody else has replaced it since. Says nothing.
 * False: some may be left. */
bool work_plans_end(struct command *command, const char *queue, const char *name,
                    const json_t *kept);

#endif

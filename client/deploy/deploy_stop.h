/*
 * deploy_stop - stops replicas gracefully, and destroys them after their programs have exited.
 * Each function acts on the replicas that are marked with `ends`.
 */
#ifndef FLY_CLIENT_DEPLOY_STOP_H
#define FLY_CLIENT_DEPLOY_STOP_H

#include "client/deploy/deploy_copies.h"

/* Removes the limit on the time of all calls together: a stop may take many hours. */
void deploy_be_patient(struct command *command);
/* Stops them, and waits with progress. `workload` has their stop timeout; NULL: it is unknown.
 * False: one was not observed as stopped, which was said. */
bool deploy_stop(struct command *command, const struct rollout_copy *copies, size_t count,
                 const Fly__V1__Workload *workload);
/* Undoes deploy_stop for those that ran before it, and waits until they run. */
void deploy_stop_undo(struct command *command, const struct rollout_copy *copies, size_t count);
/* Destroys them, and waits until the edge sends them no requests. The exit code. */
int deploy_destroy(struct command *command, const struct rollout_copy *copies, size_t count);
/* deploy_stop, then deploy_destroy, also of a replica whose host does not answer. */
int deploy_retire(struct command *command, const struct rollout_copy *copies, size_t count,
                  const Fly__V1__Workload *workload);

#endif

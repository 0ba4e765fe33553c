/* service_life - what a Compose service adds to the life of a VM. Shell. */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_SERVICE_LIFE_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_SERVICE_LIFE_H

#include "node/platform/runtime/keeper/base/vm.h"

/* Adds a TCP check to the service that has the app's address. The workload does not ask for it,
 * because a changed workload would make the next deploy restart the service. */
void service_check_port(struct vm *vm);
/* Follows life_init(). */
void service_set_restarts(const struct vm *vm, struct life *life);
/* For a running program. `record` NULL: no check has ended yet. As under Docker, a service is
 * overdue once its start period and all its retries have passed. */
enum life_trial service_trial(const struct vm *vm, const struct health_record *record);

#endif

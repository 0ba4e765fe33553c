/* service_life - what a Compose service adds to the life of a VM. Shell. */
#ifndef FLY_KEEPER_SERVICE_LIFE_H
#define FLY_KEEPER_SERVICE_LIFE_H

#include "node/keeper/base/vm.h"

uint32_t service_max_restarts(const struct vm *vm);
/* For a running program. `record` NULL: no check has ended yet. As under Docker, a service is
 * overdue once its start period and all its retries have passed. */
enum life_trial service_trial(const struct vm *vm, const struct health_record *record);

#endif

#include "node/platform/runtime/keeper/private_net/service_life.h"

#include <string.h>

#include "node/platform/runtime/keeper/private_net/service_names.h"
#include "proto/base/clock.h"

enum { INTERVAL_MS = 5000 }; /* the default of HealthSettings */

enum { LISTEN_MS = 60000 }; /* for a service without a check of its own */

void service_check_port(struct vm *vm)
{
    /* A service that joins the network may open the port, and may wait for this one's health. */
    const bool others_listen = json_object_get(service_of(vm), "network_key") != NULL &&
                               json_array_size(vm->check.command) > 0;

    if (service_of(vm) != NULL && vm->port != 0 && strcmp(vm->health, "none") == 0 &&
        !others_listen) {
        vm->health = "tcp";
        vm->check.policy.no_restart = vm->check.policy.restart_after_ms == 0;
    }
}

void service_set_restarts(const struct vm *vm, struct life *life)
{
    life->service = service_of(vm) != NULL;
    life->max_restarts =
        (uint32_t)json_integer_value(json_object_get(service_of(vm), "max_restarts"));
}

enum life_trial service_trial(const struct vm *vm, const struct health_record *record)
{
    const struct vm_check *check = &vm->check;
    const int64_t retries = check->policy.retries != 0 ? check->policy.retries : HEALTH_RETRIES;
    const int64_t interval_ms = check->interval_ms != 0 ? check->interval_ms : INTERVAL_MS;
    const int64_t limit_ms =
        check->policy.start_period_ms +
        (json_array_size(check->command) > 0 ? retries * interval_ms : LISTEN_MS);

    if (service_of(vm) == NULL) {
        return LIFE_UNTRIED;
    }
    return record != NULL && record->failures >= retries &&
                   fly_clock_boot_ms() - record->started_ms >= limit_ms
               ? LIFE_OVERDUE
               : LIFE_CHECKING;
}

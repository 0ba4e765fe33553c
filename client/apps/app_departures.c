#include "client/apps/app_departures.h"

#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { CALL_MS = 5000 };

static bool is_over(const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPED ||
           vm->state == FLY__V1__VM_STATE__VM_STATE_FAILED ||
           vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED;
}

void app_departures_fini(struct app_departures *d)
{
    json_decref(d->running);
    json_decref(d->absent);
    *d = (struct app_departures){0};
}

void app_departures_see_vm(struct app_departures *d, const Fly__V1__Vm *vm)
{
    if (vm == NULL) {
        return;
    }
    if (d->running == NULL) {
        d->running = json_object();
        d->absent = json_object();
        FLY_CHECK(d->running != NULL && d->absent != NULL);
    }
    /* VM_REASON_HOST: the host is known to be away, and the commands say so themselves. */
    if (!is_over(vm) && vm->reason != FLY__V1__VM_REASON__VM_REASON_HOST) {
        (void)json_object_set_new(d->running, vm->id, json_string(vm->machine));
    } else {
        (void)json_object_del(d->running, vm->id);
    }
}

static bool is_listed(const Fly__V1__AppStatus *status, const char *id)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        if (status->replicas[i]->vm != NULL && strcmp(status->replicas[i]->vm->id, id) == 0) {
            return true;
        }
    }
    return false;
}

void app_departures_see(struct app_departures *d, const Fly__V1__AppStatus *status)
{
    const char *id = NULL;
    json_t *machine = NULL;

    if (status == NULL) {
        return;
    }
    for (size_t i = 0; i < status->n_replicas; i++) {
        app_departures_see_vm(d, status->replicas[i]->vm);
    }
    if (status->n_unreachable == 0) {
        (void)json_object_clear(d->absent);
        return;
    }
    json_object_foreach(d->running, id, machine)
    {
        if (is_listed(status, id)) {
            (void)json_object_del(d->absent, id);
        } else if (json_object_get(d->absent, id) == NULL) {
            (void)json_object_set_new(d->absent, id, json_integer(fly_clock_boot_ms()));
        }
    }
}

static bool is_lost(const struct app_departures *d, const char *id)
{
    const json_t *since = json_object_get(d->absent, id);

    return since != NULL && fly_clock_boot_ms() - json_integer_value(since) >= APP_SILENT_MS;
}

/* One call without retries: app_wait asks again, and limits the wait for a silent host. */
static bool has_ended(struct command *command, const char *id)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.vm = (char *)(uintptr_t)id;
    const enum fly_status status =
        session_call(&command->session, &rpc_edge_status, &request.base,
                     command->timeout_ms < CALL_MS ? command->timeout_ms : CALL_MS, &reply, NULL);
    const Fly__V1__Vm *vm =
        status == FLY_OK ? ((const Fly__V1__StatusReply *)reply.message)->vm : NULL;
    /* A token that may not read the VM would wait in vain. */
    const bool ended =
        vm != NULL ? is_over(vm) : status == FLY_NOT_FOUND || status == FLY_PERMISSION_DENIED;
    rpc_reply_fini(&reply);
    return ended;
}

bool app_departures_confirm(struct app_departures *d, struct command *command,
                            const Fly__V1__AppStatus *status)
{
    const char *id = NULL;
    json_t *machine = NULL;
    void *next = NULL;

    json_object_foreach_safe(d->running, next, id, machine)
    {
        if (is_listed(status, id) || is_lost(d, id)) {
            continue;
        }
        if (!has_ended(command, id)) {
            return false;
        }
        (void)json_object_del(d->running, id);
    }
    return true;
}

void app_departures_warn(const struct app_departures *d, struct command *command,
                         const Fly__V1__AppStatus *status)
{
    const char *id = NULL;
    json_t *machine = NULL;

    json_object_foreach(d->running, id, machine)
    {
        if (!is_listed(status, id) && !has_ended(command, id)) {
            command_say(command, "host %s does not answer: replica %s may still run there",
                        json_string_value(machine), id);
        }
    }
}

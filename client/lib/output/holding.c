#include "client/lib/output/holding.h"

#include <stdio.h>

#include "proto/base/append.h"

const char *holding_end(const Fly__V1__Vm *vm, char out[static FLY_TIME_TEXT_SIZE])
{
    const bool is_held = vm->held && vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED;

    (void)snprintf(out, FLY_TIME_TEXT_SIZE, "%s", is_held ? "held" : "");
    if (holding_end_ms(vm) != 0) {
        fly_time_format(holding_end_ms(vm), out);
    }
    return out;
}

const char *holding_text(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE])
{
    const bool is_allocation = vm->workload.len == 0;
    char until[HOLDING_TEXT_SIZE];
    size_t used = 0;

    if (vm->name[0] == '\0') { /* of a VM that has ended, the slice may remember little */
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "%s's VM %s", vm->subject, vm->id);
        return out;
    }
    fly_text_append(out, HOLDING_TEXT_SIZE, &used, "%s's %s %s (%s) on %s", vm->subject,
                    vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED ? "booking"
                    : vm->reserved                                  ? "reservation"
                    : is_allocation                                 ? "allocation"
                                                                    : "VM",
                    vm->name, vm->id, vm->machine);
    if (is_allocation && vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, ", %s", holding_until(vm, until));
    }
    return out;
}

#include "client/lib/output/holding.h"

#include <stdio.h>

#include "client/lib/moment/moment_text.h"
#include "proto/base/append.h"
#include "proto/base/clock.h"

static bool uses_local_times;

const char *holding_end(const Fly__V1__Vm *vm, char out[static FLY_TIME_TEXT_SIZE])
{
    const bool is_held = vm->held && vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED;

    (void)snprintf(out, FLY_TIME_TEXT_SIZE, "%s", is_held ? "held" : "");
    if (holding_end_ms(vm) != 0) {
        fly_time_format(holding_end_ms(vm), out);
    }
    return out;
}

void holding_use_local_times(void)
{
    uses_local_times = true;
}

/* Exact, so that the holder and whoever comes next can both rely on it. */
static const char *local_time(int64_t ms, enum holding_time kind,
                              char out[static HOLDING_TIME_SIZE])
{
    (void)kind;
    return moment_text(ms + MOMENT_DRIFT_MS, fly_clock_wall_ms(), MOMENT_EXACT, out);
}

holding_clock *holding_user_clock(void)
{
    return uses_local_times ? local_time : holding_utc;
}

const char *holding_local_period(int64_t starts_ms, int64_t end_ms,
                                 char out[static HOLDING_TEXT_SIZE])
{
    return holding_period_by(local_time, starts_ms, end_ms, out);
}

const char *holding_terms(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE])
{
    return holding_until_by(holding_user_clock(), vm, out);
}

static const char *describe(const Fly__V1__Vm *vm, holding_clock *clock,
                            char out[static HOLDING_TEXT_SIZE])
{
    const bool is_allocation = vm->workload.len == 0;
    char until[HOLDING_TEXT_SIZE];
    size_t used = 0;

    if (vm->name[0] == '\0') { /* of a VM that has ended, the slice may remember little */
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "%s's VM %s", vm->subject, vm->id);
        return out;
    }
    fly_text_append(out, HOLDING_TEXT_SIZE, &used, "%s's %s %s (%s) on %s", vm->subject,
                    vm->maintenance                                   ? "maintenance"
                    : vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED ? "booking"
                    : vm->reserved                                    ? "reservation"
                    : is_allocation                                   ? "allocation"
                                                                      : "VM",
                    vm->name, vm->id, vm->machine);
    if (is_allocation && vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, ", %s", holding_until_by(clock, vm, until));
    }
    return out;
}

const char *holding_text(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE])
{
    return describe(vm, holding_user_clock(), out);
}

const char *holding_text_utc(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE])
{
    return describe(vm, holding_utc, out);
}

#include "proto/model/holding_end.h"

#include "proto/base/append.h"
#include "proto/base/time.h"

int64_t holding_end_ms(const Fly__V1__Vm *vm)
{
    return vm->held && vm->revoked_by[0] == '\0' ? vm->limit_at_ms : vm->ends_at_ms;
}

const char *holding_until(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE])
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED
               ? holding_period(vm->starts_at_ms, vm->ends_at_ms, out)
               : holding_until_time(vm->held, holding_end_ms(vm), out);
}

const char *holding_period(int64_t starts_ms, int64_t end_ms, char out[static HOLDING_TEXT_SIZE])
{
    char start[FLY_TIME_TEXT_SIZE];
    char until[HOLDING_TEXT_SIZE];
    size_t used = 0;

    fly_time_format(starts_ms, start);
    fly_text_append(out, HOLDING_TEXT_SIZE, &used, "from %.10s %.5s %s", start,
                    start + sizeof "2030-01-02", holding_until_time(false, end_ms, until));
    return out;
}

const char *holding_until_time(bool held, int64_t end_ms, char out[static HOLDING_TEXT_SIZE])
{
    char end[FLY_TIME_TEXT_SIZE];
    size_t used = 0;

    if (held) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "held by a running command%s",
                        end_ms != 0 ? ", at most " : "");
    }
    if (end_ms != 0) {
        fly_time_format(end_ms, end);
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "until %.10s %.5s UTC", end,
                        end + sizeof "2030-01-02");
    } else if (!held) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "without an end");
    }
    return out;
}

#include "proto/model/holding_end.h"

#include "proto/base/append.h"
#include "proto/base/time.h"

int64_t holding_end_ms(const Fly__V1__Vm *vm)
{
    return vm->held && vm->revoked_by[0] == '\0' ? vm->limit_at_ms : vm->ends_at_ms;
}

const char *holding_utc(int64_t ms, enum holding_time kind, char out[static HOLDING_TIME_SIZE])
{
    const bool has_seconds = kind == HOLDING_EXACT && ms / 1000 % 60 != 0;
    char text[FLY_TIME_TEXT_SIZE];
    size_t used = 0;

    fly_time_format(ms, text);
    fly_text_append(out, HOLDING_TIME_SIZE, &used, "%.10s %.*s%s", text,
                    (int)(has_seconds ? sizeof "16:05:30" : sizeof "16:05") - 1,
                    text + sizeof "2030-01-02", kind != HOLDING_START ? " UTC" : "");
    return out;
}

const char *holding_until(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE])
{
    return holding_until_by(holding_utc, vm, out);
}

const char *holding_until_by(holding_clock *clock, const Fly__V1__Vm *vm,
                             char out[static HOLDING_TEXT_SIZE])
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED
               ? holding_period_by(clock, vm->starts_at_ms, vm->ends_at_ms, out)
               : holding_until_time(clock, vm->held, holding_end_ms(vm), out);
}

const char *holding_period(int64_t starts_ms, int64_t end_ms, char out[static HOLDING_TEXT_SIZE])
{
    return holding_period_by(holding_utc, starts_ms, end_ms, out);
}

const char *holding_period_by(holding_clock *clock, int64_t starts_ms, int64_t end_ms,
                              char out[static HOLDING_TEXT_SIZE])
{
    char start[HOLDING_TIME_SIZE];
    char until[HOLDING_TEXT_SIZE];
    size_t used = 0;

    fly_text_append(out, HOLDING_TEXT_SIZE, &used, "from %s %s",
                    clock(starts_ms, HOLDING_START, start),
                    holding_until_time(clock, false, end_ms, until));
    return out;
}

const char *holding_until_time(holding_clock *clock, bool held, int64_t end_ms,
                               char out[static HOLDING_TEXT_SIZE])
{
    char end[HOLDING_TIME_SIZE];
    size_t used = 0;

    if (held) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "held by a running command%s",
                        end_ms != 0 ? ", at most " : "");
    }
    if (end_ms != 0) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "until %s", clock(end_ms, HOLDING_END, end));
    } else if (!held) {
        fly_text_append(out, HOLDING_TEXT_SIZE, &used, "without an end");
    }
    return out;
}

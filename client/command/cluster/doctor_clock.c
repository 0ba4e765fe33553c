#include "client/command/cluster/doctor_clock.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/cli/print.h"
#include "proto/base/time.h"
#include "proto/base/timeline.h"

static void span_text(int64_t ms, char out[static COMMAND_AGE_TEXT])
{
    command_age_text(ms < 0 ? -(uint64_t)ms : (uint64_t)ms, out);
}

void doctor_report_clock_jump(struct doctor *d, const char *name, const Fly__V1__ClockJump *jump,
                              int64_t own_ms)
{
    char step[COMMAND_AGE_TEXT];
    char left[COMMAND_AGE_TEXT];
    char shown[FLY_TIME_TEXT_SIZE];
    char fix[DOCTOR_TEXT_SIZE];

    const char *direction = jump->step_ms < 0 ? "back" : "forward";
    span_text(jump->step_ms, step);
    span_text(TIMELINE_SETTLE_MS - jump->held_ms, left);
    fly_time_format(jump->wall_ms, shown);
    (void)snprintf(fix, sizeof fix, "on %s: sudo timedatectl set-ntp true", name);
    if (!timeline_is_possible(jump->wall_ms)) {
        doctor_put(d, "clocks",
                   doctor_text(d, "the clock of %s has jumped to %.10s, which cannot be right",
                               name, shown),
                   fix);
    } else if (timeline_is_ahead(jump->wall_ms, own_ms) ||
               timeline_is_ahead(own_ms, jump->wall_ms)) {
        doctor_put(
            d, "clocks",
            doctor_text(
                d,
                "the clock of %s has jumped %s by %s to %.10s, but this computer has another date",
                name, direction, step, shown),
            fix);
    } else if (jump->error_ms >= -TIMELINE_DOWNTIME_MS && jump->error_ms <= TIMELINE_DOWNTIME_MS &&
               llabs(jump->error_ms) * 2 < llabs(jump->step_ms)) {
        doctor_warn(
            d, "clocks",
            doctor_text(d, "the clock of %s was wrong, and has been corrected: it jumped %s by %s",
                        name, direction, step));
    } else if (jump->after_downtime) {
        doctor_warn(d, "clocks",
                    doctor_text(d,
                                "%s was down for %s, or its clock has jumped to %.10s; for expiry, "
                                "that time counts in %s",
                                name, step, shown, left));
    } else {
        doctor_warn(d, "clocks",
                    doctor_text(d,
                                "the clock of %s has jumped %s by %s to %.16s UTC; for expiry, the "
                                "new time counts in %s",
                                name, direction, step, shown, left));
    }
}

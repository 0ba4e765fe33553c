#include "client/command/doctor/doctor_clock.h"

#include <stdio.h>

#include "client/cli/print.h"
#include "proto/base/time.h"
#include "proto/base/timeline.h"

#define JUMP(kind) FLY__V1__CLOCK_JUMP_KIND__CLOCK_JUMP_##kind

enum { STEP_ERROR_MS = 1000 };

static void span_text(int64_t ms, char out[static COMMAND_AGE_TEXT])
{
    command_age_text(ms < 0 ? -(uint64_t)ms : (uint64_t)ms, out);
}

/* Gossip carries only the kind of a jump. */
static void report_kind(struct doctor *d, const char *name, Fly__V1__ClockJumpKind kind)
{
    const char *text = NULL;

    if (kind == JUMP(CORRECTION)) {
        text = doctor_text(d, "the clock of %s was wrong, and has been corrected", name);
    } else if (kind == JUMP(DOWNTIME)) {
        text = doctor_text(d,
                           "%s was down for over a day, or its clock has jumped; for expiry, that "
                           "time counts after a day of uptime",
                           name);
    } else {
        text = doctor_text(
            d, "the clock of %s has jumped; for expiry, the new time counts after a day of uptime",
            name);
    }
    doctor_put(d, FINDING_CLOCK_JUMPED, name, text, NULL);
}

static void report_step(struct doctor *d, const char *name, const Fly__V1__ClockJump *jump,
                        int64_t own_ms)
{
    char step[COMMAND_AGE_TEXT];
    char left[COMMAND_AGE_TEXT];
    char shown[FLY_TIME_TEXT_SIZE];
    char fix[DOCTOR_TEXT_SIZE];

    const char *direction = jump->step_ms < 0 ? "back" : "forward";
    /* A measured step is slightly inexact, and the text rounds down. */
    span_text(jump->step_ms + (jump->step_ms < 0 ? -STEP_ERROR_MS : STEP_ERROR_MS), step);
    span_text(TIMELINE_SETTLE_MS - jump->held_ms, left);
    fly_time_format(jump->wall_ms, shown);
    (void)snprintf(fix, sizeof fix, "on %s: sudo timedatectl set-ntp true", name);
    if (!timeline_is_possible(jump->wall_ms)) {
        doctor_put(d, FINDING_CLOCK_WRONG, name,
                   doctor_text(d, "the clock of %s has jumped to %.10s, which cannot be right",
                               name, shown),
                   fix);
    } else if (timeline_is_ahead(jump->wall_ms, own_ms) ||
               timeline_is_ahead(own_ms, jump->wall_ms)) {
        doctor_put(
            d, FINDING_CLOCK_WRONG, name,
            doctor_text(
                d,
                "the clock of %s has jumped %s by %s to %.10s, but this computer has another date",
                name, direction, step, shown),
            fix);
    } else if (jump->kind == JUMP(CORRECTION)) {
        doctor_put(
            d, FINDING_CLOCK_JUMPED, name,
            doctor_text(d, "the clock of %s was wrong, and has been corrected: it jumped %s by %s",
                        name, direction, step),
            NULL);
    } else if (jump->kind == JUMP(DOWNTIME)) {
        doctor_put(d, FINDING_CLOCK_JUMPED, name,
                   doctor_text(d,
                               "%s was down for %s, or its clock has jumped to %.10s; for expiry, "
                               "that time counts in %s",
                               name, step, shown, left),
                   NULL);
    } else {
        doctor_put(d, FINDING_CLOCK_JUMPED, name,
                   doctor_text(d,
                               "the clock of %s has jumped %s by %s to %.16s UTC; for expiry, the "
                               "new time counts in %s",
                               name, direction, step, shown, left),
                   NULL);
    }
}

/* A step back of up to a day repeats no run of a schedule. */
static void report_pause(struct doctor *d, const char *name, const Fly__V1__ClockJump *jump)
{
    const int64_t left_ms = -jump->step_ms - jump->held_ms;
    char left[COMMAND_AGE_TEXT];

    if (left_ms > 0 && jump->step_ms >= -TIMELINE_AHEAD_MS) {
        span_text(left_ms, left);
        doctor_put(d, FINDING_SCHEDULES_PAUSED, name,
                   doctor_text(d,
                               "schedules that ran before the clock of %s was set back repeat no "
                               "run, so they pause for up to %s",
                               name, left),
                   NULL);
    }
}

void doctor_report_clock_jump(struct doctor *d, const Fly__V1__Member *member, int64_t own_ms)
{
    if (member->self) {
        report_step(d, member->name, member->clock_jump, own_ms);
        report_pause(d, member->name, member->clock_jump);
    } else {
        report_kind(d, member->name, member->clock_jump->kind);
    }
}

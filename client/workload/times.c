#include "client/workload/times.h"

#include <string.h>

#include "client/cli/time_argument.h"
#include "proto/base/clock.h"
#include "proto/model/booking.h"

static int64_t whole_seconds(int64_t ms)
{
    return ms - ms % 1000;
}

int64_t times_start(const char *text, int64_t now_ms)
{
    const struct moment_frame frame = {
        .direction = MOMENT_AHEAD, .now_ms = now_ms, .late_ms = booking_ms(BOOKING_PAST_MAX_S)};
    const int64_t ms = whole_seconds(time_argument("--at", text, frame));
    char shown[MOMENT_TEXT_SIZE];

    if (ms < now_ms - frame.late_ms) {
        command_usage("--at: %s is in the past", moment_text(ms, now_ms, MOMENT_EXACT, shown));
    }
    return ms;
}

int64_t times_end(const char *text, int64_t starts_ms, int64_t now_ms)
{
    const struct moment_frame frame = {.direction = MOMENT_AHEAD,
                                       .now_ms = now_ms,
                                       .from_ms = starts_ms > now_ms ? starts_ms : now_ms};
    const int64_t ms = whole_seconds(time_argument("--until", text, frame));
    char shown[MOMENT_TEXT_SIZE];

    if (ms <= frame.from_ms) {
        command_usage("--until: %s is %s", moment_text(ms, now_ms, MOMENT_EXACT, shown),
                      starts_ms != 0 ? "not after the start" : "in the past");
    }
    return ms;
}

static void check_booking(const struct launch_input *input, bool has_end)
{
    if (input->lease_s != 0) {
        command_usage("--at books a machine for later, and runs no command: omit what follows --");
    }
    for (size_t i = 0; i <= input->more_count; i++) {
        if (!(i == 0 ? input : &input->more[i - 1])->whole_machine) {
            command_usage("--at books only whole machines: omit the size, or let --device select "
                          "them with --whole-machine");
        }
    }
    if (input->candidates.count == 0 && input->where[0] == '\0' && input->devices[0] == '\0' &&
        input->count == 0 && input->more_count == 0 && strcmp(input->region, "any") == 0) {
        command_usage(
            "--at needs machines' names, --where, --region or --count, as in: flyrpc reserve "
            "rig-01 --at \"thu 14:00\" --until 18:00");
    }
    if (input->wait_for_room_ms > 0) {
        command_usage("a booking does not wait in the line: omit --wait-for-room or --at");
    }
    if (!has_end) {
        command_usage("--at needs an end: add --until or --ttl");
    }
}

void times_complete(struct launch_input *input, const char *at, const char *until)
{
    const int64_t now_ms = fly_clock_wall_ms();
    const bool has_ttl = input->program.workload.ttl_s != 0;

    if (until != NULL && has_ttl) {
        command_usage("--until and --ttl both set the end: give only one");
    }
    if (at != NULL) {
        check_booking(input, until != NULL || has_ttl);
        input->starts_ms = times_start(at, now_ms);
    }
    if (until == NULL) {
        return;
    }
    input->ends_ms = times_end(until, input->starts_ms, now_ms);
    if (input->wait_for_room_ms > input->ends_ms - now_ms) { /* nothing is left to wait for then */
        input->wait_for_room_ms = input->ends_ms - now_ms;
    }
}

#include "client/command/reserve/times.h"

#include "client/lib/moment.h"
#include "proto/base/clock.h"
#include "proto/model/booking.h"

static int64_t resolve(const char *option, const char *text, int64_t now_ms, int64_t after_ms)
{
    struct fly_error error;
    int64_t ms = 0;

    if (moment_parse_ahead(text, now_ms, after_ms, &ms, &error) != FLY_OK) {
        command_usage("%s: %s", option, error.text);
    }
    return ms - ms % 1000;
}

static void check_booking(const struct launch_input *input, bool has_end)
{
    if (input->lease_s != 0) {
        command_usage("--at books a machine for later, and runs no command: omit what follows --");
    }
    if (input->candidates.count != 1 || !input->whole_machine || input->count > 1 ||
        input->more_count > 0) {
        command_usage("--at books one whole machine by its name, as in: flyrpc reserve rig-01 --at "
                      "\"thu 14:00\" --until 18:00");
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
    char text[MOMENT_TEXT_SIZE];

    if (until != NULL && has_ttl) {
        command_usage("--until and --ttl both set the end: give only one");
    }
    if (at != NULL) {
        check_booking(input, until != NULL || has_ttl);
        input->starts_ms = resolve("--at", at, now_ms, now_ms);
        if (input->starts_ms < now_ms - booking_ms(BOOKING_PAST_MAX_S)) {
            command_usage("--at: %s is in the past", moment_format_day(input->starts_ms, text));
        }
    }
    if (until == NULL) {
        return;
    }
    const int64_t from_ms = input->starts_ms > now_ms ? input->starts_ms : now_ms;
    input->ends_ms = resolve("--until", until, now_ms, from_ms);
    if (input->ends_ms <= from_ms) {
        command_usage("--until: %s is %s", moment_format_day(input->ends_ms, text),
                      at != NULL ? "not after the start" : "in the past");
    }
    if (input->wait_for_room_ms > input->ends_ms - now_ms) { /* nothing is left to wait for then */
        input->wait_for_room_ms = input->ends_ms - now_ms;
    }
}

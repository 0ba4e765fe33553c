#include "client/command/vm/line_report.h"

#include <string.h>

#include "client/cli/print.h"
#include "proto/base/clock.h"

enum {
    REPORT_MS = 10000,  /* between two reports of a change */
    HOLDERS_MS = 60000, /* between two looks at the holders, while nothing else changes */
    BEAT_MS = 300000,
};

void line_report_init(struct line_report *r, struct command *command)
{
    const int64_t now_ms = fly_clock_boot_ms();

    *r = (struct line_report){.command = command, .began_ms = now_ms, .beat_ms = now_ms};
}

void line_report_refusal(struct line_report *r, const char *message)
{
    if (strcmp(message, r->refusal) != 0 && fly_clock_boot_ms() >= r->refusal_ms) {
        command_say(r->command, "waiting for room: %s", message);
        (void)fly_copy_string(r->refusal, sizeof r->refusal, message);
        r->refusal_ms = fly_clock_boot_ms() + REPORT_MS;
    }
}

static const char *start_of(const struct line_report *r, const Fly__V1__WaitReply *answer,
                            char out[static EXPECTED_START_SIZE])
{
    return expected_start_text(answer->expected_start_ms, answer->no_start,
                               session_wall_ms(&r->command->session), out);
}

bool line_report_is_due(const struct line_report *r, const Fly__V1__WaitReply *last)
{
    const int64_t age_ms = fly_clock_boot_ms() - r->place_ms;
    char start[EXPECTED_START_SIZE];

    if (r->position == 0 || age_ms >= HOLDERS_MS) {
        return true;
    }
    if (last == NULL) {
        return false;
    }
    const bool has_new_start = start_of(r, last, start)[0] != '\0' && strcmp(start, r->start) != 0;

    return (has_new_start && r->start[0] == '\0') ||
           (age_ms >= REPORT_MS && (has_new_start || last->position != r->position));
}

void line_report_place(struct line_report *r, const struct launching_spec *spec,
                       const Fly__V1__WaitReply *answer)
{
    const struct free_times times =
        free_times_of_waiter(r->command, answer->obstacles, answer->n_obstacles, spec,
                             answer->position == 1 && !answer->at_quota);
    char holders[LINE_REPORT_HOLDERS][HOLDING_TEXT_SIZE] = {""};
    char start[EXPECTED_START_SIZE];
    size_t count = 0;

    for (; count < answer->n_holders && count < LINE_REPORT_HOLDERS; count++) {
        (void)holding_text(answer->holders[count], holders[count]);
    }
    if (answer->position != r->position) {
        command_say(r->command, "position %u in the line", answer->position);
    }
    if (start_of(r, answer, start)[0] != '\0' && strcmp(start, r->start) != 0) {
        command_say(r->command, "%s", start);
        memcpy(r->start, start, sizeof start);
    }
    if (memcmp(holders, r->holders, sizeof holders) != 0 && count > 0) {
        for (size_t i = 0; i < count; i++) {
            command_say(r->command, "in use: %s", holders[i]);
        }
        if (count < answer->n_holders || answer->holders_incomplete ||
            answer->n_machines < answer->machine_count) {
            command_say(r->command, "`flyrpc list` shows all VMs");
        }
    }
    if (memcmp(&times, &r->times, sizeof times) != 0) {
        free_times_say(r->command, &times);
    }
    r->times = times;
    memcpy(r->holders, holders, sizeof holders);
    r->position = answer->position;
    r->place_ms = fly_clock_boot_ms();
}

void line_report_beat(struct line_report *r, const Fly__V1__WaitReply *last)
{
    const int64_t now_ms = fly_clock_boot_ms();
    const long long minutes = (now_ms - r->began_ms) / 60000;
    char start[EXPECTED_START_SIZE];

    if (now_ms < r->beat_ms + BEAT_MS) {
        return;
    }
    r->beat_ms = now_ms - (now_ms - r->began_ms) % BEAT_MS;
    if (last == NULL) {
        command_say(r->command, "still waiting after %lld minutes", minutes);
        return;
    }
    (void)start_of(r, last, start);
    command_say(r->command, "still waiting after %lld minutes, at position %u%s%s", minutes,
                last->position, start[0] != '\0' ? "; " : "", start);
}

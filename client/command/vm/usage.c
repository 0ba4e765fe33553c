/* flyrpc usage - who has used which machines and devices, and for how long. */
#include <stdio.h>
#include <stdlib.h>

#include "client/cli/absent_peer.h"
#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/time_argument.h"
#include "client/lib/moment/moment.h"
#include "client/lib/output/shape_usage.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

enum { KEY_SINCE = 1, KEY_UNTIL, KEY_BY, KEY_OWNER, KEY_MACHINE, KEY_CSV };
enum { NUMBER_SIZE = 32, DEVICES_TEXT_SIZE = 1024, UTILIZATION_COLUMNS = 3, REPORT_MS = 120000 };

static const struct argp_option options[] = {
    {"since", KEY_SINCE, "WHEN", 0,
     "Start of the period: a duration such as 7d, or a local date or time (default 30d)", 0},
    {"until", KEY_UNTIL, "WHEN", 0, "End of the period (default now)", 0},
    {"by", KEY_BY, "GROUP", 0, "Sum by " USAGE_GROUP_NAMES " (default user)", 0},
    {"owner", KEY_OWNER, "USER", 0, "Count only this user's reservations", 0},
    {"machine", KEY_MACHINE, "NAME", 0, "Count only the reservations of this machine", 0},
    {"csv", KEY_CSV, NULL, 0, "Print CSV for a spreadsheet", 0},
    {0},
};

struct input {
    Fly__V1__UsageRequest request;
    const char *since;
    const char *until;
    bool csv;
};

/* `text` may be NULL. */
static int64_t read_moment(const char *option, const char *text, int64_t now_ms)
{
    return text != NULL ? time_argument_behind(option, text, now_ms) : 0;
}

static void take(int key, const char *value, void *user)
{
    struct input *input = user;

    if (key == KEY_SINCE) {
        input->since = value;
    } else if (key == KEY_UNTIL) {
        input->until = value;
    } else if (key == KEY_OWNER) {
        input->request.owner = (char *)command_filter("--owner", value);
    } else if (key == KEY_MACHINE) {
        input->request.machine = (char *)command_filter("--machine", value);
    } else if (key == KEY_CSV) {
        input->csv = true;
    } else if (!shape_usage_group_find(value, &input->request.by)) {
        command_usage("--by: '%.40s' is not " USAGE_GROUP_NAMES, value);
    }
}

static void add_row(struct table *table, const char *name, const Fly__V1__UsageRow *row)
{
    const uint64_t times[] = {row->machine_ms, row->core_ms, row->waited_ms};
    char hours[FLY_ARRAY_COUNT(times)][NUMBER_SIZE];
    char counts[2][NUMBER_SIZE];
    char spent[UTILIZATION_COLUMNS][NUMBER_SIZE] = {""};
    char devices[DEVICES_TEXT_SIZE] = "";
    size_t size = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(times); i++) {
        (void)snprintf(hours[i], NUMBER_SIZE, "%.2f", usage_hours(times[i]));
    }
    (void)snprintf(counts[0], NUMBER_SIZE, "%u", row->reservations);
    (void)snprintf(counts[1], NUMBER_SIZE, "%u", row->running);
    for (size_t i = 0; i < row->n_devices; i++) {
        fly_text_append(devices, sizeof devices, &size, "%s%s=%.2f", i > 0 ? "," : "",
                        row->devices[i]->kind, usage_hours(row->devices[i]->ms));
    }
    if (row->utilization != NULL) {
        (void)snprintf(spent[0], NUMBER_SIZE, "%.1f%%", 100 * row->utilization->fraction);
        (void)snprintf(spent[1], NUMBER_SIZE, "%.2f", usage_hours(row->utilization->down_ms));
        (void)snprintf(spent[2], NUMBER_SIZE, "%.2f", usage_hours(row->utilization->cordoned_ms));
    }
    FLY_CHECK(
        table_add(table, (const char *const[]){name, counts[0], counts[1], hours[0], hours[1],
                                               hours[2], devices, spent[0], spent[1], spent[2]}));
}

/* Always with its date, because the report's period has begun. */
static const char *period_text(int64_t ms, char out[static MOMENT_TEXT_SIZE])
{
    return moment_text(ms, ms, MOMENT_DOWN, out);
}

static void print_table(const struct command *command, const Fly__V1__UsageReply *report)
{
    const bool by_user = report->by == FLY__V1__USAGE_GROUP__USAGE_GROUP_USER;
    const bool by_machine = report->by == FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE;
    const struct table_column columns[] = {{by_user      ? "USER"
                                            : by_machine ? "MACHINE"
                                                         : "LABEL",
                                            false},
                                           {"RESERVATIONS", true},
                                           {"RUNNING", true},
                                           {"MACHINE-H", true},
                                           {"CORE-H", true},
                                           {"WAITED-H", true},
                                           {"DEVICE-H", false},
                                           {"USED", true},
                                           {"DOWN-H", true},
                                           {"CORDONED-H", true}};
    const size_t omitted = report->total->utilization != NULL ? 0 : UTILIZATION_COLUMNS;
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns) - omitted);
    char since[MOMENT_TEXT_SIZE];
    char until[MOMENT_TEXT_SIZE];

    TABLE_RANK(table, "CORE-H", "WAITED-H", "RESERVATIONS", "RUNNING");
    for (size_t i = 0; i < report->n_rows + report->n_unused; i++) {
        add_row(table, usage_row_at(report, i)->name, usage_row_at(report, i));
    }
    add_row(table, "(total)", report->total);
    table_finish(table, stdout);
    (void)fflush(stdout);
    command_say(command, "hours from %s to %s", period_text(report->since_ms, since),
                period_text(report->until_ms, until));
}

static void say_limits(const struct command *command, const Fly__V1__UsageReply *report)
{
    char since[MOMENT_TEXT_SIZE];
    char until[MOMENT_TEXT_SIZE];

    if (report->uncovered_until_ms != 0) {
        command_say(command,
                    "the history does not cover the time from %s to %s: reservations that ended "
                    "then may be missing",
                    period_text(report->since_ms, since),
                    period_text(report->uncovered_until_ms, until));
    }
    for (size_t i = 0; i < report->n_unreachable; i++) {
        char peer[ABSENT_PEER_TEXT_SIZE];
        command_say(
            command, "%s does not answer: some of its reservations may be missing",
            absent_peer_text(report->unreachable[i], report->absent, report->n_absent, peer));
    }
    if (report->omitted_rows > 0) {
        command_say(command, "the %u smallest rows are left out: use --owner or --machine for them",
                    report->omitted_rows);
    }
}

static int print_report(struct command *command, const struct input *input,
                        const Fly__V1__UsageReply *report)
{
    if (report->total == NULL) {
        return command_fail_text(command, "the edge has sent a report without a total");
    }
    if (command->json) {
        command_put_json(shape_usage(&report->base));
    } else if (input->csv) {
        char *text = shape_usage_csv(report);
        (void)fputs(text, stdout);
        free(text);
    } else {
        print_table(command, report);
    }
    (void)fflush(stdout);
    say_limits(command, report);
    return report->n_unreachable > 0 ? EXIT_TRY_AGAIN : EXIT_DONE;
}

COMMAND_MAIN(command_usage_report)
{
    struct input input = {.request = FLY__V1__USAGE_REQUEST__INIT};
    const struct command_spec spec = {
        .name = "flyrpc usage",
        .doc =
            "Sums the machine hours, core hours, device hours and waiting time of reservations.\v"
            "Running reservations count until now. Machine hours are those of whole machines, "
            "which also count with all their cores and devices. A reservation counts for each "
            "of its labels, or for each label that its machine has now. --by machine and "
            "machine-label also show unused machines, utilization, and the time down or cordoned. "
            "Needs scope watch.",
        .options = options,
        .take = take,
        .user = &input,
    };
    struct command command;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (input.csv && command.json) {
        command_usage("--csv cannot be combined with --json");
    }
    (void)read_moment("--since", input.since, session_wall_ms(&command.session));
    (void)read_moment("--until", input.until, session_wall_ms(&command.session));
    if (command_connect(&command, &code)) {
        /* Durations count from the cluster's clock, which the session knows only now. */
        const int64_t now_ms = session_wall_ms(&command.session);
        input.request.since_ms = read_moment("--since", input.since, now_ms);
        input.request.until_ms = read_moment("--until", input.until, now_ms);
        command.timeout_ms = command.timeout_given_ms != 0 ? command.timeout_ms : REPORT_MS;
        if (command_call(&command, &rpc_edge_usage, &input.request.base, false, &reply, &code) ==
            FLY_OK) {
            code = print_report(&command, &input, (const Fly__V1__UsageReply *)reply.message);
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

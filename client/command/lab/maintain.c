/* flyrpc machines maintain - shows the plan of a maintenance, asks, and carries it out. */
#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/lib/maintenance/maintenance.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/notice.h"
#include "client/lib/output/text.h"
#include "client/workload/times.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/care_wire.h"

enum { KEY_WHERE = 0x200, KEY_AT, KEY_UNTIL, KEY_REASON, KEY_NAME, KEY_PLAN, KEY_YES };

struct maintain {
    struct command command;
    struct maintenance maintenance;
    char where[FLY_WHERE_SIZE];
    const char *at;
    const char *until;
    bool only_plans;
    bool yes;
};

static void take(int key, const char *value, void *user)
{
    struct maintain *m = user;

    if (key == KEY_WHERE) {
        machine_take_where(value, m->where);
    } else if (key == KEY_AT || key == KEY_UNTIL) {
        *(key == KEY_AT ? &m->at : &m->until) = command_plain(value);
    } else if (key == KEY_REASON || key == KEY_NAME) {
        *(key == KEY_REASON ? &m->maintenance.reason : &m->maintenance.given_name) = value;
    } else {
        *(key == KEY_PLAN ? &m->only_plans : &m->yes) = true;
    }
}

static void put_step(const char *verb, const char *text)
{
    char clean[RPC_TEXT_SIZE + HOLDING_TEXT_SIZE];

    text_clean(text, clean, sizeof clean);
    (void)printf("  %-8s %s\n", verb, clean);
}

static void put_holdings(const char *verb, const struct maintenance_list *list, const char *rest)
{
    char text[HOLDING_TEXT_SIZE];
    char line[2 * HOLDING_TEXT_SIZE];

    for (size_t i = 0; i < list->count; i++) {
        (void)snprintf(line, sizeof line, "%s%s", holding_describe(list->items[i], text), rest);
        put_step(verb, line);
    }
}

static void put_machine(const struct maintained_machine *one, int64_t now_ms)
{
    char text[RPC_TEXT_SIZE];
    char time[MOMENT_TEXT_SIZE];

    text_clean(one->machine->name, text, sizeof text);
    (void)printf("%s%s%s\n", text, one->machine->cordoned ? " (cordoned, and stays so)" : "",
                 care_is_down(one->machine->care) ? " (down, until a check passes)" : "");
    put_holdings("blocked", &one->in_the_way, "");
    if (one->obstacle != MAINTENANCE_POSSIBLE && one->in_the_way.count == 0) {
        put_step("blocked", maintenance_obstacle_text(one, text));
    }
    (void)snprintf(text, sizeof text, ": it ends %s%s", one->free_by_ms > now_ms ? "at " : "",
                   one->free_by_ms > now_ms
                       ? moment_text(one->free_by_ms, now_ms, MOMENT_EXACT, time)
                       : "at once");
    put_holdings("shorten", &one->shorten, text);
    put_holdings("cancel", &one->cancel, "");
    if (one->vm[0] != '\0') {
        (void)snprintf(text, sizeof text, "the maintenance %s", one->vm);
        put_step("keep", text);
    } else if (one->obstacle == MAINTENANCE_POSSIBLE) {
        put_step("book", one->is_late ? "the maintenance, which starts once the machine is clean"
                                      : "the maintenance");
    }
}

static void put_plan(const struct maintain *m)
{
    const struct maintenance *plan = &m->maintenance;
    char period[HOLDING_TEXT_SIZE];

    if (m->command.json) {
        command_put_json(shape_maintenance(plan));
        return;
    }
    (void)printf("Plan for %zu machine%s, %s:\n", plan->count, plan->count == 1 ? "" : "s",
                 holding_local_period(plan->starts_ms, plan->ends_ms, period));
    for (size_t i = 0; i < plan->count; i++) {
        put_machine(&plan->machines[i], session_wall_ms(&m->command.session));
    }
    (void)fflush(stdout);
}

/* Unlike most questions, this one also stops a script, because nothing restores what it takes. */
static int confirm(struct maintain *m)
{
    struct failure refusal = {.status = FLY_FAILED_PRECONDITION,
                              .connected = true,
                              .hint = "nothing has changed; to go on, add --yes"};
    size_t shortened = 0;
    size_t cancelled = 0;
    bool has_steps = false;

    for (size_t i = 0; i < m->maintenance.count; i++) {
        shortened += m->maintenance.machines[i].shorten.count;
        cancelled += m->maintenance.machines[i].cancel.count;
        has_steps = has_steps || maintenance_has_steps(&m->maintenance.machines[i]);
    }
    if (m->yes || !has_steps) {
        return EXIT_DONE;
    }
    if (!command_asks(&m->command) && shortened + cancelled > 0) {
        (void)snprintf(refusal.message, sizeof refusal.message,
                       "the maintenance would shorten %zu reservation%s, and cancel %zu booking%s",
                       shortened, shortened == 1 ? "" : "s", cancelled, cancelled == 1 ? "" : "s");
        return command_fail(&m->command, &refusal);
    }
    if (command_confirm(&m->command, "Carry this plan out?")) {
        return EXIT_DONE;
    }
    return session_interrupted() ? EXIT_INTERRUPTED : EXIT_ERROR;
}

static void show_progress(const struct maintenance *maintenance, size_t index)
{
    const struct maintain *m = FLY_CONTAINER(maintenance, struct maintain, maintenance);
    char text[RPC_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "taking %s (%zu of %zu)",
                   maintenance->machines[index].machine->name, index + 1, maintenance->count);
    const struct progress_notice notice = notice_of_text(NOTICE_LEVEL(STEP), text);
    notice_put_transient(m->command.name, &notice);
}

static void put_result(const struct maintain *m)
{
    const struct maintenance *done = &m->maintenance;
    char period[HOLDING_TEXT_SIZE];
    size_t shortened = 0;
    size_t cancelled = 0;

    for (size_t i = 0; i < done->count; i++) {
        shortened += json_array_size(done->machines[i].shortened);
        cancelled += json_array_size(done->machines[i].cancelled);
    }
    (void)printf("%zu machine%s booked for the maintenance %s.\n", done->count,
                 done->count == 1 ? " is" : "s are",
                 holding_local_period(done->starts_ms, done->ends_ms, period));
    if (shortened + cancelled > 0) {
        (void)printf("Shortened %zu reservation%s and cancelled %zu booking%s, with a notice.\n",
                     shortened, shortened == 1 ? "" : "s", cancelled, cancelled == 1 ? "" : "s");
    }
    if (done->has_begun) {
        (void)printf("'flyrpc destroy %s' ends it, and restores nothing.\n", done->name);
    }
}

/* Relative times would mean another maintenance by then. */
static void advise_repeat(const struct maintain *m)
{
    const int64_t now_ms = session_wall_ms(&m->command.session);
    char start[MOMENT_TEXT_SIZE];
    char end[MOMENT_TEXT_SIZE];

    command_say(&m->command, "to finish it, repeat the command with --at \"%s\" --until \"%s\"",
                m->maintenance.starts_ms > now_ms
                    ? moment_text(m->maintenance.starts_ms, now_ms, MOMENT_EXACT, start)
                    : "now",
                moment_text(m->maintenance.ends_ms, now_ms, MOMENT_EXACT, end));
}

static int carry_out(struct maintain *m, struct failure *failure)
{
    struct command *command = &m->command;
    const enum fly_status status = maintenance_apply(&m->maintenance, &command->session, failure);

    notice_end_step();
    if (status != FLY_OK) {
        const int code = command_fail(command, failure);
        if (m->maintenance.has_begun) {
            advise_repeat(m);
        }
        return code;
    }
    command_did(command, "the maintenance %s is booked", m->maintenance.name);
    (command->json ? put_plan : put_result)(m);
    return EXIT_DONE;
}

static int run(struct maintain *m, struct failure *failure)
{
    struct command *command = &m->command;

    if (maintenance_plan(&m->maintenance, &command->session, failure) != FLY_OK) {
        return command_fail(command, failure);
    }
    if (!command->json || m->only_plans) {
        put_plan(m);
    }
    if (maintenance_check(&m->maintenance, failure) != FLY_OK) {
        /* Standard output has one JSON value, and the plan has the obstacles. */
        command->json = command->json && !m->only_plans;
        return command_fail(command, failure);
    }
    if (m->only_plans) {
        return EXIT_DONE;
    }
    const int code = confirm(m);
    return code == EXIT_DONE ? carry_out(m, failure) : code;
}

COMMAND_MAIN(command_machines_maintain)
{
    static const struct argp_option options[] = {
        {"where", KEY_WHERE, "CONDITION", 0, MACHINE_WHERE_HELP, 0},
        {"at", KEY_AT, "WHEN", 0, "Its start, such as \"tue 9:00\" or now", 0},
        {"until", KEY_UNTIL, "WHEN", 0, "Its end, such as 12:00 or +3h", 0},
        {"reason", KEY_REASON, "TEXT", 0, "Tell the owners why, in one line", 0},
        {"name", KEY_NAME, "NAME", 0, "Name of its bookings (default: maintenance)", 0},
        {"plan", KEY_PLAN, NULL, 0, "Only show the plan", 0},
        {"yes", KEY_YES, NULL, 0, "Shorten and cancel without asking", 0},
        {0}};
    static struct maintain m = {
        .maintenance = {.reason = "", .given_name = "", .progress = show_progress}};
    const struct command_spec spec = {
        .name = "flyrpc machines maintain",
        .args_doc = "[MACHINE...]",
        .doc = "Books listed machines for a maintenance, even if they are reserved.\v"
               "It shows its plan, and asks. It then shortens the reservations that would last too "
               "long, cancels the overlapping bookings, and tells their owners. Repeating it is "
               "safe. 'flyrpc destroy NAME' ends the maintenance, and restores nothing. This needs "
               "the scopes admin, read, launch and destroy.",
        .words_max = COMMAND_VARIABLE_WORDS_MAX,
        .options = options,
        .take = take,
        .user = &m,
    };
    struct failure failure = {0};

    command_begin(&m.command, &spec, argc, argv);
    if (m.command.word_count == 0 && m.where[0] == '\0') {
        command_usage("name the machines, or choose them with --where");
    }
    if (m.at == NULL || m.until == NULL || m.maintenance.reason[0] == '\0') {
        command_usage("give --at, --until and --reason, as in --at \"tue 9:00\" --until 12:00 "
                      "--reason firmware");
    }
    const int64_t now_ms = fly_clock_wall_ms();
    m.maintenance.starts_ms = times_start(m.at, now_ms);
    m.maintenance.ends_ms = times_end(m.until, m.maintenance.starts_ms, now_ms);
    m.maintenance.names = m.command.words;
    m.maintenance.name_count = (size_t)m.command.word_count;
    m.maintenance.where = m.where;
    m.maintenance.timeout_ms = m.command.timeout_ms;
    const int code = run(&m, &failure);
    failure_fini(&failure);
    maintenance_fini(&m.maintenance);
    return command_end(&m.command, code);
}

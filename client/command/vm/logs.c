/*
 * flyrpc logs - what an app's replicas or a VM's program print.
 *
 * It belongs to whoever launched the program, not to us: a terminal is shown its control characters
 * instead of obeying them, a file or a pipe gets every byte as it was.
 */
#include "client/lib/logs.h"
#include "client/apps/app_argument.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/apps/app_service.h"
#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/time_argument.h"
#include "client/cli/vm_word.h"
#include "client/command/vm/app_word.h"
#include "client/command/vm/logs_app.h"
#include "client/lib/app_build_log.h"
#include "client/lib/log_filter.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"
#include "proto/base/time.h"

enum {
    KEY_SINCE = 1,
    KEY_UNTIL,
    KEY_SEARCH,
    KEY_DELETE,
    KEY_RELEASE,
    KEY_PROCESS,
    LINES_MAX = 1000000,
    READ_MS = 60000
};

static const struct argp_option options[] = {
    {"follow", 'f', NULL, 0, "Follow new output", 0},
    {"since", KEY_SINCE, "WHEN|BYTE", 0,
     "Start at a local time (10m, 14:00 or 2026-11-21T09:30) or at a byte offset from --json", 0},
    {"until", KEY_UNTIL, "WHEN", 0, "End before this time", 0},
    {"search", KEY_SEARCH, "TEXT", 0, "Show only lines that contain TEXT, in any case", 0},
    {"lines", 'n', "N|all", 0, "Start with the last N lines of each log", 0},
    {"tail", 'n', NULL, OPTION_ALIAS, NULL, 0},
    {"release", KEY_RELEASE, "N", 0,
     "Show only this release of an app, even if it failed or was replaced", 0},
    {"process", KEY_PROCESS, "NAME", 0, "Show only this process of an app", 0},
    {"delete", KEY_DELETE, NULL, 0, "Delete the existing log instead of showing it", 0},
    {0},
};

struct input {
    struct command command;
    struct logs logs;
    bool deletes;
    struct log_choice choice;
    struct log_merge *merge; /* for an app */
    int code;                /* of deleting an app's logs */
    struct log_filter filter;
};

static bool is_number(const char *text, size_t digits)
{
    size_t size = strlen(text);

    return size >= 1 && size <= digits && strspn(text, "0123456789") == size;
}

static void take_time(const char *option, const char *value, char out[static FLY_TIME_TEXT_SIZE])
{
    fly_time_format(time_argument_behind(option, value, fly_clock_wall_ms()), out);
}

static void take_since(struct input *input, const char *value)
{
    if (is_number(value, 18)) {
        input->logs.since = strtoull(value, NULL, 10);
    } else {
        take_time("--since", value, input->filter.since);
    }
}

static void check_options(const struct input *input)
{
    const bool ends = input->filter.until[0] != '\0';

    if (input->logs.follow && (input->deletes || ends)) {
        command_usage("--%s cannot be combined with --follow", ends ? "until" : "delete");
    }
    if (input->deletes && (ends || input->filter.search != NULL)) {
        command_usage("--delete deletes whole logs, and cannot be combined with --%s",
                      ends ? "until" : "search");
    }
    if (!log_filter_has_period(&input->filter)) {
        command_usage("--until must be later than --since");
    }
}

static void take(int key, const char *value, void *user)
{
    struct input *input = user;

    if (key == 'f') {
        input->logs.follow = true;
    } else if (key == KEY_DELETE) {
        input->deletes = true;
    } else if (key == KEY_SINCE) {
        take_since(input, value);
    } else if (key == KEY_UNTIL) {
        take_time("--until", value, input->filter.until);
    } else if (key == KEY_SEARCH) {
        input->filter.search = value;
    } else if (key == KEY_PROCESS) {
        input->choice.process = value;
    } else if (key == KEY_RELEASE) {
        input->choice.release = command_number(value, 9);
        if (input->choice.release == 0) {
            command_usage("--release: '%.40s' is not a release number", value);
        }
    } else if (strcmp(value, "all") == 0) {
        input->logs.last_lines = 0;
    } else {
        const uint32_t lines = command_number(value, 7);
        if (lines == 0 || lines > LINES_MAX) {
            command_usage("--lines: '%.40s' is not a number from 1 to %d%s", value, LINES_MAX,
                          strcmp(value, "0") == 0 ? "; --since 1s skips the old lines" : "");
        }
        input->logs.last_lines = lines;
    }
}

/* Of "2026-11-21T09:30:00.123Z out hello". */
static json_t *line_json(const char *line, size_t size, uint64_t next)
{
    line = command_show_log_line(line, &size);
    size_t time = strcspn(line, " ");
    size_t from = time < size ? strcspn(line + time + 1, " ") : 0;
    size_t text = time + from + 2;

    if (text > size) { /* not as a host writes it */
        return json_pack("{s:n,s:n,s:s,s:I}", "time", "from", "text", line, "next",
                         (json_int_t)next);
    }
    return json_pack("{s:s%,s:s%,s:s,s:I}", "time", line, time, "from", line + time + 1, from,
                     "text", line + text, "next", (json_int_t)next);
}

static void put(void *user, const char *line, size_t size)
{
    struct input *input = user;

    if (!log_filter_passes(&input->filter, line, size)) {
        return;
    }
    if (input->command.json) {
        command_put_json(line_json(line, size, input->logs.since));
    } else {
        command_put_log_line(stdout, line, size);
    }
}

/* Lines name their replica once there is more than one log. */
static void put_merged(void *user, const struct log_origin *origin, const char *line, size_t size,
                       uint64_t next)
{
    const struct input *input = user;

    if (!log_filter_passes(&input->filter, line, size)) {
        return;
    }
    if (input->command.json) {
        json_t *object = line_json(line, size, next);
        (void)json_object_set_new(object, "vm", json_string(origin->vm));
        (void)json_object_set_new(
            object, "release", origin->release != 0 ? json_integer(origin->release) : json_null());
        (void)json_object_set_new(object, "process",
                                  origin->process[0] != '\0' ? json_string(origin->process)
                                                             : json_null());
        command_put_json(object);
        return;
    }
    if (log_merge_count(input->merge) > 1 && origin->vm[0] != '\0') {
        char prefix[sizeof origin->vm + sizeof origin->process];
        size_t length =
            (size_t)snprintf(prefix, sizeof prefix, "%s%s%s", origin->vm, origin->main ? "" : "/",
                             origin->main ? "" : origin->process);
        (void)printf("%s ", command_show_log_line(prefix, &length));
    }
    command_put_log_line(stdout, line, size);
}

static bool more(void *user)
{
    (void)user;
    return fly_program_flush() && !fly_program_unread();
}

static int delete_log(struct command *command, const char *vm)
{
    Fly__V1__DeleteLogRequest request = FLY__V1__DELETE_LOG_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.vm = (char *)(uintptr_t)vm;
    if (command_try(command, &rpc_edge_delete_log, &request.base, &reply, &failure) != FLY_OK) {
        code = command_fail_vm(command, &failure, true);
    } else if (command->json) {
        command_put_json(json_pack("{s:s,s:b}", "id", vm, "deleted", 1));
    } else {
        command_say(command, "the log of VM %s was deleted", vm);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

static void delete_found(void *user, const struct log_origin *origin)
{
    struct input *input = user;
    const int code = delete_log(&input->command, origin->vm);

    input->code = code != EXIT_DONE ? code : input->code;
}

static void put_build_line(void *user, const char *line, size_t size, uint64_t next)
{
    static const struct log_origin origin = {.process = APP_BUILD_PROCESS};

    put_merged(user, &origin, line, size, next);
}

static int delete_build_log(struct command *command, const Fly__V1__App *app)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name = app->name;
    request.owner = app->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_PRESET;
    request.any_revision = request.purge = true;
    const int code = app_send_change(command, &request, &reply);
    if (code == EXIT_DONE && command->json) {
        command_put_json(json_pack("{s:s,s:b}", "id", APP_BUILD_PROCESS, "deleted", 1));
    } else if (code == EXIT_DONE) {
        command_say(command, "the log of the failed build was deleted");
    }
    rpc_reply_fini(&reply);
    return code;
}

/* `view` as for logs_app_each. */
static int run_for_app(struct input *input, const struct app_view *view)
{
    const struct log_merge_config config = {.since = input->logs.since,
                                            .last_lines = input->logs.last_lines,
                                            .follow = input->logs.follow,
                                            .put = put_merged,
                                            .user = input};
    struct log_choice *choice = &input->choice;
    const bool has_build =
        view != NULL && view->app->build_log.len > 0 && choice->release == 0 &&
        (choice->process == NULL || strcmp(choice->process, APP_BUILD_PROCESS) == 0);

    if (input->deletes) {
        input->code = has_build ? delete_build_log(&input->command, view->app) : EXIT_DONE;
        choice->since = "";
        const int code = logs_app_each(&input->command, view, choice, delete_found, input);
        return code != EXIT_DONE ? code : input->code;
    }
    const struct log_filter *filter = &input->filter;
    const bool filtered =
        filter->since[0] != '\0' || filter->until[0] != '\0' || filter->search != NULL;
    choice->since = filtered ? filter->since : NULL; /* a filter covers all releases */
    input->merge = log_merge_create(&input->command, &config);
    /* The build is that of the last deploy, so any replica is older. */
    const int code = has_build && !filtered ? EXIT_DONE
                                            : logs_app_read(&input->command, view, choice,
                                                            input->merge, config.follow);
    if (has_build) {
        app_build_log_read(view->app, config.since, config.last_lines, put_build_line, input);
    }
    log_merge_destroy(input->merge);
    return code;
}

static int run_for_vm(struct input *input, const char *vm)
{
    struct command *command = &input->command;
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (input->deletes) {
        return delete_log(command, vm);
    }
    input->logs.session = &command->session;
    input->logs.vm = vm;
    input->logs.user = input;
    input->logs.timeout_ms = command->timeout_given_ms != 0 ? command->timeout_given_ms
                             : input->logs.follow           ? 0
                                                            : READ_MS;
    input->logs.first_ms = input->logs.follow ? 0 : command->timeout_ms;
    if (logs_read(&input->logs, &failure) != FLY_OK) {
        code = session_interrupted() ? EXIT_INTERRUPTED : command_fail_vm(command, &failure, false);
    }
    if (code == EXIT_INTERRUPTED && input->logs.since > 0) {
        command_say(command, "to resume: --since %llu", (unsigned long long)input->logs.since);
    }
    failure_fini(&failure);
    return code;
}

COMMAND_MAIN(command_logs)
{
    struct input input = {.logs = {.put = put, .more = more}};
    const struct command_spec spec = {
        .name = "flyrpc logs",
        .args_doc = "APP[/SERVICE]|VM",
        .app = &app_argument_or_service,
        .doc = "Shows the output of an app's replicas, or of the program in a VM.\v"
               "Each line has a timestamp, a source (out, err, or fly for Flylight's messages) and "
               "the text. The host keeps the last 4 to 8 MB of each VM.\n\n"
               "For an app, --follow continues across deploys and scaling. The log of a destroyed "
               "replica is kept for up to 24 hours: read it with --release, --search, a time "
               "range or its VM id.\n\n"
               "On a terminal, control characters are escaped (^[). Output to a file or pipe is "
               "unchanged.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &input,
    };
    struct command *command = &input.command;
    struct app_view view = {0};
    char vm[VMID_TEXT_SIZE];

    command_begin(command, &spec, argc, argv);
    input.choice.process = app_service_take(command, input.choice.process);
    check_options(&input);
    if (app_word_read(command, &view)) {
        /* earlier releases may have had other processes */
        if (input.choice.process != NULL && input.choice.release == 0) {
            app_service_require(view.app, input.choice.process);
        }
        const int code = view.got->may_change ? run_for_app(&input, &view)
                                              : app_fail_not_shared(command, view.app);
        app_view_fini(&view);
        return command_end(command, code);
    }
    command->takes_copies = true;
    (void)command_vm_word(command, 0, vm);
    if (input.choice.release != 0 || input.choice.process != NULL) {
        command_usage("--release and --process need the name of an app");
    }
    return command_end(command, command->copies != NULL ? run_for_app(&input, NULL)
                                                        : run_for_vm(&input, vm));
}

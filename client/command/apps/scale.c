/* flyrpc scale - changes the number, size and region of an app's replicas. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/apps/app_argument.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/node_command.h"
#include "client/command/apps/orders.h"
#include "client/deploy/plan/deploy_plan.h"
#include "client/deploy/request/node_order.h"
#include "client/deploy/rollout/rollout.h"
#include "client/workload/program_settings.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

enum { KEY_DETACH = 0x200, KEY_DOWNTIME, KEY_PROCESS, COUNT_MAX = 1000, BARE_MEGABYTES_MIN = 128 };

struct scale {
    struct deploy_target target;
    struct launch_input size;
    const char *process; /* --process; "": the main process */
    struct {
        char process[DEPLOY_PROCESS_NAME_SIZE];
        uint32_t count;
    } counts[DEPLOY_PROCESSES_MAX];
    size_t count_count;
};

static void take(int key, const char *value, void *user)
{
    struct scale *s = user;

    if (key == KEY_DETACH) {
        s->target.detaches = true;
    } else if (key == KEY_DOWNTIME) {
        s->target.allow_downtime = true;
    } else if (key == KEY_PROCESS) {
        s->process = value;
    } else {
        launch_take(key, value, &s->size);
    }
}

/* flyctl's forms are "count 3" and "memory 512". */
static bool follows_app(const char *word)
{
    return app_argument_is_number(word) || strchr(word, '=') != NULL ||
           strcmp(word, "count") == 0 || strcmp(word, "memory") == 0 || strcmp(word, "show") == 0;
}

static void add_count(struct scale *s, const char *process, size_t size, uint32_t count)
{
    if (size >= DEPLOY_PROCESS_NAME_SIZE) {
        command_usage("a process name has at most %d characters", DEPLOY_PROCESS_NAME_SIZE - 1);
    }
    memcpy(s->counts[s->count_count].process, process, size);
    s->counts[s->count_count++].count = count;
}

/* "3" or "worker=3". */
static void take_count(struct scale *s, const char *word)
{
    const char *equals = strchr(word, '=');
    const char *digits = equals != NULL ? equals + 1 : word;
    const size_t size = equals != NULL ? (size_t)(equals - word) : strlen(s->process);
    const uint32_t count = command_number(digits, 4);

    if (strcmp(word, "show") == 0) {
        command_usage("this command only changes an app: 'flyrpc apps settings APP' shows its "
                      "count and size");
    }
    if (equals == word || (count == 0 && strcmp(digits, "0") != 0) || count > COUNT_MAX) {
        command_usage("invalid replica count '%.40s': must be 0 to %d, such as 3 or worker=3", word,
                      COUNT_MAX);
    }
    if (equals != NULL && s->process[0] != '\0') {
        command_usage(
            "--process cannot be combined with PROCESS=REPLICAS, and neither can APP/SERVICE");
    }
    add_count(s, equals != NULL ? word : s->process, size, count);
}

/* A bare number means MB to flyctl, but GB to --memory. A small one could be meant either way. */
static void take_memory(struct scale *s, const struct command *command)
{
    static char size[48];

    if (command->word_count != 3 || s->size.memory != NULL) {
        command_usage("give one size, as in 'flyrpc scale APP --memory 512MB'");
    }
    const char *word = command->words[2];
    const bool is_bare = word[strspn(word, "0123456789.")] == '\0';
    if (is_bare && strtod(word, NULL) < BARE_MEGABYTES_MIN) {
        command_usage("the size needs a unit: %.20sMB or %.20sGB", word, word);
    }
    (void)snprintf(size, sizeof size, "%.40s%s", word, is_bare ? "MB" : "");
    workload_setting_take(app_setting_named("memory"), size, &s->size);
}

/* `web`, and `worker` for an app without a port, also name the main process. */
static struct deploy_process *find_process(struct deploy_target *t, const char *name)
{
    const bool portless = t->live != NULL && !t->live->processes[0]->web;
    char names[DEPLOY_PROCESSES_MAX * (DEPLOY_PROCESS_NAME_SIZE + 2)] = "";
    size_t size = 0;

    for (size_t i = 0; i < t->process_count; i++) {
        if (strcmp(t->processes[i].name, name) == 0) {
            return &t->processes[i];
        }
        fly_text_append(names, sizeof names, &size, "%s%s", i > 0 ? ", " : "",
                        t->processes[i].name);
    }
    if (name[0] != '\0' && app_service_is_project(t->live)) {
        app_service_require(t->view.app, name);
    }
    if (name[0] != '\0' && strcmp(name, "web") != 0 && !(portless && strcmp(name, "worker") == 0)) {
        command_usage("%s has no process '%.40s', only %s: declare it in the Procfile or in "
                      "[processes], and deploy the app",
                      t->name, name, names);
    }
    return &t->processes[0];
}

static int apply(struct deploy_target *t, void *user)
{
    const struct scale *s = user;
    bool named[DEPLOY_PROCESSES_MAX] = {false};
    bool resized = s->count_count == 0 && deploy_size_change(find_process(t, s->process), &s->size);

    for (size_t i = 0; i < s->count_count; i++) {
        struct deploy_process *p = find_process(t, s->counts[i].process);
        if (named[p - t->processes]) {
            command_usage("the replica count of %s is given twice", p->name);
        }
        named[p - t->processes] = true;
        p->count = s->counts[i].count;
        resized = deploy_size_change(p, &s->size) || resized;
    }
    if (s->count_count == 1 && s->counts[0].process[0] == '\0' && t->process_count > 1) {
        command_say(t->command, "scaling only the process %s; %s=N scales another process",
                    t->processes[0].name, t->processes[1].name);
    }
    const bool moves = s->size.region[0] != '\0' && strcasecmp(s->size.region, t->of.region) != 0;
    if (moves && !fly_copy_string(t->of.region, sizeof t->of.region, s->size.region)) {
        command_usage("--region: the list is limited to %zu bytes", sizeof t->of.region - 1);
    }
    if (s->process[0] != '\0' && app_service_is_project(t->live)) {
        t->service = s->process;
    }
    (void)snprintf(t->what, sizeof t->what, "%s changed", moves ? "region" : "size");
    return resized || moves || t->live == NULL ? deploy_target_load(t) : EXIT_DONE;
}

static int run(struct command *command, struct scale *s)
{
    deploy_target_init(&s->target, command, command_plain(command->words[0]));
    const int code = deploy_rollout_change(&s->target, apply, s);
    if (code == EXIT_NO_PLACEMENT && s->size.memory != NULL && launch_like_mb(&s->size)) {
        command_say(command, "hint: --memory %s means GB; did you mean %sMB?", s->size.memory,
                    s->size.memory);
    }
    return command_end(command, code);
}

COMMAND_MAIN(command_scale)
{
    static const char *const taken[] = {"memory", "cores", "region"};
    static const struct argp_option own[] = {
        {"process", KEY_PROCESS, "NAME", 0, "The process to change (default: the main process)", 0},
        DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME),
        DEPLOY_DETACH_OPTION(KEY_DETACH),
        {0},
    };
    static struct argp_option options[FLY_ARRAY_COUNT(taken) + FLY_ARRAY_COUNT(own)];
    static struct scale s;
    const struct command_spec spec = {
        .name = "flyrpc scale",
        .args_doc = "APP[/SERVICE] [[PROCESS=]REPLICAS...]",
        .app = &app_argument_or_service,
        .follows_app = follows_app,
        .doc = "Changes the replica count, size or region of an app.\v"
               "Settings that you omit are unchanged, and later deploys keep the new ones. A size "
               "applies to the processes that you name, or else to the main process. An app with 0 "
               "replicas keeps its name, releases and settings.",
        .words_min = 1,
        .words_max = COMMAND_WORDS_MAX,
        .options = options,
        .take = take,
        .user = &s,
    };
    struct command command;

    launch_options_take(taken, FLY_ARRAY_COUNT(taken), options);
    memcpy(options + FLY_ARRAY_COUNT(taken), own, sizeof own);
    program_init(&s.size.program);
    s.process = "";
    command_begin(&command, &spec, argc, argv);
    const char *service = app_service_take(&command, s.process[0] != '\0' ? s.process : NULL);
    s.process = service != NULL ? service : "";
    if (command.word_count > 1 && strcmp(command.words[1], "memory") == 0) {
        take_memory(&s, &command);
        return run(&command, &s);
    }
    const bool says_count = command.word_count > 2 && strcmp(command.words[1], "count") == 0;
    for (int i = says_count ? 2 : 1; i < command.word_count; i++) {
        take_count(&s, command.words[i]);
    }
    return run(&command, &s);
}

int scale_order_main(const Fly__V1__StartDeployRequest *order)
{
    static struct deploy_request request;
    static struct scale s;
    struct command command;

    command_begin_for_node(&command, "flyrpc scale", order->app);
    program_init(&s.size.program);
    s.process = order->process;
    deploy_order_read_size(order, &request);
    for (size_t i = 0; i < request.value_count; i++) {
        workload_setting_take(request.values[i].setting, request.values[i].text, &s.size);
    }
    if (order->n_count > 0) {
        if (order->count[0] > COUNT_MAX) {
            command_usage("invalid replica count '%u': must be 0 to %d", order->count[0],
                          COUNT_MAX);
        }
        add_count(&s, s.process, strlen(s.process), order->count[0]);
    }
    return run(&command, &s);
}

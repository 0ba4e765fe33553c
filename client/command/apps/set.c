/* flyrpc apps set - changes an app's settings and schedules without its source. */
#include <stdio.h>
#include <string.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_audience.h"
#include "client/apps/app_service.h"
#include "client/cli/arguments.h"
#include "client/cli/node_command.h"
#include "client/cli/redact.h"
#include "client/cli/setting_option.h"
#include "client/command/apps/app_commands.h"
#include "client/command/apps/orders.h"
#include "client/command/apps/set_service.h"
#include "client/command/apps/set_settings.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/take_settings.h"
#include "client/deploy/request/command_line.h"
#include "client/deploy/request/node_order.h"
#include "client/deploy/rollout/additions.h"
#include "client/deploy/rollout/network.h"
#include "client/deploy/rollout/rollout.h"
#include "client/lib/advice.h"
#include "proto/base/check.h"
#include "proto/model/app_cron.h"
#include "proto/model/cron.h"

enum { KEY_SCHEDULE = 0x200, KEY_UNSCHEDULE, KEY_PROCESS, VALUES_MAX = 128, CRON_FIELDS = 5 };

struct values {
    const char *list[VALUES_MAX];
    size_t count;
};

static struct {
    struct deploy_request request;
    struct deploy *deploy; /* has the request's settings, and the target */
    const char *process;   /* NULL: the main process */
    struct published publish;
    struct published unpublish;
    struct values schedule;
    struct values unschedule;
} set;

/* A copy that lasts until the process ends. Takes over `string`. */
static char *keep(json_t *string)
{
    if (string == NULL) {
        command_usage("the value is not UTF-8 text");
    }
    char *copy = deploy_allocate(json_string_length(string) + 1);
    memcpy(copy, json_string_value(string), json_string_length(string));
    json_decref(string);
    return copy;
}

/* The digest of a process does not cover its workload, so `made_of` must reflect the change. */
static void mark(const char *option, const char *value)
{
    deploy_release_mix(&set.deploy->target.of, option, strlen(option));
    deploy_release_mix(&set.deploy->target.of, value, strlen(value));
}

/* --- ports --- */

static void add_ports(struct published *list, const char *option, const char *text)
{
    struct fly_error error;

    if (published_add(list, text, &error) != FLY_OK) {
        command_usage("--%s: %s", option, error.text);
    }
}

static bool has_port(const struct published *list, const Fly__V1__PublishedPort *port)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->ports[i].port == port->port && list->ports[i].udp == port->udp) {
            return true;
        }
    }
    return false;
}

static bool resets_ports(void)
{
    return json_object_get(set.deploy->inherit.unset, "publish") != NULL;
}

/* Adds the ports of `before` that the command line neither replaces nor removes. No option says who
 * may reach a port, so a port on 127.0.0.1 stays there even if it is replaced. */
static struct published merge_ports(const struct published *before)
{
    struct published after = set.publish;
    char text[PUBLISHED_TEXT_SIZE];

    for (size_t i = 0; i < before->count; i++) {
        const Fly__V1__PublishedPort *port = &before->ports[i];
        if (!has_port(&set.publish, port) && !has_port(&set.unpublish, port) && !resets_ports()) {
            published_format(port, text);
            add_ports(&after, "publish", text);
        }
        for (size_t k = 0; k < after.count; k++) {
            if (after.ports[k].port == port->port && after.ports[k].udp == port->udp) {
                after.ports[k].loopback = port->loopback;
            }
        }
    }
    return after;
}

/* The next deploy repeats the recorded --publish options of the main process. */
static void record_ports(const struct variables *variables)
{
    json_t *record = record_read(variables);
    json_t *options = json_object_get(record, "options");
    struct published before = {.count = 0};
    char text[PUBLISHED_TEXT_SIZE];

    publishing_read(options, "publish", &before);
    const struct published after = merge_ports(&before);
    if (json_is_object(options)) {
        (void)json_object_del(options, "publish");
        for (size_t i = 0; i < after.count; i++) {
            published_format(&after.ports[i], text);
            publishing_take(options, "publish", text);
        }
        set_write_record(&set.deploy->target, record);
    }
    json_decref(record);
}

static void change_ports(struct deploy_process *p)
{
    Fly__V1__Workload *w = &p->program->workload;
    struct published before = {.count = 0};

    if (w->unpublished && w->service == NULL && set.publish.count > 0 &&
        p == &set.deploy->target.processes[0]) {
        command_usage("%s is private: add %s to publish its ports", set.deploy->target.name,
                      ADVISE_SETTING("unset", "private"));
    }
    for (; before.count < w->n_publish && before.count < PUBLISHED_MAX; before.count++) {
        before.ports[before.count] = *w->publish[before.count];
    }
    for (size_t i = 0; i < set.unpublish.count; i++) {
        const Fly__V1__PublishedPort *port = &set.unpublish.ports[i];
        if (!has_port(&before, port)) {
            command_usage("--unpublish %u/%s: the process does not publish this port", port->port,
                          published_protocol(port->udp));
        }
    }
    const struct published after = merge_ports(&before);
    json_t *list = publishing_list(&after);
    publishing_set_ports(w, &after);
    for (size_t i = 0; i < set.publish.count; i++) {
        if (after.ports[i].loopback) {
            command_say(
                set.deploy->target.command,
                "port %u stays on 127.0.0.1: to open it to everyone, change the Compose file",
                after.ports[i].port);
        }
    }
    w->unpublished = w->unpublished && after.count == 0;
    mark("publish", p->name);
    for (size_t i = 0; i < json_array_size(list); i++) {
        mark("publish", json_string_value(json_array_get(list, i)));
    }
    json_decref(list);
    if (p == &set.deploy->target.processes[0] && w->service == NULL) {
        record_ports(&p->program->variables);
    }
}

/* --- schedules --- */

static char *schedule_variable(const char *option, const char *name, size_t size)
{
    char copy[APP_CRON_NAME_SIZE + 1];

    (void)snprintf(copy, sizeof copy, "%.*s", (int)size, name);
    if (!app_cron_name_ok(copy)) {
        command_usage("--%s: a schedule's name must be 1 to 32 letters, digits and _", option);
    }
    return keep(json_sprintf(APP_CRON_VARIABLE "%s", copy));
}

/* "clean=0 3 * * * node clean.js" becomes a variable as in proto/model/app_cron.h. */
static Fly__V1__Variable parse_schedule(const char *text, bool in_image)
{
    static char before[APP_SCRIPT_SIZE];
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    const size_t name_size = strcspn(text, "=");
    const char *start = text + name_size + (text[name_size] != '\0');
    const char *end = start + strspn(start, " ");
    char times[APP_QUEUE_SIZE];
    struct cron cron;

    variable.name = schedule_variable("schedule", text, name_size);
    start = end;
    for (int i = *start == '@' ? 1 : CRON_FIELDS; i > 0; i--) {
        end += strspn(end, " ");
        end += strcspn(end, " \n");
    }
    const char *command = end + strspn(end, " \n");
    (void)snprintf(times, sizeof times, "%.*s", (int)(end - start), start);
    if ((size_t)(end - start) >= sizeof times || !cron_parse(cron_expand(times), &cron) ||
        *command == '\0') {
        command_usage("schedule %.*s needs five crontab fields or @daily, and then a command, as "
                      "in: 0 3 * * * ./clean",
                      (int)name_size, text);
    }
    app_script_beside(before);
    variable.value =
        keep(json_sprintf("# %s\n%s%s", cron_expand(times), in_image ? "" : before, command));
    return variable;
}

static void change_schedules(struct program *program)
{
    if (set.schedule.count > 0 && workload_is_site(&program->workload)) {
        command_usage("%s is a static site, which cannot run commands", set.deploy->target.name);
    }
    for (size_t i = 0; i < set.unschedule.count; i++) {
        const char *name = set.unschedule.list[i];
        if (!persistent_unset(&program->variables,
                              schedule_variable("unschedule", name, strlen(name)))) {
            command_usage("--unschedule: %s has no schedule %s", set.deploy->target.name, name);
        }
    }
    for (size_t i = 0; i < set.schedule.count; i++) {
        const Fly__V1__Variable variable =
            parse_schedule(set.schedule.list[i], program->workload.image != NULL);
        persistent_set(&program->variables, &variable);
    }
}

/* --- mounts --- */

/* Returns `count` if no volume has this name or path. */
static size_t find_mount(Fly__V1__Volume *const *list, size_t count, const char *word)
{
    size_t i = 0;

    while (i < count && strcmp(list[i]->name, word) != 0 && strcmp(list[i]->path, word) != 0) {
        i++;
    }
    return i;
}

/* An existing mount with what the option states. */
static Fly__V1__Volume *remount(const Fly__V1__Volume *mounted, const Fly__V1__Volume *wanted,
                                const char *option)
{
    Fly__V1__Volume *volume = deploy_allocate(sizeof *volume);

    *volume = *mounted;
    volume->path = wanted->path;
    volume->size_bytes = wanted->size_bytes != 0 ? wanted->size_bytes : mounted->size_bytes;
    volume->read_only = vm_volumes_states_mode(option) ? wanted->read_only : mounted->read_only;
    return volume;
}

static void change_mounts(struct deploy_process *p)
{
    const struct vm_volumes *volumes = &set.deploy->plan.input.program.volumes;
    const json_t *unmount = set.deploy->inherit.unmount;
    Fly__V1__Workload *w = &p->program->workload;
    Fly__V1__Volume **list =
        (Fly__V1__Volume **)deploy_allocate((w->n_volumes + volumes->count + 1) * sizeof(void *));
    size_t count = 0;

    for (; count < w->n_volumes; count++) {
        list[count] = w->volumes[count];
    }
    mark("mounts", p->name);
    for (size_t i = 0; i < json_array_size(unmount); i++) {
        const char *word = json_string_value(json_array_get(unmount, i));
        const size_t at = find_mount(list, count, word);
        if (at == count) {
            command_usage("--unmount: the process %s has no volume '%.80s'", p->name, word);
        }
        memmove((void *)&list[at], (void *)&list[at + 1], (--count - at) * sizeof(void *));
        mark("unmount", word);
    }
    for (size_t i = 0; i < volumes->count; i++) {
        Fly__V1__Volume *volume = volumes->list[i];
        volume->concurrent = w->service != NULL; /* as for the volumes of its file */
        const size_t other = find_mount(list, count, volume->path);
        if (other < count && strcmp(list[other]->name, volume->name) != 0) {
            command_usage("volume '%s' is already mounted at %s: unmount it first",
                          list[other]->name, volume->path);
        }
        const size_t at = other < count ? other : find_mount(list, count, volume->name);
        list[at] = at < count ? remount(list[at], volume, volumes->given[i]) : volume;
        count += at == count;
        mark("volume", volumes->given[i]);
    }
    w->volumes = list;
    w->n_volumes = count;
}

/* --- the command --- */

static struct deploy_process *find_process(struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        if (set.process == NULL || strcmp(t->processes[i].name, set.process) == 0) {
            return &t->processes[i];
        }
    }
    command_usage("%s has no process '%.40s': see `flyrpc apps show %s`", t->name, set.process,
                  t->name);
}

static int apply(struct deploy_target *t, void *user)
{
    struct deploy *d = set.deploy;
    const bool ports = set.publish.count + set.unpublish.count > 0 || resets_ports();
    const bool schedules = set.schedule.count + set.unschedule.count > 0;
    const bool mounts = request_has(&set.request, "volume") || request_has(&set.request, "unmount");
    const bool network = t->network != DEPLOY_NETWORK_KEEP;
    struct deploy_process *p = find_process(t);
    struct deploy_process *chosen = set.process != NULL ? p : NULL;

    (void)user;
    deploy_refuse_settings(d, SETTING_IN_APPS_SET, app_service_is_project(t->live));
    int code = deploy_target_load(t);
    if (code != EXIT_DONE) {
        return code;
    }
    if (schedules && p != &t->processes[0]) {
        command_usage("schedules run in the main process, which is %s", t->processes[0].name);
    }
    if (set.process == NULL && !set_service_confirm_main(t, &set.publish)) {
        return EXIT_ERROR;
    }
    const bool options = set_options(d, chosen);
    const bool links = set_links(d);
    const bool placement = set_placement(d, chosen);
    const Fly__V1__Workload before = p->program->workload;
    if (ports) {
        change_ports(p);
    }
    if (mounts) {
        change_mounts(p);
    }
    if (ports || mounts) {
        additions_record(t, p, &before);
    }
    if (network) {
        deploy_network_switch(t);
    }
    change_schedules(p->program);
    const bool is_mixed = options || links || placement || ports + schedules + mounts + network > 1;
    (void)snprintf(t->what, sizeof t->what, "%s changed",
                   is_mixed  ? "settings"
                   : network ? "network"
                   : ports   ? "ports"
                   : mounts  ? "volumes"
                             : "schedules");
    return EXIT_DONE;
}

static void add_value(struct values *values, const char *value)
{
    if (values->count == VALUES_MAX) {
        command_usage("an option can be repeated at most %d times", VALUES_MAX);
    }
    values->list[values->count++] = value;
}

static void take(int key, const char *value, void *user)
{
    (void)user;
    if (key == KEY_PROCESS) {
        set.process = value;
    } else if (key == KEY_SCHEDULE || key == KEY_UNSCHEDULE) {
        add_value(key == KEY_SCHEDULE ? &set.schedule : &set.unschedule, value);
    } else {
        request_add(&set.request, setting_option_find(key), value);
    }
}

/* --public and --unset public alone need no release. */
static bool needs_release(const struct deploy *d)
{
    static const char *const others[] = {"public", "unset", "allow-downtime", "detach"};
    bool needs = set.schedule.count + set.unschedule.count + set.request.command_count > 0 ||
                 json_object_size(d->inherit.unset) > 0;

    for (size_t i = 0; i < set.request.value_count; i++) {
        needs = needs || !deploy_has_name((char *const *)(uintptr_t)others, FLY_ARRAY_COUNT(others),
                                          set.request.values[i].setting->name);
    }
    return needs;
}

static void refuse_whole_app_settings(void)
{
    for (size_t i = 0; i < set.request.value_count; i++) {
        const struct app_setting *setting = set.request.values[i].setting;
        const bool is_whole =
            (setting->scope == SETTING_OF_APP && strcmp(setting->name, "public") != 0) ||
            strcmp(setting->name, "unlink") == 0;
        if (is_whole) {
            command_usage(
                "--%s cannot be combined with --process or APP/SERVICE: it applies to an app "
                "as a whole",
                setting->name);
        }
    }
}

static int run(struct command *command)
{
    struct deploy *d = set.deploy = deploy_create(command, &set.request);

    deploy_refuse_settings(d, SETTING_IN_APPS_SET, false);
    publishing_read(d->plan.options, "publish", &set.publish);
    publishing_read(d->plan.options, "unpublish", &set.unpublish);
    if (set.process != NULL) {
        refuse_whole_app_settings();
    }
    if (!needs_release(d)) {
        if (d->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP) {
            command_usage("no change is given: see `flyrpc apps set --help`");
        }
        if (set.process != NULL) {
            command_usage("--process: an app is public as a whole");
        }
        return command_end(
            command, app_set_public(command, command_plain(command->words[0]), d->public_ports));
    }
    deploy_target_init(&d->target, command, command_plain(command->words[0]));
    d->target.public_ports = d->public_ports;
    return command_end(command, deploy_rollout_change(&d->target, apply, NULL));
}

int apps_set_main(int argc, char **argv)
{
    enum { OWN_OPTIONS = 3 };
    static struct argp_option options[OWN_OPTIONS + APP_SETTINGS_MAX + 1] = {
        {"schedule", KEY_SCHEDULE, "'NAME=TIMES COMMAND'", 0, "Add or replace a schedule", 0},
        {"unschedule", KEY_UNSCHEDULE, "NAME", 0, "Remove a schedule", 0},
        {"process", KEY_PROCESS, "NAME", 0, "The process to change (default: the main process)", 0},
    };
    const struct command_spec spec = {
        .name = "flyrpc apps set",
        .example = "shop --sleep 5m --unlink cache",
        .args_doc = "APP[/SERVICE] [-- PROGRAM [ARGUMENT...]]",
        .app = &app_argument,
        .doc = "Changes an app's settings or schedules in a new release, without its source.\v"
               "Later deploys keep the change, but what the app's own files declare returns.",
        .usual = " publish unpublish schedule unschedule link unlink sleep process ",
        .options = options,
        .take = take,
        .words_min = 1,
        .words_max = 1,
        .program = true,
    };
    static struct command command;

    (void)deploy_options_list(SETTING_IN_APPS_SET, options + OWN_OPTIONS);
    command_begin(&command, &spec, argc, argv);
    set.request.command = command.program;
    set.request.command_count = command.program_count;
    set.process = app_service_take(&command, set.process);
    return run(&command);
}

int set_order_main(const Fly__V1__StartDeployRequest *order)
{
    const Fly__V1__DeploySettings *settings = order->settings;
    static struct command command;

    command_begin_for_node(&command, "flyrpc apps set", order->app);
    deploy_order_read_change(order, &set.request);
    set.process = order->process[0] != '\0' ? order->process : NULL;
    for (size_t i = 0; settings != NULL && i < settings->n_schedule; i++) {
        redact_learn_value(settings->schedule[i], false);
        add_value(&set.schedule, settings->schedule[i]);
    }
    for (size_t i = 0; settings != NULL && i < settings->n_unschedule; i++) {
        add_value(&set.unschedule, settings->unschedule[i]);
    }
    return run(&command);
}

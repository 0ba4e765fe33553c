#include "client/workload/launch_options.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/machine_list.h"
#include "client/cli/setting_option.h"
#include "client/workload/program_settings.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/model/failover.h"

enum {
    KEY_VM_MEMORY = 1,
    KEY_KEY,
    KEY_WAIT,
    KEY_SPREAD,
    KEY_BINPACK,
    KEY_COUNT,
    KEY_PARTIAL,
    KEY_LABEL,
    KEY_NOT_WITH,
    KEY_CANDIDATES,
    KEY_WHERE,
    KEY_WAIT_FOR_ROOM,
    KEY_WHOLE_MACHINE,
    KEY_DEVICE,
    KEY_URGENT,
    LIKE_MB = 128, /* from here on a number without a unit may have been meant in MB */
};

/* A row with only a name stands for that setting of apps. */
static const struct argp_option own_options[] = {
    {.name = "region"},
    {"vm-region", 0, NULL, OPTION_ALIAS, NULL, 0},
    {.name = "memory"},
    {"vm-memory", KEY_VM_MEMORY, NULL, OPTION_ALIAS, NULL, 0},
    {.name = "cores"},
    {"vm-cores", 0, NULL, OPTION_ALIAS, NULL, 0},
    {"whole-machine", KEY_WHOLE_MACHINE, NULL, 0,
     "Take a listed machine of any size alone, instead of --cores and --memory", 0},
    {"device", KEY_DEVICE, "KIND=N", 0,
     "Take so many numbered devices of a listed machine, such as gpu=2 (repeatable)", 0},
    {"key", KEY_KEY, "HEX|TEXT", 0, "Idempotency key: the same key never creates a second VM", 0},
    {.name = "name"},
    {"spread", KEY_SPREAD, NULL, 0, "Prefer the machine with the most free cores in the region", 0},
    {"binpack", KEY_BINPACK, NULL, 0,
     "Fill machines that are in use, so that others stay empty for large VMs", 0},
    {"candidates", KEY_CANDIDATES, "MACHINE,...", 0,
     "Try only these machines, in this order (at most 8); --region is then optional", 0},
    {"count", KEY_COUNT, "N", 0, "Number of VMs, all or none (at most 1000)", 0},
    {"partial", KEY_PARTIAL, NULL, 0, "With --count, launch as many VMs as fit", 0},
    {"label", KEY_LABEL, "WORD", 0,
     "Add a label, for --not-with and 'flyrpc list --label' (repeatable)", 0},
    {"not-with", KEY_NOT_WITH, "WORD", 0,
     "Avoid machines where one of your VMs has this label (repeatable)", 0},
    {"where", KEY_WHERE, "CONDITION", 0, MACHINE_WHERE_HELP, 0},
    {"wait-for-room", KEY_WAIT_FOR_ROOM, "TIME", 0,
     "If the machines are full, wait in line for up to this time, such as 10m", 0},
    {"urgent", KEY_URGENT, NULL, 0,
     "Go to the front of the line. This needs the scope admin, and ends nobody's reservation", 0},
    {"image", PROGRAM_IMAGE, "IMAGE", 0,
     "Image: a 'docker save' file, an OCI layout, or a name such as nginx:1.27", 1},
    {"dir", PROGRAM_DIR, "DIR", 0,
     "Upload this directory (without .git) as the working directory /app. Without a program, serve "
     "it as a static site on port 8080 or --port",
     1},
    {"env-file", PROGRAM_ENV_FILE, "FILE", 0,
     "Read environment variables from a file of NAME=VALUE lines; --env takes precedence", 1},
    {"restart", PROGRAM_RESTART, "WHEN", 0, "Restart policy: on-failure (default), always or no",
     1},
    {"ttl", PROGRAM_TTL, "TIME", 0, "Destroy the VM after this time, such as 10m or 2h", 1},
    {"rm", PROGRAM_RM, NULL, 0, "Destroy the VM when the program exits and will not be restarted",
     1},
    {"useless", PROGRAM_USELESS, NULL, 0,
     "Run the useless machine, a demo that greets visitors, counts down and turns itself off", 1},
    {"wait", KEY_WAIT, NULL, 0, "Wait until the program has started, or failed", 1},
};

const struct argp_option *launch_options(void)
{
    static struct argp_option list[FLY_ARRAY_COUNT(own_options) + APP_SETTINGS_MAX + 1];
    bool listed[APP_SETTINGS_MAX] = {false};
    size_t count = 0;

    for (; count < FLY_ARRAY_COUNT(own_options); count++) {
        list[count] = own_options[count];
        if (list[count].key == 0 && list[count].flags == 0) {
            const struct app_setting *setting = app_setting_named(list[count].name);
            list[count] = setting_option(setting);
            listed[setting - app_settings] = true;
        }
    }
    for (size_t i = 0; i < app_setting_count; i++) {
        if (app_settings[i].of_launch && !listed[i]) {
            list[count] = setting_option(&app_settings[i]);
            list[count++].group = 1;
        }
    }
    return list;
}

bool launch_like_mb(const struct launch_input *input)
{
    return command_number(input->memory, 9) >= LIKE_MB;
}

/* Behind those that are there; one may also bring several, with commas. */
static void take_label(const char *option, const char *value, char labels[static FLY_LABELS_SIZE])
{
    char all[2 * FLY_LABELS_SIZE];
    int size = snprintf(all, sizeof all, "%s%s%s", labels, labels[0] != '\0' ? "," : "",
                        command_plain(value));

    if (size >= (int)sizeof all || !labels_ok(all) ||
        !fly_copy_string(labels, FLY_LABELS_SIZE, all)) {
        command_usage("%s: labels must be unique, use only letters, digits and ._=/:-, and total "
                      "at most 63 characters; got '%.40s'",
                      option, value);
    }
}

static void take_candidates(struct launch_input *input, const char *value)
{
    struct launching_candidates *list = &input->candidates;
    char name[WORD_LIST_WORD_SIZE];

    for (const char *at = value; word_list_next(&at, name);) {
        if (name[0] == '\0' || list->count == REGION_LIST_MAX) {
            command_usage("--candidates: expected 1 to 8 machine names, separated by commas");
        }
        for (char *c = name; *c != '\0'; c++) { /* as the names in a machines file are read */
            *c = (char)tolower((unsigned char)*c);
        }
        (void)fly_copy_string(list->names[list->count++], FLY_NAME_SIZE, name);
    }
    if (input->region[0] == '\0') {
        (void)fly_copy_string(input->region, sizeof input->region, "any");
    }
}

void launch_take_machine(struct launch_input *input, const char *word)
{
    if (strchr(word, '/') != NULL) {
        command_usage("unexpected argument '%.80s': give the program after --, as in -- %.80s",
                      word, word);
    }
    if (input->candidates.count > 0) {
        command_usage("name the machine either as an argument or with --candidates");
    }
    take_candidates(input, command_plain(word));
}

static void take_device(struct launch_input *input, const char *value)
{
    struct devices wish;
    struct fly_error error = {0};

    FLY_CHECK(devices_parse(input->devices, &wish, &error) == FLY_OK);
    if (devices_add_text(&wish, command_plain(value), &error) != FLY_OK) {
        command_usage("--device: %s", error.text);
    }
    if (!devices_given(&wish)) {
        command_usage("--device: expected a kind and a count, such as gpu=2; got '%.40s'", value);
    }
    (void)devices_format(&wish, input->devices);
}

void launch_options_take(const char *const *names, size_t count, struct argp_option *out)
{
    size_t found = 0;

    for (const struct argp_option *o = launch_options(); o->name != NULL; o++) {
        for (size_t i = 0; i < count; i++) {
            if (strcmp(o->name, names[i]) == 0) {
                out[found] = *o;
                out[found++].group = 0;
            }
        }
    }
    FLY_CHECK(found == count);
}

void launch_take(int key, const char *value, void *user)
{
    const struct app_setting *setting = setting_option_find(key);
    struct launch_input *input = user;
    struct fly_error error = {0};

    if (setting != NULL) {
        workload_setting_take(setting, value != NULL ? value : "", input);
        return;
    }
    switch (key) {
    case KEY_VM_MEMORY:
        workload_setting_take(app_setting_named("memory"), value, input);
        /* fly.io's flag, which counts in MB */
        input->like_mb = command_number(value, 9) >= LIKE_MB;
        break;
    case KEY_KEY:
        input->key_given = true;
        if (keytext_read(value, &input->key, &error) != FLY_OK) {
            command_usage("--key: %s", error.text);
        }
        break;
    case KEY_SPREAD:
    case KEY_BINPACK:
        input->packing = key == KEY_SPREAD ? PACKING_SPREAD : PACKING_BINPACK;
        break;
    case KEY_COUNT:
        workload_setting_take(app_setting_named("count"), value, input);
        break;
    case KEY_LABEL:
        take_label("--label", value, input->labels);
        break;
    case KEY_NOT_WITH:
        take_label("--not-with", value, input->not_with);
        break;
    case KEY_CANDIDATES:
        take_candidates(input, value);
        break;
    case KEY_WHERE:
        machine_take_where(value, input->where);
        break;
    case KEY_WAIT_FOR_ROOM:
        if (!fly_duration_parse(command_plain(value), &input->wait_for_room_ms) ||
            input->wait_for_room_ms <= 0) {
            command_usage("--wait-for-room: '%.40s' is not a time such as 30s, 10m or 2h", value);
        }
        break;
    case KEY_WHOLE_MACHINE:
        input->whole_machine = true;
        break;
    case KEY_DEVICE:
        take_device(input, value);
        break;
    case KEY_URGENT:
        input->urgent = true;
        break;
    case KEY_PARTIAL:
        input->partial = true;
        break;
    case KEY_WAIT:
        input->wait = true;
        break;
    default:
        program_take(&input->program, key, value);
    }
}

static void check_whole_machine(const struct launch_input *input)
{
    if (input->memory != NULL || input->cores != 0) {
        command_usage("--whole-machine takes all cores and all memory: omit --cores and --memory, "
                      "and choose the machine with --where");
    }
    if (input->region[0] == '\0') {
        command_usage("--region is missing");
    }
}

void launch_check(struct launch_input *input)
{
    static char shared_cores[] = "shared"; /* not const, because a value is trimmed in place */
    static char least_memory[] = "1MB";

    if ((input->whole_machine || input->devices[0] != '\0') &&
        (input->program.given || input->arch != NULL)) {
        command_usage("%s needs a listed machine, which runs no program; for a local command, use "
                      "'flyrpc reserve -- COMMAND'",
                      input->whole_machine ? "--whole-machine" : "--device");
    }
    if (input->whole_machine) {
        check_whole_machine(input);
        return;
    }
    if (input->devices[0] != '\0' && input->cores == 0) {
        workload_setting_take(app_setting_named("cores"), shared_cores, input);
    }
    if (input->devices[0] != '\0' && input->memory == NULL) {
        workload_setting_take(app_setting_named("memory"), least_memory, input);
    }
    const char *missing = input->region[0] == '\0' ? "--region"
                          : input->memory == NULL  ? "--memory"
                          : input->cores == 0      ? "--cores"
                                                   : NULL;

    if (input->region[0] == '\0' && input->memory == NULL && input->cores == 0) {
        command_usage("--region is missing: a VM needs a region, memory and cores; to run the app "
                      "in a directory, or an image, use 'flyrpc deploy'");
    }
    if (input->memory == NULL && input->cores == 0 && !input->program.given) {
        command_usage("--memory is missing: give --cores and --memory, or --whole-machine");
    }
    if (missing != NULL) {
        command_usage("%s is missing", missing);
    }
    if (input->memory_bytes == 0 && input->reserved.memory_bytes != 0) {
        command_usage("--memory shared needs a limit here, such as shared:512MB");
    }
}

struct launching_spec launch_spec(const struct launch_input *input, const struct command *command,
                                  struct fly_bytes workload)
{
    const int64_t now_ms = fly_clock_boot_ms();

    return (struct launching_spec){
        .region = input->region,
        .cores = input->cores,
        .memory_bytes = input->memory_bytes,
        .reservation = input->whole_machine ? (struct reservation){0} : VM_SIZE_RESERVATION(input),
        .name = input->name != NULL ? input->name : "",
        .workload = workload,
        .ttl_s = workload.size == 0 ? input->program.workload.ttl_s : 0,
        .arch = input->program.arch,
        .packing = input->packing,
        .candidates = &input->candidates,
        .labels = input->labels,
        .not_with = input->not_with,
        .where = input->where,
        .count = input->count,
        .partial = input->partial,
        .only_if_all_fit = input->wait_for_room_ms > 0,
        .devices = input->devices,
        .whole_machine = input->whole_machine,
        .reserves = input->reserves,
        .lease_s = input->lease_s,
        .holder = input->holder,
        .urgent = input->urgent,
        .take = input->take,
        .starts_ms = input->starts_ms,
        .ends_ms = input->ends_ms,
        .key_given = input->key_given,
        .timeout_ms = command->timeout_ms,
        .settle_until_ms = input->wait_for_room_ms < INT64_MAX - now_ms
                               ? now_ms + input->wait_for_room_ms
                               : INT64_MAX,
    };
}

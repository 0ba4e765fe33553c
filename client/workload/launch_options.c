#include "client/workload/launch_options.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/lib/input/nametext.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/failover.h"
#include "proto/model/software.h"

enum {
    KEY_REGION = 1,
    KEY_MEMORY,
    KEY_VM_MEMORY,
    KEY_CORES,
    KEY_KEY,
    KEY_NAME,
    KEY_WAIT,
    KEY_ARCH,
    KEY_SPREAD,
    KEY_BINPACK,
    KEY_COUNT,
    KEY_PARTIAL,
    KEY_LABEL,
    KEY_NOT_WITH,
    KEY_CANDIDATES,
    LIKE_MB = 128, /* from here on a number without a unit may have been meant in MB */
};

const struct argp_option launch_options[] = {
    {"region", KEY_REGION, "CODE", 0, "Region (SIN), or preferred order (SIN,NRT,any)", 0},
    {"vm-region", KEY_REGION, NULL, OPTION_ALIAS, NULL, 0},
    {"memory", KEY_MEMORY, "SIZE", 0, "Memory to reserve: 6 (GB), 512MB, or shared[:LIMIT]", 0},
    {"vm-memory", KEY_VM_MEMORY, NULL, OPTION_ALIAS, NULL, 0},
    {"cores", KEY_CORES, "N", 0, "CPU cores to reserve: 2, 0.25, or shared", 0},
    {"vm-cores", KEY_CORES, NULL, OPTION_ALIAS, NULL, 0},
    {"key", KEY_KEY, "HEX|TEXT", 0, "Idempotency key: the same key never creates a second VM", 0},
    {"name", KEY_NAME, "NAME", 0, "Name, also used as the hostname (a-z, 0-9, -)", 0},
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
    {"port", PROGRAM_PORT, "PORT", 0, "Port that the program listens on; sets $PORT", 1},
    {"image", PROGRAM_IMAGE, "IMAGE", 0,
     "Image: a 'docker save' file, an OCI layout, or a name such as nginx:1.27", 1},
    {"entrypoint", PROGRAM_ENTRYPOINT, "PROGRAM", 0, "Override the image's ENTRYPOINT", 1},
    {"pid1", PROGRAM_PID1, NULL, 0,
     "Run the image's program as process 1, as Docker does; s6-overlay needs this", 1},
    {"dir", PROGRAM_DIR, "DIR", 0,
     "Upload this directory (without .git) as the working directory /app. Without a program, serve "
     "it as a static site on port 8080 or --port",
     1},
    {"env", PROGRAM_ENV, "NAME[=VALUE]", 0,
     "Set an environment variable (repeatable); NAME alone passes your value", 1},
    {"env-file", PROGRAM_ENV_FILE, "FILE", 0,
     "Read environment variables from a file of NAME=VALUE lines; --env takes precedence", 1},
    {"health", PROGRAM_HEALTH, "CHECK", 0,
     "Health check: tcp (the port accepts connections; default with a port), /PATH (an HTTP GET "
     "succeeds), none (the program is running), or any (like tcp, but another HTTP port also "
     "counts)",
     1},
    {"health-cmd", PROGRAM_CHECK + VM_HEALTH_CMD, "COMMAND", 0,
     "Shell command that must exit with 0 in a healthy VM (default: the image's HEALTHCHECK)", 1},
    {"health-header", PROGRAM_CHECK + VM_HEALTH_HEADER, "HEADER", 0,
     "Add 'Name: value' to the HTTP health check (repeatable)", 1},
    {"health-interval", PROGRAM_CHECK + VM_HEALTH_INTERVAL, "TIME", 0,
     "Time between health checks (default 5s)", 1},
    {"health-timeout", PROGRAM_CHECK + VM_HEALTH_TIMEOUT, "TIME", 0,
     "Time limit of one health check (default 5s, or 30s for a command)", 1},
    {"health-start-period", PROGRAM_CHECK + VM_HEALTH_START_PERIOD, "TIME", 0,
     "Time after a start in which failed checks cause no restart or rollback", 1},
    {"health-retries", PROGRAM_CHECK + VM_HEALTH_RETRIES, "N", 0,
     "Consecutive failed checks that make the program unhealthy (default 3)", 1},
    {"health-restart-after", PROGRAM_CHECK + VM_HEALTH_RESTART_AFTER, "TIME|off", 0,
     "Restart a program that fails its checks for this long (default 30s, or 5m with a volume)", 1},
    {"no-healthcheck", PROGRAM_NO_HEALTHCHECK, NULL, 0, "The same as --health none", 1},
    {"restart", PROGRAM_RESTART, "WHEN", 0, "Restart policy: on-failure (default), always or no",
     1},
    {"stop-timeout", PROGRAM_STOP_TIMEOUT, "TIME", 0,
     "How long requests may take to finish, and then the program to exit, before it is killed "
     "(default 10s)",
     1},
    {"stop-signal", PROGRAM_STOP_SIGNAL, "SIGNAL", 0,
     "The signal that asks the program to exit (default: the image's STOPSIGNAL, or SIGTERM)", 1},
    {"sleep", PROGRAM_SLEEP, "TIME|off", 0,
     "Stop the program after this time without use, such as 5m; the next connection wakes it", 1},
    {"ttl", PROGRAM_TTL, "TIME", 0, "Destroy the VM after this time, such as 10m or 2h", 1},
    {"disk", PROGRAM_DISK, "SIZE", 0,
     "Size of the disk at /data, such as 2 (GB) or 500MB (default 1 GB)", 1},
    {"volume", PROGRAM_VOLUME, "NAME:/PATH[:SIZE][:ro]", 0,
     "Mount a persistent volume that outlives the VM (repeatable). Without SIZE, it grows as "
     "needed; the mode is rw (default) or ro (read-only)",
     1},
    {"link", PROGRAM_LINK, "NAME", 0,
     "Let the program reach every TCP and UDP port of this app or VM by name, on any host "
     "(repeatable). NAME:PORT does the same",
     1},
    {"open", PROGRAM_OPEN, NULL, 0, "Allow links from other users' VMs, to every port", 1},
    {"private", PROGRAM_PRIVATE, NULL, 0, "Publish no name and no port; only links reach the VM",
     1},
    {"rm", PROGRAM_RM, NULL, 0, "Destroy the VM when the program exits and will not be restarted",
     1},
    {"useless", PROGRAM_USELESS, NULL, 0,
     "Run the useless machine, a demo that greets visitors, counts down and turns itself off", 1},
    {"arch", KEY_ARCH, "ARCH", 0, "Host architecture, such as arm64", 1},
    {"wait", KEY_WAIT, NULL, 0, "Wait until the program has started, or failed", 1},
    {0},
};

bool launch_like_mb(const struct launch_input *input)
{
    return command_number(input->memory, 9) >= LIKE_MB;
}

static void take_memory(struct launch_input *input, const char *value)
{
    input->memory = command_plain(value);
    input->like_mb = false;
    vm_size_take_memory(value, &input->memory_bytes, &input->reserved);
}

static uint32_t take_number(const char *option, const char *value)
{
    const uint32_t number = command_number(command_plain(value), 9);

    if (number == 0) {
        command_usage("%s: '%.40s' is not a positive integer", option, value);
    }
    return number;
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
        (void)fly_copy_string(list->names[list->count++], FLY_NAME_SIZE, name);
    }
    if (input->region[0] == '\0') {
        (void)fly_copy_string(input->region, sizeof input->region, "any");
    }
}

void launch_options_take(const char *const *names, size_t count, struct argp_option *out)
{
    size_t found = 0;

    for (const struct argp_option *o = launch_options; o->name != NULL; o++) {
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
    struct launch_input *input = user;
    struct fly_error error = {0};

    switch (key) {
    case KEY_REGION:
        command_region_list(value, input->region);
        break;
    case KEY_MEMORY:
        take_memory(input, value);
        break;
    case KEY_VM_MEMORY:
        take_memory(input, value);
        /* fly.io's flag, which counts in MB */
        input->like_mb = command_number(value, 9) >= LIKE_MB;
        break;
    case KEY_CORES:
        vm_size_take_cores(command_plain(value), &input->cores, &input->reserved);
        break;
    case KEY_KEY:
        input->key_given = true;
        if (keytext_read(value, &input->key, &error) != FLY_OK) {
            command_usage("--key: %s", error.text);
        }
        break;
    case KEY_ARCH:
        input->arch = value;
        break;
    case KEY_SPREAD:
    case KEY_BINPACK:
        input->packing = key == KEY_SPREAD ? PACKING_SPREAD : PACKING_BINPACK;
        break;
    case KEY_COUNT:
        input->count = take_number("--count", value);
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
    case KEY_PARTIAL:
        input->partial = true;
        break;
    case KEY_WAIT:
        input->wait = true;
        break;
    case KEY_NAME:
        if (nametext_read(value, input->name_text, &error) != FLY_OK) {
            command_usage("--name: %s", error.text);
        }
        input->name = input->name_text;
        break;
    default:
        program_take(&input->program, key, value);
    }
}

void launch_check(const struct launch_input *input)
{
    const char *missing = input->region[0] == '\0' ? "--region"
                          : input->memory == NULL  ? "--memory"
                          : input->cores == 0      ? "--cores"
                                                   : NULL;

    if (input->region[0] == '\0' && input->memory == NULL && input->cores == 0) {
        command_usage("--region is missing: a VM needs a region, memory and cores; to run the app "
                      "in a directory, or an image, use 'flyrpc deploy'");
    }
    if (missing != NULL) {
        command_usage("%s is missing", missing);
    }
    if (input->memory_bytes == 0 && input->reserved.memory_bytes != 0) {
        command_usage("--memory shared needs a limit here, such as shared:512MB");
    }
}

/* Of the edge's release. */
static unsigned needed_minor(const struct launch_input *input)
{
    const struct program *program = &input->program;
    const Fly__V1__Workload *w = &program->workload;
    bool several = strchr(input->region, ',') != NULL || region_is_any(input->region);

    for (size_t i = 0; i < w->n_volumes; i++) {
        if (w->volumes[i]->read_only || w->volumes[i]->shared) {
            return SOFTWARE_VOLUME_MODES >> 8;
        }
    }
    if (w->container != NULL) {
        return SOFTWARE_CONTAINERS >> 8;
    }
    if (w->sleep_ms != 0) {
        return SOFTWARE_SLEEP >> 8;
    }
    if (reservation_is_partial(VM_SIZE_RESERVATION(input))) {
        return SOFTWARE_RESERVATIONS >> 8;
    }
    if (input->candidates.count > 0) {
        return SOFTWARE_CANDIDATES >> 8;
    }
    if (w->check != NULL) {
        return SOFTWARE_HEALTH_SETTINGS >> 8;
    }
    if (w->unpublished) {
        return SOFTWARE_PORTS >> 8;
    }
    return w->stop_timeout_ms != 0 || w->stop_signal != 0 ? SOFTWARE_GRACEFUL_STOP >> 8
           : failover_seconds(input->labels) != 0         ? SOFTWARE_FAILOVER >> 8
           : w->release != NULL                           ? SOFTWARE_RELEASES >> 8
           : input->count > 1 || input->labels[0] != '\0' || input->not_with[0] != '\0' ||
                   strcmp(w->health, "any") == 0
               ? SOFTWARE_TOGETHER >> 8
           : several || input->packing != PACKING_NONE || (!program->given && w->ttl_s != 0)
               ? SOFTWARE_PACKING >> 8
           : w->image != NULL || w->n_volumes > 0 || w->n_links > 0 || w->open
               ? SOFTWARE_IMAGES >> 8
           : program->arch != NULL ? SOFTWARE_ARCH >> 8
                                   : 0;
}

struct launching_spec launch_spec(const struct launch_input *input, const struct command *command,
                                  struct fly_bytes workload)
{
    return (struct launching_spec){
        .region = input->region,
        .cores = input->cores,
        .memory_bytes = input->memory_bytes,
        .reservation = VM_SIZE_RESERVATION(input),
        .name = input->name != NULL ? input->name : "",
        .workload = workload,
        .ttl_s = workload.size == 0 ? input->program.workload.ttl_s : 0,
        .arch = input->program.arch,
        .packing = input->packing,
        .candidates = &input->candidates,
        .labels = input->labels,
        .not_with = input->not_with,
        .count = input->count,
        .partial = input->partial,
        .minor = needed_minor(input),
        .key_given = input->key_given,
        .timeout_ms = command->timeout_ms,
    };
}

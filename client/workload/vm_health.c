#include "client/workload/vm_health.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/cli/arguments.h"
#include "client/cli/cluster_version.h"
#include "client/lib/output/text.h"
#include "proto/base/shell_word.h"
#include "proto/base/time.h"
#include "proto/model/app_volumes.h"
#include "proto/model/software.h"
#include "proto/model/workload.h"

enum { DOCKER_INTERVAL_MS = 30000, NS_PER_MS = 1000000 };

static const char *const names[VM_HEALTH_OPTIONS] = {
    "--health-cmd",          "--health-header",  "--health-interval",      "--health-timeout",
    "--health-start-period", "--health-retries", "--health-restart-after",
};

/* --- options --- */

static uint32_t parse_time(enum vm_health_option option, const char *value)
{
    int64_t ms = (int64_t)command_number(value, 9) * 1000;

    if (option == VM_HEALTH_START_PERIOD && (strcmp(value, "0") == 0 || strcmp(value, "0s") == 0)) {
        return 1; /* 0 would let the image's start period apply */
    }
    if ((ms == 0 && !fly_duration_parse(value, &ms)) || ms < HEALTH_SETTINGS_INTERVAL_MIN_MS ||
        ms > HEALTH_SETTINGS_TIME_MAX_MS) {
        command_usage("%s: invalid time '%.40s': must be 100ms to 24h, such as 30s", names[option],
                      value);
    }
    return (uint32_t)ms;
}

static void add_header(struct vm_health *h, const char *header)
{
    if (!health_settings_header_ok(header)) {
        command_usage("--health-header must be 'Name: value' in printable ASCII");
    }
    if (h->settings.n_headers == HEALTH_SETTINGS_HEADERS_MAX) {
        command_usage("a health check is limited to %d headers", HEALTH_SETTINGS_HEADERS_MAX);
    }
    h->headers[h->settings.n_headers++] = (char *)(uintptr_t)header;
}

void vm_health_take(struct vm_health *h, enum vm_health_option option, const char *value)
{
    Fly__V1__HealthSettings *s = &h->settings;

    h->given[option] = value;
    if (option == VM_HEALTH_HEADER) {
        add_header(h, value);
    } else if (option == VM_HEALTH_INTERVAL) {
        s->interval_ms = parse_time(option, value);
    } else if (option == VM_HEALTH_TIMEOUT) {
        s->timeout_ms = parse_time(option, value);
    } else if (option == VM_HEALTH_START_PERIOD) {
        s->start_period_ms = parse_time(option, value);
    } else if (option == VM_HEALTH_RESTART_AFTER) {
        s->no_restart = strcmp(value, "off") == 0;
        s->restart_after_ms = s->no_restart ? 0 : parse_time(option, value);
    } else if (option == VM_HEALTH_RETRIES) {
        s->retries = command_number(value, 4);
        if (s->retries == 0 || s->retries > HEALTH_SETTINGS_RETRIES_MAX) {
            command_usage("--health-retries: invalid number '%.40s': must be 1 to %d", value,
                          HEALTH_SETTINGS_RETRIES_MAX);
        }
    } else if (value[strspn(value, " \t\n")] == '\0' || strlen(value) >= APP_TEXT_SIZE) {
        command_usage("--health-cmd needs a shell command of at most %d bytes", APP_TEXT_SIZE - 1);
    }
}

void vm_health_put_options(const struct vm_health *h)
{
    for (size_t option = 0; option < VM_HEALTH_OPTIONS; option++) {
        const bool header = option == VM_HEALTH_HEADER;
        for (size_t i = 0; h->given[option] != NULL && i < (header ? h->settings.n_headers : 1);
             i++) {
            (void)fprintf(stderr, " %s ", names[option]);
            text_put_shell_word(stderr, header ? h->headers[i] : h->given[option]);
        }
    }
}

/* --- files and images --- */

/* Sets what is still unset, within the limits. */
static void fill(uint32_t *setting, int64_t value, int64_t min, int64_t max)
{
    if (*setting == 0 && value > 0) {
        *setting = (uint32_t)(value < min ? min : value > max ? max : value);
    }
}

static void fill_times(Fly__V1__HealthSettings *s, int64_t interval_ms, int64_t timeout_ms,
                       int64_t start_period_ms)
{
    fill(&s->interval_ms, interval_ms, HEALTH_SETTINGS_INTERVAL_MIN_MS,
         HEALTH_SETTINGS_TIME_MAX_MS);
    fill(&s->timeout_ms, timeout_ms, 1, HEALTH_SETTINGS_TIME_MAX_MS);
    fill(&s->start_period_ms, start_period_ms, 1, HEALTH_SETTINGS_TIME_MAX_MS);
}

static void take_file(struct vm_health *h, bool http)
{
    fill_times(&h->settings, h->file->interval_ms, h->file->timeout_ms, h->file->grace_period_ms);
    for (size_t i = 0; http && i < json_array_size(h->file->headers); i++) {
        const char *header = json_string_value(json_array_get(h->file->headers, i));
        bool overridden = false;
        for (size_t k = 0; k < h->settings.n_headers; k++) {
            overridden =
                overridden || strncasecmp(header, h->headers[k], strcspn(header, ":") + 1) == 0;
        }
        if (!overridden) {
            add_header(h, header);
        }
    }
}

static void add_word(struct vm_health *h, const char *word)
{
    if (word == NULL || h->settings.n_command == HEALTH_SETTINGS_WORDS_MAX) {
        command_usage(
            "the image's HEALTHCHECK is invalid: replace it with --health-cmd or --health");
    }
    h->words[h->settings.n_command++] = (char *)(uintptr_t)word;
}

static void add_shell(struct vm_health *h, const char *script)
{
    add_word(h, "/bin/sh");
    add_word(h, "-c");
    add_word(h, script);
}

static int64_t image_ms(const json_t *check, const char *key)
{
    return json_integer_value(json_object_get(check, key)) / NS_PER_MS;
}

/* Test is ["NONE"], ["CMD", program, arguments...] or ["CMD-SHELL", script]. */
static void take_image(struct vm_health *h, const json_t *image)
{
    const json_t *check = json_object_get(json_object_get(image, "config"), "Healthcheck");
    const json_t *test = json_object_get(check, "Test");
    const char *kind = json_string_value(json_array_get(test, 0));
    const char *first = json_string_value(json_array_get(test, 1));

    if (kind == NULL || strcmp(kind, "NONE") == 0) {
        return;
    }
    fill_times(&h->settings, image_ms(check, "Interval"), image_ms(check, "Timeout"),
               image_ms(check, "StartPeriod"));
    fill_times(&h->settings, DOCKER_INTERVAL_MS, 0, 0);
    fill(&h->settings.retries, json_integer_value(json_object_get(check, "Retries")), 1,
         HEALTH_SETTINGS_RETRIES_MAX);
    if (h->settings.n_command > 0) {
        return;
    }
    if (strcmp(kind, "CMD-SHELL") == 0) {
        add_shell(h, first);
        return;
    }
    add_word(h, strcmp(kind, "CMD") == 0 ? first : NULL);
    for (size_t i = 2; i < json_array_size(test); i++) {
        add_word(h, json_string_value(json_array_get(test, i)));
    }
}

/* In an app from a directory, the command gets the program's working directory and PATH. */
static void take_command(struct vm_health *h, const Fly__V1__Workload *workload)
{
    static char script[APP_SCRIPT_SIZE];

    script[0] = '\0';
    if (app_volumes_has_script(workload)) {
        app_script_beside(script);
    }
    const size_t used = strlen(script);
    (void)snprintf(script + used, sizeof script - used, "%s", h->given[VM_HEALTH_CMD]);
    add_shell(h, script);
}

void vm_health_finish(struct vm_health *h, Fly__V1__Workload *workload, const json_t *image,
                      struct command *command)
{
    static const Fly__V1__HealthSettings empty = FLY__V1__HEALTH_SETTINGS__INIT;
    Fly__V1__HealthSettings *s = &h->settings;
    const char *how = workload->health;
    const char *option = NULL;

    s->base = empty.base;
    s->command = h->words;
    s->headers = h->headers;
    s->n_command = 0;
    for (size_t i = 0; i < VM_HEALTH_OPTIONS; i++) {
        option = h->given[i] != NULL ? names[i] : option;
    }
    if (h->given[VM_HEALTH_CMD] != NULL) {
        take_command(h, workload);
    }
    if (h->file != NULL) {
        take_file(h, how[0] == '/');
    }
    if (!h->ignore_image && (how[0] == '\0' || strcmp(how, "any") == 0)) {
        take_image(h, image);
    }
    const bool checked = s->n_command > 0 || strcmp(workload_health(workload), "none") != 0;
    if (option != NULL && strcmp(how, "none") == 0) {
        command_usage("%s cannot be combined with --health none or --no-healthcheck", option);
    }
    if (option != NULL && !checked) {
        command_usage("%s needs a health check: add --port or --health-cmd", option);
    }
    if (s->n_headers > 0 && how[0] != '/') {
        command_usage("--health-header needs an HTTP check: add --health /PATH");
    }
    if (s->restart_after_ms != 0 && workload->restart == FLY__V1__RESTART__RESTART_NO) {
        command_usage("--health-restart-after cannot be combined with --restart no");
    }
    workload->check = checked && fly__v1__health_settings__get_packed_size(s) > 0 ? s : NULL;
    /* Files and images must still run on an old cluster. The edge refuses the options instead. */
    if (workload->check != NULL && option == NULL &&
        cluster_version_below(command, SOFTWARE_HEALTH_SETTINGS)) {
        command_say(command, "HEALTHCHECK, and the headers and times of checks in fly.toml, have "
                             "no effect until all nodes run Flylight 0.13.0");
        workload->check = NULL;
    }
}

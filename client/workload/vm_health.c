#include "client/workload/vm_health.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/cli/arguments.h"
#include "client/lib/advice.h"
#include "client/lib/output/text.h"
#include "client/workload/image_merge.h"
#include "proto/base/check.h"
#include "proto/base/shell_word.h"
#include "proto/base/time.h"
#include "proto/model/app/app_volumes.h"
#include "proto/model/workload.h"

enum { DOCKER_INTERVAL_MS = 30000 };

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
    if (health_settings_is_credential(header)) {
        command_usage("the health check's header %.*s would be stored unencrypted: remove it (%s "
                      "if the app has it), and check a path that needs no login, or let %s read a "
                      "secret from its environment",
                      (int)strcspn(header, ":"), header, ADVISE_SETTING("unset", "health-header"),
                      ADVISE_SETTING("health-cmd", NULL));
    }
    if (h->settings.n_headers == HEALTH_SETTINGS_HEADERS_MAX) {
        command_usage("a health check is limited to %d headers", HEALTH_SETTINGS_HEADERS_MAX);
    }
    h->headers[h->settings.n_headers++] = (char *)(uintptr_t)header;
}

static void reset(Fly__V1__HealthSettings *s, enum vm_health_option option)
{
    if (option == VM_HEALTH_CMD) {
        s->n_command = 0;
    } else if (option == VM_HEALTH_HEADER) {
        s->n_headers = 0;
    } else if (option == VM_HEALTH_INTERVAL) {
        s->interval_ms = 0;
    } else if (option == VM_HEALTH_TIMEOUT) {
        s->timeout_ms = 0;
    } else if (option == VM_HEALTH_START_PERIOD) {
        s->start_period_ms = 0;
    } else if (option == VM_HEALTH_RETRIES) {
        s->retries = 0;
    } else {
        s->no_restart = false;
        s->restart_after_ms = 0;
    }
}

void vm_health_take(struct vm_health *h, enum vm_health_option option, const char *value)
{
    Fly__V1__HealthSettings *s = &h->settings;

    h->given[option] = value;
    if (value == NULL) {
        reset(s, option);
    } else if (option == VM_HEALTH_HEADER) {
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
        command_usage("the image's HEALTHCHECK is invalid: replace it with %s or %s",
                      ADVISE_SETTING("health-cmd", NULL), ADVISE_SETTING("health", NULL));
    }
    h->words[h->settings.n_command++] = (char *)(uintptr_t)word;
}

static void add_shell(struct vm_health *h, const char *script)
{
    add_word(h, "/bin/sh");
    add_word(h, "-c");
    add_word(h, script);
}

static void take_image(struct vm_health *h, const json_t *image)
{
    const struct image_check check = image_merge_check(image);
    const json_t *test = check.test;
    const char *kind = json_string_value(json_array_get(test, 0));
    const char *first = json_string_value(json_array_get(test, 1));

    if (kind == NULL || strcmp(kind, "NONE") == 0) {
        return;
    }
    fill_times(&h->settings, check.interval_ms, check.timeout_ms, check.start_period_ms);
    fill_times(&h->settings, DOCKER_INTERVAL_MS, 0, 0);
    fill(&h->settings.retries, check.retries, 1, HEALTH_SETTINGS_RETRIES_MAX);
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
    char *script = h->script;

    script[0] = '\0';
    if (app_volumes_has_script(workload)) {
        app_script_beside(script);
    }
    const size_t used = strlen(script);
    (void)snprintf(script + used, sizeof h->script - used, "%s", h->given[VM_HEALTH_CMD]);
    add_shell(h, script);
}

/* The last option that was given; NULL: none. */
static const char *given_option(const struct vm_health *h)
{
    const char *option = NULL;

    for (size_t i = 0; i < VM_HEALTH_OPTIONS; i++) {
        option = h->given[i] != NULL ? names[i] : option;
    }
    return option;
}

static void point_at_lists(struct vm_health *h)
{
    static const Fly__V1__HealthSettings empty = FLY__V1__HEALTH_SETTINGS__INIT;

    h->settings.base = empty.base;
    h->settings.command = h->words;
    h->settings.headers = h->headers;
}

/* Refuses options that would have no effect, and sets workload->check. */
static void conclude(struct vm_health *h, Fly__V1__Workload *workload, bool may_get_command)
{
    Fly__V1__HealthSettings *s = &h->settings;
    const bool checked = s->n_command > 0 || strcmp(workload_health(workload), "none") != 0;

    if (given_option(h) != NULL && !checked && !may_get_command) {
        if (workload->service != NULL) {
            command_usage("%s needs a health check: add %s, or healthcheck in the Compose file",
                          given_option(h), ADVISE_SETTING("health", NULL));
        }
        command_usage("%s needs a health check: add %s or %s", given_option(h),
                      ADVISE_SETTING("port", NULL), ADVISE_SETTING("health-cmd", NULL));
    }
    if (s->n_headers > 0 && workload->health[0] != '/') {
        command_usage("--health-header needs an HTTP check: add %s",
                      ADVISE_SETTING("health", "/PATH"));
    }
    if (s->restart_after_ms != 0 && workload->restart == FLY__V1__RESTART__RESTART_NO) {
        command_usage("--health-restart-after cannot be combined with %s",
                      workload->service != NULL
                          ? "a service that never restarts: set restart in the Compose file"
                          : "--restart no");
    }
    workload->check = checked && fly__v1__health_settings__get_packed_size(s) > 0 ? s : NULL;
}

void vm_health_resume(struct vm_health *h, const Fly__V1__HealthSettings *check)
{
    FLY_CHECK(check->n_command <= HEALTH_SETTINGS_WORDS_MAX &&
              check->n_headers <= HEALTH_SETTINGS_HEADERS_MAX);
    h->settings = *check;
    for (size_t i = 0; i < check->n_command; i++) {
        h->words[i] = check->command[i];
    }
    for (size_t i = 0; i < check->n_headers; i++) {
        h->headers[i] = check->headers[i];
    }
}

void vm_health_update(struct vm_health *h, Fly__V1__Workload *workload, bool may_get_command)
{
    point_at_lists(h);
    if (h->given[VM_HEALTH_CMD] != NULL) {
        h->settings.n_command = 0;
        take_command(h, workload);
    }
    if (h->given[VM_HEALTH_HEADER] == NULL && workload->health[0] != '/') {
        h->settings.n_headers = 0;
    }
    conclude(h, workload, may_get_command);
}

void vm_health_finish(struct vm_health *h, Fly__V1__Workload *workload, const json_t *image)
{
    const char *how = workload->health;
    const char *option = given_option(h);

    point_at_lists(h);
    h->settings.n_command = 0;
    if (h->given[VM_HEALTH_CMD] != NULL) {
        take_command(h, workload);
    }
    if (h->file != NULL) {
        take_file(h, how[0] == '/');
    }
    if (!h->ignore_image && (how[0] == '\0' || strcmp(how, "any") == 0)) {
        take_image(h, image);
    }
    if (option != NULL && strcmp(how, "none") == 0) {
        command_usage("%s cannot be combined with --health none or --no-healthcheck", option);
    }
    conclude(h, workload, false);
}

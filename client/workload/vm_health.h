/*
 * vm_health - the settings of a health check. Each comes from a --health-* option, else from
 * fly.toml, else from the image's HEALTHCHECK.
 */
#ifndef FLY_CLIENT_WORKLOAD_VM_HEALTH_H
#define FLY_CLIENT_WORKLOAD_VM_HEALTH_H

#include "client/cli/command.h"
#include "client/source/detect/app.h"
#include "proto/model/health_settings.h"

enum vm_health_option {
    VM_HEALTH_CMD,
    VM_HEALTH_HEADER,
    VM_HEALTH_INTERVAL,
    VM_HEALTH_TIMEOUT,
    VM_HEALTH_START_PERIOD,
    VM_HEALTH_RETRIES,
    VM_HEALTH_RESTART_AFTER,
    VM_HEALTH_OPTIONS,
};

/* Initially all zero. All text is borrowed. */
struct vm_health {
    const char *given[VM_HEALTH_OPTIONS]; /* the last value of each option, or NULL */
    const struct app_check *file;         /* from fly.toml, or NULL */
    bool ignore_image;                    /* the image's HEALTHCHECK is meant for another program */
    Fly__V1__HealthSettings settings;
    char *headers[HEALTH_SETTINGS_HEADERS_MAX];
    char *words[HEALTH_SETTINGS_WORDS_MAX];
    char script[APP_SCRIPT_SIZE];
};

/* A `value` of NULL restores the default. May call command_usage. */
void vm_health_take(struct vm_health *health, enum vm_health_option option, const char *value);
/* Sets workload->check, which then points into `health`. The workload has its command, port and
 * health. `image`: the image's configuration, or NULL. May call command_usage. */
void vm_health_finish(struct vm_health *health, Fly__V1__Workload *workload, const json_t *image);
/* These two change a finished check: call the first before vm_health_take, and the second in place
 * of vm_health_finish. `may_get_command`: the image, which may have a check, is not read yet. */
void vm_health_resume(struct vm_health *health, const Fly__V1__HealthSettings *check);
void vm_health_update(struct vm_health *health, Fly__V1__Workload *workload, bool may_get_command);
/* Prints the options on stderr, for a launch that is to be repeated. */
void vm_health_put_options(const struct vm_health *health);

#endif

#include "client/deploy/kept/edit.h"

#include <stdlib.h>
#include <string.h>

#include "client/deploy/kept/record.h"
#include "client/workload/program_settings.h"
#include "proto/base/check.h"

static const char *default_of(const struct app_setting *setting, const Fly__V1__Workload *w)
{
    return w->service != NULL ? setting->service_default : NULL;
}

/* A service that gets its first check gets Docker's times with it. */
static void begin_check(struct launch_input *input)
{
    const Fly__V1__Workload *w = &input->program.workload;
    struct vm_health *health = &input->program.health;

    if (w->check != NULL) {
        vm_health_resume(health, w->check);
        return;
    }
    for (size_t i = 0; i < app_setting_count; i++) {
        const struct app_setting *setting = &app_settings[i];
        if (strncmp(setting->name, "health-", strlen("health-")) == 0) {
            workload_setting_take(setting, default_of(setting, w), input);
        }
    }
}

/* A list replaces the earlier one, so each setting is reset first. A default is no option that
 * the user gave. */
static void reset(json_t *changes, struct launch_input *input)
{
    const char *name = NULL;
    const json_t *unused = NULL;

    json_object_foreach(changes, name, unused)
    {
        const struct app_setting *setting = app_setting_named(name);
        if (!setting->detected) {
            workload_setting_take(setting, default_of(setting, &input->program.workload), input);
        }
    }
    memset((void *)input->program.health.given, 0, sizeof input->program.health.given);
}

static void refuse_without_port(const Fly__V1__Workload *w, const struct app_setting *setting,
                                const json_t *value)
{
    const char *text = json_is_string(value) ? json_string_value(value) : "";
    const bool turns_off =
        json_is_null(value) || strcmp(text, "none") == 0 || strcmp(text, "off") == 0;

    if (!setting->needs_port || w->port != 0 || turns_off) {
        return;
    }
    if (w->service != NULL) {
        command_usage("--%s needs the port behind the app's address, which the service %s does not "
                      "have",
                      setting->name, w->service->process);
    }
    command_usage("--%s needs a port, but the process is a worker", setting->name);
}

/* A workload borrows its check from the result, which stays reachable until the process ends. */
static struct launch_input *new_input(void)
{
    static struct held {
        struct held *previous;
        struct launch_input input;
    } * last;
    struct held *held = calloc(1, sizeof *held);

    FLY_CHECK(held != NULL);
    held->previous = last;
    last = held;
    return &held->input;
}

void edit_workload(Fly__V1__Workload *workload, json_t *changes, bool may_get_check)
{
    struct launch_input *input = new_input();
    const char *how = json_string_value(json_object_get(changes, "health"));
    Fly__V1__Workload *w = &input->program.workload;
    const char *name = NULL;
    const json_t *value = NULL;

    *w = *workload;
    begin_check(input);
    reset(changes, input);
    if (how != NULL && strcmp(how, "none") == 0) {
        workload_setting_take(app_setting_named("health-cmd"), NULL, input);
    }
    json_object_foreach(changes, name, value)
    {
        record_take(app_setting_named(name), value, input);
    }
    json_object_foreach(changes, name, value)
    {
        refuse_without_port(w, app_setting_named(name), value);
    }
    vm_health_update(&input->program.health, w, may_get_check);
    *workload = *w;
}

#include "client/deploy/kept/outline.h"

#include <stdio.h>
#include <string.h>

#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/output/shape_summary.h"
#include "client/lib/setting_field.h"
#include "proto/model/container/env_names.h"

static void take_image(struct outline *o, const Fly__V1__Workload *live, struct outline_image image)
{
    o->image = live->image != NULL ? *live->image : (Fly__V1__Image)FLY__V1__IMAGE__INIT;
    o->image.name = image.name != NULL ? (char *)(uintptr_t)image.name : o->image.name;
    o->workload.image = image.exists ? &o->image : NULL;
}

/* Adds the live variables that the image may set. `names` NULL: any of them may be the image's. */
static void take_variables(struct outline *o, struct summary_process *planned,
                           const struct summary_process *live, const char *names)
{
    char word[SUMMARY_TEXT_SIZE];
    size_t count = 0;

    for (; count < planned->env_count; count++) {
        o->env[count] = planned->env[count];
    }
    for (size_t i = 0; i < live->env_count && i < WORKLOAD_VARIABLES_MAX; i++) {
        Fly__V1__Variable *v = live->env[i];
        (void)snprintf(word, sizeof word, " %s ", v->name);
        if (!v->secret && !persistent_is_internal(v->name) && !summary_persists(live, v->name) &&
            summary_variable(planned, v->name) == NULL &&
            (names == NULL || strstr(names, word) != NULL)) {
            o->env[count++] = v;
        }
    }
    planned->env = o->env;
    planned->env_count = count;
}

/* An image's entry point may precede the command, and its command may follow the entry point. */
static bool is_part_of_command(const Fly__V1__Workload *part, const Fly__V1__Workload *whole)
{
    bool begins = part->n_command <= whole->n_command;
    bool ends = begins;

    for (size_t i = 0; (begins || ends) && i < part->n_command; i++) {
        const char *word = part->command[i];
        begins = begins && strcmp(word, whole->command[i]) == 0;
        ends = ends && strcmp(word, whole->command[whole->n_command - part->n_command + i]) == 0;
    }
    return begins || ends;
}

void outline_service(struct outline *o, struct summary_process *planned,
                     const struct summary_process *live, struct outline_image image, json_t *limits)
{
    const Fly__V1__Variable *record = summary_variable(live, ENV_SERVICE_RECORD);
    json_t *parsed = record != NULL ? json_loads(record->value, 0, NULL) : NULL;
    const char *from_image = json_string_value(json_object_get(parsed, FILLED_FROM_IMAGE));
    const Fly__V1__Workload *was = live->workload;
    Fly__V1__Workload *w = &o->workload;

    *w = *planned->workload;
    take_image(o, was, image);
    w->folder = was->folder;
    w->check = was->check;
    w->stop_signal = w->stop_signal != 0 ? w->stop_signal : was->stop_signal;
    if (is_part_of_command(w, was)) {
        w->command = was->command;
        w->n_command = was->n_command;
    }
    take_variables(o, planned, live, from_image);
    planned->workload = w;
    shape_summary_limit(limits, "a plan reads no images and packs no files, so it does not compare "
                                "their contents, health checks, users and working directories");
    if (from_image == NULL) {
        shape_summary_limit(limits, "the live release does not record which variables its images "
                                    "set, so a plan does not show the variables that it drops");
    }
    json_decref(parsed);
}

void outline_program(struct outline *o, struct summary_process *planned,
                     const struct summary_process *live, struct outline_image image, json_t *limits)
{
    Fly__V1__Workload *w = &o->workload;

    *w = *live->workload;
    take_image(o, live->workload, image);
    for (size_t i = 0; i < app_setting_count; i++) {
        if (!app_settings[i].from_image) {
            setting_field_copy(&app_settings[i], w, planned->workload);
        }
    }
    take_variables(o, planned, live, image.exists ? NULL : "");
    planned->workload = w;
    shape_summary_limit(limits, "a plan reads no images and packs no files, so it does not compare "
                                "code, commands, health check details and stop signals");
    if (image.exists) {
        shape_summary_limit(limits, "an image may set any variable, so a plan does not show the "
                                    "variables that the release drops");
    }
}

#include "client/deploy/driver/subdirectory.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/say.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/whole_app.h"
#include "client/deploy/source/name.h"
#include "client/lib/advice.h"

#define OPTION "subdirectory"

/* NULL: the app keeps none. */
static const char *find_kept(const struct deploy *d)
{
    json_t *record = d->target.current != NULL ? record_read(&d->target.previous->variables) : NULL;

    if (record == NULL || json_object_get(d->inherit.unset, OPTION) != NULL) {
        json_decref(record);
        return NULL;
    }
    return json_string_value(
        json_object_get(json_object_get(persistent_hold(record), "options"), OPTION));
}

static const char *chosen_by_option(const struct deploy *d)
{
    return json_string_value(json_object_get(d->plan.options, OPTION));
}

/* A push and a followed branch cannot repeat the option, but they always name the app. */
static void keep_option(struct deploy *d)
{
    if (chosen_by_option(d) != NULL || !d->plan.source.is_copy || d->plan.input.name == NULL ||
        d->request->only_new) {
        return;
    }
    deploy_target_init(&d->target, d->command, d->plan.input.name);
    deploy_look_up(d);
    const char *kept = find_kept(d);
    if (kept != NULL) {
        record_set(d->plan.options, OPTION, kept);
    }
}

static void read_choices(struct deploy *d)
{
    struct fly_error error = {0};

    app_choices_fini(&d->choices);
    if (app_choices_read(&d->choices, d->plan.source.path, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
}

static void enter(struct deploy *d, const char *path)
{
    struct deploy_source *source = &d->plan.source;
    const char *fault = app_directory_fault(source->path, path);
    char joined[PATH_MAX];
    char real[PATH_MAX];

    if (fault != NULL && request_has(d->request, OPTION)) {
        command_usage("the subdirectory '%.200s' %s", path, fault);
    }
    if (fault != NULL) {
        command_usage("the subdirectory '%.200s' %s; to deploy the top level, use %s", path, fault,
                      ADVISE_SETTING("unset", OPTION));
    }
    (void)snprintf(joined, sizeof joined, "%s/%s", source->path, path);
    if (realpath(joined, real) == NULL) {
        command_usage("the subdirectory '%.200s': %s", path, strerror(errno));
    }
    source->path = json_string_value(persistent_hold(json_string_nocheck(real)));
    command_say(d->command, "deploying the subdirectory %s", path);
}

static void enter_from_file(struct deploy *d)
{
    const json_t *others = d->choices.other_keys;
    struct fly_error error = {0};

    if (app_choices_check_others(d->plan.source.path, "move it to the subdirectory's " CHOICES_FILE,
                                 &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
    for (size_t i = 0; i < json_array_size(others); i++) {
        command_note(d->command, "%s is ignored: move it to %s/" CHOICES_FILE,
                     json_string_value(json_array_get(others, i)), d->choices.subdirectory);
    }
    if (d->choices.compose_files != NULL || d->choices.profiles != NULL) {
        command_usage(CHOICES_FILE ": with subdirectory, compose_files and profiles belong in "
                                   "%.200s/" CHOICES_FILE,
                      d->choices.subdirectory);
    }
    if (d->choices.name[0] != '\0') {
        memcpy(d->plan.source.name, d->choices.name, sizeof d->plan.source.name);
    }
    memcpy(d->file_subdirectory, d->choices.subdirectory, sizeof d->file_subdirectory);
    enter(d, d->choices.subdirectory);
}

void subdirectory_enter(struct deploy *d)
{
    struct deploy_source *source = &d->plan.source;

    if (source->kind != DEPLOY_FOLDER || d->redeploy.record != NULL) {
        if (chosen_by_option(d) != NULL) {
            command_usage("--subdirectory requires a directory, an archive or a git repository");
        }
        return;
    }
    keep_option(d);
    const char *chosen = chosen_by_option(d);
    if (chosen != NULL && strcmp(chosen, ".") != 0) {
        enter(d, chosen);
        deploy_name_of_path(source->path, source->name);
    }
    read_choices(d);
    if (chosen == NULL && d->choices.subdirectory[0] != '\0' &&
        json_object_get(d->compose, "file") == NULL) {
        enter_from_file(d);
        read_choices(d);
    }
}

/* Whether the user has named that directory of a checkout as the source. */
static bool is_in(const struct deploy_source *source, const char *subdirectory)
{
    char real[PATH_MAX];
    size_t size = strlen(subdirectory);

    if (strncmp(subdirectory, "./", 2) == 0) {
        subdirectory += 2;
        size -= 2;
    }
    size -= size > 0 && subdirectory[size - 1] == '/' ? 1 : 0;
    if (source->is_copy || app_has(source->path, ".git") || realpath(source->path, real) == NULL ||
        strlen(real) <= size) {
        return false;
    }
    const char *end = real + strlen(real) - size;
    return end[-1] == '/' && strncmp(end, subdirectory, size) == 0;
}

void subdirectory_check(const struct deploy *d)
{
    const char *chosen = chosen_by_option(d);
    const char *kept = find_kept(d);

    if (kept == NULL || d->plan.source.kind != DEPLOY_FOLDER || d->redeploy.record != NULL) {
        return;
    }
    if (chosen == NULL && strcmp(kept, ".") != 0 && !is_in(&d->plan.source, kept)) {
        command_usage("%s runs the subdirectory %.200s: deploy it with %s, or replace it with %s",
                      d->target.name, kept, ADVISE_SETTING("subdirectory", kept),
                      ADVISE_SETTING("unset", OPTION));
    }
    if (chosen != NULL && strcmp(chosen, kept) != 0 && !d->plan.named) {
        command_usage(
            "%s runs the subdirectory %.200s: choose another %s, or replace that app with %s",
            d->target.name, kept, ADVISE_ACTION(ADVICE_CHOOSE_NAME),
            ADVISE_SETTING("name", d->target.name));
    }
}

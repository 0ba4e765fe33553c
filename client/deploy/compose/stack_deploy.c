#include "client/deploy/compose/stack_deploy.h"

#include <string.h>

#include "client/apps/app_audience.h"
#include "client/cli/arguments.h"
#include "client/cli/summary_print.h"
#include "client/deploy/compose/cluster.h"
#include "client/deploy/compose/images.h"
#include "client/deploy/compose/plan.h"
#include "client/deploy/compose/project.h"
#include "client/deploy/compose/release.h"
#include "client/deploy/compose/secrets.h"
#include "client/deploy/compose/sources.h"
#include "client/deploy/compose/summary.h"
#include "client/deploy/compose/translate.h"
#include "client/deploy/compose/values.h"
#include "client/deploy/deploy_again.h"
#include "client/deploy/deploy_rollout.h"
#include "client/deploy/kept/isolation.h"
#include "client/deploy/kept/record.h"
#include "proto/base/check.h"

struct job {
    struct deploy *d;
    struct stack stack;
    json_t *selection;
    json_t *record; /* of the previous release; NULL: there is none */
    bool looked_up; /* the cluster has answered */
};

static json_t *recorded(const struct job *job, const char *option)
{
    return json_object_get(json_object_get(job->record, "options"), option);
}

/* --- the name and the files --- */

static void set_name(struct deploy *d, const char *own)
{
    struct launch_input *input = &d->plan.input;
    const char *name = own[0] != '\0' ? own : d->plan.source.name;

    if (input->name != NULL) {
        d->plan.named = d->plan.named || d->names_app;
        return;
    }
    if (name[0] == '\0' && !d->inherit.only_plan) {
        command_usage("the app needs a name: give one in the request, or with the key name");
    }
    d->plan.named = own[0] != '\0' && strcmp(own, d->plan.source.name) != 0;
    (void)fly_copy_string(input->name_text, sizeof input->name_text,
                          name[0] != '\0' ? name : "app");
    input->name = input->name_text;
}

/* True: the selection has changed. */
static bool keep_selection(struct job *job)
{
    static const char *const options[] = {"file", "env-file", "profile"};
    bool changed = false;

    for (size_t k = 0; k < FLY_ARRAY_COUNT(options); k++) {
        json_t *earlier = json_object_get(recorded(job, RECORD_COMPOSE), options[k]);
        if (earlier == NULL || json_object_get(job->selection, options[k]) != NULL ||
            json_object_get(job->d->inherit.unset, options[k]) != NULL) {
            continue;
        }
        (void)json_object_set(job->selection, options[k], earlier);
        for (size_t i = 0; i < json_array_size(earlier); i++) {
            (void)json_array_append_new(
                job->d->plan.kept,
                json_sprintf("--%s %s", options[k], value_text(json_array_get(earlier, i))));
        }
        changed = true;
    }
    return changed;
}

/* False: the name is not this project's, so a plan is that of a new app. */
static bool check_name(struct job *job)
{
    struct deploy *d = job->d;
    json_t *notes = json_array();

    json_decref(job->record);
    job->record = record_read(&d->target.previous->variables);
    const bool own = deploy_inherit_check_name(&d->inherit, job->record, notes);
    for (size_t i = 0; i < json_array_size(notes) && !job->looked_up; i++) {
        command_say(&d->command, "%s", value_text(json_array_get(notes, i)));
    }
    json_decref(notes);
    job->stack.originals = own ? isolation_originals(job->record, d->inherit.unset) : NULL;
    return own;
}

/* The app's secrets may fill variables that the project requires, and are not known before the
 * app's name is. */
static enum fly_status read_for_name(struct job *job, struct fly_error *error)
{
    const char *name = job->d->plan.input.name;
    struct fly_error ignored = {0};

    if (project_read(&job->stack, job->d, job->selection, name, error) == FLY_OK) {
        return FLY_OK;
    }
    job->stack.any_secret = true;
    return project_read(&job->stack, job->d, job->selection, name, &ignored);
}

/* The name may come from the project, and the project's files from the app of that name. */
static int read_project(struct job *job)
{
    struct deploy *d = job->d;
    const char *given = d->plan.input.name;
    struct fly_error error = {0};
    enum fly_status status = read_for_name(job, &error);
    const char *own = status == FLY_OK ? project_app_name(&job->stack) : "";

    if (status != FLY_OK && given == NULL && d->plan.source.name[0] == '\0') {
        command_usage("%s", error.text);
    }
    set_name(d, own);
    job->stack.app = d->plan.input.name;
    deploy_target_init(&d->target, &d->command, job->stack.app);
    job->looked_up = deploy_look_up(d) && check_name(job);
    if (!job->looked_up) {
        json_decref(job->record);
        job->record = NULL;
        d->target.live = NULL;
        d->target.current = NULL;
    }
    if (recorded(job, "command") != NULL && json_object_get(job->selection, "file") == NULL &&
        json_object_get(d->inherit.unset, "command") == NULL) {
        return DEPLOY_OTHER_KIND;
    }
    int code = redeploy_check_version(d);
    code = code == EXIT_DONE ? secrets_read(&job->stack, d) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    const bool uses_app_name = keep_selection(job) || (status == FLY_OK && own[0] == '\0');
    /* In a copy, COMPOSE_PROJECT_NAME keeps its value. */
    const char *original = json_string_value(json_array_get(job->stack.originals, 0));
    const char *name = original != NULL ? original : uses_app_name ? job->stack.app : given;
    if (name != given || uses_app_name || job->stack.any_secret ||
        json_object_size(job->stack.secret_names) > 0) {
        if (status == FLY_OK) {
            compose_free(&job->stack.project);
        }
        job->stack.any_secret = false;
        status = project_read(&job->stack, d, job->selection, name, &error);
    }
    if (status != FLY_OK) {
        command_usage("%s", error.text);
    }
    return EXIT_DONE;
}

static void choose_region(struct deploy *d)
{
    struct launch_input *input = &d->plan.input;
    struct deploy_release *of = &d->target.of;

    if (input->region[0] == '\0' && d->target.live != NULL && !region_is_any(of->region)) {
        (void)fly_copy_string(input->region, sizeof input->region, of->region);
        (void)json_array_append_new(d->plan.kept, json_sprintf("--region %s", of->region));
    } else if (input->region[0] == '\0') {
        command_region_list(stack_format("any"), input->region);
    }
    (void)fly_copy_string(of->region, sizeof of->region, input->region);
}

/* --- planning and deploying --- */

static void show_plan(struct job *job)
{
    struct deploy *d = job->d;
    const bool json = d->command.json;

    d->command.json = false; /* a failed look is not the result */
    if (job->looked_up && cluster_describe(&job->stack, &d->target) == EXIT_DONE) {
        stack_translate(&job->stack);
        (void)release_keep_sizes(&job->stack, &d->target, recorded(job, RECORD_COMPOSE));
    }
    for (size_t i = 0; i < job->stack.count; i++) {
        sources_check(&job->stack.services[i], d->target.live);
    }
    release_keep_links(&job->stack, d, d->plan.kept);
    secrets_choose(&job->stack, d);
    json_t *summary = job->looked_up ? stack_summarise(&job->stack, d) : deploy_summary_unknown();
    secrets_mask(&job->stack);
    d->command.json = json;
    images_plan(&job->stack, d);
    stack_plan_put(&job->stack, &d->command, d->plan.input.region, d->plan.kept, summary);
    app_put_audiences(json ? NULL : json_object_get(summary, "audiences"));
    if (!json && d->target.live != NULL) {
        summary_put(summary);
    }
    json_decref(summary);
}

static void say_all(const struct command *command, const char *prefix, const json_t *sentences)
{
    for (size_t i = 0; i < json_array_size(sentences); i++) {
        command_say(command, "%s%s", prefix, value_text(json_array_get(sentences, i)));
    }
}

static void refuse_findings(const struct job *job, const json_t *findings)
{
    const size_t count = json_array_size(findings);

    if (count == 1) {
        command_usage("%s", value_text(json_array_get(findings, 0)));
    }
    if (count > 1) {
        say_all(&job->d->command, "", findings);
        command_usage("%zu problems prevent the deploy; the first is %s", count,
                      value_text(json_array_get(findings, 0)));
    }
}

/* The project's commands were split into words for the secrets that were known then. */
static int read_secrets_again(struct job *job)
{
    const json_t *known = job->stack.secret_names;
    const int code = secrets_read(&job->stack, job->d);
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(job->stack.secret_names, name, value)
    {
        if (code == EXIT_DONE && json_object_get(known, name) == NULL &&
            json_object_get(job->stack.project.split, name) != NULL) {
            return deploy_refuse(&job->d->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE,
                                 "the secret %.64s was not known at first: try again", name);
        }
    }
    return code;
}

/* Reads the app, and translates the project for its present state. */
static int translate_for_app(struct job *job)
{
    struct deploy_target *t = &job->d->target;
    int code = deploy_target_read(t, DEPLOY_TO_CHANGE);

    code = code == EXIT_DONE ? deploy_target_read_previous(t) : code;
    code = code == EXIT_DONE ? redeploy_check_version(job->d) : code;
    if (code == EXIT_DONE && check_name(job)) {
        code = cluster_describe(&job->stack, t);
    }
    code = code == EXIT_DONE ? read_secrets_again(job) : code;
    if (code == EXIT_DONE) {
        choose_region(job->d);
        stack_translate(&job->stack);
        refuse_findings(job, job->stack.unsupported);
        secrets_choose(&job->stack, job->d);
        refuse_findings(job, job->stack.missing);
        code = cluster_check_version(&job->stack, t);
    }
    return code;
}

static int deploy_once(struct job *job, bool first)
{
    struct deploy *d = job->d;
    struct stack *stack = &job->stack;
    int code = translate_for_app(job);

    if (code != EXIT_DONE) {
        return code;
    }
    for (size_t i = 0; i < stack->count; i++) {
        sources_pack(&stack->services[i], d->target.live);
    }
    refuse_findings(job, stack->missing);
    release_keep_links(stack, d, first ? d->plan.kept : NULL);
    if (first) {
        say_all(&d->command, "keeping ", d->plan.kept);
        say_all(&d->command, "", stack->notes);
    }
    code = release_keep_sizes(stack, &d->target, recorded(job, RECORD_COMPOSE));
    code = code == EXIT_DONE ? release_make(stack, d, job->selection) : code;
    return code == EXIT_DONE ? deploy_rollout_run(&d->target) : code;
}

static int deploy_project(struct job *job)
{
    struct deploy *d = job->d;

    refuse_findings(job, job->stack.unsupported);
    int code = translate_for_app(job); /* refuses what it can before any image is built */
    if (code == EXIT_DONE && !job->looked_up &&
        (keep_selection(job) || job->stack.originals != NULL)) {
        code = deploy_refuse(&d->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE,
                             "the app's settings could not be read at first: try again");
    }
    if (code == EXIT_DONE) {
        code = images_load(&job->stack, d);
    }
    code = code == EXIT_DONE ? deploy_once(job, true) : code;
    while (code == DEPLOY_CONFLICT) {
        code = deploy_once(job, false);
    }
    return code;
}

int stack_deploy(struct deploy *d)
{
    static struct job job;

    if (d->plan.source.kind != DEPLOY_FOLDER) {
        command_usage("--file needs a directory or a git repository, not an image");
    }
    job.d = d;
    job.selection = project_select(d);
    const int code = read_project(&job);
    if (code != EXIT_DONE) {
        return code;
    }
    if (d->single_program_option != NULL) {
        command_usage("%s does not apply to a Compose project: its file has the settings of each "
                      "service",
                      d->single_program_option);
    }
    stack_translate(&job.stack);
    if (!d->inherit.only_plan) {
        return deploy_project(&job);
    }
    choose_region(d);
    show_plan(&job);
    return EXIT_DONE;
}

#include "client/deploy/program/program_translator.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/arguments.h"
#include "client/cli/say.h"
#include "client/deploy/builder/first_test.h"
#include "client/deploy/kept/isolation.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/kept/untracked_files.h"
#include "client/deploy/plan/app_image.h"
#include "client/deploy/prepare/beside.h"
#include "client/deploy/prepare/from_file.h"
#include "client/deploy/prepare/left_out.h"
#include "client/deploy/prepare/redeploy.h"
#include "client/deploy/prepare/stated.h"
#include "client/deploy/prepare/whole_app.h"
#include "client/deploy/program/build_inputs.h"
#include "client/deploy/program/habits.h"
#include "client/deploy/program/links.h"
#include "client/deploy/program/packages.h"
#include "client/deploy/program/plan.h"
#include "client/deploy/program/processes.h"
#include "client/deploy/program/serving.h"
#include "client/deploy/program/workspace.h"
#include "client/deploy/rollout/front_page.h"
#include "client/deploy/rollout/kept_volumes.h"
#include "client/deploy/rollout/volumes.h"
#include "client/deploy/source/write.h"
#include "client/lib/advice.h"
#include "client/lib/output/shape_summary.h"
#include "client/source/compose/compose.h"
#include "client/source/files/secret_files.h"
#include "proto/base/check.h"

/* Where the files want the app, if the cluster has that; else anywhere. */
static void prefer_region(struct deploy *d)
{
    const Fly__V1__HelloReply *hello = d->command->session.hello;
    const char *region = app_scalar_text(&d->plan.app, "region");
    char wish[COMMAND_REGIONS_SIZE];

    for (size_t i = 0; hello != NULL && i < hello->n_tags; i++) {
        if (region_is_any(d->plan.input.region) && region[0] != '\0' &&
            strcasecmp(hello->tags[i]->region, region) == 0) {
            (void)snprintf(wish, sizeof wish, "%s,any", region);
            command_region_list(wish, d->plan.input.region);
        }
    }
    if (hello != NULL && region_is_any(d->plan.input.region) && region[0] != '\0' &&
        !region_is_any(region)) {
        command_note(d->command, "%s is ignored: the cluster has no region %s",
                     json_string_value(json_object_get(d->plan.app.places, "region")), region);
    }
}

static int build(void *user)
{
    struct deploy *d = user;
    const int code = deploy_packages(&d->plan, d->command, &d->target.installs);

    deploy_processes_write_scripts(&d->target, &d->plan);
    return code;
}

static _Noreturn void ask_for_compose_file(const struct deploy *d)
{
    const char *directory = d->plan.source.path;
    const char *name = d->plan.source.kind == DEPLOY_FOLDER ? compose_find(directory) : NULL;

    command_usage("--profile, --force-recreate, and --pull without a registry image or a "
                  "Dockerfile, need a Compose file: choose it with %s",
                  name != NULL
                      ? json_string_value(persistent_hold(compose_file_options(directory, name)))
                      : ADVISE_SETTING("file", NULL));
}

/* An index.html is the last guess. In the source of a live program, it shows only that the start
 * command is lost, and a site would publish that source. */
static void refuse_guessed_site(const struct deploy *d)
{
    const struct app *app = &d->plan.app;
    const Fly__V1__Workload *live = &d->target.previous->workload;
    const char *origin = json_string_value(json_object_get(d->inherit.record, "origin"));
    const bool is_guess = app->kind == APP_SITE && app->command == NULL && !app->states_root &&
                          !app_has_steps(app) && app->basis == APP_BY_INDEX_PAGE;

    if (is_guess && d->target.live != NULL && d->target.current != NULL && live->service == NULL &&
        !workload_is_site(live) && json_object_get(d->inherit.unset, "command") == NULL &&
        origin != NULL && strcmp(origin, d->plan.source.origin) == 0) {
        command_usage("%s runs a program, but its files no longer say how that starts: restore the "
                      "start command, or publish the files as a static site with %s",
                      d->target.name,
                      ADVISE_SETTING("document-root", app->site[0] != '\0' ? app->site : "."));
    }
}

static void report_left_out(struct deploy *d)
{
    struct deploy_source *source = &d->plan.source;
    const struct app *app = &d->plan.app;

    /* Replicas that install their packages would keep the .npmrc that a build only borrows. */
    if (app->kind == APP_PROGRAM && app->npm[0] != '\0' && !d->inherit.only_plan &&
        !deploy_packages_may(&d->plan, d->command)) {
        (void)json_object_update_new(
            source->left_out,
            secret_files_withhold(&source->context, &source->context.ignore, false));
    }
    left_out_report(d,
                    &(struct left_out){.files = source->left_out,
                                       .root = source->path,
                                       .is_running = d->target.current != NULL,
                                       .live = d->target.previous->workload.release},
                    app->notes);
}

/* Completes the plan with what the app keeps. */
static int inherit(struct deploy *d)
{
    struct deploy_target *t = &d->target;
    const int same_source = redeploy_check_version(d);

    if (same_source != EXIT_DONE) {
        return same_source;
    }
    redeploy_repeat_variables(d);
    if (t->live != NULL && t->current == NULL) {
        command_say(d->command,
                    "warning: no host stores release %u any more, so its secrets, environment "
                    "variables, volumes and options are not kept",
                    t->live->number);
    }
    if (d->plan.app.slip.status != FLY_OK) {
        command_usage("%s", d->plan.app.slip.text);
    }
    deploy_inherit_settings(&d->inherit);
    deploy_drop_unfit_settings(d);
    deploy_take_file_settings(d, d->plan.app.settings, d->plan.app.places, d->plan.app.notes);
    d->wishes = persistent_hold(json_copy(d->plan.app.scalars));
    const bool first = t->current == NULL && t->live == NULL;
    d->plan.runtime.previous = first ? NULL : t->previous;
    d->plan.runtime.kept = deploy_target_inherits(t) ? &t->previous->variables : NULL;
    d->plan.runtime.earlier = first ? NULL : json_object_get(d->inherit.record, "runtime");
    habits_inherit(d, first);
    refuse_guessed_site(d);
    beside_note_left_out(d);
    deploy_plan_finish(&d->plan, d->command, first);
    report_left_out(d);
    workspace_check(d);
    build_inputs_take_arguments(d);
    if (d->pull != NULL && d->plan.app.kind != APP_BUILD &&
        !deploy_processes_name_registry_image(&d->plan)) {
        ask_for_compose_file(d);
    }
    prefer_region(d);
    const int code = deploy_processes_plan(t, &d->plan);
    deploy_links_warn(d);
    return code == EXIT_DONE ? deploy_inherit_secrets(&d->inherit) : code;
}

/* A plan reads no values. */
static void assume_secrets(struct deploy *d)
{
    for (size_t i = 0; i < d->secret_count; i++) {
        Fly__V1__Variable secret = FLY__V1__VARIABLE__INIT;
        const size_t size = strcspn(d->secrets[i], "=");
        secret.name = memcpy(deploy_allocate(size + 1), d->secrets[i], size);
        secret.value = (char *)(uintptr_t) "<secret>";
        secret.secret = true;
        variables_replace(&d->plan.input.program.variables, &secret);
    }
}

static json_t *summarise_plan(struct deploy *d)
{
    struct deploy_target *t = &d->target;

    assume_secrets(d);
    deploy_plan_take_variables(&d->plan, d->command);
    deploy_processes_outline(t, &d->plan);
    deploy_inherit_variables(&d->inherit);
    (void)fly_copy_string(t->of.region, sizeof t->of.region, d->plan.input.region);
    json_t *summary = deploy_summarise(d, deploy_processes_complete, &d->plan);
    shape_summary_extend(summary, t->ignored);
    if (d->plan.app.kind == APP_PROGRAM || d->plan.app.kind == APP_BUILD) {
        for (size_t i = 0; i < t->process_count; i++) {
            kept_volumes_foresee(t, i, &d->plan.source.context, summary);
        }
    }
    return summary;
}

static int make_plan(struct deploy *d, struct plan_report *report)
{
    const int code = inherit(d);

    if (code != EXIT_DONE) {
        return code;
    }
    if (d->plan.runtime.writes) {
        return write_dockerfile(&d->plan.source, d->command);
    }
    app_image_plan(&d->plan, d->command);
    deploy_volumes_say_plan(&d->target);
    json_t *summary = d->found ? summarise_plan(d) : deploy_summary_unknown();
    if ((d->plan.app.kind == APP_IMAGE || d->plan.app.kind == APP_BUILD) &&
        !d->plan.app.generated && d->target.live == NULL && d->plan.input.count > 1) {
        command_say(d->command, "a plan does not read the image: any VOLUME path of it is "
                                "temporary, because of the several replicas");
    }
    *report = program_plan_report(&d->plan, summary);
    return EXIT_DONE;
}

static void mix_text(struct deploy_release *of, const char *text)
{
    deploy_release_mix(of, text, strlen(text) + 1);
}

/* Sets `made_of` from the programs, without their secrets. */
static void identify(struct deploy *d)
{
    static struct program open;
    static Fly__V1__Volume *volumes[WORKLOAD_VOLUMES_MAX];
    struct deploy_target *t = &d->target;
    const struct deploy_plan *plan = &d->plan;
    const char *origin =
        plan->source.repository[0] != '\0' ? plan->source.repository : plan->source.origin;
    char *options = json_dumps(plan->options, JSON_SORT_KEYS);

    FLY_CHECK(options != NULL);
    deploy_release_mark_code(t->of.made_of, &plan->input.program.workload);
    for (size_t i = 0; i < t->process_count; i++) {
        const struct program *program = t->processes[i].program;
        open.workload = program->workload;
        image_volumes_drop(&open.workload, volumes); /* they depend on the count */
        open.variables = variables_without_secrets(&program->variables);
        const struct fly_bytes bytes = program_bytes(&open);
        deploy_release_mix(&t->of, bytes.data, bytes.size);
        mix_text(&t->of, t->processes[i].name);
    }
    mix_text(&t->of, options);
    mix_text(&t->of, plan->app.release);
    if (plan->source.generated != NULL) { /* a site is built later */
        mix_text(&t->of, plan->source.generated);
    }
    /* a new origin needs a new release only if the name depends on the origin */
    mix_text(&t->of, plan->renamed || plan->app.name[0] != '\0' ? "" : origin);
    free(options);
}

/* The file's settings follow the file, so the record omits them. */
static void write_record(struct deploy *d)
{
    json_t *options = json_copy(d->plan.options);
    const char *name = NULL;
    const json_t *unused = NULL;

    json_object_foreach(d->plan.from_file, name, unused)
    {
        (void)json_object_del(options, name);
    }
    deploy_write_record(d, options, runtime_record(&d->plan.runtime));
    stated_write(d, stated_program_sizes(d));
    habits_record(d);
    json_decref(options);
}

/* It is not part of `made_of`, so its absence from a stored release does not count as a change. */
static void choose_stop_rule(struct deploy *d)
{
    const bool follows = app_follows(&d->plan.app, "signals_main");

    for (size_t i = 0; i < d->target.process_count; i++) {
        d->target.processes[i].program->workload.signals_main = follows;
    }
}

/* Like the stop rule, this is no part of `made_of`. A live app whose path has passed at this port
 * gets no search, which could take another of its servers for the app while it starts. */
static void choose_port_search(struct deploy *d)
{
    Fly__V1__Workload *w = &d->target.processes[0].program->workload;
    const Fly__V1__Workload *before = &d->target.previous->workload;
    const bool is_proven =
        d->target.live != NULL && before->health[0] == '/' && before->port == w->port;

    w->finds_port = d->plan.any_port && w->health[0] == '/' && (before->finds_port || !is_proven);
}

static void find_untracked(struct deploy *d)
{
    const struct deploy_source *source = &d->plan.source;
    const bool is_commit = d->redeploy.record == NULL && deploy_source_is_commit(source);

    d->target.release_command.untracked = untracked_files_find(&source->context, is_commit);
    for (size_t i = 0; i < d->target.process_count; i++) {
        d->target.processes[i].untracked = d->target.release_command.untracked;
    }
}

/* Makes the wanted release from the plan. */
static void make_release(struct deploy *d, bool migrates)
{
    struct deploy_target *t = &d->target;
    struct deploy_plan *plan = &d->plan;
    struct program *program = &plan->input.program;

    deploy_processes_pack(t, plan);
    deploy_inherit_image_command(&d->inherit);
    for (size_t i = 0; i < json_array_size(plan->kept); i++) {
        command_say(d->command, "keeping %s", json_string_value(json_array_get(plan->kept, i)));
    }
    if (json_object_get(plan->options, "worker") != NULL) { /* whatever its image exposes */
        program->workload.port = 0;
        program->workload.health = (char *)(uintptr_t) "";
        if (program->workload.check != NULL && program->workload.check->n_command == 0) {
            program->workload.check = NULL;
        }
    }
    deploy_describe_source(d);
    identify(d);
    choose_stop_rule(d);
    choose_port_search(d);
    serving_prepare(d);
    deploy_inherit_variables(&d->inherit);
    t->build = deploy_packages_may(plan, d->command) ? build : NULL;
    build_inputs_record(d, t->build != NULL);
    write_record(d);
    if (migrates && plan->app.release[0] != '\0') {
        deploy_processes_add_release_command(t, plan);
    }
    t->user = d;
    t->installs = app_has_steps(&plan->app) && t->build == NULL;
    t->builds_nothing = plan->app.kind == APP_PROGRAM && !app_has_steps(&plan->app);
    if (plan->app.kind == APP_PROGRAM || plan->app.kind == APP_BUILD) {
        front_page_add_source(t, &plan->source.context);
        find_untracked(d);
    }
    t->first_answer =
        t->live == NULL ? first_test_choose(&plan->app, &program->workload) : FIRST_ANSWER_UNTESTED;
    t->worker_after_ms = plan->worker_after_ms;
    if (t->worker_after_ms != 0) {
        command_step(
            d->command, "detect_port", NULL,
            "waiting to see whether the program listens on a port; use %s or %s to skip the wait",
            ADVISE_SETTING("worker", NULL), ADVISE_SETTING("port", NULL));
    }
}

/* What the request says, before anything is inherited from the app. */
static struct deploy_plan initial;
static bool has_migrated; /* the release command has run */

/* Starts from the request again, because the app's settings may have changed. */
static void reset_plan(struct deploy *d)
{
    struct deploy_plan *plan = &d->plan;
    struct deploy_plan *earlier = deploy_allocate(sizeof *earlier);

    *earlier = *plan; /* keeps what it owns reachable */
    *plan = initial;
    plan->options = json_deep_copy(initial.options);
    plan->kept = json_array();
    variables_copy(&plan->input.program.variables, &initial.input.program.variables);
    app_init(&plan->app);
    deploy_plan_detect(plan);
    d->command->program = d->request->command;
    d->command->program_count = d->request->command_count;
    d->target.secrets_change = d->target.is_worker = false;
}

/* The program did not listen on $PORT, so its port is a published one, or it is a worker. */
static void correct_port(struct deploy *d)
{
    const Fly__V1__Workload *tried = &d->plan.input.program.workload;
    const uint32_t target = publishing_first_target(tried);
    char number[16];

    if (target == 0 || target == tried->port) {
        command_say(d->command,
                    "the program does not answer on a port, so it is deployed as a worker; if it "
                    "is a web app, deploy it again with %s",
                    ADVISE_SETTING("port", NULL));
        record_set(initial.options, "worker", NULL);
        return;
    }
    command_say(d->command,
                "the program does not answer on $PORT, so it is deployed with --port %u --health "
                "tcp",
                target);
    (void)snprintf(number, sizeof number, "%u", target);
    record_set(initial.options, "port", number);
    record_set(initial.options, "health", "tcp");
    initial.input.program.workload.port = target;
    initial.input.program.workload.health = (char *)(uintptr_t) "tcp";
}

static int prepare(struct deploy *d)
{
    if (json_object_get(d->compose, "profile") != NULL || d->target.recreates) {
        ask_for_compose_file(d);
    }
    initial = d->plan;
    return EXIT_DONE;
}

static int translate(struct deploy *d)
{
    reset_plan(d);
    const int code = inherit(d);
    if (code == EXIT_DONE) {
        make_release(d, !has_migrated);
    }
    return code;
}

static bool corrects(struct deploy *d)
{
    if (d->target.is_worker) {
        correct_port(d);
        has_migrated = true;
    }
    return d->target.is_worker;
}

const struct deploy_translator program_translator = {
    .prepare = prepare, .plan = make_plan, .translate = translate, .corrects = corrects};

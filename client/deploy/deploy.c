/*
 * deploy - a folder, a git repository or an image, as an app that runs.
 *
 * The command builds the release and hands it to the cluster, which rolls it out.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/apps/app_audience.h"
#include "client/cli/arguments.h"
#include "client/cli/summary_print.h"
#include "client/deploy/build/first_test.h"
#include "client/deploy/deploy_again.h"
#include "client/deploy/deploy_app_image.h"
#include "client/deploy/deploy_links.h"
#include "client/deploy/deploy_network.h"
#include "client/deploy/deploy_options.h"
#include "client/deploy/deploy_packages.h"
#include "client/deploy/deploy_processes.h"
#include "client/deploy/deploy_rollout.h"
#include "client/deploy/deploy_volumes.h"
#include "client/deploy/deploy_write.h"
#include "client/deploy/kept/isolation.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/source/compose/compose.h"
#include "fly/v1/council.rpc.h"
#include "proto/base/check.h"

/* Where the files want the app, if the cluster has that; else anywhere. */
static void prefer_region(struct deploy *d)
{
    const Fly__V1__HelloReply *hello = d->command.session.hello;
    char wish[sizeof d->plan.app.region + 5];

    for (size_t i = 0; hello != NULL && i < hello->n_tags; i++) {
        if (region_is_any(d->plan.input.region) && d->plan.app.region[0] != '\0' &&
            strcasecmp(hello->tags[i]->region, d->plan.app.region) == 0) {
            (void)snprintf(wish, sizeof wish, "%s,any", d->plan.app.region);
            command_region_list(wish, d->plan.input.region);
        }
    }
    if (hello != NULL && region_is_any(d->plan.input.region) && d->plan.app.region[0] != '\0' &&
        !region_is_any(d->plan.app.region)) {
        command_say(&d->command, "%s is ignored: the cluster has no region %s",
                    json_string_value(json_object_get(d->plan.app.places, "region")),
                    d->plan.app.region);
    }
}

static int build(void *user)
{
    struct deploy *d = user;
    const int code = deploy_packages(&d->plan, &d->command, &d->target.installs);

    deploy_processes_write_scripts(&d->target, &d->plan);
    return code;
}

/* Nobody stands in for a node whose slice has no copies. */
static void doubt_failover(struct command *command)
{
    const Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    size_t together = 0;

    if (command_try(command, &rpc_council_replicas, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__ReplicasReply *told = (const Fly__V1__ReplicasReply *)reply.message;
        for (size_t i = 0; i < told->n_slices; i++) {
            together += told->slices[i]->together != 0;
        }
        if (together < 2) {
            command_say(command, "failover is not active yet: it needs three peers that run etcd "
                                 "members (see 'flyrpc store')");
        }
    }
    rpc_reply_fini(&reply);
}

void deploy_take_failover(struct deploy *d)
{
    if (d->failover_given) {
        d->target.failover = d->failover;
        d->target.failover_s = d->failover_s;
    }
}

void deploy_choose_failover(struct deploy *d)
{
    deploy_take_failover(d);
    if (d->target.failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE) {
        doubt_failover(&d->command);
    }
}

void deploy_choose_protection(struct deploy *d, bool wanted, bool declined)
{
    static const Fly__V1__AppProtection defaults = FLY__V1__APP_PROTECTION__INIT;
    const Fly__V1__App *app = d->target.view.app;

    d->target.protection = wanted ? &defaults : NULL;
    if (declined && app != NULL && app->protection != NULL) {
        command_say(&d->command,
                    "protect is false, but %s stays protected until 'flyrpc protect %s "
                    "--off'",
                    app->name, app->name);
    }
}

static _Noreturn void ask_for_compose_file(const struct deploy *d)
{
    const char *directory = d->plan.source.path;
    const char *name = d->plan.source.kind == DEPLOY_FOLDER ? compose_find(directory) : NULL;

    command_usage("--profile, --force-recreate, and --pull without a registry image or a "
                  "Dockerfile, need a Compose file: choose it with %s",
                  name != NULL
                      ? json_string_value(persistent_hold(compose_file_options(directory, name)))
                      : "--file");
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
        command_say(&d->command,
                    "warning: no host stores release %u any more, so its secrets, environment "
                    "variables, volumes and options are not kept",
                    t->live->number);
    }
    deploy_inherit_settings(&d->inherit);
    const bool first = t->current == NULL && t->live == NULL;
    d->plan.runtime.previous = first ? NULL : t->previous;
    d->plan.runtime.earlier = first ? NULL : json_object_get(d->inherit.record, "runtime");
    deploy_plan_finish(&d->plan, &d->command, first);
    if (d->pull != NULL && d->plan.app.kind != APP_BUILD &&
        !deploy_processes_name_registry_image(&d->plan)) {
        ask_for_compose_file(d);
    }
    prefer_region(d);
    const int code = deploy_processes_plan(t, &d->plan);
    deploy_links_warn(d);
    return code;
}

static int read_app(struct deploy_target *t, enum deploy_purpose purpose)
{
    const int code = deploy_target_read(t, purpose);

    return code == EXIT_DONE ? deploy_target_read_previous(t) : code;
}

bool deploy_look_up(struct deploy *d)
{
    const bool json = d->command.json;
    struct failure failure = {0};

    d->command.json = false;
    const bool found =
        session_connect(&d->command.session, d->command.timeout_ms, &failure) == FLY_OK &&
        read_app(&d->target, DEPLOY_TO_READ) == EXIT_DONE;
    if (!found && d->inherit.only_plan) {
        command_say(
            &d->command,
            "cannot look up the app, so this plan omits the settings kept from earlier deploys");
    }
    if (!found) {
        d->target.current = NULL;
        d->target.live = NULL;
    }
    failure_fini(&failure);
    d->command.json = json;
    return found;
}

/* Whether the app is a Compose project, and stays one. */
static bool is_project(const struct deploy *d)
{
    if (app_service_is_project(d->target.live) &&
        json_object_get(d->inherit.unset, RECORD_COMPOSE) == NULL) {
        return true;
    }
    if (json_object_get(d->compose, "profile") != NULL || d->target.recreates) {
        ask_for_compose_file(d);
    }
    return false;
}

json_t *deploy_summary_unknown(void)
{
    json_t *summary = shape_summary_empty();

    shape_summary_limit(summary, "the app was not read, so it is not known what a deploy changes");
    return summary;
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
    deploy_plan_take_variables(&d->plan, &d->command);
    deploy_processes_outline(t, &d->plan);
    deploy_inherit_variables(&d->inherit);
    (void)fly_copy_string(t->of.region, sizeof t->of.region, d->plan.input.region);
    deploy_network_choose(t);
    deploy_take_failover(d);
    deploy_choose_public(d, d->plan.app.public_ports);
    json_t *summary = deploy_target_summarise_plan(t, deploy_processes_complete, &d->plan);
    deploy_plan_audiences(d, summary);
    shape_summary_extend(summary, t->ignored);
    return summary;
}

/* It works without a cluster too. */
static int show_plan(struct deploy *d)
{
    const bool found = deploy_look_up(d);

    if (is_project(d)) {
        return DEPLOY_OTHER_KIND;
    }
    int code = inherit(d);
    code = code == EXIT_DONE ? deploy_inherit_secrets(&d->inherit) : code;
    if (code != EXIT_DONE) {
        return code;
    }
    if (d->plan.runtime.writes) {
        return write_dockerfile(&d->plan.source, &d->command);
    }
    app_image_plan(&d->plan, &d->command);
    deploy_volumes_say_plan(&d->target);
    json_t *summary = found ? summarise_plan(d) : deploy_summary_unknown();
    if ((d->plan.app.kind == APP_IMAGE || d->plan.app.kind == APP_BUILD) &&
        !d->plan.app.generated && d->target.live == NULL) {
        command_say(&d->command, "a plan does not read the image: any VOLUME path of it %s",
                    d->plan.input.count > 1 ? "is temporary, because of the several replicas"
                                            : "gets a volume");
    }
    deploy_plan_put(&d->plan, &d->command, summary);
    app_put_audiences(d->command.json ? NULL : json_object_get(summary, "audiences"));
    if (!d->command.json && d->target.live != NULL) {
        summary_put(summary);
    }
    json_decref(summary);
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

void deploy_describe_source(struct deploy *d)
{
    struct deploy_release *of = &d->target.of;

    *of = (struct deploy_release){.number = 0};
    deploy_source_tell(&d->plan.source, of->source);
    if (!fly_copy_string(of->region, sizeof of->region, d->plan.input.region)) {
        command_usage("--region: the list is limited to %zu bytes", sizeof of->region - 1);
    }
    /* an SSH address is kept only if the cluster has cloned it, and can therefore redeploy it */
    const bool cluster_cloned = d->plan.isolated && d->plan.source_kind == NULL;
    if (d->command.word_count > 0 &&
        (cluster_cloned || deploy_source_is_open(d->command.words[0]))) {
        const char *branch = d->plan.branch != NULL ? d->plan.branch : "";
        (void)fly_copy_string(of->address, sizeof of->address, d->command.words[0]);
        (void)fly_copy_string(of->branch, sizeof of->branch, branch);
    }
}

static void write_record(struct deploy *d)
{
    struct deploy_plan *plan = &d->plan;
    json_t *names = json_array();

    for (size_t i = 0; i < d->target.process_count; i++) {
        FLY_CHECK(json_array_append_new(names, json_string(d->target.processes[i].name)) == 0);
    }
    record_write(&plan->input.program.variables, plan->options, plan->source.origin,
                 plan->source.repository, names, runtime_record(&plan->runtime));
    redeploy_note_options(d, &plan->input.program.variables);
    d->target.record_changes = isolation_keep(&plan->input.program.variables,
                                              &d->target.previous->variables, d->inherit.unset);
    json_decref(names);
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
        command_say(&d->command, "keeping %s", json_string_value(json_array_get(plan->kept, i)));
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
    deploy_inherit_variables(&d->inherit);
    write_record(d);
    if (migrates && plan->app.release[0] != '\0') {
        deploy_processes_add_release_command(t, plan);
    }
    deploy_network_choose(t);
    deploy_choose_failover(d);
    deploy_choose_protection(d, plan->app.protects, plan->app.declines_protection);
    deploy_choose_public(d, plan->app.public_ports);
    t->build = deploy_packages_may(plan, &d->command) ? build : NULL;
    t->user = d;
    t->installs = app_has_steps(&plan->app) && t->build == NULL;
    t->first_answer = t->live == NULL
                          ? first_test_choose(&plan->app, &program->workload, &d->command)
                          : FIRST_ANSWER_UNTESTED;
    t->worker_after_ms = plan->worker_after_ms;
    if (t->worker_after_ms != 0) {
        command_say(&d->command, "waiting to see whether the program listens on a port; use "
                                 "--worker or --port to skip the wait");
    }
}

/* What the command line says, before anything is inherited from the app. */
struct initial {
    struct deploy_plan plan;
    char **words;
    size_t word_count;
};

/* Starts from the command line again, because the app's settings may have changed. */
static void reset_plan(struct deploy *d, const struct initial *initial)
{
    struct deploy_plan *plan = &d->plan;
    struct deploy_plan *earlier = deploy_allocate(sizeof *earlier);

    *earlier = *plan; /* keeps what it owns reachable */
    *plan = initial->plan;
    plan->options = json_deep_copy(initial->plan.options);
    plan->kept = json_array();
    variables_copy(&plan->input.program.variables, &initial->plan.input.program.variables);
    app_init(&plan->app);
    deploy_plan_detect(plan);
    d->command.program = initial->words;
    d->command.program_count = initial->word_count;
    d->target.secrets_change = d->target.is_worker = false;
}

/* The program did not listen on $PORT, so its port is a published one, or it is a worker. */
static void correct_port(struct deploy *d, struct deploy_plan *initial)
{
    const Fly__V1__Workload *tried = &d->plan.input.program.workload;
    const uint32_t target = publishing_first_target(tried);
    char number[16];

    if (target == 0 || target == tried->port) {
        command_say(&d->command, "the program does not answer on a port, so it is deployed as a "
                                 "worker; if it is a web app, deploy it again with --port");
        record_set(initial->options, "worker", NULL);
        return;
    }
    command_say(&d->command,
                "the program does not answer on $PORT, so it is deployed with --port %u --health "
                "tcp",
                target);
    (void)snprintf(number, sizeof number, "%u", target);
    record_set(initial->options, "port", number);
    record_set(initial->options, "health", "tcp");
    initial->input.program.workload.port = target;
    initial->input.program.workload.health = (char *)(uintptr_t) "tcp";
}

static int deploy(struct deploy *d)
{
    static struct initial initial;
    bool migrates = true;
    int code = DEPLOY_CONFLICT;

    initial.plan = d->plan;
    initial.words = d->command.program;
    initial.word_count = d->command.program_count;
    while (code == DEPLOY_CONFLICT) {
        reset_plan(d, &initial);
        code = read_app(&d->target, DEPLOY_TO_CHANGE);
        if (code != EXIT_DONE) {
            break;
        }
        if (is_project(d)) {
            return DEPLOY_OTHER_KIND;
        }
        code = inherit(d);
        code = code == EXIT_DONE ? deploy_inherit_secrets(&d->inherit) : code;
        if (code != EXIT_DONE) {
            break;
        }
        make_release(d, migrates);
        code = deploy_rollout_run(&d->target);
        if (d->target.is_worker && code != EXIT_INTERRUPTED) {
            correct_port(d, &initial.plan);
            migrates = false; /* the release command has run */
            code = DEPLOY_CONFLICT;
        }
    }
    return code;
}

int deploy_app(struct deploy *d)
{
    const json_t *env_files = json_object_get(d->compose, "env-file");

    deploy_plan_make(&d->plan);
    deploy_target_init(&d->target, &d->command, d->plan.input.name);
    /* A Compose project reads these files in another way. */
    if (env_files != NULL && d->plan.source.kind == DEPLOY_FOLDER &&
        compose_find(d->plan.source.path) != NULL && deploy_look_up(d) && is_project(d)) {
        return DEPLOY_OTHER_KIND;
    }
    for (size_t i = 0; i < json_array_size(env_files); i++) {
        variables_take_file(&d->plan.input.program.variables,
                            json_string_value(json_array_get(env_files, i)));
    }
    return d->inherit.only_plan ? show_plan(d) : deploy(d);
}

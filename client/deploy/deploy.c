/*
 * flyrpc deploy - a folder, a git repository or an image, as an app that runs.
 *
 * A new release starts beside the one before, and takes its place when it is well. The app's copies
 * themselves say what there is (client/app/rollout.h), so an interrupted deploy is repeated.
 */
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/deploy/deploy_follow.h"
#include "client/deploy/deploy_options.h"
#include "client/deploy/deploy_packages.h"
#include "client/deploy/deploy_side.h"
#include "client/redeploy/record.h"
#include "client/spec/cluster_version.h"
#include "fly/v1/council.rpc.h"
#include "proto/auth/token.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/software.h"

enum { ARGUMENTS_MAX = 600 };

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
}

/* Who changes a line does not want another size. */
static void keep_size(struct deploy *d)
{
    const struct deploy_copies *copies = &d->rollout.copies;
    const struct deploy_release *current = d->rollout.current;
    struct launch_input *input = &d->plan.input;

    if (copies->latest.number != 0) {
        input->count = d->plan.any_count ? (uint32_t)copies->latest_count : input->count;
        input->cores = d->plan.any_cores ? copies->cores : input->cores;
        input->memory_bytes = deploy_plan_memory(&d->plan, copies->memory_bytes);
    } else if (current != NULL && current->cores != 0) {
        input->cores = d->plan.any_cores ? current->cores : input->cores;
        input->memory_bytes = deploy_plan_memory(&d->plan, current->memory_bytes);
    }
}

static int build(void *user)
{
    struct deploy *d = user;

    return deploy_packages(&d->plan, &d->command, &d->rollout.installs);
}

static int migrate(void *user)
{
    struct deploy *d = user;
    char *shell[] = {"sh", "-c", d->plan.app.release, NULL};
    char machine[FLY_NAME_SIZE];
    int ended = 0;
    int code = deploy_side_app(&d->command, &d->plan.input, shell, 3, &ended, machine);

    if (code == EXIT_DONE && ended != 0) {
        command_say(&d->command, "'%s' failed with exit code %d", d->plan.app.release, ended);
        code = EXIT_ERROR;
    }
    return code;
}

/* Most fly.toml files have stop settings, and must still deploy while a node is too old for them.
 * The edge refuses the options instead. */
static void omit_unsupported_stop(struct deploy *d)
{
    Fly__V1__Workload *w = &d->plan.input.program.workload;

    if ((w->stop_timeout_ms == 0 && w->stop_signal == 0) ||
        json_object_get(d->plan.options, "stop-timeout") != NULL ||
        json_object_get(d->plan.options, "stop-signal") != NULL) {
        return;
    }
    if (cluster_version_below(&d->command, SOFTWARE_GRACEFUL_STOP)) {
        command_say(&d->command, "kill_timeout and kill_signal have no effect until all nodes run "
                                 "Flylight 0.13.0: deploy again then");
        w->stop_timeout_ms = w->stop_signal = 0;
    }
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

struct link_target {
    const char *name;
    bool exists;
};

static bool match_link_target(void *user, const Fly__V1__Vm *vm)
{
    struct link_target *target = user;

    target->exists = target->exists || strcmp(vm->name, target->name) == 0;
    return true;
}

/* Only a warning, because the target may be deployed later. */
static void warn_about_links(struct deploy *d)
{
    const struct vm_links *links = &d->plan.input.program.links;
    const bool json = d->command.json;
    char missing[DEPLOY_SLICE_SIZE];

    d->command.json = false; /* a failed listing is not the result */
    for (size_t i = 0; i < links->count && d->command.session.hello != NULL; i++) {
        struct link_target target = {.name = links->list[i]->name};
        if (strcmp(target.name, d->plan.input.name) != 0 &&
            deploy_each_vm(&d->command, target.name, match_link_target, &target, missing) ==
                EXIT_DONE &&
            !target.exists && missing[0] == '\0') {
            command_say(&d->command,
                        "warning: no VM is named %s, so the link %s:%u does not work yet",
                        target.name, target.name, links->list[i]->port);
        }
    }
    d->command.json = json;
}

/* Completes the plan with what the app keeps. */
static void inherit(struct deploy *d)
{
    deploy_inherit_settings(&d->inherit);
    deploy_plan_finish(&d->plan, &d->command, d->rollout.current == NULL);
    prefer_region(d);
    keep_size(d);
    warn_about_links(d);
}

/* It works without a cluster too. */
static void show_plan(struct deploy *d)
{
    const bool json = d->command.json;
    struct failure failure = {0};

    d->command.json = false; /* a failed look is not the result */
    if (session_connect(&d->command.session, d->command.timeout_ms, &failure) != FLY_OK ||
        deploy_rollout_look(&d->rollout) != EXIT_DONE) {
        command_say(
            &d->command,
            "cannot look up the app, so this plan omits the settings kept from earlier deploys");
        d->rollout.current = NULL;
    }
    failure_fini(&failure);
    d->command.json = json;
    inherit(d);
    deploy_inherit_variables(&d->inherit);
    deploy_plan_put(&d->plan, &d->command);
}

/* Hashes the program without its secrets, and without what `roll_out` adds. */
static void hash_program(struct deploy *d)
{
    static struct program open;

    open.workload = d->plan.input.program.workload;
    open.variables = variables_open(&d->plan.input.program.variables);
    open.workload.port = 1;
    open.workload.health = (char *)(uintptr_t) "";
    const struct fly_bytes bytes = program_bytes(&open);
    (void)crypto_generichash(d->program_hash, sizeof d->program_hash, bytes.data, bytes.size, NULL,
                             0);
    deploy_release_mark_code(d->program_hash, &open.workload);
}

static int roll_out(struct deploy *d)
{
    struct deploy_plan *plan = &d->plan;
    Fly__V1__Workload *w = &plan->input.program.workload;

    if (json_object_get(plan->options, "worker") != NULL) { /* whatever its image exposes */
        w->port = 0;
        w->health = (char *)(uintptr_t) "";
    }
    const char *origin =
        plan->source.repository[0] != '\0' ? plan->source.repository : plan->source.origin;
    /* a new origin needs a new release only if the name depends on the origin */
    json_t *rest = json_pack("[O,i,s,s]", plan->options, (int)w->port, w->health,
                             plan->renamed || plan->app.name[0] != '\0' ? "" : origin);
    char *text = json_dumps(rest, JSON_SORT_KEYS);
    FLY_CHECK(text != NULL);
    memcpy(d->rollout.of.made_of, d->program_hash, sizeof d->program_hash);
    deploy_release_mix(&d->rollout.of, text);
    deploy_release_mix(&d->rollout.of, plan->app.release);
    const struct deploy_release *current = d->rollout.current;
    const Fly__V1__Workload *before = &d->rollout.previous.workload;
    if (current != NULL &&
        memcmp(current->made_of, d->rollout.of.made_of, sizeof current->made_of) == 0 &&
        (before->stop_timeout_ms != w->stop_timeout_ms || before->stop_signal != w->stop_signal ||
         (before->check == NULL) != (w->check == NULL))) {
        /* a client of 0.12 changed the app, and left its stop or health settings out */
        deploy_release_mix(&d->rollout.of, "stop settings");
    }
    free(text);
    json_decref(rest);
    record_write(&plan->input.program.variables, plan->options, plan->source.origin,
                 plan->source.repository);
    return deploy_rollout_run(&d->rollout);
}

/* Refusals that come before anything is built. */
static int check(struct deploy *d)
{
    for (size_t i = 0; i < d->secret_count; i++) {
        variables_take_secret(&d->plan.input.program.variables, d->secrets[i]);
    }
    int code = deploy_rollout_look(&d->rollout);
    if (code == EXIT_DONE && d->plan.app.release[0] != '\0') {
        code = deploy_need_scope(&d->command, TOKEN_SCOPE_EXEC, "exec", "run the release command");
    }
    if (code == EXIT_DONE) {
        inherit(d);
        omit_unsupported_stop(d);
    }
    return code;
}

static int deploy(struct deploy *d)
{
    struct deploy_rollout *r = &d->rollout;

    (void)deploy_plan_pack(&d->plan, &d->command);
    deploy_inherit_image_command(&d->inherit);
    for (size_t i = 0; i < json_array_size(d->plan.kept); i++) {
        command_say(&d->command, "keeping %s", json_string_value(json_array_get(d->plan.kept, i)));
    }
    deploy_source_tell(&d->plan.source, r->of.source);
    if (d->command.word_count > 0 && deploy_source_is_open(d->command.words[0])) {
        const char *branch = d->plan.branch != NULL ? d->plan.branch : "";
        (void)fly_copy_string(r->of.address, sizeof r->of.address, d->command.words[0]);
        (void)fly_copy_string(r->of.branch, sizeof r->of.branch, branch);
    }
    deploy_inherit_variables(&d->inherit);
    hash_program(d);
    r->failover_s = d->failover_given ? r->failover_s : r->copies.failover_s;
    if (r->failover_s != 0) {
        doubt_failover(&d->command);
    }
    r->build = deploy_packages_may(&d->plan, &d->command) ? build : NULL;
    r->installs = (d->plan.app.npm[0] != '\0' || d->plan.app.pip[0] != '\0') && r->build == NULL;
    r->migrate = d->plan.app.release[0] != '\0' ? migrate : NULL;
    r->user = d;
    r->worker_after_ms = d->plan.worker_after_ms;
    if (r->worker_after_ms != 0) {
        command_say(&d->command, "waiting to see whether the program listens on a port; use "
                                 "--worker or --port to skip the wait");
    }
    const int code = roll_out(d);
    if (!r->is_worker || code == EXIT_INTERRUPTED) {
        return code;
    }
    command_say(&d->command, "the program does not answer on a port, so it is deployed as a "
                             "worker; if it is a web app, deploy it again with --port");
    record_set(d->plan.options, "worker", NULL);
    if (d->plan.input.program.health.given[VM_HEALTH_CMD] == NULL) {
        d->plan.input.program.workload.check = NULL; /* it was meant for the web process */
    }
    r->build = r->migrate = NULL; /* they have run */
    r->worker_after_ms = 0;
    r->is_worker = false;
    return roll_out(d);
}

/* The child makes the first checks in the foreground, because a connection does not survive a fork.
 * Whether the rest went well is for `flyrpc ps` to say. */
static int detach(struct deploy *d)
{
    int checked[2];
    int status = 0;
    char byte = 0;

    FLY_CHECK(pipe2(checked, O_CLOEXEC) == 0);
    const pid_t child = fork();
    if (child < 0) {
        return command_fail_text(&d->command, "cannot start a background process");
    }
    (void)close(checked[child > 0]);
    if (child > 0) {
        deploy_source_leave();
        if (read(checked[0], &byte, 1) != 1) {
            return waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status)
                                                                            : EXIT_ERROR;
        }
        command_say(&d->command, "the deploy continues in the background: check 'flyrpc ps %s'",
                    d->plan.input.name);
        return EXIT_DONE;
    }
    const int code = check(d);
    if (code != EXIT_DONE) {
        return code;
    }
    const int nowhere = open("/dev/null", O_RDWR | O_CLOEXEC);
    FLY_CHECK(setsid() > 0 && nowhere >= 0 && dup2(nowhere, STDIN_FILENO) == STDIN_FILENO &&
              dup2(nowhere, STDOUT_FILENO) == STDOUT_FILENO &&
              dup2(nowhere, STDERR_FILENO) == STDERR_FILENO);
    return write(checked[1], &byte, 1) == 1 ? deploy(d) : EXIT_INTERRUPTED;
}

COMMAND_MAIN(command_deploy)
{
    static struct deploy d;
    static char *given[ARGUMENTS_MAX]; /* values of variables get covered */
    int code = EXIT_DONE;

    for (int i = 0; i < argc && i < ARGUMENTS_MAX; i++) {
        given[i] = strdup(argv[i]);
        FLY_CHECK(given[i] != NULL);
    }
    deploy_options_parse(&d, argc, argv);
    d.rollout.command = &d.command;
    d.rollout.input = &d.plan.input;
    d.rollout.since_ms = fly_clock_boot_ms();
    if (d.follows) {
        return command_end(&d.command,
                           deploy_follow(&d, argc < ARGUMENTS_MAX ? argc : ARGUMENTS_MAX, given));
    }
    deploy_plan_make(&d.plan, &d.command);
    if (d.inherit.only_plan) {
        show_plan(&d);
    } else if (d.detaches) {
        code = detach(&d);
    } else {
        code = check(&d);
        code = code == EXIT_DONE ? deploy(&d) : code;
    }
    app_fini(&d.plan.app);
    return command_end(&d.command, code);
}

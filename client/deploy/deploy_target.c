#include "client/deploy/deploy_target.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/apps/app_audience.h"
#include "client/apps/app_directory.h"
#include "client/cli/arguments.h"
#include "client/cli/near_app.h"
#include "client/cli/say.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/app_groups.h"
#include "client/lib/output/shape_summary.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { ANSWERS_BYTES = 1 << 30 };

#define UNREACHABLE FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE

static struct program *new_program(void)
{
    struct program *program = deploy_allocate(sizeof *program);

    program_init(program);
    return program;
}

void deploy_target_init(struct deploy_target *t, struct command *command, const char *name)
{
    t->command = command;
    t->name = name;
    t->fetched = NULL;
    t->since_ms = t->since_ms != 0 ? t->since_ms : fly_clock_boot_ms();
    t->previous = new_program();
    /* No limit on all calls together: a graceful stop may take many hours. */
    session_limit(&command->session, (int64_t)WORKLOAD_STOP_TIMEOUT_MAX_MS * 7, ANSWERS_BYTES);
}

void deploy_target_init_word(struct deploy_target *t, struct command *command, const char *process)
{
    t->service = app_service_take(command, process);
    deploy_target_init(t, command, command_plain(command->words[0]));
}

bool deploy_target_includes(const struct deploy_target *t, const struct deploy_process *process)
{
    return t->service == NULL || strcmp(t->service, process->name) == 0;
}

struct deploy_process *deploy_target_chosen(struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        if (deploy_target_includes(t, &t->processes[i])) {
            return &t->processes[i];
        }
    }
    command_usage("the live release of %s has no process '%.63s'", t->name, t->service);
}

static int wait_for_rollout(struct deploy_target *t)
{
    const struct app_wait wait = {.done = app_has_no_rollout};
    const Fly__V1__AppRollout *rollout = t->view.app->rollout;

    command_step(t->command, "wait_for_rollout", t->name,
                 "waiting for the rollout of release %u to end; `flyrpc rollback %s` cancels it",
                 rollout->release != NULL ? rollout->release->number : 0, t->name);
    return app_wait(t->command, t->view.app->owner, t->name, &wait, &t->view);
}

static int read_record(struct deploy_target *t, enum deploy_purpose purpose)
{
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (purpose == DEPLOY_TO_CHANGE) {
        code = app_get(t->command, t->owner, t->name, &t->view);
        return code == EXIT_DONE && t->view.got->may_change && t->view.app->rollout != NULL
                   ? wait_for_rollout(t)
                   : code;
    }
    if (app_try_get(t->command, t->owner, t->name, &t->view, &failure) != FLY_OK) {
        code = app_fail(t->command, &failure);
    }
    failure_fini(&failure);
    return code;
}

/* An app of 0.12 has no record if its replicas were lost. */
static const struct deploy_release *find_current(const struct deploy_target *t)
{
    const struct deploy_releases *releases = &t->releases;

    if (t->live != NULL) {
        return deploy_releases_at(releases, t->live->number);
    }
    if (releases->count == 0 || (t->view.app != NULL && t->view.app->revision != 0)) {
        return NULL;
    }
    for (size_t i = 0; i < releases->count; i++) {
        if (releases->list[i].vms > 0) {
            return &releases->list[i];
        }
    }
    return &releases->list[0];
}

static void want_current(struct deploy_target *t)
{
    const Fly__V1__AppRelease *live = t->live;

    t->of = t->current != NULL ? *t->current : (struct deploy_release){.number = 0};
    t->failover = live != NULL ? live->failover : FLY__V1__APP_FAILOVER__APP_FAILOVER_DEFAULT;
    t->failover_s = live != NULL ? live->failover_s : 0;
    t->process_count = 0;
    if (live == NULL && t->current != NULL) {
        t->processes[t->process_count++] =
            (struct deploy_process){.name = "web",
                                    .count = 1,
                                    .cores = t->of.cores,
                                    .memory_bytes = t->of.memory_bytes,
                                    .reserved = t->of.reserved};
    }
    for (size_t i = 0; live != NULL && i < live->n_processes && i < DEPLOY_PROCESSES_MAX; i++) {
        const Fly__V1__AppProcess *p = live->processes[i];
        struct deploy_process *process = &t->processes[t->process_count++];
        *process = (struct deploy_process){.count = p->count,
                                           .cores = p->cores,
                                           .memory_bytes = p->memory_bytes,
                                           .reserved = VM_SIZE_RESERVED_OF(p)};
        (void)fly_copy_string(process->name, sizeof process->name, p->name);
    }
    /* The spelling is part of the digest, and the record may spell the regions differently. */
    if (live != NULL && strcasecmp(t->of.region, live->region) != 0) {
        (void)fly_copy_string(t->of.region, sizeof t->of.region, live->region);
    }
}

/* A new app would share the requests for its name with such a VM. */
static int find_namesake(struct deploy_target *t)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.name_prefix = (char *)(uintptr_t)t->name;
    request.subject = t->owner;
    if (command_call(t->command, &rpc_edge_list, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply.message;
        for (size_t i = 0; i < page->n_vms; i++) {
            if (strcmp(page->vms[i]->name, t->name) == 0 && app_groups_release(page->vms[i]) == 0) {
                (void)fly_copy_string(t->namesake, sizeof t->namesake, page->vms[i]->id);
            }
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

/* A refused deploy leaves no record, but this computer's mark shows that the name is meant. */
static bool was_refused_here(const struct deploy_target *t)
{
    const Fly__V1__HelloReply *hello = t->command->session.hello;
    json_t *mark = hello != NULL ? app_directory_mark_of(hello->cluster, t->name) : NULL;
    const bool is_marked = mark != NULL && app_directory_is_marked(mark, t->view.app);

    json_decref(mark);
    return is_marked;
}

static void want_preset(struct deploy_target *t)
{
    const Fly__V1__App *app = t->view.app;

    t->has_preset = false;
    t->edits_preset = t->needs_no_release && app != NULL && !app_has_release(app) &&
                      t->current == NULL && (app_is_listed(app) || t->view.got->may_change) &&
                      (t->may_create || app_is_pending(app) || was_refused_here(t));
    if (t->edits_preset) {
        t->processes[t->process_count++] = (struct deploy_process){.name = APP_PRESET_PROCESS};
    }
}

int deploy_target_read(struct deploy_target *t, enum deploy_purpose purpose)
{
    int code = read_record(t, purpose);
    const Fly__V1__App *app = t->view.app;

    if (code != EXIT_DONE) {
        return code;
    }
    const struct token_claims claims = deploy_claims(t->command);
    (void)fly_copy_string(t->owner, sizeof t->owner, app != NULL ? app->owner : claims.subject);
    const bool permitted = app == NULL || t->view.got->may_change || !app_holds_name(app);
    t->live = permitted && app != NULL && app->current != NULL && app->current->n_processes > 0
                  ? app->current
                  : NULL;
    t->releases.count = 0;
    const uint64_t revision = app != NULL ? app->revision : 0;
    t->fetched = revision != 0 && revision == t->fetched_revision ? t->fetched : NULL;
    t->fetched_revision = revision;
    if (permitted) {
        code = deploy_releases_find(&t->releases, t->command, t->owner, t->name, app);
    }
    t->namesake[0] = '\0';
    if (code == EXIT_DONE && app != NULL && !app_has_release(app)) {
        code = find_namesake(t);
    }
    t->ignored = persistent_hold(shape_summary_empty());
    t->current = find_current(t);
    t->previous = new_program();
    want_current(t);
    want_preset(t);
    return code;
}

static int read_preset(struct deploy_target *t, const Fly__V1__AppPreset *preset)
{
    t->has_preset = t->releases.missing[0] != '\0'; /* the read then decides */
    for (size_t i = 0; i < t->releases.other_count; i++) {
        t->has_preset = t->has_preset || t->releases.others[i].number == preset->number;
    }
    if (!t->has_preset && !t->edits_preset) {
        return deploy_refuse(
            t->command, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
            "no host stores the variables, secrets and links that were saved for %s any more: "
            "set them all again, or drop them with `flyrpc apps destroy %s`",
            t->name, t->name);
    }
    return t->has_preset ? deploy_release_read(t->previous, t->command, t->owner, t->name,
                                               preset->number, preset->digest, &t->fetched)
                         : EXIT_DONE;
}

bool deploy_target_inherits(const struct deploy_target *t)
{
    return t->current != NULL || t->has_preset;
}

int deploy_target_read_previous(struct deploy_target *t)
{
    if (t->view.app != NULL && t->view.app->preset != NULL && t->view.got->may_change) {
        return read_preset(t, t->view.app->preset);
    }
    if (t->current == NULL && t->live != NULL && t->releases.missing[0] != '\0') {
        return deploy_refuse(t->command, UNREACHABLE,
                             "%s may have the app's settings and secrets, and does not answer",
                             t->releases.missing);
    }
    return t->current == NULL
               ? EXIT_DONE
               : deploy_release_read(t->previous, t->command, t->owner, t->name, t->current->number,
                                     t->current->digest, &t->fetched);
}

bool deploy_target_name_taken(const struct deploy_target *t, char why[static RPC_TEXT_SIZE])
{
    why[0] = '\0';
    if (app_holds_name(t->view.app) && !t->view.got->may_change) {
        (void)snprintf(why, RPC_TEXT_SIZE, "the name %s belongs to an app of the user %s", t->name,
                       t->owner);
    } else if (t->view.app != NULL && t->view.got->name_taken[0] != '\0') {
        (void)snprintf(why, RPC_TEXT_SIZE, "%s", t->view.got->name_taken);
    } else if (t->namesake[0] != '\0') {
        (void)snprintf(why, RPC_TEXT_SIZE,
                       "your VM %s has the name %s but was not created by your deploys",
                       t->namesake, t->name);
    }
    return why[0] != '\0';
}

int deploy_target_require(const struct deploy_target *t)
{
    char why[RPC_TEXT_SIZE];

    /* In records of 0.16.0, another user may have taken the name of a pending app. */
    const bool has_own_values =
        t->edits_preset && app_holds_name(t->view.app) && t->view.got->may_change;
    if (!has_own_values && deploy_target_name_taken(t, why)) {
        /* For other users, an app that lists leave out has the exit code of a missing one. */
        if (app_holds_name(t->view.app) && !app_is_listed(t->view.app)) {
            return deploy_refuse(t->command, FLY_INTERNAL, FLY__V1__REASON__REASON_NONE, "%s", why);
        }
        command_usage("%s", why);
    }
    if (t->edits_preset && t->service != NULL) {
        command_usage("%s has no release yet, and so no services: omit /%.63s", t->name,
                      t->service);
    }
    if (t->process_count > 0 && t->service != NULL && t->view.app != NULL) {
        app_service_require(t->view.app, t->service);
    }
    if (t->process_count > 0) {
        return EXIT_DONE;
    }
    if (t->releases.missing[0] != '\0' && (t->view.app == NULL || t->view.app->revision == 0)) {
        return deploy_refuse(t->command, UNREACHABLE,
                             "no such app was found, but %s does not answer", t->releases.missing);
    }
    struct failure failure = {.status = FLY_INTERNAL, .connected = true, .sent = true};
    (void)snprintf(
        failure.message, sizeof failure.message,
        "no such app is running (%.63s): list apps with `flyrpc apps`, or start one with "
        "`flyrpc deploy`",
        t->name);
    near_app_hint(t->command, t->name, &failure);
    if (t->needs_no_release) {
        size_t used = strlen(failure.hint);
        fly_text_append(failure.hint, sizeof failure.hint, &used, "%s" DEPLOY_CREATE_HINT,
                        used > 0 ? " Or, " : "");
    }
    return command_fail(t->command, &failure);
}

int deploy_target_load_process(struct deploy_target *t, struct deploy_process *process,
                               uint32_t number, const char *digest)
{
    process->program = process->files = new_program();
    return deploy_release_read(process->program, t->command, t->owner, t->name, number, digest,
                               &t->fetched);
}

int deploy_target_load_live(struct deploy_target *t, struct deploy_process *process,
                            const Fly__V1__AppProcess *live)
{
    /* The number of an unchanged service is only that of its replicas. */
    return deploy_target_load_process(
        t, process, live->service != NULL ? t->live->number : live->release, live->digest);
}

const Fly__V1__Workload *deploy_target_find_workload(struct deploy_target *t, const char *name)
{
    const Fly__V1__AppProcess *live = t->current != NULL ? deploy_target_live(t, name) : NULL;
    const bool json = t->command->json;
    struct deploy_process process = {.count = 0};

    t->command->json = false; /* a failure is not the result */
    const bool found = live != NULL && deploy_target_load_live(t, &process, live) == EXIT_DONE;
    t->command->json = json;
    return found ? &process.program->workload : NULL;
}

int deploy_target_load(struct deploy_target *t)
{
    int code = deploy_target_read_previous(t);

    if (code != EXIT_DONE) {
        return code;
    }
    if (t->current == NULL && !t->edits_preset) {
        return command_fail_text(t->command, "no host stores the app's release: deploy the app "
                                             "again from its source");
    }
    struct program *first = new_program();
    first->workload = t->previous->workload;
    first->arch = t->previous->arch;
    variables_copy(&first->variables, &t->previous->variables);
    t->processes[0].program = t->processes[0].files = first;
    for (size_t i = 1; i < t->process_count && code == EXIT_DONE; i++) {
        code = deploy_target_load_live(t, &t->processes[i], t->live->processes[i]);
    }
    return code;
}

int deploy_target_read_secrets(struct deploy_target *t, struct service_secrets *secrets,
                               struct secrets_process live[static DEPLOY_PROCESSES_MAX])
{
    const bool project = t->current != NULL && app_service_is_project(t->live);
    const size_t count = project ? t->live->n_processes : deploy_target_inherits(t) ? 1 : 0;
    int code = EXIT_DONE;

    FLY_CHECK(count <= DEPLOY_PROCESSES_MAX);
    for (size_t i = 0; i < count && code == EXIT_DONE; i++) {
        struct deploy_process process = {.program = t->previous};
        code = i > 0 ? deploy_target_load_live(t, &process, t->live->processes[i]) : code;
        live[i] = (struct secrets_process){.name = project ? t->live->processes[i]->name : "",
                                           .program = process.program};
    }
    service_secrets_read(secrets, t->name, live, code == EXIT_DONE ? count : 0);
    return code;
}

const Fly__V1__AppProcess *deploy_target_live(const struct deploy_target *t, const char *name)
{
    for (size_t i = 0; t->live != NULL && i < t->live->n_processes; i++) {
        if (strcmp(t->live->processes[i]->name, name) == 0) {
            return t->live->processes[i];
        }
    }
    return NULL;
}

bool deploy_target_is_shared(const struct deploy_target *t)
{
    struct token_claims claims;

    return app_holds_name(t->view.app) && token_claims_peek(t->command->settings.token, &claims) &&
           (claims.scopes & TOKEN_SCOPE_ADMIN) == 0 && strcmp(claims.subject, t->owner) != 0;
}

bool deploy_target_is_public(const struct deploy_target *t)
{
    return t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP
               ? t->view.app != NULL && t->view.app->public_ports
               : t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;
}

#include "client/deploy/deploy_target.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/apps/app_audience.h"
#include "client/cli/arguments.h"
#include "client/cli/cluster_version.h"
#include "client/cli/near_app.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/app_groups.h"
#include "client/lib/app_snapshot.h"
#include "client/lib/output/shape_summary.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/container/env_names.h"
#include "proto/model/software.h"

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

    command_say(t->command,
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

/* An app of 0.12 has no record while the cluster is being upgraded, or if its replicas were lost.
 */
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

int deploy_target_read(struct deploy_target *t, enum deploy_purpose purpose)
{
    int code = read_record(t, purpose);
    const Fly__V1__App *app = t->view.app;

    if (code != EXIT_DONE) {
        return code;
    }
    const struct token_claims claims = deploy_claims(t->command);
    (void)fly_copy_string(t->owner, sizeof t->owner, app != NULL ? app->owner : claims.subject);
    const bool permitted = app == NULL || t->view.got->may_change || !app_has_release(app);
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
    return code;
}

int deploy_target_read_previous(struct deploy_target *t)
{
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
    if (t->view.app != NULL && app_has_release(t->view.app) && !t->view.got->may_change) {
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

    if (deploy_target_name_taken(t, why)) {
        command_usage("%s", why);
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
    if (t->current == NULL) {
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
    const size_t count = project ? t->live->n_processes : t->current != NULL;
    int code = EXIT_DONE;

    FLY_CHECK(count <= DEPLOY_PROCESSES_MAX);
    for (size_t i = 0; i < count && code == EXIT_DONE; i++) {
        struct deploy_process process = {.program = t->previous};
        code = i > 0 ? deploy_target_load_live(t, &process, t->live->processes[i]) : code;
        live[i] = (struct secrets_process){.name = project ? t->live->processes[i]->name : "",
                                           .program = process.program};
    }
    service_secrets_read(secrets, t->name, live, code == EXIT_DONE ? count : 0);
    secrets->may_keep = project && json_object_size(secrets->own) > 0 &&
                        !cluster_version_below(t->command, SOFTWARE_DATA_SAFETY);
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

    return t->live != NULL && token_claims_peek(t->command->settings.token, &claims) &&
           (claims.scopes & TOKEN_SCOPE_ADMIN) == 0 && strcmp(claims.subject, t->owner) != 0;
}

bool deploy_target_is_public(const struct deploy_target *t)
{
    return t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP
               ? t->view.app != NULL && t->view.app->public_ports
               : t->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;
}

/* --- summaries --- */

struct merges_target deploy_target_merges(const struct deploy_target *t)
{
    struct merges_process *processes = deploy_allocate(t->process_count * sizeof *processes);

    for (size_t i = 0; i < t->process_count; i++) {
        const struct deploy_process *p = &t->processes[i];
        processes[i] = (struct merges_process){p->name, &p->program->workload, p->slice};
    }
    return (struct merges_target){.command = t->command,
                                  .name = t->name,
                                  .owner = t->owner,
                                  .processes = processes,
                                  .process_count = t->process_count,
                                  .is_new = t->live == NULL};
}

void deploy_target_ignore(struct deploy_target *t, const char *kind, const char *name,
                          const char *text)
{
    const struct summary_entry entry = {
        .action = SUMMARY_IGNORED, .kind = kind, .service = t->processes[0].name, .name = name};

    if (t->ignored != NULL) {
        (void)shape_summary_add(t->ignored, entry, "%s", text);
    }
}

/* `release` may be NULL. */
static struct summary_app *describe_wanted(const struct deploy_target *t,
                                           const Fly__V1__AppRelease *release)
{
    struct summary_app *app = deploy_allocate(sizeof *app);

    app->record = t->live != NULL ? t->view.app : NULL;
    app->release = release;
    app->region = t->of.region;
    app->failover = t->failover;
    app->failover_s = t->failover_s;
    app->wants_protection = t->protection != NULL;
    app->is_public = deploy_target_is_public(t);
    app->lan_only = app_is_lan_only(t->view.status);
    for (; app->count < t->process_count; app->count++) {
        const struct deploy_process *p = &t->processes[app->count];
        app->processes[app->count] = (struct summary_process){
            .name = p->name,
            .count = p->count,
            .cores = p->cores,
            .memory_bytes = p->memory_bytes,
            .reservation = VM_SIZE_RESERVATION(p),
            .record = release != NULL ? release->processes[app->count] : NULL,
            .workload = &p->program->workload,
            .env = p->program->variables.list,
            .env_count = p->program->variables.count};
    }
    return app;
}

/* The secrets of removed services are in no process (client/deploy/kept/service_secrets.h). */
static void add_forgotten_secrets(const struct deploy_target *t, const struct summary_app *after,
                                  json_t *summary)
{
    const struct variables *now = &t->processes[0].program->variables;
    json_t *was = persistent_read_record(&t->previous->variables, ENV_SECRETS_RECORD);
    const json_t *is = json_object_get(persistent_read_record(now, ENV_SECRETS_RECORD), "removed");
    const char *service = NULL;
    const char *name = NULL;
    const json_t *entry = NULL;
    const json_t *value = NULL;

    json_object_foreach(json_object_get(was, "removed"), service, entry)
    {
        const json_t *kept = json_object_get(is, service);
        const bool returns =
            summary_find(after, service) != NULL || json_object_get(kept, "renamed") != NULL;
        json_object_foreach(returns ? NULL : json_object_get(entry, "variables"), name, value)
        {
            const bool secret = json_is_true(json_array_get(value, 1));
            const struct summary_entry lost = {.action = SUMMARY_REMOVED,
                                               .kind = secret ? "secret" : "variable",
                                               .service = service,
                                               .name = name};
            if (json_object_get(json_object_get(kept, "variables"), name) == NULL) {
                (void)shape_summary_add(summary, lost,
                                        "the %s %s of the removed service %s is no longer kept",
                                        lost.kind, name, service);
            }
        }
    }
}

/* A process with the live digest need not be read. Only its dependencies may differ. */
static void take_unchanged(struct summary_process *live, const struct summary_process *wanted)
{
    Fly__V1__Workload *w = deploy_allocate(sizeof *w);

    *w = *wanted->workload;
    w->service = live->record->service;
    live->workload = w;
    live->env = wanted->env;
    live->env_count = wanted->env_count;
}

json_t *deploy_target_summarise(struct deploy_target *t, const Fly__V1__ChangeAppRequest *request)
{
    struct summary_app *after = describe_wanted(t, request->rollout->release);
    struct app_snapshot *before = app_snapshot_create(t->live != NULL ? t->view.app : NULL);

    for (size_t i = 0; i < before->app.count; i++) {
        struct summary_process *live = &before->app.processes[i];
        const struct summary_process *wanted = summary_find(after, live->name);
        if (wanted != NULL && strcmp(wanted->record->digest, live->record->digest) == 0) {
            take_unchanged(live, wanted);
            after->processes[wanted - after->processes].stopped =
                (live->stopped || before->app.stopped) && request->n_services > 0 &&
                !deploy_has_name(request->services, request->n_services, live->name);
        }
    }
    app_snapshot_read(before, &t->command->session);
    json_t *summary = app_snapshot_compare(before, after);
    add_forgotten_secrets(t, after, summary);
    app_snapshot_destroy(before);
    return summary;
}

json_t *deploy_target_summarise_plan(struct deploy_target *t, deploy_outline *outline, void *user)
{
    struct summary_app *after = describe_wanted(t, NULL);
    struct app_snapshot *before = app_snapshot_create(t->live != NULL ? t->view.app : NULL);
    json_t *limits = shape_summary_empty();

    app_snapshot_read(before, &t->command->session);
    for (size_t i = 0; i < after->count; i++) {
        const struct summary_process *live = summary_find(&before->app, after->processes[i].name);
        if (live != NULL && live->workload != NULL) {
            outline(user, i, &after->processes[i], live, limits);
        }
    }
    if (before->app.count > 0 && before->app.processes[0].workload == NULL) {
        before->app.release = NULL; /* neither side then has schedules to compare */
    }
    json_t *summary = app_snapshot_compare(before, after);
    shape_summary_extend(summary, limits);
    json_decref(limits);
    app_snapshot_destroy(before);
    return summary;
}

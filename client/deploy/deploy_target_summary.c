/* deploy_target_summary - compares the wanted release of a deploy_target with the live one. */
#include <string.h>

#include "client/apps/app_audience.h"
#include "client/deploy/deploy_target.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/app_snapshot.h"
#include "client/lib/output/shape_summary.h"
#include "proto/model/container/env_names.h"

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
    app->wants_sync = t->protection != NULL && t->protection->sync;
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
        if (wanted != NULL && request->stays_stopped) {
            after->processes[wanted - after->processes].stopped = live->stopped;
            after->stopped = before->app.stopped;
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

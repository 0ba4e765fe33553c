/*
 * send - reads the app, decides whether the change can be sent, and sends it. What the change will
 * remove is read beforehand, because the hosts no longer have it afterwards. The stages stand in
 * reverse order, as in the other files.
 */
#include <stdio.h>
#include <string.h>

#include "client/lib/app_output/written_text.h"
#include "client/lib/app_scale.h"
#include "client/lib/change/parts.h"
#include "client/lib/output/shape_summary.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/trash.rpc.h"
#include "proto/model/app/app_life.h"
#include "proto/model/app/databases.h"

enum { ROLLOUT_POLL_MS = 200, WRITTEN_MS = 15000 };

static bool destroys(const struct app_change *c)
{
    return c->request->change == APP_CHANGE(DESTROY);
}

/* False: the change may not wait, or no longer. */
static bool wait_for_rollout(struct app_change *c)
{
    if (!c->request->any_revision || c->now_ms >= c->at->until_ms) {
        return false;
    }
    if (!c->awaits_rollout) {
        change_say(c, NOTICE_LEVEL(STEP), "wait_for_rollout", c->at->name,
                   "waiting for the rollout of %s to end", c->at->name);
    }
    c->awaits_rollout = true;
    change_pause(c, ROLLOUT_POLL_MS, change_read);
    return true;
}

/* --- sending --- */

/* This adds entries to the summary, which a command has printed by now. */
static void warn_of_written_files(struct app_change *c)
{
    const struct change_target *t = c->at;
    const struct written_change change = {
        .status = t->known.before, .next = t->known.accepted->current, .summary = t->known.summary};
    json_t *lines =
        written_text_of_change((const Fly__V1__TrashReply *)t->written.message, &change);

    for (size_t i = 0; i < json_array_size(lines); i++) {
        change_say(c, NOTICE_LEVEL(INFO), "written_files", t->name, "%s",
                   json_string_value(json_array_get(lines, i)));
    }
    json_decref(lines);
    change_enter(c, PHASE_WATCH);
}

static void on_sent(struct app_change *c)
{
    const Fly__V1__ChangeAppReply *reply = (const Fly__V1__ChangeAppReply *)c->reply.message;
    struct change_target *t = c->at;
    const Fly__V1__AppStatus *before = t->known.before;

    if (reply == NULL || reply->app == NULL) {
        if (reply != NULL) {
            (void)failure_set(&c->failure, FLY_INTERNAL,
                              "the edge reported success but returned no app");
        }
        if (destroys(c) || !app_is_busy(&c->failure) || !wait_for_rollout(c)) {
            change_end(c, APP_OUTCOME_SEND_FAILED);
        }
        return;
    }
    rpc_reply_move(&t->accepted, &c->reply);
    t->known.accepted = reply->app;
    t->known.summary = destroys(c) ? app_snapshot_compare_destroyed(t->snapshot, reply->app)
                                   : shape_summary_in_cluster(before->app, reply->app,
                                                              before->address != NULL &&
                                                                  before->address->lan_only);
    change_yield(c, APP_STEP_ACCEPTED, warn_of_written_files);
}

static void send_change(struct app_change *c)
{
    c->call.change = *c->request;
    c->call.change.name = c->at->name;
    c->call.change.owner = c->at->owner;
    if (c->request->change == APP_CHANGE(CANCEL)) {
        c->call.change.number = c->at->known.before->app->rollout->release->number;
    }
    change_call(c, &rpc_apps_change, 0, on_sent);
}

/* --- what the change removes --- */

static change_stage read_workloads;

static void on_workload(struct app_change *c)
{
    app_snapshot_take(c->at->snapshot, (const Fly__V1__ReleasesReply *)c->reply.message,
                      c->failure.message);
    change_go(c, read_workloads);
}

static void read_workloads(struct app_change *c)
{
    if (destroys(c) && app_snapshot_request(c->at->snapshot, &c->call.releases)) {
        change_call(c, &rpc_edge_releases, APP_SNAPSHOT_READ_MS, on_workload);
    } else {
        change_go(c, send_change);
    }
}

static void on_written(struct app_change *c)
{
    const Fly__V1__TrashReply *told = (const Fly__V1__TrashReply *)c->reply.message;

    if (told == NULL || written_text_silent_host(told, c->at->known.before) != NULL) {
        change_say(c, NOTICE_LEVEL(NOTE), "written_unknown", c->at->name, WRITTEN_UNKNOWN);
    }
    rpc_reply_move(&c->at->written, &c->reply);
    change_go(c, read_workloads);
}

void change_prepare(struct app_change *c)
{
    struct change_target *t = c->at;
    const bool fills_trash =
        destroys(c) ? !c->request->purge : c->request->change == APP_CHANGE(SCALE);

    rpc_reply_fini(&t->written);
    if (destroys(c)) {
        t->snapshot = app_snapshot_create(t->known.before->app);
    }
    if (!fills_trash || t->known.before->n_replicas == 0) {
        change_go(c, read_workloads);
        return;
    }
    fly__v1__list_trash_request__init(&c->call.trash);
    c->call.trash.subject = t->owner;
    c->call.trash.predict_app = t->name;
    c->call.trash.with_written = true;
    change_call(c, &rpc_trash_list, WRITTEN_MS, on_written);
}

/* --- reading --- */

/* Returns a process whose new count mounts or unmounts the volumes of its image, or NULL. */
static const char *find_remounting(const Fly__V1__ChangeAppRequest *q,
                                   const Fly__V1__AppRelease *live)
{
    for (size_t i = 0; live != NULL && i < live->n_processes; i++) {
        const Fly__V1__AppProcess *p = live->processes[i];
        for (size_t k = 0; k < q->n_counts; k++) {
            const Fly__V1__AppCount *wanted = q->counts[k];
            if ((wanted->process[0] != '\0' ? strcmp(wanted->process, p->name) == 0 : i == 0) &&
                app_scale_release(p, wanted->count) != APP_SCALE_NO_RELEASE) {
                return p->name;
            }
        }
    }
    return NULL;
}

static void refuse(struct app_change *c, enum fly_status status, const char *message)
{
    (void)failure_set(&c->failure, status, message);
    change_end(c, APP_OUTCOME_REFUSED);
}

/* For the changes of replicas, which the cluster refuses during a rollout. */
static void decide_on_replicas(struct app_change *c, const Fly__V1__GetAppReply *got)
{
    const Fly__V1__App *app = got->status->app;
    const char *remounting =
        c->request->any_revision ? find_remounting(c->request, app->current) : NULL;
    char message[RPC_TEXT_SIZE];

    if (got->may_change && app->rollout != NULL && wait_for_rollout(c)) {
        return;
    }
    if (remounting == NULL || !got->may_change) {
        change_enter(c, PHASE_PREPARE);
    } else if (c->request->n_counts == 1) {
        change_end(c, APP_OUTCOME_NEEDS_RELEASE);
    } else { /* a deploy scales one process, and several deploys would not be one change */
        (void)snprintf(message, sizeof message,
                       "the count of %.63s mounts or unmounts a volume of its image: scale that "
                       "process in a request of its own",
                       remounting);
        refuse(c, FLY_FAILED_PRECONDITION, message);
    }
}

static void decide_on_cancel(struct app_change *c, const Fly__V1__GetAppReply *got)
{
    const Fly__V1__AppRollout *rollout = got->status->app->rollout;

    if (rollout != NULL && rollout->release != NULL) {
        change_enter(c, PHASE_PREPARE);
    } else if (got->may_change) {
        refuse(c, FLY_FAILED_PRECONDITION, "the app has no rollout in progress");
    } else {
        refuse(c, FLY_PERMISSION_DENIED, "the app belongs to another user");
    }
}

/* The database may have changed while its app was stopping. */
static void decide_on_database(struct app_change *c, const Fly__V1__AppStatus *status)
{
    if (status->n_database_users > 0) {
        change_say(c, NOTICE_LEVEL(NOTE), "database_stays", c->at->name,
                   "the database %s stays, because %s uses it now", c->at->name,
                   status->database_users[0]);
    }
    change_enter(c, status->n_database_users == 0 && databases_kind(status->app) != NULL
                        ? PHASE_BEFORE_DESTROY
                        : PHASE_TARGET_DONE);
}

static void take_status(struct change_target *t, const Fly__V1__AppStatus *status)
{
    t->known.before = status;
    t->owner = status->app->owner;
    t->known.databases = status->databases;
    t->known.database_count = status->n_databases;
}

static bool exists_for(const Fly__V1__GetAppReply *got, Fly__V1__AppChange change)
{
    const Fly__V1__App *app = got->status->app;

    return app_has_release(app) || change == APP_CHANGE(CREATE) ||
           (app_is_pending(app) && (app_is_listed(app) || got->may_change) &&
            (change == APP_CHANGE(DESTROY) || change == APP_CHANGE(COLLABORATORS)));
}

static void decide(struct app_change *c, const Fly__V1__GetAppReply *got)
{
    const Fly__V1__AppChange change = c->request->change;

    take_status(c->at, got->status);
    if (destroys(c) && c->at == &c->database) {
        decide_on_database(c, got->status);
    } else if (!exists_for(got, change)) {
        (void)failure_set(&c->failure, FLY_NOT_FOUND,
                          app_is_pending(got->status->app) ? "the app has no release yet"
                                                           : "there is no app with this name");
        change_end(c, APP_OUTCOME_MISSING);
    } else if (change == APP_CHANGE(CREATE) && !got->may_change) {
        c->failure = (struct failure){.status = FLY_ALREADY_EXISTS,
                                      .reason = FLY__V1__REASON__REASON_NAME_TAKEN,
                                      .connected = true};
        (void)snprintf(c->failure.message, sizeof c->failure.message,
                       "the name %.63s belongs to an app of the user %.63s", c->at->name,
                       c->at->owner);
        change_end(c, APP_OUTCOME_REFUSED);
    } else if (change == APP_CHANGE(CANCEL)) {
        decide_on_cancel(c, got);
    } else if (change == APP_CHANGE(SCALE) || change == APP_CHANGE(STOP) ||
               change == APP_CHANGE(START) || change == APP_CHANGE(RESTART)) {
        decide_on_replicas(c, got);
    } else {
        change_enter(c, destroys(c) ? PHASE_BEFORE_DESTROY : PHASE_PREPARE);
    }
}

static void on_read(struct app_change *c)
{
    if (change_got(c) == NULL) {
        change_end(c, APP_OUTCOME_REFUSED);
        return;
    }
    rpc_reply_fini(&c->at->before);
    rpc_reply_move(&c->at->before, &c->reply);
    decide(c, (const Fly__V1__GetAppReply *)c->at->before.message);
}

void change_read(struct app_change *c)
{
    if (c->options.known != NULL && c->app.known.before == NULL) {
        decide(c, c->options.known);
    } else {
        change_get(c, c->at->name, 0, on_read);
    }
}

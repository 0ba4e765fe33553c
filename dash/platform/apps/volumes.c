/* volumes - the routes for an app's volumes, with their snapshots, standbys and backups. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "client/lib/app_output/shape_app.h"
#include "client/lib/app_output/shape_standby.h"
#include "client/lib/output/shape.h"
#include "dash/api/input.h"
#include "dash/platform/apps/all_volumes.h"
#include "dash/platform/apps/reading_app.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/backups.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/standby.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { SIZE_MB_MIN = 10, SIZE_MB_MAX = 10000000, DAY_S = 86400 };

struct action_name {
    const char *name;
    int value;
};

static const struct action_name volume_actions[] = {
    {"snapshot", FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_SNAPSHOT},
    {"restore", FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE},
    {"delete_snapshot", FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE},
    {"grow", FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_GROW},
    {NULL, 0},
};
static const struct action_name standby_actions[] = {
    {"on", FLY__V1__STANDBY_ACTION__STANDBY_ACTION_ON},
    {"off", FLY__V1__STANDBY_ACTION__STANDBY_ACTION_OFF},
    {"move", FLY__V1__STANDBY_ACTION__STANDBY_ACTION_MOVE},
    {"cancel", FLY__V1__STANDBY_ACTION__STANDBY_ACTION_CANCEL},
    {"promote", FLY__V1__STANDBY_ACTION__STANDBY_ACTION_PROMOTE},
    {NULL, 0},
};

/* 0: the body names none of them. */
static int action_of(const json_t *body, const struct action_name *actions)
{
    while (actions->name != NULL && strcmp(actions->name, input_text(body, "action")) != 0) {
        actions++;
    }
    return actions->value;
}

/* --- what the cluster reports; a message is NULL if its call failed --- */

struct reports {
    const Fly__V1__App *app;
    struct rpc_reply record;
    struct rpc_reply volumes;
    struct rpc_reply standbys;
    struct rpc_reply backups;
};

static void reports_fini(struct reports *r)
{
    rpc_reply_fini(&r->record);
    rpc_reply_fini(&r->volumes);
    rpc_reply_fini(&r->standbys);
    rpc_reply_fini(&r->backups);
}

/* Reads the record and the owner's volumes. */
static bool reports_open(struct reports *r, struct task *task, struct session *session)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;

    *r = (struct reports){.app = reading_record(task, session)};
    if (r->app == NULL) {
        if (task->status == FLY_OK) {
            reading_fail_without_record(task);
        }
        return false;
    }
    rpc_reply_move(&r->record, &task->reply);
    request.subject = r->app->owner;
    const bool listed = reading_call(task, session, &rpc_edge_volumes, &request.base);
    rpc_reply_move(&r->volumes, &task->reply);
    return listed;
}

/* The first process that mounts the volume. NULL: the app does not have it. */
static const Fly__V1__AppProcess *holder_of(const Fly__V1__App *app, const char *volume)
{
    const Fly__V1__AppRelease *release = shape_app_release(app);

    for (size_t i = 0; i < release->n_processes; i++) {
        for (size_t k = 0; k < release->processes[i]->n_volumes; k++) {
            if (strcmp(release->processes[i]->volumes[k], volume) == 0) {
                return release->processes[i];
            }
        }
    }
    return NULL;
}

/* Two hosts may have a volume of one name. NULL: the app's host does not report it. */
static const Fly__V1__HostVolume *find_volume(const struct reports *r, const char *name)
{
    const Fly__V1__VolumesReply *reply = (const Fly__V1__VolumesReply *)r->volumes.message;
    const uint32_t slice = holder_of(r->app, name)->slice;

    for (size_t i = 0; i < reply->n_volumes; i++) {
        const Fly__V1__HostVolume *v = reply->volumes[i];
        if (strcmp(v->name, name) == 0 && strcmp(v->subject, r->app->owner) == 0 &&
            (slice == 0 || v->slice == slice)) {
            return v;
        }
    }
    return NULL;
}

static json_t *group_json(const Fly__V1__VolumeGroup *g)
{
    const bool complete = g->standby != NULL && g->standby->time_ms != 0;

    return json_pack("{s:o,s:o,s:o,s:b,s:o,s:o,s:o,s:b,s:o,s:o,s:s?}", "state",
                     shape_text(g->state), "cause",
                     shape_text_or_null(g->cause[0] != '\0' ? g->cause : g->move_failure),
                     "primary", shape_text_or_null(g->machine), "primary_reachable", g->reachable,
                     "machine", shape_text_or_null(g->standby_machine), "time_ms",
                     complete ? json_integer(g->standby->time_ms) : json_null(), "age_ms",
                     complete ? json_integer(g->standby->age_ms) : json_null(), "age_estimated",
                     complete && g->standby->age_estimated, "percent",
                     api_number(g->standby != NULL ? g->standby->percent : 0), "failover_s",
                     api_number(g->failover_s), "sync", shape_sync_name(g->sync));
}

static json_t *standby_json(const struct reports *r, const char *name)
{
    const Fly__V1__ListStandbysReply *list =
        (const Fly__V1__ListStandbysReply *)r->standbys.message;

    for (size_t i = 0; list != NULL && i < list->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = list->groups[i];
        for (size_t k = 0; strcmp(g->owner, r->app->owner) == 0 && k < g->n_volumes; k++) {
            if (strcmp(g->volumes[k], name) == 0) {
                return group_json(g);
            }
        }
    }
    return json_null();
}

static json_t *backup_json(const struct reports *r, const char *name)
{
    const Fly__V1__BackupStatus *status = (const Fly__V1__BackupStatus *)r->backups.message;

    for (size_t i = 0; status != NULL && i < status->n_volumes; i++) {
        const Fly__V1__VolumeBackup *b = status->volumes[i];
        if (strcmp(b->name, name) == 0 && strcmp(b->owner, r->app->owner) == 0) {
            return json_pack("{s:o,s:o,s:o,s:o}", "state", shape_text(b->state), "time",
                             shape_time_or_null(b->time_ms), "age_ms",
                             b->time_ms != 0 ? json_integer(status->now_ms - b->time_ms)
                                             : json_null(),
                             "error", shape_text_or_null(b->error));
        }
    }
    return json_null();
}

/* Those of the app, and those of its owner that belong to no app. */
static json_t *omissions_json(const Fly__V1__App *app, Fly__V1__BackupOmission *const *all,
                              size_t count)
{
    json_t *texts = json_array();

    for (size_t i = 0; i < count; i++) {
        if ((all[i]->owner[0] == '\0' || strcmp(all[i]->owner, app->owner) == 0) &&
            (all[i]->app[0] == '\0' || strcmp(all[i]->app, app->name) == 0)) {
            api_append(&texts, shape_text(all[i]->text));
        }
    }
    return texts;
}

static json_t *backups_json(const Fly__V1__App *app, const Fly__V1__BackupStatus *status)
{
    if (status == NULL) {
        return json_null();
    }
    return json_pack("{s:b,s:b,s:o,s:o,s:o?,s:o?}", "enabled", status->enabled, "running",
                     status->running_on[0] != '\0', "next", shape_time_or_null(status->next_ms),
                     "error", shape_text_or_null(status->last != NULL ? status->last->error : ""),
                     "skipped", omissions_json(app, status->skipped, status->n_skipped),
                     "one_by_one", omissions_json(app, status->one_by_one, status->n_one_by_one));
}

/* A failure only adds a warning, so that the other facts are still shown. */
static void ask_optional(struct task *task, struct session *session, const char *what,
                         const struct rpc_method *method, const ProtobufCMessage *request,
                         struct rpc_reply *out, json_t **warnings)
{
    char text[2 * RPC_TEXT_SIZE];

    if (reading_call(task, session, method, request)) {
        rpc_reply_move(out, &task->reply);
    } else {
        (void)snprintf(text, sizeof text, "the state of %s is unknown: %s", what,
                       task->failure.message);
        api_append(warnings, shape_text(text));
        task->status = FLY_OK;
    }
}

static json_t *volumes_json(const struct reports *r)
{
    const Fly__V1__AppRelease *release = shape_app_release(r->app);
    json_t *list = json_array();

    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < p->n_volumes; k++) {
            const char *name = p->volumes[k];
            if (holder_of(r->app, name) == p) {
                api_append(&list, json_pack("{s:o,s:o,s:o,s:o}", "name", shape_text(name), "disk",
                                            all_volumes_disk(find_volume(r, name)), "standby",
                                            standby_json(r, name), "backup", backup_json(r, name)));
            }
        }
    }
    return list;
}

static void read_volumes(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__ListStandbysRequest standbys = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    const Fly__V1__BackupStatusRequest backups = FLY__V1__BACKUP_STATUS_REQUEST__INIT;
    char text[RPC_TEXT_SIZE];
    struct reports r;

    if (reports_open(&r, task, session)) {
        const Fly__V1__VolumesReply *reply = (const Fly__V1__VolumesReply *)r.volumes.message;
        json_t *warnings = json_array();
        for (size_t i = 0; i < reply->n_unreachable; i++) {
            (void)snprintf(text, sizeof text, "host %s does not answer", reply->unreachable[i]);
            api_append(&warnings, shape_text(text));
        }
        standbys.owner = r.app->owner;
        ask_optional(task, session, "standbys", &rpc_standby_list, &standbys.base, &r.standbys,
                     &warnings);
        ask_optional(task, session, "backups", &rpc_backups_status, &backups.base, &r.backups,
                     &warnings);
        reading->result =
            json_pack("{s:o,s:o,s:o}", "volumes", volumes_json(&r), "backups",
                      backups_json(r.app, (const Fly__V1__BackupStatus *)r.backups.message),
                      "warnings", warnings);
    }
    reports_fini(&r);
}

/* --- changes --- */

/* False: the task has failed. */
static bool open_target(struct reports *r, struct task *task, struct session *session)
{
    const struct reading *reading = task->user;

    if (reports_open(r, task, session) &&
        holder_of(r->app, input_text(reading->body, "volume")) == NULL) {
        reading_fail_missing(task, "the app has no volume with this name");
    }
    return task->status == FLY_OK;
}

static void send_once(struct task *task, struct session *session, const struct rpc_method *method,
                      const ProtobufCMessage *request)
{
    struct reading *reading = task->user;

    task->once = true;
    if (reading_call(task, session, method, request)) {
        reading->result = json_pack("{s:b}", "accepted", true);
    }
}

static void change_volume(struct task *task, struct session *session)
{
    const struct reading *reading = task->user;
    Fly__V1__ChangeVolumeRequest request = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;
    struct reports r;

    request.name = input_text(reading->body, "volume");
    request.change = (Fly__V1__VolumeChange)action_of(reading->body, volume_actions);
    request.snapshot = (uint32_t)input_number(reading->body, "snapshot");
    request.size_bytes = input_number(reading->body, "size_mb") * INPUT_MB;
    if (open_target(&r, task, session)) {
        const Fly__V1__HostVolume *volume = find_volume(&r, request.name);
        if (volume == NULL) {
            task->status = failure_set(&task->failure, FLY_UNAVAILABLE,
                                       "no reachable host reports this volume");
        } else {
            request.machine = volume->machine;
            request.purge = json_is_true(json_object_get(reading->body, "purge"));
            if (strcmp(r.app->owner, reading->subject) != 0) {
                request.subject = r.app->owner;
            }
            send_once(task, session, &rpc_edge_change_volume, &request.base);
        }
    }
    reports_fini(&r);
}

static void change_standby(struct task *task, struct session *session)
{
    const struct reading *reading = task->user;
    const json_t *body = reading->body;
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    Fly__V1__StandbyChange change = FLY__V1__STANDBY_CHANGE__INIT;
    struct reports r;

    change.action = (Fly__V1__StandbyAction)action_of(body, standby_actions);
    change.volume = input_text(body, "volume");
    change.machine = input_text(body, "machine");
    change.failover_s = (uint32_t)input_number(body, "failover_s");
    change.no_failover = input_has(body, "failover_s") && change.failover_s == 0;
    change.max_loss_ms = (uint32_t)input_number(body, "max_loss_ms");
    change.force = json_is_true(json_object_get(body, "force"));
    change.accept_loss_ms = (int64_t)input_number(body, "accept_time_ms");
    if (open_target(&r, task, session)) {
        request.name = r.app->name;
        request.owner = r.app->owner;
        request.change = FLY__V1__APP_CHANGE__APP_CHANGE_STANDBY;
        request.any_revision = true;
        request.standby = &change;
        randombytes_buf(&request.id, sizeof request.id);
        request.id |= 1;
        send_once(task, session, &rpc_apps_change, &request.base);
    }
    reports_fini(&r);
}

/* --- routes --- */

void api_list_volumes(struct api *api, struct http_call *call, const char *rest)
{
    if (input_app_name(call, rest) && api_params(call, NULL, 0)) {
        reading_start(api, call, rest, NULL, read_volumes);
    }
}

static json_t *take_body(struct http_call *call, const char *app, const struct input_field *fields,
                         size_t count)
{
    return input_app_name(call, app) && api_params(call, NULL, 0) ? input_body(call, fields, count)
                                                                  : NULL;
}

void api_change_volume(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {
        {"volume", .type = INPUT_TEXT},
        {"action", .type = INPUT_TEXT},
        {"snapshot", INPUT_NUMBER, 1, UINT32_MAX},
        {"purge", .type = INPUT_BOOLEAN},
        {"size_mb", INPUT_NUMBER, SIZE_MB_MIN, SIZE_MB_MAX}};
    json_t *body = take_body(call, rest, fields, FLY_ARRAY_COUNT(fields));
    const int action = action_of(body, volume_actions);
    /* Without a snapshot's number, REMOVE would delete the volume. */
    const bool numbered = action == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE ||
                          action == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE;

    if (body == NULL) {
        return;
    }
    if (action == 0 || !input_has(body, "volume")) {
        api_refuse_input(call, "action is snapshot, restore, delete_snapshot or grow",
                         "the body must have a volume and a known action");
    } else if (numbered != input_has(body, "snapshot")) {
        api_refuse_input(call, "", "restore and delete_snapshot, and only these, need snapshot");
    } else if ((action == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_GROW) !=
               input_has(body, "size_mb")) {
        api_refuse_input(call, "", "grow, and only grow, needs size_mb");
    } else if (!numbered && input_has(body, "purge")) {
        api_refuse_input(call, "", "only restore and delete_snapshot take purge");
    } else {
        reading_start(api, call, rest, &(struct reading){.body = json_incref(body)}, change_volume);
    }
    json_decref(body);
}

void api_change_standby(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"volume", .type = INPUT_TEXT},
                                                {"action", .type = INPUT_TEXT},
                                                {"machine", .type = INPUT_TEXT},
                                                {"failover_s", INPUT_NUMBER, 0, DAY_S},
                                                {"max_loss_ms", INPUT_NUMBER, 2000, 604800000},
                                                {"force", .type = INPUT_BOOLEAN},
                                                {"accept_time_ms", INPUT_NUMBER, 1, INT64_MAX}};
    json_t *body = take_body(call, rest, fields, FLY_ARRAY_COUNT(fields));
    const int action = action_of(body, standby_actions);

    if (body == NULL) {
        return;
    }
    if (action == 0 || !input_has(body, "volume")) {
        api_refuse_input(call, "action is on, off, move, cancel or promote",
                         "the body must have a volume and a known action");
    } else if (input_has(body, "failover_s") &&
               action != FLY__V1__STANDBY_ACTION__STANDBY_ACTION_ON) {
        api_refuse_input(call, "", "failover_s applies only to the action on");
    } else if (input_has(body, "max_loss_ms") &&
               action != FLY__V1__STANDBY_ACTION__STANDBY_ACTION_ON) {
        api_refuse_input(call, "", "max_loss_ms applies only to the action on");
    } else if (input_has(body, "force") &&
               action != FLY__V1__STANDBY_ACTION__STANDBY_ACTION_PROMOTE) {
        api_refuse_input(call, "", "force applies only to the action promote");
    } else if (input_has(body, "accept_time_ms") &&
               action != FLY__V1__STANDBY_ACTION__STANDBY_ACTION_PROMOTE) {
        api_refuse_input(call, "", "accept_time_ms applies only to the action promote");
    } else if (input_has(body, "machine") &&
               (action == FLY__V1__STANDBY_ACTION__STANDBY_ACTION_OFF ||
                action == FLY__V1__STANDBY_ACTION__STANDBY_ACTION_CANCEL)) {
        api_refuse_input(call, "", "machine does not apply to the actions off and cancel");
    } else {
        reading_start(api, call, rest, &(struct reading){.body = json_incref(body)},
                      change_standby);
    }
    json_decref(body);
}

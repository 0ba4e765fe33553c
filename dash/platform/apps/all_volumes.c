#include "dash/platform/apps/all_volumes.h"

#include <string.h>

#include "client/lib/app_output/old_copy.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_reply.h"
#include "client/lib/volume/missing.h"
#include "client/lib/volume/space.h"
#include "dash/api/input.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/standby.rpc.h"
#include "fly/v1/trash.rpc.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/mounts.h"

json_t *all_volumes_disk(const Fly__V1__HostVolume *v)
{
    if (v == NULL) {
        return json_null();
    }
    json_t *snapshots = json_array();
    for (size_t i = 0; i < v->n_snapshots; i++) {
        api_append(&snapshots,
                   json_pack("{s:o,s:o,s:o}", "number", api_number(v->snapshots[i]->number), "time",
                             shape_time_or_null(v->snapshots[i]->time_ms), "bytes",
                             api_number(v->snapshots[i]->bytes)));
    }
    return json_pack("{s:o,s:o,s:o,s:b,s:o,s:b,s:o,s:o,s:o,s:o}", "machine", shape_text(v->machine),
                     "size_bytes", api_number(v->size_bytes), "used_bytes",
                     api_number(v->used_bytes), "thin", v->thin, "growing_to_bytes",
                     v->growing_to_bytes != 0 ? api_number(v->growing_to_bytes) : json_null(),
                     "busy", v->busy, "percent", api_number(v->percent), "error",
                     shape_text_or_null(v->failed), "snapshots", snapshots, "free_bytes",
                     volume_free_json(v));
}

static json_t *names_json(char *const *names, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        api_append(&list, shape_text(names[i]));
    }
    return list;
}

static json_t *missing_json(const Fly__V1__VolumesReply *reply)
{
    json_t *list = json_array();

    for (size_t i = 0; i < reply->n_missing; i++) {
        const Fly__V1__MissingVolume *v = reply->missing[i];
        api_append(&list, json_pack("{s:o,s:o,s:o,s:b}", "name", shape_text(v->name), "owner",
                                    shape_text(v->subject), "host", shape_text(v->host), "lost",
                                    !volume_is_away(v)));
    }
    return list;
}

static json_t *list_json(const ProtobufCMessage *message)
{
    const Fly__V1__VolumesReply *reply = (const Fly__V1__VolumesReply *)message;
    json_t *list = json_array();

    for (size_t i = 0; i < reply->n_volumes; i++) {
        const Fly__V1__HostVolume *v = reply->volumes[i];
        api_append(&list,
                   json_pack("{s:o,s:o,s:o,s:o,s:o,s:o}", "name", shape_text(v->name), "owner",
                             shape_text(v->subject), "apps", names_json(v->apps, v->n_apps), "vm",
                             shape_text_or_null(v->vm), "last_app",
                             shape_text_or_null(v->last_mount != NULL ? v->last_mount->app : ""),
                             "disk", all_volumes_disk(v)));
    }
    return json_pack("{s:o,s:o,s:o,s:o}", "volumes", list, "missing", missing_json(reply),
                     "unreachable", names_json(reply->unreachable, reply->n_unreachable), "absent",
                     shape_absent_peers(reply->absent, reply->n_absent));
}

static json_t *old_copies_json(const Fly__V1__ListStandbysReply *reply)
{
    json_t *list = json_array();
    char lead[OLD_COPY_TEXT_SIZE];

    for (size_t i = 0; i < reply->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = reply->groups[i];
        for (size_t k = 0; k < g->n_others; k++) {
            const Fly__V1__VolumeCopy *copy = g->others[k];
            if (copy->old) {
                api_append(&list,
                           json_pack("{s:o,s:o,s:o,s:o,s:o}", "volumes",
                                     names_json(g->volumes, g->n_volumes), "owner",
                                     shape_text(g->owner), "machine", shape_text(copy->machine),
                                     "size_bytes", api_number(copy->size_bytes), "note",
                                     shape_text_or_null(old_copy_describe(copy, lead))));
            }
        }
    }
    return list;
}

static void read_volumes(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    const Fly__V1__VolumesRequest volumes = FLY__V1__VOLUMES_REQUEST__INIT;
    const Fly__V1__ListStandbysRequest standbys = FLY__V1__LIST_STANDBYS_REQUEST__INIT;

    if (!reading_call(task, session, &rpc_edge_volumes, &volumes.base)) {
        return;
    }
    reading->result = list_json(task->reply.message);
    json_t *copies = reading_call(task, session, &rpc_standby_list, &standbys.base)
                         ? old_copies_json((const Fly__V1__ListStandbysReply *)task->reply.message)
                         : json_null();
    (void)json_object_set_new(reading->result, "old_copies", copies);
    task->status = FLY_OK; /* the volumes are known, even if their old copies are not */
}

void api_list_all_volumes(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (api_params(call, NULL, 0)) {
        reading_start(api, call, "", NULL, read_volumes);
    }
}

/* NULL: the task has failed. */
static const Fly__V1__VolumesReply *ask_hosts(struct task *task, struct session *session,
                                              const Fly__V1__ChangeVolumeRequest *request)
{
    return reading_call(task, session, &rpc_edge_change_volume, &request->base)
               ? (const Fly__V1__VolumesReply *)task->reply.message
               : NULL;
}

/* NULL: the task has failed, perhaps before. */
static const Fly__V1__HostVolume *only_volume(struct task *task, const Fly__V1__VolumesReply *reply)
{
    if (reply == NULL) {
        return NULL;
    }
    if (reply->n_volumes == 1) {
        return reply->volumes[0];
    }
    if (reply->n_volumes > 1) {
        task->status =
            failure_set(&task->failure, FLY_FAILED_PRECONDITION,
                        "several machines have a volume with this name: add machine to the body");
    } else if (reply->n_missing > 0 || (reply->n_unreachable > 0 && !reply->all_recorded)) {
        task->status =
            failure_set(&task->failure, FLY_UNAVAILABLE, "no reachable host reports this volume");
    } else {
        reading_fail_missing(task, "there is no volume with this name");
    }
    return NULL;
}

/* Makes the name of a lost volume new again. */
static void give_up(struct task *task, struct session *session,
                    Fly__V1__ChangeVolumeRequest *request)
{
    struct reading *reading = task->user;

    request->change = FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE;
    task->once = true;
    const Fly__V1__VolumesReply *reply = ask_hosts(task, session, request);
    if (reply != NULL && reply->n_missing > 0) {
        task->status = failure_set(&task->failure, FLY_FAILED_PRECONDITION,
                                   "an app mounts the volume: destroy the app first");
    } else if (reply != NULL) {
        reading->result = json_pack("{s:b}", "accepted", true);
    }
}

static void delete_volume(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__ChangeVolumeRequest request = FLY__V1__CHANGE_VOLUME_REQUEST__INIT;
    char machine[FLY_NAME_SIZE];

    request.name = reading->name;
    request.subject = input_text(reading->body, "owner");
    request.machine = input_text(reading->body, "machine");
    const Fly__V1__VolumesReply *before = ask_hosts(task, session, &request);
    if (before != NULL && before->n_missing > 0 && !volume_is_away(before->missing[0])) {
        give_up(task, session, &request);
        return;
    }
    const Fly__V1__HostVolume *volume = only_volume(task, before);
    if (volume == NULL) {
        return;
    }
    (void)fly_copy_string(machine, sizeof machine, volume->machine);
    request.machine = machine;
    request.change = FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE;
    request.purge = json_is_true(json_object_get(reading->body, "purge"));
    task->once = true;
    volume = only_volume(task, ask_hosts(task, session, &request));
    if (volume != NULL && volume->failed[0] != '\0') {
        task->status = failure_set(&task->failure, FLY_FAILED_PRECONDITION, volume->failed);
    } else if (volume != NULL) {
        reading->result = json_pack("{s:b}", "accepted", true);
    }
}

void api_delete_volume(struct api *api, struct http_call *call, const char *rest)
{
    static const struct input_field fields[] = {{"owner", .type = INPUT_TEXT},
                                                {"machine", .type = INPUT_TEXT},
                                                {"purge", .type = INPUT_BOOLEAN}};
    json_t *body =
        api_params(call, NULL, 0) ? input_body(call, fields, FLY_ARRAY_COUNT(fields)) : NULL;

    if (body == NULL) {
        return;
    }
    if (strlen(rest) >= FLY_NAME_SIZE || !volume_name_ok(rest)) {
        api_refuse_input(call, "GET /v1/volumes lists the volumes", "this is not a volume's name");
    } else if (input_has(body, "owner") && !fly_name_ok(input_text(body, "owner"))) {
        api_refuse_input(call, "", "owner must be the name of a user");
    } else if (input_has(body, "machine") && !fly_name_ok(input_text(body, "machine"))) {
        api_refuse_input(call, "", "machine must be the name of a machine");
    } else {
        reading_start(api, call, rest, &(struct reading){.body = json_incref(body)}, delete_volume);
    }
    json_decref(body);
}

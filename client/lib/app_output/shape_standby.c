#include "client/lib/app_output/shape_standby.h"

#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/time.h"

const char *shape_sync_name(Fly__V1__StandbySync sync)
{
    if (sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_OFF) {
        return NULL;
    }
    return sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_CURRENT ? "synchronous" : "stale";
}

static json_t *shape_copy(const Fly__V1__VolumeCopy *copy)
{
    char time[FLY_TIME_TEXT_SIZE] = "";
    char expires[FLY_TIME_TEXT_SIZE] = "";
    json_t *lacks = json_array();

    if (copy->time_ms != 0) {
        fly_time_format(copy->time_ms, time);
    }
    if (copy->expires_ms != 0) {
        fly_time_format(copy->expires_ms, expires);
    }
    for (size_t i = 0; i < copy->n_lacks; i++) {
        (void)json_array_append_new(lacks, shape_text(copy->lacks[i]));
    }
    const bool knows_lead = copy->lead[0] != '\0' && strcmp(copy->lead, "unknown") != 0;
    return json_pack(
        "{s:o, s:b, s:o, s:o, s:b, s:I, s:I, s:o, s:o, s:o, s:o, s:o}", "machine",
        shape_text(copy->machine), "old", (int)copy->old, "time", shape_text_or_null(time),
        "age_ms", copy->time_ms != 0 ? json_integer(copy->age_ms) : json_null(), "age_estimated",
        (int)copy->age_estimated, "percent", (json_int_t)copy->percent, "size_bytes",
        (json_int_t)copy->size_bytes, "directory", shape_text(copy->directory), "lacks", lacks,
        "expires", shape_text_or_null(expires), "lead", shape_text_or_null(copy->lead), "lead_ms",
        knows_lead ? json_integer(copy->lead_ms) : json_null());
}

json_t *shape_volume_copies(Fly__V1__VolumeCopy *const *copies, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list, shape_copy(copies[i]));
    }
    return list;
}

json_t *shape_volume_group(const Fly__V1__VolumeGroup *group)
{
    json_t *volumes = json_array();

    for (size_t i = 0; i < group->n_volumes; i++) {
        (void)json_array_append_new(volumes, shape_text(group->volumes[i]));
    }
    return json_pack(
        "{s:o, s:o, s:o, s:b, s:b, s:I, s:o, s:o, s:o, s:o, s:o, s:I, s:I, s:o, s:b, s:b, s:o, "
        "s:{s:I, s:I, s:I}, s:s?}",
        "app", shape_text(group->app), "volumes", volumes, "primary", shape_text(group->machine),
        "reachable", (int)group->reachable, "writable", (int)group->writable, "epoch",
        (json_int_t)group->epoch, "state", shape_text(group->state), "cause",
        shape_text_or_null(group->cause), "machine", shape_text_or_null(group->standby_machine),
        "copy", group->standby != NULL ? shape_copy(group->standby) : json_null(), "other_copies",
        shape_volume_copies(group->others, group->n_others), "interval_ms",
        (json_int_t)group->interval_ms, "failover_s", (json_int_t)group->failover_s, "max_loss_ms",
        group->max_loss_ms != 0 ? json_integer(group->max_loss_ms) : json_null(), "failover_armed",
        (int)group->failover_armed, "failover_suspended", (int)group->failover_suspended,
        "move_failure", shape_text_or_null(group->move_failure), "last_round", "changed_bytes",
        (json_int_t)group->round_bytes, "sent_bytes", (json_int_t)group->round_sent_bytes,
        "duration_ms", (json_int_t)group->round_ms, "sync", shape_sync_name(group->sync));
}

json_t *shape_stranded_snapshots(const Fly__V1__ListStandbysReply *list, const char *owner,
                                 const char *volume)
{
    json_t *snapshots = json_array();
    char time[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; list != NULL && i < list->n_snapshots; i++) {
        const Fly__V1__StrandedSnapshot *s = list->snapshots[i];
        if (strcmp(s->owner, owner) == 0 && strcmp(s->volume, volume) == 0) {
            fly_time_format(s->time_ms, time);
            (void)json_array_append_new(
                snapshots, json_pack("{s:I, s:s, s:I, s:o, s:b}", "number", (json_int_t)s->number,
                                     "made_at", time, "bytes", (json_int_t)s->bytes, "machine",
                                     shape_text(s->machine), "in_standby", (int)s->in_standby));
        }
    }
    return snapshots;
}

#include "client/lib/app_output/shape_backup.h"

#include "client/lib/output/shape.h"
#include "proto/base/time.h"

static json_t *texts_of(const char *const *texts, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(array, shape_text(texts[i]));
    }
    return array;
}

json_t *shape_backup_abandoned(const Fly__V1__App *app)
{
    const Fly__V1__AppRestore *restore = app->restoring;

    return json_pack("{s:o,s:o,s:o,s:o,s:o}", "app", shape_text(app->name), "owner",
                     shape_text(app->owner), "backup", shape_text(restore->backup), "written",
                     texts_of((const char *const *)restore->written, restore->n_written), "pending",
                     texts_of((const char *const *)restore->pending, restore->n_pending));
}

json_t *shape_backup_settings(const Fly__V1__BackupSettings *s, const char *const *stored,
                              size_t count)
{
    if (s == NULL || s->repository == NULL || s->retention == NULL) {
        return json_null();
    }
    return json_pack(
        "{s:o,s:o,s:I,s:{s:I,s:I,s:I,s:I},s:o}", "repository", shape_text(s->repository->location),
        "node", shape_text_or_null(s->repository->node), "interval_s", (json_int_t)s->interval_s,
        "keep", "last", (json_int_t)s->retention->last, "daily", (json_int_t)s->retention->daily,
        "weekly", (json_int_t)s->retention->weekly, "monthly", (json_int_t)s->retention->monthly,
        "stored", texts_of(stored, count));
}

json_t *shape_backup_skipped(Fly__V1__BackupOmission *const *skipped, size_t count)
{
    json_t *texts = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(texts, shape_text(skipped[i]->text));
    }
    return texts;
}

static json_t *shape_run(const Fly__V1__BackupRun *run)
{
    if (run == NULL) {
        return json_null();
    }
    return json_pack(
        "{s:o,s:o,s:o,s:o,s:o,s:I,s:o}", "started_at", shape_time_or_null(run->started_ms),
        "ended_at", shape_time_or_null(run->ended_ms), "node", shape_text(run->node), "backup",
        shape_text_or_null(run->backup), "error", shape_text_or_null(run->error), "failures",
        (json_int_t)run->failures, "succeeded_at", shape_time_or_null(run->succeeded_ms));
}

json_t *shape_backup_status(const ProtobufCMessage *reply)
{
    const Fly__V1__BackupStatus *s = (const Fly__V1__BackupStatus *)reply;
    json_t *volumes = json_array();

    for (size_t i = 0; i < s->n_volumes; i++) {
        const Fly__V1__VolumeBackup *v = s->volumes[i];
        (void)json_array_append_new(
            volumes,
            json_pack("{s:o,s:o,s:o,s:o,s:o}", "name", shape_text(v->name), "owner",
                      shape_text(v->owner), "state", shape_text(v->state), "time",
                      shape_time_or_null(v->time_ms), "error", shape_text_or_null(v->error)));
    }
    return json_pack(
        "{s:b,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "enabled", s->enabled, "settings",
        shape_backup_settings(s->settings, (const char *const *)s->stored, s->n_stored), "last",
        shape_run(s->last), "running_on", shape_text_or_null(s->running_on), "next_at",
        shape_time_or_null(s->next_ms), "volumes", volumes, "skipped",
        shape_backup_skipped(s->skipped, s->n_skipped), "one_by_one",
        shape_backup_skipped(s->one_by_one, s->n_one_by_one), "now", shape_time_or_null(s->now_ms));
}

json_t *shape_backup_result(const Fly__V1__BackupJob *job)
{
    json_t *result = json_loads(job->result, 0, NULL);

    if (!json_is_object(result)) {
        json_decref(result);
        result = json_object();
    }
    if (job->exit_code != 0 && json_object_get(result, "error") == NULL) {
        struct failure failure = {0};
        (void)failure_set(&failure, FLY_UNAVAILABLE, job->error);
        (void)json_object_update_new(result, shape_error(&failure));
        failure_fini(&failure);
    }
    return result;
}

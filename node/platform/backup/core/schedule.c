#include "node/platform/backup/core/schedule.h"

#include <string.h>

#include "proto/base/timeline.h"

enum { GRACE_MS = 3600000, DOUBLINGS_MAX = 20, PARTIAL_TRIES = 3, REST_MS = 5000 };

int64_t backup_next_version(int64_t version, int64_t now_ms)
{
    return now_ms > version ? now_ms : version + 1;
}

int64_t backup_settings_version(const Fly__V1__BackupSettings *settings)
{
    return settings != NULL ? settings->changed_ms : 0;
}

int64_t backup_report_version(const Fly__V1__BackupReport *report)
{
    if (report == NULL || report->run == NULL) {
        return 0;
    }
    return report->version != 0 ? report->version : report->run->started_ms;
}

const Fly__V1__BackupReport *backup_valid_report(const Fly__V1__BackupSettings *settings,
                                                 const Fly__V1__BackupReport *report)
{
    return settings != NULL && report != NULL && report->run != NULL &&
                   strcmp(settings->repository_id, report->repository_id) == 0
               ? report
               : NULL;
}

static int64_t next_after(const Fly__V1__BackupSettings *settings, const Fly__V1__BackupRun *run)
{
    const uint32_t doublings = run->failures < DOUBLINGS_MAX ? run->failures : DOUBLINGS_MAX;
    const int64_t regular_ms = run->started_ms + settings->interval_s * INT64_C(1000);
    const int64_t retry_ms = run->ended_ms + ((int64_t)BACKUP_RETRY_MS << doublings) / 2;
    /* Each repeat of a partial backup pauses the healthy volumes again. */
    const bool retries =
        run->failures > 0 && (run->backup[0] == '\0' || run->failures < PARTIAL_TRIES);
    const int64_t next_ms = retries && retry_ms < regular_ms ? retry_ms : regular_ms;

    /* If backups take longer than the interval, a waiting restore must still get its turn. */
    return next_ms > run->ended_ms + REST_MS ? next_ms : run->ended_ms + REST_MS;
}

/* The age of the last backup is unknown, so the next one comes soon. It does not come at once,
 * because two holders whose clocks disagree would then make one backup after the other. */
static int64_t replan(const struct backup_view *v, int64_t now_ms)
{
    const int64_t interval_ms = v->settings->interval_s * INT64_C(1000);
    const int64_t wait_ms = interval_ms < BACKUP_REPLAN_MS ? interval_ms : BACKUP_REPLAN_MS;
    const int64_t next_ms = now_ms - v->held_ms + wait_ms;

    return next_ms > 0 ? next_ms : 1;
}

int64_t backup_next_ms(const struct backup_view *v, int64_t now_ms)
{
    const Fly__V1__BackupSettings *settings = v->settings;

    if (settings == NULL || settings->repository == NULL) {
        return 0;
    }
    if (backup_valid_report(settings, v->report) == NULL) {
        /* A setup plans the first backup at most one interval ahead. */
        const int64_t set_up_ms = settings->first_ms - settings->interval_s * INT64_C(1000);
        return timeline_is_ahead(set_up_ms, now_ms) ? replan(v, now_ms) : settings->first_ms;
    }
    const Fly__V1__BackupRun *run = v->report->run;
    if (timeline_is_ahead(run->started_ms, now_ms) || timeline_is_ahead(run->ended_ms, now_ms)) {
        return replan(v, now_ms);
    }
    return next_after(settings, run);
}

bool backup_is_due(const struct backup_view *v, int64_t now_ms)
{
    const int64_t next_ms = backup_next_ms(v, now_ms);
    const Fly__V1__BackupReport *report = backup_valid_report(v->settings, v->report);

    if (next_ms == 0 || now_ms < next_ms || !v->informed || v->busy) {
        return false;
    }
    if (v->settings->repository->node[0] != '\0') {
        return strcmp(v->settings->repository->node, v->node) == 0;
    }
    return v->rank == (report != NULL ? report->run->failures : 0) % v->holders;
}

void backup_count_run(Fly__V1__BackupRun *run, const Fly__V1__BackupReport *before)
{
    const bool failed = run->error[0] != '\0';

    run->failures = failed ? (before != NULL ? before->run->failures : 0) + 1 : 0;
    run->succeeded_ms = !failed ? run->started_ms : before != NULL ? before->run->succeeded_ms : 0;
}

const char *backup_volume_state(const Fly__V1__BackupSettings *settings,
                                const Fly__V1__VolumeBackup *volume, int64_t now_ms)
{
    if (volume != NULL && volume->error[0] != '\0') {
        return "failed";
    }
    if (settings == NULL || volume == NULL || volume->time_ms == 0) {
        return "missing";
    }
    if (timeline_is_ahead(volume->time_ms, now_ms)) { /* its age is unknown */
        return "old";
    }
    return now_ms - volume->time_ms > settings->interval_s * INT64_C(2000) + GRACE_MS ? "old"
                                                                                      : "ok";
}

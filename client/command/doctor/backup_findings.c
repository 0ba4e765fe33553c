#include "client/command/doctor/backup_findings.h"

#include <string.h>

#include "client/cli/print.h"
#include "client/lib/output/action.h"
#include "fly/v1/backups.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/timeline.h"

enum { TEXT_SIZE = 512, OVERDUE_MS = 3600000 };

struct findings {
    const Fly__V1__BackupStatus *status;
    struct doctor *doctor;
    size_t problems;
};

static bool is_overdue(const Fly__V1__BackupStatus *s)
{
    return s->running_on[0] == '\0' && s->now_ms > s->next_ms + OVERDUE_MS;
}

/* Whether the next backup can be expected to copy a new volume. */
static bool is_on_schedule(const Fly__V1__BackupStatus *s)
{
    return s->enabled && (s->last == NULL || s->last->failures == 0) && !is_overdue(s);
}

static void check_volume(struct findings *f, const char *owner, const char *name,
                         const Fly__V1__VolumeBackup *backup)
{
    const char *state = backup != NULL ? backup->state : "missing";
    char age[COMMAND_AGE_TEXT] = "";
    char text[TEXT_SIZE];
    struct finding finding = {
        .code = FINDING_BACKUP_OLD, .subject = name, .summary = text, .fix = "flyrpc backup now"};

    if (strcmp(state, "ok") == 0) {
        return;
    }
    if (strcmp(state, "missing") == 0 && is_on_schedule(f->status)) {
        (void)snprintf(text, sizeof text, "volume %s of %s waits for its first backup", name,
                       owner);
        doctor_pass(f->doctor, "backups", text);
        return;
    }
    if (backup == NULL || strcmp(state, "missing") == 0) {
        (void)snprintf(text, sizeof text, "volume %s of %s has no backup", name, owner);
        finding.code = FINDING_BACKUP_MISSING;
    } else if (strcmp(state, "old") == 0 && backup->time_ms > f->status->now_ms) {
        command_age_text((uint64_t)(backup->time_ms - f->status->now_ms), age);
        (void)snprintf(
            text, sizeof text,
            "the backup of volume %s of %s is dated %s in the future, so its age is unknown", name,
            owner, age);
    } else if (strcmp(state, "old") == 0) {
        command_age_text((uint64_t)(f->status->now_ms - backup->time_ms), age);
        (void)snprintf(text, sizeof text, "the backup of volume %s of %s is %s old", name, owner,
                       age);
    } else {
        (void)snprintf(text, sizeof text, "the last backup of volume %s of %s failed: %s", name,
                       owner, backup->error);
        finding.code = FINDING_BACKUP_FAILED;
        finding.fix = "fix the cause, then run flyrpc backup now";
    }
    f->problems++;
    if (!f->status->enabled) {
        finding.action = ACTION_SET_UP_BACKUPS;
        finding.fix = "flyrpc backup setup REPOSITORY";
    }
    doctor_add(f->doctor, &finding);
}

static const Fly__V1__VolumeBackup *find_backup(const Fly__V1__BackupStatus *status,
                                                const Fly__V1__HostVolume *v)
{
    for (size_t i = 0; i < status->n_volumes; i++) {
        const Fly__V1__VolumeBackup *backup = status->volumes[i];
        if (strcmp(backup->owner, v->subject) == 0 && strcmp(backup->name, v->name) == 0) {
            return backup;
        }
    }
    return NULL;
}

static bool is_listed(const Fly__V1__VolumesReply *found, const Fly__V1__VolumeBackup *backup)
{
    for (size_t i = 0; i < found->n_volumes; i++) {
        const Fly__V1__HostVolume *v = found->volumes[i];
        if (strcmp(backup->owner, v->subject) == 0 && strcmp(backup->name, v->name) == 0) {
            return true;
        }
    }
    return false;
}

/* A volume that no host lists has been removed, unless its host is absent. */
static void check_volumes(struct findings *f, const Fly__V1__VolumesReply *found)
{
    for (size_t i = 0; i < found->n_volumes; i++) {
        const Fly__V1__HostVolume *v = found->volumes[i];
        check_volume(f, v->subject, v->name, find_backup(f->status, v));
    }
    for (size_t i = 0; i < f->status->n_volumes; i++) {
        const Fly__V1__VolumeBackup *backup = f->status->volumes[i];
        if (!is_listed(found, backup) && (found->n_unreachable > 0 || backup->error[0] != '\0')) {
            check_volume(f, backup->owner, backup->name, backup);
        }
    }
}

/* Nodes' clocks differ a little, so only a date that is far ahead is a problem. */
static void report_future_date(struct findings *f)
{
    const int64_t started_ms = f->status->last->started_ms;
    char ahead[COMMAND_AGE_TEXT];
    char text[TEXT_SIZE];

    command_age_text((uint64_t)(started_ms - f->status->now_ms), ahead);
    (void)snprintf(text, sizeof text, "the last backup is complete, but dated %s in the future",
                   ahead);
    if (timeline_is_ahead(started_ms, f->status->now_ms)) {
        doctor_put(f->doctor, FINDING_BACKUP_MISDATED, NULL, text,
                   "check the nodes' clocks, then run flyrpc backup now");
    } else {
        doctor_pass(f->doctor, "backups", text);
    }
}

static void check_schedule(struct findings *f)
{
    const Fly__V1__BackupStatus *s = f->status;
    char age[COMMAND_AGE_TEXT];
    char text[TEXT_SIZE];

    if (s->last != NULL && s->last->failures > 0) {
        (void)snprintf(text, sizeof text, "the last backup failed: %s", s->last->error);
        doctor_put(f->doctor, FINDING_BACKUP_FAILED, NULL, text,
                   "fix the cause, then run flyrpc backup now");
        doctor_alert(f->doctor, "backup:cluster");
    } else if (is_overdue(s)) {
        command_age_text((uint64_t)(s->now_ms - s->next_ms), age);
        (void)snprintf(text, sizeof text, "a backup has been due for %s", age);
        doctor_put(f->doctor, FINDING_BACKUP_OVERDUE, NULL, text,
                   "start the repository's node, then run flyrpc backup now");
        doctor_alert(f->doctor, "backup:cluster");
    } else if (s->last != NULL && s->last->started_ms > s->now_ms) {
        report_future_date(f);
    } else if (f->problems == 0 && s->last != NULL) {
        command_age_text((uint64_t)(s->now_ms - s->last->started_ms), age);
        (void)snprintf(text, sizeof text, "the last backup is complete, and %s old", age);
        doctor_pass(f->doctor, "backups", text);
    } else if (f->problems == 0) {
        doctor_pass(f->doctor, "backups", "the first backup is scheduled");
    }
    if (s->n_skipped > 0) {
        (void)snprintf(text, sizeof text, "backups skip %.400s%s", s->skipped[0]->text,
                       s->n_skipped > 1 ? ", and more: see flyrpc backup status" : "");
        doctor_pass(f->doctor, "backups", text);
    }
}

void doctor_check_backups(struct doctor *d)
{
    struct command *command = d->command;
    const Fly__V1__VolumesRequest ask_volumes = FLY__V1__VOLUMES_REQUEST__INIT;
    const Fly__V1__BackupStatusRequest ask_status = FLY__V1__BACKUP_STATUS_REQUEST__INIT;
    struct rpc_reply volumes = {0};
    struct rpc_reply status = {0};
    struct failure failure = {0};
    char text[TEXT_SIZE];

    const bool listed =
        command_try(command, &rpc_edge_volumes, &ask_volumes.base, &volumes, NULL) == FLY_OK;
    const Fly__V1__VolumesReply *found = (const Fly__V1__VolumesReply *)volumes.message;
    if (command_try(command, &rpc_backups_status, &ask_status.base, &status, &failure) == FLY_OK) {
        struct findings f = {(const Fly__V1__BackupStatus *)status.message, d, 0};
        if (listed) {
            check_volumes(&f, found);
        }
        if (f.status->enabled) {
            check_schedule(&f);
        }
    } else {
        (void)snprintf(text, sizeof text, "cannot read the state of the backups: %.400s",
                       failure.message);
        doctor_put_incomplete(d, "backups", text, "start a node that holds the cluster's keys");
        doctor_unknown(d, "backup:");
    }
    failure_fini(&failure);
    rpc_reply_fini(&status);
    rpc_reply_fini(&volumes);
}

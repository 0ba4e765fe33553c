#include "client/command/doctor/doctor_old_copies.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/app_output/old_copy.h"
#include "fly/v1/backups.rpc.h"
#include "proto/base/time.h"
#include "proto/model/cause.h"

/* The machine comes first, so that one prefix covers the copies of a host that does not answer. */
#define ALERT_PREFIX "old_copy:"

static void advise_on_rescue(const Fly__V1__VolumeGroup *g, const Fly__V1__VolumeCopy *copy,
                             char out[static DOCTOR_TEXT_SIZE])
{
    (void)snprintf(out, DOCTOR_TEXT_SIZE,
                   "move it to the trash: flyrpc volume remove %.63s --old --machine %.63s; to "
                   "keep its data, then: flyrpc trash restore ID --name NAME",
                   g->volumes[0], copy->machine);
}

static void look_at_lead(struct doctor *d, const Fly__V1__VolumeGroup *g,
                         const Fly__V1__VolumeCopy *copy)
{
    char lead[OLD_COPY_TEXT_SIZE];
    char fix[DOCTOR_TEXT_SIZE];

    if (!old_copy_needs_owner(copy)) {
        return;
    }
    advise_on_rescue(g, copy, fix);
    doctor_put(d, FINDING_OLD_COPY_AHEAD, g->volumes[0],
               doctor_text(d, "the old copy of volume %.63s of %.63s on %.63s %s", g->volumes[0],
                           g->owner, copy->machine, old_copy_describe(copy, lead)),
               fix);
    doctor_alert(d, ALERT_PREFIX "%s/%s/%s", copy->machine, g->owner, g->volumes[0]);
}

bool doctor_standby_lacks_space(const Fly__V1__VolumeGroup *g)
{
    return g->cause_kind == CAUSE(STANDBY_NO_SPACE);
}

static void look_at_space(struct doctor *d, const Fly__V1__VolumeGroup *g,
                          const Fly__V1__VolumeCopy *copy)
{
    char size[FLY_TIME_TEXT_SIZE];
    char fix[DOCTOR_TEXT_SIZE];

    if (strcmp(copy->machine, g->standby_machine) != 0 || !doctor_standby_lacks_space(g)) {
        return;
    }
    fly_size_format(copy->size_bytes, size);
    (void)snprintf(fix, sizeof fix,
                   "choose another host: flyrpc volume standby %.63s --to MACHINE; or delete the "
                   "old copy for good: flyrpc volume remove %.63s --old --machine %.63s --purge",
                   g->volumes[0], g->volumes[0], copy->machine);
    doctor_put(d, FINDING_STANDBY_BLOCKED, g->volumes[0],
               doctor_text(d,
                           "an old copy of %s blocks the standby of volume %.63s of %.63s: %.63s "
                           "has too little disk space for both",
                           size, g->volumes[0], g->owner, copy->machine),
               fix);
}

static int64_t backup_time_ms(const Fly__V1__BackupStatus *status, const char *owner,
                              const char *volume)
{
    for (size_t i = 0; i < status->n_volumes; i++) {
        const Fly__V1__VolumeBackup *backup = status->volumes[i];
        if (strcmp(backup->owner, owner) == 0 && strcmp(backup->name, volume) == 0) {
            return backup->time_ms <= status->now_ms ? backup->time_ms : 0;
        }
    }
    return 0;
}

/* Whether each volume of the group is known to have a backup from after that time. */
static bool has_later_backup(struct doctor *d, const Fly__V1__VolumeGroup *g, int64_t time_ms)
{
    const Fly__V1__BackupStatusRequest request = FLY__V1__BACKUP_STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    bool is_later = time_ms != 0 && command_try(d->command, &rpc_backups_status, &request.base,
                                                &reply, NULL) == FLY_OK;

    for (size_t i = 0; is_later && i < g->n_volumes; i++) {
        is_later = backup_time_ms((const Fly__V1__BackupStatus *)reply.message, g->owner,
                                  g->volumes[i]) > time_ms;
    }
    rpc_reply_fini(&reply);
    return is_later;
}

/* An old copy may be newer than the last backup. A power cut can lose the time of its last write,
 * so the time at which it was set aside counts too. */
static void look_at_last_resort(struct doctor *d, const Fly__V1__VolumeGroup *g,
                                const Fly__V1__VolumeCopy *copy)
{
    char time[FLY_TIME_TEXT_SIZE];
    char fix[DOCTOR_TEXT_SIZE];

    if (g->reachable || (g->standby != NULL && g->standby->time_ms != 0) ||
        has_later_backup(d, g,
                         copy->written_ms > copy->time_ms ? copy->written_ms : copy->time_ms)) {
        return;
    }
    fly_time_format(copy->written_ms != 0 ? copy->written_ms : copy->time_ms, time);
    advise_on_rescue(g, copy, fix);
    doctor_put(d, FINDING_ONLY_OLD_COPY_LEFT, g->volumes[0],
               doctor_text(d,
                           "volume %.63s of %.63s is unreachable and has no usable standby, but "
                           "%.63s has an old copy, %s at %s, which may be newer than your backup",
                           g->volumes[0], g->owner, copy->machine,
                           copy->written_ms != 0 ? "last written" : "set aside", time),
               fix);
}

void doctor_check_old_copies(struct doctor *d, const Fly__V1__ListStandbysReply *list)
{
    if (list == NULL) {
        doctor_unknown(d, ALERT_PREFIX);
        return;
    }
    for (size_t i = 0; i < list->n_unreachable; i++) {
        doctor_unknown(d, ALERT_PREFIX "%s/", list->unreachable[i]);
    }
    for (size_t i = 0; i < list->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = list->groups[i];
        for (size_t k = 0; g->n_volumes > 0 && k < g->n_others; k++) {
            if (g->others[k]->old && g->others[k]->size_bytes != 0) {
                look_at_lead(d, g, g->others[k]);
                look_at_space(d, g, g->others[k]);
                look_at_last_resort(d, g, g->others[k]);
            }
        }
    }
}

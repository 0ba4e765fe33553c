/*
 * restore - puts one volume, one app or everything in a backup into the cluster.
 *
 * It first reads all the data that it needs, so a damaged repository changes nothing. Each volume
 * and each app then appears atomically, and an app only after its volumes. Meanwhile, the app's
 * record keeps it from starting, and lets a later restore continue with the same backup.
 */
#ifndef FLY_CLIENT_BACKUP_RESTORE_H
#define FLY_CLIENT_BACKUP_RESTORE_H

#include "client/backup/repository.h"
#include "fly/v1/machines_file.pb-c.h"
#include "fly/v1/standby.pb-c.h"
#include "proto/model/app/databases.h"
#include "proto/model/summary/stored.h"

/* An app whose volumes the restore writes. */
struct restore_hold {
    const Fly__V1__App *app; /* its record before the restore; the app need not exist */
    Fly__V1__AppRestore progress;
    bool recorded; /* the cluster may have stored `progress` */
    bool stopped;  /* this job has asked the app to stop */
    bool doubtful; /* a volume whose import failed may have been written */
    bool failed;
    bool has_databases; /* `progress` includes the volumes of the app's databases */
    bool ended;
};

struct restoring {
    struct backup_job *job;
    const struct backup_snapshot *backup;
    const Fly__V1__BackupManifest *manifest;
    Fly__V1__BackupManifest plan;       /* the apps, volumes and queues that are to be restored */
    bool *volume_tried;                 /* for each volume of the plan */
    struct database_list databases;     /* in the manifest: those that are restored with the app */
    bool restores_machines_file;        /* over the version that `plan` names */
    struct restored_machine **machines; /* that it closes, cordons or books */
    size_t n_machines;
    bool has_planned_machines;
    /* The cluster, before the restore: */
    const Fly__V1__ListAppsReply *apps;
    const Fly__V1__App **records; /* of these apps, and of the backup's apps that do not exist */
    size_t n_records;
    const Fly__V1__ListMachinesReply *hosts;
    const Fly__V1__WorkReply *queues;
    const Fly__V1__VolumesReply *volumes;
    Fly__V1__VolumesReply placed; /* the volumes that this restore has written */
    struct restore_hold **holds;
    size_t n_holds;
    struct summary_stored *summaries; /* for each app of the plan */
    json_t *restored;                 /* arrays of texts */
    json_t *problems;
};

/* restore_notes.c */
void restore_done(struct restoring *r, const char *kind, const char *name, const char *owner);
/* Notes the job's error as the reason why this was not restored. Always false. */
bool restore_problem(struct restoring *r, const char *kind, const char *name, const char *owner);
/* Tells the user what the restore will not do as they may expect. Also in a dry run. */
void restore_note(struct restoring *r, const char *text);
/* In the cluster; NULL: there is none. */
const Fly__V1__App *restore_find_app(const struct restoring *r, const char *owner,
                                     const char *name);
/* Whether the user must agree before `saved` replaces `live`, which may be NULL. A release replaces
 * the values that were saved after a failed deploy without a question. */
bool restore_overwrites(const Fly__V1__App *saved, const Fly__V1__App *live);
const Fly__V1__HostVolume *restore_find_volume(const struct restoring *r, const char *owner,
                                               const char *name);
const Fly__V1__WorkQueue *restore_find_queue(const struct restoring *r, const char *name);
/* The record from the backup, if the plan has the app; otherwise NULL. */
const Fly__V1__App *restore_find_planned(const struct restoring *r, const Fly__V1__App *app);
/* The present record, whether the app exists or not. NULL: the call failed. */
const Fly__V1__App *restore_read_record(struct restoring *r, const Fly__V1__App *app);
/* NULL: the slice has no host, or has been given up. */
const Fly__V1__Machine *restore_find_host(const struct restoring *r, uint32_t slice);

/* machines_file.c. True: the backup's file would replace another one. */
bool restore_plan_machines_file(struct restoring *r);
void restore_teams(struct restoring *r);
void restore_machines_file(struct restoring *r);

/* restore_holdings.c. Fills in `machines` from the rows of the backup's file. */
bool restore_plan_holdings(struct restoring *r, Fly__V1__MachineRow *const *rows, size_t count);
/* The cluster keeps its own file, so the restore adds no machine. */
void restore_drop_new_machines(struct restoring *r);
void restore_note_holdings(struct restoring *r);
/* Precedes the machines file. */
bool restore_close_machines(struct restoring *r);
/* Follows it, and notes the outcome. */
void restore_bookings(struct restoring *r);

/* restore_resume.c. The first two look at the unfinished restores that the request is about. */
bool restore_continues(const struct restoring *r, const Fly__V1__App *record);
/* Whether such a restore has yet to write the volume, or with `app`, to deploy that app. */
bool restore_is_pending(const struct restoring *r, const char *owner, const char *volume,
                        const char *app);
/* Fills in `records`. Without --from, changes `backup` to that of an unfinished restore. */
bool restore_find_unfinished(struct restoring *r, const struct backup_catalog *catalog);
/* Fills in `holds` for the plan. False: the plan would mix two backups in one app. */
bool restore_plan_holds(struct restoring *r);

/* restore_obstacles.c. False: the plan must not be carried out. */
bool restore_check_obstacles(struct restoring *r);
/* False: a volume of this app from the backup now belongs to another app. */
bool restore_check_sharing(struct restoring *r, const Fly__V1__App *app);
/* Another app in the cluster that has the volume as its own; NULL: there is none. */
const Fly__V1__App *restore_find_claimant(const struct restoring *r, const Fly__V1__App *app,
                                          const char *volume);
/* The volume's group before the restore; NULL: it had no standby. */
const Fly__V1__AppStandby *restore_find_standby(const struct restoring *r,
                                                const Fly__V1__SavedVolume *v);
/* The volume's group as it is now. NULL: the call failed. */
const Fly__V1__ListStandbysReply *restore_read_group(struct restoring *r,
                                                     const Fly__V1__SavedVolume *v);

/* restore_databases.c. The catalog borrows the manifest. */
struct app_catalog restore_catalog(const Fly__V1__BackupManifest *manifest);
/* Fills in `databases` for the app that the request names, and notes those that stay. */
void restore_choose_databases(struct restoring *r, const Fly__V1__App *app);
bool restore_includes_database(const struct restoring *r, const Fly__V1__App *app);
/* Whether one of `databases` mounts the volume. */
bool restore_includes_volume(const struct restoring *r, const Fly__V1__SavedVolume *v);

/* restore_copy.c. Replaces the manifest and the job's request with those of the copy. `live`
 * is the cluster's record for the copy's name. */
bool restore_make_copy(struct restoring *r, const Fly__V1__SavedApp *saved,
                       const Fly__V1__App *live);

/* restore_waits.c */
bool restore_await_stop(struct backup_job *job, const Fly__V1__App *app);
/* Does nothing if the app has no rollout. */
bool restore_cancel_rollout(struct restoring *r, const Fly__V1__App *app);
/* Until the volume's host no longer tracks it for a standby. */
bool restore_await_release(struct restoring *r, const Fly__V1__SavedVolume *v);

/* restore_holds.c. NULL: the app has no hold. */
struct restore_hold *restore_find_hold(const struct restoring *r, const Fly__V1__App *app);
bool restore_hold_awaits(const struct restore_hold *h, const Fly__V1__SavedVolume *v);
/* Before a volume is written: keeps its apps from starting. `stops`: and stops its users. */
bool restore_hold_apps(struct restoring *r, const Fly__V1__SavedVolume *v, bool stops);
enum restore_outcome { RESTORE_WRITTEN, RESTORE_UNCHANGED, RESTORE_DOUBTFUL };
/* Afterwards: records the outcome, and starts the apps whose data is of one time. */
void restore_release_apps(struct restoring *r, const Fly__V1__SavedVolume *v,
                          enum restore_outcome outcome);
/* At the end: does the same for all apps, and notes those that must stay stopped. */
void restore_end_holds(struct restoring *r);

/* restore_settings.c. The settings that the app gets beside its release. They borrow from both
 * records. Also marks the services of `saved` as stopped, or not, as they are today. */
Fly__V1__App restore_settings(const struct restoring *r, const Fly__V1__App *saved,
                              const Fly__V1__App *live);
/* Narrows the saved app's current release to the audiences of the app in the cluster. With `says`,
 * notes name the ports that stay closed or open again. */
void restore_keep_audience(struct restoring *r, const Fly__V1__SavedApp *saved, bool says);
/* Whether the backup comes from another cluster with a limit of automatic ports that this one
 * lacks.
 */
bool restore_lacks_limit(const struct restoring *r);
void restore_note_settings(struct restoring *r, const Fly__V1__App *saved,
                           const Fly__V1__App *live);

/* restore_domains.c. The first names the domains that return, and those that cannot. */
void restore_note_domains(struct restoring *r);
void restore_domains(struct restoring *r);
/* Whether a password in the backup closes the app's own addresses, which are open without it. */
bool restore_has_password(const struct restoring *r, const Fly__V1__App *app);
/* Restores the app's domains that have a password. False: the job's error says why not. */
bool restore_passwords(struct restoring *r, const Fly__V1__App *app);

/* restore_plan.c: chooses the backup and fills in `plan`. Changes nothing. */
bool restore_plan(struct restoring *r);

/* restore_volumes.c. Restores a volume of the plan, and notes the outcome. A volume that exists is
 * replaced where it is, while its apps are stopped. `slice` 0: any host. */
bool restore_volume(struct restoring *r, size_t index, uint32_t slice);

/* Sends each process whose host was given up to the host that now has all of its volumes. This is
 * for the apps that the request concerns and that the plan does not replace. Notes the outcome. */
void restore_rehome(struct restoring *r);

/* restore_summary.c. Shows what the plan changes, and adds that to the result. */
void restore_summarise(struct restoring *r);
/* For the history of an app of the plan. */
Fly__V1__AppSummary *restore_summary_of(const struct restoring *r, const Fly__V1__SavedApp *saved);

/* restore_apps.c. With its volumes, and the databases that the plan includes. Notes the outcome. */
void restore_app(struct restoring *r, const Fly__V1__SavedApp *saved);

/* restore_releases.c: stores the workloads on a host, and uploads the files that no host has. */
bool restore_releases(struct restoring *r, const Fly__V1__SavedApp *saved,
                      Fly__V1__Workload *const *workloads, size_t count, uint32_t slice);

/* restore_secrecy.c. `workloads` are those of the release that replaces the one of `live`. */
void restore_keep_hidden(struct restoring *r, const Fly__V1__App *live,
                         Fly__V1__Workload *const *workloads, size_t count);

/* restore_queues.c. Notes the outcome. */
void restore_queue(struct restoring *r, const Fly__V1__SavedQueue *saved);

bool backup_restore(struct backup_job *job);

#endif

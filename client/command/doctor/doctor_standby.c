#include "client/command/doctor/doctor_standby.h"

#include <stdio.h>
#include <string.h>

#include "client/command/doctor/doctor_old_copies.h"
#include "client/lib/app_output/shape_app.h"
#include "fly/v1/standby.rpc.h"
#include "proto/model/cause.h"

#define ALERT_KEY "standby:%s/%s"
#define BEHIND_KEY "behind:%s/%s"

static void advise(const Fly__V1__VolumeGroup *g, bool is_silent, char out[static DOCTOR_TEXT_SIZE])
{
    const char *first = "see flyrpc volume list";

    if (is_silent) {
        first = "start the standby's host, wait ten minutes for a spare host to replace it";
    } else if (doctor_standby_lacks_space(g)) {
        first = "free disk space on the standby's host, where the trash may hold an old copy "
                "(flyrpc trash list)";
    } else if (g->cause_kind == CAUSE(VOLUME_MISSING)) {
        (void)snprintf(out, DOCTOR_TEXT_SIZE,
                       "mount the disk that has the volume on %.63s, or use the standby: flyrpc "
                       "volume promote %.63s --force",
                       g->machine, g->volumes[0]);
        return;
    }
    (void)snprintf(out, DOCTOR_TEXT_SIZE,
                   "%s, or choose another host: flyrpc volume standby %.63s --to MACHINE", first,
                   g->volumes[0]);
}

static void look_at_group(struct doctor *d, const Fly__V1__VolumeGroup *g)
{
    const bool is_silent = strcmp(g->state, "unknown") == 0;
    const bool is_behind = strcmp(g->state, "behind") == 0 && g->standby != NULL &&
                           g->standby->age_ms > g->max_loss_ms;
    const bool fails = strcmp(g->state, "copying") == 0 && g->cause[0] != '\0';
    char fix[DOCTOR_TEXT_SIZE];

    if (!g->reachable || (!is_silent && !is_behind && !fails)) {
        if (!g->reachable || strcmp(g->state, "current") != 0) {
            doctor_unknown(d, ALERT_KEY, g->owner, g->app);
        }
        return;
    }
    const char *state = is_behind ? "behind" : "incomplete";
    const char *cause = is_silent ? "" : g->cause;
    advise(g, is_silent, fix);
    doctor_add(d, &(struct finding){.code = FINDING_STANDBY_FAULT,
                                    .subject = g->volumes[0],
                                    .target = g->app,
                                    .summary = doctor_text(
                                        d, "the standby of volume %.63s of %.63s is %s%s%.200s",
                                        g->volumes[0], g->owner, is_silent ? "unreachable" : state,
                                        cause[0] != '\0' ? ": " : "", cause),
                                    .fix = fix});
    doctor_alert(d, ALERT_KEY, g->owner, g->app);
}

void doctor_check_standbys(struct doctor *d)
{
    const Fly__V1__ListStandbysRequest request = FLY__V1__LIST_STANDBYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const Fly__V1__ListStandbysReply *found =
        command_try(d->command, &rpc_standby_list, &request.base, &reply, NULL) == FLY_OK
            ? (const Fly__V1__ListStandbysReply *)reply.message
            : NULL;

    for (size_t i = 0; found != NULL && i < found->n_groups; i++) {
        if (found->groups[i]->n_volumes > 0 && found->groups[i]->interval_ms != 0) {
            look_at_group(d, found->groups[i]);
        }
    }
    if (found == NULL) {
        doctor_unknown(d, "standby:");
    }
    doctor_check_old_copies(d, found);
    rpc_reply_fini(&reply);
}

/* The app's own alert may have been sent before the cluster knew that the failover cannot come. */
static void check_waiting(struct doctor *d, const Fly__V1__App *app,
                          const Fly__V1__AppSurvival *survival)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (entry->failover_s != 0 && (entry->fence != 0 || entry->primary_unheard) &&
            entry->leader[0] == '\0' && strcmp(entry->volumes[0], survival->promotable) == 0) {
            doctor_put(
                d, FINDING_FAILOVER_WAITS, app->name,
                doctor_text(d, "%.63s waits: %s", app->name, survival->cause),
                entry->standby_unfit
                    ? "start or repair the volume's host to lose nothing, or let the standby's "
                      "host run the app"
                    : "start or repair the volume's host to lose nothing, or run that command");
            doctor_alert(d, "app:%s/%s/%s", app->owner, app->name, survival->promotable);
        }
    }
}

/* The alert ends only when the app survives again, or no longer has failover. */
static void check_lag(struct doctor *d, const Fly__V1__App *app,
                      const Fly__V1__AppSurvival *survival)
{
    bool has_failover = false;
    bool is_suspended = false;

    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        has_failover = has_failover || (entry->failover_s != 0 && entry->leader[0] == '\0');
        is_suspended = is_suspended || entry->suspended;
    }
    if (!has_failover || survival->survives) {
        return;
    }
    if (survival->behind[0] == '\0') {
        doctor_unknown(d, BEHIND_KEY, app->owner, app->name);
        return;
    }
    const bool is_stale = survival->sync == FLY__V1__STANDBY_SYNC__STANDBY_SYNC_STALE;
    char replace_host[DOCTOR_TEXT_SIZE];
    (void)snprintf(replace_host, sizeof replace_host,
                   "the standby's host does not answer: start it, or choose another host: "
                   "flyrpc volume standby %.63s --to MACHINE",
                   survival->behind);
    doctor_put(
        d, FINDING_STANDBY_BEHIND, app->name,
        doctor_text(d,
                    "%.63s would not survive the loss of its host, because the standby of "
                    "volume %.63s is %s",
                    app->name, survival->behind, is_stale ? "stale" : "behind"),
        is_suspended
            ? "a standby is synchronous and fails over only with a quorum of three machines: add "
              "one with flyrpc machines add, or see flyrpc cluster store"
        : survival->behind_is_absent
            ? replace_host
            : "keep that host running until the standby has caught up: see flyrpc volume list");
    doctor_alert(d, BEHIND_KEY, app->owner, app->name);
    if (!is_stale) { /* a stale copy often catches up within seconds */
        doctor_mark_overdue(d);
    }
}

void doctor_check_protection(struct doctor *d, const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppSurvival *survival = status->survival;
    const Fly__V1__App *app = status->app;
    const bool is_protected = shape_app_protection(status) != NULL;
    const char *unit = status->database_of[0] != '\0' ? status->database_of : app->name;
    char fix[DOCTOR_TEXT_SIZE];

    if (survival != NULL) {
        check_waiting(d, app, survival);
        check_lag(d, app, survival);
    }
    if (survival == NULL || survival->unprotected[0] == '\0') {
        return;
    }
    if (!is_protected && survival->has_spare_host) {
        (void)snprintf(fix, sizeof fix, "; to keep a copy on another: flyrpc protect %.63s", unit);
        doctor_add(d, &(struct finding){
                          .code = FINDING_VOLUME_UNPROTECTED,
                          .subject = survival->unprotected,
                          .target = unit,
                          .summary = doctor_text(d, "volume %.63s of %.63s is on one host only",
                                                 survival->unprotected, app->name),
                          .hint = fix});
    } else if (is_protected &&
               (app->stopped || app->rollout != NULL ||
                (survival->activity[0] != '\0' && status->healthy >= status->desired))) {
        doctor_unknown(d, ALERT_KEY, app->owner, app->name);
    } else if (is_protected) {
        (void)snprintf(fix, sizeof fix, "%sflyrpc protect %.63s",
                       survival->has_spare_host ? "" : "add or start a host, or see why with ",
                       status->inherited_protection != NULL ? unit : app->name);
        doctor_put(d, FINDING_STANDBY_MISSING, app->name,
                   doctor_text(d, "%.63s is protected, but its volume %.63s has no standby",
                               app->name, survival->unprotected),
                   fix);
        doctor_alert(d, ALERT_KEY, app->owner, app->name);
    }
}

#include "client/command/doctor/leftover_findings.h"

#include <string.h>

#include "client/command/apps/keep_resume.h"
#include "client/command/database/upgrade_volumes.h"
#include "client/deploy/rollout/missing_volume.h"
#include "proto/base/kept_volume.h"

/* A destroyed app has no work to finish. */
static bool has_same_app(struct doctor *d, const char *owner, const Fly__V1__KeepFiles *keep)
{
    struct failure failure = {0};
    struct app_view view = {0};
    const bool is_same = app_try_get(d->command, owner, keep->app, &view, &failure) == FLY_OK &&
                         view.app->current != NULL && view.app->generation == keep->generation;

    failure_fini(&failure);
    app_view_fini(&view);
    return is_same;
}

static void check_keep(struct doctor *d, const Fly__V1__HostVolume *v)
{
    Fly__V1__KeepFiles *keep = keep_resume_read(v);
    char fix[DOCTOR_TEXT_SIZE];

    if (keep != NULL && has_same_app(d, v->subject, keep)) {
        (void)snprintf(fix, sizeof fix,
                       "flyrpc apps keep %s; or give it up with: flyrpc volume remove %s",
                       keep->app, v->name);
        doctor_put(d, FINDING_KEEP_UNFINISHED, keep->app,
                   doctor_text(d,
                               "keeping the files of %s has not finished: the app does not mount "
                               "volume %s, which is for %s",
                               keep->app, v->name, keep->directory),
                   fix);
    }
    fly__v1__keep_files__free_unpacked(keep, NULL);
}

/* An upgrade removes its work volume last. */
static void check_upgrade(struct doctor *d, const Fly__V1__VolumesReply *all,
                          const Fly__V1__HostVolume *work)
{
    const char *suffix = strrchr(work->name, '-');
    const char *newest = NULL;
    const char *app = NULL;
    char fix[DOCTOR_TEXT_SIZE];

    if (suffix == NULL || strcmp(suffix, UPGRADE_WORK_SUFFIX) != 0) {
        return;
    }
    const size_t stem = (size_t)(suffix - work->name);
    for (size_t i = 0; i < all->n_volumes; i++) {
        const Fly__V1__HostVolume *v = all->volumes[i];
        if (strcmp(v->subject, work->subject) == 0 && missing_volume_stem(v->name) == stem &&
            strncmp(v->name, work->name, stem) == 0) {
            app = v->n_apps > 0 ? v->apps[0] : app;
            newest = newest == NULL || missing_volume_precedes(newest, v->name) ? v->name : newest;
        }
    }
    if (app == NULL || newest[stem] == '\0') {
        return;
    }
    const char *version = newest + stem + strlen(UPGRADED_VOLUME_INFIX);
    (void)snprintf(fix, sizeof fix, "unless it is running: flyrpc databases upgrade %s --to %s%s%s",
                   app, version,
                   work->n_apps == 0 ? "; or give it up with: flyrpc volume remove " : "",
                   work->n_apps == 0 ? work->name : "");
    doctor_put(d, FINDING_UPGRADE_UNFINISHED, app,
               doctor_text(d, "the upgrade of %s to PostgreSQL %s has not finished", app, version),
               fix);
}

void doctor_check_leftovers(struct doctor *d, const Fly__V1__VolumesReply *all)
{
    for (size_t i = 0; all != NULL && i < all->n_volumes; i++) {
        const Fly__V1__HostVolume *v = all->volumes[i];
        check_keep(d, v);
        check_upgrade(d, all, v);
        if (v->conflict[0] != '\0' && v->n_apps > 0) {
            doctor_put(d, FINDING_KEPT_FILE_CONFLICT, v->apps[0],
                       doctor_text(d, "in %s, " KEPT_VOLUME_CONFLICT, v->apps[0], v->conflict),
                       NULL);
        }
    }
}

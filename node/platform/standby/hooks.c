#include "node/platform/standby/hooks.h"

#include <string.h>

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/extensions.h"
#include "node/platform/standby/parts.h"
#include "node/platform/standby/stock.h"
#include "node/platform/standby/sync_reports.h"
#include "node/platform/standby/table.h"

bool hooks_need_decision(struct group *g)
{
    Fly__V1__StandbyReport report = FLY__V1__STANDBY_REPORT__INIT;
    const struct duty_facts facts = group_facts(g);

    duty_report(&g->duty, &facts, &report);
    return facts.entry != NULL && entry_needs_decision(facts.entry, &report);
}

static bool needs_attention(struct front *f, const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const struct group *g = group_find(standby_of(f), app->standbys[i]->id);
        if (g != NULL && g->attention) {
            return true;
        }
    }
    return sync_reports_are_due(standby_of(f), app);
}

static void describe_copy(const struct duty_facts *facts, struct pool *pool,
                          Fly__V1__StandbyReport *report)
{
    const Fly__V1__StandbyCopy *copy = facts->copy;

    if (copy == NULL) {
        return;
    }
    report->n_volumes = copy->role == ROLE_PRIMARY ? copy->n_volumes : copy_whole_volumes(copy);
    report->volumes = (char **)pool_take(pool, report->n_volumes, sizeof(char *));
    for (size_t i = 0; i < report->n_volumes; i++) {
        report->volumes[i] = pool_text(pool, copy->volumes[i]);
    }
    report->tracked = copy->tracked && !copy->sealed;
    report->percent = copy->round != NULL ? copy->round->percent : 0;
}

static void add_reports(struct front *f, const Fly__V1__App *app, struct pool *pool,
                        Fly__V1__AppReport *out)
{
    sync_reports_add(standby_of(f), app, pool, out);
    out->standbys = (Fly__V1__StandbyReport **)pool_take(pool, app->n_standbys, sizeof(void *));
    for (size_t i = 0; i < app->n_standbys; i++) {
        struct group *g = group_find(standby_of(f), app->standbys[i]->id);
        if (g != NULL) {
            const struct duty_facts facts = group_facts(g);
            Fly__V1__StandbyReport *report =
                pool_message(pool, &fly__v1__standby_report__descriptor);
            duty_report(&g->duty, &facts, report);
            describe_copy(&facts, pool, report);
            report->id = g->id;
            report->lacks_release = !stock_is_complete(g, facts.entry);
            report->cause = pool_text(pool, g->cause);
            report->failure = pool_text(pool, duty_move_is_obsolete(&facts)
                                                  ? "its host is no longer shutting down"
                                                  : g->move_failure);
            out->standbys[out->n_standbys++] = report;
        }
    }
}

/* One of the volumes that `other` has in a process, or in a standby; NULL: none. */
static const char *shared_with(const Fly__V1__App *other, char *const *volumes, size_t count,
                               bool standbys)
{
    struct volume_names group;

    for (size_t i = 0; i < count; i++) {
        if ((standbys && unit_covers_for(other, volumes[i])) ||
            ((!standbys || other->protection != NULL) &&
             groups_find(app_target(other), volumes[i], &group))) {
            return volumes[i];
        }
    }
    return NULL;
}

/* Only one record could follow volumes that two apps share. */
static bool spares_others(const struct front *f, const Fly__V1__App *app, char *const *volumes,
                          size_t count, bool standbys, struct app_refusal *why)
{
    for (size_t i = 0; count > 0 && i < apps_count(f); i++) {
        const Fly__V1__App *other = apps_at(f, i);
        const char *volume =
            strcmp(other->owner, app->owner) == 0 && strcmp(other->name, app->name) != 0
                ? shared_with(other, volumes, count, standbys)
                : NULL;
        if (volume != NULL) {
            return app_refuse(why, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                              "a volume that several apps share cannot move or have a standby",
                              "the app %s also uses volume '%s'", other->name, volume);
        }
    }
    return true;
}

static bool may_change(struct front *f, const Fly__V1__App *app, const Fly__V1__ChangeAppRequest *q,
                       struct app_refusal *why)
{
    const Fly__V1__StandbyChange *change = q->standby;
    const bool deploys = q->change == FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY;
    const bool protects =
        q->change == FLY__V1__APP_CHANGE__APP_CHANGE_PROTECT && q->protection != NULL;
    const Fly__V1__AppRelease *release = deploys    ? q->rollout->release
                                         : protects ? app_target(app)
                                                    : NULL;
    struct volume_names group;

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (!spares_others(f, app, p->volumes, p->n_volumes, deploys && app->protection == NULL,
                           why)) {
            return false;
        }
    }
    if (q->change != FLY__V1__APP_CHANGE__APP_CHANGE_STANDBY || change == NULL ||
        (change->action != FLY__V1__STANDBY_ACTION__STANDBY_ACTION_ON &&
         change->action != FLY__V1__STANDBY_ACTION__STANDBY_ACTION_MOVE)) {
        return true;
    }
    if (change->failover_s != 0 && !store_is_used(apps_reconciler(f))) {
        return app_refuse(
            why, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
            "see `flyrpc cluster store`; without a quorum, use `flyrpc volume promote`",
            "failover needs a quorum, which forms a minute after a third peer has joined");
    }
    return !groups_find(app->current, change->volume, &group) ||
           spares_others(f, app, group.names, group.count, false, why);
}

const struct standby_hooks standby_hooks = {needs_attention, add_reports, may_change};

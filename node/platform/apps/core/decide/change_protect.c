#include "node/platform/apps/core/decide/change_protect.h"

#include <string.h>

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/inherit.h"
#include "node/platform/apps/core/standby/protection.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/standby/core/loss.h"
#include "proto/model/takeover.h"

#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name
#define REFUSE(c, hint, ...)                                                                       \
    app_refuse((c)->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, hint,          \
               __VA_ARGS__)

bool change_may_unprotect(const struct change *c)
{
    return c->caller->admin || strcmp(c->caller->subject, c->d->app.owner) == 0 ||
           app_refuse(c->refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                      "ask the app's owner or an admin",
                      "a collaborator cannot turn off protection, a standby or its failover");
}

bool change_check_max_loss(const struct change *c, uint32_t max_loss_ms, uint32_t interval_ms)
{
    return loss_bound_is_valid(max_loss_ms, interval_ms) ||
           app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                      "change --max-loss or --interval",
                      "the maximum loss of %g s must be at least twice the interval of %g s, and "
                      "at most 7 days",
                      max_loss_ms / 1000.0, interval_ms / 1000.0);
}

bool change_check_takeover(const struct change *c, uint32_t failover_s)
{
    const uint32_t takeover_s = takeover_seconds(c->d->app.protection);

    return failover_s == 0 || failover_s >= 2 * takeover_s ||
           app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                      "raise --failover, or lower --takeover",
                      "a takeover time of %u s needs a failover time of at least %u s, not %u s",
                      takeover_s, 2 * takeover_s, failover_s);
}

static void note(const struct change *c, const char *text)
{
    (void)draft_event(c->d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, c->v->wall_ms,
                      c->caller->subject, "%s", text);
}

static bool turn_off(const struct change *c)
{
    const Fly__V1__App *app = &c->d->app;

    if (!change_may_unprotect(c)) {
        return false;
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (unit_is_mirror(entry)) {
            continue;
        }
        const struct app_host *primary = view_host(c->v, entry->primary);
        const Fly__V1__StandbyReport *copy =
            standbys_report(view_host(c->v, entry->standby), entry->id);
        const bool is_lost = change_host_is_given_up(c, entry->primary) &&
                             change_host_is_given_up(c, entry->standby);
        if (entry->standby != 0 && primary->up == NULL && !is_lost) {
            return REFUSE(c,
                          copy != NULL && entry_can_promote(entry, copy)
                              ? "wait for the failover, or run `flyrpc volume promote`"
                              : "start the host; if it and the standby's are lost, revoke both",
                          "host %s has volume '%s' and %s", primary->name, entry->volumes[0],
                          host_absence(primary));
        }
        if (entry->move != 0) {
            return REFUSE(c, "wait, or run `flyrpc volume move --cancel`", "volume '%s' is moving",
                          entry->volumes[0]);
        }
        if (entry->standby != 0 && app->rollout != NULL) {
            return app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                              "wait for the rollout", "%s is being deployed", app->name);
        }
        const char *database = unit_deploying_member(c->v, app, entry);
        if (entry->standby != 0 && database != NULL) {
            return app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                              "wait for the rollout", "%s is being deployed", database);
        }
    }
    standbys_end(c->d);
    note(c, "turned protection off");
    return true;
}

static void adjust(const struct change *c, Fly__V1__AppStandby *entry)
{
    const Fly__V1__AppProtection *given = c->q->protection;
    const uint32_t interval_ms = c->d->protection.interval_ms;

    if (given->interval_ms != 0 || entry->interval_ms > interval_ms) {
        entry->interval_ms = interval_ms;
    }
    if (given->max_loss_ms != 0 || entry->max_loss_ms == 0) {
        entry->max_loss_ms = c->d->protection.max_loss_ms;
    }
    /* The primary must take the new lease before a failover may count on it. */
    if (given->failover_s != 0 && entry->failover_s != 0 &&
        given->failover_s != entry->failover_s) {
        entry->failover_s = given->failover_s;
        entry->armed = false;
    }
}

/* A stale copy must not become acceptable while its primary is lost. */
static bool end_sync(const struct change *c)
{
    if (!change_may_unprotect(c)) {
        return false;
    }
    for (size_t i = 0; i < c->d->app.n_standbys; i++) {
        Fly__V1__AppStandby *entry = &c->d->standbys[i];
        const struct app_host *primary = view_host(c->v, entry->primary);
        if (!entry->sync || unit_is_mirror(entry)) {
            continue;
        }
        if (primary->up == NULL || entry->fence != 0) {
            return REFUSE(c, "wait for the failover, or run `flyrpc volume promote`",
                          "host %s has volume '%s' and %s", primary->name, entry->volumes[0],
                          host_absence(primary));
        }
        entry_set_sync(entry, false);
    }
    c->d->protection.sync = false;
    c->d->protection.takeover_s = 0;
    return true;
}

static bool choose_sync(const struct change *c)
{
    const Fly__V1__AppProtection *given = c->q->protection;

    if (given->sync && given->no_sync) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "protection cannot have both sync and no_sync");
    }
    const Fly__V1__App *protector = unit_protector(&c->v->catalog, &c->d->app);
    if (given->sync && protector != NULL && !protector->protection->sync) {
        return REFUSE(c, NULL, "%s shares the standby of its app: run `flyrpc protect %s --sync`",
                      c->d->app.name, protector->name);
    }
    const Fly__V1__App *database = protection_joining_sync_database(&c->d->app, c->v);
    if (given->no_sync && database != NULL) {
        return REFUSE(c,
                      "try again once the database has joined the app's standby, or use --no-sync "
                      "on the database first",
                      "the app's database %s has a synchronous standby", database->name);
    }
    if (!c->d->protection.sync) {
        c->d->protection.sync = given->sync;
        if (database != NULL) {
            inherit_sync(c->d, c->v, database->protection, given);
        }
        return true;
    }
    if (given->max_loss_ms != 0 && !given->no_sync) {
        return REFUSE(c, "add --no-sync",
                      "a synchronous standby accepts no loss, so a maximum loss has no effect");
    }
    return !given->no_sync || end_sync(c);
}

static bool choose_takeover(const struct change *c)
{
    const uint32_t given = c->q->protection->takeover_s;

    if (given == 0) {
        return true;
    }
    if (given < TAKEOVER_MIN_S || given > TAKEOVER_MAX_S) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "the takeover time must be from %d s to %d s", TAKEOVER_MIN_S,
                          TAKEOVER_MAX_S);
    }
    if (!c->d->protection.sync) {
        return REFUSE(c, "add --sync, or use --failover",
                      "only a synchronous standby has a takeover time");
    }
    c->d->protection.takeover_s = given;
    return true;
}

static bool turn_on(const struct change *c)
{
    const Fly__V1__AppProtection *given = c->q->protection;
    struct app_draft *d = c->d;
    const bool was_synchronous = d->app.protection != NULL && d->app.protection->sync;

    if (!change_times_are_valid(given->interval_ms, given->failover_s)) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL,
                          "protection needs an interval from 1s to 24h, and a failover time from "
                          "%ds to 1h",
                          FAILOVER_MIN_S);
    }
    if (d->app.protection == NULL) {
        d->protection = (Fly__V1__AppProtection)FLY__V1__APP_PROTECTION__INIT;
        d->protection.interval_ms = PROTECT_INTERVAL_MS;
        d->protection.failover_s = STANDBY_FAILOVER_S;
        d->app.protection = &d->protection;
    }
    d->protection.interval_ms =
        given->interval_ms != 0 ? given->interval_ms : d->protection.interval_ms;
    d->protection.failover_s =
        given->failover_s != 0 ? given->failover_s : d->protection.failover_s;
    d->protection.max_loss_ms =
        given->max_loss_ms != 0 ? given->max_loss_ms : d->protection.max_loss_ms;
    d->protection.paused = false;
    d->protection.with_databases = true;
    if (!choose_sync(c) || !choose_takeover(c) ||
        !change_check_takeover(c, d->protection.failover_s) ||
        !change_check_max_loss(c, d->protection.max_loss_ms, d->protection.interval_ms)) {
        return false;
    }
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        const struct app_host *primary = view_host(c->v, d->standbys[i].primary);
        if (unit_is_mirror(&d->standbys[i])) {
            continue;
        }
        if (d->standbys[i].interval_ms != 0 && given->failover_s != 0 &&
            (primary->up == NULL || d->standbys[i].fence != 0)) {
            return REFUSE(c, "try again after the failover", "host %s is unreachable",
                          primary->name);
        }
        if (d->standbys[i].interval_ms != 0) {
            adjust(c, &d->standbys[i]);
        }
        if (!change_check_max_loss(c, d->standbys[i].max_loss_ms, d->standbys[i].interval_ms) ||
            !change_check_takeover(c, d->standbys[i].failover_s)) {
            return false;
        }
    }
    note(c, was_synchronous && !d->protection.sync ? "made protection asynchronous"
                                                   : "turned protection on");
    protection_plan(d, c->v, c->q->found_volumes, c->q->n_found_volumes);
    return true;
}

bool change_protect(const struct change *c)
{
    return c->q->protection != NULL ? turn_on(c) : turn_off(c);
}

void change_resume_protection(const struct change *c)
{
    const Fly__V1__AppChange change = c->q->change;

    if (change == CHANGE(DEPLOY) || change == CHANGE(START) ||
        (change == CHANGE(RESTORE) && c->q->restoring == NULL)) {
        c->d->protection.paused = false;
    }
}

static bool spares(const struct change *c, const Fly__V1__AppStandby *entry,
                   const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; p != NULL && groups_include(entry, p) && i < p->n_volumes; i++) {
        if (!app_names_include(entry->volumes, entry->n_volumes, p->volumes[i])) {
            return REFUSE(c, "run `flyrpc protect` first, which also covers new volumes",
                          "the standby of volume '%s' does not include the new volume '%s'",
                          entry->volumes[0], p->volumes[i]);
        }
    }
    return true;
}

/* Without the app, nobody could promote the only copy that is left. */
static bool may_destroy(const struct change *c)
{
    for (size_t i = 0; i < c->d->app.n_standbys; i++) {
        const Fly__V1__AppStandby *entry = c->d->app.standbys[i];
        const Fly__V1__StandbyReport *report =
            entry->standby != 0 ? standbys_report(view_host(c->v, entry->standby), entry->id)
                                : NULL;
        if (view_host(c->v, entry->primary)->up == NULL && report != NULL &&
            entry_can_promote(entry, report)) {
            return REFUSE(c, "run `flyrpc volume promote` first, or start the volume's host",
                          "only the standby of volume '%s' is reachable", entry->volumes[0]);
        }
    }
    return true;
}

bool change_spares_standbys(const struct change *c)
{
    const Fly__V1__AppRollout *rollout = c->q->rollout;
    /* a restore ends the standbys of its volumes after its dry run */
    const bool deploys =
        c->q->change == CHANGE(DEPLOY) && (c->q->restore == NULL || !c->q->dry_run);
    bool ok = c->q->change != FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY || may_destroy(c);

    for (size_t i = 0; deploys && ok && i < c->d->app.n_standbys; i++) {
        const Fly__V1__AppStandby *entry = c->d->app.standbys[i];
        if (entry->move != 0) {
            return REFUSE(c, "wait, or run `flyrpc volume move --cancel`", "volume '%s' is moving",
                          entry->volumes[0]);
        }
        const bool is_fixed =
            entry->standby != 0 && c->d->app.protection == NULL && !unit_is_mirror(entry);
        ok = !is_fixed || spares(c, entry, rollout->command);
        for (size_t k = 0; ok && is_fixed && k < rollout->release->n_processes; k++) {
            ok = spares(c, entry, rollout->release->processes[k]);
        }
    }
    return ok;
}

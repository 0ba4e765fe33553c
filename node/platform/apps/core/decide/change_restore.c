/*
 * change_restore - makes a release from a backup current at once. A rollout would discard the
 * release if its replicas lacked capacity, or waited for an app that is restored later.
 * Also sends processes to the host on which a restore has put their volumes.
 */
#include "node/platform/apps/core/decide/change_parts.h"
#include "node/platform/apps/core/decide/change_protect.h"
#include "node/platform/apps/core/decide/rollout.h"
#include "node/platform/apps/core/services/one_server.h"
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/services/volume_group.h"
#include "node/platform/apps/core/slots.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/pause.h"
#include "node/platform/apps/core/standby/standbys.h"

/* An app that exists keeps its collaborators and its followed branch. */
static void take_settings(const struct change *c, bool existed)
{
    const Fly__V1__App *saved = c->q->restore;
    struct app_draft *d = c->d;

    d->app.stopped = saved->stopped;
    d->app.port = d->app.port != 0 ? d->app.port : saved->port;
    d->app.restoring = NULL;
    if (existed) {
        return;
    }
    for (size_t i = 0; i < saved->n_collaborators; i++) {
        d->collaborators[i] = saved->collaborators[i];
    }
    d->app.n_collaborators = saved->n_collaborators;
    d->app.public_ports = saved->public_ports;
    if (saved->protection != NULL &&
        change_times_are_valid(saved->protection->interval_ms, saved->protection->failover_s) &&
        saved->protection->interval_ms != 0 && saved->protection->failover_s != 0) {
        d->protection = *saved->protection;
        d->app.protection = &d->protection;
    }
    d->app.follow = NULL;
    if (saved->follow != NULL) {
        d->follow = *saved->follow;
        d->app.follow = &d->follow;
    }
}

bool change_host_is_given_up(const struct change *c, uint32_t slice)
{
    const struct app_host *host = view_host(c->v, slice);

    return host->forgotten || host->departed;
}

bool change_may_restore(const struct change *c)
{
    return (c->caller->admin && c->caller->region[0] == '\0') ||
           app_refuse(c->refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                      NULL, "a restore needs the scope admin in all regions");
}

/* After a move, the record names the only host that may write. If that host was given up, the
 * restored volumes begin without this history. `p` NULL: of all processes. */
static void drop_lost_primaries(const struct change *c, const Fly__V1__AppProcess *p)
{
    struct app_draft *d = c->d;
    size_t kept = 0;

    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (d->standbys[i].standby != 0 || d->standbys[i].paused_interval_ms != 0 ||
            !change_host_is_given_up(c, d->standbys[i].primary) ||
            (p != NULL && !groups_include(&d->standbys[i], p))) {
            d->standbys[kept++] = d->standbys[i];
        }
    }
    d->app.n_standbys = kept;
}

bool change_restore(const struct change *c)
{
    const Fly__V1__App *saved = c->q->restore;
    struct app_draft *d = c->d;
    struct app_refusal lack;

    if (!change_may_restore(c)) {
        return false;
    }
    if (saved->n_collaborators > APP_COLLABORATORS_MAX || saved->port > UINT16_MAX ||
        d->rollout.command != NULL) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "a restore has an invalid port, collaborators or release command");
    }
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        d->next.processes[i].waiting = d->next.processes[i].completed = false;
    }
    one_server_limit(d);
    drop_lost_primaries(c, NULL);
    (void)volume_groups_place(d, c->v, &lack);
    (void)rollout_place(d, c->v, &lack);
    for (size_t i = 0; i < d->app.n_slots; i++) {
        if (d->slots[i].release == d->next.pb.number) {
            c->planned->slices[c->planned->count++] = d->slots[i].slice;
        }
    }
    d->app.last_number = d->next.pb.number;
    d->app.unmanaged = false;
    if (c->q->dry_run) { /* the ports of a rollout are checked, unlike those of a current release */
        return true;
    }
    const bool existed = d->app.current != NULL;
    rollout_succeed(d, c->v);
    take_settings(c, existed);
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        services_hold(d, &d->current.processes[i]);
    }
    slots_choose_keepers(d, c->v);
    return true;
}

/* Whether the host of the standby may have a copy that a user could still promote. */
static bool may_have_copy(const struct change *c, const Fly__V1__AppStandby *entry)
{
    const struct app_host *host = view_host(c->v, entry->standby);
    const Fly__V1__StandbyReport *report = standbys_report(host, entry->id);

    return host->up != NULL ? report != NULL && entry_can_promote(entry, report)
                            : !change_host_is_given_up(c, entry->standby);
}

static bool may_rehome(const struct change *c, const char *name)
{
    const Fly__V1__App *app = &c->d->app;
    const Fly__V1__AppProcess *p = app_process_named(app->current, name);
    const Fly__V1__Reason none = FLY__V1__REASON__REASON_NONE;

    if (p == NULL || p->n_volumes == 0 || !change_host_is_given_up(c, p->slice)) {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, none, NULL,
                          "%s has no process '%.64s' with volumes on a host that was given up",
                          app->name, name);
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (app->standbys[i]->standby != 0 && groups_include(app->standbys[i], p) &&
            may_have_copy(c, app->standbys[i])) {
            return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, none,
                              "use `flyrpc volume promote`, or restore the app with --yes",
                              "the volumes of %s have a standby", p->name);
        }
    }
    return true;
}

static void rehome(const struct change *c, Fly__V1__AppProcess *p)
{
    struct app_draft *d = c->d;

    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (d->standbys[i].standby != 0 && groups_include(&d->standbys[i], p)) {
            pause_standby(d, c->v, &d->standbys[i], true);
        }
    }
    drop_lost_primaries(c, p);
    p->slice = c->q->slice;
    for (size_t i = 0; i < d->app.n_slots; i++) {
        if (app_process_is(p, d->slots[i].release, d->slots[i].digest)) {
            d->slots[i].slice = p->slice;
        }
    }
    services_hold(d, p);
    draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_MOVED, c->v->wall_ms, c->caller->subject,
                "moved %s to its restored volumes on %s", p->name, view_host(c->v, p->slice)->name);
}

bool change_rehome(const struct change *c)
{
    const Fly__V1__ChangeAppRequest *q = c->q;
    const struct app_host *host = view_host(c->v, q->slice);
    bool ok = change_may_restore(c) &&
              (host->up != NULL ||
               app_refuse(c->refusal, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                          NULL, "host %s is unreachable", host->name));

    for (size_t i = 0; ok && i < q->n_services; i++) {
        ok = may_rehome(c, q->services[i]);
    }
    for (size_t i = 0; ok && i < c->d->current.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &c->d->current.processes[i];
        if (app_names_include(q->services, q->n_services, p->name)) {
            rehome(c, p);
        }
    }
    return ok;
}

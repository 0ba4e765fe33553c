/*
 * change_restore - makes a release from a backup current at once. A rollout would discard the
 * release if its replicas lacked capacity, or waited for an app that is restored later.
 */
#include "node/apps/decide/change_parts.h"
#include "node/apps/decide/rollout.h"
#include "node/apps/services/services.h"
#include "node/apps/services/volume_group.h"
#include "node/apps/slots.h"

static void take_settings(const struct change *c)
{
    const Fly__V1__App *saved = c->q->restore;
    struct app_draft *d = c->d;

    d->app.stopped = saved->stopped;
    d->app.port = d->app.port != 0 ? d->app.port : saved->port;
    for (size_t i = 0; i < saved->n_collaborators; i++) {
        d->collaborators[i] = saved->collaborators[i];
    }
    d->app.n_collaborators = saved->n_collaborators;
    d->app.follow = NULL;
    if (saved->follow != NULL) {
        d->follow = *saved->follow;
        d->app.follow = &d->follow;
    }
}

/* After a move, the record names the only host that may write. If that host was given up, the
 * restored volumes begin without this history. */
static void drop_lost_primaries(const struct change *c)
{
    struct app_draft *d = c->d;
    size_t kept = 0;

    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (d->standbys[i].standby != 0 || !view_host(c->v, d->standbys[i].primary)->forgotten) {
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

    if (!c->caller->admin || c->caller->region[0] != '\0') {
        return app_refuse(c->refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                          NULL, "a restore needs the scope admin in all regions");
    }
    if (saved->n_collaborators > APP_COLLABORATORS_MAX || saved->port > UINT16_MAX ||
        d->rollout.command != NULL) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "a restore has an invalid port, collaborators or release command");
    }
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        d->next.processes[i].waiting = d->next.processes[i].completed = false;
    }
    drop_lost_primaries(c);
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
    rollout_succeed(d, c->v);
    take_settings(c);
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        services_hold(d, &d->current.processes[i]);
    }
    slots_choose_keepers(d, c->v);
    return true;
}

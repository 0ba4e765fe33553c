#include "node/apps/decide/change_standby.h"

#include <string.h>

#include "node/apps/standby/groups.h"
#include "node/apps/standby/standbys.h"
#include "node/standby/entry.h"
#include "proto/model/failover.h"

#define ACTION(name) FLY__V1__STANDBY_ACTION__STANDBY_ACTION_##name
#define REFUSE(c, hint, ...)                                                                       \
    app_refuse((c)->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, hint,          \
               __VA_ARGS__)
#define NOTE(c, kind, ...)                                                                         \
    (void)draft_event((c)->d, FLY__V1__APP_EVENT_KIND__APP_EVENT_##kind, (c)->v->wall_ms,          \
                      (c)->caller->subject, __VA_ARGS__)

/* --- hosts --- */

static bool has_name(const struct app_host *host, const char *name)
{
    return strcmp(host->name, name) == 0 ||
           (host->up != NULL && strcmp(host->up->machine, name) == 0);
}

/* NULL after a refusal. */
static const struct app_host *find_host(const struct change *c, const char *name)
{
    for (size_t i = 0; i < c->v->host_count; i++) {
        if (has_name(&c->v->hosts[i], name)) {
            return &c->v->hosts[i];
        }
    }
    (void)app_refuse(c->refusal, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND,
                     "list hosts with `flyrpc machines`", "no such host: %.64s", name);
    return NULL;
}

/* Completes "host H …"; NULL: the host could run the group's processes. */
static const char *obstacle(const struct change *c, const Fly__V1__AppStandby *entry,
                            const struct app_host *host, bool needs_capacity)
{
    const Fly__V1__AppRelease *release = app_target(&c->d->app);
    const Fly__V1__AppHostReport *up = host->up;
    uint64_t millicores = 0;
    uint64_t memory_bytes = 0;

    if (up == NULL) {
        return "is unreachable";
    }
    if (up->cordoned || up->evacuating) {
        return "is cordoned or shutting down";
    }
    if (place_region_rank(release->region, up->region) == PLACE_NO_REGION ||
        (c->caller->region[0] != '\0' && strcmp(c->caller->region, up->region) != 0)) {
        return "is outside the app's regions";
    }
    for (size_t i = 0; i < release->n_processes; i++) {
        Fly__V1__AppProcess p = *release->processes[i];
        if (!groups_include(entry, &p)) {
            continue;
        }
        if (p.arch[0] != '\0' && strcmp(p.arch, up->arch) != 0) {
            return "has another architecture";
        }
        millicores += (uint64_t)RESERVED_PB(&p).millicores * p.count;
        memory_bytes += RESERVED_PB(&p).memory_bytes * p.count;
        p.slice = 0;
        if (needs_capacity && p.count > 0 && !place_fits(&c->d->app, c->v, &p, host)) {
            return "has no capacity for the app, or cannot run it";
        }
    }
    return needs_capacity &&
                   (millicores > up->millicores_free || memory_bytes > up->memory_free_bytes)
               ? "has no capacity for the app"
               : NULL;
}

/* The present standby's host if it is suitable, and otherwise the one with the most free memory. */
static const struct app_host *best_host(const struct change *c, const Fly__V1__AppStandby *entry,
                                        bool needs_capacity)
{
    const struct app_host *best = NULL;

    for (size_t i = 0; i < c->v->host_count; i++) {
        const struct app_host *host = &c->v->hosts[i];
        if (host->slice == entry->primary || obstacle(c, entry, host, needs_capacity) != NULL) {
            continue;
        }
        if (host->slice == entry->standby) {
            return host;
        }
        if (best == NULL || host->up->memory_free_bytes > best->up->memory_free_bytes) {
            best = host;
        }
    }
    return best;
}

/* NULL after a refusal. */
static const struct app_host *choose_host(const struct change *c, const Fly__V1__AppStandby *entry,
                                          const char *name, bool needs_capacity)
{
    const char *volume = c->q->standby->volume;

    if (name[0] == '\0') {
        const struct app_host *best = best_host(c, entry, needs_capacity);
        if (best == NULL) {
            (void)app_refuse(c->refusal, FLY_RESOURCE_EXHAUSTED,
                             FLY__V1__REASON__REASON_REGION_FULL,
                             "add a host, or name one with --to to see why it cannot",
                             "no other host can take volume '%s'", volume);
        }
        return best;
    }
    const struct app_host *host = find_host(c, name);
    const char *why = host == NULL                    ? NULL
                      : host->slice == entry->primary ? "already has it"
                                                      : obstacle(c, entry, host, needs_capacity);
    if (why != NULL) {
        (void)REFUSE(c, NULL, "volume '%s' cannot go to host %s, which %s", volume, host->name,
                     why);
    }
    return why == NULL ? host : NULL;
}

/* --- the entry --- */

static bool describes(const Fly__V1__AppStandby *entry, const struct volume_names *group)
{
    bool same = entry->primary == group->slice && entry->n_volumes == group->count;

    for (size_t i = 0; same && i < group->count; i++) {
        same = app_names_include(entry->volumes, entry->n_volumes, group->names[i]);
    }
    return same;
}

/* Makes room by forgetting the oldest entry without a standby. NULL: every entry has one. */
static Fly__V1__AppStandby *add_entry(struct app_draft *d)
{
    size_t *count = &d->app.n_standbys;

    for (size_t i = 0; *count == APP_STANDBYS_MAX && i < APP_STANDBYS_MAX; i++) {
        if (d->standbys[i].standby == 0) {
            --*count;
            memmove(&d->standbys[i], &d->standbys[i + 1], (*count - i) * sizeof d->standbys[0]);
        }
    }
    if (*count == APP_STANDBYS_MAX) {
        return NULL;
    }
    d->standby_pointers[*count] = &d->standbys[*count];
    return &d->standbys[(*count)++];
}

/* NULL after a refusal. */
static Fly__V1__AppStandby *entry_for(const struct change *c)
{
    struct app_draft *d = c->d;
    const char *volume = c->q->standby->volume;
    Fly__V1__AppStandby *entry = (Fly__V1__AppStandby *)(uintptr_t)groups_entry_of(&d->app, volume);
    struct volume_names group;

    if (entry != NULL && entry->standby != 0) {
        return entry;
    }
    if (!groups_find(d->app.current, volume, &group) || group.slice == 0) {
        (void)REFUSE(
            c, "`flyrpc volume list` shows the volumes",
            "the live release of %s has no volume '%.64s', or shares it among more than %d",
            d->app.name, volume, STANDBY_VOLUMES_MAX);
        return NULL;
    }
    if (entry != NULL && describes(entry, &group)) {
        return entry;
    }
    for (size_t i = 0; i < group.count; i++) {
        const Fly__V1__AppStandby *other = groups_entry_of(&d->app, group.names[i]);
        if (other != NULL && other->standby != 0) {
            (void)REFUSE(c, NULL, "volume '%s' already has a standby", group.names[i]);
            return NULL;
        }
    }
    entry = add_entry(d);
    if (entry == NULL) {
        (void)REFUSE(c, NULL, "an app is limited to %d standbys", APP_STANDBYS_MAX);
        return NULL;
    }
    memcpy((void *)d->standby_volumes, (const void *)group.names, group.count * sizeof(char *));
    *entry = (Fly__V1__AppStandby)FLY__V1__APP_STANDBY__INIT;
    entry->id = c->v->step_id;
    entry->volumes = d->standby_volumes;
    entry->n_volumes = group.count;
    entry->epoch = 1;
    entry->primary = group.slice;
    return entry;
}

/* --- actions --- */

static bool is_settled(const struct change *c, const Fly__V1__AppStandby *entry)
{
    const struct app_host *primary = view_host(c->v, entry->primary);
    const char *volume = c->q->standby->volume;

    if (primary->up == NULL) {
        return REFUSE(
            c, entry->standby != 0 ? "`flyrpc volume promote` switches to the standby" : NULL,
            "host %s has volume '%s' and is unreachable", primary->name, volume);
    }
    if (entry->move != 0) {
        return REFUSE(c, "wait, or run `flyrpc volume move --cancel`",
                      "volume '%s' is moving to %s", volume, view_host(c->v, entry->standby)->name);
    }
    return c->d->app.rollout == NULL ||
           app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY, "wait for the rollout",
                      "%s is being deployed", c->d->app.name);
}

static bool turn_on(const struct change *c, Fly__V1__AppStandby *entry)
{
    const Fly__V1__StandbyChange *q = c->q->standby;
    const struct app_host *present = view_host(c->v, entry->standby);
    /* a change of settings does not replace a standby whose host is only away */
    const bool stays = q->machine[0] == '\0' && entry->standby != 0 && present->up == NULL &&
                       (q->interval_ms != 0 || q->failover_s != 0 || q->no_failover);
    const struct app_host *host = stays                   ? present
                                  : q->machine[0] == '\0' ? best_host(c, entry, true)
                                                          : NULL;

    if (!is_settled(c, entry)) {
        return false;
    }
    host = host != NULL ? host : choose_host(c, entry, q->machine, false);
    if (host == NULL) {
        return false;
    }
    const uint32_t failover_s = q->no_failover       ? 0
                                : q->failover_s != 0 ? q->failover_s
                                                     : entry->failover_s;
    entry->armed = entry->armed && failover_s == entry->failover_s;
    entry->failover_s = failover_s;
    entry->fence = 0;
    entry->failure = "";
    entry_pair(entry, stays ? entry->standby : host->slice, c->v->step_id);
    entry->interval_ms = q->interval_ms != 0       ? q->interval_ms
                         : entry->interval_ms != 0 ? entry->interval_ms
                                                   : STANDBY_INTERVAL_MS;
    NOTE(c, SETTINGS, "put a standby of volume %s on %s, %s failover", q->volume, host->name,
         failover_s != 0 ? "with" : "without");
    return true;
}

static bool turn_off(const struct change *c, Fly__V1__AppStandby *entry)
{
    if (entry->standby == 0 && entry->failure[0] == '\0') {
        return REFUSE(c, NULL, "volume '%s' has no standby", c->q->standby->volume);
    }
    if (!is_settled(c, entry)) {
        return false;
    }
    entry_turn_off(entry);
    NOTE(c, SETTINGS, "removed the standby of volume %s", c->q->standby->volume);
    return true;
}

static bool move_to(const struct change *c, Fly__V1__AppStandby *entry, const char *name)
{
    const struct app_host *host = is_settled(c, entry) ? choose_host(c, entry, name, true) : NULL;

    if (host == NULL) {
        return false;
    }
    entry_pair(entry, host->slice, c->v->step_id);
    entry->move = c->v->step_id;
    entry->failure = "";
    NOTE(c, SETTINGS, "began to move volume %s to %s", c->q->standby->volume, host->name);
    return true;
}

static bool move(const struct change *c, Fly__V1__AppStandby *entry)
{
    return move_to(c, entry, c->q->standby->machine);
}

static bool cancel(const struct change *c, Fly__V1__AppStandby *entry)
{
    if (entry->move == 0) {
        return REFUSE(c, NULL, "volume '%s' is not moving", c->q->standby->volume);
    }
    entry_end_move(entry, "a user cancelled it");
    NOTE(c, SETTINGS, "cancelled the move of volume %s", c->q->standby->volume);
    return true;
}

static bool promote(const struct change *c, Fly__V1__AppStandby *entry)
{
    const Fly__V1__StandbyChange *q = c->q->standby;
    const struct app_host *primary = view_host(c->v, entry->primary);

    if (entry->standby == 0) {
        return REFUSE(c, NULL, "volume '%s' has no standby", q->volume);
    }
    if (q->epoch != 0 && entry->epoch > q->epoch) {
        return true; /* a failover came first */
    }
    const struct app_host *host =
        q->machine[0] != '\0' ? find_host(c, q->machine) : view_host(c->v, entry->standby);
    if (host == NULL || primary->up != NULL) {
        return host != NULL && move_to(c, entry, host->name);
    }
    const Fly__V1__StandbyReport *report = standbys_report(host, entry->id);
    if (host->up == NULL || report == NULL || !entry_can_promote(entry, report)) {
        return REFUSE(
            c, "`flyrpc volume list` shows the copies", "host %s %s of volume '%s'", host->name,
            host->up == NULL ? "is unreachable, and may have a copy" : "has no complete copy",
            q->volume);
    }
    if (q->accept_loss_ms == 0 || report->time_ms < q->accept_loss_ms) {
        return REFUSE(c, "run `flyrpc volume promote` again",
                      "host %s is unreachable, so promoting volume '%s' loses its latest writes",
                      primary->name, q->volume);
    }
    if (entry->armed && (entry->fence == 0 || report->fence != entry->fence)) {
        return app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY, "try again",
                          "host %s may still hold its lease on volume '%s'", primary->name,
                          q->volume);
    }
    entry_promote(entry, host->slice);
    standbys_repoint(c->d, entry);
    NOTE(c, MOVED, "promoted the standby of volume %s on %s", q->volume, host->name);
    return true;
}

static bool is_valid(const Fly__V1__StandbyChange *q)
{
    return (q->interval_ms == 0 || (q->interval_ms >= STANDBY_INTERVAL_MIN_MS &&
                                    q->interval_ms <= STANDBY_INTERVAL_MAX_MS)) &&
           (q->failover_s == 0 || (q->failover_s >= FAILOVER_MIN_S &&
                                   q->failover_s <= FAILOVER_MAX_S && !q->no_failover));
}

bool change_standby(const struct change *c)
{
    static bool (*const actions[])(const struct change *c, Fly__V1__AppStandby *entry) = {
        [ACTION(ON)] = turn_on,    [ACTION(OFF)] = turn_off,    [ACTION(MOVE)] = move,
        [ACTION(CANCEL)] = cancel, [ACTION(PROMOTE)] = promote,
    };
    const Fly__V1__StandbyChange *q = c->q->standby;

    if (q == NULL || q->action == ACTION(NONE) || (unsigned)q->action > ACTION(PROMOTE) ||
        !is_valid(q)) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL,
                          "a standby needs a known action, an interval from 1s to 24h, and a "
                          "failover time from %ds to 1h",
                          FAILOVER_MIN_S);
    }
    Fly__V1__AppStandby *entry = entry_for(c);
    return entry != NULL && actions[q->action](c, entry);
}

static bool spares(const struct change *c, const Fly__V1__AppStandby *entry,
                   const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; p != NULL && groups_include(entry, p) && i < p->n_volumes; i++) {
        if (!app_names_include(entry->volumes, entry->n_volumes, p->volumes[i])) {
            return REFUSE(c, "run `flyrpc volume standby NAME --off`, deploy, and turn it on again",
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
    const bool deploys = c->q->change == FLY__V1__APP_CHANGE__APP_CHANGE_DEPLOY;
    bool ok = c->q->change != FLY__V1__APP_CHANGE__APP_CHANGE_DESTROY || may_destroy(c);

    for (size_t i = 0; deploys && ok && i < c->d->app.n_standbys; i++) {
        const Fly__V1__AppStandby *entry = c->d->app.standbys[i];
        if (entry->move != 0) {
            return REFUSE(c, "wait, or run `flyrpc volume move --cancel`", "volume '%s' is moving",
                          entry->volumes[0]);
        }
        ok = entry->standby == 0 || spares(c, entry, rollout->command);
        for (size_t k = 0; ok && entry->standby != 0 && k < rollout->release->n_processes; k++) {
            ok = spares(c, entry, rollout->release->processes[k]);
        }
    }
    return ok;
}

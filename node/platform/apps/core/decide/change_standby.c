#include "node/platform/apps/core/decide/change_standby.h"

#include <string.h>

#include "node/platform/apps/core/decide/change_protect.h"
#include "node/platform/apps/core/machine.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/hosts.h"
#include "node/platform/apps/core/standby/members.h"
#include "node/platform/apps/core/standby/pause.h"
#include "node/platform/apps/core/standby/promotion.h"
#include "node/platform/apps/core/standby/regroup.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/standby/core/entry.h"
#include "proto/model/failover.h"

#define ACTION(name) FLY__V1__STANDBY_ACTION__STANDBY_ACTION_##name
#define REFUSE(c, hint, ...)                                                                       \
    app_refuse((c)->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, hint,          \
               __VA_ARGS__)
#define NOTE(c, kind, ...)                                                                         \
    (void)draft_event((c)->d, FLY__V1__APP_EVENT_KIND__APP_EVENT_##kind, (c)->v->wall_ms,          \
                      (c)->caller->subject, __VA_ARGS__)

/* --- hosts --- */

/* NULL after a refusal. */
static const struct app_host *find_host(const struct change *c, const char *name)
{
    if (machine_is_ambiguous(c->v, name)) {
        (void)app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                         "use a name from `flyrpc machines`, and see `flyrpc doctor`",
                         "several hosts are named %.64s", name);
        return NULL;
    }
    for (size_t i = 0; i < c->v->host_count; i++) {
        if (machine_has_name(&c->v->hosts[i], name)) {
            return &c->v->hosts[i];
        }
    }
    (void)app_refuse(c->refusal, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND,
                     "list hosts with `flyrpc machines`", "no such host: %.64s", name);
    return NULL;
}

/* Takes `given`, or else the host that the request names, or else the best. NULL after a refusal.
 */
static const struct app_host *choose_host(const struct change *c, const Fly__V1__AppStandby *entry,
                                          const struct app_host *given, bool needs_capacity)
{
    const char *name = c->q->standby->machine;
    const struct host_search search = {&c->d->app, c->v, entry, c->caller->region, needs_capacity};
    const char *volume = c->q->standby->volume;

    if (given == NULL && name[0] == '\0') {
        const struct app_host *best = hosts_best(&search);
        if (best == NULL) {
            (void)app_refuse(c->refusal, FLY_RESOURCE_EXHAUSTED,
                             FLY__V1__REASON__REASON_REGION_FULL,
                             "add a host, or name one with --to to see why it cannot",
                             "no other host can take volume '%s'", volume);
        }
        return best;
    }
    const struct app_host *host = given != NULL ? given : find_host(c, name);
    const char *why = host == NULL                    ? NULL
                      : host->slice == entry->primary ? "already has it"
                                                      : hosts_obstacle(&search, host);
    if (why != NULL) {
        (void)REFUSE(c, NULL, "volume '%s' cannot go to host %s, which %s", volume, host->name,
                     why);
    }
    return why == NULL ? host : NULL;
}

/* --- the entry --- */

static bool refuse_as_busy(const struct change *c, const Fly__V1__AppStandby *entry)
{
    return app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY, "try again",
                      "the standby of volume '%s' is being changed", entry->volumes[0]);
}

/* The standby that new volumes join, so that all are copied at one moment. NULL: they get their
 * own, because the request contradicts that standby, or they may not exist yet. */
static Fly__V1__AppStandby *entry_to_join(const struct change *c, const struct volume_names *group)
{
    const Fly__V1__StandbyChange *q = c->q->standby;
    const Fly__V1__AppRelease *release = c->d->app.current;
    Fly__V1__AppStandby *entry = regroup_entry_on(c->d, group->slice);
    bool joins =
        q->action == ACTION(ON) && entry != NULL && view_host(c->v, group->slice)->up != NULL &&
        entry->n_volumes + group->count <= STANDBY_VOLUMES_MAX &&
        !(q->no_failover && entry->failover_s != 0) &&
        (q->machine[0] == '\0' || machine_has_name(view_host(c->v, entry->standby), q->machine));

    for (size_t i = 0; joins && i < group->count; i++) {
        joins = false;
        for (size_t k = 0; !joins && k < release->n_processes; k++) {
            const Fly__V1__AppProcess *p = release->processes[k];
            joins = app_names_include(p->volumes, p->n_volumes, group->names[i]) &&
                    regroup_has_run(c->v, p);
        }
    }
    return joins ? entry : NULL;
}

static bool join(const struct change *c, Fly__V1__AppStandby *entry,
                 const struct volume_names *group)
{
    struct volume_names all = {.count = 0};

    for (size_t i = 0; i < entry->n_volumes + group->count; i++) {
        (void)groups_add_name(&all, i < entry->n_volumes ? entry->volumes[i]
                                                         : group->names[i - entry->n_volumes]);
    }
    return (regroup_is_safe(&c->d->app, c->v, entry) && regroup_set(c->d, entry, &all)) ||
           refuse_as_busy(c, entry);
}

/* NULL after a refusal. */
static Fly__V1__AppStandby *entry_for(const struct change *c)
{
    struct app_draft *d = c->d;
    const char *volume = c->q->standby->volume;
    Fly__V1__AppStandby *entry = (Fly__V1__AppStandby *)(uintptr_t)groups_entry_of(&d->app, volume);
    struct volume_names group;

    if (entry != NULL && unit_is_mirror(entry)) {
        (void)REFUSE(c, "change the standby through that app",
                     "volume '%.64s' is in the standby of the app %s", volume, entry->leader);
        return NULL;
    }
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
    for (size_t i = 0; i < group.count; i++) {
        if (groups_cover(&d->app, group.names[i])) {
            (void)REFUSE(c, NULL, "volume '%s' already has a standby", group.names[i]);
            return NULL;
        }
    }
    entry = entry_to_join(c, &group);
    if (entry != NULL) {
        return join(c, entry, &group) ? entry : NULL;
    }
    entry = regroup_open(d, c->v, &group);
    if (entry == NULL) {
        (void)REFUSE(c, NULL, "an app is limited to %d standbys", APP_STANDBYS_MAX);
    }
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
            "host %s has volume '%s' and %s", primary->name, volume, host_absence(primary));
    }
    if (entry->move != 0) {
        return REFUSE(c, "wait, or run `flyrpc volume move --cancel`",
                      "volume '%s' is moving to %s", volume, view_host(c->v, entry->standby)->name);
    }
    const char *deploying =
        c->d->app.rollout != NULL ? c->d->app.name : unit_deploying_member(c->v, &c->d->app, entry);
    return deploying == NULL ||
           app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY, "wait for the rollout",
                      "%s is being deployed", deploying);
}

/* The default, or a shorter one that suits the requested bound. */
static uint32_t first_interval(uint32_t max_loss_ms)
{
    const uint32_t share_ms = max_loss_ms / STANDBY_MAX_LOSS_INTERVALS / 1000 * 1000;

    if (max_loss_ms == 0 || share_ms > STANDBY_INTERVAL_MS) {
        return STANDBY_INTERVAL_MS;
    }
    return share_ms > STANDBY_INTERVAL_MIN_MS ? share_ms : STANDBY_INTERVAL_MIN_MS;
}

/* A volume that joins a group does not weaken the protection of the others. */
static uint32_t interval_for(const struct change *c, const Fly__V1__AppStandby *entry)
{
    const uint32_t given = c->q->standby->interval_ms;
    const bool joined = entry->volumes == c->d->standby_volumes;

    if (entry->interval_ms == 0) {
        return given != 0 ? given : first_interval(c->q->standby->max_loss_ms);
    }
    return given == 0 || (joined && given > entry->interval_ms) ? entry->interval_ms : given;
}

static bool turn_on(const struct change *c, Fly__V1__AppStandby *entry)
{
    const Fly__V1__StandbyChange *q = c->q->standby;
    const struct app_host *present = view_host(c->v, entry->standby);
    /* a change of settings does not replace a standby whose host is only away */
    const bool stays =
        q->machine[0] == '\0' && entry->standby != 0 && present->up == NULL &&
        (q->interval_ms != 0 || q->failover_s != 0 || q->no_failover || q->max_loss_ms != 0);
    const struct app_host *host =
        stays                   ? present
        : q->machine[0] == '\0' ? hosts_for_standby(&c->d->app, c->v, entry, c->caller->region)
                                : NULL;

    if (!is_settled(c, entry)) {
        return false;
    }
    if (entry->sync && q->max_loss_ms != 0) {
        return REFUSE(c, "run `flyrpc protect --no-sync` first",
                      "a synchronous standby accepts no loss, so a maximum loss has no effect");
    }
    host = host != NULL ? host : choose_host(c, entry, NULL, false);
    if (host == NULL) {
        return false;
    }
    const uint32_t failover_s = q->no_failover       ? 0
                                : q->failover_s != 0 ? q->failover_s
                                                     : entry->failover_s;
    if (failover_s == 0 && entry->failover_s != 0 && !change_may_unprotect(c)) {
        return false;
    }
    c->d->protection.paused = c->d->protection.paused || q->no_failover;
    entry->armed = entry->armed && failover_s == entry->failover_s;
    entry->failover_s = failover_s;
    entry_set_sync(entry, entry->sync && !q->no_failover);
    entry_lift_fence(entry);
    entry->failure = "";
    entry_pair(entry, stays ? entry->standby : host->slice, c->v->step_id);
    entry->interval_ms = interval_for(c, entry);
    entry->max_loss_ms = q->max_loss_ms != 0 ? q->max_loss_ms : entry->max_loss_ms;
    if (!change_check_max_loss(c, entry->max_loss_ms, entry->interval_ms) ||
        !change_check_takeover(c, failover_s)) {
        return false;
    }
    NOTE(c, SETTINGS, "put a standby of volume %s on %s, %s failover", q->volume, host->name,
         failover_s != 0 ? "with" : "without");
    return true;
}

/* Lists what keeps its standby without the volume and those that share a process with it. Returns
 * whether the release uses one of them. */
static bool find_remaining(const struct change *c, const Fly__V1__AppStandby *entry,
                           struct volume_names *out)
{
    const Fly__V1__AppRelease *release = c->d->app.current;
    const char *volume = c->q->standby->volume;
    struct volume_names leaving;
    struct volume_names other;
    bool used = false;

    (void)groups_find(release, volume, &leaving);
    out->count = 0;
    for (size_t i = 0; i < entry->n_volumes; i++) {
        char *name = entry->volumes[i];
        if (strcmp(name, volume) != 0 && !app_names_include(leaving.names, leaving.count, name)) {
            (void)groups_add_name(out, name);
            used =
                used || groups_find(release, name, &other) || unit_member_of(entry, name) != NULL;
        }
    }
    return used;
}

static bool turn_off(const struct change *c, Fly__V1__AppStandby *entry)
{
    if (!change_may_unprotect(c)) {
        return false;
    }
    if (!pause_forget(c->d, c->q->standby->volume) && entry->standby == 0 &&
        entry->failure[0] == '\0') {
        return REFUSE(c, NULL, "volume '%s' has no standby", c->q->standby->volume);
    }
    if (!is_settled(c, entry)) {
        return false;
    }
    struct volume_names names;
    if (entry->standby == 0 || view_host(c->v, entry->primary)->up == NULL ||
        !find_remaining(c, entry, &names)) {
        entry_turn_off(entry);
    } else if (!regroup_is_safe(&c->d->app, c->v, entry) || !regroup_set(c->d, entry, &names)) {
        return refuse_as_busy(c, entry);
    }
    c->d->protection.paused = c->d->protection.paused ||
                              groups_find(c->d->app.current, c->q->standby->volume, &names) ||
                              unit_member_of(entry, c->q->standby->volume) != NULL;
    NOTE(c, SETTINGS, "removed the standby of volume %s", c->q->standby->volume);
    return true;
}

static bool move_to(const struct change *c, Fly__V1__AppStandby *entry,
                    const struct app_host *given)
{
    const struct app_host *host = is_settled(c, entry) ? choose_host(c, entry, given, true) : NULL;
    const char *left = members_left_behind(&c->d->app, c->v, entry, entry->n_volumes);
    const Fly__V1__AppProcess *tied = members_find_tied(&c->d->app, c->v, entry);

    if (host == NULL) {
        return false;
    }
    if (tied != NULL && !machine_allows(tied, host)) {
        return REFUSE(c, "first use `flyrpc apps set APP --unset machine`",
                      "volume '%s' cannot move, because %s must run on machine %s",
                      c->q->standby->volume, tied->name, tied->machine);
    }
    if (left != NULL) {
        return REFUSE(c, "run `flyrpc protect` first", "volume '%s' has not joined the standby yet",
                      left);
    }
    entry_pair(entry, host->slice, c->v->step_id);
    entry->move = c->v->step_id;
    entry->failure = "";
    NOTE(c, SETTINGS, "began to move volume %s to %s", c->q->standby->volume, host->name);
    return true;
}

static bool move(const struct change *c, Fly__V1__AppStandby *entry)
{
    const char *name = c->q->standby->machine;
    /* A command that is repeated after an interruption follows the move that it began. */
    const bool is_repeated =
        entry->move != 0 && view_host(c->v, entry->primary)->up != NULL &&
        (name[0] == '\0' || machine_has_name(view_host(c->v, entry->standby), name));

    return is_repeated || move_to(c, entry, NULL);
}

static bool cancel(const struct change *c, Fly__V1__AppStandby *entry)
{
    if (entry->move == 0 && entry_is_forced(entry)) {
        entry->forced_by = "";
        NOTE(c, SETTINGS, "cancelled the promotion of volume %s", c->q->standby->volume);
        return true;
    }
    if (entry->move == 0) {
        return REFUSE(c, NULL, "volume '%s' is not moving", c->q->standby->volume);
    }
    entry_end_move(entry, "a user cancelled it");
    entry->failback_epoch = 0;
    NOTE(c, SETTINGS, "cancelled the move of volume %s", c->q->standby->volume);
    return true;
}

/* The coordinator promotes the standby once the primary's lease has ended. */
static bool force(const struct change *c, Fly__V1__AppStandby *entry, const struct app_host *host)
{
    const char *volume = c->q->standby->volume;

    if (host->slice != entry->standby) {
        return REFUSE(c, "omit --to", "host %s does not have the standby of volume '%s'",
                      host->name, volume);
    }
    entry->fence = entry->fence != 0 ? entry->fence : c->v->step_id;
    entry->forced_by = (char *)(uintptr_t)c->caller->subject;
    NOTE(c, SETTINGS, "ordered the promotion of volume %s, once the lease of %s has ended", volume,
         view_host(c->v, entry->primary)->name);
    return true;
}

/* Whether the primary seems lost, and has no fence only because no failover could follow. The
 * user's promotion must then set the fence. */
static bool is_spared_a_fence(const struct change *c, const Fly__V1__AppStandby *entry)
{
    const Fly__V1__StandbyReport *copy =
        standbys_report(view_host(c->v, entry->standby), entry->id);
    const struct app_host *primary = view_host(c->v, entry->primary);
    const bool is_away = primary->away_ms > 0 || primary->forgotten;

    return entry->fence == 0 && (is_away || (copy != NULL && copy->unrenewed)) &&
           promotion_is_barred(&c->d->app, c->v, entry) &&
           entry_primary_may_serve(entry, standbys_report(primary, entry->id), is_away);
}

/* The client names the host of the copy that the user has accepted. A shared name must not prolong
 * an outage if only one of those hosts has a copy. NULL after a refusal. */
static const struct app_host *find_copy_host(const struct change *c,
                                             const Fly__V1__AppStandby *entry)
{
    const char *name = c->q->standby->machine;
    const struct app_host *found = NULL;
    size_t count = 0;

    for (size_t i = 0; i < c->v->host_count; i++) {
        const struct app_host *host = &c->v->hosts[i];
        if (machine_has_name(host, name) && host->slice != entry->primary &&
            (host->slice == entry->standby || standbys_report(host, entry->id) != NULL)) {
            found = host;
            count++;
        }
    }
    return count == 1 ? found : find_host(c, name);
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
        q->machine[0] != '\0' ? find_copy_host(c, entry) : view_host(c->v, entry->standby);
    if (host == NULL || (primary->up != NULL && !q->force)) {
        return host != NULL && move_to(c, entry, host);
    }
    const Fly__V1__StandbyReport *report = standbys_report(host, entry->id);
    if (host->up == NULL || report == NULL || !entry_can_promote(entry, report) ||
        groups_copied(entry, report) == 0) {
        return REFUSE(
            c, "`flyrpc volume list` shows the copies", "host %s %s of volume '%s'", host->name,
            host->up == NULL ? "is unreachable, and may have a copy" : "has no complete copy",
            q->volume);
    }
    if (q->accept_loss_ms == 0 || report->time_ms < q->accept_loss_ms) {
        const bool answers = primary->report != NULL;
        return REFUSE(c,
                      answers ? "run `flyrpc volume promote --force`"
                              : "run `flyrpc volume promote` again",
                      "host %s %s, so promoting volume '%s' loses its latest writes", primary->name,
                      answers ? "does not hand over" : "is unreachable", q->volume);
    }
    if (entry->armed && (entry->fence == 0 || report->fence != entry->fence)) {
        const bool is_spared = is_spared_a_fence(c, entry);
        /* A user's fence promotes the standby, so a former standby gets that role back first. A
         * move keeps its target, to which the primary may already have handed over. */
        if (is_spared && entry->move == 0) {
            entry_pair(entry, host->slice, c->v->step_id);
        }
        return q->force || is_spared
                   ? force(c, entry, host)
                   : app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY, "try again",
                                "host %s may still hold its lease on volume '%s'", primary->name,
                                q->volume);
    }
    promotion_apply(c->d, c->v, entry, host, c->caller->subject);
    return true;
}

bool change_standby(const struct change *c)
{
    static bool (*const actions[])(const struct change *c, Fly__V1__AppStandby *entry) = {
        [ACTION(ON)] = turn_on,    [ACTION(OFF)] = turn_off,    [ACTION(MOVE)] = move,
        [ACTION(CANCEL)] = cancel, [ACTION(PROMOTE)] = promote,
    };
    const Fly__V1__StandbyChange *q = c->q->standby;

    if (q == NULL || q->action == ACTION(NONE) || (unsigned)q->action > ACTION(PROMOTE) ||
        !change_times_are_valid(q->interval_ms, q->failover_s) ||
        (q->failover_s != 0 && q->no_failover)) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL,
                          "a standby needs a known action, an interval from 1s to 24h, and a "
                          "failover time from %ds to 1h",
                          FAILOVER_MIN_S);
    }
    Fly__V1__AppStandby *entry = entry_for(c);
    return entry != NULL && actions[q->action](c, entry);
}

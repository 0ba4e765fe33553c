#include "node/apps/core/standby/survival.h"

#include <stdarg.h>
#include <stdio.h>

#include "node/apps/core/place.h"
#include "node/apps/core/standby/groups.h"
#include "node/apps/core/standby/hosts.h"
#include "node/apps/core/standby/promotion.h"
#include "node/apps/core/standby/protection.h"
#include "node/apps/core/standby/standbys.h"

enum { BEHIND_INTERVALS = 3, BEHIND_MIN_MS = 30000, QUORUM_PEERS = 3 };

/* The status names the first cause of the highest rank. Work in progress outranks what will remain
 * afterwards, so that a client can wait for it. */
enum rank {
    RANK_NONE,
    RANK_LINK,
    RANK_REPLICA,
    RANK_DATA,
    RANK_RETRYING,
    RANK_COPYING,
    RANK_PREPARING,
    RANK_FAILING_OVER
};

struct judge {
    struct app_survival *out;
    const Fly__V1__App *app;
    const struct app_view *v;
};

__attribute__((format(printf, 3, 4))) static void object(const struct judge *j, enum rank rank,
                                                         const char *format, ...)
{
    va_list arguments;

    if ((int)rank > j->out->rank) {
        j->out->rank = (int)rank;
        va_start(arguments, format);
        (void)vsnprintf(j->out->cause, sizeof j->out->cause, format, arguments);
        va_end(arguments);
    }
}

/* Names what keeps the records out of etcd. */
static void object_to_store(const struct judge *j, enum rank rank)
{
    const struct app_view *v = j->v;

    if (!v->has_store && v->etcd_peers < QUORUM_PEERS && v->without_etcd[0] != '\0') {
        object(j, rank,
               "failover needs %s, and etcd is missing or disabled on %s: `apt install "
               "etcd-server`, and do not set `members` to 0",
               v->peers < QUORUM_PEERS ? "a quorum of three peers with etcd" : "etcd",
               v->without_etcd);
    } else if (v->peers < QUORUM_PEERS) {
        object(j, rank, "failover needs a quorum of three peers");
    } else {
        object(j, rank, "failover needs etcd, which the peers do not use now: see `flyrpc store`");
    }
}

/* --- volumes with a standby --- */

static void judge_lost_primary(const struct judge *j, const Fly__V1__AppStandby *entry,
                               const Fly__V1__StandbyReport *copy)
{
    const char *primary = view_host(j->v, entry->primary)->name;

    if (copy == NULL || groups_copied(entry, copy) == 0) {
        object(j, RANK_DATA, "host %s is unreachable, and no other host has a copy of volume %s",
               primary, entry->volumes[0]);
    } else if (promotion_judge(j->app, j->v, entry).obstacle == PROMOTION_CLEAR) {
        object(j, RANK_FAILING_OVER, "host %s is unreachable, and volume %s is failing over",
               primary, entry->volumes[0]);
    } else {
        j->out->pb.promotable = entry->volumes[0];
        object(j, RANK_DATA, "host %s is unreachable, and only a user can promote volume %s",
               primary, entry->volumes[0]);
    }
}

/* `own` is the primary's report, and `copy` that of a standby that can be promoted. */
static void judge_copy(const struct judge *j, const Fly__V1__AppStandby *entry,
                       const Fly__V1__StandbyReport *own, const Fly__V1__StandbyReport *copy)
{
    const struct app_host *standby = view_host(j->v, entry->standby);
    const Fly__V1__StandbyReport *progress = standbys_report(standby, entry->id);
    const size_t copied = copy != NULL ? groups_copied(entry, copy) : 0;
    const char *volume = entry->volumes[copied < entry->n_volumes ? copied : 0];
    const char *failure = own != NULL ? own->cause : "";
    const int64_t limit_ms = (int64_t)BEHIND_INTERVALS * entry->interval_ms;

    if (standby->up == NULL) {
        object(j, RANK_DATA, "host %s has the standby of volume %s, and is unreachable",
               standby->name, volume);
    } else if (copied < entry->n_volumes && failure[0] != '\0') {
        object(j, RANK_RETRYING, "volume %s cannot be copied: %s", volume, failure);
    } else if (own == NULL || own->epoch != entry->epoch || !own->tracked ||
               groups_copied(entry, own) < entry->n_volumes) {
        object(j, failure[0] != '\0' ? RANK_RETRYING : RANK_PREPARING,
               "host %s is preparing volume %s%s%s", view_host(j->v, entry->primary)->name, volume,
               failure[0] != '\0' ? ": " : "", failure);
    } else if (copied < entry->n_volumes) {
        j->out->pb.percent = progress != NULL && progress->percent < 100 ? progress->percent : 0;
        object(j, RANK_COPYING, "volume %s is being copied to %s", volume, standby->name);
    } else if (copy->age_ms > limit_ms && copy->age_ms > BEHIND_MIN_MS) {
        object(j, RANK_RETRYING, "the standby of volume %s is %lld s old%s%s", volume,
               (long long)(copy->age_ms / 1000), failure[0] != '\0' ? ": " : "", failure);
    }
}

static void judge_failover(const struct judge *j, const Fly__V1__AppStandby *entry)
{
    const struct app_host *standby = view_host(j->v, entry->standby);
    const struct host_search search = {j->app, j->v, entry, "", true};
    const char *obstacle = hosts_obstacle(&search, standby);
    const bool follows = j->app->protection != NULL && !j->app->protection->paused;
    const struct promotion_verdict verdict = promotion_judge(j->app, j->v, entry);
    char cause[APP_TEXT_SIZE];

    if (!j->v->has_store || j->v->store == ENTRY_STORE_ENDS || entry->suspended) {
        object_to_store(j, RANK_DATA);
    } else if (entry->failover_s == 0 && !follows) {
        object(j, RANK_DATA, "volume %s has a standby without failover", entry->volumes[0]);
    } else if (!entry->armed) {
        object(j, RANK_RETRYING, "the host of volume %s has no lease yet", entry->volumes[0]);
    } else if (j->v->store_at_risk) {
        object(j, RANK_DATA, "the loss of another peer would end the quorum that failover needs");
    } else if (verdict.obstacle == PROMOTION_BEHIND || verdict.obstacle == PROMOTION_SHUT_DOWN) {
        promotion_explain(j->v, entry, &verdict, cause);
        object(j, RANK_RETRYING, "%s", cause);
    } else if (obstacle != NULL) {
        object(j, RANK_DATA, "host %s has the standby, and %s", standby->name, obstacle);
    }
}

static void judge_entry(const struct judge *j, const Fly__V1__AppStandby *entry)
{
    const struct app_host *primary = view_host(j->v, entry->primary);
    const Fly__V1__StandbyReport *own = standbys_report(primary, entry->id);
    const Fly__V1__StandbyReport *copy =
        standbys_report(view_host(j->v, entry->standby), entry->id);

    copy = copy != NULL && entry_can_promote(entry, copy) ? copy : NULL;
    if (primary->up == NULL) {
        judge_lost_primary(j, entry, copy);
        return;
    }
    if (j->app->protection != NULL && !j->app->protection->paused &&
        protection_is_split(j->app, entry)) {
        object(j, RANK_PREPARING, "the standbys of host %s are about to be joined", primary->name);
    }
    judge_copy(j, entry, own, copy);
    if (own == NULL || own->cause[0] == '\0' || entry->armed) {
        judge_failover(j, entry);
    } else {
        object(j, RANK_RETRYING, "volume %s cannot fail over: %s", entry->volumes[0], own->cause);
    }
}

/* --- processes --- */

static void judge_uncovered(const struct judge *j, const Fly__V1__AppProcess *p, char **volume)
{
    Fly__V1__AppStandby trial = FLY__V1__APP_STANDBY__INIT;
    const struct app_host *host = view_host(j->v, p->slice);

    trial.volumes = volume;
    trial.n_volumes = 1;
    trial.primary = p->slice;
    const bool spare = host->up != NULL && hosts_for_standby(j->app, j->v, &trial, "") != NULL;
    if (j->out->pb.unprotected[0] == '\0') {
        j->out->pb.unprotected = *volume;
        j->out->pb.has_spare_host = spare;
    }
    if (j->app->protection == NULL) {
        object(j, RANK_DATA, "volume %s has no standby", *volume);
    } else if (host->up == NULL) {
        object(j, RANK_DATA, "volume %s has no standby, and host %s is unreachable", *volume,
               host->name);
    } else if (!spare) {
        object(j, RANK_DATA, "no other host can keep a standby of volume %s", *volume);
    } else if (!protection_wants(j->app, p)) {
        object(j, RANK_DATA, "volume %s has no standby until the app is started or protected again",
               *volume);
    } else {
        object(j, RANK_PREPARING, "volume %s gets a standby once the app has started", *volume);
    }
}

static void judge_replicas(const struct judge *j, const Fly__V1__AppProcess *p)
{
    const Fly__V1__App *app = j->app;
    size_t hosts = 0;
    uint32_t slice = 0;

    for (size_t i = 0; i < j->v->host_count; i++) {
        if (j->v->hosts[i].up != NULL &&
            app_slots(app, p, j->v->hosts[i].slice, SLOTS_ACTIVE) > 0) {
            slice = j->v->hosts[i].slice;
            hosts++;
        }
    }
    if (hosts > 1) {
        return;
    }
    if (!standbys_have_spare_host(j->v, slice)) {
        object(j, RANK_REPLICA, "no other host is reachable");
    } else if (app->current->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF) {
        object(j, RANK_REPLICA, "%s was deployed with --failover off", p->name);
    } else if (app_is_leased(app, p) && (!j->v->has_store || j->v->store == ENTRY_STORE_ENDS)) {
        object_to_store(j, RANK_REPLICA);
    } else if (app_is_leased(app, p) && j->v->store_at_risk) {
        object(j, RANK_REPLICA, "the failover of %s needs a quorum without its host", p->name);
    } else if (!p->web && !app_is_leased(app, p) && !app_fails_over(app)) {
        object(j, RANK_REPLICA, "%s is not replaced automatically", p->name);
    } else if (place_choose(app, j->v, p, slice) == 0) {
        object(j, RANK_REPLICA, "no other host can run %s", p->name);
    }
}

static void judge_process(const struct judge *j, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (!groups_cover(j->app, p->volumes[i])) {
            judge_uncovered(j, p, &p->volumes[i]);
        }
    }
    if (p->host_bound) {
        object(j, RANK_REPLICA, "%s uses paths, devices or the network of its host", p->name);
    } else if (p->n_volumes == 0 && !p->completed) {
        judge_replicas(j, p);
    }
}

static void note_moments(const struct judge *j, const Fly__V1__AppStandby *a,
                         const Fly__V1__AppStandby *b)
{
    (void)snprintf(j->out->note, sizeof j->out->note,
                   "volumes %.63s and %.63s are copied at different moments, because they %s",
                   a->volumes[0], b->volumes[0],
                   a->primary != b->primary
                       ? "are on different hosts: `flyrpc volume move` brings them together"
                       : "have separate standbys: `flyrpc protect` joins them");
}

Fly__V1__AppSurvival *survival_judge(struct app_survival *out, const Fly__V1__App *app,
                                     const struct app_view *v)
{
    static const char *const activities[] = {"",         "",        "",          "",
                                             "retrying", "copying", "preparing", "failing over"};
    const struct judge j = {out, app, v};
    const Fly__V1__AppStandby *first = NULL;

    if (app->current == NULL) {
        return NULL;
    }
    *out = (struct app_survival){.pb = FLY__V1__APP_SURVIVAL__INIT};
    for (size_t i = 0; i < app->current->n_processes; i++) {
        if (app->current->processes[i]->count > 0) {
            judge_process(&j, app->current->processes[i]);
        }
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (entry->standby != 0 && entry->interval_ms == 0) {
            object(&j, RANK_DATA, "volume %s is moving, and has no standby", entry->volumes[0]);
        } else if (entry->standby != 0) {
            judge_entry(&j, entry);
            if (first != NULL) {
                note_moments(&j, first, entry);
            }
            first = first != NULL ? first : entry;
        }
    }
    out->pb.survives = out->rank == RANK_NONE;
    out->pb.cause = out->cause;
    out->pb.note = out->note;
    out->pb.activity = (char *)(uintptr_t)activities[out->rank];
    return &out->pb;
}

static bool fails_over(const Fly__V1__App *app, const char *volume)
{
    const Fly__V1__AppStandby *entry = groups_entry_of(app, volume);

    return entry != NULL && entry->standby != 0 && entry->failover_s != 0 && !entry->suspended;
}

void survival_judge_link(struct app_survival *out, const Fly__V1__App *target)
{
    const struct judge j = {.out = out};

    for (size_t i = 0; target->current != NULL && i < target->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = target->current->processes[i];
        for (size_t k = 0; p->count > 0 && k < p->n_volumes; k++) {
            if (!fails_over(target, p->volumes[k])) {
                object(&j, RANK_LINK,
                       "it links to %s, whose volume would not fail over: `flyrpc protect %s`",
                       target->name, target->name);
            }
        }
    }
    out->pb.survives = out->rank == RANK_NONE;
}

#include "node/platform/apps/core/survival/survival.h"

#include <stdarg.h>
#include <stdio.h>

#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/slots.h"
#include "node/platform/apps/core/standby/failback.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/hosts.h"
#include "node/platform/apps/core/standby/promotion.h"
#include "node/platform/apps/core/standby/protection.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/survival/streams.h"
#include "proto/model/host/host_tie.h"

#define QUORUM_AT_RISK "the loss of another peer would end the quorum that failover needs"

enum { QUORUM_PEERS = 3 };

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
    struct survival_round *round;
    const Fly__V1__App *app;
    const struct app_view *v;
};

__attribute__((format(printf, 3, 4))) static void object(struct app_survival *out, enum rank rank,
                                                         const char *format, ...)
{
    static const char *const activities[] = {"",         "",        "",          "",
                                             "retrying", "copying", "preparing", "failing over"};
    va_list arguments;

    if ((int)rank > out->rank) {
        out->rank = (int)rank;
        out->pb.survives = false;
        out->pb.activity = (char *)(uintptr_t)activities[rank];
        va_start(arguments, format);
        (void)vsnprintf(out->cause, sizeof out->cause, format, arguments);
        va_end(arguments);
    }
}

/* --- explanations: each of these objects, because the dry run has failed --- */

/* Names what keeps the records out of etcd. */
static void explain_store(const struct judge *j, enum rank rank)
{
    const struct app_view *v = j->v;

    if (!v->has_store && v->etcd_peers < QUORUM_PEERS && v->without_etcd[0] != '\0') {
        object(j->out, rank,
               "failover needs %s, and etcd is missing or disabled on %s: `apt install "
               "etcd-server`, and do not set `members` to 0",
               v->peers < QUORUM_PEERS ? "a quorum of three peers with etcd" : "etcd",
               v->without_etcd);
    } else if (v->peers < QUORUM_PEERS) {
        object(j->out, rank, "failover needs a quorum of three peers");
    } else {
        object(j->out, rank,
               "failover needs etcd, which the peers do not use now: see `flyrpc cluster store`");
    }
}

/* Says how far the copy has come. False: it is complete. */
static bool explain_copy(const struct judge *j, const Fly__V1__AppStandby *entry)
{
    const struct app_host *primary = view_host(j->v, entry->primary);
    const struct app_host *standby = view_host(j->v, entry->standby);
    const Fly__V1__StandbyReport *own = standbys_report(primary, entry->id);
    const Fly__V1__StandbyReport *copy = standbys_report(standby, entry->id);
    const size_t copied =
        copy != NULL && entry_can_promote(entry, copy) ? groups_copied(entry, copy) : 0;
    const char *volume = entry->volumes[copied < entry->n_volumes ? copied : 0];
    const char *failure = own != NULL ? own->cause : "";

    if (standby->up == NULL) {
        object(j->out, RANK_DATA, "host %s has the standby of volume %s, and %s", standby->name,
               volume, host_absence(standby));
    } else if (copied == entry->n_volumes) {
        return false;
    } else if (failure[0] != '\0') {
        object(j->out, RANK_RETRYING, "volume %s cannot be copied: %s", volume, failure);
    } else if (own == NULL || own->epoch != entry->epoch || !own->tracked ||
               groups_copied(entry, own) < entry->n_volumes) {
        object(j->out, RANK_PREPARING, "host %s is preparing volume %s", primary->name, volume);
    } else {
        j->out->pb.percent = copy != NULL && copy->percent < 100 ? copy->percent : 0;
        object(j->out, RANK_COPYING, "volume %s is being copied to %s", volume, standby->name);
    }
    return true;
}

static void explain_verdict(const struct judge *j, const Fly__V1__AppStandby *entry,
                            const struct promotion_verdict *verdict)
{
    const Fly__V1__StandbyReport *own = standbys_report(view_host(j->v, entry->primary), entry->id);
    const char *failure = own != NULL ? own->cause : "";
    const bool lasts = promotion_obstacle_lasts(j->app, verdict->obstacle);
    char text[APP_TEXT_SIZE];

    if (verdict->obstacle == PROMOTION_BEHIND && verdict->loss.lag_ms > loss_bound_ms(entry)) {
        j->out->pb.behind = entry->volumes[0];
    }
    promotion_explain(j->v, entry, verdict, text);
    if (verdict->obstacle == PROMOTION_STALE && failure[0] == '\0') {
        object(j->out, RANK_COPYING, "%s", text);
        return;
    }
    object(j->out, lasts ? RANK_DATA : RANK_RETRYING, "%s%s%s", text,
           failure[0] != '\0' ? ": " : "", failure);
}

static void explain_fetch(const struct judge *j, const struct app_host *fetcher)
{
    if (fetcher->report->n_refusals > 0) {
        object(j->out, RANK_RETRYING, "host %s %s", fetcher->name,
               fetcher->report->refusals[0]->cause);
    } else if (fetcher->report->lacks_release) {
        object(j->out, RANK_COPYING, "the release is being copied to %s", fetcher->name);
    } else {
        object(j->out, RANK_RETRYING, "host %s does not store all releases of the group yet",
               fetcher->name);
    }
}

/* The entry's primary serves, and its processes would not start on the standby's host. */
static void explain_entry(const struct judge *j, const Fly__V1__AppStandby *entry)
{
    const struct promotion_verdict verdict = promotion_judge(j->app, j->v, entry);
    const struct app_host *standby = view_host(j->v, entry->standby);
    const char *obstacle =
        hosts_obstacle(&(struct host_search){j->app, j->v, entry, "", true}, standby);

    if (entry->interval_ms == 0) {
        object(j->out, RANK_DATA, "volume %s is moving, and has no standby", entry->volumes[0]);
    } else if (explain_copy(j, entry)) {
        return;
    } else if (!trial_has_leases(j->v) || verdict.obstacle == PROMOTION_SUSPENDED) {
        explain_store(j, RANK_DATA);
    } else if (verdict.obstacle == PROMOTION_LACKS_RELEASE) {
        explain_fetch(j, standby);
    } else if (verdict.obstacle != PROMOTION_CLEAR) {
        explain_verdict(j, entry, &verdict);
    } else if (!j->round->trial.has_quorum) {
        object(j->out, RANK_DATA, QUORUM_AT_RISK);
    } else {
        object(j->out, RANK_DATA, "host %s has the standby, and %s", standby->name,
               obstacle != NULL ? obstacle : "has no capacity for the app");
    }
}

static void explain_lost_primary(const struct judge *j, const Fly__V1__AppStandby *entry)
{
    const struct promotion_verdict verdict = promotion_judge(j->app, j->v, entry);
    const struct app_host *primary = view_host(j->v, entry->primary);
    const char *state =
        primary->report != NULL && !primary->disk_failed ? "cannot serve" : host_absence(primary);
    char text[APP_TEXT_SIZE];

    if (verdict.obstacle == PROMOTION_NO_COPY) {
        object(j->out, RANK_DATA, "host %s %s, and no host that answers has a copy of volume %s",
               primary->name, state, entry->volumes[0]);
    } else if (streams_outlive_node(j->v, entry)) {
        object(j->out, RANK_RETRYING,
               "the node of host %s does not answer, but volume %s still works", primary->name,
               entry->volumes[0]);
    } else if (verdict.obstacle == PROMOTION_CLEAR) {
        object(j->out, RANK_FAILING_OVER, "host %s %s, and volume %s is failing over",
               primary->name, state, entry->volumes[0]);
    } else if (entry->fence == 0 && primary->report == NULL && primary->away_ms == 0 &&
               !primary->forgotten) {
        object(j->out, RANK_DATA,
               "host %s is alive but does not answer this node, so volume %s may still work: "
               "check the network between the hosts",
               primary->name, entry->volumes[0]);
    } else {
        if (j->out->pb.promotable[0] == '\0') {
            j->out->pb.promotable = entry->volumes[0];
        }
        promotion_explain(j->v, entry, &verdict, text);
        object(j->out, RANK_DATA, "%s", text);
    }
}

static void explain_uncovered(const struct judge *j, const Fly__V1__AppProcess *p, char **volume)
{
    Fly__V1__AppStandby wanted = FLY__V1__APP_STANDBY__INIT;
    const struct app_host *host = view_host(j->v, p->slice);

    wanted.volumes = volume;
    wanted.n_volumes = 1;
    wanted.primary = p->slice;
    const bool spare = host->up != NULL && hosts_for_standby(j->app, j->v, &wanted, "") != NULL;
    if (j->out->pb.unprotected[0] == '\0') {
        j->out->pb.unprotected = *volume;
        j->out->pb.has_spare_host = spare;
    }
    if (j->app->protection == NULL) {
        object(j->out, RANK_DATA, "volume %s has no standby", *volume);
    } else if (host->up == NULL) {
        object(j->out, RANK_DATA, "volume %s has no standby, and host %s %s", *volume, host->name,
               host_absence(host));
    } else if (!spare) {
        object(j->out, RANK_DATA, "no other host can keep a standby of volume %s", *volume);
    } else if (!protection_wants(j->app, p)) {
        object(j->out, RANK_DATA,
               "volume %s has no standby until the app is started or protected again", *volume);
    } else {
        object(j->out, RANK_PREPARING, "volume %s gets a standby once the app has started",
               *volume);
    }
}

static void explain_replica(const struct judge *j, const Fly__V1__AppProcess *p)
{
    const struct trial *t = &j->round->trial;
    const Fly__V1__AppProcess *planned = app_process_of(&t->draft.app, p->release, p->digest);
    const bool leased = app_is_leased(j->app, p);
    struct app_refusal why = {.status = FLY_OK};

    if (!standbys_have_spare_host(j->v, t->lost)) {
        object(j->out, RANK_REPLICA, "no other host is reachable");
    } else if (j->app->current->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF) {
        object(j->out, RANK_REPLICA, "%s was deployed with --failover off", p->name);
    } else if (leased && !trial_has_leases(j->v)) {
        explain_store(j, RANK_REPLICA);
    } else if (!leased && slots_patience_ms(&t->draft.app, planned) == INT64_MAX) {
        object(j->out, RANK_REPLICA, "%s is not replaced automatically", p->name);
    } else if (!t->has_quorum) {
        object(j->out, RANK_REPLICA, QUORUM_AT_RISK);
    } else {
        (void)place_explain(&t->draft.app, &t->view, planned, &why);
        object(j->out, RANK_REPLICA, "no other host can run %s: %s", p->name, why.text);
    }
}

static bool is_lost(const struct judge *j, const Fly__V1__AppStandby *entry)
{
    return view_host(j->v, entry->primary)->up == NULL || entry->fence != 0;
}

static void explain_volumes(const struct judge *j, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < p->n_volumes; i++) {
        const Fly__V1__AppStandby *entry = groups_entry_of(j->app, p->volumes[i]);
        if (entry == NULL || entry->standby == 0) {
            explain_uncovered(j, p, &p->volumes[i]);
        } else if (is_lost(j, entry)) {
            explain_lost_primary(j, entry);
        } else {
            explain_entry(j, entry);
        }
    }
}

/* --- the dry runs --- */

/* The host whose loss is the worst for the process. If several run it, any of them will do. */
static uint32_t choose_host_to_lose(const struct judge *j, const Fly__V1__AppProcess *p)
{
    uint32_t slice = app_is_pinned(p) ? p->slice : trial_find_runner(j->app, j->v, p);

    for (size_t i = 0; slice == 0 && i < j->v->host_count; i++) {
        const struct app_host *host = &j->v->hosts[i];
        if (host->up != NULL && app_slots(j->app, p, host->slice, SLOTS_ACTIVE) > 0) {
            slice = host->slice;
        }
    }
    return slice != 0 ? slice : place_choose(j->app, j->v, p, 0);
}

/* A successor fetches the release from a host that stores it. */
static void check_release(const struct judge *j, const Fly__V1__AppProcess *p)
{
    const struct trial *t = &j->round->trial;
    const struct app_host *fetcher = NULL;

    for (size_t i = 0; i < t->view.host_count; i++) {
        const struct app_host *host = &t->view.hosts[i];
        if (host->up == NULL ||
            (!app_is_keeper(j->app, host->slice) && !groups_stand_by(j->app, p, host->slice))) {
            continue;
        }
        if (host->report == NULL || !host->report->lacks_release) {
            return;
        }
        fetcher = host;
    }
    if (fetcher == NULL) {
        object(j->out, RANK_RETRYING, "no other host that answers has the release");
    } else {
        explain_fetch(j, fetcher);
    }
}

/* This overwrites the trial. */
static void check_other_apps(const struct judge *j, uint32_t lost)
{
    struct survival_round *round = j->round;
    size_t at = 0;

    while (at < round->host_count && round->hosts[at].slice != lost) {
        at++;
    }
    if (at == round->host_count) {
        at = round->host_count < TRIAL_HOSTS_MAX ? round->host_count++ : 0;
        round->hosts[at].slice = lost;
        round->hosts[at].crowded =
            trial_is_crowded(&round->trial, round->apps, round->app_count, j->v, lost);
    }
    if (round->hosts[at].crowded) {
        object(j->out, RANK_REPLICA, "the other hosts lack the capacity for all apps of host %s",
               view_host(j->v, lost)->name);
    }
}

/* False: the process keeps running on another host, or would not run again. */
static bool judge_process(const struct judge *j, const Fly__V1__AppProcess *p)
{
    struct trial *t = &j->round->trial;
    const bool keeps_lease = !app_is_leased(j->app, p) || t->has_quorum;
    char tie[HOST_TIE_SIZE];

    if (!app_is_pinned(p) &&
        (p->completed || (keeps_lease && trial_find_runner(j->app, &t->view, p) != 0))) {
        return false;
    }
    const bool has_place = p->n_volumes == 0 || p->slice != 0;
    if (has_place && !p->host_bound && trial_has_successor(t, j->app, p)) {
        check_release(j, p);
        return true;
    }
    explain_volumes(j, p);
    if (host_tie_describe(p, tie) != NULL) {
        object(j->out, RANK_REPLICA, "%s", tie);
    } else if (p->n_volumes == 0) {
        explain_replica(j, p);
    }
    return false;
}

struct host_list {
    uint32_t slices[APP_PROCESSES_MAX + APP_STANDBYS_MAX];
    size_t count;
};

static void add_host(struct host_list *list, uint32_t slice)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->slices[i] == slice) {
            return;
        }
    }
    list->slices[list->count++] = slice;
}

/* `hosts` has the host to lose for each process. */
static void lose_host(const struct judge *j, const uint32_t *hosts, uint32_t lost)
{
    const Fly__V1__App *app = j->app;
    struct trial *t = &j->round->trial;
    bool needs_capacity = false;

    trial_run(t, app, j->v, lost);
    for (size_t i = 0; i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (p->count > 0 && hosts[i] == lost && judge_process(j, p)) {
            needs_capacity = true;
        }
    }
    for (size_t i = 0; i < app->n_standbys; i++) { /* also those that no process uses now */
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (entry->standby != 0 && entry->primary == lost && !is_lost(j, entry) &&
            t->draft.standbys[i].primary == lost) {
            explain_entry(j, entry);
        }
    }
    if (needs_capacity && j->out->pb.survives) {
        check_other_apps(j, lost);
    }
}

/* --- the present state --- */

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

static void check_start(const struct judge *j, const Fly__V1__AppStandby *entry)
{
    const enum failback_start start = failback_judge(j->app, j->v, entry);

    if (start != FAILBACK_STARTED) {
        object(j->out, RANK_RETRYING, "the app %s on host %s, which has taken over volume %s",
               start == FAILBACK_STARTING ? "has not started yet" : "cannot start",
               view_host(j->v, entry->primary)->name, entry->volumes[0]);
    }
}

/* A group has no standby after a loss that has happened already, or when it joins another. */
static void look_at_entries(const struct judge *j, struct host_list *list)
{
    const bool is_protected = j->app->protection != NULL && !j->app->protection->paused;
    const Fly__V1__AppStandby *first = NULL;

    for (size_t i = 0; i < j->app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = j->app->standbys[i];
        if (entry->standby == 0) {
            continue;
        }
        add_host(list, entry->primary);
        if (is_lost(j, entry)) {
            explain_lost_primary(j, entry);
        } else if (is_protected && protection_is_split(j->app, entry)) {
            object(j->out, RANK_PREPARING, "the standbys of host %s are about to be joined",
                   view_host(j->v, entry->primary)->name);
        }
        if (!is_lost(j, entry) && failback_is_open(entry)) {
            check_start(j, entry);
        }
        if (entry->interval_ms != 0 && first != NULL) {
            note_moments(j, first, entry);
        } else if (entry->interval_ms != 0) {
            first = entry;
        }
    }
}

void survival_begin(struct survival_round *round, const Fly__V1__App *const *apps, size_t count)
{
    round->apps = apps;
    round->app_count = count;
    round->host_count = 0;
}

Fly__V1__AppSurvival *survival_judge(struct app_survival *out, struct survival_round *round,
                                     const Fly__V1__App *app, const struct app_view *v)
{
    const struct judge j = {out, round, app, v};
    uint32_t hosts[APP_PROCESSES_MAX] = {0};
    struct host_list list = {.count = 0};

    if (app->current == NULL) {
        return NULL;
    }
    *out = (struct app_survival){.pb = FLY__V1__APP_SURVIVAL__INIT};
    out->pb.survives = true;
    out->pb.cause = out->cause;
    out->pb.note = out->note;
    if (!trial_can_run(v)) {
        object(out, RANK_REPLICA, "the cluster has too many hosts or replicas for a dry run");
        return &out->pb;
    }
    for (size_t i = 0; i < app->current->n_processes; i++) {
        if (app->current->processes[i]->count > 0) {
            hosts[i] = choose_host_to_lose(&j, app->current->processes[i]);
            add_host(&list, hosts[i]);
        }
    }
    look_at_entries(&j, &list);
    for (size_t i = 0; i < list.count; i++) {
        lose_host(&j, hosts, list.slices[i]);
    }
    if (app->protection != NULL && app->protection->sync) {
        out->wants_sync = true;
        streams_judge(&out->pb, app, v);
    }
    return &out->pb;
}

/* --- links --- */

void survival_add_link(struct app_survival *out, const Fly__V1__App *via,
                       const Fly__V1__App *target, const char *to_protect,
                       const Fly__V1__AppSurvival *verdict)
{
    const bool advises = target->protection == NULL && verdict->has_spare_host;

    streams_add_link(out, target, verdict->sync);
    if (!verdict->survives) {
        object(out, RANK_LINK, "it links %s%s%sto %s, which would not survive: %s%s%s%s",
               via != target ? "through " : "", via != target ? via->name : "",
               via != target ? " " : "", target->name, verdict->cause,
               advises ? "; `flyrpc protect " : "", advises ? to_protect : "",
               advises ? "` adds one" : "");
    }
}

void survival_add_linked_vm(struct app_survival *out, const char *name)
{
    object(out, RANK_LINK, "it depends on a link to %s, which is a VM that no app replaces", name);
}

void survival_add_missing_link(struct app_survival *out, const char *name)
{
    object(out, RANK_LINK, "it depends on a link to %s, which does not exist", name);
}

void survival_add_unchecked_links(struct app_survival *out)
{
    object(out, RANK_LINK, "it links to more apps than one check can cover");
}

/* checks - what must hold at every tick. sim_standby's disk.c checks the volume's writers. */
#include <inttypes.h>
#include <string.h>

#include "node/cluster/managed_etcd/council_logs.h"
#include "node/platform/standby/core/lead.h"
#include "proto/model/failover.h"
#include "tests/sim/failover/cluster.h"

enum { SERVES_AGAIN_MS = 30000, DEFAULT_MAX_LOSS_MS = 30000 };

static bool is_healthy(const struct cluster *c, int host)
{
    return c->w.hosts[host].powered && !c->peers[host].isolated;
}

static bool is_sick(const struct cluster *c, int host)
{
    return c->w.hosts[host].ailments.disk_failed || c->peers[host].stall_ms != 0;
}

/* A replica with a lease stops with the quorum, which only a second event may end. */
void check_leases(struct cluster *c)
{
    size_t running = 0;

    for (size_t i = 0; i < c->member_count; i++) {
        running += member_runs(c, &c->members[i]) && is_healthy(c, c->members[i].node.bytes[0]);
    }
    c->lost_quorum = c->overlapped && (c->lost_quorum || running <= c->member_count / 2);
    for (int i = 0; i < HOSTS_MAX && !c->excused; i++) {
        const struct machine *m = &c->w.hosts[i].machine;
        const int64_t replica_ms = c->peers[i].proved_ms + failover_lease_ms(FAILOVER_S);
        const bool ends = (m->tracked && m->vm_runs && m->lease_ms <= c->w.now_ms) ||
                          (replicas_serve(c, i, WORKER, MAIN) && !c->lost_quorum &&
                           replica_ms <= c->w.now_ms + TICK_MS);
        /* a fence takes a read to lift, and the lease another one */
        const bool could_renew = c->w.now_ms >= c->peers[i].recovered_ms + 2 * (int64_t)SECOND;
        check(&c->w, !ends || !is_healthy(c, i) || is_sick(c, i) || !could_renew,
              "n%d is healthy, and loses its lease", i);
    }
}

static bool may_serve(const struct cluster *c, int host)
{
    const struct peer *p = &c->peers[host];

    return p->m.phase == SERVING && p->m.evacuating_ms == 0 && p->unfitness == FIT &&
           quorate(c, host);
}

void check_failover(struct cluster *c, const Fly__V1__App *before, const Fly__V1__App *after)
{
    const Fly__V1__AppStandby *old = entry_of(before);
    const Fly__V1__AppStandby *entry = entry_of(after);
    const struct host *former = &c->w.hosts[old->primary - 1];
    const int64_t copied_ms = c->w.hosts[entry->primary - 1].disk.round.pb.time_ms;
    const int64_t lost_ms = former->disk.written_ms - copied_ms;
    const int64_t bound_ms = c->max_loss_ms != 0 ? c->max_loss_ms : DEFAULT_MAX_LOSS_MS;
    const Fly__V1__StandbyPromotion *report =
        entry->n_promotions > 0 ? entry->promotions[entry->n_promotions - 1] : NULL;

    c->w.counts->failovers++;
    const enum unfitness unfitness = c->peers[entry->primary - 1].unfitness;
    check(&c->w, unfitness == FIT || unfitness == REFUSES,
          "a standby is promoted that cannot run the shop");
    c->tally->sick_failovers += is_sick(c, (int)old->primary - 1);
    check(&c->w,
          !old->sync ||
              image_includes(&c->w.hosts[entry->primary - 1].disk.image, &former->disk.synced),
          "a failover has lost a synced write");
    check(&c->w, c->sudden || lost_ms < 0, "orderly events have lost %" PRId64 " ms of writes",
          lost_ms);
    check(&c->w, lost_ms <= bound_ms + failover_lease_ms(FAILOVER_S),
          "a failover has lost %" PRId64 " ms of writes", lost_ms);
    check(&c->w,
          report != NULL && report->ended_epoch == old->epoch && report->loss_ms >= lost_ms &&
              report->copy_time_ms <= copied_ms,
          "the record does not show that a failover has lost %" PRId64 " ms of writes", lost_ms);
    Fly__V1__StandbyCopy left = FLY__V1__STANDBY_COPY__INIT;
    left.role = ROLE_OLD;
    left.epoch = old->epoch;
    left.size_bytes = 1;
    check(&c->w, lead_of(&left, old->primary, entry).verdict != LEAD_AHEAD,
          "a failover within the bound raises an alert about its old copy");
    const char *loss = old->sync ? "no synced write is lost" : "of writes after";
    bool told = false;
    for (size_t i = 0; i < after->n_history && after->history[i]->time_ms == c->w.now_ms; i++) {
        told = told || strstr(after->history[i]->text, loss) != NULL;
    }
    check(&c->w, told, "the history does not show what a failover has lost");
}

/* After a single event, the standby is current whatever the record says. */
static bool may_fail_over(const struct cluster *c, const Fly__V1__AppStandby *e)
{
    const bool is_current = e->sync ? e->stream_current : e->promised_lag_ms != 0;

    return e->armed &&
           (!c->overlapped || (is_current && !e->shutting_down && !e->standby_shut_down));
}

/* A slow disk delays every step, and a slow node may renew its lease just often enough. */
static bool is_delayed(const struct cluster *c)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        if (c->w.hosts[i].ailments.disk_slow ||
            (c->peers[i].stall_ms != 0 && c->peers[i].stall_ms != HANG_MS)) {
            return true;
        }
    }
    return false;
}

/* A host with a quorum and room is the primary, or a standby to which the shop may fail over.
 * Without failover, a primary that has rebooted needs the answer of its standby. */
static bool shop_is_owed(const struct cluster *c)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        const Fly__V1__AppStandby *e = entry_of(c->peers[i].records[SHOP]);
        const struct disk *d = &c->w.hosts[i].disk;
        if (e == NULL || !may_serve(c, i) || is_sick(c, i) || is_delayed(c)) {
            continue;
        }
        const bool current = d->has_copy && copy_is_complete(&d->copy) && d->copy.epoch == e->epoch;
        if (e->primary == (uint32_t)i + 1
                ? !e->suspended || connected(c, i, (int)e->standby - 1)
                : e->standby == (uint32_t)i + 1 && may_fail_over(c, e) && current) {
            return true;
        }
    }
    return false;
}

/* A host with a quorum can run the worker, or take over from every host that might. If the quorum
 * ends while the worker moves, only its former host can prove that it has ended. */
static bool worker_is_owed(const struct cluster *c)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        const Fly__V1__App *app = c->peers[i].records[WORKER];
        bool owed = app != NULL && may_serve(c, i);
        for (size_t k = 0; owed && k < app->n_slots; k++) {
            const int host = (int)app->slots[k]->slice - 1;
            const bool lacks_proof = c->lost_quorum && c->peers[host].m.phase == OFF &&
                                     app_slot_in(app->slots[k], SLOTS_LOST);
            owed = host == i || (c->peers[host].shares && c->peers[i].shares && !lacks_proof);
        }
        if (owed) {
            return true;
        }
    }
    return false;
}

/* The main service must be on the same side of a partition as the others. */
bool app_serves(const struct cluster *c, int app)
{
    const int services = app == SHOP && c->is_whole ? SERVICES : 1;

    for (int i = 0; i < HOSTS_MAX; i++) {
        bool serves = replicas_serve(c, i, app, MAIN);
        for (int service = MAIN + 1; serves && service < services; service++) {
            serves = false;
            for (int k = 0; k < HOSTS_MAX; k++) {
                serves = serves || (replicas_serve(c, k, app, service) &&
                                    (k == i || (is_healthy(c, i) && is_healthy(c, k))));
            }
        }
        if (serves) {
            return true;
        }
    }
    return false;
}

void check_apps(struct cluster *c)
{
    int workers = 0;

    for (int app = 0; app < APPS; app++) {
        const bool serves = app_serves(c, app);
        if (serves || c->event_ms >= c->w.now_ms ||
            !(app == SHOP ? shop_is_owed(c) : worker_is_owed(c))) {
            c->owed_ms[app] = c->w.now_ms;
        }
        check(&c->w, c->w.now_ms - c->owed_ms[app] <= SERVES_AGAIN_MS,
              "the %s has a quorum and a current copy, and has not served for 30 s",
              app == SHOP ? "shop" : "worker");
    }
    for (int i = 0; i < HOSTS_MAX; i++) {
        for (size_t k = 0; k < c->peers[i].vm_count; k++) {
            workers += c->peers[i].vms[k].app == WORKER && c->peers[i].vms[k].started_ms != 0;
        }
    }
    check(&c->w, workers <= 1, "the worker runs twice");
}

static bool store_is_whole(const struct cluster *c)
{
    bool whole = c->member_count == COUNCIL_LEAST;

    for (size_t i = 0; i < c->member_count; i++) {
        whole = whole && !c->members[i].learns && member_runs(c, &c->members[i]);
    }
    for (int i = 0; i < HOSTS_MAX; i++) {
        const struct peer *p = &c->peers[i];
        whole = whole && (!p->member || (p->m.phase == SERVING && p->shares && p->leader == i &&
                                         !council_is_local(p->choice)));
    }
    return whole;
}

bool has_current_standby(const struct cluster *c)
{
    const Fly__V1__AppStandby *e = entry_of(c->stored[SHOP]);
    const struct disk *d = &c->w.hosts[e->standby - 1].disk;

    check(&c->w, c->stored[SHOP]->n_standbys == 1 && e->n_volumes == (c->is_whole ? 2U : 1U),
          "the shop's volumes are not in one group");
    return e->armed && e->promised_lag_ms != 0 && !e->shutting_down && !e->standby_shut_down &&
           e->fence == 0 && e->move == 0 && e->stream_current == c->w.wants_sync &&
           c->peers[e->standby - 1].member && d->has_copy && d->copy.epoch == e->epoch &&
           copy_is_complete(&d->copy);
}

bool is_led(const struct cluster *c, int slice)
{
    return c->peers[slice].leader != NOBODY && quorate(c, c->peers[slice].leader);
}

bool serves_retired(const struct cluster *c)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        if (c->peers[i].retired && !is_led(c, i)) {
            return false;
        }
    }
    return true;
}

bool is_protected(const struct cluster *c)
{
    bool protected = store_is_whole(c) && serves_retired(c);

    for (int app = 0; app < APPS; app++) {
        const bool serves = app_serves(c, app);
        protected = protected && (!c->has[app] || (serves && c->stored[app]->rollout == NULL));
    }
    return protected && (entry_of(c->stored[SHOP]) == NULL || has_current_standby(c));
}

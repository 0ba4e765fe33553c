/* check_decision - compares each new version of a record with what the users asked for. */
#include <string.h>

#include "node/platform/apps/core/adopt.h"
#include "tests/sim/apps/parts.h"

#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name
#define FAILURE(name) FLY__V1__APP_FAILURE__APP_FAILURE_##name

/* These faults end programs, also good ones. */
#define HARMFUL_FAULTS                                                                             \
    (1U << FAULT_POWER | 1U << FAULT_SHUTDOWN | 1U << FAULT_PROGRAM | 1U << FAULT_OLD_DISK)

enum { REJOIN_MS = 5000 }; /* until a node that has started is part of every operation */

static struct build *build_in(const struct world *w, const Fly__V1__AppRelease *release)
{
    return release != NULL ? build_of(w, release->processes[0]->digest) : NULL;
}

static size_t count_absent(const struct app_view *v)
{
    size_t count = 0;

    for (size_t i = 0; i < v->host_count; i++) {
        count += v->hosts[i].up == NULL || v->hosts[i].up->evacuating;
    }
    return count;
}

/* Only a host that had replicas gets them back, and only after it has given them up. So the spread
 * survives the absence of one host at a time, if the others have capacity. */
static bool hinders_spread(const Fly__V1__App *base, const Fly__V1__App *made,
                           const struct app_view *v)
{
    size_t troubled = 0;

    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        const bool serves = host->up != NULL && !host->up->evacuating;
        troubled += !serves || app_slots(base, NULL, host->slice, SLOTS_LOST) > 0;
        if (host->up != NULL && (host->up->millicores_free == 0 || host->report->n_refusals > 0)) {
            return true;
        }
        /* The host has returned before its evacuation ended. */
        if (serves && app_slots(base, NULL, host->slice, SLOTS_LEAVING) > 0 &&
            strstr(made->history[0]->text, "has returned") == NULL) {
            return true;
        }
    }
    return troubled > 1;
}

/* --- what the record should say --- */

/* An adoption takes the replicas as they are, so the record defines the intent. */
static void adopt(struct world *w, const Fly__V1__App *base, const struct app_view *v,
                  struct intent *intent)
{
    static struct app_draft d;

    draft_begin(&d, base);
    adopt_now(&d, v);
    intent->current = build_in(w, d.app.current);
    intent->stopped = d.app.stopped;
    intent->unmanaged = d.app.unmanaged;
    intent->uneven = true;
    for (size_t i = 0; d.app.current != NULL && i < d.app.current->n_processes; i++) {
        intent->counts[i] = d.app.current->processes[i]->count;
        cover(COVER_ADOPTED);
    }
}

/* The first cancellation spares a migration, unless the user has been told of it. */
static bool defers_cancel(const Fly__V1__App *base, const struct app_view *v)
{
    const Fly__V1__AppRollout *rollout = base->rollout;

    for (size_t i = 0; rollout != NULL && i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (app_process_of(base, r->release, r->digest) != NULL &&
            r->release == rollout->release->number && r->start != NULL && r->start->wrote &&
            view_host(v, r->slice)->up != NULL && r->vm->want == FLY__V1__VM_WANT__VM_WANT_RUN) {
            return rollout->phase == FLY__V1__APP_PHASE__APP_PHASE_START && !rollout->extended &&
                   !app_rollout_has_failed(base);
        }
    }
    return false;
}

/* The replicas of the current release that wait for room. */
static uint32_t count_unplaced(const Fly__V1__App *app)
{
    uint32_t count = 0;

    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        const uint32_t slots = app_slots(app, p, 0, SLOTS_ACTIVE);
        count += p->n_volumes == 0 && slots < p->count ? p->count - slots : 0;
    }
    return count;
}

static void apply_request(struct world *w, const struct user *u, const Fly__V1__App *base,
                          const Fly__V1__App *made, const struct app_view *v, struct intent *intent)
{
    const Fly__V1__AppChange change = u->request.change;

    REQUIRE(w, intent->next == NULL || change == CHANGE(CANCEL) || change > CHANGE(START),
            "a change was accepted during a rollout");
    if (change == CHANGE(DEPLOY)) {
        intent->next = u->build;
        intent->next->generation = intent->generation;
        intent->unmanaged = intent->uneven = intent->cancelled = intent->undone = false;
        intent->took_room = false;
        intent->comparable =
            intent->current != NULL && intent->current->flaw == FLAW_NONE && !intent->stopped &&
            intent->counts[0] > 0 &&
            view_healthy(v, &intent->current->processes[0], 0) >= intent->counts[0];
    } else if (change == CHANGE(CANCEL) && defers_cancel(base, v)) {
        intent->cancelled = true;
        cover(COVER_CANCEL_DEFERRED);
    } else if (change == CHANGE(CANCEL) && made->rollout != NULL) {
        REQUIRE(w, made->rollout->undoes && made->rollout->n_snapshots > 0,
                "the rollout of %s ignores its cancellation", made->name);
        intent->undone = true;
    } else if (change == CHANGE(CANCEL)) {
        cover_if(intent->next != NULL, COVER_CANCELLED);
        intent->next = NULL;
    } else if (change == CHANGE(SCALE)) {
        uint32_t *count = &intent->counts[strcmp(u->count.process, "worker") == 0];
        intent->uneven = intent->uneven || u->count.count < *count; /* unhealthy ones go first */
        *count = u->count.count;
        intent->stopped = false;
    } else if (change == CHANGE(STOP) || change == CHANGE(START)) {
        intent->stopped = change == CHANGE(STOP);
    } else if (change == CHANGE(DESTROY)) {
        *intent = (struct intent){.generation = intent->generation + 1};
    }
    intent->uneven = intent->uneven ||
                     (count_absent(v) > 0 && change <= CHANGE(START) && change != CHANGE(STOP)) ||
                     change == CHANGE(MOVE) || change == CHANGE(CANCEL);
}

static void check_deployed(struct world *w, const Fly__V1__App *made, const struct intent *intent)
{
    const struct build *b = intent->next;
    const bool undisturbed = w->faults == 0;
    bool warned = false;

    for (size_t i = 0; i < made->n_history; i++) {
        warned = warned || (made->history[i]->release == b->release.number &&
                            made->history[i]->warning[0] != '\0');
    }
    REQUIRE(w,
            b->flaw != FLAW_HTTP || intent->current != NULL || !undisturbed ||
                b->rollout.baseline == 0,
            "the first release of %s was deployed although it answers 500", made->name);
    /* A fault can hide how the previous release answers. */
    REQUIRE(w,
            b->flaw == FLAW_NONE ||
                (b->flaw == FLAW_HTTP &&
                 (intent->current == NULL || (warned && !(undisturbed && intent->comparable)))),
            "release %u of %s was deployed although it has flaw %d", b->release.number, made->name,
            b->flaw);
    REQUIRE(w, b->rollout.command == NULL || b->command_runs > 0,
            "release %u of %s was deployed without its release command", b->release.number,
            made->name);
    cover(COVER_DEPLOYED);
}

static void check_failed(struct world *w, const Fly__V1__App *made, const struct intent *intent)
{
    const struct build *b = intent->next;
    static const struct {
        Fly__V1__AppFailure failure;
        enum cover_point point;
    } expected[FLAWS] = {
        [FLAW_NONE] = {FAILURE(NONE), COVER_FAILED_HOSTS},
        [FLAW_CRASH] = {FAILURE(CRASH), COVER_FAILED_CRASH},
        [FLAW_HANG] = {FAILURE(TIMEOUT), COVER_FAILED_TIMEOUT},
        [FLAW_HTTP] = {FAILURE(HTTP), COVER_FAILED_HTTP},
        [FLAW_COMMAND] = {FAILURE(COMMAND), COVER_FAILED_COMMAND},
    };
    const Fly__V1__AppEvent *event = NULL;

    for (size_t i = 0; i < made->n_history && event == NULL; i++) {
        const bool failed = made->history[i]->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED;
        event = failed && made->history[i]->release == b->release.number ? made->history[i] : NULL;
    }
    REQUIRE(w, event != NULL, "the history of %s lacks the failure of a rollout", made->name);
    const bool explained = event->failure == expected[b->flaw].failure;
    const bool lacks_snapshot = b->lacks_snapshot && event->failure == FAILURE(HOST);
    const bool lacks_hosts =
        event->failure == FAILURE(HOST) || event->failure == FAILURE(PLACEMENT);
    /* Old replicas may have become healthy since the deploy was accepted without downtime. */
    const bool lacks_room =
        (strstr(event->text, "needs downtime") != NULL && !b->rollout.allow_downtime) ||
        (event->failure == FAILURE(PLACEMENT) && intent->took_room);
    REQUIRE(w,
            explained || lacks_room || lacks_snapshot || (w->faults & HARMFUL_FAULTS) != 0 ||
                (!w->etcd && w->apps[b->app].forked) ||
                (w->faults != 0 && (lacks_hosts || event->failure == FAILURE(TIMEOUT) ||
                                    event->failure == FAILURE(COMMAND))),
            "%s has flaw %d, but its history says: %s", made->name, b->flaw, event->text);
    cover_if(explained || (b->flaw == FLAW_NONE && lacks_hosts), expected[b->flaw].point);
    cover_if(explained && b->late_crash_ms != 0, COVER_FAILED_LATE_CRASH);
}

static void end_rollout(struct world *w, const Fly__V1__App *made, struct intent *intent)
{
    if (intent->undone) {
        cover(COVER_CANCELLED);
    } else if (intent->cancelled) {
        REQUIRE(w, w->faults != 0 || !intent->next->migrates,
                "the cancellation of %s cuts its migration short", made->name);
    } else if (build_in(w, made->current) == intent->next) {
        check_deployed(w, made, intent);
        intent->current = intent->next;
        intent->stopped = false;
        for (int i = 0; i < PROCESSES; i++) {
            intent->counts[i] = intent->next->processes[i].count;
        }
    } else {
        check_failed(w, made, intent);
        intent->uneven = true;
    }
    intent->next = NULL;
}

static void check_record(struct world *w, const Fly__V1__App *made, const struct intent *intent)
{
    REQUIRE(w,
            build_in(w, made->current) == intent->current &&
                build_in(w, made->rollout != NULL ? made->rollout->release : NULL) ==
                    intent->next &&
                made->generation == intent->generation && made->unmanaged == intent->unmanaged &&
                (made->current == NULL || made->stopped == intent->stopped),
            "the record of %s differs from what its users asked for", made->name);
    for (size_t i = 0; made->current != NULL && i < made->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = made->current->processes[i];
        REQUIRE(w, p->count == intent->counts[i],
                "the record of %s has a count that no user asked for", made->name);
        REQUIRE(w,
                w->faults != 0 || w->host_cores < HOST_CORES || p->n_volumes > 0 ||
                    app_stops_for_rollout(made, p) || app_slots(made, p, 0, SLOTS_ALL) >= p->count,
                "%s gives up a replica of its current release", made->name);
    }
}

/* --- what the planner may move --- */

static void check_moves(struct world *w, const Fly__V1__App *base, const Fly__V1__App *made,
                        const struct app_view *v, struct intent *intent)
{
    for (size_t i = 0; i < made->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = made->current->processes[i];
        const bool leased = build_is_leased(intent->current, (int)i);
        const bool off = made->current->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF;
        for (size_t k = 0; k < v->host_count && p->n_volumes == 0; k++) {
            const struct app_host *host = &v->hosts[k];
            const uint32_t had = app_slots(base, p, host->slice, SLOTS_ACTIVE);
            const bool moved = app_slots(made, p, host->slice, SLOTS_ACTIVE) < had;
            const bool stays = !build_heals(w, intent->current, (int)i);
            if (host->up == NULL && had > app_held_slots(base, p, host->slice)) {
                REQUIRE(w, !moved || (!stays && (leased || host->away_ms >= APP_HEAL_MS)),
                        "a replica of %s was replaced, but its host may keep it", made->name);
                cover_if(stays && host->away_ms >= APP_HEAL_MS, COVER_LEFT_ALONE);
            } else if (host->up != NULL && host->up->evacuating && moved &&
                       !app_stops_for_rollout(made, p)) {
                REQUIRE(w, !off || app_slots(base, p, 0, SLOTS_LOST) > 0,
                        "a replica of %s was moved without failover", made->name);
                cover(COVER_EVACUATED);
            }
            cover_if(leased && moved && host->up == NULL, COVER_SUCCESSOR);
            intent->uneven = intent->uneven || (leased && moved);
        }
    }
}

/* --- what the other checks need to know --- */

static bool builds_on(const struct decision *decision, const struct decision *ancestor)
{
    while (decision != NULL && decision != ancestor) {
        decision = decision->parent;
    }
    return decision != NULL;
}

static void note_forks(struct world *w, int app, const struct version *made, bool by_user)
{
    struct app *a = &w->apps[app];

    a->forked = a->forked ||
                (w->split && a->latest != NULL && a->latest->decision != made->decision->parent);
    for (int i = 0; i < w->node_count; i++) {
        const struct version *kept = w->nodes[i].disk[app].version;
        const bool stopped = !w->nodes[i].up || w->now_ms - w->nodes[i].start_ms <= REJOIN_MS;
        if (stopped && kept != NULL && !builds_on(made->decision, kept->decision)) {
            a->forked = true;
            /* The crash of one coordinator excuses nothing while its successor was up. */
            const bool witnessed =
                kept->decision->node == i && kept->decision->change != 0 &&
                w->nodes[made->decision->node].start_ms + REJOIN_MS < kept->decision->time_ms;
            for (size_t k = witnessed; k < kept->app->n_changes && by_user; k++) {
                a->disjoint = a->disjoint || !app_has_change(made->app, kept->app->changes[k]);
            }
        }
    }
    a->latest = made;
    a->active_ms = w->now_ms;
}

static void note_limits(struct world *w, int app, const Fly__V1__App *made)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const size_t count = app_all_processes(made, all);

    for (size_t i = 0; i < count; i++) {
        const int process = process_of(all[i]->digest);
        struct build *b = build_of(w, all[i]->digest);
        if (process != COMMAND && all[i]->count > b->ceiling[process]) {
            b->ceiling[process] = all[i]->count;
        }
        if (w->apps[app].volume_slice == 0) {
            w->apps[app].volume_slice = all[i]->slice;
        }
    }
}

const struct version *check_decision(struct world *w, int node, int app, const struct version *base,
                                     const Fly__V1__App *made, const struct user *user,
                                     const struct app_view *v)
{
    static const Fly__V1__App nothing = FLY__V1__APP__INIT;
    const Fly__V1__App *old = base != NULL ? base->app : &nothing;
    struct decision *decision = world_alloc(w, sizeof *decision);
    struct intent *intent = &decision->intent;

    decision->node = node;
    decision->time_ms = w->now_ms;
    if (base != NULL) {
        decision->parent = base->decision;
        *intent = base->decision->intent;
    }
    const bool unmanaged = base == NULL || intent->unmanaged;
    if (unmanaged) {
        adopt(w, old, v, intent);
        w->apps[app].half_seen = w->apps[app].half_seen || count_absent(v) > 0;
    }
    if (user != NULL) {
        decision->change = user->request.id;
        for (const struct decision *at = decision->parent; at != NULL; at = at->parent) {
            REQUIRE(w, at->change != decision->change, "a repeated request was applied twice");
        }
        REQUIRE(w, user->request.any_revision || user->request.revision == old->revision,
                "a change was applied to another revision than it names");
        apply_request(w, user, old, made, v, intent);
    } else if (intent->next != NULL) {
        intent->uneven = intent->uneven || count_absent(v) > 0;
        if (made->rollout == NULL) {
            end_rollout(w, made, intent);
        } else if (count_unplaced(made) < count_unplaced(old)) {
            intent->took_room = true;
        }
    }
    intent->uneven = intent->uneven || hinders_spread(old, made, v);
    const struct version *version = version_create(w, made, decision);
    version_trace(w, user != NULL ? "CHANGES" : "PLANS", node, version);
    check_record(w, made, intent);
    check_room(w, old, made, intent);
    if (old->rollout != NULL && made->rollout == NULL && made->current != NULL &&
        !made->unmanaged) {
        check_data(w, app, old, made);
    }
    if (user == NULL && !unmanaged && made->current != NULL) {
        check_moves(w, old, made, v, intent);
    }
    REQUIRE(w, app_record_compare(made, old) > 0, "a new version does not prevail over its base");
    note_forks(w, app, version, user != NULL);
    note_limits(w, app, made);
    return version;
}

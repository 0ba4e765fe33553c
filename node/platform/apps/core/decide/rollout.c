#include "node/platform/apps/core/decide/rollout.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/decide/succession.h"
#include "node/platform/apps/core/decide/undo.h"
#include "node/platform/apps/core/decide/verdict.h"
#include "node/platform/apps/core/decide/writers.h"
#include "node/platform/apps/core/in_place.h"
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/services/verdict_services.h"
#include "node/platform/apps/core/slots.h"

#define PREPARE FLY__V1__APP_PHASE__APP_PHASE_PREPARE
#define COMMAND FLY__V1__APP_PHASE__APP_PHASE_COMMAND
#define START FLY__V1__APP_PHASE__APP_PHASE_START

enum {
    MOVE_MS = 5000,          /* a new replica's host may be gone for this long */
    BLOCKED_MS = 15000,      /* a replica may wait for capacity for this long */
    COMMAND_HOST_MS = 60000, /* the release command's host may be gone for this long */
    COMMAND_MS = 3600000,    /* default limit of the release command */
    START_MS = 60000,        /* default time for the new replicas to become healthy */
    BASELINE_MS = 5000,      /* for the previous release to answer GET / */
    LOOK_GAP_MAX_MS = 5000,  /* a longer gap means that the coordinator could not observe */
};

/* Precedes rollout_fail or rollout_abort. The first failure of a rollout stands. */
static void set_cause(struct app_draft *d, Fly__V1__Cause cause)
{
    if (!app_rollout_has_failed(&d->app)) {
        d->rollout.failure_kind = cause != CAUSE(UNSTATED) ? cause : CAUSE(OTHER);
    }
}

static void fail_placement(struct app_draft *d, const struct app_view *v,
                           const struct app_refusal *why)
{
    set_cause(d, why->cause);
    rollout_fail(d, v, FLY__V1__APP_FAILURE__APP_FAILURE_PLACEMENT, "", why->text);
}

/* --- phases --- */

static void drop_displaced(struct app_draft *d)
{
    for (size_t i = 0; d->app.current != NULL && i < d->current.pb.n_processes; i++) {
        if (slots_displaced(&d->app, &d->current.processes[i])) {
            draft_drop_slots_of(d, &d->current.processes[i]);
        }
    }
}

/* NULL: every replica that is due has a slot. */
static const Fly__V1__AppProcess *place_replicas(struct app_draft *d, const struct app_view *v)
{
    const Fly__V1__AppProcess *unplaced = NULL;

    for (int pass = 0; pass < 2; pass++) { /* processes with volumes have no choice, and go first */
        for (size_t i = 0; i < d->next.pb.n_processes; i++) {
            Fly__V1__AppProcess *p = &d->next.processes[i];
            if ((p->slice != 0) == (pass == 0) && slots_are_due(&d->app, p) &&
                !slots_repair(d, v, p, MOVE_MS) && unplaced == NULL) {
                unplaced = p;
            }
        }
    }
    return unplaced;
}

bool rollout_place(struct app_draft *d, const struct app_view *v, struct app_refusal *refusal)
{
    d->rollout.phase = START;
    d->changed = true;
    if (d->rollout.command != NULL) {
        draft_drop_slots_of(d, &d->command);
    }
    drop_displaced(d);
    const Fly__V1__AppProcess *unplaced = place_replicas(d, v);
    return unplaced == NULL || place_explain(&d->app, v, unplaced, refusal);
}

/* The trial placement counted on the room of old services that yield only later in the order. */
static void turn_in_place(struct app_draft *d, const struct app_refusal *refusal)
{
    if (!d->rollout.in_place && refusal->status == FLY_RESOURCE_EXHAUSTED &&
        d->app.current != NULL && d->next.processes[0].service != NULL) {
        d->rollout.in_place = d->changed = true;
    }
}

static void enter_command(struct app_draft *d, const struct app_view *v)
{
    Fly__V1__AppProcess *command = &d->command;
    struct app_refusal refusal;

    d->rollout.phase = COMMAND;
    d->changed = true;
    uint32_t slice = place_choose(&d->app, v, command, 0);
    if (slice == 0 && command->n_volumes > 0 && d->app.current != NULL) {
        d->rollout.stops_first = true;
        drop_displaced(d);
        slice = place_choose(&d->app, v, command, 0);
    }
    if (slice == 0 && d->app.current != NULL) {
        d->rollout.in_place = true;
        if (!in_place_make_room(d, v, command, &refusal)) {
            fail_placement(d, v, &refusal);
        }
    } else if (slice == 0 || draft_add_slot(d, command, slice) == NULL) {
        (void)place_explain(&d->app, v, command, &refusal);
        fail_placement(d, v, &refusal);
    }
}

static void enter_start(struct app_draft *d, const struct app_view *v)
{
    struct app_refusal refusal;
    struct displaced_slots displaced;

    if (!succession_allows_rollout(&d->app, v, &refusal)) {
        rollout_abort(d, v, FLY__V1__APP_FAILURE__APP_FAILURE_HOST, "", refusal.text);
        return;
    }
    d->rollout.phase = START;
    slots_save_displaced(d, &displaced);
    if (rollout_place(d, v, &refusal)) {
        return;
    }
    turn_in_place(d, &refusal);
    if (refusal.status != FLY_UNAVAILABLE && !d->rollout.in_place) {
        slots_restore_displaced(d, &displaced); /* they might find no host either */
        set_cause(d, refusal.cause);
        rollout_abort(d, v, FLY__V1__APP_FAILURE__APP_FAILURE_PLACEMENT, "", refusal.text);
    }
}

static void leave_prepare(struct app_draft *d, const struct app_view *v)
{
    (d->rollout.command != NULL ? enter_command : enter_start)(d, v);
}

/* Whether the new release takes a volume from this process of the current one, or stops it first.
 */
static bool makes_way(const struct app_draft *d, const Fly__V1__AppProcess *old)
{
    for (size_t i = 0; old != NULL && !app_is_kept(&d->app, old) && i < d->next.pb.n_processes;
         i++) {
        if (app_share_a_volume(old, &d->next.processes[i]) ||
            app_stops_before(&d->app, old, &d->next.processes[i])) {
            return true;
        }
    }
    return false;
}

void rollout_begin(struct app_draft *d, const struct app_view *v)
{
    const Fly__V1__AppProcess *probed = app_probed(&d->app);
    bool prepares = false;

    for (size_t i = 0; d->app.current != NULL && i < d->current.pb.n_processes; i++) {
        prepares = prepares || makes_way(d, &d->current.processes[i]);
    }
    d->rollout.phase = PREPARE;
    d->rollout.compares =
        probed != NULL &&
        (d->rollout.in_place || makes_way(d, app_process_named(d->app.current, probed->name)));
    if (!prepares && !d->rollout.compares) {
        leave_prepare(d, v);
    }
}

/* --- steps --- */

/* What keeps a phase from its end. */
struct delay {
    bool paused; /* its time does not run */
    bool failed;
};

static void await_host(struct app_draft *d, const struct app_view *v, const Fly__V1__AppProcess *p,
                       const struct app_host *host, int64_t limit_ms, struct delay *delay)
{
    char cause[APP_TEXT_SIZE];

    delay->paused =
        delay->paused || host->up == NULL || (host->report != NULL && host->report->fetching);
    if (!delay->failed && host->up == NULL && (host->forgotten || host->away_ms >= limit_ms)) {
        place_explain_absence(&d->app, v, p, host, cause, sizeof cause);
        rollout_fail(d, v, FLY__V1__APP_FAILURE__APP_FAILURE_HOST, "", cause);
        delay->failed = true;
    }
}

/* Fails the rollout if the process has lacked a host for too long. Returns whether it lacks one. */
static bool await_place(struct app_draft *d, const struct app_view *v, const Fly__V1__AppProcess *p,
                        const struct app_timers *timers, struct delay *delay)
{
    struct app_refusal why = {.retryable = true};
    bool blocked = app_slots(&d->app, p, 0, SLOTS_ACTIVE) < p->count && !p->waiting &&
                   d->rollout.phase != PREPARE && !d->rollout.in_place &&
                   !place_explain(&d->app, v, p, &why);

    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        const Fly__V1__AppRefusal *refusal = host_refusal(host, p);
        if (refusal != NULL &&
            (p->slice == host->slice || app_slots(&d->app, p, host->slice, SLOTS_ACTIVE) > 0)) {
            blocked = !app_refuse(&why, refusal->transient ? FLY_UNAVAILABLE : FLY_INTERNAL,
                                  FLY__V1__REASON__REASON_NONE, NULL, "%s%smachine %s %s",
                                  p->service != NULL ? p->name : "", p->service != NULL ? ": " : "",
                                  host->name, refusal->cause);
        }
    }
    const bool overdue = timers->blocked_ms != 0 && v->boot_ms - timers->blocked_ms >= BLOCKED_MS;
    if (blocked && !delay->failed && (overdue || !why.retryable)) {
        fail_placement(d, v, &why);
        delay->failed = true;
    }
    return blocked;
}

/* Waits for the hosts of some processes. */
static struct delay await_all(struct app_draft *d, const struct app_view *v,
                              const Fly__V1__AppProcess *processes, size_t count,
                              struct app_timers *timers)
{
    struct delay delay = {.paused = false};
    bool blocked = false;

    for (size_t i = 0; i < count && !delay.failed; i++) {
        const Fly__V1__AppProcess *p = &processes[i];
        const int64_t limit_ms = p->slice != 0 ? APP_VOLUME_HOST_MS : COMMAND_HOST_MS;
        if (app_is_kept(&d->app, p)) {
            continue;
        }
        for (size_t k = 0; k < v->host_count && p->count > 0 && !delay.failed; k++) {
            const struct app_host *host = &v->hosts[k];
            if (p->slice == host->slice || app_slots(&d->app, p, host->slice, SLOTS_ACTIVE) > 0) {
                await_host(d, v, p, host, limit_ms, &delay);
            }
        }
        const bool awaits_volume = p->slice != 0 && view_host(v, p->slice)->up == NULL;
        blocked =
            (!delay.failed && !awaits_volume && await_place(d, v, p, timers, &delay)) || blocked;
    }
    timers->blocked_ms = !blocked ? 0 : timers->blocked_ms != 0 ? timers->blocked_ms : v->boot_ms;
    return delay;
}

static struct delay step_prepare(struct app_draft *d, const struct app_view *v,
                                 struct app_timers *timers)
{
    const struct delay delay = await_all(d, v, d->next.processes, d->next.pb.n_processes, timers);
    bool ready = !delay.failed;

    for (size_t i = 0; i < d->next.pb.n_processes && ready; i++) {
        const Fly__V1__AppProcess *p = &d->next.processes[i];
        const struct app_host *host = view_host(v, p->slice);
        ready = p->slice == 0 || p->count == 0 || app_is_kept(&d->app, p) ||
                (host->up != NULL && host->report != NULL && host->report->stored == p->release);
    }
    if (ready && d->rollout.compares) {
        const uint32_t baseline = verdict_baseline(&d->app, v);
        ready = baseline != 0 || timers->waited_ms >= BASELINE_MS;
        d->rollout.baseline = baseline != 0 ? baseline : VERDICT_NO_RESPONSE;
    }
    if (ready) {
        leave_prepare(d, v);
    } else if (!delay.failed) {
        d->rollout.baseline = 0;
    }
    return delay;
}

static struct delay step_command(struct app_draft *d, const struct app_view *v,
                                 struct app_timers *timers)
{
    const uint32_t limit_ms =
        d->rollout.command_timeout_ms != 0 ? d->rollout.command_timeout_ms : COMMAND_MS;
    const Fly__V1__Vm *vm = NULL;
    char cause[2 * APP_TEXT_SIZE];
    char how[APP_TEXT_SIZE];

    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        vm = app_process_is(&d->command, r->release, r->digest) ? r->vm : vm;
    }
    if (vm != NULL && vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPED &&
        vm->want == FLY__V1__VM_WANT__VM_WANT_RUN) {
        enter_start(d, v);
        return (struct delay){.paused = true};
    }
    if (vm != NULL && app_vm_exited(vm)) {
        set_cause(d, verdict_exit_cause(vm));
        app_vm_describe(vm, how);
        (void)snprintf(cause, sizeof cause, "the release command %s", how);
    } else if (timers->waited_ms >= limit_ms) {
        (void)snprintf(cause, sizeof cause, "the release command did not finish within %u s",
                       (limit_ms + 999) / 1000);
    } else {
        return await_all(d, v, &d->command, 1, timers);
    }
    rollout_fail(d, v, FLY__V1__APP_FAILURE__APP_FAILURE_COMMAND, vm != NULL ? vm->id : "", cause);
    return (struct delay){.failed = true};
}

/* The old replica's own shutdown does not count against the new release. */
static bool awaits_old_replica(const struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const Fly__V1__AppProcess *p = app_process_of(&d->app, r->release, r->digest);
        if (view_state(v, r) == APP_REPLICA_STOPPING &&
            (p == NULL || app_slots(&d->app, p, r->slice, SLOTS_RUNNING) == 0)) {
            return true;
        }
    }
    return false;
}

static int64_t start_limit_ms(const struct app_draft *d, const struct app_view *v)
{
    const Fly__V1__AppRollout *rollout = &d->rollout;
    uint32_t start_period_ms = 0;

    if (verdict_awaits_job(&d->app, v)) {
        return rollout->command_timeout_ms != 0 ? rollout->command_timeout_ms : COMMAND_MS;
    }
    for (size_t i = 0; i < rollout->release->n_processes; i++) {
        const uint32_t ms = rollout->release->processes[i]->start_period_ms;
        start_period_ms = ms > start_period_ms ? ms : start_period_ms;
    }
    return rollout->timeout_ms != 0 ? rollout->timeout_ms : (int64_t)START_MS + start_period_ms;
}

/* All new replicas so far are healthy. The next one has the whole timeout again. */
static void replace_next(struct app_draft *d, const struct app_view *v, struct app_timers *timers,
                         struct delay *delay)
{
    struct app_refusal why;

    if (d->changed) { /* the verdict has not seen the latest slots start */
        return;
    }
    if (in_place_make_room(d, v, in_place_next(d), &why)) {
        timers->waited_ms = timers->healthy_ms = timers->stuck_ms = 0;
        delay->paused = true;
        return;
    }
    timers->stuck_ms = timers->stuck_ms != 0 ? timers->stuck_ms : v->boot_ms;
    if (v->boot_ms - timers->stuck_ms >= BLOCKED_MS) {
        fail_placement(d, v, &why);
    }
}

static struct delay step_start(struct app_draft *d, const struct app_view *v,
                               struct app_timers *timers)
{
    struct app_refusal refusal;
    struct verdict verdict;

    if (undo_explain_refusal(&d->app, v, verdict.cause, sizeof verdict.cause)) {
        rollout_fail(d, v, FLY__V1__APP_FAILURE__APP_FAILURE_HOST, "", verdict.cause);
        return (struct delay){.failed = true};
    }
    drop_displaced(d);
    const Fly__V1__AppProcess *unplaced = place_replicas(d, v);
    if (unplaced != NULL && !place_explain(&d->app, v, unplaced, &refusal)) {
        turn_in_place(d, &refusal);
    }
    struct delay delay = await_all(d, v, d->next.processes, d->next.pb.n_processes, timers);
    if (delay.failed) {
        return delay;
    }
    verdict_judge(d, v, writers_overdue_ms(d, v, timers, start_limit_ms(d, v)), timers, &verdict);
    verdict.waits = verdict.waits || undo_is_unfinished(&d->app);
    if (verdict.failure != FLY__V1__APP_FAILURE__APP_FAILURE_NONE) {
        set_cause(d, verdict.cause_kind);
        rollout_fail(d, v, verdict.failure, verdict.vm, verdict.cause);
    } else if (verdict.deployed && d->rollout.in_place && in_place_next(d) != NULL) {
        replace_next(d, v, timers, &delay);
    } else if (verdict.deployed && !verdict.waits &&
               !d->changed) { /* the hosts have yet to act on moved slots */
        rollout_succeed(d, v);
    }
    delay.paused =
        delay.paused || verdict.observes_long ||
        (verdict.lacks_replicas && (awaits_old_replica(d, v) || timers->doubted_step != 0));
    return delay;
}

static struct delay step_failed(struct app_draft *d, const struct app_view *v,
                                const struct app_timers *timers)
{
    if (d->rollout.undoes && !undo_is_awaited(&d->app, v, timers)) {
        rollout_abort(d, v, d->rollout.failure, d->rollout.failed_vm, d->rollout.failure_cause);
    } else if (!d->rollout.undoes && !writers_are_awaited(d, v, timers, start_limit_ms(d, v))) {
        rollout_fail(d, v, d->rollout.failure, d->rollout.failed_vm, d->rollout.failure_cause);
    }
    return (struct delay){.failed = true};
}

void rollout_step(struct app_draft *d, const struct app_view *v, struct app_timers *timers)
{
    const struct app_timers fresh = {.generation = d->app.generation,
                                     .destroyed_ms = d->app.destroyed_ms,
                                     .release = d->next.pb.number,
                                     .phase = d->rollout.phase,
                                     .looked_ms = v->boot_ms};

    if (timers->generation != fresh.generation || timers->destroyed_ms != fresh.destroyed_ms ||
        timers->release != fresh.release || timers->phase != fresh.phase) {
        *timers = fresh;
    }
    const int64_t gap_ms = v->boot_ms - timers->looked_ms;
    const int64_t passed_ms = gap_ms < LOOK_GAP_MAX_MS ? gap_ms : LOOK_GAP_MAX_MS;
    const bool copies = undo_take_reports(d, v);
    char cause[APP_TEXT_SIZE];
    if (!app_rollout_has_failed(&d->app) && undo_explain_missing(&d->app, cause, sizeof cause)) {
        rollout_fail(d, v, FLY__V1__APP_FAILURE__APP_FAILURE_HOST, "", cause);
        return;
    }
    const struct delay delay = app_rollout_has_failed(&d->app) ? step_failed(d, v, timers)
                               : fresh.phase == PREPARE        ? step_prepare(d, v, timers)
                               : fresh.phase == COMMAND        ? step_command(d, v, timers)
                                                               : step_start(d, v, timers);
    timers->looked_ms = v->boot_ms;
    timers->undoing_ms += d->rollout.undoes ? passed_ms : 0;
    if (!delay.paused && !copies) {
        timers->waited_ms += passed_ms;
        timers->extended_ms += d->rollout.extended ? passed_ms : 0;
        timers->failing_ms += app_rollout_has_failed(&d->app) ? passed_ms : 0;
    }
}

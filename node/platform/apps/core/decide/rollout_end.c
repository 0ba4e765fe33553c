/* The functions of rollout.h that end a rollout. */
#include "node/platform/apps/core/decide/end_time.h"
#include "node/platform/apps/core/decide/rollout.h"
#include "node/platform/apps/core/decide/undo.h"
#include "node/platform/apps/core/decide/undo_report.h"
#include "node/platform/apps/core/decide/writers.h"
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/slots.h"

static void describe_release(const struct app_draft *d, Fly__V1__AppEvent *event)
{
    event->source = d->next.pb.source;
    event->what = d->rollout.what;
    if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED) {
        event->attempted = d->rollout.summary;
    }
}

/* The failed release may be the first one with `stop_first`. */
static void hold_slots(struct app_draft *d, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < d->app.n_slots; i++) {
        if (app_process_is(p, d->slots[i].release, d->slots[i].digest)) {
            d->slots[i].held = true;
        }
    }
}

void rollout_abort(struct app_draft *d, const struct app_view *v, Fly__V1__AppFailure failure,
                   const char *vm, const char *cause)
{
    Fly__V1__App *app = &d->app;
    const uint32_t number = d->next.pb.number;
    bool waits[APP_PROCESSES_MAX] = {false};
    Fly__V1__AppEvent *event = draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED, v->wall_ms,
                                           d->rollout.by, "release %u failed: %s", number, cause);

    event->release = number;
    event->failure = failure;
    event->cause = d->rollout.failure_kind;
    event->vm = (char *)(uintptr_t)vm;
    event->unwatched = failure != FLY__V1__APP_FAILURE__APP_FAILURE_CANCELLED &&
                       (d->rollout.unwatched || d->rollout.extended); /* clients leave then */
    describe_release(d, event);
    undo_report_failure(d, v, event);
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        waits[i] = app_stops_for_rollout(app, &d->current.processes[i]);
    }
    draft_set_rollout(d, NULL);
    draft_drop_orphans(d);
    if (app->current == NULL && number == 1) { /* the next attempt is release 1 again */
        app->last_number = 0;
        app->destroyed_ms = app_end_time_ms(app, v->wall_ms);
    } else {
        draft_discard(d, number);
    }
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        Fly__V1__AppProcess *p = &d->current.processes[i];
        const bool returns = app_slots(app, p, 0, SLOTS_ACTIVE) == 0;
        if (returns && !p->completed) {
            services_hold(d, p);
        }
        (void)slots_repair(d, v, p, INT64_MAX);
        if (returns && waits[i]) {
            hold_slots(d, p);
        }
    }
}

void rollout_fail(struct app_draft *d, const struct app_view *v, Fly__V1__AppFailure failure,
                  const char *vm, const char *cause)
{
    if (app_rollout_has_failed(&d->app)) {
        failure = d->rollout.failure;
        vm = d->rollout.failed_vm;
        cause = d->rollout.failure_cause;
    } else if (writers_defer_failure(d, v, failure, vm, cause)) {
        return;
    }
    if (!undo_defer_failure(d, v, failure, vm, cause)) {
        rollout_abort(d, v, failure, vm, cause);
    }
}

/* An absent host's slots pass to the new release as lost ones, so that the replicas spread again
 * when the host returns. */
static void remember_absent_hosts(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < d->app.n_slots; i++) {
        Fly__V1__AppSlot *slot = &d->slots[i];
        const Fly__V1__AppProcess *old = app_process_of(&d->app, slot->release, slot->digest);
        const Fly__V1__AppProcess *p =
            old != NULL ? app_process_named(&d->next.pb, old->name) : NULL;
        if (p != NULL && p != old && !app_is_kept(&d->app, p) && !app_is_pinned(p) &&
            p->count > 1 && !app_is_leased(&d->app, p) && view_host(v, slot->slice)->up == NULL) {
            slot->release = p->release;
            slot->digest = p->digest;
            slot->state = FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST;
        }
    }
}

void rollout_succeed(struct app_draft *d, const struct app_view *v)
{
    const char *what = d->rollout.what;
    Fly__V1__AppEvent *event =
        draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED, v->wall_ms, d->rollout.by,
                    "deployed release %u%s%s%s", d->next.pb.number, what[0] != '\0' ? " (" : "",
                    what, what[0] != '\0' ? ")" : "");

    event->release = d->next.pb.number;
    event->summary = d->rollout.summary;
    event->purpose = d->rollout.purpose;
    event->rollback_release = d->rollout.rollback_release;
    event->rollback_service = d->rollout.rollback_service;
    d->app.public_ports = d->app.public_ports || d->rollout.becomes_public;
    describe_release(d, event);
    undo_report_success(d, event);
    services_hand_over(d);
    remember_absent_hosts(d, v);
    draft_set_current(d, &d->next.pb);
    draft_set_rollout(d, NULL);
    draft_drop_orphans(d);
    draft_set_preset(d, NULL);
    /* Outranks every version in which a partitioned node has failed this rollout. */
    d->app.step |= UINT32_MAX;
}

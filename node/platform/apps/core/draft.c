#include "node/platform/apps/core/draft.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/text.h"
#include "proto/model/cause.h"

static void copy_array(void *to, const void *from, size_t count, size_t size)
{
    if (count > 0) {
        memcpy(to, from, count * size);
    }
}

static Fly__V1__AppRelease *copy_release(struct draft_release *to, const Fly__V1__AppRelease *from)
{
    if (from == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < from->n_processes; i++) {
        to->processes[i] = *from->processes[i];
        to->pointers[i] = &to->processes[i];
    }
    to->pb = *from;
    to->pb.processes = to->pointers;
    return &to->pb;
}

void draft_set_current(struct app_draft *d, const Fly__V1__AppRelease *release)
{
    d->app.current = copy_release(&d->current, release);
    d->changed = true;
}

void draft_set_rollout(struct app_draft *d, const Fly__V1__AppRollout *rollout)
{
    d->changed = true;
    d->app.rollout = NULL;
    if (rollout == NULL) {
        return;
    }
    d->rollout = *rollout;
    d->rollout.release = copy_release(&d->next, rollout->release);
    if (rollout->command != NULL) {
        d->command = *rollout->command;
        d->rollout.command = &d->command;
    }
    for (size_t i = 0; i < rollout->n_snapshots; i++) {
        d->snapshots[i] = *rollout->snapshots[i];
        d->snapshot_pointers[i] = &d->snapshots[i];
    }
    d->rollout.snapshots = d->snapshot_pointers;
    d->app.rollout = &d->rollout;
}

void draft_discard(struct app_draft *d, uint32_t number)
{
    if (d->app.n_discarded < APP_DISCARDED_MAX) {
        d->app.n_discarded++;
    }
    memmove(d->discarded + 1, d->discarded, (d->app.n_discarded - 1) * sizeof d->discarded[0]);
    d->discarded[0] = number;
}

void draft_set_preset(struct app_draft *d, Fly__V1__AppPreset *preset)
{
    if (d->app.preset != NULL) {
        draft_discard(d, d->app.preset->number);
    }
    d->app.preset = preset;
}

void draft_begin(struct app_draft *d, const Fly__V1__App *source)
{
    Fly__V1__App *app = &d->app;

    *app = *source;
    draft_set_current(d, source->current);
    draft_set_rollout(d, source->rollout);
    for (size_t i = 0; i < source->n_slots; i++) {
        d->slots[i] = *source->slots[i];
        d->slot_pointers[i] = &d->slots[i];
    }
    for (size_t i = 0; i < source->n_restarts; i++) {
        d->restarts[i] = *source->restarts[i];
        d->restart_pointers[i] = &d->restarts[i];
    }
    app->restarts = d->restart_pointers;
    for (size_t i = 0; i < source->n_standbys; i++) {
        d->standbys[i] = *source->standbys[i];
        d->standby_pointers[i] = &d->standbys[i];
    }
    app->standbys = d->standby_pointers;
    copy_array(d->changes, source->changes, source->n_changes, sizeof d->changes[0]);
    copy_array(d->keepers, source->keepers, source->n_keepers, sizeof d->keepers[0]);
    copy_array(d->discarded, source->discarded, source->n_discarded, sizeof d->discarded[0]);
    copy_array(d->collaborators, source->collaborators, source->n_collaborators, sizeof(void *));
    copy_array(d->history, source->history, source->n_history, sizeof(void *));
    copy_array(d->superseded, source->superseded, source->n_superseded, sizeof(void *));
    app->slots = d->slot_pointers;
    app->changes = d->changes;
    app->keepers = d->keepers;
    app->discarded = d->discarded;
    app->collaborators = d->collaborators;
    app->history = d->history;
    app->superseded = d->superseded;
    if (source->protection != NULL) {
        d->protection = *source->protection;
        app->protection = &d->protection;
    }
    d->standby_volume_count = 0;
    d->member_count = 0;
    d->promotion_count = 0;
    d->event_count = 0;
    d->warning[0] = '\0';
    d->changed = false;
}

void draft_begin_empty(struct app_draft *d, const char *owner, const char *name)
{
    Fly__V1__App empty = FLY__V1__APP__INIT;

    empty.owner = (char *)(uintptr_t)owner;
    empty.name = (char *)(uintptr_t)name;
    draft_begin(d, &empty);
}

void draft_sign_change(struct app_draft *d, uint64_t id, uint64_t step_id)
{
    Fly__V1__App *app = &d->app;

    app->n_changes += app->n_changes < APP_CHANGES_MAX;
    memmove(d->changes + 1, d->changes, (app->n_changes - 1) * sizeof d->changes[0]);
    d->changes[0] = id;
    app->revision++;
    app->step = 0;
    app->step_id = step_id;
    for (size_t i = 0; i < d->event_count; i++) { /* an adoption precedes the change */
        d->events[i].revision = d->events[i].by[0] != '\0' ? app->revision : d->events[i].revision;
    }
    d->changed = true;
}

void draft_sign_step(struct app_draft *d, uint64_t step_id)
{
    d->app.step++;
    d->app.step_id = step_id;
}

/* Within one release, a volume already orders the replicas, and its failover must not wait. */
static bool waits_for_predecessor(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    if (app->rollout == NULL) {
        return p->stop_first && !app_is_pinned(p);
    }
    return !app_is_command(app, p) && (p->stop_first || app_stops_for_rollout(app, p));
}

Fly__V1__AppSlot *draft_add_slot(struct app_draft *d, const Fly__V1__AppProcess *p, uint32_t slice)
{
    if (d->app.n_slots == APP_SLOTS_MAX) {
        return NULL;
    }
    Fly__V1__AppSlot *slot = &d->slots[d->app.n_slots];
    *slot = (Fly__V1__AppSlot)FLY__V1__APP_SLOT__INIT;
    slot->release = p->release;
    slot->digest = p->digest;
    slot->slice = slice;
    slot->held = waits_for_predecessor(&d->app, p);
    d->slot_pointers[d->app.n_slots++] = slot;
    d->changed = true;
    return slot;
}

void draft_drop_slot(struct app_draft *d, size_t index)
{
    d->app.n_slots--;
    memmove(&d->slots[index], &d->slots[index + 1], (d->app.n_slots - index) * sizeof d->slots[0]);
    d->changed = true;
}

void draft_drop_slots_of(struct app_draft *d, const Fly__V1__AppProcess *p)
{
    for (size_t i = d->app.n_slots; i-- > 0;) {
        if (app_process_is(p, d->slots[i].release, d->slots[i].digest)) {
            draft_drop_slot(d, i);
        }
    }
}

void draft_drop_orphans(struct app_draft *d)
{
    for (size_t i = d->app.n_slots; i-- > 0;) {
        if (app_process_of(&d->app, d->slots[i].release, d->slots[i].digest) == NULL) {
            draft_drop_slot(d, i);
        }
    }
}

void draft_drop_restart(struct app_draft *d, size_t index)
{
    d->app.n_restarts--;
    memmove(&d->restarts[index], &d->restarts[index + 1],
            (d->app.n_restarts - index) * sizeof d->restarts[0]);
    d->changed = true;
}

void draft_add_restart(struct app_draft *d, const Fly__V1__Vm *vm)
{
    if (app_restarts_vm(&d->app, vm)) {
        return;
    }
    if (d->app.n_restarts == APP_RESTARTS_MAX) {
        draft_drop_restart(d, 0);
    }
    Fly__V1__AppRestart *restart = &d->restarts[d->app.n_restarts];
    *restart = (Fly__V1__AppRestart)FLY__V1__APP_RESTART__INIT;
    restart->vm = vm->id;
    restart->turn = vm->turn;
    d->restart_pointers[d->app.n_restarts++] = restart;
    d->changed = true;
}

void draft_revive(struct app_draft *d)
{
    d->app.run_revision++;
    d->changed = true;
}

Fly__V1__AppEvent *draft_event(struct app_draft *d, Fly__V1__AppEventKind kind, int64_t time_ms,
                               const char *by, const char *format, ...)
{
    Fly__V1__App *app = &d->app;
    char text[2 * APP_TEXT_SIZE];
    va_list arguments;

    if (d->event_count < DRAFT_EVENTS_MAX) { /* otherwise this event replaces the newest one */
        app->n_history += app->n_history < APP_HISTORY_MAX;
        memmove(d->history + 1, d->history, (app->n_history - 1) * sizeof(void *));
        d->event_count++;
    }
    Fly__V1__AppEvent *event = &d->events[d->event_count - 1];
    *event = (Fly__V1__AppEvent)FLY__V1__APP_EVENT__INIT;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    event->text = d->texts[d->event_count - 1];
    fly_text_copy(text, event->text, APP_TEXT_SIZE, FLY_TEXT_LINE);
    event->kind = kind;
    event->cause = CAUSE(OTHER);
    event->time_ms = time_ms;
    event->by = (char *)(uintptr_t)by;
    event->revision = app->revision;
    d->history[0] = event;
    d->changed = true;
    return event;
}

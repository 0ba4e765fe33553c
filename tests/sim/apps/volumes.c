/* volumes - what volumes hold, a model of upgrades.sh, and what must hold for the data. */
#include <string.h>

#include "node/platform/apps/core/snapshots.h"
#include "tests/sim/apps/parts.h"

/* With these faults alone, every record reaches its hosts in order, and the checks are strict. */
static bool is_orderly(const struct world *w, int app)
{
    return (w->faults & ~(1U << FAULT_CRASH)) == 0 && !w->apps[app].forked;
}

static bool has_volume(const struct build *b, int process)
{
    return b->processes[process].n_volumes > 0;
}

static const struct sim_vm *find_user(const struct world *w, int host, int app)
{
    const struct machine *m = &w->machines[host];

    for (size_t i = 0; i < m->vm_count; i++) {
        const struct sim_vm *vm = m->vms[i];
        if (vm->build->app == app && has_volume(vm->build, vm->process) &&
            (vm->program == PROGRAM_RUNS || vm->program == PROGRAM_STOPS)) {
            return vm;
        }
    }
    return NULL;
}

static const struct data *find_saved(const struct sim_volume *volume, uint64_t id)
{
    for (size_t i = 0; i < volume->saved_count; i++) {
        if (volume->trash[i].id == id) {
            return &volume->trash[i].data;
        }
    }
    return NULL;
}

static void save(struct sim_volume *volume, uint64_t id)
{
    FLY_CHECK(volume->saved_count < SAVED_MAX);
    volume->trash[volume->saved_count++] = (struct saved){id, volume->data};
}

/* --- programs --- */

void volume_note_start(struct world *w, const struct sim_vm *vm)
{
    struct sim_volume *volume = &w->machines[vm->host].volumes[vm->build->app];

    if (!has_volume(vm->build, vm->process)) {
        return;
    }
    if (vm->build->release.number != volume->unserved_release || vm->process == COMMAND) {
        volume->unserved = 0;
    }
    volume->data.writer = vm->build;
    volume->data.acknowledged += vm->build->serves;
    volume->served = volume->served || vm->build->serves;
}

void volume_note_power_cut(struct world *w, int host)
{
    for (int app = 0; app < APPS; app++) {
        struct sim_volume *volume = &w->machines[host].volumes[app];
        volume->served = volume->served || find_user(w, host, app) != NULL;
        volume->job.id = 0;
    }
}

/* --- the agent --- */

static void mark_unserved(struct sim_volume *volume, const Fly__V1__AppSnapshot *s, bool unserved)
{
    volume->unserved = unserved ? s->id : 0;
    volume->unserved_release = s->next;
    volume->served = false;
}

static Fly__V1__AppSnapshotResult take(struct world *w, int host, int app,
                                       const struct app_order *order)
{
    struct sim_volume *volume = &w->machines[host].volumes[app];
    const Fly__V1__AppSnapshot *s = order->snapshot;
    const struct sim_vm *user = find_user(w, host, app);
    const Fly__V1__App *record = w->nodes[host].m.records[app].version->app;

    if (find_saved(volume, s->id) != NULL) {
        cover(COVER_SNAPSHOT_REPEATED);
        return SNAPSHOT_RESULT(DONE);
    }
    if (order->late || chance(w, 100)) {
        build_of(w, record->rollout->release->processes[0]->digest)->lacks_snapshot = true;
        return SNAPSHOT_RESULT(FAILED);
    }
    REQUIRE(w, user == NULL || record->rollout->command != NULL || !is_orderly(w, app),
            "the snapshot of %s misses the last writes of %s", record->name, user->id);
    save(volume, s->id);
    volume->taken = s->next;
    mark_unserved(volume, s, user == NULL);
    cover(COVER_SNAPSHOT);
    return SNAPSHOT_RESULT(DONE);
}

static Fly__V1__AppSnapshotResult restore(struct world *w, int host, int app,
                                          const struct app_order *order, bool undo)
{
    struct sim_volume *volume = &w->machines[host].volumes[app];
    const Fly__V1__AppSnapshot *s = order->snapshot;
    const uint64_t id = undo ? s->id + SNAPSHOT_UNDO_OFFSET : s->id;
    const struct data *source = find_saved(volume, undo ? s->id : s->source);
    const struct sim_vm *user = find_user(w, host, app);

    if (volume->restored == id) {
        cover(COVER_SNAPSHOT_REPEATED);
        return SNAPSHOT_RESULT(DONE);
    }
    if (undo && (s->source != 0 ? volume->restored != s->id : source == NULL)) {
        return SNAPSHOT_RESULT(ABSENT);
    }
    if (source == NULL || order->late || (undo && (volume->unserved != s->id || volume->served))) {
        return SNAPSHOT_RESULT(FAILED);
    }
    REQUIRE(w, user == NULL || !is_orderly(w, app), "the volume of %s is restored beneath %s",
            w->apps[app].name, user->id);
    if (user != NULL) {
        return SNAPSHOT_RESULT(FAILED);
    }
    REQUIRE(w,
            !undo || volume->data.acknowledged ==
                         (s->source != 0 ? find_saved(volume, s->source) : source)->acknowledged,
            "an undo of %s drops acknowledged writes", w->apps[app].name);
    save(volume, id);
    volume->data = *source;
    volume->restored = id;
    mark_unserved(volume, s, !undo);
    cover(undo ? COVER_UNDONE : COVER_ROLLED_BACK);
    return SNAPSHOT_RESULT(DONE);
}

Fly__V1__AppSnapshotReport volume_order(struct world *w, int host, int app,
                                        const struct app_order *order)
{
    struct sim_volume *volume = &w->machines[host].volumes[app];
    Fly__V1__AppSnapshotReport *job = &volume->job;
    const bool undo = order->snapshot->state == SNAPSHOT_STATE(UNDOING);

    w->apps[app].active_ms = w->now_ms;
    if (job->id != order->snapshot->id || (job->undo != 0) != undo) {
        fly__v1__app_snapshot_report__init(job);
        job->id = order->snapshot->id;
        job->undo = undo;
        volume->job_ms = w->now_ms + between(w, 0, 1500);
    }
    if (job->result == SNAPSHOT_RESULT(WORKING) && w->now_ms >= volume->job_ms) {
        job->result = undo || order->snapshot->source != 0 ? restore(w, host, app, order, undo)
                                                           : take(w, host, app, order);
        trace(w, "%s n%d     %s snapshot %llx: result %d", w->apps[app].name, host,
              undo ? "undoes" : "takes", (unsigned long long)job->id, job->result);
        if (chance(w, 100)) { /* the agent restarts before it has answered */
            job->result = SNAPSHOT_RESULT(WORKING);
        }
    }
    return *job;
}

/* --- checks --- */

/* The process that has the volume in both releases, on one host; NULL: none does. */
static const Fly__V1__AppProcess *find_upgraded(const Fly__V1__App *app)
{
    for (size_t i = 0; app->current != NULL && i < app->rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->rollout->release->processes[i];
        const Fly__V1__AppProcess *old = app_process_named(app->current, p->name);
        if (old != NULL && old->n_volumes > 0 && p->n_volumes > 0 && old->slice == p->slice &&
            p->slice != 0 && p->image[0] != '\0') {
            return p;
        }
    }
    return NULL;
}

void check_snapshot_precedes(struct world *w, int host, const struct version *record,
                             const struct deed *deed)
{
    const struct build *b = deed->build;
    const struct sim_volume *volume = &w->machines[host].volumes[b->app];

    if (deed->kind != APP_LAUNCH || b != record->decision->intent.next ||
        !has_volume(b, deed->process) || !is_orderly(w, b->app)) {
        return;
    }
    if (b->restores != 0) {
        REQUIRE(w, volume->restored == record->app->rollout->snapshots[0]->id,
                "%s starts before its data is restored", record->app->name);
    } else if (find_upgraded(record->app) != NULL &&
               b->rollout.snapshot_rule != SNAPSHOT_RULE(WAIVED)) {
        REQUIRE(w, volume->taken == b->release.number, "%s starts a new image before its snapshot",
                record->app->name);
    }
}

/* NULL: the release was deployed. */
static const char *find_warning(const Fly__V1__App *app, uint32_t release)
{
    for (size_t i = 0; i < app->n_history && app->current->number != release; i++) {
        if (app->history[i]->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED &&
            app->history[i]->release == release) {
            return app->history[i]->warning;
        }
    }
    return NULL;
}

void check_data(struct world *w, int app, const Fly__V1__App *base, const Fly__V1__App *made)
{
    const Fly__V1__AppRollout *rollout = base->rollout;

    if (rollout->n_snapshots == 0 || !is_orderly(w, app)) {
        return;
    }
    const Fly__V1__AppSnapshot *s = rollout->snapshots[0];
    const struct sim_volume *volume = &w->machines[host_of(s->slice)].volumes[app];
    const struct build *b = build_of(w, rollout->release->processes[0]->digest);
    const char *warning = find_warning(made, b->release.number);
    const bool undone = volume->restored == s->id + SNAPSHOT_UNDO_OFFSET;
    const bool unknown = warning != NULL && strstr(warning, "has not reported") != NULL;

    if (warning == NULL) {
        REQUIRE(w, b->restores == 0 || volume->restored == s->id, "%s rolls back without its data",
                made->name);
        REQUIRE(w,
                find_saved(volume, s->id) == NULL ||
                    (made->n_snapshots > 0 && made->snapshots[0]->id == s->id),
                "the record of %s forgets its snapshot", made->name);
        return;
    }
    REQUIRE(w, !unknown || w->faults != 0,
            "%s does not wait for its undo, although nothing has failed", made->name);
    REQUIRE(w,
            unknown || undone == (strstr(warning, "took no traffic") != NULL ||
                                  strstr(warning, "has returned") != NULL),
            "%s misreports its data: '%s'", made->name, warning);
    REQUIRE(w, volume->data.writer != b || warning[0] != '\0',
            "%s does not say that the failed image has run on its data", made->name);
    REQUIRE(w, volume->data.writer != b || volume->unserved != s->id || volume->served || unknown,
            "%s keeps the writes of a release that took no traffic: '%s'", made->name, warning);
    cover_if(!undone && volume->data.writer == b && find_saved(volume, s->id) != NULL,
             COVER_NOT_UNDONE);
}

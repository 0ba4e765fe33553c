#include "node/platform/apps/core/decide/writers.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/services/depends.h"
#include "node/platform/apps/core/snapshots.h"
#include "proto/base/text.h"

#define CANCELLED FLY__V1__APP_FAILURE__APP_FAILURE_CANCELLED

enum {
    REPORT_LAG_MS = 1000, /* a write may be this much older than its host reports */
    STABLE_MS = 10000,    /* after a restart, a younger program may be in a crash loop */
    LIST_SIZE = 100,
};

/* --- starts --- */

/* A host attributes the write of a process that has exited to every user of the volume. */
static bool can_write(const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (snapshots_is_writer(p, p->volumes[i])) {
            return true;
        }
    }
    return false;
}

static bool is_new_with_volume(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return p != NULL && can_write(p) && app_release_of(app, p) != app->current &&
           !app_is_command(app, p);
}

/* NULL: the replica is not a new one with a volume that should be running on a reachable host. */
static const Fly__V1__AppProcess *process_of(const Fly__V1__App *app, const struct app_view *v,
                                             const Fly__V1__AppReplica *r)
{
    const Fly__V1__AppProcess *p = app_process_of(app, r->release, r->digest);

    return is_new_with_volume(app, p) && view_host(v, r->slice)->up != NULL &&
                   r->vm->want == FLY__V1__VM_WANT__VM_WANT_RUN && !app_vm_exited(r->vm)
               ? p
               : NULL;
}

static bool is_starting(const Fly__V1__AppReplica *r)
{
    return r->start != NULL && r->start->running && !r->start->finished;
}

static bool is_writing(const Fly__V1__App *app, const Fly__V1__AppReplica *r)
{
    return is_starting(r) && r->start->wrote &&
           r->start->quiet_ms < (app->rollout->extended ? WRITERS_LONG_PAUSE_MS : WRITERS_PAUSE_MS);
}

static bool is_stable(const Fly__V1__AppReplica *r)
{
    return r->vm->restarts == 0 || r->start->age_ms >= STABLE_MS;
}

/* A process of the current release that has one of the volumes, preferably the one of the same
 * name; NULL: the volumes are new to the app. */
static const Fly__V1__AppProcess *find_predecessor(const Fly__V1__App *app,
                                                   const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *found = NULL;

    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *old = app->current->processes[i];
        if (old->n_volumes > 0 && app_share_a_volume(old, p) &&
            (found == NULL || strcmp(old->name, p->name) == 0)) {
            found = old;
        }
    }
    return found;
}

/* A healthy service that accepts no connections may be a worker that writes for ever. It delays a
 * rollout beyond the timeout only if it could be a database. */
static bool may_outlast(const Fly__V1__App *app, const Fly__V1__AppProcess *p,
                        const Fly__V1__AppReplica *r)
{
    return app_vm_state(r->vm) != APP_REPLICA_HEALTHY || find_predecessor(app, p) == NULL ||
           depends_has_dependents(app->rollout->release, p);
}

/* The start that has written last, of those that may outlast the timeout; NULL: none is writing. */
static const Fly__V1__AppReplica *find_writer(const Fly__V1__App *app, const struct app_view *v)
{
    const Fly__V1__AppReplica *found = NULL;

    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const Fly__V1__AppProcess *p = process_of(app, v, r);
        if (p != NULL && is_writing(app, r) && may_outlast(app, p, r) &&
            strcmp(r->vm->id, app->rollout->failed_vm) != 0 &&
            (found == NULL ||
             (is_stable(r) != is_stable(found) ? is_stable(r)
                                               : r->start->quiet_ms < found->start->quiet_ms))) {
            found = r;
        }
    }
    return found;
}

static void set_writer(struct app_draft *d, const Fly__V1__AppProcess *p)
{
    const char *name = p != NULL ? p->name : "";

    d->changed = d->changed || strcmp(d->rollout.writer, name) != 0;
    d->rollout.writer = (char *)(uintptr_t)name;
}

/* --- the timeout --- */

/* Only a write after the timeout extends it. A program that hangs may have written before. */
static void extend(struct app_draft *d, const Fly__V1__AppReplica *writer, int64_t overdue_ms)
{
    if (writer != NULL && is_stable(writer) && !d->rollout.extended &&
        (int64_t)writer->start->quiet_ms + REPORT_LAG_MS <= overdue_ms) {
        d->rollout.extended = d->changed = true;
    }
}

int64_t writers_overdue_ms(struct app_draft *d, const struct app_view *v, struct app_timers *timers,
                           int64_t limit_ms)
{
    const bool waits = d->rollout.extended || !d->rollout.guesses_port;
    const Fly__V1__AppReplica *writer = waits ? find_writer(&d->app, v) : NULL;

    extend(d, writer, timers->waited_ms - limit_ms);
    if (!d->rollout.extended) {
        return writer == NULL && timers->waited_ms >= limit_ms ? timers->waited_ms : 0;
    }
    if (writer != NULL && is_stable(writer)) {
        set_writer(d, process_of(&d->app, v, writer));
        if (timers->waited_ms > writer->start->quiet_ms) {
            timers->waited_ms = writer->start->quiet_ms;
        }
    } else {
        set_writer(d, NULL);
    }
    const bool overdue = writer != NULL ? timers->extended_ms >= WRITERS_LIMIT_MS
                                        : timers->waited_ms >= limit_ms &&
                                              timers->waited_ms >= WRITERS_LONG_PAUSE_MS;
    return overdue ? limit_ms + timers->extended_ms : 0;
}

/* --- a failure --- */

struct patience {
    const char *failed_vm;
    bool in_time;  /* the rollout's timeout has not passed */
    bool presumes; /* a start that has not been seen to write may be about to */
    bool is_early; /* the failure is so recent that a host may have more to report */
};

static bool awaits_replica(const Fly__V1__App *app, const Fly__V1__AppProcess *p,
                           const Fly__V1__AppReplica *r, const struct patience *patience)
{
    if (r->start == NULL) {
        return patience->presumes && patience->is_early && r->vm->restarts == 0;
    }
    if (!is_starting(r)) {
        return false;
    }
    if (!r->start->wrote) {
        return patience->presumes && r->start->age_ms < WRITERS_FIRST_MS;
    }
    if (is_writing(app, r)) {
        return patience->in_time || may_outlast(app, p, r);
    }
    return patience->presumes && patience->in_time && app_vm_state(r->vm) != APP_REPLICA_HEALTHY;
}

/* A host launches nothing more once it knows of the failure, but may be launching right now. */
static bool awaits_host(const Fly__V1__App *app, const struct app_view *v,
                        const Fly__V1__AppProcess *p, const struct patience *patience)
{
    const struct app_host *host = view_host(v, p->slice);
    const uint32_t slots = app_slots(app, p, p->slice, SLOTS_ACTIVE);

    if (slots == 0 || p->completed || !patience->presumes) {
        return false;
    }
    if (host->up == NULL) {
        return !host->forgotten && host->away_ms < APP_VOLUME_HOST_MS;
    }
    return patience->is_early && view_replicas(v, p, p->slice) < slots &&
           host_refusal(host, p) == NULL && (!host_acts(host, app) || host->report->busy);
}

static const Fly__V1__AppProcess *find_awaited(const Fly__V1__App *app, const struct app_view *v,
                                               const struct patience *patience)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const Fly__V1__AppProcess *p = process_of(app, v, r);
        if (p != NULL && strcmp(r->vm->id, patience->failed_vm) != 0 &&
            awaits_replica(app, p, r, patience)) {
            return p;
        }
    }
    for (size_t i = 0; i < app->rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->rollout->release->processes[i];
        if (is_new_with_volume(app, p) && awaits_host(app, v, p, patience)) {
            return p;
        }
    }
    return NULL;
}

static bool has_replica(const struct app_view *v, const Fly__V1__AppProcess *p, const char *vm)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (app_process_is(p, r->release, r->digest) && strcmp(r->vm->id, vm) == 0) {
            return true;
        }
    }
    return false;
}

/* The failed release should serve no requests, but a writer may need the other services. So a
 * process stays only if it has not failed and the previous release cannot stand in for it. */
static void drop_needless(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->next.processes[i];
        const Fly__V1__AppProcess *old = app_process_named(d->app.current, p->name);
        if (p->n_volumes == 0 && !app_is_kept(&d->app, p) &&
            (has_replica(v, p, d->rollout.failed_vm) ||
             (old != NULL && view_healthy_active(v, &d->app, old) > 0))) {
            draft_drop_slots_of(d, p);
        }
    }
}

bool writers_defer_failure(struct app_draft *d, const struct app_view *v,
                           Fly__V1__AppFailure failure, const char *vm, const char *cause)
{
    const struct patience patience = {
        .failed_vm = vm, .in_time = true, .presumes = failure != CANCELLED, .is_early = true};
    /* The user who cancels an extended rollout was told what it waits for. */
    const bool may_wait = d->rollout.phase == FLY__V1__APP_PHASE__APP_PHASE_START &&
                          (failure != CANCELLED || !d->rollout.extended);
    const Fly__V1__AppProcess *awaited = may_wait ? find_awaited(&d->app, v, &patience) : NULL;

    if (awaited == NULL) {
        return false;
    }
    fly_text_copy(cause, d->failure_cause, sizeof d->failure_cause, FLY_TEXT_LINE);
    d->rollout.failure = failure;
    d->rollout.failed_vm = (char *)(uintptr_t)vm;
    d->rollout.failure_cause = d->failure_cause;
    d->changed = true;
    set_writer(d, awaited);
    drop_needless(d, v);
    return true;
}

bool writers_are_awaited(struct app_draft *d, const struct app_view *v,
                         const struct app_timers *timers, int64_t limit_ms)
{
    const struct patience patience = {.failed_vm = d->rollout.failed_vm,
                                      .in_time =
                                          timers->waited_ms < limit_ms && !d->rollout.extended,
                                      .presumes = true,
                                      .is_early = timers->failing_ms < WRITERS_FIRST_MS};
    const bool expired = timers->extended_ms >= WRITERS_LIMIT_MS ||
                         timers->failing_ms >= limit_ms + WRITERS_LIMIT_MS;
    const Fly__V1__AppProcess *awaited = expired ? NULL : find_awaited(&d->app, v, &patience);

    extend(d, find_writer(&d->app, v), timers->waited_ms - limit_ms);
    set_writer(d, awaited);
    return awaited != NULL;
}

/* --- the warning --- */

bool writers_has_run(const Fly__V1__App *app, const struct app_view *v,
                     const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *command = app->rollout->command;

    if (command != NULL && app_share_a_volume(command, p) &&
        (app->rollout->phase == FLY__V1__APP_PHASE__APP_PHASE_START ||
         view_replicas(v, command, 0) > 0)) {
        return true;
    }
    return view_replicas(v, p, 0) > 0 ||
           (view_host(v, p->slice)->up == NULL && app_slots(app, p, 0, SLOTS_ALL) > 0);
}

/* Whether a replica is stopped in the middle of its writes, or never got past them. */
static bool is_cut_short(const Fly__V1__App *app, const struct app_view *v,
                         const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        const enum app_replica_state state = app_vm_state(r->vm);
        if (!app_process_is(p, r->release, r->digest) || r->start == NULL || !r->start->wrote ||
            r->start->finished || state == APP_REPLICA_STOPPED) {
            continue;
        }
        if (is_writing(app, r) ? may_outlast(app, p, r)
                               : state != APP_REPLICA_HEALTHY && find_predecessor(app, p) == NULL) {
            return true;
        }
    }
    return false;
}

/* Appends "db (volume data)". */
static void add_to_list(char list[static LIST_SIZE], const Fly__V1__AppProcess *p)
{
    const size_t size = strlen(list);

    (void)snprintf(list + size, LIST_SIZE - size, "%s%s (volume %s%s)", size > 0 ? ", " : "",
                   p->name, p->volumes[0], p->n_volumes > 1 ? " and others" : "");
}

static void mark_warned(struct app_draft *d, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < d->rollout.n_snapshots; i++) {
        if (strcmp(d->snapshots[i].process, p->name) == 0) {
            d->snapshots[i].warned = true;
        }
    }
}

void writers_warn(struct app_draft *d, const struct app_view *v)
{
    const Fly__V1__App *app = &d->app;
    char *out = d->warning;
    char changed[LIST_SIZE] = "";
    char cut_short[LIST_SIZE] = "";
    bool images = true;

    for (size_t i = 0; i < app->rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->rollout->release->processes[i];
        if (!is_new_with_volume(app, p) || snapshots_undo_all_of(app, p)) {
            continue;
        }
        const Fly__V1__AppProcess *old = find_predecessor(app, p);
        const bool compares = old != NULL && old->image[0] != '\0' && p->image[0] != '\0';
        if (old != NULL && writers_has_run(app, v, p) &&
            (!compares || strcmp(old->image, p->image) != 0)) {
            add_to_list(changed, p);
            mark_warned(d, p);
            images = images && compares;
        }
        if (is_cut_short(app, v, p)) {
            add_to_list(cut_short, p);
            mark_warned(d, p);
        }
    }
    out[0] = '\0';
    if (changed[0] != '\0') {
        (void)snprintf(out, APP_TEXT_SIZE, "the new %s may have changed the data of %s",
                       images ? "image" : "release", changed);
    }
    const size_t size = strlen(out);
    if (cut_short[0] != '\0') {
        (void)snprintf(out + size, APP_TEXT_SIZE - size,
                       "%sthe start of %s did not finish, so its data may be incomplete",
                       size > 0 ? "; " : "", cut_short);
    }
}

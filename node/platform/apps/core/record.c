#include "node/platform/apps/core/record.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/id.h"
#include "proto/model/failover.h"
#include "proto/model/first_answer.h"
#include "proto/model/snapshot.h"

static bool size_valid(const Fly__V1__AppProcess *p)
{
    return p->cores != 0 && reservation_ok(p->cores, p->memory_bytes, RESERVATION_OF(p));
}

static bool release_valid(const Fly__V1__AppRelease *release)
{
    uint64_t count = 0;

    if (release->n_processes == 0 || release->n_processes > APP_PROCESSES_MAX) {
        return false;
    }
    for (size_t i = 0; i < release->n_processes; i++) {
        count += release->processes[i]->count;
        if (!size_valid(release->processes[i])) {
            return false;
        }
    }
    return count <= APP_REPLICAS_MAX;
}

static bool snapshots_valid(Fly__V1__AppSnapshot *const *snapshots, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (snapshots[i]->n_volumes == 0 || snapshots[i]->n_volumes > SNAPSHOT_VOLUMES_MAX) {
            return false;
        }
    }
    return count <= APP_SNAPSHOTS_MAX;
}

bool app_record_valid(const Fly__V1__App *app)
{
    const Fly__V1__AppRollout *rollout = app->rollout;

    for (size_t i = 0; i < app->n_slots; i++) {
        if (app->slots[i]->slice == 0 ||
            (unsigned)app->slots[i]->state > FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST) {
            return false;
        }
    }
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (i == APP_STANDBYS_MAX || app->standbys[i]->n_volumes == 0 ||
            app->standbys[i]->primary == 0) {
            return false;
        }
    }
    return fly_name_ok(app->name) && app->owner[0] != '\0' &&
           strlen(app->owner) < FLY_SUBJECT_SIZE && app->n_changes <= APP_CHANGES_MAX &&
           app->n_restarts <= APP_RESTARTS_MAX && app->n_slots <= APP_SLOTS_MAX &&
           app->n_history <= APP_HISTORY_MAX && app->n_superseded <= APP_SUPERSEDED_MAX &&
           app->n_discarded <= APP_DISCARDED_MAX && app->n_collaborators <= APP_COLLABORATORS_MAX &&
           app->n_keepers <= APP_KEEPERS && (app->current == NULL || release_valid(app->current)) &&
           (app->entrances == NULL || app->entrances->n_list <= APP_ENTRANCES_MAX) &&
           (app->ending == NULL || release_valid(app->ending)) &&
           snapshots_valid(app->snapshots, app->n_snapshots) &&
           (rollout == NULL || (rollout->release != NULL && release_valid(rollout->release) &&
                                snapshots_valid(rollout->snapshots, rollout->n_snapshots)));
}

int app_record_compare(const Fly__V1__App *a, const Fly__V1__App *b)
{
    const uint64_t keys[][2] = {
        {a->generation, b->generation},
        {a->revision, b->revision},
        {a->n_changes > 0 ? a->changes[0] : 0, b->n_changes > 0 ? b->changes[0] : 0},
        {a->step, b->step},
        {a->step_id, b->step_id},
    };

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (keys[i][0] != keys[i][1]) {
            return keys[i][0] > keys[i][1] ? 1 : -1;
        }
    }
    return 0;
}

bool app_has_change(const Fly__V1__App *app, uint64_t id)
{
    for (size_t i = 0; i < app->n_changes; i++) {
        if (app->changes[i] == id) {
            return true;
        }
    }
    return false;
}

bool app_has_collaborator(const Fly__V1__App *app, const char *subject)
{
    for (size_t i = 0; i < app->n_collaborators; i++) {
        if (strcmp(app->collaborators[i], subject) == 0) {
            return true;
        }
    }
    return false;
}

const Fly__V1__AppRelease *app_target(const Fly__V1__App *app)
{
    return app->rollout != NULL ? app->rollout->release : app->current;
}

const Fly__V1__AppRelease *app_running_release(const Fly__V1__App *app)
{
    return app_has_release(app) ? app->current : app->ending;
}

bool app_rollout_has_failed(const Fly__V1__App *app)
{
    return app->rollout != NULL && app->rollout->failure != FLY__V1__APP_FAILURE__APP_FAILURE_NONE;
}

bool app_process_is(const Fly__V1__AppProcess *p, uint32_t release, const char *digest)
{
    return p->release == release && strcmp(p->digest, digest) == 0;
}

static const Fly__V1__AppProcess *process_in(const Fly__V1__AppRelease *in, uint32_t release,
                                             const char *digest)
{
    for (size_t i = 0; in != NULL && i < in->n_processes; i++) {
        if (app_process_is(in->processes[i], release, digest)) {
            return in->processes[i];
        }
    }
    return NULL;
}

const Fly__V1__AppProcess *app_process_of(const Fly__V1__App *app, uint32_t release,
                                          const char *digest)
{
    const Fly__V1__AppRollout *rollout = app->rollout;
    const Fly__V1__AppProcess *p = process_in(app->current, release, digest);

    if (p != NULL || rollout == NULL) {
        return p;
    }
    return rollout->command != NULL && app_process_is(rollout->command, release, digest)
               ? rollout->command
               : process_in(rollout->release, release, digest);
}

const Fly__V1__AppProcess *app_process_stored(const Fly__V1__App *app, uint32_t number,
                                              const char *digest)
{
    const Fly__V1__AppRelease *release =
        app->current != NULL && app->current->number == number ? app->current : app_target(app);

    for (size_t i = 0; release != NULL && release->number == number && i < release->n_processes;
         i++) {
        if (strcmp(release->processes[i]->digest, digest) == 0) {
            return release->processes[i];
        }
    }
    return app_process_of(app, number, digest);
}

const Fly__V1__AppProcess *app_process_named(const Fly__V1__AppRelease *release, const char *name)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        if (strcmp(release->processes[i]->name, name) == 0) {
            return release->processes[i];
        }
    }
    return NULL;
}

const Fly__V1__AppRelease *app_release_of(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return process_in(app->current, p->release, p->digest) != NULL ? app->current : app_target(app);
}

bool app_is_command(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return app->rollout != NULL && app->rollout->command != NULL &&
           app_process_is(app->rollout->command, p->release, p->digest);
}

bool app_is_leased(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return app_release_of(app, p)->failover == FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE &&
           !app_is_pinned(p) && !app_is_command(app, p);
}

bool app_fails_over(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (app->standbys[i]->failover_s != 0) {
            return true;
        }
    }
    return app->protection != NULL;
}

bool app_is_kept(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return p->service != NULL && app->rollout != NULL &&
           process_in(app->current, p->release, p->digest) != NULL &&
           process_in(app->rollout->release, p->release, p->digest) != NULL;
}

bool app_is_stopped(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return p->stopped || (app->stopped && app_release_of(app, p) == app->current);
}

bool app_is_pinned(const Fly__V1__AppProcess *p)
{
    return p->n_volumes > 0 || p->host_bound;
}

bool app_is_refused_by(const Fly__V1__AppProcess *p, uint32_t slice)
{
    for (size_t i = 0; i < p->n_refused_by; i++) {
        if (p->refused_by[i] == slice) {
            return true;
        }
    }
    return false;
}

bool app_share_a_volume(const Fly__V1__AppProcess *a, const Fly__V1__AppProcess *b)
{
    for (size_t i = 0; i < a->n_volumes; i++) {
        for (size_t k = 0; k < b->n_volumes; k++) {
            if (strcmp(a->volumes[i], b->volumes[k]) == 0) {
                return true;
            }
        }
    }
    return a->host_bound && b->host_bound;
}

/* If one name disappears and another appears, the process may have been renamed. */
bool app_stops_before(const Fly__V1__App *app, const Fly__V1__AppProcess *old,
                      const Fly__V1__AppProcess *next)
{
    if (!next->stop_first || app->rollout == NULL || app_release_of(app, old) != app->current ||
        app_release_of(app, next) == app->current) {
        return false;
    }
    return strcmp(old->name, next->name) == 0 ||
           (app_process_named(app->rollout->release, old->name) == NULL &&
            app_process_named(app->current, next->name) == NULL);
}

bool app_stops_for_rollout(const Fly__V1__App *app, const Fly__V1__AppProcess *old)
{
    for (size_t i = 0; app->rollout != NULL && i < app->rollout->release->n_processes; i++) {
        if (app_stops_before(app, old, app->rollout->release->processes[i])) {
            return true;
        }
    }
    return false;
}

bool app_names_include(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

bool app_process_declares(const Fly__V1__AppProcess *p, const Fly__V1__Workload *w)
{
    bool all = true;

    for (size_t i = 0; i < w->n_volumes; i++) {
        all = all && app_names_include(p->volumes, p->n_volumes, w->volumes[i]->name);
    }
    for (size_t i = 0; i < w->n_links; i++) {
        all = all && app_names_include(p->links, p->n_links, w->links[i]->name);
    }
    return all;
}

const Fly__V1__AppProcess *app_probed(const Fly__V1__App *app)
{
    const Fly__V1__AppRelease *next = app->rollout != NULL ? app->rollout->release : NULL;

    if (next == NULL || (app->current == NULL && app->rollout->baseline == FIRST_ANSWER_UNTESTED)) {
        return NULL;
    }
    for (size_t i = 0; i < next->n_processes; i++) {
        const Fly__V1__AppProcess *p = next->processes[i];
        if (p->probe && p->web && !p->site && p->count > 0 && !app_is_kept(app, p)) {
            return p;
        }
    }
    return NULL;
}

void app_labels(const Fly__V1__App *app, const Fly__V1__AppProcess *p,
                char out[static APP_LABELS_SIZE])
{
    if (app_is_leased(app, p)) {
        (void)snprintf(out, APP_LABELS_SIZE, "release=%u-%.24s," FAILOVER_LABEL "%u", p->release,
                       p->digest, app_release_of(app, p)->failover_s);
    } else {
        (void)snprintf(out, APP_LABELS_SIZE, "release=%u-%.24s", p->release, p->digest);
    }
}

bool app_slot_in(const Fly__V1__AppSlot *slot, unsigned states)
{
    return (states & 1U << (unsigned)slot->state) != 0;
}

uint32_t app_slots(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice,
                   unsigned states)
{
    uint32_t count = 0;

    for (size_t i = 0; i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        count += (slice == 0 || slot->slice == slice) && app_slot_in(slot, states) &&
                 (p == NULL || app_process_is(p, slot->release, slot->digest));
    }
    return count;
}

uint32_t app_held_slots(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice)
{
    uint32_t count = 0;

    for (size_t i = 0; i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        count += slot->held && app_slot_in(slot, SLOTS_RUNNING) &&
                 (slice == 0 || slot->slice == slice) &&
                 (p == NULL || app_process_is(p, slot->release, slot->digest));
    }
    return count;
}

bool app_has_replaced(const Fly__V1__App *app, const char *vm)
{
    for (size_t i = 0; i < app->n_slots; i++) {
        if (strcmp(app->slots[i]->replaces, vm) == 0) {
            return true;
        }
    }
    return false;
}

bool app_restarts_vm(const Fly__V1__App *app, const Fly__V1__Vm *vm)
{
    for (size_t i = 0; i < app->n_restarts; i++) {
        if (app->restarts[i]->turn == vm->turn && strcmp(app->restarts[i]->vm, vm->id) == 0) {
            return true;
        }
    }
    return false;
}

bool app_is_keeper(const Fly__V1__App *app, uint32_t slice)
{
    for (size_t i = 0; i < app->n_keepers; i++) {
        if (app->keepers[i] == slice) {
            return true;
        }
    }
    return false;
}

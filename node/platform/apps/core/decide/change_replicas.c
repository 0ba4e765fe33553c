/* change_replicas - the changes that place replicas: deploy, scale, start and move. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/platform/apps/core/decide/change_parts.h"
#include "node/platform/apps/core/decide/rollout.h"
#include "node/platform/apps/core/decide/succession.h"
#include "node/platform/apps/core/in_place.h"
#include "node/platform/apps/core/machine.h"
#include "node/platform/apps/core/services/depends.h"
#include "node/platform/apps/core/services/one_server.h"
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/services/volume_group.h"
#include "node/platform/apps/core/slots.h"
#include "proto/base/time.h"
#include "proto/model/app/app_life.h"
#include "proto/model/cause.h"
#include "proto/model/region_list.h"

/* --- quota --- */

static struct app_use use_of(const Fly__V1__AppRelease *release)
{
    struct app_use use = {0};

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        use.vms += p->count;
        use.millicores += (uint64_t)p->count * RESERVED_PB(p).millicores;
        use.memory_bytes += p->count * RESERVED_PB(p).memory_bytes;
    }
    return use;
}

static bool exceeds(uint64_t max, uint64_t used, uint64_t by_app, uint64_t before, uint64_t after)
{
    return max != 0 && after > before && (used > by_app ? used - by_app : 0) + after > max;
}

/* The quota counts desired replicas, so a rollout may exceed it while both releases run. */
static bool within_quota(const struct change *c, struct app_use before, struct app_use after)
{
    const struct app_use max = c->caller->quota;
    const struct app_use used = c->caller->used;
    struct app_use own = {.vms = c->v->replica_count};
    char limit[FLY_TIME_TEXT_SIZE + 8];

    for (size_t i = 0; i < c->v->replica_count; i++) {
        own.millicores += RESERVED_PB(c->v->replicas[i]->vm).millicores;
        own.memory_bytes += RESERVED_PB(c->v->replicas[i]->vm).memory_bytes;
    }
    if (exceeds(max.vms, used.vms, own.vms, before.vms, after.vms)) {
        (void)snprintf(limit, sizeof limit, "%llu VM%s", (unsigned long long)max.vms,
                       max.vms == 1 ? "" : "s");
    } else if (exceeds(max.millicores, used.millicores, own.millicores, before.millicores,
                       after.millicores)) {
        (void)snprintf(limit, sizeof limit, "%llu core%s",
                       (unsigned long long)cores_rounded_up(max.millicores),
                       max.millicores == MILLICORES ? "" : "s");
    } else if (exceeds(max.memory_bytes, used.memory_bytes, own.memory_bytes, before.memory_bytes,
                       after.memory_bytes)) {
        fly_size_format(max.memory_bytes, limit);
    } else {
        return true;
    }
    return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA,
                      "destroy a VM, or ask an admin to raise the quota: `flyrpc users quota`",
                      "the change exceeds %s's quota of %s", c->d->app.owner, limit);
}

/* --- deploy --- */

/* A token for one region turns "any" into that region. */
static bool restrict_region(const struct change *c)
{
    const char *allowed = c->caller->region;
    const char *list = c->d->next.pb.region;
    char word[WORD_LIST_WORD_SIZE];

    while (allowed[0] != '\0' && word_list_next(&list, word)) {
        if (!region_is_any(word) && strcasecmp(word, allowed) != 0) {
            return app_refuse(c->refusal, FLY_PERMISSION_DENIED,
                              FLY__V1__REASON__REASON_SCOPE_MISSING, NULL,
                              "this token is valid only for region %s, not for %s", allowed, word);
        }
    }
    if (allowed[0] != '\0') {
        c->d->next.pb.region = (char *)(uintptr_t)allowed;
    }
    return true;
}

/* The services that use their host stay together, so the machine of one decides for all. */
static bool wants_other_machine(const struct change *c, uint32_t slice)
{
    for (size_t i = 0; i < c->d->next.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &c->d->next.processes[i];
        if (p->host_bound && !machine_allows(p, view_host(c->v, slice))) {
            return true;
        }
    }
    return false;
}

/* A volume that a release already uses stays on its host, whatever the request says. */
static void inherit_host(const struct change *c, Fly__V1__AppProcess *p,
                         const Fly__V1__AppRelease *from)
{
    for (size_t i = 0; from != NULL && i < from->n_processes; i++) {
        const Fly__V1__AppProcess *other = from->processes[i];
        const bool may_leave = p->n_volumes == 0 && (app_is_refused_by(p, other->slice) ||
                                                     wants_other_machine(c, other->slice));
        const bool is_lost = c->q->restore != NULL ? change_host_is_given_up(c, other->slice)
                                                   : view_host(c->v, other->slice)->forgotten;
        if (other->slice != 0 && app_share_a_volume(p, other) && !may_leave && !is_lost) {
            p->slice = other->slice;
        }
    }
}

void change_take_staged(const struct change *c)
{
    Fly__V1__App *app = &c->d->app;

    if (c->q->n_staged > 0) {
        app->n_keepers = 0;
    }
    for (size_t i = 0; i < c->q->n_staged && app->n_keepers < APP_KEEPERS; i++) {
        if (view_host(c->v, c->q->staged[i])->up != NULL && !app_is_keeper(app, c->q->staged[i])) {
            c->d->keepers[app->n_keepers++] = c->q->staged[i];
        }
    }
}

/* A kept service gets its further replicas when the old replicas of the others have ended. */
static bool try_growth(const struct change *c)
{
    struct app_draft *d = c->d;
    const size_t before = d->app.n_slots;
    uint8_t states[APP_SLOTS_MAX];
    bool fits = true;

    for (size_t i = 0; i < before; i++) {
        Fly__V1__AppSlot *slot = &d->slots[i];
        const Fly__V1__AppProcess *p = app_process_of(&d->app, slot->release, slot->digest);
        states[i] = (uint8_t)slot->state;
        if (p != NULL && app_release_of(&d->app, p) == d->app.current && !app_is_kept(&d->app, p)) {
            slot->state = FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST;
        }
    }
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->next.processes[i];
        const Fly__V1__AppProcess *old = app_process_of(&d->app, p->release, p->digest);
        for (uint32_t count = old->count; count < p->count && fits; count++) {
            const uint32_t slice = place_choose(&d->app, c->v, p, 0);
            fits = (slice != 0 && draft_add_slot(d, p, slice) != NULL) ||
                   place_explain(&d->app, c->v, p, c->refusal);
        }
    }
    d->app.n_slots = before;
    for (size_t i = 0; i < before; i++) {
        d->slots[i].state = (Fly__V1__AppSlotState)states[i];
    }
    return fits;
}

/* Places the release on trial, which also chooses the host of new volumes. */
static bool try_placement(const struct change *c)
{
    struct app_draft *d = c->d;
    const uint32_t number = d->next.pb.number;
    struct displaced_slots displaced;

    d->rollout.phase = FLY__V1__APP_PHASE__APP_PHASE_START;
    slots_save_displaced(d, &displaced);
    if (!rollout_place(d, c->v, c->refusal)) {
        d->rollout.in_place =
            c->refusal->status == FLY_RESOURCE_EXHAUSTED && d->app.current != NULL;
        if (!d->rollout.in_place || !in_place_try(d, c->v, c->refusal)) {
            return false;
        }
    }
    if (!try_growth(c)) {
        return false;
    }
    for (size_t i = d->app.n_slots; i-- > 0;) {
        if (d->slots[i].release == number) {
            c->planned->slices[c->planned->count++] = d->slots[i].slice;
            draft_drop_slot(d, i);
        }
    }
    slots_restore_displaced(d, &displaced);
    return true;
}

static void take_rollout(const struct change *c)
{
    struct app_draft *d = c->d;

    draft_set_rollout(d, c->q->rollout);
    d->app.build_log.len = 0;
    d->rollout.stops_first = d->rollout.in_place = d->rollout.compares = d->next.pb.adopted = false;
    d->rollout.baseline = d->app.current == NULL ? d->rollout.baseline : 0; /* first_answer.h */
    d->rollout.becomes_public = c->q->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;
    d->rollout.extended = d->rollout.undoes = false;
    d->rollout.warning = (char *)(uintptr_t) "";
    d->rollout.failure = FLY__V1__APP_FAILURE__APP_FAILURE_NONE;
    d->rollout.failure_kind = CAUSE(OTHER);
    d->rollout.writer = d->rollout.failed_vm = d->rollout.failure_cause = (char *)(uintptr_t) "";
    d->rollout.by = (char *)(uintptr_t)c->caller->subject;
    d->command.count = 1;
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        inherit_host(c, &d->next.processes[i], d->app.current);
    }
    change_take_staged(c);
}

bool change_may_number(const struct change *c, uint32_t number)
{
    const struct app_draft *d = c->d;

    /* 0.16.0 let another user take the name of a pending app, whose values must stay changeable. */
    const bool needs_name = c->q->change == FLY__V1__APP_CHANGE__APP_CHANGE_PRESET
                                ? !app_holds_name(&d->app)
                                : !app_has_release(&d->app);
    if (needs_name && c->caller->name_taken[0] != '\0') {
        return app_refuse(c->refusal, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN,
                          "deploy the app under another name", "the name %s belongs to %s",
                          d->app.name, c->caller->name_taken);
    }
    if (number <= d->app.last_number) {
        return app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                          "read the app again", "release number %u has already been used", number);
    }
    return true;
}

static bool includes_preset(const struct change *c)
{
    const Fly__V1__AppPreset *stored = c->d->app.preset;

    if (stored == NULL || c->q->restore != NULL || c->q->dry_run ||
        (c->q->preset != NULL && c->q->preset->number == stored->number)) {
        return true;
    }
    return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                      "read the app again, and name its preset in the request",
                      "this deploy would drop the variables, secrets and links that were saved "
                      "for %s",
                      c->d->app.name);
}

static bool names_unique_machines(const struct change *c)
{
    const Fly__V1__AppRelease *release = c->q->rollout->release;

    for (size_t i = 0; i < release->n_processes; i++) {
        if (machine_is_ambiguous(c->v, release->processes[i]->machine)) {
            return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                              "use a name from `flyrpc machines`, and see `flyrpc doctor`",
                              "several hosts are named %.64s", release->processes[i]->machine);
        }
    }
    return true;
}

bool change_deploy(const struct change *c)
{
    struct app_draft *d = c->d;
    const uint32_t number = c->q->rollout->release->number;
    bool selected[APP_PROCESSES_MAX];

    if (!change_may_number(c, number) || !includes_preset(c) || !names_unique_machines(c)) {
        return false;
    }
    take_rollout(c);
    if (c->q->restore != NULL) {
        return change_restore(c);
    }
    one_server_remember(d, c->v);
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->next.processes[i];
        if (!one_server_allows(&d->app, p, p->count, c->refusal)) {
            return false;
        }
    }
    if (!restrict_region(c) || !within_quota(c, use_of(d->app.current), use_of(&d->next.pb)) ||
        !change_select(c, &d->next.pb, selected) || !volume_groups_place(d, c->v, c->refusal)) {
        return false;
    }
    services_keep(d, c->v, selected, c->q->recreate);
    if (c->q->stays_stopped) {
        d->app.stopped = d->app.stopped || d->app.current == NULL;
        services_leave_stopped(d);
    }
    if (!succession_allows_rollout(&d->app, c->v, c->refusal) || !change_plan_snapshots(c) ||
        !try_placement(c)) {
        return false;
    }
    services_hold_rollout(d, c->v);
    if (d->rollout.command != NULL) {
        inherit_host(c, &d->command, &d->next.pb);
    }
    d->app.last_number = number;
    d->app.unmanaged = false;
    draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_ACCEPTED, c->v->wall_ms, c->caller->subject,
                "began to deploy release %u%s", number,
                d->rollout.in_place ? ", one replica at a time" : "")
        ->release = number;
    rollout_begin(d, c->v);
    if (d->app.rollout == NULL) {
        return app_refuse(c->refusal, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL,
                          "the release command needs capacity beside the app's replicas", "%s",
                          d->history[0]->text);
    }
    slots_choose_keepers(d, c->v);
    return true;
}

/* --- scale and start --- */

/* `before` has the counts of the processes before the change. Only growth needs capacity. */
static bool run_all(const struct change *c, const uint32_t *before)
{
    struct app_draft *d = c->d;

    d->app.stopped = false;
    draft_revive(d);
    for (int pass = 0; pass < 2; pass++) { /* what shrinks makes room for what grows */
        for (size_t i = 0; i < d->current.pb.n_processes; i++) {
            Fly__V1__AppProcess *p = &d->current.processes[i];
            const bool grows = before != NULL && p->count > before[i];
            if (grows != (pass == 1)) {
                continue;
            }
            while (grows && p->slice != 0 && app_slots(&d->app, p, 0, SLOTS_ACTIVE) < p->count) {
                if (!place_fits(&d->app, c->v, p, view_host(c->v, p->slice)) ||
                    draft_add_slot(d, p, p->slice) == NULL) {
                    return place_explain(&d->app, c->v, p, c->refusal);
                }
            }
            if (!slots_repair(d, c->v, p, 0) && grows) {
                return place_explain(&d->app, c->v, p, c->refusal);
            }
        }
    }
    return true;
}

static bool set_count(const struct change *c, const Fly__V1__AppCount *count)
{
    struct app_draft *d = c->d;
    const Fly__V1__AppProcess *named = count->process[0] != '\0'
                                           ? app_process_named(d->app.current, count->process)
                                           : &d->current.processes[0];

    if (named == NULL) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          "`flyrpc apps show` lists the app's processes",
                          "%s has no process '%.40s'", d->app.name, count->process);
    }
    if (named->n_volumes > 0 && count->count > 1 && named->service == NULL) {
        return app_refuse(
            c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, NULL,
            "%s has a volume and is limited to one replica: replicas cannot share a volume",
            d->app.name);
    }
    if (named->service != NULL && named->service->shares_network && count->count > 1) {
        return app_refuse(
            c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, NULL,
            "%s is limited to one replica, because other services use its network", named->name);
    }
    if (!one_server_allows(&d->app, named, count->count, c->refusal)) {
        return false;
    }
    d->current.processes[named - d->current.processes].count = count->count;
    return true;
}

static bool is_counted(const struct change *c, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < c->q->n_counts; i++) {
        const char *name = c->q->counts[i]->process;
        if (name[0] != '\0' ? strcmp(name, p->name) == 0 : p == &c->d->current.processes[0]) {
            return true;
        }
    }
    return false;
}

bool change_scale(const struct change *c)
{
    struct app_draft *d = c->d;
    const struct app_use used_before = use_of(d->app.current);
    uint32_t before[APP_PROCESSES_MAX] = {0};
    bool starts[APP_PROCESSES_MAX] = {false};
    char text[APP_TEXT_SIZE] = "";

    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        before[i] = d->current.processes[i].count;
    }
    one_server_remember(d, c->v);
    for (size_t i = 0; i < c->q->n_counts; i++) {
        if (!set_count(c, c->q->counts[i])) {
            return false;
        }
    }
    if (use_of(d->app.current).vms > APP_REPLICAS_MAX) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "an app is limited to %d replicas", APP_REPLICAS_MAX);
    }
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->current.processes[i];
        const size_t size = strlen(text);
        starts[i] = d->app.stopped || p->count > before[i] || (p->stopped && is_counted(c, p));
        (void)snprintf(text + size, sizeof text - size, "%s%s=%u", i > 0 ? " " : "", p->name,
                       p->count);
    }
    change_start_services(c, starts, false);
    draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SCALED, c->v->wall_ms, c->caller->subject,
                "scaled to %s", text);
    return within_quota(c, used_before, use_of(d->app.current)) && run_all(c, before);
}

bool change_start(const struct change *c)
{
    bool selected[APP_PROCESSES_MAX];

    if (!change_select(c, c->d->app.current, selected)) {
        return false;
    }
    depends_add_required(c->d->app.current, selected);
    change_start_services(c, selected, false);
    change_note_services(c, FLY__V1__APP_EVENT_KIND__APP_EVENT_STARTED, "started");
    return run_all(c, NULL);
}

bool change_move(const struct change *c)
{
    struct app_draft *d = c->d;

    if (c->q->n_services > 0) {
        return change_rehome(c);
    }
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->current.processes[i];
        if (!slots_vacate(d, c->v, p, c->q->slice)) {
            return app_refuse(c->refusal, FLY_RESOURCE_EXHAUSTED,
                              FLY__V1__REASON__REASON_REGION_FULL,
                              "add a host, or free capacity on another one",
                              "no other host has capacity for a replica of %s", d->app.name);
        }
    }
    return true;
}

/* collect - takes this node's samples, and hands them to the store. */
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/monitoring/usage/parts.h"
#include "node/platform/monitoring/usage/usage.h"
#include "node/platform/net/ports/ports.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/failover.h"

enum {
    STEP_MS = SERIES_FINE_S * 1000,
    PROXY_LEAD_MS = 300, /* the proxy's counters are read at the end of each step */
    VOLUMES_EVERY = 6,   /* samples */
};

static int compare_key(const struct usage_key *key, const char *name, const char *owner)
{
    const int order = strcmp(key->name, name);

    return order != 0 ? order : strcmp(key->owner, owner);
}

/* The app's entry, which is created if needed. NULL: no app has this name. */
static struct usage_app *app_of(const struct front *f, const char *name, const char *owner)
{
    struct usage *u = usage_of(f);
    size_t low = 0;

    for (size_t high = u->app_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const int order = compare_key(&u->apps[middle].key, name, owner);
        if (order == 0) {
            return &u->apps[middle];
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    if (apps_find(f, owner, name) == NULL) {
        return NULL;
    }
    u->apps = reallocarray(u->apps, u->app_count + 1, sizeof u->apps[0]);
    FLY_CHECK(u->apps != NULL);
    memmove(&u->apps[low + 1], &u->apps[low], (u->app_count++ - low) * sizeof u->apps[0]);
    u->apps[low] = (struct usage_app){.volume_bytes = 0};
    (void)fly_copy_string(u->apps[low].key.name, FLY_NAME_SIZE, name);
    (void)fly_copy_string(u->apps[low].key.owner, FLY_SUBJECT_SIZE, owner);
    return &u->apps[low];
}

static void add(const struct front *f, const char *name, const char *owner,
                const struct series_values *values)
{
    struct usage_app *app = app_of(f, name, owner);

    if (app != NULL) {
        series_combine(&app->sample, values);
        app->sample.of[SERIES_SAMPLES] = 1;
    }
}

static void add_requests(void *user, const struct traffic *t)
{
    const Fly__V1__App *record = apps_find(user, t->subject, t->name);

    if (record != NULL && record->current != NULL) {
        request_log_note(&app_of(user, t->name, t->subject)->requests,
                         &(struct request_sample){.requests = t->requests,
                                                  .errors = t->errors,
                                                  .abandoned = t->abandoned,
                                                  .unserved = t->unserved,
                                                  .release = record->current->number},
                         fly_clock_boot_ms());
    }
    add(user, t->name, t->subject,
        &(struct series_values){.of = {[SERIES_REQUESTS] = t->requests,
                                       [SERIES_ERRORS] = t->errors,
                                       [SERIES_LATENCY_MS] = t->latency_sum_ms,
                                       [SERIES_LATENCY_MAX_MS] = t->latency_max_ms}});
}

static void add_connections(void *user, const char *name, const char *owner, uint32_t count)
{
    add(user, name, owner, &(struct series_values){.of[SERIES_CONNECTIONS] = count});
}

static int compare_vms(const void *a, const void *b)
{
    const uint64_t left = ((const struct usage_vm *)a)->id;
    const uint64_t right = ((const struct usage_vm *)b)->id;

    return (left > right) - (left < right);
}

/* Fills in the replica from its previous entry, and counts its restarts. */
static void follow(const struct front *f, const struct vm *vm, struct usage_vm *out)
{
    const struct usage *u = usage_of(f);
    const bool is_new = vm->created_ms >= u->sampled_ms - STEP_MS;

    *out = (struct usage_vm){
        .id = vm->id, .restarts = vm->seen.restarts, .release = failover_release(vm->labels)};
    const struct usage_vm *before =
        u->vm_count > 0 ? bsearch(out, u->vms, u->vm_count, sizeof *out, compare_vms) : NULL;
    const uint32_t known = before != NULL ? before->restarts : is_new ? 0 : out->restarts;
    const uint32_t restarts = out->restarts > known ? out->restarts - known : 0;

    out->cpu_us = before != NULL ? before->cpu_us : is_new ? 0 : UINT64_MAX;
    (void)fly_copy_string(out->key.name, FLY_NAME_SIZE, vm->name);
    (void)fly_copy_string(out->key.owner, FLY_SUBJECT_SIZE, vm->subject);
    add(f, vm->name, vm->subject,
        &(struct series_values){
            .of = {[SERIES_RESTARTS] = restarts, [SERIES_RELEASE] = out->release}});
}

static void list_replicas(const struct front *f, struct owner *owner)
{
    struct usage *u = usage_of(f);
    const struct slice_state *state = owner_state(owner);
    struct usage_vm *vms = NULL;
    size_t count = 0;
    struct vm vm;

    for (uint32_t slot = 0; slice_totals(state)->labelled > 0 && slot < slice_record_slots(state) &&
                            count < AGENT_USAGE_MAX;
         slot++) {
        if (slice_vm_runs(state, slot) && owner_vm_at(owner, slot, &vm) &&
            vm.state != VM_DESTROYED && failover_release(vm.labels) != 0) {
            if (count % 64 == 0) {
                vms = reallocarray(vms, count + 64, sizeof vms[0]);
                FLY_CHECK(vms != NULL);
            }
            follow(f, &vm, &vms[count++]);
        }
    }
    if (count > 1) {
        qsort(vms, count, sizeof vms[0], compare_vms);
    }
    free(u->vms);
    u->vms = vms;
    u->vm_count = count;
}

/* Stores the samples, and forgets the apps that were destroyed. */
static void finish(const struct front *f)
{
    struct usage *u = usage_of(f);
    struct usage_job *job = usage_job_create(u->app_count + 1, 0);
    size_t kept = 0;

    job->range.from_s = u->step_s;
    job->values[0].of[SERIES_SAMPLES] = 1;
    job->count = 1;
    for (size_t i = 0; i < u->app_count; i++) {
        struct usage_app *app = &u->apps[i];
        const Fly__V1__App *record = apps_find(f, app->key.owner, app->key.name);
        app->sample.of[SERIES_DISK] += app->volume_bytes / SERIES_DISK_UNIT;
        app->sample.of[SERIES_SAMPLES] |= app->volume_bytes > 0;
        if (app->sample.of[SERIES_SAMPLES] > 0) {
            job->keys[job->count] = app->key;
            job->values[job->count++] = app->sample;
        }
        series_combine(&app->total, &app->sample);
        app->last = app->sample;
        app->sample = (struct series_values){.of = {0}};
        if (record != NULL && (record->current != NULL || record->rollout != NULL)) {
            u->apps[kept++] = *app;
        }
    }
    u->app_count = kept;
    if (!usage_store_submit(u->store, job)) {
        usage_job_destroy(job);
    }
}

static void on_usage(void *user, uint64_t ticket, const struct agent_told *told)
{
    const struct front *f = user;
    struct usage *u = usage_of(f);
    struct fly_reader r = fly_reader_over(told->bytes.data, told->bytes.size);

    (void)ticket;
    u->asking = false;
    if (told->error.status != FLY_OK || told->bytes.size != 24 * u->vm_count) {
        return; /* the step stays a gap */
    }
    for (size_t i = 0; i < u->vm_count; i++) {
        struct usage_vm *vm = &u->vms[i];
        struct usage_app *app = app_of(f, vm->key.name, vm->key.owner);
        const uint64_t cpu_us = fly_get_u64(&r);
        const uint64_t memory_bytes = fly_get_u64(&r);
        const uint64_t disk_bytes = fly_get_u64(&r);
        /* A program that started again counts from zero. */
        const uint64_t before_us = vm->cpu_us == UINT64_MAX ? cpu_us
                                   : vm->cpu_us > cpu_us    ? 0
                                                            : vm->cpu_us;
        vm->cpu_us = cpu_us;
        if (app != NULL) {
            app->sample.of[SERIES_CPU_MS] += cpu_us / 1000 - before_us / 1000;
            app->sample.of[SERIES_MEMORY] +=
                (memory_bytes + SERIES_MEMORY_UNIT / 2) / SERIES_MEMORY_UNIT;
            app->sample.of[SERIES_DISK] += disk_bytes / SERIES_DISK_UNIT;
        }
    }
    finish(f);
}

static bool has_volume(const Fly__V1__App *app, const Fly__V1__HostVolume *volume)
{
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *process = app->current->processes[i];
        for (size_t k = 0; process->slice == volume->slice && k < process->n_volumes; k++) {
            if (strcmp(process->volumes[k], volume->name) == 0) {
                return strcmp(app->owner, volume->subject) == 0;
            }
        }
    }
    return false;
}

static void on_volumes(void *user, uint64_t ticket, const struct agent_told *told)
{
    const struct front *f = user;
    Fly__V1__VolumesReply *all =
        told->error.status == FLY_OK
            ? fly__v1__volumes_reply__unpack(NULL, told->bytes.size, told->bytes.data)
            : NULL;

    (void)ticket;
    for (size_t i = 0; all != NULL && i < usage_of(f)->app_count; i++) {
        usage_of(f)->apps[i].volume_bytes = 0;
    }
    for (size_t i = 0; all != NULL && i < all->n_volumes; i++) {
        all->volumes[i]->slice = f->config.tag;
        for (size_t k = 0; k < apps_count(f); k++) {
            const Fly__V1__App *app = apps_at(f, k);
            if (has_volume(app, all->volumes[i])) {
                app_of(f, app->name, app->owner)->volume_bytes += all->volumes[i]->used_bytes;
            }
        }
    }
    fly__v1__volumes_reply__free_unpacked(all, NULL);
}

static bool ask_agent(struct front *f)
{
    struct usage *u = usage_of(f);
    struct fly_writer ids = fly_writer_over(malloc(8 * u->vm_count + 1), 8 * u->vm_count);

    FLY_CHECK(ids.data != NULL);
    if (u->samples++ % VOLUMES_EVERY == 0) { /* an empty request lists all volumes */
        (void)fetch_ask(f->config.platform->fetch, AGENT_VOLUMES, &(struct agent_upload){.size = 0},
                        on_volumes, f, 0);
    }
    for (size_t i = 0; i < u->vm_count; i++) {
        fly_put_u64(&ids, u->vms[i].id);
    }
    const bool asked =
        fetch_ask(f->config.platform->fetch, AGENT_USAGE,
                  &(struct agent_upload){.bytes = {ids.data, ids.size}}, on_usage, f, 0);
    free(ids.data);
    return asked;
}

static void sample(struct front *f, int64_t wall_ms)
{
    struct usage *u = usage_of(f);
    struct owner *owner = f->host != NULL ? host_owner(f->host) : NULL;

    u->step_s = (wall_ms / STEP_MS - 1) * SERIES_FINE_S;
    ingress_take_traffic(f->config.platform->ingress, add_requests, f);
    ports_take_connections(f->config.platform->ports, add_connections, f);
    if (owner != NULL) { /* while another node leads the slice, the last list still holds */
        list_replicas(f, owner);
    }
    u->sampled_ms = wall_ms;
    if (f->config.platform->fetch != NULL) {
        u->asking = ask_agent(f);
    } else {
        finish(f);
    }
}

static void on_tick(struct front *f, struct front_timer *timer)
{
    const int64_t wall_ms = fly_clock_wall_ms();

    if (f->stopping) {
        return;
    }
    if (usage_of(f)->asking) { /* an agent that hangs must not hide failing requests */
        ingress_take_traffic(f->config.platform->ingress, add_requests, f);
    } else if (apps_count(f) > 0 && wall_ms / STEP_MS != usage_of(f)->sampled_ms / STEP_MS) {
        sample(f, wall_ms);
    }
    front_timer_set(f, timer, STEP_MS - wall_ms % STEP_MS + PROXY_LEAD_MS, on_tick);
}

static void usage_create(struct front *f)
{
    struct usage *u = feature_state(f, &usage_feature);

    apps_use_request_logs(f, usage_requests);
    if (f->config.state != NULL) {
        u->store = usage_store_create(f->config.state);
        u->sampled_ms = fly_clock_wall_ms();
        front_timer_set(f, &u->tick, STEP_MS - u->sampled_ms % STEP_MS + PROXY_LEAD_MS, on_tick);
    }
}

static void usage_close(struct front *f)
{
    if (usage_of(f) != NULL) {
        front_timer_unset(&usage_of(f)->tick);
    }
}

static void usage_destroy(struct front *f)
{
    struct usage *u = usage_of(f);

    if (u != NULL) {
        usage_store_destroy(u->store);
        free(u->apps);
        free(u->vms);
    }
}

extern const struct front_method usage_methods[];

const struct feature usage_feature = {
    .methods = FEATURE_METHODS(usage_methods),
    .state_size = sizeof(struct usage),
    .create = usage_create,
    .close = usage_close,
    .destroy = usage_destroy,
};

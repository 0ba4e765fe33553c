#include "node/platform/apps/host/observations.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/health/flaps.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"

enum { PROCESS_NAME_SIZE = 64, PLANNED_RESTART_MS = 20000 };

struct shortage {
    char process[PROCESS_NAME_SIZE];
    int64_t since_ms;
};

struct observed_replica {
    char vm[VMID_TEXT_SIZE];
    struct restart_log log;
    struct flap_log flaps;
    bool is_service;
};

static int64_t shortage_since(const struct observations *o, const char *process, int64_t now_ms)
{
    for (size_t i = 0; i < o->shortage_count; i++) {
        if (strcmp(o->shortages[i].process, process) == 0) {
            return o->shortages[i].since_ms;
        }
    }
    return now_ms;
}

static struct restart_log log_of(const struct observations *o, const char *vm)
{
    for (size_t i = 0; i < o->replica_count; i++) {
        if (strcmp(o->replicas[i].vm, vm) == 0) {
            return o->replicas[i].log;
        }
    }
    return (struct restart_log){.seen = false};
}

static struct flap_log flaps_of(const struct observations *o, const char *vm)
{
    for (size_t i = 0; i < o->replica_count; i++) {
        if (strcmp(o->replicas[i].vm, vm) == 0) {
            return o->replicas[i].flaps;
        }
    }
    return (struct flap_log){.was_healthy = false};
}

static size_t count_copied_volumes(const Fly__V1__App *app)
{
    size_t count = 0;

    for (size_t i = 0; i < app->n_standbys; i++) {
        count += app->standbys[i]->standby != 0 ? app->standbys[i]->n_volumes : 0;
    }
    return count;
}

void observations_note(struct observations *o, const struct app_share *share, int64_t now_ms)
{
    const Fly__V1__App *app = share->app;
    struct observations next = {.is_noted = true,
                                .copied_volumes = count_copied_volumes(app),
                                .planned_until_ms = o->planned_until_ms};

    if (o->is_noted && next.copied_volumes != o->copied_volumes) {
        next.planned_until_ms = now_ms + PLANNED_RESTART_MS;
    }
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (observe_shortage(app, p, share->slice, share->replicas, share->replica_count)) {
            next.shortages =
                reallocarray(next.shortages, next.shortage_count + 1, sizeof next.shortages[0]);
            FLY_CHECK(next.shortages != NULL);
            struct shortage *one = &next.shortages[next.shortage_count++];
            (void)fly_copy_string(one->process, sizeof one->process, p->name);
            one->since_ms = shortage_since(o, p->name, now_ms);
        }
    }
    if (share->replica_count > 0) {
        next.replicas = calloc(share->replica_count, sizeof next.replicas[0]);
        FLY_CHECK(next.replicas != NULL);
    }
    for (size_t i = 0; i < share->replica_count; i++) {
        const Fly__V1__AppReplica *r = share->replicas[i];
        const Fly__V1__AppProcess *p = app_process_of(app, r->release, r->digest);
        struct observed_replica *one = &next.replicas[next.replica_count++];
        (void)fly_copy_string(one->vm, sizeof one->vm, r->vm->id);
        one->log = log_of(o, r->vm->id);
        one->is_service = p != NULL && p->service != NULL && app_release_of(app, p) == app->current;
        restart_log_note(&one->log, r->vm, p != NULL && app_release_of(app, p) == app->current,
                         now_ms);
        if (p != NULL && p->n_volumes > 0 && now_ms < next.planned_until_ms) {
            one->log.series = 0; /* these restarts are no crash loop */
        }
        one->flaps = flaps_of(o, r->vm->id);
        flap_log_note(&one->flaps, r->vm, p != NULL && app_release_of(app, p) == app->current,
                      now_ms);
    }
    observations_fini(o);
    *o = next;
}

void observations_report(const struct observations *o, int64_t now_ms, struct pool *pool,
                         Fly__V1__AppReport *report)
{
    report->waits = (Fly__V1__AppWait **)pool_take(pool, o->shortage_count, sizeof(void *));
    for (size_t i = 0; i < o->shortage_count; i++) {
        const int64_t waited_ms = now_ms - o->shortages[i].since_ms;
        Fly__V1__AppWait *wait = pool_message(pool, &fly__v1__app_wait__descriptor);
        wait->process = pool_text(pool, o->shortages[i].process);
        wait->waited_ms = waited_ms < UINT32_MAX ? (uint32_t)waited_ms : UINT32_MAX;
        report->waits[report->n_waits++] = wait;
    }
    for (size_t i = 0; i < report->n_replicas; i++) {
        const struct restart_log log = log_of(o, report->replicas[i]->vm->id);
        restart_log_report(&log, now_ms, report->replicas[i]);
        const struct flap_log flaps = flaps_of(o, report->replicas[i]->vm->id);
        report->replicas[i]->flapping = flap_log_is_flapping(&flaps, now_ms);
    }
}

#define LOG_FORMAT "[I,I,I,I,I,I,I,b]"

json_t *observations_encode(const struct observations *o)
{
    json_t *all = json_object();

    for (size_t i = 0; i < o->shortage_count; i++) {
        (void)json_object_set_new(all, o->shortages[i].process,
                                  json_integer(o->shortages[i].since_ms));
    }
    for (size_t i = 0; i < o->replica_count; i++) {
        const struct restart_log *log = &o->replicas[i].log;
        if (log->series > 0 || o->replicas[i].is_service) {
            (void)json_object_set_new(all, o->replicas[i].vm,
                                      json_pack(LOG_FORMAT, (json_int_t)log->turn,
                                                (json_int_t)log->restarts, (json_int_t)log->series,
                                                (json_int_t)log->first_ms, (json_int_t)log->last_ms,
                                                (json_int_t)log->healthy_ms,
                                                (json_int_t)log->longest_ms, log->ran_long));
        }
    }
    if (json_object_size(all) == 0) {
        json_decref(all);
        return NULL;
    }
    return all;
}

void observations_decode(struct observations *o, json_t *stored)
{
    const char *key = NULL;
    json_t *value = NULL;

    o->shortages = calloc(json_object_size(stored) + 1, sizeof o->shortages[0]);
    o->replicas = calloc(json_object_size(stored) + 1, sizeof o->replicas[0]);
    FLY_CHECK(o->shortages != NULL && o->replicas != NULL);
    json_object_foreach(stored, key, value)
    {
        json_int_t n[7] = {0};
        int ran_long = 0;
        if (json_integer_value(value) > 0) {
            struct shortage *one = &o->shortages[o->shortage_count++];
            (void)fly_copy_string(one->process, sizeof one->process, key);
            one->since_ms = json_integer_value(value);
        } else if (json_unpack(value, LOG_FORMAT, &n[0], &n[1], &n[2], &n[3], &n[4], &n[5], &n[6],
                               &ran_long) == 0) {
            struct observed_replica *one = &o->replicas[o->replica_count++];
            (void)fly_copy_string(one->vm, sizeof one->vm, key);
            one->log = (struct restart_log){.seen = true,
                                            .turn = (uint32_t)n[0],
                                            .restarts = (uint32_t)n[1],
                                            .series = (uint32_t)n[2],
                                            .first_ms = n[3],
                                            .last_ms = n[4],
                                            .healthy_ms = n[5],
                                            .longest_ms = n[6],
                                            .ran_long = ran_long != 0};
        }
    }
}

void observations_fini(struct observations *o)
{
    free(o->shortages);
    free(o->replicas);
    *o = (struct observations){.shortage_count = 0};
}

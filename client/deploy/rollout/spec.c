#include "client/deploy/rollout/spec.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/deploy/kept/image_record.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/kept/untracked_files.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/time.h"
#include "proto/base/time_zone.h"
#include "proto/model/app/extra_server.h"
#include "proto/model/app_cron.h"
#include "proto/model/compat/sentences.h"
#include "proto/model/container/host_access.h"
#include "proto/model/local_cron.h"
#include "proto/model/service.h"

enum {
    HOST_NAME_SIZE = 256,
    INSTALL_MS = 600000, /* with packages from the internet */
};

/* protobuf-c has no const strings; packing only reads them. */
static char *text(const char *from)
{
    return (char *)(uintptr_t)(from != NULL ? from : "");
}

/* --- processes --- */

static void stamp_workload(struct deploy_target *t, struct deploy_process *p)
{
    Fly__V1__Release *of = deploy_allocate(sizeof *of);

    fly__v1__release__init(of);
    of->app = text(t->name);
    of->number = t->of.number;
    of->digest = p->digest;
    of->process = text(p == &t->processes[0] ? "" : p->name);
    of->time_ms = t->of.time_ms;
    of->source = t->of.source;
    of->made_of = (ProtobufCBinaryData){sizeof t->of.made_of, t->of.made_of};
    of->region = t->of.region;
    of->arch = text(p->files->arch);
    of->address = t->of.address;
    of->branch = t->of.branch;
    /* A stored process keeps its code, as in a rollback or a change of variables. */
    const Fly__V1__Release *stored = p->program->workload.release;
    of->commit = stored != NULL ? stored->commit : t->of.commit;
    of->cores = p->cores;
    of->memory_bytes = p->memory_bytes;
    RESERVATION_SET(of, VM_SIZE_RESERVATION(p));
    const Fly__V1__Release *earlier = p->program->workload.release;
    image_record_stamp(&p->program->workload, of, &p->files->image);
    untracked_files_stamp(&p->program->workload, earlier, p->untracked);
    (void)program_bytes(p->program); /* refuses an invalid workload */
}

/* Databases and brokers log an HTTP request as an error or an attack. */
static bool may_speak_http(const Fly__V1__Workload *w)
{
    static const uint32_t other_protocols[] = {1433, 1883, 3306, 4222,  5432,
                                               5672, 6379, 9092, 11211, 27017};

    for (size_t i = 0; w->health[0] != '/' && i < FLY_ARRAY_COUNT(other_protocols); i++) {
        if (w->port == other_protocols[i]) {
            return false;
        }
    }
    return w->port != 0 && strcmp(w->health, "tcp") != 0 && strcmp(w->health, "none") != 0;
}

static void describe_checks(Fly__V1__AppProcess *out, const Fly__V1__Workload *w)
{
    static const char host[] = "Host:";
    const Fly__V1__HealthSettings *check = w->check;

    out->checked =
        strcmp(workload_health(w), "none") != 0 || (check != NULL && check->n_command > 0);
    out->site = workload_is_site(w);
    out->probe = !out->site && may_speak_http(w);
    out->start_period_ms = check != NULL ? check->start_period_ms : 0;
    for (size_t i = 0; check != NULL && i < check->n_headers; i++) {
        if (strncasecmp(check->headers[i], host, strlen(host)) == 0) {
            char *value = check->headers[i] + strlen(host);
            out->probe_host = value + strspn(value, " \t");
        }
    }
}

/* The host name that visitors use, which a replica's URL shows; "": it is unknown. */
static char *find_host_name(struct deploy_target *t)
{
    const Fly__V1__AppStatus *status = t->view.status;
    char *name = deploy_allocate(HOST_NAME_SIZE);
    struct rpc_reply reply = {0};
    size_t i = 0;

    while (i < status->n_replicas &&
           (status->replicas[i]->vm == NULL || status->replicas[i]->vm->port == 0 ||
            !status->replicas[i]->vm->healthy)) {
        i++;
    }
    const Fly__V1__Vm *vm = i < status->n_replicas
                                ? deploy_status(t->command, status->replicas[i]->vm->id, &reply)
                                : NULL;
    const char *host = vm != NULL ? strstr(vm->url, "://") : NULL;
    if (host != NULL) {
        host += strlen("://");
        (void)snprintf(name, HOST_NAME_SIZE, "%.*s", (int)strcspn(host, "/"), host);
    }
    rpc_reply_fini(&reply);
    return name;
}

bool deploy_spec_needs_permission(const Fly__V1__Container *c)
{
    static uint8_t memory[HOST_ACCESS_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    struct host_access wanted = {.count = 0};

    return !host_access_wanted(c, &arena, &wanted) || wanted.count > 0;
}

bool deploy_spec_is_host_bound(const Fly__V1__Workload *w)
{
    Fly__V1__Container paths = FLY__V1__CONTAINER__INIT;

    if (w->service == NULL || w->container == NULL) {
        return false;
    }
    paths.host_paths = w->container->host_paths;
    paths.n_host_paths = w->container->n_host_paths;
    paths.devices = w->container->devices;
    paths.n_devices = w->container->n_devices;
    return w->container->host_network || service_has_shared_network(w->service) ||
           deploy_spec_needs_permission(&paths);
}

/* A rollout waits for a service as long as Docker would wait to call it unhealthy. */
static void describe_service(Fly__V1__AppProcess *out, const Fly__V1__Workload *w)
{
    const Fly__V1__HealthSettings *check = w->check;

    out->service = w->service;
    out->host_bound = deploy_spec_is_host_bound(w);
    out->host_network = w->container != NULL && w->container->host_network;
    if (check != NULL) {
        const uint64_t ms = check->start_period_ms + (uint64_t)check->interval_ms *
                                                         (check->retries != 0 ? check->retries : 3);
        out->start_period_ms =
            ms < HEALTH_SETTINGS_TIME_MAX_MS ? (uint32_t)ms : HEALTH_SETTINGS_TIME_MAX_MS;
    }
}

static void describe_volumes(Fly__V1__AppProcess *out, const Fly__V1__Workload *w)
{
    out->volumes = (char **)deploy_allocate(w->n_volumes * sizeof(char *));
    for (size_t i = 0; i < w->n_volumes; i++) {
        size_t k = 0;
        while (k < out->n_volumes && strcmp(out->volumes[k], w->volumes[i]->name) != 0) {
            k++;
        }
        out->volumes[k] = w->volumes[i]->name; /* a service may mount one at several paths */
        out->n_volumes += k == out->n_volumes;
    }
}

static void describe_read_only(Fly__V1__AppProcess *out, const Fly__V1__Workload *w)
{
    out->read_only_volumes = (char **)deploy_allocate(out->n_volumes * sizeof(char *));
    for (size_t i = 0; i < out->n_volumes; i++) {
        bool writes = false;
        for (size_t k = 0; k < w->n_volumes; k++) {
            writes = writes || (!w->volumes[k]->read_only &&
                                strcmp(w->volumes[k]->name, out->volumes[i]) == 0);
        }
        if (!writes) {
            out->read_only_volumes[out->n_read_only_volumes++] = out->volumes[i];
        }
    }
}

char *deploy_spec_image(const Fly__V1__Image *image)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];
    char *out = deploy_allocate(2 * sizeof hash + 1);
    crypto_generichash_state state;

    if (image != NULL) {
        (void)crypto_generichash_init(&state, NULL, 0, sizeof hash);
        for (size_t i = 0; i < image->n_layers; i++) {
            const ProtobufCBinaryData digest = image->layers[i]->digest;
            (void)crypto_generichash_update(&state, digest.data, digest.len);
        }
        (void)crypto_generichash_final(&state, hash, sizeof hash);
        fly_hex_encode(hash, sizeof hash, out);
    }
    return out;
}

static Fly__V1__AppProcess *describe_process(struct deploy_target *t, struct deploy_process *p)
{
    const Fly__V1__Workload *w = &p->program->workload;
    Fly__V1__AppProcess *out = deploy_allocate(sizeof *out);

    stamp_workload(t, p);
    fly__v1__app_process__init(out);
    out->name = p->name;
    out->release = t->of.number;
    out->digest = p->digest;
    out->count = p->count;
    out->cores = p->cores;
    out->memory_bytes = p->memory_bytes;
    RESERVATION_SET(out, VM_SIZE_RESERVATION(p));
    out->arch = text(p->files->arch);
    out->image = deploy_spec_image(w->image);
    out->web = w->port != 0;
    out->sleep_ms = w->sleep_ms;
    out->subnet = w->subnet;
    out->machine = w->machine;
    out->slice = p->slice;
    out->stop_first = p->program->workload.stop_first;
    out->takes_files = p->takes_files_of != NULL;
    out->refused_by = p->refused_by;
    out->n_refused_by = p->refusal_count;
    describe_volumes(out, w);
    describe_read_only(out, w);
    if (p->image_paths != NULL) {
        out->image_paths = p->image_paths->list;
        out->n_image_paths = p->image_paths->count;
        out->detached_paths = p->detached_paths->list;
        out->n_detached_paths = p->detached_paths->count;
    }
    out->links = (char **)deploy_allocate(w->n_links * sizeof(char *));
    for (size_t i = 0; i < w->n_links; i++) {
        out->links[out->n_links++] = w->links[i]->name;
    }
    describe_checks(out, w);
    if (w->service != NULL) {
        /* A stored workload does not tell `restart: "no"` from the default. */
        const Fly__V1__AppProcess *before =
            p->destroyed != NULL ? p->destroyed : deploy_target_live(t, p->name);
        out->one_off = p->from_compose ? p->one_off : before != NULL && before->one_off;
        describe_service(out, w);
        out->anonymous_data = extra_server_is_possible(w);
        out->starts_database = out->anonymous_data && extra_server_is_in_command(w);
    }
    publishing_describe(w, out);
    if (out->probe && out->probe_host[0] == '\0') {
        out->probe_host = find_host_name(t);
    }
    return out;
}

/* The release command mounts the volumes of the main process. */
static Fly__V1__AppProcess *describe_release_command(struct deploy_target *t)
{
    const struct deploy_process *first = &t->processes[0];
    struct deploy_process *p = &t->release_command;
    struct vm_volumes *volumes = &p->program->volumes;

    for (size_t i = 0; i < first->program->workload.n_volumes; i++) {
        volumes->volumes[i] = *first->program->workload.volumes[i];
        volumes->volumes[i].shared = first->volumes_held;
        volumes->list[i] = &volumes->volumes[i];
    }
    p->program->workload.volumes = volumes->list;
    p->program->workload.n_volumes = first->program->workload.n_volumes;
    p->slice = first->slice;
    return describe_process(t, p);
}

/* --- the release --- */

/* Whether the Compose file that is being deployed says anything about the volume. */
static bool is_declared(const struct deploy_target *t, const char *name)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const struct deploy_process *p = &t->processes[i];
        for (size_t k = 0; p->external != NULL && k < p->program->workload.n_volumes; k++) {
            if (strcmp(p->program->workload.volumes[k]->name, name) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* A volume stays external after it is unmounted, so that a rollback may mount it again. */
char **deploy_spec_external(const struct deploy_target *t, size_t *count)
{
    const size_t before = t->live != NULL ? t->live->n_external_volumes : 0;
    size_t room = before;

    for (size_t i = 0; i < t->process_count; i++) {
        room += t->processes[i].external_count;
    }
    char **names = (char **)deploy_allocate(room * sizeof(char *));
    *count = 0;
    for (size_t i = 0; i < t->process_count; i++) {
        const struct deploy_process *p = &t->processes[i];
        for (size_t k = 0; k < p->external_count; k++) {
            if (!deploy_has_name(names, *count, p->external[k])) {
                names[(*count)++] = p->external[k];
            }
        }
    }
    for (size_t i = 0; i < before; i++) {
        if (!is_declared(t, t->live->external_volumes[i])) {
            names[(*count)++] = t->live->external_volumes[i];
        }
    }
    return names;
}

static void describe_schedules(Fly__V1__AppRelease *out, const struct variables *v)
{
    const size_t prefix = strlen(APP_CRON_VARIABLE);

    out->schedules =
        (Fly__V1__AppSchedule **)deploy_allocate(v->count * sizeof(Fly__V1__AppSchedule *));
    for (size_t i = 0; i < v->count; i++) {
        if (strncmp(v->list[i]->name, APP_CRON_VARIABLE, prefix) == 0) {
            Fly__V1__AppSchedule *schedule = deploy_allocate(sizeof *schedule);
            fly__v1__app_schedule__init(schedule);
            schedule->name = v->list[i]->name + prefix;
            schedule->times = deploy_allocate(APP_QUEUE_SIZE);
            (void)sscanf(v->list[i]->value, "# %63[^\n]", schedule->times);
            out->schedules[out->n_schedules++] = schedule;
        }
    }
}

/* A Compose file may state the zone in any service, since it does not name the main one. */
static void describe_time_zone(Fly__V1__AppRelease *out, const struct deploy_target *t)
{
    struct zone_offsets offsets;

    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = &t->processes[i].program->workload;
        if (w->time_zone[0] == '\0' || (i > 0 && w->service == NULL)) {
            continue;
        }
        if (out->time_zone[0] != '\0' && strcmp(out->time_zone, w->time_zone) != 0) {
            command_usage("the schedules of an app have one time zone, but the service %s has %s, "
                          "and another has %s",
                          t->processes[i].name, w->time_zone, out->time_zone);
        }
        out->time_zone = w->time_zone;
    }
    if (out->time_zone[0] != '\0' &&
        time_zone_offsets(out->time_zone, session_wall_ms(&t->command->session), &offsets)) {
        out->zone_offsets = deploy_allocate(LOCAL_CRON_OFFSETS_SIZE);
        local_cron_format_offsets(&offsets, out->zone_offsets);
    }
}

static Fly__V1__AppRelease *describe_release(struct deploy_target *t)
{
    Fly__V1__AppRelease *out = deploy_allocate(sizeof *out);

    fly__v1__app_release__init(out);
    out->number = t->of.number;
    out->region = t->of.region;
    out->failover = t->failover;
    out->failover_s = t->failover_s;
    out->source = t->of.source;
    out->processes =
        (Fly__V1__AppProcess **)deploy_allocate(t->process_count * sizeof(Fly__V1__AppProcess *));
    for (size_t i = 0; i < t->process_count; i++) {
        out->processes[out->n_processes++] = describe_process(t, &t->processes[i]);
    }
    out->external_volumes = deploy_spec_external(t, &out->n_external_volumes);
    describe_schedules(out, &t->processes[0].program->variables);
    describe_time_zone(out, t);
    return out;
}

/* No workload has this setting, so every rollout reads it from its release's record. */
static uint32_t min_uptime_read(const struct variables *variables)
{
    json_t *record = record_read(variables);
    const char *text = json_string_value(record_value(record, app_setting_named("min-uptime")));
    int64_t ms = 0;
    const bool is_set = text != NULL && fly_duration_parse_stored(text, &ms);

    json_decref(record);
    return is_set ? (uint32_t)ms : 0;
}

Fly__V1__AppRollout *deploy_spec_rollout(struct deploy_target *t)
{
    const Fly__V1__App *app = t->view.app;
    const uint32_t stored = t->releases.count > 0 ? t->releases.list[0].number : 0;
    const int64_t now_ms = session_wall_ms(&t->command->session);
    Fly__V1__AppRollout *out = deploy_allocate(sizeof *out);

    t->of.number = (app->last_number > stored ? app->last_number : stored) + 1;
    t->of.time_ms = now_ms > app->destroyed_ms ? now_ms : app->destroyed_ms + 1;
    fly__v1__app_rollout__init(out);
    out->release = describe_release(t);
    out->command = t->release_command.program != NULL ? describe_release_command(t) : NULL;
    out->what = t->what;
    out->purpose = t->purpose != APP_PURPOSE(UNSTATED) ? t->purpose : APP_PURPOSE(OTHER);
    out->rollback_release = t->rollback_release;
    out->rollback_service = t->rollback_service;
    out->allow_downtime = t->allow_downtime;
    out->snapshot_rule = t->skips_snapshot ? FLY__V1__APP_SNAPSHOT_RULE__APP_SNAPSHOT_RULE_WAIVED
                                           : FLY__V1__APP_SNAPSHOT_RULE__APP_SNAPSHOT_RULE_REQUIRED;
    out->restores = t->restores;
    out->n_restores = t->restore_count;
    out->baseline = t->first_answer;
    out->guesses_port = t->worker_after_ms != 0;
    out->min_uptime_ms = min_uptime_read(&t->processes[0].program->variables);
    out->unwatched = true; /* the cluster cannot see whether this command still waits */
    out->timeout_ms = (uint32_t)t->command->timeout_given_ms;
    if (out->timeout_ms == 0 && (t->installs || t->worker_after_ms != 0)) {
        out->timeout_ms = (uint32_t)(t->installs ? INSTALL_MS : t->worker_after_ms) +
                          out->release->processes[0]->start_period_ms;
    }
    return out;
}

#include "client/deploy/deploy_check.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>

#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/deploy/deploy_conflict.h"
#include "client/deploy/deploy_files.h"
#include "client/deploy/deploy_start.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

enum { TRIES = 5, PAUSE_MS = 200 }; /* an edge hears of changes a moment later */

#define UNREACHABLE FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE
#define INVALID FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_INVALID_SPEC
#define FULL FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL

bool deploy_regions_allow(const char *regions, const char *region)
{
    char word[REGION_WORD_SIZE];

    for (const char *at = regions; word_list_next(&at, word);) {
        if (region_is_any(word) || strcasecmp(word, region) == 0) {
            return true;
        }
    }
    return false;
}

/* --- volumes --- */

static int check_volume(struct deploy_rollout *r, const Fly__V1__Volume *wanted,
                        const Fly__V1__HostVolume *has, struct deploy_host *host)
{
    char size[FLY_TIME_TEXT_SIZE];

    if (!deploy_regions_allow(r->input->region, has->region)) {
        return deploy_refuse(
            r->command, INVALID,
            "volume '%s' is on machine %s in region %s, so the app cannot run in %s", has->name,
            has->machine, has->region, r->input->region);
    }
    if (wanted->size_bytes != 0 && has->size_bytes != 0 && wanted->size_bytes != has->size_bytes) {
        fly_size_format(has->size_bytes, size);
        return deploy_refuse(r->command, INVALID,
                             "volume '%s' already exists with size %s: omit the size", has->name,
                             size);
    }
    if (host->slice != 0 && host->slice != has->slice) {
        return deploy_refuse(
            r->command, INVALID,
            "volume '%s' is on machine %s, and another on %s: an app's volumes must be on one host",
            has->name, has->machine, host->machine);
    }
    if (has->vm[0] != '\0' && !deploy_copies_has(&r->copies, has->vm)) {
        if (conflict_check_replica(r, "", 0) != EXIT_DONE) {
            return EXIT_TRY_AGAIN;
        }
        return deploy_refuse(
            r->command, FULL,
            "VM %s (%s) is using volume '%s': a volume can be attached to only one VM",
            has->vm_name, has->vm, has->name);
    }
    if (has->busy) {
        return deploy_refuse(
            r->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY,
            "volume '%s' is busy with a snapshot: try again when that has finished", has->name);
    }
    host->slice = has->slice;
    (void)fly_copy_string(host->machine, sizeof host->machine, has->machine);
    (void)fly_copy_string(host->region, sizeof host->region, has->region);
    if (has->vm[0] != '\0') {
        (void)fly_copy_string(host->holder, sizeof host->holder, has->vm);
    }
    return EXIT_DONE;
}

int deploy_check_volumes(struct deploy_rollout *r, struct deploy_host *host)
{
    const Fly__V1__Workload *w = &r->input->program.workload;
    int code = EXIT_DONE;

    for (size_t i = 0; i < w->n_volumes && code == EXIT_DONE; i++) {
        Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
        struct rpc_reply reply = {0};
        request.name = w->volumes[i]->name;
        if (command_call(r->command, &rpc_edge_volumes, &request.base, false, &reply, &code) ==
            FLY_OK) {
            const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)reply.message;
            const Fly__V1__HostVolume *has = NULL;
            for (size_t k = 0; k < told->n_volumes; k++) { /* two hosts may have one name */
                has = has == NULL || deploy_copies_has(&r->copies, told->volumes[k]->vm)
                          ? told->volumes[k]
                          : has;
            }
            host->exists[i] = has != NULL;
            if (has != NULL) {
                code = check_volume(r, w->volumes[i], has, host);
            } else if (told->n_unreachable > 0) {
                code = deploy_refuse(
                    r->command, UNREACHABLE,
                    "host %s is unreachable and may have volume '%s': try again when the host is "
                    "back, or use `flyrpc slice forget` if the host is lost",
                    told->unreachable[0], request.name);
            } else if (r->current != NULL) {
                command_say(r->command, "volume '%s' does not exist yet, and starts empty",
                            request.name);
            }
        }
        rpc_reply_fini(&reply);
    }
    return code;
}

/* --- capacity --- */

/* What the replica that holds the volumes gives back. */
struct freed {
    uint64_t vms;
    uint64_t cores;
    uint64_t memory_bytes;
    uint64_t resident_bytes;
};

static struct freed find_freed(struct deploy_rollout *r, const char *holder)
{
    Fly__V1__StatsRequest request = FLY__V1__STATS_REQUEST__INIT;
    struct freed freed = {.vms = 0};
    struct rpc_reply status = {0};
    struct rpc_reply stats = {0};
    const Fly__V1__Vm *vm = holder[0] != '\0' ? deploy_status(r->command, holder, &status) : NULL;

    if (vm != NULL) {
        freed = (struct freed){.vms = 1, .cores = vm->cores, .memory_bytes = vm->memory_bytes};
        request.vm = vm->id;
        if (deploy_state(vm) != ROLLOUT_DEAD &&
            command_try(r->command, &rpc_edge_stats, &request.base, &stats, NULL) == FLY_OK) {
            freed.resident_bytes = ((const Fly__V1__StatsReply *)stats.message)->memory_bytes;
        }
    }
    rpc_reply_fini(&status);
    rpc_reply_fini(&stats);
    return freed;
}

static int check_quota(struct deploy_rollout *r, const struct freed *freed, size_t count)
{
    const Fly__V1__QuotasRequest request = FLY__V1__QUOTAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const char *over = NULL;
    int code = EXIT_DONE;

    if (command_call(r->command, &rpc_edge_quotas, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__QuotasReply *told = (const Fly__V1__QuotasReply *)reply.message;
        for (size_t i = 0; i < told->n_quotas; i++) {
            const Fly__V1__Use *max = told->quotas[i]->max;
            const Fly__V1__Use *used = told->quotas[i]->used;
            if (strcmp(told->quotas[i]->subject, r->copies.subject) != 0 || max == NULL ||
                used == NULL) {
                continue;
            }
            if (max->vms != 0 && used->vms + count > max->vms + freed->vms) {
                over = "VMs";
            } else if (max->cores != 0 &&
                       used->cores + count * r->input->cores > max->cores + freed->cores) {
                over = "cores";
            } else if (max->memory_bytes != 0 &&
                       used->memory_bytes + count * r->input->memory_bytes >
                           max->memory_bytes + freed->memory_bytes) {
                over = "memory";
            }
        }
    }
    rpc_reply_fini(&reply);
    return over == NULL
               ? code
               : deploy_refuse(r->command, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA,
                               "the change exceeds %s's quota of %s: see `flyrpc quota`",
                               r->copies.subject, over);
}

/* How many replicas the machine can take. If none, `why` completes "machine M …". */
static uint64_t capacity_of(const struct launch_input *input, const Fly__V1__Machine *m,
                            const struct freed *freed, char why[static RPC_TEXT_SIZE])
{
    const char *arch = input->program.arch;
    const uint64_t cores = m->cores_free + freed->cores;
    uint64_t memory = m->memory_free_bytes + freed->memory_bytes;
    char size[COMMAND_SIZE_TEXT];

    if (m->cordoned || strcmp(m->state, "unreachable") == 0) {
        (void)snprintf(why, RPC_TEXT_SIZE, "is %s", m->state);
        return 0;
    }
    if (m->host != NULL && arch != NULL && strcmp(m->host->arch, arch) != 0) {
        (void)snprintf(why, RPC_TEXT_SIZE, "is %s, not %s", m->host->arch, arch);
        return 0;
    }
    const uint64_t unused =
        m->host != NULL ? m->host->memory_free_bytes + freed->resident_bytes : UINT64_MAX;
    memory = unused < input->memory_bytes && unused < memory ? unused : memory;
    command_size_text((uint32_t)cores, memory, size);
    (void)snprintf(why, RPC_TEXT_SIZE, "has %s available", size);
    const uint64_t by_cores = input->cores != 0 ? cores / input->cores : 0;
    const uint64_t by_memory = input->memory_bytes != 0 ? memory / input->memory_bytes : 0;
    return by_cores < by_memory ? by_cores : by_memory;
}

static int count_capacity(struct deploy_rollout *r, const struct deploy_host *host,
                          const struct freed *freed, uint64_t *capacity,
                          char why[static RPC_TEXT_SIZE])
{
    struct machine_list list = {.count = 0};
    const int code = machine_list_fetch(r->command, host->region, host->machine, 0, &list);

    *capacity = 0;
    for (size_t i = 0; code == EXIT_DONE && i < list.count; i++) {
        const Fly__V1__Machine *m = list.machines[i];
        if (host->slice != 0 ? strcmp(m->name, host->machine) == 0
                             : m->programs && deploy_regions_allow(r->input->region, m->region)) {
            *capacity += capacity_of(r->input, m, freed, why);
        }
    }
    machine_list_fini(&list);
    return code;
}

int deploy_check_capacity(struct deploy_rollout *r, const struct deploy_host *host, size_t count)
{
    const struct freed freed = find_freed(r, host->holder);
    char why[RPC_TEXT_SIZE] = "is not known to the edge";
    char size[COMMAND_SIZE_TEXT];
    uint64_t capacity = 0;
    int code = check_quota(r, &freed, count);

    for (int i = 0; i < TRIES && code == EXIT_DONE && capacity < count; i++) {
        code = session_pause(i > 0 ? PAUSE_MS : 0) ? count_capacity(r, host, &freed, &capacity, why)
                                                   : EXIT_INTERRUPTED;
    }
    if (code != EXIT_DONE || capacity >= count) {
        return code;
    }
    if (conflict_check_replica(r, "", 0) != EXIT_DONE) {
        return EXIT_TRY_AGAIN;
    }
    command_size_text(r->input->cores, r->input->memory_bytes, size);
    return host->slice != 0
               ? deploy_refuse(r->command, FULL,
                               "no capacity for %s: the app's volume is on machine %s, which %s",
                               size, host->machine, why)
               : deploy_refuse(r->command, FULL,
                               "region %s has capacity for %llu of %zu new replicas with %s each",
                               r->input->region, (unsigned long long)capacity, count, size);
}

bool deploy_host_is_full(struct deploy_rollout *r, const struct deploy_host *host)
{
    const struct freed nothing = {.vms = 0};
    char why[RPC_TEXT_SIZE];
    uint64_t capacity = 0;

    for (int i = 0; i < TRIES && capacity == 0; i++) {
        if (!session_pause(i > 0 ? PAUSE_MS : 0) ||
            count_capacity(r, host, &nothing, &capacity, why) != EXIT_DONE) {
            return false;
        }
    }
    return capacity == 0;
}

/* --- the host --- */

static enum fly_status stage_once(struct deploy_rollout *r, uint32_t home, const char *regions,
                                  struct fly_bytes workload, struct failure *failure)
{
    struct launch_input *input = r->input;
    struct session *session = &r->command->session;
    Fly__V1__LaunchRequest launch = FLY__V1__LAUNCH_REQUEST__INIT;
    Fly__V1__RunRequest request = FLY__V1__RUN_REQUEST__INIT;
    struct rpc_reply reply = {0};
    uint8_t random[FLY_KEY_SIZE];
    struct fly_key key;

    FLY_CHECK(getrandom(random, sizeof random, 0) == (ssize_t)sizeof random);
    key_mint(&key, home, (uint32_t)(session_wall_ms(session) / 1000), random);
    launch.key = (ProtobufCBinaryData){sizeof key.bytes, key.bytes};
    launch.region = (char *)(uintptr_t)regions;
    launch.name = (char *)(uintptr_t)input->name;
    launch.labels = input->labels;
    launch.arch = (char *)(uintptr_t)(input->program.arch != NULL ? input->program.arch : "");
    launch.cores = input->cores;
    launch.memory_bytes = input->memory_bytes;
    request.launch = &launch;
    request.workload = (ProtobufCBinaryData){workload.size, (uint8_t *)(uintptr_t)workload.data};
    failure_fini(failure);
    *failure = (struct failure){0};
    const enum fly_status status = session_call(session, &rpc_edge_keep_release, &request.base,
                                                r->command->timeout_ms, &reply, failure);
    rpc_reply_fini(&reply);
    return status;
}

enum fly_status deploy_stage(struct deploy_rollout *r, uint32_t home, const char *regions,
                             struct fly_bytes workload, struct failure *failure)
{
    struct program *program = &r->input->program;
    enum fly_status status = stage_once(r, home, regions, workload, failure);

    if (failure->reason != FLY__V1__REASON__REASON_FOLDER_MISSING || failure->refusal == NULL) {
        return status;
    }
    const uint32_t slice = failure->refusal->slice;
    if (program->dir.archive != NULL || program->image.layer_count > 0) {
        failure_fini(failure);
        status = program_send(program, r->command, slice, failure);
    } else if (program->workload.image != NULL &&
               deploy_files_pull_layers(r->command, program->workload.image, slice)) {
        status = FLY_OK;
    }
    return status == FLY_OK ? stage_once(r, home, regions, workload, failure) : status;
}

/* The workload without its release, and without the volumes that the old replica holds. A read-only
 * one stays, as a shared volume, so that the edge checks that all nodes support it. */
static struct fly_bytes pack_dry_run(struct program *program, const struct deploy_host *host)
{
    const Fly__V1__Workload whole = program->workload;
    Fly__V1__Volume volumes[WORKLOAD_VOLUMES_MAX];
    Fly__V1__Volume *list[WORKLOAD_VOLUMES_MAX];
    size_t count = 0;

    for (size_t i = 0; i < whole.n_volumes; i++) {
        volumes[i] = *whole.volumes[i];
        volumes[i].shared = host->exists[i];
        if (!host->exists[i] || volumes[i].read_only) {
            list[count++] = &volumes[i];
        }
    }
    program->workload.release = NULL;
    program->workload.volumes = list;
    program->workload.n_volumes = count;
    const struct fly_bytes packed = program_bytes(program);
    program->workload = whole;
    return packed;
}

int deploy_check_host(struct deploy_rollout *r, const struct deploy_host *host)
{
    struct program *program = &r->input->program;
    struct failure failure = {0};
    enum fly_status status = program_send(program, r->command, host->slice, &failure);
    bool again = status == FLY_OK;

    for (int i = 0; i < TRIES && again; i++) {
        status =
            deploy_stage(r, host->slice, r->input->region, pack_dry_run(program, host), &failure);
        again = status == FLY_UNAVAILABLE && session_pause(PAUSE_MS);
    }
    /* An edge before 0.13.0 validates the request, and then refuses the dry run. */
    const bool passed = status == FLY_OK || strstr(failure.message, "no release of an app") != NULL;
    const int code = passed ? EXIT_DONE : deploy_fail(r->command, &failure);
    failure_fini(&failure);
    return code;
}

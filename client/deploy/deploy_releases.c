#include "client/deploy/deploy_releases.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_service.h"
#include "client/deploy/deploy_calls.h"
#include "client/lib/absent_host.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/app/retention.h"
#include "proto/model/cluster_version.h"
#include "proto/model/env.h"

static bool contradicts(const Fly__V1__AppRelease *known, const Fly__V1__Release *of)
{
    if (known == NULL || known->number != of->number) {
        return false;
    }
    for (size_t i = 0; i < known->n_processes; i++) {
        if (strcmp(known->processes[i]->digest, of->digest) == 0) {
            return false;
        }
    }
    return true;
}

bool deploy_release_is_valid(const Fly__V1__App *record, const Fly__V1__Release *of)
{
    const bool project = record != NULL && app_service_is_project(record->current);

    if (of == NULL || (!project && strcmp(of->process, APP_RELEASE_PROCESS) == 0)) {
        return false;
    }
    if (record == NULL || record->revision == 0 || record->unmanaged) {
        return true;
    }
    for (size_t i = 0; i < record->n_discarded; i++) {
        if (record->discarded[i] == of->number) {
            return false;
        }
    }
    return of->number <= record->last_number && of->time_ms > record->destroyed_ms &&
           !contradicts(record->current, of) &&
           (record->rollout == NULL || !contradicts(record->rollout->release, of));
}

struct deploy_release deploy_release_describe(const Fly__V1__Release *of)
{
    struct deploy_release one = {.number = of->number,
                                 .time_ms = of->time_ms,
                                 .cores = of->cores,
                                 .memory_bytes = of->memory_bytes,
                                 .reserved = VM_SIZE_RESERVED_OF(of)};

    (void)snprintf(one.digest, sizeof one.digest, "%s", of->digest);
    (void)snprintf(one.process, sizeof one.process, "%s", of->process);
    (void)snprintf(one.source, sizeof one.source, "%s", of->source);
    (void)snprintf(one.region, sizeof one.region, "%s", of->region);
    (void)snprintf(one.address, sizeof one.address, "%s", of->address);
    (void)snprintf(one.branch, sizeof one.branch, "%s", of->branch);
    if (of->made_of.len == sizeof one.made_of) {
        memcpy(one.made_of, of->made_of.data, sizeof one.made_of);
    }
    return one;
}

/* Of two releases with one number, the earlier one was staged and never deployed. */
static void insert(struct deploy_release *list, size_t *count, size_t max,
                   const Fly__V1__HostRelease *host)
{
    const Fly__V1__Release *of = host->release;
    size_t at = 0;

    while (at < *count &&
           (list[at].number > of->number ||
            (list[at].number == of->number && strcmp(list[at].process, of->process) < 0))) {
        at++;
    }
    struct deploy_release *one = &list[at];
    if (at == *count || one->number != of->number || strcmp(one->process, of->process) != 0) {
        if (at == max) {
            return;
        }
        *count -= *count == max; /* the oldest one makes way */
        memmove(one + 1, one, ((*count)++ - at) * sizeof *one);
        *one = deploy_release_describe(of);
    } else if (strcmp(one->digest, of->digest) != 0 && of->time_ms > one->time_ms) {
        *one = deploy_release_describe(of);
    }
    one->vms += strcmp(one->digest, of->digest) == 0 ? host->vms : 0;
}

/* Only then does a host that was shut down matter. */
static bool lacks_live(const struct deploy_releases *found, const Fly__V1__App *record)
{
    bool lacks = record != NULL && record->current != NULL;

    for (size_t i = 0; lacks && i < found->count; i++) {
        lacks = found->list[i].number != record->current->number;
    }
    return lacks;
}

int deploy_releases_find(struct deploy_releases *out, struct command *command, const char *owner,
                         const char *app, const Fly__V1__App *record)
{
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    out->count = out->other_count = 0;
    out->missing[0] = '\0';
    request.app = (char *)(uintptr_t)app;
    request.subject = (char *)(uintptr_t)owner;
    request.software = SOFTWARE_CURRENT;
    if (command_call(command, &rpc_edge_releases, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__ReleasesReply *told = (const Fly__V1__ReleasesReply *)reply.message;
        for (size_t i = 0; i < told->n_releases; i++) {
            const Fly__V1__HostRelease *host = told->releases[i];
            if (!deploy_release_is_valid(record, host->release)) {
                continue;
            }
            if (host->release->process[0] == '\0') {
                insert(out->list, &out->count, DEPLOY_RELEASES_MAX, host);
            } else {
                insert(out->others, &out->other_count, DEPLOY_STORED_MAX, host);
            }
        }
        const char *absent = ABSENT_HOST(told);
        if (absent != NULL && (told->n_unreachable > 0 || lacks_live(out, record))) {
            (void)snprintf(out->missing, sizeof out->missing, "%s", absent);
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

bool deploy_release_has(const struct deploy_release *release, const struct deploy_release *other)
{
    return other->number == release->number &&
           memcmp(other->made_of, release->made_of, sizeof other->made_of) == 0;
}

const struct deploy_release *deploy_releases_at(const struct deploy_releases *of, uint32_t number)
{
    for (size_t i = 0; i < of->count; i++) {
        if (of->list[i].number == number) {
            return &of->list[i];
        }
    }
    return NULL;
}

void deploy_release_mark_code(uint8_t made_of[static FLY_WORKLOAD_SIZE], const Fly__V1__Workload *w)
{
    uint8_t hash[crypto_generichash_BYTES];
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, NULL, 0, sizeof hash);
    (void)crypto_generichash_update(&state, w->folder.data, w->folder.len);
    for (size_t i = 0; w->image != NULL && i < w->image->n_layers; i++) {
        const ProtobufCBinaryData layer = w->image->layers[i]->digest;
        (void)crypto_generichash_update(&state, layer.data, layer.len);
    }
    (void)crypto_generichash_final(&state, hash, sizeof hash);
    memcpy(made_of, hash, RETENTION_CODE_SIZE);
}

void deploy_release_mix(struct deploy_release *release, const void *data, size_t size)
{
    uint8_t key[sizeof release->made_of];

    memcpy(key, release->made_of, sizeof key);
    (void)crypto_generichash(release->made_of, sizeof key, data, size, key, sizeof key);
    memcpy(release->made_of, key, RETENTION_CODE_SIZE);
}

/* --- all of one --- */

/* What a program was read from: it is used until the process ends. */
struct read {
    Fly__V1__Workload *workload;
    _Alignas(16) uint8_t memory[]; /* an arena for the variables, then their packed form */
};

static bool read_variables(struct variables *out, struct read *now, const struct deploy_keys *keys,
                           ProtobufCBinaryData box)
{
    struct fly_arena arena = fly_arena_over(now->memory, env_read_arena_size(box.len));
    uint8_t *env = now->memory + arena.size;
    const Fly__V1__Workload *with = NULL;
    struct fly_error error;

    if (box.len < ENV_SEAL_SIZE || box.len > ENV_SEALED_MAX ||
        crypto_box_seal_open(env, box.data, box.len, keys->own, keys->secret) != 0 ||
        env_read((struct fly_bytes){env, box.len - ENV_SEAL_SIZE}, &arena, &with, &error) !=
            FLY_OK) {
        return false;
    }
    for (size_t i = 0; i < with->n_env; i++) {
        variables_take_over(out, with->env[i]);
    }
    return true;
}

/* Callers replace parts of the workload, so each part lasts until the process ends. */
static void *allocate_part(void *unused, size_t size)
{
    (void)unused;
    return deploy_allocate(size);
}

static void keep_part(void *unused, void *part)
{
    (void)unused;
    (void)part;
}

bool deploy_release_open(struct program *program, const struct deploy_keys *keys,
                         ProtobufCBinaryData workload, ProtobufCBinaryData env)
{
    struct read *now = deploy_allocate(sizeof *now + env_read_arena_size(env.len) + env.len);
    ProtobufCAllocator allocator = {.alloc = allocate_part, .free = keep_part};

    now->workload = fly__v1__workload__unpack(&allocator, workload.len, workload.data);
    const Fly__V1__Workload *w = now->workload;
    if (w == NULL || workload.len == 0 ||
        (w->env_commitment.len > 0 && !read_variables(&program->variables, now, keys, env))) {
        return false;
    }
    program->workload = *w;
    program->workload.owner = (char *)(uintptr_t) ""; /* the edge sets it */
    program->arch = w->release != NULL && w->release->arch[0] != '\0' ? w->release->arch : NULL;
    program->given = true;
    return true;
}

/* It holds the host's answer, because callers change the programs that they get. */
struct deploy_fetched {
    struct deploy_fetched *next;
    uint32_t number;
    char digest[WORKLOAD_DIGEST_MAX + 1];
    struct deploy_keys keys;
    ProtobufCBinaryData workload;
    ProtobufCBinaryData env;
};

static ProtobufCBinaryData copy_bytes(ProtobufCBinaryData from)
{
    uint8_t *data = deploy_allocate(from.len);

    return (ProtobufCBinaryData){from.len, from.len > 0 ? memcpy(data, from.data, from.len) : data};
}

static void remember(struct deploy_fetched **list, const Fly__V1__ReleasesRequest *request,
                     const struct deploy_keys *keys, const Fly__V1__HostRelease *answer)
{
    struct deploy_fetched *one = deploy_allocate(sizeof *one);

    *one = (struct deploy_fetched){.next = *list,
                                   .number = request->number,
                                   .keys = *keys,
                                   .workload = copy_bytes(answer->workload),
                                   .env = copy_bytes(answer->env)};
    (void)fly_copy_string(one->digest, sizeof one->digest, request->digest);
    *list = one;
}

int deploy_release_read(struct program *program, struct command *command, const char *owner,
                        const char *app, uint32_t number, const char *digest,
                        struct deploy_fetched **fetched)
{
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct deploy_keys keys;
    bool found = false;
    int code = EXIT_DONE;

    for (const struct deploy_fetched *one = *fetched; one != NULL; one = one->next) {
        if (one->number == number && strcmp(one->digest, digest) == 0) {
            FLY_CHECK(deploy_release_open(program, &one->keys, one->workload, one->env));
            return EXIT_DONE;
        }
    }
    FLY_CHECK(crypto_box_keypair(keys.own, keys.secret) == 0);
    request.app = (char *)(uintptr_t)app;
    request.number = number;
    request.subject = (char *)(uintptr_t)owner;
    request.digest = (char *)(uintptr_t)digest;
    request.software = SOFTWARE_CURRENT;
    request.key = (ProtobufCBinaryData){sizeof keys.own, keys.own};
    if (command_call(command, &rpc_edge_releases, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__ReleasesReply *told = (const Fly__V1__ReleasesReply *)reply.message;
        for (size_t i = 0; i < told->n_releases && !found; i++) {
            found = deploy_release_open(program, &keys, told->releases[i]->workload,
                                        told->releases[i]->env);
            if (found) {
                remember(fetched, &request, &keys, told->releases[i]);
            }
        }
        if (!found) {
            const char *absent = ABSENT_HOST(told);
            command_say(command, "release %u of %s cannot be read: %s%s", number, app,
                        absent != NULL ? "this host does not answer: " : "deploy the app again",
                        absent != NULL ? absent : "");
            code = absent != NULL ? EXIT_TRY_AGAIN : EXIT_ERROR;
        }
    }
    rpc_reply_fini(&reply);
    sodium_memzero(&keys, sizeof keys);
    return code;
}

void deploy_releases_drop(struct command *command, const char *owner, const char *app,
                          uint32_t number, const char *digest)
{
    Fly__V1__DropReleasesRequest request = FLY__V1__DROP_RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.app = (char *)(uintptr_t)app;
    request.subject = (char *)(uintptr_t)owner;
    request.digest = (char *)(uintptr_t)digest;
    request.number = number;
    (void)command_try(command, &rpc_edge_drop_releases, &request.base, &reply, NULL);
    rpc_reply_fini(&reply);
}

#include "client/deploy/deploy_releases.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/env.h"
#include "proto/model/retention.h"
#include "proto/model/software.h"

static void take(struct deploy_releases *out, const Fly__V1__HostRelease *host)
{
    const Fly__V1__Release *of = host->release;
    size_t at = 0;

    while (of != NULL && at < out->count && out->list[at].number > of->number) {
        at++;
    }
    if (of == NULL || out->count == DEPLOY_RELEASES_MAX) {
        return;
    }
    struct deploy_release *one = &out->list[at];
    if (at == out->count || one->number != of->number) {
        memmove(one + 1, one, (out->count++ - at) * sizeof *one);
        *one = (struct deploy_release){.number = of->number,
                                       .time_ms = of->time_ms,
                                       .cores = of->cores,
                                       .memory_bytes = of->memory_bytes};
        (void)snprintf(one->digest, sizeof one->digest, "%s", of->digest);
        (void)snprintf(one->source, sizeof one->source, "%s", of->source);
        (void)snprintf(one->region, sizeof one->region, "%s", of->region);
        (void)snprintf(one->arch, sizeof one->arch, "%s", of->arch);
        (void)snprintf(one->address, sizeof one->address, "%s", of->address);
        (void)snprintf(one->branch, sizeof one->branch, "%s", of->branch);
        if (of->made_of.len == sizeof one->made_of) {
            memcpy(one->made_of, of->made_of.data, sizeof one->made_of);
        }
    }
    one->vms += host->vms;
    one->hosts++;
}

int deploy_releases_find(struct deploy_releases *out, struct command *command, const char *app)
{
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    *out = (struct deploy_releases){.count = 0};
    request.app = (char *)(uintptr_t)app;
    if (command_need(command, SOFTWARE_RELEASES >> 8, &code) &&
        command_call(command, &rpc_edge_releases, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__ReleasesReply *told = (const Fly__V1__ReleasesReply *)reply.message;
        for (size_t i = 0; i < told->n_releases; i++) {
            take(out, told->releases[i]);
        }
        if (told->n_unreachable > 0) {
            (void)snprintf(out->missing, sizeof out->missing, "%s", told->unreachable[0]);
        }
    }
    rpc_reply_fini(&reply);
    return code;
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

void deploy_release_mix(struct deploy_release *release, const char *text)
{
    uint8_t key[sizeof release->made_of];

    memcpy(key, release->made_of, sizeof key);
    (void)crypto_generichash(release->made_of, sizeof key, (const uint8_t *)text, strlen(text), key,
                             sizeof key);
    memcpy(release->made_of, key, RETENTION_CODE_SIZE);
}

/* --- all of one --- */

struct keys {
    uint8_t own[crypto_box_PUBLICKEYBYTES];
    uint8_t secret[crypto_box_SECRETKEYBYTES];
};

/* What a program was read from: it is used until the process ends. */
struct read {
    struct read *before;
    Fly__V1__Workload *workload;
    uint8_t env[ENV_BYTES_MAX];
    uint8_t arena[ENV_ARENA_SIZE] __attribute__((aligned(16)));
};

static bool read_variables(struct variables *out, struct read *now, const struct keys *keys,
                           ProtobufCBinaryData box, enum deploy_read what)
{
    struct fly_arena arena = fly_arena_over(now->arena, sizeof now->arena);
    const Fly__V1__Workload *with = NULL;
    struct fly_error error;

    if (box.len < ENV_SEAL_SIZE || box.len > ENV_SEALED_MAX ||
        crypto_box_seal_open(now->env, box.data, box.len, keys->own, keys->secret) != 0 ||
        env_read((struct fly_bytes){now->env, box.len - ENV_SEAL_SIZE}, &arena, &with, &error) !=
            FLY_OK) {
        return false;
    }
    for (size_t i = 0; i < with->n_env; i++) {
        if (what == DEPLOY_READ_ALL ||
            (what == DEPLOY_READ_SECRETS) == (with->env[i]->secret != 0)) {
            variables_take_over(out, with->env[i]);
        }
    }
    return true;
}

static bool read_one(struct program *program, const struct keys *keys,
                     const Fly__V1__HostRelease *host, enum deploy_read what)
{
    static struct read *last;
    struct read *now = aligned_alloc(_Alignof(struct read), sizeof *now);

    FLY_CHECK(now != NULL);
    now->before = last;
    last = now;
    now->workload = fly__v1__workload__unpack(NULL, host->workload.len, host->workload.data);
    const Fly__V1__Workload *w = now->workload;
    if (w == NULL || host->workload.len == 0 ||
        (w->env_commitment.len > 0 &&
         !read_variables(&program->variables, now, keys, host->env, what))) {
        return false;
    }
    if (what != DEPLOY_READ_SECRETS) {
        program->workload = *w;
        program->workload.owner = (char *)(uintptr_t) ""; /* an edge says it */
        program->given = true;
    }
    return true;
}

int deploy_release_read(struct program *program, struct command *command, const char *app,
                        uint32_t number, enum deploy_read what)
{
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct keys keys;
    bool found = false;
    int code = EXIT_DONE;

    FLY_CHECK(crypto_box_keypair(keys.own, keys.secret) == 0);
    request.app = (char *)(uintptr_t)app;
    request.number = number;
    request.software = SOFTWARE_GRACEFUL_STOP;
    request.key = (ProtobufCBinaryData){sizeof keys.own, keys.own};
    if (command_call(command, &rpc_edge_releases, &request.base, false, &reply, &code) == FLY_OK) {
        const Fly__V1__ReleasesReply *told = (const Fly__V1__ReleasesReply *)reply.message;
        for (size_t i = 0; i < told->n_releases && !found; i++) {
            found = read_one(program, &keys, told->releases[i], what);
        }
        if (!found) {
            command_say(command, "release %u of %s cannot be read: %s%s", number, app,
                        told->n_unreachable > 0 ? "this host does not answer: "
                                                : "deploy the app again",
                        told->n_unreachable > 0 ? told->unreachable[0] : "");
            code = told->n_unreachable > 0 ? EXIT_TRY_AGAIN : EXIT_ERROR;
        }
    }
    rpc_reply_fini(&reply);
    sodium_memzero(&keys, sizeof keys);
    return code;
}

void deploy_releases_drop(struct command *command, const struct deploy_copies *app, uint32_t below,
                          uint32_t number)
{
    Fly__V1__DropReleasesRequest request = FLY__V1__DROP_RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.app = (char *)(uintptr_t)app->app;
    request.subject = (char *)(uintptr_t)app->subject;
    request.below = below;
    request.number = number;
    (void)command_try(command, &rpc_edge_drop_releases, &request.base, &reply, NULL);
    rpc_reply_fini(&reply);
}

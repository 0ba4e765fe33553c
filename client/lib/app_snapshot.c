#include "client/lib/app_snapshot.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape_summary.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/env.h"

enum { READ_MS = 6000 };

struct keys {
    uint8_t own[crypto_box_PUBLICKEYBYTES];
    uint8_t secret[crypto_box_SECRETKEYBYTES];
};

struct app_snapshot *app_snapshot_create(const Fly__V1__App *record)
{
    struct app_snapshot *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    summary_describe(&s->app, record, record != NULL ? record->current : NULL);
    return s;
}

Fly__V1__Workload *app_snapshot_open_variables(const uint8_t *public_key, const uint8_t *secret_key,
                                               ProtobufCBinaryData box)
{
    if (box.len < ENV_SEAL_SIZE) {
        return NULL;
    }
    const size_t size = box.len - ENV_SEAL_SIZE;
    uint8_t *plain = malloc(size + 1);
    FLY_CHECK(plain != NULL);
    Fly__V1__Workload *variables =
        crypto_box_seal_open(plain, box.data, box.len, public_key, secret_key) == 0
            ? fly__v1__workload__unpack(NULL, size, plain)
            : NULL;
    sodium_memzero(plain, size);
    free(plain);
    return variables;
}

static void take(struct app_snapshot *s, size_t index, const struct keys *keys,
                 const Fly__V1__HostRelease *host)
{
    Fly__V1__Workload *w =
        host->workload.len > 0
            ? fly__v1__workload__unpack(NULL, host->workload.len, host->workload.data)
            : NULL;
    const bool sealed = w != NULL && w->env_commitment.len > 0;
    Fly__V1__Workload *variables =
        sealed ? app_snapshot_open_variables(keys->own, keys->secret, host->env) : NULL;

    if (w == NULL || (sealed && variables == NULL)) {
        fly__v1__workload__free_unpacked(w, NULL);
        return;
    }
    s->app.processes[index].workload = s->workloads[index] = w;
    s->variables[index] = variables;
    if (variables != NULL) {
        s->app.processes[index].env = variables->env;
        s->app.processes[index].env_count = variables->n_env;
    }
}

static void read_process(struct app_snapshot *s, size_t index, struct session *session,
                         struct keys *keys)
{
    const struct summary_process *p = &s->app.processes[index];
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.app = s->app.record->name;
    request.subject = s->app.record->owner;
    /* The number of an unchanged service is only that of its replicas. */
    request.number = p->record->service != NULL ? s->app.release->number : p->record->release;
    request.digest = p->record->digest;
    request.software = UINT32_MAX;
    request.key = (ProtobufCBinaryData){sizeof keys->own, keys->own};
    const enum fly_status status =
        session_call_again(session, &rpc_edge_releases, &request.base, READ_MS, &reply, &failure);
    const Fly__V1__ReleasesReply *told = (const Fly__V1__ReleasesReply *)reply.message;
    for (size_t i = 0; status == FLY_OK && i < told->n_releases && p->workload == NULL; i++) {
        take(s, index, keys, told->releases[i]);
    }
    if (p->workload == NULL) {
        (void)snprintf(s->why, sizeof s->why, "%s",
                       status != FLY_OK ? failure.message : "no reachable host stores it");
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
}

void app_snapshot_read(struct app_snapshot *s, struct session *session)
{
    struct keys keys;

    FLY_CHECK(crypto_box_keypair(keys.own, keys.secret) == 0);
    for (size_t i = 0; i < s->app.count && s->why[0] == '\0'; i++) {
        if (s->app.processes[i].workload == NULL) {
            read_process(s, i, session, &keys);
        }
    }
    sodium_memzero(&keys, sizeof keys);
}

json_t *app_snapshot_compare(const struct app_snapshot *s, const struct summary_app *after)
{
    json_t *summary = shape_summary(&s->app, after);

    if (s->why[0] != '\0') {
        shape_summary_limit(
            summary, "the summary lacks variables and secrets, because release %u was not read: %s",
            s->app.record->current->number, s->why);
    }
    return summary;
}

json_t *app_snapshot_compare_destroyed(const struct app_snapshot *s, const Fly__V1__App *destroyed)
{
    struct summary_app *after = malloc(sizeof *after);

    FLY_CHECK(after != NULL);
    summary_describe(after, destroyed, NULL);
    json_t *summary = app_snapshot_compare(s, after);
    free(after);
    return summary;
}

void app_snapshot_destroy(struct app_snapshot *s)
{
    for (size_t i = 0; s != NULL && i < SUMMARY_PROCESSES_MAX; i++) {
        Fly__V1__Workload *variables = s->variables[i];
        for (size_t k = 0; variables != NULL && k < variables->n_env; k++) {
            sodium_memzero(variables->env[k]->value, strlen(variables->env[k]->value));
        }
        fly__v1__workload__free_unpacked(variables, NULL);
        fly__v1__workload__free_unpacked(s->workloads[i], NULL);
    }
    free(s);
}

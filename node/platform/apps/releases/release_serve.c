/* release_serve - gives other hosts the workloads, variables and directories of releases. */
#include <sodium.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/platform/apps/core/record.h"
#include "node/platform/apps/host/release_fetch.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/platform_base/front_round.h"
#include "node/server/handler.h"

enum { QUESTION_MAX = 512 };

static void fail(struct rpc_call *call, enum fly_status status, const char *text)
{
    rpc_call_fail(call, status, text, (struct fly_bytes){.size = 0});
}

/* --- workloads --- */

static bool is_referenced(const Fly__V1__App *app, const struct release_key *key)
{
    return app != NULL && key->number != 0 && key->digest[0] != '\0' &&
           (app_process_stored(app, key->number, key->digest) != NULL ||
            (app->preset != NULL && app->preset->number == key->number &&
             strcmp(app->preset->digest, key->digest) == 0));
}

static void on_release(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, ticket);

    if (call == NULL) {
        return;
    }
    if (told->error.status != FLY_OK) {
        fail(call, told->error.status, told->error.text);
        return;
    }
    Fly__V1__ReleasesReply *reply =
        fly__v1__releases_reply__unpack(NULL, told->bytes.size, told->bytes.data);
    if (reply == NULL || reply->n_releases == 0 || reply->releases[0]->workload.len == 0) {
        fail(call, FLY_NOT_FOUND, "this host does not store the release");
    } else {
        rpc_call_reply(call, &reply->releases[0]->base);
    }
    fly__v1__releases_reply__free_unpacked(reply, NULL);
}

/* The caller cannot choose the key: variables are sealed only for the key that it gossips. */
static void copy_release(struct front *f, const struct front_request *in)
{
    const Fly__V1__CopyReleaseRequest *q = in->message;
    const struct release_key key = {q->owner, q->app, q->number, q->digest};
    const struct peer *peer = rpc_call_peer(in->call);
    const struct gossip_member *host = directory_member(f->config.directory, &peer->node.id);

    if (!is_referenced(apps_find(f, q->owner, q->app), &key)) {
        fail(in->call, FLY_FAILED_PRECONDITION, "the app's record does not refer to this release");
        return;
    }
    if (host == NULL || sodium_is_zero(host->meta.env_key, ENV_KEY_SIZE)) {
        fail(in->call, FLY_FAILED_PRECONDITION, "the caller has not announced a key for variables");
        return;
    }
    const uint64_t ticket = front_slot_take(&f->served, in->call);
    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
    } else if (!release_read(f, &key, host->meta.env_key, on_release, f, ticket)) {
        fail(front_slot_give(&f->served, ticket), FLY_UNAVAILABLE, "the host's agent is not ready");
    }
}

/* --- directories --- */

static void on_part(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, ticket);
    Fly__V1__LayerReply reply = FLY__V1__LAYER_REPLY__INIT;

    if (call != NULL && told->error.status != FLY_OK) {
        fail(call, told->error.status, told->error.text);
    } else if (call != NULL) {
        reply.size = told->have;
        reply.bytes =
            (ProtobufCBinaryData){told->bytes.size, (uint8_t *)(uintptr_t)told->bytes.data};
        rpc_call_reply(call, &reply.base);
    }
}

/* Apps.Stage copies a directory before the record refers to its release. The caller must therefore
 * know the directory's digest, as for a layer, and the agent checks that the app uses it. */
static void send_directory(struct front *f, const struct front_request *in)
{
    const Fly__V1__FolderRequest *q = in->message;
    uint8_t packed[QUESTION_MAX];

    if (q->digest.len != FLY_WORKLOAD_SIZE ||
        fly__v1__folder_request__get_packed_size(q) > sizeof packed) {
        fail(in->call, FLY_INVALID_ARGUMENT, "the request needs an app and a 32-byte digest");
        return;
    }
    const struct agent_upload about = {.bytes = {packed, fly__v1__folder_request__pack(q, packed)}};
    front_ask_agent(f, in->call, AGENT_FOLDER_GET, &about, on_part, f);
}

const struct front_method release_serve_methods[] = {
    {&rpc_slice_copy_release, .roles = NODE_ROLE_PEER, .while_stopping = true,
     .handle = copy_release},
    {&rpc_slice_folder, .roles = NODE_ROLE_PEER, .while_stopping = true, .handle = send_directory},
    {.method = NULL},
};

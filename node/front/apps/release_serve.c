/* release_serve - gives other hosts the workloads, variables and directories of releases. */
#include <sodium.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/front/apps/apps.h"
#include "node/front/apps/release_fetch.h"
#include "node/front/core/front_parts.h"
#include "node/front/core/front_round.h"

enum { QUESTION_MAX = 512 };

static void fail(struct rpc_call *call, enum fly_status status, const char *text)
{
    rpc_call_fail(call, status, text, (struct fly_bytes){.size = 0});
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
    {&rpc_slice_folder, .roles = NODE_ROLE_PEER, .while_stopping = true, .handle = send_directory},
    {.method = NULL},
};

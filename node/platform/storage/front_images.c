/*
 * front_images - what hosts keep of images: Images and PruneImages ask each of them, and Layer
 * gives another host a part of what is here.
 */
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/platform/platform_base/front_round.h"
#include "node/platform/platform_base/handler.h"

static const ProtobufCMessage *make_request(uint32_t slice, const void *what)
{
    static Fly__V1__SliceImagesRequest q;

    fly__v1__slice_images_request__init(&q);
    q.slice = slice;
    q.prune = *(const bool *)what;
    return &q.base;
}

static void complete(const struct front *f, char *machine, ProtobufCMessage *message)
{
    Fly__V1__ImagesReply *reply = (Fly__V1__ImagesReply *)message;

    for (size_t i = 0; i < reply->n_images; i++) {
        reply->images[i]->machine = machine;
        reply->images[i]->region = (char *)(uintptr_t)f->config.region;
    }
}

static uint64_t *total(ProtobufCMessage *reply)
{
    return &((Fly__V1__ImagesReply *)reply)->freed_bytes;
}

#define IMAGES_KIND(question_)                                                                     \
    {                                                                                              \
        .reply = &fly__v1__images_reply__descriptor, .method = &rpc_slice_images,                  \
        .question = (question_), .request = make_request, .complete = complete, .total = total     \
    }
static const struct round_kind kinds[] = {IMAGES_KIND(AGENT_IMAGES),
                                          IMAGES_KIND(AGENT_IMAGES_PRUNE)};
static const struct agent_upload nothing;

static void list_images(struct front *f, const struct front_request *in)
{
    const bool prune = false;

    (void)front_round(f, in->call, &kinds[prune], &prune, &nothing, front_round_answer, NULL);
}

static void prune_images(struct front *f, const struct front_request *in)
{
    const bool prune = true;

    (void)front_round(f, in->call, &kinds[prune], &prune, &nothing, front_round_answer, NULL);
}

static void front_slice_images(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceImagesRequest *q = in->message;

    if (front_user_here(f, in->call, q->slice, q->prune ? TOKEN_SCOPE_ADMIN : TOKEN_SCOPE_READ,
                        q->token_hash, in->now) != NULL) {
        front_round_here(f, in->call, &kinds[q->prune != 0], &nothing);
    }
}

/* --- layers --- */

static void on_part(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, ticket);
    Fly__V1__LayerReply reply = FLY__V1__LAYER_REPLY__INIT;
    struct fly_workload digest;

    if (call == NULL) {
        return;
    }
    const Fly__V1__LayerRequest *q = (const Fly__V1__LayerRequest *)rpc_call_request(call);
    memcpy(digest.bytes, q->digest.data, sizeof digest.bytes);
    if (told->error.status == FLY_OK) {
        reply.size = told->have;
        reply.bytes =
            (ProtobufCBinaryData){told->bytes.size, (uint8_t *)(uintptr_t)told->bytes.data};
        rpc_call_reply(call, &reply.base);
    } else if (told->error.status == FLY_NOT_FOUND &&
               fetch_soon(f->config.platform->fetch, &digest, q->slice)) {
        rpc_call_reply(call, &reply.base);
    } else {
        rpc_call_fail(call, told->error.status, told->error.text, (struct fly_bytes){.size = 0});
    }
}

static void front_layer(struct front *f, const struct front_request *in)
{
    const Fly__V1__LayerRequest *q = in->message;
    struct agent_upload about = {.offset = q->offset};

    if (q->digest.len != sizeof about.digest.bytes) {
        rpc_call_turn_away(in->call, FLY_INVALID_ARGUMENT, "a layer digest must be 32 bytes",
                           (struct fly_bytes){.size = 0});
        return;
    }
    memcpy(about.digest.bytes, q->digest.data, sizeof about.digest.bytes);
    front_ask_agent(f, in->call, AGENT_LAYER_GET, &about, on_part, f);
}

const struct front_method image_methods[] = {
    {&rpc_edge_images, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = list_images},
    {&rpc_edge_prune_images, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .handle = prune_images},
    {&rpc_slice_images, .roles = NODE_ROLE_EDGE, .handle = front_slice_images},
    {&rpc_slice_layer, .roles = NODE_ROLE_PEER, .handle = front_layer},
    {.method = NULL},
};

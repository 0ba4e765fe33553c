/*
 * door_answer - what goes back: length, the request's head, an NngReply.
 */
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/check.h"
#include "proto/base/varint.h"
#include "proto/feed/sp.h"
#include "proto/gateway/door_parts.h"

enum {
    BODY_TAG = 4 << 3 | 2,
    TAG_MAX = 1 + FLY_VARINT_MAX
}; /* NngReply.body: what makes it a copy less */

static size_t put_tag(uint8_t out[static TAG_MAX], size_t size)
{
    out[0] = BODY_TAG;
    return 1 + fly_varint_put(out + 1, size);
}

void door_answer(struct door_line *line, const struct door_head *head, Fly__V1__NngReply *reply,
                 const ProtobufCMessage *body)
{
    struct transport *t = line->transport;
    size_t body_size = body != NULL ? protobuf_c_message_get_packed_size(body) : 0;
    uint8_t tag[TAG_MAX];
    size_t tag_size = body_size > 0 ? put_tag(tag, body_size) : 0;
    size_t reply_size = fly__v1__nng_reply__get_packed_size(reply);
    size_t size = head->size + reply_size + tag_size + body_size;
    uint64_t length = htobe64(size);

    transport_lock(t);
    uint8_t *room = transport_reserve(t, SP_LENGTH_SIZE + size, false);
    if (room != NULL) {
        memcpy(room, &length, SP_LENGTH_SIZE);
        room += SP_LENGTH_SIZE;
        memcpy(room, head->bytes, head->size);
        room += head->size;
        room += fly__v1__nng_reply__pack(reply, room);
        memcpy(room, tag, tag_size);
        if (body_size > 0) {
            FLY_CHECK(protobuf_c_message_pack(body, room + tag_size) == body_size);
        }
    }
    transport_unlock(t);
    if (room == NULL) {
        transport_close(t);
    } else {
        transport_flush(t);
    }
}

void door_refuse(struct door_line *line, const struct door_head *head, enum fly_status status,
                 const char *text, bool untouched)
{
    Fly__V1__NngReply reply = FLY__V1__NNG_REPLY__INIT;

    reply.status = (uint32_t)status;
    reply.message = (char *)(uintptr_t)text;
    reply.untouched = untouched;
    door_answer(line, head, &reply, NULL);
}

/* --- how a call ended --- */

static void finish(struct door_call *call)
{
    (void)atomic_fetch_sub(&call->line->door->memory, call->memory);
    if (call->lease.token != NULL) {
        door_pool_release(&call->lease);
    }
    (void)atomic_fetch_sub(&call->line->calls, 1);
    transport_drop(call->line->transport);
    free(call);
}

/* Whatever refuses this copy, such as a restart or an expired token, may have let an earlier copy
 * pass. So only a call that changes nothing is certain to have done nothing. */
static bool is_harmless(const struct door_call *call)
{
    return call->method == NULL || (call->method->flags & RPC_READ_ONLY) != 0;
}

void door_call_refuse(struct door_call *call, enum fly_status status, const char *text)
{
    door_refuse(call->line, &call->head, status, text, is_harmless(call));
    finish(call);
}

void door_call_answer(struct door_call *call, const struct rpc_reply *reply)
{
    Fly__V1__NngReply answer = FLY__V1__NNG_REPLY__INIT;
    Fly__V1__Refusal *refusal = NULL;

    if (reply->status != FLY_OK) {
        answer.status = (uint32_t)reply->status;
        answer.message = (char *)(uintptr_t)reply->text;
        answer.untouched = !reply->sent && is_harmless(call);
        answer.refusal =
            (ProtobufCBinaryData){reply->detail.size, (uint8_t *)(uintptr_t)reply->detail.data};
        refusal = fly__v1__refusal__unpack(NULL, reply->detail.size, reply->detail.data);
    }
    if (refusal != NULL) {
        answer.hint = refusal->hint;
    }
    door_answer(call->line, &call->head, &answer, reply->message);
    if (refusal != NULL) {
        fly__v1__refusal__free_unpacked(refusal, NULL);
    }
    finish(call);
}

void door_call_hello(struct door_call *call, struct fly_bytes hello)
{
    Fly__V1__NngReply answer = FLY__V1__NNG_REPLY__INIT;

    answer.body = (ProtobufCBinaryData){hello.size, (uint8_t *)(uintptr_t)hello.data};
    door_answer(call->line, &call->head, &answer, NULL);
    finish(call);
}

#include "node/server/forward.h"

#include <stdlib.h>
#include <string.h>

#include "node/server/absence.h"
#include "node/server/handler.h"
#include "proto/base/check.h"

/* Holds a shallow copy of a request. */
union envelope {
    ProtobufCMessage base;
    uint8_t bytes[512];
};

const void *message_field(const ProtobufCMessage *message, const char *name, ProtobufCType type)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);

    return field != NULL && field->type == type ? (const uint8_t *)message + field->offset : NULL;
}

static void set_field(union envelope *e, const char *name, ProtobufCType type, const void *value,
                      size_t size)
{
    const uint8_t *at = message_field(&e->base, name, type);

    FLY_CHECK(at != NULL);
    memcpy(e->bytes + (at - e->bytes), value, size);
}

static void fill_envelope(union envelope *e, const struct remote_call *remote)
{
    const ProtobufCMessageDescriptor *type = remote->method->request;
    const uint32_t slice = vmid_tag(remote->vm);

    FLY_CHECK(type->sizeof_message <= sizeof *e);
    if (remote->request->descriptor == type) {
        memcpy(e, remote->request, type->sizeof_message);
    } else {
        protobuf_c_message_init(type, e);
        for (unsigned i = 0; i < type->n_fields; i++) {
            if (type->fields[i].descriptor == remote->request->descriptor) {
                memcpy(e->bytes + type->fields[i].offset, &remote->request, sizeof(void *));
            }
        }
    }
    if (remote->vm != 0) {
        set_field(e, "vm", PROTOBUF_C_TYPE_FIXED64, &remote->vm, sizeof remote->vm);
        set_field(e, "slice", PROTOBUF_C_TYPE_UINT32, &slice, sizeof slice);
    }
}

bool front_send(struct front *f, const struct remote_call *remote, links_done *done, void *user,
                uint64_t context)
{
    const struct rpc_call_options options = {.timeout_ms = remote->timeout_ms,
                                             .parent = remote->parent,
                                             .metadata = remote->metadata,
                                             .bulk = remote->bulk};
    uint8_t hash[TOKEN_HASH_SIZE];
    union envelope e;

    if (f->config.links == NULL || remote->to == NULL || remote->to->self) {
        return false;
    }
    fill_envelope(&e, remote);
    if (remote->as_user) {
        const ProtobufCBinaryData value = {sizeof hash, hash};
        if (front_show_token(f, remote->parent, remote->to, hash) == NULL) {
            return false;
        }
        set_field(&e, "token_hash", PROTOBUF_C_TYPE_BYTES, &value, sizeof value);
    }
    return links_call(f->config.links, &remote->to->credential.id, remote->method, &e.base,
                      &options, host_now().boot_ms, done, user, context) == FLY_OK;
}

/* --- forwarding --- */

struct forward {
    struct front *front;
    forward_done *done;
    uint32_t slice; /* not 0: a call without an answer is blamed on this slice's node */
};

void front_relay(struct front *f, struct rpc_call *call, const struct rpc_reply *reply)
{
    (void)f;
    if (reply->status == FLY_OK) {
        rpc_call_reply(call, reply->message);
    } else {
        rpc_call_fail(call, reply->status, reply->text, reply->detail);
    }
}

static void refuse_unanswered(const struct front *f, struct rpc_call *call, uint32_t slice,
                              bool sent)
{
    struct refusal r;

    absence_refusal(f, slice, &r, "%s",
                    sent ? "the outcome is not known" : "cannot make the change");
    if (sent) {
        r.reason = FLY__V1__REASON__REASON_OUTCOME_UNKNOWN;
        refusal_send(call, &r);
    } else {
        refusal_turn_away(call, &r);
    }
}

static bool is_silence(const struct rpc_reply *reply)
{
    return reply->status == FLY_DEADLINE_EXCEEDED ||
           (reply->status == FLY_UNAVAILABLE && reply->detail.size == 0);
}

static void on_forwarded(void *user, uint64_t cookie, struct rpc_reply *reply)
{
    struct forward *forward = user;
    struct rpc_call *call = front_slot_give(&forward->front->served, cookie);

    if (call != NULL && forward->slice != 0 && is_silence(reply)) {
        refuse_unanswered(forward->front, call, forward->slice, reply->sent);
    } else if (call != NULL) {
        forward->done(forward->front, call, reply);
    }
    rpc_reply_fini(reply);
    free(forward);
}

static bool begin_forward(struct front *f, struct rpc_call *call, struct remote_call remote,
                          forward_done *done, uint32_t slice)
{
    const uint64_t cookie = front_slot_take(&f->served, call);

    if (cookie == 0) {
        return false;
    }
    struct forward *forward = malloc(sizeof *forward);
    FLY_CHECK(forward != NULL);
    *forward = (struct forward){.front = f, .done = done, .slice = slice};
    remote.parent = call;
    remote.as_user = true;
    if (front_send(f, &remote, on_forwarded, forward, cookie)) {
        return true;
    }
    (void)front_slot_give(&f->served, cookie);
    free(forward);
    return false;
}

bool front_forward(struct front *f, struct rpc_call *call, struct remote_call remote,
                   forward_done *done)
{
    return begin_forward(f, call, remote, done, 0);
}

void front_forward_to_slice(struct front *f, struct rpc_call *call, uint32_t slice,
                            struct remote_call remote)
{
    const int64_t deadline_ms = rpc_call_deadline_ms(call);
    /* The caller must still be waiting when it learns who was silent. */
    const int64_t patience_ms = (deadline_ms - host_now().boot_ms) * 3 / 4;

    if (deadline_ms != 0 && patience_ms > 0 && patience_ms < remote.timeout_ms) {
        remote.timeout_ms = patience_ms;
    }
    if (!begin_forward(f, call, remote, front_relay, slice)) {
        refuse_unanswered(f, call, slice, false);
    }
}

/* --- fan-out --- */

struct fanout fanout_begin(struct front *f, fanout_reply *reply, fanout_done *done)
{
    return (struct fanout){.front = f, .reply = reply, .done = done, .pending = 1};
}

void fanout_hold(struct fanout *fan)
{
    fan->pending++;
}

void fanout_release(struct fanout *fan)
{
    if (--fan->pending == 0) {
        fan->done(fan);
    }
}

static void on_fanout_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct fanout *fan = user;

    fan->reply(fan, context, reply);
    rpc_reply_fini(reply);
    fanout_release(fan);
}

bool fanout_send(struct fanout *fan, const struct remote_call *remote, uint64_t context)
{
    const bool sent = front_send(fan->front, remote, on_fanout_reply, fan, context);

    fan->pending += sent;
    return sent;
}

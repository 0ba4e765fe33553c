/* dispatch - checks a call against its method row and routes it to the handler. */
#include <sodium.h>
#include <string.h>

#include "node/auth/auth.h"
#include "node/auth/key_holder.h"
#include "node/cluster/peers/log_page.h"
#include "node/cluster/peers/refusal_cause.h"
#include "node/loop/front.h"
#include "node/loop/node_handover.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "node/server/open_calls.h"
#include "node/vms/vm.h"
#include "proto/base/check.h"
#include "proto/wire/metadata.h"

enum { VM_HOST_MS = LOG_PAGE_WAIT_MS + 2000 };

/* True: turned away, since this person calls too often. */
static bool too_often(struct front *f, const struct front_method *row, struct rpc_call *call,
                      struct owner_now now)
{
    const struct peer *peer = rpc_call_peer(call);
    const struct rpc_method *method = rpc_call_method(call);
    const bool reads = (method->flags & RPC_READ_ONLY) != 0;
    const uint32_t per_s = reads ? f->config.reads_per_s : f->config.changes_per_s;

    if (per_s == 0 || peer == NULL || peer->kind != PEER_USER || row->unmetered ||
        node_handover_repeats(call) ||
        rates_take(reads ? &f->reads : &f->changes, peer_tenant(peer), per_s, 2 * per_s,
                   now.boot_ms)) {
        return false;
    }
    front_turn_away(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_RATE, true,
                    "try again in a moment",
                    "rate limit exceeded: %s may %s %u times per second on this edge",
                    peer->user.subject, reads ? "ask" : "write", per_s);
    return true;
}

static bool admits(struct front *f, const struct front_method *row, const struct peer *caller,
                   struct rpc_call *call, struct owner_now now)
{
    struct front_method widened;
    struct gate_refusal why;

    if (row != NULL && row->admin_may != NULL && row->admin_may(rpc_call_request(call))) {
        widened = *row;
        widened.scope |= TOKEN_SCOPE_ADMIN;
        row = &widened;
    }
    if (method_permits(&f->gate, caller, row, front_wall_ms(f, now), &why) != FLY_OK) {
        front_turn_away(call, why.error.status, (Fly__V1__Reason)why.reason, false, NULL, "%s",
                        why.error.text);
        return false;
    }
    if (caller != NULL && caller->kind == PEER_USER &&
        front_tokens_doubtful(f, call, now.boot_ms)) {
        return false;
    }
    if (too_often(f, row, call, now)) {
        return false;
    }
    if (f->stopping && !row->while_stopping) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true, NULL,
                        "the node is stopping");
        return false;
    }
    if (rpc_call_deadline_ms(call) != 0 && rpc_call_deadline_ms(call) <= now.boot_ms) {
        front_turn_away(call, FLY_DEADLINE_EXCEEDED, FLY__V1__REASON__REASON_NONE, true, NULL,
                        "the deadline passed while the call was queued: the call was not executed");
        return false;
    }
    return true;
}

/* False: refused, because this node is not an edge or is not ready. */
static bool edge_serves(const struct front *f, struct rpc_call *call, bool early)
{
    const bool edge = (f->config.roles & NODE_ROLE_EDGE) != 0;

    if (!f->open && !(edge && early)) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again in a moment, or use another edge",
                        "%s has just started and is still discovering the cluster",
                        f->config.node_name);
        return false;
    }
    if (!edge) {
        rpc_call_turn_away(call, FLY_UNIMPLEMENTED,
                           "this node lacks the role that serves this method",
                           (struct fly_bytes){.size = 0});
    }
    return edge;
}

/* A field that the method's route requires. */
static const void *field(const struct front_request *in, const char *name, ProtobufCType type)
{
    const void *value = message_field(in->message, name, type);

    FLY_CHECK(value != NULL);
    return value;
}

static void on_vm_found(struct front *f, const struct front_request *in, const struct vm *vm)
{
    const struct front_method *row = front_method_of(f, in->call);

    if (!(row->destroyed_too && vm->state == VM_DESTROYED) &&
        !(row->collaborators ? front_may_operate(f, in, vm) : front_may_use(in, vm))) {
        return;
    }
    if (row->route == ROUTE_VM || front_is_here(f, vm->id)) {
        row->handle(f, in);
        return;
    }
    const struct remote_call remote = {.to = directory_host(f->config.directory, vmid_tag(vm->id)),
                                       .method = row->remote,
                                       .request = in->message,
                                       .timeout_ms = VM_HOST_MS,
                                       .vm = vm->id};
    if (!front_forward(f, in->call, remote, front_relay)) {
        front_refuse_away(in->call);
    }
}

/* Repeats the edge's checks: a node does not trust another node to name the user. */
static void serve_local(struct front *f, const struct front_method *row, struct front_request *in)
{
    const uint32_t *slice = field(in, "slice", PROTOBUF_C_TYPE_UINT32);
    const ProtobufCBinaryData *hash = field(in, "token_hash", PROTOBUF_C_TYPE_BYTES);

    in->user = front_user_here(f, in->call, *slice, row->user_scope, *hash, in->now);
    if (in->user == NULL) {
        return;
    }
    if (row->route == ROUTE_LOCAL_VM) {
        const void *const *wrapped = message_field(in->message, "request", PROTOBUF_C_TYPE_MESSAGE);
        in->vm = *(const uint64_t *)field(in, "vm", PROTOBUF_C_TYPE_FIXED64);
        in->message = wrapped != NULL ? *wrapped : in->message;
        if (!(row->destroyed_too && front_vm_is_gone(f, in->vm)) &&
            !(row->collaborators
                  ? front_may_operate_here(f, in->call, host_owner(f->host), in->user, in->vm)
                  : front_owns_vm(in->call, host_owner(f->host), in->user, in->vm))) {
            return;
        }
    }
    if (in->message == NULL) {
        rpc_call_turn_away(in->call, FLY_INVALID_ARGUMENT, "the field `request` is missing",
                           (struct fly_bytes){.size = 0});
    } else {
        row->handle(f, in);
    }
}

static bool has_key(const struct front *f, const struct front_method *row)
{
    return row->route == ROUTE_ISSUER ? f->issues : f->config.identity->has_admission;
}

static void route_to_key(struct front *f, const struct front_method *row,
                         const struct front_request *in)
{
    const bool edge = (f->config.roles & NODE_ROLE_EDGE) != 0;

    if (edge && !has_key(f, row)) {
        if (edge_serves(f, in->call, false)) {
            key_holder_forward(f, in->call);
        }
    } else if (row->route == ROUTE_ADMITTER || edge_serves(f, in->call, true)) {
        row->handle(f, in);
    }
}

/* By an edge, or with a user's token by a key holder, which need not be an edge. */
static bool is_forwarded(const struct front *f, const struct front_method *row,
                         const struct front_request *in)
{
    const struct peer *peer = rpc_call_peer(in->call);
    struct fly_bytes token;

    return row != NULL && (row->route == ROUTE_ISSUER || row->route == ROUTE_ADMITTER) &&
           peer != NULL && peer->kind == PEER_NODE &&
           ((peer->node.roles & NODE_ROLE_EDGE) != 0 ||
            metadata_find(rpc_call_metadata(in->call), KEY_HOLDER_TOKEN, &token)) &&
           peer->node.expires_ms > front_wall_ms(f, in->now);
}

/* The call has the permissions of the token that it carries: the node's credential adds none.
 * Only its handler may forward it again, with `in.token`. */
static void serve_forwarded(struct front *f, const struct front_method *row,
                            struct front_request in)
{
    const struct peer *caller = rpc_call_peer(in.call);
    struct peer user = {.kind = PEER_USER};
    char token[TOKEN_TEXT_MAX + 1] = "";
    struct gate_refusal why;
    struct fly_bytes text;

    if (metadata_find(rpc_call_metadata(in.call), KEY_HOLDER_TOKEN, &text)) {
        if (gate_admit(&f->gate, front_wall_ms(f, in.now), (const char *)text.data, text.size,
                       &user.user, &why) != FLY_OK) {
            front_turn_away(in.call, why.error.status, (Fly__V1__Reason)why.reason,
                            why.reason == GATE_RATE, NULL, "%s", why.error.text);
            return;
        }
        FLY_CHECK(text.size < sizeof token);
        memcpy(token, text.data, text.size);
        caller = &user;
        in.user = &user.user;
        in.token = token;
    }
    if (admits(f, row, caller, in.call, in.now)) {
        if (has_key(f, row)) {
            row->handle(f, &in);
        } else {
            front_turn_away(in.call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_ROLE, false,
                            NULL, "node %s lacks the key that this call needs",
                            f->config.node_name);
        }
    }
    sodium_memzero(token, sizeof token);
}

void front_call(struct front *f, struct rpc_call *call, struct owner_now now)
{
    const struct front_method *row = front_method_of(f, call);
    const struct peer *peer = rpc_call_peer(call);
    struct front_request in = front_request_of(call, now);

    if (is_forwarded(f, row, &in)) {
        serve_forwarded(f, row, in);
        return;
    }
    if (!admits(f, row, peer, call, now)) {
        return;
    }
    const bool by_user = peer != NULL && peer->kind == PEER_USER && !row->open;
    switch (row->route) {
    case ROUTE_ANY_NODE:
        row->handle(f, &in);
        break;
    case ROUTE_EDGE:
        if (edge_serves(f, call, row->early) &&
            !PLATFORM_ASK(f->config.hooks, intercepts, f, &in)) {
            row->handle(f, &in);
        }
        break;
    case ROUTE_VM:
    case ROUTE_VM_HOST:
        if (edge_serves(f, call, false) && !PLATFORM_ASK(f->config.hooks, intercepts, f, &in)) {
            const char *const *vm = field(&in, "vm", PROTOBUF_C_TYPE_STRING);
            front_look_up(f, call, on_vm_found, *vm, NULL, now);
        }
        break;
    case ROUTE_LOCAL_SLICE:
    case ROUTE_LOCAL_VM:
        serve_local(f, row, &in);
        break;
    case ROUTE_ISSUER:
    case ROUTE_ADMITTER:
        route_to_key(f, row, &in);
        break;
    default:
        FLY_UNREACHABLE();
    }
    if (by_user) {
        open_calls_add(f, call, in.user, NULL);
    }
}

void front_cancel(struct front *f, struct rpc_call *call)
{
    const struct front_method *row = rpc_call_finished(call) ? NULL : front_method_of(f, call);

    if (row != NULL && row->cancel != NULL) {
        const struct front_request in = front_request_of(call, host_now());
        row->cancel(f, &in);
    }
}

void front_writable(struct front *f, struct rpc_call *call)
{
    const struct front_method *row = rpc_call_finished(call) ? NULL : front_method_of(f, call);

    if (row != NULL && row->writable != NULL) {
        const struct front_request in = front_request_of(call, host_now());
        row->writable(f, &in);
    }
}

/*
 * front_call - what every call at the front needs: whose it is, and a slot while an owner decides.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/server/handler.h"
#include "node/server/machine_details.h"
#include "proto/base/check.h"

_Static_assert((int)FRONT_DIRECTS_MAX <= (int)COOKIE_PLACES_MAX &&
                   (int)FRONT_SERVED_MAX <= (int)COOKIE_PLACES_MAX,
               "a slot fits its cookie");

struct direct_table front_slots_make(enum cookie_kind kind, uint32_t max)
{
    struct direct_table t = {.kind = kind, .slots = calloc(max, sizeof *t.slots), .max = max};

    FLY_CHECK(t.slots != NULL);
    return t;
}

uint64_t front_slot_cookie(const struct direct_table *t, uint32_t i)
{
    return cookie_encode(
        (struct cookie){.kind = t->kind, .generation = t->slots[i].generation, .place = i});
}

uint64_t front_slot_take(struct direct_table *t, struct rpc_call *call)
{
    struct direct_slot *slot = NULL;

    if (t->free_slot != 0) {
        slot = &t->slots[t->free_slot - 1];
        t->free_slot = slot->next_free;
    } else if (t->fresh < t->max) {
        slot = &t->slots[t->fresh++];
    } else {
        return 0;
    }
    t->count++;
    slot->call = call;
    slot->generation++;
    slot->due_ms = 0;
    return front_slot_cookie(t, (uint32_t)(slot - t->slots));
}

struct rpc_call *front_slot_peek(const struct direct_table *t, uint64_t cookie)
{
    const struct cookie of = cookie_decode(cookie);

    FLY_CHECK(of.kind == t->kind && of.place < t->fresh);
    return t->slots[of.place].generation == of.generation ? t->slots[of.place].call : NULL;
}

void front_slot_await(struct direct_table *t, uint64_t cookie, uint32_t slice, int64_t now_ms)
{
    struct direct_slot *slot = &t->slots[cookie_decode(cookie).place];
    const int64_t deadline_ms = rpc_call_deadline_ms(slot->call);

    slot->slice = slice;
    if (deadline_ms != 0) {
        slot->due_ms = deadline_ms - (deadline_ms - now_ms) / 10;
        t->due_ms = t->due_ms == 0 || slot->due_ms < t->due_ms ? slot->due_ms : t->due_ms;
    }
}

uint32_t front_slot_slice(const struct direct_table *t, uint64_t cookie)
{
    return t->slots[cookie_decode(cookie).place].slice;
}

struct rpc_call *front_slot_give(struct direct_table *t, uint64_t cookie)
{
    const struct cookie of = cookie_decode(cookie);

    FLY_CHECK(of.kind == t->kind && of.place < t->fresh);
    struct direct_slot *slot = &t->slots[of.place];
    struct rpc_call *call = slot->call;
    if (call == NULL || slot->generation != of.generation) {
        return NULL;
    }
    slot->call = NULL;
    slot->next_free = t->free_slot;
    t->free_slot = of.place + 1;
    t->count--;
    return call;
}

const struct gate_peer *front_user(const struct rpc_call *call)
{
    static const struct gate_peer nobody;
    const struct peer *peer = rpc_call_peer(call);

    return peer != NULL ? &peer->user : &nobody;
}

const char *front_token(const struct rpc_call *call)
{
    const struct peer *peer = rpc_call_peer(call);

    return peer != NULL ? peer->token : NULL;
}

void front_complete_address(const struct front *f, uint32_t slice, const char *machine,
                            char address[static FLY_MACHINE_ADDRESS_SIZE])
{
    uint32_t count = 0;
    const struct host_facts *hosts = hosts_all(f->config.hosts, &count);

    if (address[0] == '\0' && host_facts_find(hosts, count, slice, machine) != NULL) {
        (void)directory_vm_address(f->config.directory, slice, address, FLY_MACHINE_ADDRESS_SIZE);
    }
}

void front_vm_fill(const struct front *f, struct vm_message *m, const struct vm *vm)
{
    vm_message_fill(m, vm);
    if (workload_given(&m->vm.workload) ||
        !catalog_is_stood_in(f->config.catalog, vmid_tag(m->vm.id), m->vm.machine)) {
        vm_message_locate(m, f->config.directory, f->config.node_name);
    }
    if (vm->state != VM_DESTROYED) {
        front_complete_address(f, vmid_tag(vm->id), vm->machine, m->vm.machine_address);
    }
}

void front_vm_fill_place(const struct front *f, struct vm_message *m, const struct vm *vm,
                         struct vm_place *place)
{
    front_vm_fill(f, m, vm);
    *place = (struct vm_place){.waits = false};
    PLATFORM_CALL(f->config.hooks, locate_vm, f, vm, place);
    m->pb.url = place->url;
    m->pb.url_lack = place->lack;
    m->pb.url_waits = place->waits;
    m->pb.url_lingers = place->lingers;
}

void front_refuse(struct rpc_call *call, enum fly_status status, Fly__V1__Reason reason,
                  bool retryable, const char *hint, const char *format, ...)
{
    struct refusal r;
    va_list args;

    refusal_set(&r, status, reason, retryable, hint, "%s", "");
    va_start(args, format);
    (void)vsnprintf(r.message, sizeof r.message, format, args);
    va_end(args);
    refusal_send(call, &r);
}

void front_turn_away(struct rpc_call *call, enum fly_status status, Fly__V1__Reason reason,
                     bool retryable, const char *hint, const char *format, ...)
{
    struct refusal r;
    va_list args;

    refusal_set(&r, status, reason, retryable, hint, "%s", "");
    va_start(args, format);
    (void)vsnprintf(r.message, sizeof r.message, format, args);
    va_end(args);
    refusal_turn_away(call, &r);
}

void front_refuse_overloaded(struct rpc_call *call, const char *what)
{
    front_refuse(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED, true,
                 "try again in a moment", "too many concurrent %s on this edge", what);
}

bool front_is_here(const struct front *f, uint64_t vm)
{
    return vmid_tag(vm) == f->config.tag && f->host != NULL && host_owner(f->host) != NULL;
}

const struct gossip_member *front_show_token(struct front *f, const struct rpc_call *call,
                                             const struct gossip_member *owner,
                                             uint8_t hash[static TOKEN_HASH_SIZE])
{
    const char *token = front_token(call);

    if (f->config.links == NULL || owner == NULL || owner->self || token == NULL) {
        return NULL;
    }
    peer_token_hash(token, hash);
    return links_present(f->config.links, &owner->credential.id, token, hash, host_now().boot_ms)
               ? owner
               : NULL;
}

const struct gossip_member *front_owner_away(struct front *f, const struct rpc_call *call,
                                             uint32_t slice, uint8_t hash[static TOKEN_HASH_SIZE])
{
    return front_show_token(f, call, directory_host(f->config.directory, slice), hash);
}

void front_refuse_away(struct rpc_call *call)
{
    front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, NULL,
                    "the node that runs this VM is unreachable");
}

struct front_request front_request_of(struct rpc_call *call, struct owner_now now)
{
    return (struct front_request){.call = call,
                                  .message = rpc_call_request(call),
                                  .user = front_user(call),
                                  .token = front_token(call),
                                  .now = now};
}

const struct front_method *front_method_of(const struct front *f, const struct rpc_call *call)
{
    return f->config.find_method(rpc_call_method(call));
}

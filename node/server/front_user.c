/* front_user - who asks, here or through another node, and whether he may. */
#include <string.h>

#include "node/server/handler.h"
#include "node/server/open_calls.h"

bool front_scope(struct front *f, struct rpc_call *call, const struct gate_peer *user,
                 uint32_t scope, struct owner_now now)
{
    struct gate_refusal why;

    if (gate_check(&f->gate, user, front_wall_ms(f, now), (enum token_scope)scope, &why) ==
        FLY_OK) {
        return true;
    }
    front_turn_away(call, why.error.status, (Fly__V1__Reason)why.reason, false, NULL, "%s",
                    why.error.text);
    return false;
}

static bool owns_or_administers(const struct gate_peer *user, const char *owner)
{
    return strcmp(user->subject, owner) == 0 || (user->scopes & TOKEN_SCOPE_ADMIN) != 0;
}

bool front_may_run(struct rpc_call *call, const struct gate_peer *user, const char *subject)
{
    if (owns_or_administers(user, subject)) {
        return true;
    }
    front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                    "use a token with the scope admin",
                    "this VM belongs to %s, but the token belongs to %s", subject, user->subject);
    return false;
}

bool front_may_be_in(struct rpc_call *call, const struct gate_peer *user, const char *region)
{
    if (user->region[0] == '\0' || strcmp(user->region, region) == 0) {
        return true;
    }
    front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false, NULL,
                    "this token is valid only for region %s%s%s", user->region,
                    region[0] != '\0' ? ", not for " : "", region);
    return false;
}

char *front_whose(const struct gate_peer *user, const char *name, char *subject)
{
    bool admin = (user->scopes & TOKEN_SCOPE_ADMIN) != 0;

    return admin && (name[0] == '\0' || subject[0] != '\0') ? subject
                                                            : (char *)(uintptr_t)user->subject;
}

static void refuse_not_leader(struct front *f, struct rpc_call *call, uint32_t tag)
{
    const struct gossip_member *owner =
        f->config.directory != NULL ? directory_owner(f->config.directory, tag) : NULL;
    struct refusal r;

    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NOT_LEADER, true, NULL,
                "this node does not lead slice %06x", tag);
    if (owner != NULL && !owner->self) {
        node_id_format(&owner->credential.id, r.leader);
    }
    refusal_turn_away(call, &r);
}

struct owner *front_leader(struct front *f, struct rpc_call *call, uint32_t tag)
{
    struct owner *owner = router_owner(f->config.router, tag);

    if (owner == NULL) {
        refuse_not_leader(f, call, tag);
    }
    return owner;
}

const struct gate_peer *front_presented(struct front *f, struct rpc_call *call, uint32_t scope,
                                        ProtobufCBinaryData hash, struct owner_now now)
{
    const struct gate_peer *user =
        hash.len == TOKEN_HASH_SIZE ? peer_presented(rpc_call_peer(call), hash.data) : NULL;
    if (user == NULL) {
        front_turn_away(call, FLY_UNAUTHENTICATED, FLY__V1__REASON__REASON_TOKEN_UNKNOWN, true,
                        NULL, "the user's token was not presented on this connection");
        return NULL;
    }
    if (!front_scope(f, call, user, scope, now)) {
        return NULL;
    }
    open_calls_add(f, call, user, NULL);
    return user;
}

const struct gate_peer *front_user_here(struct front *f, struct rpc_call *call, uint32_t slice,
                                        uint32_t scope, ProtobufCBinaryData hash,
                                        struct owner_now now)
{
    if (slice != f->config.tag) {
        refuse_not_leader(f, call, slice);
        return NULL;
    }
    return front_leader(f, call, slice) != NULL ? front_presented(f, call, scope, hash, now) : NULL;
}

bool front_owns_vm(struct rpc_call *call, struct owner *owner, const struct gate_peer *user,
                   uint64_t vm)
{
    const struct slice_state *s = owner_state(owner);
    uint32_t slot = slice_vm_find(s, vm);

    return slot == SLICE_NONE || front_may_run(call, user, slice_record_at(s, slot)->subject);
}

bool front_may_use(const struct front_request *in, const struct vm *vm)
{
    return front_may_be_in(in->call, in->user, vm->region) &&
           front_may_run(in->call, in->user, vm->subject);
}

static bool may_operate(const struct front *f, struct rpc_call *call, const struct gate_peer *user,
                        const struct shared_vm *vm)
{
    if (owns_or_administers(user, vm->owner) ||
        !PLATFORM_ASK(f->config.hooks, shares_vm, f, user, vm->owner, vm->name, vm->labels)) {
        return front_may_run(call, user, vm->owner);
    }
    open_calls_add(f, call, user, vm);
    return true;
}

bool front_may_operate(const struct front *f, const struct front_request *in, const struct vm *vm)
{
    return front_may_be_in(in->call, in->user, vm->region) &&
           may_operate(f, in->call, in->user,
                       &(struct shared_vm){vm->subject, vm->name, vm->labels});
}

bool front_may_operate_here(const struct front *f, struct rpc_call *call, struct owner *owner,
                            const struct gate_peer *user, uint64_t vm)
{
    const struct slice_state *s = owner_state(owner);
    const uint32_t slot = slice_vm_find(s, vm);

    if (slot == SLICE_NONE) {
        return true;
    }
    const struct slice_record *r = slice_record_at(s, slot);
    return may_operate(f, call, user, &(struct shared_vm){r->subject, r->name, r->labels});
}

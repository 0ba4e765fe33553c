#include "node/server/method.h"

#include "fly/v1/common.pb-c.h"

static enum fly_status deny(struct gate_refusal *refusal, enum fly_status status, int reason,
                            const char *format, const char *detail)
{
    refusal->reason = (enum gate_reason)reason;
    return fly_error_set(&refusal->error, status, format, detail);
}

static enum fly_status node_expired(const struct peer *peer, struct gate_refusal *refusal)
{
    return deny(refusal, FLY_UNAUTHENTICATED, FLY__V1__REASON__REASON_NODE_INVALID,
                "the credential of node %s has expired", peer->node.name);
}

/* Nothing here changes after HELLO: no lock is needed. */
static enum fly_status known_may(const struct peer *peer, const struct rpc_method *method,
                                 int64_t wall_ms, struct gate_refusal *refusal)
{
    if (peer == NULL) {
        return deny(refusal, FLY_UNAUTHENTICATED, FLY__V1__REASON__REASON_TOKEN_MISSING,
                    "%s needs a token with any scope", method->name);
    }
    if (peer->kind == PEER_NODE) {
        return peer->node.expires_ms <= wall_ms ? node_expired(peer, refusal) : FLY_OK;
    }
    return peer->user.expires_ms <= wall_ms
               ? deny(refusal, FLY_UNAUTHENTICATED, FLY__V1__REASON__REASON_TOKEN_EXPIRED,
                      "the token of %s has expired", peer->user.subject)
               : FLY_OK;
}

static enum fly_status node_may(const struct front_method *row, const struct peer *peer,
                                int64_t wall_ms, struct gate_refusal *refusal)
{
    char roles[NODE_ROLES_TEXT_SIZE];

    if (row->roles == 0) {
        return deny(refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_ROLE,
                    "a node may not call %s: it needs a user's token", row->method->name);
    }
    if (peer->node.expires_ms <= wall_ms) {
        return node_expired(peer, refusal);
    }
    if ((peer->node.roles & row->roles) == 0) {
        node_roles_format(row->roles, ',', roles);
        return deny(refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_ROLE,
                    "this node's roles do not allow the method, which needs one of %s", roles);
    }
    return FLY_OK;
}

static enum fly_status nobody_may(const struct rpc_method *method, struct gate_refusal *refusal)
{
    return deny(refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_ROLE,
                "no caller may call %s", method != NULL ? method->name : "this method");
}

enum fly_status method_permits_builtin(const struct peer *peer, const struct front_method *row,
                                       int64_t wall_ms, struct gate_refusal *refusal)
{
    const struct rpc_method *method = row != NULL ? row->method : NULL;

    *refusal = (struct gate_refusal){.reason = GATE_NONE};
    if (row != NULL && row->open) {
        return FLY_OK;
    }
    return row != NULL && row->known ? known_may(peer, method, wall_ms, refusal)
                                     : nobody_may(method, refusal);
}

enum fly_status method_permits(struct gate *gate, const struct peer *peer,
                               const struct front_method *row, int64_t wall_ms,
                               struct gate_refusal *refusal)
{
    static const struct gate_peer nobody;
    const struct rpc_method *method = row != NULL ? row->method : NULL;

    *refusal = (struct gate_refusal){.reason = GATE_NONE};
    if (row == NULL) {
        return nobody_may(method, refusal);
    }
    if (row->open || row->known) {
        return method_permits_builtin(peer, row, wall_ms, refusal);
    }
    if (peer != NULL && peer->kind == PEER_NODE) {
        return node_may(row, peer, wall_ms, refusal);
    }
    if (row->scope == 0) {
        return deny(refusal, peer == NULL ? FLY_UNAUTHENTICATED : FLY_PERMISSION_DENIED,
                    FLY__V1__REASON__REASON_ROLE, "only nodes of the cluster may call %s",
                    method->name);
    }
    return gate_check(gate, peer != NULL ? &peer->user : &nobody, wall_ms,
                      (enum token_scope)row->scope, refusal);
}

#include "client/command/doctor/key_findings.h"

#include <stdio.h>
#include <string.h>

#include "client/command/auth/key_change.h"
#include "fly/v1/keys.rpc.h"

enum { TEXT_SIZE = 400, HOLDERS_ADVISED = 3 };

struct census {
    size_t admitters; /* live ones, as all of these */
    size_t token_keys;
    size_t ca_keys;
    char candidates[TEXT_SIZE / 2]; /* nodes that could become key holders */
};

static struct census count_holders(const Fly__V1__ListKeysReply *list)
{
    struct census c = {.admitters = 0};

    for (size_t i = 0; i < list->n_nodes; i++) {
        const Fly__V1__KeyNode *n = list->nodes[i];
        c.admitters += n->alive && n->admits;
        c.token_keys += n->alive && n->has_token_key;
        c.ca_keys += n->alive && n->has_ca_key;
    }
    for (size_t i = 0, count = c.admitters; i < list->n_nodes && count < HOLDERS_ADVISED; i++) {
        const size_t used = strlen(c.candidates);
        if (list->nodes[i]->alive && !list->nodes[i]->admits) {
            (void)snprintf(c.candidates + used, sizeof c.candidates - used, " %s",
                           list->nodes[i]->name);
            count++;
        }
    }
    return c;
}

static void report_few_holders(const struct census *c, struct doctor *d)
{
    char fix[TEXT_SIZE];

    if (c->admitters == 0) {
        doctor_put(
            d, FINDING_NO_KEY_HOLDER, NULL,
            "no live node holds the cluster's keys: nobody can admit nodes or renew credentials",
            "start a key holder, which flyrpc cluster keys lists; if all are lost, restore the "
            "cluster from a backup");
        return;
    }
    if (c->candidates[0] != '\0') {
        (void)snprintf(fix, sizeof fix, "flyrpc cluster keys share%s", c->candidates);
    } else {
        (void)snprintf(
            fix, sizeof fix,
            "start another node, or add one with a token from flyrpc cluster join-token create "
            "--roles peer,edge,dash,admit");
    }
    doctor_put(d, FINDING_FEW_KEY_HOLDERS, NULL,
               "only one live node holds the cluster's keys: without it, nobody can sign in, admit "
               "nodes or renew credentials, and gates cannot read users' SSH keys",
               fix);
}

static void look_at_holders(const Fly__V1__ListKeysReply *list, struct doctor *d)
{
    const struct census c = count_holders(list);
    char text[TEXT_SIZE];

    if (list->n_nodes == 1 && c.admitters == 1) {
        doctor_pass(
            d, "keys",
            "only one node holds the cluster's keys, because there is no other: keep a backup");
    } else if (c.admitters < 2) {
        report_few_holders(&c, d);
    } else if (c.token_keys < 2) {
        (void)snprintf(text, sizeof text, "live nodes that hold the token key: %zu", c.token_keys);
        doctor_put(d, FINDING_FEW_KEY_HOLDERS, NULL, text, "flyrpc cluster keys rotate token");
    } else if (c.ca_keys < 2) {
        (void)snprintf(text, sizeof text,
                       "live nodes that hold the CA keys, which new key holders need: %zu",
                       c.ca_keys);
        doctor_put(
            d, FINDING_FEW_KEY_HOLDERS, NULL, text,
            "put ca.key and tls-ca.key back into a key holder's state directory, and restart "
            "that node");
    } else {
        (void)snprintf(text, sizeof text, "live nodes that hold the cluster's keys: %zu",
                       c.admitters);
        doctor_pass(d, "keys", text);
    }
}

static void look_at_exposure(const Fly__V1__ListKeysReply *list, struct doctor *d)
{
    const Fly__V1__ClusterKey *gossip = key_active(list->gossip_keys, list->n_gossip_keys);
    const Fly__V1__ClusterKey *token = key_active(list->token_keys, list->n_token_keys);

    if (gossip != NULL && gossip->exposed) {
        doctor_put(d, FINDING_KEY_EXPOSED, NULL, "a revoked node knows the gossip key",
                   "flyrpc cluster keys rotate gossip");
    }
    if (token != NULL && token->exposed) {
        doctor_put(d, FINDING_KEY_EXPOSED, NULL, "a revoked node knows the token key",
                   "flyrpc cluster keys rotate token; add --retire if someone else may have that "
                   "node's disk");
    } else if (token != NULL && list->token_keys[list->n_token_keys - 1]->exposed) {
        doctor_pass(
            d, "keys",
            "the token key was rotated; the previous key, which a revoked node knows, is accepted "
            "until you run flyrpc cluster keys retire");
    }
}

void doctor_check_keys(struct doctor *d)
{
    const Fly__V1__ListKeysRequest request = FLY__V1__LIST_KEYS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char text[TEXT_SIZE];
    const enum fly_status status =
        command_try(d->command, &rpc_keys_list, &request.base, &reply, &failure);

    if (status == FLY_OK) {
        look_at_holders((const Fly__V1__ListKeysReply *)reply.message, d);
        look_at_exposure((const Fly__V1__ListKeysReply *)reply.message, d);
    } else {
        (void)snprintf(text, sizeof text, "cannot list the keys: %.300s", failure.message);
        doctor_put_incomplete(d, "keys", text,
                              "fix any unreachable nodes, then run flyrpc cluster keys");
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
}

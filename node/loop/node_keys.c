#include "node/loop/node_keys.h"

#include <sodium.h>
#include <stdlib.h>
#include <sysexits.h>

#include "node/auth/auth.h"
#include "node/cluster/keys/change.h"
#include "node/cluster/keys/exchange.h"
#include "node/cluster/peers/peer.h"
#include "node/loop/node_parts.h"
#include "proto/base/log.h"

enum { PROMOTION_CALL_MS = 3000, PROMOTION_TRIES = 3 };

static const char revoked_text[] =
    "this node's credential was revoked; disable the service, or join again with an empty state "
    "directory";

/* --- before the loop runs --- */

static enum fly_status open_store(struct node *n, struct fly_error *error)
{
    struct node_keyring *k = &n->keys;
    const enum fly_status status = key_store_open(&k->store, &n->identity, error);

    if (status == FLY_OK) {
        k->sync = key_sync_create(k->store);
        if (n->run != NULL) {
            key_sync_catch_up(k->sync);
        }
        k->version = key_store_version(k->store);
        key_store_view(k->store, &k->view);
        k->promoted_ms = k->view.promoted_ms;
    }
    return status;
}

static bool lacks_granted_roles(const struct node *n)
{
    return n->run != NULL && n->keys.view.promoted_ms != 0 &&
           (JOIN_HOLDER_ROLES & ~n->identity.credential.roles) != 0;
}

/* True: n->identity has the new roles. */
static bool promote(struct node *n)
{
    uint32_t count = 0;
    struct contact *contacts = contacts_copy(key_sync_contacts(n->keys.sync), &count);
    struct identity *copy = malloc(sizeof *copy);
    struct fly_error error;
    enum fly_status status = fly_error_set(&error, FLY_UNAVAILABLE, "no key holder is known");

    FLY_CHECK(copy != NULL);
    for (uint32_t i = 0; i < count && i < PROMOTION_TRIES && status != FLY_OK; i++) {
        struct join_address at;
        if (contact_is_holder(&contacts[i]) && join_address_parse(contacts[i].url, &at)) {
            *copy = *key_store_identity(n->keys.store);
            status = join_promote(copy, &at, PROMOTION_CALL_MS, &error);
        }
    }
    if (status == FLY_OK) {
        n->identity = *key_store_identity(n->keys.store);
        n->identity.credential = copy->credential;
        n->identity.admission = copy->admission;
        n->identity.tls = copy->tls;
        n->identity.has_admission = true;
        fly_log_info("keys.promoted", F_STR("node", n->name));
    } else {
        fly_log_warn("keys.not_promoted", F_STR("error", error.text),
                     F_STR("hint", "run `flyrpc cluster keys share` for this node again"));
    }
    sodium_memzero(copy, sizeof *copy);
    free(copy);
    free(contacts);
    return status == FLY_OK;
}

enum fly_status node_keys_open(struct node *n, struct fly_error *error)
{
    enum fly_status status = open_store(n, error);

    if (status == FLY_OK && node_check_version(n, error) != FLY_OK) {
        status = error->status;
        n->exit_code = EX_CONFIG;
    }
    if (status == FLY_OK && lacks_granted_roles(n) && promote(n)) {
        node_keys_close(n);
        status = open_store(n, error);
    }
    if (status == FLY_OK && key_sync_is_revoked(n->keys.sync)) {
        status = fly_error_set(error, FLY_UNAUTHENTICATED, "%s", revoked_text);
        n->exit_code = EX_NOPERM;
    }
    if (status != FLY_OK) {
        node_keys_close(n);
    }
    return status;
}

void node_keys_report_lost_address(struct node *n)
{
    struct fly_error error;

    if (key_store_open(&n->keys.store, &n->identity, &error) == FLY_OK) {
        key_exchange_report_stray(n->keys.store);
        node_keys_close(n);
    }
}

void node_keys_close(struct node *n)
{
    key_sync_destroy(n->keys.sync);
    key_store_close(n->keys.store);
    n->keys.sync = NULL;
    n->keys.store = NULL;
    sodium_memzero(&n->keys.view, sizeof n->keys.view);
}

/* --- on other threads --- */

bool node_keys_refuses(void *store, const struct node_id *id)
{
    return !key_store_accepts(store, id);
}

static void on_changed(void *user)
{
    struct node *n = user;

    key_sync_wake(n->keys.sync);
    (void)uv_async_send(&n->mailbox.wake);
}

static void on_revoked(void *user)
{
    struct node *n = user;

    atomic_store(&n->keys.told_revoked, true);
    (void)uv_async_send(&n->mailbox.wake);
}

static void run_call(void *store, struct rpc_call *call, const void *change)
{
    if (change != NULL) {
        key_change_apply(store, change, call);
    } else {
        key_exchange_serve(store, call);
    }
}

/* --- the loop --- */

void node_keys_start(struct node *n, bool opened)
{
    struct node_keyring *k = &n->keys;

    key_store_listen(k->store, on_changed, n);
    k->worker = worker_create(run_call, k->store, "too many nodes are asking for keys: try again");
    if (opened) {
        key_sync_start(k->sync, n->gossip, on_revoked, n);
        renewing_start(n->renewing, k->store);
    }
}

void node_keys_stop(struct node *n)
{
    worker_destroy(n->keys.worker);
    n->keys.worker = NULL;
    key_sync_stop(n->keys.sync);
}

static bool is_refused(void *store, const void *peer)
{
    const struct peer *p = peer;

    return p->kind == PEER_NODE && !key_store_accepts(store, &p->node.id);
}

static void apply(struct node *n)
{
    const struct node_keyring *k = &n->keys;
    struct seal_ring feed;

    seal_ring_derive(&feed, &k->view.group, SEAL_FEED, n->identity.record.id);
    if (n->feed.subscriber != NULL) {
        feed_subscriber_set_ring(n->feed.subscriber, &feed);
    }
    if (n->feed.publisher != NULL) {
        feed_publisher_set_ring(n->feed.publisher, &feed);
    }
    seal_ring_wipe(&feed);
    if (n->gossip != NULL) {
        gossip_thread_set_trust(n->gossip, &k->view.group);
    }
    if (n->server != NULL) {
        rpc_server_disconnect(n->server, is_refused, k->store);
    }
    front_issuer_load(n->front);
}

bool node_keys_turn(struct node *n)
{
    struct node_keyring *k = &n->keys;
    const uint64_t version = key_store_version(k->store);

    if (version != k->version) {
        k->version = version;
        key_store_view(k->store, &k->view);
        apply(n);
    }
    if (n->phase >= DRAINING) {
        return false;
    }
    if (atomic_exchange(&k->told_revoked, false) && key_sync_is_revoked(k->sync)) {
        fly_log_error("node.revoked", F_STR("error", revoked_text));
        n->exit_code = EX_NOPERM;
        return true;
    }
    if (k->view.promoted_ms > k->promoted_ms && lacks_granted_roles(n)) {
        fly_log_info("node.restarting", F_STR("reason", "an admin made this node a key holder"));
        k->restart = true;
    } else if (renewing_needs_restart(n->renewing)) {
        fly_log_info("node.restarting", F_STR("reason", "its TLS certificates were renewed"));
        k->restart = true;
    }
    return k->restart;
}

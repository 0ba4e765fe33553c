/* methods - the Credentials and CredentialNodes services on a key holder. */
#include <string.h>

#include "fly/v1/credential_nodes.rpc.h"
#include "fly/v1/credentials.rpc.h"
#include "node/auth/auth.h"
#include "node/auth/credentials/credentials.h"
#include "node/auth/credentials/parts.h"
#include "node/server/version_gate.h"
#include "node/server/worker_pass.h"
#include "proto/base/log.h"
#include "proto/model/ssh_key.h"

static void refuse_input(struct rpc_call *call, const char *text)
{
    front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "%s", text);
}

/* False: refused here. */
static bool is_admin(struct front *f, const struct front_request *in)
{
    return front_scope(f, in->call, in->user, TOKEN_SCOPE_ADMIN, in->now) &&
           front_may_be_in(in->call, in->user, "");
}

/* --- for users --- */

static void list(struct front *f, const struct front_request *in)
{
    const Fly__V1__ListCredentialsRequest *q = in->message;
    Fly__V1__ListCredentialsReply reply = FLY__V1__LIST_CREDENTIALS_REPLY__INIT;
    struct pool pool = {0};

    if ((q->all && !is_admin(f, in)) || !credentials_are_current(credentials_of(f), in)) {
        return;
    }
    const Fly__V1__CredentialRecord stored = credentials_stored(f, &pool);
    reply.credentials =
        (Fly__V1__Credential **)pool_take(&pool, stored.n_entries + 1, sizeof(void *));
    for (size_t i = 0; i < stored.n_entries; i++) {
        if (ssh_key_fingerprint_of(stored.entries[i]->credential) == NULL &&
            (q->all || strcmp(stored.entries[i]->credential->owner, in->user->subject) == 0)) {
            reply.credentials[reply.n_credentials++] = stored.entries[i]->credential;
        }
    }
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

/* Removing a credential again succeeds, so that a caller can repeat a call that has timed out. */
static void remove_credential(struct front *f, const struct front_request *in)
{
    const Fly__V1__RemoveCredentialRequest *q = in->message;
    Fly__V1__CredentialEntry entry = FLY__V1__CREDENTIAL_ENTRY__INIT;
    Fly__V1__Credential removal = FLY__V1__CREDENTIAL__INIT;
    struct credentials *c = credentials_of(f);
    struct credential_target target;
    struct fly_error error;

    removal.owner = q->owner[0] != '\0' ? q->owner : (char *)(uintptr_t)in->user->subject;
    removal.target = target.text;
    if (!front_may_be_in(in->call, in->user, "") ||
        (strcmp(removal.owner, in->user->subject) != 0 && !is_admin(f, in))) {
        return;
    }
    if (credential_target_parse(q->target, &target, &error) != FLY_OK) {
        refuse_input(in->call, error.text);
        return;
    }
    if (!credentials_are_current(c, in)) {
        return;
    }
    if (credential_record_find(c->record, removal.owner, removal.target) == NULL) {
        front_turn_away(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "`flyrpc credentials list` shows the targets",
                        "%.64s has no credential for %s", removal.owner, removal.target);
        return;
    }
    removal.changed_ms = credential_record_next_ms(c->record, front_tokens_book(f), &removal,
                                                   token_latest_ms(f, in->now));
    entry.credential = &removal;
    if (credentials_commit(c, in, &entry)) {
        fly_log_info("credential.removed", F_STR("owner", removal.owner),
                     F_STR("target", removal.target), F_STR("by", in->user->subject));
    }
}

/* --- for workers --- */

static void lend(struct front *f, const struct front_request *in)
{
    const Fly__V1__LendCredentialsRequest *q = in->message;
    Fly__V1__CredentialRecord reply = FLY__V1__CREDENTIAL_RECORD__INIT;
    struct credentials *c = credentials_of(f);
    struct pool pool = {0};

    if (worker_pass_admits(f, in, q->pass) && credentials_are_current(c, in)) {
        reply.entries =
            (Fly__V1__CredentialEntry **)pool_take(&pool, c->record->n_entries + 1, sizeof(void *));
        credential_record_select(c->record, in->user->subject, q->address, &reply);
        rpc_call_reply(in->call, &reply.base);
        pool_free(&pool);
    }
}

/* `entry` may be NULL. False: refused here. */
static bool may_add(struct front *f, const struct front_request *in,
                    const Fly__V1__CredentialEntry *entry)
{
    struct credential_target target;
    struct fly_error error;

    if (!front_may_be_in(in->call, in->user, "")) {
        return false;
    }
    if (credential_value_check(entry != NULL ? entry->credential : NULL,
                               entry != NULL ? entry->secret : "", &target, &error) != FLY_OK) {
        refuse_input(in->call, error.text);
        return false;
    }
    return credentials_are_current(credentials_of(f), in);
}

void credentials_add(struct front *f, const struct front_request *in,
                     Fly__V1__Credential *credential, char *secret)
{
    Fly__V1__CredentialEntry entry = FLY__V1__CREDENTIAL_ENTRY__INIT;
    struct fly_error error;

    entry.credential = credential;
    entry.secret = secret;
    if (credential_record_admit(credentials_of(f)->record, &entry, &error) != FLY_OK) {
        front_turn_away(in->call, error.status, FLY__V1__REASON__REASON_TABLE_FULL, false,
                        "remove credentials that are no longer needed", "%s", error.text);
    } else if (credentials_commit(credentials_of(f), in, &entry)) {
        fly_log_info("credential.stored", F_STR("owner", credential->owner),
                     F_STR("target", credential->target), F_STR("by", in->user->subject));
    }
}

static void store(struct front *f, const struct front_request *in)
{
    const Fly__V1__StoreCredentialRequest *q = in->message;

    if (worker_pass_admits(f, in, q->pass) && may_add(f, in, q->entry)) {
        Fly__V1__Credential credential = *q->entry->credential;
        credential.owner = (char *)(uintptr_t)in->user->subject;
        credential.changed_ms =
            credential_record_next_ms(credentials_of(f)->record, front_tokens_book(f), &credential,
                                      token_latest_ms(f, in->now));
        credentials_add(f, in, &credential, q->entry->secret);
    }
}

/* False: refused here. */
static bool may_restore(struct front *f, const struct front_request *in,
                        const Fly__V1__CredentialEntry *saved)
{
    if (saved->credential == NULL || !ssh_key_credential_ok(saved->credential, saved->secret)) {
        return may_add(f, in, saved);
    }
    return front_may_be_in(in->call, in->user, "") &&
           front_requires(f, in->call, CHANGE_SSH_KEYS) &&
           credentials_are_current(credentials_of(f), in);
}

/* The entry keeps its time, so any change after the backup prevails, even one that is still
 * unknown here. */
static void restore(struct front *f, const struct front_request *in)
{
    const Fly__V1__CredentialEntry *saved = in->message;
    Fly__V1__RestoreCredentialReply reply = FLY__V1__RESTORE_CREDENTIAL_REPLY__INIT;

    if (!may_restore(f, in, saved)) {
        return;
    }
    Fly__V1__Credential *credential = saved->credential;
    if (credential->owner[0] == '\0' || strlen(credential->owner) >= TOKEN_SUBJECT_SIZE ||
        credential->changed_ms <= 0 || credential->changed_ms >= INT64_MAX / 2) {
        refuse_input(in->call, "the credential needs an owner and a time");
        return;
    }
    const Fly__V1__CredentialEntry *live =
        credential_record_find(credentials_of(f)->record, credential->owner, credential->target);
    reply.removed = live != NULL
                        ? credential_is_removed(live)
                        : credential_owner_revoked_ms(front_tokens_book(f), credential->owner) >=
                              credential->changed_ms;
    if (live != NULL || reply.removed) {
        rpc_call_reply(in->call, &reply.base);
    } else {
        credentials_add(f, in, credential, saved->secret);
    }
}

const struct front_method credential_methods[] = {
    {&rpc_credentials_set, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = credentials_serve_set},
    {&rpc_credentials_list, .scope = TOKEN_SCOPE_READ, .route = ROUTE_ISSUER, .handle = list},
    {&rpc_credentials_remove, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_ISSUER,
     .handle = remove_credential},
    {&rpc_credential_nodes_lend, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_ISSUER, .handle = lend},
    {&rpc_credential_nodes_store, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_ISSUER, .handle = store},
    {&rpc_credential_nodes_restore, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ISSUER,
     .handle = restore},
    {&rpc_credential_nodes_exchange, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER,
     .handle = credentials_serve_exchange},
    {.method = NULL},
};

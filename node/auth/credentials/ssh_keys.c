/* ssh_keys - the SshKeys service. A key is a stored credential whose secret is the public key. */
#include <string.h>

#include "fly/v1/ssh_keys.rpc.h"
#include "node/auth/auth.h"
#include "node/auth/credentials/parts.h"
#include "node/server/version_gate.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/ssh_key.h"

static void refuse_input(struct rpc_call *call, const char *text)
{
    front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "%s", text);
}

static bool is_admin(const struct gate_peer *user)
{
    return (user->scopes & TOKEN_SCOPE_ADMIN) != 0;
}

/* Returns whose keys the call changes. A key would outlive any token but a login, so no other one
 * may add it. NULL: refused here. */
static char *take_user(struct front *f, const struct front_request *in, char *named)
{
    char *user = named[0] != '\0' ? named : (char *)(uintptr_t)in->user->subject;

    if (!fly_name_ok(user)) {
        refuse_input(in->call, "a user's name has 1 to 63 of a-z, 0-9 and -");
        return NULL;
    }
    if (strcmp(user, in->user->subject) != 0 &&
        !front_scope(f, in->call, in->user, TOKEN_SCOPE_ADMIN, in->now)) {
        return NULL;
    }
    if (in->user->narrowed || (!in->user->renews && !is_admin(in->user))) {
        front_turn_away(
            in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_NONE, false,
            "sign in with an invite, or ask an admin, who passes --user",
            "only a user's own login or an admin changes SSH keys, and this token is %s",
            in->user->narrowed ? "narrowed" : "no login");
        return NULL;
    }
    return front_requires(f, in->call, CHANGE_SSH_KEYS) ? user : NULL;
}

static size_t count_keys(const Fly__V1__CredentialRecord *record, const char *user)
{
    size_t count = 0;

    for (size_t i = 0; i < record->n_entries; i++) {
        const Fly__V1__Credential *c = record->entries[i]->credential;
        count += !credential_is_removed(record->entries[i]) && ssh_key_fingerprint_of(c) != NULL &&
                 strcmp(c->owner, user) == 0;
    }
    return count;
}

static int64_t next_ms(struct front *f, const struct front_request *in,
                       const Fly__V1__Credential *changed)
{
    return credential_record_next_ms(credentials_of(f)->record, front_tokens_book(f), changed,
                                     token_latest_ms(f, in->now));
}

static void add(struct front *f, const struct front_request *in)
{
    const Fly__V1__AddSshKeyRequest *q = in->message;
    Fly__V1__Credential credential = FLY__V1__CREDENTIAL__INIT;
    struct credentials *c = credentials_of(f);
    char target[SSH_KEY_TARGET_SIZE];
    char added_by[TOKEN_SUBJECT_SIZE];
    struct fly_error error;
    struct ssh_key key;

    if ((credential.owner = take_user(f, in, q->user)) == NULL) {
        return;
    }
    if (ssh_key_parse(q->key, &key, &error) != FLY_OK) {
        refuse_input(in->call, error.text);
        return;
    }
    if (!front_user_is_present(f, in->call, credential.owner) || !credentials_are_current(c, in)) {
        return;
    }
    (void)ssh_key_target(key.fingerprint, target);
    const Fly__V1__CredentialEntry *old =
        credential_record_find(c->record, credential.owner, target);
    const bool is_new = old == NULL || credential_is_removed(old);

    if (is_new && count_keys(c->record, credential.owner) >= SSH_KEYS_OF_USER_MAX) {
        front_turn_away(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false,
                        "remove one with `flyrpc users key remove`", "%s already has %d SSH keys",
                        credential.owner, SSH_KEYS_OF_USER_MAX);
        return;
    }
    (void)fly_copy_string(added_by, sizeof added_by,
                          is_new ? in->user->subject : old->credential->added_by);
    credential.target = target;
    credential.user = key.title;
    credential.changed_ms = next_ms(f, in, &credential);
    credential.added_ms = is_new ? credential.changed_ms : old->credential->added_ms;
    credential.added_by = added_by;
    credentials_add(f, in, &credential, key.key);
}

static void remove_key(struct front *f, const struct front_request *in)
{
    const Fly__V1__RemoveSshKeyRequest *q = in->message;
    Fly__V1__CredentialEntry entry = FLY__V1__CREDENTIAL_ENTRY__INIT;
    struct credentials *c = credentials_of(f);
    char target[SSH_KEY_TARGET_SIZE];
    const char *user = take_user(f, in, q->user);

    if (user == NULL) {
        return;
    }
    if (!ssh_key_target(q->fingerprint, target)) {
        refuse_input(in->call, "name the key by its fingerprint, which begins with SHA256:");
        return;
    }
    if (!credentials_are_current(c, in)) {
        return;
    }
    const Fly__V1__CredentialEntry *old = credential_record_find(c->record, user, target);
    if (old == NULL) {
        front_turn_away(in->call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "`flyrpc users key list` shows the fingerprints", "%s has no SSH key %s",
                        user, q->fingerprint);
        return;
    }
    /* The commit replaces the record, so nothing of it may be used afterwards. */
    Fly__V1__Credential removal = *old->credential;
    if (!credential_is_removed(old)) {
        removal.changed_ms = next_ms(f, in, &removal);
        removal.removed_by = (char *)(uintptr_t)in->user->subject;
    }
    removal.user = "";
    entry.credential = &removal;
    if (credentials_commit(c, in, &entry)) {
        fly_log_info("credential.removed", F_STR("owner", user), F_STR("target", target),
                     F_STR("by", in->user->subject));
    }
}

static bool is_asked_for(const struct front_request *in, const char *user)
{
    const Fly__V1__ListSshKeysRequest *q = in->message;

    for (size_t i = 0; i < q->n_users; i++) {
        if (strcmp(q->users[i], user) == 0) {
            return true;
        }
    }
    return q->all || (q->n_users == 0 && strcmp(user, in->user->subject) == 0);
}

static Fly__V1__SshKey *describe(const Fly__V1__CredentialEntry *entry,
                                 const struct gate_peer *reader, struct pool *pool)
{
    const Fly__V1__Credential *c = entry->credential;
    Fly__V1__SshKey *key = pool_message(pool, &fly__v1__ssh_key__descriptor);

    key->user = c->owner;
    key->fingerprint = (char *)(uintptr_t)ssh_key_fingerprint_of(c);
    key->key = entry->secret;
    if (is_admin(reader) || strcmp(reader->subject, c->owner) == 0) {
        key->title = c->user;
    }
    key->added_at_ms = c->added_ms;
    key->added_by = c->added_by;
    key->removed_at_ms = credential_is_removed(entry) ? c->changed_ms : 0;
    key->removed_by = c->removed_by;
    return key;
}

static void list(struct front *f, const struct front_request *in)
{
    const Fly__V1__ListSshKeysRequest *q = in->message;
    Fly__V1__ListSshKeysReply reply = FLY__V1__LIST_SSH_KEYS_REPLY__INIT;
    struct credentials *c = credentials_of(f);
    struct pool pool = {0};

    if (!credentials_are_current(c, in)) {
        return;
    }
    reply.keys = (Fly__V1__SshKey **)pool_take(&pool, c->record->n_entries + 1, sizeof(void *));
    for (size_t i = 0; i < c->record->n_entries; i++) {
        const Fly__V1__CredentialEntry *entry = c->record->entries[i];
        if (ssh_key_fingerprint_of(entry->credential) != NULL &&
            (q->with_removed || !credential_is_removed(entry)) &&
            is_asked_for(in, entry->credential->owner)) {
            reply.keys[reply.n_keys++] = describe(entry, in->user, &pool);
        }
    }
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

static void tell_removed(struct front *f, const struct front_request *in)
{
    const Fly__V1__RemovedUsersRequest *q = in->message;
    Fly__V1__RemovedUsersReply reply = FLY__V1__REMOVED_USERS_REPLY__INIT;
    struct pool pool = {0};

    reply.users = (char **)pool_take(&pool, q->n_users + 1, sizeof(char *));
    for (size_t i = 0; i < q->n_users; i++) {
        if (token_book_has_removed(front_tokens_book(f), q->users[i])) {
            reply.users[reply.n_users++] = q->users[i];
        }
    }
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

enum {
    CHANGES = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_ADMIN,
    READS = TOKEN_SCOPE_READ | TOKEN_SCOPE_ADMIN
};

const struct front_method ssh_key_methods[] = {
    {&rpc_ssh_keys_add, .scope = CHANGES, .route = ROUTE_ISSUER, .handle = add},
    {&rpc_ssh_keys_remove, .scope = CHANGES, .route = ROUTE_ISSUER, .handle = remove_key},
    {&rpc_ssh_keys_list, .scope = READS, .route = ROUTE_ISSUER, .handle = list},
    {&rpc_ssh_keys_removed, .scope = READS, .route = ROUTE_EDGE, .handle = tell_removed},
    {.method = NULL},
};

/*
 * record - this node's copy of the stored credentials, in the file `credentials` and in exchanges
 * with the other key holders. A message carries the record only while two digests differ.
 */
#include <sodium.h>
#include <string.h>

#include "fly/v1/credential_nodes.rpc.h"
#include "fly/v1/ssh_keys.pb-c.h"
#include "node/auth/auth.h"
#include "node/auth/credentials/credentials.h"
#include "node/auth/credentials/parts.h"
#include "node/statedir/record_file.h"
#include "proto/base/clock_watch.h"
#include "proto/model/ssh_key.h"

enum {
    EXCHANGE_MS = 10000,
    IDLE_EXCHANGE_MS = 60000,
    FIRST_EXCHANGE_MS = 500,
    CALL_MS = 5000,
    AWAIT_MS = 10000, /* for the first reply of a holder */
    SAVE_LOOK_MS = 20,
    SAVE_MS = 8000, /* less than an edge waits for a forwarded call */
};

/* The payload is a packed CredentialRecord. */
static const struct record_format format = {
    .name = "credentials", .magic = "flycred1", .event = "credentials.not_read"};

/* --- this node's copy --- */

static void record_free(Fly__V1__CredentialRecord *record)
{
    for (size_t i = 0; record != NULL && i < record->n_entries; i++) {
        sodium_memzero(record->entries[i]->secret, strlen(record->entries[i]->secret));
    }
    message_free(record);
}

/* `other` may be NULL. True: the record has changed. */
static bool take(struct credentials *c, const Fly__V1__CredentialRecord *other, int64_t wall_ms,
                 const struct token_book *book)
{
    const Fly__V1__CredentialRecord empty = FLY__V1__CREDENTIAL_RECORD__INIT;
    Fly__V1__CredentialRecord *old = c->record;
    Fly__V1__CredentialRecord merged = empty;
    uint8_t before[CREDENTIAL_DIGEST_SIZE];
    struct pool pool = {0};

    other = other != NULL ? other : &empty;
    merged.entries = (Fly__V1__CredentialEntry **)pool_take(
        &pool, (old != NULL ? old->n_entries : 0) + other->n_entries + 1, sizeof(void *));
    for (size_t i = 0; old != NULL && i < old->n_entries; i++) {
        merged.entries[merged.n_entries++] = old->entries[i];
    }
    credential_record_merge(&merged, other, clock_watch_passed_ms());
    c->record = message_copy(&merged.base);
    record_free(old);
    if (book != NULL) {
        credential_record_revoke(c->record, book, wall_ms);
    }
    uint8_t *bytes =
        pool_take(&pool, fly__v1__credential_record__get_packed_size(c->record) + 1, 1);
    const size_t size = fly__v1__credential_record__pack(c->record, bytes);
    memcpy(before, c->digest, sizeof before);
    (void)crypto_generichash(c->digest, sizeof c->digest, bytes, size, NULL, 0);
    sodium_memzero(bytes, size);
    pool_free(&pool);
    return memcmp(before, c->digest, sizeof before) != 0;
}

static void merge(struct credentials *c, const Fly__V1__CredentialRecord *other)
{
    const struct token_book *book = front_tokens_book(c->f);

    if (other == NULL && c->book_version == token_book_version(book) + 1) {
        return;
    }
    c->book_version = token_book_version(book) + 1;
    if (take(c, other, front_wall_ms(c->f, host_now()), book)) {
        if (c->file == NULL) {
            c->file = late_file_create(&c->f->config.identity->folder, format.name);
        }
        record_file_put_message(c->file, &format, &c->record->base, ++c->version);
        holder_exchange_hurry(&c->exchange);
        c->due_ms = 0;
    }
}

static bool is_durable(const struct credentials *c, uint64_t version)
{
    return c->file == NULL || late_file_durable(c->file) >= version;
}

Fly__V1__CredentialRecord credentials_stored(struct front *f, struct pool *pool)
{
    struct credentials *c = credentials_of(f);
    Fly__V1__CredentialRecord stored = FLY__V1__CREDENTIAL_RECORD__INIT;

    merge(c, NULL);
    stored.entries =
        (Fly__V1__CredentialEntry **)pool_take(pool, c->record->n_entries + 1, sizeof(void *));
    for (size_t i = 0; i < c->record->n_entries; i++) {
        if (!credential_is_removed(c->record->entries[i])) {
            stored.entries[stored.n_entries++] = c->record->entries[i];
        }
    }
    return stored;
}

/* --- exchanges --- */

static bool is_own_digest(const struct credentials *c, ProtobufCBinaryData digest)
{
    return digest.len == sizeof c->digest && memcmp(digest.data, c->digest, digest.len) == 0;
}

void credentials_serve_exchange(struct front *f, const struct front_request *in)
{
    const Fly__V1__CredentialExchange *request = in->message;
    Fly__V1__CredentialExchange reply = FLY__V1__CREDENTIAL_EXCHANGE__INIT;
    struct credentials *c = credentials_of(f);

    if (!holder_is_caller(f, in->call, request->issuer_proof)) {
        front_turn_away(in->call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "only nodes that hold the cluster's keys exchange credentials");
        return;
    }
    merge(c, request->record);
    reply.digest = (ProtobufCBinaryData){sizeof c->digest, c->digest};
    reply.record = is_own_digest(c, request->digest) ? NULL : c->record;
    reply.durable = is_durable(c, c->version);
    rpc_call_reply(in->call, &reply.base);
}

static bool awaits_holder(const struct credentials *c, int64_t now_ms)
{
    for (size_t i = 0; i < HOLDERS_MAX; i++) {
        const struct credential_holder *h = &c->holders[i];
        if (!h->heard && (h->awaited_until_ms == 0 || now_ms < h->awaited_until_ms) &&
            holder_member(c->f, i) != NULL) {
            return true;
        }
    }
    return false;
}

static int64_t interval_ms(const struct front *f, bool proved)
{
    const struct credentials *c = credentials_of(f);

    (void)proved;
    return c->waiter_count > 0                    ? SAVE_LOOK_MS
           : awaits_holder(c, host_now().boot_ms) ? FIRST_EXCHANGE_MS
           : c->record->n_entries > 0             ? EXCHANGE_MS
                                                  : IDLE_EXCHANGE_MS;
}

static const ProtobufCMessage *make_request(struct front *f, size_t index, struct pool *pool)
{
    struct credentials *c = credentials_of(f);
    struct credential_holder *h = &c->holders[index];
    Fly__V1__CredentialExchange *request =
        pool_message(pool, &fly__v1__credential_exchange__descriptor);

    if (h->awaited_until_ms == 0) {
        h->awaited_until_ms = host_now().boot_ms + AWAIT_MS;
    }
    h->sent_version = c->version;
    h->sent_record = memcmp(h->digest, c->digest, sizeof h->digest) != 0;
    request->issuer_proof = holder_own_proof(f);
    request->digest = (ProtobufCBinaryData){sizeof c->digest, c->digest};
    request->record = h->sent_record ? c->record : NULL;
    return &request->base;
}

static void take_reply(struct front *f, size_t index, const ProtobufCMessage *message)
{
    const Fly__V1__CredentialExchange *reply = (const Fly__V1__CredentialExchange *)message;
    struct credentials *c = credentials_of(f);
    struct credential_holder *h = &c->holders[index];

    c->due_ms = 0;
    if (reply == NULL || reply->digest.len != sizeof h->digest) {
        return;
    }
    h->heard = true;
    memcpy(h->digest, reply->digest.data, sizeof h->digest);
    if (reply->durable && (h->sent_record || reply->record == NULL)) {
        h->saved_version = h->sent_version;
    }
    merge(c, reply->record);
}

/* --- changes --- */

static void reply_key_change(struct rpc_call *call, const Fly__V1__Credential *credential,
                             uint32_t copies)
{
    Fly__V1__SshKeyChange change = FLY__V1__SSH_KEY_CHANGE__INIT;

    change.user = credential->owner;
    change.fingerprint = (char *)(uintptr_t)ssh_key_fingerprint_of(credential);
    change.copies = copies;
    rpc_call_reply(call, &change.base);
}

static void reply_change(struct rpc_call *call, const struct credential_waiter *w, uint32_t copies)
{
    Fly__V1__RestoreCredentialReply restored = FLY__V1__RESTORE_CREDENTIAL_REPLY__INIT;
    Fly__V1__CredentialChange change = FLY__V1__CREDENTIAL_CHANGE__INIT;

    restored.copies = change.copies = copies;
    change.credential = w->credential;
    if (rpc_call_method(call) == &rpc_credential_nodes_restore) {
        rpc_call_reply(call, &restored.base);
    } else if (ssh_key_fingerprint_of(w->credential) != NULL) {
        reply_key_change(call, w->credential, copies);
    } else {
        rpc_call_reply(call, &change.base);
    }
}

/* Waits for every live holder. When the time is up, a second copy suffices. */
static void answer(struct credentials *c, struct credential_waiter *w, int64_t now_ms)
{
    const bool durable = is_durable(c, w->version);
    const char *missing = durable ? NULL : c->f->config.node_name;
    uint32_t copies = durable;

    for (size_t i = 0; i < HOLDERS_MAX; i++) {
        if (holder_member(c->f, i) != NULL && c->holders[i].saved_version >= w->version) {
            copies++;
        } else if (holder_member(c->f, i) != NULL && missing == NULL) {
            missing = holder_member(c->f, i)->credential.name;
        }
    }
    if (missing != NULL && now_ms < w->until_ms && !c->f->stopping) {
        return;
    }
    struct rpc_call *call = front_slot_give(&c->f->served, w->cookie);
    if (call != NULL && (missing == NULL || copies > 1)) {
        reply_change(call, w, copies);
    } else if (call != NULL) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                     "repeat the command",
                     "the change is in effect, but is not yet saved on the disk of node %s",
                     missing);
    }
    message_free(w->credential);
    *w = (struct credential_waiter){0};
    c->waiter_count--;
}

bool credentials_commit(struct credentials *c, const struct front_request *in,
                        Fly__V1__CredentialEntry *entry)
{
    Fly__V1__CredentialRecord change = FLY__V1__CREDENTIAL_RECORD__INIT;
    struct credential_waiter *w = c->waiters;
    const uint64_t cookie =
        c->waiter_count < CREDENTIAL_WAITERS_MAX ? front_slot_take(&c->f->served, in->call) : 0;

    if (cookie == 0) {
        front_refuse_overloaded(in->call, "changes of credentials");
        return false;
    }
    while (w->cookie != 0) {
        w++;
    }
    *w = (struct credential_waiter){.cookie = cookie,
                                    .until_ms = in->now.boot_ms + SAVE_MS,
                                    .credential = message_copy(&entry->credential->base)};
    c->waiter_count++;
    change.entries = &entry;
    change.n_entries = 1;
    merge(c, &change);
    w->version = c->version;
    c->due_ms = 0;
    return true;
}

int64_t credentials_record_turn(struct credentials *c, int64_t now_ms)
{
    merge(c, NULL);
    const int64_t due_ms = c->f->stopping ? INT64_MAX : holder_exchange_turn(&c->exchange, now_ms);
    for (size_t i = 0; i < CREDENTIAL_WAITERS_MAX && c->waiter_count > 0; i++) {
        if (c->waiters[i].cookie != 0) {
            answer(c, &c->waiters[i], now_ms);
        }
    }
    return c->waiter_count > 0 ? now_ms + SAVE_LOOK_MS : due_ms;
}

bool credentials_are_current(struct credentials *c, const struct front_request *in)
{
    merge(c, NULL);
    if (c->awake && holders_view(c->f, in->now.boot_ms).informed &&
        !awaits_holder(c, in->now.boot_ms)) {
        return true;
    }
    c->due_ms = 0;
    front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true,
                    "try again in a moment",
                    "node %s is still comparing its credentials with the other key holders",
                    c->f->config.node_name);
    return false;
}

/* --- start and end --- */

void credentials_open(struct credentials *c)
{
    static const struct exchange_kind kind = {.method = &rpc_credential_nodes_exchange,
                                              .timeout_ms = CALL_MS,
                                              .interval_ms = interval_ms,
                                              .request = make_request,
                                              .reply = take_reply};
    Fly__V1__CredentialRecord *record = record_file_read_message(
        &c->f->config.identity->folder, &format, &fly__v1__credential_record__descriptor);

    holder_exchange_init(&c->exchange, c->f, &kind, c->holders, sizeof c->holders[0]);
    (void)take(c, record, 0, NULL); /* exactly as on the disk */
    record_free(record);
}

void credentials_close(struct credentials *c)
{
    for (size_t i = 0; i < CREDENTIAL_WAITERS_MAX; i++) {
        message_free(c->waiters[i].credential);
    }
    late_file_destroy(c->file);
    record_free(c->record);
}

#include "node/cluster/keys/exchange.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/keys.rpc.h"
#include "node/cluster/keys/packed.h"
#include "node/cluster/keys/store_parts.h"
#include "node/cluster/keys/strays.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/link_hello.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/cluster_version.h"
#include "proto/rpc/channel.h"

/* An outgoing message and what it points to. */
struct envelope {
    Fly__V1__KeySyncMessage message;
    uint8_t credential[CREDENTIAL_BYTES_MAX];
    uint8_t nonce[crypto_box_NONCEBYTES];
};

static enum fly_status shared_key(const struct identity *self, const struct credential *other,
                                  uint8_t out[static crypto_box_BEFORENMBYTES],
                                  struct fly_error *error)
{
    uint8_t own[crypto_box_SECRETKEYBYTES];
    uint8_t theirs[crypto_box_PUBLICKEYBYTES];
    const bool ok = crypto_sign_ed25519_sk_to_curve25519(own, self->keys.secret) == 0 &&
                    crypto_sign_ed25519_pk_to_curve25519(theirs, other->key) == 0 &&
                    crypto_box_beforenm(out, theirs, own) == 0;

    sodium_memzero(own, sizeof own);
    return ok ? FLY_OK
              : fly_error_set(error, FLY_UNAUTHENTICATED, "the key of node %s is invalid",
                              other->name);
}

/* Frees `body`. The caller frees out->message.box.data. */
static void seal(const struct identity *self, const uint8_t *key, uint8_t *body, size_t size,
                 struct envelope *out)
{
    uint8_t *box = malloc(size + crypto_box_MACBYTES);

    FLY_CHECK(box != NULL);
    randombytes_buf(out->nonce, sizeof out->nonce);
    FLY_CHECK(crypto_box_easy_afternm(box, body, size, out->nonce, key) == 0);
    packed_free(body, size);
    fly__v1__key_sync_message__init(&out->message);
    out->message.credential = (ProtobufCBinaryData){
        credential_encode(&self->credential, out->credential), out->credential};
    out->message.nonce = (ProtobufCBinaryData){sizeof out->nonce, out->nonce};
    out->message.box = (ProtobufCBinaryData){size + crypto_box_MACBYTES, box};
}

/* `reply_to` is empty for a request. Call unpacked_fini in every case. */
static enum fly_status unseal(const Fly__V1__KeySyncMessage *m, const uint8_t *key,
                              struct fly_bytes reply_to, struct unpacked *out,
                              struct fly_error *error)
{
    uint8_t *plain = malloc(m->box.len + 1);
    const Fly__V1__KeySyncBody *body = NULL;

    FLY_CHECK(plain != NULL);
    if (m->nonce.len == crypto_box_NONCEBYTES && m->box.len >= crypto_box_MACBYTES &&
        crypto_box_open_easy_afternm(plain, m->box.data, m->box.len, m->nonce.data, key) == 0 &&
        unpacked_take(out, &fly__v1__key_sync_body__descriptor,
                      (struct fly_bytes){plain, m->box.len - crypto_box_MACBYTES},
                      error) == FLY_OK) {
        body = out->message;
    }
    packed_free(plain, m->box.len);
    if (body == NULL || body->reply_to.len != reply_to.size ||
        (reply_to.size > 0 && memcmp(body->reply_to.data, reply_to.data, reply_to.size) != 0)) {
        return fly_error_set(error, FLY_UNAUTHENTICATED,
                             "the message is not from the expected node, or not for this node");
    }
    return FLY_OK;
}

/* --- the caller --- */

static enum fly_status send_request(const char *url, const struct envelope *request,
                                    int64_t timeout_ms, uint32_t *software, struct rpc_reply *reply,
                                    struct fly_error *error)
{
    const struct rpc_tls tls = {.verify_peer = false};
    const struct rpc_channel_config config = {.url = url,
                                              .tls = &tls,
                                              .connect_timeout_ms = timeout_ms,
                                              .connect_follows_distance = true};
    const int64_t began_ms = fly_clock_boot_ms();
    struct rpc_channel *channel = NULL;
    enum fly_status status = rpc_channel_open(&channel, &config, error);

    if (status != FLY_OK) {
        return status;
    }
    *software = link_hello_software(channel);
    if (*software != 0 && *software < SOFTWARE_PREVIOUS) {
        rpc_channel_close(channel);
        return fly_error_set(error, FLY_UNAVAILABLE, "the node is too old");
    }
    /* The time that the connection took shows the distance. */
    const struct rpc_call_options options = {.timeout_ms =
                                                 timeout_ms + (fly_clock_boot_ms() - began_ms)};
    status = rpc_channel_call(channel, &rpc_keys_sync, &request->message.base, &options, reply);
    rpc_channel_close(channel);
    return status == FLY_OK ? FLY_OK : fly_error_set(error, status, "%s", reply->text);
}

static enum fly_status take_reply(struct key_store *store, const struct contact *from,
                                  const Fly__V1__KeySyncBody *body, bool *revoked,
                                  struct fly_error *error)
{
    key_store_lock(store);
    enum fly_status status =
        key_store_check(store, &from->credential.id, from->credential.name, error);
    if (status == FLY_OK && body->revoked) {
        *revoked = contact_is_holder(from);
        status = fly_error_set(error, FLY_UNAUTHENTICATED, "this node's credential was revoked");
    }
    if (status == FLY_OK) {
        status = key_store_learn(store, from->credential.roles, body, error);
    }
    key_store_unlock(store);
    return status;
}

enum fly_status key_exchange_call(struct key_store *store, const struct contact *to,
                                  int64_t timeout_ms, struct key_answer *heard,
                                  struct fly_error *error)
{
    const struct identity *self = key_store_identity(store);
    uint8_t key[crypto_box_BEFORENMBYTES];
    struct envelope request = {.message = FLY__V1__KEY_SYNC_MESSAGE__INIT};
    struct rpc_reply reply = {.status = FLY_OK};
    struct unpacked body = {.message = NULL};

    *heard = (struct key_answer){.software = 0};
    key_store_lock(store);
    enum fly_status status = key_store_check(store, &to->credential.id, to->credential.name, error);
    status = status == FLY_OK ? shared_key(self, &to->credential, key, error) : status;
    if (status == FLY_OK) {
        size_t size = 0;
        uint8_t *bytes =
            key_store_tell(store, to->credential.roles, (struct fly_bytes){.size = 0}, &size);
        seal(self, key, bytes, size, &request);
    }
    key_store_unlock(store);
    status = status == FLY_OK
                 ? send_request(to->url, &request, timeout_ms, &heard->software, &reply, error)
                 : status;
    if (status == FLY_OK) {
        status = unseal((const Fly__V1__KeySyncMessage *)reply.message, key,
                        (struct fly_bytes){request.nonce, sizeof request.nonce}, &body, error);
    }
    status =
        status == FLY_OK ? take_reply(store, to, body.message, &heard->revoked, error) : status;
    unpacked_fini(&body);
    rpc_reply_fini(&reply);
    free(request.message.box.data);
    sodium_memzero(key, sizeof key);
    return status;
}

/* --- the server --- */

static enum fly_status read_caller(const struct identity *self, const Fly__V1__KeySyncMessage *m,
                                   struct credential *out, struct fly_error *error)
{
    if (credential_decode(m->credential.data, m->credential.len, out, error) != FLY_OK) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the credential is invalid");
    }
    return credential_verify(out, self->record.ca, self->record.id, fly_clock_wall_ms(), error);
}

/* Needs the lock. The second check sees what the caller itself has just told. */
static enum fly_status answer(struct key_store *store, const struct credential *caller,
                              const Fly__V1__KeySyncBody *body, struct fly_bytes nonce,
                              uint8_t **out, size_t *size, struct fly_error *error)
{
    enum fly_status status = key_store_check(store, &caller->id, caller->name, error);

    status = status == FLY_OK ? key_store_learn(store, caller->roles, body, error) : status;
    if (trust_is_revoked(key_store_trust(store), &caller->id)) {
        Fly__V1__KeySyncBody refusal = FLY__V1__KEY_SYNC_BODY__INIT;
        refusal.reply_to = (ProtobufCBinaryData){nonce.size, (uint8_t *)nonce.data};
        refusal.revoked = true;
        *out = packed_make(&refusal.base, size);
        return FLY_OK;
    }
    status = status == FLY_OK ? key_store_check(store, &caller->id, caller->name, error) : status;
    if (status == FLY_OK) {
        *out = key_store_tell(store, caller->roles, nonce, size);
    }
    return status;
}

void key_exchange_serve(struct key_store *store, struct rpc_call *call)
{
    const Fly__V1__KeySyncMessage *m = (const Fly__V1__KeySyncMessage *)rpc_call_request(call);
    const struct identity *self = key_store_identity(store);
    uint8_t key[crypto_box_BEFORENMBYTES];
    struct envelope reply = {.message = FLY__V1__KEY_SYNC_MESSAGE__INIT};
    struct unpacked body = {.message = NULL};
    struct credential caller;
    struct fly_error error;
    enum fly_status status = read_caller(self, m, &caller, &error);

    status = status == FLY_OK ? shared_key(self, &caller, key, &error) : status;
    status =
        status == FLY_OK ? unseal(m, key, (struct fly_bytes){.size = 0}, &body, &error) : status;
    if (status == FLY_OK) {
        uint8_t *bytes = NULL;
        size_t size = 0;
        key_store_lock(store);
        status = answer(store, &caller, body.message,
                        (struct fly_bytes){m->nonce.data, m->nonce.len}, &bytes, &size, &error);
        if (status == FLY_OK) {
            seal(self, key, bytes, size, &reply);
        }
        key_store_unlock(store);
    }
    if (status == FLY_OK) {
        const Fly__V1__KeySyncBody *told = body.message;
        strays_note(store, &caller, told->lacks_address ? rpc_call_remote(call) : NULL);
        rpc_call_reply(call, &reply.message.base);
    } else {
        struct refusal r;
        refusal_set(&r, status, FLY__V1__REASON__REASON_NONE, false, NULL, "%s", error.text);
        refusal_send(call, &r);
    }
    unpacked_fini(&body);
    free(reply.message.box.data);
    sodium_memzero(key, sizeof key);
}

void key_exchange_report_stray(struct key_store *store)
{
    enum { CALL_MS = 1000, REPORT_MS = 10000 };
    const int64_t until_ms = fly_clock_boot_ms() + REPORT_MS;
    struct contacts *contacts = contacts_open(&store->source->folder);
    uint32_t count = 0;
    struct contact *all = contacts_copy(contacts, &count);

    store->lacks_address = true;
    for (uint32_t i = 0; i < count && fly_clock_boot_ms() < until_ms; i++) {
        struct fly_error error;
        struct key_answer heard;
        (void)key_exchange_call(store, &all[i], CALL_MS, &heard, &error);
    }
    free(all);
    contacts_close(contacts);
}

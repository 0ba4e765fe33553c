#include "client/lib/ssh_keys.h"

#include "client/lib/output/shape.h"

enum fly_status ssh_keys_ask(struct session *session, const struct rpc_method *method,
                             const ProtobufCMessage *request, int64_t timeout_ms,
                             struct rpc_reply *reply, struct failure *failure)
{
    enum fly_status status = session_requires(session, CHANGE_SSH_KEYS, timeout_ms, failure);

    if (status != FLY_OK && failure->reason == FLY__V1__REASON__REASON_OLDER_NODE) {
        failure_fini(failure);
        *failure = (struct failure){0};
        return FLY_OK;
    }
    return status == FLY_OK
               ? session_call_again(session, method, request, timeout_ms, reply, failure)
               : status;
}

json_t *shape_ssh_key(const Fly__V1__SshKey *key)
{
    return json_pack(
        "{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "user", shape_text(key->user), "fingerprint",
        shape_text(key->fingerprint), "key", shape_text_or_null(key->key), "title",
        shape_text_or_null(key->title), "added_at", shape_time_or_null(key->added_at_ms),
        "added_by", shape_text(key->added_by), "removed_at", shape_time_or_null(key->removed_at_ms),
        "removed_by", shape_text_or_null(key->removed_by));
}

json_t *shape_ssh_keys(const ProtobufCMessage *message)
{
    const Fly__V1__ListSshKeysReply *reply = (const Fly__V1__ListSshKeysReply *)message;
    json_t *list = json_array();

    for (size_t i = 0; reply != NULL && i < reply->n_keys; i++) {
        (void)json_array_append_new(list, shape_ssh_key(reply->keys[i]));
    }
    return list;
}

json_t *shape_ssh_key_change(const ProtobufCMessage *message)
{
    const Fly__V1__SshKeyChange *change = (const Fly__V1__SshKeyChange *)message;

    return json_pack("{s:o,s:o,s:I}", "user", shape_text(change->user), "fingerprint",
                     shape_text(change->fingerprint), "copies", (json_int_t)change->copies);
}

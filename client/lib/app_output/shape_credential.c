#include "client/lib/app_output/shape_credential.h"

#include "client/lib/output/shape.h"
#include "proto/base/time.h"
#include "proto/model/credential_target.h"

const char *shape_credential_kind(const Fly__V1__Credential *credential)
{
    static const char *const kinds[] = {[CREDENTIAL_REGISTRY] = "registry",
                                        [CREDENTIAL_GIT_TOKEN] = "git_token",
                                        [CREDENTIAL_DEPLOY_KEY] = "deploy_key"};
    struct credential_target target;

    return credential_target_parse(credential->target, &target, NULL) == FLY_OK ? kinds[target.kind]
                                                                                : "unknown";
}

static json_t *shape_credential(const Fly__V1__Credential *c)
{
    char fingerprint[CREDENTIAL_FINGERPRINT_SIZE];
    char time[FLY_TIME_TEXT_SIZE];

    fly_time_format(c->changed_ms, time);
    return json_pack("{s:o,s:s,s:o,s:o,s:s,s:b,s:o,s:o,s:s?}", "target", shape_text(c->target),
                     "kind", shape_credential_kind(c), "owner", shape_text(c->owner), "user",
                     shape_text_or_null(c->user), "stored_at", time, "verified", c->verified,
                     "public_key", shape_text_or_null(c->public_key), "host_key",
                     shape_text_or_null(c->host_key), "host_key_fingerprint",
                     credential_key_fingerprint(c->host_key, fingerprint) ? fingerprint : NULL);
}

json_t *shape_credentials(const ProtobufCMessage *message)
{
    const Fly__V1__ListCredentialsReply *reply = (const Fly__V1__ListCredentialsReply *)message;
    json_t *list = json_array();

    for (size_t i = 0; i < reply->n_credentials; i++) {
        (void)json_array_append_new(list, shape_credential(reply->credentials[i]));
    }
    return list;
}

json_t *shape_credential_stored(const ProtobufCMessage *message)
{
    const Fly__V1__CredentialChange *change = (const Fly__V1__CredentialChange *)message;
    json_t *object =
        change->credential != NULL ? shape_credential(change->credential) : json_object();

    (void)json_object_update_new(object,
                                 json_pack("{s:I,s:o}", "copies", (json_int_t)change->copies,
                                           "note", shape_text_or_null(change->note)));
    return object;
}

json_t *shape_credential_removed(const ProtobufCMessage *message)
{
    const Fly__V1__CredentialChange *change = (const Fly__V1__CredentialChange *)message;
    const Fly__V1__Credential *c = change->credential;

    return json_pack("{s:o,s:o,s:b,s:I}", "target", shape_text(c != NULL ? c->target : ""), "owner",
                     shape_text(c != NULL ? c->owner : ""), "removed", true, "copies",
                     (json_int_t)change->copies);
}

/* shape_credential - stored credentials as JSON. See docs/reference/JSON.md. */
#ifndef FLY_CLIENT_LIB_APP_OUTPUT_SHAPE_CREDENTIAL_H
#define FLY_CLIENT_LIB_APP_OUTPUT_SHAPE_CREDENTIAL_H

#include <jansson.h>

#include "fly/v1/credentials.pb-c.h"

/* "registry", "git_token" or "deploy_key"; "unknown" for a target of a newer server. */
const char *shape_credential_kind(const Fly__V1__Credential *credential);
/* Of a ListCredentialsReply: an array. */
json_t *shape_credentials(const ProtobufCMessage *message);
/* Of a CredentialChange. */
json_t *shape_credential_stored(const ProtobufCMessage *message);
json_t *shape_credential_removed(const ProtobufCMessage *message);

#endif

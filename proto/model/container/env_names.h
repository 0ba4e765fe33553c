/*
 * env_names - variables in which clients store their own data with a release. Hosts pass none of
 * them to a program.
 */
#ifndef FLY_PROTO_MODEL_CONTAINER_ENV_NAMES_H
#define FLY_PROTO_MODEL_CONTAINER_ENV_NAMES_H

#include <stdbool.h>
#include <string.h>

#define ENV_SERVICE_RECORD "FLYLIGHT_SERVICE" /* client/deploy/kept/filled.h */
#define ENV_SECRETS_RECORD "FLYLIGHT_SECRETS" /* client/deploy/kept/service_secrets.h */
#define ENV_SOURCE_RECORD "FLYLIGHT_SOURCE"   /* client/lib/app_source.h */

/* These hold the secret parts of a service's command and files. The keeper and flyinit have their
 * own copies of the names, in node/platform/runtime/guest/env.h. */
#define ENV_SEALED_PREFIX "FLYLIGHT_SEALED_"
/* Followed by a place. An argument that is exactly "${NAME}" stands for the variable's value. */
#define ENV_SEALED_WORD ENV_SEALED_PREFIX "WORD_"
/* The key of the encrypted files that the service mounts, in hex. Such a file consists of
 * ENV_SEALED_MAGIC, a nonce, and the output of libsodium's crypto_secretbox_easy. */
#define ENV_SEALED_KEY ENV_SEALED_PREFIX "KEY"
#define ENV_SEALED_MAGIC "flylight-sealed-1\n"

/* Linux refuses to start a program with a longer NAME=VALUE, so flyinit puts the value into a file
 * and sets NAME_FILE. */
enum { ENV_VARIABLE_BYTES_MAX = (128 << 10) - 1 };

static inline bool env_is_sealed(const char *name)
{
    return strncmp(name, ENV_SEALED_PREFIX, strlen(ENV_SEALED_PREFIX)) == 0;
}

static inline bool env_is_withheld(const char *name)
{
    return strcmp(name, ENV_SERVICE_RECORD) == 0 || strcmp(name, ENV_SECRETS_RECORD) == 0 ||
           strcmp(name, ENV_SOURCE_RECORD) == 0;
}

#endif

/*
 * credential_target - what a stored credential is for, and which values it may have. Pure.
 *
 * No error repeats its input, because a user may have put a secret in the wrong place.
 */
#ifndef FLY_MODEL_CREDENTIAL_TARGET_H
#define FLY_MODEL_CREDENTIAL_TARGET_H

#include <stdbool.h>

#include "fly/v1/credentials.pb-c.h"
#include "proto/base/status.h"

enum {
    CREDENTIAL_TARGET_MAX = 255,
    CREDENTIAL_USER_MAX = 128,
    CREDENTIAL_SECRET_MAX = 8 << 10,
    CREDENTIAL_PUBLIC_KEY_MAX = 2048,
    CREDENTIAL_FINGERPRINT_SIZE = 52,
    CREDENTIAL_SET_MS = 60000, /* Credentials.Set answers within this time */
};

enum credential_kind { CREDENTIAL_REGISTRY, CREDENTIAL_GIT_TOKEN, CREDENTIAL_DEPLOY_KEY };

struct credential_target {
    enum credential_kind kind;
    /* Canonical: "ghcr.io/acme", "https://github.com/acme" or "ssh://git@host:2222/shop.git". */
    char text[CREDENTIAL_TARGET_MAX + 1];
    int server_size;                      /* of `text` without its path */
    char host[CREDENTIAL_TARGET_MAX + 1]; /* without a port or brackets */
    unsigned port;                        /* 0: the default */
};

/* Also reads git URLs. It refuses any path that a client or server could resolve to another one. */
enum fly_status credential_target_parse(const char *text, struct credential_target *out,
                                        struct fly_error *error);
/* Whether a credential for `target` may be sent to `address`. A target that ends with ".git" is one
 * repository, and any other target includes the paths below it. */
bool credential_target_covers(const struct credential_target *target,
                              const struct credential_target *address);
bool credential_target_has_path(const struct credential_target *target);
bool credential_target_is_repository(const struct credential_target *target);

enum fly_status credential_request_check(const Fly__V1__SetCredentialRequest *request,
                                         struct credential_target *target, struct fly_error *error);
/* The same for a credential that is complete. */
enum fly_status credential_value_check(const Fly__V1__Credential *credential, const char *secret,
                                       struct credential_target *target, struct fly_error *error);

/* "SHA256:…" for "TYPE BASE64[ COMMENT]", as ssh prints it. False: it is no public key. */
bool credential_key_fingerprint(const char *key, char out[static CREDENTIAL_FINGERPRINT_SIZE]);

#endif

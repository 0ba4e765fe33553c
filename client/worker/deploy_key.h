/* deploy_key - makes and reads SSH keys with OpenSSH's programs, inside a worker. */
#ifndef FLY_CLIENT_WORKER_DEPLOY_KEY_H
#define FLY_CLIENT_WORKER_DEPLOY_KEY_H

#include "proto/model/credential_target.h"

enum fly_status deploy_key_generate(char secret[static CREDENTIAL_SECRET_MAX + 1],
                                    struct fly_error *error);
/* "TYPE BASE64" of a private key. */
enum fly_status deploy_key_public(const char *secret,
                                  char out[static CREDENTIAL_PUBLIC_KEY_MAX + 1],
                                  struct fly_error *error);
/* The host key to pin. `wanted` is that key, its fingerprint, or "" for the server's best key. */
enum fly_status deploy_key_find_host(const struct credential_target *target, const char *wanted,
                                     char out[static CREDENTIAL_PUBLIC_KEY_MAX + 1],
                                     struct fly_error *error);

#endif

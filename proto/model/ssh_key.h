/*
 * ssh_key - a user's public SSH key, and its form among the stored credentials. Pure.
 *
 * A gate hands the key to sshd, which would obey options before it and further lines. Only the type
 * and the key are therefore kept. No error repeats its input, which may be a private key.
 */
#ifndef FLY_MODEL_SSH_KEY_H
#define FLY_MODEL_SSH_KEY_H

#include "proto/model/credential_target.h"

enum { SSH_KEYS_OF_USER_MAX = 10, SSH_KEY_TARGET_SIZE = 8 + CREDENTIAL_FINGERPRINT_SIZE };

struct ssh_key {
    char key[CREDENTIAL_PUBLIC_KEY_MAX + 1]; /* "ssh-ed25519 AAAA…" */
    char title[CREDENTIAL_USER_MAX + 1];
    char fingerprint[CREDENTIAL_FINGERPRINT_SIZE];
};

/* Reads the text of a .pub file. */
enum fly_status ssh_key_parse(const char *text, struct ssh_key *out, struct fly_error *error);

/* The credential's target, which no other kind can have. False: it is no fingerprint. */
bool ssh_key_target(const char *fingerprint, char out[static SSH_KEY_TARGET_SIZE]);
/* Borrows the credential. NULL: it is of another kind. */
const char *ssh_key_fingerprint_of(const Fly__V1__Credential *credential);
/* Whether a key holder could have stored this key. The credential's secret is the key. */
bool ssh_key_credential_ok(const Fly__V1__Credential *credential, const char *secret);

#endif

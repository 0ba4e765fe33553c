#include "proto/model/ssh_key.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/text.h"
#include "proto/model/placement.h"

#define TARGET_PREFIX "ssh-key "
#define FINGERPRINT_PREFIX "SHA256:"
#define INVALID(...) fly_error_set(error, FLY_INVALID_ARGUMENT, __VA_ARGS__)

/* A list keeps certificates out, whose validity sshd would judge by the key that signed them. */
static const struct key_type {
    const char *name;
    size_t fields; /* of its blob */
} types[] = {
    {"ssh-ed25519", 2},
    {"ssh-rsa", 3},
    {"ecdsa-sha2-nistp256", 3},
    {"ecdsa-sha2-nistp384", 3},
    {"ecdsa-sha2-nistp521", 3},
    {"sk-ssh-ed25519@openssh.com", 3},
    {"sk-ecdsa-sha2-nistp256@openssh.com", 4},
};

static const struct key_type *find_type(const char *word, size_t size)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(types); i++) {
        if (strlen(types[i].name) == size && memcmp(types[i].name, word, size) == 0) {
            return &types[i];
        }
    }
    return NULL;
}

/* A key that was cut off when it was pasted has fewer fields, or a short one. */
static bool is_complete(const struct key_type *type, const char *encoded, size_t encoded_size)
{
    uint8_t blob[CREDENTIAL_PUBLIC_KEY_MAX];
    size_t size = 0;
    size_t fields = 0;

    if (sodium_base642bin(blob, sizeof blob, encoded, encoded_size, NULL, &size, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0) {
        return false;
    }
    struct fly_reader r = fly_reader_over(blob, size);
    for (; !r.failed && fly_reader_left(&r) > 0; fields++) {
        const size_t length = __builtin_bswap32(fly_get_u32(&r));
        const uint8_t *field = fly_get_bytes(&r, length);
        if (field == NULL || length == 0 ||
            (fields == 0 && find_type((const char *)field, length) != type)) {
            return false;
        }
    }
    return !r.failed && fields == type->fields;
}

static enum fly_status check_form(const char *text, struct fly_error *error)
{
    if (strstr(text, "PRIVATE KEY-----") != NULL || strstr(text, "PuTTY-User-Key-File") != NULL) {
        return INVALID("that is a private key: give the public one, whose file ends in .pub");
    }
    if (strstr(text, "PUBLIC KEY") != NULL && strstr(text, "BEGIN ") != NULL) {
        return INVALID(
            "the key is not in OpenSSH's format: convert it with `ssh-keygen -i -f FILE`");
    }
    return strpbrk(text, "\r\n") == NULL
               ? FLY_OK
               : INVALID("a key is one line: add several keys one at a time");
}

enum fly_status ssh_key_parse(const char *text, struct ssh_key *out, struct fly_error *error)
{
    const struct fly_bytes trimmed =
        fly_text_trimmed((struct fly_bytes){(const uint8_t *)text, strlen(text)});
    char line[CREDENTIAL_SECRET_MAX];

    (void)snprintf(line, sizeof line, "%.*s",
                   (int)(trimmed.size < sizeof line ? trimmed.size : sizeof line),
                   trimmed.size > 0 ? (const char *)trimmed.data : "");
    if (check_form(line, error) != FLY_OK) {
        return FLY_INVALID_ARGUMENT;
    }
    const size_t type_size = strcspn(line, " \t");
    const struct key_type *type = find_type(line, type_size);
    const char *encoded = line + type_size + strspn(line + type_size, " \t");
    const size_t size = strcspn(encoded, " \t");

    if (type == NULL) {
        return INVALID("a key begins with its type, such as ssh-ed25519, ssh-rsa or "
                       "ecdsa-sha2-nistp256; options, certificates and DSA are refused");
    }
    if (trimmed.size >= sizeof line || type_size + 1 + size >= sizeof out->key) {
        return INVALID("a key has at most %d characters", CREDENTIAL_PUBLIC_KEY_MAX);
    }
    (void)snprintf(out->key, sizeof out->key, "%s %.*s", type->name, (int)size, encoded);
    if (!is_complete(type, encoded, size) ||
        !credential_key_fingerprint(out->key, out->fingerprint)) {
        return INVALID("the key is damaged or incomplete");
    }
    fly_text_copy(encoded + size + strspn(encoded + size, " \t"), out->title, sizeof out->title,
                  FLY_TEXT_LINE);
    return FLY_OK;
}

bool ssh_key_target(const char *fingerprint, char out[static SSH_KEY_TARGET_SIZE])
{
    const size_t prefix_size = strlen(FINGERPRINT_PREFIX);
    uint8_t hash[crypto_hash_sha256_BYTES];
    size_t size = 0;

    (void)snprintf(out, SSH_KEY_TARGET_SIZE, TARGET_PREFIX "%s", fingerprint);
    return strncmp(fingerprint, FINGERPRINT_PREFIX, prefix_size) == 0 &&
           sodium_base642bin(hash, sizeof hash, fingerprint + prefix_size,
                             strlen(fingerprint) - prefix_size, NULL, &size, NULL,
                             sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0 &&
           size == sizeof hash;
}

const char *ssh_key_fingerprint_of(const Fly__V1__Credential *credential)
{
    return strncmp(credential->target, TARGET_PREFIX, strlen(TARGET_PREFIX)) == 0
               ? credential->target + strlen(TARGET_PREFIX)
               : NULL;
}

bool ssh_key_credential_ok(const Fly__V1__Credential *credential, const char *secret)
{
    const char *fingerprint = ssh_key_fingerprint_of(credential);
    struct ssh_key key;

    return fingerprint != NULL && ssh_key_parse(secret, &key, NULL) == FLY_OK &&
           strcmp(key.key, secret) == 0 && strcmp(key.fingerprint, fingerprint) == 0 &&
           note_ok(credential->user) && fly_name_ok(credential->owner) &&
           fly_name_ok(credential->added_by);
}

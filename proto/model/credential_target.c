#include "proto/model/credential_target.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz" DIGITS
#define ALPHANUMERIC LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define FINGERPRINT_PREFIX "SHA256:"
#define INVALID(...) fly_error_set(error, FLY_INVALID_ARGUMENT, __VA_ARGS__)

enum { PORT_MAX = 65535, HTTPS_PORT = 443, SSH_PORT = 22, DELETE = 0x7f };

/* --- targets --- */

static bool skip(const char **at, const char *prefix)
{
    const bool found = strncmp(*at, prefix, strlen(prefix)) == 0;

    *at += found ? strlen(prefix) : 0;
    return found;
}

static bool take_host(const char **at, struct credential_target *out)
{
    const bool bracketed = skip(at, "[");
    const size_t size = strspn(*at, bracketed ? DIGITS "abcdefABCDEF:." : ALPHANUMERIC ".-_");

    for (size_t i = 0; i < size; i++) {
        const char c = (*at)[i];
        out->host[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    *at += size;
    return bracketed ? skip(at, "]") && strchr(out->host, ':') != NULL
                     : strspn(out->host, LOWER) > 0;
}

static bool take_port(const char **at, struct credential_target *out)
{
    if (!skip(at, ":")) {
        return true;
    }
    for (; **at >= '0' && **at <= '9' && out->port <= PORT_MAX; (*at)++) {
        out->port = 10 * out->port + (unsigned)(**at - '0');
    }
    return out->port > 0 && out->port <= PORT_MAX;
}

static bool is_plain_path(const char *path, size_t size, enum credential_kind kind)
{
    const bool git = kind != CREDENTIAL_REGISTRY;

    for (const char *at = path; at < path + size; at++) {
        const char *segment = at;
        do {
            at += strspn(at, git ? ALPHANUMERIC "-._~+" : LOWER "-._");
        } while (git && skip(&at, "%20"));
        if (strspn(segment, ".") == (size_t)(at - segment) || (*at != '/' && *at != '\0')) {
            return false;
        }
    }
    return path[0] != '-' && (size == 0 || path[size - 1] != '/');
}

static void normalise_server(struct credential_target *t)
{
    if ((t->kind == CREDENTIAL_GIT_TOKEN && t->port == HTTPS_PORT) ||
        (t->kind == CREDENTIAL_DEPLOY_KEY && t->port == SSH_PORT)) {
        t->port = 0;
    }
    if (t->kind == CREDENTIAL_REGISTRY &&
        (strcmp(t->host, "index.docker.io") == 0 || strcmp(t->host, "registry-1.docker.io") == 0)) {
        memcpy(t->host, "docker.io", sizeof "docker.io");
    }
}

/* `user` ends with its @. False: the text is too long. */
static bool write_text(struct credential_target *t, const char *user, int user_size,
                       const char *path, int path_size)
{
    static const char *const schemes[] = {"", "https://", "ssh://"};
    const bool brackets = strchr(t->host, ':') != NULL;
    const int size =
        snprintf(t->text, sizeof t->text, "%s%.*s%s%s%s%s%.0u%s%.*s", schemes[t->kind], user_size,
                 user, brackets ? "[" : "", t->host, brackets ? "]" : "", t->port != 0 ? ":" : "",
                 t->port, path_size > 0 ? "/" : "", path_size, path);

    t->server_size = size - path_size - (path_size > 0);
    return size <= CREDENTIAL_TARGET_MAX;
}

static enum fly_status refuse_form(struct fly_error *error)
{
    return INVALID("the target must be a registry (ghcr.io/acme), an https URL without a user name "
                   "(https://github.com/acme) or an SSH address (git@github.com:acme/shop.git), of "
                   "at most %d characters",
                   CREDENTIAL_TARGET_MAX);
}

enum fly_status credential_target_parse(const char *text, struct credential_target *out,
                                        struct fly_error *error)
{
    const char *at = text;
    const bool https = skip(&at, "https://");
    const bool ssh_url = !https && skip(&at, "ssh://");
    const bool scp = !https && !ssh_url && strchr(at, '@') != NULL;
    const char *user = at;

    *out = (struct credential_target){.kind = https            ? CREDENTIAL_GIT_TOKEN
                                              : ssh_url || scp ? CREDENTIAL_DEPLOY_KEY
                                                               : CREDENTIAL_REGISTRY};
    if (out->kind == CREDENTIAL_DEPLOY_KEY) {
        at += strspn(at, ALPHANUMERIC "._-");
        if (at == user || user[0] == '-' || !skip(&at, "@")) {
            return refuse_form(error);
        }
    }
    const int user_size = (int)(at - user);
    if (strlen(text) > CREDENTIAL_TARGET_MAX || !take_host(&at, out) ||
        (!scp && !take_port(&at, out)) || (*at != '\0' && !skip(&at, scp ? ":" : "/"))) {
        return refuse_form(error);
    }
    at += scp && *at == '/';
    size_t size = strlen(at);
    size -= size > 0 && at[size - 1] == '/';
    normalise_server(out);
    /* an image's name without a dot or port in its first part is on Docker Hub */
    const bool is_server = out->kind != CREDENTIAL_REGISTRY || out->port != 0 ||
                           strpbrk(out->host, ".:") != NULL || strcmp(out->host, "localhost") == 0;
    return is_server && is_plain_path(at, size, out->kind) &&
                   write_text(out, user, user_size, at, (int)size)
               ? FLY_OK
               : refuse_form(error);
}

bool credential_target_has_path(const struct credential_target *target)
{
    return target->text[target->server_size] != '\0';
}

bool credential_target_is_repository(const struct credential_target *target)
{
    const char *dot = strrchr(target->text + target->server_size, '.');

    return target->kind != CREDENTIAL_REGISTRY && dot != NULL && strcmp(dot, ".git") == 0;
}

static size_t size_without_suffix(const struct credential_target *target)
{
    return strlen(target->text) - (credential_target_is_repository(target) ? strlen(".git") : 0);
}

bool credential_target_covers(const struct credential_target *target,
                              const struct credential_target *address)
{
    const size_t size = size_without_suffix(target);

    return target->kind == address->kind && strncmp(target->text, address->text, size) == 0 &&
           (size == size_without_suffix(address) ||
            (!credential_target_is_repository(target) && address->text[size] == '/'));
}

/* --- values --- */

static bool has_controls(const char *text, const char *allowed)
{
    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++) {
        if ((*at < ' ' || *at == DELETE) && strchr(allowed, *at) == NULL) {
            return true;
        }
    }
    return false;
}

bool credential_key_fingerprint(const char *key, char out[static CREDENTIAL_FINGERPRINT_SIZE])
{
    const size_t type_size = strspn(key, LOWER "-@.");
    const size_t prefix_size = strlen(FINGERPRINT_PREFIX);
    uint8_t blob[CREDENTIAL_PUBLIC_KEY_MAX];
    uint8_t hash[crypto_hash_sha256_BYTES];
    size_t size = 0;

    if (type_size == 0 || key[type_size] != ' ' || strlen(key) > CREDENTIAL_PUBLIC_KEY_MAX ||
        has_controls(key, "")) {
        return false;
    }
    const char *encoded = key + type_size + 1;
    /* the blob begins with the type, after a length of four bytes */
    if (sodium_base642bin(blob, sizeof blob, encoded, strcspn(encoded, " "), NULL, &size, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0 ||
        size <= 4 + type_size || memcmp(blob + 4, key, type_size) != 0) {
        return false;
    }
    (void)crypto_hash_sha256(hash, blob, size);
    (void)snprintf(out, CREDENTIAL_FINGERPRINT_SIZE, "%s", FINGERPRINT_PREFIX);
    (void)sodium_bin2base64(out + prefix_size, CREDENTIAL_FINGERPRINT_SIZE - prefix_size, hash,
                            sizeof hash, sodium_base64_VARIANT_ORIGINAL_NO_PADDING);
    return true;
}

static bool is_host_key(const char *text)
{
    enum { FINGERPRINT_DIGITS = 43 };
    char fingerprint[CREDENTIAL_FINGERPRINT_SIZE];

    return skip(&text, FINGERPRINT_PREFIX) ? strlen(text) == FINGERPRINT_DIGITS &&
                                                 strspn(text, ALPHANUMERIC "+/") == strlen(text)
                                           : credential_key_fingerprint(text, fingerprint);
}

static enum fly_status check_key_request(const Fly__V1__SetCredentialRequest *q,
                                         struct fly_error *error)
{
    if (q->user[0] != '\0') {
        return INVALID("a deploy key takes its user from the address, as in git@github.com");
    }
    if (q->secret[0] != '\0' && strstr(q->secret, "PRIVATE KEY-----") == NULL) {
        return INVALID("the secret of an SSH address must be a private key");
    }
    if (q->secret[0] != '\0' && q->new_key) {
        return INVALID("either give a private key or ask for a new one");
    }
    return q->host_key[0] == '\0' || is_host_key(q->host_key)
               ? FLY_OK
               : INVALID("the host key must be a fingerprint (SHA256:…) or a public key "
                         "(ssh-ed25519 AAAA…)");
}

enum fly_status credential_request_check(const Fly__V1__SetCredentialRequest *request,
                                         struct credential_target *target, struct fly_error *error)
{
    if (credential_target_parse(request->target, target, error) != FLY_OK) {
        return FLY_INVALID_ARGUMENT;
    }
    const bool token = target->kind == CREDENTIAL_GIT_TOKEN;
    if (strlen(request->secret) > CREDENTIAL_SECRET_MAX) {
        return INVALID("the secret exceeds the limit of %d KiB", CREDENTIAL_SECRET_MAX >> 10);
    }
    if (has_controls(request->secret, token ? "" : "\t\r\n")) {
        return INVALID("the secret contains a control character%s", token ? " or line break" : "");
    }
    if (target->kind == CREDENTIAL_DEPLOY_KEY) {
        return check_key_request(request, error);
    }
    if (request->host_key[0] != '\0' || request->new_key) {
        return INVALID("a host key and a new key apply only to an SSH address");
    }
    if (strlen(request->user) > CREDENTIAL_USER_MAX || has_controls(request->user, "") ||
        strchr(request->user, ':') != NULL) {
        return INVALID("a user name has at most %d characters, and no colon or control character",
                       CREDENTIAL_USER_MAX);
    }
    if (!token && request->user[0] == '\0') {
        return INVALID("a registry login needs a user name; for a git host, begin the target with "
                       "https:// or git@");
    }
    return request->secret[0] != '\0' ? FLY_OK : INVALID("the password or token is empty");
}

enum fly_status credential_value_check(const Fly__V1__Credential *credential, const char *secret,
                                       struct credential_target *target, struct fly_error *error)
{
    Fly__V1__SetCredentialRequest request = FLY__V1__SET_CREDENTIAL_REQUEST__INIT;
    char fingerprint[CREDENTIAL_FINGERPRINT_SIZE];

    if (credential == NULL || secret[0] == '\0') {
        return INVALID("the credential is incomplete");
    }
    request.target = credential->target;
    request.user = credential->user;
    request.secret = (char *)(uintptr_t)secret;
    request.host_key = credential->host_key;
    if (credential_request_check(&request, target, error) != FLY_OK) {
        return FLY_INVALID_ARGUMENT;
    }
    const bool complete = target->kind != CREDENTIAL_DEPLOY_KEY
                              ? credential->public_key[0] == '\0'
                              : credential_key_fingerprint(credential->public_key, fingerprint) &&
                                    credential_key_fingerprint(credential->host_key, fingerprint);
    return complete && strcmp(target->text, credential->target) == 0
               ? FLY_OK
               : INVALID("the credential is incomplete");
}

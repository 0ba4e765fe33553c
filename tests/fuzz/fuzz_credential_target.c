/*
 * Two lines as a credential's target and as an address. What is accepted is canonical and safe in a
 * command line, and a credential reaches only its own server and the paths below its own.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/credential_target.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool parse(const char *text, struct credential_target *out)
{
    static const char safe[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                               "-._~+%/:@[]";
    struct credential_target again;
    struct fly_error error = {.text = ""};

    if (credential_target_parse(text, out, &error) != FLY_OK) {
        FLY_CHECK(error.status == FLY_INVALID_ARGUMENT && error.text[0] != '\0');
        return false;
    }
    const char *path = out->text + out->server_size;
    FLY_CHECK(out->text[strspn(out->text, safe)] == '\0' && out->text[0] != '-');
    FLY_CHECK(out->host[0] != '\0' && out->host[0] != '-' && out->port <= UINT16_MAX);
    FLY_CHECK(credential_target_has_path(out) ? path[0] == '/' : path[0] == '\0');
    for (const char *at = path; *at != '\0'; at += 1 + strcspn(at + 1, "/")) {
        FLY_CHECK(strspn(at + 1, ".") < strcspn(at + 1, "/"));
    }
    FLY_CHECK(credential_target_parse(out->text, &again, &error) == FLY_OK);
    FLY_CHECK(strcmp(again.text, out->text) == 0 && again.kind == out->kind &&
              again.server_size == out->server_size);
    FLY_CHECK(credential_target_covers(out, &again));
    return true;
}

static void check_covered(const struct credential_target *target,
                          const struct credential_target *address)
{
    const bool is_repository = credential_target_is_repository(target);
    const size_t size = strlen(target->text) - (is_repository ? strlen(".git") : 0);

    FLY_CHECK(target->kind == address->kind && target->port == address->port &&
              strcmp(target->host, address->host) == 0);
    FLY_CHECK(strncmp(target->text, address->text, size) == 0);
    const char *rest = address->text + size;
    FLY_CHECK(rest[0] == '\0' || (rest[0] == '/' && !is_repository) ||
              (strcmp(rest, ".git") == 0 && target->kind != CREDENTIAL_REGISTRY));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size > 0 ? (const char *)data : "", size);
    char fingerprint[CREDENTIAL_FINGERPRINT_SIZE];
    struct credential_target target;
    struct credential_target address;

    FLY_CHECK(text != NULL);
    char *second = text;
    (void)strsep(&second, "\n");
    if (credential_key_fingerprint(text, fingerprint)) {
        FLY_CHECK(strlen(fingerprint) == CREDENTIAL_FINGERPRINT_SIZE - 2);
    }
    if (parse(text, &target) && second != NULL && parse(second, &address) &&
        credential_target_covers(&target, &address)) {
        check_covered(&target, &address);
    }
    free(text);
    return 0;
}

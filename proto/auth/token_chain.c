#include "proto/auth/token_chain.h"

#include <stdio.h>
#include <string.h>

#include "proto/auth/token_json.h"
#include "proto/base/time.h"

enum { LIMITS = 3, HALF = 32 };

static bool read_limits(const struct token *link, struct token_limits *out)
{
    char scopes[TOKEN_SCOPES_TEXT_SIZE];
    char expires[FLY_TIME_TEXT_SIZE];
    struct token_json json;

    return link->footer_size == 0 && token_json_parse(link->payload, link->payload_size, &json) &&
           json.count == LIMITS &&
           token_json_get(&json, "scope", scopes, sizeof scopes) == TOKEN_JSON_FOUND &&
           token_json_get(&json, "exp", expires, sizeof expires) == TOKEN_JSON_FOUND &&
           token_json_get(&json, "region", out->region, sizeof out->region) == TOKEN_JSON_FOUND &&
           token_scopes_parse(scopes, ' ', &out->scopes) &&
           token_time_parse(expires, &out->expires_ms);
}

/* False: the link makes no sense behind those before it. */
static bool apply_last(struct token_chain *chain)
{
    static const uint8_t zero[HALF];
    struct token_claims *claims = &chain->claims;
    struct token_limits limits;

    if (memcmp(chain->links[chain->count - 2].signature + HALF, zero, HALF) != 0 ||
        !read_limits(&chain->links[chain->count - 1], &limits) ||
        (chain->region[0] != '\0' && strcmp(chain->region, limits.region) != 0)) {
        return false;
    }
    (void)fly_copy_string(chain->region, sizeof chain->region, limits.region);
    /* what an admin does is about the whole cluster */
    claims->scopes &= limits.scopes & ~(limits.region[0] != '\0' ? TOKEN_SCOPE_ADMIN : 0U);
    claims->expires_ms =
        limits.expires_ms < claims->expires_ms ? limits.expires_ms : claims->expires_ms;
    claims->renew_s = 0;
    return true;
}

enum fly_status token_chain_peek(const char *text, size_t size, struct token_chain *out,
                                 struct fly_error *error)
{
    out->region[0] = '\0';
    for (out->count = 1; out->count <= TOKEN_LINKS_MAX; out->count++) {
        const char *end = memchr(text, '~', size);
        const size_t length = end != NULL ? (size_t)(end - text) : size;
        struct token *link = &out->links[out->count - 1];
        enum fly_status status = token_peek(text, length, link, error);
        if (status == FLY_OK && out->count == 1) {
            status = token_claims_decode(link->payload, link->payload_size, &out->claims, error);
        } else if (status == FLY_OK && !apply_last(out)) {
            break;
        }
        if (status != FLY_OK || end == NULL) {
            return status;
        }
        text = end + 1;
        size -= length + 1;
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "token: narrowed with an unsupported restriction");
}

bool token_claims_peek(const char *text, struct token_claims *out)
{
    struct token_chain chain;

    if (token_chain_peek(text, strlen(text), &chain, NULL) != FLY_OK) {
        return false;
    }
    *out = chain.claims;
    return true;
}

bool token_chain_signed_by(const struct token_chain *chain, const struct token_public_key *issuer,
                           struct fly_bytes implicit)
{
    struct token_public_key key = *issuer;

    for (size_t i = 0; i + 1 < chain->count; i++) {
        if (!token_key_behind(&chain->links[i], &key, implicit, &key)) {
            return false;
        }
        implicit.size = 0;
    }
    return token_signed_by(&chain->links[chain->count - 1], &key, implicit);
}

enum fly_status token_chain_narrow(struct token_chain *chain, const struct token_limits *limits,
                                   char out[static TOKEN_TEXT_MAX + 1], struct fly_error *error)
{
    char scopes[TOKEN_SCOPES_TEXT_SIZE];
    char expires[FLY_TIME_TEXT_SIZE];
    size_t size = 0;

    if (chain->count == TOKEN_LINKS_MAX) {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "this token has already been narrowed %d times: use an earlier token in the chain",
            TOKEN_LINKS_MAX - 1);
    }
    struct token *link = &chain->links[chain->count++];
    token_scopes_format(limits->scopes, ' ', scopes);
    fly_time_format(limits->expires_ms, expires);
    link->footer_size = 0;
    link->payload_size = (size_t)snprintf((char *)link->payload, sizeof link->payload,
                                          "{\"scope\":\"%s\",\"exp\":\"%s\",\"region\":\"%s\"}",
                                          scopes, expires, limits->region);
    if (!token_sign_behind(link - 1, link) || !apply_last(chain)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "token: cannot be narrowed with these restrictions");
    }
    for (size_t i = 0; i < chain->count; i++) {
        const size_t length = token_encode(&chain->links[i], out + size, TOKEN_TEXT_MAX + 1 - size);
        if (length == 0) {
            return fly_error_set(error, FLY_FAILED_PRECONDITION,
                                 "the narrowed token would be longer than %d characters",
                                 TOKEN_TEXT_MAX);
        }
        size += length;
        out[size++] = i + 1 < chain->count ? '~' : '\0';
    }
    return FLY_OK;
}

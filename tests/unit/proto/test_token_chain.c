/* A narrowed token is good for what all its links leave, and nobody gets more out of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

#include "proto/auth/token_chain.h"

#define CLUSTER "0123456789abcdef0123456789abcdef"
#define BEGIN_MS INT64_C(1800000000000)
#define HOUR_MS INT64_C(3600000)

static const struct fly_bytes cluster = {(const uint8_t *)CLUSTER, sizeof CLUSTER - 1};
static const struct token_limits all = {TOKEN_SCOPE_ALL, BEGIN_MS + 1000 * HOUR_MS, ""};
static const struct token_limits little = {TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_ADMIN,
                                           BEGIN_MS + HOUR_MS, "SIN"};
static struct token_public_key issuer;
static char text[TOKEN_TEXT_MAX + 1];
static struct token_chain chain;

static bool good(void)
{
    return token_chain_peek(text, strlen(text), &chain, NULL) == FLY_OK &&
           token_chain_signed_by(&chain, &issuer, cluster);
}

static void issue(uint8_t key)
{
    const uint8_t seed[TOKEN_SEED_SIZE] = {key};
    const struct token_claims claims = {.subject = "ada",
                                        .id = "1",
                                        .scopes = TOKEN_SCOPE_ALL & ~TOKEN_SCOPE_EXEC,
                                        .issued_ms = BEGIN_MS,
                                        .not_before_ms = BEGIN_MS,
                                        .expires_ms = BEGIN_MS + 24 * HOUR_MS,
                                        .renew_s = 60};
    struct token_secret_key secret;

    token_secret_key_from_seed(seed, &secret);
    issuer = token_public_key_of(&secret);
    assert_int_equal(token_claims_sign(&claims, &secret, CLUSTER, text, NULL), FLY_OK);
    assert_true(good());
}

static void narrow(const struct token_limits *limits)
{
    assert_int_equal(token_chain_narrow(&chain, limits, text, NULL), FLY_OK);
    assert_true(good());
}

static void write_chain(void)
{
    size_t size = 0;

    for (size_t i = 0; i < chain.count; i++) {
        size += token_encode(&chain.links[i], text + size, sizeof text - size);
        text[size++] = i + 1 < chain.count ? '~' : '\0';
    }
}

static void limits_only_take_away(void **state)
{
    struct token_limits more = all;

    (void)state;
    (void)fly_copy_string(more.region, sizeof more.region, "SIN");
    for (uint8_t key = 0; key < 50; key++) {
        issue(key);
        narrow(&all);
        assert_int_equal(chain.claims.scopes, TOKEN_SCOPE_ALL & ~TOKEN_SCOPE_EXEC);
        assert_int_equal(chain.claims.expires_ms, BEGIN_MS + 24 * HOUR_MS);
        assert_int_equal(chain.claims.renew_s, 0);
        narrow(&little);
        narrow(&more);
        assert_int_equal(chain.claims.scopes, TOKEN_SCOPE_LAUNCH);
        assert_int_equal(chain.claims.expires_ms, BEGIN_MS + HOUR_MS);
        assert_string_equal(chain.region, "SIN");
        assert_string_equal(chain.claims.subject, "ada");
        assert_false(token_chain_signed_by(&chain, &issuer, (struct fly_bytes){cluster.data, 31}));
        assert_int_equal(token_chain_narrow(&chain, &more, text, NULL), FLY_FAILED_PRECONDITION);
    }
}

static void no_link_comes_off(void **state)
{
    (void)state;
    issue(1);
    narrow(&all);
    narrow(&little);
    const struct token_chain whole = chain;
    for (size_t count = 1; count < whole.count; count++) {
        chain = whole;
        chain.count = count;
        write_chain();
        assert_false(good());
    }
    chain = whole;
    chain.links[1] = chain.links[2];
    chain.count = 2;
    write_chain();
    assert_false(good());
}

static void no_character_changes(void **state)
{
    (void)state;
    issue(2);
    narrow(&little);
    for (size_t i = 0; text[i] != '\0'; i++) {
        const char was = text[i];
        text[i] = was == 'A' ? 'B' : 'A';
        assert_false(good());
        text[i] = was;
    }
}

static void a_holder_cannot_sign_for_more(void **state)
{
    static const char *const payloads[] = {
        "{\"scope\":\"launch\",\"exp\":\"2030-01-01T00:00:00Z\",\"region\":\"SIN\"}", /* good */
        "{\"scope\":\"launch\",\"exp\":\"2030-01-01T00:00:00Z\",\"region\":\"NRT\"}",
        "{\"scope\":\"launch\",\"exp\":\"2030-01-01T00:00:00Z\",\"region\":\"\"}",
        "{\"scope\":\"launch\",\"exp\":\"2030-01-01T00:00:00Z\",\"region\":\"SIN\",\"sub\":\"b\"}",
        "{\"scope\":\"launch\",\"exp\":\"2030-01-01T00:00:00Z\"}",
    };

    (void)state;
    for (size_t i = 0; i < sizeof payloads / sizeof payloads[0]; i++) {
        issue(3);
        narrow(&little);
        struct token *link = &chain.links[chain.count++];
        *link = (struct token){.payload_size = strlen(payloads[i])};
        memcpy(link->payload, payloads[i], link->payload_size);
        assert_true(token_sign_behind(link - 1, link));
        write_chain();
        assert_int_equal(good(), i == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(limits_only_take_away),
        cmocka_unit_test(no_link_comes_off),
        cmocka_unit_test(no_character_changes),
        cmocka_unit_test(a_holder_cannot_sign_for_more),
    };

    return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL) != 0;
}

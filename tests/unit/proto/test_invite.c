/* invite: one word for one invite; a typo is told from a text that is none; only the issuer seals.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/model/invite.h"

static struct token_secret_key issuer_of(uint8_t seed)
{
    struct token_secret_key key;
    uint8_t bytes[TOKEN_SEED_SIZE];

    memset(bytes, seed, sizeof bytes);
    token_secret_key_from_seed(bytes, &key);
    return key;
}

static void make(struct invite *invite, const char *edges)
{
    const struct token_secret_key issuer = issuer_of(7);

    *invite = (struct invite){.scopes = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_READ,
                              .expires_s = 1798137214,
                              .session_s = 86400,
                              .subject = "ada"};
    memset(invite->tls_ca_hash, 0xca, sizeof invite->tls_ca_hash);
    memset(invite->id, 0x1d, sizeof invite->id);
    assert_true(fly_copy_string(invite->edges, sizeof invite->edges, edges));
    invite_seal(invite, &issuer);
}

static void test_round_trip(void **state)
{
    const struct token_secret_key issuer = issuer_of(7);
    char longest[INVITE_EDGES_SIZE];
    char word[INVITE_TEXT_MAX];
    char pasted[INVITE_TEXT_MAX + 8];

    (void)state;
    memset(longest, 'e', sizeof longest - 1);
    longest[sizeof longest - 1] = '\0';
    const char *const edges[] = {"tls+tcp://10.0.0.1:7401", "a", longest};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(edges); i++) {
        struct invite invite;
        struct invite back;
        make(&invite, edges[i]);
        size_t size = invite_encode(&invite, word);
        assert_int_equal(size, strlen(word));
        assert_int_equal(invite_decode(word, &back, NULL), FLY_OK);
        assert_memory_equal(&invite, &back, sizeof back);
        assert_true(invite_sealed_by(&back, &issuer));
        /* as a mail breaks it */
        (void)snprintf(pasted, sizeof pasted, " %.20s\r\n %s\n", word, word + 20);
        assert_int_equal(invite_decode(pasted, &back, NULL), FLY_OK);
        assert_memory_equal(&invite, &back, sizeof back);
    }
}

static void test_typos(void **state)
{
    char word[INVITE_TEXT_MAX];
    struct invite invite;
    struct invite back;

    (void)state;
    make(&invite, "tls+tcp://10.0.0.1:7401");
    size_t size = invite_encode(&invite, word);
    for (size_t i = 0; i < size; i++) {
        char right = word[i];
        struct fly_error error = {.text = ""};
        word[i] = right == 'x' ? 'y' : 'x';
        assert_int_not_equal(invite_decode(word, &back, &error), FLY_OK);
        assert_true(error.text[0] != '\0');
        word[i] = '\0';
        assert_int_not_equal(invite_decode(word, &back, NULL), FLY_OK);
        word[i] = right;
    }
}

/* Whoever changes what an invite gives, or has another cluster's key, has no seal for it. */
static void test_seal(void **state)
{
    const struct token_secret_key issuer = issuer_of(7);
    const struct token_secret_key other = issuer_of(8);
    struct invite invite;

    (void)state;
    make(&invite, "a");
    assert_true(invite_sealed_by(&invite, &issuer));
    assert_false(invite_sealed_by(&invite, &other));
    for (size_t i = 0; i < sizeof invite.seal; i++) {
        invite.seal[i] ^= 1;
        assert_false(invite_sealed_by(&invite, &issuer));
        invite.seal[i] ^= 1;
    }
    struct invite more = invite;
    more.scopes |= TOKEN_SCOPE_ADMIN;
    assert_false(invite_sealed_by(&more, &issuer));
    more = invite;
    more.expires_s++;
    assert_false(invite_sealed_by(&more, &issuer));
    more = invite;
    more.session_s++;
    assert_false(invite_sealed_by(&more, &issuer));
    more = invite;
    more.subject[0] = 'b';
    assert_false(invite_sealed_by(&more, &issuer));
    more = invite;
    more.id[0]++;
    assert_false(invite_sealed_by(&more, &issuer));
}

static void test_words(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        enum fly_status status;
        const char *reason;
    } rows[] = {
        {"nothing", "", FLY_INVALID_ARGUMENT, "not an invite"},
        {"a join token", "fly-join-1.AAAA", FLY_INVALID_ARGUMENT, "not an invite"},
        {"only its name", "fly-invite-", FLY_INVALID_ARGUMENT, "truncated"},
        {"cut behind its head", "fly-invite-1.", FLY_INVALID_ARGUMENT, "truncated"},
        {"a newer one", "fly-invite-2.AWTl", FLY_UNIMPLEMENTED, "newer version"},
        {"no base64", "fly-invite-1.AW%l", FLY_INVALID_ARGUMENT, "mistyped"},
    };
    char text[4096];
    struct invite invite;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct fly_error error = {.text = ""};
        enum fly_status status = invite_decode(rows[i].text, &invite, &error);
        if (status != rows[i].status || strstr(error.text, rows[i].reason) == NULL) {
            fail_msg("%s: %s: %s", rows[i].what, fly_status_name(status), error.text);
        }
    }
    memset(text, 'A', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    memcpy(text, "fly-invite-1.", 13);
    assert_int_equal(invite_decode(text, &invite, NULL), FLY_INVALID_ARGUMENT);
}

/* Each invite is one key, which is at home in the root slice. */
static void test_key(void **state)
{
    struct invite invite;
    struct fly_key one;
    struct fly_key other;

    (void)state;
    make(&invite, "a");
    invite_key(&invite, &one);
    assert_false(key_minted(&one));
    assert_int_equal(key_home(&one, 42), 42);
    invite.id[7]++;
    invite_key(&invite, &other);
    assert_false(key_equal(&one, &other));
}

static void test_time_of_issue(void **state)
{
    static const int64_t lives_ms[] = {1, 999, 3600000, INVITE_LIFE_MAX_MS};
    static const uint32_t expiries_s[] = {1798137214, 2199023256 /* just after the stamp wraps */};
    struct invite invite;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(expiries_s); i++) {
        const int64_t expires_ms = (int64_t)expiries_s[i] * 1000;
        make(&invite, "a");
        invite.expires_s = expiries_s[i];
        assert_int_equal(invite_issued_ms(&invite), expires_ms - INVITE_LIFE_MAX_MS);
        for (size_t k = 0; k < FLY_ARRAY_COUNT(lives_ms); k++) {
            invite_stamp(&invite, expires_ms - lives_ms[k]);
            assert_int_equal(invite_issued_ms(&invite), expires_ms - lives_ms[k]);
            assert_int_equal(invite.id[INVITE_ID_SIZE - 1], 0x1d);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_round_trip), cmocka_unit_test(test_typos),
        cmocka_unit_test(test_seal),       cmocka_unit_test(test_words),
        cmocka_unit_test(test_key),        cmocka_unit_test(test_time_of_issue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Tests of sessions: against a plain list under random calls and restarts, and the limit of failed
 * attempts against a bucket that is emptied by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dash/http/signin.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"

static const uint8_t key[DASH_SESSION_KEY_SIZE] = {7};
static const uint8_t address_key[TOKEN_HASH_KEY_SIZE] = {8};

static struct signin *table;

static struct signin *table_make(const uint8_t *with)
{
    void *memory = calloc(1, signin_size());
    FLY_CHECK(memory != NULL);
    return signin_init(memory, with, address_key);
}

static void table_free(struct signin *t)
{
    signin_fini(t);
    free(t);
}

static int setup(void **state)
{
    (void)state;
    table = table_make(key);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    table_free(table);
    return 0;
}

/* The same table in the next process. */
static void restart(void)
{
    static uint8_t bytes[DASH_ENDED_SIZE_MAX];
    size_t size = signin_encode(table, bytes);
    table_free(table);
    table = table_make(key);
    assert_true(signin_decode(table, (struct fly_bytes){bytes, size}));
}

static void begin(uint64_t number, const char *token, int64_t now_ms,
                  char cookie[static SIGNIN_COOKIE_SIZE])
{
    uint8_t random[SIGNIN_RANDOM_SIZE] = {0};
    memcpy(random, &number, sizeof number);
    signin_begin(table, token, strlen(token), now_ms, random, cookie);
}

static bool there(const char *cookie)
{
    struct signin_session found;
    return signin_find(table, cookie, strlen(cookie), &found);
}

static void end(const char *cookie, int64_t token_ends_ms, int64_t now_ms)
{
    struct signin_session found;
    assert_true(signin_find(table, cookie, strlen(cookie), &found));
    signin_end(table, found.id, token_ends_ms, now_ms);
}

static void test_life(void **state)
{
    (void)state;
    char cookie[SIGNIN_COOKIE_SIZE];
    char other[SIGNIN_COOKIE_SIZE];
    struct signin_session found;
    begin(1, "v4.public.a", 1000, cookie);
    begin(2, "v4.public.a", 1000, other);
    assert_true(signin_find(table, cookie, strlen(cookie), &found));
    assert_string_equal(found.token, "v4.public.a");
    assert_int_equal(found.token_size, 11);
    restart();
    assert_true(there(cookie));
    end(cookie, 5000, 2000);
    signin_end(table, found.id, 5000, 2000); /* twice does no harm */
    assert_false(there(cookie));
    restart();
    assert_false(there(cookie));
    assert_true(there(other));
}

static void test_all_cookies_of_a_session_end_together(void **state)
{
    (void)state;
    static char longest[TOKEN_TEXT_MAX];
    char first[SIGNIN_COOKIE_SIZE];
    char later[2][SIGNIN_COOKIE_SIZE];
    char other[SIGNIN_COOKIE_SIZE];
    struct signin_session found;
    memset(longest, 'x', sizeof longest);
    begin(1, "v4.public.a", 1000, first);
    begin(2, "v4.public.a", 1000, other);
    assert_true(signin_find(table, first, strlen(first), &found));
    assert_false(found.continued || found.remembered);
    for (uint8_t i = 0; i < 2; i++) {
        const uint8_t nonce[SIGNIN_NONCE_SIZE] = {i};
        signin_continue(table, found.id, i == 1, longest, sizeof longest, nonce, later[i]);
        assert_true(signin_find(table, later[i], strlen(later[i]), &found));
        assert_int_equal(found.remembered, i == 1);
        assert_int_equal(found.token_size, sizeof longest);
    }
    for (size_t i = 0; i < 80; i++) { /* the id, the flag and the nonce are sealed too */
        const char was = later[0][i];
        later[0][i] = was == 'Q' ? 'A' : 'Q';
        assert_false(there(later[0]));
        later[0][i] = was;
    }
    end(later[1], 5000, 2000);
    restart();
    assert_false(there(first) || there(later[0]) || there(later[1]));
    assert_true(there(other));
}

static void test_longest_token(void **state)
{
    (void)state;
    char token[TOKEN_TEXT_MAX + 1];
    char cookie[SIGNIN_COOKIE_SIZE];
    struct signin_session found;
    memset(token, 'x', TOKEN_TEXT_MAX);
    token[TOKEN_TEXT_MAX] = '\0';
    begin(1, token, 1000, cookie);
    assert_true(signin_find(table, cookie, strlen(cookie), &found));
    assert_string_equal(found.token, token);
}

static void test_what_is_no_session(void **state)
{
    (void)state;
    static const uint8_t other_key[DASH_SESSION_KEY_SIZE] = {9};
    char cookie[SIGNIN_COOKIE_SIZE];
    char other[SIGNIN_COOKIE_SIZE];
    struct signin_session found;
    begin(1, "token", 1000, cookie);
    for (size_t size = 0; size < strlen(cookie); size++) {
        assert_false(signin_find(table, cookie, size, &found));
        memcpy(other, cookie, sizeof other);
        other[size] = other[size] == 'A' ? 'B' : 'A';
        assert_false(there(other));
    }
    assert_true(there(cookie));
    table_free(table);
    table = table_make(other_key);
    assert_false(there(cookie));
}

/* Each that was signed out stays so, and the oldest of them take those before them along. */
static void test_full(void **state)
{
    (void)state;
    enum { ALL = SIGNIN_ENDED_MAX + 10 };
    static char cookies[ALL + 1][SIGNIN_COOKIE_SIZE];
    char before[SIGNIN_COOKIE_SIZE];
    begin(1, "t", 1, before);
    for (uint32_t i = 0; i <= ALL; i++) {
        begin(i, "t", 2 + i, cookies[i]);
    }
    for (uint32_t i = 0; i < ALL; i++) {
        assert_int_equal(there(before), i <= SIGNIN_ENDED_MAX);
        end(cookies[i], INT64_MAX, 1000000);
    }
    restart();
    for (uint32_t i = 0; i < ALL; i++) {
        assert_false(there(cookies[i]));
    }
    assert_true(there(cookies[ALL]));
}

/* What was signed out makes room when its token has ended anyway. */
static void test_old_ones_make_room(void **state)
{
    (void)state;
    static const int64_t day_ms = 24 * 60 * 60 * 1000;
    char before[SIGNIN_COOKIE_SIZE];
    char cookie[SIGNIN_COOKIE_SIZE];
    begin(1, "t", 1, before);
    for (uint32_t i = 0; i < 3 * SIGNIN_ENDED_MAX; i++) {
        int64_t now_ms = 2 + i * day_ms / 1000;
        begin(i, "t", now_ms, cookie);
        end(cookie, now_ms + 1000, now_ms);
    }
    assert_true(there(before));
}

/* Whatever the clock says: who signs in is in. */
static void test_all_out(void **state)
{
    (void)state;
    char cookie[SIGNIN_COOKIE_SIZE];
    char other[SIGNIN_COOKIE_SIZE];
    begin(UINT64_MAX, "t", 5000, cookie);
    signin_end_all(table, 5000);
    assert_false(there(cookie));
    begin(0, "t", 3000, other);
    assert_true(there(other));
    restart();
    assert_false(there(cookie));
    assert_true(there(other));
}

static void test_damaged(void **state)
{
    (void)state;
    static uint8_t bytes[DASH_ENDED_SIZE_MAX];
    char cookies[3][SIGNIN_COOKIE_SIZE];
    for (uint32_t i = 0; i < 3; i++) {
        begin(i, "t", 1000 + i, cookies[i]);
    }
    end(cookies[1], 5000, 2000);
    end(cookies[2], 5000, 2000);
    size_t size = signin_encode(table, bytes);
    for (size_t cut = 0; cut < size; cut++) {
        bool whole = cut > 8 && (cut - 8) % 32 == 0; /* it ends behind a record */
        assert_int_equal(signin_decode(table, (struct fly_bytes){bytes, cut}), whole);
        assert_true(there(cookies[0]));
    }
    memcpy(bytes + 8 + 64, bytes + 8 + 32, 32); /* one twice */
    assert_false(signin_decode(table, (struct fly_bytes){bytes, size}));
    bytes[6]++; /* another version */
    assert_false(signin_decode(table, (struct fly_bytes){bytes, 8 + 32}));
    assert_true(there(cookies[1]));
}

/* --- against a plain list --- */

enum { PLAIN_MAX = 400, STEPS = 20000 };

struct plain {
    char cookie[SIGNIN_COOKIE_SIZE];
    char token[24];
    bool there;
};

static void test_random_calls(void **state)
{
    (void)state;
    static struct plain plain[PLAIN_MAX];
    struct fly_rng rng;
    fly_rng_seed(&rng, 42);
    int64_t now_ms = 0;
    for (uint32_t step = 0; step < STEPS; step++) {
        now_ms += (int64_t)fly_rng_below(&rng, 20);
        struct plain *p = &plain[fly_rng_below(&rng, PLAIN_MAX)];
        struct signin_session found;
        uint64_t what = fly_rng_below(&rng, 10);
        if (what < 3 && !p->there) {
            snprintf(p->token, sizeof p->token, "token-%u", step);
            p->there = true;
            begin(fly_rng_next(&rng), p->token, now_ms, p->cookie);
        } else if (what < 8 && p->cookie[0] != '\0') {
            assert_int_equal(signin_find(table, p->cookie, strlen(p->cookie), &found), p->there);
            assert_true(!p->there || strcmp(found.token, p->token) == 0);
        } else if (what == 8 && p->there) {
            end(p->cookie, INT64_MAX, now_ms);
            p->there = false;
        } else if (step % 100 == 0) {
            restart();
        }
    }
}

/* --- attempts --- */

static void test_failures(void **state)
{
    (void)state;
    int64_t wait_ms = 0;
    for (int i = 0; i < SIGNIN_FAILURES_A_MINUTE; i++) {
        assert_true(signin_may_try(table, 9, 1000, &wait_ms));
        signin_failed(table, 9, 1000);
    }
    assert_false(signin_may_try(table, 9, 1000, &wait_ms));
    assert_int_equal(wait_ms, 3000);
    assert_true(signin_may_try(table, 8, 1000, &wait_ms)); /* another address */
    assert_false(signin_may_try(table, 9, 3999, &wait_ms));
    assert_true(signin_may_try(table, 9, 4000, &wait_ms));
    signin_failed(table, 9, 4000);
    assert_false(signin_may_try(table, 9, 4000, &wait_ms));
    assert_true(signin_may_try(table, 9, 64000, &wait_ms));
}

/* A bucket that one failure fills by one and that loses one in three seconds. */
static void test_failures_like_a_bucket(void **state)
{
    (void)state;
    struct fly_rng rng;
    fly_rng_seed(&rng, 43);
    int64_t now_ms = 1;
    int64_t owed_ms[4] = {0};
    for (int step = 0; step < 5000; step++) {
        int64_t passed_ms = (int64_t)fly_rng_below(&rng, 1500);
        now_ms += passed_ms;
        for (int i = 0; i < 4; i++) {
            owed_ms[i] = owed_ms[i] > passed_ms ? owed_ms[i] - passed_ms : 0;
        }
        uint64_t address = fly_rng_below(&rng, 4);
        int64_t wait_ms = 0;
        bool may = owed_ms[address] <= (SIGNIN_FAILURES_A_MINUTE - 1) * 3000;
        assert_int_equal(signin_may_try(table, address, now_ms, &wait_ms), may);
        if (may) {
            assert_int_equal(wait_ms, 0);
            signin_failed(table, address, now_ms);
            owed_ms[address] += 3000;
        } else {
            assert_int_equal(wait_ms, owed_ms[address] - (SIGNIN_FAILURES_A_MINUTE - 1) * 3000);
        }
    }
}

/* However many addresses fail, one that fails now is counted. */
static void test_many_addresses(void **state)
{
    (void)state;
    int64_t wait_ms = 0;
    for (uint64_t i = 0; i < 20000; i++) {
        signin_failed(table, 1000 + i, 1000);
    }
    for (int i = 0; i < SIGNIN_FAILURES_A_MINUTE; i++) {
        signin_failed(table, 5, 1000);
    }
    assert_false(signin_may_try(table, 5, 1000, &wait_ms));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_life, setup, teardown),
        cmocka_unit_test_setup_teardown(test_all_cookies_of_a_session_end_together, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_longest_token, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_is_no_session, setup, teardown),
        cmocka_unit_test_setup_teardown(test_full, setup, teardown),
        cmocka_unit_test_setup_teardown(test_old_ones_make_room, setup, teardown),
        cmocka_unit_test_setup_teardown(test_all_out, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damaged, setup, teardown),
        cmocka_unit_test_setup_teardown(test_random_calls, setup, teardown),
        cmocka_unit_test_setup_teardown(test_failures, setup, teardown),
        cmocka_unit_test_setup_teardown(test_failures_like_a_bucket, setup, teardown),
        cmocka_unit_test_setup_teardown(test_many_addresses, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

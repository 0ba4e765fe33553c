/* Which texts contain a secret, and which former secrets a release remembers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/release/secrecy.h"
#include "proto/model/container/env_names.h"

#define TEXT(text) ((char *)(uintptr_t)(text))

/* A release of one process with a variable, a secret and the record. */
struct release {
    Fly__V1__Variable variables[3];
    Fly__V1__Variable *list[3];
    char secret[64];
    char record[16 << 10];
    struct secrecy_env env;
};

static void make(struct release *r, const char *variable, const char *secret, const char *record)
{
    const char *const names[] = {"URL", "KEY", ENV_SECRETS_RECORD};
    const char *const values[] = {variable, r->secret, r->record};

    (void)snprintf(r->secret, sizeof r->secret, "%s", secret);
    (void)snprintf(r->record, sizeof r->record, "%s", record);
    for (size_t i = 0; i < 3; i++) {
        fly__v1__variable__init(&r->variables[i]);
        r->variables[i].name = TEXT(names[i]);
        r->variables[i].value = TEXT(values[i]);
        r->variables[i].secret = i > 0;
        r->list[i] = &r->variables[i];
    }
    r->env = (struct secrecy_env){r->list, 3};
}

/* Replaces the release with the next one. */
static void change(struct release *r, const char *variable, const char *secret, bool publishes)
{
    static struct release next;

    make(&next, variable, secret, "{}");
    json_t *record = json_pack("{s:o}", SECRECY_FORMER,
                               secrecy_former((struct secrecy_release){&r->env, 1},
                                              (struct secrecy_release){&next.env, 1}, publishes));
    char *text = json_dumps(record, JSON_COMPACT);
    make(r, variable, secret, text);
    free(text);
    json_decref(record);
}

static void test_present_and_former_secrets_are_found_anywhere(void **state)
{
    static const struct {
        const char *secret;
        const char *text;
        bool reveals;
    } rows[] = {
        {"hunter2", "hunter2", true},
        {"hunter2", "hunter2@db", true},
        {"hunter2", "pg://ada:hunter2", true},
        {"hunter2", "pg://ada:2hunter@db", false},
        {"hunter2", "hunter", false},
        {"true", "it is true", false},
        {"it's mine", "run 'it'\\''s mine'", true},
        {"p\xc3\xa4ssw\xffrt", "x p\xc3\xa4ssw\xffrt x", true},
    };
    static struct release r;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        make(&r, "", rows[i].secret, "{}");
        assert_int_equal(secrecy_reveals(r.env, rows[i].text), rows[i].reveals);
        change(&r, "", "another one", true);
        assert_int_equal(secrecy_reveals(r.env, rows[i].text), rows[i].reveals);
        assert_null(strstr(r.record, rows[i].secret));
    }
}

static void test_secrets_of_removed_and_new_services_count(void **state)
{
    static struct release r;

    (void)state;
    make(&r, "", "",
         "{\"defaults\":{\"A\":[\"default-secret\",true],\"B\":[\"plain-value\",false]},"
         "\"removed\":{\"db\":{\"variables\":{\"C\":[\"removed-secret\",true]}}}}");
    assert_true(secrecy_reveals(r.env, "a default-secret"));
    assert_true(secrecy_reveals(r.env, "a removed-secret"));
    assert_false(secrecy_reveals(r.env, "a plain-value"));
}

static void test_rotations_do_not_uncover_a_variable(void **state)
{
    static struct release r;
    char secret[32];

    (void)state;
    make(&r, "pg://ada:hunter2@db", "hunter2", "{}");
    for (int i = 0; i < SECRECY_FORMER_MAX + 2; i++) {
        (void)snprintf(secret, sizeof secret, "token-%04d", i);
        change(&r, "pg://ada:hunter2@db", secret, true);
    }
    assert_true(secrecy_reveals(r.env, "pg://ada:hunter2@db"));
    assert_true(secrecy_reveals(r.env, "token-0001"));
    assert_false(secrecy_reveals(r.env, "token-0000"));
}

static void test_only_a_newly_set_variable_publishes_a_former_secret(void **state)
{
    static struct release r;

    (void)state;
    make(&r, "production", "production", "{}");
    change(&r, "production", "", true);
    assert_true(secrecy_reveals(r.env, "production"));
    change(&r, "staging", "", true);
    change(&r, "production", "", false);
    assert_true(secrecy_reveals(r.env, "production"));
    change(&r, "staging", "", true);
    change(&r, "production", "", true);
    assert_false(secrecy_reveals(r.env, "production"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_present_and_former_secrets_are_found_anywhere),
        cmocka_unit_test(test_secrets_of_removed_and_new_services_count),
        cmocka_unit_test(test_rotations_do_not_uncover_a_variable),
        cmocka_unit_test(test_only_a_newly_set_variable_publishes_a_former_secret),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

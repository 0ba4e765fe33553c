/* The autospawner's token as people save it: read, or a reason not to start. Tokens are words:
 * dash_fixture.h. */
#include "tests/unit/support/dash_fixture.h"

#include "proto/auth/token.h"

static void test_forms(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        const char *why; /* NULL: it starts */
    } rows[] = {
        {"as it was made", "good\n", NULL},
        {"by itself", "good", NULL},
        {"from Windows", "good\r\n", NULL},
        {"a blank line first", "\n\ngood\n", NULL},
        {"blanks around", " \tgood \n", NULL},
        {"a byte order mark", "\xef\xbb\xbfgood\n", NULL},
        {"broken over two lines", "go\nod\n", NULL},
        {"quoted", "\"good\"\n", NULL},
        {"an assignment", "FLYRPC_TOKEN=good\n", NULL},
        {"an exported one", "export FLYRPC_TOKEN='good'\n", NULL},
        {"no file", NULL, "the token is empty"},
        {"nothing", "", "the token is empty"},
        {"blank lines", "\n \n", "the token is empty"},
        {"an empty assignment", "FLYRPC_TOKEN=\n", "the token is empty"},
        {"something else", "-----BEGIN CERTIFICATE-----\n", "no token of ours"},
        {"two tokens", "good\ngood\n", "no token of ours"},
        {"without the scope", "plain\n", "lacks the launch scope"},
        {"expired since: a node comes back all the same", "old\n", NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct dash_config config = fixture_config();
        struct fly_error error = {.text = ""};
        struct dash *dash = NULL;
        config.autospawn = "AMS";
        config.autospawn_token = rows[i].text;
        config.autospawn_file = "/etc/spawn";
        enum fly_status status = dash_create(&dash, &config, &error);
        dash_destroy(dash);
        if (rows[i].why == NULL
                ? status != FLY_OK
                : status != FLY_INVALID_ARGUMENT || strstr(error.text, rows[i].why) == NULL ||
                      strstr(error.text, "/etc/spawn") == NULL) {
            fail_msg("%s: %s", rows[i].what, error.text);
        }
    }
}

/* 2,049 characters are not cut to a token that is one. */
static void test_long(void **state)
{
    static char text[TOKEN_TEXT_MAX + 2];
    struct dash_config config = fixture_config();
    struct fly_error error = {.text = ""};
    struct dash *dash = NULL;

    (void)state;
    memset(text, 'x', sizeof text - 1);
    config.autospawn = "AMS";
    config.autospawn_token = text;
    assert_int_equal(dash_create(&dash, &config, &error), FLY_INVALID_ARGUMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_forms),
        cmocka_unit_test(test_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The causes of a failed start that a deploy reads from a replica's log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/deploy/rollout/log_signs.h"
#include "proto/base/check.h"

static void test_lines(void **state)
{
    static const struct {
        const char *line;
        const char *server;
        bool check_command_failed;
    } rows[] = {
        {"Error: connect ECONNREFUSED 127.0.0.1:6379", "Redis", false},
        {"connect ECONNREFUSED ::1:27017", "MongoDB", false},
        {"server at \"localhost\", port 5432 failed: Connection refused", "PostgreSQL", false},
        {"connect ECONNREFUSED 127.0.0.1:63790", "", false},
        {"connect ECONNREFUSED 192.0.2.1:6379", "", false},
        {"connected to localhost:6379", "", false},
        {"health check command exited with 2: [: missing ]", "", true},
        {"health check command timed out", "", true},
        {"health check got no response", "", false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct log_signs signs = {0};
        log_signs_add_line(&signs, rows[i].line);
        log_signs_add_line(&signs, "a later line");
        assert_string_equal(signs.missing != NULL ? signs.missing->name : "", rows[i].server);
        assert_int_equal(signs.check_command_failed, rows[i].check_command_failed);
    }
}

static void test_old_driver(void **state)
{
    struct log_signs signs = {0};

    (void)state;
    log_signs_add_line(&signs, "connect ECONNREFUSED ::1:27017");
    assert_non_null(strstr(signs.missing->service, "mongo:7"));
    log_signs_add_line(&signs, "failed to connect to server [localhost:27017]: ECONNREFUSED");
    log_signs_add_line(&signs, "connect ECONNREFUSED ::1:27017");
    assert_non_null(strstr(signs.missing->service, "mongo:4.4"));
}

static void test_hints(void **state)
{
    static const char *const rows[][2] = {
        {"PHP Fatal error:  Uncaught Error: Call to undefined function each() in", "PHP 7.4"},
        {"PHP Fatal error:  Uncaught Error: Call to undefined function each_row()", "no hint"},
        {"Unsupported version of Node.js: v20.20.2", "engines.node"},
        {"[autoindex:error] AH01276: Cannot serve directory /var/www/html/: No", "no index page"},
        {"[error] 7#7: *1 directory index of \"/srv/\" is forbidden, client", "no index page"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct log_signs signs = {0};
        log_signs_add_line(&signs, rows[i][0]);
        assert_non_null(strstr(signs.hint != NULL ? signs.hint : "no hint", rows[i][1]));
    }
}

static void test_variables(void **state)
{
    static const char *const rows[][2] = {
        {"FATAL: JWT_SECRET or OTHER_KEY is not set", "JWT_SECRET"},
        {"KeyError: 'S3_URL'", "S3_URL"},
        {"Missing variable API_KEY", "API_KEY"},
        {"ERR_PNPM_NO_SCRIPT Missing script", ""},
        {"NODE_ENV is production", ""},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct log_signs signs = {0};
        log_signs_add_line(&signs, rows[i][0]);
        assert_string_equal(signs.variable, rows[i][1]);
    }
}

static void test_listed_variable(void **state)
{
    struct log_signs signs = {0};

    (void)state;
    log_signs_add_line(&signs, "Missing environment variables:");
    log_signs_add_line(&signs, "  \033[34mJWT_SECRET\033[0m: undefined");
    assert_string_equal(signs.variable, "JWT_SECRET");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines), cmocka_unit_test(test_old_driver),
        cmocka_unit_test(test_hints), cmocka_unit_test(test_variables),
        cmocka_unit_test(test_listed_variable)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

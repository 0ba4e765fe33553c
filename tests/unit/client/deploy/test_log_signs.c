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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lines)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

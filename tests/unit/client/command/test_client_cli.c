/*
 * The program flyrpc against a scripted edge: what it prints and exits with when the outcome of a
 * launch is not known, and that the command it prints settles it.
 */
#include "tests/unit/support/edge_fixture.h"

#include "tests/unit/support/flyrpc_fixture.h"

#include <jansson.h>
#include <stdlib.h>

#include "client/cli/command.h"

/* Silent once, then OK: 75 and a command; the command, pasted: 0 and the same key. */
static void test_unknown_then_settled(void **state)
{
    static const struct act acts[] = {{.kind = ACT_SILENT}, {.kind = ACT_OK}};
    static struct edge edge;
    char output[OUTPUT_SIZE];
    char command[512];
    char key[FLY_KEY_TEXT_SIZE];

    (void)state;
    edge_start(&edge, acts, FLY_ARRAY_COUNT(acts));
    int code =
        flyrpc(edge.url, "flyrpc launch --region sin --memory 6 --cores 4 --timeout 2s", output);
    if (code != 75) {
        fail_msg("exit code %d (is flyrpc built?): %s", code, output);
    }
    assert_non_null(strstr(output, "the outcome is not known"));
    const char *line = strstr(output, "  flyrpc launch --region SIN --memory 6 --cores 4 ");
    assert_non_null(line);
    (void)snprintf(command, sizeof command, "%.*s", (int)strcspn(line, "\n"), line);
    (void)pthread_mutex_lock(&edge.lock);
    assert_int_equal(edge.at, 1);
    key_format(&edge.keys[0], key);
    (void)pthread_mutex_unlock(&edge.lock);
    assert_non_null(strstr(command, key));

    assert_int_equal(flyrpc(edge.url, command, output), 0);
    assert_non_null(strstr(output, "0123456789ab"));
    (void)pthread_mutex_lock(&edge.lock);
    assert_int_equal(edge.at, 2);
    assert_true(key_equal(&edge.keys[0], &edge.keys[1]));
    (void)pthread_mutex_unlock(&edge.lock);
    edge_stop(&edge);
}

static void test_json_says_it_too(void **state)
{
    static const struct act acts[] = {
        {.kind = ACT_REFUSE,
         .status = FLY_UNAVAILABLE,
         .reason = R(OUTCOME_UNKNOWN),
         .retryable = true},
    };
    static struct edge edge;
    char output[OUTPUT_SIZE];

    (void)state;
    edge_start(&edge, acts, FLY_ARRAY_COUNT(acts));
    assert_int_equal(flyrpc(edge.url,
                            "flyrpc launch --json --region SIN --memory 6 --cores 4 --key order-1 "
                            "--timeout 2s 2>/dev/null",
                            output),
                     75);
    json_t *root = json_loads(output, JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(root);
    json_t *error = json_object_get(root, "error");
    assert_string_equal(json_string_value(json_object_get(error, "reason")), "OUTCOME_UNKNOWN");
    assert_true(json_is_true(json_object_get(error, "retryable")));
    json_decref(root);
    edge_stop(&edge);
}

static void expect_timeouts(const char *variable, char *option, int64_t call_ms, int64_t given_ms,
                            int64_t total_ms)
{
    static const struct command_spec spec = {.name = "flyrpc test"};
    static struct command command;
    char words[][32] = {"test", "--addr=127.0.0.1:1", "--token=t"}; /* nothing connects */
    char *argv[] = {words[0], words[1], words[2], option, NULL};

    assert_int_equal(setenv("FLYRPC_TIMEOUT", variable, 1), 0);
    command_begin(&command, &spec, option != NULL ? 4 : 3, argv);
    assert_int_equal(unsetenv("FLYRPC_TIMEOUT"), 0);
    command_limit(&command);
    assert_int_equal(command.timeout_ms, call_ms);
    assert_int_equal(command.timeout_given_ms, given_ms);
    assert_int_equal(command.session.limits.time_ms, total_ms);
    session_fini(&command.session);
}

static void test_timeout_variable(void **state)
{
    static struct edge edge;
    char option[] = "--timeout=2s";
    char output[OUTPUT_SIZE];

    (void)state;
    expect_timeouts("", NULL, 5000, 0, 60000);
    expect_timeouts("30s", NULL, 30000, 0, 60000);
    expect_timeouts("2m", NULL, 120000, 0, 120000);
    expect_timeouts("30s", option, 2000, 2000, 2000);
    edge_start(&edge, NULL, 0);
    assert_int_equal(flyrpc(edge.url, "FLYRPC_TIMEOUT=2h flyrpc regions", output), 64);
    assert_non_null(strstr(output, "FLYRPC_TIMEOUT: invalid duration '2h': must be at most 1h"));
    edge_stop(&edge);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unknown_then_settled),
        cmocka_unit_test(test_json_says_it_too),
        cmocka_unit_test(test_timeout_variable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

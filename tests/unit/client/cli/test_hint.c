/* A failure's fields choose the hint that suits the running command. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/command.h"
#include "client/cli/hint.h"
#include "client/lib/advice.h"
#include "proto/base/bytes.h"

static const char *const options[] = {"memory", "region", "disk"};

#define NONSENSE "xyzzy --disk, or --plugh; with the same key"

static void check_advice(const char *setting, const char *expected)
{
    struct failure failure = {.hint = NONSENSE};

    assert_true(fly_copy_string(failure.advice.setting, sizeof failure.advice.setting, setting));
    hint_word_advice(&failure);
    assert_string_equal(failure.hint, expected);
}

static void test_advice(void **state)
{
    (void)state;
    hint_set_options(options, 2);
    check_advice("", NONSENSE);
    check_advice("of-a-newer-node", NONSENSE);
    check_advice("allow-downtime", "free capacity first");
    check_advice("disk", "free disk space on the host, or deploy the app with a smaller disk");
    hint_set_options(options, 3);
    check_advice("disk", NONSENSE);
}

static void test_launch_key(void **state)
{
    struct failure failure = {.reason = FLY__V1__REASON__REASON_REGION_FULL, .hint = NONSENSE};

    (void)state;
    hint_omit_launch_key(&failure);
    assert_string_equal(failure.hint, NONSENSE);
    failure.reason = FLY__V1__REASON__REASON_OUTCOME_UNKNOWN;
    hint_omit_launch_key(&failure);
    assert_string_equal(failure.hint, "try again");
}

static void test_prefix(void **state)
{
    (void)state;
    hint_set_options(options, 2);
    assert_string_equal(hint_skip_prefix("--dir: too large"), "too large");
    assert_string_equal(hint_skip_prefix("--memory: too large"), "--memory: too large");
    assert_string_equal(hint_skip_prefix("--dir"), "--dir");
}

/* The command that deploys a push has none of a deploy's options. */
static void test_push(void **state)
{
    static const struct command command = {.name = "push"};
    static const struct failure failure = {
        .status = FLY_INTERNAL,
        .hint = "nonsense --none",
        .advice = {"publish", "OTHER:PORT", "publish another port with"}};
    FILE *file = tmpfile();
    const int saved = dup(STDERR_FILENO);
    char text[512] = "";

    (void)state;
    assert_non_null(file);
    hint_set_options(options, 0);
    advice_set_entrance(ADVICE_PUSH);
    assert_int_equal(dup2(fileno(file), STDERR_FILENO), STDERR_FILENO);
    (void)command_fail(&command, &failure);
    assert_int_equal(dup2(saved, STDERR_FILENO), STDERR_FILENO);
    assert_true(pread(fileno(file), text, sizeof text - 1, 0) > 0);
    assert_non_null(strstr(
        text,
        "publish another port with `publish = [\"OTHER:PORT\"]` at the top of flylight.toml\n"));
    assert_int_equal(close(saved), 0);
    assert_int_equal(fclose(file), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_advice),
                                       cmocka_unit_test(test_launch_key),
                                       cmocka_unit_test(test_prefix), cmocka_unit_test(test_push)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

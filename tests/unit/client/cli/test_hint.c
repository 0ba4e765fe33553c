/* Hints keep only the clauses that apply to the running command. */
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

static const char *const options[] = {"memory", "region", "key"};

static void check_fit(const char *hint, const char *expected)
{
    char text[128];

    assert_true(fly_copy_string(text, sizeof text, hint));
    hint_fit(text);
    assert_string_equal(text, expected);
}

static void test_clauses(void **state)
{
    (void)state;
    hint_set_options(options, 2);
    check_fit("", "");
    check_fit("use --name", "");
    check_fit("use --mem", "");
    check_fit("use --memory, or --region", "use --memory, or --region");
    check_fit("request fewer, or use --partial", "request fewer");
    check_fit("--disk 1, or free space", "free space");
    check_fit("wait; use --disk, or use --region", "wait, or use --region");
    check_fit("run `flynode run --host`; use --host", "run `flynode run --host`");
    check_fit("destroy a--b, or put it after --", "destroy a--b, or put it after --");
    check_fit("try again with the same key", "try again");
    hint_set_options(options, 3);
    check_fit("try again with the same key", "try again with the same key");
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
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_clauses),
                                       cmocka_unit_test(test_prefix), cmocka_unit_test(test_push)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* envfile: what everybody reads alike is read so, and the rest is refused by line and remedy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/input/envfile.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { TEXT_SIZE = 1024 };

/* All variables as <NAME=VALUE>, then the refusal if there is one. */
static void read_all(const char *text, char out[static TEXT_SIZE])
{
    char copy[TEXT_SIZE];
    struct envfile file;
    struct envfile_variable one;
    struct fly_error error = {.status = FLY_OK};
    size_t size = 0;

    out[0] = '\0';
    FLY_CHECK(fly_copy_string(copy, sizeof copy, text));
    enum fly_status status = envfile_init(&file, "f", copy, strlen(copy), &error);
    while (status == FLY_OK && (status = envfile_next(&file, &one, &error)) == FLY_OK &&
           one.name != NULL) {
        size += (size_t)snprintf(out + size, TEXT_SIZE - size, "<%s=%s>", one.name, one.value);
    }
    (void)snprintf(out + size, TEXT_SIZE - size, "%s", status != FLY_OK ? error.text : "");
}

static void test_read(void **state)
{
    static const struct {
        const char *text;
        const char *variables;
    } rows[] = {
        {"", ""},
        {"\n \t\n# A=1\n  # B\n\r\n", ""},
        {"A=1", "<A=1>"},
        {"\xef\xbb\xbf"
         "A=1\r\nB=2 \t\r\n",
         "<A=1><B=2>"},
        {"export A=1\n  export\tB=2\nexport=3\n", "<A=1><B=2><export=3>"},
        {"A=\nB= \nC=''\nD=\"\"\n", "<A=><B=><C=><D=>"},
        {"URL=http://h/?a=1&b=(2);#x\nNAME=My App\n", "<URL=http://h/?a=1&b=(2);#x><NAME=My App>"},
        {"A='$x `y` \\n \"q\" # '\n", "<A=$x `y` \\n \"q\" # >"},
        {"A=\" it's \\\"so\\\" \\\\ \\$5 \" # why\n", "<A= it's \"so\" \\ $5 >"},
        {"A='one\r\ntwo\n'\t\nB=3", "<A=one\ntwo\n><B=3>"},
        {"\xc3\x84=1",
         "f:1: invalid environment variable name '\xc3\x84': use letters, digits and _, "
         "and do not start with a digit"},
    };
    char got[TEXT_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        read_all(rows[i].text, got);
        assert_string_equal(got, rows[i].variables);
    }
}

static void test_refused(void **state)
{
    static const struct {
        const char *text;
        const char *begin;
        const char *part;
    } rows[] = {
        {"A=1\nB", "<A=1>f:2: ", "NAME=VALUE"},
        {"A =1", "f:1: ", "no space before the ="},
        {"\n\nA= 1", "f:3: A: ", "space after ="},
        {"A=1 # one", "f:1: A: ", "ambiguous #"},
        {"A=$HOME/x", "f:1: A: ", "single quotes"},
        {"A=it's", "f:1: A: ", "single quotes"},
        {"A=a\\b", "f:1: A: ", "single quotes"},
        {"A=\"one\n$two\"", "f:2: A: ", "single quotes"},
        {"A=\"one\\ntwo\"", "f:1: A: ", "line break"},
        {"A='one\ntwo", "f:1: A: ", "missing closing quote"},
        {"A=\"one\\", "f:1: A: ", "double quotes"},
        {"A='one\n'two\nB=1", "f:2: A: ", "after the closing quote"},
        {"A='one'#two", "f:1: A: ", "after the closing quote"},
        {"PORT=80", "f:1: ", "--port"},
        {"\xff\xfe"
         "A",
         "f is not valid UTF-8", ""},
    };
    char got[TEXT_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        read_all(rows[i].text, got);
        if (strncmp(got, rows[i].begin, strlen(rows[i].begin)) != 0 ||
            strstr(got, rows[i].part) == NULL) {
            fail_msg("row %zu: %s", i, got);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_read),
        cmocka_unit_test(test_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

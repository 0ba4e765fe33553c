/* envfile: files are read as Compose and dotenv read them; a refusal names line and remedy. */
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

#define BASE64_LINE "Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/Ab1/"
#define HEX_KEY "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static char *environment(const char *name)
{
    static char value[] = "shell";

    return strcmp(name, "OUTER") == 0 ? value : NULL;
}

/* All variables as <NAME=VALUE>, or the refusal. */
static void read_all(const char *text, char out[static TEXT_SIZE])
{
    char copy[TEXT_SIZE];
    struct fly_error error = {.status = FLY_OK};
    const char *name = NULL;
    const json_t *one = NULL;
    size_t size = 0;

    FLY_CHECK(fly_copy_string(copy, sizeof copy, text));
    json_t *found = envfile_read(
        &(struct envfile){"f", copy, strlen(copy), environment, NULL, NULL, false}, &error);
    (void)snprintf(out, TEXT_SIZE, "%s", found == NULL ? error.text : "");
    json_object_foreach(found, name, one)
    {
        size += (size_t)snprintf(out + size, TEXT_SIZE - size, "<%s=%s>", name,
                                 json_string_value(json_object_get(one, "value")));
    }
    json_decref(found);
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
        {"A=" BASE64_LINE "\nURL=\n", "<A=" BASE64_LINE "><URL=>"},
        {"A=" BASE64_LINE "\nUrl=x\n", "<A=" BASE64_LINE "><Url=x>"},
        {"A=" BASE64_LINE "\n\nUrl=\n", "<A=" BASE64_LINE "><Url=>"},
        {"A='" BASE64_LINE "'\nUrl=\n", "<A=" BASE64_LINE "><Url=>"},
        {"A=" HEX_KEY "\nUrl=\n", "<A=" HEX_KEY "><Url=>"},
        {"A='" BASE64_LINE "\nxQ=='\n", "<A=" BASE64_LINE "\nxQ==>"},
        {"A=\nConnectionStringForTest=\n", "<A=><ConnectionStringForTest=>"},
        {"\xef\xbb\xbf"
         "A=1\r\nB=2 \t\r\n",
         "<A=1><B=2>"},
        {"export A=1\n  export\tB=2\nexport=3\n", "<A=1><B=2><export=3>"},
        {"A=\nB= \nC=''\nD=\"\"\n", "<A=><B=><C=><D=>"},
        {"URL=http://h/?a=1&b=(2);#x\nNAME=My App\n", "<URL=http://h/?a=1&b=(2);#x><NAME=My App>"},
        {"A='$x `y` \\n \"q\" # '\n", "<A=$x `y` \\n \"q\" # >"},
        {"A=\" it's \\\"so\\\" \\\\ \\$5 \" # why\n", "<A= it's \"so\" \\ $5 >"},
        {"A='one\r\ntwo\n'\t\nB=3", "<A=one\ntwo\n><B=3>"},
        {"A = 1 # one\nB=#2\nC= # none\nD= 'x'", "<A=1><B=#2><C=><D=x>"},
        {"A=1\nB=2\nA=3", "<A=3><B=2>"},
        {"discovery.type=one\nLogging:Level-2=two\nPORT=80",
         "<discovery.type=one><Logging:Level-2=two><PORT=80>"},
        {"A=it's {\"a\":1} a\\b 5$ \\$A", "<A=it's {\"a\":1} a\\b 5$ $A>"},
        {"A=\"one\\ntwo\\d\"", "<A=one\ntwo\\d>"},
        {"A=Shop\nB=\"${A}\"\nC=$A/${OUTER}\nOUTER", "<A=Shop><B=Shop><C=Shop/shell><OUTER=shell>"},
        {"OUTER=file\nB=${OUTER}", "<OUTER=file><B=file>"},
        {"E=\nA=${E:-a}${E-b}${X-c}${E:+d}${E+e}${X+f}${E?g}", "<E=><A=ace>"},
        {"A=${X:-${Y:-${OUTER}}!}${OUTER:-${X}}", "<A=shell!shell>"},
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
        {"A=1\nB", "f:2: a line", "NAME=VALUE"},
        {"A B=1", "f:1: a line", "NAME=VALUE"},
        {"A=" BASE64_LINE "\nxQ3dE5fG7hI9jK1lM3nO5g==\n", "f:2: this line", "quotes"},
        {"A=" BASE64_LINE "Ab1/Ab1/Ab1/\r\nxQ4=\r\n", "f:2: this line", "quotes"},
        {"A=" BASE64_LINE "\nAQ==", "f:2: this line", "quotes"},
        {"A=\nxQ3dE5fG7hI9jK1lM3nO5g==", "f:2: this line", "quotes"},
        {"\xc3\x84=1", "f:1: ", "invalid environment variable name"},
        {"A=pa$word", "f:1: A: the name after a $ is not set", "single quotes"},
        {"A=pa$OUTER", "f:1: A: the name after a $ is not set", "single quotes"},
        {"A='1\n2'\nB=\"${C}\"\nC=1", "f:3: B: C is not set", "earlier line"},
        {"A=pa$$word", "f:1: A: ", "single quotes"},
        {"A=$(date)", "f:1: A: ", "single quotes"},
        {"A=`date`", "f:1: A: ", "single quotes"},
        {"A=${B:?set it}", "f:1: A: ", "B is required: set it"},
        {"A=${B:-x", "f:1: A: ", "invalid reference"},
        {"A=${OUTER:-x", "f:1: A: ", "invalid reference"},
        {"A=${OUTER/x/y}", "f:1: A: ", "invalid reference"},
        {"A=${", "f:1: A: ", "invalid reference"},
        {"A=12345678\nA=$A$A$A$A$A$A$A$A$A$A\nA=$A$A$A$A$A$A$A$A$A$A\nA=$A$A$A$A$A$A$A$A$A$A\n"
         "A=$A$A$A$A$A$A$A$A$A$A\nA=$A$A$A$A$A$A$A$A$A$A\nA=$A$A$A$A$A$A$A$A$A$A",
         "f:7: A: ", "4 MiB"},
        {"A='one\ntwo", "f:1: A: ", "missing closing quote"},
        {"A=\"one\\", "f:1: A: ", "missing closing quote"},
        {"A='one\n'two\nB=1", "f:1: A: ", "after the closing quote"},
        {"A='one'#two", "f:1: A: ", "after the closing quote"},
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

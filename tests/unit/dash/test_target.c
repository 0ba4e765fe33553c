/*
 * target: pieces as libwebsockets makes them, in a table; then whole request lines sent to a real
 * dash (dash_fixture.h), where no filter may get lost.
 */
#include "tests/unit/support/dash_fixture.h"

#include "dash/http/target.h"

static void test_pieces(void **state)
{
    static const struct {
        const char *what;
        const char *pieces[7]; /* until NULL */
        const char *said;      /* "name>value " of each; NULL: refused */
    } rows[] = {
        {"two", {"region=SIN", "limit=1"}, "region>SIN limit>1 "},
        {"empty pieces around and between", {"", "a=b", "", "", "c=d", ""}, "a>b c>d "},
        {"only an empty one", {""}, ""},
        {"no equals sign", {"region", "a="}, "region> a> "},
        {"no name", {"=b"}, ">b "},
        {"the first equals sign counts", {"a=b=c"}, "a>b=c "},
        {"what was encoded stays in the value", {"a=b&c;d+e%41"}, "a>b&c;d+e%41 "},
        {"letters of all kinds", {"q=S\xc3\xa3o \xe6\x9d\xb1"}, "q>S\xc3\xa3o \xe6\x9d\xb1 "},
        {"once more: who asks says so", {"a=1", "a=2"}, "a>1 a>2 "},
        {"line feed", {"a=b", "c=\n"}, NULL},
        {"line feed first", {"\na=b"}, NULL},
        {"carriage return", {"a=b\r"}, NULL},
        {"tab in a name", {"a\t=b"}, NULL},
        {"unit separator", {"a=\x1f"}, NULL},
        {"delete", {"a=\x7f"}, NULL},
        {"next line, U+0085", {"a=\xc2\x85"}, NULL},
        {"no-break space, U+00A0", {"a=\xc2\xa0"}, "a>\xc2\xa0 "},
        {"overlong slash", {"a=\xc0\xaf"}, NULL},
        {"overlong line feed", {"a=\xe0\x80\x8a"}, NULL},
        {"a surrogate", {"a=\xed\xa0\x80"}, NULL},
        {"Latin-1", {"q=M\xfcnchen"}, NULL},
        {"cut", {"q=\xe6\x9d"}, NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct target_query query = {.count = 0};
        char room[8][32];
        char said[128] = "";
        const char *fault = NULL;
        for (size_t n = 0; rows[i].pieces[n] != NULL && fault == NULL; n++) {
            (void)snprintf(room[n], sizeof room[n], "%s", rows[i].pieces[n]);
            fault = target_take(&query, room[n], strlen(room[n]));
        }
        for (uint32_t n = 0; n < query.count; n++) {
            size_t at = strlen(said);
            (void)snprintf(said + at, sizeof said - at, "%s>%s ", query.params[n].name,
                           query.params[n].value);
        }
        if ((fault == NULL) != (rows[i].said != NULL) ||
            (fault == NULL && strcmp(said, rows[i].said) != 0)) {
            fail_msg("%s: %s, '%s'", rows[i].what, fault != NULL ? fault : "taken", said);
        }
    }
}

static void test_bounds(void **state)
{
    struct target_query query = {.count = 0};
    char room[TARGET_PARAMS_MAX + 1][4];

    (void)state;
    assert_non_null(target_fault("a\0b", 3));
    assert_null(target_fault("", 0));
    for (uint32_t i = 0; i <= TARGET_PARAMS_MAX; i++) {
        (void)snprintf(room[i], sizeof room[i], "a=b");
        const char *fault = target_take(&query, room[i], 3);
        assert_int_equal(fault == NULL, i < TARGET_PARAMS_MAX);
    }
    assert_null(target_take(&query, (char[]){""}, 0));
}

/* --- whole request lines --- */

static struct dash *dash;

static int setup(void **state)
{
    struct dash_config config = fixture_config();
    struct picture_region other = {.code = "SIN", .city = "Singapore", .status = "operational"};

    (void)state;
    dash = fixture_dash(&config);
    fixture_feed(dash, 5); /* in AMS */
    dash_put_region(dash, &other);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    dash_destroy(dash);
    return 0;
}

/* The line as it stands; counts the machines that come. */
static unsigned ask(const char *line, unsigned *machines, bool *has_error)
{
    static const char headers[] = "\r\nHost: a\r\nAuthorization: Bearer good\r\n\r\n";
    struct browser b = browser_dial(dash, 0);
    unsigned status = 0;

    browser_send(&b, line, strlen(line));
    browser_send(&b, headers, sizeof headers - 1);
    while (browser_read(&b)) { /* until it ends */
    }
    b.bytes[b.size] = '\0';
    (void)sscanf((char *)b.bytes, "HTTP/1.%*c %u", &status);
    *machines = 0;
    for (const char *at = (char *)b.bytes; (at = strstr(at, "\"name\":")) != NULL; at++) {
        ++*machines;
    }
    *has_error = strstr((char *)b.bytes, "\r\n\r\n{\"error\":{") != NULL;
    browser_hang_up(&b);
    return status;
}

#define SIXTEEN "&&&&&&&&&&&&&&&&"
#define PATH "GET /v1/machines"

static void test_lines(void **state)
{
    static const struct {
        const char *what;
        const char *line;
        unsigned status; /* 0: it ends without an answer */
        unsigned machines;
    } rows[] = {
        {"all", PATH " HTTP/1.1", 200, 5},
        {"a question mark alone", PATH "? HTTP/1.1", 200, 5},
        {"a filter", PATH "?region=SIN HTTP/1.1", 200, 0},
        {"behind an empty piece", PATH "?&region=SIN HTTP/1.1", 200, 0},
        {"behind two", PATH "?&&region=SIN HTTP/1.1", 200, 0},
        {"behind an empty piece in the middle", PATH "?limit=9&&region=SIN HTTP/1.1", 200, 0},
        {"behind many", PATH "?" SIXTEEN SIXTEEN "region=SIN HTTP/1.1", 200, 0},
        {"before an empty piece", PATH "?region=SIN& HTTP/1.1", 200, 0},
        {"behind a semicolon", PATH "?limit=9;;region=SIN HTTP/1.1", 200, 0},
        {"encoded letters", PATH "?r%65gion=%53IN HTTP/1.0", 200, 0},
        {"an encoded & is of the value", PATH "?region=AMS%26limit=1 HTTP/1.1", 404, 0},
        {"a second question mark", PATH "??region=SIN HTTP/1.1", 400, 0},
        {"twice", PATH "?region=SIN&region=AMS HTTP/1.1", 400, 0},
        {"twice with an empty piece between", PATH "?region=SIN&&region=AMS HTTP/1.1", 400, 0},
        {"unknown behind an empty piece", PATH "?&regoin=SIN HTTP/1.1", 400, 0},
        {"no name", PATH "?=SIN HTTP/1.1", 400, 0},
        {"line feed before a filter", PATH "?region=%0aSIN HTTP/1.1", 400, 0},
        {"line feed before a parameter", PATH "?limit=9%0A&region=SIN HTTP/1.1", 400, 0},
        {"carriage return", PATH "?limit=9%0D&region=SIN HTTP/1.1", 400, 0},
        {"both", PATH "?limit=9%0D%0A&region=SIN HTTP/1.1", 400, 0},
        {"a header in the target", PATH "?limit=9%0Ax:y HTTP/1.1", 400, 0},
        {"tab", PATH "?region=SIN%09 HTTP/1.1", 400, 0},
        {"overlong", PATH "?region=%c0%afSIN HTTP/1.1", 400, 0},
        {"a space that is not encoded", PATH "?limit=9 &region=SIN HTTP/1.1", 400, 0},
        {"line feed in the path", PATH "%0Ajunk HTTP/1.1", 400, 0},
        {"carriage return in the path", PATH "%0Djunk HTTP/1.1", 400, 0},
        {"tab in the path", PATH "%09 HTTP/1.1", 400, 0},
        {"& in the path", PATH "&junk HTTP/1.1", 400, 0},
        {"; at the path's end", PATH "; HTTP/1.1", 400, 0},
        {"NUL behind a slash", "GET /v1/%00machines HTTP/1.1", 400, 0},
        {"no version", PATH, 400, 0},
        {"of a page", "GET /%0Ajunk HTTP/1.1", 400, 0},
        {"of the fleet", "GET /v1/fleet%0Ajunk HTTP/1.1", 400, 0},
        {"of a VM", "DELETE /v1/vms/krvnwd5b%0Ajunk HTTP/1.1", 400, 0},
        {"of a VM, &", "DELETE /v1/vms/krvnwd5b&junk HTTP/1.1", 400, 0},
        {"no hex digits", PATH "?region=SIN%zz HTTP/1.1", 400, 0},
        {"cut at the end", PATH "?region=SIN% HTTP/1.1", 400, 0},
        {"no hex digits in the path", "GET /v1/%zz HTTP/1.1", 400, 0},
        {"as to a proxy", "GET http://127.0.0.1/v1/machines?region=SIN HTTP/1.1", 200, 0},
        {"not a path", "GET machines HTTP/1.1", 400, 0},
        {"NUL", PATH "?region=%00SIN HTTP/1.1", 400, 0},
        {"a slash too many", "GET //v1//machines HTTP/1.1", 200, 5},
        {"dots", "GET /x/../v1/./machines HTTP/1.1", 200, 5},
        {"a method of others", "PROPFIND /v1/machines HTTP/1.1", 501, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        unsigned machines = 0;
        bool has_error = false;
        unsigned status = ask(rows[i].line, &machines, &has_error);
        if (status != rows[i].status || machines != rows[i].machines ||
            has_error != (status >= 400)) {
            fail_msg("%s: %u, %u machines", rows[i].what, status, machines);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pieces),
        cmocka_unit_test(test_bounds),
        cmocka_unit_test_setup_teardown(test_lines, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* text: characters, what a terminal may have, and files of every editor. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/text.h"

struct bytes {
    const char *at;
    size_t size;
};

#define BYTES(text)                                                                                \
    {                                                                                              \
        (text), sizeof(text) - 1                                                                   \
    }

static void test_next(void **state)
{
    static const struct {
        struct bytes text;
        size_t size;
        uint32_t c;
    } rows[] = {
        {BYTES("a"), 1, 'a'},
        {BYTES("\xc3\xa1"), 2, 0xe1},
        {BYTES("\xe2\x80\x8c"), 3, 0x200c},
        {BYTES("\xf4\x8f\xbf\xbf"), 4, 0x10ffff},
        {BYTES(""), 0, 0},
        {BYTES("\x80"), 0, 0},
        {BYTES("\xc0\xaf"), 0, 0},
        {BYTES("\xe0\x80\xaf"), 0, 0},
        {BYTES("\xed\xa0\x80"), 0, 0},
        {BYTES("\xf4\x90\x80\x80"), 0, 0},
        {{"\xe2\x80\x8c", 2}, 0, 0},
        {{"\xe2\x80", SIZE_MAX}, 0, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        uint32_t c = 0;
        size_t size = fly_text_next(rows[i].text.at, rows[i].text.size, &c);
        if (size != rows[i].size || c != rows[i].c) {
            fail_msg("row %zu: %zu bytes, U+%04X", i, size, (unsigned)c);
        }
    }
}

static void test_copy(void **state)
{
    static const char text[] = "a\n\033[1m\xe2\x80\xae\xe2\x80\x8c\xff";
    static const char *const copies[] = {
        [FLY_TEXT_LINE] = "a??[1m?\xe2\x80\x8c?",
        [FLY_TEXT_LINES] = "a\n?[1m?\xe2\x80\x8c?",
        [FLY_TEXT_ALL] = "a\n\033[1m\xe2\x80\xae\xe2\x80\x8c?",
    };
    char out[32];

    (void)state;
    for (enum fly_text_keep keep = FLY_TEXT_LINE; keep <= FLY_TEXT_ALL; keep++) {
        fly_text_copy(text, out, sizeof out, keep);
        assert_string_equal(out, copies[keep]);
    }
    fly_text_copy("Bogot\xc3\xa1", out, 7, FLY_TEXT_LINE);
    assert_string_equal(out, "Bogot");
}

static void test_decode(void **state)
{
    static const struct {
        const char *what;
        struct bytes file;
        struct bytes text;
    } rows[] = {
        {"UTF-8", BYTES("a\r\n"), BYTES("a\r\n")},
        {"Notepad", BYTES("\xef\xbb\xbf{}"), BYTES("{}")},
        {"PowerShell's >", BYTES("\xff\xfe{\0}\0\r\0\n\0"), BYTES("{}\r\n")},
        {"big-endian", BYTES("\xfe\xff\0a\0\xe1"), BYTES("a\xc3\xa1")},
        {"three bytes for two, then one",
         BYTES("\xff\xfe\x71\x67\xac\x4e"
               "a\0"),
         BYTES("\xe6\x9d\xb1\xe4\xba\xac"
               "a")},
        {"a pair", BYTES("\xff\xfe\x3d\xd8\x00\xde"), BYTES("\xf0\x9f\x98\x80")},
        {"half a pair is no UTF-8", BYTES("\xff\xfe\x3d\xd8"), BYTES("\xed\xa0\xbd")},
        {"a database's, without a mark", BYTES("a\0b\0"), BYTES("ab")},
        {"the same of others", BYTES("\0a\0b"), BYTES("ab")},
        {"half a character",
         BYTES("\xff\xfe"
               "a\0b"),
         BYTES("a")},
        {"a mark alone", BYTES("\xff\xfe"), BYTES("")},
        {"nothing", BYTES(""), BYTES("")},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char text[32];
        size_t size = rows[i].file.size;
        memcpy(text, rows[i].file.at, size);
        if (!fly_text_decode(text, &size, size + size / 2) || size != rows[i].text.size ||
            memcmp(text, rows[i].text.at, size) != 0) {
            fail_msg("%s: %zu bytes", rows[i].what, size);
        }
    }
    char full[8] = "\xff\xfe"
                   "a\0b\0c";
    size_t size = sizeof full;
    assert_false(fly_text_decode(full, &size, sizeof full));
}

static void test_bare(void **state)
{
    static const char *const rows[][2] = {
        {" a b\r\n", "a b"},
        {"\"SIN\"", "SIN"},
        {"'x' ", "x"},
        {"\"", "\""},
        {"it's", "it's"},
        {" \r\n", ""},
        {"", ""},
        {"\u00a0SIN\u200b", "SIN"},
        {"\u201eSIN\u201c", "SIN"},
        {"'SIN\"", "'SIN\""},
        {"\u201c", "\u201c"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char text[16];
        memcpy(text, rows[i][0], strlen(rows[i][0]) + 1);
        fly_text_bare(text);
        assert_string_equal(text, rows[i][1]);
    }
}

static void test_plain(void **state)
{
    static const char *const rows[][2] = {
        {"\uff33\uff29\uff2e", "SIN"},
        {" \uff16\uff14\uff27\uff22\r", "64GB"},
        {"\u201cweb\u20111\u201d", "web-1"},
        {"\u22125", "-5"},
        {"a\xff\uff11", "a\xff"
                        "1"},
        {"", ""},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char text[32];
        memcpy(text, rows[i][0], strlen(rows[i][0]) + 1);
        fly_text_plain(text);
        assert_string_equal(text, rows[i][1]);
    }
}

static void test_same_name(void **state)
{
    static const struct {
        const char *a;
        const char *b;
        bool same;
    } rows[] = {
        {"log-level", "log_level", true},
        {"Log level:", "logLevel", true},
        {"Memory (GB)", "memory_gb", true},
        {"cores", "core", false},
        {"core", "cores", false},
        {"r\u00e9gion", "rgion", false},
        {"", "#", true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (fly_text_same_name(rows[i].a, rows[i].b) != rows[i].same) {
            fail_msg("'%s' and '%s'", rows[i].a, rows[i].b);
        }
    }
}

/* As mails, chats and editors hand a token on. */
static void test_token(void **state)
{
    static const char *const rows[] = {
        "v4.public.a-b_c--d",
        " \"v4.public.a-b_c--d\"\r\n",
        "export FLYRPC_TOKEN='v4.public.a-b_c--d'\n",
        "\ufeffv4.public.\r\na-b_c--d\r\n",
        "> v4.public.a-b\n> _c--d\n",
        "v4.public.a-b=\r\n_c--d=\r\n",
        "```\nv4.public.a-b_c--d\n```",
        "\u201cv4.public.a\u2011b_c\u2014d\u201d,",
        "Hi,\r\n\r\nyour token = this:\r\nv4.public.a-b_\r\nc--d\r\n\r\nBye,\r\n\r\nme\r\n",
        "Authorization: Bearer v4.public.a-b_c--d",
        "{\"token\": \"v4.public.a-b_c--d\"}",
        "<v4.public.\u200ba\u2010b_\u00adc--d>",
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char text[128];
        memcpy(text, rows[i], strlen(rows[i]) + 1);
        fly_bare_token(text);
        if (strcmp(text, rows[0]) != 0) {
            fail_msg("row %zu: '%s'", i, text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_next),   cmocka_unit_test(test_copy),
        cmocka_unit_test(test_bare),   cmocka_unit_test(test_same_name),
        cmocka_unit_test(test_plain),  cmocka_unit_test(test_token),
        cmocka_unit_test(test_decode),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

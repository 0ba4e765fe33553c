/* keytext: one key is one key however it is written; what is none is refused with its reason. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/input/keytext.h"
#include "proto/base/check.h"

enum { TAG = 0x757c22, MINT_S = 1790000000 };

#define MINTED "f1757c226ab13b80010203040506e156" /* checked by test_setup */
#define HASHED "00dfc164b129ef6f11861bd2062345a1" /* of order-17 */
#define UUID "8e03978e-40d5-43e8-bc93-6894a57f9324"
#define MD5 "7d793037a0760186574b0282f2f435e7"

static struct keytext read_good(const char *what, const char *raw)
{
    struct fly_error error = {0};
    struct keytext text;

    if (keytext_read(raw, &text, &error) != FLY_OK) {
        fail_msg("%s: refused: %s", what, error.text);
    }
    return text;
}

/* The first is plain: the second means the same key, and is asked about under its old hash. */
static void test_same(void **state)
{
    static const struct {
        const char *what;
        const char *plain;
        const char *written;
    } rows[] = {
        {"a carriage return", "bestellung-1", "bestellung-1\r"},
        {"line ends of both kinds", "bestellung-1", "\nbestellung-1\r\n\n"},
        {"blanks and tabs", "order-91", " \t order-91\t "},
        {"inner blanks stay", "order  91", "order  91 "},
        {"NBSP, an ideographic space, a line separator", "order-91",
         "\u00a0order-91\u3000\u2028\u2003"},
        {"a byte order mark", "order-91", "\ufefforder-91"},
        {"zero width, marks of direction, a soft hyphen", "order-91",
         "\u200b\u202aorder-91\u202c\u200d\u00ad"},
        {"a Structured Field string", "order-91", "\"order-91\""},
        {"its escapes", "a\"b\\c", "\"a\\\"b\\\\c\""},
        {"blanks within and around the quotes", "order-91", " \" order-91 \"\r\n"},
        {"quoted twice", "order-91", "\"\\\"order-91\\\"\""},
        {"o and a diaeresis are an ö", "k\u00f6ln-1", "ko\u0308ln-1"},
        {"two marks in another order", "\u1ec7", "e\u0302\u0323"},
        {"Hangul from its parts", "\uac01", "\u1100\u1161\u11a8"},
        {"the Kelvin sign is a K", "K", "\u212a"},
        {"Latin-1, as browsers send it", "k\u00f6ln-1", "k\xf6ln-1"},
        {"a minted key with a line end", MINTED, MINTED "\r\n"},
        {"a minted key in quotes", MINTED, "\"" MINTED "\""},
        {"a minted key that a column of UUIDs held", MINTED,
         "f1757c22-6ab1-3b80-0102-03040506e156"},
        {"a minted key as a number", MINTED, "0xF1757C226AB13B80010203040506E156"},
        {"a minted key from a sentence", MINTED, "\u201c" MINTED "\u201d."},
        {"a minted key in a shell's quotes", MINTED, "'" MINTED "'"},
        {"a hashed key that a column of UUIDs held", HASHED,
         "00dfc164-b129-ef6f-1186-1bd2062345a1"},
        {"a hashed key with a blank", HASHED, HASHED " "},
        {"a UUID in capitals", UUID, "8E03978E-40D5-43E8-BC93-6894A57F9324"},
        {"a UUID without hyphens", UUID, "8e03978e40d543e8bc936894a57f9324"},
        {"a UUID in braces", UUID, "{8E03978E-40D5-43E8-BC93-6894A57F9324}"},
        {"a UUID as a URN", UUID, "urn:uuid:" UUID},
        {"a shell's quotes, as cmd.exe leaves them", "order-91", "'order-91'"},
        {"a letter's quotes", "order-91", "\u201eorder-91\u201c"},
        {"an MD5 in capitals", MD5, "7D793037A0760186574B0282F2F435E7"},
        {"an MD5 that a column of UUIDs held", MD5, "7d793037-a076-0186-574b-0282f2f435e7"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct keytext plain = read_good(rows[i].what, rows[i].plain);
        struct keytext written = read_good(rows[i].what, rows[i].written);
        struct fly_key raw;
        if (!key_equal(&plain.key, &written.key)) {
            fail_msg("%s: another key: '%s', '%s'", rows[i].what, plain.text, written.text);
        }
        /* nothing changes for a key that is written plainly */
        assert_true(key_parse(rows[i].plain, &raw));
        assert_true(key_equal(&plain.key, &raw));
        assert_false(plain.hashed_raw);
        assert_true(key_parse(rows[i].written, &raw));
        if (!written.hashed_raw || !keytext_open(&written) || !key_equal(&written.raw, &raw)) {
            fail_msg("%s: its old hash is forgotten", rows[i].what);
        }
    }
}

/* Clients of 0.4.0 take off blanks, but not these quotes. */
static void test_quoted_before(void **state)
{
    struct keytext text = read_good("a line of Windows", "'order-91'\r");
    struct fly_key raw;

    (void)state;
    assert_true(key_parse("'order-91'", &raw));
    assert_true(text.hashed_raw && key_equal(&text.raw, &raw));
}

/* A key that a launch printed, in either case: nobody needs to be asked. */
static void test_printed(void **state)
{
    static const char *const rows[] = {MINTED, "F1757C226AB13B80010203040506E156", HASHED,
                                       "00DFC164B129EF6F11861BD2062345A1"};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct keytext text = read_good(rows[i], rows[i]);
        char printed[FLY_KEY_TEXT_SIZE];
        assert_false(keytext_open(&text));
        key_format(&text.key, printed);
        assert_string_equal(printed, i < 2 ? MINTED : HASHED);
        assert_string_equal(text.text, printed);
    }
    struct keytext text = read_good("order-17", "order-17");
    struct keytext hashed = read_good("its hash", HASHED);
    assert_true(key_equal(&text.key, &hashed.key));
}

static void test_different(void **state)
{
    static const char *const rows[][2] = {
        {"order-17", "order-18"},
        {"order-17", "Order-17"},
        {"order 17", "order17"},
        {"\u0646\u06cc\u0645\u200c\u0631\u0648\u0632", "\u0646\u06cc\u0645\u0631\u0648\u0632"},
        {"\u00b2", "2"},
        {HASHED, HASHED "."},
        {"order-91", "'order-91"},
        {"order-91", "{order-91}"},
        {UUID, "8e03978e40d543e8bc936894a57f9325"},
        {MD5, "7d793037a0760186 574b0282f2f435e7"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct keytext a = read_good(rows[i][0], rows[i][0]);
        struct keytext b = read_good(rows[i][1], rows[i][1]);
        if (key_equal(&a.key, &b.key)) {
            fail_msg("'%s' is '%s'", rows[i][0], rows[i][1]);
        }
    }
}

static void test_refused(void **state)
{
    static const struct {
        const char *text;
        const char *word;
    } rows[] = {
        {"", "empty"},
        {" \r\n", "empty"},
        {"\"\"", "empty"},
        {"\" \"", "empty"},
        {"\"order-91", "not closed"},
        {"\"", "not closed"},
        {"\"a\"b\"", "after the closing quote"},
        {"\"a\\n\"", "backslash"},
        {"\"a\\", "backslash"},
        {"order-1\norder-2", "line break"},
        {"order-1\r\norder-2\r\n", "line break"},
        {"order\t1", "U+0009"},
        {"order\x1b[31m1", "U+001B"},
        {"order\u200b1", "U+200B"},
        {"order\ufeff1", "U+FEFF"},
        {"\x93order-1\x94", "UTF-8"},
        {"f1757c22 6ab13b80 01020304 0506e156", "white space"},
        {"f1757c226ab13b80\u00a0010203040506e156", "white space"},
        {"00dfc164b129ef6f 11861bd2062345a1", "white space"},
    };
    char longest[FLY_KEY_TEXT_MAX + 3];
    struct fly_error error = {0};
    struct keytext text;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (keytext_read(rows[i].text, &text, &error) != FLY_INVALID_ARGUMENT) {
            fail_msg("'%s' is taken", rows[i].text);
        }
        if (strstr(error.text, rows[i].word) == NULL) {
            fail_msg("'%s': \"%s\" does not say '%s'", rows[i].text, error.text, rows[i].word);
        }
    }
    memset(longest, 'a', sizeof longest);
    longest[FLY_KEY_TEXT_MAX] = ' ';
    longest[FLY_KEY_TEXT_MAX + 1] = '\0';
    (void)read_good("256 bytes and a blank", longest);
    longest[FLY_KEY_TEXT_MAX] = 'a';
    assert_int_equal(keytext_read(longest, &text, &error), FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(error.text, "longer than 256"));
}

/* Digits that may be a minted key: only a slice that is here, and a time that can be, make them so.
 */
static void test_doubtful(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        const char *word; /* NULL: a text like any other */
    } rows[] = {
        {"the first half", "f1757c226ab13b80", "truncated"},
        {"shortened for a table", "f1757c226ab1\u2026", "truncated"},
        {"without its last digit", "f1757c226ab13b80010203040506e15", "truncated"},
        {"no more than its slice", "f1757c22", "truncated"},
        {"a digit more", MINTED "0", "extra characters"},
        {"made of a key", MINTED "-2", NULL},
        {"twice", MINTED MINTED, "extra characters"},
        {"the last digit is wrong", "f1757c226ab13b80010203040506e157", "mistyped"},
        {"half of it is wrong", "f1757c226ab13b80ffffffffffffffff", "mistyped"},
        {"a digit of the slice is wrong", "f1757c236ab13b80010203040506e156", "mistyped"},
        {"two digits of the slice are wrong", "f1575c226ab13b80010203040506e156", NULL},
        {"neighbours swapped", "f175c7226ab13b80010203040506e156", "mistyped"},
        {"a digit of the time is wrong", "f1757c22fab13b80010203040506e156", "mistyped"},
        {"the first digit is wrong", "e1757c226ab13b80010203040506e156", "mistyped"},
        {"the second digit is wrong", "f2757c226ab13b80010203040506e156", "mistyped"},
        {"somebody's hex", "f1c9645dbc14efddc7d8a322685f26eb", NULL},
        {"somebody's UUID", "f1c9645d-bc14-4fdd-87d8-a322685f26eb", NULL},
        {"our slice, no time of ours", "f1757c22010203040506070809101112", NULL},
        {"half of somebody's hex", "f1c9645dbc14efdd", NULL},
        {"not long enough to tell", "f1757c2", NULL},
        {"a word", "order-17", NULL},
    };
    Fly__V1__RegionTag other = FLY__V1__REGION_TAG__INIT;
    Fly__V1__RegionTag ours = FLY__V1__REGION_TAG__INIT;
    Fly__V1__RegionTag *tags[] = {&other, &ours};

    (void)state;
    other.tag = 0xabcdef;
    ours.tag = TAG;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct keytext text = read_good(rows[i].what, rows[i].text);
        struct fly_error error = {0};
        struct fly_key hashed;
        enum fly_status status =
            keytext_check(&text, tags, 2, INT64_C(1000) * (MINT_S + 60), &error);
        if (status != (rows[i].word == NULL ? FLY_OK : FLY_INVALID_ARGUMENT) ||
            (rows[i].word != NULL && strstr(error.text, rows[i].word) == NULL)) {
            fail_msg("%s: %d %s", rows[i].what, (int)status, error.text);
        }
        assert_true(rows[i].word == NULL || keytext_open(&text));
        assert_true(key_from_text(rows[i].text, &hashed));
        assert_true(key_equal(&text.key, &hashed));
        /* the slice is not here */
        assert_int_equal(keytext_check(&text, tags, 1, INT64_C(1000) * MINT_S, &error), FLY_OK);
    }
}

static void test_vm(void **state)
{
    static const struct {
        const char *text;
        const char *id; /* NULL: it is none */
    } rows[] = {
        {"3zk8hw27bxdv", "3zk8hw27bxdv"},
        {" 3ZK8HW27BXDV\r\n", "3zk8hw27bxdv"},
        {"\"3zk8hw27bxdv\"", "3zk8hw27bxdv"},
        {"\ufeffOIL", "011"},
        {"3zk8hw27bxdv4", NULL},
        {"3zk 8hw", NULL},
        {"u", NULL},
        {"", NULL},
        {"\"\"", NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char id[VMID_TEXT_SIZE] = "";
        bool is = keytext_vm(rows[i].text, id);
        if (is != (rows[i].id != NULL) || (is && strcmp(id, rows[i].id) != 0)) {
            fail_msg("'%s' is '%s'", rows[i].text, id);
        }
    }
}

/* What a text becomes is read as itself: every letter that NFC may change, and some as often as
 * fits. */
static void test_every_letter(void **state)
{
    (void)state;
    for (uint32_t c = 0x80; c < 0x30000; c++) {
        char raw[KEYTEXT_RAW_MAX];
        struct fly_error error = {0};
        struct keytext text;
        struct keytext again;
        size_t size = 0;
        char one[4];
        size_t bytes = c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
        for (size_t i = bytes; i-- > 1;) {
            one[i] = (char)(0x80 | (c >> (6 * (bytes - 1 - i)) & 0x3f));
        }
        one[0] = (char)((bytes == 2 ? 0xc0u : bytes == 3 ? 0xe0u : 0xf0u) | c >> (6 * (bytes - 1)));
        while (size + bytes <= (c % 64 == 0 ? FLY_KEY_TEXT_MAX : 3 * bytes)) {
            memcpy(raw + size, one, bytes);
            size += bytes;
        }
        raw[size] = '\0';
        if (keytext_read(raw, &text, &error) == FLY_OK &&
            (keytext_read(text.text, &again, &error) != FLY_OK ||
             !key_equal(&text.key, &again.key) || again.hashed_raw)) {
            fail_msg("U+%04X does not stay: %s", (unsigned)c, error.text);
        }
    }
}

static int setup(void **state)
{
    static const uint8_t random[FLY_KEY_RANDOM_SIZE] = {1, 2, 3, 4, 5, 6};
    struct fly_key key;
    char text[FLY_KEY_TEXT_SIZE];

    (void)state;
    key_mint(&key, TAG, MINT_S, random);
    key_format(&key, text);
    if (strcmp(text, MINTED) != 0) {
        (void)fprintf(stderr, "MINTED is %s\n", text);
        return 1;
    }
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_same),         cmocka_unit_test(test_printed),
        cmocka_unit_test(test_different),    cmocka_unit_test(test_refused),
        cmocka_unit_test(test_doubtful),     cmocka_unit_test(test_vm),
        cmocka_unit_test(test_every_letter), cmocka_unit_test(test_quoted_before),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}

#include "node/inventory/inventory_sheet.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/inventory/inventory.h"
#include "proto/base/check.h"
#include "proto/base/text.h"
#include "proto/base/time.h"

static const char separators[] = ",;\t|";

enum {
    TITLES_MAX = 5, /* lines above a header */
    DECIMALS_MAX = 18,
    SIZE_TEXT_MAX = 48,
    SHOWN_DECIMALS = 5, /* of 6.41235E+10: a spreadsheet shows no more, and saves what it shows */
};

static bool begins(struct fly_bytes text, const char *start, size_t size)
{
    return text.size >= size && memcmp(text.data, start, size) == 0;
}

/* --- lines --- */

struct fly_bytes inventory_sheet_line(struct fly_bytes text)
{
    size_t size = 0;

    while (size < text.size && text.data[size] != '\n' && text.data[size] != '\r') {
        size++;
    }
    size += begins((struct fly_bytes){text.data + size, text.size - size}, "\r\n", 2);
    return (struct fly_bytes){text.data, size < text.size ? size + 1 : size};
}

/* What people hand over in place of a table. NULL: nothing of these. */
static const char *other_kind(struct fly_bytes text)
{
    static const struct {
        const char *start;
        const char *kind;
    } kinds[] = {{"PK\3\4", "is a workbook"},      {"\xd0\xcf\x11\xe0", "is a workbook"},
                 {"{\\rtf", "is a text document"}, {"%PDF", "is a PDF"},
                 {"\x1f\x8b", "is compressed"},    {"{", "is JSON"},
                 {"<", "is XML or a web page"}};

    text = fly_text_trimmed(text);
    if (begins(text, "[", 1)) {
        text = fly_text_trimmed((struct fly_bytes){text.data + 1, text.size - 1});
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        if (begins(text, kinds[i].start, strlen(kinds[i].start))) {
            return kinds[i].kind;
        }
    }
    return NULL;
}

/* The same of a text that has no header: others begin with a title that looks like these. */
static const char *other_list(struct fly_bytes text)
{
    struct fly_bytes first = fly_text_trimmed(inventory_sheet_line(fly_text_trimmed(text)));

    if (begins(first, "[", 1)) {
        return "is an INI file";
    }
    return first.size > 0 && (begins(first, "---", 3) || first.data[first.size - 1] == ':' ||
                              memmem(first.data, first.size, ": ", 2) != NULL)
               ? "is YAML"
               : NULL;
}

static void drop_line(struct inventory_sheet *sheet)
{
    size_t size = inventory_sheet_line(sheet->text).size;

    sheet->text.data += size;
    sheet->text.size -= size;
    sheet->lines_above++;
}

/* The one that stands most often between the fields of a line. */
static char separator_of(struct fly_bytes line)
{
    size_t count[sizeof separators - 1] = {0};
    size_t best = 0;
    bool quoted = false;

    for (size_t i = 0; i < line.size; i++) {
        const char *at = line.data[i] != '\0' ? strchr(separators, line.data[i]) : NULL;
        quoted = quoted != (line.data[i] == '"');
        if (at != NULL && !quoted) {
            count[at - separators]++;
        }
    }
    for (size_t i = 1; i < FLY_ARRAY_COUNT(count); i++) {
        best = count[i] > count[best] ? i : best;
    }
    return separators[best];
}

/* How many of its fields name a column. */
static unsigned count_titles(struct fly_bytes line, inventory_sheet_knows *knows, const void *user)
{
    char separator = separator_of(line);
    unsigned count = 0;

    for (size_t i = 0, from = 0, to = 0; from < line.size && i < INVENTORY_COLUMNS_MAX;
         i++, from = to + 1) {
        const uint8_t *end = memchr(line.data + from, separator, line.size - from);
        to = end != NULL ? (size_t)(end - line.data) : line.size;
        count += knows(user, fly_text_trimmed((struct fly_bytes){line.data + from, to - from}));
    }
    return count;
}

/* A title above the table may be such a word too ("Server"): the header has most of them. False:
 * there is none. */
static bool drop_titles(struct inventory_sheet *sheet, inventory_sheet_knows *knows,
                        const void *user)
{
    struct inventory_sheet at = *sheet;
    unsigned most = 0;

    for (unsigned i = 0; i <= TITLES_MAX && at.text.size > 0; i++) {
        unsigned count = count_titles(inventory_sheet_line(at.text), knows, user);
        if (count > most) {
            most = count;
            *sheet = at;
            sheet->titled = i > 0;
        }
        drop_line(&at);
    }
    return most > 0;
}

/* Two blanks or more stand between columns that are kept straight; one may stand in a cell. */
static void part_columns(struct inventory_sheet *sheet)
{
    uint8_t *text = (uint8_t *)sheet->owned;
    size_t used = 0;

    for (size_t i = 0, blanks = 0; i < sheet->text.size; i++) {
        uint8_t c = sheet->text.data[i];
        if (c == ' ') {
            blanks++;
            continue;
        }
        bool begun = used > 0 && text[used - 1] != '\n' && text[used - 1] != '\r';
        if (blanks > 0 && begun && c != '\n' && c != '\r') {
            text[used++] = blanks > 1 ? '\t' : ' ';
        }
        text[used++] = c;
        blanks = 0;
    }
    sheet->text = (struct fly_bytes){text, used};
}

/* ="fra-01" keeps a spreadsheet from making a date of it. */
static void drop_formulas(char *text, size_t size)
{
    for (size_t i = 0; i + 1 < size; i++) {
        if (text[i] == '=' && text[i + 1] == '"' &&
            (i == 0 || strchr(",;\t|\r\n", text[i - 1]) != NULL)) {
            text[i] = ' ';
        }
    }
}

enum fly_status inventory_sheet_open(struct inventory_sheet *sheet, struct fly_bytes file,
                                     inventory_sheet_knows *knows, const void *user,
                                     struct fly_error *error)
{
    size_t size = file.size;
    const size_t max = size + size / 2 + 1;
    char *text = malloc(max);

    *sheet = (struct inventory_sheet){.owned = text};
    if (text == NULL) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "out of memory");
    }
    if (size > 0) {
        memcpy(text, file.data, size);
    }
    FLY_CHECK(fly_text_decode(text, &size, max));
    drop_formulas(text, size);
    sheet->text = (struct fly_bytes){(const uint8_t *)text, size};
    struct fly_bytes first = inventory_sheet_line(sheet->text);
    char said = '\0';
    if (begins(first, "sep=", 4) && first.size > 4) {
        said = (char)first.data[4];
        drop_line(sheet);
    }
    const char *other = other_kind(sheet->text);
    if (other == NULL && !drop_titles(sheet, knows, user)) {
        other = other_list(sheet->text);
        if (other == NULL) {
            part_columns(sheet);
            (void)drop_titles(sheet, knows, user);
        }
    }
    if (other != NULL) {
        inventory_sheet_close(sheet);
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s, not a table: save it as CSV", other);
    }
    sheet->separator = said != '\0' && strchr(separators, said) != NULL
                           ? said
                           : separator_of(inventory_sheet_line(sheet->text));
    return FLY_OK;
}

void inventory_sheet_close(struct inventory_sheet *sheet)
{
    free(sheet->owned);
    sheet->owned = NULL;
}

/* --- cells --- */

size_t inventory_sheet_plain(char *text)
{
    static const char *const nothing[] = {"-", "--", "<none>"};

    fly_text_plain(text);
    if (text[0] == '\'') { /* which tells a spreadsheet that a number is a text */
        memmove(text, text + 1, strlen(text));
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(nothing); i++) {
        text[0] = strcmp(text, nothing[i]) == 0 ? '\0' : text[0];
    }
    return strlen(text);
}

/* The digit at *at, which moves behind it; -1: there is none. */
static int take_digit(const char **at)
{
    return **at >= '0' && **at <= '9' ? *(*at)++ - '0' : -1;
}

/* Bytes of what stands between thousands: the mark that is not the decimal point, a blank, U+00A0,
 * U+202F or an apostrophe. */
static size_t group_mark(const char *at, char point)
{
    if (at[0] == ' ' || at[0] == '\'' || at[0] == (point == '.' ? ',' : '.')) {
        return 1;
    }
    return strncmp(at, "\u00a0", 2) == 0 ? 2 : strncmp(at, "\u202f", 3) == 0 ? 3 : 0;
}

/* Digits into *value, in groups of three if there are marks. False: no digits, another grouping, or
 * more than 64 bits. */
static bool take_whole(const char **at, char point, uint64_t *value)
{
    unsigned run = 0;
    bool grouped = false;

    *value = 0;
    for (;;) {
        int digit = take_digit(at);
        size_t mark = digit < 0 && run > 0 ? group_mark(*at, point) : 0;
        if (digit >= 0) {
            run++;
            if (__builtin_mul_overflow(*value, 10, value) ||
                __builtin_add_overflow(*value, (uint64_t)digit, value)) {
                return false;
            }
        } else if (mark > 0 && (grouped ? run == 3 : run <= 3)) {
            *at += mark;
            run = 0;
            grouped = true;
        } else {
            return grouped ? run == 3 : run > 0;
        }
    }
}

/* Digits behind the point, which go on in *value; how many, or -1. */
static int take_decimals(const char **at, uint64_t *value)
{
    int count = 0;

    for (int digit = take_digit(at); digit >= 0; digit = take_digit(at)) {
        if (++count > DECIMALS_MAX || __builtin_mul_overflow(*value, 10, value) ||
            __builtin_add_overflow(*value, (uint64_t)digit, value)) {
            return -1;
        }
    }
    return count > 0 ? count : -1;
}

/* Of "E+12"; -1: it is none. */
static int exponent_of(const char *text)
{
    size_t sign = strncasecmp(text, "e+", 2) == 0 ? 1 : 0;
    size_t digits = strspn(text + 1 + sign, "0123456789");
    bool good = (text[0] | 0x20) == 'e' && digits > 0 && digits <= 2;

    return good && text[1 + sign + digits] == '\0' ? (int)strtoul(text + 1 + sign, NULL, 10) : -1;
}

/* A whole number in which `point` stands before decimals. */
static bool read_number(const char *text, char point, uint64_t *out, bool *rounded)
{
    uint64_t value = 0;
    int decimals = 0;
    int exponent = 0;

    *rounded = false;
    if (!take_whole(&text, point, &value)) {
        return false;
    }
    if (*text == point) {
        text++;
        decimals = take_decimals(&text, &value);
    }
    if (*text != '\0') {
        exponent = exponent_of(text);
        *rounded = decimals >= SHOWN_DECIMALS;
    }
    if (decimals < 0 || exponent < 0) {
        return false;
    }
    for (; exponent > decimals; exponent--) {
        if (__builtin_mul_overflow(value, 10, &value)) {
            return false;
        }
    }
    for (; exponent < decimals; decimals--) {
        if (value % 10 != 0) {
            return false;
        }
        value /= 10;
    }
    *out = value;
    return true;
}

bool inventory_sheet_number(const char *text, char separator, uint64_t *out, bool *rounded)
{
    /* tabs do not tell which countries' marks these are */
    return read_number(text, separator == ';' ? ',' : '.', out, rounded) ||
           (separator == '\t' && read_number(text, ',', out, rounded));
}

bool inventory_sheet_is_numeral(const char *text)
{
    const char *rest = text + strspn(text, "0123456789");

    if (rest == text || *rest == '\0') {
        return rest > text;
    }
    if (*rest == '.' || *rest == ',') {
        rest += 1 + strspn(rest + 1, "0123456789");
    }
    return strncasecmp(rest, "e+", 2) == 0 && exponent_of(rest) >= 0;
}

bool inventory_sheet_doubtful(const char *text, char separator)
{
    const char *mark = strpbrk(text, ".,");

    return separator != ',' && mark != NULL && text[0] != '0' &&
           strspn(mark + 1, "0123456789") == 3 && strpbrk(mark + 1, ".,") == NULL;
}

bool inventory_sheet_size(const char *text, char separator, const char *unit, uint64_t *out)
{
    char number[SIZE_TEXT_MAX];
    size_t size = strlen(text);
    uint64_t value = 0;
    bool rounded = false;

    while (size > 0 && isalpha((unsigned char)text[size - 1]) != 0) {
        size--;
    }
    const bool own = text[size] != '\0';
    if (own && fly_size_parse(text, out)) {
        return true;
    }
    unit = own ? text + size : unit;
    if (size + strlen(unit) >= sizeof number ||
        (inventory_sheet_doubtful(text, separator) &&
         (own || (separator == '\t' && strchr(text, '.') != NULL)))) {
        return false;
    }
    (void)snprintf(number, sizeof number, "%.*s", (int)size, text);
    size = strlen(number);
    while (size > 0 && number[size - 1] == ' ') {
        number[--size] = '\0';
    }
    if (inventory_sheet_number(number, separator, &value, &rounded)) {
        size = (size_t)snprintf(number, sizeof number, "%llu", (unsigned long long)value);
    }
    char *comma = separator == ';' ? strchr(number, ',') : NULL;
    if (comma != NULL) {
        *comma = '.';
    }
    return fly_copy_string(number + size, sizeof number - size, unit) &&
           fly_size_parse(number, out);
}

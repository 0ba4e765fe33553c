#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/toml/toml_parts.h"
#include "proto/base/check.h"
#include "proto/base/text.h"

enum { WORD_MAX = 128 /* characters of a number */, SYMBOL_FOR_NUL = 0x2400 };

static const char hex[] = "0123456789abcdefABCDEF";
static const char word_ends[] = " \t\r\n,]}#";
static const char bare[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";

/* \u00e9 and \U0001f600, whose digits begin at `at`. */
static enum fly_status read_code(struct toml_reader *r, size_t digits, char **to)
{
    char text[9] = "";
    char *end = NULL;

    (void)snprintf(text, sizeof text, "%.*s", (int)digits, r->at);
    const unsigned long code = strtoul(text, &end, 16);
    if (strspn(text, hex) != digits || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) {
        return toml_refuse(r,
                           "invalid Unicode escape \\%c%.*s: expected a code point of %zu digits",
                           digits == 4 ? 'u' : 'U', (int)strspn(text, hex), text, digits);
    }
    r->at += digits;
    r->toml->nul_line = code == 0 ? r->line : r->toml->nul_line;
    *to += fly_text_put(code == 0 ? SYMBOL_FOR_NUL : (uint32_t)code, *to);
    return FLY_OK;
}

/* Behind a backslash. */
static enum fly_status read_escape(struct toml_reader *r, bool lines, char **to)
{
    static const char letters[] = "btnfr\"\\";
    static const char means[] = "\b\t\n\f\r\"\\";
    const char *rest = r->at + strspn(r->at, " \t\r");
    const char *letter = *r->at != '\0' ? strchr(letters, *r->at) : NULL;

    if (letter != NULL) {
        *(*to)++ = means[letter - letters];
        r->at++;
        return FLY_OK;
    }
    if (*r->at == 'u' || *r->at == 'U') {
        return read_code(r, *r->at++ == 'u' ? 4 : 8, to);
    }
    if (lines && *rest == '\n') { /* what follows begins the next line that has something */
        for (; *rest != '\0' && strchr(" \t\r\n", *rest) != NULL; rest++) {
            r->line += *rest == '\n';
        }
        r->at = rest;
        return FLY_OK;
    }
    return toml_refuse(r, "invalid escape \\%.*s: write \\\\ or use single quotes",
                       (unsigned char)*r->at > ' ', r->at);
}

/* How many of the quotes at `at` end the text: with three around it, it may end with two more. */
static size_t ending_quotes(const char *at, char quote, bool lines)
{
    size_t count = 0;

    while (count < 5 && at[count] == quote) {
        count++;
    }
    return !lines ? count > 0 : count >= 3 ? count : 0;
}

/* Into r->scratch, which has room, since no text is longer than what it is written as. */
static enum fly_status read_text(struct toml_reader *r, size_t *size)
{
    const char quote = *r->at;
    const bool lines = r->at[1] == quote && r->at[2] == quote;
    const unsigned first = r->line;
    char *to = r->scratch;
    size_t ends = 0;

    r->at += lines ? 3 : 1;
    if (lines) { /* a line end right behind them does not count */
        r->at += r->at[0] == '\r' && r->at[1] == '\n';
        r->line += *r->at == '\n';
        r->at += *r->at == '\n';
    }
    while ((ends = ending_quotes(r->at, quote, lines)) == 0) {
        const unsigned char c = (unsigned char)*r->at;
        const bool line_end = c == '\n' || (c == '\r' && r->at[1] == '\n');
        if (c == '\0' || (line_end && !lines)) {
            r->line = first;
            return toml_refuse(r, "missing closing quote");
        }
        if ((c < 0x20 && c != '\t' && !line_end) || c == 0x7f) {
            return toml_refuse(r, "control character in a string: write \\u%04x", c);
        }
        r->at++;
        if (c == '\\' && quote == '"') {
            enum fly_status status = read_escape(r, lines, &to);
            if (status != FLY_OK) {
                return status;
            }
        } else if (c != '\r') {
            *to++ = (char)c;
            r->line += c == '\n';
        }
    }
    for (size_t i = 3; i < ends; i++) {
        *to++ = quote;
    }
    r->at += ends;
    *size = (size_t)(to - r->scratch);
    *to = '\0';
    return FLY_OK;
}

/* 0x1f, 0o17, 0b11 */
static json_t *read_based(const char *word)
{
    const int base = word[1] == 'x' ? 16 : word[1] == 'o' ? 8 : 2;
    char *end = NULL;

    errno = 0;
    const long long value = strtoll(word + 2, &end, base);
    return errno == 0 && *end == '\0' && word[2] != '\0' && word[2 + strspn(word + 2, hex)] == '\0'
               ? json_integer(value)
               : NULL;
}

/* A number, true or false: JSON's rules for them, but for 3_000 and +1. */
static json_t *read_word(const char *word)
{
    char plain[WORD_MAX + 1];
    size_t size = 0;
    const bool based = word[0] == '0' && word[1] != '\0' && strchr("xob", word[1]) != NULL;
    const char *const digits = based ? hex : "0123456789";

    for (size_t i = word[0] == '+' && strspn(word + 1, "0123456789") > 0; word[i] != '\0'; i++) {
        if (word[i] != '_') {
            plain[size++] = word[i];
        } else if (i == 0 || strchr(digits, word[i - 1]) == NULL || word[i + 1] == '\0' ||
                   strchr(digits, word[i + 1]) == NULL) {
            return NULL;
        }
    }
    plain[size] = '\0';
    json_t *value = based ? read_based(plain) : json_loads(plain, JSON_DECODE_ANY, NULL);
    if (json_is_null(value)) {
        json_decref(value);
        value = NULL;
    }
    return value;
}

/* Neither an array nor an inline table. */
static enum fly_status read_scalar(struct toml_reader *r, json_t **out)
{
    char word[WORD_MAX + 1];
    size_t size = 0;

    if (*r->at == '"' || *r->at == '\'') {
        enum fly_status status = read_text(r, &size);
        *out = status == FLY_OK ? json_stringn(r->scratch, size) : NULL;
        return status;
    }
    size = toml_time_size(r->at);
    const char *unsigned_word = r->at + (*r->at == '+' || *r->at == '-');
    if (strncmp(unsigned_word, "inf", 3) == 0 || strncmp(unsigned_word, "nan", 3) == 0) {
        size = (size_t)(unsigned_word + 3 - r->at);
    }
    if (size > 0 && strchr(word_ends, r->at[size]) != NULL) {
        *out = json_stringn(r->at, size);
        r->at += size;
        return FLY_OK;
    }
    size = strcspn(r->at, word_ends);
    (void)snprintf(word, sizeof word, "%.*s", (int)(size < INT32_MAX ? size : INT32_MAX), r->at);
    *out = size > 0 && size <= WORD_MAX ? read_word(word) : NULL;
    if (*out == NULL) {
        return size == 0
                   ? toml_refuse(r, "the value is missing")
                   : toml_refuse(
                         r, "'%s' is not a number, a date, true or false: put strings in quotes",
                         word);
    }
    r->at += size;
    return FLY_OK;
}

enum fly_status toml_read_key(struct toml_reader *r, char out[static TOML_KEY_SIZE])
{
    const char *key = NULL;
    size_t size = 0;

    toml_skip_blanks(r);
    if ((*r->at == '"' || *r->at == '\'') && strncmp(r->at, "\"\"\"", 3) != 0 &&
        strncmp(r->at, "'''", 3) != 0) {
        enum fly_status status = read_text(r, &size);
        if (status != FLY_OK) {
            return status;
        }
        key = r->scratch;
    } else {
        key = r->at;
        size = strspn(r->at, bare);
        r->at += size;
        if (size == 0) {
            return toml_refuse(r, "invalid key '%.*s': expected KEY = VALUE or [TABLE]",
                               (int)strcspn(r->at, "\r\n"), r->at);
        }
    }
    if (size >= TOML_KEY_SIZE) {
        return toml_refuse(r, "a key can have at most %d characters", TOML_KEY_SIZE - 1);
    }
    memcpy(out, key, size);
    out[size] = '\0';
    toml_skip_blanks(r);
    return FLY_OK;
}

enum fly_status toml_read_place(struct toml_reader *r, json_t *table, struct toml_place *out)
{
    enum fly_status status = FLY_OK;

    for (unsigned depth = 0;; depth++) {
        out->in = table;
        status = toml_read_key(r, out->key);
        if (status != FLY_OK || *r->at != '.') {
            break;
        }
        r->at++;
        table = json_object_get(out->in, out->key);
        if (depth == TOML_DEPTH_MAX) {
            return toml_refuse(r, "keys are nested too deeply");
        }
        if (table == NULL) {
            table = json_object();
            toml_set_made(r, table, TOML_BY_KEY);
            (void)toml_put(r, out, table);
        } else if (!json_is_object(table) || toml_made(r, table) == TOML_BY_HEADER ||
                   toml_made(r, table) == TOML_INLINE) {
            return toml_refuse(r, "%.64s is already set on line %u", out->key,
                               toml_line(r->toml, out->in, out->key));
        }
    }
    if (status == FLY_OK && *r->at != '=') {
        return toml_refuse(r, "%.64s needs a value after =", out->key);
    }
    r->at += status == FLY_OK;
    return status;
}

/* Arrays and inline tables that are not at their end. */
struct nest {
    json_t *in[TOML_DEPTH_MAX];
    size_t depth;
};

/* Behind a value, or at the beginning of the innermost one: ends what ends, and finds where the
 * next value goes. nest->depth 0: there is none. */
static enum fly_status next_place(struct toml_reader *r, struct nest *nest, bool fresh,
                                  struct toml_place *place)
{
    while (nest->depth > 0) {
        json_t *in = nest->in[nest->depth - 1];
        const char end = json_is_array(in) ? ']' : '}';
        toml_skip_lines(r);
        if (!fresh && *r->at == ',') {
            r->at++;
            toml_skip_lines(r);
            fresh = true;
        }
        if (*r->at != end) {
            *place = (struct toml_place){.in = in};
            return !fresh       ? toml_refuse(r, "expected , or %c", end)
                   : end == '}' ? toml_read_place(r, in, place)
                                : FLY_OK;
        }
        r->at++;
        toml_set_made(r, in, TOML_INLINE);
        nest->depth--;
        fresh = false;
    }
    return FLY_OK;
}

enum fly_status toml_read_value(struct toml_reader *r, const struct toml_place *place)
{
    struct toml_place at = *place;
    struct nest nest = {.depth = 0};
    enum fly_status status = FLY_OK;

    do {
        json_t *value = NULL;
        toml_skip_blanks(r);
        const bool opens = *r->at == '[' || *r->at == '{';
        if (opens && nest.depth == TOML_DEPTH_MAX) {
            return toml_refuse(r, "values are nested too deeply");
        }
        if (opens) {
            value = *r->at++ == '[' ? json_array() : json_object();
            nest.in[nest.depth++] = value;
        } else {
            const char *text = r->at;
            status = read_scalar(r, &value);
            if (json_is_real(value)) {
                toml_keep_decimal(r, &at, text);
            }
        }
        status = status == FLY_OK ? toml_put(r, &at, value) : status;
        status = status == FLY_OK ? next_place(r, &nest, opens, &at) : status;
    } while (status == FLY_OK && nest.depth > 0);
    return status;
}

#include "client/lib/output/text.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "proto/base/check.h"
#include "proto/base/text.h"

enum { DISTANCE_TEXT_MAX = 63, USUAL_TERMINAL_WIDTH = 80 };

void text_clean(const char *text, char *out, size_t max)
{
    fly_text_copy(text, out, max, FLY_TEXT_LINE);
}

void text_clean_lines(const char *text, char *out, size_t max)
{
    fly_text_copy(text, out, max, FLY_TEXT_LINES);
}

size_t text_show(const char *text, size_t size, char *out)
{
    static const char hex[] = "0123456789abcdef";
    char *to = out;

    for (size_t at = 0; at < size;) {
        uint32_t c = 0;
        size_t good = fly_text_next(text + at, size - at, &c);
        size_t count = good > 0 ? good : 1;
        bool shown = good > 0 && (c == '\t' || !fly_text_unsafe(c));
        for (size_t i = at; i < at + count; i++) {
            unsigned char byte = (unsigned char)text[i];
            if (shown) {
                *to++ = text[i];
            } else if (byte < 0x80) {
                *to++ = '^';
                *to++ = (char)(byte ^ 0x40);
            } else {
                *to++ = '\\';
                *to++ = 'x';
                *to++ = hex[byte >> 4];
                *to++ = hex[byte & 0xf];
            }
        }
        at += count;
    }
    *to = '\0';
    return (size_t)(to - out);
}

static size_t character_width(uint32_t c)
{
    static const struct {
        uint32_t from;
        uint32_t to;
    } wide[] = {
        {0x1100, 0x115f},   {0x2e80, 0x303e},   {0x3041, 0xa4cf},   {0xac00, 0xd7a3},
        {0xf900, 0xfaff},   {0xfe30, 0xfe6f},   {0xff00, 0xff60},   {0xffe0, 0xffe6},
        {0x1f300, 0x1f64f}, {0x1f900, 0x1f9ff}, {0x20000, 0x3fffd},
    };

    if ((c >= 0x300 && c <= 0x36f) || c == 0x200c || c == 0x200d || (c >= 0xfe00 && c <= 0xfe0f)) {
        return 0;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(wide); i++) {
        if (c >= wide[i].from && c <= wide[i].to) {
            return 2;
        }
    }
    return 1;
}

size_t text_character(const char *text, uint32_t *out, size_t *width)
{
    size_t size = fly_text_next(text, SIZE_MAX, out);

    if (size == 0) {
        *out = '?';
        size = 1;
    }
    *width = character_width(*out);
    return size;
}

size_t text_width(const char *text)
{
    size_t width = 0;

    while (*text != '\0') {
        uint32_t c = 0;
        size_t columns = 1;
        text += text_character(text, &c, &columns);
        width += columns;
    }
    return width;
}

static char lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Damerau-Levenshtein in its "optimal string alignment" form; three rows are enough for it. */
size_t text_distance(const char *a, const char *b)
{
    size_t rows[3][DISTANCE_TEXT_MAX + 1];
    size_t a_size = strlen(a);
    size_t b_size = strlen(b);

    if (a_size > DISTANCE_TEXT_MAX || b_size > DISTANCE_TEXT_MAX) {
        return DISTANCE_TEXT_MAX + 1;
    }
    for (size_t j = 0; j <= b_size; j++) {
        rows[0][j] = j;
    }
    for (size_t i = 1; i <= a_size; i++) {
        size_t *row = rows[i % 3];
        const size_t *above = rows[(i - 1) % 3];
        const size_t *above2 = rows[(i + 1) % 3];
        row[0] = i;
        for (size_t j = 1; j <= b_size; j++) {
            bool same = lower(a[i - 1]) == lower(b[j - 1]);
            row[j] = least(least(above[j], row[j - 1]) + 1, above[j - 1] + (same ? 0 : 1));
            if (i > 1 && j > 1 && lower(a[i - 1]) == lower(b[j - 2]) &&
                lower(a[i - 2]) == lower(b[j - 1])) {
                row[j] = least(row[j], above2[j - 2] + 1);
            }
        }
    }
    return rows[a_size % 3][b_size];
}

const char *text_nearest(const char *text, const char *const *words, size_t count)
{
    const char *best = NULL;
    /* a third of it may be wrong, one letter always */
    size_t most = strlen(text) / 3 > 1 ? strlen(text) / 3 : 1;

    for (size_t i = 0; i < count; i++) {
        size_t distance = text_distance(text, words[i]);
        if (distance <= most) {
            best = words[i];
            most = distance > 0 ? distance - 1 : 0;
            if (distance == 0) {
                break;
            }
        }
    }
    return best;
}

size_t text_terminal_width(FILE *out)
{
    struct winsize window;

    if (ioctl(fileno(out), TIOCGWINSZ, &window) != 0) {
        return SIZE_MAX;
    }
    return window.ws_col > 0 ? window.ws_col : USUAL_TERMINAL_WIDTH;
}

size_t text_line_size(const char *text, size_t width)
{
    size_t size = 0;
    size_t used = 0;

    for (size_t at = 0; text[at] != '\0' && (size == 0 || used <= width);) {
        uint32_t c = 0;
        size_t columns = 0;
        at += text_character(text + at, &c, &columns);
        used += columns;
        const bool ends_word = text[at] == '\0' || (c != ' ' && text[at] == ' ');
        if (ends_word && (size == 0 || used <= width)) {
            size = at;
        }
    }
    return size;
}

void text_put_wrapped(const char *text, size_t indent, size_t width, FILE *out)
{
    int margin = 0;

    do {
        const size_t size = text_line_size(text, width > indent ? width - indent : 0);
        (void)fprintf(out, "%*s%.*s\n", margin, "", (int)size, text);
        text += size + strspn(text + size, " ");
        margin = (int)indent;
    } while (*text != '\0');
}

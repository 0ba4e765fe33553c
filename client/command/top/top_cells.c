/* top_cells - texts and numbers in the cells of top's screen. */
#include <stdarg.h>
#include <stdio.h>

#include "client/command/top/top_parts.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { LINE_SIZE = 512 };

struct top_cell *top_cell_at(struct top_screen *screen, uint32_t row, uint32_t column)
{
    FLY_CHECK(row < screen->rows && column < screen->columns);
    return &screen->cells[(size_t)row * screen->columns + column];
}

static void put_cell(struct top_screen *screen, uint32_t row, uint32_t column, uint32_t glyph,
                     enum top_style style)
{
    *top_cell_at(screen, row, column) = (struct top_cell){.glyph = glyph, .style = (uint8_t)style};
}

void top_put(struct top_screen *screen, uint32_t row, uint32_t column, uint32_t width,
             enum top_style style, const char *text)
{
    uint32_t end = column + width < screen->columns ? column + width : screen->columns;

    if (row >= screen->rows) {
        return;
    }
    while (*text != '\0' && column < end) {
        uint32_t glyph = 0;
        size_t wide = 1;
        text += text_character(text, &glyph, &wide);
        if (!screen->unicode && glyph >= 0x7f) {
            glyph = '?';
            wide = wide > 0 ? 1 : 0;
        }
        if (wide == 0) {
            continue; /* a mark over the letter before: a cell has room for one */
        }
        if (column + wide > end) {
            break;
        }
        put_cell(screen, row, column++, glyph, style);
        if (wide == 2) {
            put_cell(screen, row, column++, 0, style);
        }
    }
    while (column < end) {
        put_cell(screen, row, column++, ' ', style);
    }
}

void top_print(struct top_screen *screen, uint32_t row, uint32_t column, uint32_t width,
               enum top_style style, const char *format, ...)
{
    char text[LINE_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    top_put(screen, row, column, width, style, text);
}

void top_short_number(uint64_t value, char out[static TOP_SHORT_SIZE])
{
    static const char units[] = " kMGTPE";
    double shown = (double)value;
    size_t unit = 0;

    if (value < 10000) {
        (void)snprintf(out, TOP_SHORT_SIZE, "%u", (unsigned)value);
        return;
    }
    while (shown >= 999.5) {
        shown /= 1000;
        unit++;
    }
    (void)snprintf(out, TOP_SHORT_SIZE, shown < 9.95 ? "%.1f%c" : "%.0f%c", shown, units[unit]);
}

void top_number(uint64_t value, char out[static TOP_NUMBER_SIZE])
{
    char digits[TOP_NUMBER_SIZE];
    int count = snprintf(digits, sizeof digits, "%llu", (unsigned long long)value);
    int at = 0;

    for (int i = 0; i < count; i++) {
        if (i > 0 && (count - i) % 3 == 0) {
            out[at++] = ',';
        }
        out[at++] = digits[i];
    }
    out[at] = '\0';
}

void top_age(uint64_t age_ms, char out[static TOP_SHORT_SIZE])
{
    uint64_t s = age_ms / 1000;

    if (age_ms >= INT64_MAX) {
        (void)snprintf(out, TOP_SHORT_SIZE, "ever");
    } else if (s < 120) {
        (void)snprintf(out, TOP_SHORT_SIZE, "%u s", (unsigned)s);
    } else if (s < 7200) {
        (void)snprintf(out, TOP_SHORT_SIZE, "%u min", (unsigned)(s / 60));
    } else {
        (void)snprintf(out, TOP_SHORT_SIZE, "%llu h", (unsigned long long)(s / 3600));
    }
}

void top_clock(int64_t wall_ms, char out[static TOP_SHORT_SIZE])
{
    char time[FLY_TIME_TEXT_SIZE];

    fly_time_format(wall_ms, time); /* 2026-11-21T09:30:00.123Z */
    (void)snprintf(out, TOP_SHORT_SIZE, "%.8s", time + 11);
}

/*
 * inventory_cells - what the cells of a row say, and complaints that name their place.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/inventory/inventory_csv.h"
#include "node/inventory/inventory_sheet.h"
#include "proto/base/text.h"

void csv_quote(const char *text, size_t size, char out[static CSV_QUOTED_SIZE])
{
    size_t at = 0;

    while (at < size) {
        uint32_t c = 0;
        size_t step = fly_text_next(text + at, size - at, &c);
        if (step == 0 || at + step + 4 > CSV_QUOTED_SIZE) {
            break;
        }
        at += step;
    }
    memcpy(out, text, at);
    memcpy(out + at, at < size ? "..." : "", at < size ? 4 : 1);
}

static void note_refused_row(const struct csv_table *table, uint32_t line)
{
    const char *slash = strrchr(table->file, '/');

    (void)snprintf(table->warn_to->refused_row, INVENTORY_ROW_SIZE, "%.40s:%u",
                   slash != NULL ? slash + 1 : table->file, line);
}

static enum fly_status refuse_at(struct csv_table *table, uint32_t line, const char *format,
                                 va_list args)
{
    char text[FLY_ERROR_TEXT_SIZE];

    (void)vsnprintf(text, sizeof text, format, args);
    note_refused_row(table, line);
    return fly_error_set(table->error, FLY_INVALID_ARGUMENT, "%s:%u: %s", table->file, line, text);
}

enum fly_status csv_refuse_row(struct csv_table *table, const char *reason, ...)
{
    va_list args;

    va_start(args, reason);
    enum fly_status status = refuse_at(table, table->line, reason, args);
    va_end(args);
    return status;
}

enum fly_status csv_refuse_value(struct csv_table *table, int slot, const char *reason, ...)
{
    const struct csv_field *field = &table->fields[slot];
    char why[FLY_ERROR_TEXT_SIZE];
    char value[CSV_QUOTED_SIZE];
    va_list args;

    va_start(args, reason);
    (void)vsnprintf(why, sizeof why, reason, args);
    va_end(args);
    note_refused_row(table, field->line);
    if (table->secretive || field->fault != NULL) {
        return fly_error_set(table->error, FLY_INVALID_ARGUMENT, "%s:%u: %s: the value %s",
                             table->file, field->line, field->column, why);
    }
    csv_quote(field->text, field->size, value);
    return fly_error_set(table->error, FLY_INVALID_ARGUMENT, "%s:%u: %s: '%s' %s", table->file,
                         field->line, field->column, value, why);
}

void csv_warn(struct csv_table *table, const char *format, ...)
{
    char text[FLY_ERROR_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    inventory_warn(table->warn_to, "%s:%u: %s", table->file, table->line, text);
}

bool csv_has(const struct csv_table *table, int slot)
{
    return table->fields[slot].column[0] != '\0';
}

bool csv_spare(const struct csv_table *table, int slot)
{
    return csv_has(table, slot) && table->fields[slot].spare;
}

bool csv_empty(const struct csv_table *table, int slot)
{
    return table->fields[slot].size == 0;
}

enum fly_status csv_take_text(struct csv_table *table, int slot, bool needed, char *out, size_t max)
{
    const struct csv_field *field = &table->fields[slot];

    out[0] = '\0';
    if (csv_empty(table, slot)) {
        return needed ? csv_refuse_value(table, slot, "is empty") : FLY_OK;
    }
    if (field->size >= max) {
        return csv_refuse_value(table, slot, "is longer than %zu bytes", max - 1);
    }
    memcpy(out, field->text, field->size + 1);
    return FLY_OK;
}

enum fly_status csv_take_code(struct csv_table *table, int slot, char out[static 16])
{
    const struct csv_field *field = &table->fields[slot];
    bool good = field->size >= 2 && field->size <= 8;

    if (field->size == 0) {
        return csv_refuse_row(table, "%s is empty: if this row holds totals, remove the row",
                              field->column);
    }
    for (size_t i = 0; good && i < field->size; i++) {
        char c = field->text[i];
        out[i] = c >= 'a' && c <= 'z' ? (char)(c - 'a' + 'A') : c;
        good = (out[i] >= 'A' && out[i] <= 'Z') || (out[i] >= '0' && out[i] <= '9');
    }
    if (!good) {
        return csv_refuse_value(table, slot, "is not a region code (2 to 8 letters or digits)");
    }
    out[field->size] = '\0';
    return FLY_OK;
}

enum fly_status csv_take_number(struct csv_table *table, int slot, uint64_t low, uint64_t high,
                                uint64_t *out)
{
    const struct csv_field *field = &table->fields[slot];
    uint64_t value = 0;
    bool rounded = false;

    if (!inventory_sheet_number(field->text, table->separator, &value, &rounded) || value < low ||
        value > high) {
        return csv_refuse_value(table, slot, "is not a whole number from %llu to %llu",
                                (unsigned long long)low, (unsigned long long)high);
    }
    if (rounded) {
        csv_warn(table, "%s: a spreadsheet may have rounded the value", field->column);
    }
    *out = value;
    return FLY_OK;
}

static const char digits[] = "0123456789";

/* Of "4.711E+00"; but "74.07 E" is a place in the east. */
static const char *take_exponent(const char *at, int *exponent)
{
    const char *sign = at + 1;
    const char *number = sign + ((*at | 0x20) == 'e' && (*sign == '-' || *sign == '+') ? 1 : 0);
    size_t size = (*at | 0x20) == 'e' ? strspn(number, digits) : 0;

    if (size == 0 || size > 2) {
        return at;
    }
    for (size_t i = 0; i < size; i++) {
        *exponent = *exponent * 10 + (number[i] - '0');
    }
    *exponent = *sign == '-' ? -*exponent : *exponent;
    return number + size;
}

/* Behind the number: nothing, or "° N". */
static bool take_half(const char *at, const char *halves, bool *negative)
{
    while (*at == ' ' || strncmp(at, "\u00b0", 2) == 0) {
        at += *at == ' ' ? 1 : 2;
    }
    if (*at != '\0' && !*negative && at[1] == '\0') {
        *negative = *at == halves[1];
        at += *at == halves[0] || *at == halves[1] ? 1 : 0;
    }
    return *at == '\0';
}

enum fly_status csv_take_degrees(struct csv_table *table, int slot, double bound, double *out)
{
    const char *at = table->fields[slot].text;
    bool negative = *at == '-';
    int exponent = 0;
    double value = 0; /* digits only, so that no locale enters: sums in exact powers of ten */
    double scale = 1;

    at += *at == '-' || *at == '+' ? 1 : 0;
    size_t whole = strspn(at, digits);
    size_t point = at[whole] == ',' || at[whole] == '.' ? 1 : 0;
    size_t part = point > 0 ? strspn(at + whole + point, digits) : 0;
    bool good = whole > 0 && (part > 0) == (point > 0) && whole + part < 32;
    for (size_t i = 0; good && i < whole + point + part; i++) {
        value = i == whole ? value : value * 10 + (at[i] - '0');
    }
    at = take_exponent(at + whole + point + part, &exponent);
    exponent -= (int)part;
    for (int i = exponent < 0 ? -exponent : exponent; i > 0; i--) {
        scale *= 10;
    }
    value = exponent < 0 ? value / scale : value * scale;
    good = good && take_half(at, bound > 90 ? "EW" : "NS", &negative);
    if (!good || !(value <= bound)) {
        return csv_refuse_value(table, slot, "is not a decimal number from %d to %d", (int)-bound,
                                (int)bound);
    }
    *out = negative ? -value : value;
    return FLY_OK;
}

/*
 * table - the tables of text.h.
 *
 * A table that is too wide gives way in three steps, as far as necessary. Explanations move below
 * the table. Then titles and long cells wrap between words. Then the widest columns become lines
 * below each row. The first column always stays, and names a row in the explanations.
 */
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/text.h"
#include "proto/base/check.h"

#define EMPTY_CELL "<none>"

enum { CELL_SIZE = 512, GAP = 2, INDENT = 4, WRAPPED_WIDTH_MIN = 20 };

struct table {
    struct table_column columns[TABLE_COLUMNS_MAX];
    enum table_content contents[TABLE_COLUMNS_MAX];
    size_t column_count;
    char **rows; /* the cells of each in one block, with a NUL behind each; a note begins with \n */
    size_t row_count;
    size_t room;
};

struct table *table_create(const struct table_column *columns, size_t count)
{
    struct table *table = calloc(1, sizeof *table);

    FLY_CHECK(count >= 1 && count <= TABLE_COLUMNS_MAX);
    FLY_CHECK(table != NULL);
    table->column_count = count;
    for (size_t i = 0; i < count; i++) {
        table->columns[i] = columns[i];
    }
    return table;
}

static bool add_row(struct table *table, const char *row, size_t size)
{
    if (table->row_count == table->room) {
        size_t room = table->room == 0 ? 32 : table->room * 2;
        char **grown = realloc(table->rows, room * sizeof *grown);
        if (grown == NULL) {
            return false;
        }
        table->rows = grown;
        table->room = room;
    }
    char *copy = malloc(size);
    if (copy == NULL) {
        return false;
    }
    memcpy(copy, row, size);
    table->rows[table->row_count++] = copy;
    return true;
}

bool table_add(struct table *table, const char *const *cells)
{
    char row[TABLE_COLUMNS_MAX * CELL_SIZE];
    size_t size = 0;

    for (size_t i = 0; i < table->column_count; i++) {
        char *cell = row + size;
        text_clean(cells[i] != NULL && cells[i][0] != '\0' ? cells[i] : EMPTY_CELL, cell,
                   CELL_SIZE);
        size += strlen(cell) + 1;
    }
    return add_row(table, row, size);
}

bool table_add_note(struct table *table, const char *text)
{
    char row[TABLE_COLUMNS_MAX * CELL_SIZE] = "\n";

    text_clean(text, row + 1, sizeof row - 1);
    return add_row(table, row, strlen(row) + 1);
}

void table_set_content(struct table *table, const char *title, enum table_content content)
{
    for (size_t i = 1; i < table->column_count; i++) {
        if (strcmp(table->columns[i].title, title) == 0) {
            table->contents[i] = content;
        }
    }
}

/* --- layout --- */

enum place { IN_ROW, BELOW_ROW, BELOW_TABLE };

struct layout {
    const struct table *table;
    size_t width;
    bool moves_explanations;
    enum place places[TABLE_COLUMNS_MAX];
    size_t widths[TABLE_COLUMNS_MAX];
    size_t least_widths[TABLE_COLUMNS_MAX];
};

static bool is_note(const char *row)
{
    return row[0] == '\n';
}

static bool is_empty(const char *cell)
{
    return strcmp(cell, EMPTY_CELL) == 0 || strcmp(cell, "-") == 0;
}

static const char *cell_of(const char *row, size_t column)
{
    for (size_t i = 0; i < column; i++) {
        row += strlen(row) + 1;
    }
    return row;
}

/* The cell without an explanation that stands below the table. */
static const char *shown_cell(const struct layout *l, const char *row, size_t column,
                              char out[static CELL_SIZE])
{
    const char *cell = cell_of(row, column);
    const char *end = l->moves_explanations && l->table->contents[column] == TABLE_STATES
                          ? strstr(cell, ": ")
                          : NULL;

    if (end == NULL) {
        return cell;
    }
    (void)snprintf(out, CELL_SIZE, "%.*s", (int)(end - cell), cell);
    return out;
}

/* Copies the next line of *text, and moves *text past that line. */
static const char *take_line(const char **text, size_t width, char out[static CELL_SIZE])
{
    const size_t size = text_line_size(*text, width);

    (void)snprintf(out, CELL_SIZE, "%.*s", (int)size, *text);
    *text += size + strspn(*text + size, " ");
    return out;
}

static void widen(size_t *width, const char *text, size_t wrapped_at)
{
    char line[CELL_SIZE];

    while (*text != '\0') {
        const size_t needed = text_width(take_line(&text, wrapped_at, line));
        *width = needed > *width ? needed : *width;
    }
}

/* The width of a column whose title and cells wrap at these widths. */
static size_t measure(const struct layout *l, size_t column, size_t title_width, size_t cell_width)
{
    char cell[CELL_SIZE];
    size_t width = 0;

    widen(&width, l->table->columns[column].title, title_width);
    for (size_t i = 0; i < l->table->row_count; i++) {
        if (!is_note(l->table->rows[i])) {
            widen(&width, shown_cell(l, l->table->rows[i], column, cell), cell_width);
        }
    }
    return width;
}

static bool fits(const struct layout *l, const size_t *widths)
{
    size_t total = widths[0];

    for (size_t i = 1; i < l->table->column_count; i++) {
        total += l->places[i] == IN_ROW ? GAP + widths[i] : 0;
    }
    return total <= l->width;
}

/* False: only the first column is left. */
static bool move_widest_column(struct layout *l)
{
    size_t widest = 0;

    for (size_t i = 1; i < l->table->column_count; i++) {
        if (l->places[i] == IN_ROW &&
            (widest == 0 || l->least_widths[i] >= l->least_widths[widest])) {
            widest = i;
        }
    }
    if (widest != 0) {
        l->places[widest] = BELOW_ROW;
    }
    return widest != 0;
}

/* Takes one character from the column that can spare the most. False: none can. */
static bool narrow_column(struct layout *l)
{
    size_t *chosen = NULL;
    size_t most = 0;

    for (size_t i = 0; i < l->table->column_count; i++) {
        if (l->places[i] == IN_ROW && l->widths[i] > l->least_widths[i] + most) {
            most = l->widths[i] - l->least_widths[i];
            chosen = &l->widths[i];
        }
    }
    if (chosen != NULL) {
        (*chosen)--;
    }
    return chosen != NULL;
}

static void shrink(struct layout *l)
{
    l->moves_explanations = true;
    for (size_t i = 0; i < l->table->column_count; i++) {
        l->places[i] = l->table->contents[i] == TABLE_EXPLANATIONS ? BELOW_TABLE : IN_ROW;
        l->widths[i] = measure(l, i, SIZE_MAX, SIZE_MAX);
        l->least_widths[i] = measure(l, i, 0, WRAPPED_WIDTH_MIN);
    }
    while (!fits(l, l->least_widths) && move_widest_column(l)) {
    }
    while (!fits(l, l->widths) && narrow_column(l)) {
    }
}

/* --- printing --- */

/* Prints the next line of each cell. Returns whether a cell has more. */
static bool print_line(const struct layout *l, const char **cells, FILE *out)
{
    char line[CELL_SIZE];
    bool has_more = false;
    size_t start = 0;
    size_t printed = 0;

    for (size_t i = 0; i < l->table->column_count; i++) {
        if (l->places[i] != IN_ROW) {
            continue;
        }
        const size_t width = text_width(take_line(&cells[i], l->widths[i], line));
        const size_t at = l->table->columns[i].right ? start + l->widths[i] - width : start;
        if (line[0] != '\0') {
            (void)fprintf(out, "%*s%s", (int)(at - printed), "", line);
            printed = at + width;
        }
        start += l->widths[i] + GAP;
        has_more = has_more || cells[i][0] != '\0';
    }
    (void)fputc('\n', out);
    return has_more;
}

static void print_indented(const struct layout *l, const char *title, const char *cell, FILE *out)
{
    char text[2 * CELL_SIZE];

    (void)snprintf(text, sizeof text, "%s: %s", title, cell);
    (void)fprintf(out, "%*s", INDENT, "");
    text_put_wrapped(text, INDENT, l->width, out);
}

static void print_row(const struct layout *l, const char *row, FILE *out)
{
    char texts[TABLE_COLUMNS_MAX][CELL_SIZE];
    const char *cells[TABLE_COLUMNS_MAX];
    const size_t count = l->table->column_count;

    for (size_t i = 0; i < count; i++) {
        cells[i] = shown_cell(l, row, i, texts[i]);
    }
    while (print_line(l, cells, out)) {
    }
    for (size_t i = 0; i < count; i++) {
        if (l->places[i] == BELOW_ROW && !is_empty(cells[i])) {
            print_indented(l, l->table->columns[i].title, cells[i], out);
        }
    }
}

/* NULL: the cell has no explanation. */
static const char *explanation_of(const struct table *table, const char *row, size_t column)
{
    if (is_note(row) || table->contents[column] == TABLE_VALUES) {
        return NULL;
    }
    const char *cell = cell_of(row, column);
    if (table->contents[column] == TABLE_EXPLANATIONS) {
        return is_empty(cell) ? NULL : cell;
    }
    const char *colon = strstr(cell, ": ");
    return colon != NULL ? colon + strlen(": ") : NULL;
}

static void print_explanations(const struct layout *l, size_t column, FILE *out)
{
    char text[2 * CELL_SIZE];
    bool has_title = false;

    for (size_t i = 0; i < l->table->row_count; i++) {
        const char *row = l->table->rows[i];
        const char *explanation = explanation_of(l->table, row, column);
        if (explanation == NULL) {
            continue;
        }
        if (!has_title) {
            (void)fprintf(out, "\n%s\n", l->table->columns[column].title);
            has_title = true;
        }
        (void)snprintf(text, sizeof text, "%s: %s", row + strspn(row, " "), explanation);
        text_put_wrapped(text, INDENT, l->width, out);
    }
}

void table_print_within(const struct table *table, size_t width, FILE *out)
{
    struct layout l = {.table = table, .width = width};
    const char *titles[TABLE_COLUMNS_MAX];

    for (size_t i = 0; i < table->column_count; i++) {
        titles[i] = table->columns[i].title;
        l.widths[i] = measure(&l, i, SIZE_MAX, SIZE_MAX);
    }
    if (!fits(&l, l.widths)) {
        shrink(&l);
    }
    while (print_line(&l, titles, out)) {
    }
    for (size_t i = 0; i < table->row_count; i++) {
        if (is_note(table->rows[i])) {
            text_put_wrapped(table->rows[i] + 1, 0, width, out);
        } else {
            print_row(&l, table->rows[i], out);
        }
    }
    for (size_t i = 0; l.moves_explanations && i < table->column_count; i++) {
        print_explanations(&l, i, out);
    }
}

void table_print(const struct table *table, FILE *out)
{
    table_print_within(table, text_terminal_width(out), out);
}

void table_destroy(struct table *table)
{
    if (table == NULL) {
        return;
    }
    for (size_t i = 0; i < table->row_count; i++) {
        free(table->rows[i]);
    }
    free(table->rows);
    free(table);
}

void table_finish(struct table *table, FILE *out)
{
    table_print(table, out);
    table_destroy(table);
}

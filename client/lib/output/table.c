/*
 * table - the tables of text.h.
 *
 * A table that is too wide for the terminal keeps one line for each row, unless it has paragraphs.
 * Its explanations move below it, and its times become relative or lose their seconds. The ranked
 * columns then get the room that the others leave: first those whose cells differ, then the uniform
 * ones, and never the empty ones. A last line says what is missing. The first column names a row in
 * the explanations.
 */
#include <stdlib.h>
#include <string.h>

#include "client/lib/moment/moment.h"
#include "client/lib/output/text.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#define EMPTY_CELL "<none>"
#define ELLIPSIS "..."

enum { CELL_SIZE = 512, NOTE_CELLS = 12, GAP = 2, INDENT = 4, SENTENCE_WIDTH_MIN = 16 };

enum presence { ALWAYS, UNLESS_EMPTY, ONLY_IN_PIPE };

struct table {
    struct table_column *columns;
    enum table_content *contents;
    enum presence *presences;
    size_t column_count;
    size_t *ranked; /* the columns that may be hidden, the most important first */
    size_t ranked_count;
    bool ranks_strictly;
    /* Each row is a block of texts with a NUL behind each: its cells, then a title, a state and an
     * explanation for each table_explain, and an empty text. A note is one text that begins with
     * \n. */
    char **rows;
    size_t last_size; /* of the latest row */
    size_t row_count;
    size_t room;
    char *scratch; /* for the row or note that is being added */
};

/* Zeroed, with room for one more, so that it is never empty. */
static void *allocate(size_t count, size_t size)
{
    void *memory = calloc(count + 1, size);

    FLY_CHECK(memory != NULL);
    return memory;
}

struct table *table_create(const struct table_column *columns, size_t count)
{
    struct table *table = allocate(0, sizeof *table);

    table->columns = allocate(count, sizeof *table->columns);
    table->contents = allocate(count, sizeof *table->contents);
    table->presences = allocate(count, sizeof *table->presences);
    table->ranked = allocate(count, sizeof *table->ranked);
    table->scratch = allocate(count + NOTE_CELLS, CELL_SIZE);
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
    table->last_size = size;
    return true;
}

bool table_add(struct table *table, const char *const *cells)
{
    char *row = table->scratch;
    size_t size = 0;

    for (size_t i = 0; i < table->column_count; i++) {
        char *cell = row + size;
        text_clean(cells[i] != NULL && cells[i][0] != '\0' ? cells[i] : EMPTY_CELL, cell,
                   CELL_SIZE);
        size += strlen(cell) + 1;
    }
    row[size] = '\0';
    return add_row(table, row, size + 1);
}

void table_explain(struct table *table, const char *title, const char *state,
                   const char *explanation)
{
    const char *const texts[] = {title, state, explanation};

    FLY_CHECK(table->row_count > 0);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts) && explanation[0] != '\0'; i++) {
        char *row = realloc(table->rows[table->row_count - 1], table->last_size + CELL_SIZE);
        FLY_CHECK(row != NULL);
        char *end = row + table->last_size - 1;
        text_clean(texts[i], end, CELL_SIZE);
        table->last_size += strlen(end) + 1;
        row[table->last_size - 1] = '\0';
        table->rows[table->row_count - 1] = row;
    }
}

bool table_add_note(struct table *table, const char *text)
{
    char *row = table->scratch;

    row[0] = '\n';
    text_clean(text, row + 1, NOTE_CELLS * CELL_SIZE - 1);
    return add_row(table, row, strlen(row) + 1);
}

/* `column_count` if no column has the title. Each array has a spare place for that index. */
static size_t find_column(const struct table *table, const char *title)
{
    size_t i = 0;

    while (i < table->column_count && strcmp(table->columns[i].title, title) != 0) {
        i++;
    }
    return i;
}

void table_set_content(struct table *table, const char *title, enum table_content content)
{
    table->contents[find_column(table, title)] = content;
}

void table_make_optional(struct table *table, const char *const *titles)
{
    for (; *titles != NULL; titles++) {
        table->presences[find_column(table, *titles)] = UNLESS_EMPTY;
    }
}

void table_keep_for_pipe(struct table *table, const char *title)
{
    table->presences[find_column(table, title)] = ONLY_IN_PIPE;
}

void table_rank(struct table *table, const char *const *titles)
{
    for (; *titles != NULL; titles++) {
        const size_t column = find_column(table, *titles);
        if (column < table->column_count && table->ranked_count < table->column_count) {
            table->ranked[table->ranked_count++] = column;
        }
    }
}

void table_rank_strictly(struct table *table)
{
    table->ranks_strictly = true;
}

/* --- layout --- */

enum place { IN_ROW, HIDDEN, BELOW_TABLE, LEFT_OUT };
enum variety { EMPTY, UNIFORM, VARIED };

struct layout {
    const struct table *table;
    size_t width;
    int64_t now_ms;
    bool is_narrow;
    enum place *places;
    size_t *widths;
    size_t *cell_widths; /* without the titles, and before any cut */
    const char **cells;  /* of the row that is being printed */
    char (*texts)[CELL_SIZE];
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

/* The cell's short form, which its explanation follows. NULL: it has none. */
static const char *state_of(const struct table *table, const char *row, size_t column)
{
    for (const char *at = cell_of(row, table->column_count); *at != '\0'; at = cell_of(at, 3)) {
        if (strcmp(at, table->columns[column].title) == 0) {
            return cell_of(at, 1);
        }
    }
    return NULL;
}

static bool read_time(const char *cell, int64_t *out_ms)
{
    struct fly_error error;

    return moment_parse(cell, (struct moment_frame){.zone = MOMENT_UTC}, out_ms, &error) == FLY_OK;
}

/* Returns "5 min ago" or "in 6 days". */
static const char *relative_time(int64_t ms, int64_t now_ms, char out[static CELL_SIZE])
{
    enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };
    static const struct {
        int from_s;
        int length_s;
        const char *name;
    } units[] = {{2 * DAY, DAY, "days"}, {2 * HOUR, HOUR, "h"}, {MINUTE, MINUTE, "min"}};
    const long long age_s = now_ms / 1000 - ms / 1000;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(units); i++) {
        if (llabs(age_s) >= units[i].from_s) {
            (void)snprintf(out, CELL_SIZE, age_s > 0 ? "%lld %s ago" : "in %lld %s",
                           llabs(age_s) / units[i].length_s, units[i].name);
            return out;
        }
    }
    return age_s >= 0 ? "just now" : "in <1 min";
}

/* In a narrow table, a time is relative, and a state lacks its explanation. */
static const char *shown_cell(const struct layout *l, const char *row, size_t column,
                              char out[static CELL_SIZE])
{
    const enum table_content content = l->table->contents[column];
    const char *cell = cell_of(row, column);
    const char *state = l->is_narrow ? state_of(l->table, row, column) : NULL;
    int64_t ms = 0;

    if (content == TABLE_TIMES && l->is_narrow && read_time(cell, &ms)) {
        return relative_time(ms, l->now_ms, out);
    }
    if ((content == TABLE_STARTS || content == TABLE_ENDS) && l->width != SIZE_MAX &&
        read_time(cell, &ms)) {
        const enum moment_rounding narrow = content == TABLE_ENDS ? MOMENT_UP : MOMENT_DOWN;
        return moment_text((ms + MOMENT_DRIFT_MS) / 1000 * 1000, l->now_ms,
                           l->is_narrow ? narrow : MOMENT_EXACT, out);
    }
    return state != NULL ? state : cell;
}

/* Copies the next line of *text, and moves *text past that line. */
static const char *take_line(const char **text, size_t width, char out[static CELL_SIZE])
{
    const size_t size = text_line_size(*text, width);

    (void)snprintf(out, CELL_SIZE, "%.*s", (int)size, *text);
    *text += size + strspn(*text + size, " ");
    return out;
}

static size_t larger(size_t a, size_t b)
{
    return a > b ? a : b;
}

static size_t measure_title(const struct layout *l, size_t column, size_t wrapped_at)
{
    char line[CELL_SIZE];
    size_t width = 0;

    for (const char *rest = l->table->columns[column].title; *rest != '\0';) {
        width = larger(width, text_width(take_line(&rest, wrapped_at, line)));
    }
    return width;
}

static void measure(struct layout *l)
{
    const struct table *table = l->table;
    char cell[CELL_SIZE];

    for (size_t column = 0; column < table->column_count; column++) {
        size_t width = 0;
        for (size_t i = 0; i < table->row_count; i++) {
            if (!is_note(table->rows[i])) {
                width = larger(width, text_width(shown_cell(l, table->rows[i], column, cell)));
            }
        }
        l->cell_widths[column] = width;
        l->widths[column] = larger(width, measure_title(l, column, SIZE_MAX));
    }
}

/* A single row repeats nothing. Times are compared exactly, so that a column of times does not come
 * and go as they age. */
static enum variety variety_of(const struct table *table, size_t column)
{
    const char *first = NULL;
    bool repeats = false;
    bool differs = false;
    bool has_value = false;

    for (size_t i = 0; i < table->row_count; i++) {
        if (!is_note(table->rows[i])) {
            const char *cell = cell_of(table->rows[i], column);
            repeats = first != NULL;
            first = repeats ? first : cell;
            differs = differs || strcmp(cell, first) != 0;
            has_value = has_value || !is_empty(cell);
        }
    }
    return !has_value ? EMPTY : repeats && !differs && !table->ranks_strictly ? UNIFORM : VARIED;
}

static bool fits(const struct layout *l, const size_t *widths)
{
    size_t total = 0;

    for (size_t i = 0; i < l->table->column_count; i++) {
        total += l->places[i] == IN_ROW ? (total > 0 ? GAP : 0) + widths[i] : 0;
    }
    return total <= l->width;
}

/* The width of a column whose title wraps, and whose sentences are cut at `sentence_width`. */
static size_t least_width(const struct layout *l, size_t column, size_t sentence_width)
{
    const enum table_content content = l->table->contents[column];
    const bool cuts = (content == TABLE_SENTENCES || content == TABLE_PARAGRAPHS) &&
                      l->cell_widths[column] > sentence_width;

    return larger(cuts ? sentence_width : l->cell_widths[column], measure_title(l, column, 0));
}

/* Shows each ranked column of this variety that fits, if the columns have these widths. */
static void admit_columns(struct layout *l, enum variety variety, const size_t *widths)
{
    for (size_t i = 0; i < l->table->ranked_count; i++) {
        const size_t column = l->table->ranked[i];
        if (l->places[column] == HIDDEN && variety_of(l->table, column) == variety) {
            l->places[column] = IN_ROW;
            l->places[column] = fits(l, widths) ? IN_ROW : HIDDEN;
        }
    }
}

/* Takes characters from the column that can spare the most, until the table fits or none can. */
static void narrow_columns(struct layout *l, size_t sentence_width)
{
    while (!fits(l, l->widths)) {
        size_t *chosen = NULL;
        size_t most = 0;
        for (size_t i = 0; i < l->table->column_count; i++) {
            const size_t least = least_width(l, i, sentence_width);
            if (l->places[i] == IN_ROW && l->widths[i] > least + most) {
                most = l->widths[i] - least;
                chosen = &l->widths[i];
            }
        }
        if (chosen == NULL) {
            return;
        }
        (*chosen)--;
    }
}

/* A sentence that always stays claims half of the terminal before the ranked columns get room, and
 * a paragraph two thirds. */
static void shrink(struct layout *l)
{
    const struct table *table = l->table;
    size_t *claims = allocate(table->column_count, sizeof *claims);

    l->is_narrow = true;
    measure(l);
    for (size_t i = 0; i < table->column_count; i++) {
        if (l->places[i] == IN_ROW && table->contents[i] == TABLE_EXPLANATIONS) {
            l->places[i] = BELOW_TABLE;
        }
        const size_t share =
            table->contents[i] == TABLE_PARAGRAPHS ? l->width / 3 * 2 : l->width / 2;
        claims[i] = least_width(l, i, larger(share, SENTENCE_WIDTH_MIN));
    }
    for (size_t i = 0; i < table->ranked_count; i++) {
        if (l->places[table->ranked[i]] != LEFT_OUT) {
            l->places[table->ranked[i]] = HIDDEN;
        }
        claims[table->ranked[i]] = least_width(l, table->ranked[i], SENTENCE_WIDTH_MIN);
    }
    admit_columns(l, VARIED, claims);
    admit_columns(l, UNIFORM, l->widths);
    narrow_columns(l, SIZE_MAX);
    narrow_columns(l, SENTENCE_WIDTH_MIN);
    free(claims);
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
        const size_t place = l->table->columns[i].right ? start + l->widths[i] - width : start;
        const size_t at =
            printed > 0 ? larger(place, printed + GAP) : place; /* after a long word */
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

static const char *cut_cell(const char *cell, size_t width, char out[static CELL_SIZE])
{
    size_t size = 0;

    if (text_width(cell) <= width) {
        return cell;
    }
    for (size_t used = strlen(ELLIPSIS);;) {
        uint32_t c = 0;
        size_t columns = 0;
        const size_t bytes = text_character(cell + size, &c, &columns);
        used += columns;
        if (used > width) {
            break;
        }
        size += bytes;
    }
    (void)snprintf(out, CELL_SIZE, "%.*s" ELLIPSIS, (int)size, cell);
    return out;
}

static void print_row(const struct layout *l, const char *row, FILE *out)
{
    for (size_t i = 0; i < l->table->column_count; i++) {
        l->cells[i] = l->table->contents[i] == TABLE_SENTENCES
                          ? cut_cell(cell_of(row, i), l->widths[i], l->texts[i])
                          : shown_cell(l, row, i, l->texts[i]);
    }
    while (print_line(l, l->cells, out)) {
    }
}

static void print_omissions(const struct layout *l, FILE *out)
{
    char text[CELL_SIZE];
    size_t used = 0;

    for (size_t i = 0; i < l->table->column_count; i++) {
        const bool is_cut = l->places[i] == IN_ROW && l->widths[i] < l->cell_widths[i] &&
                            l->table->contents[i] != TABLE_PARAGRAPHS;
        if (is_cut || (l->places[i] == HIDDEN && variety_of(l->table, i) != EMPTY)) {
            fly_text_append(text, sizeof text, &used, "%s%s%s",
                            used == 0 ? "(`| cat` also shows " : ", ", is_cut ? "the rest of " : "",
                            l->table->columns[i].title);
        }
    }
    if (used > 0) {
        fly_text_append(text, sizeof text, &used, ")");
        text_put_wrapped(text, 0, l->width, out);
    }
}

/* NULL: the cell has no explanation. */
static const char *explanation_of(const struct table *table, const char *row, size_t column)
{
    if (is_note(row)) {
        return NULL;
    }
    const char *cell = cell_of(row, column);
    if (table->contents[column] == TABLE_EXPLANATIONS) {
        return is_empty(cell) ? NULL : cell;
    }
    const char *state = state_of(table, row, column);
    return state != NULL ? cell_of(state, 1) : NULL;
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

static bool is_left_out(const struct table *table, size_t column)
{
    return table->presences[column] == ONLY_IN_PIPE ||
           (table->presences[column] == UNLESS_EMPTY && variety_of(table, column) == EMPTY);
}

void table_print_within(const struct table *table, size_t width, int64_t now_ms, FILE *out)
{
    const size_t count = table->column_count;
    struct layout l = {.table = table,
                       .width = width,
                       .now_ms = now_ms,
                       .places = allocate(count, sizeof *l.places),
                       .widths = allocate(count, sizeof *l.widths),
                       .cell_widths = allocate(count, sizeof *l.cell_widths),
                       .cells = (const char **)allocate(count, sizeof *l.cells),
                       .texts = allocate(count, sizeof *l.texts)};

    for (size_t i = 0; i < count; i++) {
        l.cells[i] = table->columns[i].title;
        l.places[i] = width != SIZE_MAX && is_left_out(table, i) ? LEFT_OUT : IN_ROW;
    }
    measure(&l);
    if (!fits(&l, l.widths)) {
        shrink(&l);
    }
    while (print_line(&l, l.cells, out)) {
    }
    for (size_t i = 0; i < table->row_count; i++) {
        if (is_note(table->rows[i])) {
            text_put_wrapped(table->rows[i] + 1, 0, width, out);
        } else {
            print_row(&l, table->rows[i], out);
        }
    }
    print_omissions(&l, out);
    for (size_t i = 0; l.is_narrow && i < table->column_count; i++) {
        print_explanations(&l, i, out);
    }
    free(l.places);
    free(l.widths);
    free(l.cell_widths);
    free((void *)l.cells);
    free(l.texts);
}

void table_print(const struct table *table, FILE *out)
{
    table_print_within(table, text_terminal_width(out), fly_clock_wall_ms(), out);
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
    free(table->columns);
    free(table->contents);
    free(table->presences);
    free(table->ranked);
    free(table->scratch);
    free(table);
}

void table_finish(struct table *table, FILE *out)
{
    table_print(table, out);
    table_destroy(table);
}

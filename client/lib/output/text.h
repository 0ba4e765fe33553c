/*
 * text - what is shown to a person: safe strings, columns that line up, near misses.
 *
 * Strings from a server never reach a terminal as they are: control characters and bytes that are
 * not UTF-8 become '?'. The table is in table.c.
 */
#ifndef FLY_CLIENT_TEXT_H
#define FLY_CLIENT_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Copies a text into out[max], cut between characters if it must be, safe for a terminal. */
void text_clean(const char *text, char *out, size_t max);
/* The same of a text of several lines. */
void text_clean_lines(const char *text, char *out, size_t max);
/* The same of what a program printed, with nothing left out: what is not safe is shown, "^[" for an
 * escape, "\\xff" for a byte that is no text. Tabs stay. out: four bytes for each, and a NUL.
 * text[size] must be a NUL. Returns the size of `out`. */
size_t text_show(const char *text, size_t size, char *out);
/* The first character of a clean UTF-8 text that is not empty, and its columns (0, 1 or 2). Returns
 * its bytes. */
size_t text_character(const char *text, uint32_t *out, size_t *width);
/* Columns that a clean UTF-8 text takes on a terminal: wide letters count two, marks none. */
size_t text_width(const char *text);
/* Edits (insert, delete, change, swap of neighbours) between two texts of at most 63 bytes, any
 * case; more than 63: 64. */
size_t text_distance(const char *a, const char *b);
/* The nearest of `count` words to `text`, if it is near enough to be meant; else NULL. */
const char *text_nearest(const char *text, const char *const *words, size_t count);

/* The columns of the terminal; SIZE_MAX: `out` is no terminal. */
size_t text_terminal_width(FILE *out);
/* Continues a line that has `indent` columns, and ends it. Further lines get that indentation. */
void text_put_wrapped(const char *text, size_t indent, size_t width, FILE *out);
/* The bytes of the first words of a clean text that fit the width; at least those of one word. */
size_t text_line_size(const char *text, size_t width);

struct table_column {
    const char *title;
    bool right; /* numbers */
};

struct table;

/* Takes any number of columns, and borrows their titles. Never NULL. */
struct table *table_create(const struct table_column *columns, size_t count);
/* One text for each column, copied and cleaned; NULL or "" shows as <none>. False: no memory. */
bool table_add(struct table *table, const char *const *cells);
/* A line below the last row, which no column has to fit. False: no memory. */
bool table_add_note(struct table *table, const char *text);
/* What the cells of a column hold. It matters only in a terminal. */
enum table_content {
    TABLE_VALUES,
    TABLE_EXPLANATIONS, /* texts that may move below the table */
    TABLE_TIMES,        /* a date and a time in UTC, in the order of RFC 3339; other texts stay */
    TABLE_STARTS, /* the same, which a terminal shows with moment_text; a narrow one rounds down */
    TABLE_ENDS,   /* likewise; a narrow terminal rounds up, so that the next holder can type it */
    TABLE_SENTENCES,  /* texts and lists whose end may be cut off */
    TABLE_PARAGRAPHS, /* texts that wrap, and so stay whole */
};
/* Does nothing if no column has the title. */
void table_set_content(struct table *table, const char *title, enum table_content content);
/* Gives a cell of the latest row a short form: a narrow table shows only `state` there, and
 * `explanation` below the table. Does nothing if `explanation` is empty. */
void table_explain(struct table *table, const char *title, const char *state,
                   const char *explanation);
/* Names the columns that a narrow terminal may hide, the most important first. All other columns
 * always stay, so name neither a row's name nor its state. NULL ends `titles`. */
void table_rank(struct table *table, const char *const *titles);
#define TABLE_RANK(table, ...) table_rank(table, (const char *const[]){__VA_ARGS__, NULL})
/* A terminal leaves each of these columns out while all its cells are empty. A pipe always has
 * them, so that no column moves. NULL ends `titles`. */
void table_make_optional(struct table *table, const char *const *titles);
#define TABLE_OPTIONAL(table, ...)                                                                 \
    table_make_optional(table, (const char *const[]){__VA_ARGS__, NULL})
/* A terminal leaves this column out, whatever it holds. A pipe has it. */
void table_keep_for_pipe(struct table *table, const char *title);
/* Gives the ranked columns room in their order, even where all cells of a column are equal. */
void table_rank_strictly(struct table *table);
/* Title row, then the rows; two spaces between columns, none at the end of a line. In a terminal,
 * the table is fitted to the width. */
void table_print(const struct table *table, FILE *out);
/* The same for this width, which is SIZE_MAX for a pipe, and this wall time. The columns that
 * always stay may exceed the width. */
void table_print_within(const struct table *table, size_t width, int64_t now_ms, FILE *out);
void table_destroy(struct table *table);
/* Prints it, and destroys it. */
void table_finish(struct table *table, FILE *out);

#endif

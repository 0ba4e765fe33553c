/*
 * inventory_csv - rows of named columns out of CSV bytes, with the place of every complaint.
 *
 * RFC 4180 as libcsv's strict mode reads it, LF or CRLF, in the forms of inventory_sheet. Only the
 * columns that the caller names are kept; the rest is dropped while it is parsed, and so are rows
 * in which nothing stands, comments and repeated headers. inventory_cells.c has what a row says.
 * Part of inventory.
 */
#ifndef FLY_NODE_INVENTORY_CSV_H
#define FLY_NODE_INVENTORY_CSV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/inventory/inventory.h"

enum { CSV_SLOTS_MAX = 16, CSV_TITLE_SIZE = 64, CSV_UNIT_SIZE = 8 };
enum { CSV_QUOTED_SIZE = 44 };

/* A title and the slot that its fields go to. Several titles may share one slot: the first of the
 * list counts. Titles that are written otherwise (fly_text_same_name) or have CSV_OTHER are looked
 * at only where a column is missing without them: a table that says all needs no guess. */
struct csv_column {
    const char *name;
    int slot;
};

enum {
    CSV_DROPPED = -1,  /* known, of no use here */
    CSV_SLOT = 0xff,   /* these may be added: */
    CSV_SPARE = 0x100, /* passed over beside another one of its slot, which is else a mistake */
    CSV_OTHER = 0x900, /* the same, and only where something is missing: see above */
    CSV_UNIT = 0x200,  /* a unit of bytes stands behind it: "Memory (GB)" */
    CSV_WORDS = 0x400, /* people's words, which stay as they are */
    /* Older releases ignored this column, so it must not change how the rest of a file is read.
     * The caller looks at the field's `fault`. */
    CSV_LENIENT = 0x1000,
    CSV_LIST =
        0x2000, /* every kind of blank, such as a no-break space or a line break, is a space */
};

/* A title that is ignored, but probably means this column. A list ends with a NULL title. */
struct csv_hint {
    const char *title;
    const char *column;
    bool yields; /* the title would count in a file without that column */
};

struct csv_field {
    char column[CSV_TITLE_SIZE]; /* for messages; "": there is no such column */
    char unit[CSV_UNIT_SIZE];    /* that its title names */
    unsigned rank;               /* of that title in the list: units count too */
    bool spare;                  /* which is CSV_SPARE there */
    const char *fault;           /* NULL, or why the text may not be used */
    uint32_t line;
    size_t size;
    char text[INVENTORY_FIELD_SIZE_MAX + 1]; /* UTF-8 without control characters; a code or a
                                                number is plain (inventory_sheet_plain) */
};

struct csv_table;

/* Takes the header (once) or one row; anything but FLY_OK ends the parse and is its answer. */
typedef enum fly_status csv_row_fn(void *user, struct csv_table *table);

struct csv_table {
    const char *file;
    const struct csv_column *known;
    size_t known_count;
    struct inventory *warn_to;
    struct fly_error *error;
    const struct csv_hint *hints;  /* may be NULL */
    const char *vital;             /* a title whose misspelling must be noticed; may be NULL */
    char misspelt[CSV_TITLE_SIZE]; /* an unknown title that is nearly that one */
    uint64_t hinted;               /* a bit for each of the hints that a title has matched */
    uint32_t line;                 /* of the row in hand */
    char separator;                /* of the file's fields */
    bool secretive;                /* the file has credential columns: no value is ever quoted */
    bool loose;                    /* a column is missing, so that other titles count too */
    struct csv_field fields[CSV_SLOTS_MAX]; /* by slot */
};

/* Parses text; calls `header` when the columns are known, then `row` for each row. The caller has
 * set the first six members of `table` and zeroed the rest; it is large: keep it on the heap.
 * Errors name file, line and column. */
enum fly_status csv_parse_table(struct csv_table *table, struct fly_bytes text, csv_row_fn *header,
                                csv_row_fn *row, void *user);

/* The file has the column. */
bool csv_has(const struct csv_table *table, int slot);
/* It goes by a title that is CSV_SPARE. */
bool csv_spare(const struct csv_table *table, int slot);
/* There is no such column, or nothing in it in this row. */
bool csv_empty(const struct csv_table *table, int slot);
/* "file:line: column: 'value' reason" or, in a secretive file, "… column: the value reason". */
__attribute__((format(printf, 3, 4))) enum fly_status
csv_refuse_value(struct csv_table *table, int slot, const char *reason, ...);
/* "file:line: reason" */
__attribute__((format(printf, 2, 3))) enum fly_status csv_refuse_row(struct csv_table *table,
                                                                     const char *reason, ...);
__attribute__((format(printf, 2, 3))) void csv_warn(struct csv_table *table, const char *text, ...);

/* A text for a message: cut between characters, nothing that is not text. */
void csv_quote(const char *text, size_t size, char out[static CSV_QUOTED_SIZE]);

/* Text of a slot into out[max]; refused when it does not fit or, if `needed`, when it is empty. A
 * column that is not there counts as empty. */
enum fly_status csv_take_text(struct csv_table *table, int slot, bool needed, char *out,
                              size_t max);
/* A region code, 2 to 8 letters or digits, made upper-case. */
enum fly_status csv_take_code(struct csv_table *table, int slot, char out[static 16]);
/* A whole number, from low to high. */
enum fly_status csv_take_number(struct csv_table *table, int slot, uint64_t low, uint64_t high,
                                uint64_t *out);
/* Degrees, within plus or minus bound: "-74.07", "74,07 W". */
enum fly_status csv_take_degrees(struct csv_table *table, int slot, double bound, double *out);

#endif

/*
 * inventory_sheet - a table as spreadsheets save it, made the text that inventory_csv reads.
 *
 * Excel, LibreOffice, Numbers and PowerShell write UTF-16, or UTF-8 behind a byte-order mark.
 * Commas stand between the fields; or semicolons, where a comma is the decimal point; or tabs, or
 * bars, as in Markdown and psql; or blanks that keep columns straight, as kubectl prints them.
 * There may be a first line "sep=;" and titles above the header. Numbers look like 2E+12, 32.0 or
 * 1,024.
 */
#ifndef FLY_NODE_INVENTORY_SHEET_H
#define FLY_NODE_INVENTORY_SHEET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

struct inventory_sheet {
    struct fly_bytes text; /* UTF-8, from the header on */
    uint32_t lines_above;  /* of the file: not in `text` */
    bool titled;           /* more than "sep=" stands there */
    char separator;        /* , ; | or a tab */
    char *owned;           /* holds `text` */
};

/* Whether a header's text names a column that the caller knows. */
typedef bool inventory_sheet_knows(const void *user, struct fly_bytes title);

/* INVALID_ARGUMENT: `error` says what the file is instead, in words that go behind its name. A line
 * that names no known column is above the header, if one of the next few does. */
enum fly_status inventory_sheet_open(struct inventory_sheet *sheet, struct fly_bytes file,
                                     inventory_sheet_knows *knows, const void *user,
                                     struct fly_error *error);
void inventory_sheet_close(struct inventory_sheet *sheet);

/* The first line with its end, which is LF, CR LF or CR. */
struct fly_bytes inventory_sheet_line(struct fly_bytes text);

/* fly_text_plain of a cell; what stands for nothing ("-", "<none>") goes too. Its size. */
size_t inventory_sheet_plain(char *text);
/* A whole number as a cell of such a file shows it; false: it is none. `rounded`: a spreadsheet may
 * have left out digits. */
bool inventory_sheet_number(const char *text, char separator, uint64_t *out, bool *rounded);
/* Whether the text is only digits, or has the form 1.92168E+11, as an IPv4 address does after a
 * spreadsheet has read its points as thousands separators. */
bool inventory_sheet_is_numeral(const char *text);
/* Bytes: "64 GB", "1,024 MB" or "62.5", which is in `unit`. False also where that has two readings,
 * but for "1,024" between tabs: files are there in which it is a thousand and more. */
bool inventory_sheet_size(const char *text, char separator, const char *unit, uint64_t *out);
/* "1.024" may be a thousand and more: only commas between the fields tell that a point is one. */
bool inventory_sheet_doubtful(const char *text, char separator);

#endif

/*
 * inventory_csv - see the header. libcsv does the quoting; lines are counted here, by handing it
 * one physical line at a time.
 *
 * Source: RFC 4180; csv(3) of libcsv 3.0.3.
 */
#include "node/inventory/inventory_csv.h"

#include <csv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/inventory/inventory_sheet.h"
#include "node/placement/core/nearest.h"
#include "proto/base/check.h"
#include "proto/base/text.h"

enum {
    UNITS_MAX = 16,
    RANKS = 2 * UNITS_MAX,  /* of a title: by its unit, and whether it is written as in the list */
    BUFFER_STEP = 64 << 10, /* by which libcsv grows its buffer for a long field */
    MISSPELT_COST_MAX = NEAREST_EDIT_COST + NEAREST_SWAP_COST, /* as from "taem" to "teams" */
    NAMED_UNKNOWN_MAX = 16, /* further unknown columns would displace the warnings about rows */
};

struct parse {
    struct csv_table *table;
    csv_row_fn *header;
    csv_row_fn *row;
    void *user;
    enum fly_status status; /* not OK: stopped, later callbacks do nothing */
    uint32_t line;          /* the physical line that libcsv is being fed */
    bool header_done;
    bool accepted; /* the header has all that the caller needs */
    size_t column_count;
    size_t unknown_count;         /* of those columns */
    size_t long_column;           /* of the row in hand, counted from 1; 0: no field is too long */
    uint32_t field_line;          /* where the field in hand began; 0: between rows */
    struct fly_error first_error; /* of the bad rows that were passed over */
    size_t field_count;           /* of the row in hand */
    bool filled;                  /* something stands in it */
    bool beyond;                  /* and behind the last column */
    bool comment;
    int slots[INVENTORY_COLUMNS_MAX];
};

/* Why these bytes may not stand in a name or an answer; NULL: they may. */
static const char *text_fault(struct fly_bytes text)
{
    for (size_t i = 0, step = 0; i < text.size; i += step) {
        uint32_t c = 0;
        step = fly_text_next((const char *)text.data + i, text.size - i, &c);
        if (step == 0) {
            return "is not valid UTF-8: save the file as \"CSV UTF-8\"";
        }
        if (c < 0x20 || (c >= 0x7f && c < 0xa0)) {
            return "contains a control character";
        }
    }
    return NULL;
}

/* --- the header --- */

/* Names under which people keep what must not be read: dropped without a word. */
static bool credential_column(const char *name)
{
    static const char *const parts[] = {"pass", "secret", "token", "credential", "auth",
                                        "user", "tls",    "cert",  "key"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(parts); i++) {
        if (strcasestr(name, parts[i]) != NULL) {
            return true;
        }
    }
    return false;
}

struct title {
    const struct csv_column *known; /* NULL: not in the list */
    const char *unit;
    unsigned rank;
};

/* "Memory bytes" is memory_bytes, and "Memory (GB)" with its unit memory_gb. */
static bool written_so(const char *text, const char *name, const char *unit)
{
    char whole[CSV_TITLE_SIZE];
    const char *at = whole;

    (void)snprintf(whole, sizeof whole, "%s%s%s", name, unit[0] != '\0' ? "_" : "", unit);
    for (; *text != '\0'; text++) {
        char c = *text == ' ' || *text == '-' ? '_' : *text;
        if (unit[0] != '\0' && strchr("()[]", c) != NULL) {
            continue;
        }
        if ((c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c) != *at++) {
            return false;
        }
    }
    return *at == '\0';
}

static bool names(const char *text, const char *name, const char *unit)
{
    char whole[CSV_TITLE_SIZE];

    (void)snprintf(whole, sizeof whole, "%s%s", name, unit);
    return fly_text_same_name(text, whole);
}

static struct title read_title(const struct csv_table *table, const char *text, bool loose)
{
    static const char *const units[] = {"gb", "mb",  "gib", "mib", "bytes", "tb",
                                        "kb", "tib", "kib", "go",  "mo",    "to"};

    _Static_assert(FLY_ARRAY_COUNT(units) <= UNITS_MAX, "ranks overlap");
    for (unsigned i = 0; i < table->known_count; i++) {
        const struct csv_column *known = &table->known[i];
        const bool dropped = known->slot == CSV_DROPPED;
        const bool unit = !dropped && (known->slot & CSV_UNIT) != 0;
        if (!dropped && !loose && (known->slot & CSV_OTHER) == CSV_OTHER) {
            continue;
        }
        for (unsigned k = 0; k < (unit ? FLY_ARRAY_COUNT(units) : 1); k++) {
            const char *behind = unit ? units[k] : "";
            bool so = written_so(text, known->name, behind);
            if (so || (loose && names(text, known->name, behind))) {
                return (struct title){known, behind, i * RANKS + 2 * k + (so ? 0 : 1)};
            }
        }
    }
    return (struct title){.known = NULL};
}

static int flags_of(const struct csv_table *table, unsigned rank)
{
    return table->known[rank / RANKS].slot | (rank % 2 != 0 ? CSV_SPARE : 0);
}

/* Gives the column its slot, unless another one has it that is better or as good. */
static enum fly_status take_slot(struct parse *parse, const struct title *title, int *out)
{
    struct csv_table *table = parse->table;
    const int slot = title->known->slot & CSV_SLOT;
    struct csv_field *field = &table->fields[slot];
    const bool spare = (flags_of(table, title->rank) & CSV_SPARE) != 0;
    char name[CSV_TITLE_SIZE];

    (void)snprintf(name, sizeof name, "%s%s%s", title->known->name,
                   title->unit[0] != '\0' ? "_" : "", title->unit);
    if (csv_has(table, slot)) {
        bool better = title->rank < field->rank;
        if (!spare && !field->spare) {
            return csv_refuse_row(table, "columns '%s' and '%s' are duplicates", field->column,
                                  name);
        }
        csv_warn(table, "column '%s' is ignored: '%s' takes precedence",
                 better ? field->column : name, better ? name : field->column);
        if (!better) {
            return FLY_OK;
        }
        for (size_t i = 0; i < parse->column_count; i++) {
            parse->slots[i] = parse->slots[i] == slot ? CSV_DROPPED : parse->slots[i];
        }
    }
    (void)fly_copy_string(field->column, sizeof field->column, name);
    (void)fly_copy_string(field->unit, sizeof field->unit, title->unit);
    field->rank = title->rank;
    field->spare = spare;
    *out = slot;
    return FLY_OK;
}

static enum fly_status take_header_column(struct parse *parse, const char *name, int *slot)
{
    struct csv_table *table = parse->table;
    struct title title = read_title(table, name, table->loose);
    char shown[CSV_QUOTED_SIZE];

    *slot = CSV_DROPPED;
    if (name[0] == '\0' || (title.known != NULL && title.known->slot == CSV_DROPPED)) {
        return FLY_OK; /* emptied, or of no use */
    }
    if (title.known != NULL) {
        return take_slot(parse, &title, slot);
    }
    if (credential_column(name)) {
        table->secretive = true;
        return FLY_OK;
    }
    csv_quote(name, strlen(name), shown);
    if (table->vital != NULL && nearest_distance(name, strlen(name), table->vital,
                                                 strlen(table->vital)) <= MISSPELT_COST_MAX) {
        (void)fly_copy_string(table->misspelt, sizeof table->misspelt, shown);
    }
    for (const struct csv_hint *hint = table->hints; hint != NULL && hint->title != NULL; hint++) {
        if (fly_text_same_name(name, hint->title)) {
            table->hinted |= UINT64_C(1) << (hint - table->hints);
            csv_warn(table,
                     hint->yields ? "column '%s' is ignored: '%s' takes precedence"
                                  : "column '%s' is unknown and is ignored; did you mean '%s'?",
                     shown, hint->column);
            return FLY_OK;
        }
    }
    if (++parse->unknown_count <= NAMED_UNKNOWN_MAX) {
        csv_warn(table, "column '%s' is unknown and is ignored", shown);
    } else if (parse->unknown_count == NAMED_UNKNOWN_MAX + 1) {
        csv_warn(table, "further columns are unknown and are ignored");
    }
    return FLY_OK;
}

static void take_header_field(struct parse *parse, struct fly_bytes text)
{
    struct csv_table *table = parse->table;
    char name[CSV_TITLE_SIZE];

    if (parse->column_count == INVENTORY_COLUMNS_MAX) {
        parse->status = csv_refuse_row(table, "more than %d columns", INVENTORY_COLUMNS_MAX);
        return;
    }
    if (text.size >= sizeof name || text_fault(text) != NULL) {
        csv_warn(table, "column %zu is ignored: its title is too long, or is not UTF-8",
                 parse->column_count + 1);
        parse->slots[parse->column_count++] = CSV_DROPPED;
        table->secretive = true; /* it may say "password" */
        return;
    }
    memcpy(name, text.data, text.size);
    name[text.size] = '\0';
    (void)inventory_sheet_plain(name);
    parse->status = take_header_column(parse, name, &parse->slots[parse->column_count]);
    parse->column_count++;
}

static bool is_strict(const struct csv_table *table, int slot)
{
    return slot >= 0 && (flags_of(table, table->fields[slot].rank) & CSV_LENIENT) == 0;
}

/* As in files that were put together. */
static bool is_header_again(const struct csv_table *table)
{
    size_t same = 0;

    for (size_t i = 0; i < CSV_SLOTS_MAX; i++) {
        const struct csv_field *field = &table->fields[i];
        if (field->column[0] != '\0' && is_strict(table, (int)i)) {
            if (!fly_text_same_name(field->text, field->column)) {
                return false;
            }
            same++;
        }
    }
    return same > 0;
}

/* --- rows --- */

/* Empty, or a line that is drawn below a header: "---", ":--:", "---+---". */
static bool is_rule(struct fly_bytes text)
{
    size_t i = 0;

    while (i < text.size && memchr("-:=+`", text.data[i], 5) != NULL) {
        i++;
    }
    return i == text.size;
}

static bool has_words(const struct csv_table *table, const struct csv_field *field)
{
    return (flags_of(table, field->rank) & CSV_WORDS) != 0;
}

static void unify_blanks(struct csv_field *field)
{
    size_t used = 0;

    for (size_t at = 0, step = 0; at < field->size; at += step) {
        uint32_t c = 0;
        step = fly_text_next(field->text + at, field->size - at, &c);
        if (step > 0 && fly_text_blank(c)) {
            field->text[used++] = ' ';
        } else {
            step = step > 0 ? step : 1;
            memmove(field->text + used, field->text + at, step);
            used += step;
        }
    }
    field->text[used] = '\0';
    field->size = used;
}

static void take_field(void *data, size_t size, void *user)
{
    struct parse *parse = user;
    struct csv_table *table = parse->table;

    if (parse->status != FLY_OK) {
        return;
    }
    struct fly_bytes text = fly_text_trimmed((struct fly_bytes){data, size});
    if (parse->field_count == 0) {
        table->line = parse->line;
    }
    parse->field_count++;
    parse->filled = parse->filled || !is_rule(text);
    parse->beyond = parse->beyond || (text.size > 0 && parse->field_count > parse->column_count);
    parse->field_line = parse->line;
    if (!parse->header_done) {
        take_header_field(parse, text);
        return;
    }
    if (parse->field_count == 1) {
        parse->comment = text.size > 0 && text.data[0] == '#';
    }
    if (parse->field_count > parse->column_count || parse->slots[parse->field_count - 1] < 0) {
        return;
    }
    struct csv_field *field = &table->fields[parse->slots[parse->field_count - 1]];
    field->line = parse->line;
    const bool too_long = text.size > INVENTORY_FIELD_SIZE_MAX;
    if (too_long) {
        text.size = 0;
        if (is_strict(table, parse->slots[parse->field_count - 1])) {
            parse->long_column = parse->field_count;
        }
    }
    field->size = text.size;
    memcpy(field->text, text.data, text.size);
    field->text[text.size] = '\0';
    if ((flags_of(table, field->rank) & CSV_LIST) != 0) {
        unify_blanks(field);
    }
    field->fault = too_long
                       ? "is too long"
                       : text_fault((struct fly_bytes){(const uint8_t *)field->text, field->size});
    if (field->fault == NULL && !has_words(table, field)) {
        field->size = inventory_sheet_plain(field->text);
    }
}

/* The first column counts, and begins with #; or nothing else stands in the line. */
static bool is_comment(const struct parse *parse)
{
    return parse->comment && (parse->field_count == 1 || is_strict(parse->table, parse->slots[0]));
}

static void note_bad_row(struct parse *parse)
{
    struct inventory *inventory = parse->table->warn_to;

    if (inventory->bad_line_count == 0) {
        parse->first_error = *parse->table->error;
    }
    if (inventory->bad_line_count++ < INVENTORY_BAD_LINES_MAX) {
        inventory->bad_lines[inventory->bad_line_count - 1] = parse->table->line;
        inventory->bad_rows[inventory->bad_line_count - 1] = strdup(parse->table->error->text);
        FLY_CHECK(inventory->bad_rows[inventory->bad_line_count - 1] != NULL);
        parse->status = FLY_OK;
    }
}

static void take_row_end(int terminator, void *user)
{
    struct parse *parse = user;
    struct csv_table *table = parse->table;

    (void)terminator;
    if (parse->status != FLY_OK) {
        return;
    }
    if (!parse->header_done) {
        parse->header_done = true;
        parse->status = parse->header(parse->user, table);
        parse->accepted = parse->status == FLY_OK;
    } else if (!parse->filled || is_comment(parse) || is_header_again(table)) {
        /* rows that were emptied stay in the file */
    } else if (parse->long_column != 0) {
        parse->status = csv_refuse_row(table, "column %zu: longer than %d bytes",
                                       parse->long_column, INVENTORY_FIELD_SIZE_MAX);
    } else if (parse->field_count < parse->column_count || parse->beyond) {
        /* before any value is looked at: a shifted row must not show a password as a number */
        parse->status = csv_refuse_row(table, "%zu fields, the header has %zu", parse->field_count,
                                       parse->column_count);
    } else {
        for (size_t i = 0; i < CSV_SLOTS_MAX && parse->status == FLY_OK; i++) {
            if (table->fields[i].fault != NULL && is_strict(table, (int)i)) {
                parse->status = csv_refuse_value(table, (int)i, "%s", table->fields[i].fault);
            }
        }
        if (parse->status == FLY_OK) {
            parse->status = parse->row(parse->user, table);
        }
    }
    if (parse->status == FLY_INVALID_ARGUMENT && parse->accepted && table->warn_to->for_cluster) {
        note_bad_row(parse);
    }
    parse->field_count = 0;
    parse->long_column = 0;
    parse->field_line = 0;
    parse->filled = false;
    parse->beyond = false;
}

static enum fly_status refuse_syntax(struct parse *parse, int error)
{
    parse->table->line = parse->field_line != 0 ? parse->field_line : parse->line;
    parse->field_count++;
    if (error == CSV_ENOMEM) {
        return fly_error_set(parse->table->error, FLY_RESOURCE_EXHAUSTED, "%s: out of memory",
                             parse->table->file);
    }
    return csv_refuse_row(parse->table, "column %zu: unclosed or unescaped quote",
                          parse->field_count);
}

static void feed(struct parse *parse, struct csv_parser *parser, struct fly_bytes text)
{
    size_t at = 0;

    while (at < text.size && parse->status == FLY_OK) {
        size_t size = inventory_sheet_line((struct fly_bytes){text.data + at, text.size - at}).size;
        parse->line++;
        if (parse->field_line == 0 &&
            fly_text_trimmed((struct fly_bytes){text.data + at, size}).size > 0) {
            parse->field_line = parse->line;
        }
        if (csv_parse(parser, text.data + at, size, take_field, take_row_end, parse) != size &&
            parse->status == FLY_OK) {
            parse->status = refuse_syntax(parse, csv_error(parser));
        }
        at += size;
    }
    if (parse->status == FLY_OK && csv_fini(parser, take_field, take_row_end, parse) != 0 &&
        parse->status == FLY_OK) {
        parse->status = refuse_syntax(parse, csv_error(parser));
    }
}

static bool knows(const void *user, struct fly_bytes text)
{
    char name[CSV_TITLE_SIZE];

    if (text.size >= sizeof name) {
        return false;
    }
    memcpy(name, text.data, text.size);
    name[text.size] = '\0';
    const struct csv_column *known =
        inventory_sheet_plain(name) > 0 ? read_title(user, name, true).known : NULL;
    return known != NULL && (known->slot == CSV_DROPPED || (known->slot & CSV_LENIENT) == 0);
}

/* Reads it by the titles that count; *accepted: they have all that the caller needs. */
static enum fly_status parse_sheet(struct csv_table *table, const struct inventory_sheet *sheet,
                                   struct parse parse, bool *accepted)
{
    struct csv_parser parser;

    if (csv_init(&parser, CSV_STRICT | CSV_STRICT_FINI) != 0) {
        return fly_error_set(table->error, FLY_RESOURCE_EXHAUSTED, "%s: out of memory",
                             table->file);
    }
    csv_set_blk_size(&parser, BUFFER_STEP);
    csv_set_delim(&parser, (unsigned char)sheet->separator);
    feed(&parse, &parser, sheet->text);
    csv_free(&parser);
    if (parse.status == FLY_OK && !parse.header_done) {
        return fly_error_set(table->error, FLY_INVALID_ARGUMENT, "%s: is empty", table->file);
    }
    *accepted = parse.accepted;
    if (parse.first_error.status != FLY_OK) {
        *table->error = parse.first_error;
        return parse.first_error.status;
    }
    return parse.status;
}

enum fly_status csv_parse_table(struct csv_table *table, struct fly_bytes text, csv_row_fn *header,
                                csv_row_fn *row, void *user)
{
    struct inventory_sheet sheet;
    struct fly_error why = {0};
    struct parse parse = {.table = table, .header = header, .row = row, .user = user};
    bool accepted = false;

    if (inventory_sheet_open(&sheet, text, knows, table, &why) != FLY_OK) {
        return fly_error_set(table->error, why.status, "%s: %s", table->file, why.text);
    }
    table->separator = sheet.separator;
    parse.line = sheet.lines_above;
    if (sheet.titled) {
        table->line = 1;
        csv_warn(table, "the header is on line %u: earlier lines are skipped",
                 sheet.lines_above + 1);
    }
    const size_t warned = table->warn_to->warning_count;
    enum fly_status status = parse_sheet(table, &sheet, parse, &accepted);
    if (status == FLY_INVALID_ARGUMENT && !accepted) {
        inventory_unwarn(table->warn_to, warned);
        memset(table->fields, 0, sizeof table->fields);
        table->loose = true;
        table->warn_to->refused_row[0] = '\0';
        status = parse_sheet(table, &sheet, parse, &accepted);
    }
    inventory_sheet_close(&sheet);
    return status;
}

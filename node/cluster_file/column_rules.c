#include "node/cluster_file/column_rules.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster_file/row.h"
#include "node/inventory/inventory_columns.h"
#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/teams.h"

enum { OPENED_NAMED = 8 };

const struct inventory_machine *column_rules_row_of(const struct catalog_machine *m,
                                                    struct inventory_machine *out)
{
    *out = (struct inventory_machine){
        .cores = m->cores, .memory_bytes = m->memory_bytes, .clean_s = m->care->clean_s};
    (void)devices_format(&m->devices, out->devices);
    (void)teams_of_labels(m->labels, out->teams);
    (void)fly_copy_string(out->labels, sizeof out->labels, labels_without_teams(m->labels));
    return out;
}

/* What the row's machine has now. The catalog knows those that come from a peer's own file, or from
 * a stored file that is damaged. NULL: the machine is new. */
static const struct inventory_machine *present_row(const struct file_change *change, size_t index,
                                                   struct inventory_machine *memory)
{
    struct catalog_machine m;

    if (change->before[index] != NULL ||
        catalog_machine_lookup(change->catalog, change->next->machines[index].name, &m) == 0) {
        return change->before[index];
    }
    return column_rules_row_of(&m, memory);
}

/* As present_row, but a row that gets the name of a guarded one counts too, whatever its address.
 */
static const struct inventory_machine *guarded_row(const struct file_change *change,
                                                   const struct machine_column *c, size_t index,
                                                   struct inventory_machine *memory)
{
    const struct inventory_machine *now = present_row(change, index, memory);

    if ((now != NULL && column_has_value(c, now)) || change->stored->count == 0) {
        return now;
    }
    return file_row_named(change->stored, change->next->machines[index].name);
}

static enum fly_status refuse_lack(const struct inventory *next, const struct machine_column *c,
                                   const char *machine, struct fly_error *error)
{
    return fly_error_set(
        error, FLY_INVALID_ARGUMENT,
        "%.100s: column '%s' is missing, but machine %s has a value in it: add the "
        "column with the values of `flyrpc machines export`. Empty cells erase the %s",
        next->file, c->title, machine, c->contents);
}

static void refuse_cell(struct inventory *next, const struct machine_column *c,
                        const struct inventory_machine *row, struct fly_error *error)
{
    const size_t at = next->bad_line_count++;
    struct fly_error cause;

    (void)fly_error_set(&cause, FLY_INVALID_ARGUMENT,
                        "%.100s:%u: %s: machine %s would lose its %s: the value must be %s",
                        next->file, row->line, c->title, row->name, c->contents, c->form);
    if (at == 0) {
        *error = cause;
    }
    if (at < INVENTORY_BAD_LINES_MAX) {
        next->bad_lines[at] = row->line;
        next->bad_rows[at] = strdup(cause.text);
        FLY_CHECK(next->bad_rows[at] != NULL);
    }
}

static void note_teams(void *found, const char *labels, uint32_t machines)
{
    (void)machines;
    *(bool *)found |= labels_have_teams(labels);
}

static enum fly_status check_column(const struct file_change *change, enum column_id id,
                                    struct fly_error *error)
{
    const struct machine_column *c = &machine_columns[id];
    struct inventory *next = change->next;
    const bool is_missing = (next->columns & COLUMN_BIT(id)) == 0;
    struct inventory_machine memory;
    size_t kept = 0;

    for (size_t i = 0; i < next->machine_count; i++) {
        struct inventory_machine *row = &next->machines[i];
        const struct inventory_machine *now =
            (c->rules & RULE_GUARDS) != 0 && next->of_backup ? guarded_row(change, c, i, &memory)
            : (row->untold & COLUMN_BIT(id)) != 0            ? present_row(change, i, &memory)
                                                             : NULL;
        row->untold &= ~COLUMN_BIT(id);
        if (now == NULL || !column_has_value(c, now)) {
            continue;
        }
        if (next->of_backup) {
            kept += column_differs(c, row, now);
            column_copy(c, row, now);
        } else if (is_missing) {
            return refuse_lack(next, c, row->name, error);
        } else {
            refuse_cell(next, c, row, error);
        }
    }
    if (kept > 0) {
        inventory_warn(next, "the backup has %s '%s' for %zu machine%s, so today's %s stay",
                       (c->rules & RULE_GUARDS) != 0 ? "other" : "no", c->title, kept,
                       kept == 1 ? "" : "s", c->contents);
    }
    /* A machine whose name and address have both changed looks like a new one. */
    const bool must_stay = is_missing && (c->rules & RULE_COLUMN_STAYS) != 0 && !next->of_backup;
    for (size_t i = 0; must_stay && i < change->stored->count; i++) {
        if (column_has_value(c, &change->stored->rows[i])) {
            return refuse_lack(next, c, change->stored->rows[i].name, error);
        }
    }
    if (must_stay && id == COLUMN_TEAMS && change->stored->count == 0) { /* the file was lost */
        bool has_teams = false;
        catalog_visit_labels(change->catalog, note_teams, &has_teams);
        if (has_teams) {
            return refuse_lack(next, c, "of the lost file", error);
        }
    }
    return next->bad_line_count > 0 ? error->status : FLY_OK;
}

enum fly_status column_rules_check(const struct file_change *change, struct fly_error *error)
{
    enum fly_status status = FLY_OK;

    for (enum column_id id = 0; id < COLUMN_COUNT && status == FLY_OK; id++) {
        status = check_column(change, id, error);
    }
    return status;
}

/* A column with another title is ignored, which empties it in every row. */
static bool is_erased(const struct file_change *change, enum column_id id)
{
    const struct machine_column *c = &machine_columns[id];
    bool had_value = false;

    if ((c->rules & RULE_GUARDS) != 0 || ((c->rules & RULE_STATES_NONE) != 0 &&
                                          (change->next->filled_columns & COLUMN_BIT(id)) != 0)) {
        return false;
    }
    for (size_t i = 0; i < change->next->machine_count; i++) {
        if (column_has_value(c, &change->next->machines[i])) {
            return false;
        }
        had_value |= change->before[i] != NULL && column_has_value(c, change->before[i]);
    }
    return had_value;
}

void column_rules_find_opened(const struct file_change *change, Fly__V1__ApplyMachinesReply *reply,
                              struct pool *pool)
{
    const struct machine_column *c = &machine_columns[COLUMN_TEAMS];
    struct inventory_machine memory;
    char text[OPENED_NAMED * (FLY_NAME_SIZE + 2) + 100] = "";
    size_t used = 0;

    reply->opened_names = (char **)pool_take(pool, OPENED_NAMED, sizeof(char *));
    fly_text_append(text, sizeof text, &used, "the file opens these machines to everybody");
    for (size_t i = 0; i < change->next->machine_count; i++) {
        const struct inventory_machine *row = &change->next->machines[i];
        const struct inventory_machine *now =
            column_has_value(c, row) ? NULL : guarded_row(change, c, i, &memory);
        if (now != NULL && column_has_value(c, now) && reply->opened++ < OPENED_NAMED) {
            fly_text_append(text, sizeof text, &used, "%s%s", reply->opened > 1 ? ", " : ": ",
                            row->name);
            reply->opened_names[reply->n_opened_names++] = pool_text(pool, row->name);
        }
    }
    if (reply->opened > OPENED_NAMED) {
        fly_text_append(text, sizeof text, &used, " and %u more", reply->opened - OPENED_NAMED);
    }
    if (reply->opened > 0) {
        reply->warnings[reply->n_warnings++] = pool_text(pool, text);
    }
}

void column_rules_find_erased(const struct file_change *change, Fly__V1__ApplyMachinesReply *reply,
                              struct pool *pool)
{
    char text[160];

    reply->erased = (Fly__V1__ErasedColumn **)pool_take(pool, COLUMN_COUNT, sizeof(void *));
    for (enum column_id id = 0; id < COLUMN_COUNT; id++) {
        const struct machine_column *c = &machine_columns[id];
        if (!is_erased(change, id)) {
            continue;
        }
        Fly__V1__ErasedColumn *erased = pool_message(pool, &fly__v1__erased_column__descriptor);
        erased->title = pool_text(pool, c->title);
        erased->contents = pool_text(pool, c->contents);
        reply->erased[reply->n_erased++] = erased;
        reply->erases_addresses |= id == COLUMN_ADDRESS;
        reply->erases_labels |= id == COLUMN_LABELS;
        reply->erases_devices |= id == COLUMN_DEVICES;
        (void)snprintf(text, sizeof text,
                       "the file erases all %s: no row has a value in a column '%s'", c->contents,
                       c->title);
        reply->warnings[reply->n_warnings++] = pool_text(pool, text);
    }
}

#include "node/cluster_file/plan.h"

#include <stdio.h>
#include <string.h>

#include "node/cluster_file/column_rules.h"
#include "node/cluster_file/defaults.h"
#include "node/cluster_file/row.h"
#include "node/inventory/inventory_sheet.h"

enum { OWN_WARNINGS_MAX = 3 + COLUMN_COUNT };

typedef const struct inventory_machine *row_pointer;

struct pairing {
    const struct cluster_file *stored;
    row_pointer *before; /* for each new row; NULL: it is added */
    bool *kept;          /* for each stored row */
};

static void pair(struct pairing *p, size_t index, row_pointer old)
{
    if (old != NULL && p->before[index] == NULL && !p->kept[old - p->stored->rows]) {
        p->before[index] = old;
        p->kept[old - p->stored->rows] = true;
    }
}

static struct pairing pair_rows(const struct cluster_file *stored, struct file_places places,
                                const struct inventory *next, struct pool *pool)
{
    struct pairing p = {
        .stored = stored,
        .before = (row_pointer *)pool_take(pool, next->machine_count + 1, sizeof(row_pointer)),
        .kept = pool_take(pool, stored->count + 1, sizeof(bool))};

    for (size_t i = 0; i < next->machine_count; i++) {
        pair(&p, i, file_row_at(places, next->machines[i].address, next->machines[i].region));
    }
    for (size_t i = 0; i < next->machine_count; i++) {
        pair(&p, i, file_row_named(stored, next->machines[i].name));
    }
    return p;
}

/* The catalog knows the machines that have so far come from a peer's own file. */
static bool take_size(struct inventory_machine *row, row_pointer old, const struct catalog *catalog)
{
    struct catalog_machine machine;

    if (old != NULL) {
        row->cores = old->cores;
        row->cores_reserved = old->cores_reserved;
        row->memory_bytes = old->memory_bytes;
        row->memory_reserved_bytes = old->memory_reserved_bytes;
    } else if (catalog_machine_lookup(catalog, row->name, &machine) != 0) {
        row->cores = machine.cores;
        row->memory_bytes = machine.memory_bytes;
    }
    row->unsized = false;
    return row->cores > 0 && row->memory_bytes > 0;
}

/* The reply outlives both files. */
static Fly__V1__MachineRow *describe(row_pointer row, struct pool *pool)
{
    return row == NULL
               ? NULL
               : file_row_message(memcpy(pool_take(pool, 1, sizeof *row), row, sizeof *row), pool);
}

static void warn(Fly__V1__ApplyMachinesReply *reply, const char *text, struct pool *pool)
{
    reply->warnings[reply->n_warnings++] = pool_text(pool, text);
}

static void check_numbers(const struct inventory *next, Fly__V1__ApplyMachinesReply *reply,
                          struct pool *pool)
{
    row_pointer first = NULL;
    char more[32] = "";
    char text[256];

    for (size_t i = 0; i < next->machine_count; i++) {
        if (inventory_sheet_is_numeral(next->machines[i].address)) {
            first = first != NULL ? first : &next->machines[i];
            reply->numeric_addresses++;
        }
    }
    if (first == NULL) {
        return;
    }
    if (reply->numeric_addresses > 1) {
        (void)snprintf(more, sizeof more, " and of %u more", reply->numeric_addresses - 1);
    }
    (void)snprintf(text, sizeof text,
                   "the address of machine %s%s is a number: a spreadsheet may have removed its "
                   "points, so import that column as text",
                   first->name, more);
    warn(reply, text, pool);
}

/* The warnings about the whole file come last, where a long list does not hide them. */
static void add_warnings(const struct file_change *change, Fly__V1__ApplyMachinesReply *reply,
                         struct pool *pool)
{
    const struct inventory *next = change->next;
    char text[64];

    reply->warnings =
        (char **)pool_take(pool, next->warning_count + OWN_WARNINGS_MAX, sizeof(char *));
    for (; reply->n_warnings < next->warning_count; reply->n_warnings++) {
        reply->warnings[reply->n_warnings] = next->warnings[reply->n_warnings];
    }
    if (next->warnings_lost > 0) {
        (void)snprintf(text, sizeof text, "further warnings: %zu", next->warnings_lost);
        warn(reply, text, pool);
    }
    check_numbers(next, reply, pool);
    column_rules_find_erased(change, reply, pool);
    column_rules_find_opened(change, reply, pool);
}

/* A long list is cut, so each kind of change begins with the machines that somebody relies on. */
struct listing {
    const struct catalog *catalog;
    bool of_busy;
    Fly__V1__ApplyMachinesReply *reply;
    struct pool *pool;
};

/* Returns whether the change belongs to this part of the list. */
static bool add_change(const struct listing *l, row_pointer before, row_pointer after)
{
    struct catalog_machine m;
    const bool exists = before != NULL && catalog_machine_lookup(l->catalog, before->name, &m) != 0;
    const bool in_use = exists && m.memory_free_bytes < m.memory_bytes &&
                        m.care->state != CARE_DOWN && m.care->state != CARE_CLEANING;
    const bool booked = exists && m.booked_s != 0;
    const bool belongs = (in_use || booked) == l->of_busy;

    if (belongs && l->reply->n_changes < FILE_CHANGES_MAX) {
        Fly__V1__MachineRowChange *c =
            pool_message(l->pool, &fly__v1__machine_row_change__descriptor);
        c->before = describe(before, l->pool);
        c->after = describe(after, l->pool);
        c->in_use = in_use;
        c->booked = booked;
        l->reply->changes[l->reply->n_changes++] = c;
    }
    return belongs;
}

static void list_removed(const struct listing *l, const struct pairing *p)
{
    for (size_t i = 0; i < p->stored->count; i++) {
        l->reply->removed += !p->kept[i] && add_change(l, &p->stored->rows[i], NULL);
    }
}

static void list_changed(const struct listing *l, const struct pairing *p,
                         const struct inventory *next)
{
    for (size_t i = 0; i < next->machine_count; i++) {
        row_pointer row = &next->machines[i];
        const bool renamed = p->before[i] != NULL && strcmp(p->before[i]->name, row->name) != 0;
        if ((renamed || (p->before[i] != NULL && file_rows_differ(p->before[i], row))) &&
            add_change(l, p->before[i], row)) {
            l->reply->renamed += renamed;
            l->reply->changed += !renamed;
        }
    }
}

enum fly_status file_plan(const struct cluster_file *stored, const struct catalog *catalog,
                          struct inventory *next, Fly__V1__ApplyMachinesReply *reply,
                          struct pool *pool, struct fly_error *error)
{
    const struct file_places places = file_places_of(stored, pool);

    file_defaults_keep_regions(stored, places, catalog, next);
    const struct pairing p = pair_rows(stored, places, next, pool);
    const struct file_change change = {stored, catalog, next, p.before};
    const struct listing busy = {catalog, true, reply, pool};
    const struct listing idle = {catalog, false, reply, pool};
    struct inventory_machine *rows = next->machines;
    size_t count = 0;

    for (size_t i = 0; i < next->machine_count; i++) {
        if (!rows[i].unsized || take_size(&rows[i], p.before[i], catalog)) {
            p.before[count] = p.before[i];
            rows[count++] = rows[i];
        }
    }
    next->machine_count = count;
    if (file_defaults_keep_values(&change, error) != FLY_OK ||
        column_rules_check(&change, error) != FLY_OK) {
        return error->status;
    }
    reply->machines = (uint32_t)count;
    reply->changes =
        (Fly__V1__MachineRowChange **)pool_take(pool, FILE_CHANGES_MAX, sizeof(void *));
    list_removed(&busy, &p);
    list_removed(&idle, &p);
    list_changed(&busy, &p, next);
    list_changed(&idle, &p, next);
    for (size_t i = 0; i < count; i++) {
        reply->added += p.before[i] == NULL && add_change(&idle, NULL, &rows[i]);
    }
    add_warnings(&change, reply, pool);
    return FLY_OK;
}

#include "node/cluster_file/defaults.h"

#include <stdio.h>
#include <string.h>

#include "node/inventory/inventory_columns.h"
#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/time.h"
#include "proto/model/teams.h"

struct address_search {
    const char *region; /* NULL: any */
    struct catalog_machine *found;
    bool *is_found;
};

/* Ends the search if a second region has the address, which then identifies no machine. */
static bool is_ambiguous(const void *user, uint32_t slice, const struct catalog_machine *m)
{
    const struct address_search *search = user;

    (void)slice;
    if (search->region != NULL && strcmp(m->region, search->region) != 0) {
        return false;
    }
    if (*search->is_found) {
        return strcmp(m->region, search->found->region) != 0;
    }
    *search->found = *m;
    *search->is_found = true;
    return false;
}

static bool find_by_address(const struct catalog *catalog, const char *address, const char *region,
                            struct catalog_machine *out)
{
    bool is_found = false;
    const struct address_search search = {region, out, &is_found};

    return address[0] != '\0' && !catalog_search_address(catalog, address, is_ambiguous, &search) &&
           is_found;
}

/* The catalog knows renamed machines by their addresses, and those of a peer's own file. */
static bool find_machine(const struct catalog *catalog, const struct inventory_machine *row,
                         struct catalog_machine *out)
{
    return catalog_machine_lookup(catalog, row->name, out) != 0 ||
           find_by_address(catalog, row->address, row->region, out);
}

/* NULL: the machine is new. A name counts first, because several regions may have one address. */
static const char *present_region(const struct cluster_file *stored, struct file_places places,
                                  const struct catalog *catalog,
                                  const struct inventory_machine *row,
                                  struct catalog_machine *memory)
{
    const struct inventory_machine *old = file_row_named(stored, row->name);

    if (old == NULL && catalog_machine_lookup(catalog, row->name, memory) != 0) {
        return memory->region;
    }
    old = old != NULL ? old : file_row_at(places, row->address, NULL);
    if (old != NULL) {
        return old->region;
    }
    return find_by_address(catalog, row->address, NULL, memory) ? memory->region : NULL;
}

void file_defaults_keep_regions(const struct cluster_file *stored, struct file_places places,
                                const struct catalog *catalog, struct inventory *next)
{
    for (size_t i = 0; next->lacks_region && i < next->machine_count; i++) {
        struct inventory_machine *row = &next->machines[i];
        struct catalog_machine m;
        const char *region = present_region(stored, places, catalog, row, &m);

        if (region != NULL) {
            (void)fly_copy_string(row->region, sizeof row->region, region);
        }
    }
}

static void warn_of_defaults(struct inventory *next)
{
    const size_t count = next->default_count;
    char memory[FLY_TIME_TEXT_SIZE];
    char values[100] = "";
    size_t used = 0;

    fly_size_format(INVENTORY_DEFAULT_MEMORY, memory);
    if (next->lacks_region) {
        fly_text_append(values, sizeof values, &used, ", region " INVENTORY_DEFAULT_REGION);
    }
    if (next->lacks_cores) {
        fly_text_append(values, sizeof values, &used, ", %d core", INVENTORY_DEFAULT_CORES);
    }
    if (next->lacks_memory) {
        fly_text_append(values, sizeof values, &used, ", %s of memory", memory);
    }
    inventory_warn(next, "%zu new machine%s the defaults for missing columns: %s", count,
                   count == 1 ? " gets" : "s get", values + strlen(", "));
}

/* The allocated parts belong to the sizes. Only addresses must always be listed. */
static uint32_t kept_columns(const struct inventory *next)
{
    const uint32_t all = COLUMN_BIT(COLUMN_LABELS) | COLUMN_BIT(COLUMN_DEVICES) |
                         COLUMN_BIT(COLUMN_CLEAN) | COLUMN_BIT(COLUMN_TEAMS) |
                         COLUMN_BIT(COLUMN_STATUS) |
                         (next->lacks_cores ? COLUMN_BIT(COLUMN_CORES_ALLOCATED) : 0) |
                         (next->lacks_memory ? COLUMN_BIT(COLUMN_MEMORY_ALLOCATED) : 0);

    return all & ~next->columns;
}

static void keep_row(const struct inventory *next, struct inventory_machine *row,
                     const struct inventory_machine *old)
{
    const uint32_t kept = kept_columns(next);

    row->cores = next->lacks_cores ? old->cores : row->cores;
    row->memory_bytes = next->lacks_memory ? old->memory_bytes : row->memory_bytes;
    for (enum column_id id = 0; id < COLUMN_COUNT; id++) {
        if ((kept & COLUMN_BIT(id)) != 0) {
            column_copy(&machine_columns[id], row, old);
        }
    }
    row->untold &= ~kept;
}

/* The peers decide between a name and an address by which machines are busy at that moment. */
static bool may_mean_two(const struct file_change *change, size_t index)
{
    const struct inventory_machine *row = &change->next->machines[index];
    const struct inventory_machine *old = change->before[index];
    const struct inventory_machine *namesake = file_row_named(change->stored, row->name);
    struct catalog_machine m;

    if (namesake != NULL && namesake != old) {
        return true;
    }
    const bool name_has_other_address =
        namesake != NULL ? strcmp(namesake->address, row->address) != 0
                         : catalog_machine_lookup(change->catalog, row->name, &m) != 0 &&
                               strcmp(m.address, row->address) != 0;

    return name_has_other_address &&
           (old != namesake || (find_by_address(change->catalog, row->address, row->region, &m) &&
                                strcmp(m.name, row->name) != 0));
}

/* For a machine without a stored row. Only its slice knows the numbers of its devices, and whether
 * its former row has cordoned it. */
static enum fly_status check_unstored(const struct inventory *next,
                                      const struct inventory_machine *row,
                                      const struct catalog_machine *m, struct fly_error *error)
{
    const uint32_t unknown =
        kept_columns(next) & ((devices_given(&m->devices) ? COLUMN_BIT(COLUMN_DEVICES) : 0) |
                              (m->cordoned ? COLUMN_BIT(COLUMN_STATUS) : 0));

    if (unknown != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "%.100s: column '%s' is missing, and the cluster's file does not have "
                             "that value of machine %s: add the column",
                             next->file, machine_columns[__builtin_ctz(unknown)].title, row->name);
    }
    if (m->address[0] != '\0' && strcmp(m->address, row->address) != 0) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "%.100s:%u: machine %s has the address %.127s, and no row in the cluster's file yet: "
            "list that address, or all columns",
            next->file, row->line, row->name, m->address);
    }
    return FLY_OK;
}

enum fly_status file_defaults_keep_values(const struct file_change *change, struct fly_error *error)
{
    struct inventory *next = change->next;

    if (!inventory_is_short(next)) {
        return FLY_OK;
    }
    for (size_t i = 0; i < next->machine_count; i++) {
        struct inventory_machine *row = &next->machines[i];
        const struct inventory_machine *old = change->before[i];
        struct inventory_machine memory;
        struct catalog_machine m;
        char both[FLY_MACHINE_LABELS_SIZE];

        if (may_mean_two(change, i)) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "%.100s:%u: the name %s and its address may mean two different machines: "
                "list all columns, as `flyrpc machines export` does",
                next->file, row->line, row->name);
        }
        if (old == NULL && !find_machine(change->catalog, row, &m)) {
            next->default_count++;
            continue;
        }
        if (old == NULL && check_unstored(next, row, &m, error) != FLY_OK) {
            return error->status;
        }
        keep_row(next, row, old != NULL ? old : column_rules_row_of(&m, &memory));
        if (!labels_with_teams(row->teams, row->labels, both)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "%.100s:%u: the teams and labels of machine %s are too long "
                                 "together: list both columns, and shorten one",
                                 next->file, row->line, row->name);
        }
    }
    /* Beside cleaned or guarded machines, the file must say whether a new one is so too. */
    if (next->default_count > 0) {
        warn_of_defaults(next);
    } else {
        next->columns |= kept_columns(next);
    }
    return FLY_OK;
}

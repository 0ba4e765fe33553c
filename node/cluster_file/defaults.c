#include "node/cluster_file/defaults.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/append.h"
#include "proto/base/bytes.h"
#include "proto/base/time.h"

struct address_search {
    const char *region; /* NULL: any */
    struct catalog_machine *found;
    bool *is_found;
};

static int compare_with_name(const void *name, const void *row)
{
    return strcmp(name, ((const struct inventory_machine *)row)->name);
}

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

/* The catalog knows renamed machines by their addresses, and those of a peer's own file. */
static bool find_machine(const struct catalog *catalog, const struct inventory_machine *row,
                         const char *region, struct catalog_machine *out)
{
    bool is_found = false;
    const struct address_search search = {region, out, &is_found};

    return catalog_machine_lookup(catalog, row->name, out) != 0 ||
           (row->address[0] != '\0' &&
            !catalog_search_address(catalog, row->address, is_ambiguous, &search) && is_found);
}

void file_defaults_keep_regions(const struct cluster_file *stored, const struct catalog *catalog,
                                struct inventory *next)
{
    for (size_t i = 0; next->lacks_region && i < next->machine_count; i++) {
        struct inventory_machine *row = &next->machines[i];
        const struct inventory_machine *old =
            stored->count == 0 ? NULL
                               : bsearch(row->name, stored->rows, stored->count,
                                         sizeof stored->rows[0], compare_with_name);
        struct catalog_machine m;

        if (old != NULL || find_machine(catalog, row, NULL, &m)) {
            (void)fly_copy_string(row->region, sizeof row->region,
                                  old != NULL ? old->region : m.region);
        }
    }
}

static void warn_of_defaults(struct inventory *next, size_t count)
{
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

void file_defaults_keep_sizes(const struct file_change *change)
{
    struct inventory *next = change->next;
    size_t new_count = 0;

    if (!next->lacks_region && !next->lacks_cores && !next->lacks_memory) {
        return;
    }
    for (size_t i = 0; i < next->machine_count; i++) {
        struct inventory_machine *row = &next->machines[i];
        const struct inventory_machine *old = change->before[i];
        struct catalog_machine m;

        if (old == NULL && !find_machine(change->catalog, row, row->region, &m)) {
            new_count++;
            continue;
        }
        /* The allocated parts have columns of their own, whose erasure needs a confirmation. */
        if (next->lacks_cores) {
            row->cores = old != NULL ? old->cores + old->cores_reserved : m.cores;
            row->cores_reserved = 0;
        }
        if (next->lacks_memory) {
            row->memory_bytes =
                old != NULL ? old->memory_bytes + old->memory_reserved_bytes : m.memory_bytes;
            row->memory_reserved_bytes = 0;
        }
    }
    if (new_count > 0) {
        warn_of_defaults(next, new_count);
    }
}

#include "node/cluster_file/row.h"

#include <stdlib.h>
#include <string.h>

#include "node/inventory/inventory_columns.h"

typedef const struct inventory_machine *row_pointer;

static int compare_with_name(const void *name, const void *row)
{
    return strcmp(name, ((const struct inventory_machine *)row)->name);
}

const struct inventory_machine *file_row_named(const struct cluster_file *file, const char *name)
{
    return file->count > 0
               ? bsearch(name, file->rows, file->count, sizeof file->rows[0], compare_with_name)
               : NULL;
}

static int compare_addresses(const void *a, const void *b)
{
    return strcmp((*(const row_pointer *)a)->address, (*(const row_pointer *)b)->address);
}

static int compare_with_address(const void *address, const void *row)
{
    return strcmp(address, (*(const row_pointer *)row)->address);
}

struct file_places file_places_of(const struct cluster_file *file, struct pool *pool)
{
    struct file_places places = {
        .rows = (row_pointer *)pool_take(pool, file->count + 1, sizeof(row_pointer))};

    for (size_t i = 0; i < file->count; i++) {
        if (file->rows[i].address[0] != '\0') {
            places.rows[places.count++] = &file->rows[i];
        }
    }
    qsort((void *)places.rows, places.count, sizeof(row_pointer), compare_addresses);
    return places;
}

const struct inventory_machine *file_row_at(struct file_places places, const char *address,
                                            const char *region)
{
    const row_pointer *at =
        (const row_pointer *)bsearch(address, (const void *)places.rows, places.count,
                                     sizeof(row_pointer), compare_with_address);
    row_pointer found = NULL;

    while (at != NULL && at > places.rows &&
           compare_with_address(address, (const void *)(at - 1)) == 0) {
        at--;
    }
    for (; at != NULL && at < places.rows + places.count && strcmp((*at)->address, address) == 0;
         at++) {
        if (region == NULL || strcmp((*at)->region, region) == 0) {
            if (found != NULL) {
                return NULL;
            }
            found = *at;
        }
    }
    return found;
}

bool file_rows_differ(const struct inventory_machine *a, const struct inventory_machine *b)
{
    for (enum column_id id = 0; id < COLUMN_COUNT; id++) {
        if (column_differs(&machine_columns[id], a, b)) {
            return true;
        }
    }
    return strcmp(a->region, b->region) != 0 || a->cores != b->cores ||
           a->memory_bytes != b->memory_bytes;
}

Fly__V1__MachineRow *file_row_message(const struct inventory_machine *row, struct pool *pool)
{
    Fly__V1__MachineRow *m = pool_message(pool, &fly__v1__machine_row__descriptor);

    m->name = (char *)(uintptr_t)row->name;
    m->region = (char *)(uintptr_t)row->region;
    m->address = (char *)(uintptr_t)row->address;
    m->labels = (char *)(uintptr_t)row->labels;
    m->teams = (char *)(uintptr_t)row->teams;
    m->devices = (char *)(uintptr_t)row->devices;
    m->cores = row->cores + row->cores_reserved;
    m->cores_allocated = row->cores_reserved;
    m->memory_bytes = row->memory_bytes + row->memory_reserved_bytes;
    m->memory_allocated_bytes = row->memory_reserved_bytes;
    m->unavailable = row->cordoned;
    m->clean_s = row->clean_s;
    return m;
}

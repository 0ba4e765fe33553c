#include "node/cluster_file/row.h"

#include <string.h>

bool file_rows_differ(const struct inventory_machine *a, const struct inventory_machine *b)
{
    return strcmp(a->region, b->region) != 0 || strcmp(a->address, b->address) != 0 ||
           strcmp(a->labels, b->labels) != 0 || strcmp(a->devices, b->devices) != 0 ||
           a->clean_s != b->clean_s || a->cores != b->cores ||
           a->cores_reserved != b->cores_reserved || a->memory_bytes != b->memory_bytes ||
           a->memory_reserved_bytes != b->memory_reserved_bytes || a->cordoned != b->cordoned;
}

Fly__V1__MachineRow *file_row_message(const struct inventory_machine *row, struct pool *pool)
{
    Fly__V1__MachineRow *m = pool_message(pool, &fly__v1__machine_row__descriptor);

    m->name = (char *)(uintptr_t)row->name;
    m->region = (char *)(uintptr_t)row->region;
    m->address = (char *)(uintptr_t)row->address;
    m->labels = (char *)(uintptr_t)row->labels;
    m->devices = (char *)(uintptr_t)row->devices;
    m->cores = row->cores + row->cores_reserved;
    m->cores_allocated = row->cores_reserved;
    m->memory_bytes = row->memory_bytes + row->memory_reserved_bytes;
    m->memory_allocated_bytes = row->memory_reserved_bytes;
    m->unavailable = row->cordoned;
    m->clean_s = row->clean_s;
    return m;
}

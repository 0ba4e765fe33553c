/*
 * vm_table - VMs as a table for people: for `list`, and for what launches several.
 */
#ifndef FLY_CLIENT_VM_TABLE_H
#define FLY_CLIENT_VM_TABLE_H

#include <stddef.h>

#include "fly/v1/common.pb-c.h"

/* Sorts them: the oldest first, whichever slice it is of. */
void vm_table_print(const Fly__V1__Vm **vms, size_t count);

#endif

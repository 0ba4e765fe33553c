/*
 * vm_table - VMs as a table for people: for `list`, and for what launches several.
 */
#ifndef FLY_CLIENT_VM_TABLE_H
#define FLY_CLIENT_VM_TABLE_H

#include <stddef.h>

#include "client/lib/output/text.h"
#include "fly/v1/common.pb-c.h"

/* Sorts them: the oldest first, whichever slice it is of. The caller destroys the table. */
struct table *vm_table(const Fly__V1__Vm **vms, size_t count);

#endif

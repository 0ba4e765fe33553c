#include "client/cli/vm_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { ABOUT_SIZE = RUNNING_WHY_SIZE + RUNNING_URL_SIZE + 2 };

/* Where to find what runs there, and how it is. */
static void put_about(const Fly__V1__Vm *vm, char out[static ABOUT_SIZE])
{
    const struct running running = running_of_vm(vm);
    char why[RUNNING_WHY_SIZE];
    char url[RUNNING_URL_SIZE];

    running_why(&running, why);
    running_url(vm, url);
    (void)snprintf(out, ABOUT_SIZE, "%s%s%s", url, url[0] != '\0' && why[0] != '\0' ? "  " : "",
                   why);
    if (running.want == FLY__V1__VM_WANT__VM_WANT_NONE) {
        (void)snprintf(out, ABOUT_SIZE, "allocation%s%s",
                       vm->replaced_by[0] != '\0' ? ", replaced by " : "", vm->replaced_by);
    }
}

static void add_row(struct table *table, const Fly__V1__Vm *vm)
{
    const struct running running = running_of_vm(vm);
    char about[ABOUT_SIZE];
    char cores[CORES_TEXT_SIZE];
    char memory[FLY_TIME_TEXT_SIZE];
    char created[FLY_TIME_TEXT_SIZE] = "";
    char end[FLY_TIME_TEXT_SIZE];

    command_cores_text(vm->cores, RESERVATION_OF(vm), cores);
    fly_size_format(vm->memory_bytes, memory);
    if (vm->created_at_ms != 0) {
        fly_time_format(vm->created_at_ms, created);
    }
    put_about(vm, about);
    (void)holding_end(vm, end);
    FLY_CHECK(table_add(table, (const char *const[]){vm->id, vm->name, vm->region, vm->machine,
                                                     cores, memory, shape_vm_word(&running),
                                                     created, about, vm->subject, end, vm->devices,
                                                     vm->guests, vm->offered_to}));
}

static int by_age(const void *a, const void *b)
{
    const Fly__V1__Vm *x = *(const Fly__V1__Vm *const *)a;
    const Fly__V1__Vm *y = *(const Fly__V1__Vm *const *)b;

    return x->created_at_ms != y->created_at_ms ? (x->created_at_ms < y->created_at_ms ? -1 : 1)
                                                : strcmp(x->id, y->id);
}

struct table *vm_table(const Fly__V1__Vm **vms, size_t count)
{
    static const struct table_column columns[] = {
        {"ID", false},     {"NAME", false},      {"REGION", false}, {"MACHINE", false},
        {"CORES", true},   {"MEMORY", true},     {"STATE", false},  {"CREATED", false},
        {"ABOUT", false},  {"OWNER", false},     {"ENDS", false},   {"DEVICES", false},
        {"GUESTS", false}, {"OFFERED TO", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    bool has_about = false;
    bool has_allocations = false;

    for (size_t i = 0; i < count; i++) {
        const bool runs = vms[i]->want != FLY__V1__VM_WANT__VM_WANT_NONE;
        has_about = has_about || runs || vms[i]->replaced_by[0] != '\0';
        has_allocations = has_allocations || !runs;
    }
    TABLE_OPTIONAL(table, "DEVICES", "GUESTS", "OFFERED TO");
    if (!has_about) {
        table_keep_for_pipe(table, "ABOUT");
    }
    if (has_allocations) {
        TABLE_RANK(table, "MACHINE", "OWNER", "DEVICES", "ENDS", "GUESTS", "OFFERED TO", "MEMORY",
                   "CORES", "ABOUT", "REGION", "CREATED");
        table_rank_strictly(table);
    } else {
        TABLE_RANK(table, "MACHINE", "OWNER", "CREATED", "ABOUT", "REGION", "MEMORY", "CORES",
                   "ENDS");
    }
    table_set_content(table, "CREATED", TABLE_TIMES);
    table_set_content(table, "ENDS", TABLE_ENDS);
    table_set_content(table, "ABOUT", TABLE_SENTENCES);
    qsort(vms, count, sizeof(const Fly__V1__Vm *), by_age);
    for (size_t i = 0; i < count; i++) {
        add_row(table, vms[i]);
    }
    return table;
}

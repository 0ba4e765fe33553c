#include "client/cli/booking_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/cli/vm_search.h"
#include "client/lib/holdings.h"
#include "client/lib/output/holding.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/care_wire.h"
#include "proto/model/cordon_note.h"

static int by_start(const void *a, const void *b)
{
    const Fly__V1__Vm *x = *(const Fly__V1__Vm *const *)a;
    const Fly__V1__Vm *y = *(const Fly__V1__Vm *const *)b;

    if (x->starts_at_ms != y->starts_at_ms) {
        return x->starts_at_ms < y->starts_at_ms ? -1 : 1;
    }
    return strcmp(x->machine, y->machine);
}

struct table *booking_table(const Fly__V1__Vm **vms, size_t count)
{
    static const struct table_column columns[] = {
        {"ID", false},     {"NAME", false}, {"MACHINE", false}, {"OWNER", false},
        {"STARTS", false}, {"ENDS", false}, {"STATE", false},   {"GUESTS", false}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    char start[FLY_TIME_TEXT_SIZE];
    char end[FLY_TIME_TEXT_SIZE];

    TABLE_RANK(table, "MACHINE", "OWNER", "STARTS", "ENDS", "STATE", "NAME", "GUESTS");
    TABLE_OPTIONAL(table, "GUESTS");
    table_set_content(table, "STARTS", TABLE_STARTS);
    table_set_content(table, "ENDS", TABLE_ENDS);
    qsort((void *)vms, count, sizeof(const Fly__V1__Vm *), by_start);
    for (size_t i = 0; i < count; i++) {
        const Fly__V1__Vm *vm = vms[i];
        fly_time_format(vm->starts_at_ms, start);
        fly_time_format(vm->ends_at_ms, end);
        FLY_CHECK(table_add(
            table, (const char *const[]){vm->id, vm->name, vm->machine, vm->subject, start, end,
                                         vm->missed ? "missed" : "booked", vm->guests}));
    }
    return table;
}

void booking_warn_of_cordon(struct command *command, const char *machine, uint32_t slice)
{
    const struct holdings_query query = {
        HOLDINGS_OF(HOLDING_BOOKING), .machines = slice == 0 ? &machine : NULL,
        .machine_count = slice == 0, .timeout_ms = command->timeout_ms};
    struct holdings found = {.count = 0};
    char text[HOLDING_TEXT_SIZE];

    (void)holdings_fetch(&found, &command->session, &query);
    for (size_t i = 0; i < found.count; i++) {
        if (slice == 0 || strtoul(found.items[i].vm->slice, NULL, 16) == slice) {
            command_say(command, "warning: this booking still starts, unless you destroy it: %s",
                        holding_describe(&found.items[i], text));
        }
    }
    holdings_fini(&found);
}

static void put_holder(void *user, const Fly__V1__Vm *vm)
{
    char text[HOLDING_TEXT_SIZE];

    (void)user;
    command_put_line("waits for", holding_text(vm, text));
}

static void put_care(struct command *command, char *name)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    char text[CARE_TEXT_SIZE];

    request.name_prefix = name;
    if (command_try_once(command, &rpc_edge_machines, &request.base, &reply)) {
        const Fly__V1__ListMachinesReply *page = (const Fly__V1__ListMachinesReply *)reply.message;
        for (size_t i = 0; i < page->n_machines; i++) {
            const Fly__V1__Machine *m = page->machines[i];
            if (m->care != NULL && strcmp(m->name, name) == 0) {
                command_put_line("machine is",
                                 care_describe(m->care, session_wall_ms(&command->session), text));
            }
            if (strcmp(m->cordoned_by, CORDON_BY_CLUSTER) == 0 && strcmp(m->name, name) == 0) {
                command_put_line("cordoned", m->cordon_reason);
            }
        }
    }
    rpc_reply_fini(&reply);
}

void booking_put_delay(struct command *command, const Fly__V1__Vm *vm)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct vm_search search = {.visit = put_holder};

    if (vm->state != FLY__V1__VM_STATE__VM_STATE_BOOKED || vm->missed ||
        vm->starts_at_ms > session_wall_ms(&command->session)) {
        return;
    }
    request.machine = vm->machine;
    (void)vm_search_run(command, &search, request, NULL);
    put_care(command, vm->machine);
}

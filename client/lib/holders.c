#include "client/lib/holders.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/output/holding.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/care_wire.h"
#include "proto/model/machine.h"

enum { PAGE_SIZE = 1000, PAGES_MAX = 250 };

static int compare_place(const Fly__V1__Vm *vm, const char *slice, const char *machine)
{
    const int order = strcmp(vm->slice, slice);

    return order != 0 ? order : strcmp(vm->machine, machine);
}

static int by_place(const void *a, const void *b)
{
    const Fly__V1__Vm *x = *(const Fly__V1__Vm *const *)a;
    const Fly__V1__Vm *y = *(const Fly__V1__Vm *const *)b;
    const int order = compare_place(x, y->slice, y->machine);

    return order != 0 ? order : strcmp(x->id, y->id);
}

static void keep_page(struct holders *holders, struct rpc_reply *reply)
{
    const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply->message;

    holders->pages = reallocarray(holders->pages, holders->page_count + 1, sizeof *holders->pages);
    holders->vms =
        reallocarray(holders->vms, holders->count + page->n_vms + 1, sizeof(const Fly__V1__Vm *));
    FLY_CHECK(holders->pages != NULL && holders->vms != NULL);
    for (size_t i = 0; i < page->n_vms; i++) {
        if (page->vms[i]->reserved) {
            holders->vms[holders->count++] = page->vms[i];
        }
    }
    holders->pages[holders->page_count] = (struct rpc_reply){0};
    rpc_reply_move(&holders->pages[holders->page_count++], reply);
}

static void fetch(struct holders *holders, struct session *session, Fly__V1__ListRequest request)
{
    enum fly_status status = FLY_OK;

    *holders = (struct holders){0};
    request.reserved = true;
    request.limit = PAGE_SIZE;
    while (status == FLY_OK && (holders->page_count == 0 || request.after != 0)) {
        struct rpc_reply reply = {0};
        status = holders->page_count == PAGES_MAX
                     ? FLY_RESOURCE_EXHAUSTED
                     : session_call(session, &rpc_edge_list, &request.base, HOLDERS_PAGE_MS, &reply,
                                    NULL);
        holders->has_failed = status != FLY_OK;
        if (status == FLY_OK) {
            request.after = ((const Fly__V1__ListReply *)reply.message)->next;
            keep_page(holders, &reply);
        }
        rpc_reply_fini(&reply);
    }
    if (holders->count > 0) {
        qsort(holders->vms, holders->count, sizeof(const Fly__V1__Vm *), by_place);
    }
}

void holders_fetch(struct holders *holders, struct session *session, const char *region,
                   const char *const *machines, size_t count)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    *holders = (struct holders){0};
    request.region = (char *)(uintptr_t)region;
    if (count <= FLY_LIST_MACHINES_MAX) { /* of more, one pass over the region is cheaper */
        request.machines = (char **)(uintptr_t)machines;
        request.n_machines = count;
    }
    if (machines == NULL || count > 0) {
        fetch(holders, session, request);
    }
}

void holders_fetch_with_bookings(struct holders *holders, struct session *session)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;

    request.with_booked = true;
    fetch(holders, session, request);
}

static bool is_silent(const struct holders *holders, const char *slice)
{
    for (size_t i = 0; i < holders->page_count; i++) {
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)holders->pages[i].message;
        for (size_t k = 0; k < page->n_unreachable; k++) {
            if (strcmp(page->unreachable[k], slice) == 0) {
                return true;
            }
        }
    }
    return holders->has_failed;
}

struct machine_holders holders_of(const struct holders *holders, const char *slice,
                                  const char *machine)
{
    size_t first = 0;
    size_t count = 0;

    for (size_t end = holders->count; first < end;) {
        const size_t middle = first + (end - first) / 2;
        if (compare_place(holders->vms[middle], slice, machine) < 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    while (first + count < holders->count &&
           compare_place(holders->vms[first + count], slice, machine) == 0) {
        count++;
    }
    return count > 0 ? (struct machine_holders){.vms = holders->vms + first, .count = count}
                     : (struct machine_holders){.are_unknown = is_silent(holders, slice)};
}

bool machine_is_in_use(const Fly__V1__Machine *machine)
{
    return machine->memory_free_bytes < machine->memory_bytes && !care_closes(machine->care);
}

struct machine_holders holders_on_machine(const struct holders *holders,
                                          const Fly__V1__Machine *machine)
{
    return machine_is_in_use(machine) ? holders_of(holders, machine->slice, machine->name)
                                      : (struct machine_holders){0};
}

void holders_put_json(struct json_out *out, struct machine_holders holders)
{
    if (holders.are_unknown) {
        json_out_null(out, "reservations");
    } else if (holders.count > 0) {
        json_out_array(out, "reservations");
        for (size_t i = 0; i < holders.count; i++) {
            const Fly__V1__Vm *vm = holders.vms[i];
            json_out_object(out, NULL);
            json_out_text(out, "id", vm->id);
            json_out_text(out, "name", vm->name);
            json_out_text(out, "subject", vm->subject);
            json_out_time_or_null(out, "ends_at", holding_end_ms(vm));
            json_out_bool(out, "whole_machine", vm->whole_machine);
            json_out_bool(out, "held", vm->held);
            json_out_close(out);
        }
        json_out_close(out);
    }
}

void holders_fini(struct holders *holders)
{
    for (size_t i = 0; i < holders->page_count; i++) {
        rpc_reply_fini(&holders->pages[i]);
    }
    free(holders->pages);
    free(holders->vms);
}

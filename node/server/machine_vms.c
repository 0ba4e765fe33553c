#include "node/server/machine_vms.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum { OWNER_MS = 1500, LISTED_MAX = MACHINE_VMS_MAX + BOOKINGS_MAX };

struct search {
    struct fanout fan;
    uint64_t cookie; /* of the call, in front.served */
    machine_vms_done *done;
    void *user;
    struct machine_vms machines[MACHINE_VMS_MACHINES];
};

void machine_booking_of(const struct vm *vm, struct machine_booking *out)
{
    *out = (struct machine_booking){.starts_ms = booking_ms(vm->starts_s),
                                    .ends_ms = vm->ends_ms,
                                    .missed = vm->missed,
                                    .maintenance = vm->maintenance};
    vmid_format(vm->id, out->id);
    memcpy(out->name, vm->name, sizeof out->name);
    memcpy(out->subject, vm->subject, sizeof out->subject);
}

Fly__V1__Holder machine_booking_message(const struct machine_booking *b)
{
    Fly__V1__Holder holder = FLY__V1__HOLDER__INIT;

    holder.vm = (char *)(uintptr_t)b->id;
    holder.name = (char *)(uintptr_t)b->name;
    holder.subject = (char *)(uintptr_t)b->subject;
    holder.starts_at_ms = b->starts_ms;
    holder.ends_at_ms = b->ends_ms;
    holder.maintenance = b->maintenance;
    return holder;
}

static void add(struct machine_vms *m, const struct vm *vm)
{
    if (vm->state != VM_BOOKED && m->count < MACHINE_VMS_MAX) {
        m->vms[m->count++] = *vm;
    } else if (vm->state == VM_BOOKED && m->booking_count < BOOKINGS_MAX) {
        size_t at = m->booking_count++;
        for (; at > 0 && m->bookings[at - 1].starts_ms > booking_ms(vm->starts_s); at--) {
            m->bookings[at] = m->bookings[at - 1];
        }
        machine_booking_of(vm, &m->bookings[at]);
    } else {
        m->incomplete = true;
    }
}

static void on_listed(struct fanout *fan, uint64_t machine, const struct rpc_reply *reply)
{
    struct machine_vms *m = &FLY_CONTAINER(fan, struct search, fan)->machines[machine];
    const Fly__V1__SliceListReply *page = (const Fly__V1__SliceListReply *)reply->message;
    struct fly_error error;
    struct vm vm;

    m->incomplete = reply->status != FLY_OK || page->next != 0;
    for (size_t i = 0; reply->status == FLY_OK && i < page->n_vms; i++) {
        if (vm_read(page->vms[i], &vm, &error) == FLY_OK) {
            add(m, &vm);
        } else {
            m->incomplete = true;
        }
    }
}

static void on_done(struct fanout *fan)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);

    s->done(fan->front, front_slot_give(&fan->front->served, s->cookie), s->machines, s->user);
    free(s);
}

static void list_here(struct machine_vms *m, struct owner *owner, const char *name)
{
    const struct vm_query query = {.machine = name, .with_booked = true};
    struct found_vm *found = NULL;
    const size_t count = front_find_vms(owner_state(owner), &query, LISTED_MAX + 1, &found);
    struct vm vm;

    for (size_t i = 0; i < count; i++) {
        FLY_CHECK(owner_vm_at(owner, found[i].slot, &vm));
        add(m, &vm);
    }
    free(found);
}

int64_t machine_vms_owner_ms(const struct rpc_call *call)
{
    const int64_t half_ms = (rpc_call_deadline_ms(call) - host_now().boot_ms) / 2;

    return rpc_call_deadline_ms(call) != 0 && half_ms < OWNER_MS ? half_ms : OWNER_MS;
}

static void list_machine(struct search *s, struct rpc_call *call, size_t index, const char *name)
{
    struct front *f = s->fan.front;
    struct catalog_machine m;
    const uint32_t slice = catalog_machine_lookup(f->config.catalog, name, &m);
    struct owner *owner = slice != 0 ? router_owner(f->config.router, slice) : NULL;
    Fly__V1__SliceListRequest request = FLY__V1__SLICE_LIST_REQUEST__INIT;
    const struct remote_call remote = {.to = directory_owner(f->config.directory, slice),
                                       .method = &rpc_slice_list,
                                       .request = &request.base,
                                       .parent = call,
                                       .timeout_ms = machine_vms_owner_ms(call)};

    request.slice = slice;
    request.machine = (char *)(uintptr_t)name;
    request.with_booked = true;
    request.limit = LISTED_MAX;
    if (owner != NULL) {
        list_here(&s->machines[index], owner, name);
    } else if (remote.timeout_ms <= 0 || !fanout_send(&s->fan, &remote, index)) {
        s->machines[index].incomplete = true;
    }
}

void machine_vms_fetch(struct front *f, struct rpc_call *call, const char *const *machines,
                       size_t count, machine_vms_done *done, void *user)
{
    struct search *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL && count <= MACHINE_VMS_MACHINES);
    s->cookie = front_slot_take(&f->served, call);
    if (s->cookie == 0) {
        for (size_t i = 0; i < count; i++) {
            s->machines[i].incomplete = true;
        }
        done(f, call, s->machines, user);
        free(s);
        return;
    }
    s->fan = fanout_begin(f, on_listed, on_done);
    s->done = done;
    s->user = user;
    for (size_t i = 0; i < count; i++) {
        list_machine(s, call, i, machines[i]);
    }
    fanout_release(&s->fan);
}

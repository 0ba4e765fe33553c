#include "node/line/holders.h"

#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/line/acting.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum {
    HOLDERS_OF_MACHINE_MAX = 8,
    HOLDERS_MAX = LINE_MACHINES_SHOWN * HOLDERS_OF_MACHINE_MAX,
    OWNER_MS = 1500,
};

struct search {
    struct fanout fan;
    uint64_t ticket; /* of the call, in front.served */
    Fly__V1__WaitReply *reply;
    bool incomplete;
    size_t counts[LINE_MACHINES_SHOWN];
    struct vm vms[LINE_MACHINES_SHOWN][HOLDERS_OF_MACHINE_MAX];
};

static void on_listed(struct fanout *fan, uint64_t machine, const struct rpc_reply *reply)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);
    const Fly__V1__SliceListReply *page = (const Fly__V1__SliceListReply *)reply->message;
    struct fly_error error;

    s->incomplete = s->incomplete || reply->status != FLY_OK || page->next != 0;
    for (size_t i = 0; reply->status == FLY_OK && i < page->n_vms && i < HOLDERS_OF_MACHINE_MAX;
         i++) {
        const bool good =
            vm_read(page->vms[i], &s->vms[machine][s->counts[machine]], &error) == FLY_OK;
        s->counts[machine] += good;
        s->incomplete = s->incomplete || !good;
    }
}

static void on_done(struct fanout *fan)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);
    struct rpc_call *call = front_slot_give(&fan->front->served, s->ticket);
    struct vm_message *messages = calloc(HOLDERS_MAX, sizeof *messages);
    Fly__V1__Vm *pointers[HOLDERS_MAX];
    Fly__V1__WaitReply reply = *s->reply;

    FLY_CHECK(messages != NULL);
    reply.holders = pointers;
    reply.n_holders = 0;
    reply.holders_incomplete = s->incomplete;
    for (size_t m = 0; call != NULL && m < LINE_MACHINES_SHOWN; m++) {
        for (size_t i = 0; i < s->counts[m]; i++, reply.n_holders++) {
            front_vm_fill(fan->front, &messages[reply.n_holders], &s->vms[m][i]);
            pointers[reply.n_holders] = &messages[reply.n_holders].pb;
        }
    }
    if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
    free(messages);
    fly__v1__wait_reply__free_unpacked(s->reply, NULL);
    free(s);
}

static void list_here(struct search *s, struct owner *owner, size_t machine)
{
    const struct vm_query query = {.machine = s->reply->machines[machine]};
    struct found_vm *found = NULL;
    const size_t count =
        front_find_vms(owner_state(owner), &query, HOLDERS_OF_MACHINE_MAX + 1, &found);

    for (size_t i = 0; i < count && i < HOLDERS_OF_MACHINE_MAX; i++) {
        FLY_CHECK(owner_vm_at(owner, found[i].slot, &s->vms[machine][s->counts[machine]++]));
    }
    s->incomplete = s->incomplete || count > HOLDERS_OF_MACHINE_MAX;
    free(found);
}

static void list_machine(struct front *f, struct search *s, struct rpc_call *call, size_t machine)
{
    struct catalog_machine m;
    const uint32_t slice =
        catalog_machine_lookup(f->config.catalog, s->reply->machines[machine], &m);
    struct owner *owner = slice != 0 ? router_owner(f->config.router, slice) : NULL;
    Fly__V1__SliceListRequest request = FLY__V1__SLICE_LIST_REQUEST__INIT;
    const struct remote_call remote = {.to = directory_owner(f->config.directory, slice),
                                       .method = &rpc_slice_list,
                                       .request = &request.base,
                                       .parent = call,
                                       .timeout_ms = OWNER_MS};

    request.slice = slice;
    request.machine = s->reply->machines[machine];
    request.limit = HOLDERS_OF_MACHINE_MAX;
    if (owner != NULL) {
        list_here(s, owner, machine);
    } else if (!fanout_send(&s->fan, &remote, machine)) {
        s->incomplete = true;
    }
}

void holders_reply(struct front *f, struct rpc_call *call, Fly__V1__WaitReply *reply)
{
    const uint64_t ticket = front_slot_take(&f->served, call);

    if (ticket == 0) {
        reply->holders_incomplete = true;
        rpc_call_reply(call, &reply->base);
        fly__v1__wait_reply__free_unpacked(reply, NULL);
        return;
    }
    struct search *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    s->fan = fanout_begin(f, on_listed, on_done);
    s->ticket = ticket;
    s->reply = reply;
    for (size_t i = 0; i < reply->n_machines && i < LINE_MACHINES_SHOWN; i++) {
        list_machine(f, s, call, i);
    }
    fanout_release(&s->fan);
}

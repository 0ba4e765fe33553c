#include "client/command/doctor/doctor_slices.h"

#include <stdio.h>
#include <string.h>

#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/placing_wire.h"

enum {
    LOOK_MS = 5000,
    PAGE_SIZE = 1000,
    LONG_MS = 3600000, /* an allocation that ends sooner frees its machine soon enough */
    MACHINES_MAX = 16, /* that get a finding each, and cost a call each */
};

/* While another peer leads the slice, every call works, so a revocation alone fails no check. */
static void report_left_behind(struct doctor *d, const Fly__V1__SliceInfo *slice)
{
    const bool is_led = strcmp(slice->state, "unreachable") != 0;
    char fix[DOCTOR_TEXT_SIZE];

    (void)snprintf(fix, sizeof fix, "flyrpc machines remove %s", slice->slice);
    doctor_put(d, is_led ? FINDING_SLICE_LEFT_BEHIND : FINDING_SLICE_ABANDONED, slice->slice,
               doctor_text(d,
                           "the slice %s has %u machine%s, but belongs to no known node: a removal "
                           "or a revocation has left it behind. %s",
                           slice->slice, slice->machines, slice->machines == 1 ? "" : "s",
                           is_led ? "Another peer serves it, but it still counts as a peer"
                                  : "No peer serves it, so lists of VMs are incomplete"),
               fix);
}

static bool is_retired(const Fly__V1__SlicesReply *all, const char *slice)
{
    for (size_t i = 0; i < all->n_slices; i++) {
        if (all->slices[i]->retired && strcmp(all->slices[i]->slice, slice) == 0) {
            return true;
        }
    }
    return false;
}

/* The VM that ends last, if that is not soon. */
static const Fly__V1__Vm *find_long(const Fly__V1__ListReply *page, int64_t wall_ms)
{
    const Fly__V1__Vm *last = NULL;

    for (size_t i = 0; i < page->n_vms; i++) {
        const Fly__V1__Vm *vm = page->vms[i];
        if (vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED &&
            (last == NULL || vm->ends_at_ms == 0 ||
             (last->ends_at_ms != 0 && vm->ends_at_ms > last->ends_at_ms))) {
            last = vm;
        }
    }
    return last != NULL && (last->ends_at_ms == 0 || last->ends_at_ms > wall_ms + LONG_MS) ? last
                                                                                           : NULL;
}

/* Returns whether there was a finding. */
static bool check_machine(struct doctor *d, const Fly__V1__Machine *m)
{
    struct session *session = &d->command->session;
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = NULL;

    request.machine = m->name;
    request.limit = PAGE_SIZE;
    if (session_call(session, &rpc_edge_list, &request.base, LOOK_MS, &reply, NULL) == FLY_OK) {
        vm = find_long((const Fly__V1__ListReply *)reply.message, session_wall_ms(session));
    }
    if (vm != NULL) {
        doctor_put(d, FINDING_MACHINE_IDLE, m->name,
                   doctor_text(d,
                               "%u of the %u cores of %s are idle: its peer was removed, so it "
                               "takes no VMs until it is empty, and the allocation %s of %s %s. "
                               "Its owner can destroy it and launch it again",
                               m->cores_free, m->cores, m->name, vm->id, vm->subject,
                               vm->ends_at_ms == 0 ? "has no end" : "lasts over an hour"),
                   NULL);
    }
    rpc_reply_fini(&reply);
    return vm != NULL;
}

/* Whether the machine has a VM, and room for a further one of one core. */
static bool is_partly_idle(const Fly__V1__Machine *m)
{
    const struct placing_spec core = {.cores = 1, .memory_bytes = 1, .whole = true};

    return (placing_judge_message(m, &core).lacks & PLACING_TAKEN) == PLACING_BIT(PLACING_IN_USE);
}

static void check_retired(struct doctor *d, const Fly__V1__SlicesReply *all,
                          const struct machine_list *list)
{
    size_t found = 0;
    size_t further = 0;

    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        if (!is_partly_idle(m) || !is_retired(all, m->slice)) {
            continue;
        }
        if (found < MACHINES_MAX) {
            found += check_machine(d, m);
        } else {
            further++;
        }
    }
    if (further > 0) {
        doctor_put(
            d, FINDING_MACHINE_IDLE, NULL,
            doctor_text(d, "further machines of removed peers that are partly idle: %zu", further),
            "flyrpc cluster slice list");
    }
}

void doctor_check_slices(struct doctor *d, const struct machine_list *list)
{
    const Fly__V1__SlicesRequest request = FLY__V1__SLICES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (session_call(&d->command->session, &rpc_admin_slices, &request.base, LOOK_MS, &reply,
                     NULL) == FLY_OK) {
        const Fly__V1__SlicesReply *all = (const Fly__V1__SlicesReply *)reply.message;
        for (size_t i = 0; i < all->n_slices; i++) {
            if (all->slices[i]->left_behind) {
                report_left_behind(d, all->slices[i]);
            }
        }
        check_retired(d, all, list);
    }
    rpc_reply_fini(&reply);
}

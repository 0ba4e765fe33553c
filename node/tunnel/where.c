#include "node/tunnel/where.h"

#include <sodium.h>
#include <string.h>

#include "node/tunnel/choose.h"
#include "proto/base/bytes.h"
#include "proto/model/vmid.h"

/* The user who owns the VM. NULL: there is no such VM here, or none is known yet, in words. */
static const char *subject_of(const struct tunnels_config *node, uint64_t vm, bool even_destroyed,
                              struct fly_error *error)
{
    struct owner *owner =
        *node->host != NULL && vmid_tag(vm) == node->tag ? host_owner(*node->host) : NULL;

    if (owner == NULL) { /* links keep working without a quorum */
        const struct named_vm *known = names_by_id(registry_names(node->registry), vm);
        if (known != NULL && vmid_tag(vm) == node->tag) {
            return known->subject;
        }
        (void)fly_error_set(error, FLY_UNAVAILABLE, "the VM's node is not ready");
        return NULL;
    }
    const struct slice_state *s = owner_state(owner);
    uint32_t slot = slice_vm_find(s, vm);
    if (slot == SLICE_NONE ||
        (!even_destroyed && slice_record_at(s, slot)->state == VM_DESTROYED)) {
        (void)fly_error_set(error, FLY_NOT_FOUND, "the VM was destroyed");
        return NULL;
    }
    return slice_record_at(s, slot)->subject;
}

enum fly_status where_leads(const struct tunnels_config *node, uint64_t from, const char *name,
                            struct tunnel_target *out, struct fly_error *error)
{
    /* A destroyed VM needs its links until its last requests have finished. */
    const char *subject = subject_of(node, from, true, error);

    if (subject == NULL) {
        return error->status;
    }
    const struct named_vm *vm =
        tunnel_choose(registry_names(node->registry), subject, name, randombytes_random(), error);
    if (vm == NULL) {
        return registry_complete(node->registry)
                   ? error->status
                   : fly_error_set(error, FLY_UNAVAILABLE,
                                   "the node is still loading the list of VMs");
    }
    *out = (struct tunnel_target){.vm = vm->id};
    (void)fly_copy_string(out->subject, sizeof out->subject, subject);
    if (vmid_tag(vm->id) != node->tag) {
        out->owner = directory_host(node->directory, vmid_tag(vm->id));
        if (out->owner == NULL || !directory_serves(out->owner)) {
            return fly_error_set(error, FLY_UNAVAILABLE, "the VM's node is down");
        }
    }
    return FLY_OK;
}

enum fly_status where_is(const struct tunnels_config *node, uint64_t vm, const char *subject,
                         bool *stranger, struct fly_error *error)
{
    const char *user = subject_of(node, vm, false, error);

    if (user == NULL) {
        return error->status;
    }
    *stranger = strcmp(user, subject) != 0;
    return FLY_OK;
}

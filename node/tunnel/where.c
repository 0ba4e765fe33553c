#include "node/tunnel/where.h"

#include <sodium.h>
#include <string.h>

#include "node/tunnel/choose.h"
#include "proto/base/bytes.h"
#include "proto/model/vmid.h"

/* NULL: there is no such VM here, or none is known yet, in words. */
static const struct slice_record *record_of(const struct tunnels_config *node, uint64_t vm,
                                            bool even_destroyed, struct fly_error *error)
{
    struct owner *owner =
        *node->host != NULL && vmid_tag(vm) == node->tag ? host_owner(*node->host) : NULL;

    if (owner == NULL) {
        (void)fly_error_set(error, FLY_UNAVAILABLE, "its node is not ready");
        return NULL;
    }
    const struct slice_state *s = owner_state(owner);
    uint32_t slot = slice_vm_find(s, vm);
    if (slot == SLICE_NONE ||
        (!even_destroyed && slice_record_at(s, slot)->state == VM_DESTROYED)) {
        (void)fly_error_set(error, FLY_NOT_FOUND, "it was destroyed");
        return NULL;
    }
    return slice_record_at(s, slot);
}

enum fly_status where_leads(const struct tunnels_config *node, uint64_t from, const char *name,
                            struct tunnel_target *out, struct fly_error *error)
{
    /* A destroyed VM needs its links until its last requests have finished. */
    const struct slice_record *asks = record_of(node, from, true, error);

    if (asks == NULL) {
        return error->status;
    }
    const struct named_vm *vm = tunnel_choose(registry_names(node->registry), asks->subject, name,
                                              randombytes_random(), error);
    if (vm == NULL) {
        return registry_complete(node->registry)
                   ? error->status
                   : fly_error_set(error, FLY_UNAVAILABLE, "the node does not know all VMs yet");
    }
    *out = (struct tunnel_target){.vm = vm->id};
    (void)fly_copy_string(out->subject, sizeof out->subject, asks->subject);
    if (vmid_tag(vm->id) != node->tag) {
        out->owner = directory_host(node->directory, vmid_tag(vm->id));
        if (out->owner == NULL || !directory_serves(out->owner)) {
            return fly_error_set(error, FLY_UNAVAILABLE, "its node is down");
        }
    }
    return FLY_OK;
}

enum fly_status where_is(const struct tunnels_config *node, uint64_t vm, const char *subject,
                         bool *stranger, struct fly_error *error)
{
    const struct slice_record *r = record_of(node, vm, false, error);

    if (r == NULL) {
        return error->status;
    }
    *stranger = strcmp(r->subject, subject) != 0;
    return FLY_OK;
}

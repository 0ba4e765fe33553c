#include "node/platform/net/tunnel/where.h"

#include <arpa/inet.h>
#include <sodium.h>
#include <string.h>

#include "node/platform/apps/core/record.h"
#include "node/platform/net/tunnel/replicas.h"
#include "node/platform/net/tunnel/scope.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"
#include "proto/base/bytes.h"
#include "proto/model/ports/process_key.h"
#include "proto/model/run_label.h"
#include "proto/model/vmid.h"

/* A VM of this host. */
struct local_vm {
    char subject[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE]; /* its name, or the app of which it is a one-off run */
    uint32_t process;
    int64_t created_ms;
};

/* False: there is no such VM here, or none is known yet, in words. */
static bool find_local(const struct tunnels_config *node, uint64_t vm, bool even_destroyed,
                       struct local_vm *out, struct fly_error *error)
{
    struct owner *owner =
        *node->host != NULL && vmid_tag(vm) == node->tag ? host_owner(*node->host) : NULL;
    char labels[FLY_LABELS_SIZE];

    if (owner == NULL) { /* links keep working without a quorum */
        const struct named_vm *known = names_by_id(registry_names(node->registry), vm);
        if (known == NULL || vmid_tag(vm) != node->tag) {
            (void)fly_error_set(error, FLY_UNAVAILABLE, "the VM's node is not ready");
            return false;
        }
        (void)fly_copy_string(out->subject, sizeof out->subject, known->subject);
        (void)fly_copy_string(out->app, sizeof out->app, known->name);
        out->process = known->process;
        out->created_ms = known->created_ms;
        return true;
    }
    const struct slice_state *s = owner_state(owner);
    const uint32_t slot = slice_vm_find(s, vm);
    const struct slice_record *record = slot != SLICE_NONE ? slice_record_at(s, slot) : NULL;
    if (record == NULL || (!even_destroyed && record->state == VM_DESTROYED)) {
        (void)fly_error_set(error, FLY_NOT_FOUND, "the VM was destroyed");
        return false;
    }
    (void)fly_copy_string(out->subject, sizeof out->subject, record->subject);
    (void)fly_copy_string(out->app, sizeof out->app, record->name);
    slice_vm_labels(s, slot, labels);
    out->process = process_key(labels);
    out->created_ms = record->created_ms;
    run_label_take_app(labels, out->app);
    return true;
}

static const Fly__V1__App *find_app(const void *user, const char *owner, const char *name)
{
    const struct tunnels_config *node = user;

    return node->app(node->user, owner, name);
}

static const Fly__V1__App *app_at(const void *user, size_t index)
{
    const struct tunnels_config *node = user;

    return node->app_at(node->user, index);
}

static bool is_reachable(const void *user, uint64_t vm)
{
    const struct tunnels_config *node = user;

    if (vmid_tag(vm) == node->tag) {
        return true;
    }
    const struct gossip_member *host = directory_host(node->directory, vmid_tag(vm));
    return host != NULL && directory_serves(host);
}

struct tunnel_view where_view(const struct tunnels_config *node)
{
    return (struct tunnel_view){registry_names(node->registry), find_app, is_reachable, node,
                                app_at};
}

static struct tunnel_wish wish_of(const struct local_vm *asker, const struct tunnel_wish *wish)
{
    struct tunnel_wish own = *wish;

    own.subject = asker->subject;
    own.own_app = asker->app;
    own.own_key = asker->process;
    own.own_created_ms = asker->created_ms;
    return own;
}

enum fly_status where_runs(const struct tunnels_config *node, struct tunnel_target *target,
                           struct fly_error *error)
{
    const uint32_t tag = vmid_tag(target->vm);

    if (!is_reachable(node, target->vm)) {
        return fly_error_set(error, FLY_UNAVAILABLE, "the VM's node is down");
    }
    target->owner = tag != node->tag ? directory_host(node->directory, tag) : NULL;
    return FLY_OK;
}

enum fly_status where_leads(const struct tunnels_config *node, uint64_t from,
                            const struct tunnel_wish *wish, struct tunnel_target *out,
                            struct fly_error *error)
{
    const struct tunnel_view view = where_view(node);
    struct local_vm asker;

    out->starting = false;
    /* A destroyed VM needs its links until its last requests have finished. */
    if (!find_local(node, from, true, &asker, error)) {
        return error->status;
    }
    const struct tunnel_wish own = wish_of(&asker, wish);
    const struct named_vm *vm = tunnel_choose(&view, &own, randombytes_random(), error);
    if (vm == NULL) {
        out->starting = error->status == FLY_UNAVAILABLE && registry_complete(node->registry);
        return registry_complete(node->registry)
                   ? error->status
                   : fly_error_set(error, FLY_UNAVAILABLE,
                                   "the node is still loading the list of VMs");
    }
    *out = (struct tunnel_target){.vm = vm->id};
    (void)fly_copy_string(out->subject, sizeof out->subject, asker.subject);
    return where_runs(node, out, error);
}

json_t *where_resolves(const struct tunnels_config *node, uint64_t from,
                       const struct tunnel_wish *wish, struct fly_error *error)
{
    const struct tunnel_view view = where_view(node);
    uint32_t addresses[LINK_ADDRESSES_MAX];
    struct local_vm asker;

    if (!find_local(node, from, true, &asker, error)) {
        return NULL;
    }
    const struct tunnel_wish own = wish_of(&asker, wish);
    if (!tunnel_knows(&view, &own)) {
        (void)fly_error_set(error, FLY_NOT_FOUND, "unknown name");
        return NULL;
    }
    json_t *list = json_array();
    for (size_t i = 0, count = tunnel_addresses(&view, &own, addresses); i < count; i++) {
        (void)json_array_append_new(list, json_integer(addresses[i]));
    }
    return json_pack("{s:b, s:o}", "ok", 1, "addresses", list);
}

json_t *where_names(const struct tunnels_config *node, uint64_t from,
                    const struct tunnel_wish *wish, struct fly_error *error)
{
    const struct tunnel_view view = where_view(node);
    char name[REPLICA_NAME_SIZE];
    struct in_addr address;
    struct local_vm asker;

    if (!find_local(node, from, true, &asker, error)) {
        return NULL;
    }
    const struct tunnel_wish own = wish_of(&asker, wish);
    if (inet_pton(AF_INET, wish->name, &address) != 1 ||
        !replicas_name_address(&view, &own, ntohl(address.s_addr), name)) {
        (void)fly_error_set(error, FLY_NOT_FOUND, "unknown address");
        return NULL;
    }
    return json_pack("{s:b, s:s}", "ok", 1, "name", name);
}

json_t *where_identity(const struct tunnels_config *node, uint64_t vm, struct fly_error *error)
{
    struct local_vm local;
    bool is_main = false;

    if (!find_local(node, vm, true, &local, error)) {
        return NULL;
    }
    const Fly__V1__App *app = find_app(node, local.subject, local.app);
    const Fly__V1__AppProcess *own = tunnel_process(app, local.process, &is_main);
    const Fly__V1__AppRelease *release = app != NULL ? app_target(app) : NULL;
    json_t *processes = json_array();
    /* The answer must fit a packet. Services have their names from their networks. */
    for (size_t i = 0, size = 0; release != NULL && release->processes[0]->service == NULL &&
                                 i < release->n_processes && size < LINKS_PACKET_MAX / 2;
         i++) {
        size += strlen(release->processes[i]->name) + strlen("\"\",");
        (void)json_array_append_new(processes, json_string(release->processes[i]->name));
    }
    return json_pack("{s:s, s:s, s:s, s:b, s:o}", "owner", local.subject, "app", local.app,
                     "process", own != NULL ? own->name : "", "main", is_main || own == NULL,
                     "processes", processes);
}

enum fly_status where_is(const struct tunnels_config *node, uint64_t vm, const char *subject,
                         bool *stranger, struct fly_error *error)
{
    struct local_vm local;

    if (!find_local(node, vm, false, &local, error)) {
        return error->status;
    }
    *stranger = strcmp(local.subject, subject) != 0;
    return FLY_OK;
}

bool where_is_served(const struct tunnels_config *node, const struct tunnel_target *target,
                     uint32_t port, bool udp)
{
    struct local_vm local;
    struct fly_error error;

    if (!find_local(node, target->vm, false, &local, &error) ||
        strcmp(local.subject, target->subject) != 0) {
        return false;
    }
    const Fly__V1__App *app = find_app(node, local.subject, local.app);
    return scope_edges_serve(app, local.process, port, udp) ||
           (!udp && app != NULL && node->has_route != NULL &&
            node->has_route(node->user, app, local.process, port));
}

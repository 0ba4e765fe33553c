/*
 * front_place - chooses the hosts for a launch with a program. Unlike an allocation, such a launch
 * depends on where its volumes are, and on who holds its name at the proxy.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/placement/core/place.h"
#include "node/placement/launch.h"
#include "node/platform/apps/records/new_volumes.h"
#include "node/platform/platform_base/front_round.h"
#include "node/platform/programs/programs.h"
#include "node/platform/storage/storage.h"
#include "node/server/node_name.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

/* --- with a machine --- */

static void launch_only_at(struct launch_spec *spec, uint32_t slice, const char *code)
{
    struct launch_region region = {.candidates = {slice}, .candidate_count = 1};

    (void)fly_copy_string(region.code, sizeof region.code, code);
    spec->only = slice;
    spec->regions[0] = region;
    spec->region_count = 1;
}

static bool allows_region(const struct launch_spec *spec, const char *code)
{
    for (uint32_t i = 0; i < spec->region_count; i++) {
        if (strcmp(spec->regions[i].code, code) == 0) {
            return true;
        }
    }
    return spec->any;
}

/* False: refused here. */
static bool choose_hosts(struct front *f, struct rpc_call *call, struct launch_spec *spec,
                         const struct front_needs *needs)
{
    const char *machine = needs->workload->machine;
    char name[FLY_NAME_SIZE];
    uint32_t count = 0;
    const struct host_facts *hosts = hosts_all(f->config.hosts, &count);

    if (machine[0] == '\0') {
        front_hosts_choose(f, spec, needs->program);
        return true;
    }
    if (!node_name_check(f, call, machine, NODE_NAME_HINT_DOCTOR)) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t slice = hosts[i].slice;
        const struct gossip_member *m = directory_host(f->config.directory, slice);
        const char *region = m != NULL ? m->meta.region : f->config.region;
        if ((m != NULL || slice == f->config.tag) && allows_region(spec, region) &&
            (strcmp(hosts[i].machine, machine) == 0 ||
             strcmp(front_host_name(f, slice, name), machine) == 0)) {
            launch_only_at(spec, slice, region);
            return true;
        }
    }
    front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_REGION_FULL, false,
                    "`flyrpc machines` lists the hosts; change or unset the setting machine",
                    "the program must run on machine %s, which is not an available host", machine);
    return false;
}

/* --- with volumes --- */

/* Of the regions only the first that has them is left, with their host. False: `error` says what
 * the first one lacks. */
static bool place_by_volumes(struct launch_spec *spec, const Fly__V1__Workload *workload,
                             const Fly__V1__VolumesReply *told, struct fly_error *error)
{
    const size_t count = spec->region_count + (spec->any ? told->n_volumes : 0);
    struct fly_error later;

    for (size_t i = 0; i < count; i++) {
        const char *code = i < spec->region_count ? spec->regions[i].code
                                                  : told->volumes[i - spec->region_count]->region;
        if (volumes_place(workload, code, told, &spec->only, i == 0 ? error : &later) != FLY_OK) {
            continue;
        }
        if (spec->only != 0 && !launch_named(spec)) {
            launch_only_at(spec, spec->only, code);
        }
        return true;
    }
    return false;
}

/* The hosts have told which volumes the user has, and the launch goes where they are. The call is
 * read again: nothing else was kept of it. Two launches at the same moment may make one of a new
 * name on two hosts; later ones go to one of these. */
static void on_volumes(struct front *f, struct rpc_call *call, const ProtobufCMessage *all,
                       void *user)
{
    struct launch_spec *spec = user;
    struct front_needs needs;
    struct fly_bytes workload;
    struct fly_error error = {0};

    if (call == NULL || !front_env_take_out(f, call, &workload) ||
        !front_workload(call, workload, &spec->workload, &needs) ||
        !new_volumes_allow_launch(f, call, needs.workload, (const Fly__V1__VolumesReply *)all)) {
        free(spec);
        return;
    }
    if (place_by_volumes(spec, needs.workload, (const Fly__V1__VolumesReply *)all, &error)) {
        if (spec->only != 0 || choose_hosts(f, call, spec, &needs)) {
            front_launch_begin(f, call, spec, host_now());
        }
    } else {
        front_volumes_refuse(call, &error);
    }
    free(spec);
}

static void *copy_spec(const struct launch_spec *spec)
{
    struct launch_spec *copy = malloc(sizeof *copy);

    FLY_CHECK(copy != NULL);
    *copy = *spec;
    return copy;
}

/* Who else has the name; NULL: the user may take it. An edge without a proxy must refuse the name
 * too, or the VM would inherit it at the other edges. Such an edge admits releases: `deploy` checks
 * the name first, and may have stopped the app's only replica since. */
static const char *name_owner(const struct front *f, const char *name, const char *subject,
                              const Fly__V1__Workload *workload)
{
    if (workload->port == 0) {
        return NULL;
    }
    const char *other = ingress_other(f->config.platform->ingress, name, subject);
    const struct named_vm *holder = names_holder(f->config.platform->names, name);

    if (other == NULL && workload->release == NULL && holder != NULL &&
        strcmp(holder->subject, subject) != 0) {
        return holder->subject;
    }
    return other;
}

void front_run(struct front *f, const struct front_request *in)
{
    struct launch_spec spec = {.cancel = false};
    struct front_needs needs;

    if (front_run_read(f, in->call, &spec, &needs, in->now)) {
        const char *other = name_owner(f, spec.name, in->user->subject, needs.workload);
        if (other != NULL) { /* home alone knows whether this key has a VM */
            (void)fly_copy_string(spec.name_of, sizeof spec.name_of, other);
            spec.only = LAUNCH_NOWHERE;
            spec.region_count = 1;
            front_launch_begin(f, in->call, &spec, in->now);
            return;
        }
        spec.image = needs.image;
        if (needs.workload->n_volumes > 0 && spec.together > 1) {
            rpc_call_turn_away(in->call, FLY_INVALID_ARGUMENT,
                               "a volume attaches to one VM: launch VMs with volumes one at a time",
                               (struct fly_bytes){.size = 0});
            return;
        }
        if (needs.workload->n_volumes > 0) {
            front_volumes_of(f, in->call, in->user->subject, on_volumes, copy_spec(&spec));
            return;
        }
        if (choose_hosts(f, in->call, &spec, &needs)) {
            front_launch_begin(f, in->call, &spec, in->now);
        }
    }
}

const struct front_method run_methods[] = {
    {&rpc_edge_run, .scope = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN, .route = ROUTE_EDGE,
     .handle = front_run},
    {.method = NULL},
};

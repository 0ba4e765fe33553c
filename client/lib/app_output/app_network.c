#include "client/lib/app_output/app_network.h"

#include <string.h>

#include "proto/model/service.h"
#include "proto/model/vmid.h"

const char *app_network_of_process(const Fly__V1__AppProcess *process)
{
    if (service_joins_network(process->service)) {
        return "shared";
    }
    return process->host_network ? "host" : process->subnet != 0 ? "routed" : "relayed";
}

const char *app_network_of_release(const Fly__V1__AppRelease *release)
{
    bool routed = false;
    bool relayed = false;

    if (release == NULL || release->n_processes == 0) {
        return NULL;
    }
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        routed = routed || p->subnet != 0;
        relayed =
            relayed || (p->subnet == 0 && !p->host_network && !service_joins_network(p->service));
    }
    return routed && relayed ? "mixed" : routed ? "routed" : relayed ? "relayed" : "host";
}

const char *app_network_name_address(const Fly__V1__App *app, const Fly__V1__AppProcess *process,
                                     char out[static PRIVATE_TEXT_SIZE])
{
    out[0] = '\0';
    for (size_t i = 0; process->subnet != 0 && i < app->n_addresses; i++) {
        if (strcmp(app->addresses[i]->process, process->name) == 0) {
            return private_format(process->subnet + app->addresses[i]->offset, out);
        }
    }
    return out;
}

static bool is_routed_as(const Fly__V1__AppProcess *process, const Fly__V1__AppReplica *replica)
{
    return process != NULL && process->subnet != 0 && process->release == replica->release &&
           strcmp(process->digest, replica->digest) == 0;
}

static bool is_routed_in(const Fly__V1__AppRelease *release, const Fly__V1__AppReplica *replica)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        if (is_routed_as(release->processes[i], replica)) {
            return true;
        }
    }
    return false;
}

const char *app_network_replica_address(const Fly__V1__App *app, const Fly__V1__AppReplica *replica,
                                        char out[static PRIVATE_TEXT_SIZE])
{
    const Fly__V1__AppRollout *rollout = app->rollout;
    const bool routed = is_routed_in(app->current, replica) || is_routed_in(app->ending, replica) ||
                        (rollout != NULL && (is_routed_in(rollout->release, replica) ||
                                             is_routed_as(rollout->command, replica)));
    uint64_t id = 0;

    out[0] = '\0';
    return routed && replica->vm != NULL && vmid_parse(replica->vm->id, &id)
               ? private_format(private_address(id), out)
               : out;
}

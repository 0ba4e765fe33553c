#include "client/machines/upgrade_plan.h"

#include <stdlib.h>
#include <string.h>

#include "client/machines/preflight.h"
#include "proto/model/cluster_version.h"
#include "proto/model/store_health.h"

enum { REPLICATING_PEERS = 3 };

unsigned upgrade_rank(const Fly__V1__Member *node, const char *root_slice,
                      const Fly__V1__ListStandbysReply *standbys)
{
    const char *slice = node->n_slices > 0 ? node->slices[0]->slice : "";

    for (size_t i = 0; i < standbys->n_groups && slice[0] != '\0'; i++) {
        if (standbys->groups[i]->failover_s > 0 &&
            standbys->groups[i]->slice == strtoul(slice, NULL, 16)) {
            return 0;
        }
    }
    if (slice[0] != '\0' && strcmp(slice, root_slice) == 0) {
        return 1;
    }
    return !member_has_role(node, "peer") ? 4 : member_has_role(node, "edge") ? 3 : 2;
}

enum fly_status upgrade_refuse_skip(const char *node, const char *release, struct fly_error *error)
{
    char previous[SOFTWARE_TEXT_SIZE];

    return software_is_too_old(software_parse(release), 0)
               ? fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "%.63s runs %.15s, but a running cluster can upgrade to " FLY_VERSION
                               " only from %s",
                               node, release, software_format(SOFTWARE_PREVIOUS, previous))
               : FLY_OK;
}

enum fly_status upgrade_await_version(const Fly__V1__MembersReply *all, uint32_t version,
                                      struct fly_error *error)
{
    char wanted[SOFTWARE_TEXT_SIZE];
    const uint32_t present = software_parse(all->cluster_version);

    return present < version
               ? fly_error_set(error, FLY_UNAVAILABLE, "the cluster's version is not yet %s%s%.63s",
                               software_format(version, wanted),
                               all->version_awaits[0] != '\0' ? ": it waits for the node " : "",
                               all->version_awaits)
               : FLY_OK;
}

enum fly_status upgrade_may_restart(const Fly__V1__MembersReply *all, struct fly_error *error)
{
    size_t peers = 0;

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *node = all->members[i];
        if (roster_find(all, node->name) != node) {
            continue;
        }
        if (!member_lives(node) || !node->serving) {
            return fly_error_set(error, FLY_UNAVAILABLE, "the node %s %s", node->name,
                                 member_lives(node) ? "does not serve" : "is down");
        }
        peers += member_has_role(node, "peer");
    }
    if (all->n_missing > 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "the node %s is missing", all->missing[0]);
    }
    const Fly__V1__StoreState store = store_health_read(all->store).state;
    if (peers >= REPLICATING_PEERS && store != STORE_STATE(LOCAL) &&
        store != STORE_STATE(TOLERANT)) {
        return fly_error_set(error, FLY_UNAVAILABLE, "the cluster cannot spare a node: %s",
                             all->copies);
    }
    return FLY_OK;
}

bool upgrade_has_harmed(const char *before, const char *after)
{
    return preflight_lists("running,sleeping", before) &&
           !preflight_lists("running,sleeping,updating,stopped,destroyed", after);
}

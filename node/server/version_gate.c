#include "node/server/version_gate.h"

#include "proto/model/cause.h"

bool front_allows(const struct front *f, enum cluster_change change)
{
    const struct directory *d = f->config.directory;

    /* A node that skips releases must be able to return to its own until it has served. */
    return cluster_version_has(d->version, change) &&
           (d->has_served || cluster_change_version(change) > SOFTWARE_PREVIOUS);
}

bool front_requires(const struct front *f, struct rpc_call *call, enum cluster_change change)
{
    const char *awaited = f->config.directory->version_awaits;
    char release[SOFTWARE_TEXT_SIZE];
    struct refusal r;

    if (front_allows(f, change)) {
        return true;
    }
    (void)software_format(cluster_change_version(change), release);
    if (awaited[0] == '\0') {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again",
                        "%s needs the cluster's version %s, which the nodes are about to store",
                        cluster_change_text(change), release);
        return false;
    }
    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OLDER_NODE, false,
                "upgrade and start that node, or remove it",
                "%s needs Flylight %s on every node, but node %.63s is off or older",
                cluster_change_text(change), release, awaited);
    r.cause = CAUSE(NEEDS_UPGRADE);
    refusal_turn_away(call, &r);
    return false;
}

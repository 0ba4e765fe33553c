/* version - follows and raises the cluster's version. node/cluster/peers/releases.h decides. */
#include <sysexits.h>

#include "node/auth/auth.h"
#include "node/auth/stored_version.h"
#include "node/cluster/peers/releases.h"
#include "node/loop/cluster/parts.h"
#include "proto/base/log.h"
#include "proto/model/cluster_version.h"
#include "proto/model/old_member.h"

enum fly_status node_check_version(const struct node *n, struct fly_error *error)
{
    const uint32_t version = stored_version_read(&n->identity.folder);
    const struct old_peer *old = key_sync_old_cluster(n->keys.sync);
    char text[SOFTWARE_TEXT_SIZE];

    if (version > SOFTWARE_CURRENT) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "this node runs Flylight " FLY_VERSION
                             ", but its cluster has the version %s: install that release",
                             software_format(version, text));
    }
    /* A node that has served beside the previous release only meets a forgotten node here. */
    if (old != NULL && version < SOFTWARE_PREVIOUS) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "%s",
                             old_cluster_refusal(old->name, old->software).text);
    }
    return FLY_OK;
}

bool node_meets_old_cluster(struct node *n)
{
    const struct gossip_member *old =
        n->phase == STARTING && n->directory.version < SOFTWARE_PREVIOUS && atomic_load(&n->settled)
            ? releases_old_cluster(&n->directory)
            : NULL;

    if (old != NULL) {
        fly_log_error(
            "node.refused",
            F_STR("error", old_cluster_refusal(old->credential.name, old->meta.software).text));
        n->exit_code = EX_CONFIG;
    }
    return old != NULL;
}

void node_version_review(const struct node *n, struct gossip_member *members, uint32_t count)
{
    releases_exclude(members, count, n->directory.version);
    for (const struct gossip_member *m = members; m < members + count; m++) {
        const struct gossip_member *was =
            m->too_old ? directory_member(&n->directory, &m->credential.id) : m;
        if (was == NULL || was->too_old != m->too_old) {
            fly_log_warn("member.too_old",
                         F_STR("error", old_member_refusal(m->credential.name, m->meta.software,
                                                           n->directory.version)
                                            .text),
                         F_STR("hint", OLD_MEMBER_STEPS));
        }
    }
}

static const char *find_awaited(const struct node *n)
{
    const struct gossip_member *lagging = releases_lagging(&n->directory);

    for (uint32_t i = 0; lagging == NULL && n->run != NULL && i < peers_count(n->peers); i++) {
        const struct peers_member *peer = peers_at(n->peers, i);
        if (missing_is(&n->forgotten_members, peer, &n->directory, n->keys.store)) {
            return peer->name;
        }
    }
    return lagging != NULL ? lagging->credential.name : "";
}

/* A node that has joined, and has met nobody yet, knows nothing of its cluster. */
static bool is_first_node(const struct node *n)
{
    return n->tag == n->identity.record.root_tag && (n->run == NULL || peers_count(n->peers) == 0);
}

static void raise_if_due(struct node *n)
{
    struct directory *d = &n->directory;
    const bool founds = is_first_node(n) && n->host != NULL && host_founded(n->host) &&
                        host_owner(n->host) != NULL &&
                        slice_totals(owner_state(host_owner(n->host)))->seq == 0;

    (void)fly_copy_string(d->version_awaits, sizeof d->version_awaits, find_awaited(n));
    n->meta.version_ready = d->has_served && atomic_load(&n->settled) &&
                            d->version_awaits[0] == '\0' &&
                            (is_first_node(n) || peers_count(n->peers) > 0);
    if (founds || (n->meta.version_ready && releases_agree(d))) {
        stored_version_raise(n->front, SOFTWARE_CURRENT);
    } else if (d->has_served && d->version < SOFTWARE_PREVIOUS) {
        stored_version_raise(n->front, SOFTWARE_PREVIOUS);
    }
}

bool node_version_turn(struct node *n, bool looks)
{
    struct directory *d = &n->directory;
    const uint64_t settings = token_book_settings_version(front_tokens_book(n->front));
    char text[SOFTWARE_TEXT_SIZE];

    if (n->version_settings == settings && d->version != 0 &&
        (d->version >= SOFTWARE_CURRENT || !looks)) {
        return false;
    }
    n->version_settings = settings;
    if (stored_version_get(n->front) < SOFTWARE_CURRENT) {
        raise_if_due(n);
    }
    const uint32_t version = stored_version_get(n->front);
    if (version == d->version) {
        return false;
    }
    d->version = version;
    fly_log_info("cluster.version", F_STR("version", software_format(version, text)));
    if (version >= SOFTWARE_CURRENT) {
        d->version_awaits[0] = '\0';
        n->meta.version_ready = false;
    }
    return true;
}

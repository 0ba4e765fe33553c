/* obstacle - finds the node for which the successor waits, and tells the user what to do. */
#include <stdio.h>

#include "node/cluster/peers/refusal_cause.h"
#include "node/server/absence.h"
#include "node/successor/feature_state.h"

static bool remains(const struct front *f, const struct gossip_member *m)
{
    return !successor_is_lost(&successor_state(f)->agreement, m->credential.slice_tag);
}

/* A peer that has just joined may hear of the loss before it hears of any other slice. It must not
 * take itself for the only peer while a node that knows better is away. */
static bool knows_cluster(const struct front *f)
{
    const struct directory *d = f->config.directory;

    for (uint32_t i = 0; i < seen_count(f->config.seen); i++) {
        const struct seen_slice *slice = seen_at(f->config.seen, i);
        if (slice->tag != f->config.tag && slice->logs[0].incarnation != 0) {
            return true;
        }
    }
    for (const struct gossip_member *m = d->members; m < d->members + d->member_count; m++) {
        if (!m->self && !directory_serves(m) && remains(f, m)) {
            return false;
        }
    }
    return !f->config.misses_members(f->config.agent_user);
}

/* A slice in quarantine may come from an old disk, whose record lacks what the peer has promised.
 */
static bool serves_own_slice(const struct front *f)
{
    const struct owner *owner = router_owner(f->config.router, f->config.tag);

    return owner != NULL ? owner_quarantined(owner) == NULL
                         : directory_led_by_another(f->config.directory, f->config.tag);
}

bool obstacle_is_clear(const struct front *f)
{
    return f->config.tag != 0 && f->config.links != NULL && !f->stopping &&
           streams_complete(f->config.streams) && serves_own_slice(f) && knows_cluster(f);
}

uint32_t obstacle_slice(const struct front *f)
{
    const struct successor_state *s = successor_state(f);
    const struct successor *a = &s->agreement;
    const uint32_t candidate = successor_candidate(a);
    uint32_t found = successor_is_lost(a, a->own) ? 0 : a->own;

    for (uint32_t i = 0; i < a->known.count; i++) {
        if (!successor_awaits(a, &a->known.slices[i])) {
            continue;
        }
        found = a->known.slices[i].tag;
        const struct gossip_member *host = directory_host(f->config.directory, found);
        if (host == NULL || !directory_serves(host)) {
            return found;
        }
    }
    if (candidate == 0 || candidate == a->own) {
        return found;
    }
    return s->awaited != 0 && !successor_is_lost(a, s->awaited) ? s->awaited : candidate;
}

#define WAITS "text keys and invites need a successor for their lost slice, but "

void key_home_explain(const struct front *f, struct refusal *r)
{
    const uint32_t slice = obstacle_slice(f);
    const struct gossip_member *host = directory_host(f->config.directory, slice);
    char text[REFUSAL_TEXT_SIZE] = "the slice that recorded this key has just been declared lost";
    char hint[REFUSAL_TEXT_SIZE] = "try again";

    if (router_key_home(f->config.router) != 0) {
        /* The successor is known already, so the next try reaches it. */
    } else if (slice == 0) {
        (void)snprintf(text, sizeof text, WAITS "the cluster has no peer");
        (void)snprintf(hint, sizeof hint, "join a node with the role peer");
    } else if (host == NULL || !directory_serves(host)) {
        const struct absence absence = absence_of(f, slice);
        (void)snprintf(text, sizeof text, WAITS "%s%s is unavailable",
                       absence.node[0] != '\0' ? "peer " : "", absence.who);
        (void)fly_copy_string(hint, sizeof hint, absence.hint);
    } else {
        (void)snprintf(text, sizeof text, WAITS "peer %s has not agreed yet",
                       host->credential.name);
    }
    refusal_set(r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, hint, "%s",
                text);
}

uint32_t key_home_require(const struct front *f, struct rpc_call *call)
{
    const uint32_t home = router_key_home(f->config.router);
    struct refusal r;

    if (home != 0) {
        return home;
    }
    key_home_explain(f, &r);
    refusal_turn_away(call, &r);
    return 0;
}

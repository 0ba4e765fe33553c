/* rescue_outcome - whether the slices serve after a rescue, and which machines stay closed. */
#include <stdlib.h>

#include "fly/v1/council.pb-c.h"
#include "node/cluster/core/catalog/catalog.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/ledger/core/ledger.h"
#include "proto/base/check.h"

enum {
    CLOSED_MAX = 1000,
    SPREAD_MS = 1000,   /* until the edges have heard of the leaders too */
    UNKNOWN_MS = 15000, /* for a slice that may have been local, once all others serve */
};

struct outcome {
    char awaited[REPLICAS_NAMES_SIZE];  /* slices that must serve, and do not */
    char unserved[REPLICAS_NAMES_SIZE]; /* slices of absent peers that may have been local */
    bool has_unknown;                   /* gossip does not tell that of one of them */
    size_t peers;
    size_t running;
};

static bool runs(const struct gossip_member *host)
{
    return host != NULL && seats_lives(host);
}

static bool serves(const struct seating *s, uint32_t slice)
{
    const struct directory *d = s->config.directory;
    const struct gossip_member *leader = directory_leader(d, slice);
    struct catalog_slice_state state = {.stale_ms = INT64_MAX};

    (void)catalog_slice_read(s->config.catalog(s->config.user), slice, &state);
    if (leader == NULL || !leader->meta.serving || state.changing) {
        return false;
    }
    /* A stand-in may have no machine to offer. */
    const bool is_own = leader->credential.slice_tag == slice;
    if (is_own ? !state.placeable : state.stale_ms == INT64_MAX) {
        return false;
    }
    const bool is_local = is_own && (!leader->meta.shares || leader->meta.log_at_home);
    return is_local || directory_slice(d, slice)->epoch > council_term_floor(s->rescue.store.era);
}

static struct outcome look(const struct seating *s)
{
    const struct canvass *c = &s->rescue.canvass;
    struct outcome o = {.peers = 0};

    for (size_t i = 0; i < c->count; i++) {
        const uint32_t slice = c->peers[i].slice;
        const struct gossip_member *host = directory_host(s->config.directory, slice);
        const bool is_retired = s->config.is_retired(s->config.user, slice);
        const bool is_stored = host != NULL && host->meta.shares && !host->meta.log_at_home;
        char text[SLICE_TEXT_SIZE];

        o.peers += !is_retired;
        o.running += runs(host);
        if (!serves(s, slice)) {
            slice_format(slice, text);
            replicas_add_name(runs(host) || is_stored || is_retired ? o.awaited : o.unserved, text);
            o.has_unknown |= host == NULL;
        }
    }
    return o;
}

/* A stand-in offers only the machines of the cluster's file, and only while most peers confirm that
 * file. Returns how many there are, and keeps the first of them. */
static uint32_t find_closed(const struct seating *s, bool has_majority,
                            struct catalog_machine out[static CLOSED_MAX])
{
    const struct canvass *c = &s->rescue.canvass;
    const struct catalog *catalog = s->config.catalog(s->config.user);
    const struct ledger *ledger = s->config.ledger(s->config.user);
    struct catalog_machine m;
    uint32_t count = 0;

    for (size_t i = 0; i < c->count; i++) {
        const uint32_t slice = c->peers[i].slice;
        if (runs(directory_host(s->config.directory, slice))) {
            continue;
        }
        const bool offers = has_majority && serves(s, slice);
        for (uint64_t at = 0; catalog_machine_next(catalog, slice, &at, &m);) {
            if (offers && (ledger_flags(ledger, slice, m.name) & LEDGER_OF_CLUSTER) != 0) {
                continue;
            }
            if (count < CLOSED_MAX) {
                out[count] = m;
            }
            count++;
        }
    }
    return count;
}

static void reply_rescued(struct seating *s, struct outcome *o)
{
    struct rescue *r = &s->rescue;
    const struct canvass_peer *chosen = &r->canvass.peers[r->chosen];
    const struct gossip_member *heir = directory_member(s->config.directory, &chosen->node);
    struct catalog_machine *closed = calloc(CLOSED_MAX, sizeof *closed);
    char *names[CLOSED_MAX];
    Fly__V1__RescueReply reply = FLY__V1__RESCUE_REPLY__INIT;

    FLY_CHECK(closed != NULL);
    reply.lost = r->lost;
    reply.node = (char *)(heir != NULL ? heir->credential.name : "");
    reply.written_at_ms = r->date.is_known ? r->date.ms : 0;
    reply.time_unknown = !r->is_empty && !r->date.is_known;
    reply.unserved = o->unserved;
    reply.closed_count = find_closed(s, 2 * o->running > o->peers, closed);
    reply.closed = names;
    for (; reply.n_closed < reply.closed_count && reply.n_closed < CLOSED_MAX; reply.n_closed++) {
        names[reply.n_closed] = closed[reply.n_closed].name;
    }
    rpc_call_reply(r->call, &reply.base);
    free(closed);
}

bool rescue_report(struct seating *s, int64_t now_ms)
{
    struct rescue *r = &s->rescue;
    struct outcome o = look(s);
    const bool is_done = r->store_answers && o.awaited[0] == '\0';
    const bool is_dated = rescue_find_date(s);
    struct refusal refusal;

    if (is_done && o.has_unknown && r->until_ms > now_ms + UNKNOWN_MS) {
        r->until_ms = now_ms + UNKNOWN_MS;
    }
    r->served_ms = !is_done || o.has_unknown ? 0 : r->served_ms != 0 ? r->served_ms : now_ms;
    if ((r->served_ms == 0 || !is_dated || now_ms < r->served_ms + SPREAD_MS) &&
        now_ms < r->until_ms) {
        return false;
    }
    if (is_done) {
        reply_rescued(s, &o);
        return true;
    }
    if (r->store_answers) {
        refusal_set(&refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "`flyrpc cluster slice list` says why",
                    "the store was rescued, but these slices do not serve: %s", o.awaited);
    } else {
        refusal_set(&refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "see etcd/log in the peers' state directories, and repeat the command, which "
                    "takes the next peer",
                    "the rescued store does not answer");
    }
    refusal_turn_away(r->call, &refusal);
    return true;
}

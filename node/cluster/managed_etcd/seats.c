/* seats - what nodes say of their members. */
#include <stdlib.h>
#include <unistd.h>

#include "node/cluster/managed_etcd/council_logs.h"
#include "node/cluster/managed_etcd/seating_parts.h"

bool seats_count(const struct gossip_member *m)
{
    return m->credential.slice_tag != 0 &&
           (m->credential.roles & m->meta.roles & NODE_ROLE_PEER) != 0;
}

bool seats_lives(const struct gossip_member *m)
{
    return m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;
}

/* Peers store the highest era for good, so no other node's key may announce one. */
static uint32_t seat_of(const struct gossip_member *m)
{
    return (m->credential.roles & NODE_ROLE_PEER) != 0 ? m->meta.seat : 0;
}

static struct council_store store_of_seat(const struct gossip_member *m)
{
    const uint32_t era = council_era(seat_of(m));

    return (struct council_store){
        .era = era, .mark = era != 0 && era == m->meta.store_era ? m->meta.store_mark : 0};
}

void seats_note_store(struct council_stores *all, const struct gossip_member *m)
{
    const struct council_store heard = {.era = m->meta.store_era, .mark = m->meta.store_mark};

    council_note_store(all, store_of_seat(m), false);
    if (seats_count(m)) {
        council_note_store(all, heard, (m->meta.store_flags & GOSSIP_STORE_PROVEN) != 0);
    }
}

struct council_stores seats_stores(const struct directory *d)
{
    struct council_stores all = {.highest.era = 0};

    for (uint32_t i = 0; i < d->member_count; i++) {
        seats_note_store(&all, &d->members[i]);
    }
    return all;
}

struct council_store seats_store(const struct directory *d)
{
    const struct council_stores all = seats_stores(d);

    return council_followed(&all, council_store_of_rank(d->store_rank));
}

uint32_t seats_era(const struct directory *d)
{
    return seats_store(d).era;
}

bool seats_sits_in(const struct gossip_member *m, struct council_store store)
{
    return seat_of(m) != 0 && council_is_same(store_of_seat(m), store);
}

const struct gossip_member *seats_at(const struct directory *d, unsigned at)
{
    const struct council_store store = seats_store(d);

    for (int order = 0; order < 4; order++) {
        for (uint32_t i = 0; i < d->member_count; i++) {
            const struct gossip_member *m = &d->members[i];
            if (2 * (m->meta.sync_ms != 0) + !m->self == order && m->state == GOSSIP_ALIVE &&
                !m->meta.member_fails && seats_sits_in(m, store) && at-- == 0) {
                return m;
            }
        }
    }
    return NULL;
}

static bool is_lost(const struct seen *seen, uint32_t slice)
{
    bool forgotten = false;

    (void)seen_find(seen, slice, NULL, NULL, &forgotten);
    return forgotten;
}

bool seats_is_lost(const struct seating *s, uint32_t slice)
{
    return is_lost(s->config.seen, slice);
}

bool seats_lack_root(const struct seating *s)
{
    return seats_is_lost(s, s->config.root_tag);
}

bool seats_others_have_quorum(const struct seating *s)
{
    const struct directory *d = s->config.directory;
    size_t voters = 0;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        voters += !m->self && seats_count(m) && seats_sits_in(m, s->store) && directory_serves(m) &&
                  !m->meta.member_fails && !m->meta.member_learns && m->meta.shares &&
                  !m->meta.log_at_home && !seats_is_lost(s, m->credential.slice_tag);
    }
    return voters > COUNCIL_LEAST / 2;
}

bool seats_remain(const struct directory *d, const struct seen *seen)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (m->meta.seat != 0 && seats_lives(m) && !is_lost(seen, m->credential.slice_tag)) {
            return true;
        }
    }
    return false;
}

const struct gossip_member *seats_chair(const struct seating *s)
{
    return seats_lack_root(s) ? directory_acting_chair(s->config.directory)
                              : directory_owner(s->config.directory, s->config.root_tag);
}

bool seats_is_chair(const struct seating *s)
{
    const struct gossip_member *chair = seats_chair(s);

    if (s->config.directory->in_minority) {
        return false;
    }
    return seats_lack_root(s) ? chair != NULL && chair->self : s->config.leads_root(s->config.user);
}

size_t seats_gather(struct seating *s)
{
    const struct directory *d = s->config.directory;
    size_t count = 0;

    for (uint32_t i = 0; i < d->member_count && count < SEATING_NODES_MAX; i++) {
        const struct gossip_member *m = &d->members[i];
        bool forgotten = false;
        if (seats_count(m)) {
            (void)seen_find(s->config.seen, m->credential.slice_tag, NULL, NULL, &forgotten);
            s->nodes[count++] = (struct council_node){.id = m->credential.id,
                                                      .lives = seats_lives(m),
                                                      .left = m->state == GOSSIP_LEFT,
                                                      .may_sit = m->meta.may_sit,
                                                      .seat = m->meta.seat,
                                                      .fails = m->meta.member_fails,
                                                      .since_ms = m->since_ms,
                                                      .sync_ms = m->meta.sync_ms,
                                                      .stops = m->meta.hands_over,
                                                      .holds_lease = m->meta.holds_lease,
                                                      .together = m->meta.logs_together,
                                                      .forgotten = forgotten};
        }
    }
    return count;
}

struct leases_held seats_held(const struct seating *s)
{
    return s->config.leases != NULL ? s->config.leases->held(s->config.user)
                                    : (struct leases_held){.volumes = false};
}

enum council_leases seats_leases(struct seating *s)
{
    const struct leases_held held = seats_held(s);

    return council_leases(held.volumes, held.replicas, s->together);
}

/* A test names a file in this variable, and creates the file when the slices are to move. */
enum council_founding seats_founding(void)
{
    const char *trigger = getenv("FLYNODE_STORE_TRIGGER");

    if (trigger == NULL || trigger[0] == '\0') {
        return COUNCIL_FOUNDS_WHEN_SETTLED;
    }
    return access(trigger, F_OK) == 0 ? COUNCIL_FOUNDS_NOW : COUNCIL_FOUNDS_LATER;
}

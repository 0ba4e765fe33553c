#include "node/cluster/managed_etcd/dispute.h"

#include "node/cluster/managed_etcd/seating_parts.h"
#include "proto/base/log.h"

static struct council_store store_of(const struct gossip_member *m)
{
    struct council_stores its = {.highest.era = 0};

    seats_note_store(&its, m);
    return its.highest;
}

void dispute_separate(struct directory *d, struct gossip_member *members, uint32_t count)
{
    struct council_stores all = {.highest.era = 0};
    struct council_store had = council_store_of_rank(d->store_rank);
    const bool was_disputed = d->store_disputed;

    for (uint32_t i = 0; i < count; i++) {
        seats_note_store(&all, &members[i]);
        if (members[i].self && store_of(&members[i]).era >= had.era) {
            had = store_of(&members[i]);
        }
    }
    const struct council_store followed = council_followed(&all, had);
    d->store_rank = council_rank(followed);
    d->store_disputed = council_is_disputed(&all);
    for (uint32_t i = 0; i < count; i++) {
        struct gossip_member *m = &members[i];
        m->in_other_store = d->store_disputed && council_is_rival(store_of(m), followed);
        if (m->in_other_store) {
            m->state = seats_lives(m) ? GOSSIP_DEAD : m->state;
            m->meta.slice_count = 0;
        }
    }
    if (d->store_disputed && !was_disputed) {
        fly_log_warn("store.disputed", F_U64("era", followed.era),
                     F_STR("effect", "no launch works until one of two stores remains"));
    }
}

/* store_trouble - what is wrong with the store beside absent members, as gossip tells. */
#include <stdio.h>
#include <string.h>

#include "node/cluster/managed_etcd/seating_parts.h"

void replicas_add_name(char list[static REPLICAS_NAMES_SIZE], const char *name)
{
    const size_t used = strlen(list);

    (void)snprintf(list + used, REPLICAS_NAMES_SIZE - used, "%s%s", used > 0 ? ", " : "", name);
}

static void name_sides(const struct directory *d, struct store_health *health)
{
    const struct council_store own = seats_store(d);

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct council_store its = {.era = m->meta.store_era, .mark = m->meta.store_mark};
        if (m->in_other_store) {
            replicas_add_name(health->other_side, m->credential.name);
        } else if (seats_count(m) && council_is_same(its, own)) {
            replicas_add_name(health->own_side, m->credential.name);
        }
    }
}

static void read_flags(const struct directory *d, struct store_health *health)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!seats_count(m) || !seats_lives(m)) {
            continue;
        }
        health->external |= (m->meta.etcd_flags & GOSSIP_ETCD_EXTERNAL) != 0;
        health->full |= (m->meta.etcd_flags & GOSSIP_ETCD_FULL) != 0;
        if (seating_disk_is_full(m)) {
            replicas_add_name(health->full_nodes, m->credential.name);
        }
        if ((m->meta.etcd_flags & GOSSIP_ETCD_TOO_NEW) != 0 &&
            health->state != STORE_STATE(TOLERANT)) {
            replicas_add_name(health->newer_nodes, m->credential.name);
        }
    }
}

bool seating_disk_is_full(const struct gossip_member *m)
{
    return (m->meta.etcd_flags & GOSSIP_ETCD_DISK_FULL) != 0 ||
           (m->meta.disk_full && seats_count(m));
}

void store_trouble_add(const struct directory *d, struct store_health *health,
                       char summary[static SEATING_SUMMARY_SIZE])
{
    read_flags(d, health);
    if (d->store_disputed) {
        name_sides(d, health);
        health->state =
            health->state == STORE_STATE(TOLERANT) ? STORE_STATE(FRAGILE) : health->state;
        (void)snprintf(
            summary, SEATING_SUMMARY_SIZE,
            "Two stores have met, and no launch works: one is on %.200s, and one on %.200s.",
            health->own_side, health->other_side);
    } else if (health->full) {
        health->state = STORE_STATE(UNAVAILABLE);
        (void)snprintf(summary, SEATING_SUMMARY_SIZE,
                       "Slices are unavailable: etcd is full, and refuses all changes.");
    } else if (health->external && health->state == STORE_STATE(UNAVAILABLE)) {
        (void)snprintf(summary, SEATING_SUMMARY_SIZE,
                       "Slices are unavailable: the external etcd does not answer.");
    }
    size_t used = strlen(summary);
    if (health->full_nodes[0] != '\0' && health->state != STORE_STATE(TOLERANT)) {
        (void)snprintf(summary + used, SEATING_SUMMARY_SIZE - used, " The disk is full on %s.",
                       health->full_nodes);
    }
    used = strlen(summary);
    if (health->newer_nodes[0] != '\0') {
        (void)snprintf(summary + used, SEATING_SUMMARY_SIZE - used,
                       " The etcd on %s is too new for the other members, and is not started.",
                       health->newer_nodes);
    }
}

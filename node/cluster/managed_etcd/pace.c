/*
 * pace - slow disks. etcd's heartbeats wait behind its syncs, so a member waits the longer for a
 * leader the slower its own disk is, or those that an entry needs. A slow one among quick ones then
 * loses elections, and they replace a dead leader as soon as ever. Members restart for that one
 * after the other, the slowest last: each hands the lead on when it stops. Distance lengthens the
 * same timeouts.
 */
#include "node/cluster/managed_etcd/seating_parts.h"

enum {
    MEASURE_MS = 600000,
    RESTART_MS = 10000, /* before that of a member, and between those of two */
    FAR_MS = 150,       /* from which distance on the usual election timeout is too short */
    STILL_FAR_MS = 100, /* down to which a member keeps the longer one */
    FAR_ELECTION_MS = 2000,
};

/* A node whose slice rests writes nothing. */
static void measure(struct seating *s, int64_t now_ms)
{
    struct owner *owner = *s->config.host != NULL ? host_owner(*s->config.host) : NULL;

    if (s->may_sit && owner != NULL && now_ms >= s->measure_ms &&
        (s->measure_ms == 0 || slice_totals(owner_state(owner))->seq != s->measured_seq)) {
        s->measure_ms = now_ms + MEASURE_MS;
        s->measured_seq = slice_totals(owner_state(owner))->seq;
        member_measure(s->member);
    }
}

/* A member needs only a majority to be near. A change restarts it, so there are just two values. */
static uint32_t far_election_ms(const struct directory *d, int64_t far_ms)
{
    size_t near = 0;
    size_t far = 0;

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (m->meta.seat != 0 && seats_lives(m)) {
            *(directory_distance_ms(m) >= far_ms ? &far : &near) += 1;
        }
    }
    return far > 0 && far >= near ? FAR_ELECTION_MS : 0;
}

/* A round trip that wavers around FAR_MS must not restart the member again and again. */
static bool has_wrong_timeout(struct seating *s, uint32_t near_ms)
{
    const struct directory *d = s->config.directory;

    return member_wait(s->member, near_ms + far_election_ms(d, FAR_MS)) &&
           member_wait(s->member, near_ms + far_election_ms(d, STILL_FAR_MS));
}

static enum member_cause cause_of_restart(const struct seating *s, uint32_t sync_ms)
{
    const uint32_t near_ms = COUNCIL_ELECTION_MS + COUNCIL_SYNCS * sync_ms;
    const uint32_t running_ms = member_running_election_ms(s->member);
    const bool is_far = far_election_ms(s->config.directory, STILL_FAR_MS) != 0;

    /* Distance explains the restart if the disks alone would leave the timeout as it is. */
    return running_ms == near_ms + (is_far ? 0 : FAR_ELECTION_MS) || (is_far && sync_ms == 0)
               ? MEMBER_FOR_DISTANCE
               : MEMBER_FOR_DISKS;
}

void pace_turn(struct seating *s, int64_t now_ms)
{
    const size_t count = seats_gather(s);
    const uint32_t others_ms = council_sync_ms(s->nodes, count);
    const uint32_t own_ms = member_sync_ms(s->member);
    int64_t before = 0;
    size_t running = 0;

    measure(s, now_ms);
    etcd_be_patient(s->etcd, COUNCIL_SYNCS * others_ms, s->config.directory->store_distance_ms);
    for (size_t i = 0; i < count; i++) {
        running += s->nodes[i].seat != 0 && s->nodes[i].lives;
        before += s->nodes[i].seat != 0 &&
                  (s->nodes[i].sync_ms != own_ms ? s->nodes[i].sync_ms < own_ms
                                                 : s->nodes[i].seat < member_seat(s->member));
    }
    const uint32_t sync_ms = own_ms > others_ms ? own_ms : others_ms;
    if (!has_wrong_timeout(s, COUNCIL_ELECTION_MS + COUNCIL_SYNCS * sync_ms) ||
        running < COUNCIL_LEAST || !s->together) {
        s->amiss_ms = 0;
    } else if (s->amiss_ms == 0) {
        s->amiss_ms = now_ms;
    } else if (now_ms >= s->amiss_ms + (before + 1) * RESTART_MS && !s->leaves) {
        member_restart(s->member, cause_of_restart(s, sync_ms));
    }
}

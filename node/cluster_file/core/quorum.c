#include "node/cluster_file/core/quorum.h"

/* The voters of one edition, by what has become of them. */
struct tally {
    uint32_t voters;
    uint32_t present;   /* in the set, with their votes */
    uint32_t absent;    /* may still vote */
    uint32_t removed;   /* by an admin */
    uint32_t forgetful; /* have lost votes that may have been about a later edition */
    uint32_t harmless;  /* in the set, and have lost only votes about earlier editions */
};

static uint32_t index_of(const struct agreement *a, const struct node_id *id)
{
    uint32_t at = 0;

    while (at < a->peer_count && !node_id_equal(&a->peers[at]->id, id)) {
        at++;
    }
    return at;
}

/* Before the first edition, the peers themselves vote. Two majorities overlap only if they are of
 * the same peers, so a majority counts only once every peer has shown the same view. */
static struct tally count_founders(const struct agreement *a, const bool *set)
{
    struct tally t = {.voters = a->peer_count};
    bool agreed = a->knows_all_peers && a->peers[0]->view == quorum_view(a);

    for (uint32_t i = 0; i < a->peer_count; i++) {
        const struct file_peer *p = a->peers[i];
        agreed = agreed && p->view == a->peers[0]->view && p->votes.decided.serial == 0;
        /* A majority of an earlier view may have decided, and have left only this one witness. */
        agreed =
            agreed && (set[i] || p->votes.accepted.round == 0 || p->votes.accepted.view == p->view);
        t.present += set[i];
        t.forgetful += p->votes.lost_version != 0;
    }
    t.present = agreed && t.forgetful == 0 ? t.present : 0;
    return t;
}

static struct tally count(const struct agreement *a, const struct file_edition *e, const bool *set)
{
    struct tally t = {.voters = e->voter_count};

    if (e->serial == 0) {
        return count_founders(a, set);
    }
    for (uint32_t i = 0; i < e->voter_count; i++) {
        const struct file_voter *voter = &e->voters[i];
        const uint32_t at = index_of(a, &voter->id);
        const struct file_votes *v = at < a->peer_count ? &a->peers[at]->votes : NULL;
        if (a->is_removed(a->user, voter)) {
            t.removed++;
        } else if (v == NULL || v->incarnation <= voter->incarnation) {
            const bool present = v != NULL && v->incarnation == voter->incarnation && set[at];
            t.present += present;
            t.absent += !present;
        } else if (v->lost_serial == 0 || v->lost_serial > e->serial) {
            t.forgetful++;
        } else {
            t.harmless += set[at];
        }
    }
    return t;
}

static bool is_everyone(const struct agreement *a, const struct tally *t, const bool *set)
{
    bool all = a->knows_all_peers && t->absent == 0;

    for (uint32_t i = 0; i < a->peer_count; i++) {
        all = all && set[i];
    }
    return all;
}

bool quorum_decides(const struct agreement *a, const struct file_edition *e, const bool *set)
{
    const struct tally t = count(a, e, set);

    return 2 * t.present > t.voters || is_everyone(a, &t, set);
}

bool quorum_witnesses(const struct agreement *a, const struct file_edition *e, const bool *set)
{
    const struct tally t = count(a, e, set);

    return 2 * (t.present + t.harmless) >= t.voters || is_everyone(a, &t, set);
}

/* An admin who removes a majority of the peers has accepted the loss of what only they had. */
bool quorum_may_have_lost(const struct agreement *a, const struct file_edition *e)
{
    const bool nobody[FILE_PEERS_MAX] = {false};
    const struct tally t = count(a, e, nobody);

    return t.forgetful > 0 && (e->serial == 0 || 2 * (t.forgetful + t.removed) > t.voters);
}

static bool put_voter(struct file_edition *e, const struct file_voter *voter)
{
    uint32_t at = 0;

    while (at < e->voter_count && !node_id_equal(&e->voters[at].id, &voter->id)) {
        at++;
    }
    if (at == FILE_PEERS_MAX ||
        (at < e->voter_count && e->voters[at].incarnation >= voter->incarnation)) {
        return false;
    }
    e->voter_count += at == e->voter_count;
    e->voters[at] = *voter;
    return true;
}

bool quorum_update_voters(const struct agreement *a, struct file_edition *e)
{
    bool changed = false;

    for (uint32_t i = e->voter_count; i-- > 0;) {
        if (a->is_removed(a->user, &e->voters[i])) {
            e->voters[i] = e->voters[--e->voter_count];
            changed = true;
        }
    }
    for (uint32_t i = 0; i < a->peer_count; i++) {
        const struct file_peer *p = a->peers[i];
        const struct file_voter voter = {p->id, p->slice, p->votes.incarnation};
        /* A silent peer may be one that the others have already removed. */
        if ((p->answers || a->wish.present) && !a->is_removed(a->user, &voter)) {
            changed |= put_voter(e, &voter);
        }
    }
    return changed;
}

/* A sum does not depend on the order of the peers. */
uint64_t quorum_view(const struct agreement *a)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < a->peer_count; i++) {
        struct fly_rng mixer;
        uint64_t seed = 0;
        for (size_t k = 0; k < sizeof seed; k++) {
            seed = seed << 8 | a->peers[i]->id.bytes[k];
        }
        fly_rng_seed(&mixer, seed + a->peers[i]->votes.incarnation);
        sum += fly_rng_next(&mixer);
    }
    return sum;
}

#include "node/cluster_file/core/agreement.h"

#include <string.h>

#include "node/cluster_file/core/quorum.h"

enum {
    FIRST_BALLOT_MS = 50, /* all peers notice a new peer at once, and one ballot is enough */
    PATIENCE_MS = 400,    /* with another peer's ballot, for each round so far */
    PATIENT_ROUNDS_MAX = 16,
    JOINS_MS_PER_PAIR = 8, /* of voters, because all of them poll each other during a ballot */
    JOINS_MAX_MS = 30000,
};

bool file_digest_equal(const struct file_digest *a, const struct file_digest *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void file_votes_latest(const struct file_votes *votes, uint64_t *serial, uint64_t *version)
{
    *serial = larger(votes->lost_serial, larger(votes->decided.serial, votes->proposal.serial));
    *version = larger(votes->lost_version, larger(votes->decided.version, votes->proposal.version));
}

/* Two decided editions have the same serial only after a majority was lost. The order is total so
 * that the peers converge even then. */
static bool is_later(const struct file_edition *a, const struct file_edition *b)
{
    if (a->version != b->version) {
        return a->version > b->version;
    }
    return a->serial != b->serial ? a->serial > b->serial : a->id > b->id;
}

static bool outranks(const struct file_ballot *a, const struct file_ballot *b)
{
    return a->round != b->round ? a->round > b->round : a->id > b->id;
}

static const struct file_votes *own(const struct agreement *a)
{
    return &a->peers[0]->votes;
}

/* The votes of a peer that answers and is choosing the same edition as this peer, or NULL. */
static const struct file_votes *votes_of(const struct agreement *a, uint32_t index)
{
    const struct file_peer *p = a->peers[index];

    return p->answers && p->votes.decided.id == own(a)->decided.id ? &p->votes : NULL;
}

/* A peer votes only for rows that it stores together with its vote. */
static bool obtain(struct agreement *a, const struct file_edition *e, uint32_t source)
{
    if (a->has_rows(a->user, &e->digest)) {
        return true;
    }
    if (a->source == 0 && a->peers[source]->answers) {
        a->source = source;
        a->wanted = e->digest;
    }
    return false;
}

static void decide(struct file_votes *next, const struct file_edition *e)
{
    next->decided = *e;
    next->promised = next->accepted = (struct file_ballot){.round = 0};
    next->proposal = (struct file_edition){.serial = 0};
}

static bool catch_up(struct agreement *a, struct file_votes *next)
{
    for (uint32_t i = 1; i < a->peer_count; i++) {
        const struct file_edition *e = &a->peers[i]->votes.decided;
        if (is_later(e, &next->decided) && obtain(a, e, i)) {
            decide(next, e);
        }
    }
    return next->decided.id != own(a)->decided.id;
}

static bool is_valid(const struct agreement *a, const struct file_ballot *ballot)
{
    return ballot->round != 0 && (own(a)->decided.serial != 0 || ballot->view == a->peers[0]->view);
}

/* The old voters make the choice unique, and the new voters make it durable. */
static bool conclude(const struct agreement *a, struct file_votes *next)
{
    const struct file_votes *mine = own(a);
    bool accepting[FILE_PEERS_MAX] = {false};

    for (uint32_t i = 0; i < a->peer_count; i++) {
        accepting[i] = votes_of(a, i) != NULL && votes_of(a, i)->accepted.id == mine->accepted.id;
    }
    if (!is_valid(a, &mine->accepted) || !quorum_decides(a, &mine->decided, accepting) ||
        !quorum_decides(a, &mine->proposal, accepting)) {
        return false;
    }
    decide(next, &mine->proposal);
    return true;
}

/* The acceptor's part: promises the highest ballot, and accepts that ballot's proposal. */
static bool follow(struct agreement *a, struct file_votes *next)
{
    for (uint32_t i = 1; i < a->peer_count; i++) {
        const struct file_votes *v = votes_of(a, i);
        if (v != NULL && outranks(&v->promised, &next->promised)) {
            next->promised = v->promised;
        }
    }
    for (uint32_t i = 1; i < a->peer_count && next->accepted.id != next->promised.id; i++) {
        const struct file_votes *v = votes_of(a, i);
        if (v != NULL && v->accepted.id == next->promised.id && obtain(a, &v->proposal, i)) {
            next->accepted = v->accepted;
            next->proposal = v->proposal;
        }
    }
    return next->promised.id != own(a)->promised.id || next->accepted.id != own(a)->accepted.id;
}

static bool has_wish(const struct agreement *a)
{
    return a->wish.present && a->wish.replaces == own(a)->decided.version;
}

/* The edition that this peer would propose, without its id. False: none is needed. */
static bool draft(const struct agreement *a, struct file_edition *e)
{
    const bool damaged = quorum_may_have_lost(a, &own(a)->decided);

    *e = own(a)->decided;
    if (damaged && !(has_wish(a) && a->wish.despite_damage)) {
        return false; /* new voters would hide the loss */
    }
    for (uint32_t i = 0; damaged && i < a->peer_count; i++) {
        e->serial = larger(e->serial, a->peers[i]->votes.lost_serial);
        e->version = larger(e->version, a->peers[i]->votes.lost_version);
    }
    e->serial++;
    if (has_wish(a)) {
        e->version++;
        e->digest = a->wish.digest;
    }
    return e->version != 0 && (quorum_update_voters(a, e) || has_wish(a));
}

static bool leads(const struct agreement *a)
{
    return is_valid(a, &own(a)->promised) && own(a)->promised.id == a->own_ballot;
}

/* A proposal that some peer has accepted may have been decided, so it goes before a new one. */
static bool propose(struct agreement *a, struct file_votes *next)
{
    bool promising[FILE_PEERS_MAX] = {false};
    uint32_t best = 0;

    if (!leads(a) || own(a)->accepted.id == a->own_ballot) {
        return false;
    }
    for (uint32_t i = 0; i < a->peer_count; i++) {
        const struct file_votes *v = votes_of(a, i);
        promising[i] = v != NULL && v->promised.id == a->own_ballot;
        best = promising[i] && outranks(&v->accepted, &a->peers[best]->votes.accepted) ? i : best;
    }
    struct file_edition e = a->peers[best]->votes.proposal;
    const bool is_new = e.serial == 0;
    if (!quorum_decides(a, &own(a)->decided, promising) ||
        !(is_new ? draft(a, &e) && quorum_decides(a, &e, promising) : obtain(a, &e, best))) {
        return false;
    }
    e.id = is_new ? a->own_ballot : e.id;
    next->accepted = next->promised;
    next->proposal = e;
    return true;
}

bool agreement_can_decide(const struct agreement *a)
{
    struct file_edition e = own(a)->decided;
    bool answering[FILE_PEERS_MAX] = {false};

    for (uint32_t i = 0; i < a->peer_count; i++) {
        answering[i] = a->peers[i]->answers;
    }
    e.serial++;
    (void)quorum_update_voters(a, &e);
    return quorum_decides(a, &own(a)->decided, answering) && quorum_decides(a, &e, answering);
}

static bool needs_ballot(const struct agreement *a)
{
    struct file_edition e;
    bool unfinished = false;

    for (uint32_t i = 0; i < a->peer_count; i++) {
        unfinished |= votes_of(a, i) != NULL && votes_of(a, i)->accepted.round != 0;
    }
    return !leads(a) && a->source == 0 && (unfinished || draft(a, &e)) && agreement_can_decide(a);
}

/* One ballot can add all the peers that join meanwhile. A removed voter, or one that has lost its
 * votes, counts against the majority, and is replaced at once. */
static bool only_adds_voters(const struct agreement *a)
{
    const struct file_edition *decided = &own(a)->decided;
    struct file_edition e;

    return own(a)->promised.round == 0 && !has_wish(a) && draft(a, &e) &&
           e.voter_count > decided->voter_count &&
           memcmp(e.voters, decided->voters, decided->voter_count * sizeof e.voters[0]) == 0;
}

static uint64_t first_patience_ms(const struct agreement *a)
{
    const uint64_t voters = own(a)->decided.voter_count;
    const uint64_t joins_ms = a->awaits_joins ? voters * voters * JOINS_MS_PER_PAIR : 0;

    return joins_ms < JOINS_MAX_MS ? larger(joins_ms, FIRST_BALLOT_MS) : JOINS_MAX_MS;
}

static int64_t patience_ms(struct agreement *a)
{
    const uint64_t round = own(a)->promised.round;
    const uint64_t least =
        round == 0 ? first_patience_ms(a)
                   : PATIENCE_MS * (round < PATIENT_ROUNDS_MAX ? round : PATIENT_ROUNDS_MAX);

    return round == 0 && has_wish(a) ? 0 : (int64_t)(least + fly_rng_next(&a->rng) % least);
}

static bool begin_ballot(struct agreement *a, int64_t now_ms, struct file_votes *next)
{
    if (!needs_ballot(a)) {
        a->ballot_due_ms = 0;
        return false;
    }
    const bool awaits_joins = only_adds_voters(a);
    if (a->ballot_due_ms == 0 || (a->awaits_joins && !awaits_joins)) {
        a->awaits_joins = awaits_joins;
        a->ballot_due_ms = now_ms + patience_ms(a);
    }
    if (now_ms < a->ballot_due_ms) {
        return false;
    }
    a->own_ballot = fly_rng_next(&a->rng) | 1;
    next->promised =
        (struct file_ballot){own(a)->promised.round + 1, a->own_ballot, a->peers[0]->view};
    return true;
}

bool agreement_step(struct agreement *a, int64_t now_ms, struct file_votes *next)
{
    *next = *own(a);
    a->source = 0;
    a->peers[0]->view = quorum_view(a);
    if (catch_up(a, next) || conclude(a, next) || follow(a, next) || propose(a, next) ||
        begin_ballot(a, now_ms, next)) {
        a->ballot_due_ms = 0;
        return true;
    }
    return false;
}

enum file_standing agreement_standing(const struct agreement *a)
{
    const struct file_edition *decided = &own(a)->decided;
    bool fresh[FILE_PEERS_MAX] = {false};
    uint64_t checked = 0;

    for (uint32_t i = 0; i < a->peer_count; i++) {
        fresh[i] = a->peers[i]->answers && a->peers[i]->fresh;
        if (is_later(&a->peers[i]->votes.decided, decided)) {
            return FILE_UNCONFIRMED;
        }
    }
    /* A proposal may have been decided elsewhere. One that only changes the voters does no harm,
     * unless those voters have gone on without this peer. */
    for (uint32_t i = 0; i < a->peer_count; i++) {
        const struct file_edition *e = &a->peers[i]->votes.proposal;
        if (votes_of(a, i) == NULL || e->serial == 0 || e->id == checked) {
            continue;
        }
        if (e->version != decided->version || !quorum_witnesses(a, e, fresh) ||
            quorum_may_have_lost(a, e)) {
            return FILE_UNCONFIRMED;
        }
        checked = e->id;
    }
    if (!quorum_witnesses(a, decided, fresh)) {
        return FILE_UNCONFIRMED;
    }
    return quorum_may_have_lost(a, decided) ? FILE_DAMAGED : FILE_CURRENT;
}

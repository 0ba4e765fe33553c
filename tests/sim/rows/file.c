/* file - the peers' agreement on the cluster's file. sim_cluster_file adds lost copies to this. */
#include "tests/sim/rows/world.h"

static bool has_rows(void *peer, const struct file_digest *digest)
{
    return ((struct peer *)peer)->m.has_rows[digest->bytes[0]];
}

static bool is_removed(void *peer, const struct file_voter *voter)
{
    return ((struct peer *)peer)->m.knows_removal[voter->slice - 1];
}

void file_learn_members(struct peer *p)
{
    struct agreement *a = &p->m.agreement;

    a->peer_count = 1;
    a->source = 0;
    for (uint32_t i = 0; i < world.count; i++) {
        p->m.voters[i].id.bytes[0] = (uint8_t)(i + 1);
        p->m.voters[i].slice = i + 1;
        if (i != p->index && !p->m.knows_removal[i]) {
            a->peers[a->peer_count++] = &p->m.voters[i];
        }
    }
    p->m.has_news = true;
}

void file_confirm(void *peer)
{
    struct peer *p = peer;

    for (uint32_t i = 0; i < PEERS; i++) {
        p->m.voters[i].fresh = p->m.polls[i].fresh = i == p->index;
    }
    p->m.is_current = false;
    p->m.has_news = true;
}

void file_start(struct peer *p)
{
    struct memory *m = &p->m;
    struct file_peer *self = &m->voters[p->index];

    p->disk.votes.incarnation = 1;
    p->vote_changes++;
    m->has_rows[p->disk.votes.decided.digest.bytes[0]] = true;
    m->has_rows[p->disk.votes.proposal.digest.bytes[0]] = true;
    self->answers = true;
    self->votes = p->disk.votes;
    m->agreement = (struct agreement){.peers = {self},
                                      .knows_all_peers = true,
                                      .has_rows = has_rows,
                                      .is_removed = is_removed,
                                      .user = p};
    fly_rng_seed(&m->agreement.rng, fly_rng_next(&world.rng));
    file_learn_members(p);
    file_confirm(p);
}

struct rounds_file file_get(void *peer)
{
    const struct peer *p = peer;
    const struct file_edition *decided = &p->disk.votes.decided;
    const struct file *file = &world.files[decided->digest.bytes[0]];

    return (struct rounds_file){.version = decided->version,
                                .rows = file->rows,
                                .count = file->count,
                                .current = p->m.is_current};
}

void file_apply(struct peer *p, const struct file *file)
{
    const uint8_t number = (uint8_t)++world.file_count;

    world.files[number] = *file;
    p->m.has_rows[number] = p->m.has_news = true;
    p->m.agreement.wish = (struct file_wish){
        .present = true, .replaces = p->disk.votes.decided.version, .digest = {{number}}};
}

static void advance_poll(struct peer *p, const struct peer *to)
{
    struct file_poll *poll = &p->m.polls[to->index];
    struct file_peer *voter = &p->m.voters[to->index];
    const bool answers =
        reaches(p, to) && reaches(to, p) && p->m.members[to->index].state != LEDGER_MEMBER_DOWN;
    const bool fresh = answers ? poll->fresh : voter->fresh;

    p->m.has_news |= answers != voter->answers || fresh != voter->fresh;
    if (answers && poll->changes != to->vote_changes) {
        *voter = to->m.voters[to->index];
        poll->changes = to->vote_changes;
        p->m.has_news = true;
    }
    voter->answers = answers;
    voter->fresh = fresh;
    poll->fresh = true;
    poll->due_ms = peer_due_ms(p) + below(100);
}

void file_turn(struct peer *p)
{
    struct memory *m = &p->m;
    struct agreement *a = &m->agreement;
    struct file_peer *self = a->peers[0];

    for (uint32_t i = 0; i < world.count; i++) {
        if (i != p->index && world.now_ms >= m->polls[i].due_ms) {
            advance_poll(p, &world.peers[i]);
        }
    }
    if (m->vote_ms != 0 && world.now_ms >= m->vote_ms) {
        self->votes = p->disk.votes = m->next_votes;
        check_edition(&self->votes.decided);
        p->vote_changes++;
        m->vote_ms = 0;
        m->has_news = true;
    }
    if (a->source != 0) {
        const struct peer *from = &world.peers[a->peers[a->source]->slice - 1];
        m->has_rows[a->wanted.bytes[0]] |= reaches(p, from) && from->m.has_rows[a->wanted.bytes[0]];
        m->has_news = true;
    }
    if (!m->has_news && (a->ballot_due_ms == 0 || world.now_ms < a->ballot_due_ms)) {
        return;
    }
    const uint64_t view = self->view;
    m->has_news = false;
    if (m->vote_ms == 0 && agreement_step(a, world.now_ms, &m->next_votes)) {
        m->vote_ms = peer_due_ms(p);
    }
    p->vote_changes += view != self->view;
    m->is_current = agreement_standing(a) == FILE_CURRENT;
}

#include "node/cluster_file/votes.h"

#include <string.h>

static Fly__V1__FileEdition *edition_message(const struct file_edition *e, struct pool *pool)
{
    if (e->serial == 0) {
        return NULL;
    }
    Fly__V1__FileEdition *m = pool_message(pool, &fly__v1__file_edition__descriptor);
    m->serial = e->serial;
    m->version = e->version;
    m->id = e->id;
    m->digest = (ProtobufCBinaryData){FILE_DIGEST_SIZE, (uint8_t *)(uintptr_t)e->digest.bytes};
    m->n_voters = e->voter_count;
    m->voters = (Fly__V1__FileVoter **)pool_take(pool, m->n_voters + 1, sizeof(void *));
    for (size_t i = 0; i < m->n_voters; i++) {
        Fly__V1__FileVoter *voter = pool_message(pool, &fly__v1__file_voter__descriptor);
        voter->id =
            (ProtobufCBinaryData){NODE_ID_SIZE, (uint8_t *)(uintptr_t)e->voters[i].id.bytes};
        voter->slice = e->voters[i].slice;
        voter->incarnation = e->voters[i].incarnation;
        m->voters[i] = voter;
    }
    return m;
}

static Fly__V1__FileBallot *ballot_message(const struct file_ballot *ballot, struct pool *pool)
{
    Fly__V1__FileBallot *m = pool_message(pool, &fly__v1__file_ballot__descriptor);

    m->round = ballot->round;
    m->id = ballot->id;
    m->view = ballot->view;
    return m;
}

Fly__V1__FileVotes *file_votes_message(const struct file_votes *votes, struct pool *pool)
{
    Fly__V1__FileVotes *m = pool_message(pool, &fly__v1__file_votes__descriptor);

    m->incarnation = votes->incarnation;
    m->lost_serial = votes->lost_serial;
    m->lost_version = votes->lost_version;
    m->decided = edition_message(&votes->decided, pool);
    m->promised = ballot_message(&votes->promised, pool);
    m->accepted = ballot_message(&votes->accepted, pool);
    m->proposal = edition_message(&votes->proposal, pool);
    return m;
}

bool file_digest_read(ProtobufCBinaryData bytes, struct file_digest *out)
{
    if (bytes.len != FILE_DIGEST_SIZE) {
        return false;
    }
    memcpy(out->bytes, bytes.data, FILE_DIGEST_SIZE);
    return true;
}

static bool read_edition(const Fly__V1__FileEdition *m, struct file_edition *e)
{
    if (m == NULL) {
        return true;
    }
    e->serial = m->serial;
    e->version = m->version;
    e->id = m->id;
    for (; e->voter_count < m->n_voters; e->voter_count++) {
        const Fly__V1__FileVoter *from = m->voters[e->voter_count];
        if (e->voter_count == FILE_PEERS_MAX || from->id.len != NODE_ID_SIZE) {
            return false;
        }
        struct file_voter *to = &e->voters[e->voter_count];
        memcpy(to->id.bytes, from->id.data, NODE_ID_SIZE);
        to->slice = from->slice;
        to->incarnation = from->incarnation;
    }
    return e->serial != 0 && e->version != 0 && file_digest_read(m->digest, &e->digest);
}

static struct file_ballot read_ballot(const Fly__V1__FileBallot *m)
{
    return m != NULL ? (struct file_ballot){m->round, m->id, m->view} : (struct file_ballot){0};
}

bool file_votes_read(const Fly__V1__FileVotes *m, struct file_votes *out)
{
    if (m == NULL) {
        return false;
    }
    struct file_votes votes = {.incarnation = m->incarnation,
                               .lost_serial = m->lost_serial,
                               .lost_version = m->lost_version,
                               .promised = read_ballot(m->promised),
                               .accepted = read_ballot(m->accepted)};
    if (!read_edition(m->decided, &votes.decided) || !read_edition(m->proposal, &votes.proposal) ||
        (votes.accepted.round == 0) != (m->proposal == NULL)) {
        return false;
    }
    *out = votes;
    return true;
}

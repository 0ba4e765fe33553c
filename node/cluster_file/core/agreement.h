/*
 * agreement - how the peers agree on each version of the cluster's machines file. Pure.
 *
 * The file goes through editions. Each edition names its rows by their digest, and names the voters
 * that choose the next edition with single-decree Paxos (Lamport, "Paxos Made Simple"). A change of
 * the peers is an edition with the same rows.
 *
 * There are no messages to lose or reorder. A peer shows the votes that are on its disk, reads the
 * votes of the others, and derives its next step from them. The caller polls the peers, fetches
 * rows and writes the disk.
 */
#ifndef FLY_NODE_CLUSTER_FILE_CORE_AGREEMENT_H
#define FLY_NODE_CLUSTER_FILE_CORE_AGREEMENT_H

#include "proto/auth/credential.h"
#include "proto/base/rng.h"

enum { FILE_PEERS_MAX = 256, FILE_DIGEST_SIZE = 32 };

struct file_digest {
    uint8_t bytes[FILE_DIGEST_SIZE];
};

struct file_voter {
    struct node_id id;
    uint32_t slice;
    uint32_t incarnation; /* as in file_votes; 0: the peer had never answered */
};

struct file_edition {
    uint64_t serial;  /* grows with each edition; 0: there is none */
    uint64_t version; /* grows with each applied file */
    uint64_t id;      /* random */
    struct file_digest digest;
    uint32_t voter_count;
    struct file_voter voters[FILE_PEERS_MAX];
};

struct file_ballot {
    uint64_t round; /* 0: there is none */
    uint64_t id;    /* random */
    uint64_t view;  /* the proposer's, which matters only for the first edition */
};

/* What a peer keeps on disk, together with the rows of both editions. */
struct file_votes {
    /* Grows whenever the peer starts without its votes. It is then no longer the same voter. */
    uint32_t incarnation;
    uint64_t lost_serial;  /* the latest edition in the lost votes; 0: none is known */
    uint64_t lost_version; /* not 0 if there is any sign of a lost file */
    struct file_edition decided;
    struct file_ballot promised; /* these three are about the edition after `decided` */
    struct file_ballot accepted;
    struct file_edition proposal;
};

struct file_peer {
    struct node_id id;
    uint32_t slice;
    bool answers;            /* its last poll succeeded */
    bool fresh;              /* that poll began after the last request for a confirmation */
    uint64_t view;           /* a hash of the peers that it knows, with their incarnations */
    struct file_votes votes; /* all zero until it has answered */
};

/* An admin's file, which waits to become the next version. */
struct file_wish {
    bool present;
    bool despite_damage;
    uint64_t replaces;
    struct file_digest digest;
};

/* The caller maintains the members above `wanted`, and zeroes the others at first. */
struct agreement {
    /* All peers that have not been removed, alive or not. The first is this peer, with the votes
     * that are on its disk. */
    struct file_peer *peers[FILE_PEERS_MAX];
    uint32_t peer_count;
    bool knows_all_peers;
    struct file_wish wish;
    bool (*has_rows)(void *user, const struct file_digest *digest);
    bool (*is_removed)(void *user, const struct file_voter *voter);
    void *user;
    struct fly_rng rng;

    struct file_digest wanted; /* the rows that the last step lacked, if `source` is not 0 */
    uint32_t source;           /* the index of a peer that has them */
    int64_t ballot_due_ms;     /* when the next step begins a ballot; 0: none is needed */
    bool awaits_joins;         /* that ballot only adds voters, and is in no hurry */
    uint64_t own_ballot;
};

enum file_standing {
    FILE_UNCONFIRMED,
    FILE_CURRENT, /* no later version was decided before the fresh polls began */
    FILE_DAMAGED, /* no peer has a later version, but one may have been lost */
};

/* True: the caller must store *next, and copy it into the first peer before the next step. */
bool agreement_step(struct agreement *a, int64_t now_ms, struct file_votes *next);
enum file_standing agreement_standing(const struct agreement *a);
/* Whether the peers that answer are enough to decide on another edition. */
bool agreement_can_decide(const struct agreement *a);

bool file_digest_equal(const struct file_digest *a, const struct file_digest *b);
/* What `lost_serial` and `lost_version` must be if these votes are lost. */
void file_votes_latest(const struct file_votes *votes, uint64_t *serial, uint64_t *version);

#endif

/*
 * world - a simulated cluster whose peers run the product's cores for rows and machines.
 *
 * The agreement on the file, the ledger's exchange, the rounds with their bids, the slices'
 * owners and the catalogs are the product's. This directory supplies disks, links, gossip, the
 * logs' store and the admins. Peer i has the slice i + 1.
 */
#ifndef FLY_TESTS_SIM_ROWS_WORLD_H
#define FLY_TESTS_SIM_ROWS_WORLD_H

#include "node/cluster_file/core/agreement.h"
#include "node/slice/rounds.h"

enum {
    PEERS = 5,
    PEERS_WITH_OWN_FILE = 2, /* the first ones, which are never removed */
    NOBODY = PEERS,
    ROWS_MAX = 8,
    POOL = 11, /* names and addresses, few enough that each is reused */
    FILES_MAX = 128,
    SERIALS_MAX = 256,
    PAGE_MAX = 64,
    STEP_MS = 10,
};

#define REGION "SIN"

struct file {
    struct inventory_machine rows[ROWS_MAX];
    size_t count;
};

/* Entries that own their texts, on a disk or on a link. */
struct entries {
    struct ledger_entry *all;
    size_t count;
};

struct slice {
    bool forgotten;
    uint32_t leader;
    uint64_t term;
    int64_t unserved_ms; /* since when it has had no working leader */
    struct fly_bytes *log;
    size_t length;
    struct owner *truth; /* has applied the whole log */
};

/* A peer's work on one slice. */
struct lead {
    struct peer *peer;
    uint32_t slice;
    bool leads;
    bool is_ready;
    struct owner *owner;
    struct fly_bytes batch; /* on its way into the log */
    int64_t commit_ms;
    struct rounds rounds;
    struct reconcile reconcile;
};

struct ledger_call {
    enum { CALL_IDLE, CALL_SENT, CALL_ANSWERED, CALL_FAILED } state;
    int64_t due_ms;
    size_t partner;
    struct ledger_request request;
    uint32_t slices[PEERS];
    struct ledger_page page;
    struct entries entries;
};

/* A peer's subscription to a slice's events. */
struct stream {
    bool forgotten;
    uint32_t leader; /* as gossip says */
    uint64_t applied;
    int64_t heard_ms;
    bool is_fresh;
    bool asked_fresh;
    uint64_t answer; /* the seq on its way here; 0: the request is on its way there */
    int64_t due_ms;
};

struct file_poll {
    bool fresh;
    uint64_t changes; /* of the peer whose votes were copied last */
    int64_t due_ms;
};

/* What a restart keeps. */
struct disk {
    struct entries ledger;
    struct inventory_known known;
    struct file_votes votes;
    struct file own_file;
};

/* An admin's cordon or uncordon that a peer is carrying out. */
struct order {
    enum { ORDER_NONE, ORDER_COPYING, ORDER_LOGGING } state;
    uint32_t slice;
    bool binds;         /* its success promises that the machine stays closed */
    bool binds_address; /* no other machine has had the address meanwhile */
    char name[FLY_NAME_SIZE];
    char address[FLY_MACHINE_ADDRESS_SIZE];
    bool needs_majority;
    bool is_of_bid;
    int64_t began_ms;
};

/* What a crash loses. */
struct memory {
    struct inventory inventory;
    struct ledger_exchange exchange;
    struct catalog *catalog;
    struct rounds_node rounds_node;
    struct lead *leads[PEERS];
    struct order order;

    struct ledger_member members[PEERS];
    bool knows_removal[PEERS];
    struct ledger_call calls[PEERS];
    struct stream streams[PEERS];

    struct entries saving;
    int64_t save_ms; /* when `saving` is on the disk; 0: no write is under way */
    int64_t next_save_ms;
    uint64_t saved_version;
    uint64_t saving_cordons;
    uint64_t stored_cordons;

    struct agreement agreement;
    struct file_peer voters[PEERS];
    struct file_poll polls[PEERS];
    struct file_votes next_votes;
    int64_t vote_ms; /* when `next_votes` are on the disk; 0: no write is under way */
    bool has_rows[FILES_MAX];
    bool has_news;
    bool is_current;
};

struct peer {
    uint32_t index;
    bool up;
    bool removed;
    uint32_t generation;
    uint32_t side; /* of a partition */
    bool cut[PEERS];
    int64_t clock_ms;
    int64_t delay_ms; /* of its links and its disk, at most */
    uint64_t vote_changes;
    struct disk disk;
    struct memory m;
};

/* An acknowledged cordon keeps these closed, until an admin opens a machine that may be the same.
 */
struct promises {
    bool names[POOL];
    bool addresses[POOL];
    bool were_paired[POOL][POOL]; /* a name and an address, in some file */
};

struct world {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    size_t page_entries;
    bool is_shared; /* the logs are in etcd */
    uint32_t count;
    struct peer peers[PEERS];
    struct slice slices[PEERS];
    struct file files[FILES_MAX]; /* by the first byte of their digests */
    uint32_t file_count;
    uint64_t edition_ids[SERIALS_MAX];
    uint64_t latest_serial;
    uint32_t latest_file;
    struct promises promises;
    uint32_t launches;
};

/* What the seeds have reached, so that a change cannot make the checks idle unnoticed. */
struct cover {
    uint64_t versions, cordons, takeovers, retirements, launches, renamed_rows, taken_names, twins;
    uint64_t bids;
};

extern struct world world;
extern struct cover cover;

/* main.c */
uint32_t below(uint32_t bound);
__attribute__((format(printf, 1, 2))) void trace(const char *format, ...);
__attribute__((format(printf, 2, 3))) void require(bool holds, const char *format, ...);

/* peer.c */
struct owner_now peer_now(const struct peer *p);
/* When something that the peer begins now will end. */
int64_t peer_due_ms(const struct peer *p);
void peer_start(struct peer *p);
void peer_crash(struct peer *p);
void peer_reload(struct peer *p);
void peer_turn(struct peer *p);
void peer_list_peers(void *peer, struct assign_peers *out);

/* links.c */
extern const struct ledger_exchange_hooks links_hooks;
bool reaches(const struct peer *from, const struct peer *to);
void entries_copy(struct entries *out, const struct ledger_entry *all, size_t count);
void entries_fini(struct entries *entries);
void links_start(struct peer *p);
void links_stop(struct peer *p);
void links_turn(struct peer *p);
void links_read_events(struct peer *p, uint32_t slice, uint64_t to);

/* file.c */
void file_start(struct peer *p);
void file_learn_members(struct peer *p);
void file_confirm(void *peer);
void file_turn(struct peer *p);
struct rounds_file file_get(void *peer);
void file_apply(struct peer *p, const struct file *file);

/* slices.c */
void slice_found(uint32_t slice);
void slice_fini(uint32_t slice);
const struct slice_state *slice_truth(uint32_t slice);
/* NULL: the slice has no leader that may decide. */
struct lead *slice_lead(uint32_t slice);
void slice_take_over(uint32_t slice, struct peer *p);
void slices_turn(void);
bool has_quorum(const struct peer *p);
struct lead *lead_create(struct peer *p, uint32_t slice);
void lead_turn(struct lead *l);
void lead_end(struct lead *l);
void lead_destroy(struct lead *l);

/* admin.c */
enum { COOKIE_OF_ORDER = 1 }; /* a cookie of no kind */
/* The place of a name or an address in the pool; POOL: it is of a peer's own file. */
uint32_t pool_place(const char *text);
void admin_write_own_file(struct peer *p);
void admin_edit_file(void);
void admin_launch(void);
/* False: the slice has no VM. */
bool admin_destroy(uint32_t slice);
void admin_cordon(void);
/* Cordons the closed copies of the machines that are in two slices at this moment. */
void admin_cordon_second_bid(void);
void admin_uncordon(uint32_t slice, uint32_t slot);
/* A cordon reaches the log after another admin has ended it in the ledger. */
void admin_log_overruled_cordon(uint32_t slice, uint32_t slot);
void admin_cordon_peer(uint32_t slice, bool cordon);
void admin_turn(struct peer *p);
void admin_answer(struct peer *p, const struct owner_answer *answer);

/* checks.c */
bool is_address_shared(const char *name, const char *address);
void check_open_machines(void);
void check_cordon_copies(const struct order *order);
void check_edition(const struct file_edition *e);
/* These two return what is still wrong, or NULL. */
const char *check_rows_reported(void);
const char *check_rows_settled(void);
void print_world(void);

#endif

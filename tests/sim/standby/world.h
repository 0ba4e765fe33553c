/*
 * world - one group of volumes on two hosts without a quorum, or on three with one.
 * node/platform/standby/core decides; the record's store, the agent, flyvolume and the network are
 * models.
 *
 * A VM tries to start on every host at every tick, whatever the record says, as one from a stale
 * cache would. Each of its writes puts a new number into a block, and it syncs some of them.
 */
#ifndef FLY_TESTS_SIM_STANDBY_WORLD_H
#define FLY_TESTS_SIM_STANDBY_WORLD_H

#include "node/platform/standby/core/synchrony.h"
#include "node/platform/standby/core/withdrawal.h"
#include "proto/base/rng.h"
#include "proto/model/takeover.h"

enum { HOSTS_MAX = 4, BLOCKS = 6, OLD_MAX = 256, TICK_MS = 100 };

struct image {
    uint64_t blocks[BLOCKS];
};

struct record {
    Fly__V1__AppStandby entry;
    uint64_t revision; /* users raise it */
    uint64_t step;
    uint64_t id;
};

struct round {
    Fly__V1__StandbyRound pb;
    Fly__V1__StandbyCursor cursor;
    struct image moment; /* what the primary had */
    unsigned blocks;     /* the bits of those that the round carries */
};

struct bitmap {
    uint64_t round;
    unsigned dirty;
};

/* What survives a power cut. */
struct disk {
    struct record record;
    bool has_copy;
    Fly__V1__StandbyCopy copy;
    struct round round;
    bool live; /* the image is where VMs mount it */
    struct image image;
    struct image old[OLD_MAX];
    size_t old_count;
    int64_t written_ms;  /* when a VM last wrote to the volume */
    struct image synced; /* what the host has acknowledged as synced */
};

struct frame {
    uint64_t position; /* 0: there is none */
    struct image image;
    int64_t time_ms;
    bool has_arrived;
};

/* The two ends of a stream. */
struct relay {
    struct write_stream stream;
    uint32_t standby;
    struct frame frame; /* on its way */
};
struct receiver {
    uint64_t id;
    int64_t heard_ms;
    bool is_open;
};

/* What survives a restart of the node. */
struct machine {
    bool tracked;
    int64_t lease_ms;
    struct bitmap bitmaps[2];
    bool vm_runs;
    struct image cache; /* the writes that the image lacks */
    uint64_t flush;     /* the position for which the VM waits; 0: none */
    bool relayed;
    struct relay relay;
    struct receiver receiver;
    bool excused; /* a user promoted the standby while this machine ran without a lease */
};

enum stage { OFFERING, CUTTING, COMMITTING };

struct node {
    struct duty duty;
    bool permitted;
    enum duty_step step;
    int64_t began_ms;
    int64_t due_ms;
    Fly__V1__AppStandby entry; /* when the step began */
    int64_t until_ms;
    enum stage stage;
    struct round round;
    int64_t proof_ms; /* 0: no read is in progress */
    bool proof_read;
    struct record proof;
    Fly__V1__StandbyStream listed_stream;
};

/* What is wrong with a host that still runs. */
struct ailments {
    bool disk_failed;
    int64_t noticed_ms; /* when its node knows of that */
    bool disk_full;     /* it can neither cut nor store a round */
    bool disk_slow;
};

struct host {
    uint32_t slice;
    bool powered;
    bool node_runs;
    bool shuts_down;
    int64_t seen_ms[HOSTS_MAX]; /* when it last reached each node */
    struct ailments ailments;
    struct disk disk;
    struct machine machine;
    struct node node;
    struct round late; /* a commit that is still in the network; id 0: none */
};

struct counts {
    uint64_t rounds, comparisons, moves, abandoned, failovers, promotions, retired, dropped,
        streams;
};

struct world {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    size_t count;
    bool quorum;
    unsigned slow_per_mille; /* of a node's steps take seconds */
    struct host hosts[HOSTS_MAX];
    bool cut[HOSTS_MAX][HOSTS_MAX];
    struct record stored; /* in etcd */
    uint64_t writes;
    uint64_t stored_write; /* the latest that has reached an image */
    uint64_t stream_ids;
    bool wants_sync;       /* the user asks for a synchronous standby */
    uint32_t takeover_s;   /* as the user has set it; 0: the default */
    uint64_t epoch;        /* the highest that a host has activated */
    struct image handed;   /* at the last handover … */
    uint64_t handed_epoch; /* … which began this epoch */
    struct counts *counts;
};

/* world.c. sim_failover has its own, and shares writes.c, disk.c and nodes.c. */
__attribute__((format(printf, 3, 4))) void check(const struct world *w, bool ok, const char *format,
                                                 ...);
bool reaches(const struct world *w, const struct host *from, const struct host *to);
/* A stream needs the two hosts, but not their nodes. */
bool carries_stream(const struct world *w, const struct host *from, const struct host *to);
/* Whether gossip tells `from` that the node of `to` runs. `to` may be NULL. */
bool seems_alive(const struct world *w, const struct host *from, const struct host *to);
bool has_quorum(const struct world *w, const struct host *h);
/* Whether the host expects the record in etcd, reachable or not. */
bool uses_etcd(const struct world *w, const struct host *h);
/* NULL: the slice is 0. */
struct host *host_of(struct world *w, uint32_t slice);
uint64_t random_id(struct world *w);
void take_record(struct host *h, const struct record *record);

/* writes.c */
/* Whether the image has each write of `part`, or a later one to the same block. */
bool image_includes(const struct image *image, const struct image *part);
/* This drops the page cache. */
void stop_tracker(struct host *h);
void write_back(struct world *w, struct host *h);
void end_lease(struct world *w, struct host *h);
bool program_is_paused(const struct world *w, const struct machine *m);
void program_turn(struct world *w, struct host *h);
void check_synced_writes(struct world *w);
bool open_stream(struct world *w, struct host *h, struct host *standby, uint64_t id);
void stream_turn(struct world *w, struct host *h);
/* As the agent lists it. */
Fly__V1__StandbyStream *describe_stream(struct host *h);

/* disk.c */
struct duty_facts facts_of(struct world *w, struct host *h);
bool perform(struct world *w, struct host *h, enum duty_step step);
bool take_offer(struct world *w, struct host *h, const struct round *round);
bool cut_round(struct world *w, struct host *h, struct host *standby);
bool take_round(struct world *w, struct host *h, const struct round *round);
void machine_turn(struct world *w, struct host *h);

/* nodes.c */
void node_turn(struct world *w, struct host *h);

/* records.c */
void records_turn(struct world *w);
void user_turn(struct world *w);

#endif

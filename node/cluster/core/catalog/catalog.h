/*
 * catalog - this node's own, possibly stale, picture of every machine of the cluster by region.
 *
 * A hint, never a promise (DESIGN 3.1): the owner decides. Fed by the regions file, by slices'
 * events and by snapshots of slices, whose values are absolute: applying one twice, or a newer one
 * first, does no harm beyond what seq sorts out. What the node knows of a slice's owner (its
 * state) decides whether placement looks at the slice at all; sums count every slice that is in
 * here.
 *
 * Machines of one slice in one region make a shard. One tree (proto/base/rooms.h) orders the
 * machines by shard and free capacity, so neither a launch nor a lookup visits them all.
 * Pure; memory is one zeroed block from the caller.
 */
#ifndef FLY_NODE_CLUSTER_CORE_CATALOG_CATALOG_H
#define FLY_NODE_CLUSTER_CORE_CATALOG_CATALOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/rng.h"
#include "proto/base/status.h"
#include "proto/events/event.h"

struct catalog;
struct catalog_machine;

enum {
    CATALOG_SLICES_MAX = 1024,
    CATALOG_CANDIDATES_MAX = 256, /* catalog_slices tells at most so many */
    CATALOG_CHOICES_MAX = 16,     /* catalog_choose */
    CATALOG_STALE_MS = 5000,      /* older: placed on only when no slice of fresher state fits */
    CATALOG_SILENT_MS = 3000,     /* not heard for so long: its owner cannot be asked */
};

struct catalog_config {
    uint32_t regions_max;
    uint32_t machines_max;
    uint64_t hash_seed;
    /* A snapshot replaces a held machine, or its slice goes, so no event may tell that its leases
     * have ended. May be NULL. */
    void (*lease_unknown)(void *user, uint32_t slice, const struct catalog_machine *m);
    void *user;
};

/* Free cores and memory of cordoned machines are in no sum: nothing can be placed there. A machine
 * that several slices have counts once in its region. */
struct catalog_region {
    char code[EVENT_REGION_SIZE];
    char city[64];
    char country[64];
    char status[16]; /* operational, degraded, maintenance or offline */
    double latitude;
    double longitude;
    bool has_position;
    uint32_t machines;
    uint32_t cordoned; /* of these */
    uint64_t cores_total;
    uint64_t cores_free;
    uint64_t memory_total_bytes;
    uint64_t extra_millicores_free;
    uint64_t memory_free_bytes;
    int64_t stale_ms; /* of its stalest slice; 0: no slice has machines there */
};

/* What the node knows of a slice from gossip, its follower and its memory. */
struct catalog_slice_state {
    bool placeable;     /* a living member leads it, serves and may decide */
    bool stood_in;      /* that member is not the slice's peer, so some machines may be withheld */
    bool doubtful;      /* that member is suspect: placed on only for want of others */
    bool changing;      /* it may have machines of which nothing was heard yet */
    bool bidding;       /* this node's slice: its cordoned machines may belong to another slice */
    int64_t stale_ms;   /* since the slice's last word; INT64_MAX: never heard */
    int64_t founded_ms; /* wall time of its founding; 0: not known */
};

struct catalog_slice_sums {
    uint32_t machines;
    uint32_t cordoned;
    uint64_t cores_total;
    uint64_t cores_free;
    uint64_t memory_total_bytes;
    uint64_t extra_millicores_free;
    uint64_t memory_free_bytes;
};

struct catalog_machine {
    char name[EVENT_NAME_SIZE];
    char region[EVENT_REGION_SIZE];
    uint32_t cores;
    uint32_t cores_free;
    uint32_t extra_millicores_free;
    uint64_t memory_bytes;
    uint64_t memory_free_bytes;
    uint32_t lease_s;  /* the longest lease of its held VMs; 0: it has none */
    uint32_t booked_s; /* wall: the start of its next booking; 0: it has none */
    bool cordoned;
    bool withheld; /* as catalog_withhold has set it; a snapshot does not */
    /* The catalog lends these until it changes. A caller who puts a machine may leave them NULL. */
    const char *labels;
    const char *address;
    const struct machine_care *care;
    uint64_t seq;           /* no later event has changed it; ignored in a put */
    struct devices devices; /* only how many are free is known, not which */
};

/* What a launch with conditions asks of a machine. */
struct catalog_wish {
    const char *where;
    const char *teams; /* as in placing_spec */
    uint32_t cores;
    uint64_t memory_bytes;
    enum vm_packing packing;
    uint32_t home;                /* the slice that wins among equals; 0: chance decides */
    const struct vm_terms *terms; /* may be NULL */
    int64_t until_ms;             /* wall: it needs the machine no longer; 0: it has no end */
    /* For a reservation: the name of the slice's host, or NULL. */
    const char *(*host_of)(const void *user, uint32_t slice);
    const void *user;
    /* catalog_wish_sizes shows it each machine that it counts. May be NULL. */
    void (*visit)(void *visitor, const char *name, uint32_t cores, uint64_t memory_bytes,
                  const struct devices *devices);
    void *visitor;
};

enum catalog_match { CATALOG_NO_MATCH, CATALOG_MATCH_FULL, CATALOG_MATCH_FITS };

/* The machines of a region against a spec, by their sizes and whatever is free on them. */
struct catalog_sizes {
    uint32_t machines;
    uint32_t cores_max;
    uint64_t memory_max_bytes;
    bool open;       /* one is large enough, is not cordoned, and its owner can be asked */
    bool cordoned;   /* one is large enough and cordoned */
    uint32_t silent; /* a slice whose owner cannot be asked and that may have one that is large
                        enough: as it was last heard, because nothing was ever heard of it, or
                        because it is changing; 0: none */
    bool changing;   /* such a slice is changing: it will be heard in a moment */
};

/* A slice that has machines in a region. */
struct catalog_candidate {
    uint32_t slice;
    uint32_t cores_free_max;        /* on the machine with the most free cores */
    uint64_t memory_free_max_bytes; /* on that machine */
    bool doubtful;                  /* suspect or stale: for want of others only */
};

size_t catalog_size(const struct catalog_config *config);
struct catalog *catalog_init(void *memory, const struct catalog_config *config);

/* Adds a region or replaces its description; the sums are the catalog's own. RESOURCE_EXHAUSTED:
 * regions_max. */
enum fly_status catalog_put_region(struct catalog *c, const struct catalog_region *region);
/* Folds one event in; its slice and region are added when they are new (a slice of which nothing
 * was told counts as live). An event of another incarnation empties the slice first.
 * RESOURCE_EXHAUSTED: a table is full; the event is not counted. O(log machines), but for a
 * machine's first event O(regions). */
enum fly_status catalog_apply(struct catalog *c, const struct event *event);

/* What is known of a slice's owner now; adds the slice. Past CATALOG_SLICES_MAX it is left out: so
 * is whatever comes of its machines. */
void catalog_set_slice(struct catalog *c, uint32_t slice, const struct catalog_slice_state *state);
/* A withheld machine is unreachable although its slice is not, because it needs its own peer. */
void catalog_withhold(struct catalog *c, uint32_t slice, const char *name, bool withheld);
/* Whether a leader that stands in for the slice's peer serves this machine. */
bool catalog_is_stood_in(const struct catalog *c, uint32_t slice, const char *name);
/* Takes the slice with all its machines out: it was forgotten. O(its machines). */
void catalog_drop_slice(struct catalog *c, uint32_t slice);

/* A snapshot of a slice, in any number of pieces: begin, put each machine, end with its seq. What
 * is put counts at once, machines that were not put since the last begin are gone after end; no
 * event of the slice is applied meanwhile; another begin starts over. put: RESOURCE_EXHAUSTED as
 * above. end is O(machines of the slice). */
void catalog_snapshot_begin(struct catalog *c, uint32_t slice);
enum fly_status catalog_snapshot_put(struct catalog *c, uint32_t slice,
                                     const struct catalog_machine *m);
void catalog_snapshot_end(struct catalog *c, uint32_t slice, uint64_t seq);

uint32_t catalog_region_count(const struct catalog *c);
/* In the order in which they were put; borrowed until the next put. */
const struct catalog_region *catalog_region_at(const struct catalog *c, uint32_t i);
/* Any case; NULL: not known. O(regions). */
const struct catalog_region *catalog_region_find(const struct catalog *c, const char *code);

/* False: the slice is not in here. */
bool catalog_slice_sums(const struct catalog *c, uint32_t slice, struct catalog_slice_sums *out);
/* What was set last. False: the slice is not in here. */
bool catalog_slice_read(const struct catalog *c, uint32_t slice, struct catalog_slice_state *out);
/* By what was set last a living member leads the slice, serves, and was heard of lately. A slice
 * that is not in here has nobody who could be asked. */
bool catalog_slice_reachable(const struct catalog *c, uint32_t slice);
/* Its machines are still on their way here, or none is known and its owner has not said so. */
bool catalog_slice_unheard(const struct catalog *c, uint32_t slice);
/* Wall time of the slice's founding; 0: not known. */
int64_t catalog_slice_founded_ms(const struct catalog *c, uint32_t slice);
/* The machines of a slice one after the other; *cursor starts at 0. False at the end. When a
 * machine comes or goes meanwhile others may be missed; catalog_version tells. O(1). */
bool catalog_machine_next(const struct catalog *c, uint32_t slice, uint64_t *cursor,
                          struct catalog_machine *out);
/* The held machines of all slices; *cursor starts at 0, and stays below 2^32. Returns the machine's
 * slice, or 0 at the end. No machine that stays is missed. */
uint32_t catalog_held_next(const struct catalog *c, uint64_t *cursor, struct catalog_machine *out);
/* The machines that are cleaning or down, in the order in which they became so; *cursor starts at
 * 0. Returns the machine's slice, or 0 at the end. The catalog must not change meanwhile. */
uint32_t catalog_care_next(const struct catalog *c, uint32_t *cursor, struct catalog_machine *out);
bool catalog_has_bookings(const struct catalog *c);
/* Moves on whenever a cleaning may have begun to wait for a cleaner. */
uint64_t catalog_cleanings_version(const struct catalog *c);
/* Slices, at most `max`, that have a machine of this name. */
uint32_t catalog_machine_slices(const struct catalog *c, const char *name, uint32_t *out,
                                uint32_t max);
typedef bool catalog_test(const void *user, uint32_t slice, const struct catalog_machine *m);
/* Whether a machine with this address passes the test. */
bool catalog_search_address(const struct catalog *c, const char *address, catalog_test *test,
                            const void *user);
/* The slice of the machine with this name; 0: there is none. Of duplicates, one that is not
 * cordoned is preferred. O(1). */
uint32_t catalog_machine_lookup(const struct catalog *c, const char *name,
                                struct catalog_machine *out);
/* Whether any machine has a label with this key. O(different sets of labels) if none has. */
bool catalog_has_label_key(const struct catalog *c, const char *key);
/* Visits each set of labels, with the number of its machines. */
void catalog_visit_labels(const struct catalog *c,
                          void (*visit)(void *user, const char *labels, uint32_t machines),
                          void *user);
/* False: no machine has a team. Questions without a wish or a spec see only the machines that have
 * none, except for those about sizes. */
bool catalog_may_have_teams(const struct catalog *c);
/* Moves on whenever a machine comes, goes, is cordoned or uncordoned, or a slice goes, or tells
 * another time of founding. */
uint64_t catalog_version(const struct catalog *c);
/* The same, but an event that cordons or uncordons a machine does not count. */
uint64_t catalog_layout_version(const struct catalog *c);

/* Slices with machines in the region that may be placed on, each once, at most out_max (≤
 * CATALOG_CANDIDATES_MAX); those of fresh state first. O(slices there * log machines). */
uint32_t catalog_slices(const struct catalog *c, const char *region, struct catalog_candidate *out,
                        uint32_t out_max);
/* Machines of the i-th region whose slices are not reachable. O(slices there). */
uint32_t catalog_region_unreachable(const struct catalog *c, uint32_t i);
/* Of any region, known or not. O(machines of the region + slices): for refusals only. */
struct catalog_sizes catalog_region_sizes(const struct catalog *c, const char *region,
                                          uint32_t cores, uint64_t memory_bytes);
/* The same of the machines that meet the conditions. */
struct catalog_sizes catalog_matching_sizes(const struct catalog *c, const char *region,
                                            const char *where, uint32_t cores,
                                            uint64_t memory_bytes);
/* The same of the machines that could meet the whole wish if they were empty. */
struct catalog_sizes catalog_wish_sizes(const struct catalog *c, const char *region,
                                        const struct catalog_wish *wish);
/* Its status is operational or degraded. */
bool catalog_region_open(const struct catalog_region *region);
/* Such a region takes no new allocation, even if a launch names it. NULL is fine. */
bool catalog_region_offline(const struct catalog_region *region);
/* The region nearest to this one that is open and where some machine seems to have room for the
 * spec; NULL: none. O(regions + shards). */
const struct catalog_region *catalog_nearest_fit(const struct catalog *c, const char *region,
                                                 uint32_t cores, uint64_t memory_bytes);
/* All such regions, the nearest first, at most `max`; when `region` is not known, in the order in
 * which they were put. */
uint32_t catalog_near(const struct catalog *c, const char *region, uint32_t cores,
                      uint64_t memory_bytes, const struct catalog_region **out, uint32_t max);
/* A region where this slice seems to have room for the spec; NULL: none. O(its regions). */
const struct catalog_region *catalog_slice_fits(const struct catalog *c, uint32_t slice,
                                                uint32_t cores, uint64_t memory_bytes);
/* Up to `count` (≤ CATALOG_CHOICES_MAX) slices that seem to have room for the spec, by random
 * choice among them; those whose owner is suspect or whose state is old only for want of others. */
uint32_t catalog_choose(const struct catalog *c, const char *region, uint32_t cores,
                        uint64_t memory_bytes, struct fly_rng *rng, uint32_t *out, uint32_t count);
/* The same by how much the slices have free on one machine: the one with the most first, or with
 * `least` the one with the least. Among equals `home` is the first, and chance decides of the
 * others. */
uint32_t catalog_choose_best(const struct catalog *c, const char *region, uint32_t cores,
                             uint64_t memory_bytes, bool least, uint32_t home, struct fly_rng *rng,
                             uint32_t *out, uint32_t count);
/* Puts behind the `chosen` slices in `out` the others that have machines in the region and are
 * heard, full or cordoned as they seem. Returns how many `out` has then, at most `max`. */
uint32_t catalog_add_others(const struct catalog *c, const char *region, uint32_t *out,
                            uint32_t chosen, uint32_t max);

/* The best that a region has for the wish. Unreachable machines count as full. */
enum catalog_match catalog_region_match(const struct catalog *c, const char *region,
                                        const struct catalog_wish *wish);
/* Up to `max` (≤ CATALOG_CHOICES_MAX) slices with matching machines, the best first. The first
 * *likely of them seem to have room. */
uint32_t catalog_choose_matching(const struct catalog *c, const char *region,
                                 const struct catalog_wish *wish, struct fly_rng *rng,
                                 uint32_t *out, uint32_t max, uint32_t *likely);

#endif

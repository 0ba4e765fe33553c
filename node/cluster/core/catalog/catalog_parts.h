/*
 * catalog_parts - the insides of a catalog: catalog.c (what is told and read), table.c (machines,
 * shards, sums) and choose.c (what is asked on the way of a launch).
 */
#ifndef FLY_NODE_CLUSTER_CORE_CATALOG_CATALOG_PARTS_H
#define FLY_NODE_CLUSTER_CORE_CATALOG_CATALOG_PARTS_H

#include "node/cluster/core/catalog/catalog.h"
#include "node/cluster/core/catalog/places.h"
#include "proto/base/index.h"
#include "proto/base/rooms_search.h"
#include "proto/model/label_index.h"
#include "proto/model/placing.h"
#include "proto/model/team_sets.h"

/* No machine, shard or slice. */
#define CATALOG_NONE UINT32_MAX

struct machine {
    uint32_t shard; /* CATALOG_NONE: free */
    uint32_t next;  /* of its shard; of the free ones */
    uint32_t prev;
    uint32_t generation; /* snapshot of its slice that last had it */
    uint64_t seq;        /* newest event folded in */
    uint64_t used;       /* the catalog's `uses` when a VM of it last began or ended */
    uint32_t cores;
    uint32_t cores_free;
    uint32_t extra_millicores_free;
    uint32_t label_set; /* 0: it has no labels */
    uint64_t memory_bytes;
    uint64_t memory_free_bytes;
    uint32_t lease_s;
    uint32_t booked_s;
    bool cordoned;
    bool withheld;
    bool has_devices;
    bool has_care;
    bool unsorted;   /* the tree has its former values, or none */
    bool has_copies; /* another slice has a machine of this name */
    bool uncounted;  /* another copy stands for the machine in the regions' sums */
    char name[EVENT_NAME_SIZE];
};

struct listed_care {
    uint32_t next; /* these two: places in `cares`, while the care has a state */
    uint32_t prev;
    struct machine_care care;
};

/* Machines with the same labels share one of these. */
struct label_set {
    uint32_t machines; /* 0: free */
    uint32_t next_free;
    char text[FLY_MACHINE_LABELS_SIZE];
};

/* The machines of one slice in one region; there is none without a machine. */
struct shard {
    uint32_t slice; /* place; CATALOG_NONE: free */
    uint32_t region;
    uint32_t machines; /* first of the list */
    uint32_t count;    /* of them */
    uint32_t counted;  /* of them, in the sums of the region */
    uint32_t withheld; /* of those counted */
    uint32_t region_next, region_prev;
    uint32_t slice_next, slice_prev; /* slice_next: of the free ones too */
};

struct slice {
    uint32_t tag;         /* 0: free */
    uint64_t incarnation; /* of its events; 0: the next event tells */
    struct catalog_slice_state state;
    struct catalog_slice_sums sums;
    uint32_t shards;
    uint32_t generation; /* of its snapshots; 0: none was begun */
};

enum { UNSORTED_MAX = 1024 }; /* bounds the work of one catalog_sort */

/* Plain launches need no order, so changed machines wait here until a question does. */
struct catalog_order {
    struct rooms rooms; /* by shard and free millicores */
    uint32_t unsorted_count;
    uint32_t unsorted[UNSORTED_MAX];
};

struct catalog {
    struct catalog_config config;
    struct catalog_region *regions;
    uint32_t *region_shards; /* first of each region */
    uint32_t region_count;
    struct machine *machines;
    uint32_t machine_places; /* in use end before this */
    uint32_t machine_free;
    struct shard *shards;
    uint32_t shard_places;
    uint32_t shard_free;
    struct slice *slices; /* CATALOG_SLICES_MAX */
    uint32_t slice_places;
    struct index by_tag;
    struct index by_name;
    struct index by_address;      /* of the machines that have one */
    struct label_set *label_sets; /* machines_max + 1; the first is the empty set */
    uint32_t label_set_last;      /* the highest that was ever used */
    uint32_t label_set_free;      /* 0: none */
    struct index by_labels;
    char (*addresses)[FLY_MACHINE_ADDRESS_SIZE]; /* by machine; apart, so that scans stay fast */
    struct devices *devices;                     /* likewise */
    struct listed_care *cares;                   /* by machine + 1; the first heads the list */
    uint64_t cleanings_version;
    uint32_t booked_count; /* machines */
    uint64_t uses;
    struct catalog_order *order;
    struct rooms_search *search;
    struct label_index *label_index; /* of the machines in the tree */
    struct team_sets *team_sets;     /* their sections there */
    uint64_t version;
    uint64_t cordon_events; /* of its steps */
    uint64_t layout;
    uint64_t change_count;
    uint32_t changes[CATALOG_CHANGES_KEPT]; /* a ring of places */
};

static inline void catalog_note_change(struct catalog *c, const struct machine *m)
{
    c->changes[c->change_count++ % CATALOG_CHANGES_KEPT] = (uint32_t)(m - c->machines);
}

struct slice *catalog_slice_find(const struct catalog *c, uint32_t tag);
/* The region's place, or region_count. */
uint32_t catalog_region_place(const struct catalog *c, const char *code);

/* details.c */

void catalog_machine_read(const struct catalog *c, const struct machine *m,
                          struct catalog_machine *out);
uint32_t catalog_hash_name(const struct catalog *c, const char *name);
/* Replaces a machine's labels and address. NULL stands for an empty text. */
void catalog_describe(struct catalog *c, struct machine *m, const char *labels,
                      const char *address);
void catalog_equip(struct catalog *c, struct machine *m, const struct devices *devices);
const struct devices *catalog_devices(const struct catalog *c, const struct machine *m);
/* Never NULL. */
const struct machine_care *catalog_care(const struct catalog *c, const struct machine *m);
/* Its machine_filter_limit. */
uint8_t catalog_machine_limit(const struct catalog *c, const struct machine *m, const char *filter);
uint64_t catalog_machine_rank(const struct catalog *c, const struct machine *m, unsigned order);
bool catalog_machine_matches(const struct catalog *c, const struct machine *m, const char *where);

/* lookup.c */

/* As catalog_machine_describe for a listed machine, without a copy. */
struct placing_machine catalog_machine_facts(const struct catalog *c, const struct machine *m);

/* cares.c */

/* The machine's place in `cares`. */
static inline uint32_t catalog_care_link(const struct catalog *c, const struct machine *m)
{
    return (uint32_t)(m - c->machines) + 1;
}

/* `care` may be NULL. */
void catalog_set_care(struct catalog *c, struct machine *m, const struct machine_care *care);

/* leases.c */

/* Folds in an event of the machine whose seq is right. */
void catalog_fold_lease(struct machine *m, const struct event *e);
/* Precedes a change of the machine that is no event. */
void catalog_doubt_lease(const struct catalog *c, const struct machine *m);

/* table.c */

/* Makes the region's stale_ms true again. */
void catalog_region_refresh(struct catalog *c, uint32_t region);
/* Brings the tree up to date. */
void catalog_sort(const struct catalog *c);
/* Each is a region apart in `rooms`. A closed machine is cordoned or withheld. */
enum catalog_group { GROUP_OPEN, GROUP_CLOSED, GROUP_BOOKED, GROUP_COUNT };
/* A place in `rooms`. */
struct room catalog_room(const struct catalog *c, const struct shard *shard, enum catalog_group of,
                         uint64_t millicores, uint64_t memory_bytes);
struct machine *catalog_machine_find(const struct catalog *c, uint32_t tag, const char *name);
/* The same, added without cores or memory when it is not there, or is in another region. NULL: a
 * table is full, and nothing was changed but for a bare region. */
struct machine *catalog_machine_in(struct catalog *c, struct slice *s, const char *name,
                                   const char *region);
/* Takes a machine's values out of all sums, or puts them in: around every change of them. */
void catalog_count(struct catalog *c, const struct machine *m, bool in);
/* Its values are out of the sums. */
void catalog_machine_drop(struct catalog *c, struct machine *m);
/* Drops the machines of a slice that no snapshot of this generation had; 0: all. */
void catalog_drop_older(struct catalog *c, const struct slice *s, uint32_t generation);

#endif

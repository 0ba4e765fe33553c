/*
 * launching - one launch as a client makes it: mint a key before the first send, try, and try again
 * as outcome.h says. Shell.
 */
#ifndef FLY_CLIENT_LAUNCHING_H
#define FLY_CLIENT_LAUNCHING_H

#include <stdbool.h>
#include <stdint.h>

#include "client/lib/input/keytext.h"
#include "client/lib/session/outcome.h"
#include "client/lib/session/session.h"
#include "fly/v1/line.pb-c.h"
#include "proto/model/key.h"
#include "proto/model/placement.h"
#include "proto/model/region_list.h"

/* Machines that a launch tries in this order. None: the cluster chooses. */
struct launching_candidates {
    char names[REGION_LIST_MAX][FLY_NAME_SIZE];
    size_t count;
};

struct launching_spec {
    const char *region; /* codes as the server writes them, in the order of wish: "SIN,NRT,any" */
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    const char *name; /* "": the server makes one */
    /* What runs there: a packed fly.v1.Workload, the same for each try with a key. Empty: nothing.
     */
    struct fly_bytes workload;
    uint32_t ttl_s;   /* of an allocation: destroyed after so long; 0: never */
    const char *arch; /* of its host; NULL: any */
    enum vm_packing packing;
    const struct launching_candidates *candidates; /* may be NULL */
    const char *labels;                            /* NULL: none, and so is the next one */
    const char *not_with;                          /* on no machine with a VM of these labels */
    const char *where;    /* conditions on the machine's labels; may be NULL */
    uint32_t count;       /* VMs; 0 and 1: one */
    bool partial;         /* of several take fewer, if there is no room for all */
    bool only_if_all_fit; /* as in fly.v1.RunRequest */
    const char *devices;  /* these seven: as in fly.v1.LaunchRequest; the texts may be NULL */
    const char *owner;
    bool whole_machine;
    bool reserves;
    uint32_t lease_s;
    uint64_t holder;
    bool only_existing;
    const char *ticket; /* these four: as in fly.v1.LaunchRequest; the text may be NULL */
    bool newcomer;
    bool urgent;
    int64_t starts_ms; /* these two: as in fly.v1.LaunchRequest */
    int64_t ends_ms;
    bool nested;
    bool take; /* these two: as in fly.v1.LaunchRequest; the text may be NULL */
    const char *moves;
    bool maintenance;
    /* Its further parts. Each only describes machines, and names its VMs. */
    const struct launching_spec *more;
    size_t more_count;
    bool key_given; /* by a person; else `key` is not looked at, … */
    bool key_kept;  /* … unless an earlier try left it without a VM: this one begins with it */
    struct fly_key key;
    int64_t timeout_ms;
    /* Until this time of the boot clock, a generated key whose outcome is unknown is cancelled, so
     * that a waiter outlasts a takeover. 0: it never is. */
    int64_t settle_until_ms;
};

struct launching_result {
    enum outcome_step end; /* OK, NOT_DONE or UNKNOWN */
    bool has_key;          /* false: it ended before a key was minted */
    struct fly_key key;    /* of the last try */
    uint32_t tries;        /* Launch calls made, and what the edge needed beyond one each */
    int64_t elapsed_ms;
    struct rpc_reply reply;               /* owns `launched` */
    const Fly__V1__LaunchReply *launched; /* end OK */
    const Fly__V1__LaunchManyReply *many; /* the same of several VMs: `launched` is NULL then */
    struct failure failure;               /* otherwise, as attempts.h chooses it */
};

/* All of the request but its key. It borrows the spec's texts, and `names` for its candidates. */
void launching_fill_request(const struct launching_spec *spec, char *names[static REGION_LIST_MAX],
                            Fly__V1__LaunchRequest *request);
/* The further parts of a request, which borrow from its spec. */
struct launching_parts {
    Fly__V1__LaunchPart *list[FLY_PARTS_MAX - 1];
    struct {
        Fly__V1__LaunchPart part;
        Fly__V1__LaunchRequest launch;
        char *names[REGION_LIST_MAX];
    } each[FLY_PARTS_MAX - 1];
};
/* Returns how many there are. */
size_t launching_fill_parts(const struct launching_spec *spec, struct launching_parts *out);
/* What a launch asks of the line. It borrows from its spec, and must not be copied. */
struct launching_demand {
    Fly__V1__Demand pb;
    Fly__V1__LaunchRequest launch;
    char *names[REGION_LIST_MAX];
    struct launching_parts parts;
};
void launching_fill_demand(const struct launching_spec *spec, struct launching_demand *out);
/* The VMs of all its parts; at least 1. */
uint32_t launching_count(const struct launching_spec *spec);
/* Runs to an end; a deadline, an interrupt (session.h) and a lost edge are ends too. */
void launching_run(struct session *session, const struct launching_spec *spec,
                   struct launching_result *result);
void launching_result_fini(struct launching_result *result);
/* The VMs of a launch, of one or of several, by their index. NULL follows the last one. */
const Fly__V1__Vm *launching_vm(const struct launching_result *result, size_t index);
bool launching_replayed(const struct launching_result *result);
/* Of a launch that has succeeded: the keys of its conditions that no machine has, or "". */
const char *launching_unknown_keys(const struct launching_result *result);

/* The key by which a launch with this text goes: what older clients made of it, if they launched a
 * VM with that; it is settled for this. Else text->key. Calls nobody unless the text is open.
 * Otherwise than FLY_OK nothing was launched, and `failure` is filled; finish it in every case. */
enum fly_status launching_settle(struct session *session, const struct keytext *text,
                                 int64_t timeout_ms, struct fly_key *key, struct failure *failure);

/* Slices that this launch was at home in before, and that could not do it. */
enum { LAUNCHING_AVOID_MAX = OUTCOME_FRESH_MAX };
struct launching_avoid {
    uint32_t tags[LAUNCHING_AVOID_MAX];
    size_t count;
};

/* A slice for the first wanted region that has one out of what an edge handed out, by chance among
 * those where the VM fits and that are not to be avoided; else where it fits; else any of the
 * region; else any at all, so that the server can say what is wrong. 0: there is none. Where a
 * packing prefers one by what is told of them, chance has no say. Pure. */
uint32_t launching_pick_tag(Fly__V1__RegionTag *const *tags, size_t count,
                            const struct launching_spec *spec, const struct launching_avoid *avoid,
                            struct fly_rng *rng);
/* Whether one of the tags is a slice other than `home` in which the VM fits. Pure. */
bool launching_other_room(Fly__V1__RegionTag *const *tags, size_t count,
                          const struct launching_spec *spec, uint32_t home);

#endif

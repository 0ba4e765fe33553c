/*
 * launch - one launch as the edge drives it: DESIGN 4 as a step machine.
 *
 *            ┌────────────── BUSY, REFUSED: again after a pause ─┐
 *            ▼                                                   │
 *   start ▶ OPEN at home ──VM──▶ OK                              │
 *            │  │  └─ ELSEWHERE ─▶ EARMARK at a candidate ─▶ BIND at home ─▶ COMMIT ─▶ OK (+ Done)
 *            │  └──── BOUND ─────▶ CLOSE there ─ VM ─▶ OK (+ Done)
 *            │                       └ DEAD ─▶ OPEN at home with `replaces`
 *            ├─ VM_ELSEWHERE ▶ DESCRIBE there ─▶ OK
 *            └─ KEY_…, CANCELLED ▶ NOT_DONE
 *
 * Outcomes (4.8): OK · NOT_DONE: nothing was or will be done by this call · UNKNOWN: retry the same
 * key. An Open with commit that was not answered leaves a doubt until the key has its VM, is
 * cancelled, or was bound elsewhere durably; a Bind or Commit of an earmark leaves one until the VM
 * is there or the earmark is DEAD. In doubt, every other end is UNKNOWN. One call is under way at a
 * time; Done and the close of an earmark that is not needed go off the path. A launch whose home
 * cannot be reached for certain, and that left no doubt, ends NOT_DONE after some 50 ms:
 * UNAVAILABLE. Relies on the channel: a call is delivered at most once (it may be late, or lost).
 *
 * A spec with a packing passes over a home that is not the best slice, and comes back to it when no
 * candidate has room. Of several regions the first with room gets the VM: without room in one the
 * machine begins anew, at home, with the next. A doubt outlives that, for a late Open may still
 * make the VM in the one before.
 *
 * A spec that `spreads` passes over the home for the first candidate only. The home comes next if
 * that candidate is full or silent, and first after a dead earmark. One failing slice therefore
 * cannot use up a launch for which the home has room.
 *
 * The spec's words are the caller's: this machine moves them, it does not judge them. Pure.
 */
#ifndef FLY_NODE_PLACEMENT_CORE_LAUNCH_H
#define FLY_NODE_PLACEMENT_CORE_LAUNCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/rng.h"
#include "proto/model/devices.h"
#include "proto/model/placement.h"
#include "proto/model/region_list.h"

enum {
    LAUNCH_CANDIDATES_MAX = 8, /* of each region */
    LAUNCH_TRIES_MAX = 64,     /* calls on the path; past it the launch ends */
    LAUNCH_PAUSE_MS = 5,       /* first pause before the same call again; doubles, with jitter */
    LAUNCH_PAUSE_MAX_MS = 200,
    LAUNCH_CALL_MS = 1000,   /* an answer that takes longer counts as lost */
    LAUNCH_NOT_SENT_MAX = 4, /* Opens in a row that certainly did not leave: home is not there */
};

/* A call that the machine wants made: owner_call to the owner of slice `to`. `cookie` is set by the
 * machine: pass answers back with it. Off the path nobody waits for the answer. */
struct launch_call {
    uint32_t to;
    bool off_path;
    struct owner_call call;
};

/* Why a region did not take it, as far as its owners told. */
struct launch_full {
    uint32_t silent;   /* a candidate that did not say whether it has room; 0: none */
    uint32_t machines; /* … */
    bool fits_empty;   /* … of struct owner_room */
    bool disk_short;
    bool apart;
    bool over_quota;
    bool devices_taken;
    enum host_lack_kind lack;
};

enum launch_end { LAUNCH_RUNNING = 0, LAUNCH_OK, LAUNCH_NOT_DONE, LAUNCH_UNKNOWN };

struct launch_result {
    enum launch_end end;
    enum owner_code code; /* what decided it: OWNER_VM, OWNER_ELSEWHERE (no room), OWNER_KEY_… */
    enum fly_status status; /* of a NOT_DONE by OWNER_REFUSED, or DEADLINE_EXCEEDED */
    const char *text;       /* static; NULL: none */
    uint32_t asked;         /* the slice that got the last call */
    uint32_t blamed;        /* the slice of which `text` speaks */
    bool unanswered;        /* `text` says that this slice was silent, and is not its refusal */
    bool replayed;
    uint32_t tries;
    uint32_t slice; /* where the VM is */
    uint64_t vm_id;
    /* False (VM_ELSEWHERE): `vm` has only what the key proves, and no state unless it is gone. */
    bool has_vm;
    struct vm vm;
    uint32_t more;           /* VMs of the keys behind this one, … */
    const struct vm *others; /* … as the answer that ended it has them: until the next one */
    uint32_t region;         /* the place in the spec of the region that was tried last */
    struct owner_room room;  /* NOT_DONE by OWNER_ELSEWHERE: the widest room that was seen there */
    struct launch_full full[REGION_LIST_MAX]; /* … and what was heard of each region */
};

struct launch_region {
    char code[FLY_REGION_SIZE];
    /* Not empty: only this machine of the slice candidates[0], and the region may occur again.
     * Without a candidate the machine is unknown, and home is asked only about the key. */
    char machine[FLY_NAME_SIZE];
    /* Slices to try after home, in order, by the catalog; home itself is skipped. */
    uint32_t candidates[LAUNCH_CANDIDATES_MAX];
    uint32_t candidate_count;
    uint32_t unlikely_count; /* the last so many of them seem to have no room */
};

/* Why a launch that is to end a VM has none to end. */
enum succession_lack {
    SUCCESSION_FOUND,
    SUCCESSION_UNKNOWN, /* the machine's slice has not answered */
    SUCCESSION_NO_HOLDER,
    SUCCESSION_OWN,
    SUCCESSION_NO_OFFER,
    SUCCESSION_NO_BOOKING,
    SUCCESSION_STARTED,
    SUCCESSION_MAINTENANCE,
};

/* Of a launch that takes or moves `terms.predecessor`. The digest has the machine instead of that
 * VM, which a repetition no longer finds. */
struct launch_succession {
    bool is_asked;
    enum succession_lack lack;
    bool is_within;           /* a move needs no time that its booking did not have */
    int64_t end_ms;           /* wall: a hand-over lasts no longer; 0: any */
    uint32_t counted_until_s; /* not 0: a quota has relied on that end, so no extension counts */
};

struct launch_spec {
    struct fly_key key;
    int64_t allowance_ms; /* for distant owners, on top of LAUNCH_CALL_MS */
    bool spreads; /* nobody chose the key's home for this launch, so the home is not preferred */
    bool
        ranked; /* the likely candidates are in the order of preference, with the home among them */
    bool keyless;   /* the caller sent no key, and the edge generates one */
    bool describes; /* a VM that the key already has in another slice is looked up there */
    char subject[FLY_SUBJECT_SIZE];
    char asked[REGION_LIST_SIZE]; /* the regions as the user named them: for the key's digest */
    struct launch_region regions[REGION_LIST_MAX]; /* in the order of wish */
    uint32_t region_count;
    bool any; /* they are the likeliest of all: for people's words */
    enum call_purpose purpose;
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    char name[FLY_NAME_SIZE];
    uint32_t ttl_s; /* an allocation is destroyed after so long; 0: never */
    char labels[FLY_LABELS_SIZE];
    char not_with[FLY_LABELS_SIZE]; /* on no machine with a VM of these labels */
    char where[FLY_WHERE_SIZE];     /* conditions on the machine's labels */
    uint32_t together; /* VMs that are launched with this one and its next keys; 0: it is alone */
    uint32_t count;    /* … of which as many may be made at once, if home has room; 0: one */
    struct fly_workload workload; /* zero: an allocation */
    char arch[FLY_ARCH_SIZE];     /* of its host; "": any */
    enum vm_packing packing;      /* not NONE: candidates are the best slices, in order */
    bool image;                   /* its program has one: for people's words */
    uint32_t only; /* whose host has its volumes: home is asked about the key alone; 0: any */
    /* Who else has its name, so that `only` is LAUNCH_NOWHERE; "": nobody. */
    char name_of[FLY_SUBJECT_SIZE];
    bool bounded;        /* by a quota, … */
    uint32_t allowed;    /* … to so many new VMs; with none `only` is LAUNCH_NOWHERE */
    uint32_t root_tag;   /* the home of hashed keys */
    bool has_successor;  /* that home has replaced a lost one, whose keys it does not know */
    bool cancel;         /* not a launch: settle this key for good (Cancel instead of Open) */
    int64_t deadline_ms; /* boot clock */
    bool only_existing;  /* home is asked about the key alone. It is not in the digest */
    bool offline;        /* so it is if all the regions are offline */
    struct vm_terms terms;
    uint64_t holder;           /* tells two holders with one key apart */
    char by[FLY_SUBJECT_SIZE]; /* the admin who launches for `subject`; "": the subject does */
    uint64_t parts_hash;       /* stands for all parts of its request; 0: it has only one */
    struct launch_succession succession;
    /* For the edge alone, and not in the digest. */
    struct request_parts *parts; /* NULL: one part. Whoever answers the call frees it */
    uint32_t ahead;              /* earlier waiters that keep it off some or all machines */
    bool quota_saved;            /* one of them is its own user's, and waits for the quota */
    bool keeps_end;              /* the user gave `terms.until_s`, and not a time to live */
    bool plans;                  /* a booking whose machines the edge chooses (group.h) */
    bool was_plain;              /* the line has made it a reservation, to fix its end */
    int64_t probed_ms;           /* not 0: front_line_probe, for a call that arrived then */
    char teams[FLY_TEAMS_SIZE];  /* as in owner_call */
    /* The quota sets these, so they are not in the digest. */
    struct size_limit largest;
    uint32_t max_ttl_s; /* the time of a launch without `ttl_s`; 0: any */
    bool too_long;      /* `allowed` is 0 because of that limit */
    bool uncounted;     /* … or because a slice's use is unknown */
};

/* What the catalog, which counts whole cores, must show free. Its owner decides on a fraction. */
static inline uint32_t launch_cores(const struct launch_spec *spec)
{
    return reservation_is_partial(spec->reservation) ? spec->reservation.millicores / MILLICORES
                                                     : spec->cores;
}

static inline uint64_t launch_memory(const struct launch_spec *spec)
{
    return RESERVED(spec).memory_bytes;
}

/* Whether the machines that may take the VM differ from those that take any VM of its size. */
static inline bool launch_selects(const struct launch_spec *spec)
{
    return spec->where[0] != '\0' || spec->teams[0] != '\0' || vm_terms_select(&spec->terms);
}

/* Whether the launch names its machines. */
static inline bool launch_named(const struct launch_spec *spec)
{
    return spec->regions[0].machine[0] != '\0';
}

/* The slice that wins among equally good ones; 0: chance decides. */
static inline uint32_t launch_preferred_slice(const struct launch_spec *spec, uint32_t root_tag)
{
    return spec->spreads && spec->packing != PACKING_BINPACK ? 0 : key_home(&spec->key, root_tag);
}

/* What tells one launch from another with the same key. */
void launch_digest(const struct launch_spec *spec, struct fly_digest *out);

/* No slice: no VM is made, and one that the key has made already is told. */
#define LAUNCH_NOWHERE UINT32_MAX

enum { LAUNCH_QUEUE_MAX = 4 };

enum launch_step_name {
    LAUNCH_AT_OPEN = 1,
    LAUNCH_AT_EARMARK,
    LAUNCH_AT_BIND,
    LAUNCH_AT_COMMIT,
    LAUNCH_AT_CLOSE,
    LAUNCH_AT_DESCRIBE,
};

/* Caller's memory; fields are private. */
struct launch {
    struct launch_spec spec;
    struct fly_digest digest;
    struct launch_result result;
    enum launch_step_name at;
    uint32_t home;
    uint32_t next_candidate;
    bool home_late;    /* the candidates of this region were asked before home */
    bool waiting;      /* for the answer to `cookie` */
    uint32_t not_sent; /* in a row, at OPEN without doubt */
    bool doubt_open; /* an Open with commit (or a Cancel) left and was not answered, or is another's
                      */
    bool doubt_earmark; /* a Bind or Commit of our earmark left: only VM or DEAD settles it */
    uint64_t first_cookie;
    uint64_t cookie; /* of the last call on the path */
    int64_t due_ms;  /* answer is lost, or pause is over */
    int64_t pause_ms;
    struct earmark_id earmark; /* ours, elsewhere */
    struct earmark_id bound;   /* the one to close */
    struct earmark_id replaces;
    struct fly_rng rng;
    uint32_t queue_count;
    struct launch_call queue[LAUNCH_QUEUE_MAX]; /* last: half of all, and not zeroed at first */
};

/* `first_cookie`: cookies first_cookie, +1, … are this launch's; at most LAUNCH_TRIES_MAX + 8. */
void launch_init(struct launch *l, const struct launch_spec *spec, uint64_t first_cookie,
                 uint64_t seed, int64_t now_ms);
/* Next call to make; false: none now. */
bool launch_next_call(struct launch *l, struct launch_call *out);
/* An answer arrived. Answers to other cookies than the one waited for are ignored. */
void launch_receive(struct launch *l, const struct owner_answer *answer, int64_t now_ms);
/* The call certainly did not reach its owner (no connection, refused before it was sent). */
void launch_not_sent(struct launch *l, uint64_t cookie, int64_t now_ms);
/* The call may have reached it, and no answer will come (connection broken). */
void launch_lost(struct launch *l, uint64_t cookie, int64_t now_ms);
/* Time passed. */
void launch_tick(struct launch *l, int64_t now_ms);
int64_t launch_deadline(const struct launch *l);
/* Home is asked about the key alone: another slice is better, or was drawn by chance. */
bool launch_passes_home(const struct launch *l);
/* It was to bring a host a description (PURPOSE_WORKLOAD), and did. */
bool launch_kept(const struct launch *l);
/* The region that is tried, or was tried last. */
const struct launch_region *launch_region(const struct launch *l);
/* RUNNING until it ended. */
const struct launch_result *launch_result(const struct launch *l);

#endif

/*
 * state - the replicated state of one slice: machines, VMs and key records; a log folded.
 *
 * slice_apply is a pure function of (state, entry): replicas that applied the same entries are
 * equal. Invariants: committed ≤ capacity on each machine at every index (I1); at most one record
 * per (subject, key) (I2 within the slice); seq counts the events emitted, gapless (I5) but for
 * LOSS, which jumps over all that anybody saw of a longer log: no number of an event or a VM is
 * used twice.
 *
 * Life of a record: VM (until destroyed, then its key's last life), BOUND (until DONE, replaced or
 * cancelled), DONE (until RELEASE, then last life), CANCELLED (last life at once). The last life is
 * 15 minutes for minted and 24 h for hashed keys, in slice time; then the record is forgotten, and
 * `purged_mint_s` makes every minted key up to that age KEY_EXPIRED. Only COMMAND_CLOCK lowers
 * it, when it lies over a day ahead.
 *
 * How much there may be of them: a number of records, or once the log says so (COMMAND_MEMORY) the
 * memory that they take. From then on the newest `whole_max` of the minted keys in their last life
 * stay whole; of the older ones only a brief record is left, which answers a late retry.
 *
 * What runs in a VM: its record says what is wanted (run, stop) and in which turn; a new want is a
 * new turn. The state follows from the want and what the agent saw in that turn. Anything that was
 * seen earlier changes nothing, and nothing changes a destroyed VM.
 *
 * Records are packed (record.h, finished.h) and opened when they are asked for. They and the
 * machines live in reference-counted chunks: a view for a snapshot costs a copy of the chunk
 * tables; a chunk that is still in a view is copied before its next change. Memory is one block
 * that the caller gives, sized by slice_state_size. Pure: no clock, no heap.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_STATE_H
#define FLY_NODE_SLICE_CORE_STATE_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/slice/core/base/entry.h"
#include "node/slice/core/queue/work.h"
#include "proto/base/status.h"
#include "proto/events/event.h"
#include "proto/model/key.h"

struct slice_state;

#define SLICE_NONE UINT32_MAX /* no slot */

enum { SLICE_OPEN_MAX = 4, SLICE_ADDITIONS_MAX = 9 };

/* The memory of one replica; at least what the slice was founded with. */
struct slice_config {
    uint32_t machines_max; /* 1..SLICE_MACHINES_MAX */
    uint32_t records_max;  /* VMs and keys together, 16..2^24: what a slice is founded with */
    uint64_t memory_max;   /* what COMMAND_MEMORY may allow, ..SLICE_MEMORY_MAX; 0: nothing */
    uint32_t jobs_max;     /* in its queues, WORK_JOBS_MIN..WORK_JOBS_MAX; 0: it can have none */
    uint64_t hash_seed;    /* guards the tables against chosen keys; changes no result */
};

struct slice_machine {
    char name[FLY_NAME_SIZE]; /* empty: the slot is free */
    char region[FLY_REGION_SIZE];
    uint32_t cores;
    uint32_t cores_used; /* `millicores_used`, rounded up */
    uint32_t millicores_used;
    uint64_t memory_bytes;
    uint64_t memory_used_bytes;
    uint32_t vm_count;  /* with its cleanings, which keep it in its slice just as VMs do */
    uint32_t cleanings; /* cleanings.h */
    uint32_t clean_s;   /* how long one may take; 0: it gets none */
    uint32_t leases;    /* its held VMs */
    uint32_t bookings;  /* calendar.h */
    uint32_t booked_s;  /* the start of the first one that is not missed; 0: there is none */
    /* The longest lease that events have told of since it last had none. A snapshot keeps only what
     * is left of each lease, so replicas may differ in this, and no result of apply depends on it.
     */
    uint32_t lease_s;
    bool cordoned; /* gets no new VM; what it has stays */
    bool whole;    /* its one VM has all of it: everything counts as used, also after a resize */
    bool has_devices;
    bool down;   /* it has failed a check, and takes no VM */
    bool soiled; /* a reservation has ended since its last whole cleaning */
    bool sealed; /* the slice had no room for a share's cleaning, so it takes no VM until then */
    /* The last event of one of its VMs or of its care. A snapshot lacks it, so no result of apply
     * depends on it. */
    uint64_t used_seq;
};

/* Whether it may leave its slice. */
static inline bool machine_is_unused(const struct slice_machine *m)
{
    return m->vm_count == 0 && m->bookings == 0;
}

/* How an allocation has its place, beyond its size. All zero for an ordinary one. */
struct vm_tenure {
    bool whole;
    bool reserved;
    bool fixed_end;                    /* nothing moves its end later */
    bool held;                         /* the record's `ends_ms` is the end of its lease */
    uint32_t extended_s;               /* the time of its last extension; 0: it has had none */
    int64_t announced_ms;              /* slice time of the last extension that had an event */
    int64_t limit_ms;                  /* held: slice time beyond which no renewal reaches; or 0 */
    char revoked_by[FLY_SUBJECT_SIZE]; /* who has destroyed it, if it is held or has a reason */
    struct devices devices;            /* until it is destroyed; none for a whole machine */
    /* Of a booking, on the wall clock. `until_s` is 0 once it has started. */
    uint32_t starts_s;
    uint32_t until_s;
    bool missed;
    bool maintenance;
    /* Never of a held VM: its latest end before it was shortened for being idle, in slice time.
     * INT64_MAX: it had none; 0: it was not. */
    int64_t former_end_ms;
    struct vm_access access;
    /* Its remarks: */
    char end_reason[FLY_NOTE_SIZE];
    uint64_t additions[SLICE_ADDITIONS_MAX]; /* of its last PROLONGs, newest first; then zeros */
};

static inline bool vm_tenure_has_remarks(const struct vm_tenure *tenure)
{
    return tenure->end_reason[0] != '\0' || tenure->additions[0] != 0;
}

static inline bool vm_tenure_given(const struct vm_tenure *tenure)
{
    return tenure->reserved || tenure->announced_ms != 0 || vm_tenure_has_remarks(tenure);
}

enum record_kind { RECORD_FREE = 0, RECORD_VM, RECORD_BOUND, RECORD_DONE, RECORD_CANCELLED };

/* Where a VM's name is from: its launch, its id, or its number alone (version 1 of the log). */
enum record_named { NAMED_BY_USER = 0, NAMED_BY_ID, NAMED_BY_NUMBER };

/* One (subject, key) and what came of it. */
struct slice_record {
    enum record_kind kind;
    bool brief; /* no more is known than key, subject, VM, and the beginning of the digest */
    struct fly_key key;
    char subject[FLY_SUBJECT_SIZE];
    struct fly_digest digest; /* VM BOUND DONE */
    struct earmark_id
        earmark;         /* VM: the earmark it fulfilled; BOUND, DONE: the earmark elsewhere */
    uint32_t generation; /* BOUND: how often the key was bound */
    uint64_t vm;         /* VM, DONE: VM id */
    /* VM only */
    uint64_t number; /* creation number, 1.. */
    enum record_named named;
    char name[FLY_NAME_SIZE];
    char labels[FLY_LABELS_SIZE];
    struct vm_conditions conditions; /* until it is destroyed */
    uint32_t machine;                /* slot; SLICE_NONE: it is destroyed */
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    enum vm_state state;
    struct fly_workload workload; /* zero: an allocation, and so are the next three */
    enum vm_want want;            /* RUN or STOP */
    uint32_t turn;                /* 1.. */
    struct vm_seen seen;
    char machine_name[FLY_NAME_SIZE];
    char region[FLY_REGION_SIZE];
    int64_t ends_ms;    /* slice time at which its time is up; 0: never, or it is destroyed */
    int64_t created_ms; /* wall; BOUND, DONE: slice time of the bind */
    int64_t destroyed_ms;
    uint64_t seq; /* event of its last change */
    struct vm_tenure tenure;
    /* last life */
    int64_t expires_ms; /* slice time; 0: lives */
};

/* The slice time that extensions move: of a held VM its limit. 0: it has none. */
static inline int64_t slice_record_end(const struct slice_record *r)
{
    return r->tenure.held ? r->tenure.limit_ms : r->ends_ms;
}

/* Whether a fixed end forbids this one. */
static inline bool slice_record_must_end_before(const struct slice_record *r, int64_t end_ms)
{
    return r->tenure.fixed_end && end_ms > slice_record_end(r) && end_ms > r->tenure.former_end_ms;
}

/* What became of one command. */
enum slice_code {
    SLICE_OK = 0,   /* done now */
    SLICE_REPLAYED, /* it was so already: LAUNCH of a key that has its VM, DESTROY of a dead VM; or
                     * it came too late: WANT, OBSERVE */
    SLICE_BOUND,    /* key is bound to `earmark` elsewhere */
    SLICE_DONE_ELSEWHERE, /* key became VM `vm` in the slice of `earmark` */
    SLICE_CANCELLED,      /* key was cancelled */
    SLICE_KEY_REUSED,     /* other spec */
    SLICE_KEY_EXPIRED,
    SLICE_KEY_FUTURE,
    SLICE_NO_ROOM, /* the machine cannot hold it (now) */
    SLICE_TABLE_FULL,
    SLICE_NOT_FOUND,
    SLICE_EXISTS, /* machine name is taken */
    SLICE_IN_USE, /* machine has VMs, more is committed than it would have, or it is booked */
    SLICE_STALE,  /* batch of an earlier leader, or FOUND twice */
};

struct slice_result {
    enum slice_code code;
    uint32_t record;      /* slot of the key's or VM's record; SLICE_NONE */
    uint32_t event;       /* index into effects.events; SLICE_NONE */
    uint32_t machine;     /* slot of one that changed, or on which something did; SLICE_NONE */
    uint32_t predecessor; /* slot of the record that a launch has ended; SLICE_NONE */
};

struct slice_effects {
    struct batch_head head;
    uint32_t result_count; /* one per command, in order */
    struct slice_result results[SLICE_BATCH_COMMANDS_MAX];
    enum command_type types[SLICE_BATCH_COMMANDS_MAX];
    uint32_t event_count;
    struct event events[2 * SLICE_BATCH_COMMANDS_MAX]; /* a launch with a predecessor has two */
};

/* Counters of the whole state, all kept by apply. */
struct slice_totals {
    uint32_t tag; /* 0: not founded */
    uint64_t incarnation;
    int64_t founded_ms; /* wall clock of FOUND; 0: before nodes remembered it, so older than any */
    uint32_t machines_max; /* from FOUND: a replica may have more memory, never more room */
    uint32_t records_max;
    uint64_t seq;         /* last event emitted */
    uint64_t vms_created; /* highest creation number */
    uint64_t memory_max;  /* from the last MEMORY; 0: records_max counts */
    uint32_t whole_max;   /* likewise: keys in their last life that stay whole */
    bool series;          /* the log said SERIES */
    bool conditions;      /* the log has stored a machine's details or a VM's conditions */
    bool sharing;         /* likewise a machine's devices or a VM's tenure */
    bool remarks;         /* likewise the remarks of a tenure */
    bool tending;         /* likewise the care of a machine */
    bool dated;           /* likewise a booking or a fixed end */
    bool extras;          /* likewise what only SNAPSHOT_EXTRAS has of a tenure */
    uint32_t share_cleanings;
    uint32_t bookings;
    uint32_t machines;
    uint32_t records;     /* whole ones */
    uint32_t finished;    /* brief ones; a series is one */
    uint32_t vms_started; /* neither destroyed nor booked */
    uint32_t labelled;    /* VMs with labels, destroyed ones too */
    uint64_t term;        /* of the last LEAD */
    uint64_t boot;        /* of the last LEAD */
    int64_t slice_ms;     /* of the last entry */
    int64_t wall_ms;
    uint64_t lost[SLICE_LOST_MAX]; /* other incarnations of this tag that were given up; 0: none */
    int64_t lost_ms;               /* slice time of the last LOSS; 0: never */
    uint32_t purged_mint_s; /* minted keys up to here were forgotten, or too old when cancelled */
};

/* VMs that are not destroyed, and what they reserve. */
struct slice_use {
    uint64_t vms;
    uint64_t millicores;
    uint64_t memory_bytes;
};

/* A booking that is not missed, or a running VM with an end. Times are on the wall clock. */
struct slice_stay {
    uint64_t vm;
    uint32_t slot;
    uint32_t machine;
    struct reservation amount;
    int64_t from_ms;
    int64_t until_ms;
    bool booked;
    bool open_ended; /* a held command without a total time; `until_ms` is the end of its lease */
};

/* Whether COMMAND_CLOCK would discard a time that lies over a day ahead of this wall clock. */
bool slice_is_ahead(const struct slice_state *s, int64_t wall_ms);

/* Those of one subject. O(1). */
struct slice_use slice_use_of(const struct slice_state *s, const char *subject);
/* Adds the subject's devices of the kinds that `counts` has. O(its VMs with devices, or whole). */
void slice_count_devices(const struct slice_state *s, const char *subject,
                         struct device_counts *counts);
/* The same for the living VM in this slot. */
void slice_count_devices_at(const struct slice_state *s, uint32_t slot,
                            struct device_counts *counts);
/* Whether the subject has a booking that is not missed. O(1). */
bool slice_has_bookings_of(const struct slice_state *s, const char *subject);
/* Walks the subject's stays, bookings first. `stay` begins as zero. False: none is left. */
bool slice_next_stay(const struct slice_state *s, const char *subject, struct slice_stay *stay);
/* Walks the subjects that have VMs. `at` begins as 0. False: there is no further one. */
bool slice_next_subject(const struct slice_state *s, uint32_t *at,
                        char out[static FLY_SUBJECT_SIZE]);

/* Of a VM; "": none, and of what is no VM. Cheaper than the record. */
void slice_vm_labels(const struct slice_state *s, uint32_t slot, char out[static FLY_LABELS_SIZE]);

/* Bytes that slice_state_init needs; views need as many chunks again, which is counted in. */
size_t slice_state_size(const struct slice_config *config);
/* memory: slice_state_size bytes, aligned to 16, zeroed (fresh from mmap or calloc: untouched pages
 * cost nothing); lent until the state is forgotten. */
struct slice_state *slice_state_init(void *memory, const struct slice_config *config);

/* Applies one entry. DATA_LOSS, UNIMPLEMENTED: not a valid entry; the state is unchanged and the
 * replica must stop. RESOURCE_EXHAUSTED: founded for more than this config. `out` is written whole.
 * O(commands) hash steps. */
enum fly_status slice_apply(struct slice_state *s, const uint8_t *data, size_t size,
                            struct slice_effects *out, struct fly_error *error);

const struct slice_totals *slice_totals(const struct slice_state *s);
/* Its queues of jobs. */
const struct work *slice_work(const struct slice_state *s);
/* Slots in use end before these. */
uint32_t slice_machine_slots(const struct slice_state *s);
uint32_t slice_record_slots(const struct slice_state *s);
/* Borrowed until the next apply; the name is empty in free slots. */
const struct slice_machine *slice_machine_at(const struct slice_state *s, uint32_t slot);
/* Borrowed likewise, and never NULL. */
const struct machine_details *slice_machine_details(const struct slice_state *s, uint32_t slot);
/* With the free numbers: none while a VM has the whole machine. */
void slice_machine_devices(const struct slice_state *s, uint32_t slot, struct devices *out);
/* Borrowed until the next apply, or until SLICE_OPEN_MAX others were asked for. FREE in free slots.
 */
const struct slice_record *slice_record_at(const struct slice_state *s, uint32_t slot);
/* SLICE_NONE when there is none. O(1) expected. Brief records have slots too, behind all others. */
uint32_t slice_record_find(const struct slice_state *s, const char *subject,
                           const struct fly_key *key);
/* This key is about to be looked for: memory is asked for its place meanwhile. */
void slice_record_prefetch(const struct slice_state *s, const struct fly_key *key);
uint32_t slice_vm_find(const struct slice_state *s, uint64_t vm);
uint32_t slice_machine_find(const struct slice_state *s, const char *name);
/* Whether a VM that runs something, or did, is in this slot; cheaper than to open it. */
bool slice_vm_runs(const struct slice_state *s, uint32_t slot);
/* When the time of the VM in this slot is up, as `ends_ms`; cheaper than to open it. */
int64_t slice_vm_ends(const struct slice_state *s, uint32_t slot);
/* The machine of the living VM in this slot, or else SLICE_NONE; likewise. */
uint32_t slice_vm_machine(const struct slice_state *s, uint32_t slot);
/* Of the VM that is in this slot; likewise. */
uint64_t slice_vm_id(const struct slice_state *s, uint32_t slot);
/* Whether that VM is the subject's; likewise. */
bool slice_vm_is_of(const struct slice_state *s, uint32_t slot, const char *subject);
/* Slots that there can be, brief records aside. */
uint32_t slice_records_max(const struct slice_config *config);
/* Whether the record's launch was of this spec. */
bool slice_same_spec(const struct slice_record *r, const struct fly_digest *digest);
/* Memory that VMs and keys take, as `memory_max` counts it. */
uint64_t slice_memory_used(const struct slice_state *s);
/* The memory_max without which the last entry or snapshot was RESOURCE_EXHAUSTED; 0: none was. */
uint64_t slice_memory_wanted(const struct slice_state *s);
/* OK, KEY_EXPIRED or KEY_FUTURE for a key that has no record, at this wall time. */
enum slice_code slice_key_age(const struct slice_state *s, const struct fly_key *key,
                              int64_t wall_ms);

/* Whether a WANT or OBSERVE of this VM changes it. False: it is so already, the VM is destroyed, or
 * the sender did not know of its last turn (OBSERVE: last change). */
bool slice_vm_moves(const struct slice_record *r, const struct command *c);

/* A BOUND record of before a LOSS: a later bind of its key may be what was lost. That its earmark
 * is dead proves nothing then; it can become DONE or CANCELLED, never anything new. */
bool slice_bind_doubtful(const struct slice_state *s, const struct slice_record *r);

/* An immutable picture of now. One at a time (NULL while another is held). O(chunks). */
struct slice_view;
struct slice_view *slice_view_take(struct slice_state *s);
void slice_view_drop(struct slice_state *s, struct slice_view *view);

#endif

/*
 * placement - the calls between an edge and the owner of a slice, and their answers, as plain C.
 *
 * DESIGN 4 in types: Open, Commit, Earmark, Bind, Close, Done and what may be answered.
 * node/slice/core decides them, node/placement/core drives them, neither knows the other's insides.
 * Pure.
 */
#ifndef FLY_WIRE_PLACEMENT_H
#define FLY_WIRE_PLACEMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/reservation.h"
#include "proto/base/status.h"
#include "proto/model/key.h"

enum {
    FLY_NAME_SIZE = 64,    /* with the NUL, as EVENT_NAME_SIZE */
    FLY_REGION_SIZE = 16,  /* with the NUL */
    FLY_SUBJECT_SIZE = 64, /* with the NUL */
    FLY_ARCH_SIZE = 16,    /* with the NUL */
    FLY_LABELS_SIZE = 64,  /* with the NUL; commas between them */
    FLY_NAMED_MAX = 78,    /* a VM's name and labels together */
};

/* These sizes include the NUL. */
enum {
    FLY_MACHINE_LABELS_SIZE = 256,
    FLY_MACHINE_ADDRESS_SIZE = 128,
    FLY_WHERE_SIZE = 128,
    FLY_TEAMS_SIZE = 208,
    FLY_GUESTS_SIZE = 159,
};

/* What a machine's row says besides its name, region and size. */
struct machine_details {
    char labels[FLY_MACHINE_LABELS_SIZE]; /* "gpu=a100,ssd", behind its teams (teams.h) */
    char address[FLY_MACHINE_ADDRESS_SIZE];
};

/* What a launch has asked of its machine. A drain asks the same of the next machine. */
struct vm_conditions {
    char where[FLY_WHERE_SIZE]; /* "gpu,rack!=3" */
    char not_with[FLY_LABELS_SIZE];
};

enum {
    FLY_DEVICE_KINDS_MAX = 6,
    FLY_DEVICE_KIND_SIZE = 16, /* with the NUL */
    FLY_NOTE_SIZE = 201,       /* likewise */
    FLY_LEASE_MAX_S = 24 * 3600,
    FLY_PARTS_MAX = 8,      /* of one request */
    FLY_PARTS_VMS_MAX = 64, /* of a request with several parts */
};

struct device_kind {
    char name[FLY_DEVICE_KIND_SIZE];
    uint32_t count;   /* 0: the entry is unused */
    uint64_t numbers; /* a bit for each */
    uint64_t gaps;    /* the numbers that a machine's row leaves out, below its highest */
};

/* devices.h describes them. */
struct devices {
    struct device_kind kinds[FLY_DEVICE_KINDS_MAX];
};

/* What a launch of an allocation may ask for besides a size. */
struct vm_terms {
    bool whole;         /* a listed machine for itself; the launch then has no size */
    bool reserved;      /* a drain leaves it. The other terms imply this */
    bool fixed_end;     /* it passes a waiter, so nothing moves its end later */
    uint8_t calendar;   /* of a booking: enum booking_calendar */
    uint32_t lease_s;   /* not 0: it is held, and ends unless its holder renews it */
    uint32_t waited_ms; /* in the line. It is no wish: only the first event has it */
    uint32_t starts_s;  /* wall; not 0: it is a booking (booking.h) */
    uint32_t until_s;   /* wall; not 0: its end, which `ttl_s` then only approximates */
    /* Not 0: the launch ends this VM of its machine in the same step. A booking moves it, and any
     * other launch takes its offer. */
    uint64_t predecessor;
    struct devices devices;
};

/* Devices by kind, as a quota limits or counts them (quota.h). Here a count may be 0. */
struct device_counts {
    uint32_t kind_count;
    struct device_count {
        char name[FLY_DEVICE_KIND_SIZE];
        uint32_t count;
    } kinds[FLY_DEVICE_KINDS_MAX];
};

/* The largest whole machine that a user's quota allows. 0: any. */
struct size_limit {
    uint64_t millicores;
    uint64_t memory_bytes;
    struct device_counts devices;
};

/* Whether the text is one line of UTF-8 without control characters, and fits FLY_NOTE_SIZE.
 * Logs and events are read by this rule, so it must not become stricter. */
bool note_ok(const char *text);

/* A reservation at one leader: never reused. `slice` 0 means none. */
struct earmark_id {
    uint32_t slice; /* tag */
    uint64_t term;
    uint64_t boot; /* random per start of the owner */
    uint64_t counter;
};

bool earmark_equal(const struct earmark_id *a, const struct earmark_id *b);

/* Values equal fly.v1.VmState. An allocation is STARTED until it is DESTROYED. */
enum vm_state {
    VM_CREATING = 1,
    VM_STARTED = 2, /* runs, and was healthy once if somebody asks for its health */
    VM_STOPPING = 3,
    VM_STOPPED = 4, /* ended as wanted, or by itself and well */
    VM_DESTROYED = 6,
    VM_FAILED = 7, /* ended otherwise, and is not started again */
    VM_BOOKED = 8, /* a booking before its start */
};

/* What is wanted of a VM that runs a workload; 0 for an allocation. Values equal fly.v1.VmWant. */
enum vm_want {
    VM_WANT_RUN = 1,
    VM_WANT_STOP = 2,
    VM_WANT_RESTART = 3, /* only asked for: it becomes RUN, even where that was wanted already */
};

/* What an agent saw of a VM in its present turn. */
struct vm_seen {
    uint32_t restarts;
    uint16_t port;     /* on its host; 0: none */
    uint8_t exit_code; /* of its last end */
    uint8_t signal;    /* that ended it; 0: none */
    uint8_t reason;    /* fly.v1.VmReason */
    bool healthy;
};

bool vm_seen_equal(const struct vm_seen *a, const struct vm_seen *b);
/* As the log has it, and an agent's messages. */
void vm_seen_put(struct fly_writer *w, const struct vm_seen *seen);
void vm_seen_get(struct fly_reader *r, struct vm_seen *out);
/* Whether an agent may see `state` of a VM of which `want` (RUN or STOP) is wanted. */
bool vm_state_follows(enum vm_want want, enum vm_state state);

/* Who else may use a reservation, until it ends. */
struct vm_access {
    char guests[FLY_GUESTS_SIZE];      /* guests.h */
    char offered_to[FLY_SUBJECT_SIZE]; /* who may take it over; "": nobody */
    uint64_t continues;                /* after hand-overs: the first reservation */
};

/* Values equal fly.v1.AccessChange. */
enum access_change {
    ACCESS_ALLOWED = 1,
    ACCESS_DISALLOWED,
    ACCESS_OFFERED,
    ACCESS_WITHDRAWN,
    ACCESS_TAKEN, /* only in events */
};

/* A VM as an owner tells it. */
struct vm {
    uint64_t id; /* vmid.h */
    uint64_t number;
    char name[FLY_NAME_SIZE];
    char region[FLY_REGION_SIZE];
    char machine[FLY_NAME_SIZE];
    char subject[FLY_SUBJECT_SIZE];
    char labels[FLY_LABELS_SIZE]; /* "db,prod" */
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    enum vm_state state;
    struct fly_workload workload; /* zero: an allocation, and so are the next three */
    enum vm_want want;
    uint32_t turn; /* grows with each want; what was seen belongs to one turn */
    struct vm_seen seen;
    uint64_t seq;    /* event of its last change */
    int64_t ends_ms; /* wall, as the last entry had it: when its time is up; 0: never */
    struct fly_key key;
    int64_t created_ms; /* wall */
    int64_t destroyed_ms;
    struct vm_conditions conditions;
    char machine_address[FLY_MACHINE_ADDRESS_SIZE];
    char machine_labels[FLY_MACHINE_LABELS_SIZE]; /* only of a reservation */
    bool whole;
    bool reserved;
    bool fixed_end;
    bool held;                         /* `ends_ms` is then the end of its lease */
    int64_t limit_ms;                  /* held: wall time beyond which no renewal reaches; or 0 */
    char revoked_by[FLY_SUBJECT_SIZE]; /* who has destroyed it, if it is held or has a reason */
    char end_reason[FLY_NOTE_SIZE];
    struct devices devices;
    uint32_t starts_s; /* wall, of a booking */
    bool missed;
    bool maintenance;
    int64_t former_end_ms; /* wall, or STAY_ENDLESS: before it was shortened for being idle; or 0 */
    struct vm_access access;
};

/* A key at home here whose VM is elsewhere, or may be. */
struct key_away {
    struct fly_key key;
    char subject[FLY_SUBJECT_SIZE];
    struct earmark_id earmark;
    uint64_t vm;      /* what the earmark became; 0: bound, not known here */
    int64_t since_ms; /* slice time of the bind */
};

/* Why a host with room does not take a workload. The later ones are nearer to taking it. */
enum host_lack_kind {
    HOST_LACKS_NOTHING,
    HOST_LACKS_ARCH, /* it is of another architecture */
    HOST_LACKS_PROGRAM,
    HOST_LACKS_MEMORY, /* it is the machine's, but other programs use it */
    HOST_LACKS_VOLUME, /* another VM has it */
    HOST_LACKS_ACCESS, /* its configuration does not allow the host access; `what`: the setting */
};

#define HOST_LACKS_RELEASE "its release" /* as `what`: the host does not store the release */

struct host_lack {
    enum host_lack_kind kind;
    char machine[FLY_NAME_SIZE];
    char what[FLY_NAME_SIZE]; /* PROGRAM: that it lacks; ARCH: that it has; VOLUME: the VM */
    uint64_t memory_bytes;    /* MEMORY: of the machine */
    uint64_t memory_free_bytes;
    bool others; /* further hosts lack something too */
};

/* Which of the machines with room a VM gets. Values equal fly.v1.Packing. */
enum vm_packing {
    PACKING_NONE = 0, /* one with the most free cores, of any slice with room */
    PACKING_SPREAD,   /* the same, of the slice that has the most */
    PACKING_BINPACK,  /* one with the least free cores */
};

/* Whether the machine with the fewest free cores wins. A whole one is no larger than it must be. */
static inline bool packing_takes_least(enum vm_packing packing, bool whole)
{
    return packing == PACKING_BINPACK || (whole && packing == PACKING_NONE);
}

/* Whether words make labels: of letters, digits and ._=/:-, each once, commas between them. */
bool labels_ok(const char *text);

enum owner_machine_change {
    OWNER_MACHINE_ADD = 1,
    OWNER_MACHINE_RESIZE, /* refused below what is committed */
    OWNER_MACHINE_REMOVE, /* refused with VMs */
    /* Gets no new VM; what was promised of it goes on. */
    OWNER_MACHINE_CORDON,
    OWNER_MACHINE_UNCORDON,
    OWNER_MACHINE_ADD_CORDONED, /* both in one entry of the log, so that no VM comes between */
    OWNER_MACHINE_DESCRIBE,     /* replaces its labels and its address */
    OWNER_MACHINE_EQUIP,        /* replaces its devices; refused if a held one would go */
    OWNER_MACHINE_CARE,         /* the call's `care`; `replayed`: it has changed nothing */
};

enum owner_call_kind {
    OWNER_OPEN = 1, /* at home: host it (with `commit`: and commit at once), or say who does */
    OWNER_COMMIT,   /* earmark -> VM */
    OWNER_EARMARK,  /* not at home: reserve */
    OWNER_BIND,     /* at home: the key belongs to `earmark` elsewhere from now on */
    OWNER_CLOSE,    /* end an earmark for ever, or tell the VM that it became */
    OWNER_DONE,     /* at home: the bound earmark became `vm` */
    OWNER_CANCEL,   /* at home: nothing will ever come of this key */
    OWNER_DESTROY,
    OWNER_RELEASE, /* at home: the VM elsewhere is gone */
    /* The slice's own node only: */
    OWNER_MACHINE, /* inventory, see `machine_change` */
    OWNER_LOSS,    /* what others saw of this log and is not here is given up; ends a quarantine */
    /* Of VMs with a workload. The answer tells the VM; `replayed`: this call changed nothing. */
    OWNER_WANT,    /* start, stop, restart */
    OWNER_OBSERVE, /* the agent saw it change */
    /* Of allocations. The answer tells the VM, also one that is revoked or destroyed. */
    OWNER_EXTEND, /* it ends `ttl_s` from now */
    OWNER_RENEW,  /* its lease lasts `terms.lease_s` from now */
    OWNER_ACCESS, /* the change `access` for the user `name` */
};

/* What an OPEN or an EARMARK is for. Only the first makes a VM, and learns of the slice's room. */
enum call_purpose {
    PURPOSE_VM,
    PURPOSE_KEY,      /* asks only what the key has become */
    PURPOSE_WORKLOAD, /* brings the host a description to keep; ELSEWHERE tells what it lacks */
};

/* Of an EXTEND that never moves the end later. */
enum shortening {
    SHORTENS_NOT,
    SHORTENS_FOR_ADMIN, /* with the call's `note` */
    SHORTENS_IDLE,      /* `ttl_s` is the grace, and the owner may undo it */
};

struct care_step;

struct owner_call {
    enum owner_call_kind kind;
    enum call_purpose purpose;
    uint64_t cookie; /* comes back in the answer; the caller's own */
    struct fly_key key;
    char subject[FLY_SUBJECT_SIZE];
    struct fly_digest digest;
    bool commit;    /* OPEN */
    uint32_t count; /* OPEN with `commit`, of an allocation: so many VMs, or the first of them
                     * for which there is room. 0: one */
    struct earmark_id earmark; /* COMMIT BIND CLOSE DONE */
    struct earmark_id
        replaces; /* OPEN BIND CANCEL: bound earmark that Close proved dead; slice 0: none */
    uint64_t vm;  /* DONE DESTROY RELEASE WANT OBSERVE */
    char region[FLY_REGION_SIZE]; /* OPEN EARMARK; MACHINE add */
    uint32_t cores;               /* OPEN EARMARK; MACHINE */
    uint64_t memory_bytes;
    struct reservation reservation; /* OPEN EARMARK */
    char name[FLY_NAME_SIZE];       /* OPEN EARMARK: VM's, may be empty; MACHINE: the machine's */
    char arch[FLY_ARCH_SIZE];       /* OPEN EARMARK: of the host, for a workload; "": any */
    uint32_t ttl_s;                 /* OPEN EARMARK: an allocation's time; 0: none */
    char labels[FLY_LABELS_SIZE];   /* OPEN EARMARK: VM's */
    char not_with[FLY_LABELS_SIZE]; /* OPEN EARMARK: on no machine with a VM of these labels */
    char machine[FLY_NAME_SIZE];    /* OPEN EARMARK: only on this machine; "": the owner chooses */
    enum vm_packing packing;        /* OPEN EARMARK */
    struct fly_workload workload;   /* OPEN EARMARK: only the host takes it; zero: an allocation */
    struct fly_bytes description;   /* its packed bytes, borrowed: for the host's agent */
    struct fly_bytes env;           /* its variables, sealed (env.h), borrowed likewise */
    bool succeeds;       /* OPEN EARMARK COMMIT: without a user or a description; the host runs the
                          * release       that the labels name (failover.h) */
    bool folder_missing; /* the host lacks its folder: nothing new is made there */
    bool disk_short;     /* … or free disk */
    struct host_lack lack;       /* … or that */
    enum fly_status host_status; /* other than OK: the host cannot take it now, as … */
    const char *host_text;       /* … this says: static */
    enum owner_machine_change machine_change; /* MACHINE */
    uint64_t incarnation;                     /* LOSS: standing_loss() */
    uint64_t seq;        /* LOSS; OBSERVE: the VM's, as the agent knew it: a later one stays */
    enum vm_want want;   /* WANT */
    uint32_t turn;       /* OBSERVE: in which it was seen; WANT: that the caller knew, 0: any */
    enum vm_state state; /* OBSERVE */
    struct vm_seen seen; /* OBSERVE */
    char where[FLY_WHERE_SIZE];            /* OPEN EARMARK: conditions on the machine's labels */
    const struct machine_details *details; /* MACHINE add and describe; borrowed, may be NULL */
    const struct care_step *care;          /* MACHINE add and care; likewise */
    struct vm_terms terms;      /* OPEN EARMARK RENEW; MACHINE add and equip: the row's devices */
    struct size_limit largest;  /* OPEN EARMARK of a whole machine */
    char teams[FLY_TEAMS_SIZE]; /* OPEN EARMARK: those of `subject`, or TEAMS_ALL */
    char by[FLY_SUBJECT_SIZE];  /* the admin who launches for `subject`; "": the subject does */
    uint32_t max_ttl_s;         /* EXTEND: the longest life that the quota allows; 0: any */
    bool releases;              /* DESTROY of a held VM: its holder has stopped */
    bool time_is_up;            /* with `releases`: it has stopped because the total time ends */
    const char *note;           /* MACHINE cordon, DESTROY: why; borrowed, may be NULL */
    bool keeps_later;           /* EXTEND: a later end stays */
    uint64_t addition; /* with `keeps_later`; not 0: `ttl_s` is added, once for this number */
    enum shortening shortens;
    uint32_t firm_ttl_s; /* EXTEND: like `max_ttl_s`, but a former end does not lift it */
    uint32_t skip;       /* LOSS: numbers to skip beyond the least margin; 0: a random count */
    enum access_change access; /* ACCESS */
};

enum owner_code {
    OWNER_VM = 1, /* the key's VM (or the destroyed one), in `vm`; `replayed` when it was there */
    OWNER_EARMARKED, /* in `earmark` until it is committed, closed or expires */
    OWNER_ELSEWHERE, /* OPEN, EARMARK: no room here; `room` says how much there is */
    OWNER_BOUND, /* key is bound to `earmark`; answers BIND with success when it is the caller's */
    OWNER_VM_ELSEWHERE, /* key became VM `vm_id` in another slice */
    OWNER_DEAD,         /* COMMIT, CLOSE: no VM came of this earmark and none ever will */
    OWNER_CANCELLED,    /* key is cancelled for good */
    OWNER_DONE_OK,      /* DONE, RELEASE, MACHINE, LOSS: recorded */
    OWNER_BUSY,         /* another try with this key is under way: ask again */
    OWNER_KEY_REUSED,
    OWNER_KEY_EXPIRED, /* too old; COMMIT, CLOSE: what came of the earmark is forgotten, not dead */
    OWNER_KEY_INVALID, /* minted in the future, or not at home here */
    OWNER_NOT_FOUND,   /* DESTROY: no such VM; MACHINE: no such machine */
    OWNER_REFUSED,     /* not done and never will be by this call: `status` and `text` say why */
    OWNER_UNKNOWN,     /* proposed, outcome not known: ask again with the same key */
};

/* What a region of this slice could take, for refusals and tags. Cordoned machines are counted and
 * count for nothing else: where all of them are, the reason is the cordon. */
struct owner_room {
    uint32_t machines;  /* of the region */
    uint32_t cordoned;  /* of these */
    uint32_t cores_max; /* of its largest machine */
    uint64_t memory_max_bytes;
    uint32_t cores_free_max; /* on one machine, now */
    uint64_t memory_free_max_bytes;
    bool fits_empty; /* some machine could hold the spec if it were empty */
    /* The slice whose host has room now, but not the workload's folder; 0: none. */
    uint32_t folder_missing;
    bool disk_short;       /* a host has room now, but too little free disk */
    bool apart;            /* a machine has room now, but a VM that it is not to stand beside */
    struct host_lack lack; /* of a host that has room now */
    uint32_t extra_millicores_free; /* in addition to cores_free_max */
    bool over_quota;                /* a whole machine would be too large for the quota */
    bool devices_taken;             /* a machine has room now, but too few free devices */
};

/* The union of two rooms: the larger of each, as one answer tells of several owners. */
void room_widen(struct owner_room *room, const struct owner_room *seen);

struct owner_answer {
    uint64_t cookie;
    enum owner_call_kind kind;
    enum owner_code code;
    bool logged; /* an entry of the log led to it, which was applied just now */
    bool replayed;
    uint64_t vm_id;
    struct vm vm;              /* OWNER_VM */
    uint32_t more;             /* … and so many behind it, of the keys that follow (key_next) */
    const struct vm *others;   /* these, until the next answer is taken */
    struct earmark_id earmark; /* OWNER_EARMARKED OWNER_BOUND OWNER_VM_ELSEWHERE */
    uint32_t generation;       /* OWNER_BOUND */
    struct owner_room room;    /* OWNER_ELSEWHERE */
    enum fly_status status;    /* OWNER_REFUSED */
    const char *text;          /* OWNER_REFUSED: static */
    /* RENEW: for how long the holder may go on. EXTEND, refused as OUT_OF_RANGE: the longest time
     * that the quota allows from now, or as an addition. As ALREADY_EXISTS: the same for the
     * booking in `vm`. */
    uint64_t left_ms;
};

#endif

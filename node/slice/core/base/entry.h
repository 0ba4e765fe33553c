/*
 * entry - the commands of a slice's log and their bytes: one log entry is one batch of commands.
 *
 * A command is a request, not a fact: apply() may refuse it. Time, chance and the machine are
 * stamped in by the leader, so that apply() is a pure function (DESIGN 3.2).
 *
 *   batch   0 magic F1 | 1 version 2 | 2 count u16 | 4 wall_ms i64 | 12 slice_ms i64 | 20 boot u64
 *           28 batch u64 | 36 commands
 *   command type u8 | size u16 | body[size]                          (all little-endian)
 *
 * docs/internals/FORMATS.md has every body. Version 1 differs in one thing: the name that a VM
 * gets that was given none (0004: what apply() depends on is a constant of the version). An unknown
 * version or type is FLY_UNIMPLEMENTED: the replica stops, it never skips. Pure, no allocation.
 */
#ifndef FLY_NODE_SLICE_CORE_BASE_ENTRY_H
#define FLY_NODE_SLICE_CORE_BASE_ENTRY_H

#include <stdint.h>

#include "node/slice/core/base/limits.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/care.h"
#include "proto/model/key.h"
#include "proto/model/placement.h"

enum {
    ENTRY_VERSION = 2,
    ENTRY_VERSION_RESERVATIONS = 3, /* of a batch in which a launch has a partial reservation */
    ENTRY_VERSION_FIRST = 1,
    ENTRY_HEAD_SIZE = 36,
    ENTRY_COMMAND_BYTES_MAX = 768
};

enum command_type {
    COMMAND_FOUND = 1, /* first of a log: tag, incarnation, the bounds of its tables */
    COMMAND_LEAD = 2,  /* first entry of a term: the leader's boot becomes the valid one */
    COMMAND_MACHINE_ADD = 3,
    COMMAND_MACHINE_RESIZE = 4, /* refused below what is committed */
    COMMAND_MACHINE_REMOVE = 5, /* refused with VMs */
    COMMAND_LAUNCH = 6,         /* VM and key record in one */
    COMMAND_BIND = 7,           /* home: key belongs to an earmark elsewhere */
    COMMAND_DONE = 8,           /* home: the bound earmark became this VM */
    COMMAND_CANCEL = 9,         /* home: nothing will ever come of this key */
    COMMAND_DESTROY = 10,
    COMMAND_RELEASE = 11,        /* home: the VM elsewhere is gone, the key's last life begins */
    COMMAND_MACHINE_CORDON = 12, /* nothing new is placed on it; its VMs stay */
    COMMAND_MACHINE_UNCORDON = 13,
    COMMAND_LOSS = 14,    /* events of this log, or another log of this tag, are lost for good */
    COMMAND_RUN = 15,     /* LAUNCH with a workload */
    COMMAND_OBSERVE = 16, /* what the agent saw of a VM with a workload */
    COMMAND_WANT = 17,    /* what a user wants of it: run, stop, restart */
    COMMAND_MEMORY = 18,  /* from here on VMs and keys are bounded by the memory that they take */
    COMMAND_LAUNCH_FOR = 19,  /* LAUNCH of a VM whose time is up some day */
    COMMAND_LAUNCH_NEXT = 20, /* the launch before it once more: only on the wire, see `follows` */
    COMMAND_LABELLED = 21,    /* a launch of any type with labels: only on the wire */
    COMMAND_SERIES = 22, /* from here on keys that end one behind the other share a brief record */
    COMMAND_CLOCK = 23,  /* discards times that lie ahead, and counts a long downtime */
    COMMAND_MACHINE_DESCRIBE = 24,      /* replaces a machine's labels and address */
    COMMAND_MACHINE_ADD_DESCRIBED = 25, /* MACHINE_ADD with labels and an address */
    COMMAND_CONDITIONAL = 26,           /* a launch of any type with conditions: only on the wire */
    COMMAND_TERMED =
        27, /* a launch of an allocation with terms, or by an admin: only on the wire */
    COMMAND_EXTEND = 28, /* an allocation ends `ttl_s` from now; of a held one, the limit does */
    COMMAND_RENEW = 29,  /* a held VM's lease lasts at least `ttl_s` from now, within its limit */
    COMMAND_REVOKE = 30, /* a held VM gets no more renewals */
    COMMAND_EXPIRE = 31, /* DESTROY, but only if the VM's time is up */
    COMMAND_MACHINE_EQUIP = 32,        /* replaces a machine's devices */
    COMMAND_MACHINE_CORDON_NOTED = 33, /* MACHINE_CORDON with a reason, which its event carries */
    COMMAND_LENGTHEN = 34,  /* RENEW with a longer lease than before, which its event carries */
    COMMAND_EXPLAINED = 35, /* a DESTROY or REVOKE with a reason: only on the wire */
    COMMAND_PROLONG = 36,   /* EXTEND that keeps a later end, or adds to the end */
    COMMAND_KEEP = 37,      /* a held VM loses its lease, and ends `ttl_s` from now */
    COMMAND_CARE = 38,      /* a step in cleaning or checking a machine */
    COMMAND_DATED = 39, /* TERMED with an end on the wall clock, or a start too: only on the wire */
    COMMAND_START = 40, /* a booking takes its machine if it may, or is marked as missed */
    COMMAND_STAMP = 41, /* the wall clock is in doubt: another time dates the rest of the batch */
    COMMAND_UNTIL = 42, /* an EXTEND or PROLONG to a time on the wall clock: only on the wire */
    COMMAND_SHORTEN = 43,    /* a reservation ends no later than a time */
    COMMAND_ACCESS = 44,     /* a reservation gains or loses a guest or its offer */
    COMMAND_SUCCEEDING = 45, /* TERMED or DATED with a predecessor: only on the wire */
    COMMAND_LAST = COMMAND_SUCCEEDING
};

/* Time that slice time has omitted. It counts for the VMs and jobs up to these numbers. */
struct skipped_time {
    int64_t ms;
    uint64_t last_vm;
    uint64_t last_job;
};

/* It makes a VM: LAUNCH, LAUNCH_FOR, RUN. */
bool command_launches(enum command_type type);
/* It ends a VM: DESTROY, EXPIRE. */
bool command_destroys(enum command_type type);
/* Who asks for it stands before it (entry_asker), and its event names that user. */
bool command_is_asked(enum command_type type);
/* It changes a machine as its row says. Earlier releases wrote no asker for it, so only one counts
 * that stands right before it, and has ENTRY_ROW_AUTHOR as its VM. */
bool command_follows_row(enum command_type type);
enum { ENTRY_ROW_AUTHOR = 1 }; /* no VM has this id */

/* One command; which fields count is told by the type. */
struct command {
    enum command_type type;
    /* LAUNCH RUN BIND DONE CANCEL RELEASE; what counts for LAUNCH does for RUN and LAUNCH_FOR */
    struct fly_key key;
    char subject[FLY_SUBJECT_SIZE]; /* command_is_asked: who asks; "" where nobody is known */
    struct fly_digest digest;       /* LAUNCH BIND */
    struct earmark_id
        earmark; /* LAUNCH: the earmark it fulfils; BIND: the earmark elsewhere; DONE: likewise */
    struct earmark_id
        replaces; /* LAUNCH BIND CANCEL: the bound earmark, proven dead by Close; or none */
    uint64_t vm;  /* DONE DESTROY RELEASE OBSERVE WANT: VM id */
    /* LAUNCH; MACHINE_ADD and RESIZE: of the machine */
    uint32_t machine; /* LAUNCH: slot */
    uint32_t cores;
    uint64_t memory_bytes;          /* MEMORY: of all VMs and keys */
    struct reservation reservation; /* LAUNCH */
    char name[FLY_NAME_SIZE];       /* VM's, may be empty; machine's for MACHINE_* */
    char region[FLY_REGION_SIZE];   /* MACHINE_ADD */
    /* FOUND */
    uint32_t tag;
    uint64_t incarnation;  /* LOSS: of the log that lost */
    uint32_t machines_max; /* what apply() allows, on every replica alike */
    uint32_t records_max;
    /* MEMORY */
    uint32_t whole_max; /* keys in their last life that stay whole */
    /* LEAD */
    uint64_t term;
    /* LOSS */
    uint64_t seq;    /* the last event that somebody saw; OBSERVE: the VM's, as the agent knew it */
    uint64_t margin; /* to jump over beyond it */
    struct fly_workload workload; /* RUN */
    uint32_t ttl_s;               /* LAUNCH_FOR EXTEND RENEW LENGTHEN: 1.. */
    char labels[FLY_LABELS_SIZE]; /* LAUNCH LAUNCH_FOR RUN */
    bool follows;      /* LAUNCH LAUNCH_FOR: what the command before it is, under the next key, and
                        * refused if that was */
    uint32_t turn;     /* OBSERVE: in which it was seen; WANT: that was known, 0: any */
    enum vm_want want; /* WANT */
    enum vm_state state;         /* OBSERVE */
    struct vm_seen seen;         /* OBSERVE */
    struct skipped_time skipped; /* CLOCK */
    union {
        struct machine_details details; /* MACHINE_DESCRIBE MACHINE_ADD_DESCRIBED */
        char note[FLY_NOTE_SIZE];       /* MACHINE_CORDON_NOTED DESTROY REVOKE */
        struct care_step care;          /* CARE */
        int64_t stamp_ms;               /* STAMP */
        enum access_change access;      /* ACCESS, for the user `name` */
        struct {                        /* SHORTEN */
            uint32_t end_s; /* on the wall clock; 0: it is idle, and `ttl_s` is its grace */
            char reason[FLY_NOTE_SIZE];
        } shorten;
        struct {               /* PROLONG */
            uint64_t addition; /* not 0: `ttl_s` is added to the end, once for this number */
            uint32_t most_s;   /* refused if it moves the end further from now than this */
            uint32_t end_s; /* EXTEND too; not 0: the end on the wall clock, in place of `ttl_s` */
        };
        struct {
            struct vm_conditions conditions; /* LAUNCH LAUNCH_FOR RUN */
            struct vm_terms terms;           /* LAUNCH LAUNCH_FOR; MACHINE_EQUIP: the devices */
            char by[FLY_SUBJECT_SIZE];       /* LAUNCH LAUNCH_FOR: the admin who asks; or "" */
        };
    };
};

/* What stands before the commands of a batch. */
struct batch_head {
    uint8_t version; /* of a decoded batch; what is written has ENTRY_VERSION */
    uint16_t count;
    int64_t wall_ms;  /* leader's wall clock: shown to people, compared with mint times */
    int64_t slice_ms; /* slice time: monotonic, runs life spans (DESIGN 7) */
    uint64_t boot;    /* leader's boot */
    uint64_t batch;   /* leader's counter, so that it knows its own */
};

/* Opens a batch in out[max]; commands follow with entry_put, entry_end writes the count. */
void entry_begin(struct fly_writer *w, void *out, size_t max, const struct batch_head *head);
/* False when the command does not fit (nothing is written then) or the batch is full. One that
 * follows another must stand right behind that. */
bool entry_put(struct fly_writer *w, const struct command *command);
/* The same; and before a command_is_asked stands who asks, in a command of its own (entry_asker),
 * unless it is `asker`, who asked for the one before. That is "" when the batch begins. */
bool entry_put_asked(struct fly_writer *w, char asker[static FLY_SUBJECT_SIZE],
                     const struct command *command);
/* Writes the count into the head; returns the whole size. */
size_t entry_end(struct fly_writer *w);

/* Whether the batch takes any command now, and so many that follow it. */
bool entry_has_room(const struct fly_writer *w, uint32_t behind);

/* What all kinds of batches have behind magic and version. DATA_LOSS: cut, of no or too many
 * commands, or of no possible time. Both functions keep times within 0..SLICE_TIME_MAX. */
void batch_head_put(struct fly_writer *w, uint16_t count, const struct batch_head *head);
enum fly_status batch_head_get(struct fly_reader *r, unsigned commands_max, struct batch_head *out,
                               struct fly_error *error);

/* DATA_LOSS: malformed; UNIMPLEMENTED: a version or type of a newer node. */
enum fly_status entry_head_decode(struct fly_reader *r, struct batch_head *out,
                                  struct fly_error *error);
/* `out` holds the command before it, and for the first one anything else than a launch. */
enum fly_status entry_command_decode(struct fly_reader *r, struct command *out,
                                     struct fly_error *error);
/* The same in two passes, each with one half of the hashes that keys take: the first leaves out the
 * key of a command that follows, the second is for bytes that passed the first. */
enum fly_status entry_command_check(struct fly_reader *r, struct command *out,
                                    struct fly_error *error);
void entry_command_read(struct fly_reader *r, struct command *out);

/* Whether `c` tells who asks for each command_is_asked behind it, until the next of its kind. It is
 * a RELEASE of the key of zeros, so every node can read it. A user may have that key too, but a VM
 * of this slice matches no record that RELEASE looks for. */
bool entry_asker(const struct command *c);

void earmark_put(struct fly_writer *w, const struct earmark_id *earmark);
void earmark_get(struct fly_reader *r, struct earmark_id *out);
void details_put(struct fly_writer *w, const struct machine_details *details);
void details_get(struct fly_reader *r, struct machine_details *out);
void conditions_put(struct fly_writer *w, const struct vm_conditions *conditions);
void conditions_get(struct fly_reader *r, struct vm_conditions *out);

#endif

/*
 * record - a slice's records as memory keeps them: packed to about a hundred bytes, with their
 * strings shared. slice_record is the same thing opened.
 *
 * For state.c and snapshot.c only. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_RECORD_H
#define FLY_NODE_SLICE_CORE_STATE_RECORD_H

#include "node/slice/core/state/state.h"

enum {
    CONDITION_STRINGS = 3, /* two parts of `where`, and `not_with` */
    /* A record has a user, a name and a leader, and either conditions or a former machine. */
    RECORD_STRINGS_MAX = 3 + CONDITION_STRINGS,
    TENURE_STRINGS = 3, /* further ones: two parts of the devices, and who has revoked it */
    REASON_STRINGS = 3,
    REMARK_STRINGS = REASON_STRINGS + 1, /* and the additions */
    ACCESS_STRINGS = 3, /* two parts of the guests, and the first reservation with the offer */
    TENURE_STRINGS_MAX = TENURE_STRINGS + REMARK_STRINGS + ACCESS_STRINGS,
};

/* Times are of 48 bits: they last for 8,900 years. Numbers of strings are shared.h's. */
struct packed_record {
    struct fly_key key;
    struct fly_digest digest;
    uint64_t vm;
    uint64_t earmark_counter;
    uint64_t memory_bytes; /* BOUND, DONE, CANCELLED: the generation */
    uint64_t seq : 48;
    uint64_t created_ms : 48;
    uint64_t over_ms : 48; /* when it was destroyed; before that `ends_ms` */
    uint64_t expires_ms : 48;
    uint32_t next;    /* behind it in its expiry queue, or in the list of free slots */
    uint32_t machine; /* slot; of a destroyed VM the string with the machine's name and region */
    uint32_t cores : 17;
    uint32_t kind : 3;
    uint32_t state : 4;
    uint32_t named : 2;
    uint32_t partial : 1; /* its packed_run has a reservation */
    uint32_t subject : 24;
    uint32_t name : 24;           /* as its user gave it; behind a NUL its labels, if it has any */
    uint32_t earmark_leader : 24; /* slice, term and boot of the earmark */
} __attribute__((packed));

struct packed_tenure {
    int64_t announced_ms;
    int64_t limit_ms; /* unless it is held: its `former_end_ms` */
    uint32_t extended_s;
    uint32_t starts_s;
    uint32_t until_s;
    uint32_t strings[TENURE_STRINGS_MAX];
};

/* What runs in a VM, its partial reservation, its conditions and its tenure; by the slots of the
 * records. */
struct packed_run {
    union {
        struct fly_workload workload; /* with `want` */
        struct packed_tenure tenure;  /* without */
    };
    struct reservation reservation;
    struct vm_seen seen;
    uint32_t turn;
    uint32_t conditions[CONDITION_STRINGS];
    uint8_t want;
    bool whole : 1;
    bool reserved : 1;
    bool held : 1;
    bool fixed_end : 1;
    bool missed : 1;
    bool maintenance : 1;
};

/* `pictured`: as it was when the view was taken; also from another thread. */
void record_open(const struct slice_state *s, uint32_t slot, bool pictured,
                 struct slice_record *out);
/* Everything but key, subject and `next`, which state_record_add and the queues write. */
void record_pack(struct slice_state *s, uint32_t slot, const struct slice_record *r);
/* Gives back the strings of a record that is dropped. */
void record_release(struct slice_state *s, uint32_t slot);
/* What stands in this slot is not the same any more: it is opened anew. */
void record_forget(struct slice_state *s, uint32_t slot);

#endif

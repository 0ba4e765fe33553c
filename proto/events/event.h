/*
 * event - the wire form of a slice's numbered events: one event, a range of them, a heartbeat.
 *
 * msgpack maps with small integer keys in strictly ascending order; a field that is zero or empty
 * is left out; a reader skips keys it does not know, so the form can grow. An event's body carries
 * neither slice nor incarnation: the range around it does. Bodies are therefore kept encoded in the
 * owner's retention ring and a message is a head followed by bodies, copied or gathered.
 *
 *   body       {1 seq, 2 type, 3 time_ms, 4 vm, 5 name, 6 machine, 7 region, 8 cores,
 *               9 memory_bytes, 10 state, 11 machine_cores_free, 12 machine_memory_free_bytes,
 *               13 port, 14 exit_code, 15 signal, 16 reason, 17 restarts, 18 healthy, 19 turn,
 *               20 want, 21 by, 22 process, 23 reserved_millicores, 24 reserved_memory_bytes,
 *               25 machine_extra_millicores_free, 26 machine_labels, 27 machine_address,
 *               28 ends_ms, 29 revoked, 30 and 31 the texts that 35 replaces, 32 note,
 *               33 lease_s, 34 machine_leases, 35 [[kind, count, a bit for each free device], ...],
 *               40 owner, 41 end_cause, 42 reserved, 43 whole,
 *               44 [a bit for each held device, for each of those kinds], 45 labels, 46 started_ms,
 *               47 waited_ms, 50 clean_s,
 *               51 care_state, 52 care_phase, 53 care_since_ms, 54 care_failures, 55 care_last_vm,
 *               56 care_change, 57 care_last_owner, 58 care_output, 60 starts_s,
 *               61 machine_booked_s, 62 shortened, 63 access_change, 64 other_vm, 65 access_user,
 *               70 maintenance, 71 idle}
 *   EVENTS     {0: 1, 1 slice, 2 incarnation, 3 from, 4 to, 5 [body, ...]}   to - from + 1 bodies
 *   HEARTBEAT  {0: 3, 1 slice, 2 incarnation, 4 to}
 *
 * Reading allocates nothing, follows no nesting below a fixed depth and believes no count that the
 * remaining bytes cannot hold. Source: github.com/msgpack/msgpack spec.md; DESIGN 6. Pure.
 */
#ifndef FLY_WIRE_EVENT_H
#define FLY_WIRE_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/care.h"
#include "proto/model/placement.h"

enum {
    EVENT_NAME_SIZE = 64,        /* with the NUL */
    EVENT_REGION_SIZE = 16,      /* with the NUL */
    EVENT_BODY_BYTES_MAX = 1536, /* no encoded body is larger */
    EVENT_HEAD_BYTES_MAX = 48,   /* head of EVENTS, or a whole HEARTBEAT */
    EVENT_RANGE_MAX = 65536,     /* events in one message */
    EVENT_MESSAGE_BYTES_MAX = 1 << 20,
};

/* Values of `type`; equal fly.v1.EventType. A newer node may send others: they are handed on, and a
 * reader that does not know one advances its cursor and changes nothing else. */
enum event_type {
    EVENT_MACHINE_ADDED = 1,
    EVENT_MACHINE_RESIZED = 2,
    EVENT_MACHINE_REMOVED = 3,
    EVENT_VM_STARTED = 4,
    EVENT_VM_DESTROYED = 5,
    EVENT_MACHINE_CORDONED = 6,   /* takes no new VMs; those it has stay. The type says it all: */
    EVENT_MACHINE_UNCORDONED = 7, /* `state` is 0, cores and memory are the machine's, free too */
    EVENT_VM_CHANGED = 8,      /* its program's want or state has changed, or an allocation's end */
    EVENT_MACHINE_CHANGED = 9, /* its row or its care has changed */
    EVENT_VM_BOOKED = 10,
    EVENT_VM_UNBOOKED = 11, /* a booking is missed, or has ended without a start */
    EVENT_VM_ACCESS = 12,   /* its guests or its offer have changed */
};

/* Values equal fly.v1.EndCause; 0: not known. */
enum end_cause {
    END_EXPIRED = 1,
    END_RELEASED,
    END_LEASE_LOST,
    END_DESTROYED,
    END_MISSED,
    END_TAKEN,
    END_MOVED,
};

/* What each event of a reservation tells of it, so that its last event alone gives its usage. */
struct event_tenure {
    bool reserved; /* false: the rest is zero too */
    bool whole;
    uint32_t waited_ms;     /* EVENT_VM_STARTED */
    int64_t started_ms;     /* wall */
    struct devices devices; /* with their numbers; of a whole machine, all */
    char labels[FLY_LABELS_SIZE];
};

/* One change of a slice. Values are absolute, never differences; what does not apply is 0 or "". */
struct event {
    uint32_t slice; /* tag, 24 bits */
    uint64_t incarnation;
    uint64_t seq;  /* ≥ 1 */
    uint8_t type;  /* enum event_type; never 0 */
    uint8_t state; /* fly.v1.VmState, for VM events */
    int64_t time_ms;
    uint64_t vm;
    char name[EVENT_NAME_SIZE]; /* of the VM */
    char machine[EVENT_NAME_SIZE];
    char region[EVENT_REGION_SIZE];
    uint32_t cores; /* of the VM, or of the machine for machine events */
    uint64_t memory_bytes;
    struct reservation reservation;
    uint32_t machine_cores_free; /* after the change */
    uint64_t machine_memory_free_bytes;
    uint8_t want; /* enum vm_want; from here on of VMs with a workload only */
    uint32_t turn;
    struct vm_seen seen;
    char by[EVENT_NAME_SIZE]; /* who asked for it; "": nobody did, or it is not known */
    uint32_t process;         /* EVENT_VM_STARTED: process_key of the VM's labels */
    uint16_t machine_extra_millicores_free; /* the free part of a core */
    struct machine_details details;         /* EVENT_MACHINE_ADDED and EVENT_MACHINE_CHANGED */
    int64_t ends_ms; /* wall: when an allocation's time is up; of a held one, its limit */
    bool revoked;    /* EVENT_VM_CHANGED: a held VM waits for its holder to stop */
    struct devices machine_devices; /* after the change */
    char note[FLY_NOTE_SIZE];       /* why `by` has cordoned, shortened or destroyed it; UTF-8 */
    uint32_t lease_s;        /* a held VM has started with this lease, or has got this longer one */
    uint32_t machine_leases; /* of VM events: the machine's held VMs after the change */
    char owner[EVENT_NAME_SIZE]; /* of VM events, unless an earlier release has made them */
    uint8_t end_cause;           /* EVENT_VM_DESTROYED: enum end_cause */
    struct event_tenure tenure;
    uint8_t care_change;       /* EVENT_MACHINE_CHANGED: enum care_change, or 0 */
    struct machine_care care;  /* after the change */
    uint32_t starts_s;         /* wall, of a booking */
    uint32_t machine_booked_s; /* the start of its next booking after the change; 0: none */
    bool shortened;            /* EVENT_VM_CHANGED: its end is earlier than before, or its first */
    bool idle;                 /* with `shortened`: that is why */
    bool maintenance;
    uint8_t access_change; /* EVENT_VM_ACCESS, and the start of a hand-over: enum access_change */
    char access_user[EVENT_NAME_SIZE];
    uint64_t other_vm; /* the successor of a VM that ends, or the predecessor of one that begins */
};

/* Of a VM's event. */
static inline bool event_is_by_another(const struct event *e)
{
    return e->by[0] != '\0' && strcmp(e->by, e->owner) != 0;
}

/* Slices cordon a machine for a moment while they settle which of them has it. Every other cordon
 * and uncordon has an author. */
static inline bool event_is_internal(const struct event *e)
{
    return (e->type == EVENT_MACHINE_CORDONED || e->type == EVENT_MACHINE_UNCORDONED) &&
           e->by[0] == '\0';
}

/* Encodes the body; returns its size in bytes. Own mistakes are FLY_CHECKed: seq and type 0, text
 * that is not terminated or not printable ASCII. */
size_t event_encode(const struct event *event, uint8_t out[static EVENT_BODY_BYTES_MAX]);

/* Decodes exactly one body of `size` bytes that stood in a message of this slice and incarnation.
 * INVALID_ARGUMENT leaves *out as it was. */
enum fly_status event_decode(const void *data, size_t size, uint32_t slice, uint64_t incarnation,
                             struct event *out, struct fly_error *error);

/* The head of an EVENTS message; the bodies of from..to (1 ≤ from ≤ to, at most EVENT_RANGE_MAX)
 * follow it without anything between. Returns its size. */
size_t event_head_encode(uint32_t slice, uint64_t incarnation, uint64_t from, uint64_t to,
                         uint8_t out[static EVENT_HEAD_BYTES_MAX]);

/* A whole HEARTBEAT: the slice's last seq is `to` (0: none yet). Returns its size. */
size_t event_heartbeat_encode(uint32_t slice, uint64_t incarnation, uint64_t to,
                              uint8_t out[static EVENT_HEAD_BYTES_MAX]);

enum event_form { EVENT_FORM_EVENTS = 1, EVENT_FORM_HEARTBEAT = 3 };

/* A decoded message; borrows the bytes it was decoded from. */
struct event_message {
    enum event_form form;
    uint32_t slice;
    uint64_t incarnation;
    uint64_t from; /* 0 in a heartbeat */
    uint64_t to;
    struct fly_reader bodies; /* private to event_message_next */
    uint64_t left;            /* bodies */
};

/* Accepts a message whole, every body looked at and each seq in place, or not at all:
 * then *out is as it was. INVALID_ARGUMENT; UNIMPLEMENTED for a form of a newer node. */
enum fly_status event_message_decode(const void *data, size_t size, struct event_message *out,
                                     struct fly_error *error);

/* The next event of an accepted message, in order; false at the end and in other forms. */
bool event_message_next(struct event_message *message, struct event *out);

#endif

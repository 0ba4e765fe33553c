/*
 * placing - the one rule that says whether a request can have a machine, why not, and when.
 *
 * Every caller describes a machine as well as it knows it: the slice's owner from its state, an
 * edge from its catalog, and a client from a message (placing_wire.h). A new reason is one member
 * of each struct and one bit. Only applying a log entry has checks of its own, because a stored
 * entry must keep its results (node/slice/core/state/apply.c).
 *
 * All times are on the wall clock. booking.h defines a boundary. Pure.
 */
#ifndef FLY_PROTO_MODEL_PLACING_H
#define FLY_PROTO_MODEL_PLACING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/model/booking.h"

/* One VM of a request. Zero asks for nothing, so a caller fills in only what it wants judged. */
struct placing_spec {
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    bool runs;        /* a program is to run in it */
    const char *arch; /* of its host; NULL: any */
    enum vm_packing packing;
    bool whole; /* a listed machine for itself; it then has no size */
    struct devices devices;
    const char *where;                /* conditions; may be NULL */
    const struct size_limit *largest; /* of a whole machine, by the user's quota; may be NULL */
    const char *teams; /* of its user (teams.h). NULL is no wildcard: the user has none */
    int64_t now_ms;
    int64_t starts_ms;    /* not 0: it is a booking. A start in the past counts as now */
    int64_t until_ms;     /* it needs the machine no longer; 0 or STAY_ENDLESS: it has no end */
    bool keeps_end;       /* the user gave `until_ms`, and not a length, so it may start later */
    bool is_behind;       /* the line has given the turn to earlier waiters */
    uint8_t calendar;     /* enum booking_calendar: the limits if it is booked */
    const char *subject;  /* whose `own_bookings` a machine has; may be NULL */
    uint64_t predecessor; /* the booking that it moves, which a caller omits from the machine */
};

/* A living VM. */
struct placing_holder {
    int64_t end_ms; /* holder_end_ms */
    bool open;      /* a lease without a limit, whose assumed end moves with the clock */
    /* What its end sets free. Only a request for a share reads these. */
    bool whole;
    struct reservation size;
    const struct devices *devices; /* may be NULL */
};

struct placing_booking {
    uint32_t starts_s;
    uint32_t until_s;
    bool missed;
};

struct placing_period {
    int64_t from_ms;
    int64_t until_ms; /* or STAY_ENDLESS */
    bool open;        /* as in struct placing_holder */
};

/* Who has a machine, and who will. */
struct placing_schedule {
    const struct placing_holder *holders; /* in any order */
    size_t holder_count;
    const struct placing_booking *bookings; /* by their starts */
    size_t booking_count;
};

struct placing_machine {
    const char *name;   /* may be NULL if the request has no conditions */
    const char *labels; /* likewise, if it has no teams, which stand at their front */
    uint32_t cores;
    uint64_t memory_bytes;
    uint64_t millicores_free;
    uint64_t memory_free_bytes;
    const struct devices *devices; /* NULL: it has none */
    bool in_use;                   /* it has a VM */
    bool unreachable;
    bool cordoned;
    bool down;
    bool cleaning;      /* all of it */
    int64_t cleaned_ms; /* when that cleaning should be done; 0: not known */
    bool avoided;       /* it has a VM that the request must not stand beside */
    bool is_host;
    bool runs;                       /* its host takes programs */
    const char *arch;                /* NULL: its host has reported nothing */
    uint64_t host_memory_free_bytes; /* counts only with `arch` */
    uint32_t clean_s;
    uint32_t booked_s;     /* the start of its next booking that is not missed; 0: it has none */
    uint32_t own_bookings; /* those of the request's user; only the slice's owner knows them */
    int64_t awaited_ms;    /* a booking that starts earlier would pass a waiter */
    /* When the quota has no room for the request. It counts only with a schedule. */
    const struct placing_period *spent;
    size_t spent_count;
    /* NULL: not known. A booking is then judged without its times, and no later start is found. */
    const struct placing_schedule *schedule;
};

/* A bit for each reason why a machine does not take it. */
enum placing_lack {
    PLACING_UNREACHABLE,
    PLACING_CORDONED,
    PLACING_CORES,      /* it never has so many */
    PLACING_CORES_FREE, /* … not now */
    PLACING_MEMORY,     /* likewise */
    PLACING_MEMORY_FREE,
    PLACING_NO_PROGRAMS, /* it runs none */
    PLACING_ARCH,
    PLACING_HOST_MEMORY, /* other programs of the host use it */
    PLACING_HOST,        /* no VM gets a host whole */
    PLACING_IN_USE,  /* it has a VM, now or at a booking's boundary, so it cannot be had whole */
    PLACING_DEVICES, /* it never has so many */
    PLACING_DEVICES_FREE,
    PLACING_CLEANING, /* these two stand for all that it lacks only now */
    PLACING_DOWN,
    PLACING_BOOKED,   /* within the request's time, or a cleaning time of it */
    PLACING_NO_MATCH, /* with the conditions */
    PLACING_QUOTA,    /* it is larger than the user's quota allows */
    PLACING_AVOIDED,
    PLACING_CALENDAR_FULL,
    PLACING_OVER,         /* the request's end has passed */
    PLACING_TEAM,         /* it serves only teams to which the user does not belong */
    PLACING_AWAITED,      /* by earlier waiters */
    PLACING_QUOTA_IN_USE, /* during the booking */
    PLACING_LACKS,
};

#define PLACING_BIT(lack) (UINT32_C(1) << (lack))
/* The machine would refuse the request even if it were open and empty. */
#define PLACING_UNSUITED                                                                           \
    (PLACING_BIT(PLACING_CORES) | PLACING_BIT(PLACING_MEMORY) | PLACING_BIT(PLACING_NO_PROGRAMS) | \
     PLACING_BIT(PLACING_ARCH) | PLACING_BIT(PLACING_HOST) | PLACING_BIT(PLACING_DEVICES) |        \
     PLACING_BIT(PLACING_NO_MATCH) | PLACING_BIT(PLACING_QUOTA) | PLACING_BIT(PLACING_TEAM))
/* It takes nothing until somebody acts. */
#define PLACING_CLOSED                                                                             \
    (PLACING_BIT(PLACING_UNREACHABLE) | PLACING_BIT(PLACING_CORDONED) | PLACING_BIT(PLACING_DOWN))
/* Other VMs have what the request needs. */
#define PLACING_TAKEN                                                                              \
    (PLACING_BIT(PLACING_CORES_FREE) | PLACING_BIT(PLACING_MEMORY_FREE) |                          \
     PLACING_BIT(PLACING_IN_USE) | PLACING_BIT(PLACING_DEVICES_FREE))

/* None of these keeps a maintenance from being booked. */
#define PLACING_PASSED_BY_MAINTENANCE                                                              \
    (PLACING_BIT(PLACING_CORDONED) | PLACING_BIT(PLACING_DOWN) | PLACING_BIT(PLACING_IN_USE) |     \
     PLACING_BIT(PLACING_TEAM) | PLACING_BIT(PLACING_AWAITED))

/* Why no start is known at which the request would fit. Values equal fly.v1.NoTime. */
enum placing_no_time {
    PLACING_HAS_TIME,
    PLACING_TIME_UNKNOWN,
    PLACING_TIME_UNSUITED,
    PLACING_TIME_CLOSED,
    PLACING_TIME_ENDLESS_HOLDER,
    PLACING_TIME_CALENDAR_FULL,
    PLACING_TIME_TOO_FAR, /* no gap is long enough within the time that can be booked */
    PLACING_TIME_QUOTA,
};

struct placing_verdict {
    uint32_t lacks;
    uint64_t fits; /* so many of these VMs; 0 if it lacks something, or the VM has no size */
    /* The latest end with which it fits from its own start, or STAY_ENDLESS; 0: there is none. */
    int64_t until_ms;
    /* The first start from its own on at which it fits, if every holder stays until its end. A
     * later one is a whole second. 0: `no_time` says why there is none. */
    int64_t from_ms;
    int64_t from_until_ms; /* the latest end that goes with `from_ms`, or STAY_ENDLESS */
    enum placing_no_time no_time;
};

/* O(1) without a schedule. With one, O(periods + holders), and their squares for a refusal. */
struct placing_verdict placing_judge(const struct placing_machine *machine,
                                     const struct placing_spec *spec);

/* Rounds the times of a refusal inwards to whole minutes, where the request still fits then. */
void placing_round(struct placing_verdict *verdict, const struct placing_spec *spec);

/* The end with which the refused request can be booked from the verdict's `from_ms`; 0: it cannot.
 * A request without an end gets the latest one. */
int64_t placing_bookable_until(const struct placing_machine *machine,
                               const struct placing_spec *spec,
                               const struct placing_verdict *verdict);

/* A slice's owner prefers the machine with the highest rank, among those that lack nothing. Never
 * 0. */
uint64_t placing_rank(const struct placing_machine *machine, const struct placing_spec *spec);

/* Whether a whole machine is within the limit. `devices` may be NULL. */
bool size_limit_allows(const struct size_limit *limit, uint32_t cores, uint64_t memory_bytes,
                       const struct devices *devices);

/* "cores_free": for programs. */
const char *placing_code(enum placing_lack lack);
/* "cordoned, too few cores free"; "" without lacks. */
enum { PLACING_WORDS_SIZE = 512 };
void placing_words(uint32_t lacks, char out[static PLACING_WORDS_SIZE]);

#endif

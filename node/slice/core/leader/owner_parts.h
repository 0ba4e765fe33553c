/*
 * owner_parts - the insides of an owner, for owner.c (the log's side), owner_call.c (the calls),
 * owner_vm.c (those about VMs that are there) and owner_machine.c (the inventory).
 */
#ifndef FLY_NODE_SLICE_CORE_LEADER_OWNER_PARTS_H
#define FLY_NODE_SLICE_CORE_LEADER_OWNER_PARTS_H

#include "node/slice/core/base/ending.h"
#include "node/slice/core/leader/book.h"
#include "node/slice/core/leader/owner.h"
#include "node/slice/core/leader/owner_booking.h"
#include "node/slice/core/leader/retirement.h"
#include "node/slice/core/queue/desk.h"
#include "node/slice/core/state/calendar.h"
#include "proto/events/retain.h"

#define OWNER_STARTS "the slice's owner is still starting"

struct owner {
    struct owner_config config;
    struct slice_state *state;
    struct book book;
    struct retain retain;
    struct fly_rng rng;
    bool leading;
    bool ready; /* an entry of the own term was applied */
    bool applying;
    bool stopped; /* for good */
    enum fly_status stop_status;
    const char *stop_text;
    enum fly_status quarantine_status; /* OK: none */
    const char *quarantine_text;
    struct desk desk;         /* the slice's queues */
    struct ending ending;     /* VMs whose time is up some day */
    int64_t ending_due_ms;    /* boot clock */
    struct ending lapses;     /* machines whose cleaning is leased or paused */
    int64_t lapses_due_ms;    /* boot clock */
    int64_t calendars_due_ms; /* boot clock */
    uint32_t next_calendar;   /* the machine at which a look at them goes on */
    struct owner_now called;  /* the time of the present call */
    bool upkeep_asked;        /* a MEMORY, SERIES or CLOCK is under way */
    char host[FLY_NAME_SIZE]; /* machine that runs workloads; "": none */
    int64_t stamp_ms;         /* as owner_set_stamp has it */
    bool formats_allowed;
    bool awaits_labels;
    bool awaits_devices;
    bool has_extended;           /* it has proposed an EXTEND, which an expiry must not undo */
    bool loss_asked;             /* a LOSS is under way */
    int64_t fenced_loss;         /* its `lost_ms` */
    owner_fence_test *is_fenced; /* NULL: no machine is */
    const void *fence_user;
    bool knows_own_machine;
    char own_machine[FLY_NAME_SIZE];
    struct retirement retirement;
    uint64_t term;
    int64_t lead_boot_ms; /* slice time = lead_slice_ms + boot clock since lead_boot_ms */
    int64_t lead_slice_ms;
    uint64_t batch;          /* counter of the last batch encoded */
    int64_t batch_ms;        /* boot clock: when the last batch of commands was encoded */
    int64_t renewals_due_ms; /* boot clock: until then, renewals wait for others; 0: none does */
    struct vm *others;       /* of the answer that was taken last */
    struct owner_answer *answers;
    uint32_t answers_max;
    uint32_t answer_first; /* [first, end): not yet taken */
    uint32_t answer_end;
    struct owner_counters counters;
    struct slice_effects effects; /* of the entry being applied */
};

#define OWNER_NOT_HELD "this VM is not held, so it has no lease"

/* It leads, and is not quarantined. */
static inline bool owner_may_speak(const struct owner *o)
{
    return o->ready && !o->stopped && o->quarantine_status == FLY_OK;
}

/* owner_time.c. The slice time at which a new leader begins. */
int64_t owner_time_at_lead(const struct owner *o, int64_t wall_ms);

/* owner_ending.c. Begins to lead; an entry was applied; time has passed. */
void owner_ending_lead(struct owner *o);
void owner_ending_applied(struct owner *o);
void owner_ending_tick(struct owner *o, int64_t boot_ms, int64_t slice_ms);

/* owner_care.c. The first three: as for owner_ending.c. */
void owner_care_lead(struct owner *o);
void owner_care_applied(struct owner *o);
void owner_care_tick(struct owner *o, int64_t boot_ms, int64_t slice_ms);
void owner_call_care(struct owner *o, const struct owner_call *c);
struct command owner_care_command(const struct owner_call *c);

static inline struct slice_now owner_slice_now(const struct owner *o, struct owner_now now)
{
    return (struct slice_now){owner_slice_ms(o, now), now.wall_ms};
}

/* owner_booking.c. The machine that a booking names, if it may have it; or SLICE_NONE. */
uint32_t owner_choose_booking(const struct owner *o, const struct owner_call *c);
/* `end_ms` is the machine's result of slice_last_ends. */
struct placing_verdict owner_judge_booking(const struct owner *o, uint32_t slot,
                                           const struct placing_spec *spec, struct slice_now now,
                                           int64_t end_ms);
/* Refuses an extension of the VM in `slot`, which is a booking or would run into one. */
void owner_refuse_booked(struct owner *o, uint64_t cookie, uint32_t slot);
void owner_booking_tick(struct owner *o, struct owner_now now);
int64_t owner_booking_deadline(const struct owner *o);

/* owner_access.c. ACCESS; the log has refused one for the VM in `slot`. */
void owner_call_access(struct owner *o, const struct owner_call *c);
void owner_refuse_access(struct owner *o, uint64_t cookie, const struct command *c, uint32_t slot);
/* The machine that a launch with a predecessor names, if it may have it; or SLICE_NONE. */
uint32_t owner_choose_successor(const struct owner *o, const struct owner_call *c);

/* owner_fences.c. Whether it must place no VM now. */
bool owner_awaits_fences(const struct owner *o);

/* owner_call.c. Why this owner cannot judge or store the launch now; NULL: it can. */
const char *owner_hindrance(const struct owner *o, const struct owner_call *c);

/* owner_keep.c. Answers a DESTROY that `releases` with a `ttl_s`. False: the VM is to end. */
bool owner_keeps(struct owner *o, const struct owner_call *c, struct owner_now now);
/* The longest time from now that the call may grant. */
int64_t owner_allowed_ms(const struct owner_call *c, const struct slice_record *r,
                         struct owner_now now);
/* owner_lifetime.c. EXTEND and RENEW. */
void owner_call_lifetime(struct owner *o, const struct owner_call *c, struct owner_now now);
/* Whether only renewals wait for the log, and may wait longer. */
bool owner_gathers_renewals(const struct owner *o, int64_t boot_ms);
/* The log has refused this PROLONG of the VM in `slot` as too long. */
void owner_refuse_prolong(struct owner *o, uint64_t cookie, const struct command *c, uint32_t slot);
/* owner_answer.c. For how long the holder of this VM may go on. */
uint64_t owner_lease_left_ms(const struct slice_record *r, int64_t slice_ms);

/* owner_labels.c. A launch and a machine for placing_judge. They borrow `c` and `devices`. */
struct placing_spec owner_spec(const struct owner *o, const struct owner_call *c);
struct placing_machine owner_describe(const struct owner *o, uint32_t slot,
                                      const struct placing_spec *spec, struct devices *devices);
/* These two are false for SLICE_NONE. The launch must not be a booking. */
bool owner_has_in_region(const struct owner *o, uint32_t slot, const char *region);
bool owner_accepts(const struct owner *o, const struct owner_call *c, uint32_t slot);
/* owner_machine.c. What the machines that suit a launch have free by the book; for a workload, the
 * host only. O(machines). */
void owner_room_for(const struct owner *o, const struct owner_call *c, struct owner_room *out);

/* owner_labels.c. Begins to lead; an entry was applied. */
void owner_labels_lead(struct owner *o);
void owner_labels_applied(struct owner *o);
/* A machine for a call that has conditions or terms, or names its machine; SLICE_NONE: none. */
uint32_t owner_choose_apart(const struct owner *o, const struct owner_call *c);

/* Room for one answer; both marks go back to 0 when all were taken. */
struct owner_answer *owner_answer_new(struct owner *o, uint64_t cookie, enum owner_call_kind kind,
                                      enum owner_code code);
void owner_answer_refused(struct owner *o, uint64_t cookie, enum owner_call_kind kind,
                          enum fly_status status, const char *text);
/* Answers with what a record says: its VM, where it is bound, that it was cancelled. Whoever
 * launched several VMs puts into `more` how many there may be behind the first. */
struct owner_answer *owner_answer_record(struct owner *o, uint64_t cookie,
                                         enum owner_call_kind kind, uint32_t slot, bool replayed);
/* The command that a call asks for, without what only the leader can fill in. */
struct command owner_command_of(const struct owner_call *c, enum command_type type);
/* A command for the next batch, with its caller waiting. NULL: refused, the book is full. */
struct flight *owner_propose(struct owner *o, const struct owner_call *c,
                             const struct command *command, const struct reserve *reserve);
void owner_call_machine(struct owner *o, const struct owner_call *c);
void owner_call_destroy(struct owner *o, const struct owner_call *c);
void owner_call_run(struct owner *o, const struct owner_call *c); /* WANT, OBSERVE */
/* What apply() made of a change of the inventory, for one waiter. */
void owner_answer_machine(struct owner *o, const struct waiter *w, enum slice_code code);

#endif

/*
 * owner - the leader of a slice: the only one who says yes for its machines (DESIGN 3.1, 4).
 *
 * A step machine around the replicated state. In go calls, committed entries and the time; out come
 * batches to append to the log, answers to the calls, and numbered events. The book is what was
 * applied plus what was proposed plus what is held; it never exceeds a machine (I1).
 *
 *   call ──▶ owner_call ──▶ earmark (memory) or command ──▶ owner_next_batch ──▶ log ──▶
 * owner_apply │                                                             │ └──────────────
 * owner_next_answer ◀──────────────────────────┘
 *
 * Rules that keep one VM per key (each of them has a mutant in tests/sim/launch/mutants):
 *  - Nothing is answered about a key before an entry of the own term was applied (ready).
 *  - An earmark id that is not in the table is dead for ever; a proposed earmark neither expires
 * nor closes: Close waits for its outcome.
 *  - A batch that the log refused before submission is REFUSED; one whose outcome is not known is
 *    UNKNOWN, and the owner speaks of no key again: owner_stop, then a new owner over the log.
 *
 * One machine of the slice may be the host, which runs workloads; only it takes VMs that have one.
 *
 * Pure: no clock, no heap, no socket. Everything is bounded; past a bound a call is REFUSED.
 */
#ifndef FLY_NODE_SLICE_CORE_LEADER_OWNER_H
#define FLY_NODE_SLICE_CORE_LEADER_OWNER_H

#include "node/slice/core/queue/desk.h"
#include "node/slice/core/state/state.h"
#include "proto/base/rng.h"
#include "proto/events/retain.h"
#include "proto/model/placement.h"

struct owner;

/* Routine renewals wait until the last entry is this old. An edge gives an owner a second. */
enum { OWNER_GATHER_MS = 250 };

struct owner_config {
    struct slice_config slice;
    uint32_t tag;              /* of this slice; must match the log once it is founded */
    uint32_t root_tag;         /* home of hashed keys */
    uint32_t flights_max;      /* earmarks and proposals together, 16..65535 */
    int64_t earmark_life_ms;   /* SLICE_EARMARK_LIFE_MS */
    uint32_t events_max;       /* retention, events: 65,536 */
    uint32_t events_bytes_max; /* retention, bytes: 64 MiB */
    uint64_t boot;             /* random, nonzero, never used before */
    uint64_t seed;
    bool standby;       /* the machines' node is away: only those of owner_offer take new VMs */
    bool awaits_fences; /* after a LOSS, it places no VM until owner_set_fenced */
};

/* Both clocks, read once per tick by the shell. */
struct owner_now {
    int64_t boot_ms;
    int64_t wall_ms;
};

struct owner_counters {
    uint64_t calls;
    uint64_t refused;
    uint64_t held;
    uint64_t earmarks_expired;
    uint64_t batches;
    uint64_t commands;
    uint64_t answers_unknown;
    uint64_t reservations; /* that have begun, and their time in the line */
    uint64_t waited_ms;
};

size_t owner_size(const struct owner_config *config);
/* memory: owner_size bytes, zeroed, 16-aligned, lent. Holds an empty state: feed it the snapshot
 * (owner_state) and the log (owner_apply), then owner_lead. */
struct owner *owner_init(void *memory, const struct owner_config *config);

/* Has the log say that VMs and keys may take this much memory, and how many destroyed ones stay
 * whole; nothing happens if it does so already, while more is taken, or while the owner may not
 * speak. */
void owner_bound_memory(struct owner *o, uint64_t memory_max, uint32_t whole_max);
/* Likewise SERIES, once the slice has brief records. */
void owner_allow_series(struct owner *o);

/* The time that dates the next batch's events and VMs, because the wall clock is in doubt; 0: the
 * wall clock does. It needs CHANGE_STEADY_STAMPS. */
void owner_set_stamp(struct owner *o, int64_t stamp_ms);

/* Until this call, the owner stores no format that its log has not used yet, so that a node can
 * return to its earlier release. It refuses the launches that need one. */
void owner_allow_formats(struct owner *o);
/* The details of machines, and the conditions of VMs. */
bool owner_stores_conditions(const struct owner *o);
/* While rows have labels that the log lacks, KEY!=VALUE would match the wrong machines. The owner
 * then refuses a launch with `where`. */
void owner_await_labels(struct owner *o, bool awaits);

/* Tenures, devices and the reasons of cordons. */
bool owner_stores_sharing(const struct owner *o);
/* While rows have devices that the log lacks, the owner refuses a launch that wants some. */
void owner_await_devices(struct owner *o, bool awaits);

/* The `lost_ms` of a LOSS that a lease may have outlasted, and that keeps this owner from placing
 * VMs; 0: there is none. */
int64_t owner_unfenced_loss(const struct owner *o);
/* The machines that such leases may be on are cordoned (node/inventory/fences.h). */
void owner_set_fenced(struct owner *o);

/* Whether a VM's lifetime or a job depends on slice time. */
bool owner_has_deadlines(const struct owner *o);
/* Logs the present time, if the slice has deadlines and the last entry is old or predates a jump.
 */
void owner_stamp_time(struct owner *o, struct owner_now now);
/* These two propose CLOCK. The first does so if a
 * stored time lies over a day ahead. The second returns false if it must be called again. */
void owner_correct_times(struct owner *o, struct owner_now now);
bool owner_skip_time(struct owner *o, struct skipped_time skipped);

/* The machine that runs workloads, which need not be in the slice yet; "": none, as at first. Not
 * in the log: the shell says it at each start. */
void owner_set_host(struct owner *o, const char *machine);
/* The machine that the slice's node stands on, even while it runs no workloads; "": none. No VM
 * gets that machine whole, or any other one before this call. A standby needs no such call. */
void owner_set_own_machine(struct owner *o, const char *machine);
/* Replaces `root_tag` after the loss of that slice. 0: its successor is not known yet. */
void owner_set_key_home(struct owner *o, uint32_t tag);
/* Applies to new earmarks. An earmark must outlast the entry that binds its key in another slice.
 */
void owner_set_earmark_life(struct owner *o, int64_t life_ms);
/* Lets a standby place allocations on the machine in this slot, or ends that. */
void owner_offer(struct owner *o, uint32_t slot, bool offered);

/* For snapshot_decode at start, reads, and views. */
struct slice_state *owner_state(struct owner *o);
/* Where users and workers come for the slice's queues, once the owner is ready and not quarantined.
 * Its batches are among those of owner_next_batch. */
struct desk *owner_desk(struct owner *o);

/* A committed entry, at replay and live. Errors as slice_apply: the replica must stop. */
enum fly_status owner_apply(struct owner *o, const uint8_t *data, size_t size,
                            struct fly_error *error);

/* The log says that this replica leads `term` with everything before it applied. Proposes FOUND
 * (empty log) and LEAD; ready once they are applied. */
void owner_lead(struct owner *o, uint64_t term, uint64_t found_incarnation, struct owner_now now);
bool owner_ready(const struct owner *o);

/* Nothing more will be applied here (append failed, leadership lost, shutdown): every proposal is
 * answered UNKNOWN, every later call REFUSED with `status`. For good. */
void owner_stop(struct owner *o, enum fly_status status, const char *text);

/* This owner may not speak (standing.h): until it is released every call but LOSS is REFUSED with
 * `status` and `text`, which is static or interned: answers carry it and outlive this owner.
 * Earmarks end, what waits for the log is REFUSED, what is proposed is UNKNOWN to its callers. It
 * may lead meanwhile. Again: another reason. */
void owner_quarantine(struct owner *o, enum fly_status status, const char *text);
void owner_release_quarantine(struct owner *o);
/* Why not; NULL: it speaks. For marking what is read from it meanwhile. */
const char *owner_quarantined(const struct owner *o);

/* Takes one call; its answer comes out of owner_next_answer, once, now or later. */
void owner_call(struct owner *o, const struct owner_call *call, struct owner_now now);

/* Runs expiries. First thing in every tick (DESIGN 7). */
void owner_tick(struct owner *o, struct owner_now now);
/* When owner_tick has something to do next (boot ms); INT64_MAX: never. */
int64_t owner_deadline(const struct owner *o);

/* Encodes waiting commands into out[max ≥ SLICE_BATCH_BYTES_MAX]; 0: nothing is due. Must be
 * followed by the append: when that is refused before submission, owner_batch_refused (once, for
 * this last batch); otherwise its fate is owner_apply or owner_stop. */
size_t owner_next_batch(struct owner *o, struct owner_now now, uint8_t *out, size_t max);
void owner_batch_refused(struct owner *o, enum fly_status status, const char *text);

/* Next answer; false when there is none. */
bool owner_next_answer(struct owner *o, struct owner_answer *out);

/* The VM of a record slot, for reads; false when the slot holds none. */
bool owner_vm_at(const struct owner *o, uint32_t slot, struct vm *out);

/* Slice time (DESIGN 7): boot time since the last stamp; no wall clock that jumps moves it. */
int64_t owner_slice_ms(const struct owner *o, struct owner_now now);
/* The BOUND or DONE key of a record slot whose last life has not begun; false: none is there. */
bool owner_away_at(const struct owner *o, uint32_t slot, struct key_away *out);

enum { OWNER_BOOKABLE_MAX = 1000 };

struct placing_verdict;

/* Without `machines` and `enough`, it visits all regions in O(machines + records). */
struct bookable_search {
    const char *const *machines; /* only these */
    size_t machine_count;
    /* Not 0: only `regions`, and in each at least the best so many, up to OWNER_BOOKABLE_MAX. That
     * takes O(log machines) for each, while enough are empty and have no other booking. */
    uint32_t enough;
    const char *const *regions;
    size_t region_count;
    bool with_later;  /* also those that lack something, but have a later start */
    int64_t *scratch; /* has room for slice_machine_slots */
    void (*visit)(void *user, const struct slice_machine *m, const struct placing_verdict *verdict);
    void *user;
};

/* Visits the machines that this booking would get if it named them. Returns why the owner cannot
 * tell now, or NULL. */
const char *owner_list_bookable(const struct owner *o, const struct owner_call *booking,
                                struct owner_now now, const struct bookable_search *search);
/* What the book has given away on a machine: committed + proposed + held. For invariants. */
void owner_book(const struct owner *o, uint32_t machine, uint64_t *millicores,
                uint64_t *memory_bytes);

/* Retention. Events first..last (seq) are there; first > last: none. */
void owner_events_range(const struct owner *o, uint64_t *first, uint64_t *last);
/* Decoded copy of event `seq`; false when it is not there. */
bool owner_event(const struct owner *o, uint64_t seq, struct event *out);
/* The same without decoding, of an event of the entry that was applied last; else NULL. */
const struct event *owner_event_applied(const struct owner *o, uint64_t seq);

/* The ring of events itself: to be stored with a snapshot, and filled with what led to one before
 * any entry is applied on top of it. */
struct retain *owner_retained(struct owner *o);

const struct owner_counters *owner_counters(const struct owner *o);

#endif

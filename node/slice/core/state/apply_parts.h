/*
 * apply_parts - one command's application under way, for apply.c (keys and VMs), apply_machine.c
 * (the inventory), apply_run.c (what runs in VMs), apply_lifetime.c (when they end), apply_work.c
 * (queues) and apply_emit.c (events).
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_APPLY_PARTS_H
#define FLY_NODE_SLICE_CORE_STATE_APPLY_PARTS_H

#include "node/slice/core/state/state.h"
#include "node/slice/core/state/state_parts.h"

struct step {
    struct slice_state *s;
    const struct batch_head *head;
    struct slice_effects *out;
    struct slice_result *result;
    const char *by;          /* who asked for it; "": not known */
    const char *reason;      /* for which that user ends a VM; NULL: none */
    int64_t stamp_ms;        /* dates events and VMs: the head's wall time, or that of a STAMP */
    int64_t before_slice_ms; /* these two: of the entry before this one */
    int64_t before_wall_ms;
};

/* The next event of the slice, numbered and dated; its caller fills in what changed. */
struct event *step_emit(struct step *t, enum event_type type);
/* The event of a VM as its record is; returns its number. */
uint64_t step_emit_vm(struct step *t, enum event_type type, const struct slice_record *r);
/* The same with the length of the VM's lease, which may be 0. */
uint64_t step_emit_lease(struct step *t, enum event_type type, const struct slice_record *r,
                         uint32_t lease_s);
uint64_t step_emit_start(struct step *t, const struct slice_record *r,
                         const struct vm_terms *terms);
/* The record of the destroyed VM still has its devices and its ends. */
uint64_t step_emit_end(struct step *t, enum event_type type, const struct slice_record *r);
/* The event of the machine in the step's result. */
struct event *step_emit_machine(struct step *t, enum event_type type,
                                const struct slice_machine *m);
enum slice_code apply_care(struct step *t, const struct command *c);
/* The VM has just given its room back, which a cleaning may now take. */
void apply_care_after(struct step *t, const struct slice_record *r);
/* A maintenance takes a machine from its failed cleaning, which is due again afterwards. */
void apply_care_postpone(struct step *t, uint32_t slot);
/* Like apply_lead_lifetimes, for the leases of cleanings. */
void apply_lead_cares(struct step *t);
/* apply_record.c. The key's last life begins. */
void apply_last_life(struct step *t, uint32_t slot);
/* The key's record becomes a VM of the launch's machine, as yet without a state or an event. */
struct slice_record *apply_create_vm(struct step *t, const struct command *c, uint32_t slot);
/* apply_access.c. ACCESS. */
enum slice_code apply_access(struct step *t, const struct command *c);
/* A launch with a predecessor, which has been judged, gets the key's record in `slot`. */
void apply_succession(struct step *t, const struct command *c, uint32_t slot);
/* apply_booking.c. The record of a launch becomes a booking. */
void apply_book(struct step *t, const struct vm_terms *terms, struct slice_record *r);
/* DESTROY or EXPIRE of a booking. False: it stays. */
bool apply_unbook(struct step *t, const struct command *c, uint32_t slot);
enum slice_code apply_start(struct step *t, const struct command *c);
/* The lost entries may have used any machine, so each one with `clean` gets a cleaning. */
void apply_loss_cares(struct step *t);
/* MACHINE_*. */
enum slice_code apply_machine(struct step *t, const struct command *c);
/* apply_work.c: an entry for queues; what it did is in work_effects. */
enum fly_status apply_work(struct slice_state *s, const uint8_t *data, size_t size,
                           struct slice_effects *out, struct fly_error *error);
/* An entry of this time is applied. */
void apply_time(struct slice_state *s, const struct batch_head *head);
enum slice_code apply_clock(struct step *t, const struct command *c);
/* Settles who ends the VM and why, for the step's event and the record. The first to ask counts. */
void apply_end_cause(struct step *t, const struct command *c, struct slice_record *r);
/* EXTEND, PROLONG, RENEW, REVOKE. */
enum slice_code apply_lifetime(struct step *t, const struct command *c);
enum slice_code apply_keep(struct step *t, const struct command *c);
enum slice_code apply_shorten(struct step *t, const struct command *c);
/* A new leader's first entry is applied. O(records), once the log has used tenures. */
void apply_lead_lifetimes(struct step *t);
/* WANT, OBSERVE. */
enum slice_code apply_run(struct step *t, const struct command *c);

#endif

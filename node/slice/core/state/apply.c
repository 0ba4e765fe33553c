/*
 * apply - folds one log entry into the state: here and in the other apply_*.c a slice
 * changes, and nowhere else.
 *
 * Every decision here is a function of the state and the entry's bytes; nothing else may enter, or
 * replicas part. DESIGN 3.2, 4.
 */
#include <string.h>

#include "node/slice/core/queue/work_entry.h"
#include "node/slice/core/state/access.h"
#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/machine_room.h"
#include "node/slice/core/state/record.h"
#include "node/slice/core/state/timeless_key.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"
#include "proto/model/vmid.h"

static struct slice_totals *totals(struct step *t)
{
    return &t->s->core.totals;
}

static void note_purged(struct slice_totals *sum, uint32_t mint_s)
{
    if (mint_s > sum->purged_mint_s && mint_s < TIMELESS_FIRST_S) {
        sum->purged_mint_s = mint_s;
    }
}

/* The oldest of a queue, if its key's last life is over. */
static bool purge_first(struct slice_state *s, unsigned queue)
{
    struct slice_totals *sum = &s->core.totals;
    uint32_t head = s->core.queues[queue].head;
    const struct slice_record *r = slice_record_at(s, head);

    if (head == SLICE_NONE || r->expires_ms > sum->slice_ms) {
        return false;
    }
    note_purged(sum, key_mint_s(&r->key));
    state_record_drop(s, state_queue_pop(s, queue));
    return true;
}

/* The same for the brief records, which are the oldest of all. */
static bool purge_finished(struct slice_state *s)
{
    struct slice_totals *sum = &s->core.totals;
    const struct finished *f = finished_first(s);

    if (f == NULL || finished_expires_ms(s, f) > sum->slice_ms) {
        return false;
    }
    note_purged(sum, finished_mint_s(f));
    finished_drop_first(s);
    return true;
}

static void purge(struct slice_state *s)
{
    uint32_t left = SLICE_PURGE_MAX;

    while (left > 0 && purge_finished(s)) {
        left--;
    }
    for (unsigned q = 0; q < QUEUE_COUNT; q++) {
        while (left > 0 && purge_first(s, q)) {
            left--;
        }
    }
}

/* What an existing record says to a LAUNCH, BIND or CANCEL; SLICE_OK: it is bound to the earmark
 * that `replaces` proves dead, go on. */
static enum slice_code judge_record(const struct slice_record *r, const struct command *c)
{
    if (c->type != COMMAND_CANCEL && r->kind != RECORD_CANCELLED &&
        !slice_same_spec(r, &c->digest)) {
        return SLICE_KEY_REUSED;
    }
    switch (r->kind) {
    case RECORD_VM:
        return SLICE_REPLAYED;
    case RECORD_DONE:
        return SLICE_DONE_ELSEWHERE;
    case RECORD_CANCELLED:
        return SLICE_CANCELLED;
    case RECORD_BOUND:
        return earmark_equal(&r->earmark, &c->replaces) ? SLICE_OK : SLICE_BOUND;
    case RECORD_FREE:
    default:
        FLY_UNREACHABLE();
    }
}

/* Finds the key's record or, where the key may still become something, *slot is SLICE_NONE. */
static enum slice_code judge_key(struct step *t, const struct command *c, uint32_t *slot)
{
    *slot = slice_record_find(t->s, c->subject, &c->key);
    if (*slot == SLICE_NONE) {
        return slice_key_age(t->s, &c->key, t->head->wall_ms);
    }
    const struct slice_record *r = slice_record_at(t->s, *slot);
    enum slice_code code = judge_record(r, c);
    t->result->record = *slot;
    return code == SLICE_OK && c->type != COMMAND_CANCEL && slice_bind_doubtful(t->s, r)
               ? SLICE_KEY_EXPIRED
               : code;
}

/* The key's record to fill, made when there is none; SLICE_NONE: the table is full. */
static uint32_t ensure_record(struct step *t, const struct command *c, uint32_t slot)
{
    if (slot == SLICE_NONE && state_has_room(t->s)) {
        slot = state_record_add(t->s, c->subject, &c->key);
    }
    t->result->record = slot;
    return slot;
}

/* The machine's labels may have changed since the leader chose it. */
static enum slice_code judge_conditions(const struct slice_state *s, const struct command *c)
{
    if (!where_matches_labels(c->conditions.where, slice_machine_details(s, c->machine)->labels)) {
        return SLICE_NO_ROOM;
    }
    return s->strings.count + s->core.totals.machines_max + RECORD_STRINGS_MAX <= SHARED_MAX
               ? SLICE_OK
               : SLICE_TABLE_FULL;
}

/* Likewise its VMs and its devices. */
static enum slice_code judge_terms(const struct slice_state *s, const struct command *c)
{
    const bool follows_holders = c->terms.starts_s != 0 || c->terms.predecessor != 0;
    const bool is_taken = !follows_holders && slice_machine_at(s, c->machine)->vm_count > 0;
    struct devices devices;

    slice_machine_devices(s, c->machine, &devices);
    if (follows_holders) {
        devices_set_free(&devices, true);
    }
    if (c->terms.whole && (is_taken || reservation_is_partial(c->reservation))) {
        return SLICE_NO_ROOM;
    }
    if (devices_fits(&devices, &c->terms.devices) == 0) {
        return SLICE_NO_ROOM;
    }
    return state_has_room_for_tenure(s) ? SLICE_OK : SLICE_TABLE_FULL;
}

/* Likewise its bookings. */
static bool is_in_time(const struct slice_state *s, const struct command *c)
{
    const struct slice_now now = slice_now(s);

    if (c->terms.starts_s != 0) {
        return slice_may_book(s, c->machine, c->subject, &c->terms, now);
    }
    const int64_t end_ms = stay_end_ms(&c->terms, c->ttl_s, now.wall_ms);
    return end_ms > now.wall_ms &&
           (c->terms.predecessor != 0 || end_ms <= slice_boundary_ms(s, c->machine));
}

static enum slice_code judge_machine(const struct slice_state *s, const struct command *c)
{
    const struct slice_machine *m = slice_machine_at(s, c->machine);

    if (strlen(c->name) + strlen(c->labels) > FLY_NAMED_MAX || m->name[0] == '\0' || c->cores < 1 ||
        c->memory_bytes < 1 || c->cores > SLICE_MACHINE_CORES_MAX ||
        (machine_is_shut(m) && !(is_maintenance(&c->terms) && c->terms.starts_s != 0)) ||
        (!c->terms.whole && !machine_has_room(m, RESERVED(c)))) {
        return SLICE_NO_ROOM;
    }
    if (c->terms.predecessor != 0 &&
        !slice_may_succeed(s, c->machine, c->subject, &c->terms, s->core.totals.slice_ms)) {
        return SLICE_NO_ROOM;
    }
    const enum slice_code code =
        vm_conditions_given(&c->conditions) ? judge_conditions(s, c) : SLICE_OK;
    if (code != SLICE_OK) {
        return code;
    }
    if (!is_in_time(s, c)) {
        return SLICE_NO_ROOM;
    }
    return vm_terms_given(&c->terms) ? judge_terms(s, c) : SLICE_OK;
}

/* The record has its size and its time to live, and the machine was charged for that size. */
static void grant_terms(struct step *t, const struct vm_terms *terms, struct slice_record *r)
{
    r->tenure = (struct vm_tenure){
        .whole = terms->whole, .reserved = true, .fixed_end = terms->fixed_end && r->ends_ms != 0};
    if (terms->whole) {
        struct slice_machine *m = state_machine_write(t->s, r->machine);
        machine_fill(m);
        r->cores = m->cores;
        r->memory_bytes = m->memory_bytes;
    } else if (devices_given(&terms->devices)) {
        devices_take(state_devices_write(t->s, r->machine), &terms->devices, &r->tenure.devices);
    }
    if (terms->lease_s != 0) {
        machine_add_lease(state_machine_write(t->s, r->machine), terms->lease_s);
        r->tenure.held = true;
        r->tenure.limit_ms = r->ends_ms;
        r->ends_ms = 0;
        r->ends_ms = slice_renewed_end(r, totals(t)->slice_ms, terms->lease_s);
    }
}

static void start_vm(struct step *t, const struct command *c, struct slice_record *r)
{
    struct slice_machine *m = state_machine_write(t->s, c->machine);

    machine_charge(m, RESERVED(c));
    r->state = VM_STARTED;
    if (c->type == COMMAND_LAUNCH_FOR) {
        r->ends_ms =
            slice_time_at(slice_now(t->s), stay_end_ms(&c->terms, c->ttl_s, t->head->wall_ms));
    }
    if (vm_terms_given(&c->terms)) {
        grant_terms(t, &c->terms, r);
    }
    if (c->type == COMMAND_RUN) {
        r->workload = c->workload;
        r->want = VM_WANT_RUN;
        r->turn = 1;
        r->state = VM_CREATING;
    }
    totals(t)->vms_started++;
    r->seq = step_emit_start(t, r, &c->terms);
    m->used_seq = r->seq;
}

static enum slice_code apply_launch(struct step *t, const struct command *c)
{
    uint32_t slot = SLICE_NONE;
    enum slice_code code = judge_key(t, c, &slot);

    if (code != SLICE_OK || (code = judge_machine(t->s, c)) != SLICE_OK) {
        return code;
    }
    if (totals(t)->vms_created == VMID_NUMBER_MAX ||
        (slot = ensure_record(t, c, slot)) == SLICE_NONE) {
        return SLICE_TABLE_FULL;
    }
    if (c->terms.predecessor != 0) {
        apply_succession(t, c, slot);
    } else if (c->terms.starts_s != 0) {
        apply_book(t, &c->terms, apply_create_vm(t, c, slot));
    } else {
        start_vm(t, c, apply_create_vm(t, c, slot));
    }
    state_vm_index(t->s, slot);
    return SLICE_OK;
}

static enum slice_code apply_bind(struct step *t, const struct command *c)
{
    uint32_t slot = SLICE_NONE;
    enum slice_code code = judge_key(t, c, &slot);

    if (code == SLICE_BOUND && earmark_equal(&slice_record_at(t->s, slot)->earmark, &c->earmark)) {
        return SLICE_REPLAYED;
    }
    if (code != SLICE_OK) {
        return code;
    }
    slot = ensure_record(t, c, slot);
    if (slot == SLICE_NONE) {
        return SLICE_TABLE_FULL;
    }
    struct slice_record *r = state_record_write(t->s, slot);
    r->kind = RECORD_BOUND;
    r->digest = c->digest;
    r->earmark = c->earmark;
    r->generation++;
    r->created_ms = totals(t)->slice_ms;
    return SLICE_OK;
}

static enum slice_code apply_done(struct step *t, const struct command *c)
{
    uint32_t slot = slice_record_find(t->s, c->subject, &c->key);
    const struct slice_record *r = slice_record_at(t->s, slot);

    t->result->record = slot;
    if (r->kind == RECORD_DONE && r->vm == c->vm) {
        return SLICE_REPLAYED;
    }
    if (r->kind != RECORD_BOUND || !earmark_equal(&r->earmark, &c->earmark)) {
        return SLICE_NOT_FOUND;
    }
    struct slice_record *w = state_record_write(t->s, slot);
    w->kind = RECORD_DONE;
    w->vm = c->vm;
    return SLICE_OK;
}

static enum slice_code apply_cancel(struct step *t, const struct command *c)
{
    uint32_t slot = SLICE_NONE;
    enum slice_code code = judge_key(t, c, &slot);

    if (code == SLICE_CANCELLED) {
        return SLICE_REPLAYED;
    }
    if (code == SLICE_KEY_EXPIRED && key_mint_s(&c->key) > totals(t)->purged_mint_s) {
        totals(t)->purged_mint_s = key_mint_s(&c->key); /* too old for good: clocks may go back */
    }
    if (code != SLICE_OK) {
        return code;
    }
    slot = ensure_record(t, c, slot);
    if (slot == SLICE_NONE) {
        return SLICE_TABLE_FULL;
    }
    state_record_write(t->s, slot)->kind = RECORD_CANCELLED;
    apply_last_life(t, slot);
    return SLICE_OK;
}

static enum slice_code apply_destroy(struct step *t, const struct command *c)
{
    uint32_t slot = slice_vm_find(t->s, c->vm);

    t->result->record = slot;
    if (slot == SLICE_NONE) {
        return SLICE_NOT_FOUND;
    }
    if (slice_record_at(t->s, slot)->state == VM_DESTROYED) {
        return SLICE_REPLAYED;
    }
    const int64_t ends_ms = slice_vm_ends(t->s, slot);
    if (c->type == COMMAND_EXPIRE && (ends_ms == 0 || ends_ms > totals(t)->slice_ms)) {
        return SLICE_REPLAYED; /* a renewal came first */
    }
    if (slice_record_at(t->s, slot)->state == VM_BOOKED) {
        if (!apply_unbook(t, c, slot)) {
            return SLICE_REPLAYED;
        }
        apply_last_life(t, slot);
        return SLICE_OK;
    }
    struct slice_record *r = state_record_write(t->s, slot);
    struct slice_machine *m = state_machine_write(t->s, r->machine);
    t->result->machine = r->machine;
    machine_refund(m, RESERVED(r));
    if (r->tenure.held) {
        machine_drop_lease(m);
    }
    if (devices_given(&r->tenure.devices)) {
        devices_give_back(state_devices_write(t->s, r->machine), &r->tenure.devices);
    }
    apply_care_after(t, r);
    apply_end_cause(t, c, r);
    r->state = VM_DESTROYED;
    r->seq = step_emit_end(t, EVENT_VM_DESTROYED, r);
    m->used_seq = r->seq;
    memset(&r->tenure.devices, 0, sizeof r->tenure.devices);
    r->ends_ms = 0;
    r->tenure.limit_ms = 0;
    r->tenure.former_end_ms = 0;
    r->destroyed_ms = t->stamp_ms;
    totals(t)->vms_started--;
    apply_last_life(t, slot);
    return SLICE_OK;
}

static enum slice_code apply_release(struct step *t, const struct command *c)
{
    uint32_t slot = slice_record_find(t->s, c->subject, &c->key);
    const struct slice_record *r = slice_record_at(t->s, slot);

    t->result->record = slot;
    if (r->kind != RECORD_DONE || r->vm != c->vm) {
        return SLICE_NOT_FOUND;
    }
    if (r->expires_ms != 0) {
        return SLICE_REPLAYED;
    }
    apply_last_life(t, slot);
    return SLICE_OK;
}

static enum slice_code apply_found(struct step *t, const struct command *c)
{
    if (totals(t)->tag != 0 || c->tag < 1 || c->tag > FLY_TAG_MAX || c->machines_max < 1 ||
        c->records_max < 1) {
        return SLICE_STALE;
    }
    totals(t)->tag = c->tag;
    totals(t)->machines_max = c->machines_max;
    totals(t)->records_max = c->records_max;
    totals(t)->incarnation = c->incarnation;
    totals(t)->founded_ms = t->head->wall_ms;
    return SLICE_OK;
}

/* Never less than is taken: a node with no more memory than the log allows must read all of it. */
static enum slice_code apply_memory(struct step *t, const struct command *c)
{
    if (c->memory_bytes < SLICE_MEMORY_MIN || c->memory_bytes < slice_memory_used(t->s)) {
        return SLICE_NO_ROOM;
    }
    totals(t)->memory_max = c->memory_bytes;
    totals(t)->whole_max = c->whole_max;
    return SLICE_OK;
}

static enum slice_code apply_lead(struct step *t, const struct command *c)
{
    if (totals(t)->tag == 0 || c->term <= totals(t)->term) {
        return SLICE_STALE;
    }
    totals(t)->term = c->term;
    totals(t)->boot = t->head->boot;
    apply_lead_lifetimes(t);
    apply_lead_cares(t);
    return SLICE_OK;
}

/* Somebody saw more of this log than there is, or another log of this tag, and an admin accepts
 * that it is lost. Nothing of it may be taken for something new: neither numbers of events and VMs,
 * nor keys that were minted until now. */
static enum slice_code apply_loss(struct step *t, const struct command *c)
{
    struct slice_totals *sum = totals(t);
    bool own = c->incarnation == sum->incarnation;
    uint64_t seen = c->seq > sum->seq ? c->seq : sum->seq;
    uint64_t now_s = (uint64_t)t->head->wall_ms / 1000;

    for (unsigned i = 0; i < SLICE_LOST_MAX && !own; i++) {
        if (sum->lost[i] == c->incarnation) {
            return SLICE_REPLAYED;
        }
    }
    if (own && c->seq <= sum->seq) {
        return SLICE_REPLAYED;
    }
    if (c->incarnation == 0 || c->margin < SLICE_LOSS_MARGIN || c->margin > VMID_NUMBER_MAX ||
        seen > VMID_NUMBER_MAX - c->margin) {
        return SLICE_NO_ROOM;
    }
    if (!own) {
        memmove(sum->lost + 1, sum->lost, sizeof sum->lost - sizeof sum->lost[0]);
        sum->lost[0] = c->incarnation;
    }
    sum->lost_ms = sum->slice_ms;
    sum->seq = seen + c->margin;
    sum->vms_created = sum->seq; /* each VM had its event */
    if (t->s->work.core.totals.jobs_max != 0) {
        uint64_t *jobs = &t->s->work.core.totals.numbers;
        *jobs = work_number_after(*jobs, sum->vms_created);
    }
    if (now_s <= UINT32_MAX && now_s > sum->purged_mint_s) {
        sum->purged_mint_s = (uint32_t)now_s;
    }
    apply_loss_cares(t);
    return SLICE_OK;
}

static enum slice_code apply_by_type(struct step *t, const struct command *c)
{
    switch (c->type) {
    case COMMAND_MACHINE_ADD:
    case COMMAND_MACHINE_RESIZE:
    case COMMAND_MACHINE_REMOVE:
    case COMMAND_MACHINE_CORDON:
    case COMMAND_MACHINE_UNCORDON:
    case COMMAND_MACHINE_DESCRIBE:
    case COMMAND_MACHINE_ADD_DESCRIBED:
    case COMMAND_MACHINE_EQUIP:
    case COMMAND_MACHINE_CORDON_NOTED:
    case COMMAND_CARE:
        return apply_machine(t, c);
    case COMMAND_LOSS:
        return apply_loss(t, c);
    case COMMAND_MEMORY:
        return apply_memory(t, c);
    case COMMAND_CLOCK:
        return apply_clock(t, c);
    case COMMAND_STAMP:
        return SLICE_OK;
    case COMMAND_SERIES:
        totals(t)->series = true;
        return SLICE_OK;
    case COMMAND_LAUNCH:
    case COMMAND_LAUNCH_FOR:
    case COMMAND_RUN:
        return apply_launch(t, c);
    case COMMAND_WANT:
    case COMMAND_OBSERVE:
        return apply_run(t, c);
    case COMMAND_BIND:
        return apply_bind(t, c);
    case COMMAND_DONE:
        return apply_done(t, c);
    case COMMAND_CANCEL:
        return apply_cancel(t, c);
    case COMMAND_DESTROY:
    case COMMAND_EXPIRE:
        return apply_destroy(t, c);
    case COMMAND_START:
        return apply_start(t, c);
    case COMMAND_ACCESS:
        return apply_access(t, c);
    case COMMAND_KEEP:
        return apply_keep(t, c);
    case COMMAND_SHORTEN:
        return apply_shorten(t, c);
    case COMMAND_PROLONG:
    case COMMAND_EXTEND:
    case COMMAND_RENEW:
    case COMMAND_LENGTHEN:
    case COMMAND_REVOKE:
        return apply_lifetime(t, c);
    case COMMAND_RELEASE:
        return apply_release(t, c);
    case COMMAND_FOUND:
    case COMMAND_LEAD:
    case COMMAND_LAUNCH_NEXT:
    case COMMAND_LABELLED:
    case COMMAND_CONDITIONAL:
    case COMMAND_TERMED:
    case COMMAND_DATED:
    case COMMAND_EXPLAINED:
    case COMMAND_UNTIL:
    case COMMAND_SUCCEEDING:
    default:
        FLY_UNREACHABLE();
    }
}

static enum slice_code apply_command(struct step *t, const struct command *c)
{
    if (c->type == COMMAND_FOUND) {
        return apply_found(t, c);
    }
    if (c->type == COMMAND_LEAD) {
        return apply_lead(t, c);
    }
    if (t->head->boot != totals(t)->boot || totals(t)->tag == 0) {
        return SLICE_STALE; /* proposed by a leader that has been followed by another */
    }
    return apply_by_type(t, c);
}

/* The whole batch decodes, or nothing of it is applied. */
static enum fly_status batch_check(struct slice_state *s, const uint8_t *data, size_t size,
                                   struct batch_head *head, struct fly_error *error)
{
    struct fly_reader r = fly_reader_over(data, size);
    struct command c = {.type = 0};
    enum fly_status status = entry_head_decode(&r, head, error);

    for (unsigned i = 0; status == FLY_OK && i < head->count; i++) {
        status = entry_command_check(&r, &c, error);
        slice_record_prefetch(s, &c.key);
        if (status == FLY_OK && c.type == COMMAND_FOUND && s->core.totals.tag == 0) {
            status = state_fits(s, c.machines_max, c.records_max, error);
        }
        if (status == FLY_OK && c.type == COMMAND_MEMORY) {
            status = state_fits_memory(s, c.memory_bytes, error);
        }
    }
    if (status == FLY_OK && !fly_reader_done(&r)) {
        status =
            fly_error_set(error, FLY_DATA_LOSS, "batch has %zu trailing bytes after its commands",
                          fly_reader_left(&r));
    }
    return status;
}

/* Whoever launches says so in the command; who asks for others stands before them. */
static const char *asker_of(const struct command *c, bool has_row_author,
                            char asker[static FLY_SUBJECT_SIZE])
{
    if (entry_asker(c)) {
        memcpy(asker, c->subject, FLY_SUBJECT_SIZE);
    }
    if (c->type == COMMAND_LAUNCH || c->type == COMMAND_LAUNCH_FOR || c->type == COMMAND_RUN) {
        return c->by[0] != '\0' ? c->by : c->subject;
    }
    return command_is_asked(c->type) || (has_row_author && command_follows_row(c->type)) ? asker
                                                                                         : "";
}

/* Of VMs that are launched together each is there only if the one before it is. */
static bool launched(const struct slice_result *r)
{
    return r->code == SLICE_OK || r->code == SLICE_REPLAYED;
}

enum fly_status slice_apply(struct slice_state *s, const uint8_t *data, size_t size,
                            struct slice_effects *out, struct fly_error *error)
{
    if (work_entry_is(data, size)) {
        return apply_work(s, data, size, out, error);
    }
    enum fly_status status = batch_check(s, data, size, &out->head, error);

    if (status != FLY_OK) {
        return status;
    }
    struct step first = {.s = s,
                         .stamp_ms = out->head.wall_ms,
                         .head = &out->head,
                         .out = out,
                         .before_slice_ms = s->core.totals.slice_ms,
                         .before_wall_ms = s->core.totals.wall_ms};
    apply_time(s, &out->head);
    state_shorten(s); /* before the commands: what they tell of a record's slot holds until later */
    purge(s);
    out->result_count = out->head.count;
    out->event_count = 0;
    struct fly_reader r = fly_reader_over(data + ENTRY_HEAD_SIZE, size - ENTRY_HEAD_SIZE);
    char asker[FLY_SUBJECT_SIZE] = "";
    struct command c = {.type = 0};
    for (unsigned i = 0; i < out->head.count; i++) {
        struct step t = first;
        t.result = &out->results[i];
        const bool has_row_author = c.vm == ENTRY_ROW_AUTHOR && entry_asker(&c);
        entry_command_read(&r, &c);
        first.stamp_ms = c.type == COMMAND_STAMP ? c.stamp_ms : first.stamp_ms;
        t.by = asker_of(&c, has_row_author, asker);
        *t.result = (struct slice_result){.record = SLICE_NONE,
                                          .event = SLICE_NONE,
                                          .machine = SLICE_NONE,
                                          .predecessor = SLICE_NONE};
        t.result->code = c.follows && !launched(&out->results[i - 1]) ? out->results[i - 1].code
                                                                      : apply_command(&t, &c);
        state_settle(s);
        out->types[i] = c.type;
    }
    return FLY_OK;
}

#include "node/slice/core/base/entry.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/timeline.h"
#include "proto/model/booking.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"

enum { MAGIC = 0xf1, COMMAND_HEAD_SIZE = 3, COUNT_AT = 2 };
enum { TERM_WHOLE = 1, TERM_RESERVED = 2, TERM_WAITED = 4, TERM_FIXED_END = 8 };

void hold_put(struct fly_writer *w, const struct hold_id *hold)
{
    fly_put_u32(w, hold->slice);
    fly_put_u64(w, hold->term);
    fly_put_u64(w, hold->boot);
    fly_put_u64(w, hold->counter);
}

void hold_get(struct fly_reader *r, struct hold_id *out)
{
    out->slice = fly_get_u32(r);
    out->term = fly_get_u64(r);
    out->boot = fly_get_u64(r);
    out->counter = fly_get_u64(r);
}

static void key_put(struct fly_writer *w, const struct command *c)
{
    fly_put_bytes(w, c->key.bytes, FLY_KEY_SIZE);
    fly_put_string8(w, c->subject);
}

static void key_get(struct fly_reader *r, struct command *c)
{
    fly_get_copy(r, c->key.bytes, FLY_KEY_SIZE);
    fly_get_string8(r, c->subject, sizeof c->subject);
}

static void found_put(struct fly_writer *w, const struct command *c)
{
    fly_put_u32(w, c->tag);
    fly_put_u64(w, c->incarnation);
    fly_put_u32(w, c->machines_max);
    fly_put_u32(w, c->records_max);
}

static void found_get(struct fly_reader *r, struct command *c)
{
    c->tag = fly_get_u32(r);
    c->incarnation = fly_get_u64(r);
    c->machines_max = fly_get_u32(r);
    c->records_max = fly_get_u32(r);
}

static bool adds_machine(const struct command *c)
{
    return c->type == COMMAND_MACHINE_ADD || c->type == COMMAND_MACHINE_ADD_DESCRIBED;
}

static bool has_details(const struct command *c)
{
    return c->type == COMMAND_MACHINE_DESCRIBE || c->type == COMMAND_MACHINE_ADD_DESCRIBED;
}

void details_put(struct fly_writer *w, const struct machine_details *details)
{
    fly_put_string8(w, details->labels);
    fly_put_string8(w, details->address);
}

void details_get(struct fly_reader *r, struct machine_details *out)
{
    fly_get_string8(r, out->labels, sizeof out->labels);
    fly_get_string8(r, out->address, sizeof out->address);
    r->failed = r->failed || !machine_details_ok(out);
}

void conditions_put(struct fly_writer *w, const struct vm_conditions *conditions)
{
    fly_put_string8(w, conditions->where);
    fly_put_string8(w, conditions->not_with);
}

void conditions_get(struct fly_reader *r, struct vm_conditions *out)
{
    fly_get_string8(r, out->where, sizeof out->where);
    fly_get_string8(r, out->not_with, sizeof out->not_with);
    r->failed = r->failed || !vm_conditions_ok(out);
}

static void care_put(struct fly_writer *w, const struct care_step *step)
{
    fly_put_u8(w, (uint8_t)step->action);
    fly_put_u32(w, step->seconds);
    fly_put_u64(w, step->claim);
    fly_put_string8(w, step->output);
}

static void care_get(struct fly_reader *r, struct care_step *step)
{
    step->action = (enum care_action)fly_get_u8(r);
    step->seconds = fly_get_u32(r);
    step->claim = fly_get_u64(r);
    fly_get_string8(r, step->output, sizeof step->output);
    r->failed = r->failed || !care_step_ok(step);
}

static void machine_put(struct fly_writer *w, const struct command *c)
{
    fly_put_string8(w, c->name);
    if (adds_machine(c)) {
        fly_put_string8(w, c->region);
    }
    if (adds_machine(c) || c->type == COMMAND_MACHINE_RESIZE) {
        fly_put_u32(w, c->cores);
        fly_put_u64(w, c->memory_bytes);
    }
    if (has_details(c)) {
        details_put(w, &c->details);
    } else if (c->type == COMMAND_MACHINE_EQUIP) {
        devices_put(w, &c->terms.devices);
    } else if (c->type == COMMAND_CARE) {
        care_put(w, &c->care);
    } else if (c->type == COMMAND_MACHINE_CORDON_NOTED) {
        fly_put_string8(w, c->note);
    }
}

static void machine_get(struct fly_reader *r, struct command *c)
{
    fly_get_string8(r, c->name, sizeof c->name);
    if (adds_machine(c)) {
        fly_get_string8(r, c->region, sizeof c->region);
    }
    if (adds_machine(c) || c->type == COMMAND_MACHINE_RESIZE) {
        c->cores = fly_get_u32(r);
        c->memory_bytes = fly_get_u64(r);
    }
    if (has_details(c)) {
        details_get(r, &c->details);
    } else if (c->type == COMMAND_MACHINE_EQUIP) {
        devices_get(r, &c->terms.devices);
    } else if (c->type == COMMAND_CARE) {
        care_get(r, &c->care);
    } else if (c->type == COMMAND_MACHINE_CORDON_NOTED) {
        fly_get_string8(r, c->note, sizeof c->note);
        r->failed = r->failed || !note_ok(c->note);
    }
}

static void bind_put(struct fly_writer *w, const struct command *c)
{
    key_put(w, c);
    fly_put_bytes(w, c->digest.bytes, FLY_DIGEST_SIZE);
    hold_put(w, &c->hold);
    hold_put(w, &c->replaces);
}

static void launch_put(struct fly_writer *w, const struct command *c)
{
    bind_put(w, c);
    fly_put_u32(w, c->machine);
    reservation_put_size(w, c->cores, c->memory_bytes, c->reservation);
    fly_put_string8(w, c->name);
    if (c->type == COMMAND_LAUNCH_FOR) {
        fly_put_u32(w, c->ttl_s);
    }
}

static void bind_get(struct fly_reader *r, struct command *c)
{
    key_get(r, c);
    fly_get_copy(r, c->digest.bytes, FLY_DIGEST_SIZE);
    hold_get(r, &c->hold);
    hold_get(r, &c->replaces);
}

static void launch_get(struct fly_reader *r, struct command *c)
{
    bind_get(r, c);
    c->machine = fly_get_u32(r);
    reservation_get_size(r, &c->cores, &c->memory_bytes, &c->reservation);
    fly_get_string8(r, c->name, sizeof c->name);
    if (c->type == COMMAND_LAUNCH_FOR) {
        c->ttl_s = fly_get_u32(r);
        r->failed = r->failed || c->ttl_s == 0;
    }
}

/* Another VM like that of the command before, which `c` still is. */
static void follow_get(struct fly_reader *r, struct command *c)
{
    c->hold = (struct hold_id){.slice = 0};
    c->replaces = c->hold;
    c->machine = fly_get_u32(r);
    c->follows = true;
}

bool command_launches(enum command_type type)
{
    return type == COMMAND_LAUNCH || type == COMMAND_LAUNCH_FOR || type == COMMAND_RUN;
}

bool command_destroys(enum command_type type)
{
    return type == COMMAND_DESTROY || type == COMMAND_EXPIRE;
}

bool command_is_asked(enum command_type type)
{
    return type == COMMAND_DESTROY || type == COMMAND_WANT || type == COMMAND_EXTEND ||
           type == COMMAND_REVOKE || type == COMMAND_MACHINE_CORDON ||
           type == COMMAND_MACHINE_CORDON_NOTED || type == COMMAND_MACHINE_UNCORDON ||
           type == COMMAND_CARE || type == COMMAND_PROLONG || type == COMMAND_KEEP;
}

bool command_follows_row(enum command_type type)
{
    return type == COMMAND_MACHINE_ADD || type == COMMAND_MACHINE_ADD_DESCRIBED ||
           type == COMMAND_MACHINE_RESIZE || type == COMMAND_MACHINE_REMOVE ||
           type == COMMAND_MACHINE_DESCRIBE || type == COMMAND_MACHINE_EQUIP;
}

/* What stands before the body of a launch that has labels. */
static void labelled_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    fly_get_string8(r, c->labels, sizeof c->labels);
    r->failed = r->failed || !labels_ok(c->labels) || !command_launches(c->type);
}

/* The same for a launch with conditions, which need not have labels. */
static void conditional_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    fly_get_string8(r, c->labels, sizeof c->labels);
    conditions_get(r, &c->conditions);
    r->failed = r->failed || (c->labels[0] != '\0' && !labels_ok(c->labels)) ||
                !vm_conditions_given(&c->conditions) || !command_launches(c->type);
}

static bool has_terms(const struct command *c)
{
    return (c->type == COMMAND_LAUNCH || c->type == COMMAND_LAUNCH_FOR) &&
           (vm_terms_given(&c->terms) || c->by[0] != '\0');
}

enum { TERM_CALENDAR_SHIFT = 4 }; /* the bits above TERM_FIXED_END */

static void terms_put(struct fly_writer *w, const struct command *c)
{
    fly_put_u8(w, (c->terms.whole ? TERM_WHOLE : 0) | (c->terms.reserved ? TERM_RESERVED : 0) |
                      (c->terms.waited_ms != 0 ? TERM_WAITED : 0) |
                      (c->terms.fixed_end ? TERM_FIXED_END : 0) |
                      c->terms.calendar << TERM_CALENDAR_SHIFT);
    fly_put_u32(w, c->terms.lease_s);
    devices_put(w, &c->terms.devices);
    fly_put_string8(w, c->by);
    if (c->terms.waited_ms != 0) {
        fly_put_u32(w, c->terms.waited_ms);
    }
}

/* The same for a launch with terms, which needs neither labels nor conditions. */
static void termed_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    fly_get_string8(r, c->labels, sizeof c->labels);
    conditions_get(r, &c->conditions);
    const unsigned flags = fly_get_u8(r);
    c->terms.whole = (flags & TERM_WHOLE) != 0;
    c->terms.reserved = (flags & TERM_RESERVED) != 0;
    c->terms.fixed_end = (flags & TERM_FIXED_END) != 0;
    c->terms.calendar = (uint8_t)(flags >> TERM_CALENDAR_SHIFT);
    c->terms.lease_s = fly_get_u32(r);
    devices_get(r, &c->terms.devices);
    fly_get_string8(r, c->by, sizeof c->by);
    if ((flags & TERM_WAITED) != 0) {
        c->terms.waited_ms = fly_get_u32(r);
        r->failed = r->failed || c->terms.waited_ms == 0;
    }
    r->failed = r->failed || c->terms.calendar > CALENDAR_ADMIN || !has_terms(c) ||
                (c->labels[0] != '\0' && !labels_ok(c->labels)) ||
                (c->by[0] != '\0' && !fly_name_ok(c->by));
}

static void dated_get(struct fly_reader *r, struct command *c)
{
    termed_get(r, c);
    c->terms.starts_s = fly_get_u32(r);
    c->terms.until_s = fly_get_u32(r);
    r->failed = r->failed || c->type != COMMAND_LAUNCH_FOR || !vm_terms_given(&c->terms) ||
                c->terms.starts_s >= c->terms.until_s;
}

static bool is_explained(const struct command *c)
{
    return (c->type == COMMAND_DESTROY || c->type == COMMAND_REVOKE) && c->note[0] != '\0';
}

/* What stands before the body of a destroy that has a reason. */
static void explained_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    fly_get_string8(r, c->note, sizeof c->note);
    r->failed = r->failed || !is_explained(c) || !note_ok(c->note);
}

static bool has_end(const struct command *c)
{
    return (c->type == COMMAND_EXTEND || c->type == COMMAND_PROLONG) && c->end_s != 0;
}

/* What stands before the body of an extension to a time. */
static void until_get(struct fly_reader *r, struct command *c)
{
    *c = (struct command){.type = (enum command_type)fly_get_u8(r)};
    c->end_s = fly_get_u32(r);
    r->failed = r->failed || !has_end(c);
}

/* The type under which the command stands in a batch. */
static enum command_type wire_type(const struct command *c)
{
    if (c->follows) {
        return COMMAND_LAUNCH_NEXT;
    }
    if (is_explained(c)) {
        return COMMAND_EXPLAINED;
    }
    if (has_end(c)) {
        return COMMAND_UNTIL;
    }
    if (has_terms(c)) {
        return c->terms.until_s != 0 ? COMMAND_DATED : COMMAND_TERMED;
    }
    if (command_launches(c->type) && vm_conditions_given(&c->conditions)) {
        return COMMAND_CONDITIONAL;
    }
    return c->labels[0] != '\0' ? COMMAND_LABELLED : c->type;
}

static bool has_seconds(enum command_type type)
{
    return type == COMMAND_EXTEND || type == COMMAND_PROLONG || type == COMMAND_RENEW ||
           type == COMMAND_LENGTHEN || type == COMMAND_KEEP;
}

/* Of an allocation's end. */
static void lifetime_put(struct fly_writer *w, const struct command *c)
{
    fly_put_u64(w, c->vm);
    if (has_seconds(c->type)) {
        fly_put_u32(w, c->ttl_s);
    }
    if (c->type == COMMAND_PROLONG) {
        fly_put_u64(w, c->addition);
        fly_put_u32(w, c->most_s);
    }
}

static void lifetime_get(struct fly_reader *r, struct command *c)
{
    c->vm = fly_get_u64(r);
    if (has_seconds(c->type)) {
        c->ttl_s = fly_get_u32(r);
        r->failed = r->failed || c->ttl_s == 0;
    }
    if (c->type == COMMAND_PROLONG) {
        c->addition = fly_get_u64(r);
        c->most_s = fly_get_u32(r);
    }
}

/* Of what runs in VMs. */
static void run_put(struct fly_writer *w, const struct command *c)
{
    if (c->type == COMMAND_RUN) {
        launch_put(w, c);
        fly_put_bytes(w, c->workload.bytes, FLY_WORKLOAD_SIZE);
        return;
    }
    fly_put_u64(w, c->vm);
    fly_put_u32(w, c->turn);
    if (c->type == COMMAND_WANT) {
        fly_put_u8(w, (uint8_t)c->want);
        return;
    }
    fly_put_u64(w, c->seq);
    fly_put_u8(w, (uint8_t)c->state);
    vm_seen_put(w, &c->seen);
}

static void run_get(struct fly_reader *r, struct command *c)
{
    if (c->type == COMMAND_RUN) {
        launch_get(r, c);
        fly_get_copy(r, c->workload.bytes, FLY_WORKLOAD_SIZE);
        r->failed = r->failed || !workload_given(&c->workload);
        return;
    }
    c->vm = fly_get_u64(r);
    c->turn = fly_get_u32(r);
    if (c->type == COMMAND_WANT) {
        c->want = (enum vm_want)fly_get_u8(r);
        r->failed = r->failed || c->want < VM_WANT_RUN || c->want > VM_WANT_RESTART;
        return;
    }
    c->seq = fly_get_u64(r);
    c->state = (enum vm_state)fly_get_u8(r);
    vm_seen_get(r, &c->seen);
}

static void upkeep_put(struct fly_writer *w, const struct command *c)
{
    if (c->type == COMMAND_CLOCK) {
        fly_put_u64(w, (uint64_t)c->skipped.ms);
        fly_put_u64(w, c->skipped.last_vm);
        fly_put_u64(w, c->skipped.last_job);
    } else if (c->type == COMMAND_LOSS) {
        fly_put_u64(w, c->incarnation);
        fly_put_u64(w, c->seq);
        fly_put_u64(w, c->margin);
    } else {
        fly_put_u64(w, c->memory_bytes);
        fly_put_u32(w, c->whole_max);
    }
}

static void upkeep_get(struct fly_reader *r, struct command *c)
{
    if (c->type == COMMAND_CLOCK) {
        c->skipped.ms = (int64_t)fly_get_u64(r);
        c->skipped.last_vm = fly_get_u64(r);
        c->skipped.last_job = fly_get_u64(r);
    } else if (c->type == COMMAND_LOSS) {
        c->incarnation = fly_get_u64(r);
        c->seq = fly_get_u64(r);
        c->margin = fly_get_u64(r);
    } else {
        c->memory_bytes = fly_get_u64(r);
        c->whole_max = fly_get_u32(r);
    }
}

static void done_put(struct fly_writer *w, const struct command *c)
{
    key_put(w, c);
    hold_put(w, &c->hold);
    fly_put_u64(w, c->vm);
}

static void done_get(struct fly_reader *r, struct command *c)
{
    key_get(r, c);
    hold_get(r, &c->hold);
    c->vm = fly_get_u64(r);
}

static void body_put(struct fly_writer *w, const struct command *c)
{
    switch (c->type) {
    case COMMAND_FOUND:
        found_put(w, c);
        break;
    case COMMAND_LEAD:
        fly_put_u64(w, c->term);
        break;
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
        machine_put(w, c);
        break;
    case COMMAND_SERIES:
        break;
    case COMMAND_STAMP:
        fly_put_u64(w, (uint64_t)c->stamp_ms);
        break;
    case COMMAND_CLOCK:
    case COMMAND_LOSS:
    case COMMAND_MEMORY:
        upkeep_put(w, c);
        break;
    case COMMAND_LAUNCH:
    case COMMAND_LAUNCH_FOR:
        launch_put(w, c);
        break;
    case COMMAND_RUN:
    case COMMAND_OBSERVE:
    case COMMAND_WANT:
        run_put(w, c);
        break;
    case COMMAND_BIND:
        bind_put(w, c);
        break;
    case COMMAND_DONE:
        done_put(w, c);
        break;
    case COMMAND_CANCEL:
        key_put(w, c);
        hold_put(w, &c->replaces);
        break;
    case COMMAND_DESTROY:
    case COMMAND_EXTEND:
    case COMMAND_PROLONG:
    case COMMAND_RENEW:
    case COMMAND_LENGTHEN:
    case COMMAND_KEEP:
    case COMMAND_REVOKE:
    case COMMAND_EXPIRE:
    case COMMAND_START:
        lifetime_put(w, c);
        break;
    case COMMAND_RELEASE:
        key_put(w, c);
        fly_put_u64(w, c->vm);
        break;
    case COMMAND_LAUNCH_NEXT:
    case COMMAND_LABELLED:
    case COMMAND_CONDITIONAL:
    case COMMAND_TERMED:
    case COMMAND_DATED:
    case COMMAND_EXPLAINED:
    case COMMAND_UNTIL:
    default:
        FLY_UNREACHABLE();
    }
}

/* False: a type of a newer node. */
static bool body_get(struct fly_reader *r, struct command *c)
{
    switch (c->type) {
    case COMMAND_FOUND:
        found_get(r, c);
        return true;
    case COMMAND_LEAD:
        c->term = fly_get_u64(r);
        return true;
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
        machine_get(r, c);
        return true;
    case COMMAND_SERIES:
        return true;
    case COMMAND_STAMP:
        c->stamp_ms = (int64_t)fly_get_u64(r);
        r->failed = r->failed || !timeline_is_possible(c->stamp_ms);
        return true;
    case COMMAND_CLOCK:
    case COMMAND_LOSS:
    case COMMAND_MEMORY:
        upkeep_get(r, c);
        return true;
    case COMMAND_LAUNCH:
    case COMMAND_LAUNCH_FOR:
        launch_get(r, c);
        return true;
    case COMMAND_RUN:
    case COMMAND_OBSERVE:
    case COMMAND_WANT:
        run_get(r, c);
        return true;
    case COMMAND_BIND:
        bind_get(r, c);
        return true;
    case COMMAND_DONE:
        done_get(r, c);
        return true;
    case COMMAND_CANCEL:
        key_get(r, c);
        hold_get(r, &c->replaces);
        return true;
    case COMMAND_DESTROY:
    case COMMAND_EXTEND:
    case COMMAND_PROLONG:
    case COMMAND_RENEW:
    case COMMAND_LENGTHEN:
    case COMMAND_KEEP:
    case COMMAND_REVOKE:
    case COMMAND_EXPIRE:
    case COMMAND_START:
        lifetime_get(r, c);
        return true;
    case COMMAND_RELEASE:
        key_get(r, c);
        c->vm = fly_get_u64(r);
        return true;
    case COMMAND_LAUNCH_NEXT:
    case COMMAND_LABELLED:
    case COMMAND_CONDITIONAL:
    case COMMAND_TERMED:
    case COMMAND_DATED:
    case COMMAND_EXPLAINED:
    case COMMAND_UNTIL:
    default:
        return false;
    }
}

void entry_begin(struct fly_writer *w, void *out, size_t max, const struct batch_head *head)
{
    FLY_CHECK(max >= ENTRY_HEAD_SIZE);
    *w = fly_writer_over(out, max);
    fly_put_u8(w, MAGIC);
    fly_put_u8(w, ENTRY_VERSION);
    batch_head_put(w, 0, head);
}

static uint16_t batch_count(const struct fly_writer *w)
{
    return (uint16_t)(w->data[COUNT_AT] | w->data[COUNT_AT + 1] << 8);
}

static void set_count(struct fly_writer *w, unsigned count)
{
    w->data[COUNT_AT] = (uint8_t)count;
    w->data[COUNT_AT + 1] = (uint8_t)(count >> 8);
}

bool entry_put(struct fly_writer *w, const struct command *command)
{
    uint8_t body[ENTRY_COMMAND_BYTES_MAX];
    struct fly_writer b = fly_writer_over(body, sizeof body);
    unsigned count = batch_count(w);
    const enum command_type type = wire_type(command);

    if (command->follows) {
        fly_put_u32(&b, command->machine);
    } else if (type == COMMAND_UNTIL) {
        fly_put_u8(&b, (uint8_t)command->type);
        fly_put_u32(&b, command->end_s);
        body_put(&b, command);
    } else {
        if (type != command->type) {
            fly_put_u8(&b, (uint8_t)command->type);
            fly_put_string8(&b, type == COMMAND_EXPLAINED ? command->note : command->labels);
        }
        if (type == COMMAND_CONDITIONAL || type == COMMAND_TERMED || type == COMMAND_DATED) {
            conditions_put(&b, &command->conditions);
        }
        if (type == COMMAND_TERMED || type == COMMAND_DATED) {
            terms_put(&b, command);
        }
        if (type == COMMAND_DATED) {
            fly_put_u32(&b, command->terms.starts_s);
            fly_put_u32(&b, command->terms.until_s);
        }
        body_put(&b, command);
    }
    FLY_CHECK(!b.failed);
    if (count >= SLICE_BATCH_COMMANDS_MAX || w->max - w->size < COMMAND_HEAD_SIZE + b.size) {
        return false;
    }
    fly_put_u8(w, (uint8_t)type);
    fly_put_u16(w, (uint16_t)b.size);
    fly_put_bytes(w, body, b.size);
    set_count(w, count + 1);
    if (reservation_is_partial(command->reservation)) {
        w->data[1] = ENTRY_VERSION_RESERVATIONS;
    }
    return true;
}

bool entry_has_room(const struct fly_writer *w, uint32_t behind)
{
    size_t bytes = (size_t)(COMMAND_HEAD_SIZE + 4) * behind;

    return batch_count(w) + behind < SLICE_BATCH_COMMANDS_MAX &&
           w->max - w->size >= COMMAND_HEAD_SIZE + ENTRY_COMMAND_BYTES_MAX + bytes;
}

bool entry_asker(const struct command *c)
{
    static const struct fly_key nobodys;

    return c->type == COMMAND_RELEASE && key_equal(&c->key, &nobodys);
}

bool entry_put_asked(struct fly_writer *w, char asker[static FLY_SUBJECT_SIZE],
                     const struct command *command)
{
    const bool tells =
        command_follows_row(command->type)
            ? command->subject[0] != '\0'
            : command_is_asked(command->type) && strcmp(asker, command->subject) != 0;

    if (!tells) {
        const bool fits = entry_put(w, command);
        if (fits && entry_asker(command)) { /* a user's own key may be that of zeros */
            memcpy(asker, command->subject, FLY_SUBJECT_SIZE);
        }
        return fits;
    }
    struct command teller = {.type = COMMAND_RELEASE,
                             .vm = command_follows_row(command->type) ? ENTRY_ROW_AUTHOR
                                                                      : command->vm};
    unsigned count = batch_count(w);
    size_t size = w->size;
    memcpy(teller.subject, command->subject, sizeof teller.subject);
    if (entry_put(w, &teller) && entry_put(w, command)) {
        memcpy(asker, command->subject, FLY_SUBJECT_SIZE);
        return true;
    }
    w->size = size;
    set_count(w, count);
    return false;
}

size_t entry_end(struct fly_writer *w)
{
    FLY_CHECK(!w->failed && batch_count(w) > 0);
    return w->size;
}

enum fly_status entry_head_decode(struct fly_reader *r, struct batch_head *out,
                                  struct fly_error *error)
{
    uint8_t magic = fly_get_u8(r);
    uint8_t version = fly_get_u8(r);

    if (r->failed || magic != MAGIC) {
        return fly_error_set(error, FLY_DATA_LOSS, "not a batch of slice commands");
    }
    if (version < ENTRY_VERSION_FIRST) {
        return fly_error_set(error, FLY_DATA_LOSS, "invalid batch version %u", version);
    }
    if (version > ENTRY_VERSION_RESERVATIONS) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "batch version %u is newer than this node's %u: upgrade flynode",
                             version, ENTRY_VERSION_RESERVATIONS);
    }
    out->version = version;
    return batch_head_get(r, SLICE_BATCH_COMMANDS_MAX, out, error);
}

/* All but what takes a hash: the check of its key, and the key of one that follows. */
static enum fly_status command_get(struct fly_reader *r, struct command *out,
                                   struct fly_error *error)
{
    unsigned type = fly_get_u8(r);
    size_t size = fly_get_u16(r);
    const uint8_t *body = fly_get_bytes(r, size);

    if (body == NULL) {
        return fly_error_set(error, FLY_DATA_LOSS, "command is truncated");
    }
    struct fly_reader b = fly_reader_over(body, size);
    if (type == COMMAND_LAUNCH_NEXT) {
        if (out->type != COMMAND_LAUNCH && out->type != COMMAND_LAUNCH_FOR) {
            return fly_error_set(error, FLY_DATA_LOSS,
                                 "command of type %u does not follow a launch", type);
        }
        follow_get(&b, out);
    } else if (type == COMMAND_LABELLED) {
        labelled_get(&b, out);
    } else if (type == COMMAND_CONDITIONAL) {
        conditional_get(&b, out);
    } else if (type == COMMAND_TERMED) {
        termed_get(&b, out);
    } else if (type == COMMAND_DATED) {
        dated_get(&b, out);
    } else if (type == COMMAND_EXPLAINED) {
        explained_get(&b, out);
    } else if (type == COMMAND_UNTIL) {
        until_get(&b, out);
    } else {
        *out = (struct command){.type = (enum command_type)type};
    }
    if (type != COMMAND_LAUNCH_NEXT && !b.failed && !body_get(&b, out)) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "command type %u is not known to this node: upgrade flynode", type);
    }
    if (!fly_reader_done(&b)) {
        return fly_error_set(error, FLY_DATA_LOSS, "command of type %u is malformed", type);
    }
    return FLY_OK;
}

enum fly_status entry_command_check(struct fly_reader *r, struct command *out,
                                    struct fly_error *error)
{
    enum fly_status status = command_get(r, out, error);

    /* that of zeros, which a command without a key has, is a valid one */
    if (status == FLY_OK && !out->follows && !key_valid(&out->key)) {
        return fly_error_set(error, FLY_DATA_LOSS, "command of type %u is malformed", out->type);
    }
    return status;
}

void entry_command_read(struct fly_reader *r, struct command *out)
{
    FLY_CHECK(command_get(r, out, NULL) == FLY_OK);
    if (out->follows) {
        out->key = key_next(&out->key, 1);
    }
}

enum fly_status entry_command_decode(struct fly_reader *r, struct command *out,
                                     struct fly_error *error)
{
    enum fly_status status = entry_command_check(r, out, error);

    if (status == FLY_OK && out->follows) {
        out->key = key_next(&out->key, 1);
    }
    return status;
}

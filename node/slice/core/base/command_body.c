#include "node/slice/core/base/command_body.h"

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/timeline.h"
#include "proto/model/devices.h"
#include "proto/model/guests.h"
#include "proto/model/machine_labels.h"

void earmark_put(struct fly_writer *w, const struct earmark_id *earmark)
{
    fly_put_u32(w, earmark->slice);
    fly_put_u64(w, earmark->term);
    fly_put_u64(w, earmark->boot);
    fly_put_u64(w, earmark->counter);
}

void earmark_get(struct fly_reader *r, struct earmark_id *out)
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
    fly_put_u64(w, step->lease);
    fly_put_string8(w, step->output);
}

static void care_get(struct fly_reader *r, struct care_step *step)
{
    step->action = (enum care_action)fly_get_u8(r);
    step->seconds = fly_get_u32(r);
    step->lease = fly_get_u64(r);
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
    earmark_put(w, &c->earmark);
    earmark_put(w, &c->replaces);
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
    earmark_get(r, &c->earmark);
    earmark_get(r, &c->replaces);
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

static void shorten_put(struct fly_writer *w, const struct command *c)
{
    fly_put_u64(w, c->vm);
    fly_put_u32(w, c->ttl_s);
    fly_put_u32(w, c->shorten.end_s);
    fly_put_string8(w, c->shorten.reason);
}

static void shorten_get(struct fly_reader *r, struct command *c)
{
    c->vm = fly_get_u64(r);
    c->ttl_s = fly_get_u32(r);
    c->shorten.end_s = fly_get_u32(r);
    fly_get_string8(r, c->shorten.reason, sizeof c->shorten.reason);
    r->failed = r->failed || c->ttl_s == 0 || !note_ok(c->shorten.reason);
}

static void access_put(struct fly_writer *w, const struct command *c)
{
    fly_put_u64(w, c->vm);
    fly_put_u8(w, (uint8_t)c->access);
    fly_put_string8(w, c->name);
}

static void access_get(struct fly_reader *r, struct command *c)
{
    c->vm = fly_get_u64(r);
    c->access = (enum access_change)fly_get_u8(r);
    fly_get_string8(r, c->name, sizeof c->name);
    r->failed = r->failed || !access_request_ok(c->access, c->name);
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
    earmark_put(w, &c->earmark);
    fly_put_u64(w, c->vm);
}

static void done_get(struct fly_reader *r, struct command *c)
{
    key_get(r, c);
    earmark_get(r, &c->earmark);
    c->vm = fly_get_u64(r);
}

static void lead_put(struct fly_writer *w, const struct command *c)
{
    fly_put_u64(w, c->term);
}

static void lead_get(struct fly_reader *r, struct command *c)
{
    c->term = fly_get_u64(r);
}

static void series_put(struct fly_writer *w, const struct command *c)
{
    (void)w;
    (void)c;
}

static void series_get(struct fly_reader *r, struct command *c)
{
    (void)r;
    (void)c;
}

static void stamp_put(struct fly_writer *w, const struct command *c)
{
    fly_put_u64(w, (uint64_t)c->stamp_ms);
}

static void stamp_get(struct fly_reader *r, struct command *c)
{
    c->stamp_ms = (int64_t)fly_get_u64(r);
    r->failed = r->failed || !timeline_is_possible(c->stamp_ms);
}

static void cancel_put(struct fly_writer *w, const struct command *c)
{
    key_put(w, c);
    earmark_put(w, &c->replaces);
}

static void cancel_get(struct fly_reader *r, struct command *c)
{
    key_get(r, c);
    earmark_get(r, &c->replaces);
}

static void release_put(struct fly_writer *w, const struct command *c)
{
    key_put(w, c);
    fly_put_u64(w, c->vm);
}

static void release_get(struct fly_reader *r, struct command *c)
{
    key_get(r, c);
    c->vm = fly_get_u64(r);
}

struct codec {
    void (*put)(struct fly_writer *w, const struct command *c);
    void (*get)(struct fly_reader *r, struct command *c);
};

/* Empty for a type that only stands before a body, and for an unknown one. */
static struct codec codec_of(enum command_type type)
{
    switch (type) {
    case COMMAND_FOUND:
        return (struct codec){found_put, found_get};
    case COMMAND_LEAD:
        return (struct codec){lead_put, lead_get};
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
        return (struct codec){machine_put, machine_get};
    case COMMAND_SERIES:
        return (struct codec){series_put, series_get};
    case COMMAND_STAMP:
        return (struct codec){stamp_put, stamp_get};
    case COMMAND_CLOCK:
    case COMMAND_LOSS:
    case COMMAND_MEMORY:
        return (struct codec){upkeep_put, upkeep_get};
    case COMMAND_LAUNCH:
    case COMMAND_LAUNCH_FOR:
        return (struct codec){launch_put, launch_get};
    case COMMAND_RUN:
    case COMMAND_OBSERVE:
    case COMMAND_WANT:
        return (struct codec){run_put, run_get};
    case COMMAND_BIND:
        return (struct codec){bind_put, bind_get};
    case COMMAND_DONE:
        return (struct codec){done_put, done_get};
    case COMMAND_CANCEL:
        return (struct codec){cancel_put, cancel_get};
    case COMMAND_DESTROY:
    case COMMAND_EXTEND:
    case COMMAND_PROLONG:
    case COMMAND_RENEW:
    case COMMAND_LENGTHEN:
    case COMMAND_KEEP:
    case COMMAND_REVOKE:
    case COMMAND_EXPIRE:
    case COMMAND_START:
        return (struct codec){lifetime_put, lifetime_get};
    case COMMAND_SHORTEN:
        return (struct codec){shorten_put, shorten_get};
    case COMMAND_ACCESS:
        return (struct codec){access_put, access_get};
    case COMMAND_RELEASE:
        return (struct codec){release_put, release_get};
    case COMMAND_LAUNCH_NEXT:
    case COMMAND_LABELLED:
    case COMMAND_CONDITIONAL:
    case COMMAND_TERMED:
    case COMMAND_DATED:
    case COMMAND_EXPLAINED:
    case COMMAND_UNTIL:
    case COMMAND_SUCCEEDING:
    default:
        return (struct codec){NULL, NULL};
    }
}

void command_body_put(struct fly_writer *w, const struct command *c)
{
    const struct codec codec = codec_of(c->type);

    FLY_CHECK(codec.put != NULL);
    codec.put(w, c);
}

bool command_body_get(struct fly_reader *r, struct command *c)
{
    const struct codec codec = codec_of(c->type);

    if (codec.get != NULL) {
        codec.get(r, c);
    }
    return codec.get != NULL;
}

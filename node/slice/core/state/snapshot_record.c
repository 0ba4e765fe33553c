#include "node/slice/core/state/snapshot_record.h"

#include <string.h>

#include "proto/model/devices.h"
#include "proto/model/guests.h"
#include "proto/model/vmid.h"

/* --- versions 1 to 3: every field, every time --- */

static void put_run(struct fly_writer *w, const struct slice_record *r)
{
    fly_put_bytes(w, r->workload.bytes, FLY_WORKLOAD_SIZE);
    fly_put_u8(w, (uint8_t)r->want);
    fly_put_u32(w, r->turn);
    vm_seen_put(w, &r->seen);
}

static void get_run(struct fly_reader *r, struct slice_record *out)
{
    fly_get_copy(r, out->workload.bytes, FLY_WORKLOAD_SIZE);
    out->want = (enum vm_want)fly_get_u8(r);
    out->turn = fly_get_u32(r);
    vm_seen_get(r, &out->seen);
    r->failed = r->failed || !workload_given(&out->workload);
}

static void get_long_vm(struct fly_reader *r, unsigned version, struct slice_record *out)
{
    char made[FLY_NAME_SIZE];

    out->number = fly_get_u64(r);
    fly_get_string8(r, out->name, sizeof out->name);
    out->machine = fly_get_u32(r);
    fly_get_string8(r, out->machine_name, sizeof out->machine_name);
    fly_get_string8(r, out->region, sizeof out->region);
    reservation_get_size(r, &out->cores, &out->memory_bytes, &out->reservation);
    out->state = (enum vm_state)fly_get_u8(r);
    if (version < SNAPSHOT_ALLOCATIONS) {
        out->created_ms = (int64_t)fly_get_u64(r);
    }
    out->destroyed_ms = (int64_t)fly_get_u64(r);
    out->seq = fly_get_u64(r);
    if (version >= SNAPSHOT_RUNS) {
        unsigned runs = fly_get_u8(r);
        if (runs == 1) {
            get_run(r, out);
        }
        r->failed = r->failed || runs > 1;
    }
    vmid_name(out->vm, made);
    if (strcmp(made, out->name) == 0) {
        out->named = NAMED_BY_ID;
        return;
    }
    vmid_name_1(out->vm, made);
    out->named = strcmp(made, out->name) == 0 ? NAMED_BY_NUMBER : NAMED_BY_USER;
}

static void get_long(struct fly_reader *r, unsigned version, struct slice_record *out)
{
    out->kind = (enum record_kind)fly_get_u8(r);
    fly_get_copy(r, out->key.bytes, FLY_KEY_SIZE);
    fly_get_string8(r, out->subject, sizeof out->subject);
    out->expires_ms = (int64_t)fly_get_u64(r);
    if (out->kind == RECORD_CANCELLED) {
        return;
    }
    fly_get_copy(r, out->digest.bytes, FLY_DIGEST_SIZE);
    earmark_get(r, &out->earmark);
    out->generation = fly_get_u32(r);
    out->vm = fly_get_u64(r);
    if (version >= SNAPSHOT_ALLOCATIONS) { /* version 1 knew it of VMs only: the others are old */
        out->created_ms = (int64_t)fly_get_u64(r);
    }
    if (out->kind == RECORD_VM) {
        get_long_vm(r, version, out);
    }
}

/* --- from version 4 on: what the one before does not tell, and no string that can be found --- */

enum {
    KIND_BITS = 3,
    NAMED_BITS = 2,
    SAME_SUBJECT = 1 << (KIND_BITS + NAMED_BITS),
    SAME_LEADER = SAME_SUBJECT << 1,
    RUNS = SAME_LEADER << 1,
};

static bool same_leader(const struct earmark_id *a, const struct earmark_id *b)
{
    return a->slice == b->slice && a->term == b->term && a->boot == b->boot;
}

static void put_subject(struct fly_writer *w, bool same, struct snapshot_before *before,
                        const char *subject)
{
    if (!same) {
        fly_put_string8(w, subject);
        memcpy(before->subject, subject, strlen(subject) + 1);
    }
}

static void get_subject(struct fly_reader *r, bool same, struct snapshot_before *before, char *out)
{
    if (!same) {
        fly_get_string8(r, before->subject, sizeof before->subject);
    }
    memcpy(out, before->subject, sizeof before->subject);
}

enum {
    TENURE_GIVEN = 1,
    TENURE_WHOLE = 2,
    TENURE_RESERVED = 4,
    TENURE_HELD = 8,
    TENURE_REMARKS = 16,
    TENURE_FIXED_END = 32,
    TENURE_BOOKED = 64,
    TENURE_MISSED = 128,
};

enum {
    EXTRA_MAINTENANCE = 1,
    EXTRA_FORMER_END = 2,
    EXTRA_ACCESS = 4,
    EXTRA_LAST = EXTRA_ACCESS,
};

static void put_extras(struct fly_writer *w, const struct vm_tenure *tenure)
{
    fly_put_u8(w, (tenure->maintenance ? EXTRA_MAINTENANCE : 0) |
                      (tenure->former_end_ms != 0 ? EXTRA_FORMER_END : 0) |
                      (vm_access_given(&tenure->access) ? EXTRA_ACCESS : 0));
    if (tenure->former_end_ms != 0) {
        fly_put_u64(w, (uint64_t)tenure->former_end_ms);
    }
    if (vm_access_given(&tenure->access)) {
        fly_put_string8(w, tenure->access.guests);
        fly_put_string8(w, tenure->access.offered_to);
        fly_put_u64(w, tenure->access.continues);
    }
}

static void get_extras(struct fly_reader *r, struct vm_tenure *out)
{
    const unsigned flags = fly_get_u8(r);

    out->maintenance = (flags & EXTRA_MAINTENANCE) != 0;
    if ((flags & EXTRA_FORMER_END) != 0) {
        out->former_end_ms = (int64_t)fly_get_u64(r);
        r->failed = r->failed || out->former_end_ms <= 0 || out->held || !out->reserved;
    }
    if ((flags & EXTRA_ACCESS) != 0) {
        fly_get_string8(r, out->access.guests, sizeof out->access.guests);
        fly_get_string8(r, out->access.offered_to, sizeof out->access.offered_to);
        out->access.continues = fly_get_u64(r);
        r->failed = r->failed || !vm_access_given(&out->access) || !vm_access_ok(&out->access);
    }
    r->failed = r->failed || flags >= 2 * EXTRA_LAST || (out->maintenance && out->starts_s == 0);
}

static void put_tenure(struct fly_writer *w, unsigned version, const struct vm_tenure *tenure)
{
    if (!vm_tenure_given(tenure)) {
        fly_put_u8(w, 0);
        return;
    }
    fly_put_u8(w, TENURE_GIVEN | (tenure->whole ? TENURE_WHOLE : 0) |
                      (tenure->reserved ? TENURE_RESERVED : 0) | (tenure->held ? TENURE_HELD : 0) |
                      (vm_tenure_has_remarks(tenure) ? TENURE_REMARKS : 0) |
                      (tenure->fixed_end ? TENURE_FIXED_END : 0) |
                      (tenure->starts_s != 0 ? TENURE_BOOKED : 0) |
                      (tenure->missed ? TENURE_MISSED : 0));
    fly_put_u32(w, tenure->extended_s);
    fly_put_u64(w, (uint64_t)tenure->announced_ms);
    fly_put_u64(w, (uint64_t)tenure->limit_ms);
    fly_put_string8(w, tenure->revoked_by);
    devices_put(w, &tenure->devices);
    if (vm_tenure_has_remarks(tenure)) {
        fly_put_string8(w, tenure->end_reason);
        for (size_t i = 0; i < SLICE_ADDITIONS_MAX; i++) {
            fly_put_u64(w, tenure->additions[i]);
        }
    }
    if (tenure->starts_s != 0) {
        fly_put_u32(w, tenure->starts_s);
        fly_put_u32(w, tenure->until_s);
    }
    if (version >= SNAPSHOT_EXTRAS) {
        put_extras(w, tenure);
    }
}

static void get_remarks(struct fly_reader *r, struct vm_tenure *out)
{
    fly_get_string8(r, out->end_reason, sizeof out->end_reason);
    for (size_t i = 0; i < SLICE_ADDITIONS_MAX; i++) {
        out->additions[i] = fly_get_u64(r);
    }
    r->failed = r->failed || !note_ok(out->end_reason) || !vm_tenure_has_remarks(out);
}

static void get_tenure(struct fly_reader *r, unsigned version, struct vm_tenure *out)
{
    const unsigned flags = fly_get_u8(r);

    if (flags == 0) {
        return;
    }
    out->whole = (flags & TENURE_WHOLE) != 0;
    out->reserved = (flags & TENURE_RESERVED) != 0;
    out->held = (flags & TENURE_HELD) != 0;
    out->fixed_end = (flags & TENURE_FIXED_END) != 0;
    out->extended_s = fly_get_u32(r);
    out->announced_ms = (int64_t)fly_get_u64(r);
    out->limit_ms = (int64_t)fly_get_u64(r);
    fly_get_string8(r, out->revoked_by, sizeof out->revoked_by);
    devices_get(r, &out->devices);
    if ((flags & TENURE_REMARKS) != 0) {
        get_remarks(r, out);
    }
    out->missed = (flags & TENURE_MISSED) != 0;
    if ((flags & TENURE_BOOKED) != 0) {
        out->starts_s = fly_get_u32(r);
        out->until_s = fly_get_u32(r);
        r->failed = r->failed || out->starts_s == 0;
    }
    if (version >= SNAPSHOT_EXTRAS) {
        get_extras(r, out);
    }
    /* Release 0.20.0 wrote a fixed end into version 10 too. */
    const unsigned unknown =
        version >= SNAPSHOT_REMARKS ? 0 : TENURE_REMARKS | TENURE_BOOKED | TENURE_MISSED;
    r->failed =
        r->failed || (flags & unknown) != 0 || (flags & TENURE_GIVEN) == 0 || !vm_tenure_given(out);
}

static void put_vm(struct fly_writer *w, unsigned version, const struct slice_record *r)
{
    reservation_put_size(w, r->cores, r->memory_bytes, r->reservation);
    fly_put_u64(w, r->seq);
    fly_put_u8(w, (uint8_t)r->state);
    if (r->named == NAMED_BY_USER) {
        fly_put_string8(w, r->name);
    }
    fly_put_string8(w, r->labels);
    if (r->state == VM_DESTROYED) {
        fly_put_u64(w, (uint64_t)r->destroyed_ms);
        fly_put_string8(w, r->machine_name);
        fly_put_string8(w, r->region);
    } else {
        fly_put_u32(w, r->machine);
        fly_put_u64(w, (uint64_t)r->ends_ms);
        conditions_put(w, &r->conditions);
    }
    if (workload_given(&r->workload)) {
        put_run(w, r);
    } else {
        put_tenure(w, version, &r->tenure);
    }
}

static void get_vm(struct fly_reader *r, unsigned version, bool runs, struct slice_record *out)
{
    out->number = vmid_number(out->vm);
    reservation_get_size(r, &out->cores, &out->memory_bytes, &out->reservation);
    out->seq = fly_get_u64(r);
    out->state = (enum vm_state)fly_get_u8(r);
    if (out->named == NAMED_BY_USER) {
        fly_get_string8(r, out->name, sizeof out->name);
    }
    if (version >= SNAPSHOT_LABELS) {
        fly_get_string8(r, out->labels, sizeof out->labels);
        r->failed = r->failed || (out->labels[0] != '\0' && !labels_ok(out->labels)) ||
                    strlen(out->name) + strlen(out->labels) > FLY_NAMED_MAX;
    }
    if (out->state == VM_DESTROYED) {
        out->destroyed_ms = (int64_t)fly_get_u64(r);
        fly_get_string8(r, out->machine_name, sizeof out->machine_name);
        fly_get_string8(r, out->region, sizeof out->region);
    } else {
        out->machine = fly_get_u32(r);
        out->ends_ms = (int64_t)fly_get_u64(r);
        if (version >= SNAPSHOT_CONDITIONS) {
            conditions_get(r, &out->conditions);
        }
    }
    if (runs) {
        get_run(r, out);
    } else if (version >= SNAPSHOT_SHARING) {
        get_tenure(r, version, &out->tenure);
    }
}

void snapshot_record_put(struct fly_writer *w, unsigned version, struct snapshot_before *before,
                         const struct slice_record *r)
{
    bool subject = strcmp(before->subject, r->subject) == 0;
    bool leader = same_leader(&before->earmark, &r->earmark);

    fly_put_u8(w,
               (uint8_t)(r->kind | r->named << KIND_BITS | (subject ? SAME_SUBJECT : 0) |
                         (leader ? SAME_LEADER : 0) | (workload_given(&r->workload) ? RUNS : 0)));
    fly_put_bytes(w, r->key.bytes, FLY_KEY_SIZE);
    put_subject(w, subject, before, r->subject);
    fly_put_u64(w, (uint64_t)r->expires_ms);
    fly_put_bytes(w, r->digest.bytes, FLY_DIGEST_SIZE);
    if (leader) {
        fly_put_u64(w, r->earmark.counter);
    } else {
        earmark_put(w, &r->earmark);
        before->earmark = r->earmark;
    }
    fly_put_u64(w, r->vm);
    fly_put_u64(w, (uint64_t)r->created_ms);
    if (r->kind == RECORD_VM) {
        put_vm(w, version, r);
    } else {
        fly_put_u32(w, r->generation);
    }
}

static void get_short(struct fly_reader *r, unsigned version, struct snapshot_before *before,
                      struct slice_record *out)
{
    unsigned what = fly_get_u8(r);

    out->kind = (enum record_kind)(what & ((1 << KIND_BITS) - 1));
    out->named = (enum record_named)(what >> KIND_BITS & ((1 << NAMED_BITS) - 1));
    fly_get_copy(r, out->key.bytes, FLY_KEY_SIZE);
    get_subject(r, (what & SAME_SUBJECT) != 0, before, out->subject);
    out->expires_ms = (int64_t)fly_get_u64(r);
    fly_get_copy(r, out->digest.bytes, FLY_DIGEST_SIZE);
    if ((what & SAME_LEADER) != 0) {
        out->earmark = before->earmark;
        out->earmark.counter = fly_get_u64(r);
    } else {
        earmark_get(r, &out->earmark);
        before->earmark = out->earmark;
    }
    out->vm = fly_get_u64(r);
    out->created_ms = (int64_t)fly_get_u64(r);
    if (out->kind == RECORD_VM) {
        get_vm(r, version, (what & RUNS) != 0, out);
    } else {
        out->generation = fly_get_u32(r);
    }
    r->failed = r->failed || out->named > NAMED_BY_NUMBER ||
                (out->kind != RECORD_VM && (out->named != NAMED_BY_USER || (what & RUNS) != 0));
}

void snapshot_record_get(struct fly_reader *r, unsigned version, struct snapshot_before *before,
                         struct slice_record *out)
{
    *out = (struct slice_record){.machine = SLICE_NONE};
    if (version >= SNAPSHOT_MEMORY) {
        get_short(r, version, before, out);
    } else {
        get_long(r, version, out);
    }
}

/* --- brief records --- */

/* Version 7 leaves out what the record before tells; the others know the first two bits only. */
enum {
    FINISHED_CANCELLED = 1,
    FINISHED_SAME_SUBJECT = 2,
    FINISHED_SAME_MINT = 4,
    FINISHED_SAME_DIGEST = 8,
    FINISHED_SAME_END = 16,
    FINISHED_NEXT_NUMBER = 32,
    FINISHED_SERIES = 64,
    MINT_BYTES = FINISHED_KEY_BYTES - FLY_KEY_RANDOM_SIZE, /* tag and time */
};

static uint64_t number_behind(const struct finished *f)
{
    return finished_number(f) + f->more + 1;
}

static unsigned in_common(const struct finished *before, const struct finished *f)
{
    return (memcmp(before->key, f->key, MINT_BYTES) == 0 ? FINISHED_SAME_MINT : 0U) |
           (memcmp(before->digest, f->digest, sizeof f->digest) == 0 ? FINISHED_SAME_DIGEST : 0U) |
           (before->expires_s == f->expires_s ? FINISHED_SAME_END : 0U) |
           (number_behind(before) == finished_number(f) ? FINISHED_NEXT_NUMBER : 0U) |
           (f->more > 0 ? FINISHED_SERIES : 0U);
}

void snapshot_finished_put(struct fly_writer *w, struct snapshot_before *before,
                           const struct finished *f, const char *subject)
{
    const bool same = subject == NULL || strcmp(before->subject, subject) == 0;
    const unsigned what = (finished_number(f) == 0 ? FINISHED_CANCELLED : 0U) |
                          (same ? FINISHED_SAME_SUBJECT : 0U) | in_common(&before->finished, f);

    fly_put_u8(w, (uint8_t)what);
    put_subject(w, same, before, subject);
    if ((what & FINISHED_SAME_MINT) == 0) {
        fly_put_bytes(w, f->key, MINT_BYTES);
    }
    fly_put_bytes(w, f->key + MINT_BYTES, FLY_KEY_RANDOM_SIZE);
    if ((what & FINISHED_SAME_DIGEST) == 0) {
        fly_put_bytes(w, f->digest, sizeof f->digest);
    }
    if ((what & FINISHED_SAME_END) == 0) {
        fly_put_u32(w, f->expires_s);
    }
    if ((what & FINISHED_NEXT_NUMBER) == 0) {
        fly_put_u32(w, f->number);
        fly_put_u8(w, f->number_high);
    }
    if ((what & FINISHED_SERIES) != 0) {
        fly_put_u8(w, f->more);
    }
    before->finished = *f;
}

bool snapshot_finished_get(struct fly_reader *r, unsigned version, struct snapshot_before *before)
{
    const unsigned what = fly_get_u8(r);
    const unsigned known = version >= SNAPSHOT_SERIES ? 2 * FINISHED_SERIES : FINISHED_SAME_MINT;
    struct finished *f = &before->finished;
    uint64_t number = number_behind(f);

    if ((what & FINISHED_SAME_SUBJECT) == 0) {
        fly_get_string8(r, before->subject, sizeof before->subject);
    }
    if ((what & FINISHED_SAME_MINT) == 0) {
        fly_get_copy(r, f->key, MINT_BYTES);
    }
    fly_get_copy(r, f->key + MINT_BYTES, FLY_KEY_RANDOM_SIZE);
    if ((what & FINISHED_SAME_DIGEST) == 0) {
        fly_get_copy(r, f->digest, sizeof f->digest);
    }
    if ((what & FINISHED_SAME_END) == 0) {
        f->expires_s = fly_get_u32(r);
    }
    if ((what & FINISHED_NEXT_NUMBER) == 0) {
        number = fly_get_u32(r);
        number |= (uint64_t)fly_get_u8(r) << 32;
    }
    const unsigned more = (what & FINISHED_SERIES) != 0 ? fly_get_u8(r) : 0;
    finished_set_number(f, number);
    f->more = more % FINISHED_SERIES_MAX;
    r->failed = r->failed || what >= known || number > VMID_NUMBER_MAX ||
                more >= FINISHED_SERIES_MAX || ((what & FINISHED_CANCELLED) != 0) != (number == 0);
    return (what & FINISHED_SAME_SUBJECT) == 0;
}

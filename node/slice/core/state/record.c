#include "node/slice/core/state/record.h"

#include <string.h>

#include "node/slice/core/state/state_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/booking.h"
#include "proto/model/devices.h"
#include "proto/model/guests.h"
#include "proto/model/machine_labels.h"
#include "proto/model/quota/quota.h"
#include "proto/model/vmid.h"

enum { LEADER_SIZE = 20 };

#define LOW_48 ((UINT64_C(1) << 48) - 1)

static const void *item_at(const struct chunks *c, uint32_t slot, bool pictured)
{
    return pictured ? chunks_picture_at(c, slot) : chunks_at(c, slot);
}

static void copy_string(const struct slice_state *s, uint32_t number, bool pictured, char *out)
{
    const struct shared_string *string = shared_at(&s->strings, number, pictured);

    memcpy(out, string->bytes, string->size);
    out[string->size] = '\0';
}

/* --- the earmark: a few leaders made them all --- */

static uint32_t take_leader(struct slice_state *s, const struct earmark_id *earmark)
{
    uint8_t bytes[LEADER_SIZE];

    if (earmark->slice == 0 && earmark->term == 0 && earmark->boot == 0) {
        return 0;
    }
    fly_store_u32(bytes, earmark->slice);
    fly_store_u64(bytes + 4, earmark->term);
    fly_store_u64(bytes + 12, earmark->boot);
    return shared_take(&s->strings, bytes, sizeof bytes);
}

static struct earmark_id open_earmark(const struct slice_state *s, const struct packed_record *p,
                                      bool pictured)
{
    const struct shared_string *leader = shared_at(&s->strings, p->earmark_leader, pictured);
    const uint8_t *bytes = (const uint8_t *)leader->bytes;

    if (leader->size == 0) {
        return (struct earmark_id){.counter = p->earmark_counter};
    }
    return (struct earmark_id){.slice = fly_load_u32(bytes),
                               .term = fly_load_u64(bytes + 4),
                               .boot = fly_load_u64(bytes + 12),
                               .counter = p->earmark_counter};
}

/* --- where a VM is, or was: its machine may be gone --- */

static uint32_t take_place(struct slice_state *s, const struct slice_record *r)
{
    char place[FLY_NAME_SIZE + FLY_REGION_SIZE];
    size_t name = strlen(r->machine_name) + 1;
    size_t region = strlen(r->region);

    memcpy(place, r->machine_name, name);
    memcpy(place + name, r->region, region);
    return shared_take(&s->strings, place, name + region);
}

static void open_place(const struct slice_state *s, const struct packed_record *p, bool pictured,
                       struct slice_record *out)
{
    if (p->state != VM_DESTROYED) {
        const struct slice_machine *m = item_at(&s->machines, p->machine, pictured);
        out->machine = p->machine;
        memcpy(out->machine_name, m->name, sizeof out->machine_name);
        memcpy(out->region, m->region, sizeof out->region);
        return;
    }
    const struct shared_string *place = shared_at(&s->strings, p->machine, pictured);
    size_t name = strlen(place->bytes) + 1;
    memcpy(out->machine_name, place->bytes, name);
    memcpy(out->region, place->bytes + name, place->size - name);
    out->region[place->size - name] = '\0';
}

/* --- what its user calls it: the name, if there is one, and labels behind a NUL --- */

static uint32_t take_name(struct slice_state *s, const struct slice_record *r)
{
    char text[SHARED_BYTES];
    size_t size = r->named == NAMED_BY_USER ? strlen(r->name) : 0;
    size_t labels = strlen(r->labels);

    memcpy(text, r->name, size);
    if (labels > 0) {
        text[size] = '\0';
        memcpy(text + size + 1, r->labels, labels);
        size += 1 + labels;
    }
    return shared_take(&s->strings, text, size);
}

static void open_name(const struct slice_state *s, const struct packed_record *p, bool pictured,
                      char out[static FLY_NAME_SIZE])
{
    const struct shared_string *string = shared_at(&s->strings, p->name, pictured);
    size_t size = strnlen(string->bytes, string->size);

    memcpy(out, string->bytes, size);
    out[size] = '\0';
}

/* Of a VM, "" without any. */
static void open_labels(const struct slice_state *s, const struct packed_record *p, bool pictured,
                        char out[static FLY_LABELS_SIZE])
{
    const struct shared_string *string = shared_at(&s->strings, p->name, pictured);
    const char *end = memchr(string->bytes, '\0', string->size);
    size_t size = end == NULL ? 0 : (size_t)(string->bytes + string->size - end) - 1;

    if (size > 0) {
        memcpy(out, end + 1, size);
    }
    out[size] = '\0';
}

/* A VM has come with labels, or goes with them. */
static void count_labels(struct slice_state *s, const struct packed_record *p, uint32_t by)
{
    const struct shared_string *string = shared_at(&s->strings, p->name, false);

    if (memchr(string->bytes, '\0', string->size) != NULL) {
        s->core.totals.labelled += by;
    }
}

void slice_vm_labels(const struct slice_state *s, uint32_t slot, char out[static FLY_LABELS_SIZE])
{
    const struct packed_record *p = item_at(&s->records, slot, false);

    out[0] = '\0';
    if (s->core.totals.labelled > 0 && p != NULL && p->kind == RECORD_VM) {
        open_labels(s, p, false, out);
    }
}

/* --- the conditions of its launch, which many VMs share --- */

_Static_assert(FLY_WHERE_SIZE <= 2 * SHARED_BYTES, "two strings hold the conditions");

static void take_conditions(struct slice_state *s, const struct vm_conditions *conditions,
                            uint32_t out[static CONDITION_STRINGS])
{
    const size_t head = strnlen(conditions->where, SHARED_BYTES);

    out[0] = shared_take(&s->strings, conditions->where, head);
    out[1] = shared_take(&s->strings, conditions->where + head, strlen(conditions->where + head));
    out[2] = shared_take(&s->strings, conditions->not_with, strlen(conditions->not_with));
    s->core.totals.conditions = true;
}

static void open_conditions(const struct slice_state *s, const struct packed_run *run,
                            bool pictured, struct vm_conditions *out)
{
    copy_string(s, run->conditions[0], pictured, out->where);
    copy_string(s, run->conditions[1], pictured, out->where + strlen(out->where));
    copy_string(s, run->conditions[2], pictured, out->not_with);
}

/* --- its tenure --- */

_Static_assert(DEVICES_BYTES_MAX <= 2 * SHARED_BYTES, "two strings hold the devices");

_Static_assert(FLY_NOTE_SIZE <= REASON_STRINGS * SHARED_BYTES, "the strings hold a reason");
_Static_assert(SLICE_ADDITIONS_MAX * sizeof(uint64_t) <= SHARED_BYTES, "one holds the additions");

static void take_remarks(struct slice_state *s, const struct vm_tenure *tenure,
                         uint32_t out[static REMARK_STRINGS])
{
    const char *rest = tenure->end_reason;

    for (size_t i = 0; i < REASON_STRINGS; i++) {
        const size_t size = strnlen(rest, SHARED_BYTES);
        out[i] = shared_take(&s->strings, rest, size);
        rest += size;
    }
    out[REASON_STRINGS] = shared_take(&s->strings, tenure->additions,
                                      tenure->additions[0] != 0 ? sizeof tenure->additions : 0);
    s->core.totals.remarks = true;
}

static void open_remarks(const struct slice_state *s, const uint32_t strings[static REMARK_STRINGS],
                         bool pictured, struct vm_tenure *out)
{
    for (size_t i = 0; i < REASON_STRINGS && strings[i] != 0; i++) {
        copy_string(s, strings[i], pictured, out->end_reason + strlen(out->end_reason));
    }
    if (strings[REASON_STRINGS] != 0) {
        memcpy(out->additions, shared_at(&s->strings, strings[REASON_STRINGS], pictured)->bytes,
               sizeof out->additions);
    }
}

_Static_assert(FLY_GUESTS_SIZE - 1 <= 2 * SHARED_BYTES, "two strings hold the guests");
_Static_assert(sizeof(uint64_t) + FLY_SUBJECT_SIZE <= SHARED_BYTES, "one holds the rest");

static void take_access(struct slice_state *s, const struct vm_access *access,
                        uint32_t out[static ACCESS_STRINGS])
{
    const size_t head = strnlen(access->guests, SHARED_BYTES);
    const size_t name = strlen(access->offered_to);
    uint8_t rest[SHARED_BYTES];

    fly_store_u64(rest, access->continues);
    memcpy(rest + sizeof(uint64_t), access->offered_to, name);
    out[0] = shared_take(&s->strings, access->guests, head);
    out[1] = shared_take(&s->strings, access->guests + head, strlen(access->guests + head));
    out[2] = shared_take(&s->strings, rest,
                         access->continues != 0 || name > 0 ? sizeof(uint64_t) + name : 0);
    s->core.totals.extras = true;
}

static void open_access(const struct slice_state *s, const uint32_t strings[static ACCESS_STRINGS],
                        bool pictured, struct vm_access *out)
{
    if (strings[0] != 0) {
        copy_string(s, strings[0], pictured, out->guests);
        copy_string(s, strings[1], pictured, out->guests + strlen(out->guests));
    }
    if (strings[2] != 0) {
        const struct shared_string *rest = shared_at(&s->strings, strings[2], pictured);
        out->continues = fly_load_u64((const uint8_t *)rest->bytes);
        memcpy(out->offered_to, rest->bytes + sizeof(uint64_t), rest->size - sizeof(uint64_t));
    }
}

static void take_tenure(struct slice_state *s, const struct slice_record *r, struct packed_run *run)
{
    const struct vm_tenure *tenure = &r->tenure;
    uint8_t devices[DEVICES_BYTES_MAX] = {0};
    struct fly_writer w = fly_writer_over(devices, sizeof devices);

    if (devices_given(&tenure->devices)) {
        devices_put(&w, &tenure->devices);
    }
    const size_t head = w.size < SHARED_BYTES ? w.size : SHARED_BYTES;
    run->whole = tenure->whole;
    run->reserved = tenure->reserved;
    run->held = tenure->held;
    run->fixed_end = tenure->fixed_end;
    run->missed = tenure->missed;
    run->maintenance = tenure->maintenance;
    run->tenure =
        (struct packed_tenure){.announced_ms = tenure->announced_ms,
                               .limit_ms = tenure->held ? tenure->limit_ms : tenure->former_end_ms,
                               .extended_s = tenure->extended_s,
                               .starts_s = tenure->starts_s,
                               .until_s = tenure->until_s};
    run->tenure.strings[0] = shared_take(&s->strings, devices, head);
    run->tenure.strings[1] = shared_take(&s->strings, devices + head, w.size - head);
    run->tenure.strings[2] =
        shared_take(&s->strings, tenure->revoked_by, strlen(tenure->revoked_by));
    if (vm_tenure_has_remarks(tenure)) {
        take_remarks(s, tenure, run->tenure.strings + TENURE_STRINGS);
    }
    if (vm_access_given(&tenure->access)) {
        take_access(s, &tenure->access, run->tenure.strings + TENURE_STRINGS + REMARK_STRINGS);
    }
    s->core.totals.sharing = true;
    s->core.totals.extras |= tenure->maintenance || tenure->former_end_ms != 0;
    s->core.totals.dated = s->core.totals.dated || tenure->starts_s != 0 || tenure->fixed_end;
}

static void open_tenure(const struct slice_state *s, const struct packed_run *run, bool pictured,
                        struct vm_tenure *out)
{
    out->whole = run->whole;
    out->reserved = run->reserved;
    out->fixed_end = run->fixed_end;
    out->held = run->held;
    out->announced_ms = run->tenure.announced_ms;
    *(run->held ? &out->limit_ms : &out->former_end_ms) = run->tenure.limit_ms;
    out->maintenance = run->maintenance;
    out->extended_s = run->tenure.extended_s;
    out->starts_s = run->tenure.starts_s;
    out->until_s = run->tenure.until_s;
    out->missed = run->missed;
    copy_string(s, run->tenure.strings[2], pictured, out->revoked_by);
    open_remarks(s, run->tenure.strings + TENURE_STRINGS, pictured, out);
    open_access(s, run->tenure.strings + TENURE_STRINGS + REMARK_STRINGS, pictured, &out->access);
    if (run->tenure.strings[0] != 0) {
        const struct shared_string *head = shared_at(&s->strings, run->tenure.strings[0], pictured);
        const struct shared_string *rest = shared_at(&s->strings, run->tenure.strings[1], pictured);
        uint8_t devices[2 * SHARED_BYTES];
        struct fly_reader r = fly_reader_over(devices, (size_t)head->size + rest->size);
        memcpy(devices, head->bytes, head->size);
        memcpy(devices + head->size, rest->bytes, rest->size);
        devices_get(&r, &out->devices);
    }
}

static void release_tenure(struct slice_state *s, struct packed_run *run)
{
    for (size_t i = 0; run->want == 0 && i < FLY_ARRAY_COUNT(run->tenure.strings); i++) {
        shared_give_back(&s->strings, run->tenure.strings[i]);
        run->tenure.strings[i] = 0;
    }
}

/* --- what its user has in all --- */

static enum use_list list_of(const struct packed_record *p, const struct packed_run *run)
{
    if (p->state == VM_BOOKED) {
        return USES_BOOKED;
    }
    if (run != NULL && run->want == 0 && (run->whole || run->tenure.strings[0] != 0)) {
        return USES_HOLDING;
    }
    return p->over_ms != 0 ? USES_ENDING : USES_UNLISTED;
}

static struct reservation amount_of(const struct packed_record *p, const struct packed_run *run)
{
    return reservation_amount(p->cores, p->memory_bytes,
                              run != NULL && p->partial ? run->reservation
                                                        : (struct reservation){0, 0});
}

static void count_use(struct slice_state *s, uint32_t slot, const struct packed_record *p, bool in)
{
    if (p->kind == RECORD_VM && p->state != VM_DESTROYED) {
        const struct packed_run *run = item_at(&s->runs, slot, false);
        if (run == NULL || !(run->missed || run->maintenance)) {
            uses_count(&s->uses, p->subject, slot, amount_of(p, run), list_of(p, run), in);
        }
    }
}

struct slice_use slice_use_of(const struct slice_state *s, const char *subject)
{
    return s->uses.sums[shared_find(&s->strings, subject, strlen(subject))];
}

bool slice_vm_is_of(const struct slice_state *s, uint32_t slot, const char *subject)
{
    const struct packed_record *p = item_at(&s->records, slot, false);

    return p->subject == shared_find(&s->strings, subject, strlen(subject));
}

static const uint32_t *lists_of(const struct slice_state *s, const char *subject)
{
    return s->uses.first_vm[shared_find(&s->strings, subject, strlen(subject))];
}

void slice_count_devices_at(const struct slice_state *s, uint32_t slot,
                            struct device_counts *counts)
{
    const struct packed_record *p = item_at(&s->records, slot, false);
    const struct packed_run *run = item_at(&s->runs, slot, false);

    if (counts->kind_count > 0 && list_of(p, run) <= USES_HOLDING) {
        struct vm_tenure tenure = {.whole = false};
        open_tenure(s, run, false, &tenure);
        if (tenure.whole) {
            slice_machine_devices(s, p->machine, &tenure.devices);
        }
        device_counts_add(counts, &tenure.devices, 1);
    }
}

void slice_count_devices(const struct slice_state *s, const char *subject,
                         struct device_counts *counts)
{
    for (unsigned list = USES_BOOKED; list <= USES_HOLDING && counts->kind_count > 0; list++) {
        for (uint32_t at = lists_of(s, subject)[list]; at != 0; at = s->uses.vm_links[at].next) {
            slice_count_devices_at(s, at - 1, counts);
        }
    }
}

bool slice_has_bookings_of(const struct slice_state *s, const char *subject)
{
    return lists_of(s, subject)[USES_BOOKED] != 0;
}

static struct slice_stay stay_at(const struct slice_state *s, uint32_t slot)
{
    const struct packed_record *p = item_at(&s->records, slot, false);
    const struct packed_run *run = item_at(&s->runs, slot, false);
    const bool renews = run != NULL && run->held && run->tenure.strings[2] == 0;
    const int64_t end_ms =
        renews && run->tenure.limit_ms != 0 ? run->tenure.limit_ms : (int64_t)p->over_ms;
    const bool booked = p->state == VM_BOOKED;

    return (struct slice_stay){
        .vm = p->vm,
        .slot = slot,
        .machine = p->machine,
        .amount = amount_of(p, run),
        .from_ms = booked ? booking_ms(run->tenure.starts_s) : (int64_t)p->created_ms,
        .until_ms = booked ? booking_ms(run->tenure.until_s)
                           : end_ms - s->core.totals.slice_ms + s->core.totals.wall_ms,
        .booked = booked,
        .open_ended = renews && run->tenure.limit_ms == 0};
}

static bool has_end(const struct slice_state *s, uint32_t slot)
{
    return ((const struct packed_record *)item_at(&s->records, slot, false))->over_ms != 0;
}

bool slice_next_stay(const struct slice_state *s, const char *subject, struct slice_stay *stay)
{
    const bool goes_on = stay->vm != 0;
    unsigned list = goes_on ? list_of(item_at(&s->records, stay->slot, false),
                                      item_at(&s->runs, stay->slot, false))
                            : USES_BOOKED;
    uint32_t at = goes_on ? s->uses.vm_links[stay->slot + 1].next : lists_of(s, subject)[list];

    while (at != 0 ? !has_end(s, at - 1) : list + 1 < USES_UNLISTED) {
        at = at != 0 ? s->uses.vm_links[at].next : lists_of(s, subject)[++list];
    }
    if (at != 0) {
        *stay = stay_at(s, at - 1);
    }
    return at != 0;
}

bool slice_next_subject(const struct slice_state *s, uint32_t *at,
                        char out[static FLY_SUBJECT_SIZE])
{
    *at = *at == 0 ? s->uses.first_subject : s->uses.subject_links[*at].next;
    if (*at != 0) {
        memset(out, 0, FLY_SUBJECT_SIZE);
        copy_string(s, *at, false, out);
    }
    return *at != 0;
}

/* --- all of it --- */

static void open_vm(const struct slice_state *s, uint32_t slot, const struct packed_record *p,
                    bool pictured, struct slice_record *out)
{
    const struct packed_run *run = item_at(&s->runs, slot, pictured);

    out->number = vmid_number(p->vm);
    out->cores = p->cores;
    out->memory_bytes = p->memory_bytes;
    out->state = (enum vm_state)p->state;
    *(out->state == VM_DESTROYED ? &out->destroyed_ms : &out->ends_ms) = (int64_t)p->over_ms;
    out->seq = p->seq;
    out->named = (enum record_named)p->named;
    open_labels(s, p, pictured, out->labels);
    if (p->named == NAMED_BY_USER) {
        open_name(s, p, pictured, out->name);
    } else {
        (p->named == NAMED_BY_NUMBER ? vmid_name_1 : vmid_name)(p->vm, out->name);
    }
    open_place(s, p, pictured, out);
    if (p->partial) {
        out->reservation = run->reservation;
    }
    if (run != NULL) {
        open_conditions(s, run, pictured, &out->conditions);
    }
    if (run != NULL && run->want != 0) {
        out->workload = run->workload;
        out->want = (enum vm_want)run->want;
        out->turn = run->turn;
        out->seen = run->seen;
    } else if (run != NULL) {
        open_tenure(s, run, pictured, &out->tenure);
    }
}

void record_open(const struct slice_state *s, uint32_t slot, bool pictured,
                 struct slice_record *out)
{
    const struct packed_record *p = item_at(&s->records, slot, pictured);

    *out = (struct slice_record){.machine = SLICE_NONE};
    if (p == NULL || p->kind == RECORD_FREE) {
        out->machine = 0;
        return;
    }
    out->kind = (enum record_kind)p->kind;
    out->key = p->key;
    out->digest = p->digest;
    out->vm = p->vm;
    out->earmark = open_earmark(s, p, pictured);
    out->created_ms = (int64_t)p->created_ms;
    out->expires_ms = (int64_t)p->expires_ms;
    copy_string(s, p->subject, pictured, out->subject);
    if (p->kind == RECORD_VM) {
        open_vm(s, slot, p, pictured, out);
    } else {
        out->generation = (uint32_t)p->memory_bytes;
    }
}

static void pack_run(struct slice_state *s, uint32_t slot, const struct slice_record *r)
{
    const bool conditional = r->state != VM_DESTROYED && vm_conditions_given(&r->conditions);

    if (r->want != 0 || conditional || reservation_is_partial(r->reservation) ||
        vm_tenure_given(&r->tenure) || chunks_at(&s->runs, slot) != NULL) {
        struct packed_run *run = chunks_write(&s->runs, slot);
        for (size_t i = 0; i < CONDITION_STRINGS; i++) {
            shared_give_back(&s->strings, run->conditions[i]);
        }
        release_tenure(s, run);
        *run = (struct packed_run){.workload = r->workload,
                                   .reservation = r->reservation,
                                   .seen = r->seen,
                                   .turn = r->turn,
                                   .want = (uint8_t)r->want};
        if (conditional) {
            take_conditions(s, &r->conditions, run->conditions);
        }
        if (vm_tenure_given(&r->tenure)) {
            take_tenure(s, r, run);
        }
    }
}

/* The numbers of strings that a record holds, beside its subject. */
struct held_strings {
    uint32_t leader;
    uint32_t name;
    uint32_t place;
};

static struct held_strings held_by(const struct packed_record *p)
{
    bool gone = p->kind == RECORD_VM && p->state == VM_DESTROYED;

    return (struct held_strings){
        .leader = p->earmark_leader, .name = p->name, .place = gone ? p->machine : 0};
}

static void give_back(struct slice_state *s, const struct held_strings *held)
{
    shared_give_back(&s->strings, held->leader);
    shared_give_back(&s->strings, held->name);
    shared_give_back(&s->strings, held->place);
}

void record_pack(struct slice_state *s, uint32_t slot, const struct slice_record *r)
{
    struct packed_record *p = chunks_write(&s->records, slot);
    const struct held_strings before = held_by(p);
    bool vm = r->kind == RECORD_VM;

    if (s->core.totals.labelled > 0) {
        count_labels(s, p, UINT32_MAX);
    }
    count_use(s, slot, p, false);
    p->digest = r->digest;
    p->vm = r->vm;
    p->earmark_counter = r->earmark.counter;
    p->earmark_leader = take_leader(s, &r->earmark) & SHARED_MAX;
    p->memory_bytes = vm ? r->memory_bytes : r->generation;
    p->seq = r->seq & LOW_48;
    p->created_ms = (uint64_t)r->created_ms & LOW_48;
    p->over_ms = (uint64_t)(r->state == VM_DESTROYED ? r->destroyed_ms : r->ends_ms) & LOW_48;
    p->expires_ms = (uint64_t)r->expires_ms & LOW_48;
    p->cores = r->cores & 0x1ffff;
    p->kind = r->kind & 7;
    p->state = r->state & 15;
    p->named = r->named & 3;
    p->partial = vm && reservation_is_partial(r->reservation);
    p->name = vm ? take_name(s, r) & SHARED_MAX : 0;
    if (r->labels[0] != '\0') {
        count_labels(s, p, 1);
    }
    p->machine = vm && r->state == VM_DESTROYED ? take_place(s, r) : r->machine;
    give_back(s, &before); /* after the new ones were taken: most are the same */
    if (vm) {
        pack_run(s, slot, r);
    }
    count_use(s, slot, p, true);
}

void record_release(struct slice_state *s, uint32_t slot)
{
    const struct packed_record *p = chunks_at(&s->records, slot);
    const struct held_strings held = held_by(p);

    count_labels(s, p, UINT32_MAX);
    count_use(s, slot, p, false);
    give_back(s, &held);
    if (s->core.totals.sharing && chunks_at(&s->runs, slot) != NULL) {
        release_tenure(s, chunks_write(&s->runs, slot));
    }
    shared_give_back(&s->strings, p->subject);
}

void record_forget(struct slice_state *s, uint32_t slot)
{
    for (unsigned i = 0; i < SLICE_OPEN_MAX; i++) {
        if (s->open->slot[i] == slot) {
            FLY_CHECK(s->open->changing != i);
            s->open->slot[i] = SLICE_NONE;
        }
    }
}

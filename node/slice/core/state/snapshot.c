#include "node/slice/core/state/snapshot.h"

#include <string.h>

#include "node/slice/core/base/slice_time.h"
#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/machine_room.h"
#include "node/slice/core/state/record.h"
#include "node/slice/core/state/snapshot_care.h"
#include "node/slice/core/state/snapshot_record.h"
#include "node/slice/core/state/state_parts.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/guests.h"
#include "proto/model/vmid.h"

#define MAGIC UINT32_C(0x53594c46) /* "FLYS" */

/* A u32 of seconds. */
#define TTL_MAX_MS (INT64_C(1000) * UINT32_MAX)

enum {
    VERSION = SNAPSHOT_EXTRAS,
    VERSION_FIRST = 1,
    HEAD_SERIES = 1 << 0,
    HEAD_TENDING = 1 << 1,
    HEAD_BYTES = 192,
    MACHINE_BYTES_MAX = 128 + sizeof(struct machine_details) + DEVICES_BYTES_MAX,
    RECORD_BYTES_MAX = 576,
    TENURE_BYTES_MAX = 29 + FLY_SUBJECT_SIZE + DEVICES_BYTES_MAX,
    REMARKS_BYTES_MAX = FLY_NOTE_SIZE + 8 * SLICE_ADDITIONS_MAX,
    EXTRAS_BYTES_MAX = 1 + 8 + sizeof(struct vm_access),
    FINISHED_BYTES_MIN = 1 + FLY_KEY_RANDOM_SIZE,
    FINISHED_BYTES_MAX = 32 + FLY_SUBJECT_SIZE,
};

static const struct slice_machine *machine_in(const struct slice_view *view, uint32_t slot)
{
    return chunks_picture_at(&view->state->machines, slot);
}

size_t snapshot_size_max(const struct slice_view *view)
{
    const size_t record = RECORD_BYTES_MAX +
                          (view->core.totals.sharing ? (size_t)TENURE_BYTES_MAX : 1) +
                          (view->core.totals.extras ? (size_t)EXTRAS_BYTES_MAX : 0) +
                          (view->core.totals.remarks ? (size_t)REMARKS_BYTES_MAX : 0);

    return HEAD_BYTES + (size_t)view->core.machines_used * MACHINE_BYTES_MAX +
           (size_t)view->core.totals.records * record +
           (size_t)view->core.totals.finished * FINISHED_BYTES_MAX +
           (view->core.totals.tending ? snapshot_cares_size_max(view) : 0) +
           work_snapshot_size_max(&view->state->work);
}

uint64_t snapshot_size_settled(const struct slice_totals *sum)
{
    return (uint64_t)sum->finished * FINISHED_BYTES_MIN;
}

/* A log has what these versions add only once the cluster's version allows it. */
static unsigned version_of(const struct slice_totals *sum)
{
    if (sum->extras) {
        return SNAPSHOT_EXTRAS;
    }
    return sum->remarks || sum->tending || sum->dated ? SNAPSHOT_REMARKS : SNAPSHOT_SHARING;
}

static void put_head(struct fly_writer *w, const struct slice_core *core)
{
    const struct slice_totals *sum = &core->totals;

    fly_put_u32(w, MAGIC);
    fly_put_u16(w, (uint16_t)version_of(sum));
    fly_put_u32(w, sum->tag);
    fly_put_u64(w, sum->incarnation);
    fly_put_u32(w, sum->machines_max);
    fly_put_u32(w, sum->records_max);
    fly_put_u64(w, sum->seq);
    fly_put_u64(w, sum->vms_created);
    fly_put_u64(w, sum->term);
    fly_put_u64(w, sum->boot);
    fly_put_u64(w, (uint64_t)sum->slice_ms);
    fly_put_u64(w, (uint64_t)sum->wall_ms);
    fly_put_u64(w, (uint64_t)sum->founded_ms);
    for (unsigned i = 0; i < SLICE_LOST_MAX; i++) {
        fly_put_u64(w, sum->lost[i]);
    }
    fly_put_u64(w, (uint64_t)sum->lost_ms);
    fly_put_u32(w, sum->purged_mint_s);
    fly_put_u32(w, sum->machines);
    fly_put_u32(w, sum->records);
    fly_put_u64(w, sum->memory_max);
    fly_put_u32(w, sum->whole_max);
    fly_put_u32(w, sum->finished);
    fly_put_u8(w, (sum->series ? HEAD_SERIES : 0) | (sum->tending ? HEAD_TENDING : 0));
}

/* Which of them are free follows from the VMs. */
static void put_devices(struct fly_writer *w, const struct slice_view *view, uint32_t slot)
{
    struct devices devices = {0};

    if (machine_in(view, slot)->has_devices) {
        devices = *(const struct devices *)chunks_picture_at(&view->state->devices, slot);
        devices_set_free(&devices, true);
    }
    devices_put(w, &devices);
}

static void put_machines(struct fly_writer *w, const struct slice_view *view)
{
    static const struct machine_details none;

    for (uint32_t slot = 0; slot < view->core.machines_used; slot++) {
        const struct slice_machine *m = machine_in(view, slot);
        if (m != NULL && m->name[0] != '\0') {
            fly_put_u32(w, slot);
            fly_put_string8(w, m->name);
            fly_put_string8(w, m->region);
            fly_put_u32(w, m->cores);
            fly_put_u64(w, m->memory_bytes);
            fly_put_u8(w, m->cordoned);
            const struct machine_details *details = chunks_picture_at(&view->state->details, slot);
            details_put(w, details != NULL ? details : &none);
            put_devices(w, view, slot);
        }
    }
}

static void put_finished(struct fly_writer *w, const struct slice_view *view,
                         struct snapshot_before *before)
{
    char subject[FLY_SUBJECT_SIZE];
    uint32_t count = 0;

    for (uint32_t at = 0; at < view->core.totals.finished; at += count) {
        const struct finished *f = finished_pictured(view, at, &count);
        for (uint32_t i = 0; i < count; i++) {
            const bool same = at + i > 0 && f[i].subject == before->finished.subject;
            if (!same) {
                const struct shared_string *s =
                    shared_at(&view->state->strings, f[i].subject, true);
                memcpy(subject, s->bytes, s->size);
                subject[s->size] = '\0';
            }
            snapshot_finished_put(w, before, &f[i], same ? NULL : subject);
        }
    }
}

/* The living first, then each expiry queue in its order: decoding rebuilds the queues by it. */
static void put_records(struct fly_writer *w, const struct slice_view *view)
{
    const struct slice_core *core = &view->core;
    struct snapshot_before before = {.subject = ""};
    struct slice_record r;

    for (uint32_t slot = 0; slot < core->records_used; slot++) {
        record_open(view->state, slot, true, &r);
        if (r.kind != RECORD_FREE && r.expires_ms == 0) {
            snapshot_record_put(w, version_of(&view->core.totals), &before, &r);
        }
    }
    for (unsigned q = 0; q < QUEUE_COUNT; q++) {
        for (uint32_t slot = core->queues[q].head; slot != SLICE_NONE;
             slot = state_queue_next(view, slot)) {
            record_open(view->state, slot, true, &r);
            snapshot_record_put(w, version_of(&view->core.totals), &before, &r);
        }
    }
    put_finished(w, view, &before);
}

size_t snapshot_encode(const struct slice_view *view, uint8_t *out, size_t max)
{
    struct fly_writer w = fly_writer_over(out, max);

    FLY_CHECK(max >= snapshot_size_max(view));
    put_head(&w, &view->core);
    put_machines(&w, view);
    put_records(&w, view);
    fly_put_u8(&w, work_viewed(&view->state->work));
    if (work_viewed(&view->state->work)) {
        work_snapshot_put(&view->state->work, &w);
    }
    if (view->core.totals.tending) {
        snapshot_cares_put(&w, view);
    }
    FLY_CHECK(!w.failed);
    return w.size;
}

static enum fly_status damaged(struct fly_error *error, const char *what)
{
    return fly_error_set(error, FLY_DATA_LOSS, "snapshot is damaged: %s", what);
}

static bool time_possible(int64_t ms)
{
    return ms >= 0 && ms <= SLICE_TIME_MAX;
}

static bool slice_time_possible(int64_t ms)
{
    return ms >= 0 && ms <= SLICE_TIME_END;
}

static enum fly_status get_head(struct fly_reader *r, unsigned *version, struct slice_totals *sum,
                                struct fly_error *error)
{
    if (fly_get_u32(r) != MAGIC) {
        return damaged(error, "not a slice snapshot");
    }
    *version = fly_get_u16(r);
    if (r->failed || *version < VERSION_FIRST) {
        return damaged(error, "head");
    }
    if (*version > VERSION) {
        return fly_error_set(error, FLY_UNIMPLEMENTED,
                             "snapshot version %u is newer than this node's %d: upgrade flynode",
                             *version, VERSION);
    }
    sum->tag = fly_get_u32(r);
    sum->incarnation = fly_get_u64(r);
    sum->machines_max = fly_get_u32(r);
    sum->records_max = fly_get_u32(r);
    sum->seq = fly_get_u64(r);
    sum->vms_created = fly_get_u64(r);
    sum->term = fly_get_u64(r);
    sum->boot = fly_get_u64(r);
    sum->slice_ms = (int64_t)fly_get_u64(r);
    sum->wall_ms = (int64_t)fly_get_u64(r);
    sum->founded_ms = *version >= 2 ? (int64_t)fly_get_u64(r) : 0;
    for (unsigned i = 0; i < SLICE_LOST_MAX && *version >= 2; i++) {
        sum->lost[i] = fly_get_u64(r);
    }
    sum->lost_ms = *version >= 2 ? (int64_t)fly_get_u64(r) : 0;
    sum->purged_mint_s = fly_get_u32(r);
    sum->machines = fly_get_u32(r);
    sum->records = fly_get_u32(r);
    if (*version >= SNAPSHOT_MEMORY) {
        sum->memory_max = fly_get_u64(r);
        sum->whole_max = fly_get_u32(r);
        sum->finished = fly_get_u32(r);
    }
    const unsigned flags =
        *version >= SNAPSHOT_CONDITIONS ? fly_get_u8(r) : *version >= SNAPSHOT_SERIES;
    const unsigned known = *version >= SNAPSHOT_REMARKS ? HEAD_SERIES | HEAD_TENDING : HEAD_SERIES;
    sum->series = (flags & HEAD_SERIES) != 0;
    sum->tending = (flags & HEAD_TENDING) != 0;
    if (r->failed || flags > known || sum->tag > FLY_TAG_MAX ||
        sum->vms_created > VMID_NUMBER_MAX || sum->seq > SLICE_SEQ_MAX ||
        !slice_time_possible(sum->slice_ms) || !time_possible(sum->wall_ms) ||
        (sum->memory_max != 0 && sum->memory_max < SLICE_MEMORY_MIN)) {
        return damaged(error, "head");
    }
    return FLY_OK;
}

static enum fly_status get_machines(struct slice_state *s, struct fly_reader *r, unsigned version,
                                    uint32_t count, struct fly_error *error)
{
    if (count > s->core.totals.machines_max) {
        return damaged(error, "more machines than the slice allows");
    }
    for (uint32_t i = 0; i < count; i++) {
        struct slice_machine m = {.cores = 0};
        uint32_t slot = fly_get_u32(r);
        fly_get_string8(r, m.name, sizeof m.name);
        fly_get_string8(r, m.region, sizeof m.region);
        m.cores = fly_get_u32(r);
        m.memory_bytes = fly_get_u64(r);
        unsigned cordoned = version >= 2 ? fly_get_u8(r) : 0; /* version 1 knew no cordon */
        m.cordoned = cordoned == 1;
        struct machine_details details = {.labels = ""};
        if (version >= SNAPSHOT_CONDITIONS) {
            details_get(r, &details);
        }
        struct devices devices = {0};
        if (version >= SNAPSHOT_SHARING) {
            devices_get(r, &devices);
            devices_find_gaps(&devices);
        }
        if (r->failed || cordoned > 1 || slot >= s->core.totals.machines_max || m.name[0] == '\0' ||
            (i > 0 && slot < s->core.machines_used) ||
            slice_machine_find(s, m.name) != SLICE_NONE) {
            return damaged(error, "machine");
        }
        state_machine_put(s, slot, &m);
        state_machine_describe(s, slot, &details);
        state_machine_equip(s, slot, &devices);
    }
    return FLY_OK;
}

static bool state_possible(const struct slice_record *r)
{
    if (!workload_given(&r->workload)) {
        return r->state == VM_STARTED || r->state == VM_DESTROYED || r->state == VM_BOOKED;
    }
    return (r->want == VM_WANT_RUN || r->want == VM_WANT_STOP) && r->turn >= 1 &&
           (r->state == VM_DESTROYED || vm_state_follows(r->want, r->state));
}

static bool booking_possible(const struct slice_record *r)
{
    const struct vm_tenure *t = &r->tenure;

    if (t->until_s == 0) {
        return r->state != VM_BOOKED && !t->missed && (t->starts_s == 0 || t->whole);
    }
    return t->starts_s < t->until_s && t->whole && !t->held &&
           (r->state == VM_DESTROYED || (r->state == VM_BOOKED && r->ends_ms != 0));
}

static bool tenure_possible(const struct slice_record *r)
{
    const struct vm_tenure *t = &r->tenure;
    const bool lives = r->state != VM_DESTROYED;
    const bool has_devices = devices_given(&t->devices);

    return booking_possible(r) && slice_time_possible(t->announced_ms) && t->limit_ms >= 0 &&
           t->limit_ms <= SLICE_TIME_END + TTL_MAX_MS &&
           (t->reserved || !(t->whole || t->held || has_devices)) &&
           (t->held ? !lives || r->ends_ms != 0
                    : t->limit_ms == 0 &&
                          (t->revoked_by[0] == '\0' || (!lives && t->end_reason[0] != '\0'))) &&
           (t->end_reason[0] == '\0' || t->revoked_by[0] != '\0') &&
           (!has_devices || (lives && !t->whole)) &&
           (!vm_access_given(&t->access) || (lives && t->reserved)) &&
           (t->access.offered_to[0] == '\0' || (r->state == VM_STARTED && t->whole && !t->held));
}

/* The two bytes that a minted key ends in take longer than all else here: they count where the key
 * is asked for its home again. */
static bool key_possible(const struct slice_record *r)
{
    return r->kind == RECORD_VM || key_valid(&r->key);
}

/* Whether a log could have made this record. */
static bool record_possible(const struct slice_state *s, const struct slice_record *r)
{
    bool last_life = r->expires_ms > 0;
    const bool created_possible =
        r->kind == RECORD_VM ? time_possible(r->created_ms) : slice_time_possible(r->created_ms);

    if (!key_possible(r) || !created_possible || !time_possible(r->destroyed_ms) ||
        r->ends_ms < 0 || r->ends_ms > SLICE_TIME_END + TTL_MAX_MS || r->expires_ms < 0 ||
        r->expires_ms > SLICE_TIME_END + SLICE_HASHED_KEY_LIFE_MS) {
        return false;
    }
    switch (r->kind) {
    case RECORD_BOUND:
        return !last_life;
    case RECORD_DONE:
        return true;
    case RECORD_CANCELLED:
        return last_life;
    case RECORD_VM:
        return state_possible(r) && tenure_possible(r) && last_life == (r->state == VM_DESTROYED) &&
               r->number >= 1 && r->number <= s->core.totals.vms_created && r->seq >= 1 &&
               r->seq <= s->core.totals.seq && r->cores >= 1 &&
               r->cores <= SLICE_MACHINE_CORES_MAX && r->memory_bytes >= 1 &&
               r->vm == vmid_make(s->core.totals.tag, r->number);
    case RECORD_FREE:
    default:
        return false;
    }
}

/* Takes the VM's size from its machine again. `named`: the record says where it is by name too. */
static bool charge_machine(struct slice_state *s, const struct slice_record *r, bool named)
{
    const struct slice_machine *m = slice_machine_at(s, r->machine);

    if (m->name[0] == '\0' ||
        (named && (strcmp(m->name, r->machine_name) != 0 || strcmp(m->region, r->region) != 0))) {
        return false;
    }
    if (r->state == VM_BOOKED) {
        return calendar_add(s, r);
    }
    if (!machine_has_room(m, RESERVED(r)) || (r->tenure.whole && m->vm_count > 0) ||
        (devices_given(&r->tenure.devices) &&
         !(m->has_devices &&
           devices_take_exact(state_devices_write(s, r->machine), &r->tenure.devices)))) {
        return false;
    }
    machine_charge(state_machine_write(s, r->machine), RESERVED(r));
    if (r->tenure.whole) {
        machine_fill(state_machine_write(s, r->machine));
    }
    if (r->tenure.held) {
        const int64_t left_s = (r->ends_ms - s->core.totals.slice_ms + 999) / 1000;
        machine_add_lease(state_machine_write(s, r->machine), left_s > 0 ? left_s : 1);
    }
    s->core.totals.vms_started++;
    return true;
}

static bool queue_in_order(const struct slice_state *s, const struct slice_record *r)
{
    uint32_t tail = s->core.queues[state_queue_of(r)].tail;
    return tail == SLICE_NONE || slice_record_at(s, tail)->expires_ms <= r->expires_ms;
}

/* The tables have room for what any log makes; only a damaged snapshot has more. */
static bool strings_fit(const struct slice_state *s)
{
    return s->strings.count + RECORD_STRINGS_MAX + TENURE_STRINGS_MAX <= s->strings.max;
}

/* Looking for each key and VM would take half of the time. Snapshots of many are read that way only
 * since version 4, and their checksum speaks for them. */
static bool is_there(const struct slice_state *s, unsigned version, const struct slice_record *in)
{
    return version < SNAPSHOT_MEMORY &&
           (slice_record_find(s, in->subject, &in->key) != SLICE_NONE ||
            (in->kind == RECORD_VM && slice_vm_find(s, in->vm) != SLICE_NONE));
}

static const char *take_record(struct slice_state *s, unsigned version,
                               const struct slice_record *in)
{
    if (!record_possible(s, in) || !strings_fit(s) || is_there(s, version, in)) {
        return "record";
    }
    if (in->expires_ms > 0 && !queue_in_order(s, in)) {
        return "expiry out of order";
    }
    if (in->kind == RECORD_VM && in->state != VM_DESTROYED &&
        !charge_machine(s, in, version < SNAPSHOT_MEMORY)) {
        return "a machine's allocations exceed its capacity";
    }
    uint32_t slot = state_record_add(s, in->subject, &in->key);
    record_pack(s, slot, in);
    if (in->kind == RECORD_VM) {
        state_vm_index(s, slot);
    }
    if (in->expires_ms > 0) {
        state_queue_append(s, state_queue_of(in), slot);
    }
    return NULL;
}

static enum fly_status get_records(struct slice_state *s, struct fly_reader *r, unsigned version,
                                   struct snapshot_before *before, uint32_t count,
                                   struct fly_error *error)
{
    const struct slice_totals *sum = &s->core.totals;
    struct slice_record in;

    if (count > (sum->memory_max == 0 ? sum->records_max : s->finished.first_slot)) {
        return damaged(error, "more records than the slice allows");
    }
    for (uint32_t i = 0; i < count; i++) {
        snapshot_record_get(r, version, before, &in);
        const char *wrong = r->failed ? "record" : take_record(s, version, &in);
        if (wrong != NULL) {
            return damaged(error, wrong);
        }
    }
    return FLY_OK;
}

static enum fly_status get_finished(struct slice_state *s, struct fly_reader *r, unsigned version,
                                    struct snapshot_before *before, uint32_t count,
                                    struct fly_error *error)
{
    struct finished *f = &before->finished;

    if (count > s->finished.max - CHUNK_ITEMS) {
        return damaged(error, "more finished keys than the slice allows");
    }
    for (uint32_t i = 0; i < count; i++) {
        const int64_t last_ms = i > 0 ? finished_expires_ms(s, f) : 0;
        const bool other = snapshot_finished_get(r, version, before) || i == 0;
        if (r->failed || !finished_possible(s, f) || finished_expires_ms(s, f) < last_ms ||
            !strings_fit(s)) {
            return damaged(error, "finished key");
        }
        if (other) {
            f->subject =
                shared_take(&s->strings, before->subject, strlen(before->subject)) & SHARED_MAX;
        } else {
            shared_take_again(&s->strings, f->subject);
        }
        finished_add(s, f);
    }
    return FLY_OK;
}

static enum fly_status get_work(struct slice_state *s, struct fly_reader *r, unsigned version,
                                struct fly_error *error)
{
    const unsigned queues = version >= SNAPSHOT_SERIES ? fly_get_u8(r) : version == SNAPSHOT_WORK;

    if (queues > 1) {
        return damaged(error, "queue header");
    }
    return queues == 1 ? work_snapshot_get(&s->work, r, error) : FLY_OK;
}

enum fly_status snapshot_decode(struct slice_state *s, const uint8_t *data, size_t size,
                                struct fly_error *error)
{
    struct fly_reader r = fly_reader_over(data, size);
    struct slice_totals sum = {.tag = 0};
    unsigned version = 0;
    enum fly_status status = get_head(&r, &version, &sum, error);

    FLY_CHECK(s->core.totals.tag == 0 && s->core.records_used == 0);
    if (status == FLY_OK) {
        status = state_fits(s, sum.machines_max, sum.records_max, error);
    }
    if (status == FLY_OK) {
        status = state_fits_memory(s, sum.memory_max, error);
    }
    if (status != FLY_OK) {
        return status;
    }
    uint32_t machines = sum.machines;
    uint32_t records = sum.records;
    uint32_t finished = sum.finished;
    struct snapshot_before before = {.subject = ""};
    sum.machines = 0; /* counted again as they come in */
    sum.records = 0;
    sum.finished = 0;
    s->core.totals = sum;
    state_expect(s, records, version >= SNAPSHOT_MEMORY);
    if (sum.tag == 0 && (machines > 0 || records > 0 || finished > 0)) {
        return damaged(error, "content without a slice");
    }
    status = get_machines(s, &r, version, machines, error);
    if (status == FLY_OK) {
        status = get_records(s, &r, version, &before, records, error);
    }
    if (status == FLY_OK) {
        status = get_finished(s, &r, version, &before, finished, error);
    }
    if (status == FLY_OK) {
        status = get_work(s, &r, version, error);
    }
    if (status == FLY_OK && sum.tending && !snapshot_cares_get(s, &r)) {
        status = damaged(error, "cleaning");
    }
    if (status == FLY_OK && !fly_reader_done(&r)) {
        status = damaged(error, "trailing bytes after the last record");
    }
    state_loaded(s);
    return status;
}

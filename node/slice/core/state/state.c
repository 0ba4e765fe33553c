#include "node/slice/core/state/state.h"

#include <sodium.h>
#include <string.h>

#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/record.h"
#include "node/slice/core/state/state_parts.h"
#include "node/slice/core/state/timeless_key.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"
#include "proto/model/vmid.h"

enum { KEY_LOAD = 1, NUMBER_LOAD = 4 };

static const struct machine_details no_details;
static const struct slice_record no_record;

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

/* --- memory: one block, each table sized for what the bounds allow --- */

struct table_sizes {
    uint32_t records;
    uint32_t finished;
    uint32_t strings;
};

static struct table_sizes sizes_of(const struct slice_config *config)
{
    uint64_t by_memory = config->memory_max / SLICE_RECORD_BYTES;
    uint32_t records = by_memory > config->records_max ? (uint32_t)by_memory : config->records_max;
    uint64_t strings = (RECORD_STRINGS_MAX + TENURE_STRINGS_MAX) * (uint64_t)config->records_max +
                       2 * (uint64_t)config->machines_max + config->memory_max / SLICE_STRING_BYTES;

    return (struct table_sizes){
        .records = records,
        .finished =
            (uint32_t)(config->memory_max / SLICE_FINISHED_BYTES / CHUNK_ITEMS + 2) * CHUNK_ITEMS,
        .strings = strings < SHARED_MAX ? (uint32_t)strings : SHARED_MAX,
    };
}

size_t slice_state_size(const struct slice_config *config)
{
    const struct table_sizes max = sizes_of(config);

    return aligned(sizeof(struct slice_state)) + aligned(sizeof(struct open_records)) +
           aligned(chunks_size(sizeof(struct slice_machine), config->machines_max)) +
           aligned(chunks_size(sizeof(struct machine_details), config->machines_max)) +
           aligned(chunks_size(sizeof(struct devices), config->machines_max)) +
           aligned(chunks_size(sizeof(struct slice_care), config->machines_max)) +
           aligned(chunks_size(sizeof(struct calendar), config->machines_max)) +
           aligned(chunks_size(sizeof(struct cleaning), cleanings_max(config->records_max))) +
           aligned(chunks_size(sizeof(struct packed_record), max.records)) +
           aligned(chunks_size(sizeof(struct packed_run), max.records)) +
           aligned(finished_size(max.finished)) + aligned(shared_size(max.strings)) +
           aligned(uses_size(max.strings, max.records)) +
           aligned(index_size(config->machines_max)) +
           aligned(buckets_size(max.records, KEY_LOAD)) +
           aligned(buckets_size(max.records, NUMBER_LOAD)) + aligned(work_size(config->jobs_max));
}

static void *carve(uint8_t **at, size_t size)
{
    uint8_t *memory = *at;

    *at += aligned(size);
    return memory;
}

static void init_chunks(struct chunks *c, uint8_t **at, size_t item_size, uint32_t item_max)
{
    chunks_init(c, carve(at, chunks_size(item_size, item_max)), item_size, item_max);
}

static uint32_t hash_of_slot(const void *user, uint32_t slot);
static uint32_t hash_of_number(const void *user, uint32_t slot);

struct slice_state *slice_state_init(void *memory, const struct slice_config *config)
{
    const struct table_sizes max = sizes_of(config);
    uint8_t *at = memory;
    struct slice_state *s = carve(&at, sizeof *s);

    FLY_CHECK(config->machines_max >= 1 && config->machines_max <= SLICE_MACHINES_MAX);
    FLY_CHECK(config->records_max >= 16 && config->records_max <= UINT32_C(1) << 24);
    FLY_CHECK(config->memory_max <= SLICE_MEMORY_MAX);
    s->config = *config;
    s->open = carve(&at, sizeof *s->open);
    init_chunks(&s->machines, &at, sizeof(struct slice_machine), config->machines_max);
    init_chunks(&s->details, &at, sizeof(struct machine_details), config->machines_max);
    init_chunks(&s->devices, &at, sizeof(struct devices), config->machines_max);
    init_chunks(&s->cares, &at, sizeof(struct slice_care), config->machines_max);
    init_chunks(&s->calendars, &at, sizeof(struct calendar), config->machines_max);
    init_chunks(&s->shares, &at, sizeof(struct cleaning), cleanings_max(config->records_max));
    init_chunks(&s->records, &at, sizeof(struct packed_record), max.records);
    init_chunks(&s->runs, &at, sizeof(struct packed_run), max.records);
    finished_init(&s->finished, carve(&at, finished_size(max.finished)), max.finished, max.records);
    key_hash_init(&s->key_hash, config->hash_seed);
    shared_init(&s->strings, carve(&at, shared_size(max.strings)), max.strings, config->hash_seed);
    uses_init(&s->uses, carve(&at, uses_size(max.strings, max.records)), max.strings, max.records);
    index_init(&s->machine_by_name, carve(&at, index_size(config->machines_max)),
               config->machines_max);
    buckets_init(&s->record_by_key, carve(&at, buckets_size(max.records, KEY_LOAD)), max.records,
                 KEY_LOAD, hash_of_slot, s);
    buckets_init(&s->record_by_number, carve(&at, buckets_size(max.records, NUMBER_LOAD)),
                 max.records, NUMBER_LOAD, hash_of_number, s);
    work_init(&s->work, carve(&at, work_size(config->jobs_max)), config->jobs_max,
              config->hash_seed);
    for (unsigned i = 0; i < QUEUE_COUNT; i++) {
        s->core.queues[i] = (struct expiry_queue){.head = SLICE_NONE, .tail = SLICE_NONE};
    }
    for (unsigned i = 0; i < SLICE_OPEN_MAX; i++) {
        s->open->slot[i] = SLICE_NONE;
    }
    s->open->changing = SLICE_OPEN_MAX;
    return s;
}

/* --- finding --- */

/* SipHash with the state's own seed: chosen keys do not find its collisions. */
static uint32_t hash_bytes(const struct slice_state *s, const void *data, size_t size)
{
    uint8_t key[crypto_shorthash_KEYBYTES] = {0};
    uint8_t hash[crypto_shorthash_BYTES];

    fly_store_u64(key, s->config.hash_seed);
    (void)crypto_shorthash(hash, data, size, key);
    return fly_load_u32(hash);
}

static const struct packed_record *packed_at(const struct slice_state *s, uint32_t slot)
{
    return chunks_at(&s->records, slot);
}

/* Not of the subject: few users share a key. */
static uint32_t hash_of_slot(const void *user, uint32_t slot)
{
    const struct slice_state *s = user;

    return key_hash_of(&s->key_hash, &packed_at(s, slot)->key);
}

/* Numbers count up and nobody chooses them: neighbours share a page of the table. */
static uint32_t hash_of_number(const void *user, uint32_t slot)
{
    return (uint32_t)vmid_number(packed_at(user, slot)->vm);
}

const struct slice_totals *slice_totals(const struct slice_state *s)
{
    return &s->core.totals;
}

uint32_t slice_machine_slots(const struct slice_state *s)
{
    return s->core.machines_used;
}

uint32_t slice_record_slots(const struct slice_state *s)
{
    return s->core.records_used;
}

const struct machine_details *slice_machine_details(const struct slice_state *s, uint32_t slot)
{
    const void *details = slot < s->core.machines_used ? chunks_at(&s->details, slot) : NULL;

    return details != NULL ? details : &no_details;
}

const struct slice_record *slice_record_at(const struct slice_state *s, uint32_t slot)
{
    struct open_records *open = s->open;
    bool brief = slot >= s->finished.first_slot && slot != SLICE_NONE;

    if (!brief && slot >= s->core.records_used) {
        return &no_record;
    }
    for (unsigned i = 0; i < SLICE_OPEN_MAX; i++) {
        if (open->slot[i] == slot) {
            return &open->at[i];
        }
    }
    uint32_t at = open->next == open->changing ? (open->next + 1) % SLICE_OPEN_MAX : open->next;
    open->next = (at + 1) % SLICE_OPEN_MAX;
    open->slot[at] = slot;
    if (brief) {
        finished_open(s, slot, &open->at[at]);
    } else {
        record_open(s, slot, false, &open->at[at]);
    }
    return &open->at[at];
}

void slice_record_prefetch(const struct slice_state *s, const struct fly_key *key)
{
    buckets_prefetch(&s->record_by_key, key_hash_of(&s->key_hash, key));
}

uint32_t slice_record_find(const struct slice_state *s, const char *subject,
                           const struct fly_key *key)
{
    const uint32_t hash = key_hash_of(&s->key_hash, key);

    for (uint32_t slot = buckets_first(&s->record_by_key, hash); slot != SLICE_NONE;
         slot = buckets_next(&s->record_by_key, hash, slot)) {
        const struct packed_record *p = packed_at(s, slot);
        if (key_equal(&p->key, key) && shared_is(&s->strings, p->subject, subject)) {
            return slot;
        }
    }
    return finished_find(s, subject, key);
}

uint32_t slice_vm_find(const struct slice_state *s, uint64_t vm)
{
    uint32_t hash = (uint32_t)vmid_number(vm);
    uint32_t slot = SLICE_NONE;

    if (vm >> 60 == 0 && vmid_tag(vm) == s->core.totals.tag) {
        slot = buckets_first(&s->record_by_number, hash);
    }
    while (slot != SLICE_NONE && packed_at(s, slot)->vm != vm) {
        slot = buckets_next(&s->record_by_number, hash, slot);
    }
    return slot;
}

uint32_t slice_machine_find(const struct slice_state *s, const char *name)
{
    struct index_cursor at = index_search(&s->machine_by_name, hash_bytes(s, name, strlen(name)));

    for (;;) {
        uint32_t slot = index_next(&s->machine_by_name, &at);
        if (slot == UINT32_MAX || strcmp(slice_machine_at(s, slot)->name, name) == 0) {
            return slot == UINT32_MAX ? SLICE_NONE : slot;
        }
    }
}

int64_t slice_vm_ends(const struct slice_state *s, uint32_t slot)
{
    const struct packed_record *p = packed_at(s, slot);
    bool lives = p != NULL && p->kind == RECORD_VM && p->state != VM_DESTROYED;

    return lives ? (int64_t)p->over_ms : 0;
}

uint32_t slice_vm_machine(const struct slice_state *s, uint32_t slot)
{
    const struct packed_record *p = packed_at(s, slot);

    return p != NULL && p->kind == RECORD_VM && p->state != VM_DESTROYED ? p->machine : SLICE_NONE;
}

uint64_t slice_vm_id(const struct slice_state *s, uint32_t slot)
{
    return packed_at(s, slot)->vm;
}

bool slice_vm_runs(const struct slice_state *s, uint32_t slot)
{
    const struct packed_run *run = slot < s->core.records_used ? chunks_at(&s->runs, slot) : NULL;

    return run != NULL && run->want != 0 && packed_at(s, slot)->kind == RECORD_VM;
}

uint32_t slice_records_max(const struct slice_config *config)
{
    return sizes_of(config).records;
}

bool slice_same_spec(const struct slice_record *r, const struct fly_digest *digest)
{
    return memcmp(&r->digest, digest, r->brief ? FINISHED_DIGEST_BYTES : sizeof *digest) == 0;
}

enum slice_code slice_key_age(const struct slice_state *s, const struct fly_key *key,
                              int64_t wall_ms)
{
    if (!key_minted(key) || key_is_timeless(key)) {
        return SLICE_OK;
    }
    int64_t mint_ms = (int64_t)key_mint_s(key) * 1000;
    if (mint_ms > wall_ms + SLICE_KEY_FUTURE_MS) {
        return SLICE_KEY_FUTURE;
    }
    if (key_mint_s(key) <= s->core.totals.purged_mint_s || mint_ms + SLICE_KEY_LIFE_MS < wall_ms) {
        return SLICE_KEY_EXPIRED;
    }
    return SLICE_OK;
}

bool slice_bind_doubtful(const struct slice_state *s, const struct slice_record *r)
{
    return r->kind == RECORD_BOUND && s->core.totals.lost_ms != 0 &&
           r->created_ms <= s->core.totals.lost_ms;
}

struct slice_view *slice_view_take(struct slice_state *s)
{
    if (s->viewed) {
        return NULL;
    }
    chunks_picture_take(&s->machines);
    chunks_picture_take(&s->details);
    chunks_picture_take(&s->devices);
    chunks_picture_take(&s->cares);
    chunks_picture_take(&s->shares);
    chunks_picture_take(&s->records);
    chunks_picture_take(&s->runs);
    chunks_picture_take(&s->finished.items);
    chunks_picture_take(&s->strings.strings);
    work_view_take(&s->work);
    s->view = (struct slice_view){.core = s->core, .state = s};
    s->viewed = true;
    return &s->view;
}

void slice_view_drop(struct slice_state *s, struct slice_view *view)
{
    FLY_CHECK(s->viewed && view == &s->view);
    chunks_picture_drop(&s->machines);
    chunks_picture_drop(&s->details);
    chunks_picture_drop(&s->devices);
    chunks_picture_drop(&s->cares);
    chunks_picture_drop(&s->shares);
    chunks_picture_drop(&s->records);
    chunks_picture_drop(&s->runs);
    chunks_picture_drop(&s->finished.items);
    chunks_picture_drop(&s->strings.strings);
    work_view_drop(&s->work);
    s->viewed = false;
}

enum fly_status state_fits(const struct slice_state *s, uint32_t machines_max, uint32_t records_max,
                           struct fly_error *error)
{
    if (machines_max <= s->config.machines_max && records_max <= s->config.records_max) {
        return FLY_OK;
    }
    return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                         "the slice was created for %u machines and %u records; this node has "
                         "capacity for %u and %u",
                         machines_max, records_max, s->config.machines_max, s->config.records_max);
}

enum fly_status state_fits_memory(struct slice_state *s, uint64_t memory_max,
                                  struct fly_error *error)
{
    if (memory_max <= s->config.memory_max) {
        return FLY_OK;
    }
    s->memory_wanted = memory_max;
    return fly_error_set(
        error, FLY_RESOURCE_EXHAUSTED,
        "the slice may use %llu MB of memory for its VMs and keys; this node allows %llu MB",
        (unsigned long long)(memory_max / 1000000),
        (unsigned long long)(s->config.memory_max / 1000000));
}

uint64_t slice_memory_wanted(const struct slice_state *s)
{
    return s->memory_wanted;
}

struct slice_record *state_record_write(struct slice_state *s, uint32_t slot)
{
    struct open_records *open = s->open;

    FLY_CHECK(slot < s->core.records_used);
    if (open->changing == SLICE_OPEN_MAX || open->slot[open->changing] != slot) {
        state_settle(s);
        open->changing = (uint32_t)(slice_record_at(s, slot) - open->at);
    }
    return &open->at[open->changing];
}

void state_settle(struct slice_state *s)
{
    uint32_t at = s->open->changing;

    if (at == SLICE_OPEN_MAX) {
        return;
    }
    struct slice_record *r = &s->open->at[at];
    record_pack(s, s->open->slot[at], r);
    if (r->kind == RECORD_VM && r->state == VM_DESTROYED) {
        r->machine = SLICE_NONE; /* its place is known by name */
    }
    s->open->changing = SLICE_OPEN_MAX;
}

uint64_t slice_memory_used(const struct slice_state *s)
{
    const struct slice_totals *sum = &s->core.totals;

    return (uint64_t)sum->records * SLICE_RECORD_BYTES +
           (uint64_t)sum->finished * SLICE_FINISHED_BYTES +
           (uint64_t)s->strings.count * SLICE_STRING_BYTES;
}

/* A record may bring four strings, and each machine that has one gives its name to a destroyed VM
 * some day. */
bool state_has_room(const struct slice_state *s)
{
    const struct slice_totals *sum = &s->core.totals;

    if (sum->memory_max == 0) {
        return sum->records < sum->records_max;
    }
    return slice_memory_used(s) + SLICE_RECORD_BYTES + 4 * SLICE_STRING_BYTES <= sum->memory_max &&
           s->strings.count + sum->machines_max + 4 <= s->strings.max;
}

bool state_has_room_for_tenure(const struct slice_state *s)
{
    return s->strings.count + s->core.totals.machines_max + RECORD_STRINGS_MAX + TENURE_STRINGS <=
           SHARED_MAX;
}

static bool has_room_for_strings(const struct slice_state *s, uint32_t strings)
{
    const struct slice_totals *sum = &s->core.totals;

    return s->strings.count + sum->machines_max + RECORD_STRINGS_MAX + strings <= SHARED_MAX &&
           (sum->memory_max == 0 ||
            slice_memory_used(s) + (uint64_t)strings * SLICE_STRING_BYTES <= sum->memory_max);
}

bool state_has_room_for_remarks(const struct slice_state *s)
{
    return has_room_for_strings(s, TENURE_STRINGS + REMARK_STRINGS);
}

bool state_has_room_for_access(const struct slice_state *s)
{
    return has_room_for_strings(s, ACCESS_STRINGS);
}

void state_expect(struct slice_state *s, uint32_t records, bool unseen)
{
    if (records <= s->finished.first_slot) { /* else it is damaged */
        buckets_expect(&s->record_by_key, records);
        buckets_expect(&s->record_by_number, records);
        s->loading = unseen;
    }
}

void state_loaded(struct slice_state *s)
{
    buckets_settle(&s->record_by_key);
    s->loading = false;
}

uint32_t state_record_add(struct slice_state *s, const char *subject, const struct fly_key *key)
{
    uint32_t slot = 0;

    state_settle(s);
    if (s->free_first != 0) {
        slot = s->free_first - 1;
        s->free_first = packed_at(s, slot)->next;
    } else {
        slot = s->core.records_used++;
    }
    record_forget(s, slot); /* as a free one */
    struct packed_record *p = chunks_write(&s->records, slot);
    *p = (struct packed_record){.key = *key, .kind = RECORD_BOUND, .next = SLICE_NONE};
    p->subject = shared_take(&s->strings, subject, strlen(subject)) & SHARED_MAX;
    (s->loading ? buckets_add_later : buckets_add)(&s->record_by_key, slot);
    s->core.totals.records++;
    return slot;
}

void state_vm_index(struct slice_state *s, uint32_t slot)
{
    state_settle(s);
    buckets_add(&s->record_by_number, slot);
}

void state_record_drop(struct slice_state *s, uint32_t slot)
{
    record_forget(s, slot);
    buckets_drop(&s->record_by_key, slot);
    if (packed_at(s, slot)->kind == RECORD_VM) {
        buckets_drop(&s->record_by_number, slot);
    }
    record_release(s, slot);
    *(struct packed_record *)chunks_write(&s->records, slot) = (struct packed_record){.next = 0};
    if (s->free_first == 0) {
        s->free_first = slot + 1;
    } else {
        ((struct packed_record *)chunks_write(&s->records, s->free_last - 1))->next = slot + 1;
    }
    s->free_last = slot + 1;
    s->core.totals.records--;
}

void state_machine_put(struct slice_state *s, uint32_t slot, const struct slice_machine *machine)
{
    if (slot >= s->core.machines_used) {
        s->core.machines_used = slot + 1;
    }
    struct slice_machine *m = state_machine_write(s, slot);
    FLY_CHECK(m->name[0] == '\0');
    *m = *machine;
    index_add(&s->machine_by_name, hash_bytes(s, m->name, strlen(m->name)), slot);
    s->core.totals.machines++;
}

void state_machine_describe(struct slice_state *s, uint32_t slot,
                            const struct machine_details *details)
{
    if (!machine_details_equal(slice_machine_details(s, slot), details)) {
        *(struct machine_details *)chunks_write(&s->details, slot) = *details;
        s->core.totals.conditions = true;
    }
}

void state_machine_equip(struct slice_state *s, uint32_t slot, const struct devices *devices)
{
    state_machine_write(s, slot)->has_devices = devices_given(devices);
    if (devices_given(devices)) {
        *state_devices_write(s, slot) = *devices;
        s->core.totals.sharing = true;
    }
}

void state_machine_drop(struct slice_state *s, uint32_t slot)
{
    struct slice_machine *m = state_machine_write(s, slot);

    index_drop(&s->machine_by_name, hash_bytes(s, m->name, strlen(m->name)), slot);
    if (s->core.totals.tending) {
        *state_care_write(s, slot) = (struct slice_care){.phase = CARE_IDLE};
    }
    *m = (struct slice_machine){.name = ""};
    state_machine_describe(s, slot, &no_details);
    s->core.totals.machines--;
}

const struct work *slice_work(const struct slice_state *s)
{
    return &s->work;
}

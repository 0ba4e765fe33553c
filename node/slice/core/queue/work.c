#include "node/slice/core/queue/work.h"

#include <sodium.h>
#include <string.h>

#include "node/slice/core/queue/work_parts.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"

enum { NUMBER_LOAD = 4, KEY_LOAD = 4, DAY_S = 24 * 3600 };

const struct work_settings work_defaults = {
    .attempts = 5, .lease_s = 60, .results_s = DAY_S, .failed_s = 14 * DAY_S, .jobs_max = 0};

static const struct work_job no_job;
static const struct work_queue no_queue;

/* --- memory --- */

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

static uint32_t blocks_room(uint32_t jobs_room)
{
    return jobs_room * WORK_BLOCKS_PER_JOB;
}

size_t work_size(uint32_t jobs_room)
{
    if (jobs_room == 0) {
        return 0;
    }
    return aligned(chunks_size(sizeof(struct work_job), jobs_room)) +
           aligned(chunks_size(sizeof(struct work_queue), WORK_QUEUES_MAX)) +
           aligned(chunks_size(sizeof(struct work_block), blocks_room(jobs_room))) +
           aligned(buckets_size(jobs_room, NUMBER_LOAD)) +
           aligned(buckets_size(jobs_room, KEY_LOAD)) + aligned(sizeof(struct work_effects));
}

static uint32_t hash_bytes(const struct work *w, const void *data, size_t size)
{
    uint8_t key[crypto_shorthash_KEYBYTES] = {0};
    uint8_t hash[crypto_shorthash_BYTES];

    fly_store_u64(key, w->hash_seed);
    (void)crypto_shorthash(hash, data, size, key);
    return fly_load_u32(hash);
}

/* Numbers are given in a row: they need no key to be spread. */
static uint32_t hash_number(uint64_t number)
{
    return (uint32_t)((number * UINT64_C(0x9e3779b97f4a7c15)) >> 32);
}

static uint32_t hash_by_number(const void *user, uint32_t slot)
{
    return hash_number(work_job_at(user, slot)->number);
}

static uint32_t hash_by_key(const void *user, uint32_t slot)
{
    return hash_bytes(user, work_job_at(user, slot)->key, WORK_KEY_NAME_SIZE);
}

static void *carve(uint8_t **at, size_t size)
{
    uint8_t *memory = *at;

    *at += aligned(size);
    return memory;
}

static void make_chunks(struct chunks *c, uint8_t **at, size_t item_size, uint32_t item_max)
{
    chunks_init(c, carve(at, chunks_size(item_size, item_max)), item_size, item_max);
}

void work_init(struct work *w, void *memory, uint32_t jobs_room, uint64_t hash_seed)
{
    uint8_t *at = memory;

    *w = (struct work){.jobs_room = jobs_room, .hash_seed = hash_seed};
    if (jobs_room == 0) {
        return;
    }
    FLY_CHECK(jobs_room >= WORK_JOBS_MIN && jobs_room <= WORK_JOBS_MAX);
    make_chunks(&w->jobs, &at, sizeof(struct work_job), jobs_room);
    make_chunks(&w->queues, &at, sizeof(struct work_queue), WORK_QUEUES_MAX);
    make_chunks(&w->blocks, &at, sizeof(struct work_block), blocks_room(jobs_room));
    buckets_init(&w->by_number, carve(&at, buckets_size(jobs_room, NUMBER_LOAD)), jobs_room,
                 NUMBER_LOAD, hash_by_number, w);
    buckets_init(&w->by_key, carve(&at, buckets_size(jobs_room, KEY_LOAD)), jobs_room, KEY_LOAD,
                 hash_by_key, w);
    w->effects = carve(&at, sizeof *w->effects);
}

void work_view_take(struct work *w)
{
    if (w->jobs_room > 0) {
        chunks_picture_take(&w->jobs);
        chunks_picture_take(&w->queues);
        chunks_picture_take(&w->blocks);
    }
    w->viewed = w->core;
}

void work_view_drop(struct work *w)
{
    if (w->jobs_room > 0) {
        chunks_picture_drop(&w->jobs);
        chunks_picture_drop(&w->queues);
        chunks_picture_drop(&w->blocks);
    }
}

/* --- reading --- */

const struct work_totals *work_totals(const struct work *w)
{
    return &w->core.totals;
}

const struct work_effects *work_effects(const struct work *w)
{
    return w->effects;
}

uint32_t work_job_slots(const struct work *w)
{
    return w->core.jobs_used;
}

uint32_t work_queue_slots(const struct work *w)
{
    return w->core.queues_used;
}

const struct work_job *work_job_at(const struct work *w, uint32_t slot)
{
    const struct work_job *job = slot < w->core.jobs_used ? chunks_at(&w->jobs, slot) : NULL;

    return job != NULL && job->number != 0 ? job : &no_job;
}

const struct work_queue *work_queue_at(const struct work *w, uint32_t slot)
{
    const struct work_queue *q = slot < w->core.queues_used ? chunks_at(&w->queues, slot) : NULL;

    return q != NULL ? q : &no_queue;
}

uint32_t work_find(const struct work *w, uint64_t number)
{
    uint32_t hash = hash_number(number);

    if (w->core.totals.jobs == 0 || number == 0) {
        return UINT32_MAX;
    }
    for (uint32_t at = buckets_first(&w->by_number, hash); at != UINT32_MAX;
         at = buckets_next(&w->by_number, hash, at)) {
        if (work_job_at(w, at)->number == number) {
            return at;
        }
    }
    return UINT32_MAX;
}

uint32_t work_key_find(const struct work *w, const uint8_t key[static WORK_KEY_SIZE])
{
    uint32_t hash = hash_bytes(w, key, WORK_KEY_NAME_SIZE);

    for (uint32_t at = buckets_first(&w->by_key, hash); at != UINT32_MAX;
         at = buckets_next(&w->by_key, hash, at)) {
        if (memcmp(work_job_at(w, at)->key, key, WORK_KEY_NAME_SIZE) == 0) {
            return at;
        }
    }
    return UINT32_MAX;
}

/* There are few, and whoever asks often remembers the slot. */
uint32_t work_queue_find(const struct work *w, const char *name)
{
    for (uint32_t i = 0; i < w->core.queues_used; i++) {
        if (name[0] != '\0' && strcmp(work_queue_at(w, i)->name, name) == 0) {
            return i;
        }
    }
    return UINT32_MAX;
}

uint32_t work_ready(const struct work_queue *q)
{
    return q->lists[WORK_HIGH].count + q->lists[WORK_NORMAL].count + q->lists[WORK_LOW].count;
}

static uint32_t given(uint32_t value, uint32_t otherwise)
{
    return value != 0 ? value : otherwise;
}

struct work_settings work_settings_of(const struct work_queue *q)
{
    return (struct work_settings){
        .attempts = given(q->set.attempts, work_defaults.attempts),
        .lease_s = given(q->set.lease_s, work_defaults.lease_s),
        .results_s = given(q->set.results_s, work_defaults.results_s),
        .failed_s = given(q->set.failed_s, work_defaults.failed_s),
        .jobs_max = q->set.jobs_max,
    };
}

uint64_t work_weight(const char *queue, uint32_t slice)
{
    uint64_t hash = fly_fnv64_text(FLY_FNV64_BASIS, queue);

    hash ^= slice * UINT64_C(0x9e3779b97f4a7c15); /* and splitmix64's end */
    hash = (hash ^ hash >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    hash = (hash ^ hash >> 27) * UINT64_C(0x94d049bb133111eb);
    return hash ^ hash >> 31;
}

static bool plain(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

bool work_name_ok(const char *name, char nearest[static WORK_NAME_SIZE])
{
    size_t n = 0;
    bool ok = name[0] != '\0';

    for (const char *c = name; *c != '\0'; c++) {
        const bool fits = plain(*c) || (n > 0 && (*c == '-' || *c == '.'));
        ok = ok && fits && n + 1 < WORK_NAME_SIZE;
        if (n + 1 < WORK_NAME_SIZE && (fits || (n > 0 && nearest[n - 1] != '-'))) {
            nearest[n++] = fits ? *c : '-';
        }
    }
    while (!ok && n > 0 && nearest[n - 1] == '-') {
        n--;
    }
    nearest[n] = '\0';
    if (n == 0) {
        memcpy(nearest, "jobs", sizeof "jobs");
    }
    return ok;
}

/* --- changing --- */

struct work_job *work_job_write(struct work *w, uint32_t slot)
{
    return chunks_write(&w->jobs, slot);
}

struct work_queue *work_queue_write(struct work *w, uint32_t slot)
{
    return chunks_write(&w->queues, slot);
}

uint32_t work_queue_make(struct work *w, const char *name)
{
    uint32_t slot = 0;

    while (slot < w->core.queues_used && work_queue_at(w, slot)->name[0] != '\0') {
        slot++;
    }
    if (slot == WORK_QUEUES_MAX) {
        return UINT32_MAX;
    }
    if (slot == w->core.queues_used) {
        w->core.queues_used++;
    }
    struct work_queue *q = work_queue_write(w, slot);
    *q = (struct work_queue){.put = 0};
    (void)fly_copy_string(q->name, sizeof q->name, name);
    w->core.totals.queues++;
    return slot;
}

bool work_configured(const struct work_queue *q)
{
    static const struct work_settings nothing;

    return memcmp(&q->set, &nothing, sizeof nothing) != 0;
}

static void list_drop(struct work *w, uint32_t slot)
{
    const struct work_job job = *work_job_at(w, slot);
    struct work_list *l = &work_queue_write(w, job.queue)->lists[job.place];

    if (job.prev != 0) {
        work_job_write(w, job.prev - 1)->next = job.next;
    } else {
        l->head = job.next;
    }
    if (job.next != 0) {
        work_job_write(w, job.next - 1)->prev = job.prev;
    } else {
        l->tail = job.prev;
    }
    l->count--;
}

static void list_put(struct work *w, uint32_t slot, bool first)
{
    struct work_job *job = work_job_write(w, slot);
    struct work_list *l = &work_queue_write(w, job->queue)->lists[job->place];

    job->next = first ? l->head : 0;
    job->prev = first ? 0 : l->tail;
    if (job->prev != 0) {
        work_job_write(w, job->prev - 1)->next = slot + 1;
    } else {
        l->head = slot + 1;
    }
    if (job->next != 0) {
        work_job_write(w, job->next - 1)->prev = slot + 1;
    } else {
        l->tail = slot + 1;
    }
    l->count++;
}

void work_move(struct work *w, uint32_t slot, enum work_place place, bool first)
{
    list_drop(w, slot);
    work_job_write(w, slot)->place = (uint8_t)place;
    list_put(w, slot, first);
}

static bool keyed(const struct work_job *job)
{
    static const uint8_t none[WORK_KEY_SIZE];

    return memcmp(job->key, none, sizeof none) != 0;
}

uint32_t work_job_add(struct work *w, const struct work_job *job)
{
    uint32_t slot = w->core.jobs_used;

    if (w->free_job != 0) {
        slot = w->free_job - 1;
        w->free_job = ((const struct work_job *)chunks_at(&w->jobs, slot))->next;
    } else {
        w->core.jobs_used++;
    }
    *work_job_write(w, slot) = *job;
    buckets_add(&w->by_number, slot);
    if (keyed(job)) {
        buckets_add(&w->by_key, slot);
    }
    list_put(w, slot, false);
    w->core.totals.jobs++;
    return slot;
}

void work_job_drop(struct work *w, uint32_t slot)
{
    const struct work_job job = *work_job_at(w, slot);

    list_drop(w, slot);
    buckets_drop(&w->by_number, slot);
    if (keyed(&job)) {
        buckets_drop(&w->by_key, slot);
    }
    work_release(w, job.data);
    work_release(w, job.result);
    *work_job_write(w, slot) = (struct work_job){.next = w->free_job};
    w->free_job = slot + 1;
    w->core.totals.jobs--;
    const struct work_queue *q = work_queue_at(w, job.queue);
    uint32_t left = 0;
    for (unsigned i = 0; i < WORK_PLACES; i++) {
        left += q->lists[i].count;
    }
    if (left == 0 && !work_configured(q)) {
        *work_queue_write(w, job.queue) = (struct work_queue){.put = 0};
        w->core.totals.queues--;
    }
}

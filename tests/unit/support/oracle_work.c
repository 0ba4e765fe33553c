#include "tests/unit/support/oracle_work.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/cron.h"

enum { BLOCK = 60 };

struct oracle_work *oracle_work_create(void)
{
    struct oracle_work *o = calloc(1, sizeof *o);

    FLY_CHECK(o != NULL);
    return o;
}

static uint8_t *copy(const uint8_t *data, size_t size)
{
    uint8_t *out = malloc(size + 1);

    FLY_CHECK(out != NULL);
    if (size > 0) {
        memcpy(out, data, size);
    }
    return out;
}

struct oracle_work *oracle_work_copy(const struct oracle_work *o)
{
    struct oracle_work *to = oracle_work_create();

    *to = *o;
    to->jobs = calloc((size_t)o->room + 1, sizeof *to->jobs);
    FLY_CHECK(to->jobs != NULL);
    for (uint32_t i = 0; i < o->count; i++) {
        struct oracle_job *job = &to->jobs[i];
        *job = o->jobs[i];
        job->data = copy(job->data, job->data_size);
        job->result = job->result != NULL ? copy(job->result, job->result_size) : NULL;
    }
    return to;
}

void oracle_work_destroy(struct oracle_work *o)
{
    for (uint32_t i = 0; o != NULL && i < o->count; i++) {
        free(o->jobs[i].data);
        free(o->jobs[i].result);
    }
    if (o != NULL) {
        free(o->jobs);
        free(o);
    }
}

struct oracle_job *oracle_work_find(struct oracle_work *o, uint64_t number)
{
    for (uint32_t i = 0; i < o->count; i++) {
        if (o->jobs[i].number == number) {
            return &o->jobs[i];
        }
    }
    return NULL;
}

/* --- room --- */

static uint32_t blocks(size_t size)
{
    return (uint32_t)((size + BLOCK - 1) / BLOCK);
}

static uint32_t all_blocks(const struct oracle_work *o)
{
    uint32_t sum = 0;

    for (uint32_t i = 0; i < o->count; i++) {
        const struct oracle_job *job = &o->jobs[i];
        sum += blocks(1 + strlen(job->user) + job->data_size);
        sum += job->result != NULL ? blocks(1 + strlen(job->worker) + job->result_size) : 0;
    }
    return sum;
}

static uint32_t count_in(const struct oracle_work *o, uint32_t queue, unsigned from, unsigned to)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < o->count; i++) {
        const struct oracle_job *job = &o->jobs[i];
        count += job->queue == queue && job->place >= from && job->place <= to;
    }
    return count;
}

static struct oracle_job *first_in(struct oracle_work *o, uint32_t queue, unsigned place)
{
    struct oracle_job *first = NULL;

    for (uint32_t i = 0; i < o->count; i++) {
        struct oracle_job *job = &o->jobs[i];
        if (job->queue == queue && job->place == place &&
            (first == NULL || job->order < first->order)) {
            first = job;
        }
    }
    return first;
}

static void forget(struct oracle_work *o, struct oracle_job *job)
{
    static const struct work_settings nothing;
    const uint32_t queue = job->queue;

    free(job->data);
    free(job->result);
    *job = o->jobs[--o->count];
    if (count_in(o, queue, 0, WORK_PLACES) == 0 &&
        memcmp(&o->queues[queue].set, &nothing, sizeof nothing) == 0) {
        o->queues[queue] = (struct oracle_queue){.put = 0};
    }
}

static bool room(struct oracle_work *o, uint32_t jobs, size_t bytes)
{
    for (;;) {
        if (o->count + jobs <= o->jobs_max &&
            all_blocks(o) + blocks(bytes + WORK_NAME_SIZE) <= o->jobs_max * WORK_BLOCKS_PER_JOB) {
            return true;
        }
        struct oracle_job *oldest = NULL;
        for (uint32_t i = 1; i <= o->queues_used && oldest == NULL; i++) {
            const uint32_t at = (o->evicted + i) % o->queues_used;
            oldest = first_in(o, at, WORK_WORKED);
            if (oldest != NULL) {
                o->evicted = at;
            }
        }
        if (oldest == NULL) {
            return false;
        }
        forget(o, oldest);
    }
}

/* --- commands --- */

void oracle_work_lost(struct oracle_work *o)
{
    const uint64_t half = UINT64_C(1) << 35;
    const uint64_t far =
        o->lost_at * 256 > half ? half + (o->lost_at - half / 256) : o->lost_at * 256;

    if (o->lost_at != 0) {
        o->numbers += 1 << 20;
        o->numbers = far > o->numbers ? far : o->numbers;
    }
}

struct apply {
    struct oracle_work *o;
    int64_t wall_ms;
    int64_t now_ms;
};

static uint32_t queue_find(const struct oracle_work *o, const char *name)
{
    for (uint32_t i = 0; i < WORK_QUEUES_MAX; i++) {
        if (name[0] != '\0' && strcmp(o->queues[i].name, name) == 0) {
            return i;
        }
    }
    return UINT32_MAX;
}

static uint32_t queue_make(struct oracle_work *o, const char *name)
{
    uint32_t at = queue_find(o, name);

    for (uint32_t i = 0; i < WORK_QUEUES_MAX && at == UINT32_MAX; i++) {
        if (o->queues[i].name[0] == '\0') {
            (void)snprintf(o->queues[i].name, WORK_NAME_SIZE, "%s", name);
            o->queues_used = i >= o->queues_used ? i + 1 : o->queues_used;
            at = i;
        }
    }
    return at;
}

static uint32_t or_else(uint32_t value, uint32_t otherwise)
{
    return value != 0 ? value : otherwise;
}

static void put_in(const struct apply *a, struct oracle_job *job, unsigned place, bool first,
                   uint64_t ms)
{
    job->place = (uint8_t)place;
    job->order = first ? --a->o->first_order : ++a->o->last_order;
    job->due_ms = ms == 0 ? 0 : a->now_ms + (int64_t)ms;
    job->changed_ms = a->wall_ms;
}

static void set_result(struct oracle_work *o, struct oracle_job *job, const char *worker,
                       const void *data, size_t size, bool away)
{
    char who[WORK_NAME_SIZE];

    (void)snprintf(who, sizeof who, "%s", worker);
    free(job->result);
    job->result = NULL;
    job->result_size = 0;
    job->result_away = false;
    job->worker[0] = '\0';
    if (all_blocks(o) + blocks(1 + strlen(who) + size) <= o->jobs_max * WORK_BLOCKS_PER_JOB) {
        job->result = copy(data, size);
        job->result_size = size;
        job->result_away = away;
        memcpy(job->worker, who, sizeof who);
    }
}

static void fail(const struct apply *a, struct oracle_job *job)
{
    struct oracle_queue *q = &a->o->queues[job->queue];

    put_in(a, job, WORK_FAILED, false,
           UINT64_C(1000) * or_else(q->set.failed_s, work_defaults.failed_s));
    q->failed++;
}

static struct oracle_job *add(struct oracle_work *o)
{
    if (o->count == o->room) {
        o->room = 2 * o->room + 16;
        o->jobs = realloc(o->jobs, o->room * sizeof *o->jobs);
        FLY_CHECK(o->jobs != NULL);
    }
    return &o->jobs[o->count++];
}

static enum work_code put(const struct apply *a, const struct work_command *c, uint64_t *number)
{
    static const uint8_t none[WORK_KEY_SIZE];
    struct oracle_work *o = a->o;
    uint32_t queue = queue_find(o, c->queue);

    for (uint32_t i = 0; i < o->count && memcmp(c->key, none, sizeof none) != 0; i++) {
        if (memcmp(o->jobs[i].key, c->key, WORK_KEY_NAME_SIZE) == 0) {
            *number = o->jobs[i].number;
            return memcmp(o->jobs[i].key, c->key, WORK_KEY_SIZE) == 0 ? WORK_REPLAYED
                                                                      : WORK_KEY_REUSED;
        }
    }
    if (queue != UINT32_MAX && o->queues[queue].set.jobs_max != 0 &&
        count_in(o, queue, WORK_HIGH, WORK_WORKING) >= o->queues[queue].set.jobs_max) {
        return WORK_QUEUE_FULL;
    }
    if (!room(o, 1, c->data.size + WORK_NAME_SIZE)) {
        return WORK_FULL;
    }
    queue = queue_make(o, c->queue);
    if (queue == UINT32_MAX) {
        return WORK_QUEUES_FULL;
    }
    struct oracle_job *job = add(o);
    *job = (struct oracle_job){
        .number = ++o->numbers,
        .put_ms = a->wall_ms,
        .data = copy(c->data.data, c->data.size),
        .data_size = c->data.size,
        .queue = queue,
        .priority = c->priority,
        .attempts_max = (uint8_t)or_else(
            c->attempts, or_else(o->queues[queue].set.attempts, work_defaults.attempts)),
        .data_away = c->away,
    };
    memcpy(job->key, c->key, sizeof job->key);
    memcpy(job->user, c->who, sizeof job->user);
    put_in(a, job, c->ms == 0 ? c->priority : WORK_DELAYED, false, c->ms);
    o->queues[queue].put++;
    *number = job->number;
    return WORK_OK;
}

/* --- plans --- */

static int64_t next_time(const char *times, int64_t after_ms)
{
    struct cron cron;

    FLY_CHECK(cron_parse(times, &cron));
    return cron_next(&cron, after_ms);
}

/* It looks at the clock each minute, and when its time is there. */
static void look_again(const struct apply *a, struct oracle_job *job)
{
    int64_t in_ms = job->put_ms - a->wall_ms;

    in_ms = in_ms > 60000 ? 60000 : in_ms;
    job->due_ms = a->now_ms + (in_ms > 0 ? in_ms : 1);
}

static enum work_code plan(const struct apply *a, const struct work_command *c, uint64_t *number)
{
    struct oracle_work *o = a->o;
    uint64_t before = 0;

    for (uint32_t i = 0; i < o->count; i++) {
        if (memcmp(o->jobs[i].key, c->key, WORK_KEY_NAME_SIZE) == 0) {
            before = o->jobs[i].number;
            if (o->jobs[i].place != WORK_PLANNED) {
                return WORK_KEY_REUSED;
            }
        }
    }
    if (!room(o, 1, c->data.size + 3 * WORK_NAME_SIZE)) {
        return WORK_FULL;
    }
    const uint32_t queue = queue_make(o, c->queue);
    if (queue == UINT32_MAX) {
        return WORK_QUEUES_FULL;
    }
    struct oracle_job *job = add(o);
    struct oracle_job *old = before != 0 ? oracle_work_find(o, before) : NULL;
    *job = (struct oracle_job){
        .number = ++o->numbers,
        .put_ms = next_time(c->times, a->wall_ms),
        .data = copy(c->data.data, c->data.size),
        .data_size = c->data.size,
        .result = copy((const uint8_t *)c->times, strlen(c->times)),
        .result_size = strlen(c->times),
        .queue = queue,
        .priority = c->priority,
        .attempts_max = c->attempts,
        .data_away = c->away,
    };
    memcpy(job->key, c->key, sizeof job->key);
    memcpy(job->user, c->who, sizeof job->user);
    memcpy(job->worker, c->plan, sizeof job->worker);
    put_in(a, job, WORK_PLANNED, false, 0);
    *number = job->number;
    if (old != NULL) {
        const bool same = old->result_size == job->result_size &&
                          memcmp(old->result, c->times, old->result_size) == 0;
        job->lease = old->lease;
        job->put_ms = same ? old->put_ms : job->put_ms;
    }
    look_again(a, job);
    if (old != NULL) {
        forget(o, old);
    }
    return WORK_OK;
}

static void planned(const struct apply *a, uint64_t number)
{
    struct oracle_job *job = oracle_work_find(a->o, number);
    const struct oracle_job *last = oracle_work_find(a->o, job->lease);
    const bool waits = last != NULL && last->place <= WORK_LOW && last->attempts == 0;
    char times[WORK_NAME_SIZE] = "";

    if (a->wall_ms >= job->put_ms) {
        struct work_command c = {.priority = job->priority,
                                 .attempts = job->attempts_max,
                                 .away = job->data_away,
                                 .data = {job->data, job->data_size}};
        uint64_t next = 0;
        memcpy(c.queue, a->o->queues[job->queue].name, sizeof c.queue);
        memcpy(c.who, job->user, sizeof c.who);
        memcpy(times, job->result, job->result_size);
        if (!waits && put(a, &c, &next) == WORK_OK) {
            oracle_work_find(a->o, number)->lease = next;
        }
        job = oracle_work_find(a->o, number);
        job->put_ms = next_time(times, a->wall_ms);
    }
    look_again(a, job);
}

/* --- workers --- */

static enum work_code lease(const struct apply *a, const struct work_command *c, uint64_t *number)
{
    const uint32_t queue = queue_find(a->o, c->queue);
    struct oracle_job *job = NULL;

    for (unsigned place = WORK_HIGH; place <= WORK_LOW && job == NULL && queue != UINT32_MAX;
         place++) {
        job = first_in(a->o, queue, place);
    }
    if (job == NULL) {
        return WORK_EMPTY;
    }
    *number = job->number;
    put_in(a, job, WORK_WORKING, false, c->ms);
    job->lease = c->lease;
    job->attempts++;
    (void)room(a->o, 0, 0);
    job = oracle_work_find(a->o, *number);
    set_result(a->o, job, c->who, NULL, 0, false);
    return WORK_OK;
}

static enum work_code end(const struct apply *a, const struct work_command *c,
                          struct oracle_job *job)
{
    const uint64_t number = job->number;

    (void)room(a->o, 0, c->data.size);
    job = oracle_work_find(a->o, number);
    set_result(a->o, job, job->worker, c->data.data, c->data.size, c->away);
    struct oracle_queue *q = &a->o->queues[job->queue];
    if (c->type == WORK_DONE) {
        put_in(a, job, WORK_WORKED, false,
               UINT64_C(1000) * or_else(q->set.results_s, work_defaults.results_s));
        q->worked++;
    } else if (c->type == WORK_LATER && job->attempts < job->attempts_max) {
        put_in(a, job, WORK_DELAYED, false, c->ms > 0 ? c->ms : 1);
        q->again++;
    } else {
        fail(a, job);
    }
    return WORK_OK;
}

static enum work_code leased(const struct apply *a, const struct work_command *c,
                             struct oracle_job *job)
{
    if (job->place == WORK_WORKING && job->lease == c->lease) {
        if (c->type == WORK_EXTEND) {
            job->due_ms = c->ms == 0 ? 0 : a->now_ms + (int64_t)c->ms;
            job->changed_ms = a->wall_ms;
            return WORK_OK;
        }
        if (c->type == WORK_GIVE_BACK) {
            job->attempts--;
            job->lease = 0;
            put_in(a, job, job->priority, true, 0);
            return WORK_OK;
        }
        return end(a, c, job);
    }
    if (c->lease == 0 || job->lease != c->lease || job->place == WORK_PLANNED) {
        return WORK_NOT_LEASED;
    }
    const bool said = (c->type == WORK_DONE && job->place == WORK_WORKED) ||
                      (c->type == WORK_NEVER && job->place == WORK_FAILED) ||
                      (c->type == WORK_LATER && job->place != WORK_WORKED);
    return said ? WORK_REPLAYED : WORK_NOT_LEASED;
}

static enum work_code due(const struct apply *a, struct oracle_job *job)
{
    static const char lost[] = "its lease ended without an answer of its worker";

    if (job->due_ms == 0 || job->due_ms > a->now_ms) {
        return WORK_NOT_LEASED;
    }
    if (job->place == WORK_DELAYED) {
        put_in(a, job, job->priority, false, 0);
    } else if (job->place == WORK_PLANNED) {
        planned(a, job->number);
    } else if (job->place == WORK_WORKING) {
        set_result(a->o, job, job->worker, lost, strlen(lost), false);
        job->lease = 0;
        if (job->attempts < job->attempts_max) {
            a->o->queues[job->queue].again++;
            put_in(a, job, job->priority, true, 0);
        } else {
            fail(a, job);
        }
    } else {
        forget(a->o, job);
    }
    return WORK_OK;
}

static enum work_code person(const struct apply *a, const struct work_command *c,
                             struct oracle_job *job)
{
    char cancelled[128] = "it was cancelled";

    if (c->type == WORK_RETRY) {
        if (job->place != WORK_FAILED) {
            return WORK_NOT_FAILED;
        }
        job->attempts = 0;
        job->lease = 0;
        put_in(a, job, job->priority, false, 0);
        return WORK_OK;
    }
    if (job->place == WORK_WORKED || job->place == WORK_FAILED) {
        return WORK_OVER;
    }
    if (job->place == WORK_PLANNED) {
        forget(a->o, job);
        return WORK_OK;
    }
    if (c->type == WORK_CANCEL_BY) {
        (void)snprintf(cancelled, sizeof cancelled, "it was cancelled by %s", c->who);
    }
    set_result(a->o, job, job->worker, cancelled, strlen(cancelled), false);
    job->lease = 0;
    fail(a, job);
    return WORK_OK;
}

static enum work_code apply(const struct apply *a, const struct work_command *c, uint64_t *number)
{
    struct oracle_work *o = a->o;

    if (c->type == WORK_BOUND) {
        if (o->jobs_max == 0) {
            oracle_work_lost(o);
        }
        o->jobs_max = c->number > o->jobs_max ? (uint32_t)c->number : o->jobs_max;
        return WORK_OK;
    }
    if (o->jobs_max == 0) {
        return WORK_FULL;
    }
    if (c->type == WORK_PUT) {
        return put(a, c, number);
    }
    if (c->type == WORK_PLAN) {
        return plan(a, c, number);
    }
    if (c->type == WORK_LEASE) {
        return lease(a, c, number);
    }
    if (c->type == WORK_SET) {
        const uint32_t queue = queue_make(o, c->queue);
        if (queue != UINT32_MAX) {
            o->queues[queue].set = c->set;
        }
        return queue != UINT32_MAX ? WORK_OK : WORK_QUEUES_FULL;
    }
    struct oracle_job *job = oracle_work_find(o, c->number);
    if (job == NULL) {
        return WORK_NOT_FOUND;
    }
    *number = job->number;
    return c->type == WORK_DUE ? due(a, job)
           : c->type == WORK_RETRY || c->type == WORK_CANCEL || c->type == WORK_CANCEL_BY
               ? person(a, c, job)
               : leased(a, c, job);
}

unsigned oracle_work_apply(struct oracle_work *o, const uint8_t *data, size_t size,
                           int64_t slice_ms, bool stale, struct work_result *results)
{
    struct fly_reader r = fly_reader_over(data, size);
    struct batch_head head;
    struct work_command c;

    FLY_CHECK(work_entry_head_get(&r, &head, NULL) == FLY_OK);
    for (unsigned i = 0; i < head.count; i++) {
        const struct apply a = {.o = o, .wall_ms = head.wall_ms, .now_ms = slice_ms};
        FLY_CHECK(work_command_get(&r, &c, NULL) == FLY_OK);
        results[i] = (struct work_result){.slot = UINT32_MAX};
        results[i].code = stale ? WORK_STALE : apply(&a, &c, &results[i].number);
    }
    return head.count;
}

/* --- comparing --- */

static bool same_bytes(const struct work *w, uint32_t at, uint32_t size, const char *who,
                       const uint8_t *data, size_t data_size)
{
    char name[WORK_NAME_SIZE];
    const uint32_t left = work_read_who(w, at, size, name);
    uint8_t *out = malloc((size_t)left + 1);

    FLY_CHECK(out != NULL);
    work_read(w, at, size, out);
    const bool same = strcmp(name, who) == 0 && left == data_size &&
                      (data_size == 0 || memcmp(out, data, data_size) == 0);
    free(out);
    return same;
}

static bool same_job(const struct oracle_job *o, const struct work *w, const struct work_job *job)
{
    return job->number == o->number && job->lease == o->lease &&
           memcmp(job->key, o->key, sizeof job->key) == 0 && job->due_ms == o->due_ms &&
           job->put_ms == o->put_ms && job->changed_ms == o->changed_ms && job->queue == o->queue &&
           job->place == o->place && job->priority == o->priority && job->attempts == o->attempts &&
           job->attempts_max == o->attempts_max && job->data_away == o->data_away &&
           job->result_away == o->result_away && (job->result != 0) == (o->result != NULL) &&
           same_bytes(w, job->data, job->data_size, o->user, o->data, o->data_size) &&
           same_bytes(w, job->result, job->result_size, o->worker, o->result, o->result_size);
}

static bool same_list(const struct oracle_work *o, const struct work *w, uint32_t queue,
                      unsigned place, char *what)
{
    const struct work_list *list = &work_queue_at(w, queue)->lists[place];
    int64_t order = INT64_MIN;
    uint32_t count = 0;
    uint32_t prev = 0;

    for (uint32_t at = list->head; at != 0; at = work_job_at(w, at - 1)->next, count++) {
        const struct work_job *job = work_job_at(w, at - 1);
        const struct oracle_job *mine =
            oracle_work_find((struct oracle_work *)(uintptr_t)o, job->number);
        if (mine == NULL || mine->order <= order || job->prev != prev || !same_job(mine, w, job) ||
            work_find(w, job->number) != at - 1) {
            (void)snprintf(what, ORACLE_TEXT, "job %llu in place %u of queue %s",
                           (unsigned long long)job->number, place, o->queues[queue].name);
            return false;
        }
        order = mine->order;
        prev = at;
    }
    if (count != list->count || count != count_in(o, queue, place, place) || list->tail != prev) {
        (void)snprintf(what, ORACLE_TEXT, "place %u of queue %s has %u jobs, counts %u, should %u",
                       place, o->queues[queue].name, count, list->count,
                       count_in(o, queue, place, place));
        return false;
    }
    return true;
}

bool oracle_work_same(const struct oracle_work *o, const struct work *w,
                      char what[static ORACLE_TEXT])
{
    const struct work_totals *sum = work_totals(w);

    if (sum->jobs_max != o->jobs_max || sum->jobs != o->count || sum->numbers != o->numbers ||
        sum->blocks != all_blocks(o) || work_queue_slots(w) != o->queues_used) {
        (void)snprintf(what, ORACLE_TEXT,
                       "totals: %u of %u jobs, should %u of %u; %u blocks, should %u", sum->jobs,
                       sum->jobs_max, o->count, o->jobs_max, sum->blocks, all_blocks(o));
        return false;
    }
    for (uint32_t i = 0; i < o->queues_used; i++) {
        const struct work_queue *q = work_queue_at(w, i);
        const struct oracle_queue *mine = &o->queues[i];
        if (strcmp(q->name, mine->name) != 0 || memcmp(&q->set, &mine->set, sizeof q->set) != 0 ||
            q->put != mine->put || q->worked != mine->worked || q->failed != mine->failed ||
            q->again != mine->again) {
            (void)snprintf(what, ORACLE_TEXT, "queue %u, %s", i, mine->name);
            return false;
        }
        for (unsigned place = 0; place < WORK_PLACES; place++) {
            if (!same_list(o, w, i, place, what)) {
                return false;
            }
        }
    }
    return true;
}

/*
 * front_work_reply - jobs, queues and refusals of the service Work as its messages.
 */
#include <stdlib.h>
#include <string.h>

#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"

static Fly__V1__WorkState state_of(const struct work_job *job)
{
    static const Fly__V1__WorkState states[WORK_PLACES] = {
        [WORK_HIGH] = FLY__V1__WORK_STATE__WORK_STATE_PENDING,
        [WORK_NORMAL] = FLY__V1__WORK_STATE__WORK_STATE_PENDING,
        [WORK_LOW] = FLY__V1__WORK_STATE__WORK_STATE_PENDING,
        [WORK_DELAYED] = FLY__V1__WORK_STATE__WORK_STATE_ACCEPTED,
        [WORK_WORKING] = FLY__V1__WORK_STATE__WORK_STATE_WORKING,
        [WORK_WORKED] = FLY__V1__WORK_STATE__WORK_STATE_WORKED,
        [WORK_FAILED] = FLY__V1__WORK_STATE__WORK_STATE_FAILED,
        [WORK_PLANNED] = FLY__V1__WORK_STATE__WORK_STATE_PLANNED,
    };
    return states[job->place];
}

/* With a NUL behind them, for those that are text. */
static uint8_t *read_bytes(const struct work *work, uint32_t blocks, uint32_t size, uint32_t left)
{
    uint8_t *out = calloc(1, (size_t)left + 1);

    FLY_CHECK(out != NULL);
    work_read(work, blocks, size, out);
    return out;
}

/* Clients get a plain cron expression. */
static void set_times(struct work_job_message *m, char *times, int64_t wall_ms)
{
    const size_t size = local_cron_expression_size(times);
    struct local_cron local;

    if (times[size] != '\0' && local_cron_parse(times, &local)) {
        local_cron_format_offset(&local.offsets, wall_ms, m->utc_offset);
        m->pb.utc_offset = m->utc_offset;
        times[size] = '\0';
    }
    m->pb.times = times;
}

void work_job_fill(struct work_job_message *m, struct owner *owner, uint32_t slot,
                   struct owner_now now, bool whole)
{
    const struct slice_state *s = owner_state(owner);
    const struct work *work = slice_work(s);
    const struct work_job *job = work_job_at(work, slot);
    const int64_t left_ms = job->due_ms - owner_slice_ms(owner, now);
    const uint32_t data = work_read_who(work, job->data, job->data_size, m->user);
    const uint32_t result = work_read_who(work, job->result, job->result_size, m->worker);

    fly__v1__work_job__init(&m->pb);
    m->data = NULL;
    m->result = NULL;
    m->data_away = whole && job->data_away;
    m->result_away = whole && job->result_away;
    vmid_format(vmid_make(slice_totals(s)->tag, job->number), m->id);
    (void)fly_copy_string(m->queue, sizeof m->queue, work_queue_at(work, job->queue)->name);
    m->pb.id = m->id;
    m->pb.queue = m->queue;
    m->pb.user = m->user;
    m->pb.worker = m->worker;
    m->pb.state = state_of(job);
    m->pb.priority = (int32_t)WORK_NORMAL - job->priority;
    m->pb.attempts = job->attempts;
    m->pb.attempts_max = job->attempts_max;
    m->pb.put_at_ms = job->put_ms;
    m->pb.changed_at_ms = job->changed_ms;
    m->pb.ends_in_ms = job->due_ms != 0 && left_ms > 0 ? (uint64_t)left_ms : 0;
    m->pb.size = data;
    if (job->data_away && data == WORK_REF_SIZE) {
        uint8_t ref[WORK_REF_SIZE];
        work_read(work, job->data, job->data_size, ref);
        m->pb.size = fly_load_u32(ref + WORK_DIGEST_SIZE);
    }
    if (whole && data > 0) {
        m->data = read_bytes(work, job->data, job->data_size, data);
        m->pb.data = (ProtobufCBinaryData){.len = data, .data = m->data};
    }
    if (job->place == WORK_PLANNED) {
        m->result = read_bytes(work, job->result, job->result_size, result);
        m->pb.plan = m->worker;
        m->pb.worker = (char *)(uintptr_t)protobuf_c_empty_string;
        set_times(m, (char *)m->result, now.wall_ms);
        m->pb.ends_in_ms = job->put_ms > now.wall_ms ? (uint64_t)(job->put_ms - now.wall_ms) : 0;
    } else if (result > 0 && (whole || job->place != WORK_WORKED)) {
        m->result = read_bytes(work, job->result, job->result_size, result);
        if (job->place == WORK_WORKED) {
            m->pb.result = (ProtobufCBinaryData){.len = result, .data = m->result};
        } else {
            m->pb.error = (char *)m->result;
        }
    }
}

void work_job_free(struct work_job_message *m)
{
    free(m->data);
    free(m->result);
}

/* --- lists --- */

struct listing {
    struct owner *owner;
    const struct work *work;
    struct owner_now now;
    Fly__V1__WorkState state;
    uint32_t max;
    uint32_t count;
    struct work_job_message *jobs;
};

static void list_queue(struct listing *l, const struct work_queue *q)
{
    static const uint8_t order[] = {WORK_WORKING, WORK_HIGH,    WORK_NORMAL, WORK_LOW,
                                    WORK_DELAYED, WORK_PLANNED, WORK_FAILED, WORK_WORKED};

    for (unsigned i = 0; i < FLY_ARRAY_COUNT(order); i++) {
        for (uint32_t at = q->lists[order[i]].head; at != 0 && l->count < l->max;) {
            const struct work_job *job = work_job_at(l->work, at - 1);
            if (l->state != FLY__V1__WORK_STATE__WORK_STATE_NONE && state_of(job) != l->state) {
                break;
            }
            work_job_fill(&l->jobs[l->count++], l->owner, at - 1, l->now, false);
            at = job->next;
        }
    }
}

/* Returns the slot at which the next page begins; 0: there is none. */
static uint32_t list_page(struct listing *l, const Fly__V1__WorkRequest *q)
{
    enum { PAGE_BYTES = 512 << 10 };
    const bool here = slice_totals(owner_state(l->owner))->tag == q->page_slice;
    size_t size = 0;

    for (uint32_t slot = q->page_from; here && slot < work_job_slots(l->work); slot++) {
        const struct work_job *job = work_job_at(l->work, slot);
        if (l->count == l->max || size > PAGE_BYTES) {
            return slot;
        }
        if (job->number != 0 && job->place != WORK_WORKED) {
            work_job_fill(&l->jobs[l->count], l->owner, slot, l->now, !job->data_away);
            size += fly__v1__work_job__get_packed_size(&l->jobs[l->count++].pb);
        }
    }
    return 0;
}

void work_tell_list(struct owner *owner, const Fly__V1__WorkRequest *q, struct owner_now now,
                    work_tell *tell, void *user)
{
    Fly__V1__WorkReply reply = FLY__V1__WORK_REPLY__INIT;
    struct listing l = {.owner = owner,
                        .work = slice_work(owner_state(owner)),
                        .now = now,
                        .state = q->state,
                        .max = q->limit == 0 ? WORK_LIST_DEFAULT : q->limit};

    l.max = l.max < WORK_LIST_MAX ? l.max : WORK_LIST_MAX;
    l.jobs = calloc(l.max, sizeof *l.jobs);
    Fly__V1__WorkJob **pointers = calloc(l.max, sizeof(void *));
    FLY_CHECK(l.jobs != NULL && pointers != NULL);
    reply.page_next = q->page_slice != 0 && q->queue[0] == '\0' ? list_page(&l, q) : 0;
    for (uint32_t i = 0; q->page_slice == 0 && i < work_queue_slots(l.work); i++) {
        const struct work_queue *queue = work_queue_at(l.work, i);
        if (queue->name[0] != '\0' && (q->queue[0] == '\0' || strcmp(queue->name, q->queue) == 0)) {
            list_queue(&l, queue);
        }
    }
    for (uint32_t i = 0; i < l.count; i++) {
        pointers[i] = &l.jobs[i].pb;
    }
    reply.n_jobs = l.count;
    reply.jobs = pointers;
    tell(user, &reply.base);
    for (uint32_t i = 0; i < l.count; i++) {
        work_job_free(&l.jobs[i]);
    }
    free(pointers);
    free(l.jobs);
}

struct queue_message {
    Fly__V1__WorkQueue pb;
    Fly__V1__WorkSettings settings;
};

static void fill_queue(struct queue_message *m, const struct work_queue *q, char *slice)
{
    const struct work_settings set = work_settings_of(q);

    fly__v1__work_queue__init(&m->pb);
    fly__v1__work_settings__init(&m->settings);
    m->settings.attempts = set.attempts;
    m->settings.lease_s = set.lease_s;
    m->settings.results_s = set.results_s;
    m->settings.failed_s = set.failed_s;
    m->settings.jobs_max = set.jobs_max;
    m->pb.settings = &m->settings;
    m->pb.name = (char *)(uintptr_t)q->name;
    m->pb.slice = slice;
    m->pb.configured = work_configured(q);
    m->pb.pending = work_ready(q);
    m->pb.accepted = q->lists[WORK_DELAYED].count;
    m->pb.working = q->lists[WORK_WORKING].count;
    m->pb.worked = q->lists[WORK_WORKED].count;
    m->pb.failed = q->lists[WORK_FAILED].count;
    m->pb.put_total = q->put;
    m->pb.worked_total = q->worked;
    m->pb.failed_total = q->failed;
    m->pb.again_total = q->again;
}

void work_tell_queues(const struct front_work *w, uint32_t slice, struct owner *owner,
                      struct owner_now now, work_tell *tell, void *user)
{
    const struct work *work = slice_work(owner_state(owner));
    const uint32_t slots = work_queue_slots(work);
    Fly__V1__WorkReply reply = FLY__V1__WORK_REPLY__INIT;
    struct queue_message *queues = calloc((size_t)slots + 1, sizeof *queues);
    Fly__V1__WorkQueue **pointers = calloc((size_t)slots + 1, sizeof(void *));
    char text[SLICE_TEXT_SIZE];

    FLY_CHECK(queues != NULL && pointers != NULL);
    slice_format(slice, text);
    for (uint32_t i = 0; i < slots; i++) {
        const struct work_queue *q = work_queue_at(work, i);
        if (q->name[0] != '\0') {
            struct queue_message *m = &queues[reply.n_queues];
            fill_queue(m, q, text);
            m->pb.workers = work_workers_of(w, q->name, now.wall_ms);
            pointers[reply.n_queues++] = &m->pb;
        }
    }
    reply.queues = pointers;
    tell(user, &reply.base);
    free(pointers);
    free(queues);
}

/* --- refusals --- */

void work_refuse(struct rpc_call *call, enum work_code code, uint64_t job)
{
    char id[VMID_TEXT_SIZE] = "";
    struct refusal r;

    if (job != 0) {
        vmid_format(job, id);
    }
    switch (code) {
    case WORK_KEY_REUSED:
        refusal_set(&r, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_KEY_REUSED, false,
                    "use another key to create a new job",
                    "job %s already uses this key with different data", id);
        break;
    case WORK_NOT_FOUND:
        refusal_set(&r, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                    "results are kept for 24 hours, failed jobs for 14 days",
                    "job %s does not exist or has expired", id);
        break;
    case WORK_NOT_LEASED:
        refusal_set(&r, FLY_ABORTED, FLY__V1__REASON__REASON_NONE, false,
                    "discard the result: the job was requeued or leased to another worker",
                    "this lease of job %s has ended: the request was ignored", id);
        break;
    case WORK_NOT_FAILED:
        refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "`flyrpc work dead` lists failed jobs", "job %s has not failed", id);
        break;
    case WORK_OVER:
        refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false, NULL,
                    "job %s has already finished", id);
        break;
    case WORK_QUEUE_FULL:
        refusal_set(&r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_QUOTA, true,
                    "start more workers, or `flyrpc work set QUEUE --max N`",
                    "the queue is full: the job was not added");
        break;
    case WORK_FULL:
    case WORK_QUEUES_FULL:
        refusal_set(&r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_TABLE_FULL, true,
                    "start more workers, or cancel jobs: `flyrpc work stats` shows the queues",
                    code == WORK_FULL ? "the queue's slice has no capacity for another job"
                                      : "the slice has reached its limit of %d queues",
                    WORK_QUEUES_MAX);
        break;
    case WORK_OK:
    case WORK_REPLAYED:
    case WORK_EMPTY:
    case WORK_STALE:
    case WORK_REFUSED:
    default:
        refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_JOURNAL, true,
                    "try again in a moment", "the queue's slice is not accepting writes");
    }
    refusal_send(call, &r);
}

/*
 * jobs - queues, those who put jobs into them, and workers, over the same bad network and disks.
 *
 * Each jobber makes one call at a time and repeats it until it hears an answer. What a desk says is
 * judged when it says it, by the committed log as the naive oracle folds it: a job that is accepted
 * is there, with its data; a result that was taken is the job's; one that was refused is not. At
 * the end every job has worked or failed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "tests/sim/launch/sim.h"

enum {
    QUEUES = 3,
    KEYS = 200,
    AGAIN_MS = 3000,
    IDLE_MS = 600000,
    LEASE_MS = 2000,
    COOKIE_BITS = 40
};

void jobs_begin(struct sim_world *w)
{
    for (uint32_t i = 0; i < SIM_JOBBERS; i++) {
        sim_at(w, sim_between(w, 100, 900), SIM_JOBBER, i, 0, 0, NULL);
    }
}

/* --- what they want --- */

static void want_job(struct sim_world *w, struct sim_jobber *j, struct work_command *c)
{
    const uint64_t key = 1 + sim_below(w, KEYS);

    c->type = WORK_PUT;
    c->priority = (uint8_t)sim_below(w, 3);
    c->attempts = (uint8_t)sim_between(w, 1, 4);
    c->ms = sim_chance(w, 200) ? (uint64_t)sim_between(w, 1, 9000) : 0;
    (void)fly_copy_string(c->who, sizeof c->who, "ada");
    j->data = fly_rng_next(&w->rng);
    if (sim_chance(w, 600)) { /* mostly the same data under the same key */
        j->data = sim_chance(w, 900) ? key : key + KEYS;
        fly_store_u64(c->key, key);
        c->key[WORK_KEY_NAME_SIZE] = j->data == key;
    }
}

static void want_plan(struct sim_world *w, struct sim_jobber *j, struct work_command *c)
{
    c->type = WORK_PLAN;
    c->priority = WORK_NORMAL;
    c->key[0] = 0xff;
    c->key[1] = (uint8_t)sim_below(w, 3);
    (void)fly_copy_string(c->plan, sizeof c->plan, "often");
    (void)fly_copy_string(c->times, sizeof c->times, sim_chance(w, 800) ? "* * * * *" : "@hourly");
    j->data = fly_rng_next(&w->rng);
}

static void want_end(struct sim_world *w, struct sim_jobber *j, struct work_command *c)
{
    static const enum work_command_type ends[] = {WORK_DONE,  WORK_DONE,  WORK_DONE,
                                                  WORK_LATER, WORK_NEVER, WORK_EXTEND};

    c->type = ends[sim_below(w, w->healing ? 3 : 6)];
    c->number = j->number;
    c->lease = j->lease;
    c->ms = (uint64_t)sim_between(w, 1, LEASE_MS);
    j->data = fly_rng_next(&w->rng);
}

static void want(struct sim_world *w, struct sim_jobber *j)
{
    struct work_command *c = &j->call.command;

    j->call = (struct desk_call){.cookie = 1, .wait_ms = sim_between(w, 0, AGAIN_MS)};
    (void)snprintf(c->queue, sizeof c->queue, "q%u", (unsigned)sim_below(w, QUEUES));
    if (j->number != 0) {
        want_end(w, j, c);
        return;
    }
    j->slice = (uint32_t)sim_below(w, w->slice_count);
    const uint64_t numbers = w->slices[j->slice].jobs->numbers;
    if (!w->healing && sim_chance(w, 500)) {
        want_job(w, j, c);
    } else if (!w->healing && sim_chance(w, 20)) {
        want_plan(w, j, c);
    } else if (!w->healing && sim_chance(w, 50)) {
        c->type = WORK_SET;
        c->set.jobs_max = (uint32_t)sim_below(w, 6);
    } else if (numbers > 0 && !w->healing && sim_chance(w, 150)) {
        c->type = sim_chance(w, 500) ? WORK_RETRY : WORK_CANCEL;
        c->number = numbers - sim_below(w, numbers < 20 ? numbers : 20);
    } else if (numbers > 0 && sim_chance(w, 100)) {
        j->call.waits_end = true;
        c->number = numbers - sim_below(w, numbers < 20 ? numbers : 20);
    } else {
        c->type = WORK_LEASE;
        c->ms = (uint64_t)sim_between(w, 100, LEASE_MS);
        (void)fly_copy_string(c->who, sizeof c->who, "worker");
    }
}

/* --- there and back --- */

static void send(struct sim_world *w, uint32_t who)
{
    struct sim_jobber *j = &w->jobbers[who];
    const unsigned copies = sim_chance(w, w->faults.call_lost)    ? 0
                            : sim_chance(w, w->faults.call_twice) ? 2
                                                                  : 1;

    j->call.cookie = (uint64_t)(who + 1) << COOKIE_BITS | ++j->tries;
    j->again_ms = w->now_ms + AGAIN_MS + j->call.wait_ms;
    for (unsigned i = 0; i < copies; i++) {
        struct sim_message *m = calloc(1, sizeof *m);
        FLY_CHECK(m != NULL);
        m->job = j->call;
        m->data = j->data;
        /* a copy is another call to the desk: a network doubles frames, not cookies */
        m->job.cookie += (uint64_t)i << (COOKIE_BITS + 8);
        const int64_t late_ms = sim_chance(w, w->faults.slow) ? sim_between(w, 10, 4000) : 3;
        sim_at(w, w->now_ms + sim_between(w, 0, late_ms), SIM_JOB_CALL, j->slice, 0, 0, m);
    }
}

static void arrive(struct sim_world *w, struct sim_slice *s, const struct sim_message *m)
{
    struct sim_job_call *place = NULL;

    if (s->owner == NULL || s->stopped || s->paused || !owner_ready(s->owner) ||
        owner_quarantined(s->owner) != NULL) {
        return;
    }
    for (unsigned i = 0; i < SIM_JOB_CALLS && place == NULL; i++) {
        place = s->job_calls[i].cookie == 0 ? &s->job_calls[i] : NULL;
    }
    if (place == NULL) {
        return;
    }
    *place = (struct sim_job_call){.cookie = m->job.cookie, .call = m->job, .data = m->data};
    struct desk_call call = m->job;
    call.command.data = (struct fly_bytes){(const uint8_t *)&m->data, sizeof m->data};
    if (call.command.type == WORK_EXTEND || call.command.type == WORK_LEASE) {
        call.command.data.size = 0;
    }
    desk_call(owner_desk(s->owner), &call, authority_now(w, s).boot_ms);
    authority_wake(w, s);
    authority_drain(w, s);
}

/* --- what is said must be so --- */

static bool has(const uint8_t *data, size_t size, uint64_t value)
{
    return data != NULL && size == sizeof value && memcmp(data, &value, sizeof value) == 0;
}

static void judge_put(struct sim_world *w, struct sim_slice *s, const struct sim_job_call *c,
                      const struct desk_answer *a)
{
    const struct oracle_job *job = oracle_work_find(s->jobs, a->number);

    if (a->code == WORK_FULL || a->code == WORK_QUEUE_FULL) {
        cover_hit(COVER_JOB_FULL);
        return;
    }
    if (a->code != WORK_OK && a->code != WORK_REPLAYED) {
        return;
    }
    cover_hit(a->code == WORK_OK ? COVER_JOB_PUT : COVER_JOB_AGAIN);
    if (job == NULL ? a->code == WORK_OK : !has(job->data, job->data_size, c->data)) {
        sim_fail(w, "J1: s%u: job %llu was accepted, and is not in the log with its data", s->index,
                 (unsigned long long)a->number);
    }
    if (a->code == WORK_OK && a->number <= s->job_told && !w->limit) {
        sim_fail(w, "J2: s%u: number %llu was given before", s->index,
                 (unsigned long long)a->number);
    }
    s->job_told = a->code == WORK_OK ? a->number : s->job_told;
}

static void judge_end(struct sim_world *w, struct sim_slice *s, const struct sim_job_call *c,
                      const struct desk_answer *a)
{
    const struct oracle_job *job = oracle_work_find(s->jobs, c->call.command.number);
    const bool mine = job != NULL && job->place == WORK_WORKED &&
                      (job->result == NULL || has(job->result, job->result_size, c->data));

    if (c->call.command.type != WORK_DONE || job == NULL) {
        return;
    }
    if (a->code == WORK_OK && !mine) {
        sim_fail(w, "J3: s%u: a result of job %llu was taken, and it has another", s->index,
                 (unsigned long long)job->number);
    }
    if (a->code == WORK_NOT_LEASED && mine && job->result != NULL) {
        sim_fail(w, "J4: s%u: a result of job %llu was refused, and it has it", s->index,
                 (unsigned long long)job->number);
    }
    if (a->code == WORK_OK || a->code == WORK_NOT_LEASED) {
        cover_hit(a->code == WORK_OK ? COVER_JOB_WORKED : COVER_JOB_LATE);
    }
}

static void judge(struct sim_world *w, struct sim_slice *s, const struct desk_answer *a)
{
    struct sim_job_call *c = NULL;

    for (unsigned i = 0; i < SIM_JOB_CALLS && c == NULL; i++) {
        c = s->job_calls[i].cookie == a->cookie ? &s->job_calls[i] : NULL;
    }
    if (c == NULL || a->cookie == 0) {
        sim_fail(w, "J5: s%u: a desk answers what nobody asked, or twice", s->index);
    }
    const struct oracle_job *job = oracle_work_find(s->jobs, a->number);
    if (c->call.command.type == WORK_PUT) {
        judge_put(w, s, c, a);
    } else if (c->call.command.type == WORK_LEASE && a->code == WORK_OK && job != NULL &&
               job->place == WORK_WORKING && job->lease != a->lease) {
        sim_fail(w, "J6: s%u: job %llu is somebody else's", s->index,
                 (unsigned long long)a->number);
    } else if (c->call.command.type != WORK_LEASE && !c->call.waits_end) {
        judge_end(w, s, c, a);
    }
    c->cookie = 0;
}

void jobs_drain(struct sim_world *w, struct sim_slice *s)
{
    struct desk_answer a;

    if (s->config.slice.jobs_max == 0) {
        return;
    }
    while (desk_next_answer(owner_desk(s->owner), &a)) {
        sim_trace(w, "s%u: desk says %d of job %llu to %llx", s->index, (int)a.code,
                  (unsigned long long)a.number, (unsigned long long)a.cookie);
        judge(w, s, &a);
        if (!sim_chance(w, w->faults.answer_lost)) {
            struct sim_message *m = calloc(1, sizeof *m);
            FLY_CHECK(m != NULL);
            m->told = a;
            sim_at(w, w->now_ms + sim_between(w, 0, 3), SIM_JOB_TOLD, s->index, 0, 0, m);
        }
    }
}

void jobs_forget(struct sim_slice *s)
{
    memset(s->job_calls, 0, sizeof s->job_calls);
}

/* --- what they hear --- */

bool jobs_settled(const struct sim_slice *s)
{
    for (uint32_t i = 0; i < s->jobs->count; i++) {
        if (s->jobs->jobs[i].place < WORK_WORKED) {
            return false;
        }
    }
    return true;
}

static void hear(struct sim_world *w, const struct desk_answer *a)
{
    const uint64_t who = (a->cookie >> COOKIE_BITS & 0xff) - 1;
    struct sim_jobber *j = &w->jobbers[who];
    const enum work_command_type type = j->call.command.type;

    if (j->call.cookie == 0 || (a->cookie & ((UINT64_C(1) << COOKIE_BITS) - 1)) != j->tries) {
        return; /* to an earlier try: a lease that nobody uses */
    }
    if (a->code == WORK_REFUSED || a->code == WORK_STALE) {
        return; /* again, later */
    }
    j->call.cookie = 0;
    if (type == WORK_LEASE && a->code == WORK_OK) {
        j->number = a->number;
        j->lease = a->lease;
    } else if (type != WORK_EXTEND) {
        j->number = 0;
    }
}

static bool all_settled(const struct sim_world *w)
{
    bool settled = true;

    for (uint32_t i = 0; i < w->slice_count; i++) {
        settled = settled && jobs_settled(&w->slices[i]);
    }
    return settled;
}

void jobs_event(struct sim_world *w, struct sim_event *e)
{
    if (e->kind == SIM_JOB_CALL) {
        arrive(w, &w->slices[e->who], e->message);
        return;
    }
    if (e->kind == SIM_JOB_TOLD) {
        hear(w, &e->message->told);
        return;
    }
    struct sim_jobber *j = &w->jobbers[e->who];
    if (j->call.cookie == 0 && j->number != 0 && !w->healing && sim_chance(w, 100)) {
        j->number = 0; /* it dies, and nobody hears of it */
    }
    if (j->call.cookie == 0) {
        want(w, j);
        send(w, e->who);
    } else if (w->now_ms >= j->again_ms) {
        send(w, e->who);
    }
    const int64_t pause_ms = !w->healing ? 600 : all_settled(w) ? IDLE_MS : 1500;
    sim_at(w, w->now_ms + sim_between(w, 1, pause_ms), SIM_JOBBER, e->who, 0, 0, NULL);
}

/* --- the log --- */

void jobs_commit(struct sim_world *w, struct sim_slice *s, const struct sim_entry *e)
{
    static struct work_result results[WORK_BATCH_MAX];
    struct slice_totals *sum = &s->oracle->totals;
    struct fly_reader r = fly_reader_over(e->data, e->size);
    struct work_command c;
    struct batch_head head;

    FLY_CHECK(work_entry_head_get(&r, &head, NULL) == FLY_OK);
    sum->wall_ms = head.wall_ms;
    sum->slice_ms = head.slice_ms > sum->slice_ms ? head.slice_ms : sum->slice_ms;
    s->jobs->lost_at = sum->lost_ms != 0 ? sum->vms_created : 0;
    const bool stale = sum->tag == 0 || head.boot != sum->boot;
    const unsigned count =
        oracle_work_apply(s->jobs, e->data, e->size, sum->slice_ms, stale, results);
    for (unsigned i = 0; i < count; i++) {
        FLY_CHECK(work_command_get(&r, &c, NULL) == FLY_OK);
        const struct oracle_job *job = oracle_work_find(s->jobs, results[i].number);
        sim_trace(w, "s%u: log: command %d of job %llu lease %llx: %d", s->index, (int)c.type,
                  (unsigned long long)results[i].number, (unsigned long long)c.lease,
                  (int)results[i].code);
        const bool due = c.type == WORK_DUE && results[i].code == WORK_OK && job != NULL;
        if (due && job->place == WORK_PLANNED) {
            const struct oracle_job *put = oracle_work_find(s->jobs, job->lease);
            cover_hit(put != NULL && put->put_ms == head.wall_ms ? COVER_JOB_PLANNED
                                                                 : COVER_JOB_PLAN_LOOKED);
        } else if (due && job->worker[0] != '\0') {
            cover_hit(COVER_JOB_LEASE_LOST);
        }
        if (c.type == WORK_NEVER && results[i].code == WORK_OK) {
            cover_hit(COVER_JOB_FAILED);
        }
    }
}

void jobs_lost(struct sim_slice *s)
{
    s->jobs->lost_at = s->oracle->totals.vms_created;
    if (s->jobs->jobs_max != 0) {
        oracle_work_lost(s->jobs);
    }
}

void jobs_compare(struct sim_world *w, const struct sim_slice *s, const struct slice_state *state)
{
    char what[ORACLE_TEXT] = "";

    if (s->config.slice.jobs_max != 0 && !oracle_work_same(s->jobs, slice_work(state), what)) {
        sim_fail(w, "s%u: its queues differ from the log in: %s", s->index, what);
    }
    if (s->snapshot.data != NULL && s->jobs->count > 0) {
        cover_hit(COVER_JOB_SNAPSHOT);
    }
}

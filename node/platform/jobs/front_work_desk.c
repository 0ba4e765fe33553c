/*
 * front_work_desk - calls about queues at the slice that has them: to its desk, and what comes
 * back.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"
#include "proto/model/cron.h"

#define TIME_MAX_MS (UINT64_C(1000) * 366 * 24 * 3600)

enum {
    BACKOFF_FIRST_MS = 5000,
    BACKOFF_MAX_MS = 3600 * 1000,
    ERROR_MAX = 1024,
    CRON_LOOK_MS = 900, /* the loop turns each second */
    MARGIN_MS = 500,    /* before its deadline a call that waits is answered */
};

/* --- what a request asks for --- */

static void __attribute__((format(printf, 3, 4)))
refuse_request(struct rpc_call *call, const char *hint, const char *format, ...)
{
    char text[REFUSAL_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, hint,
                    "%s", text);
}

/* Longer after each attempt, and never the same for all. */
static uint64_t backoff_ms(struct front_work *w, const struct work *work, uint64_t number)
{
    const uint32_t attempts = work_job_at(work, work_find(work, number))->attempts;
    uint64_t ms = BACKOFF_FIRST_MS;

    for (uint32_t i = 1; i < attempts && ms < BACKOFF_MAX_MS; i++) {
        ms *= 2;
    }
    ms = ms < BACKOFF_MAX_MS ? ms : BACKOFF_MAX_MS;
    return ms + fly_rng_below(&w->rng, ms / 2);
}

static int64_t wait_of(const struct rpc_call *call, uint64_t asked_ms, struct owner_now now)
{
    const int64_t deadline_ms = rpc_call_deadline_ms(call);
    int64_t wait_ms = asked_ms < WORK_WAIT_MAX_MS ? (int64_t)asked_ms : WORK_WAIT_MAX_MS;

    if (deadline_ms != 0 && deadline_ms - MARGIN_MS - now.boot_ms < wait_ms) {
        wait_ms = deadline_ms - MARGIN_MS - now.boot_ms;
    }
    return wait_ms > 0 ? wait_ms : 0;
}

static enum work_command_type type_of(Fly__V1__WorkKind kind)
{
    static const uint8_t types[] = {
        [FLY__V1__WORK_KIND__WORK_KIND_PUT] = WORK_PUT,
        [FLY__V1__WORK_KIND__WORK_KIND_LEASE] = WORK_LEASE,
        [FLY__V1__WORK_KIND__WORK_KIND_EXTEND] = WORK_EXTEND,
        [FLY__V1__WORK_KIND__WORK_KIND_DONE] = WORK_DONE,
        [FLY__V1__WORK_KIND__WORK_KIND_LATER] = WORK_LATER,
        [FLY__V1__WORK_KIND__WORK_KIND_NEVER] = WORK_NEVER,
        [FLY__V1__WORK_KIND__WORK_KIND_RETRY] = WORK_RETRY,
        [FLY__V1__WORK_KIND__WORK_KIND_CANCEL] = WORK_CANCEL,
        [FLY__V1__WORK_KIND__WORK_KIND_SET] = WORK_SET,
        [FLY__V1__WORK_KIND__WORK_KIND_PLAN] = WORK_PLAN,
    };
    return (size_t)kind < sizeof types ? (enum work_command_type)types[kind] : 0;
}

static bool read_put(struct rpc_call *call, const char *user, const Fly__V1__WorkRequest *q,
                     struct work_command *c)
{
    if (q->priority < -1 || q->priority > 1) {
        refuse_request(call, NULL, "priority must be high, normal or low");
        return false;
    }
    c->priority = (uint8_t)(WORK_NORMAL - q->priority);
    c->attempts = (uint8_t)q->attempts;
    (void)fly_copy_string(c->who, sizeof c->who, user);
    if (q->key[0] != '\0') {
        work_make_key(user, q, c->key);
    }
    return true;
}

/* A queue has one plan of a name, whoever made it. */
static bool read_plan(struct rpc_call *call, const Fly__V1__WorkRequest *q, struct work_command *c)
{
    Fly__V1__WorkRequest named = *q;
    char nearest[WORK_NAME_SIZE];
    struct cron cron;

    if (!work_name_ok(q->plan, nearest)) {
        refuse_request(call, NULL, "schedule names follow the rules for queue names: try %s",
                       nearest);
        return false;
    }
    if (!fly_copy_string(c->times, sizeof c->times, cron_expand(q->times)) ||
        !cron_parse(c->times, &cron)) {
        refuse_request(call,
                       "minute, hour, day, month and day of the week, such as '0 3 * * *' or "
                       "'*/10 9-17 * * mon-fri'; or @hourly, @daily, @weekly, @monthly, @yearly",
                       "invalid cron schedule '%.64s'", q->times);
        return false;
    }
    (void)fly_copy_string(c->plan, sizeof c->plan, q->plan);
    named.key = q->plan;
    work_make_key(WORK_PLAN_USER, &named, c->key);
    return true;
}

static struct work_command lease_of(const Fly__V1__WorkRequest *q, const char *user)
{
    struct work_command c = {.type = WORK_LEASE, .ms = q->lease_ms};

    (void)fly_copy_string(c.queue, sizeof c.queue, q->queue);
    (void)fly_copy_string(c.who, sizeof c.who, q->worker[0] != '\0' ? q->worker : user);
    return c;
}

/* False: refused here. */
static bool read_request(struct front_work *w, struct rpc_call *call, const struct work *work,
                         const char *user, const Fly__V1__WorkRequest *q, const uint8_t *ref,
                         struct work_command *c)
{
    uint64_t id = 0;

    *c = (struct work_command){
        .type = type_of(q->kind), .lease = q->lease, .data = {q->data.data, q->data.len}};
    if ((c->type == WORK_LATER || c->type == WORK_NEVER) && c->data.size > ERROR_MAX) {
        c->data.size = ERROR_MAX; /* why it failed, for people */
    }
    if (ref != NULL) {
        c->away = true;
        c->data = (struct fly_bytes){ref, WORK_REF_SIZE};
    }
    (void)fly_copy_string(c->queue, sizeof c->queue, q->queue);
    if (vmid_parse(q->id, &id)) {
        c->number = vmid_number(id);
    }
    if (q->data.len > WORK_DATA_MAX) {
        refuse_request(call, "store the data elsewhere and pass a reference to it",
                       "job data and results are limited to %d bytes, got %zu", WORK_DATA_MAX,
                       q->data.len);
        return false;
    }
    if (q->attempts > WORK_ATTEMPTS_MAX ||
        (q->settings != NULL && q->settings->attempts > WORK_ATTEMPTS_MAX)) {
        refuse_request(call, NULL, "a job must have 1 to %d attempts", WORK_ATTEMPTS_MAX);
        return false;
    }
    const Fly__V1__WorkSettings *set = q->settings;
    if (q->delay_ms > TIME_MAX_MS || q->lease_ms > TIME_MAX_MS ||
        (set != NULL && (set->lease_s > TIME_MAX_MS / 1000 || set->results_s > TIME_MAX_MS / 1000 ||
                         set->failed_s > TIME_MAX_MS / 1000))) {
        refuse_request(call, NULL, "durations are limited to one year");
        return false;
    }
    c->ms = q->delay_ms;
    if (c->type == WORK_PUT || c->type == WORK_PLAN) {
        return read_put(call, user, q, c) && (c->type == WORK_PUT || read_plan(call, q, c));
    }
    if (c->type == WORK_LEASE) {
        *c = lease_of(q, user);
    } else if (c->type == WORK_EXTEND) {
        const struct work_job *job = work_job_at(work, work_find(work, c->number));
        c->ms = q->lease_ms != 0
                    ? q->lease_ms
                    : UINT64_C(1000) * work_settings_of(work_queue_at(work, job->queue)).lease_s;
    } else if (c->type == WORK_LATER && c->ms == 0) {
        c->ms = backoff_ms(w, work, c->number);
    } else if (c->type == WORK_SET && q->settings != NULL) {
        c->set = (struct work_settings){.attempts = q->settings->attempts,
                                        .lease_s = q->settings->lease_s,
                                        .results_s = q->settings->results_s,
                                        .failed_s = q->settings->failed_s,
                                        .jobs_max = q->settings->jobs_max};
    }
    return true;
}

/* --- to the desk --- */

/* NULL: there is no room to remember it. */
static struct work_desk *desk_of(struct front_work *w, uint32_t slice, struct owner *owner)
{
    struct work_desk *free_one = NULL;

    for (size_t i = 0; i < WORK_DESKS_MAX; i++) {
        struct work_desk *d = &w->desks[i];
        if (d->slice == slice) {
            return d;
        }
        free_one = d->slice == 0 || d->waiting == 0 ? d : free_one;
    }
    if (free_one != NULL) {
        *free_one = (struct work_desk){.slice = slice,
                                       .boot = slice_totals(owner_state(owner))->boot,
                                       .turn = owner_desk(owner)->turn};
    }
    return free_one;
}

/* Whether it is the one that was asked, and still knows. */
static bool remembers(const struct work_desk *d, struct owner *owner)
{
    return owner != NULL && owner_quarantined(owner) == NULL &&
           slice_totals(owner_state(owner))->boot == d->boot && owner_desk(owner)->turn == d->turn;
}

static void fail_all(struct front_work *w, struct work_desk *d)
{
    struct refusal r;

    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OUTCOME_UNKNOWN, true,
                "repeat the same call to learn the outcome",
                "the leader of the queue's slice has changed");
    for (uint32_t i = 0; i < w->fresh && d->waiting > 0; i++) {
        if (w->slots[i].call != NULL && w->slots[i].slice == d->slice) {
            struct work_slot was;
            struct rpc_call *call =
                work_slot_give(w, (uint64_t)w->slots[i].generation << 32 | i, &was);
            d->waiting--;
            refusal_send(call, &r);
        }
    }
    d->slice = 0;
}

struct asked {
    struct desk_call call;
    bool next;                  /* and then … */
    struct work_command then;   /* … a LEASE */
    struct work_worker *worker; /* that asks for either lease; may be NULL */
};

static void ask_desk(struct front_work *w, struct rpc_call *call, uint32_t slice,
                     struct owner *owner, const Fly__V1__WorkRequest *q, const struct asked *asked,
                     struct owner_now now)
{
    struct desk_call c = asked->call;
    struct work_desk *d = desk_of(w, slice, owner);

    if (d != NULL && !remembers(d, owner)) {
        fail_all(w, d);
        d = desk_of(w, slice, owner);
    }
    c.cookie = d != NULL ? work_slot_take(w, call, slice, q->kind) : 0;
    if (d == NULL) {
        front_refuse_overloaded(call, "slices");
    }
    if (c.cookie != 0) {
        d->waiting++;
        memcpy(w->slots[(uint32_t)c.cookie].who, c.command.who, WORK_NAME_SIZE);
        w->slots[(uint32_t)c.cookie].lease = q->lease;
        w->slots[(uint32_t)c.cookie].next = asked->next;
        w->slots[(uint32_t)c.cookie].worker = asked->worker;
        desk_call(owner_desk(owner), &c, now.boot_ms);
        if (asked->next) { /* both are in one entry of the log */
            c.command = asked->then;
            desk_call(owner_desk(owner), &c, now.boot_ms);
        }
    }
}

void work_look(struct front_work *w, uint32_t slice, struct owner *owner,
               const Fly__V1__WorkRequest *q, struct owner_now now, work_tell *tell, void *user)
{
    work_workers_refresh(w, now.wall_ms);
    if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_LIST) {
        work_tell_list(owner, q, now, tell, user);
    } else if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_QUEUES) {
        work_tell_queues(w, slice, owner, now, tell, user);
    } else {
        work_tell_workers(w, now, tell, user);
    }
}

static void reply_to(void *user, const ProtobufCMessage *reply)
{
    rpc_call_reply(user, reply);
}

void work_serve(struct front_work *w, struct rpc_call *call, uint32_t slice,
                const struct gate_peer *user, const Fly__V1__WorkRequest *q, const uint8_t *ref,
                struct owner_now now)
{
    struct owner *owner = front_leader(w->front, call, slice);
    struct asked asked = {.call = {.wait_ms = wait_of(call, q->wait_ms, now)},
                          .then = lease_of(q, user->subject)};
    const struct work_command *c = &asked.call.command;

    if (owner == NULL) {
        return;
    }
    if (owner_quarantined(owner) != NULL) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_QUARANTINED, true, NULL,
                        "the queue's slice is quarantined: %s", owner_quarantined(owner));
        return;
    }
    const struct work *work = slice_work(owner_state(owner));
    if (q->kind > FLY__V1__WORK_KIND__WORK_KIND_GET) {
        work_look(w, slice, owner, q, now, reply_to, call);
    } else if (!read_request(w, call, work, user->subject, q, ref, &asked.call.command) ||
               !work_authorize(w, call, work, user, &asked.call.command)) {
        return;
    } else if (ref == NULL && c->data.size > WORK_INLINE_MAX) {
        work_big_take(w, call, slice, user, q, work_serve);
    } else {
        asked.call.waits_end = q->kind == FLY__V1__WORK_KIND__WORK_KIND_GET;
        asked.next =
            q->next && q->queue[0] != '\0' && c->type >= WORK_DONE && c->type <= WORK_NEVER;
        if (c->type == WORK_LEASE || asked.next) {
            asked.worker =
                work_worker_asks(w, asked.then.who, q->queue, user->subject, now.wall_ms);
        }
        ask_desk(w, call, slice, owner, q, &asked, now);
    }
}

/* --- and back --- */

static void answer_job(struct front_work *w, struct rpc_call *call, struct owner *owner,
                       const struct desk_answer *a, const struct work_slot *was,
                       struct owner_now now)
{
    Fly__V1__WorkReply reply = FLY__V1__WORK_REPLY__INIT;
    const bool leased = was->kind == FLY__V1__WORK_KIND__WORK_KIND_LEASE;
    const bool whole = leased || was->kind == FLY__V1__WORK_KIND__WORK_KIND_GET;
    struct work_job_message m = {.data = NULL};
    Fly__V1__WorkJob *job = &m.pb;

    if (a->slot != UINT32_MAX) {
        work_job_fill(&m, owner, a->slot, now, whole);
        m.pb.lease = a->lease;
        reply.n_jobs = 1;
    } else if (was->kind == FLY__V1__WORK_KIND__WORK_KIND_CANCEL) { /* a plan: it is no more */
        fly__v1__work_job__init(&m.pb);
        vmid_format(vmid_make(slice_totals(owner_state(owner))->tag, a->number), m.id);
        m.pb.id = m.id;
        m.pb.state = FLY__V1__WORK_STATE__WORK_STATE_FAILED;
        reply.n_jobs = 1;
    }
    reply.jobs = &job;
    if (leased && a->slot != UINT32_MAX) {
        uint64_t id = 0;
        FLY_CHECK(vmid_parse(m.id, &id));
        work_worker_begins(w, m.worker, m.queue, id, a->lease, now.wall_ms);
    }
    if (m.data_away || m.result_away) {
        work_job_free(&m);
        work_big_tell(w, call, owner, a, now);
        return;
    }
    reply.replayed = a->code == WORK_REPLAYED;
    rpc_call_reply(call, &reply.base);
    work_job_free(&m);
}

/* The job is as it was when the answer was made, as far as it matters. */
static bool still_so(const struct work *work, const struct desk_answer *a)
{
    const struct work_job *job = work_job_at(work, a->slot);

    return a->slot == UINT32_MAX ||
           (job->number == a->number &&
            (a->lease == 0 || (job->place == WORK_WORKING && job->lease == a->lease)));
}

/* The worker has gone: the next one gets the job now, not when the lease ends. */
static void give_back(struct owner *owner, const struct desk_answer *a, struct owner_now now)
{
    const struct desk_call c = {
        .command = {.type = WORK_GIVE_BACK, .number = a->number, .lease = a->lease}};

    desk_call(owner_desk(owner), &c, now.boot_ms);
}

/* Its answer was taken, and the worker waits on for the next job. */
static bool goes_on(struct front_work *w, const struct desk_answer *a, struct owner_now now)
{
    struct work_slot *slot = &w->slots[(uint32_t)a->cookie];
    const bool taken = a->code == WORK_OK || a->code == WORK_REPLAYED;

    if (slot->call == NULL || slot->generation != a->cookie >> 32 || !slot->next || !taken) {
        return false;
    }
    slot->next = false;
    slot->kind = FLY__V1__WORK_KIND__WORK_KIND_LEASE;
    work_worker_ends(w, slot->lease, now.wall_ms);
    slot->lease = 0;
    return true;
}

static void answer(struct front_work *w, struct work_desk *d, struct owner *owner,
                   const struct desk_answer *a, struct owner_now now)
{
    const struct work *work = slice_work(owner_state(owner));
    struct work_slot was;

    if (a->cookie == WORK_CRON_TICKET) {
        if (a->lease != 0 && still_so(work, a)) {
            work_cron_leased(w, d->slice, owner, a);
        }
        return;
    }
    if (goes_on(w, a, now)) {
        return;
    }
    struct rpc_call *call = work_slot_give(w, a->cookie, &was);
    if (call == NULL) { /* the answer before was refused */
        if (a->lease != 0 && still_so(work, a)) {
            give_back(owner, a, now);
        }
        return;
    }
    d->waiting--;
    if (was.worker != NULL && !rpc_call_cancelled(call)) {
        was.worker->seen_ms = now.wall_ms;
    }
    if (a->code != WORK_OK && a->code != WORK_REPLAYED && a->code != WORK_EMPTY) {
        work_refuse(call, a->code,
                    a->number != 0 ? vmid_make(slice_totals(owner_state(owner))->tag, a->number)
                                   : 0);
        return;
    }
    if (was.lease != 0 && was.kind != FLY__V1__WORK_KIND__WORK_KIND_EXTEND) {
        work_worker_ends(w, was.lease, now.wall_ms);
    }
    if (a->lease != 0 && rpc_call_cancelled(call) && still_so(work, a)) {
        give_back(owner, a, now);
        rpc_call_fail(call, FLY_CANCELLED, "the worker disconnected",
                      (struct fly_bytes){.size = 0});
        return;
    }
    if (!still_so(work, a)) {
        work_refuse(
            call, was.kind == FLY__V1__WORK_KIND__WORK_KIND_LEASE ? WORK_STALE : WORK_NOT_FOUND, 0);
        return;
    }
    answer_job(w, call, owner, a, &was, now);
}

static void look_for_crons(struct front_work *w, struct owner_now now)
{
    uint32_t slices[HOME_SLICES_MAX];

    w->cron_ms = now.boot_ms + CRON_LOOK_MS;
    for (uint32_t i = work_slices(w, slices); i-- > 0;) {
        struct owner *owner = router_owner(w->front->config.router, slices[i]);
        if (owner != NULL && work_cron_look(w, slices[i], owner, now)) {
            (void)desk_of(w, slices[i], owner);
        }
    }
}

void front_work_turn(struct front_work *w, struct owner_now now)
{
    work_store_turn(w);
    work_copies_turn(w, now);
    work_searches_turn(w, now);
    work_sweep_turn(w, now);
    work_schedules_turn(w->schedules, now);
    if (now.boot_ms >= w->cron_ms && !w->front->stopping) {
        look_for_crons(w, now);
    }
    for (size_t i = 0; i < WORK_DESKS_MAX; i++) {
        struct work_desk *d = &w->desks[i];
        struct desk_answer a;
        if (d->slice == 0) {
            continue;
        }
        struct owner *owner = router_owner(w->front->config.router, d->slice);
        if (!remembers(d, owner) || w->front->stopping) {
            fail_all(w, d);
            continue;
        }
        while (desk_next_answer(owner_desk(owner), &a)) {
            answer(w, d, owner, &a, now);
        }
    }
}

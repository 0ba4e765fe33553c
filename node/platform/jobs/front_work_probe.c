/*
 * front_work_probe - a leader's side of the search for a queue's home
 * (node/slice/core/queue/home.h).
 */
#include <sodium.h>
#include <string.h>

#include "node/ledger/retired.h"
#include "node/platform/jobs/front_work_parts.h"
#include "node/slice/core/leader/retirement.h"

void work_make_key(const char *user, const Fly__V1__WorkRequest *q, uint8_t out[WORK_KEY_SIZE])
{
    crypto_generichash_state state;
    uint8_t data[crypto_generichash_BYTES];

    (void)crypto_generichash_init(&state, NULL, 0, WORK_KEY_SIZE);
    (void)crypto_generichash_update(&state, (const uint8_t *)user, strlen(user) + 1);
    (void)crypto_generichash_update(&state, (const uint8_t *)q->queue, strlen(q->queue) + 1);
    (void)crypto_generichash_update(&state, (const uint8_t *)q->key, strlen(q->key));
    (void)crypto_generichash_final(&state, out, WORK_KEY_SIZE);
    (void)crypto_generichash(data, sizeof data, q->data.data, q->data.len, NULL, 0);
    memcpy(out + WORK_KEY_NAME_SIZE, data, WORK_KEY_SIZE - WORK_KEY_NAME_SIZE);
}

uint32_t work_find_keyed(const struct work *work, const char *user, const Fly__V1__WorkRequest *q)
{
    const bool plan = q->kind == FLY__V1__WORK_KIND__WORK_KIND_PLAN;
    Fly__V1__WorkRequest named = *q;
    uint8_t key[WORK_KEY_SIZE];

    if (work_totals(work)->jobs == 0 ||
        (!plan && (q->kind != FLY__V1__WORK_KIND__WORK_KIND_PUT || q->key[0] == '\0'))) {
        return UINT32_MAX;
    }
    named.key = plan ? q->plan : q->key;
    named.data.len = 0;
    work_make_key(plan ? WORK_PLAN_USER : user, &named, key);
    return work_key_find(work, key);
}

bool work_routed_by_name(const Fly__V1__WorkRequest *q)
{
    return q->kind == FLY__V1__WORK_KIND__WORK_KIND_PUT ||
           q->kind == FLY__V1__WORK_KIND__WORK_KIND_LEASE ||
           q->kind == FLY__V1__WORK_KIND__WORK_KIND_SET ||
           q->kind == FLY__V1__WORK_KIND__WORK_KIND_PLAN ||
           (q->kind == FLY__V1__WORK_KIND__WORK_KIND_LIST && q->queue[0] != '\0');
}

static struct home_key key_of(struct owner *owner, const char *queue)
{
    const struct slice_totals *totals = slice_totals(owner_state(owner));
    struct home_key key = {.slice = totals->tag, .term = totals->boot};

    (void)fly_copy_string(key.queue, sizeof key.queue, queue);
    return key;
}

/* A waiting worker or an uncommitted command keeps a queue in its slice, even an empty queue. */
static bool has_waiting_call(const struct front_work *w, const struct home_key *key)
{
    for (uint32_t i = 0; i < w->fresh; i++) {
        if (w->slots[i].call != NULL && w->slots[i].slice == key->slice) {
            const Fly__V1__WorkRequest *q = work_request_of(w->slots[i].call);
            if (work_routed_by_name(q) && strcmp(q->queue, key->queue) == 0) {
                return true;
            }
        }
    }
    return false;
}

bool work_holds(struct front_work *w, struct owner *owner, const Fly__V1__WorkRequest *q,
                struct owner_now now)
{
    if (work_queue_find(slice_work(owner_state(owner)), q->queue) != UINT32_MAX) {
        return true;
    }
    if (retirement_intake(owner) != RETIREMENT_OPEN) {
        return false;
    }
    const struct home_key key = key_of(owner, q->queue);
    const int64_t wait_ms = q->wait_ms < WORK_WAIT_MAX_MS ? (int64_t)q->wait_ms : WORK_WAIT_MAX_MS;
    return home_claimed(w->claims, &key, now.boot_ms, wait_ms + HOME_CLAIM_MS) ||
           has_waiting_call(w, &key);
}

bool work_probe(struct front_work *w, struct owner *owner, const char *user,
                const Fly__V1__WorkProbe *probe, struct home_report *report)
{
    if (!owner_ready(owner) || owner_quarantined(owner) != NULL || w->front->stopping) {
        return false;
    }
    const struct work *work = slice_work(owner_state(owner));
    const struct home_key key = key_of(owner, probe->request->queue);
    const struct work_queue *queue = work_queue_at(work, work_queue_find(work, key.queue));
    const bool is_open = retirement_intake(owner) == RETIREMENT_OPEN;

    *report = (struct home_report){
        .open_jobs =
            work_ready(queue) + queue->lists[WORK_DELAYED].count + queue->lists[WORK_WORKING].count,
        .jobs_max = queue->set.jobs_max,
        .holds = queue->name[0] != '\0' || (is_open && has_waiting_call(w, &key)),
        .retired = !is_open || front_ledger_is_retired(w->front, key.slice),
        .configured = work_configured(queue),
        .has_ready = work_ready(queue) > 0,
        .has_key = work_find_keyed(work, user, probe->request) != UINT32_MAX};
    for (unsigned i = 0; i < WORK_PLACES; i++) {
        report->has_jobs = report->has_jobs || queue->lists[i].count > 0;
    }
    /* In a closed slice, a claim counts only while its first job may be on its way to the log. */
    if (is_open || retirement_is_busy(owner)) {
        home_probe(w->claims, &key, (enum home_step)probe->step, probe->reservation,
                   host_now().boot_ms, report);
    }
    return true;
}

void work_probe_serve(struct front_work *w, struct rpc_call *call, struct owner *owner,
                      const char *user, const Fly__V1__WorkProbe *probe)
{
    Fly__V1__WorkReply reply = FLY__V1__WORK_REPLY__INIT;
    Fly__V1__WorkReport message = FLY__V1__WORK_REPORT__INIT;
    uint32_t known[HOME_SLICES_MAX];
    struct home_report report;

    if (!work_probe(w, owner, user, probe, &report)) {
        work_refuse(call, WORK_REFUSED, 0);
        return;
    }
    message.reservation = report.reservation;
    message.open_jobs = report.open_jobs;
    message.jobs_max = report.jobs_max;
    message.holds = report.holds;
    message.configured = report.configured;
    message.has_jobs = report.has_jobs;
    message.has_ready = report.has_ready;
    message.has_key = report.has_key;
    message.retired = report.retired;
    message.slices = known;
    message.n_slices = work_known_slices(w, known);
    reply.report = &message;
    rpc_call_reply(call, &reply.base);
}

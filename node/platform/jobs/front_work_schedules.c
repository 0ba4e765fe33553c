/*
 * front_work_schedules - keeps the plans in this node's slices equal to the app records
 * (node/platform/apps/host/schedules.h).
 *
 * A pass asks the other slices what they store, and then changes the local plans. Passes follow a
 * change of the schedules or of the reachable slices. An app's job runs only after a recent pass,
 * because another slice may have taken over the plans while this node was away.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    TAKEOVER_MS = 15000, /* after which an unreachable slice's plans are created elsewhere */
    RECONNECT_MS = 5000, /* for links to open after a slice returns */
    SUSPENDED_MS = 5000, /* between turns: the process was suspended */
    FRESH_MS = 5000,     /* for which a pass permits jobs to run */
    ASK_MS = 2000,
    RETRY_MS = 20, /* doubles while the log lacks the plans */
    POLL_MS = 500,
    IDLE_MS = 30000,
    LISTING_MS = 1500,   /* the longest delay of a listing; shorter than a probe's timeout */
    COMMANDS_MAX = 2048, /* of one pass, so that users' commands still fit */
};

/* A queue in a local slice whose jobs must not run. */
struct blocked {
    char queue[WORK_NAME_SIZE];
    uint32_t slice;
    bool dropping; /* a plan may add one more job before its cancellation commits */
};

struct blocked_list {
    struct blocked *all;
    size_t count;
};

struct asked_slice {
    uint32_t tag;
    bool answered;
    int64_t silent_ms; /* since when it has not answered; 0: it did */
};

struct work_schedules {
    struct fanout fan;
    struct front_work *work;
    enum { PASS_NONE, PASS_ASKING, PASS_ANSWERED } pass;
    uint64_t version; /* of the records */
    uint64_t digest;  /* of the plans that they want */
    bool wants_plans;
    uint64_t topology;
    int64_t polled_ms;
    int64_t due_ms;
    int64_t retry_ms;
    int64_t began_ms;
    int64_t fresh_until_ms;
    int64_t unsure_until_ms; /* a slice that does not answer may still be reachable */
    int64_t listing_ms;      /* listings wait until then */
    struct asked_slice slices[HOME_SLICES_MAX];
    uint32_t slice_count;
    struct schedules_part *parts;
    size_t part_count;
    struct blocked_list blocked;
    uint64_t *listings; /* tickets */
    size_t listing_count;
};

struct work_schedules *work_schedules_create(struct front_work *w)
{
    struct work_schedules *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    s->work = w;
    s->version = UINT64_MAX;
    s->retry_ms = RETRY_MS;
    return s;
}

void work_schedules_destroy(struct work_schedules *s)
{
    free(s->parts);
    free(s->blocked.all);
    free(s->listings);
    free(s);
}

/* --- reasons for a pass --- */

static uint64_t mix(uint64_t digest, const char *text)
{
    return work_weight(text, (uint32_t)digest) + (digest >> 32);
}

static void notice_records(struct work_schedules *s, int64_t now_ms)
{
    const struct front *f = s->work->front;
    uint64_t digest = 0;

    if (apps_version(f) == s->version) {
        return;
    }
    s->version = apps_version(f);
    s->wants_plans = false;
    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        if (!schedules_managed(app)) {
            continue;
        }
        digest = mix(mix(digest, app->owner), app->name);
        for (size_t j = 0; j < schedules_count(app); j++) {
            const Fly__V1__AppSchedule *schedule = app->current->schedules[j];
            digest = mix(mix(digest, schedule->name), schedule->times);
            digest = mix(digest, app->current->time_zone);
            s->wants_plans = true;
        }
    }
    if (digest != s->digest) {
        s->digest = digest;
        s->due_ms = 0;
        s->retry_ms = RETRY_MS;
        s->fresh_until_ms = 0;
        s->listing_ms = now_ms + LISTING_MS;
    }
}

static void become_unsure(struct work_schedules *s, int64_t until_ms)
{
    s->unsure_until_ms = until_ms > s->unsure_until_ms ? until_ms : s->unsure_until_ms;
    s->due_ms = 0;
    s->fresh_until_ms = 0;
    s->began_ms = 0; /* the answers of a pass in progress are outdated */
}

static void notice_slices(struct work_schedules *s, int64_t now_ms)
{
    uint32_t tags[HOME_SLICES_MAX];
    uint64_t topology = apps_synced(s->work->front);

    for (uint32_t i = work_known_slices(s->work, tags); i-- > 0;) {
        topology += work_weight(work_writable(s->work, tags[i]) != NULL ? "local"
                                : work_slice_live(s->work, tags[i])     ? "live"
                                                                        : "gone",
                                tags[i]);
    }
    if (s->polled_ms == 0 || now_ms - s->polled_ms > SUSPENDED_MS) {
        become_unsure(s, now_ms + TAKEOVER_MS);
    } else if (topology != s->topology) {
        become_unsure(s, now_ms + RECONNECT_MS);
    }
    s->topology = topology;
    s->polled_ms = now_ms;
}

/* --- asking --- */

static struct schedules_part *reserve_parts(struct work_schedules *s, size_t more)
{
    s->parts = realloc(s->parts, (s->part_count + more + 1) * sizeof *s->parts);
    FLY_CHECK(s->parts != NULL);
    return s->parts + s->part_count;
}

static void on_plans(struct fanout *fan, uint64_t index, const struct rpc_reply *reply)
{
    struct work_schedules *s = FLY_CONTAINER(fan, struct work_schedules, fan);
    const Fly__V1__WorkPlansReply *told = (const Fly__V1__WorkPlansReply *)reply->message;

    if (reply->status != FLY_OK || told->n_queues > WORK_QUEUES_MAX) {
        return;
    }
    struct schedules_part *parts = reserve_parts(s, told->n_queues);
    for (size_t i = 0; i < told->n_queues; i++) {
        parts[i] = (struct schedules_part){.slice = s->slices[index].tag,
                                           .plans = told->queues[i]->plans,
                                           .ran_ms = told->queues[i]->ran_ms,
                                           .since_ms = told->queues[i]->since_ms};
        (void)fly_copy_string(parts[i].queue, sizeof parts[i].queue, told->queues[i]->queue);
    }
    s->part_count += told->n_queues;
    s->slices[index].answered = true;
}

static void on_answered(struct fanout *fan)
{
    FLY_CONTAINER(fan, struct work_schedules, fan)->pass = PASS_ANSWERED;
}

/* False: this node leads none of the slices. */
static bool list_slices(struct work_schedules *s)
{
    struct asked_slice next[HOME_SLICES_MAX];
    uint32_t tags[HOME_SLICES_MAX];
    const uint32_t count = work_known_slices(s->work, tags);
    bool leads = false;

    for (uint32_t i = 0; i < count; i++) {
        next[i] = (struct asked_slice){.tag = tags[i]};
        for (uint32_t j = 0; j < s->slice_count; j++) {
            next[i].silent_ms =
                s->slices[j].tag == tags[i] ? s->slices[j].silent_ms : next[i].silent_ms;
        }
        leads = leads || work_writable(s->work, tags[i]) != NULL;
    }
    memcpy(s->slices, next, count * sizeof *next);
    s->slice_count = count;
    return leads;
}

static void begin_pass(struct work_schedules *s, int64_t now_ms)
{
    struct front *f = s->work->front;

    s->due_ms = now_ms + IDLE_MS;
    if (s->digest == 0 || !apps_synced(f) || !list_slices(s)) {
        s->listing_ms = 0;
        return;
    }
    s->pass = PASS_ASKING;
    s->began_ms = now_ms;
    s->fan = fanout_begin(f, on_plans, on_answered);
    for (uint32_t i = 0; i < s->slice_count; i++) {
        Fly__V1__WorkPlansRequest q = FLY__V1__WORK_PLANS_REQUEST__INIT;
        q.slice = s->slices[i].tag;
        const struct remote_call remote = {.to = directory_owner(f->config.directory, q.slice),
                                           .method = &rpc_work_plans,
                                           .request = &q.base,
                                           .timeout_ms = ASK_MS};
        if (work_writable(s->work, q.slice) == NULL && work_slice_live(s->work, q.slice)) {
            (void)fanout_send(&s->fan, &remote, i);
        }
    }
    fanout_release(&s->fan);
}

/* --- deciding --- */

static int by_queue(const void *a, const void *b)
{
    return strcmp(((const struct schedules_part *)a)->queue,
                  ((const struct schedules_part *)b)->queue);
}

/* Adds the local slices to the answers. */
static struct schedules_view make_view(struct work_schedules *s,
                                       uint32_t answered[static HOME_SLICES_MAX], int64_t now_ms)
{
    struct schedules_view view = {.slices = answered, .complete = true};

    for (uint32_t i = 0; i < s->slice_count; i++) {
        struct asked_slice *slice = &s->slices[i];
        struct owner *owner = slice->answered ? NULL : work_writable(s->work, slice->tag);
        if (owner != NULL) {
            s->part_count += work_plans_read(owner, reserve_parts(s, WORK_QUEUES_MAX));
        }
        if (owner != NULL || slice->answered) {
            answered[view.slice_count++] = slice->tag;
            slice->silent_ms = 0;
        } else {
            slice->silent_ms = slice->silent_ms != 0 ? slice->silent_ms : now_ms;
            view.complete = view.complete && now_ms - slice->silent_ms >= TAKEOVER_MS;
        }
    }
    if (view.slice_count == s->slice_count) {
        s->unsure_until_ms = 0;
    }
    view.complete = view.complete && now_ms >= s->unsure_until_ms;
    (void)reserve_parts(s, 0);
    qsort(s->parts, s->part_count, sizeof *s->parts, by_queue);
    return view;
}

static void find_parts(const struct work_schedules *s, const struct schedules_part *key,
                       struct schedules_view *view)
{
    const struct schedules_part *at = bsearch(key, s->parts, s->part_count, sizeof *key, by_queue);

    while (at != NULL && at > s->parts && by_queue(at - 1, key) == 0) {
        at--;
    }
    view->parts = at;
    view->part_count = 0;
    while (at != NULL && at < s->parts + s->part_count && by_queue(at++, key) == 0) {
        view->part_count++;
    }
}

static const struct blocked *find_blocked(const struct blocked_list *list, uint32_t slice,
                                          const char *queue)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->all[i].slice == slice && strcmp(list->all[i].queue, queue) == 0) {
            return &list->all[i];
        }
    }
    return NULL;
}

static void add_blocked(struct blocked_list *list, uint32_t slice, const char *queue, bool dropping)
{
    list->all = realloc(list->all, (list->count + 1) * sizeof *list->all);
    FLY_CHECK(list->all != NULL);
    list->all[list->count] = (struct blocked){.slice = slice, .dropping = dropping};
    (void)fly_copy_string(list->all[list->count++].queue, WORK_NAME_SIZE, queue);
}

/* Returns the number of commands that it submitted. */
static uint32_t reconcile(const struct work_schedules *s, struct owner *owner,
                          struct schedules_view view, struct blocked_list *blocked)
{
    const struct front *f = s->work->front;
    const uint32_t slice = slice_totals(owner_state(owner))->tag;
    struct schedules_part key = {.slice = slice};
    uint32_t commands = 0;

    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        if (!schedules_managed(app) || !schedules_queue(app->owner, app->name, key.queue)) {
            continue;
        }
        find_parts(s, &key, &view);
        const enum schedules_action action = schedules_decide(app, &view, slice);
        const struct blocked *before = find_blocked(&s->blocked, slice, key.queue);
        if (action == SCHEDULES_WRITE) {
            commands += commands < COMMANDS_MAX ? work_plans_write(owner, app, key.queue) : 0;
        } else if (action == SCHEDULES_WAIT) {
            add_blocked(blocked, slice, key.queue, false);
        } else if (action == SCHEDULES_DROP || (before != NULL && before->dropping)) {
            const uint32_t dropped =
                commands < COMMANDS_MAX ? work_plans_drop(owner, key.queue) : 1;
            if (dropped > 0) {
                add_blocked(blocked, slice, key.queue, true);
            }
            commands += dropped;
        }
    }
    return commands;
}

static void end_pass(struct work_schedules *s, int64_t now_ms)
{
    uint32_t answered[HOME_SLICES_MAX];
    const struct schedules_view view = make_view(s, answered, now_ms);
    struct blocked_list blocked = {.count = 0};
    uint32_t commands = 0;
    int64_t pause_ms = IDLE_MS;

    for (size_t i = 0; i < view.slice_count; i++) {
        struct owner *owner = work_writable(s->work, answered[i]);
        commands += owner != NULL ? reconcile(s, owner, view, &blocked) : 0;
    }
    free(s->blocked.all);
    s->blocked = blocked;
    if (commands > 0) {
        pause_ms = s->retry_ms;
        if (pause_ms == IDLE_MS) {
            fly_log_warn("work.schedules_not_stored", F_U64("commands", commands));
        }
    } else if (s->wants_plans && (blocked.count > 0 || !view.complete)) {
        pause_ms = POLL_MS;
    } else {
        s->listing_ms = 0;
    }
    s->retry_ms = commands == 0 ? RETRY_MS : 2 * pause_ms < IDLE_MS ? 2 * pause_ms : IDLE_MS;
    s->due_ms = now_ms + pause_ms;
    s->fresh_until_ms = now_ms >= s->unsure_until_ms ? s->began_ms + FRESH_MS : 0;
    s->work->cron_ms = 0;
}

/* --- for the rest of the service --- */

bool work_schedules_permit(struct work_schedules *s, uint32_t slice, const char *queue,
                           int64_t now_ms)
{
    if (!schedules_managed(work_app_of(s->work->front, queue))) {
        return true;
    }
    notice_slices(s, now_ms);
    if (now_ms >= s->fresh_until_ms && now_ms >= s->unsure_until_ms && s->pass == PASS_NONE) {
        s->due_ms = 0;
    }
    return now_ms < s->fresh_until_ms && find_blocked(&s->blocked, slice, queue) == NULL;
}

bool work_schedules_delay(struct work_schedules *s, struct rpc_call *call,
                          const Fly__V1__WorkRequest *q, int64_t now_ms)
{
    if (q->kind != FLY__V1__WORK_KIND__WORK_KIND_LIST ||
        q->state != FLY__V1__WORK_STATE__WORK_STATE_PLANNED) {
        return false;
    }
    notice_records(s, now_ms);
    if (now_ms >= s->listing_ms || s->work->front->stopping) {
        return false;
    }
    const uint64_t ticket = work_slot_take(s->work, call, 0, q->kind);
    if (ticket != 0) {
        s->listings = realloc(s->listings, (s->listing_count + 1) * sizeof *s->listings);
        FLY_CHECK(s->listings != NULL);
        s->listings[s->listing_count++] = ticket;
    }
    return true;
}

static void resume_listings(struct work_schedules *s, struct owner_now now)
{
    struct front *f = s->work->front;
    struct work_slot was;

    while (s->listing_count > 0 && (now.boot_ms >= s->listing_ms || f->stopping)) {
        struct rpc_call *call = work_slot_give(s->work, s->listings[--s->listing_count], &was);
        if (call != NULL) {
            const struct front_request in = front_request_of(call, now);
            front_method_of(f, call)->handle(f, &in);
        }
    }
}

void work_schedules_turn(struct work_schedules *s, struct owner_now now)
{
    const bool stopping = s->work->front->stopping;

    notice_records(s, now.boot_ms);
    if (now.boot_ms - s->polled_ms >= POLL_MS || s->pass == PASS_ANSWERED) {
        notice_slices(s, now.boot_ms);
    }
    if (s->pass == PASS_NONE && now.boot_ms >= s->due_ms && !stopping) {
        begin_pass(s, now.boot_ms);
    }
    if (s->pass == PASS_ANSWERED) {
        if (s->began_ms != 0 && !stopping) {
            end_pass(s, now.boot_ms);
        }
        free(s->parts);
        s->parts = NULL;
        s->part_count = 0;
        s->pass = PASS_NONE;
    }
    resume_listings(s, now);
}

int64_t work_schedules_deadline(const struct work_schedules *s)
{
    const int64_t due_ms = s->pass == PASS_ASKING || s->work->front->stopping ? INT64_MAX
                           : s->pass == PASS_ANSWERED                         ? 0
                                                                              : s->due_ms;

    return s->listing_count > 0 && s->listing_ms < due_ms ? s->listing_ms : due_ms;
}

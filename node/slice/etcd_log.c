#include "node/slice/etcd_log.h"

#include <sodium.h>
#include <stdlib.h>

#include "node/etcd/core/snapshot_plan.h"
#include "node/etcd/txn.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    FRESH_MS = 3000,
    LATE_MS = 50, /* this node stood still, and not etcd */
};

/* A snapshot on its way from the state to etcd. */
struct snapshot {
    uv_work_t work;
    void *view;
    enum fly_status status;
    uint8_t *data;
    size_t size;
    uint64_t index;
    struct log_span replaces;
    uint8_t sum[REPLICA_SUM_BYTES];
};

struct etcd_log {
    struct etcd_log_config config;
    char prefix[TXN_PREFIX_SIZE];
    uv_timer_t timer;
    struct snapshot snapshot;
    bool keeping; /* one is taken or kept */
    struct log_span since_encoded;
    uint64_t encoded_bytes;
    int64_t encoded_ms;
    bool leaves;
    uint8_t *loading;
    uint64_t loading_size;
    struct journal_stats stats;
    bool wanted;
    int64_t due_ms;
    bool stepping;
    bool over;
    void (*closed)(void *user);
    void *closed_user;
    struct replica replica;
};

static void step(struct etcd_log *l);

/* --- snapshots --- */

static void encode(uv_work_t *work)
{
    struct etcd_log *l = work->data;

    l->snapshot.status = l->config.hooks.encode(l->config.user, l->snapshot.view, &l->snapshot.data,
                                                &l->snapshot.size);
}

static void snapshot_drop(struct etcd_log *l)
{
    free(l->snapshot.data);
    l->snapshot = (struct snapshot){.view = NULL};
    l->keeping = false;
}

static void free_closed(uv_handle_t *timer)
{
    struct etcd_log *l = timer->data;
    void (*closed)(void *) = l->closed;
    void *user = l->closed_user;

    free((void *)(uintptr_t)l->config.founding.data);
    free(l->loading);
    free(l);
    closed(user);
}

static void close_now(struct etcd_log *l)
{
    snapshot_drop(l);
    uv_close((uv_handle_t *)&l->timer, free_closed);
}

static void on_encoded(uv_work_t *work, int status)
{
    struct etcd_log *l = work->data;
    struct snapshot *s = &l->snapshot;

    (void)status;
    l->config.hooks.release(l->config.user, s->view);
    s->view = NULL;
    l->encoded_bytes = s->size;
    if (l->closed != NULL) {
        close_now(l);
    } else if (l->over || s->status != FLY_OK || !replica_may_keep(&l->replica) ||
               !snapshot_plan_pays(s->replaces, l->stats.snapshot_bytes, s->size)) {
        l->stats.snapshot_failures += s->status != FLY_OK;
        snapshot_drop(l);
    } else {
        l->stats.log_bytes -= s->replaces.bytes;
        l->replica.sizes.kept = snapshot_plan_kept(s->replaces);
        replica_keep(&l->replica, s->index, s->sum, (struct fly_bytes){s->data, s->size});
        step(l);
    }
}

static void snapshot_take(struct etcd_log *l)
{
    struct journal_stats *stats = &l->stats;
    struct snapshot *s = &l->snapshot;
    const int64_t now_ms = (int64_t)uv_now(l->config.loop);

    if (!replica_may_keep(&l->replica) || l->keeping || l->leaves ||
        !snapshot_plan_due(l->since_encoded, l->encoded_bytes, now_ms - l->encoded_ms) ||
        l->replica.last <= stats->snapshot_index ||
        (s->view = l->config.hooks.view(l->config.user)) == NULL) {
        return;
    }
    l->keeping = true;
    s->index = l->replica.last;
    memcpy(s->sum, l->replica.sum, sizeof s->sum);
    s->work.data = l;
    s->replaces = (struct log_span){s->index - stats->snapshot_index, stats->log_bytes};
    l->since_encoded = (struct log_span){0};
    l->encoded_ms = now_ms;
    FLY_CHECK(uv_queue_work(l->config.loop, &s->work, encode, on_encoded) == 0);
}

static void on_kept(void *user)
{
    struct etcd_log *l = user;

    l->stats.snapshots++;
    l->stats.snapshot_index = l->snapshot.index;
    l->stats.snapshot_bytes = l->snapshot.size;
    snapshot_drop(l);
}

/* --- what the replica tells --- */

static void on_load(void *user, uint64_t size)
{
    struct etcd_log *l = user;

    free(l->loading);
    l->loading = malloc(size);
    l->loading_size = size;
    FLY_CHECK(l->loading != NULL);
}

static void on_page(void *user, uint64_t offset, struct fly_bytes data)
{
    struct etcd_log *l = user;

    memcpy(l->loading + offset, data.data, data.size);
}

static enum fly_status on_loaded(void *user, struct fly_error *error)
{
    struct etcd_log *l = user;
    enum fly_status status =
        l->config.hooks.restore(l->config.user, l->loading, l->loading_size, error);

    free(l->loading);
    l->loading = NULL;
    l->stats.snapshot_bytes = l->loading_size;
    l->encoded_bytes = l->loading_size;
    l->stats.snapshot_index = l->replica.floor.index;
    if (status == FLY_OK && l->config.hooks.restored != NULL) {
        l->config.hooks.restored(l->config.user);
    }
    return status;
}

static void on_apply(void *user, uint64_t index, uint64_t term, struct fly_bytes data)
{
    struct etcd_log *l = user;

    l->stats.applied++;
    l->stats.applied_bytes += data.size;
    l->stats.log_bytes += data.size;
    l->since_encoded.entries++;
    l->since_encoded.bytes += data.size;
    l->config.hooks.apply(l->config.user, index, term, data.data, data.size);
}

static void on_lead(void *user, uint64_t term)
{
    struct etcd_log *l = user;

    if (l->replica.floor.index !=
        l->stats.snapshot_index) { /* founded, or stored by another node */
        const uint64_t applied = l->since_encoded.entries;
        const uint64_t after = l->replica.last - l->replica.floor.index;
        if (after < applied) {
            l->stats.log_bytes = l->stats.log_bytes / applied * after; /* an estimate */
            l->since_encoded = (struct log_span){after, l->stats.log_bytes};
        }
        l->stats.snapshot_bytes = l->encoded_bytes = l->replica.floor.size;
    }
    l->encoded_ms = (int64_t)uv_now(l->config.loop);
    free((void *)(uintptr_t)l->config.founding.data);
    l->config.founding = (struct fly_bytes){.size = 0};
    l->stats.term = term;
    l->stats.snapshot_index = l->replica.floor.index;
    l->config.hooks.lead(l->config.user, term);
}

static void on_proved(void *user, uint64_t mark)
{
    struct etcd_log *l = user;

    l->config.proved(l->config.user, mark);
}

static void on_over(void *user, const struct fly_error *error)
{
    struct etcd_log *l = user;

    l->over = true;
    l->config.hooks.failed(l->config.user, error);
}

/* --- requests and answers --- */

/* Nobody ever led there. */
static bool is_void(const struct etcd_log *l)
{
    return l->replica.near && l->replica.last == 0 && l->replica.lead.term == 0;
}

/* Nodes share only the wall clock. Its whole seconds are busy with the heartbeats of events. */
static void align_reads(struct etcd_log *l)
{
    const int64_t now_ms = (int64_t)(uv_hrtime() / 1000000); /* uv_now() may be behind */
    const int64_t second_ms = now_ms - fly_clock_wall_ms() % REPLICA_LOOK_MS;

    replica_align(&l->replica, second_ms + REPLICA_LOOK_MS / 2);
}

static void on_answer(void *user, uint64_t id, struct fly_bytes reply)
{
    struct etcd_log *l = user;
    struct txn_answer answer;
    struct fly_error error;
    const bool log = id == l->replica.log.ask.id;

    if (l->over || l->closed != NULL || (!log && id != l->replica.keep.ask.id)) {
        return;
    }
    l->stepping = true;
    align_reads(l);
    if (txn_read(log ? l->replica.log.ask.kind : l->replica.keep.ask.kind, id, reply, &answer,
                 &error) == FLY_OK) {
        replica_answer(&l->replica, &answer.answer, (int64_t)uv_now(l->config.loop));
    } else {
        on_over(l, &error);
    }
    txn_answer_fini(&answer);
    l->stepping = false;
    if (l->config.expects && is_void(l)) {
        (void)fly_error_set(&error, FLY_FAILED_PRECONDITION,
                            "this slice's log has disappeared from etcd: restore the etcd data");
        on_over(l, &error);
    }
    if (!l->over && l->closed == NULL) {
        snapshot_take(l);
        step(l);
    }
}

static void on_timer(uv_timer_t *timer)
{
    step(timer->data);
}

/* etcd's client keeps each request until it has an answer, so it is not sent again from here. */
static void step(struct etcd_log *l)
{
    const int64_t now_ms = (int64_t)uv_now(l->config.loop);
    const bool late = now_ms > l->due_ms + LATE_MS;
    struct replica_ask ask;

    if (l->stepping || l->over || l->closed != NULL) {
        return;
    }
    if (l->leaves && !l->keeping && replica_free(&l->replica)) {
        replica_leave(&l->replica);
    }
    replica_outrank(&l->replica, etcd_term_floor(l->config.etcd));
    replica_want(&l->replica, l->wanted && (l->config.founds || l->replica.last > 0));
    while (replica_next(&l->replica, now_ms, &ask)) {
        if (ask.tries == 1) {
            etcd_txn(l->config.etcd, txn_pack(l->prefix, &ask), ask.id, on_answer, l);
        } else if (!late) {
            etcd_doubt(l->config.etcd, l, ask.id);
        }
    }
    const int64_t due_ms = replica_deadline(&l->replica);
    l->due_ms = due_ms > now_ms ? due_ms : now_ms;
    FLY_CHECK(uv_timer_start(&l->timer, on_timer, (uint64_t)(l->due_ms - now_ms), 0) == 0);
}

void etcd_log_want(struct etcd_log *l, bool wanted)
{
    l->wanted = wanted;
    step(l);
}

void etcd_log_look(struct etcd_log *l)
{
    replica_look(&l->replica);
    step(l);
}

bool etcd_log_free(const struct etcd_log *l)
{
    return !l->over && replica_free(&l->replica);
}

void etcd_log_append(struct etcd_log *l, const uint8_t *data, size_t size)
{
    l->stats.submitted++;
    replica_append(&l->replica, data, size);
    step(l);
}

void etcd_log_leave(struct etcd_log *l)
{
    l->leaves = true;
    step(l);
}

uint64_t etcd_log_mark(struct etcd_log *l)
{
    const uint64_t mark = replica_mark(&l->replica);

    step(l);
    return mark;
}

/* Slow disks add nothing: a replaced leader would show its old state for up to half a minute. */
bool etcd_log_leads(const struct etcd_log *l)
{
    return l->replica.state == REPLICA_LEADS &&
           (int64_t)uv_now(l->config.loop) - l->replica.proved_ms <=
               FRESH_MS + etcd_allowance_ms(l->config.etcd);
}

void etcd_log_stats(const struct etcd_log *l, struct journal_stats *out)
{
    const struct replica_line *line = &l->replica.log;

    *out = l->stats;
    out->last_index = l->replica.last;
    if (line->ask.id != 0 && line->ask.tries > 0) {
        out->in_flight = 1;
        out->unanswered_ms = (int64_t)uv_now(l->config.loop) - line->sent_ms;
    }
}

/* --- opening, closing --- */

void etcd_log_open(struct etcd_log **out, const struct etcd_log_config *config)
{
    static const struct replica_hooks hooks = {.load = on_load,
                                               .page = on_page,
                                               .loaded = on_loaded,
                                               .apply = on_apply,
                                               .lead = on_lead,
                                               .proved = on_proved,
                                               .kept = on_kept,
                                               .over = on_over};
    struct etcd_log *l = malloc(sizeof *l);
    uint64_t boot = 0;

    FLY_CHECK(l != NULL);
    memset(l, 0, offsetof(struct etcd_log, replica));
    l->config = *config;
    txn_prefix(config->cluster, config->tag, l->prefix);
    randombytes_buf(&boot, sizeof boot);
    replica_init(&l->replica, &hooks, l, boot);
    if (config->founding.data != NULL) {
        replica_found(&l->replica, config->founding_term, config->founding);
    }
    FLY_CHECK(uv_timer_init(config->loop, &l->timer) == 0);
    l->timer.data = l;
    FLY_CHECK(uv_timer_start(&l->timer, on_timer, 0, 0) == 0);
    *out = l;
}

void etcd_log_close(struct etcd_log *l, void (*closed)(void *user), void *user)
{
    l->closed = closed;
    l->closed_user = user;
    etcd_drop(l->config.etcd, l);
    if (l->snapshot.view == NULL) {
        close_now(l);
    } /* else the pool still reads the view */
}

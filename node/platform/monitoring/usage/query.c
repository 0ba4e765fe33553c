/* query - AppMetrics: an edge asks every node for its part of the series, and adds the parts. */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/app_metrics.rpc.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/monitoring/usage/parts.h"
#include "node/platform/platform_base/front_round.h"
#include "node/server/forward.h"
#include "node/server/pool.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/timeline.h"

enum { POINTS_DEFAULT = 120, POINTS_MAX = 4000, HOUR_MS = 3600000, NODE_MS = 3000, POLL_MS = 2 };

struct query {
    struct fanout fan;
    struct front_timer poll;
    uint64_t ticket;
    struct usage_job *job; /* its first key is the node's */
    struct series_range range;
    struct pool pool;
    Fly__V1__AppMetricsReply reply;
    Fly__V1__MetricsPoint *points; /* for each app and step */
    const char **asked;            /* the names of the other nodes */
    bool for_user;
};

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static void add_point(Fly__V1__MetricsPoint *sum, const Fly__V1__MetricsPoint *part)
{
    sum->seconds = larger(sum->seconds, part->seconds);
    sum->cores += part->cores;
    sum->memory_bytes += part->memory_bytes;
    sum->disk_bytes += part->disk_bytes;
    sum->requests += part->requests;
    sum->errors += part->errors;
    sum->latency_sum_ms += part->latency_sum_ms;
    sum->latency_max_ms = larger(sum->latency_max_ms, part->latency_max_ms);
    sum->connections += part->connections;
    sum->restarts += part->restarts;
    sum->release = larger(sum->release, part->release);
}

/* Means are over the samples that the node took, so a replica that moves is not counted twice. */
static void add_stored(const struct query *q)
{
    const uint32_t count = q->range.points;

    for (size_t i = 0; i < q->reply.n_apps * count; i++) {
        const uint64_t *of = q->job->values[count + i].of;
        const uint64_t taken = q->job->values[i % count].of[SERIES_SAMPLES];
        const uint64_t samples = taken > of[SERIES_SAMPLES] ? taken : of[SERIES_SAMPLES];
        if (of[SERIES_SAMPLES] > 0) {
            const Fly__V1__MetricsPoint part = {
                .seconds = (uint32_t)(samples * SERIES_FINE_S),
                .cores = (double)of[SERIES_CPU_MS] / (double)(samples * SERIES_FINE_S * 1000),
                .memory_bytes = of[SERIES_MEMORY] * SERIES_MEMORY_UNIT / samples,
                .disk_bytes = of[SERIES_DISK] * SERIES_DISK_UNIT,
                .requests = of[SERIES_REQUESTS],
                .errors = of[SERIES_ERRORS],
                .latency_sum_ms = of[SERIES_LATENCY_MS],
                .latency_max_ms = (uint32_t)of[SERIES_LATENCY_MAX_MS],
                .connections = of[SERIES_CONNECTIONS],
                .restarts = (uint32_t)of[SERIES_RESTARTS],
                .release = (uint32_t)of[SERIES_RELEASE]};
            add_point(&q->points[i], &part);
        }
    }
}

static void note_unreachable(struct query *q, const char *node)
{
    q->reply.unreachable[q->reply.n_unreachable++] = pool_text(&q->pool, node);
}

static void on_poll(struct front *f, struct front_timer *timer)
{
    struct query *q = FLY_CONTAINER(timer, struct query, poll);

    if (!atomic_load(&q->job->done)) { /* the store's thread ends it, also during a shutdown */
        front_timer_set(f, timer, POLL_MS, on_poll);
        return;
    }
    add_stored(q);
    fanout_release(&q->fan);
}

static void on_part(struct fanout *fan, uint64_t node, const struct rpc_reply *reply)
{
    struct query *q = FLY_CONTAINER(fan, struct query, fan);
    const Fly__V1__AppMetricsReply *part = (const Fly__V1__AppMetricsReply *)reply->message;

    if (reply->status != FLY_OK || part->n_apps != q->reply.n_apps) {
        note_unreachable(q, q->asked[node]);
        return;
    }
    if (part->n_unreachable > 0) {
        note_unreachable(q, q->asked[node]);
    }
    for (size_t i = 0; i < part->n_apps; i++) {
        for (size_t k = 0; k < part->apps[i]->n_points; k++) {
            const Fly__V1__MetricsPoint *point = part->apps[i]->points[k];
            if (point->index < q->range.points) {
                add_point(&q->points[i * q->range.points + point->index], point);
            }
        }
    }
}

static int64_t time_of(const struct query *q, uint32_t index)
{
    return (q->range.from_s + (int64_t)index * q->range.step_s) * 1000;
}

static void add_mark(struct query *q, Fly__V1__AppSeries *series, int64_t time_ms, uint32_t release,
                     const Fly__V1__AppEvent *event)
{
    Fly__V1__MetricsMark *mark = pool_message(&q->pool, &fly__v1__metrics_mark__descriptor);

    mark->time_ms = time_ms;
    mark->release = release;
    mark->failed = event != NULL && event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED;
    mark->text = pool_text(&q->pool, event != NULL ? event->text : "");
    series->deploys[series->n_deploys++] = mark;
}

/* When an earlier app of the same name ended. A time that lies ahead would hide this app's data. */
static int64_t predecessor_end_ms(const Fly__V1__App *app)
{
    return timeline_is_ahead(app->destroyed_ms, host_now().wall_ms) ? 0 : app->destroyed_ms;
}

/* The record has only its latest events. Earlier deploys are known from the points. */
static void mark_deploys(struct query *q, Fly__V1__AppSeries *series, const Fly__V1__App *app)
{
    const int64_t oldest_ms =
        app->n_history > 0 ? app->history[app->n_history - 1]->time_ms : INT64_MAX;

    series->deploys = pool_take(&q->pool, series->n_points + app->n_history + 1, sizeof(void *));
    for (size_t i = 1; i < series->n_points; i++) {
        const Fly__V1__MetricsPoint *point = series->points[i];
        if (point->release > series->points[i - 1]->release && series->points[i - 1]->release > 0 &&
            time_of(q, point->index + 1) < oldest_ms) {
            add_mark(q, series, time_of(q, point->index), point->release, NULL);
        }
    }
    for (size_t i = app->n_history; i > 0; i--) {
        const Fly__V1__AppEvent *event = app->history[i - 1];
        /* a failure without a release has changed nothing, and its text is not for every user */
        if (event->release != 0 &&
            (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_DEPLOYED ||
             event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED) &&
            event->time_ms >= time_of(q, 0) && event->time_ms < time_of(q, q->range.points) &&
            event->time_ms > predecessor_end_ms(app)) {
            add_mark(q, series, event->time_ms, event->release, event);
        }
    }
}

static void on_all_parts(struct fanout *fan)
{
    struct query *q = FLY_CONTAINER(fan, struct query, fan);
    struct rpc_call *call = front_slot_give(&fan->front->served, q->ticket);

    for (size_t i = 0; i < q->reply.n_apps; i++) {
        Fly__V1__AppSeries *series = q->reply.apps[i];
        const Fly__V1__App *app =
            q->for_user ? apps_find(fan->front, series->owner, series->name) : NULL;
        series->points = pool_take(&q->pool, q->range.points, sizeof(void *));
        for (uint32_t k = 0; k < q->range.points; k++) {
            Fly__V1__MetricsPoint *point = &q->points[i * q->range.points + k];
            /* An earlier app of the same name is not this app. */
            if (point->seconds > 0 &&
                (app == NULL || time_of(q, k + 1) > predecessor_end_ms(app))) {
                series->points[series->n_points++] = point;
            }
        }
        if (app != NULL) {
            mark_deploys(q, series, app);
        }
    }
    if (call != NULL) {
        rpc_call_reply(call, &q->reply.base);
    }
    usage_job_destroy(q->job);
    pool_free(&q->pool);
    free(q);
}

/* Starts to read this node's part. NULL: the call was refused. */
static struct query *begin(struct front *f, struct rpc_call *call,
                           const Fly__V1__NodeMetricsRequest *wanted)
{
    const uint64_t ticket = front_slot_take(&f->served, call);

    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
        return NULL;
    }
    struct query *q = calloc(1, sizeof *q);
    FLY_CHECK(q != NULL);
    *q = (struct query){.fan = fanout_begin(f, on_part, on_all_parts),
                        .ticket = ticket,
                        .job = usage_job_create(wanted->n_apps + 1, wanted->points),
                        .range = {wanted->from_ms / 1000, wanted->step_s, wanted->points},
                        .reply = FLY__V1__APP_METRICS_REPLY__INIT};
    q->job->range = q->range;
    q->reply.from_ms = wanted->from_ms;
    q->reply.step_s = wanted->step_s;
    q->reply.points = wanted->points;
    q->reply.n_apps = wanted->n_apps;
    q->reply.apps = pool_take(&q->pool, wanted->n_apps, sizeof(void *));
    q->reply.unreachable =
        pool_take(&q->pool, f->config.directory->member_count + STREAMS_MAX + 1, sizeof(char *));
    q->points = pool_take(&q->pool, wanted->n_apps * wanted->points, sizeof q->points[0]);
    for (size_t i = 0; i < wanted->n_apps; i++) {
        Fly__V1__AppSeries *series = pool_message(&q->pool, &fly__v1__app_series__descriptor);
        series->name = pool_text(&q->pool, wanted->apps[i]->name);
        series->owner = pool_text(&q->pool, wanted->apps[i]->owner);
        q->reply.apps[i] = series;
        (void)fly_copy_string(q->job->keys[i + 1].name, FLY_NAME_SIZE, series->name);
        (void)fly_copy_string(q->job->keys[i + 1].owner, FLY_SUBJECT_SIZE, series->owner);
    }
    for (size_t i = 0; i < wanted->n_apps * wanted->points; i++) {
        fly__v1__metrics_point__init(&q->points[i]);
        q->points[i].index = (uint32_t)(i % wanted->points);
    }
    if (usage_of(f) != NULL && usage_store_submit(usage_of(f)->store, q->job)) {
        fanout_hold(&q->fan);
        front_timer_set(f, &q->poll, POLL_MS, on_poll);
    } else if (usage_of(f) != NULL) {
        note_unreachable(q, f->config.node_name);
    }
    return q;
}

static bool check_size(struct rpc_call *call, Fly__V1__AppMetricsKey *const *apps, size_t count,
                       uint32_t points)
{
    bool ok = count > 0 && count * points <= POINTS_MAX;

    for (size_t i = 0; ok && i < count; i++) {
        ok = fly_name_ok(apps[i]->name);
    }
    if (!ok) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, "",
                     "a request needs valid app names, and is limited to %d points in total",
                     POINTS_MAX);
    }
    return ok;
}

static void read_part(struct front *f, const struct front_request *in)
{
    const Fly__V1__NodeMetricsRequest *wanted = in->message;

    if (!series_range_ok(
            &(struct series_range){wanted->from_ms / 1000, wanted->step_s, wanted->points})) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, "",
                     "invalid time range");
    } else if (check_size(in->call, wanted->apps, wanted->n_apps, wanted->points)) {
        struct query *q = begin(f, in->call, wanted);
        if (q != NULL) {
            fanout_release(&q->fan);
        }
    }
}

static void ask_others(struct front *f, struct query *q, const struct rpc_call *call,
                       const Fly__V1__NodeMetricsRequest *wanted)
{
    const struct directory *d = f->config.directory;
    uint32_t unasked[STREAMS_MAX];
    const uint32_t unasked_count = front_round_unasked(f, unasked);
    char name[FLY_NAME_SIZE];

    q->asked = pool_take(&q->pool, d->member_count + 1, sizeof q->asked[0]);
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        const struct remote_call remote = {.to = m,
                                           .method = &rpc_app_metrics_node_read,
                                           .request = &wanted->base,
                                           .parent = call,
                                           .timeout_ms = NODE_MS};
        const bool observes = m->meta.runs || (m->credential.roles & NODE_ROLE_EDGE) != 0;
        if (m->self || !observes || front_host_is_gone(f, m)) {
            continue;
        }
        q->asked[i] = pool_text(&q->pool, m->credential.name);
        if (m->state != GOSSIP_ALIVE || !fanout_send(&q->fan, &remote, i)) {
            note_unreachable(q, q->asked[i]);
        }
    }
    for (uint32_t i = 0; i < unasked_count; i++) {
        const struct gossip_member *m = directory_host(d, unasked[i]);
        if (m == NULL || front_host_is_gone(f, m)) { /* the others were asked as edges, or start */
            note_unreachable(q, front_host_name(f, unasked[i], name));
        }
    }
}

static void read_all(struct front *f, const struct front_request *in)
{
    const Fly__V1__AppMetricsRequest *asked = in->message;
    const uint32_t points = asked->points == 0 ? POINTS_DEFAULT : larger(asked->points, 2);
    const int64_t to_ms = asked->to_ms != 0 ? asked->to_ms : in->now.wall_ms;
    Fly__V1__NodeMetricsRequest wanted = FLY__V1__NODE_METRICS_REQUEST__INIT;
    struct pool pool = {0};

    if (to_ms < 0 || asked->from_ms < 0 || asked->from_ms >= to_ms) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false, "",
                     "the time range must begin before it ends");
        return;
    }
    if (!check_size(in->call, asked->apps, asked->n_apps, points)) {
        return;
    }
    const struct series_range range =
        series_choose((asked->from_ms != 0 ? asked->from_ms : to_ms - HOUR_MS) / 1000,
                      to_ms / 1000 + 1, points, in->now.wall_ms / 1000 + 1);
    wanted.from_ms = range.from_s * 1000;
    wanted.step_s = range.step_s;
    wanted.points = range.points;
    wanted.apps = pool_take(&pool, asked->n_apps, sizeof(void *));
    for (; wanted.n_apps < asked->n_apps; wanted.n_apps++) {
        const Fly__V1__AppMetricsKey *key = asked->apps[wanted.n_apps];
        const Fly__V1__App *app = apps_resolve(f, in->user, key->owner, key->name);
        Fly__V1__AppMetricsKey *found = pool_message(&pool, &fly__v1__app_metrics_key__descriptor);
        found->name = key->name;
        if (app != NULL && (app->current != NULL || app->rollout != NULL)) {
            found->owner = app->owner;
        }
        wanted.apps[wanted.n_apps] = found;
    }
    struct query *q = begin(f, in->call, &wanted);
    if (q != NULL) {
        q->for_user = true;
        ask_others(f, q, in->call, &wanted);
        fanout_release(&q->fan);
    }
    pool_free(&pool);
}

const struct front_method usage_methods[] = {
    {&rpc_app_metrics_read, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = read_all},
    {&rpc_app_metrics_node_read, .roles = NODE_ROLE_EDGE, .handle = read_part},
    {.method = NULL},
};

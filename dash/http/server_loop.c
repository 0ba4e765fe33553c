/*
 * server_loop - what the parts of the server, and other threads, ask of its loop: the time, a turn
 * for a job, what it counts, and its end.
 */
#include "dash/http/server_internal.h"
#include "proto/base/check.h"

enum { GOODBYE_MS = 400 }; /* for answers and close frames to leave */

int64_t server_now_ms(const struct server *server)
{
    return (int64_t)uv_now(&server->loop);
}

void server_drain(struct server *server)
{
    for (;;) {
        pthread_mutex_lock(&server->jobs_lock);
        struct server_job *job = NULL;
        if (!fly_list_empty(&server->jobs)) {
            job = FLY_CONTAINER(server->jobs.next, struct server_job, link);
            fly_list_drop(&job->link);
        }
        pthread_mutex_unlock(&server->jobs_lock);
        if (job == NULL) {
            return;
        }
        job->run(job);
    }
}

void server_post(struct server *server, struct server_job *job)
{
    pthread_mutex_lock(&server->jobs_lock);
    fly_list_append(&server->jobs, &job->link);
    pthread_mutex_unlock(&server->jobs_lock);
    uv_async_send(&server->wake);
}

void server_wake(struct server *server)
{
    if (!atomic_exchange(&server->woken, true)) {
        uv_async_send(&server->wake);
    }
}

static void on_stopped(uv_timer_t *timer)
{
    struct server *server = timer->data;
    uv_stop(&server->loop);
}

/* No browser and no answer is on its way. */
static bool all_gone(const struct server *server)
{
    for (struct fly_list *at = server->calls.next; at != &server->calls; at = at->next) {
        const struct http_call *call = FLY_CONTAINER(at, struct http_call, link);
        if (call->answered || call->signout != 0) {
            return false;
        }
    }
    return atomic_load(&server->browsers) == 0 && fly_list_empty(&server->websockets);
}

void server_gone(struct server *server)
{
    if (uv_is_active((uv_handle_t *)&server->stop) && all_gone(server)) {
        uv_timer_start(&server->stop, on_stopped, 0, 0);
    }
}

void server_end(struct server *server)
{
    uv_timer_start(&server->stop, on_stopped, GOODBYE_MS, 0);
    server_gone(server);
}

struct dash_counters server_counters(struct server *server)
{
    return (struct dash_counters){
        .browsers = atomic_load(&server->browsers),
        .frames = atomic_load(&server->frames),
        .resyncs = atomic_load(&server->resyncs),
        .requests = atomic_load(&server->requests),
        .refused = atomic_load(&server->refused),
        .pace_ms = atomic_load(&server->pace_ms),
    };
}

/*
 * session_edges - a session that stays connected keeps asking its edge for the other edges.
 *
 * The session's thread may be reading a stream or waiting for a command, so the library's timer
 * asks. That thread takes the last answer when it has to choose an edge.
 */
#include <pthread.h>
#include <stdlib.h>

#include "client/lib/session/nng_way.h"
#include "client/lib/session/session_parts.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/rpc/timer.h"

enum {
    SESSION_EDGES_EVERY_S = 5,
    QUIET_KEEPALIVE_MS = 1000 * (SESSION_EDGES_EVERY_S + 1),
};

struct edge_news {
    struct rpc_channel *channel;
    struct rpc_timer timer;
    pthread_mutex_t lock; /* for the rest */
    struct rpc_reply last;
    bool has_ended; /* the connection closes, or asking again cannot help */
};

static void on_answer(void *user, struct rpc_reply *reply)
{
    struct edge_news *news = user;

    FLY_CHECK(pthread_mutex_lock(&news->lock) == 0);
    if (reply->status == FLY_OK) {
        rpc_reply_fini(&news->last);
        rpc_reply_move(&news->last, reply);
    }
    news->has_ended |= reply->status == FLY_UNIMPLEMENTED || reply->status == FLY_UNAUTHENTICATED;
    FLY_CHECK(pthread_mutex_unlock(&news->lock) == 0);
}

static void arm(struct edge_news *news)
{
    (void)rpc_timer_arm(&news->timer, fly_clock_boot_ms() + SESSION_EDGES_EVERY_S * 1000LL);
}

static void ask(void *user)
{
    const Fly__V1__EdgesRequest request = FLY__V1__EDGES_REQUEST__INIT;
    const struct rpc_call_options options = {.timeout_ms = SESSION_EDGES_EVERY_S * 1000LL};
    struct edge_news *news = user;

    FLY_CHECK(pthread_mutex_lock(&news->lock) == 0);
    const bool asks = !news->has_ended;
    if (asks) {
        arm(news);
    }
    FLY_CHECK(pthread_mutex_unlock(&news->lock) == 0);
    if (asks) {
        (void)rpc_channel_start(news->channel, &rpc_edge_edges, &request.base, &options, on_answer,
                                news, NULL);
    }
}

void session_edges_follow(struct session *session)
{
    if (session->hello->n_edges == 0) { /* only users learn of edges */
        return;
    }
    struct edge_news *news = calloc(1, sizeof *news);
    FLY_CHECK(news != NULL && pthread_mutex_init(&news->lock, NULL) == 0);
    news->channel = session->channel;
    rpc_timer_init(&news->timer, ask, news);
    session->news = news;
    arm(news);
}

void session_stop_pinging(struct session *session)
{
    if (session->channel != NULL) {
        rpc_channel_lengthen_keepalive(session->channel, QUIET_KEEPALIVE_MS);
    }
}

void session_edges_take(struct session *session)
{
    struct edge_news *news = session->news;

    if (news == NULL) {
        return;
    }
    FLY_CHECK(pthread_mutex_lock(&news->lock) == 0);
    const Fly__V1__EdgesReply *reply = (const Fly__V1__EdgesReply *)news->last.message;
    if (reply != NULL) {
        choices_tell_again(&session->choices, reply->edges, reply->n_edges);
        rpc_reply_fini(&news->last);
        news->last = (struct rpc_reply){0};
    }
    FLY_CHECK(pthread_mutex_unlock(&news->lock) == 0);
}

void session_disconnect(struct session *session)
{
    struct edge_news *news = session->news;

    if (news != NULL) {
        FLY_CHECK(pthread_mutex_lock(&news->lock) == 0);
        news->has_ended = true;
        FLY_CHECK(pthread_mutex_unlock(&news->lock) == 0);
        rpc_timer_stop(&news->timer);
    }
    rpc_channel_close(session->channel);
    session->channel = NULL;
    nng_way_close(session->way);
    session->way = NULL;
    if (news != NULL) {
        session_edges_take(session);
        (void)pthread_mutex_destroy(&news->lock);
        free(news);
        session->news = NULL;
    }
}

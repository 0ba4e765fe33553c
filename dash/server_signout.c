/*
 * server_signout - DELETE /v1/session: what the session opened ends at once. Who asked is answered
 * when that is stored: their cookie opens nothing after a restart either.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dash/api/browser.h"
#include "dash/http/server_internal.h"
#include "dash/http/websocket.h"
#include "dash/live/live.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"
#include "proto/model/invite.h"

/* One write at a time, of all that signed out until it began: on a thread of libuv's, since the
 * api's may all wait for edges. */
struct signouts {
    struct server *server;
    uv_work_t work;
    bool busy;       /* it is under way */
    uint64_t last;   /* number of the newest one */
    uint64_t stored; /* of the newest in `bytes` */
    size_t size;
    uint8_t bytes[DASH_ENDED_SIZE_MAX];
};

struct signouts *server_signouts_create(struct server *server)
{
    struct signouts *s = calloc(1, sizeof *s);
    FLY_CHECK(s != NULL);
    s->server = server;
    return s;
}

static void answer(struct http_call *call)
{
    char header[HTTP_COOKIE_FRAME_SIZE];
    http_call_set_cookie(call, "", "; Max-Age=0", header, sizeof header);
    http_reply(call, 204, NULL, header, (struct fly_bytes){0});
}

static void on_thread(uv_work_t *work)
{
    const struct signouts *s = work->data;
    const struct dash_sessions *sessions = &s->server->config->sessions;
    struct fly_error error = {0};
    if (sessions->keep != NULL &&
        sessions->keep(sessions->user, (struct fly_bytes){s->bytes, s->size}, &error) != FLY_OK) {
        fly_log_warn("dash.signouts_not_saved", F_STR("error", error.text),
                     F_STR("effect", "signed-out sessions may become valid again after a restart"));
    }
}

static void on_stored(uv_work_t *work, int status);

static void store(struct signouts *s)
{
    s->busy = true;
    s->stored = s->last;
    s->size = signin_encode(s->server->signin, s->bytes);
    s->work.data = s;
    FLY_CHECK(uv_queue_work(&s->server->loop, &s->work, on_thread, on_stored) == 0);
}

static void on_stored(uv_work_t *work, int status)
{
    struct signouts *s = work->data;
    struct fly_list *calls = &s->server->calls;
    (void)status;
    s->busy = false;
    for (struct fly_list *at = calls->next; at != calls; at = at->next) {
        struct http_call *call = FLY_CONTAINER(at, struct http_call, link);
        if (call->signout != 0 && call->signout <= s->stored) {
            call->signout = 0;
            answer(call);
        }
    }
    if (s->last > s->stored) {
        store(s);
    }
}

void server_sign_out_all(struct server *server)
{
    signin_end_all(server->signin, fly_clock_wall_ms());
    store(server->signouts);
}

/* What the session's cookie opened and is still open ends with it. */
static void end_session(struct server *server, const struct server_identity *who)
{
    /* Another cookie of the session may hold a token that outlasts this one. */
    const int64_t ends_ms = who->who.expires_ms + (who->continued ? INVITE_SESSION_MAX_MS : 0);

    signin_end(server->signin, who->session, ends_ms, clock_watch_passed_ms());
    if (who->continued && server->api != NULL) {
        api_withdraw_codes(server->api, who->token,
                           (struct fly_bytes){who->session, SIGNIN_ID_SIZE});
    }
    live_sign_out(server->live, who->session);
    websockets_sign_out(server, who->session);
    for (struct fly_list *at = server->calls.next; at != &server->calls; at = at->next) {
        struct server_identity *identity = FLY_CONTAINER(at, struct http_call, link)->identity;
        if (identity != NULL && identity->by_cookie &&
            memcmp(identity->session, who->session, SIGNIN_ID_SIZE) == 0) {
            identity->ended = "signed out";
        }
    }
}

void server_sign_out(struct http_call *call)
{
    struct signouts *s = call->server->signouts;
    if (!call->identity->by_cookie) {
        answer(call);
        return;
    }
    if (!http_call_same_origin(call)) {
        http_error(call, 403, "PERMISSION_DENIED", "cross-origin request rejected",
                   "with cookie authentication, the Origin header must match this server", false);
        return;
    }
    end_session(call->server, call->identity);
    call->signout = ++s->last;
    if (!s->busy) {
        store(s);
    }
}

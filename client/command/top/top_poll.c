#include "client/command/top/top_poll.h"

#include "proto/base/check.h"

/* On a thread of the library. */
static void on_polled(void *user, struct rpc_reply *reply)
{
    struct poll_call *poll = user;

    FLY_CHECK(pthread_mutex_lock(&poll->lock) == 0);
    rpc_reply_move(&poll->reply, reply);
    poll->done = true;
    FLY_CHECK(pthread_mutex_unlock(&poll->lock) == 0);
}

void poll_begin(struct session *session, struct poll_call *poll, int64_t now)
{
    const struct rpc_call_options options =
        session_options(session, session_timeout(session, POLL_TIMEOUT_MS));

    if (poll->under_way || now < poll->next_ms || session->channel == NULL) {
        return;
    }
    poll->next_ms = now + poll->every_ms;
    poll->under_way = rpc_channel_start(session->channel, poll->method, poll->request, &options,
                                        on_polled, poll, NULL) == FLY_OK;
}

bool poll_end(struct poll_call *poll, struct rpc_reply *out)
{
    bool done = false;

    if (!poll->under_way) {
        return false;
    }
    FLY_CHECK(pthread_mutex_lock(&poll->lock) == 0);
    done = poll->done;
    if (done) {
        rpc_reply_move(out, &poll->reply);
        poll->done = false;
        poll->under_way = false;
    }
    FLY_CHECK(pthread_mutex_unlock(&poll->lock) == 0);
    return done;
}

void poll_init(struct poll_call *poll, const struct rpc_method *method,
               const ProtobufCMessage *request, int64_t every_ms)
{
    *poll = (struct poll_call){.method = method, .request = request, .every_ms = every_ms};
    FLY_CHECK(pthread_mutex_init(&poll->lock, NULL) == 0);
}

void poll_fini(struct poll_call *poll)
{
    rpc_reply_fini(&poll->reply);
    (void)pthread_mutex_destroy(&poll->lock);
}

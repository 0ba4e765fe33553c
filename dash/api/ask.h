/*
 * ask - one call on somebody's behalf, which may wait for long: for a job, for its end, or for a
 * turn in the line. It leaves on a thread of the pool and is waited for by nobody; the dash's
 * thread hears of its end. So any number of workers may wait, and none keeps a thread.
 */
#ifndef FLY_DASH_ASK_H
#define FLY_DASH_ASK_H

#include "dash/api/api_internal.h"
#include "fly/v1/work.pb-c.h"
#include "proto/auth/token.h"

enum { ASK_TEXT_SIZE = 64 };

struct ask {
    struct action action;
    struct actions_note note; /* the answer has come */
    struct fly_list link;     /* of api->asks */
    struct api *api;
    void (*ended)(struct ask *ask, struct http_call *call);  /* the caller still waits */
    void (*failed)(struct ask *ask, struct http_call *call); /* likewise; NULL: as for all */
    uint64_t call;                                           /* of http_defer */
    unsigned parts; /* of action and note: both must be over before it is freed */
    char token[TOKEN_TEXT_MAX + 1];
    Fly__V1__WorkRequest q; /* its texts are the next ones */
    char queue[ASK_TEXT_SIZE];
    char id[ASK_TEXT_SIZE];
    char worker[ASK_TEXT_SIZE];
    char plan[ASK_TEXT_SIZE];
    char times[ASK_TEXT_SIZE];
    char key[HTTP_KEY_SIZE];
    uint8_t *data; /* owned */
    const struct rpc_method *method;
    ProtobufCMessage *request; /* instead of `q`; NULL: it is about queues */
    int64_t extra_ms;          /* that the answer to `request` may take */
    enum fly_status status;
    struct rpc_reply reply; /* FLY_OK: of a WorkReply, or of `method` */
    struct failure failure;
};

/* Never NULL; `ended` answers the call, if it is still there. */
struct ask *ask_create(struct api *api, struct http_call *call, const struct rpc_method *method,
                       Fly__V1__WorkKind kind,
                       void (*ended)(struct ask *ask, struct http_call *call));
/* The same for any unary method that answers within API_TIMEOUT_MS and `extra_ms`. The request is
 * copied. */
struct ask *ask_create_for(struct api *api, struct http_call *call, const struct rpc_method *method,
                           const ProtobufCMessage *request,
                           void (*ended)(struct ask *ask, struct http_call *call));
/* Sends it; it frees itself. */
void ask_send(struct ask *ask, struct http_call *call);
/* Those that nobody answers any more, after actions_destroy. */
void asks_free(struct api *api);

#endif

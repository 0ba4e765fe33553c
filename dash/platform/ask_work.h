/* ask_work - a call of dash/api/ask.h about queues. */
#ifndef FLY_DASH_PLATFORM_ASK_WORK_H
#define FLY_DASH_PLATFORM_ASK_WORK_H

#include "dash/api/ask.h"

/* As ask_create, with the method that serves this kind of request. */
struct ask *ask_work(struct api *api, struct http_call *call, Fly__V1__WorkKind kind,
                     void (*ended)(struct ask *ask, struct http_call *call));
/* Takes a copy of the body as its data. */
void ask_take_body(struct ask *ask, struct http_call *call);
/* The first job of the answer; NULL: there is none. */
const Fly__V1__WorkJob *ask_job(const struct ask *ask);

#endif

/* reading - a request that takes several calls to an edge, as a single task. */
#ifndef FLY_DASH_APPS_READING_H
#define FLY_DASH_APPS_READING_H

#include "dash/api/task.h"

/* The task's `user`. */
struct reading {
    char name[FLY_NAME_SIZE];
    char subject[TOKEN_SUBJECT_SIZE];
    uint32_t from; /* release numbers; 0: not given */
    uint32_t to;
    uint32_t events; /* of each app in a list; 0: the list has no events and no replicas */
    bool pending;    /* an app without a release counts too */
    bool all;        /* even one that lists leave out */
    bool partial;    /* an unreachable host does not fail the request */
    json_t *body;    /* the validated body or query; the task owns it */
    json_t *result;  /* the response, if the task ends with FLY_OK */
};

/* Runs `run` on a thread of the pool, and then responds. `wanted` may be NULL. */
void reading_start(struct api *api, struct http_call *call, const char *name,
                   const struct reading *wanted,
                   void (*run)(struct task *task, struct session *session));

/* --- on the task's thread --- */

/* Replaces the task's reply, to which `request` may point. With `once`, it does not retry. */
bool reading_call(struct task *task, struct session *session, const struct rpc_method *method,
                  const ProtobufCMessage *request);
void reading_fail_missing(struct task *task, const char *message);

#endif

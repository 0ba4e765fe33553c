/*
 * task - one call of an edge on somebody's behalf: an action with its request and what came of it.
 *
 * Made on the dash's thread, run on a thread of the pool, `ended` on the dash's thread. Freed by
 * task_destroy, which `ended` calls.
 */
#ifndef FLY_DASH_TASK_H
#define FLY_DASH_TASK_H

#include "client/lib/launching.h"
#include "client/lib/output/shape_reply.h"
#include "dash/api/api_internal.h"
#include "proto/auth/token.h"
#include "proto/model/devices.h"
#include "proto/model/region_list.h"

enum { API_TICKET_SIZE = 257 };

/* The optional fields of a launch. */
struct launch_choices {
    uint32_t ttl_s;
    uint32_t count; /* 0: the request has none */
    bool partial;
    char labels[FLY_LABELS_SIZE];
    struct vm_conditions conditions;
    bool whole_machine;
    bool reserved;
    bool only_existing;
    uint32_t lease_s;
    char devices[DEVICE_COUNTS_SIZE];
    char ticket[API_TICKET_SIZE];
    bool newcomer;
    bool urgent;
    int64_t starts_ms;
    int64_t ends_ms;
    bool nested;
    bool take;
};

/* One kind of machine that a launch asks for. The first part also has the rest of the request. */
struct launch_part {
    char region[REGION_LIST_SIZE]; /* maybe several */
    char name[EVENT_NAME_SIZE];
    uint32_t cores;
    uint64_t memory_bytes;
    enum vm_packing packing;
    struct launching_candidates candidates;
    struct launch_choices choices;
};

/* Without a key, a workload or a timeout. Borrows from the parts. Returns the first of `out`. */
struct launching_spec *launch_parts_spec(const struct launch_part *first,
                                         const struct launch_part *more, size_t more_count,
                                         struct launching_spec out[static FLY_PARTS_MAX]);

struct task {
    struct action action;
    struct api *api;
    void (*ended)(struct task *task);
    void (*run)(struct task *task, struct session *session); /* instead of the one call, or NULL */
    void *user;
    uint64_t call; /* of http_defer; 0: nobody waits */
    int64_t until_ms;

    /* what is asked for */
    char token[TOKEN_TEXT_MAX + 1];
    const struct rpc_method *method; /* NULL: a launch */
    ProtobufCMessage *request;       /* owned */
    shape_reply *to_json;            /* for api_forward */
    shape_page *to_text;             /* for api_forward_page */
    bool changes;                    /* for api_forward */
    bool once;                       /* the request is not safe to repeat */
    uint32_t limit;                  /* for an `ended` that shortens the reply */

    /* a launch, which takes several calls */
    struct launch_part first;
    struct launch_part *more; /* owned */
    size_t more_count;
    bool useless;
    bool key_given;
    struct fly_key key;

    /* what came of it */
    bool ran;
    bool stopped;           /* the dash ends */
    bool capped;            /* not even tried: as many VMs live as this dash may bring */
    enum fly_status status; /* FLY_OK: `reply`, or for a launch `result`; else `failure` */
    struct rpc_reply reply;
    struct failure failure;
    bool launched; /* result is filled */
    struct launching_result result;
};

/* Never NULL; the token is copied (cut tokens mean nothing: an edge says so). */
struct task *task_create_launch(struct api *api, const char *token,
                                void (*ended)(struct task *task));
/* The same for any unary method. The request is copied. */
struct task *task_create(struct api *api, const char *token, const struct rpc_method *method,
                         const ProtobufCMessage *request, void (*ended)(struct task *task));
void task_destroy(struct task *task);
/* False: too many wait; nothing will come, the task is still the caller's. */
bool task_submit(struct task *task);
/* The call is answered when the task ends; at once, with 503, if too many wait: then the
 * task is destroyed, and the result is false. */
bool api_submit(struct http_call *call, struct task *task);
/* Sends a copy of the request to an edge with the caller's token, and answers with the reply as
 * JSON or with the edge's error. Every HTTP method but GET counts as a change. */
void api_forward(struct api *api, struct http_call *call, const struct rpc_method *method,
                 const ProtobufCMessage *request, shape_reply *to_json);
/* The same for a request that reads a long list. */
void api_forward_page(struct api *api, struct http_call *call, const struct rpc_method *method,
                      const ProtobufCMessage *request, shape_page *to_text);

#endif

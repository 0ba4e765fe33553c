/*
 * task - one call of an edge on somebody's behalf: an action with its request and what came of it.
 *
 * Made on the dash's thread, run on a thread of the pool, `ended` on the dash's thread. Freed by
 * task_destroy, which `ended` calls.
 */
#ifndef FLY_DASH_TASK_H
#define FLY_DASH_TASK_H

#include "client/lib/launching.h"
#include "dash/api/api_internal.h"
#include "dash/api/sse.h"
#include "proto/auth/token.h"
#include "proto/model/region_list.h"

enum task_kind {
    TASK_LIST,
    TASK_STATUS,
    TASK_LAUNCH,
    TASK_DESTROY,
    TASK_WANT,
    TASK_STATS,
    TASK_DELETE_LOG,
    TASK_HISTORY,
};

struct task {
    struct action action;
    struct api *api;
    enum task_kind kind;
    void (*ended)(struct task *task);
    void *user;
    uint64_t call; /* of http_defer; 0: nobody waits */
    int64_t until_ms;

    /* what is asked for */
    char token[TOKEN_TEXT_MAX + 1];
    char region[REGION_LIST_SIZE]; /* LAUNCH: maybe several */
    char machine[EVENT_NAME_SIZE]; /* LIST, and so is the next one */
    char subject[EVENT_NAME_SIZE];
    char vm[API_VM_SIZE];
    Fly__V1__VmWant want;
    uint32_t state;
    uint64_t after;
    uint32_t limit;
    Fly__V1__EventType types[SSE_TYPES_MAX]; /* HISTORY */
    size_t type_count;
    char *before; /* HISTORY; freed with the task; NULL: none */
    char name[EVENT_NAME_SIZE];
    uint32_t cores;
    uint64_t memory_bytes;
    enum vm_packing packing;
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
struct task *task_create(struct api *api, enum task_kind kind, const char *token,
                         void (*ended)(struct task *task));
void task_destroy(struct task *task);
/* False: too many wait; nothing will come, the task is still the caller's. */
bool task_submit(struct task *task);
/* The call is answered when the task ends; at once, with 503, if too many wait. */
void api_submit(struct http_call *call, struct task *task);

#endif

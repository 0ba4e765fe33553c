/*
 * jobs - the deploys that this edge runs for its callers, from the request until they are
 * forgotten.
 */
#ifndef FLY_NODE_APPS_DEPLOYS_JOBS_H
#define FLY_NODE_APPS_DEPLOYS_JOBS_H

#include "node/platform/apps/deploys/download.h"
#include "node/platform/apps/deploys/request.h"
#include "node/server/method.h"
#include "node/server/worker.h"
#include "proto/base/list.h"

enum {
    DEPLOY_ID_NODE_BYTES = 4, /* an id begins with the id of its node */
    DEPLOY_ID_BYTES = 8,
    DEPLOY_ID_SIZE = 2 * DEPLOY_ID_BYTES + 1,
    DEPLOY_WAITERS_MAX = 16,
};

/* A call of Deploys.Get that waits for news. */
struct deploy_waiter {
    uint64_t ticket; /* in front.served; 0: free */
    uint64_t from_line;
    int64_t until_ms;
};

struct deploy_job {
    struct fly_list link;
    char id[DEPLOY_ID_SIZE];
    struct gate_peer user;
    char app[FLY_NAME_SIZE]; /* that it changes; "": unknown, or none */
    char token[TOKEN_TEXT_MAX + 1];
    Fly__V1__DeployState state;
    int64_t deadline_ms; /* of the next part, of the command, or of the ended job */
    Fly__V1__StartDeployRequest *request; /* NULL: the job has ended */
    bool following;                       /* the second worker, which records the branch, runs */
    bool cancelled;
    bool timed_out;
    bool plans;  /* it changes nothing, so it has failed if its result is lost */
    bool pushed; /* the archive is a git push, and `archive_size` is only its limit */
    int archive; /* -1: none */
    uint64_t archive_size;
    uint64_t received;
    struct download download; /* of FETCH_IMAGE */
    struct deploy_worker worker;
    struct deploy_output output;
    uint32_t exit_code;
    char error[DEPLOY_LINE_SIZE];
    int64_t report_ms; /* when the app's history gets the failure, unless a caller reads it; or 0 */
    struct deploy_output report_output;
    struct deploy_waiter waiters[DEPLOY_WAITERS_MAX];
};

struct deploy_jobs {
    struct fly_list list; /* oldest first */
    int64_t due_ms;
};

struct deploy_jobs *deploy_jobs_create(void);
void deploy_jobs_destroy(struct deploy_jobs *jobs);
void deploy_jobs_turn(struct front *f, int64_t now_ms);

/* For a request that passed its check. NULL: `error` says why; UNAVAILABLE if the edge is busy. */
struct deploy_job *deploy_job_start(struct front *f, const struct front_request *in,
                                    struct fly_error *error);
/* NULL: the subject has no such job on this edge. */
struct deploy_job *deploy_job_find(const struct front *f, const char *id, const char *subject);
/* Appends the next part of the archive, which must fit. `last`: as in UploadDeployRequest. */
void deploy_job_receive(struct front *f, struct deploy_job *job, ProtobufCBinaryData part,
                        bool last, int64_t now_ms);
void deploy_job_cancel(struct front *f, struct deploy_job *job, int64_t now_ms);
void deploy_job_reply(struct deploy_job *job, struct rpc_call *call, uint64_t from_line);
/* For a job that has ended. The reply also has the part of its download at `offset`. */
void deploy_job_reply_download(struct deploy_job *job, struct rpc_call *call, uint64_t from_line,
                               uint64_t offset, int64_t now_ms);
/* Replies once the job has such a line or has ended, and at `until_ms` at the latest. */
void deploy_job_wait(struct front *f, struct deploy_job *job, struct rpc_call *call,
                     uint64_t from_line, int64_t until_ms);

#endif

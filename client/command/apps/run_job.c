#include "client/command/apps/run_job.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "client/command/jobs/work.h"
#include "client/deploy/plan/cron.h"
#include "fly/v1/work.rpc.h"
#include "proto/base/check.h"

enum { CALL_MS = 3000, LEASE_MS = 60000, ASKS_MAX = 5 };

static int over_fd = -1;

static bool ask(struct run_job *job, Fly__V1__WorkKind kind, Fly__V1__WorkRequest q)
{
    struct rpc_reply reply = {0};

    q.kind = kind;
    q.id = job->id;
    q.lease = job->lease;
    q.lease_ms = LEASE_MS;
    const bool ok =
        session_call(&job->session, &rpc_work_change, &q.base, CALL_MS, &reply, NULL) == FLY_OK;
    const Fly__V1__WorkJob *told = ok ? work_job_of(&reply) : NULL;
    if (kind == FLY__V1__WORK_KIND__WORK_KIND_LEASE && told != NULL &&
        fly_copy_string(job->id, sizeof job->id, told->id)) {
        job->lease = told->lease;
    }
    rpc_reply_fini(&reply);
    return ok;
}

static void *extend(void *job)
{
    struct pollfd over = {.fd = over_fd, .events = POLLIN};

    while (poll(&over, 1, LEASE_MS / 4) == 0) {
        (void)ask(job, FLY__V1__WORK_KIND__WORK_KIND_EXTEND,
                  (Fly__V1__WorkRequest)FLY__V1__WORK_REQUEST__INIT);
    }
    return NULL;
}

/* All jobs of the queue are alike, so any will do: also one that a run before left behind. */
void run_job_begin(struct run_job *job, const struct command *command, const char *app,
                   const char *program)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    const char *slash = strrchr(program, '/');
    char queue[APP_QUEUE_SIZE];
    char worker[APP_QUEUE_SIZE];
    sigset_t all;
    sigset_t before;

    *job = (struct run_job){.lease = 0};
    session_init(&job->session, command->session.addr, command->session.token);
    job->session.ca_pem = command->session.ca_pem;
    (void)snprintf(worker, sizeof worker, "%s", slash != NULL ? slash + 1 : program);
    q.queue = queue;
    q.worker = worker;
    q.attempts = 1;
    bool ok = deploy_queue(command, APP_RUN_QUEUE, app, queue);
    for (int i = 0; i < ASKS_MAX && ok && job->lease == 0; i++) {
        ok = (i == 0 || ask(job, FLY__V1__WORK_KIND__WORK_KIND_PUT, q)) &&
             ask(job, FLY__V1__WORK_KIND__WORK_KIND_LEASE, q);
    }
    if (job->lease == 0) {
        command_say(command, "cannot record this run in a queue; continuing");
        return;
    }
    over_fd = eventfd(0, EFD_CLOEXEC);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    job->is_extended = over_fd >= 0 && pthread_create(&job->extender, NULL, extend, job) == 0;
    if (!job->is_extended) {
        command_say(command,
                    "cannot start a thread, so the record of a long run may be lost; continuing");
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void run_job_end(struct run_job *job, bool worked, const char *words)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;

    if (job->lease != 0) {
        FLY_CHECK(!job->is_extended ||
                  (eventfd_write(over_fd, 1) == 0 && pthread_join(job->extender, NULL) == 0));
        q.data = (ProtobufCBinaryData){strlen(words), (uint8_t *)(uintptr_t)words};
        (void)ask(job,
                  worked ? FLY__V1__WORK_KIND__WORK_KIND_DONE : FLY__V1__WORK_KIND__WORK_KIND_NEVER,
                  q);
    }
    session_fini(&job->session);
}

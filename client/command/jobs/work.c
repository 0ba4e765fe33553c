#include "client/command/jobs/work.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/absent_peer.h"
#include "client/cli/print.h"
#include "fly/v1/work.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum { MARGIN_MS = 5000 };

enum fly_status work_call(struct command *command, const Fly__V1__WorkRequest *request,
                          struct rpc_reply *reply, int *code)
{
    const bool reads = request->kind >= FLY__V1__WORK_KIND__WORK_KIND_GET;
    const int64_t timeout_ms = command->timeout_ms;

    command->timeout_ms += (int64_t)request->wait_ms;
    enum fly_status status = command_call(command, reads ? &rpc_work_read : &rpc_work_change,
                                          &request->base, !reads, reply, code);
    command->timeout_ms = timeout_ms;
    return status;
}

const Fly__V1__WorkJob *work_job_of(const struct rpc_reply *reply)
{
    const Fly__V1__WorkReply *told = (const Fly__V1__WorkReply *)reply->message;

    return told != NULL && told->n_jobs > 0 ? told->jobs[0] : NULL;
}

int work_say_missing(const struct command *command, const Fly__V1__WorkReply *told)
{
    char peer[ABSENT_PEER_TEXT_SIZE];

    for (size_t i = 0; i < told->n_unreachable; i++) {
        command_say(command, "incomplete result: %s does not answer",
                    absent_peer_text(told->unreachable[i], told->absent, told->n_absent, peer));
    }
    return told->n_unreachable > 0 ? EXIT_TRY_AGAIN : EXIT_DONE;
}

int64_t work_duration(const char *name, const char *value)
{
    int64_t ms = 0;

    if (!fly_duration_parse(value, &ms) || ms < 0) {
        command_usage("%s must be a duration such as 30s or 5m, not '%.40s'", name, value);
    }
    return ms;
}

uint8_t *work_read_file(int fd, size_t max, size_t *size)
{
    uint8_t *data = malloc(max + 1);
    ssize_t got = 1;

    FLY_CHECK(data != NULL);
    for (*size = 0; *size <= max && got > 0; *size += got > 0 ? (size_t)got : 0) {
        got = read(fd, data + *size, max + 1 - *size);
    }
    if (got < 0) {
        command_usage("the data cannot be read from standard input");
    }
    return data;
}

static bool has_ended(const Fly__V1__WorkJob *job)
{
    return job->state == FLY__V1__WORK_STATE__WORK_STATE_WORKED ||
           job->state == FLY__V1__WORK_STATE__WORK_STATE_FAILED;
}

static int show_end(const struct command *command, const Fly__V1__WorkJob *job)
{
    const bool worked = job->state == FLY__V1__WORK_STATE__WORK_STATE_WORKED;

    if (command->json) {
        command_put_json(shape_whole_job(job));
    } else if (worked) {
        (void)fwrite(job->result.data, 1, job->result.len, stdout);
    } else if (has_ended(job)) {
        command_say(command, "job %s failed: %s", job->id, job->error);
    } else {
        command_say(command, "job %s is still %s", job->id, shape_job_state(job->state));
    }
    return worked ? EXIT_DONE : has_ended(job) ? EXIT_ERROR : EXIT_TRY_AGAIN;
}

int work_await(struct command *command, const char *id, int64_t time_ms)
{
    const int64_t until_ms = fly_clock_boot_ms() + time_ms;
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    int code = EXIT_DONE;

    q.kind = FLY__V1__WORK_KIND__WORK_KIND_GET;
    q.id = (char *)(uintptr_t)id;
    for (;;) {
        const int64_t left_ms = until_ms - fly_clock_boot_ms();
        struct rpc_reply reply = {0};
        q.wait_ms = left_ms <= 0 ? 0 : left_ms < WORK_WAIT_MS ? (uint64_t)left_ms : WORK_WAIT_MS;
        command->session.limits = (struct session_limits){0}; /* the person said how long */
        if (work_call(command, &q, &reply, &code) != FLY_OK) {
            rpc_reply_fini(&reply);
            return code;
        }
        const Fly__V1__WorkJob *job = work_job_of(&reply);
        if (job == NULL || has_ended(job) || left_ms <= 0) {
            code = job != NULL ? show_end(command, job)
                               : command_fail_text(command, "the edge returned no job");
            rpc_reply_fini(&reply);
            return code;
        }
        rpc_reply_fini(&reply);
    }
}

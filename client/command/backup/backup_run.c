#include "client/command/backup/backup_run.h"

#include <string.h>

#include "client/cli/say.h"
#include "client/lib/app_output/shape_backup.h"
#include "client/lib/output/notice.h"
#include "client/lib/output/text.h"
#include "fly/v1/backups.rpc.h"
#include "proto/base/check.h"

enum { POLL_MS = 200, BUSY_MS = 1000, CALL_MS = 30000, LINE_SIZE = 1024, NAME_SIZE = 128 };

static int64_t timeout_of(const struct command *command)
{
    return command->timeout_given_ms != 0 ? command->timeout_given_ms : CALL_MS;
}

/* A start whose outcome is unknown is not repeated, because a restore could then run twice. */
static enum fly_status start(struct command *command, const Fly__V1__StartBackupRequest *request,
                             struct rpc_reply *reply, struct failure *failure)
{
    bool said = false;

    for (int64_t waited_ms = 0;; waited_ms += BUSY_MS) {
        const enum fly_status status =
            session_call(&command->session, &rpc_backups_start, &request->base, timeout_of(command),
                         reply, failure);
        const bool busy = failure->reason == FLY__V1__REASON__REASON_BUSY;
        const bool passes = failure->retryable && (failure->refusal != NULL || failure->moved) &&
                            (failure->refusal != NULL || !failure->sent) &&
                            waited_ms < command->timeout_ms;
        if (status == FLY_OK || !(busy || passes)) {
            return status;
        }
        if (busy && !said) {
            command_step(command, "wait_for_backup", NULL, "waiting, because %s", failure->message);
            said = true;
        }
        failure_fini(failure);
        rpc_reply_fini(reply);
        if (!session_pause(BUSY_MS)) {
            return failure_set(failure, FLY_CANCELLED, "interrupted");
        }
    }
}

/* A restore reports each item when that is restored, or has failed. */
static bool is_transient(const struct progress_notice *notice)
{
    static const char *const codes[] = {"verify_part", "restore_volume", "restore_app",
                                        "start_app"};

    for (size_t i = 0; notice->code != NULL && i < FLY_ARRAY_COUNT(codes); i++) {
        if (strcmp(notice->code, codes[i]) == 0) {
            return true;
        }
    }
    return false;
}

static void put_lines(const struct command *command, const Fly__V1__BackupJob *job)
{
    char line[LINE_SIZE];

    for (size_t i = 0; i < job->n_lines; i++) {
        const struct progress_notice notice =
            notice_of_line(job->lines, job->notices, job->n_notices, i);
        if (is_transient(&notice) && !command->json) {
            notice_put_transient(command->name, &notice);
        } else if (notice.level != NOTICE_LEVEL(OUTPUT)) {
            notice_put(command->name, &notice);
        } else {
            notice_end_step();
            text_clean(job->lines[i], line, sizeof line);
            (void)fprintf(stderr, "%s\n", line);
        }
    }
    if (job->ended) {
        notice_end_step();
    }
}

/* Ctrl-C cancels the job, and the command waits for its end. */
static enum fly_status follow(struct command *command, struct rpc_reply *reply,
                              struct failure *failure)
{
    Fly__V1__GetBackupJobRequest request = FLY__V1__GET_BACKUP_JOB_REQUEST__INIT;
    char id[NAME_SIZE];
    char node[NAME_SIZE];

    request.id = id;
    request.node = node;
    command->session.patient = true;
    for (enum fly_status status = FLY_OK;;) {
        const Fly__V1__BackupJob *job = (const Fly__V1__BackupJob *)reply->message;
        if (status == FLY_OK) {
            put_lines(command, job);
            if (job->ended) {
                return FLY_OK;
            }
            (void)fly_copy_string(id, sizeof id, job->id);
            (void)fly_copy_string(node, sizeof node, job->node);
            request.from_line = job->next_line;
        } else if (!session_interrupted()) {
            return status;
        }
        (void)session_pause(POLL_MS);
        request.cancel = session_resume() || request.cancel;
        rpc_reply_fini(reply);
        failure_fini(failure);
        status = session_call_again(&command->session, &rpc_backups_job, &request.base,
                                    timeout_of(command), reply, failure);
    }
}

int backup_run(struct command *command, const Fly__V1__StartBackupRequest *request, json_t **result)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    *result = NULL;
    if (start(command, request, &reply, &failure) != FLY_OK) {
        command_explain_old(command, &failure);
        code = command_fail(command, &failure);
    } else if (follow(command, &reply, &failure) != FLY_OK) {
        command_say(command, "lost contact with the job: `flyrpc backup status` shows if it runs");
        code = command_fail(command, &failure);
    } else {
        const Fly__V1__BackupJob *job = (const Fly__V1__BackupJob *)reply.message;
        *result = shape_backup_result(job);
        code = (int)job->exit_code;
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

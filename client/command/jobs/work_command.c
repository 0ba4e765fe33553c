/* flyrpc work - queues of jobs: put them, do them, see what came of them (docs/guides/JOBS.md). */
#include <string.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/jobs/work.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

struct about {
    const char *name;
    const char *doc;
    Fly__V1__WorkKind kind;
    const char *did;
};

static void put_job(const Fly__V1__WorkJob *job)
{
    char text[FLY_TIME_TEXT_SIZE];
    char attempts[COMMAND_SIZE_TEXT];

    command_put_line("id", job->id);
    command_put_line("queue", job->queue);
    command_put_line("status", shape_job_state(job->state));
    if (job->plan[0] != '\0') {
        command_put_line("schedule", job->plan);
        command_put_line("times", job->times);
        if (job->utc_offset[0] != '\0') {
            command_put_line("offset", job->utc_offset);
        }
    }
    if (job->plan[0] == '\0') {
        (void)snprintf(attempts, sizeof attempts, "%u of %u", job->attempts, job->attempts_max);
        command_put_line("attempts", attempts);
    }
    command_put_line("added by", job->user);
    fly_time_format(job->put_at_ms, text);
    command_put_line(job->plan[0] != '\0' ? "next" : "put", text);
    fly_time_format(job->changed_at_ms, text);
    command_put_line("changed", text);
    if (job->worker[0] != '\0') {
        command_put_line("worker", job->worker);
    }
    if (job->error[0] != '\0') {
        command_put_line("error", job->error);
    }
}

static int about_job(int argc, char **argv, const struct about *about)
{
    const struct command_spec spec = {
        .name = about->name, .args_doc = "ID", .doc = about->doc, .words_min = 1, .words_max = 1};
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    q.kind = about->kind;
    q.id = (char *)(uintptr_t)command.words[0];
    if (work_call(&command, &q, &reply, &code) == FLY_OK) {
        const Fly__V1__WorkJob *job = work_job_of(&reply);
        if (job == NULL) {
            code = command_fail_text(&command, "the edge returned no job");
        } else if (command.json) {
            const bool is_whole = q.kind == FLY__V1__WORK_KIND__WORK_KIND_GET;
            command_put_json(is_whole ? shape_whole_job(job) : shape_job(job));
        } else if (about->did != NULL) {
            command_did(&command, "%s  %s", about->did, job->id);
            (void)printf("%s  %s\n", about->did, job->id);
        } else {
            put_job(job);
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static int work_status(int argc, char **argv)
{
    return about_job(argc, argv,
                     &(struct about){.name = "flyrpc work status",
                                     .doc = "Shows the status of a job.",
                                     .kind = FLY__V1__WORK_KIND__WORK_KIND_GET});
}

static int work_retry(int argc, char **argv)
{
    return about_job(argc, argv,
                     &(struct about){.name = "flyrpc work retry",
                                     .doc = "Requeues a failed job and resets its attempts.",
                                     .kind = FLY__V1__WORK_KIND__WORK_KIND_RETRY,
                                     .did = "retried"});
}

static int work_cancel(int argc, char **argv)
{
    return about_job(
        argc, argv,
        &(struct about){.name = "flyrpc work cancel",
                        .doc =
                            "Cancels an unfinished job.\v"
                            "The job is marked as failed. A later result from a worker is ignored. "
                            "Only the user who put the job or an admin may cancel it, unless the "
                            "destroy policy is everyone.",
                        .kind = FLY__V1__WORK_KIND__WORK_KIND_CANCEL,
                        .did = "cancelled"});
}

static void take_wait(int key, const char *value, void *user)
{
    (void)key;
    *(int64_t *)user = work_duration("--wait", value);
}

static int work_result(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"wait", 'w', "TIME", 0, "Wait up to this long for the job to finish", 0},
        {0},
    };
    int64_t wait_ms = 0;
    const struct command_spec spec = {
        .name = "flyrpc work result",
        .args_doc = "ID",
        .doc = "Prints the result of a job.\v"
               "Exit codes: 0 the job succeeded, 1 the job failed (reason on stderr), 75 the job "
               "has not finished.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take_wait,
        .user = &wait_ms,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    return command_end(&command, work_await(&command, command.words[0], wait_ms));
}

COMMAND_MAIN(command_work)
{
    static const struct command_entry commands[] = {
        {"put", work_put, "Add a job to a queue, with data from standard input",
         "mail --data hello"},
        {"cron", work_cron, "Add jobs on a cron schedule, or list schedules",
         "mail nightly '0 3 * * *'"},
        {"run", work_run, "Start a worker that runs a program for each job", "mail -- ./send"},
        {"status", work_status, "Show the status of a job", "JOB"},
        {"result", work_result, "Print the result of a job", "JOB --wait 1m"},
        {"list", work_list, "List jobs", "mail"},
        {"dead", work_dead, "List failed jobs with their last error", "mail"},
        {"retry", work_retry, "Requeue a failed job", "JOB"},
        {"cancel", work_cancel, "Cancel an unfinished job", "JOB"},
        {"workers", work_workers, "List workers and their current jobs", NULL},
        {"stats", work_stats, "List queues with job counts by state", NULL},
        {"set", work_set, "Set a queue's attempts, lease and retention", "mail --attempts 3"},
    };

    return command_dispatch("flyrpc work", "Manages job queues and their workers.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}

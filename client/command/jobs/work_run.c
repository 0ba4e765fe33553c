/*
 * flyrpc work run - a worker: asks for a job, runs a program for it, answers, and asks again.
 *
 * The program has the job's data on its standard input; what it prints is the result. It decides by
 * its exit code: 0 it worked, 65 it never will, anything else: again later. While it runs its lease
 * is extended; if that is lost, another worker has the job, and the program is ended.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/jobs/job_run.h"
#include "client/command/jobs/work.h"
#include "fly/v1/work.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum {
    LEASE_MS = 60000,
    LEASE_MIN_MS = 1000,
    CALL_MS = 10000,
    ANSWER_MS = 60000, /* what is done is told for so long */
    PAUSE_MS = 1000,   /* after a failure that may pass */
    WORKERS_MAX = 256,
    NAME_SIZE = 64,
};

struct input {
    long workers;
    int64_t lease_ms;
    bool once;
};

struct worker {
    struct command *command;
    const char *queue;
    int64_t lease_ms;
    char name[NAME_SIZE];
    int jobs; /* done */
};

/* To be readable once somebody wants it to end. */
static int stop_pipe[2] = {-1, -1};
static volatile sig_atomic_t stopping;

static void on_signal(int number)
{
    (void)number;
    stopping++;
    (void)!write(stop_pipe[1], "", 1);
}

static enum fly_status ask(struct worker *w, const Fly__V1__WorkRequest *q, int64_t timeout_ms,
                           struct rpc_reply *reply, struct failure *failure)
{
    w->command->session.limits = (struct session_limits){0};
    return session_call_again(&w->command->session, &rpc_work_change, &q->base, timeout_ms, reply,
                              failure);
}

/* True: the lease goes on. */
static bool extend(void *user, const char *id, uint64_t lease)
{
    struct worker *w = user;
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    q.kind = FLY__V1__WORK_KIND__WORK_KIND_EXTEND;
    q.id = (char *)(uintptr_t)id;
    q.lease = lease;
    q.lease_ms = (uint64_t)w->lease_ms;
    const enum fly_status status = ask(w, &q, CALL_MS, &reply, &failure);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return status != FLY_ABORTED && status != FLY_NOT_FOUND;
}

static void answer(struct worker *w, const Fly__V1__WorkJob *job, const struct job_end *end)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    q.kind = end->code == 0           ? FLY__V1__WORK_KIND__WORK_KIND_DONE
             : end->code == JOB_NEVER ? FLY__V1__WORK_KIND__WORK_KIND_NEVER
                                      : FLY__V1__WORK_KIND__WORK_KIND_LATER;
    q.id = job->id;
    q.lease = job->lease;
    q.data = (ProtobufCBinaryData){end->size, end->data};
    if (ask(w, &q, ANSWER_MS, &reply, &failure) != FLY_OK) {
        command_say(w->command, "job %s: the result was not accepted: %s", job->id,
                    failure.message);
    } else if (end->code != 0) {
        command_say(w->command, "job %s: %.*s", job->id, (int)end->size, (const char *)end->data);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
}

static void work_on(struct worker *w, const Fly__V1__WorkJob *job)
{
    const struct job_watch watch = {
        .extend = extend, .user = w, .extend_ms = w->lease_ms / 3, .stopping = &stopping};
    struct job_end end;

    w->command->session.stop_fd = -1; /* what has begun is answered */
    if (job_run(job, w->command->program, &watch, &end)) {
        answer(w, job, &end);
    } else {
        command_say(w->command, "job %s: the lease was lost, so the program was terminated",
                    job->id);
    }
    job_end_free(&end);
    w->command->session.stop_fd = stop_pipe[0];
    w->jobs++;
}

/* Asks for one job and does it. False: there is no going on; *code says why. */
static bool turn(struct worker *w, int *code)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    bool on = true;

    q.kind = FLY__V1__WORK_KIND__WORK_KIND_LEASE;
    q.queue = (char *)(uintptr_t)w->queue;
    q.worker = w->name;
    q.wait_ms = WORK_WAIT_MS;
    q.lease_ms = (uint64_t)w->lease_ms;
    const enum fly_status status = ask(w, &q, WORK_WAIT_MS + CALL_MS, &reply, &failure);
    if (status == FLY_OK && work_job_of(&reply) != NULL) {
        work_on(w, work_job_of(&reply));
    } else if (status != FLY_OK && stopping == 0) {
        const bool passes = failure.retryable || status == FLY_UNAVAILABLE ||
                            status == FLY_DEADLINE_EXCEEDED || status == FLY_RESOURCE_EXHAUSTED;
        *code = passes ? EXIT_DONE : command_fail(w->command, &failure);
        on = passes;
        if (passes) {
            (void)session_pause(PAUSE_MS);
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return on;
}

static int run_one(struct command *command, const struct input *in, long number)
{
    struct worker w = {.command = command, .queue = command->words[0], .lease_ms = in->lease_ms};
    char host[NAME_SIZE / 2] = "";
    int code = EXIT_DONE;

    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(w.name, sizeof w.name, in->workers > 1 ? "%s/%d.%ld" : "%s/%d", host,
                   (int)(in->workers > 1 ? getppid() : getpid()), number);
    command->session.stop_fd = stop_pipe[0];
    while (stopping == 0 && turn(&w, &code) && !(in->once && w.jobs > 0)) {
    }
    command->session.stop_fd = -1;
    return code;
}

/* A process for each, since each has a connection and a program. */
static int run_many(struct command *command, const struct input *in)
{
    pid_t children[WORKERS_MAX];
    const pid_t parent = getpid();
    int code = EXIT_DONE;
    int told = 0;

    for (long i = 0; i < in->workers; i++) {
        children[i] = fork();
        FLY_CHECK(children[i] >= 0);
        if (children[i] == 0) {
            (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
            if (getppid() != parent) {
                _exit(EXIT_ERROR);
            }
            _exit(command_end(command, run_one(command, in, i + 1)));
        }
    }
    for (long left = in->workers; left > 0;) {
        int status = 0;
        const pid_t child = waitpid(-1, &status, 0);
        for (long i = 0; i < in->workers && stopping > told; i++) {
            (void)kill(children[i], SIGTERM);
        }
        told = stopping;
        if (child > 0) {
            left--;
            code = WIFEXITED(status) && WEXITSTATUS(status) != 0 ? WEXITSTATUS(status) : code;
            for (long i = 0; i < in->workers; i++) {
                children[i] = children[i] == child ? parent : children[i];
            }
        }
    }
    return code;
}

static void take(int key, const char *value, void *user)
{
    struct input *in = user;
    char *end = NULL;

    if (key == 'o') {
        in->once = true;
        return;
    }
    if (key == 'l') {
        in->lease_ms = work_duration("--lease", value);
        if (in->lease_ms < LEASE_MIN_MS) {
            command_usage("--lease must be at least 1s, not '%.40s'", value);
        }
        return;
    }
    in->workers = strtol(value, &end, 10);
    if (*end != '\0' || in->workers < 1 || in->workers > WORKERS_MAX) {
        command_usage("--jobs must be 1 to %d, not '%.40s'", WORKERS_MAX, value);
    }
}

int work_run(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"jobs", 'j', "N", 0, "Number of concurrent jobs (default 1)", 0},
        {"lease", 'l', "TIME", 0,
         "Reassign a job after this time if the worker is lost (default 60s)", 0},
        {"once", 'o', NULL, 0, "Exit after one job", 0},
        {0},
    };
    struct input in = {.workers = 1, .lease_ms = LEASE_MS};
    const struct command_spec spec = {
        .name = "flyrpc work run",
        .args_doc = "QUEUE -- PROGRAM [ARGUMENT...]",
        .doc =
            "Runs a program for each job in a queue, until the worker is stopped.\v"
            "The program reads the job's data from standard input and prints the result. Exit code "
            "0 means success, 65 a permanent failure, and any other code (such as 75) a retry "
            "later. FLY_WORK_ID, FLY_WORK_QUEUE and FLY_WORK_ATTEMPT identify the job. On SIGTERM "
            "the worker finishes the current job; a second SIGTERM returns the job to the queue.",
        .words_min = 1,
        .words_max = 1,
        .program = true,
        .options = options,
        .take = take,
        .user = &in,
    };
    struct sigaction action = {.sa_handler = on_signal};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    if (command.program_count == 0) {
        command_usage("missing program, as in: flyrpc work run %s -- ./program", command.words[0]);
    }
    FLY_CHECK(pipe2(stop_pipe, O_CLOEXEC | O_NONBLOCK) == 0);
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
    return command_end(&command,
                       in.workers > 1 ? run_many(&command, &in) : run_one(&command, &in, 1));
}

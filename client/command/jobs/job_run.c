#include "client/command/jobs/job_run.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/jobs/work.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/process.h"

enum { ERROR_MAX = 1024, LOOK_MS = 200, KILL_MS = 5000 };

struct running {
    pid_t pid;
    int pid_fd;
    int output;  /* a file in memory */
    int trouble; /* what it says on standard error */
    char last[ERROR_MAX];
    size_t last_size;
};

static int file_of(const char *name, const uint8_t *data, size_t size)
{
    const int fd = memfd_create(name, MFD_CLOEXEC);

    FLY_CHECK(fd >= 0 && fly_write_all_at(fd, data, size, 0));
    return fd;
}

static void tell(const Fly__V1__WorkJob *job)
{
    char attempt[16];

    (void)snprintf(attempt, sizeof attempt, "%u", job->attempts);
    FLY_CHECK(setenv("FLY_WORK_ID", job->id, 1) == 0 &&
              setenv("FLY_WORK_QUEUE", job->queue, 1) == 0 &&
              setenv("FLY_WORK_ATTEMPT", attempt, 1) == 0);
}

/* 0, or why it cannot be started. It is the first of a group of its own, so that all of it ends. */
static int start(struct running *r, const Fly__V1__WorkJob *job, char *const *program)
{
    int trouble[2];
    const int input = file_of("job", job->data.data, job->data.len);

    *r = (struct running){.output = file_of("result", NULL, 0)};
    FLY_CHECK(pipe2(trouble, O_CLOEXEC) == 0);
    r->trouble = trouble[0];
    FLY_CHECK(fcntl(r->trouble, F_SETFL, O_NONBLOCK) == 0);
    const struct fly_process process = {
        .argv = (const char *const *)program,
        .files = {FLY_FILE_COPY(input), FLY_FILE_COPY(r->output), FLY_FILE_COPY(trouble[1])},
        .group = FLY_GROUP_OWN,
        .signals = FLY_SIGNALS_UNBLOCKED};
    tell(job);
    const int error = fly_process_start(&process, &r->pid);
    (void)close(input);
    (void)close(trouble[1]);
    r->pid_fd = error == 0 ? (int)syscall(SYS_pidfd_open, r->pid, 0) : -1;
    return error;
}

/* What it says is shown, and the end of it kept. */
static void listen_to(struct running *r)
{
    char text[ERROR_MAX];

    for (ssize_t n = read(r->trouble, text, sizeof text); n > 0;
         n = read(r->trouble, text, sizeof text)) {
        (void)!write(STDERR_FILENO, text, (size_t)n);
        const size_t keep = sizeof r->last - (size_t)n;
        if (r->last_size > keep) {
            memmove(r->last, r->last + (r->last_size - keep), keep);
            r->last_size = keep;
        }
        memcpy(r->last + r->last_size, text, (size_t)n);
        r->last_size += (size_t)n;
    }
}

/* Its last line that is not empty. */
static struct fly_bytes last_line(const struct running *r)
{
    size_t end = r->last_size;

    while (end > 0 && (r->last[end - 1] == '\n' || r->last[end - 1] == '\r')) {
        end--;
    }
    size_t begin = end;
    while (begin > 0 && r->last[begin - 1] != '\n') {
        begin--;
    }
    return (struct fly_bytes){(const uint8_t *)r->last + begin, end - begin};
}

static void fail(struct job_end *end, int code, const char *why, struct fly_bytes more)
{
    char text[2 * ERROR_MAX];

    (void)snprintf(text, sizeof text, more.size > 0 ? "%s: %.*s" : "%s%.*s", why, (int)more.size,
                   more.size > 0 ? (const char *)more.data : "");
    end->code = code;
    end->data = (uint8_t *)strdup(text);
    FLY_CHECK(end->data != NULL);
    end->size = strlen(text);
}

static void take_end(const struct running *r, int status, bool stopped, struct job_end *end)
{
    char why[64];

    if (stopped) {
        fail(end, JOB_LATER, "the worker was stopped", (struct fly_bytes){.size = 0});
    } else if (WIFSIGNALED(status)) {
        (void)snprintf(why, sizeof why, "killed by signal %d", WTERMSIG(status));
        fail(end, JOB_LATER, why, last_line(r));
    } else if (WEXITSTATUS(status) != 0) {
        (void)snprintf(why, sizeof why, "exit code %d", WEXITSTATUS(status));
        fail(end, WEXITSTATUS(status), why, last_line(r));
    } else {
        FLY_CHECK(lseek(r->output, 0, SEEK_SET) == 0);
        end->data = work_read_file(r->output, WORK_DATA_MAX, &end->size);
        if (end->size > WORK_DATA_MAX) {
            free(end->data);
            (void)snprintf(why, sizeof why, "the result exceeds %d bytes", WORK_DATA_MAX);
            fail(end, JOB_NEVER, why, (struct fly_bytes){.size = 0});
        }
    }
}

bool job_run(const Fly__V1__WorkJob *job, char *const *program, const struct job_watch *watch,
             struct job_end *end)
{
    struct running r;
    int64_t extend_ms = fly_clock_boot_ms() + watch->extend_ms;
    int64_t kill_ms = INT64_MAX;
    bool lost = false;
    bool stopped = false;
    int status = 0;

    *end = (struct job_end){.code = 0};
    const int error = start(&r, job, program);
    if (error != 0) {
        fail(end, JOB_LATER, "the program cannot be started",
             (struct fly_bytes){(const uint8_t *)strerror(error), strlen(strerror(error))});
    }
    while (error == 0 && waitpid(r.pid, &status, WNOHANG) == 0) {
        struct pollfd fds[] = {{.fd = r.pid_fd, .events = POLLIN},
                               {.fd = r.trouble, .events = POLLIN}};
        (void)poll(fds, 2, LOOK_MS);
        if ((fds[1].revents & POLLIN) == 0 && (fds[1].revents & POLLHUP) != 0) {
            (void)poll(fds, 1, LOOK_MS); /* it says no more, and runs on */
        }
        listen_to(&r);
        const int64_t now_ms = fly_clock_boot_ms();
        if (!lost && now_ms >= extend_ms) {
            lost = !watch->extend(watch->user, job->id, job->lease);
            extend_ms = now_ms + watch->extend_ms;
        }
        stopped = stopped || *watch->stopping > 1;
        if ((lost || stopped) && kill_ms == INT64_MAX) {
            (void)kill(-r.pid, SIGTERM);
            kill_ms = now_ms + KILL_MS;
        } else if (now_ms >= kill_ms) {
            (void)kill(-r.pid, SIGKILL);
        }
    }
    if (error == 0) {
        listen_to(&r);
        take_end(&r, status, stopped, end);
        (void)close(r.pid_fd);
    }
    (void)close(r.trouble);
    (void)close(r.output);
    return !lost;
}

void job_end_free(struct job_end *end)
{
    free(end->data);
    end->data = NULL;
}

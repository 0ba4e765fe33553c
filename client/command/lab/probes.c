#include "client/command/lab/probes.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/command/lab/held_env.h"
#include "client/command/lab/probe_tcp.h"
#include "client/command/lab/row_address.h"
#include "client/command/lab/tend_reason.h"
#include "client/command/reserve/hold_variables.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/process.h"

enum {
    CONNECTIONS_MAX = 256, /* a lookup needs up to three of the usual 1,024 descriptors */
    TICK_MS = 100,
};

struct running {
    struct probe *probe;
    int64_t until_ms;
    struct probe_tcp tcp;
    pid_t process;        /* 0: it is a connection */
    int output;           /* of the process; -1: it is closed */
    int64_t closed_at_ms; /* likewise */
    struct tend_tail tail;
    const char *folder; /* for the reasons; "": there is none */
    size_t number;
};

const char *probe_status_text(int status, char out[static PROBE_STATUS_SIZE])
{
    (void)snprintf(out, PROBE_STATUS_SIZE, WIFSIGNALED(status) ? "signal %d" : "exit code %d",
                   WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    return out;
}

static void conclude(struct running *r, enum tend_result result, const char *why)
{
    char reason[TEND_REASON_PATH_SIZE] = "";

    if (r->process != 0 && result != TEND_PASSED) {
        (void)tend_reason_path(r->folder, r->number, reason);
    }
    r->probe->result = result;
    tend_reason_note(reason, why, r->probe->note);
    tend_tail_note(&r->tail, why, r->probe->output);
}

static void conclude_tcp(const struct probe_method *method, struct running *r, int error)
{
    char why[FLY_NOTE_SIZE] = "";

    if (error != 0) {
        (void)snprintf(why, sizeof why, "tcp:%u: %s", method->port, probe_tcp_text(error));
    }
    conclude(r,
             error == 0                  ? TEND_PASSED
             : probe_tcp_is_local(error) ? TEND_UNCHECKED
                                         : TEND_FAILED,
             why);
}

static bool start_tcp(const struct probe_method *method, struct running *r)
{
    const char *address = r->probe->vm.machine_address;
    struct ssh_login login;

    if (address[0] == '\0') {
        conclude(r, TEND_UNCHECKED, "its row has no address");
        return false;
    }
    if (!row_address_read(address, &login)) {
        conclude(r, TEND_FAILED, "its address is not HOST or HOST:PORT");
        return false;
    }
    r->tcp = probe_tcp_start(login.target, method->port, method->timeout_ms);
    if (r->tcp.fd < 0) {
        conclude_tcp(method, r, r->tcp.error);
    }
    return r->tcp.fd >= 0;
}

static bool start_command(const struct probe_method *method, struct running *r)
{
    const char *const argv[] = {"/bin/sh", "-c", method->command, NULL};
    char reason[TEND_REASON_PATH_SIZE];
    int ends[2];

    if (r->folder[0] == '\0') {
        conclude(r, TEND_UNRUNNABLE, "tend cannot create a temporary directory");
        return false;
    }
    if (pipe2(ends, O_CLOEXEC) != 0) {
        conclude(r, TEND_UNRUNNABLE, strerror(errno));
        return false;
    }
    held_env_set(TEND_REASON_VARIABLE, tend_reason_path(r->folder, r->number, reason));
    hold_variables_of_vm(&r->probe->vm, held_env_set);
    const struct fly_process process = {
        .argv = argv,
        .files = {FLY_FILE_NULL(O_RDONLY), FLY_FILE_COPY(ends[1]), FLY_FILE_COPY(ends[1])},
        .group = FLY_GROUP_OWN_SESSION,
        .signals = FLY_SIGNALS_RESET};
    const int error = fly_process_start(&process, &r->process);
    (void)close(ends[1]);
    if (error != 0) {
        (void)close(ends[0]);
        conclude(r, TEND_UNRUNNABLE, strerror(error));
        return false;
    }
    r->output = ends[0];
    (void)fcntl(r->output, F_SETFL, O_NONBLOCK);
    return true;
}

static void read_output(struct running *r)
{
    static char bytes[64 << 10]; /* all that a pipe holds */
    const ssize_t size = r->output >= 0 ? read(r->output, bytes, sizeof bytes) : -1;

    if (size > 0) {
        tend_tail_add(&r->tail, bytes, (size_t)size);
    } else if (size == 0) {
        (void)close(r->output);
        r->output = -1;
        r->closed_at_ms = fly_clock_boot_ms();
    }
}

/* Also kills what the command has left. Its zombie keeps the group's number until then. */
static int end_command(struct running *r)
{
    int status = 0;

    (void)kill(-r->process, SIGKILL);
    while (waitpid(r->process, &status, 0) < 0 && errno == EINTR) {
    }
    read_output(r);
    if (r->output >= 0) {
        (void)close(r->output);
    }
    return status;
}

/* Returns whether the probe has ended. */
static bool step(const struct probe_method *method, struct running *r, bool is_ready, bool is_late)
{
    char text[PROBE_STATUS_SIZE];
    siginfo_t end = {0};

    if (r->process == 0) {
        if (is_ready || is_late) {
            conclude_tcp(method, r, is_ready ? probe_tcp_finish(&r->tcp) : ETIMEDOUT);
            (void)close(r->tcp.fd);
        }
        return is_ready || is_late;
    }
    if (is_ready) {
        read_output(r);
    }
    (void)waitid(P_PID, (id_t)r->process, &end, WEXITED | WNOHANG | WNOWAIT);
    if (end.si_pid != 0) {
        const int status = end_command(r);
        r->probe->exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
        conclude(r, tend_result_of(status), probe_status_text(status, text));
    } else if (is_late) {
        (void)end_command(r);
        conclude(r, TEND_FAILED, "the check took too long");
    }
    return end.si_pid != 0 || is_late;
}

/* Returns how many still run. They move to the front. */
static size_t wait_and_step(const struct probe_method *method, struct running *all, size_t count)
{
    struct pollfd fds[CONNECTIONS_MAX];
    /* From before the poll, so that our own delay after it is never a machine's timeout. */
    const int64_t now_ms = fly_clock_boot_ms();
    int timeout_ms = TICK_MS;
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        const struct running *r = &all[i];
        fds[i] = r->process != 0 ? (struct pollfd){.fd = r->output, .events = POLLIN}
                                 : (struct pollfd){.fd = r->tcp.fd, .events = r->tcp.events};
        if (fds[i].fd < 0 && now_ms < r->closed_at_ms + TICK_MS) {
            timeout_ms = 2; /* the exit usually follows the end of the output */
        }
    }
    if (poll(fds, count, timeout_ms) < 0) {
        return count;
    }
    for (size_t i = 0; i < count; i++) {
        if (!step(method, &all[i], fds[i].revents != 0, now_ms >= all[i].until_ms)) {
            all[kept++] = all[i];
        }
    }
    return kept;
}

void probes_run(const struct probe_method *method, struct probe *probes, size_t count,
                bool (*goes_on)(void *user), void *user)
{
    const size_t most = method->port != 0 ? CONNECTIONS_MAX : method->jobs;
    struct running *all = calloc(most, sizeof *all);
    char folder[SCRATCH_PATH_SIZE] = "";
    size_t running = 0;

    if (method->port == 0 && count > 0 && !scratch_folder(folder)) {
        folder[0] = '\0';
    }
    FLY_CHECK(all != NULL && most <= CONNECTIONS_MAX);
    for (size_t i = 0; i < count; i++) {
        probes[i].result = TEND_UNCHECKED;
        probes[i].exit_code = -1;
        probes[i].note[0] = probes[i].output[0] = '\0';
    }
    for (size_t next = 0; (next < count || running > 0) && goes_on(user);) {
        for (; next < count && running < most; next++) {
            struct running *r = &all[running];
            *r = (struct running){.probe = &probes[next],
                                  .folder = folder,
                                  .number = next,
                                  .until_ms = fly_clock_boot_ms() + method->timeout_ms};
            running += method->port != 0 ? start_tcp(method, r) : start_command(method, r);
        }
        running = running > 0 ? wait_and_step(method, all, running) : 0;
    }
    for (size_t i = 0; i < running; i++) {
        if (all[i].process != 0) {
            (void)end_command(&all[i]);
        } else {
            (void)close(all[i].tcp.fd);
        }
    }
    if (folder[0] != '\0') {
        scratch_remove(folder);
    }
    free(all);
}

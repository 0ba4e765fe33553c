#include "node/platform/runtime/keeper/oci/health_command.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/oci/bundle.h"
#include "node/platform/runtime/keeper/oci/dev_null.h"
#include "node/platform/runtime/keeper/oci/shares.h"
#include "proto/base/check.h"

enum { EXIT_SIGNAL = 128 };

static void on_output(struct loop_watch *watch, uint32_t events)
{
    struct health_command *c = FLY_CONTAINER(watch, struct health_command, pipe);
    char text[4096];
    const ssize_t size = read(watch->fd, text, sizeof text);
    size_t used = strlen(c->output);

    (void)events;
    for (ssize_t i = 0; i < size && used < sizeof c->output - 1; i++) {
        c->output[used++] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : ' ');
    }
    if (size == 0 || (size < 0 && errno != EAGAIN)) {
        loop_close(c->run->loop, watch);
    }
}

/* Closing the session makes flyinit kill what the command left behind, and exit. */
static void on_session(struct loop_watch *watch, uint32_t events)
{
    struct health_command *c = FLY_CONTAINER(watch, struct health_command, session);
    struct told told;

    (void)events;
    if (recv(watch->fd, &told, sizeof told, MSG_DONTWAIT) == (ssize_t)sizeof told) {
        c->code = told.kind == TOLD_CODE     ? told.number
                  : told.kind == TOLD_SIGNAL ? EXIT_SIGNAL + (told.number & 0x7f)
                                             : -1;
    }
    loop_close(c->run->loop, watch);
}

static void on_ended(struct child *child, int status)
{
    struct health_command *c = FLY_CONTAINER(child, struct health_command, runtime);

    (void)status;
    if (c->active) {
        on_output(&c->pipe, 0);
        health_command_cancel(c);
        c->done(c, c->code);
    }
}

static bool start_runtime(struct health_command *c, int output, int session)
{
    const struct vm *vm = c->run->vm;
    const char *const argv[] = {vm->runtime,           "--root",           c->run->root, "exec",
                                "--process=/dev/fd/4", "--preserve-fds=1", vm->id,       NULL};
    const int input = dev_null_substitute();
    const int process = memfd_create("process", MFD_CLOEXEC);
    const struct child_way way = {.argv = argv,
                                  .fds = {input, output, output, session, process},
                                  .oom_score_adj = shares_oom_score(vm),
                                  .without_unified = c->run->cgroup->hybrid};
    char *text = bundle_process(vm, vm->check.command);

    c->runtime.ended = on_ended;
    const bool ok = input > 0 && process > 0 &&
                    write(process, text, strlen(text)) == (ssize_t)strlen(text) &&
                    child_start(c->run->children, &c->runtime, &way);
    free(text);
    (void)close(input);
    (void)close(process);
    return ok;
}

bool health_command_start(struct health_command *c)
{
    int output[2] = {-1, -1};
    int session[2] = {-1, -1};

    if (c->runtime.pid != 0) { /* a cancelled command is still ending */
        return false;
    }
    memset(c->output, 0, sizeof c->output);
    c->pipe = (struct loop_watch){.fd = -1, .ready = on_output};
    c->session = (struct loop_watch){.fd = -1, .ready = on_session};
    c->code = -1;
    c->active = true;
    if (pipe2(output, O_CLOEXEC) != 0 || !loop_watch(c->run->loop, &c->pipe, output[0], EPOLLIN) ||
        fcntl(output[0], F_SETFL, O_NONBLOCK) != 0 ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, session) != 0 ||
        !loop_watch(c->run->loop, &c->session, session[0], EPOLLIN) ||
        !start_runtime(c, output[1], session[1])) {
        health_command_cancel(c);
    }
    (void)close(output[1]);
    (void)close(session[1]);
    return c->active;
}

void health_command_cancel(struct health_command *c)
{
    if (c->active) {
        c->active = false;
        loop_close(c->run->loop, &c->session);
        loop_close(c->run->loop, &c->pipe);
    }
    if (c->runtime.pid != 0 && !run_lives(c->run)) {
        (void)kill(c->runtime.pid, SIGKILL);
    }
}

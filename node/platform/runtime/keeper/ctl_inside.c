#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/guest/session.h"
#include "node/platform/runtime/guest/terminal.h"
#include "node/platform/runtime/guest/told.h"
#include "node/platform/runtime/keeper/ctl_parts.h"
#include "node/platform/runtime/keeper/database_guard.h"
#include "node/platform/runtime/keeper/oci/dev_null.h"
#include "node/platform/runtime/keeper/oci/exec_process.h"
#include "node/platform/runtime/keeper/oci/shares.h"
#include "proto/base/check.h"

enum { EXIT_SIGNAL = 128, LOST_MS = 1000 };

static void on_dialled(struct dial *dial, int fd, int error)
{
    struct ctl_client *client = FLY_CONTAINER(dial, struct ctl_client, dial);

    if (error != 0) {
        ctl_refuse(client, "cannot connect to the VM's port %u: %s", client->port, strerror(error));
        return;
    }
    ctl_answer(client, "{\"ok\":true}", fd);
    (void)close(fd);
}

void ctl_dial(struct ctl_client *client, uint16_t port)
{
    struct ctl *ctl = client->ctl;

    if (port == 0) {
        ctl_refuse(client, "this VM has no port");
        return;
    }
    dial_drop(&client->dial);
    client->dial = (struct dial){.done = on_dialled};
    client->port = port;
    dial_for_caller(&client->dial, ctl->loop, ctl->inside, port, -1);
}

/* The connection stops being a client, so that callers who wait cannot keep out the agent. */
void ctl_link(struct ctl_client *client, const json_t *request, struct inbound_reuse reuse)
{
    struct inbound *inbound = client->ctl->inbound;
    const int control = loop_release(client->ctl->loop, &client->watch);
    const int carried = client->fds[0] > 0 ? client->fds[0] : -1;

    client->fds[0] = 0;
    ctl_end(client);
    inbound_take(inbound, control, request, carried, reuse);
}

/* --- one more program --- */

/* What flyinit told of its end. False: nothing. */
static bool hear(struct ctl_client *client)
{
    struct told told;

    if (client->session.fd < 0 ||
        recv(client->session.fd, &told, sizeof told, MSG_DONTWAIT) != (ssize_t)sizeof told) {
        return false;
    }
    client->told = true;
    client->code = told.kind == TOLD_CODE     ? told.number
                   : told.kind == TOLD_SIGNAL ? EXIT_SIGNAL + told.number
                                              : CHILD_NOT_RUN;
    return true;
}

/* The program has ended by itself. Who left it meanwhile may be why: its way out was closed. Then
 * what it has left behind ends too. */
static void on_told(struct loop_watch *watch, uint32_t events)
{
    static const struct session_order leave = {.signal = 0};
    struct ctl_client *client = FLY_CONTAINER(watch, struct ctl_client, session);
    char byte = 0;

    (void)events;
    if (!hear(client)) {
        loop_close(client->ctl->loop, watch);
        return;
    }
    bool alone = recv(client->watch.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
    if (alone || send(watch->fd, &leave, sizeof leave, MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
        loop_close(client->ctl->loop, watch);
    }
}

static bool has_lost_vm(const struct ctl_client *client)
{
    return client->lost || !client->ctl->vm_lives(client->ctl);
}

static void tell_loss(struct ctl_client *client)
{
    if (has_lost_vm(client)) {
        ctl_answer(client,
                   "{\"error\":\"the VM stopped while the command was running\",\"stopped\":true}",
                   -1);
    } else {
        ctl_refuse(client, "the session was killed, perhaps for lack of memory, so the command's "
                           "result or last output is missing");
    }
}

static void on_loss_due(struct loop_timer *timer)
{
    struct ctl_client *client = FLY_CONTAINER(timer, struct ctl_client, loss);

    client->killed = false;
    tell_loss(client);
}

/* A kill of the whole VM may reach the session before it reaches process 1. */
static void await_cause(struct ctl_client *client)
{
    client->killed = true;
    client->loss.due = on_loss_due;
    loop_set(client->ctl->loop, &client->loss, LOST_MS);
}

/* `code`: the runtime's. Without flyinit's word the program was killed with what stood over it, or
 * the runtime came too late. */
static void tell_end(struct ctl_client *client, int code)
{
    char line[96];

    if (client->stopped) {
        (void)snprintf(line, sizeof line, "{\"exit_code\":%d,\"stopped\":true,\"timed_out\":%s}",
                       client->told && !client->timed_out ? client->code : EXIT_SIGNAL + SIGKILL,
                       client->timed_out ? "true" : "false");
        ctl_answer(client, line, -1);
        return;
    }
    const bool killed = code == EXIT_SIGNAL + SIGKILL;
    const bool output_is_cut = client->relayed && killed && client->code != code;
    if (client->told ? output_is_cut : killed || has_lost_vm(client)) {
        (has_lost_vm(client) ? tell_loss : await_cause)(client);
        return;
    }
    (void)snprintf(line, sizeof line, "{\"exit_code\":%d}", client->told ? client->code : code);
    ctl_answer(client, line, -1);
}

static void on_program_ended(struct child *child, int status)
{
    struct ctl_client *client = FLY_CONTAINER(child, struct ctl_client, program);

    (void)hear(client);
    loop_close(client->ctl->loop, &client->session);
    if (client->watch.fd < 0) {
        ctl_end(client);
        return;
    }
    tell_end(client, WIFSIGNALED(status) ? EXIT_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status));
}

void ctl_ending(struct ctl *ctl)
{
    for (struct fly_list *at = ctl->clients.next; at != &ctl->clients; at = at->next) {
        struct ctl_client *client = FLY_CONTAINER(at, struct ctl_client, link);
        client->lost = client->program.pid != 0 || client->killed;
        if (client->killed) {
            loop_set(ctl->loop, &client->loss, 0);
        }
    }
    loop_set(ctl->loop, &ctl->late, LOST_MS);
}

/* Nobody waits for the runtime: what is frozen cannot even be killed. */
void ctl_end_lost(struct loop_timer *timer)
{
    const struct ctl *ctl = FLY_CONTAINER(timer, struct ctl, late);

    for (struct fly_list *at = ctl->clients.next; at != &ctl->clients; at = at->next) {
        struct ctl_client *client = FLY_CONTAINER(at, struct ctl_client, link);
        if (client->lost && client->program.pid != 0) {
            (void)kill(client->program.pid, SIGKILL);
            if (client->watch.fd >= 0) {
                tell_end(client, EXIT_SIGNAL + SIGKILL);
            }
            ctl_end(client); /* its memory stays until the runtime has ended */
        }
    }
}

static void refuse_command(struct ctl_client *client, const char *fault, bool running)
{
    json_t *answer = json_pack("{s:s, s:b}", "error", fault, "running", running);
    char *line = json_dumps(answer, JSON_COMPACT);

    FLY_CHECK(line != NULL);
    ctl_answer(client, line, -1);
    free(line);
    json_decref(answer);
}

static const char *find_fault(const struct ctl_client *client, const json_t *request, bool terminal)
{
    const char *fault = exec_process_fault(client->ctl->vm, request);

    return fault != NULL ? fault
           : client->program.pid != 0 || client->killed
               ? "a connection can run only one program at a time"
           : !client->ctl->vm_lives(client->ctl) ? "the VM is not running"
           : client->fds[0] == 0 || (!terminal && (client->fds[1] == 0 || client->fds[2] == 0))
               ? "the request must include descriptors 0, 1 and 2, or one terminal"
               : NULL;
}

/* The runtime reads what to start from `process`, and hands on descriptor 3. */
static bool run(struct ctl_client *client, bool terminal, int process, int session)
{
    const struct ctl *ctl = client->ctl;
    const char *const argv[] = {ctl->vm->runtime,      "--root",           ctl->root,   "exec",
                                "--process=/dev/fd/4", "--preserve-fds=1", ctl->vm->id, NULL};
    const int *fds = client->fds;
    const struct child_way way = {
        .argv = argv,
        .fds = {fds[0], terminal ? fds[0] : fds[1], terminal ? fds[0] : fds[2], session, process},
        .oom_score_adj = OOM_SCORE_SHARED, /* at the memory limit, the command goes first */
        .without_unified = ctl->without_unified};

    client->program.ended = on_program_ended;
    return child_start(ctl->children, &client->program, &way);
}

static void join_log(struct ctl_client *client, const char *words)
{
    ctl_close_fds(client);
    output_say(client->ctl->output, words);
    for (int i = 0; i < CTL_FDS; i++) {
        int fd = i > 0 ? output_join(client->ctl->output, i - 1) : dev_null_substitute();
        client->fds[i] = fd >= 0 ? fd : 0;
    }
}

/* The VM would come to own a device of the host. As input it is replaced; as output it is dropped,
 * so that the request is refused. */
static void withhold_devices(struct ctl_client *client)
{
    struct stat info;

    for (int i = 0; i < CTL_FDS; i++) {
        const int fd = client->fds[i];
        if (fd != 0 && fstat(fd, &info) == 0 && (S_ISCHR(info.st_mode) || S_ISBLK(info.st_mode)) &&
            !isatty(fd)) {
            (void)close(fd);
            const int substitute = i == STDIN_FILENO ? dev_null_substitute() : -1;
            client->fds[i] = substitute >= 0 ? substitute : 0;
        }
    }
}

static bool request_terminal(int session, int terminal)
{
    struct winsize window = {0};

    (void)ioctl(terminal, TIOCGWINSZ, &window);
    const struct terminal_request request = {.rows = window.ws_row, .columns = window.ws_col};
    return send(session, &request, sizeof request, MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
}

static void start_command(struct ctl_client *client, const json_t *request)
{
    const char *terminal = json_string_value(json_object_get(request, "terminal"));
    const char *log = json_string_value(json_object_get(request, "log"));
    int ends[2] = {-1, -1};

    if (log != NULL && client->ctl->life->state == LIFE_STOPPING) { /* the successor runs it */
        ctl_close_fds(client);
        refuse_command(client, "the VM is not running", false);
        return;
    }
    if (log != NULL) {
        join_log(client, log);
    }
    withhold_devices(client);
    const char *fault = find_fault(client, request, terminal != NULL);
    if (fault != NULL) {
        ctl_close_fds(client);
        refuse_command(client, fault, client->ctl->vm_lives(client->ctl));
        return;
    }
    database_guard_refresh(client->ctl->databases);
    if (log == NULL && !json_is_true(json_object_get(request, "copy"))) {
        database_guard_announce(client->ctl->databases,
                                client->fds[terminal != NULL ? 0 : STDERR_FILENO]);
    }
    char *text = exec_process_describe(client->ctl->vm, request);
    int process = memfd_create("process", MFD_CLOEXEC);
    bool ok = process >= 0 && write(process, text, strlen(text)) == (ssize_t)strlen(text) &&
              socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0;
    free(text);
    if (ok) {
        client->told = false;
        client->lost = false;
        client->relayed = terminal != NULL;
        client->scheduled = log != NULL;
        client->stopped = client->timed_out = false;
        client->session.ready = on_told;
        ok = loop_watch(client->ctl->loop, &client->session, ends[0], EPOLLIN) &&
             (terminal == NULL || request_terminal(ends[0], client->fds[0])) &&
             run(client, terminal != NULL, process, ends[1]);
        (void)close(ends[1]);
    }
    ctl_close_fds(client);
    if (process >= 0) {
        (void)close(process);
    }
    if (!ok) {
        loop_close(client->ctl->loop, &client->session);
        ctl_refuse(client, "cannot create a process");
    }
}

static void on_woken(struct gate_wait *wait, bool ready)
{
    struct ctl_client *client = FLY_CONTAINER(wait, struct ctl_client, wait);
    json_t *request = client->held;

    client->held = NULL;
    loop_change(client->ctl->loop, &client->watch, client->hears);
    if (ready) {
        start_command(client, request);
    } else {
        ctl_close_fds(client);
        ctl_refuse(client, "the VM's program was sleeping and did not wake: see its log");
    }
    json_decref(request);
}

void ctl_exec(struct ctl_client *client, const json_t *request)
{
    client->wait.done = on_woken;
    gate_note_use(client->ctl->inside->gate);
    if (gate_enter(client->ctl->inside->gate, &client->wait)) {
        start_command(client, request);
    } else if (client->held == NULL) {
        client->held = json_deep_copy(request);
        loop_change(client->ctl->loop, &client->watch, 0); /* signals and sizes wait too */
    }
}

bool ctl_runs_command(const struct ctl *ctl)
{
    for (struct fly_list *at = ctl->clients.next; at != &ctl->clients; at = at->next) {
        if (FLY_CONTAINER(at, struct ctl_client, link)->program.pid != 0) {
            return true;
        }
    }
    return false;
}

static bool is_scheduled_run(const struct ctl_client *client)
{
    return client->scheduled && client->program.pid != 0 && !client->told;
}

bool ctl_has_scheduled_runs(const struct ctl *ctl)
{
    for (struct fly_list *at = ctl->clients.next; at != &ctl->clients; at = at->next) {
        if (is_scheduled_run(FLY_CONTAINER(at, struct ctl_client, link))) {
            return true;
        }
    }
    return false;
}

static void signal_scheduled_runs(struct ctl *ctl, struct session_order order, const char *words)
{
    if (ctl_has_scheduled_runs(ctl)) {
        output_say(ctl->output, words);
    }
    for (struct fly_list *at = ctl->clients.next; at != &ctl->clients; at = at->next) {
        struct ctl_client *client = FLY_CONTAINER(at, struct ctl_client, link);
        if (is_scheduled_run(client)) {
            client->stopped = true;
            client->timed_out = order.signal == SIGKILL;
            (void)send(client->session.fd, &order, sizeof order, MSG_DONTWAIT | MSG_NOSIGNAL);
        }
    }
}

/* An image's STOPSIGNAL suits only its server: other programs ignore Apache's SIGWINCH. */
void ctl_stop_scheduled_runs(struct ctl *ctl)
{
    const char *chosen = json_string_value(json_object_get(ctl->vm->env, "FLY_STOP_SIGNAL"));
    const long number = chosen != NULL ? strtol(chosen, NULL, 10) : 0;
    const int32_t signal = number > 0 && number < NSIG ? (int32_t)number : SIGTERM;

    signal_scheduled_runs(ctl, (struct session_order){.signal = -signal},
                          "a scheduled run is in progress: sending it the stop signal");
}

void ctl_kill_scheduled_runs(struct ctl *ctl)
{
    signal_scheduled_runs(ctl, (struct session_order){.signal = SIGKILL},
                          "a scheduled run did not exit within the stop timeout: sending SIGKILL");
}

void ctl_order(struct ctl_client *client, const json_t *request)
{
    json_int_t signal = json_integer_value(json_object_get(request, "signal"));
    json_int_t rows = json_integer_value(json_object_get(request, "rows"));
    json_int_t columns = json_integer_value(json_object_get(request, "columns"));
    const struct session_order order = {
        .signal = (int32_t)signal, .rows = (uint16_t)rows, .columns = (uint16_t)columns};

    if (client->program.pid == 0 && !client->killed) {
        ctl_refuse(client, "no program is running on this connection");
    } else if (signal < 0 || signal >= NSIG || rows < 0 || rows > UINT16_MAX || columns < 0 ||
               columns > UINT16_MAX || (signal == 0 && (rows == 0 || columns == 0))) {
        ctl_refuse(client, "signal must be a signal number; rows and columns must be 1 to %d",
                   UINT16_MAX);
    } else { /* to nobody, while it ends */
        (void)send(client->session.fd, &order, sizeof order, MSG_DONTWAIT | MSG_NOSIGNAL);
        ctl_answer(client, "{\"ok\":true}", -1);
    }
}

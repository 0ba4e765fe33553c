/*
 * flyrpc exec - runs one more program in a VM: input, output and exit code are as if it ran here.
 *
 * With a terminal at both ends of ours the program gets one too, and ours only hands on what is
 * typed. One thread waits for all: input, output, signals, the edge.
 */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "client/apps/app_outage.h"
#include "client/apps/app_service.h"
#include "client/cli/cluster_version.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/vm_word.h"
#include "client/command/vm/app_word.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"
#include "proto/model/software.h"
#include "proto/wire/validate.h"

enum { INPUT_SIZE = 16384, PAUSE_MS = 200, KEY_PROCESS = 1 };

static const struct argp_option exec_options[] = {
    {"process", KEY_PROCESS, "NAME", 0, "Use a replica of this process (default: the main one)", 0},
    {0},
};

struct talk {
    struct command command;
    const char *process; /* NULL: not given */
    char vm[VMID_TEXT_SIZE];
    char **program;
    size_t program_count;
    bool terminal;
    struct rpc_stream *stream;
    int changed;      /* eventfd: the stream has */
    bool begun;       /* the program was started: what it is sent now is lost with it */
    bool resized;     /* and it was not told yet */
    bool input_ended; /* nothing more is read */
    bool end_told;    /* there */
    size_t held;      /* bytes of `input` that did not go yet */
    int interrupted;  /* the signal that ends it all; 0: none */
    bool lost;        /* nobody takes the output */
    bool ended;
    int exit_code;
    uint8_t input[INPUT_SIZE];
};

/* --- the terminal and signals --- */

static struct termios terminal_before;
static bool terminal_raw;
static int signal_pipe[2];

static void restore_terminal(void)
{
    if (terminal_raw) {
        terminal_raw = false;
        (void)tcsetattr(STDIN_FILENO, TCSADRAIN, &terminal_before);
    }
}

static void take_terminal(void)
{
    struct termios raw;

    if (tcgetattr(STDIN_FILENO, &terminal_before) == 0) {
        raw = terminal_before;
        cfmakeraw(&raw);
        terminal_raw = tcsetattr(STDIN_FILENO, TCSADRAIN, &raw) == 0;
    }
}

static void on_signal(int number)
{
    int before = errno;
    unsigned char byte = (unsigned char)number;

    (void)!write(signal_pipe[1], &byte, 1);
    errno = before;
}

static void watch_signals(void)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGWINCH};
    const struct sigaction action = {.sa_handler = on_signal};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(numbers); i++) {
        (void)sigaction(numbers[i], &action, NULL);
    }
}

static bool get_size(Fly__V1__TerminalSize *size)
{
    struct winsize window;

    fly__v1__terminal_size__init(size);
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) != 0 || window.ws_row == 0) {
        return false;
    }
    size->rows = window.ws_row;
    size->columns = window.ws_col;
    return true;
}

/* The first one is the program's business, and the second one ours. */
static void take_signal(struct talk *t)
{
    static bool handed_on;
    Fly__V1__ExecRequest q = FLY__V1__EXEC_REQUEST__INIT;
    unsigned char number = 0;

    if (read(signal_pipe[0], &number, 1) != 1) {
        return;
    }
    if (number == SIGWINCH) {
        t->resized = t->terminal;
        return;
    }
    q.signal = number;
    if (handed_on || t->terminal || number == SIGHUP ||
        rpc_stream_send(t->stream, &q.base, 0) != FLY_OK) {
        t->interrupted = number;
    }
    handed_on = true;
}

/* --- what goes there --- */

static void send_input(struct talk *t)
{
    Fly__V1__ExecRequest q = FLY__V1__EXEC_REQUEST__INIT;
    Fly__V1__TerminalSize size;

    if (t->resized && get_size(&size)) {
        q.size = &size;
        t->resized = rpc_stream_send(t->stream, &q.base, 0) == FLY_RESOURCE_EXHAUSTED;
        q.size = NULL;
    }
    q.input = (ProtobufCBinaryData){.len = t->held, .data = t->input};
    if (t->held > 0 && rpc_stream_send(t->stream, &q.base, 0) != FLY_RESOURCE_EXHAUSTED) {
        t->held = 0;
    }
    if (t->input_ended && !t->end_told) {
        q.input.len = 0;
        q.input_ends = true;
        t->end_told = rpc_stream_send(t->stream, &q.base, 0) != FLY_RESOURCE_EXHAUSTED;
    }
}

static void read_input(struct talk *t)
{
    ssize_t got = read(STDIN_FILENO, t->input, sizeof t->input);

    t->held = got > 0 ? (size_t)got : 0;
    t->input_ended = got == 0 || (got < 0 && errno != EINTR);
    send_input(t);
}

/* --- what comes back --- */

/* Signals are heard meanwhile: a pipe that is ready takes so much at once. */
static void put(struct talk *t, int to, ProtobufCBinaryData text)
{
    struct pollfd ready[] = {{.fd = to, .events = POLLOUT},
                             {.fd = signal_pipe[0], .events = POLLIN}};

    for (size_t at = 0; at < text.len && !t->lost && t->interrupted == 0;) {
        size_t size = text.len - at < PIPE_BUF ? text.len - at : PIPE_BUF;
        if (poll(ready, FLY_ARRAY_COUNT(ready), -1) < 0) {
            continue; /* a signal: the next one tells which */
        }
        if (ready[1].revents != 0) {
            take_signal(t);
        } else if (to == STDERR_FILENO) {
            ssize_t put = write(to, text.data + at, size);
            at += put > 0 ? (size_t)put : size;
        } else {
            t->lost = fwrite(text.data + at, 1, size, stdout) != size || !fly_program_flush();
            at += size;
        }
    }
}

/* Before, a signal ends the call as with other commands (flyrpc.c). */
static void note_begun(struct talk *t)
{
    if (t->begun) {
        return;
    }
    t->begun = true;
    watch_signals();
    if (t->terminal) {
        take_terminal();
        t->resized = true; /* perhaps, since it was told */
    }
}

/* False: the call is over, and `failure` says how. */
static bool take_output(struct talk *t, struct failure *failure)
{
    struct rpc_reply reply;
    enum rpc_next next = RPC_NEXT_MESSAGE;

    while (next == RPC_NEXT_MESSAGE && !t->lost && t->interrupted == 0) {
        next = rpc_stream_next(t->stream, 0, &reply);
        if (next == RPC_NEXT_MESSAGE) {
            const Fly__V1__ExecReply *said = (const Fly__V1__ExecReply *)reply.message;
            note_begun(t);
            put(t, STDOUT_FILENO, said->output);
            put(t, STDERR_FILENO, said->errors);
            t->ended = said->ended;
            t->exit_code = (int)said->exit_code;
        } else if (next == RPC_NEXT_END) {
            failure_from_reply(failure, &reply);
        }
        rpc_reply_fini(&reply);
    }
    return next == RPC_NEXT_NOTHING;
}

/* --- the whole --- */

static void on_changed(void *user)
{
    const struct talk *t = user;

    (void)eventfd_write(t->changed, 1);
}

static enum fly_status begin(struct talk *t, struct failure *failure)
{
    struct session *session = &t->command.session;
    Fly__V1__ExecRequest q = FLY__V1__EXEC_REQUEST__INIT;
    Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
    Fly__V1__TerminalSize size;
    const char *kind = getenv("TERM");
    struct fly_error error;
    enum fly_status status = session_connect(session, t->command.timeout_ms, failure);

    if (status != FLY_OK) {
        return status;
    }
    const struct rpc_call_options options = session_options(session, t->command.timeout_given_ms);
    start.vm = t->vm;
    start.n_command = t->program_count;
    start.command = t->program;
    if (t->terminal) {
        start.terminal = (char *)(uintptr_t)(kind != NULL && kind[0] != '\0' ? kind : "xterm");
        q.size = get_size(&size) ? &size : NULL;
    }
    q.start = &start;
    status = rpc_stream_open(&t->stream, session->channel, &rpc_edge_exec, NULL, &options, &error);
    if (status == FLY_OK) {
        rpc_stream_watch(t->stream, on_changed, t);
        (void)rpc_stream_send(t->stream, &q.base, t->command.timeout_ms);
    } else {
        (void)failure_set(failure, status, error.text);
    }
    return status;
}

static void talk(struct talk *t, struct failure *failure)
{
    struct pollfd ready[] = {{.fd = signal_pipe[0], .events = POLLIN},
                             {.fd = t->changed, .events = POLLIN},
                             {.fd = -1, .events = POLLIN}};
    eventfd_t ignored = 0;

    while (take_output(t, failure) && t->interrupted == 0 && !session_interrupted()) {
        send_input(t);
        ready[2].fd = t->begun && !t->input_ended && t->held == 0 ? STDIN_FILENO : -1;
        if (poll(ready, FLY_ARRAY_COUNT(ready), -1) < 0) {
            continue;
        }
        if (ready[0].revents != 0) {
            take_signal(t);
        }
        if (ready[1].revents != 0) {
            (void)eventfd_read(t->changed, &ignored);
        }
        if (ready[2].revents != 0) {
            read_input(t);
        }
    }
    rpc_stream_close(t->stream);
    restore_terminal();
}

/* Another edge may do what this one cannot, but no program is started twice. */
static void run(struct talk *t, struct failure *failure)
{
    struct session *session = &t->command.session;
    const int64_t until_ms = fly_clock_boot_ms() + t->command.timeout_ms;
    bool was_connected = false;

    for (;;) {
        *failure = (struct failure){.status = FLY_OK};
        if (begin(t, failure) == FLY_OK) {
            failure->connected = true;
            talk(t, failure);
        }
        if (t->begun || failure->sent || session_interrupted() || failure->status == FLY_OK) {
            return;
        }
        session_move_on(session, failure);
        was_connected = was_connected || failure->connected;
        bool again = session_worth_again(session, failure, was_connected) ||
                     (failure->status == FLY_UNIMPLEMENTED && failure->moved);
        if (!again || fly_clock_boot_ms() >= until_ms || !session_pause(PAUSE_MS)) {
            return;
        }
        failure_fini(failure);
    }
}

static void take_process(int key, const char *value, void *user)
{
    struct talk *t = user;

    (void)key;
    t->process = value;
}

static int choose_replica(struct talk *t, const struct app_view *view)
{
    const char *name = view->app->name;

    if (!app_has_release(view->app)) {
        return app_fail_missing(&t->command, name);
    }
    if (!view->got->may_change) {
        return app_fail_not_shared(&t->command, view->app);
    }
    if (t->process != NULL) {
        app_service_require(view->app, t->process);
    }
    const Fly__V1__Vm *vm = app_word_best_replica(view->status, t->process);
    const char *process = t->process != NULL ? t->process : app_word_main_process(view->app);
    if (vm == NULL && app_outage_process(view->status, process) != NULL) {
        return app_outage_fail(&t->command, view->status);
    }
    if (vm == NULL) {
        struct failure failure = {.connected = true, .status = FLY_FAILED_PRECONDITION};
        (void)snprintf(failure.message, sizeof failure.message,
                       "%s has no running replica of the process %s", name, process);
        (void)snprintf(failure.hint, sizeof failure.hint,
                       "'flyrpc run %s -- PROGRAM' starts a VM for one command", name);
        return command_fail(&t->command, &failure);
    }
    (void)fly_copy_string(t->vm, sizeof t->vm, vm->id);
    return EXIT_DONE;
}

/* Sets t->vm, and returns an exit code. */
static int choose_vm(struct talk *t)
{
    struct app_view view = {0};

    if (app_word_read(&t->command, &view)) {
        const int code = choose_replica(t, &view);
        app_view_fini(&view);
        return code;
    }
    t->command.takes_copies = true;
    (void)command_vm_word(&t->command, 0, t->vm);
    /* A word that names nothing can pass for the beginning of a VM's id. */
    if (t->process != NULL && strlen(t->vm) < VMID_DIGITS && !t->command.nameless &&
        !cluster_version_below(&t->command, SOFTWARE_APPS)) {
        return app_fail_missing(&t->command, t->command.words[0]);
    }
    if (t->process != NULL) {
        command_usage("--process needs the name of an app, and nodes of 0.13.0 or later");
    }
    return EXIT_DONE;
}

COMMAND_MAIN(command_exec)
{
    static char *shell[] = {"sh", "-c", "exec \"$(command -v bash || echo sh)\"", NULL};
    static struct talk t;
    const struct command_spec spec = {
        .name = "flyrpc exec",
        .args_doc = "APP[/SERVICE]|VM [-- PROGRAM [ARGUMENT...]]",
        .doc =
            "Runs a program in a replica of an app, or in a VM. The default program is a shell.\v"
            "For an app, a healthy replica is preferred. The program gets the app's environment "
            "variables, working directory and user.\n\n"
            "Input, output and exit code are passed through unchanged. If you use a terminal, the "
            "program gets a terminal too. The program is terminated if the connection breaks. With "
            "--json, the exit code is also printed on stderr. Needs a token with scope exec.",
        .words_min = 1,
        .words_max = 1,
        .program = true,
        .options = exec_options,
        .take = take_process,
        .user = &t,
    };
    struct failure failure = {0};
    int code = EXIT_INTERRUPTED;

    command_begin(&t.command, &spec, argc, argv);
    t.process = app_service_take(&t.command, t.process);
    const int chosen = choose_vm(&t);
    if (chosen != EXIT_DONE) {
        return command_end(&t.command, chosen);
    }
    t.program = t.command.program_count > 0 ? t.command.program : shell;
    t.program_count = t.command.program_count > 0 ? t.command.program_count : 3;
    for (size_t i = 0; i < t.program_count; i++) {
        if (!validate_utf8((const uint8_t *)t.program[i], strlen(t.program[i]))) {
            command_usage("'%.80s' is not UTF-8: put the argument in a script", t.program[i]);
        }
    }
    t.terminal = isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1;
    t.changed = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    FLY_CHECK(t.changed >= 0 && pipe(signal_pipe) == 0);
    run(&t, &failure);
    if (t.ended || t.lost) {
        code = t.exit_code;
    } else if (t.interrupted == 0 && !session_interrupted()) {
        code = command_fail_vm(&t.command, &failure, true);
    }
    if (t.ended && t.command.json) {
        (void)fprintf(stderr, "{\"exit_code\":%d}\n", code);
    }
    failure_fini(&failure);
    return command_end(&t.command, code);
}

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
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_service.h"
#include "client/cli/command.h"
#include "client/cli/confirm.h"
#include "client/cli/dispatch.h"
#include "client/cli/vm_word.h"
#include "client/command/vm/exec_call.h"
#include "client/lib/default_shell.h"
#include "client/workload/variables.h"
#include "proto/base/check.h"
#include "proto/base/program.h"
#include "proto/wire/validate.h"

enum { INPUT_SIZE = 16384, VARIABLES_MAX = 128, KEY_PROCESS = 1 };

static const struct argp_option exec_options[] = {
    {"process", KEY_PROCESS, "NAME", 0, "Use a replica of this process (default: the main one)", 0},
    {"user", 'u', "USER[:GROUP]", 0, "Run as this user of the image", 0},
    {"env", 'e', "NAME[=VALUE]", 0, "Set an environment variable; repeatable", 0},
    {"workdir", 'w', "DIR", 0, "Start in this directory", 0},
    {"interactive", 'i', NULL, 0, "Pass the input on, which is the default", 0},
    {"tty", 't', NULL, 0, "Give the program a terminal, even if you have none", 0},
    {"no-tty", 'T', NULL, 0, "Give the program no terminal", 0},
    {0},
};

struct talk {
    struct command command;
    struct exec_target target;
    Fly__V1__ExecProgram program;
    char *variables[VARIABLES_MAX];
    bool interactive;
    int terminal_option; /* 't' or 'T'; 0: none was given */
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

static bool talk(void *user, struct rpc_stream *stream, struct failure *failure)
{
    struct talk *t = user;
    struct pollfd ready[] = {{.fd = signal_pipe[0], .events = POLLIN},
                             {.fd = t->changed, .events = POLLIN},
                             {.fd = -1, .events = POLLIN}};
    eventfd_t ignored = 0;

    t->stream = stream;
    rpc_stream_watch(stream, on_changed, t);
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
    return t->begun;
}

static void run(struct talk *t, struct failure *failure)
{
    Fly__V1__ExecRequest q = FLY__V1__EXEC_REQUEST__INIT;
    Fly__V1__ExecStart start = FLY__V1__EXEC_START__INIT;
    Fly__V1__TerminalSize size;
    const char *kind = getenv("TERM");

    start.vm = t->target.vm;
    if (t->program.user[0] != '\0' || t->program.directory[0] != '\0' || t->program.n_env > 0) {
        start.program = &t->program;
    } else {
        start.n_command = t->program.n_command;
        start.command = t->program.command;
    }
    if (t->terminal) {
        start.terminal = (char *)(uintptr_t)(kind != NULL && kind[0] != '\0' ? kind : "xterm");
        q.size = get_size(&size) ? &size : NULL;
    }
    q.start = &start;
    exec_call_run(&(struct exec_call){&t->command, &q, talk, t}, failure);
}

/* --- the command line --- */

static char *require_text(const char *option, const char *value)
{
    if (value[0] == '\0' || !validate_utf8((const uint8_t *)value, strlen(value))) {
        command_usage("--%s: the value is empty, or not UTF-8 text", option);
    }
    return (char *)(uintptr_t)value;
}

static void take_variable(struct talk *t, const char *text)
{
    static struct variables given;

    variables_take(&given, text);
    if (given.count > VARIABLES_MAX) {
        command_usage("--env can be repeated at most %d times", VARIABLES_MAX);
    }
    for (size_t i = 0; i < given.count; i++) {
        free(t->variables[i]);
        FLY_CHECK(asprintf(&t->variables[i], "%s=%s", given.list[i]->name, given.list[i]->value) >
                  0);
    }
    t->program.env = t->variables;
    t->program.n_env = given.count;
}

static void take_option(int key, const char *value, void *user)
{
    struct talk *t = user;

    if (key == 'u') {
        t->program.user = require_text("user", value);
    } else if (key == 'e') {
        take_variable(t, value);
    } else if (key == 'w') {
        if (value[0] != '/') {
            command_usage("--workdir: '%.80s' is not an absolute path", value);
        }
        t->program.directory = require_text("workdir", value);
    } else if (key == 'i') {
        t->interactive = true;
    } else if (key == KEY_PROCESS) {
        t->target.process = value;
    } else {
        t->terminal_option = key;
    }
}

/* For -t with redirected output. A script may need the terminal for its program, whereas a person
 * at a terminal who redirects the output to a file wants the program's bytes. */
static bool keeps_terminal(const struct talk *t)
{
    struct stat output;

    if (command_is_typed() && fstat(STDOUT_FILENO, &output) == 0 && S_ISREG(output.st_mode)) {
        command_say(&t->command, "the output goes to a file, so the program gets no terminal");
        return false;
    }
    command_say(&t->command,
                "warning: the output is redirected, and the terminal of -t adds carriage returns "
                "and error messages to it: omit -t for dumps and archives");
    return true;
}

/* A terminal cannot pass on the end of a file or a pipe, so the program would wait for ever. */
static bool wants_terminal(const struct talk *t)
{
    if (t->terminal_option == 't' && t->interactive && isatty(STDIN_FILENO) != 1) {
        command_usage("the input is not a terminal: omit -t");
    }
    if (t->terminal_option == 't' && isatty(STDOUT_FILENO) != 1) {
        return keeps_terminal(t);
    }
    return t->terminal_option != 0 ? t->terminal_option == 't'
                                   : isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1;
}

COMMAND_MAIN(command_exec)
{
    static char *shell[] = {DEFAULT_SHELL_WORDS, NULL};
    static struct talk t = {.program = FLY__V1__EXEC_PROGRAM__INIT};
    const struct command_spec spec = {
        .name = "flyrpc exec",
        .args_doc = "APP[/SERVICE]|VM [[--] PROGRAM [ARGUMENT...]]",
        .app = &app_argument_or_service,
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
        .bare_program = true,
        .options = exec_options,
        .usual = " user env workdir tty ",
        .take = take_option,
        .user = &t,
    };
    struct failure failure = {0};
    int code = EXIT_INTERRUPTED;

    command_begin(&t.command, &spec, argc, argv);
    t.terminal = wants_terminal(&t);
    t.target.process = app_service_take(&t.command, t.target.process);
    const int chosen = exec_target_choose(&t.command, &t.target);
    if (chosen != EXIT_DONE) {
        return command_end(&t.command, chosen);
    }
    t.program.command = t.command.program_count > 0 ? t.command.program : shell;
    t.program.n_command = t.command.program_count > 0 ? t.command.program_count : 3;
    for (size_t i = 0; i < t.program.n_command; i++) {
        const char *word = t.program.command[i];
        if (!validate_utf8((const uint8_t *)word, strlen(word))) {
            command_usage("'%.80s' is not UTF-8: put the argument in a script", word);
        }
    }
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

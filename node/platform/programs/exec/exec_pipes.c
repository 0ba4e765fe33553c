#include "node/platform/programs/exec/exec_pipes.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "node/platform/programs/exec/exec.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"

enum { ENDS_MAX = 3 };

/* The settings of a session with a program, wherever the request has them. */
static Fly__V1__ExecProgram program_of(const Fly__V1__ExecStart *start)
{
    Fly__V1__ExecProgram plain = FLY__V1__EXEC_PROGRAM__INIT;

    plain.command = start->command;
    plain.n_command = start->n_command;
    return start->program != NULL ? *start->program : plain;
}

static enum fly_status check_program(const Fly__V1__ExecProgram *p, struct fly_error *error)
{
    size_t size = strlen(p->user) + strlen(p->directory);

    for (size_t i = 0; i < p->n_command; i++) {
        size += strlen(p->command[i]) + 1;
    }
    for (size_t i = 0; i < p->n_env; i++) {
        if (p->env[i][0] == '=' || strchr(p->env[i], '=') == NULL) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "a variable must be NAME=VALUE");
        }
        size += strlen(p->env[i]) + 1;
    }
    if (p->n_command + p->n_env > EXEC_WORDS_MAX || size > EXEC_COMMAND_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "a command is limited to %d arguments and %d bytes: use a script file",
                             EXEC_WORDS_MAX, EXEC_COMMAND_MAX);
    }
    if (p->directory[0] != '\0' && p->directory[0] != '/') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the working directory must be an absolute path");
    }
    return FLY_OK;
}

enum fly_status exec_check(const Fly__V1__ExecStart *start, struct fly_error *error)
{
    static const Fly__V1__ExecStart nothing = FLY__V1__EXEC_START__INIT;

    start = start != NULL ? start : &nothing;
    const Fly__V1__ExecProgram p = program_of(start);
    const bool runs_command = start->port == 0 && !start->copy;
    if (start->base.n_unknown_fields + p.base.n_unknown_fields != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "the VM's node is too old for an option: upgrade the node");
    }
    if (runs_command && (p.n_command == 0 || p.command[0][0] == '\0')) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "a command is required");
    }
    if ((start->program != NULL && start->n_command > 0) ||
        (start->port != 0 && (start->copy || start->program != NULL)) ||
        (!runs_command &&
         (p.n_command + p.n_env > 0 || p.directory[0] != '\0' || start->terminal[0] != '\0'))) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "give only one of command, program, port and copy; a copy may have "
                             "program.user");
    }
    if (start->port > UINT16_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the port must be 1 to 65535");
    }
    return check_program(&p, error);
}

static bool set_size(int terminal, const Fly__V1__TerminalSize *size)
{
    const struct winsize window = {.ws_row = size != NULL ? (unsigned short)size->rows : 0,
                                   .ws_col = size != NULL ? (unsigned short)size->columns : 0};

    return ioctl(terminal, TIOCSWINSZ, &window) == 0;
}

/* `theirs` becomes the one end for the program. It is raw: flyinit gives the program a terminal
 * of the VM's own, which does what terminals do. */
static bool open_terminal(struct exec_pipes *pipes, int *theirs, const Fly__V1__TerminalSize *size)
{
    struct termios mode;

    pipes->output = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);
    if (pipes->output < 0 || unlockpt(pipes->output) != 0) {
        return false;
    }
    *theirs = ioctl(pipes->output, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (*theirs < 0 || tcgetattr(*theirs, &mode) != 0) {
        return false;
    }
    cfmakeraw(&mode);
    pipes->input = fcntl(pipes->output, F_DUPFD_CLOEXEC, 0); /* each is watched for itself */
    return tcsetattr(*theirs, TCSANOW, &mode) == 0 && set_size(*theirs, size) && pipes->input >= 0;
}

static bool open_pipes(struct exec_pipes *pipes, int theirs[static ENDS_MAX])
{
    int *const ours[ENDS_MAX] = {&pipes->input, &pipes->output, &pipes->errors};

    for (int i = 0; i < ENDS_MAX; i++) {
        int ends[2];
        if (pipe2(ends, O_CLOEXEC) != 0) {
            return false;
        }
        *ours[i] = ends[i == 0 ? 1 : 0];
        theirs[i] = ends[i == 0 ? 0 : 1];
        /* Programs open /dev/stderr anew, as a user of their VM; a pipe has no other name. */
        if (fcntl(*ours[i], F_SETFL, O_NONBLOCK) != 0 ||
            fchmod(theirs[i], i == 0 ? 0644 : 0622) != 0) {
            return false;
        }
    }
    return true;
}

static json_t *list_of(char *const *texts, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list, json_string(texts[i]));
    }
    return list;
}

static char *line_of(const Fly__V1__ExecStart *start)
{
    const Fly__V1__ExecProgram p = program_of(start);
    json_t *command = list_of(p.command, p.n_command);
    json_t *all = start->program == NULL && !start->copy
                      ? json_pack("{s:s, s:o}", "do", "exec", "command", command)
                      : json_pack("{s:s, s:o, s:s, s:o, s:s, s:b}", "do", "exec_with", "command",
                                  command, "user", p.user, "env", list_of(p.env, p.n_env),
                                  "directory", p.directory, "copy", start->copy);

    if (start->terminal[0] != '\0') {
        (void)json_object_set_new(all, "terminal", json_string(start->terminal));
    }
    char *line = json_dumps(all, JSON_COMPACT);
    json_decref(all);
    FLY_CHECK(line != NULL);
    return line;
}

static bool ask(int ctl, char *line, const int *ends, size_t count)
{
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(ENDS_MAX * sizeof(int))];
    } control = {.space = {0}};
    struct iovec parts[] = {{.iov_base = line, .iov_len = strlen(line)},
                            {.iov_base = "\n", .iov_len = 1}};
    const struct msghdr message = {.msg_iov = parts,
                                   .msg_iovlen = 2,
                                   .msg_control = &control,
                                   .msg_controllen = CMSG_SPACE(count * sizeof *ends)};

    control.head = (struct cmsghdr){.cmsg_level = SOL_SOCKET,
                                    .cmsg_type = SCM_RIGHTS,
                                    .cmsg_len = CMSG_LEN(count * sizeof *ends)};
    memcpy(CMSG_DATA(&control.head), ends, count * sizeof *ends);
    return sendmsg(ctl, &message, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)parts[0].iov_len + 1;
}

bool exec_pipes_open(struct exec_pipes *pipes, int ctl, const Fly__V1__ExecRequest *request)
{
    bool terminal = request->start->terminal[0] != '\0';
    int theirs[ENDS_MAX] = {-1, -1, -1};

    *pipes = (struct exec_pipes){.input = -1, .output = -1, .errors = -1};
    bool ok = terminal ? open_terminal(pipes, theirs, request->size) : open_pipes(pipes, theirs);
    if (ok && !(descriptors_spare(pipes->input) && descriptors_spare(pipes->output))) {
        ok = false; /* the last ones are the log's */
        errno = EMFILE;
    }
    if (ok) {
        char *line = line_of(request->start);
        ok = ask(ctl, line, theirs, terminal ? 1 : ENDS_MAX);
        free(line);
    }
    int error = errno;
    for (int i = 0; i < ENDS_MAX; i++) {
        if (theirs[i] >= 0) {
            (void)close(theirs[i]);
        }
    }
    errno = error;
    return ok;
}

void exec_order(int ctl, const Fly__V1__ExecRequest *request)
{
    const Fly__V1__TerminalSize *window = request->start == NULL ? request->size : NULL;
    char line[96];
    int size = 0;

    if (request->signal != 0) {
        size = snprintf(line, sizeof line, "{\"do\":\"signal\",\"signal\":%u}\n", request->signal);
    } else if (window != NULL && window->rows != 0 && window->columns != 0) {
        size = snprintf(line, sizeof line, "{\"do\":\"size\",\"rows\":%u,\"columns\":%u}\n",
                        window->rows, window->columns);
    }
    if (size > 0) {
        (void)send(ctl, line, (size_t)size, MSG_DONTWAIT | MSG_NOSIGNAL);
    }
}

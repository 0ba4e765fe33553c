/* flyrpc proxy - forwards a local TCP port to a port of an app or a VM. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_service.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/inside/proxy_connections.h"
#include "proto/base/program.h"

enum { KEY_BIND = 1, PORT_DIGITS = 5 };

union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct input {
    const char *bind;
    uint16_t local_port;
    uint16_t port;
};

static void take(int key, const char *value, void *user)
{
    struct input *in = user;

    (void)key;
    in->bind = value;
}

static void take_ports(struct input *in, const char *word)
{
    const char *colon = strchr(word, ':');
    char local[PORT_DIGITS + 2];

    (void)snprintf(local, sizeof local, "%.*s", (int)strcspn(word, ":"), word);
    const uint32_t port = command_number(colon != NULL ? colon + 1 : word, PORT_DIGITS);
    const uint32_t local_port = command_number(local, PORT_DIGITS);
    if (port == 0 || port > UINT16_MAX || local_port > UINT16_MAX ||
        (local_port == 0 && strcmp(local, "0") != 0)) {
        command_usage("'%.40s' is not a TCP port such as 5432, or LOCAL:PORT such as 15432:5432",
                      word);
    }
    in->port = (uint16_t)port;
    in->local_port = (uint16_t)local_port;
}

static union address parse_address(const struct input *in)
{
    union address at = {.v6 = {.sin6_family = AF_INET6, .sin6_port = htons(in->local_port)}};

    if (inet_pton(AF_INET6, in->bind, &at.v6.sin6_addr) == 1) {
        return at;
    }
    at.v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(in->local_port)};
    if (inet_pton(AF_INET, in->bind, &at.v4.sin_addr) != 1) {
        command_usage("--bind: '%.60s' is not an IP address such as 0.0.0.0 or ::1", in->bind);
    }
    return at;
}

/* Gives `at` the port that it got. -1: errno. */
static int listen_at(union address *at)
{
    const int fd = socket(at->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    socklen_t size = at->any.sa_family == AF_INET ? sizeof at->v4 : sizeof at->v6;
    const int on = 1;

    if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
                    bind(fd, &at->any, size) != 0 || listen(fd, SOMAXCONN) != 0 ||
                    getsockname(fd, &at->any, &size) != 0)) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

static int fail_to_listen(const struct command *command, const struct input *in, int error)
{
    struct failure failure = {.connected = true, .status = FLY_FAILED_PRECONDITION};

    (void)snprintf(failure.message, sizeof failure.message, "cannot listen on port %u of %s: %s",
                   in->local_port, in->bind, strerror(error));
    if (error == EADDRINUSE || error == EACCES) {
        (void)snprintf(failure.hint, sizeof failure.hint,
                       "give another local port as LOCAL:%u, or 0:%u for any free one", in->port,
                       in->port);
    }
    return command_fail(command, &failure);
}

static void announce(const struct command *command, const struct exec_target *target,
                     const struct input *in, const union address *at)
{
    const bool v4 = at->any.sa_family == AF_INET;
    const unsigned port = ntohs(v4 ? at->v4.sin_port : at->v6.sin6_port);

    if (v4 ? ntohl(at->v4.sin_addr.s_addr) >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET
           : !IN6_IS_ADDR_LOOPBACK(&at->v6.sin6_addr)) {
        command_say(command, "warning: other computers can reach this port without a token");
    }
    if (command->json) {
        command_put_json(json_pack("{s:s,s:i,s:i}", "address", in->bind, "local_port", (int)port,
                                   "port", (int)in->port));
    } else {
        (void)printf("forwarding %s%s%s:%u to port %u of %s%s%s; press Ctrl-C to stop\n",
                     v4 ? "" : "[", in->bind, v4 ? "" : "]", port, in->port, command->words[0],
                     target->process != NULL ? "/" : "",
                     target->process != NULL ? target->process : "");
    }
    (void)fly_program_flush();
}

static bool looks_like_ports(const char *word)
{
    return word[0] != '\0' && word[strspn(word, "0123456789:")] == '\0';
}

static const char *find_app(struct command *command, const struct command_spec *spec)
{
    return command->word_count == spec->words_max ? NULL : app_argument.find(command, spec);
}

COMMAND_MAIN(command_proxy)
{
    static const struct argp_option options[] = {
        {"bind", KEY_BIND, "ADDRESS", 0, "Listen on this IP address (default: 127.0.0.1)", 0}, {0}};
    const struct command_app app = {.help = app_argument.help, .find = find_app};
    struct input in = {.bind = "127.0.0.1"};
    const struct command_spec spec = {
        .name = "flyrpc proxy",
        .args_doc = "APP[/SERVICE]|VM [[LOCAL:]PORT]",
        .doc = "Forwards a local TCP port to a port of an app or a VM, even a private one.\v"
               "PORT may be omitted if the app has only one. LOCAL is PORT by default, and 0 "
               "chooses a free port. Each connection goes to a "
               "replica that runs at that time, and waits for one for 15s, or for --timeout. Needs "
               "a token with scope exec.",
        .app = &app,
        .follows_app = looks_like_ports,
        .words_min = 1,
        .words_max = 2,
        .options = options,
        .take = take,
        .user = &in,
    };
    struct exec_target target = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    if (command.word_count > 1) {
        take_ports(&in, command.words[1]);
    }
    union address at = parse_address(&in);
    app_argument_find_service(&command);
    target.process = app_service_take(&command, NULL);
    int code = exec_target_choose(&command, &target);
    if (code == EXIT_DONE && in.port == 0) {
        if (target.port == 0) {
            command_usage("PORT is missing, and %.80s has no port or several", command.words[0]);
        }
        in.port = in.local_port = target.port;
        at = parse_address(&in);
    }
    const int listener = code == EXIT_DONE ? listen_at(&at) : -1;
    if (listener >= 0) {
        announce(&command, &target, &in, &at);
        code = proxy_connections_serve(&command, &target, listener, in.port);
        (void)close(listener);
    } else if (code == EXIT_DONE) {
        code = fail_to_listen(&command, &in, errno);
    }
    return command_end(&command, code);
}

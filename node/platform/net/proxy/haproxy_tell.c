/*
 * haproxy_tell - one command after the other through HAProxy's runtime socket (management.txt 9.3).
 * Each has a connection of its own, which HAProxy closes behind its answer.
 */
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/net/proxy/haproxy_parts.h"
#include "node/platform/runtime/keeper/net/proxy_path.h"

enum { ANSWER_S = 2, COMMAND_SIZE = 640, ANSWER_SIZE = HAPROXY_ANSWER_SIZE };
enum { MAP_PART_SIZE = 12 << 10 }; /* a command and its payload must fit in one buffer */

static const char runtime[] = "edge.sock";

/* -1: nobody listens. */
static int dial(int dir, const char *name)
{
    const struct timeval patience = {.tv_sec = ANSWER_S};
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return -1;
    }
    /* the folder's own path may be too long for an address */
    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/%s", dir, name);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    if (connect(fd, (const struct sockaddr *)&at, sizeof at) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

pid_t haproxy_find(int dir)
{
    struct ucred listener = {.pid = 0};
    socklen_t size = sizeof listener;
    int fd = dial(dir, runtime);

    if (fd >= 0) {
        (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &listener, &size);
        (void)close(fd);
    }
    return listener.pid;
}

/* False: no answer. */
static bool ask(int dir, const char *socket, const char *command, char answer[static ANSWER_SIZE])
{
    size_t size = strlen(command);
    size_t used = 0;
    ssize_t got = 1;
    int fd = dial(dir, socket);

    if (fd < 0) {
        return false;
    }
    if (send(fd, command, size, MSG_NOSIGNAL) != (ssize_t)size) {
        got = -1;
    }
    while (got > 0 && used < ANSWER_SIZE - 1) {
        got = read(fd, answer + used, ANSWER_SIZE - 1 - used);
        used += got > 0 ? (size_t)got : 0;
    }
    answer[used] = '\0';
    (void)close(fd);
    return got >= 0;
}

bool haproxy_ask(int dir, const char *command, char answer[static HAPROXY_ANSWER_SIZE])
{
    return ask(dir, runtime, command, answer);
}

static bool ask_for_nothing(int dir, const char *command)
{
    char answer[ANSWER_SIZE];

    return ask(dir, runtime, command, answer) && answer[0] != '\0' &&
           answer[strspn(answer, "\n")] == '\0';
}

bool haproxy_replace_map(int dir, const char *name, const char *text)
{
    static const char created[] = "New version created: ";
    char command[MAP_PART_SIZE + COMMAND_SIZE];
    char answer[ANSWER_SIZE];

    (void)snprintf(command, sizeof command, "prepare map %s\n", name);
    const char *found = ask(dir, runtime, command, answer) ? strstr(answer, created) : NULL;
    if (found == NULL) {
        return false;
    }
    const unsigned long version = strtoul(found + sizeof created - 1, NULL, 10);
    for (size_t left = strlen(text); left > 0;) {
        const char *end = memrchr(text, '\n', left < MAP_PART_SIZE ? left : MAP_PART_SIZE);
        const size_t size = (size_t)(end + 1 - text);
        (void)snprintf(command, sizeof command, "add map @%lu %s <<\n%.*s\n", version, name,
                       (int)size, text);
        if (!ask_for_nothing(dir, command)) {
            return false;
        }
        text += size;
        left -= size;
    }
    (void)snprintf(command, sizeof command, "commit map @%lu %s\n", version, name);
    return ask_for_nothing(dir, command);
}

/* Its socket is there before its other addresses: only an answer says that it has them all. */
bool haproxy_is_ready(int dir, const char *socket)
{
    char answer[ANSWER_SIZE];

    return ask(dir, socket, "show info\n", answer) && answer[0] != '\0' &&
           renameat(dir, socket, dir, runtime) == 0;
}

void haproxy_adopt_unconfirmed(int dir)
{
    const int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *entries = fd >= 0 ? fdopendir(fd) : NULL;

    if (entries == NULL) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return;
    }
    for (const struct dirent *e = readdir(entries); e != NULL; e = readdir(entries)) {
        const size_t digits = strspn(e->d_name, "0123456789");
        if (digits > 0 && strcmp(e->d_name + digits, ".sock") == 0) {
            (void)haproxy_is_ready(dir, e->d_name);
        }
    }
    (void)closedir(entries);
}

uint64_t haproxy_read_traffic(int dir, const struct plan *plan, struct traffic_log *log)
{
    char *commands = traffic_commands(plan);
    const int fd = dial(dir, runtime);
    const bool sent = fd >= 0 && send(fd, commands, strlen(commands), MSG_NOSIGNAL) > 0;
    FILE *answer = sent ? fdopen(fd, "r") : NULL;
    char line[4096];
    struct traffic traffic;
    uint64_t refused = 0;

    free(commands);
    while (answer != NULL && fgets(line, sizeof line, answer) != NULL) {
        if (traffic_parse(plan, line, &traffic, &refused)) {
            traffic_log_add(log, &traffic);
        }
    }
    if (answer != NULL) {
        (void)fclose(answer);
    } else if (fd >= 0) {
        (void)close(fd);
    }
    return refused;
}

int64_t haproxy_read_checks(int dir, const struct plan *plan, struct blocked_set *b, int64_t now_ms)
{
    static const char command[] = "show servers state\n";

    if (now_ms < b->due_ms) {
        return b->due_ms;
    }
    const int fd = blocked_is_possible(plan) ? dial(dir, runtime) : -1;
    const bool sent = fd >= 0 && send(fd, command, strlen(command), MSG_NOSIGNAL) > 0;
    FILE *answer = sent ? fdopen(fd, "r") : NULL;

    blocked_read(b, plan, answer, now_ms);
    if (answer != NULL) {
        (void)fclose(answer);
    } else if (fd >= 0) {
        (void)close(fd);
    }
    return b->due_ms;
}

void haproxy_server_name(uint32_t number, const struct plan_copy *copy,
                         char out[static HAPROXY_SERVER_NAME_SIZE])
{
    char key[24];

    if (copy->way == PLAN_SOCKET) {
        (void)snprintf(key, sizeof key, "%.23s", copy->name);
    } else if (copy->way == PLAN_HOST_ROUTER) {
        (void)snprintf(key, sizeof key, "%" PRIx64 ".%u", copy->vm, copy->port);
    } else {
        (void)snprintf(key, sizeof key, "%u", copy->port);
    }
    (void)snprintf(out, HAPROXY_SERVER_NAME_SIZE, "c%u-%s-%c", number, key,
                   copy->http2 ? 'h' : 'r');
}

/* Connections are used again. Idle ones close soon, because a stopping VM waits for them. HAProxy
 * checks only that another host is there ("check port": without TLS); the host itself looks after
 * the program's health. */
void haproxy_server(const struct plan_copy *c, char out[static HAPROXY_SERVER_SIZE])
{
    static const char tls[] =
        " ssl crt node.pem ca-file ca.pem verify required verifyhost flylight";
    const uint16_t port = c->tls_port != 0 ? c->tls_port : c->port;
    const char *protocol = c->tls_port != 0 ? (c->http2 ? " alpn h2 proto h2" : " alpn http/1.1")
                                            : (c->http2 ? " proto h2" : "");
    char more[64] = "";

    if (c->way == PLAN_SOCKET) { /* the node chooses a replica for each connection */
        (void)snprintf(out, HAPROXY_SERVER_SIZE, "unix@" HAPROXY_NODE_SOCKET " pool-max-conn 0");
        return;
    }
    if (c->way == PLAN_LOCAL_TLS) { /* its certificate may be a user's own */
        (void)snprintf(out, HAPROXY_SERVER_SIZE, "%s:%u ssl verify none pool-purge-delay 1s",
                       c->host, port);
        return;
    }
    if (!c->local) {
        (void)snprintf(more, sizeof more, " check port %u inter 2s fall 2 rise 1", port);
    } else if (c->way != PLAN_PORT) {
        (void)snprintf(more, sizeof more, " source %s",
                       c->way == PLAN_ROUTER_WEB ? PROXY_WEB_SOURCE : PROXY_OTHER_SOURCE);
    }
    /* A check counts as use of the pool, which only three purges in a row without use empty. */
    (void)snprintf(out, HAPROXY_SERVER_SIZE, "%s:%u%s%s pool-max-conn 100 pool-purge-delay %s%s",
                   c->host, port, c->tls_port != 0 ? tls : "", protocol, c->local ? "1s" : "500ms",
                   more);
}

/* The entry stays when the backend has no such server any more, which costs only some speed. */
static bool mark_remote(int dir, uint32_t backend)
{
    char command[COMMAND_SIZE];
    char answer[ANSWER_SIZE];

    (void)snprintf(command, sizeof command, "get map remote.map b%u\n", backend);
    if (ask(dir, runtime, command, answer) && strstr(answer, "found=yes") != NULL) {
        return true;
    }
    (void)snprintf(command, sizeof command, "add map remote.map b%u 1\n", backend);
    return ask(dir, runtime, command, answer);
}

/* The server stays until the next reload, and may exist already. */
static bool add_node_socket(int dir, const char *name)
{
    char command[COMMAND_SIZE];
    char answer[ANSWER_SIZE];

    (void)snprintf(command, sizeof command,
                   "add server node/%s unix@%s weight 0; set server node/%s state ready\n", name,
                   name, name);
    return ask(dir, runtime, command, answer);
}

bool haproxy_tell(int dir, const struct plan_step *s)
{
    char command[COMMAND_SIZE];
    char answer[ANSWER_SIZE];
    char name[HAPROXY_SERVER_NAME_SIZE + 16];
    char server[HAPROXY_SERVER_SIZE];
    const char *expected = ""; /* in the answer; most commands answer nothing */

    haproxy_server_name(s->server, &s->copy, server);
    (void)snprintf(name, sizeof name, "b%u/%.*s", s->backend, HAPROXY_SERVER_NAME_SIZE, server);
    switch (s->action) {
    case PLAN_ADD:
        if ((s->copy.tls_port != 0 && !mark_remote(dir, s->backend)) ||
            (s->copy.way == PLAN_SOCKET && !add_node_socket(dir, s->copy.name))) {
            return false;
        }
        expected = "New server registered";
        haproxy_server(&s->copy, server);
        (void)snprintf(command, sizeof command,
                       "add server %s %s slowstart 5s; set server %s state ready%s%s\n", name,
                       server, name, s->copy.local ? "" : "; enable health ",
                       s->copy.local ? "" : name);
        break;
    case PLAN_REMOVE:
        expected = "Server deleted";
        (void)snprintf(command, sizeof command, "set server %s state maint; del server %s\n", name,
                       name);
        break;
    case PLAN_MAP: /* twice would leave two entries */
        (void)snprintf(command, sizeof command, "del map names.map %s; add map names.map %s b%u\n",
                       s->copy.name, s->copy.name, s->backend);
        break;
    case PLAN_UNMAP:
        (void)snprintf(command, sizeof command, "del map names.map %s\n", s->copy.name);
        break;
    case PLAN_RESUME:
    case PLAN_DRAIN: /* "maint" lets requests finish too, and also closes idle connections */
    default:
        (void)snprintf(command, sizeof command, "set server %s state %s\n", name,
                       s->action == PLAN_DRAIN ? "maint" : "ready");
        break;
    }
    /* HAProxy may have done a removal whose answer came too late. */
    return ask(dir, runtime, command, answer) &&
           (strstr(answer, expected) != NULL ||
            (s->action == PLAN_REMOVE && strstr(answer, "No such server") != NULL));
}

bool haproxy_give_up(int dir, const struct plan_entry *entry, bool aborts)
{
    char command[COMMAND_SIZE];
    char answer[ANSWER_SIZE];
    char name[HAPROXY_SERVER_NAME_SIZE];

    haproxy_server_name(entry->server, &entry->copy, name);
    (void)snprintf(command, sizeof command, "%s server b%u/%s%s\n",
                   aborts ? "shutdown sessions" : "set", entry->backend, name,
                   aborts ? "" : " health down");
    return ask(dir, runtime, command, answer);
}

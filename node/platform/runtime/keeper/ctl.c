#include "node/platform/runtime/keeper/ctl.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/ctl_parts.h"
#include "proto/base/check.h"
#include "proto/base/json_member.h"

enum { READ_SIZE = 4096, LOG_CHUNK = 16384, BACKLOG = 1024 };

void ctl_tell(struct ctl *ctl, const char *line)
{
    for (struct fly_list *at = ctl->clients.next, *next; at != &ctl->clients; at = next) {
        struct ctl_client *client = FLY_CONTAINER(at, struct ctl_client, link);
        next = at->next;
        if (client->watches) {
            ctl_answer(client, line, -1);
        }
    }
}

/* --- the log --- */

/* Sends until the reader has all, or its queue is full: then it is woken when there is room. */
static void send_log(struct ctl_client *client)
{
    char text[LOG_CHUNK];

    for (;;) {
        uint64_t offset = client->offset;
        size_t size = ring_read(client->ctl->ring, &offset, text, sizeof text);
        if (offset != client->offset || (size == 0 && !client->follows)) {
            ctl_end(client); /* too slow, and lines are gone; or that was all */
            return;
        }
        if (size == 0) {
            loop_change(client->ctl->loop, &client->watch, client->hears);
            return;
        }
        ssize_t sent = send(client->watch.fd, text, size, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0 && errno == EAGAIN) {
            loop_change(client->ctl->loop, &client->watch, client->hears | EPOLLOUT);
            return;
        }
        if (sent < 0) {
            ctl_end(client);
            return;
        }
        client->offset += (uint64_t)sent;
    }
}

void ctl_grown(struct ctl *ctl)
{
    for (struct fly_list *at = ctl->clients.next, *next; at != &ctl->clients; at = next) {
        struct ctl_client *client = FLY_CONTAINER(at, struct ctl_client, link);
        next = at->next;
        if (client->reads) {
            send_log(client);
        }
    }
}

static void read_log(struct ctl_client *client, const json_t *request)
{
    json_int_t since = json_integer_value(json_object_get(request, "since"));
    char line[64];
    char none;

    client->offset = since < 0 ? ring_tail(client->ctl->ring, (uint64_t)-since) : (uint64_t)since;
    (void)ring_read(client->ctl->ring, &client->offset, &none, 0);
    client->follows = json_is_true(json_object_get(request, "follow"));
    client->reads = true;
    (void)snprintf(line, sizeof line, "{\"from\":%llu}", (unsigned long long)client->offset);
    struct ctl *ctl = client->ctl;
    ctl_answer(client, line, -1);
    ctl_grown(ctl);
}

static void delete_log(struct ctl_client *client)
{
    char line[64];

    if (!ring_delete(client->ctl->ring)) {
        ctl_refuse(client, "the log cannot be deleted: %s", strerror(errno));
        return;
    }
    (void)snprintf(line, sizeof line, "{\"from\":%llu}",
                   (unsigned long long)client->ctl->ring->end);
    ctl_answer(client, line, -1);
}

void ctl_sampled(struct ctl *ctl)
{
    char *line = stats_encode(ctl->stats);

    for (struct fly_list *at = ctl->clients.next, *next; at != &ctl->clients; at = next) {
        struct ctl_client *client = FLY_CONTAINER(at, struct ctl_client, link);
        next = at->next;
        if (client->counts) {
            client->counts = false;
            ctl_answer(client, line, -1);
        }
    }
    free(line);
}

static void tell_stats(struct ctl_client *client)
{
    struct ctl *ctl = client->ctl;

    client->counts = true;
    if (stats_ask(ctl->stats)) {
        ctl_sampled(ctl);
    }
}

/* --- requests --- */

static void want(struct ctl_client *client, const json_t *request, enum ctl_want what, bool kill_it)
{
    const json_t *grace = json_object_get(request, "grace_ms");
    const json_t *turn = json_object_get(request, "turn");
    struct ctl *ctl = client->ctl;

    if ((grace != NULL && (!json_is_integer(grace) || json_integer_value(grace) < 0)) ||
        (turn != NULL && (!json_is_integer(turn) || json_integer_value(turn) < 0 ||
                          json_integer_value(turn) > UINT32_MAX))) {
        ctl_refuse(client, "grace_ms and turn must be non-negative numbers");
        return;
    }
    int64_t grace_ms = kill_it         ? 0
                       : grace != NULL ? json_integer_value(grace)
                                       : ctl->vm->stop_timeout_ms;
    int64_t number = turn != NULL ? json_integer_value(turn) : -1;
    ctl_answer(client, "{\"ok\":true}", -1);
    ctl->want(ctl, what, grace_ms, number);
}

static void bind_to(struct ctl_client *client, const json_t *request)
{
    if (client->ctl->bind(client->ctl, fly_json_text(request, "address"))) {
        ctl_answer(client, "{\"ok\":true}", -1);
    } else {
        ctl_refuse(client, "\"address\" must be an IP address");
    }
}

static void add_client(void *user, int fd);

static void obey(struct ctl_client *client, const json_t *request)
{
    const char *what = json_string_value(json_object_get(request, "do"));

    what = what != NULL ? what : "";
    if (strcmp(what, "watch") == 0) {
        client->watches = true;
        ctl_answer(client, client->ctl->state(client->ctl), -1);
    } else if (strcmp(what, "stop") == 0) {
        want(client, request, CTL_STOP, false);
    } else if (strcmp(what, "kill") == 0) {
        want(client, request, CTL_STOP, true);
    } else if (strcmp(what, "start") == 0) {
        want(client, request, CTL_START, false);
    } else if (strcmp(what, "restart") == 0) {
        want(client, request, CTL_RESTART, false);
    } else if (strcmp(what, "end") == 0) {
        want(client, request, CTL_END, true);
        if (json_is_true(json_object_get(request, "lease_ended"))) {
            lease_note_end();
        }
    } else if (strcmp(what, "hurry") == 0 || strcmp(what, "hurry_restart") == 0) {
        client->ctl->hurry(client->ctl, strcmp(what, "hurry_restart") == 0);
        ctl_answer(client, "{\"ok\":true}", -1);
    } else if (strcmp(what, "lease") == 0) {
        lease_renew(client->ctl->lease, json_integer_value(json_object_get(request, "until_ms")));
        ctl_answer(client, "{\"ok\":true}", -1);
    } else if (strcmp(what, "bind") == 0) {
        bind_to(client, request);
    } else if (strcmp(what, "log") == 0) {
        read_log(client, request);
    } else if (strcmp(what, "delete_log") == 0) {
        delete_log(client);
    } else if (strcmp(what, "dial") == 0) {
        ctl_dial(client, client->ctl->vm->port);
    } else if (strcmp(what, "link") == 0 || strcmp(what, "link_udp") == 0) {
        ctl_link(client, request, (struct inbound_reuse){add_client, client->ctl});
    } else if (strcmp(what, "exec") == 0 || strcmp(what, "exec_with") == 0) {
        ctl_exec(client, request);
    } else if (strcmp(what, "stats") == 0) {
        tell_stats(client);
    } else if (strcmp(what, "size") == 0 || strcmp(what, "signal") == 0) {
        ctl_order(client, request);
    } else {
        ctl_refuse(client,
                   "\"do\" must be watch, stop, kill, start, restart, end, lease, log, delete_log, "
                   "bind, dial, link, link_udp, exec, exec_with, size, signal, hurry, "
                   "hurry_restart or stats");
    }
}

static void obey_line(struct ctl_client *client)
{
    json_error_t wrong;

    client->line[client->size - 1] = '\0';
    client->size = 0;
    json_t *request = json_loads(client->line, 0, &wrong);
    if (json_is_object(request)) {
        obey(client, request);
    } else {
        ctl_refuse(client, "not a JSON object: %s", request != NULL ? client->line : wrong.text);
    }
    json_decref(request);
}

static void take_fds(struct ctl_client *client, struct msghdr *message)
{
    int fd;

    for (struct cmsghdr *part = CMSG_FIRSTHDR(message); part != NULL;
         part = CMSG_NXTHDR(message, part)) {
        if (part->cmsg_level != SOL_SOCKET || part->cmsg_type != SCM_RIGHTS) {
            continue;
        }
        ctl_close_fds(client);
        for (size_t i = 0; CMSG_LEN((i + 1) * sizeof fd) <= part->cmsg_len; i++) {
            memcpy(&fd, CMSG_DATA(part) + i * sizeof fd, sizeof fd);
            if (i < CTL_FDS) {
                client->fds[i] = fd;
            } else {
                (void)close(fd);
            }
        }
    }
}

static bool make_room(struct ctl_client *client)
{
    if (client->max - client->size > READ_SIZE) {
        return true;
    }
    char *line =
        client->max < CTL_LINE_MAX ? realloc(client->line, client->max + 2 * READ_SIZE) : NULL;
    if (line != NULL) {
        client->line = line;
        client->max += 2 * READ_SIZE;
    }
    return line != NULL;
}

/* For more than the answer to its last request. */
static bool waits(const struct ctl_client *client)
{
    return client->watches || client->counts || client->reads || client->program.pid != 0 ||
           client->dial.loop != NULL || client->held != NULL || client->killed;
}

static void on_client(struct loop_watch *watch, uint32_t events)
{
    struct ctl_client *client = FLY_CONTAINER(watch, struct ctl_client, watch);
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(CTL_FDS * sizeof(int))];
    } control;

    if ((events & EPOLLOUT) != 0 && client->reads) {
        send_log(client);
        return;
    }
    if (client->over) {
        ctl_end(client);
        return;
    }
    if (!make_room(client)) {
        client->over = true;
        ctl_refuse(client, "a request is limited to %d bytes", CTL_LINE_MAX);
        return;
    }
    char *at = client->line + client->size;
    ssize_t seen = recv(watch->fd, at, READ_SIZE, MSG_PEEK | MSG_DONTWAIT);
    const char *end = seen > 0 ? memchr(at, '\n', (size_t)seen) : NULL;
    /* no further than the line: the next one waits its turn */
    struct iovec into = {.iov_base = at,
                         .iov_len = end != NULL ? (size_t)(end + 1 - at) : READ_SIZE};
    struct msghdr message = {.msg_iov = &into,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control.space};
    ssize_t size = recvmsg(watch->fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (size < 0 && errno == EAGAIN) {
        return;
    }
    if (size == 0 && (events & EPOLLHUP) == 0 && waits(client)) {
        client->hears = 0; /* it only says no more */
        loop_change(client->ctl->loop, watch, 0);
        return;
    }
    if (size <= 0) {
        ctl_end(client);
        return;
    }
    take_fds(client, &message);
    client->size += (size_t)size;
    if (at[size - 1] == '\n') {
        obey_line(client);
    }
}

static void add_client(void *user, int fd)
{
    struct ctl *ctl = user;
    struct ctl_client *client = fd >= 0 ? calloc(1, sizeof *client) : NULL;

    if (client == NULL) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return;
    }
    client->ctl = ctl;
    client->watch.ready = on_client;
    client->session.fd = -1;
    client->hears = EPOLLIN;
    fly_list_append(&ctl->clients, &client->link);
    if (++ctl->count == CTL_CLIENTS_MAX) {
        loop_change(ctl->loop, &ctl->listener, 0);
    }
    if (!loop_watch(ctl->loop, &client->watch, fd, EPOLLIN)) {
        ctl_end(client);
    }
}

static void on_connection(struct loop_watch *watch, uint32_t events)
{
    (void)events;
    add_client(FLY_CONTAINER(watch, struct ctl, listener),
               accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC));
}

bool ctl_open(struct ctl *ctl)
{
    /* relative: a path may have only 107 bytes */
    struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = "ctl"};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    fly_list_init(&ctl->clients);
    ctl->count = 0;
    ctl->late.due = ctl_end_lost;
    ctl->listener = (struct loop_watch){.fd = -1, .ready = on_connection};
    (void)unlink("ctl"); /* whoever held it before is dead: the lock says so */
    return fd >= 0 && bind(fd, (struct sockaddr *)&at, sizeof at) == 0 &&
           listen(fd, BACKLOG) == 0 && loop_watch(ctl->loop, &ctl->listener, fd, EPOLLIN);
}

/*
 * crowd - very many who come and go: each connects, says HELLO as nobody, stays for a moment when
 * it was let in, and comes again a little later, until the input ends.
 *
 *   fly_crowd --port N --count N [--stay MS] [--away MS]
 *
 * Then prints a line: how many were greeted, how many were turned away, and the most that were
 * inside at once. Bare sockets: what is at its limit is the server.
 */
#include <argp.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/wire/frame.h"

enum { COUNT_MAX = 10000, GREETING_SIZE = FRAME_PREFACE_SIZE + FRAME_HEADER_SIZE, LOOK_MS = 20 };

struct visitor {
    int64_t due_ms; /* when it comes, or leaves */
    size_t heard;
    bool spoke;
    bool greeted;
};

struct crowd {
    struct sockaddr_in to;
    unsigned count;
    unsigned stay_ms;
    unsigned away_ms;
    uint8_t greeting[GREETING_SIZE];
    struct visitor visitors[COUNT_MAX];
    struct pollfd fds[COUNT_MAX + 1]; /* the last: the input */
    unsigned long greeted, turned_away, inside, most;
};

static void greeting_make(uint8_t out[static GREETING_SIZE])
{
    const struct frame_preface preface = {.version = FRAME_VERSION,
                                          .frame_max = FRAME_SIZE_MIN,
                                          .window = 65536,
                                          .conn_window = 65536};

    frame_preface_encode(&preface, out);
    frame_header_encode(&(struct frame_header){.type = FRAME_HELLO}, out + FRAME_PREFACE_SIZE);
}

static void come(struct crowd *c, unsigned i)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    FLY_CHECK(fd >= 0);
    (void)connect(fd, (const struct sockaddr *)&c->to, sizeof c->to); /* poll tells */
    c->fds[i] = (struct pollfd){.fd = fd, .events = POLLOUT};
    c->visitors[i] = (struct visitor){.due_ms = INT64_MAX};
}

static void leave(struct crowd *c, unsigned i, int64_t now_ms)
{
    c->inside -= c->visitors[i].greeted;
    (void)close(c->fds[i].fd);
    c->fds[i].fd = -1;
    c->visitors[i].due_ms = now_ms + c->away_ms;
}

static void hear(struct crowd *c, unsigned i, int64_t now_ms)
{
    struct visitor *v = &c->visitors[i];
    uint8_t bytes[1024];

    if (!v->spoke) {
        v->spoke = send(c->fds[i].fd, c->greeting, GREETING_SIZE, MSG_NOSIGNAL) == GREETING_SIZE;
        c->fds[i].events = POLLIN;
    }
    ssize_t size = v->spoke ? recv(c->fds[i].fd, bytes, sizeof bytes, 0) : 0;
    if (size < 0 && errno == EAGAIN) {
        return;
    }
    v->heard += size > 0 ? (size_t)size : 0;
    if (size <= 0) {
        c->turned_away += v->spoke && !v->greeted; /* else nobody listened */
        leave(c, i, now_ms);
    } else if (!v->greeted && v->heard > FRAME_PREFACE_SIZE) { /* with HELLO's answer */
        v->greeted = true;
        v->due_ms = now_ms + c->stay_ms;
        c->greeted++;
        c->inside++;
        c->most = c->inside > c->most ? c->inside : c->most;
    }
}

static void run(struct crowd *c)
{
    c->fds[c->count] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    for (unsigned i = 0; i < c->count; i++) {
        c->fds[i].fd = -1;
        c->visitors[i].due_ms = fly_clock_boot_ms() + i * c->away_ms / c->count;
    }
    while (c->fds[c->count].revents == 0) {
        int64_t now_ms = fly_clock_boot_ms();
        for (unsigned i = 0; i < c->count; i++) {
            if (now_ms >= c->visitors[i].due_ms && c->fds[i].fd >= 0) {
                leave(c, i, now_ms);
            } else if (now_ms >= c->visitors[i].due_ms) {
                come(c, i);
            }
        }
        FLY_CHECK(poll(c->fds, c->count + 1, LOOK_MS) >= 0);
        for (unsigned i = 0; i < c->count; i++) {
            if (c->fds[i].fd >= 0 && c->fds[i].revents != 0) {
                hear(c, i, now_ms);
            }
        }
    }
}

enum { OPTION_PORT = 1, OPTION_COUNT, OPTION_STAY, OPTION_AWAY };

static error_t parse_option(int key, char *value, struct argp_state *state)
{
    struct crowd *c = state->input;
    unsigned number = value != NULL ? (unsigned)strtoul(value, NULL, 10) : 0;

    switch (key) {
    case OPTION_PORT:
        c->to.sin_port = htons((uint16_t)number);
        return 0;
    case OPTION_COUNT:
        c->count = number;
        return 0;
    case OPTION_STAY:
        c->stay_ms = number;
        return 0;
    case OPTION_AWAY:
        c->away_ms = number;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

int main(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"port", OPTION_PORT, "N", 0, "of the RPC listener on 127.0.0.1", 0},
        {"count", OPTION_COUNT, "N", 0, "how many come", 0},
        {"stay", OPTION_STAY, "MS", 0, "once let in [100]", 0},
        {"away", OPTION_AWAY, "MS", 0, "before they come again [1000]", 0},
        {0},
    };
    static const struct argp argp = {.options = options, .parser = parse_option};
    static struct crowd crowd = {.to = {.sin_family = AF_INET}, .stay_ms = 100, .away_ms = 1000};

    (void)argp_parse(&argp, argc, argv, 0, NULL, &crowd);
    FLY_CHECK(crowd.count > 0 && crowd.count <= COUNT_MAX && crowd.to.sin_port != 0);
    crowd.to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    greeting_make(crowd.greeting);
    run(&crowd);
    (void)printf("{\"greeted\": %lu, \"turned_away\": %lu, \"most\": %lu}\n", crowd.greeted,
                 crowd.turned_away, crowd.most);
    return 0;
}

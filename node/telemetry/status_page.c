#include "node/telemetry/status_page.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/rpc/builtin.h"

enum { REQUEST_MAX = 2048, TEXT_MAX = 1 << 20, HEAD_MAX = 256 };

/* Reads its request, then writes its answer. */
struct client {
    int fd; /* -1: free */
    int64_t until_ms;
    char request[REQUEST_MAX + 1];
    size_t request_size;
    char *answer; /* NULL: it still asks */
    size_t answer_size;
    size_t written;
};

struct status_page {
    struct rpc_server *server;
    int listening;
    int stop; /* eventfd */
    pthread_t thread;
    struct client clients[STATUS_PAGE_CONNECTIONS];
    pthread_mutex_t lock; /* of the rest */
    char *figures;        /* NULL before the first ones */
    size_t figures_size;
    bool ready;
    int64_t told_ms;
};

/* --- answers --- */

static void answer(struct client *c, const char *status, const char *type, const char *body,
                   size_t size)
{
    c->answer = malloc(HEAD_MAX + size);
    FLY_CHECK(c->answer != NULL);
    int head = snprintf(c->answer, HEAD_MAX,
                        "HTTP/1.1 %s\r\nContent-Type: %s; charset=utf-8\r\nContent-Length: %zu\r\n"
                        "Cache-Control: no-store\r\nConnection: close\r\n\r\n",
                        status, type, size);
    memcpy(c->answer + head, body, size);
    c->answer_size = (size_t)head + size;
}

static void say(struct client *c, const char *status, const char *words)
{
    answer(c, status, "text/plain", words, strlen(words));
}

static void tell_metrics(struct status_page *p, struct client *c)
{
    bool cut = false;

    FLY_CHECK(pthread_mutex_lock(&p->lock) == 0);
    size_t size = p->figures_size;
    char *text = malloc(size + TEXT_MAX);
    FLY_CHECK(text != NULL);
    if (size > 0) {
        memcpy(text, p->figures, size);
    }
    FLY_CHECK(pthread_mutex_unlock(&p->lock) == 0);
    size += rpc_server_text(p->server, text + size, TEXT_MAX, &cut);
    answer(c, "200 OK", "text/plain; version=0.0.4", text, size);
    free(text);
}

/* "GET /livez HTTP/1.1"; a query behind the path does not count. */
static void serve(struct status_page *p, struct client *c)
{
    char path[32];

    if (sscanf(c->request, "GET %31[^ ?\r\n]", path) != 1) {
        say(c, "405 Method Not Allowed", "only GET is allowed\n");
        return;
    }
    FLY_CHECK(pthread_mutex_lock(&p->lock) == 0);
    bool ready = p->ready;
    bool lives = fly_clock_boot_ms() - p->told_ms < STATUS_PAGE_STILL_MS;
    FLY_CHECK(pthread_mutex_unlock(&p->lock) == 0);
    if (strcmp(path, "/livez") == 0) {
        say(c, lives ? "200 OK" : "503 Service Unavailable",
            lives ? "ok\n" : "the node's event loop is not responding\n");
    } else if (strcmp(path, "/readyz") == 0) {
        say(c, lives && ready ? "200 OK" : "503 Service Unavailable",
            lives && ready ? "ok\n" : "the node is not ready\n");
    } else if (strcmp(path, "/metrics") == 0) {
        tell_metrics(p, c);
    } else {
        say(c, "404 Not Found", "not found: use /livez, /readyz or /metrics\n");
    }
}

/* --- connections --- */

static void end(struct client *c)
{
    (void)close(c->fd);
    free(c->answer);
    *c = (struct client){.fd = -1};
}

static void take(struct status_page *p)
{
    int fd = accept4(p->listening, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    for (size_t i = 0; fd >= 0 && i < STATUS_PAGE_CONNECTIONS; i++) {
        if (p->clients[i].fd < 0) {
            p->clients[i].fd = fd;
            p->clients[i].until_ms = fly_clock_boot_ms() + STATUS_PAGE_MS;
            return;
        }
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static void move(struct status_page *p, struct client *c)
{
    if (c->answer == NULL) {
        ssize_t n = read(c->fd, c->request + c->request_size, REQUEST_MAX - c->request_size);
        if (n <= 0) {
            end(c);
            return;
        }
        c->request_size += (size_t)n;
        c->request[c->request_size] = '\0';
        if (strstr(c->request, "\r\n\r\n") != NULL) {
            serve(p, c);
        } else if (c->request_size == REQUEST_MAX) {
            say(c, "431 Request Header Fields Too Large", "request too large\n");
        }
        return;
    }
    ssize_t n = send(c->fd, c->answer + c->written, c->answer_size - c->written, MSG_NOSIGNAL);
    c->written += n > 0 ? (size_t)n : 0;
    if ((n < 0 && errno != EAGAIN) || c->written == c->answer_size) {
        end(c);
    }
}

static void *run(void *user)
{
    struct status_page *p = user;
    struct pollfd fds[2 + STATUS_PAGE_CONNECTIONS] = {{.fd = p->stop, .events = POLLIN},
                                                      {.fd = p->listening, .events = POLLIN}};

    while ((fds[0].revents & POLLIN) == 0) {
        bool any = false;
        for (size_t i = 0; i < STATUS_PAGE_CONNECTIONS; i++) {
            const struct client *c = &p->clients[i];
            any = any || c->fd >= 0;
            fds[2 + i] =
                (struct pollfd){.fd = c->fd, .events = c->answer != NULL ? POLLOUT : POLLIN};
        }
        (void)poll(fds, FLY_ARRAY_COUNT(fds), any ? STATUS_PAGE_MS / 2 : -1);
        for (size_t i = 0; i < STATUS_PAGE_CONNECTIONS; i++) {
            struct client *c = &p->clients[i];
            if (c->fd >= 0 && fds[2 + i].revents != 0) {
                move(p, c);
            } else if (c->fd >= 0 && fly_clock_boot_ms() >= c->until_ms) {
                end(c);
            }
        }
        if ((fds[1].revents & POLLIN) != 0) {
            take(p);
        }
    }
    return NULL;
}

/* --- its life --- */

static int listen_at(const char *address)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char host[64];
    const char *port = strrchr(address, ':');
    const int one = 1;
    int fd = -1;

    bool v6 = address[0] == '[';
    size_t size = port != NULL ? (size_t)(port - address) - 2 * v6 : 0;
    if (port == NULL || size >= sizeof host) {
        errno = EINVAL;
        return -1;
    }
    memcpy(host, address + v6, size);
    host[size] = '\0';
    if (getaddrinfo(host, port + 1, &hints, &found) != 0) {
        errno = EINVAL;
        return -1;
    }
    fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) != 0 ||
                    bind(fd, found->ai_addr, found->ai_addrlen) != 0 || listen(fd, 64) != 0)) {
        int why = errno;
        (void)close(fd);
        errno = why;
        fd = -1;
    }
    freeaddrinfo(found);
    return fd;
}

enum fly_status status_page_create(struct status_page **out, const char *address,
                                   struct rpc_server *server, struct fly_error *error)
{
    int fd = listen_at(address);
    sigset_t all;
    sigset_t before;

    if (fd < 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "status %s: %s", address, strerror(errno));
    }
    struct status_page *p = calloc(1, sizeof *p);
    FLY_CHECK(p != NULL);
    p->server = server;
    p->listening = fd;
    p->stop = eventfd(0, EFD_CLOEXEC);
    p->told_ms = fly_clock_boot_ms();
    for (size_t i = 0; i < STATUS_PAGE_CONNECTIONS; i++) {
        p->clients[i].fd = -1;
    }
    FLY_CHECK(p->stop >= 0 && pthread_mutex_init(&p->lock, NULL) == 0);
    (void)sigfillset(&all); /* the loop's signals stay the loop's */
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    FLY_CHECK(pthread_create(&p->thread, NULL, run, p) == 0);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    *out = p;
    return FLY_OK;
}

void status_page_destroy(struct status_page *p)
{
    const uint64_t one = 1;

    if (p == NULL) {
        return;
    }
    FLY_CHECK(write(p->stop, &one, sizeof one) == (ssize_t)sizeof one);
    (void)pthread_join(p->thread, NULL);
    for (size_t i = 0; i < STATUS_PAGE_CONNECTIONS; i++) {
        if (p->clients[i].fd >= 0) {
            end(&p->clients[i]);
        }
    }
    (void)close(p->listening);
    (void)close(p->stop);
    (void)pthread_mutex_destroy(&p->lock);
    free(p->figures);
    free(p);
}

void status_page_tell(struct status_page *p, bool ready, char *figures, size_t size)
{
    FLY_CHECK(pthread_mutex_lock(&p->lock) == 0);
    free(p->figures);
    p->figures = figures;
    p->figures_size = size;
    p->ready = ready;
    p->told_ms = fly_clock_boot_ms();
    FLY_CHECK(pthread_mutex_unlock(&p->lock) == 0);
}

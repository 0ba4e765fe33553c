/* sockets - listens for the proxy on a Unix socket for each of its targets (targets.h). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/net/ports/listener.h"
#include "node/platform/net/proxy/haproxy_parts.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/base/log.h"

enum { RETRY_MS = 1000 };

static void on_ready(struct end *end)
{
    struct listener *l = FLY_CONTAINER(end, struct listener, end);

    tcp_accept(l, end);
    end_wait(end, l->paused ? 0 : UV_READABLE);
}

static void on_gone(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct listener, ends));
}

/* The directory's own path may be too long for an address. */
static struct sockaddr_un address_in(int dir, const char *name)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    (void)snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/%s", dir, name);
    return at;
}

int sockets_listen(int dir, const char *name)
{
    const struct sockaddr_un at = address_in(dir, name);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0) {
        return -1;
    }
    (void)unlinkat(dir, name, 0);
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 || listen(fd, SOMAXCONN) != 0) {
        const int error = errno;
        (void)close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

/* `dir` is the proxy's directory. */
static void try_to_listen(struct listener *l, int dir)
{
    const int before = l->error;
    const int fd = dir >= 0 ? sockets_listen(dir, l->service.target.backend) : -1;

    l->error = dir >= 0 && fd < 0 ? errno : fd < 0 || !descriptors_spare(fd) ? EMFILE : 0;
    if (l->error == 0) {
        end_open(&l->end, fd);
        return;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    if (l->error != before) {
        fly_log_warn("domains.socket_refused", F_STR("app", l->service.name),
                     F_STR("error", strerror(l->error)));
    }
}

static struct listener *create_listener(struct sockets *s, const struct ports_config *config,
                                        const struct proxy_target *target)
{
    struct listener *l = calloc(1, sizeof *l);

    FLY_CHECK(l != NULL);
    l->service = (struct service){.config = config, .target = *target};
    memcpy(l->service.name, target->app, sizeof l->service.name);
    memcpy(l->service.owner, target->owner, sizeof l->service.owner);
    l->ends = (struct ends){.loop = config->loop, .gone = on_gone};
    l->end = (struct end){.of = &l->ends, .ready = on_ready, .fd = -1};
    l->floating = l->end; /* it stays closed */
    l->retry_ms = &s->retry_ms;
    l->sockets = s;
    return l;
}

static void close_listener(struct listener *l)
{
    end_close(&l->end);
    ends_leave(&l->ends);
}

/* Both lists are ordered by backend. */
static void follow_targets(struct sockets *s, const struct ports_config *config,
                           const struct proxy_targets *targets, int dir)
{
    struct listener **next = (struct listener **)calloc(targets->count + 1, sizeof(void *));
    size_t kept = 0;
    size_t count = 0;

    FLY_CHECK(next != NULL);
    for (size_t i = 0; i < s->count; i++) {
        struct listener *l = s->listeners[i];
        if (proxy_targets_find(targets, l->service.target.backend) != NULL) {
            s->listeners[kept++] = l;
        } else {
            (void)unlinkat(dir, l->service.target.backend, 0);
            close_listener(l);
        }
    }
    for (size_t i = 0, old = 0; i < targets->count; i++) {
        const struct proxy_target *target = &targets->items[i];
        if (old < kept && strcmp(s->listeners[old]->service.target.backend, target->backend) == 0) {
            next[count++] = s->listeners[old++];
        } else if (!target->dashboard) {
            next[count++] = create_listener(s, config, target);
        }
    }
    free((void *)s->listeners);
    s->listeners = next;
    s->count = count;
    s->version = targets->version;
}

static void on_probe(struct end *end)
{
    const int fd = accept4(end->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd >= 0) {
        (void)close(fd);
    }
    end_wait(end, fd >= 0 || errno == EAGAIN ? UV_READABLE : 0); /* else until the next tick */
    if (fd < 0) {
        *FLY_CONTAINER(end, struct listener, end)->retry_ms = fly_clock_boot_ms() + RETRY_MS;
    }
}

/* False: try again. */
static bool answer_probes(struct sockets *s, const struct ports_config *config, int dir)
{
    if (s->probe == NULL) {
        s->probe =
            create_listener(s, config, &(struct proxy_target){.backend = PROXY_TARGETS_PROBE});
        s->probe->end.ready = on_probe;
    }
    if (s->probe->end.fd < 0) {
        try_to_listen(s->probe, dir);
    }
    end_wait(&s->probe->end, UV_READABLE);
    return s->probe->end.fd >= 0;
}

int64_t sockets_deadline(const struct sockets *s, const struct ports_config *config)
{
    const struct proxy_targets *targets = ingress_targets(config->ingress);

    return targets == NULL ? INT64_MAX : targets->version != s->version ? 0 : s->retry_ms;
}

void sockets_tick(struct sockets *s, const struct ports_config *config, bool accepts,
                  int64_t now_ms)
{
    const struct proxy_targets *targets = ingress_targets(config->ingress);

    if (targets == NULL || (now_ms < sockets_deadline(s, config) && accepts == s->accepts)) {
        return;
    }
    const int dir =
        s->count + targets->count > 0 ? haproxy_open_directory(targets->config->dir) : -1;
    follow_targets(s, config, targets, dir);
    s->accepts = accepts;
    s->retry_ms = INT64_MAX;
    for (size_t i = 0; i < s->count; i++) {
        struct listener *l = s->listeners[i];
        if (l->end.fd < 0) {
            try_to_listen(l, dir);
        }
        l->paused = false;
        end_wait(&l->end, accepts ? UV_READABLE : 0);
        s->retry_ms = l->end.fd < 0 ? now_ms + RETRY_MS : s->retry_ms;
    }
    if (s->count > 0 && !answer_probes(s, config, dir)) {
        s->retry_ms = now_ms + RETRY_MS;
    }
    tcp_resume(s);
    if (dir >= 0) {
        (void)close(dir);
    }
}

void sockets_stop(struct sockets *s)
{
    s->stopped = true;
    tcp_resume(s);
    if (s->probe != NULL) {
        close_listener(s->probe);
        s->probe = NULL;
    }
    while (s->count > 0) {
        close_listener(s->listeners[--s->count]);
    }
    free((void *)s->listeners);
    s->listeners = NULL;
}

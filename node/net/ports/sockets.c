/* sockets - listens for the proxy on a Unix socket for each of its targets. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/net/ports/listener.h"
#include "node/net/proxy/haproxy_parts.h"
#include "proto/base/check.h"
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

/* `dir` is the proxy's directory. */
static void try_to_listen(struct listener *l, int dir)
{
    const int before = l->error;
    const int fd = dir >= 0 ? holder_listen(dir, l->service.target.backend, SOCK_STREAM) : -1;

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
            (void)shutdown(l->end.fd, SHUT_RDWR); /* so that the holder closes it too */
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

static void take_held(void *user, const char *name, int fd)
{
    const struct sockets *s = user;

    for (size_t i = 0; i < s->count; i++) {
        struct listener *l = s->listeners[i];
        if (l->end.fd < 0 && strcmp(l->service.target.backend, name) == 0) {
            end_open(&l->end, fd);
            return;
        }
    }
    (void)close(fd);
}

/* Returns whether the holder is new. */
static bool prepare_holder(struct sockets *s, int dir)
{
    if (s->count == 0 || dir < 0) {
        return false;
    }
    if (!s->took_over) {
        s->took_over = true;
        holder_take_over(dir, take_held, s);
    }
    return holder_start(&s->holder, dir);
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
    const bool new_holder = prepare_holder(s, dir);
    s->accepts = accepts;
    s->retry_ms = INT64_MAX;
    for (size_t i = 0; i < s->count; i++) {
        struct listener *l = s->listeners[i];
        if (l->end.fd < 0) {
            try_to_listen(l, dir);
        }
        l->held =
            (l->held && !new_holder) || (l->end.fd >= 0 && holder_give(&s->holder, l->end.fd));
        l->paused = false;
        end_wait(&l->end, accepts ? UV_READABLE : 0);
        s->retry_ms = !l->held ? now_ms + RETRY_MS : s->retry_ms;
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
    holder_leave(&s->holder);
    while (s->count > 0) {
        close_listener(s->listeners[--s->count]);
    }
    free((void *)s->listeners);
    s->listeners = NULL;
}

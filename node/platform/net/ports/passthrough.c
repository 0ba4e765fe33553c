#include "node/platform/net/ports/passthrough.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/net/ports/listener.h"
#include "node/platform/net/ports/proxy_header.h"
#include "node/platform/net/proxy/domain_proxy.h"
#include "node/platform/net/proxy/haproxy_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/base/log.h"

enum { ACCEPTS_MAX = 64 /* in one turn of the loop */, RETRY_MS = 1000, PAUSE_MS = 100 };

/* The connections of one target. */
struct tally {
    struct proxy_target target;
    uint32_t turn;
    uint32_t reported; /* the value of `turn` at the last report */
};

struct passthrough {
    const struct ports_config *config;
    struct ends ends;
    struct end end;
    int error;        /* the errno of the last attempt to listen */
    int64_t retry_ms; /* it neither listens nor accepts before; 0: it does not wait */
    struct fly_list arrivals;
    struct tally *tallies;
    size_t tally_count;
};

/* A connection whose header has not arrived yet. */
struct arrival {
    struct passthrough *of;
    struct fly_list link;
    struct ends ends;
    struct end end;
};

static const struct proxy_targets *targets_of(const struct passthrough *p)
{
    return domain_proxy_tls_targets(ingress_domains(p->config->ingress));
}

static uint32_t take_turn(struct passthrough *p, const struct proxy_target *target)
{
    for (size_t i = 0; i < p->tally_count; i++) {
        if (strcmp(p->tallies[i].target.backend, target->backend) == 0) {
            return p->tallies[i].turn++;
        }
    }
    struct tally *more = reallocarray(p->tallies, p->tally_count + 1, sizeof *more);
    FLY_CHECK(more != NULL);
    p->tallies = more;
    p->tallies[p->tally_count++] = (struct tally){.target = *target, .turn = 1};
    return 0;
}

/* Takes `fd` over, unless it returns false because the header has not arrived. HAProxy writes the
 * header in one piece. */
static bool hand_over(struct passthrough *p, int fd)
{
    uint8_t bytes[PROXY_HEADER_MAX];
    struct proxy_header header;
    const ssize_t got = recv(fd, bytes, sizeof bytes, MSG_PEEK);

    if (got < 0 && errno == EAGAIN) {
        return false;
    }
    const size_t size = got > 0 ? proxy_header_parse(bytes, (size_t)got, &header) : 0;
    const struct proxy_target *target =
        size > 0 ? proxy_targets_find(targets_of(p), header.id) : NULL;
    if (target == NULL || recv(fd, bytes, size, 0) != (ssize_t)size) {
        (void)close(fd);
        return true;
    }
    struct service service = {.config = p->config, .target = *target};
    memcpy(service.name, target->app, sizeof service.name);
    memcpy(service.owner, target->owner, sizeof service.owner);
    tcp_hand_over(&service, take_turn(p, target), source_shown(&header.source), fd);
    return true;
}

static void free_arrival(struct ends *ends)
{
    free(FLY_CONTAINER(ends, struct arrival, ends));
}

static void end_arrival(struct arrival *a)
{
    fly_list_drop(&a->link);
    end_close(&a->end);
    ends_leave(&a->ends);
}

static void on_header(struct end *end)
{
    struct arrival *a = FLY_CONTAINER(end, struct arrival, end);
    const int fd = fcntl(end->fd, F_DUPFD_CLOEXEC, 0);

    if (fd >= 0 && !hand_over(a->of, fd)) {
        (void)close(fd);
        end_wait(end, UV_READABLE);
        return;
    }
    end_arrival(a);
}

static void await_header(struct passthrough *p, int fd)
{
    struct arrival *a = calloc(1, sizeof *a);

    FLY_CHECK(a != NULL);
    a->of = p;
    a->ends = (struct ends){.loop = p->config->loop, .gone = free_arrival};
    a->end = (struct end){.of = &a->ends, .ready = on_header};
    fly_list_append(&p->arrivals, &a->link);
    end_open(&a->end, fd);
    end_wait(&a->end, UV_READABLE);
}

static void on_connections(struct end *end)
{
    struct passthrough *p = FLY_CONTAINER(end, struct passthrough, end);

    for (int i = 0; i < ACCEPTS_MAX; i++) {
        const int fd = accept4(end->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0 && errno != EAGAIN) { /* it is out of descriptors or memory */
            p->retry_ms = fly_clock_boot_ms() + PAUSE_MS;
            end_wait(end, 0);
        }
        if (fd < 0) {
            return;
        }
        if (!descriptors_spare(fd)) {
            (void)close(fd);
        } else if (!hand_over(p, fd)) {
            await_header(p, fd);
        }
    }
}

static void free_passthrough(struct ends *ends)
{
    struct passthrough *p = FLY_CONTAINER(ends, struct passthrough, ends);

    free(p->tallies);
    free(p);
}

struct passthrough *passthrough_create(const struct ports_config *config)
{
    struct passthrough *p = calloc(1, sizeof *p);

    FLY_CHECK(p != NULL);
    p->config = config;
    p->ends = (struct ends){.loop = config->loop, .gone = free_passthrough};
    p->end = (struct end){.of = &p->ends, .ready = on_connections, .fd = -1};
    fly_list_init(&p->arrivals);
    return p;
}

void passthrough_close(struct passthrough *p)
{
    if (p == NULL) {
        return;
    }
    for (struct fly_list *at = p->arrivals.next, *next; at != &p->arrivals; at = next) {
        next = at->next;
        end_arrival(FLY_CONTAINER(at, struct arrival, link));
    }
    end_close(&p->end);
    ends_leave(&p->ends);
}

static void try_to_listen(struct passthrough *p, int64_t now_ms)
{
    const struct proxy_targets *targets = targets_of(p);
    const int dir = haproxy_open_directory(targets->config->dir);
    const int fd = dir >= 0 ? sockets_listen(dir, DOMAIN_PASSTHROUGH_SOCKET) : -1;
    const int error = fd < 0 ? errno : 0;

    end_open(&p->end, fd);
    if (dir >= 0) {
        (void)close(dir);
    }
    if (error != 0 && error != p->error) {
        fly_log_warn("domains.socket_refused", F_STR("app", targets->items[0].app),
                     F_STR("error", strerror(error)));
    }
    p->error = error;
    p->retry_ms = error != 0 ? now_ms + RETRY_MS : 0;
}

static bool lacks_socket(const struct passthrough *p)
{
    return p->end.fd < 0 && targets_of(p) != NULL && targets_of(p)->count > 0;
}

void passthrough_tick(struct passthrough *p, bool accepts, int64_t now_ms)
{
    if (now_ms < p->retry_ms) {
        return;
    }
    p->retry_ms = 0;
    if (lacks_socket(p)) {
        try_to_listen(p, now_ms);
    }
    end_wait(&p->end, accepts ? UV_READABLE : 0);
}

int64_t passthrough_deadline(const struct passthrough *p)
{
    return p->retry_ms != 0 || lacks_socket(p) ? p->retry_ms : INT64_MAX;
}

void passthrough_take_connections(struct passthrough *p,
                                  void (*each)(void *user, const char *app, const char *owner,
                                               uint32_t count),
                                  void *user)
{
    size_t kept = 0;

    for (size_t i = 0; i < p->tally_count; i++) {
        struct tally *t = &p->tallies[i];
        if (t->turn != t->reported) {
            each(user, t->target.app, t->target.owner, t->turn - t->reported);
            t->reported = t->turn;
        }
        if (proxy_targets_find(targets_of(p), t->target.backend) != NULL) {
            p->tallies[kept++] = *t;
        }
    }
    p->tally_count = kept;
}

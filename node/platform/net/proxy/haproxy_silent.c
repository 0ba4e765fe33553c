/*
 * haproxy_silent - keeps requests away from a host that has lost its power or its network.
 *
 * HAProxy's own checks need several seconds, and never end a request that was already sent. Gossip
 * is faster, but it also suspects a host whose node merely restarts while the programs run on. So
 * each suspected host is probed with one TCP connection, which its kernel answers however busy the
 * programs are. HAProxy's checks bring the replicas back.
 */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/net/proxy/haproxy_parts.h"

enum {
    LOOK_MS = 25,
    ANSWER_MS = 250,         /* plus two round trips; then new requests avoid the host */
    AGAIN_MS = 500,          /* after an answer */
    AGAIN_SILENT_MS = 10000, /* after none */
    ABORT_AFTER_MS = 1050,   /* the probe's SYN was sent twice by then */
};

static bool is_suspected(const struct plan_entry *e)
{
    return e->told != PLAN_NOTHING && e->wanted && e->copy.suspected;
}

static bool has_alternative(const struct plan *plan, const struct plan_entry *of)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);

    for (uint32_t i = 0; i < count; i++) {
        if (entries[i].backend == of->backend && entries[i].told == PLAN_SERVES &&
            !entries[i].copy.suspected) {
            return true;
        }
    }
    return false;
}

/* A name without another replica gains nothing from haste, so it waits for a second probe. */
static void give_up(const struct silent_host *h, const struct plan *plan, int dir, bool aborts)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);

    for (uint32_t i = 0; i < count; i++) {
        const struct plan_entry *e = &entries[i];
        if (is_suspected(e) && strcmp(e->copy.host, h->host) == 0 &&
            (h->was_silent || has_alternative(plan, e)) && !haproxy_give_up(dir, e, aborts)) {
            return;
        }
    }
}

/* A refused or reset connection is an answer, too. */
static bool has_answered(struct silent_host *h)
{
    struct pollfd ready = {.fd = h->fd, .events = POLLOUT};
    int error = 0;
    socklen_t size = sizeof error;

    if (poll(&ready, 1, 0) != 1 || getsockopt(h->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) {
        return false;
    }
    (void)close(h->fd);
    h->fd = -1;
    return error != EHOSTUNREACH && error != ENETUNREACH && error != ETIMEDOUT;
}

static void end_probe(struct silent_host *h, bool silent, int64_t now_ms)
{
    if (h->fd >= 0) {
        (void)close(h->fd);
    }
    h->fd = -1;
    h->stage = SILENT_RESTS;
    h->was_silent = silent;
    h->due_ms = now_ms + (silent ? AGAIN_SILENT_MS : AGAIN_MS);
}

static void advance(struct silent_host *h, const struct plan *plan, int dir, int64_t now_ms)
{
    if (h->stage == SILENT_RESTS && now_ms >= h->due_ms) {
        h->fd = haproxy_dial(h->host, h->port);
        h->stage = SILENT_PROBES;
        h->due_ms = now_ms + ANSWER_MS + 2 * (int64_t)h->rtt_ms;
        if (h->fd < 0 && errno != EHOSTUNREACH && errno != ENETUNREACH) {
            end_probe(h, false, now_ms);
        }
    } else if (h->fd >= 0 && has_answered(h)) {
        end_probe(h, false, now_ms);
    } else if (h->stage == SILENT_PROBES && now_ms >= h->due_ms) {
        give_up(h, plan, dir, false);
        h->stage = SILENT_AVOIDED;
        h->due_ms = now_ms + ABORT_AFTER_MS;
    } else if (h->stage == SILENT_AVOIDED && now_ms >= h->due_ms) {
        give_up(h, plan, dir, true);
        end_probe(h, true, now_ms);
    }
}

static void add_host(struct silent_hosts *s, const struct plan_copy *copy)
{
    size_t at = 0;

    while (at < s->count && strcmp(s->hosts[at].host, copy->host) != 0) {
        at++;
    }
    if (at == SILENT_HOSTS_MAX) {
        return;
    }
    if (at == s->count) {
        s->hosts[s->count++] =
            (struct silent_host){.port = copy->tls_port != 0 ? copy->tls_port : copy->port,
                                 .rtt_ms = copy->rtt_ms,
                                 .fd = -1};
        memcpy(s->hosts[at].host, copy->host, sizeof copy->host);
    }
    s->hosts[at].suspected = true;
}

int64_t haproxy_watch_silent(struct silent_hosts *s, const struct plan *plan, int dir,
                             int64_t now_ms)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);
    int64_t due_ms = INT64_MAX;

    for (uint32_t i = 0; i < count; i++) {
        if (is_suspected(&entries[i])) {
            add_host(s, &entries[i].copy);
        }
    }
    for (size_t i = s->count; i-- > 0;) {
        struct silent_host *h = &s->hosts[i];
        if (!h->suspected) {
            end_probe(h, false, now_ms);
            *h = s->hosts[--s->count];
            continue;
        }
        h->suspected = false;
        advance(h, plan, dir, now_ms);
        const int64_t next_ms = h->stage == SILENT_RESTS ? h->due_ms : now_ms + LOOK_MS;
        due_ms = next_ms < due_ms ? next_ms : due_ms;
    }
    return due_ms;
}

void haproxy_forget_silent(struct silent_hosts *s)
{
    while (s->count > 0) {
        end_probe(&s->hosts[--s->count], false, 0);
    }
}

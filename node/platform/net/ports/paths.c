#include "node/platform/net/ports/paths.h"

#include <stdio.h>
#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum {
    EVERY_MS = 5000,
    AGAIN_MS = 1000, /* while a path fails */
    ANSWER_MS = 5000,
    SURE_MS = 10000, /* longer than the restart of a node */
};

struct path {
    struct path_fault fault;
    struct links_stream stream;
    bool checking;
    int64_t began_ms;
    int64_t failing_ms; /* since when; 0: the last check succeeded */
    bool sure;
    uint64_t epoch; /* of the host, when the failures began */
};

/* Failures from the time in which a host was away say nothing about the path after its return. */
static uint64_t epoch_of(const struct gossip_member *host)
{
    return (uint64_t)host->generation << 1 |
           (host->meta.serving && (host->state == GOSSIP_ALIVE || host->state == GOSSIP_SUSPECT));
}

/* The next tick reads the answer. */
static void on_changed(void *user)
{
    (void)user;
}

static void fail(struct path *p, const struct gossip_member *host, const struct rpc_reply *reply,
                 int64_t now_ms)
{
    const char *name = host->credential.name;
    struct path_fault *fault = &p->fault;
    char url[DIRECTORY_URL_SIZE];

    directory_rpc_url(host, url);
    if (reply->text[0] != '\0' && p->stream.stream != NULL) {
        (void)snprintf(fault->cause, sizeof fault->cause, "%.200s", reply->text);
        (void)snprintf(fault->fix, sizeof fault->fix, "see the log of node %s", name);
    } else {
        (void)snprintf(fault->cause, sizeof fault->cause, "%s does not answer", url);
        (void)snprintf(fault->fix, sizeof fault->fix, "open %s for all nodes", url);
    }
    p->failing_ms = p->failing_ms != 0 ? p->failing_ms : now_ms;
    if (!p->sure && now_ms - p->failing_ms >= SURE_MS) {
        p->sure = true;
        fly_log_warn("ports.host_unreachable", F_STR("node", name), F_STR("error", fault->cause));
    }
}

static void read_answer(struct path *p, const struct gossip_member *host, int64_t now_ms)
{
    struct rpc_reply reply = {.status = FLY_UNAVAILABLE};
    const bool ended =
        p->stream.stream == NULL || rpc_stream_next(p->stream.stream, 0, &reply) == RPC_NEXT_END;

    if (ended && reply.status == FLY_OK) {
        p->failing_ms = 0;
        p->sure = false;
    } else if (ended || now_ms - p->began_ms >= ANSWER_MS) {
        fail(p, host, &reply, now_ms);
    }
    if (ended || now_ms - p->began_ms >= ANSWER_MS) {
        links_stream_close(&p->stream);
        p->checking = false;
    }
    rpc_reply_fini(&reply);
}

static void begin(struct paths *all, struct path *p, const struct gossip_member *host,
                  int64_t now_ms)
{
    const struct rpc_call_options options = {.bulk = true};

    p->checking = true;
    p->began_ms = now_ms;
    p->stream = (struct links_stream){.changed = on_changed};
    if (!directory_serves(host)) { /* clients are not sent there either */
        return;
    }
    if (links_stream_open(all->links, &host->credential.id, &rpc_slice_dial, &options,
                          &p->stream)) {
        rpc_stream_finish(p->stream.stream);
    } else {
        links_want(all->links, &host->credential.id, now_ms);
    }
}

static void add(struct paths *all, uint32_t slice)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->list[i]->fault.slice == slice) {
            return;
        }
    }
    struct path *p = calloc(1, sizeof *p);
    all->list = (struct path **)reallocarray((void *)all->list, all->count + 1, sizeof(void *));
    FLY_CHECK(p != NULL && all->list != NULL);
    p->fault.slice = slice;
    all->list[all->count++] = p;
}

static void drop(struct paths *all, size_t index)
{
    links_stream_close(&all->list[index]->stream);
    free(all->list[index]);
    all->list[index] = all->list[--all->count];
}

void paths_tick(struct paths *all, int64_t now_ms)
{
    const struct directory *d = all->directory;

    if (now_ms < all->due_ms) {
        return;
    }
    all->due_ms = now_ms + EVERY_MS;
    for (uint32_t i = 0; all->links != NULL && i < d->member_count; i++) {
        if (!d->members[i].self && d->members[i].meta.runs) {
            add(all, d->members[i].credential.slice_tag);
        }
    }
    for (size_t i = all->count; i-- > 0;) {
        struct path *p = all->list[i];
        const struct gossip_member *host = directory_host(d, p->fault.slice);
        if (host == NULL || host->self) {
            drop(all, i);
            continue;
        }
        if (p->epoch != epoch_of(host)) {
            links_stream_close(&p->stream);
            *p = (struct path){.fault.slice = p->fault.slice, .epoch = epoch_of(host)};
        }
        if (p->checking) {
            read_answer(p, host, now_ms);
        }
        if (!p->checking && (p->failing_ms != 0 || now_ms - p->began_ms >= EVERY_MS)) {
            begin(all, p, host, now_ms);
        }
        all->due_ms =
            p->failing_ms != 0 && directory_serves(host) ? now_ms + AGAIN_MS : all->due_ms;
    }
}

void paths_clear(struct paths *all)
{
    while (all->count > 0) {
        drop(all, 0);
    }
    free((void *)all->list);
    all->list = NULL;
}

const struct path_fault *paths_fault(const struct paths *all, size_t index)
{
    const struct path *p = all->list[index];
    const struct gossip_member *host = directory_host(all->directory, p->fault.slice);

    return p->sure && host != NULL && epoch_of(host) == p->epoch ? &p->fault : NULL;
}

#include "client/command/domains/domain_wait.h"

#include <string.h>

#include "client/command/domains/domain_list.h"
#include "client/command/domains/domain_visit.h"
#include "client/lib/app_output/shape_domain.h"
#include "fly/v1/domains.rpc.h"
#include "proto/base/clock.h"

enum {
    POLL_MS = 250,
    WAIT_MS = 35 * 60 * 1000, /* longer than any order */
    EDGES_MS = 20000,
    SILENCE_MS = 30000, /* for an edge that restarts, or lacks the change */
    QUEUED_MS = 5000,
    LINE_SIZE = 1024,
    UNDECIDED = -1,
};

struct waiting {
    struct command *command;
    const Fly__V1__Domain *changed;
    const char *path;
    int64_t since_ms;
    int64_t heard_ms;
    int64_t issued_ms; /* 0: not yet */
    char said[LINE_SIZE];
};

static void say_once(struct waiting *w, const char *line)
{
    if (strcmp(w->said, line) != 0) {
        (void)snprintf(w->said, sizeof w->said, "%s", line);
        command_say(w->command, "%s", line);
    }
}

static void say_progress(struct waiting *w, const Fly__V1__Domain *d, int64_t now_ms)
{
    char line[LINE_SIZE];

    if (d->ordering_node[0] != '\0') {
        (void)snprintf(line, sizeof line, "%s: %s", d->ordering_node,
                       d->progress[0] != '\0' ? d->progress : "ordering a certificate");
        if (d->progress[0] != '\0' || w->said[0] == '\0') {
            say_once(w, line);
        }
    } else if (now_ms - w->since_ms > QUEUED_MS) {
        say_once(w, "waiting for a peer to begin the order");
    }
}

static void say_edges(const struct command *command, const Fly__V1__ListDomainsReply *reply)
{
    for (size_t i = 0; i < reply->n_edges; i++) {
        const Fly__V1__DomainEdge *edge = reply->edges[i];
        if (!edge->reachable) {
            command_say(command, "warning: edge %s does not answer", edge->node);
        } else if (edge->problem[0] != '\0') {
            command_say(command, "warning: on edge %s, %s", edge->node, edge->problem);
        }
    }
}

/* The authority's text may be longer than a failure's message. */
static int fail_order(const struct command *command, const Fly__V1__ListDomainsReply *reply,
                      const Fly__V1__Domain *d)
{
    struct failure failure = {.status = FLY_FAILED_PRECONDITION, .connected = true};
    char when[DOMAIN_WHEN_SIZE];

    say_edges(command, reply);
    if (snprintf(failure.message, sizeof failure.message, "the order failed: %s", d->error) >=
        (int)sizeof failure.message) {
        command_say(command, "%s", d->error);
        (void)snprintf(failure.message, sizeof failure.message, "the order failed: …%s",
                       d->error + strlen(d->error) - (sizeof failure.message - 32));
    }
    domain_when(d->next_order_ms, reply->now_ms, when);
    (void)snprintf(
        failure.hint, sizeof failure.hint,
        "%sthe domain stays, and the cluster tries again %s, or at once after `flyrpc "
        "domains renew`",
        d->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_HTTP
            ? "the domain must resolve to an edge whose port 80 the authority can reach; "
            : "",
        when);
    return command_fail(command, &failure);
}

static int finish(const struct waiting *w, const Fly__V1__ListDomainsReply *reply,
                  const Fly__V1__Domain *d)
{
    say_edges(w->command, reply);
    for (size_t i = 0; i < d->n_pending_edges; i++) {
        command_say(w->command, "warning: edge %s does not serve %s%s", d->pending_edges[i],
                    d->name, d->certificate != NULL ? " with this certificate" : "");
    }
    if (reply->n_edges == 0) {
        command_say(w->command, "warning: no edge runs a proxy");
    }
    if (w->path != NULL && d->n_pending_edges == 0 && reply->n_edges > 0) {
        domain_visit(w->command, d, w->path);
    }
    domain_put_details(w->command, reply);
    return d->n_pending_edges < reply->n_edges ? EXIT_DONE : EXIT_TRY_AGAIN;
}

/* An edge that reports a problem will not catch up by waiting. */
static bool awaits_edge(const Fly__V1__ListDomainsReply *reply, const Fly__V1__Domain *d)
{
    for (size_t i = 0; i < d->n_pending_edges; i++) {
        for (size_t k = 0; k < reply->n_edges; k++) {
            if (strcmp(reply->edges[k]->node, d->pending_edges[i]) == 0 &&
                reply->edges[k]->problem[0] == '\0') {
                return true;
            }
        }
    }
    return false;
}

static int judge(struct waiting *w, const Fly__V1__ListDomainsReply *reply, int64_t now_ms)
{
    const Fly__V1__Domain *d = shape_domain_chosen(reply);

    if (d == NULL || d->revision < w->changed->revision) {
        return UNDECIDED;
    }
    w->heard_ms = now_ms;
    if (strcmp(d->state, "conflict") == 0) {
        return command_fail_text(w->command, d->error);
    }
    if (d->ordering_node[0] == '\0' && d->error[0] != '\0') {
        return fail_order(w->command, reply, d);
    }
    if (d->order_wanted || d->attempts > 0) {
        say_progress(w, d, now_ms);
        return UNDECIDED;
    }
    w->issued_ms = w->issued_ms != 0 ? w->issued_ms : now_ms;
    return awaits_edge(reply, d) && now_ms - w->issued_ms < EDGES_MS ? UNDECIDED
                                                                     : finish(w, reply, d);
}

static int look(struct waiting *w)
{
    struct session *session = &w->command->session;
    Fly__V1__ListDomainsRequest request = FLY__V1__LIST_DOMAINS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = UNDECIDED;

    request.app = w->changed->app;
    request.owner = w->changed->owner;
    request.name = w->changed->name;
    /* Renews the limit on all calls together, which an order may outlast. */
    session_limit(session, session->limits.time_ms, session->limits.bytes);
    if (command_try(w->command, &rpc_domains_list, &request.base, &reply, &failure) == FLY_OK) {
        code = judge(w, (const Fly__V1__ListDomainsReply *)reply.message, fly_clock_boot_ms());
    } else if (!session_interrupted() && fly_clock_boot_ms() - w->heard_ms > SILENCE_MS) {
        code = command_fail(w->command, &failure);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

int domain_wait(struct command *command, const Fly__V1__Domain *changed, const char *path)
{
    const int64_t limit_ms = command->timeout_given_ms != 0 ? command->timeout_given_ms : WAIT_MS;
    struct waiting w = {
        .command = command, .changed = changed, .path = path, .since_ms = fly_clock_boot_ms()};
    struct failure failure = {.status = FLY_DEADLINE_EXCEEDED, .connected = true};

    w.heard_ms = w.since_ms;
    do {
        const int code = look(&w);
        if (code != UNDECIDED) {
            return code;
        }
    } while (fly_clock_boot_ms() - w.since_ms < limit_ms && session_pause(POLL_MS));
    (void)snprintf(failure.message, sizeof failure.message,
                   "stopped waiting for %.200s; the cluster continues", changed->name);
    (void)snprintf(failure.hint, sizeof failure.hint, "see `flyrpc domains show`");
    return command_fail_as(command, &failure,
                           session_interrupted() ? EXIT_INTERRUPTED : EXIT_TRY_AGAIN);
}

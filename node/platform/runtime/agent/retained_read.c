/*
 * retained_read - answers the node's questions about the logs of destroyed replicas.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/retained_logs.h"
#include "node/platform/runtime/keeper/log/ring.h"
#include "proto/base/check.h"

enum { PAGE_SIZE = 32768, WAIT_MS = 100 };

static void tell(struct agent *a, uint64_t ticket, const ProtobufCMessage *reply)
{
    uint8_t *packed = malloc(protobuf_c_message_get_packed_size(reply) + 1);

    FLY_CHECK(packed != NULL);
    const struct agent_told told = {.bytes = {packed, protobuf_c_message_pack(reply, packed)}};
    a->hooks.told(a->hooks.user, ticket, &told);
    free(packed);
}

static void refuse(struct agent *a, uint64_t ticket, enum fly_status status, const char *text)
{
    struct agent_told told = {.have = 0};

    (void)fly_error_set(&told.error, status, "%s", text);
    a->hooks.told(a->hooks.user, ticket, &told);
}

static bool is_of(const Fly__V1__RetainedLog *log, const Fly__V1__RetainedLogsRequest *which)
{
    return strcmp(log->app, which->app) == 0 && strcmp(log->owner, which->owner) == 0;
}

static bool is_destroyed(struct agent *a, uint64_t vm)
{
    FLY_CHECK(pthread_mutex_lock(&a->lock) == 0);
    const bool destroyed = a->settled && !agent_core_has(a->core, vm);
    FLY_CHECK(pthread_mutex_unlock(&a->lock) == 0);
    return destroyed;
}

/* Includes destroyed replicas that are still stopping, because no list of VMs has them. */
static void list(struct agent *a, const Fly__V1__RetainedLogsRequest *which, uint64_t ticket)
{
    const struct retained_logs *r = &a->logs;
    Fly__V1__RetainedLog *logs[2 * RETAINED_APP_LOGS];
    Fly__V1__RetainedLogsReply reply = FLY__V1__RETAINED_LOGS_REPLY__INIT;

    reply.logs = logs;
    for (struct fly_list *at = a->locals.next; at != &a->locals && reply.n_logs < RETAINED_APP_LOGS;
         at = at->next) {
        const uint64_t vm = FLY_CONTAINER(at, struct local, link)->id;
        Fly__V1__RetainedLog *log = is_destroyed(a, vm) ? retained_logs_pending(a, vm) : NULL;
        if (log != NULL && is_of(log, which)) {
            logs[reply.n_logs++] = log;
        } else {
            fly__v1__retained_log__free_unpacked(log, NULL);
        }
    }
    const size_t stopping = reply.n_logs;
    for (size_t i = 0; i < r->count && reply.n_logs < FLY_ARRAY_COUNT(logs); i++) {
        if (is_of(r->list[i].log, which)) {
            logs[reply.n_logs++] = r->list[i].log;
        }
    }
    tell(a, ticket, &reply.base);
    for (size_t i = 0; i < stopping; i++) {
        fly__v1__retained_log__free_unpacked(logs[i], NULL);
    }
}

/* `parent` is vms/ or logs/. `text` has PAGE_SIZE bytes. */
static void read_page(int parent, const Fly__V1__AgentLogRequest *q, uint8_t *text,
                      Fly__V1__AgentLogReply *reply)
{
    char id[VMID_TEXT_SIZE];
    struct ring ring;

    vmid_format(q->vm, id);
    const int dir = openat(parent, id, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    reply->next = q->since;
    if (dir >= 0 && ring_open_reader(&ring, dir)) {
        if (q->last_lines != 0) {
            reply->next = ring_last_lines(&ring, q->last_lines);
        } else {
            reply->text.data = text;
            reply->text.len = ring_read(&ring, &reply->next, (char *)text, PAGE_SIZE);
            reply->next += reply->text.len;
        }
        ring_close_reader(&ring);
    }
    if (dir >= 0) {
        (void)close(dir);
    }
}

/* False: `wait` is set and there is nothing new yet, so no answer was given. */
static bool answer_page(struct agent *a, const Fly__V1__AgentLogRequest *q, uint64_t ticket)
{
    struct retained_logs *r = &a->logs;
    Fly__V1__AgentLogReply reply = FLY__V1__AGENT_LOG_REPLY__INIT;
    uint8_t text[PAGE_SIZE];
    size_t at = 0;

    while (at < r->count && r->list[at].vm != q->vm) {
        at++;
    }
    if (at < r->count) {
        reply.log = r->list[at].log;
        read_page(r->dir.fd, q, text, &reply);
        tell(a, ticket, &reply.base);
        if (q->deletes) {
            retained_logs_remove(r, at);
        }
        return true;
    }
    reply.log = retained_logs_pending(a, q->vm);
    if (reply.log == NULL) {
        refuse(a, ticket, FLY_NOT_FOUND, "the VM was destroyed, and its log is gone");
        return true;
    }
    read_page(a->vms.fd, q, text, &reply);
    const bool waits = q->wait && q->last_lines == 0 && reply.text.len == 0;
    if (q->deletes) {
        refuse(a, ticket, FLY_UNAVAILABLE, "the replica is still stopping: try again");
    } else if (!waits) {
        tell(a, ticket, &reply.base);
    }
    fly__v1__retained_log__free_unpacked(reply.log, NULL);
    return q->deletes || !waits;
}

static void on_waited(struct loop_timer *timer)
{
    struct retained_wait *w = FLY_CONTAINER(timer, struct retained_wait, timer);

    (void)answer_page(w->agent, &w->request, w->ticket);
    fly_list_drop(&w->link);
    free(w);
}

static void wait_for_more(struct agent *a, const Fly__V1__AgentLogRequest *q, uint64_t ticket)
{
    struct retained_wait *w = malloc(sizeof *w);

    FLY_CHECK(w != NULL);
    *w = (struct retained_wait){.timer.due = on_waited, .agent = a, .ticket = ticket};
    fly__v1__agent_log_request__init(&w->request);
    w->request.vm = q->vm;
    w->request.since = q->since;
    fly_list_append(&a->logs.waiting, &w->link);
    loop_set(&a->loop, &w->timer, WAIT_MS);
}

void retained_logs_answer(struct agent *a, struct fly_bytes question, uint64_t ticket)
{
    Fly__V1__AgentLogRequest *q =
        fly__v1__agent_log_request__unpack(NULL, question.size, question.data);

    retained_logs_expire(&a->logs);
    if (q == NULL) {
        refuse(a, ticket, FLY_INVALID_ARGUMENT, "invalid request for a log");
    } else if (q->list != NULL) {
        list(a, q->list, ticket);
    } else if (!answer_page(a, q, ticket)) {
        wait_for_more(a, q, ticket);
    }
    fly__v1__agent_log_request__free_unpacked(q, NULL);
}

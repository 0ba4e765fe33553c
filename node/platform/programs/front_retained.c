/*
 * front_retained - the logs that this host's agent retains of destroyed replicas. The slice no
 * longer knows whose they are, so access is checked against what the agent stored with each log.
 * The agent also reads the log of a stopped replica that has lost its keeper.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/app_logs.rpc.h"
#include "node/platform/apps/records/app_access.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/platform_base/front_round.h"
#include "node/platform/programs/programs.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/app/app_life.h"

enum { QUESTION_MAX = 256 };

/* A collaborator may not delete logs, nor read those of an earlier app that had the same name. */
static bool may_use(const struct front *f, const struct gate_peer *user,
                    const Fly__V1__RetainedLog *log, bool deletes)
{
    const Fly__V1__App *app = apps_find(f, log->owner, log->app);

    return strcmp(user->subject, log->owner) == 0 || (user->scopes & TOKEN_SCOPE_ADMIN) != 0 ||
           (!deletes && app != NULL && apps_may_change(app, user) &&
            log->release_ms > app_logs_begin_ms(app));
}

static bool may_be_here(const struct front *f, const struct gate_peer *user)
{
    return user->region[0] == '\0' || strcmp(user->region, f->config.region) == 0;
}

static struct agent_upload pack(const Fly__V1__AgentLogRequest *q, uint8_t out[static QUESTION_MAX])
{
    FLY_CHECK(fly__v1__agent_log_request__get_packed_size(q) <= QUESTION_MAX);
    return (struct agent_upload){.bytes = {out, fly__v1__agent_log_request__pack(q, out)}};
}

/* --- one page --- */

struct page_read {
    struct front *front;
    struct gate_peer user;
    struct log_question question;
    bool permitted; /* a deletion is sent only after a first answer has shown whose log it is */
    struct fly_error keeper; /* why the keeper of a stopped replica gave no page */
    log_page_done *done;
    uint64_t context;
};

static void finish(struct page_read *read, const struct fly_error *error,
                   const Fly__V1__AgentLogReply *page)
{
    if (error->status == FLY_OK) {
        read->done(read->front, read->context, error,
                   (struct fly_bytes){page->text.data, page->text.len}, page->next);
    } else {
        read->done(read->front, read->context,
                   read->keeper.status != FLY_OK ? &read->keeper : error,
                   (struct fly_bytes){.size = 0}, 0);
    }
    free(read);
}

static void check_page(const struct page_read *read, const Fly__V1__AgentLogReply *page,
                       struct fly_error *error)
{
    const struct log_question *q = &read->question;
    const Fly__V1__RetainedLog *log = page != NULL ? page->log : NULL;

    if (log == NULL) {
        (void)fly_error_set(error, FLY_INTERNAL, "the host's agent sent an invalid reply");
    } else if (!may_use(read->front, &read->user, log, q->deletes)) {
        (void)fly_error_set(error, FLY_PERMISSION_DENIED,
                            "this VM belonged to %s, but the token belongs to %s", log->owner,
                            read->user.subject);
    } else if (!may_be_here(read->front, &read->user)) {
        (void)fly_error_set(error, FLY_PERMISSION_DENIED, "this token is valid only for region %s",
                            read->user.region);
    } else if (q->wait && q->last_lines == 0 && page->text.len == 0 && log->ended_ms != 0) {
        (void)fly_error_set(error, FLY_OUT_OF_RANGE, "the log has ended");
    }
}

static bool ask_agent(struct page_read *read);

static void on_page(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct page_read *read = user;
    struct fly_error error = told->error;
    Fly__V1__AgentLogReply *page = NULL;

    (void)ticket;
    if (error.status == FLY_OK) {
        page = fly__v1__agent_log_reply__unpack(NULL, told->bytes.size, told->bytes.data);
        check_page(read, page, &error);
    }
    if (error.status == FLY_OK && read->question.deletes && !read->permitted) {
        read->permitted = true;
        if (!ask_agent(read)) {
            (void)fly_error_set(&error, FLY_UNAVAILABLE, "the host's agent is busy: try again");
            finish(read, &error, NULL);
        }
    } else {
        finish(read, &error, page);
    }
    fly__v1__agent_log_reply__free_unpacked(page, NULL);
}

static bool ask_agent(struct page_read *read)
{
    Fly__V1__AgentLogRequest q = FLY__V1__AGENT_LOG_REQUEST__INIT;
    uint8_t packed[QUESTION_MAX];

    q.vm = read->question.vm;
    q.since = read->question.deletes ? UINT64_MAX : read->question.since;
    q.last_lines = read->question.last_lines < LOG_PAGE_LINES_MAX ? read->question.last_lines
                                                                  : LOG_PAGE_LINES_MAX;
    q.wait = read->question.wait;
    q.deletes = read->permitted;
    const struct agent_upload about = pack(&q, packed);
    return fetch_ask(read->front->config.platform->fetch, AGENT_LOGS, &about, on_page, read, 0);
}

static struct page_read *begin(struct front *f, const struct gate_peer *user,
                               const struct log_question *question, log_page_done *done,
                               uint64_t context)
{
    struct page_read *read = malloc(sizeof *read);

    FLY_CHECK(read != NULL);
    *read = (struct page_read){
        .front = f, .user = *user, .question = *question, .done = done, .context = context};
    return read;
}

void front_retained_read(struct front *f, const struct gate_peer *user,
                         const struct log_question *question, log_page_done *done, uint64_t context)
{
    struct page_read *read = begin(f, user, question, done, context);
    struct fly_error error;

    if (f->config.platform->fetch == NULL) {
        (void)fly_error_set(&error, FLY_NOT_FOUND, "the VM was destroyed, and its log is gone");
        finish(read, &error, NULL);
    } else if (!ask_agent(read)) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "the host's agent is busy: try again");
        finish(read, &error, NULL);
    }
}

static void on_keeper_page(void *user, uint64_t context, const struct fly_error *error,
                           struct fly_bytes text, uint64_t next)
{
    struct page_read *read = user;

    read->keeper = *error;
    if (error->status != FLY_UNAVAILABLE || read->front->config.platform->fetch == NULL ||
        !ask_agent(read)) {
        read->done(read->front, context, error, text, next);
        free(read);
    }
}

void front_stopped_read(struct front *f, const struct gate_peer *user,
                        const struct log_question *question, log_page_done *done, uint64_t context)
{
    log_pages_ask(f->config.platform->logs, question, on_keeper_page,
                  begin(f, user, question, done, context), context);
}

/* --- lists --- */

static const ProtobufCMessage *make_request(uint32_t slice, const void *what)
{
    static Fly__V1__HostLogsRequest q;

    fly__v1__host_logs_request__init(&q);
    q.slice = slice;
    q.request = (Fly__V1__RetainedLogsRequest *)(uintptr_t)what;
    return &q.base;
}

static void complete(const struct front *f, char *machine, ProtobufCMessage *message)
{
    Fly__V1__RetainedLogsReply *reply = (Fly__V1__RetainedLogsReply *)message;

    (void)f;
    for (size_t i = 0; i < reply->n_logs; i++) {
        reply->logs[i]->machine = machine;
    }
}

static const struct round_kind kind = {.reply = &fly__v1__retained_logs_reply__descriptor,
                                       .method = &rpc_app_logs_host_retained,
                                       .question = AGENT_LOGS,
                                       .request = make_request,
                                       .complete = complete};

static void list(struct front *f, const struct front_request *in)
{
    const bool from_edge = rpc_call_method(in->call) == &rpc_app_logs_host_retained;
    const Fly__V1__RetainedLogsRequest *given =
        from_edge ? ((const Fly__V1__HostLogsRequest *)in->message)->request : in->message;
    Fly__V1__RetainedLogsRequest which = FLY__V1__RETAINED_LOGS_REQUEST__INIT;
    Fly__V1__RetainedLogsRequest nothing = FLY__V1__RETAINED_LOGS_REQUEST__INIT;
    Fly__V1__AgentLogRequest q = FLY__V1__AGENT_LOG_REQUEST__INIT;
    uint8_t packed[QUESTION_MAX];

    if (given == NULL || !fly_name_ok(given->app) ||
        (given->owner[0] != '\0' && !fly_name_ok(given->owner))) {
        rpc_call_turn_away(in->call, FLY_INVALID_ARGUMENT, "invalid app name or owner",
                           (struct fly_bytes){.size = 0});
        return;
    }
    which.app = given->app;
    which.owner = given->owner[0] != '\0' ? given->owner : (char *)(uintptr_t)in->user->subject;
    if (!app_access_allows(f, in->user, which.owner, which.app)) {
        (void)front_may_run(in->call, in->user, which.owner);
        return;
    }
    q.list = may_be_here(f, in->user) ? &which : &nothing;
    const struct agent_upload about = pack(&q, packed);
    if (from_edge) {
        front_round_here(f, in->call, &kind, &about);
    } else {
        (void)front_round(f, in->call, &kind, &which, &about, front_round_answer, NULL);
    }
}

const struct front_method retained_log_methods[] = {
    {&rpc_app_logs_retained, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .handle = list},
    {&rpc_app_logs_host_retained, .roles = NODE_ROLE_EDGE, .route = ROUTE_LOCAL_SLICE,
     .user_scope = TOKEN_SCOPE_RUN, .handle = list},
    {.method = NULL},
};

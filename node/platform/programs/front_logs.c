/*
 * front_logs - Logs at the edge: page after page from the node that runs the VM, here or elsewhere.
 *
 * A page that the reader cannot take yet is not kept: it is asked for again.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/programs/feature_state.h"
#include "node/platform/programs/programs.h"
#include "node/server/forward.h"
#include "proto/auth/reserve.h"
#include "proto/base/check.h"

enum { AWAY_MS = LOG_PAGE_WAIT_MS + 2000 };

struct log_reader {
    struct fly_list link;
    uint64_t id;
    uint64_t holder; /* see reserve_holder */
    struct rpc_call *call;
    struct log_question next;
    bool follow;
    bool blocked; /* the reader is behind: no page is asked for */
};

static struct log_reader *find(struct front *f, uint64_t id)
{
    for (struct fly_list *at = programs_state(f)->readers.next; at != &programs_state(f)->readers;
         at = at->next) {
        struct log_reader *r = FLY_CONTAINER(at, struct log_reader, link);
        if (r->id == id) {
            return r;
        }
    }
    return NULL;
}

/* FLY_OK: all was told. */
static void finish(struct front *f, struct log_reader *r, const struct fly_error *error)
{
    if (error->status == FLY_OK) {
        rpc_call_reply(r->call, NULL);
    } else {
        front_refuse(r->call, error->status, FLY__V1__REASON__REASON_NONE,
                     error->status == FLY_UNAVAILABLE, NULL, "%s", error->text);
    }
    fly_list_drop(&r->link);
    programs_state(f)->reader_count--;
    free(r);
}

static void ask(struct front *f, struct log_reader *r);

static void on_page(void *user, uint64_t context, const struct fly_error *error,
                    struct fly_bytes text, uint64_t next)
{
    struct front *f = user;
    struct log_reader *r = find(f, context);
    Fly__V1__LogsReply reply = FLY__V1__LOGS_REPLY__INIT;
    const struct fly_error over = {.status = FLY_OK};

    if (r == NULL) {
        return; /* the caller has gone */
    }
    if (error->status != FLY_OK) {
        finish(f, r, error->status == FLY_OUT_OF_RANGE ? &over : error); /* a complete log */
        return;
    }
    bool found = r->next.last_lines != 0; /* only where to begin */
    reply.text = (ProtobufCBinaryData){.len = text.size, .data = (uint8_t *)text.data};
    reply.next = next;
    if (text.size > 0 && rpc_call_send(r->call, &reply.base) == FLY_RESOURCE_EXHAUSTED) {
        r->blocked = true;
        return;
    }
    r->next.since = next;
    r->next.last_lines = 0;
    if (text.size == 0 && !found && !r->follow) {
        finish(f, r, error);
    } else {
        ask(f, r);
    }
}

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    const Fly__V1__LogsReply *page = (const Fly__V1__LogsReply *)reply->message;
    struct fly_error error = {.status = FLY_OK};

    if (reply->status != FLY_OK) {
        (void)fly_error_set(&error, reply->status, "%s", reply->text);
        on_page(user, context, &error, (struct fly_bytes){.size = 0}, 0);
    } else {
        on_page(user, context, &error, (struct fly_bytes){page->text.data, page->text.len},
                page->next);
    }
    rpc_reply_fini(reply);
}

/* False: its node cannot be asked now. */
static bool ask_away(struct front *f, const struct log_reader *r)
{
    Fly__V1__SliceLogsRequest q = FLY__V1__SLICE_LOGS_REQUEST__INIT;
    const struct remote_call remote = {
        .to = directory_host(f->config.directory, vmid_tag(r->next.vm)),
        .method = &rpc_slice_logs,
        .request = &q.base,
        .parent = r->call,
        .timeout_ms = AWAY_MS,
        .vm = r->next.vm,
        .as_user = true};

    q.since = r->next.since;
    q.last_lines = r->next.last_lines;
    q.wait = r->next.wait;
    return front_send(f, &remote, on_reply, f, r->id);
}

bool front_runs_program(const struct front *f, uint64_t vm, struct fly_error *error)
{
    if (!front_vm_is_gone(f, vm)) {
        const struct slice_state *s = owner_state(host_owner(f->host));
        const uint32_t slot = slice_vm_find(s, vm);
        if (workload_given(&slice_record_at(s, slot)->workload) &&
            f->config.platform->logs != NULL) {
            return true;
        }
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "nothing runs in this VM");
        return false;
    }
    (void)fly_error_set(error, FLY_NOT_FOUND, "the VM was destroyed");
    return false;
}

/* The VM exists, and runs a program. */
static void ask_here(struct front *f, const struct gate_peer *user, const struct log_question *q,
                     log_page_done *done, uint64_t context)
{
    const struct slice_state *s = owner_state(host_owner(f->host));
    const enum vm_state state = slice_record_at(s, slice_vm_find(s, q->vm))->state;

    if ((state == VM_STOPPED || state == VM_FAILED) && !q->stats && !q->deletes) {
        front_stopped_read(f, user, q, done, context);
    } else {
        log_pages_ask(f->config.platform->logs, q, done, f, context);
    }
}

static void ask(struct front *f, struct log_reader *r)
{
    struct fly_error error;
    bool here = front_is_here(f, r->next.vm);

    r->next.wait = r->follow;
    if (here && front_vm_is_gone(f, r->next.vm)) {
        front_retained_read(f, front_user(r->call), &r->next, on_page, r->id);
    } else if (here && front_runs_program(f, r->next.vm, &error)) {
        ask_here(f, front_user(r->call), &r->next, on_page, r->id);
    } else if (here) {
        finish(f, r, &error);
    } else if (!ask_away(f, r)) {
        (void)fly_error_set(&error, FLY_UNAVAILABLE, "the node that runs this VM is unreachable");
        finish(f, r, &error);
    }
}

static bool has_room(struct programs_state *s, uint64_t holder, uint32_t scopes)
{
    uint32_t own = 0;

    for (struct fly_list *at = s->readers.next; at != &s->readers; at = at->next) {
        own += FLY_CONTAINER(at, struct log_reader, link)->holder == holder;
    }
    return s->reader_count < FRONT_READERS_MAX ||
           reserve_admits(FRONT_READERS_MAX, s->reader_count, own, scopes);
}

static void front_logs_begin(struct front *f, const struct front_request *in)
{
    const Fly__V1__LogsRequest *q = in->message;
    const uint64_t holder = reserve_holder(in->user->subject, in->user->scopes, in->token);

    if (!has_room(programs_state(f), holder, in->user->scopes)) {
        front_refuse_overloaded(in->call, "log readers");
        return;
    }
    struct log_reader *r = calloc(1, sizeof *r);
    FLY_CHECK(r != NULL);
    r->id = ++programs_state(f)->reader_next_id;
    r->holder = holder;
    r->call = in->call;
    r->follow = q->follow;
    r->next = (struct log_question){
        .vm = in->vm, .since = q->since, .last_lines = q->since == 0 ? q->last_lines : 0};
    fly_list_append(&programs_state(f)->readers, &r->link);
    programs_state(f)->reader_count++;
    ask(f, r);
}

static struct log_reader *reader_of(struct front *f, const struct rpc_call *call)
{
    for (struct fly_list *at = programs_state(f)->readers.next; at != &programs_state(f)->readers;
         at = at->next) {
        struct log_reader *r = FLY_CONTAINER(at, struct log_reader, link);
        if (r->call == call) {
            return r;
        }
    }
    return NULL;
}

static void front_logs_writable(struct front *f, const struct front_request *in)
{
    struct log_reader *r = reader_of(f, in->call);

    if (r != NULL && r->blocked) {
        r->blocked = false;
        ask(f, r);
    }
}

static void end(struct front *f, struct log_reader *r, enum fly_status status, const char *text)
{
    struct fly_error error;

    (void)fly_error_set(&error, status, "%s", text);
    finish(f, r, &error);
}

static void front_logs_cancel(struct front *f, const struct front_request *in)
{
    struct log_reader *r = reader_of(f, in->call);

    if (r != NULL) {
        end(f, r, FLY_CANCELLED, "cancelled");
    }
}

void front_logs_stop(struct front *f)
{
    for (struct fly_list *at = programs_state(f)->readers.next;
         at != &programs_state(f)->readers;) {
        struct log_reader *r = FLY_CONTAINER(at, struct log_reader, link);
        at = at->next;
        end(f, r, FLY_UNAVAILABLE, "the node is stopping");
    }
}

/* --- pages for other nodes --- */

static void on_served(void *user, uint64_t context, const struct fly_error *error,
                      struct fly_bytes text, uint64_t next)
{
    struct front *f = user;
    struct rpc_call *call = front_slot_give(&f->served, context);
    Fly__V1__LogsReply reply = FLY__V1__LOGS_REPLY__INIT;

    if (call == NULL) {
        return;
    }
    if (error->status != FLY_OK) {
        rpc_call_fail(call, error->status, error->text, (struct fly_bytes){.size = 0});
        return;
    }
    reply.text = (ProtobufCBinaryData){.len = text.size, .data = (uint8_t *)text.data};
    reply.next = next;
    rpc_call_reply(call, &reply.base);
}

void front_ask_keeper(struct front *f, const struct front_request *in,
                      const struct log_question *question, log_page_done *done)
{
    const bool retained = !question->stats && front_vm_is_gone(f, question->vm);
    struct rpc_call *call = in->call;
    struct fly_error error;

    if (!retained && !front_runs_program(f, question->vm, &error)) {
        rpc_call_fail(call, error.status, error.text, (struct fly_bytes){.size = 0});
        return;
    }
    uint64_t ticket = front_slot_take(&f->served, call);
    if (ticket == 0) {
        front_refuse_overloaded(call, "calls");
    } else if (retained) {
        front_retained_read(f, in->user, question, done, ticket);
    } else {
        ask_here(f, in->user, question, done, ticket);
    }
}

static void front_logs_serve(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceLogsRequest *q = in->message;
    const struct log_question question = {
        .vm = q->vm, .since = q->since, .last_lines = q->last_lines, .wait = q->wait};

    front_ask_keeper(f, in, &question, on_served);
}

const struct front_method log_methods[] = {
    {&rpc_edge_logs, .scope = TOKEN_SCOPE_RUN, .collaborators = true, .route = ROUTE_VM,
     .cancel = front_logs_cancel, .writable = front_logs_writable, .destroyed_too = true,
     .handle = front_logs_begin},
    {&rpc_slice_logs, .roles = NODE_ROLE_EDGE, .collaborators = true, .route = ROUTE_LOCAL_VM,
     .user_scope = TOKEN_SCOPE_RUN, .destroyed_too = true, .handle = front_logs_serve},
    {.method = NULL},
};

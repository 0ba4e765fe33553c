#include "node/server/open_calls.h"

#include <stdlib.h>
#include <string.h>

#include "node/server/forward.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { REVIEW_MS = 250 };

struct open_call {
    struct fly_list link;
    struct rpc_call *call; /* held */
    struct gate_peer user;
    char *owner; /* with `name` and `labels`, a struct shared_vm; NULL: none */
    char *name;
    char *labels;
};

struct open_calls {
    struct fly_list list;
    int64_t due_ms;
    bool closed;
};

struct open_calls *open_calls_create(void)
{
    struct open_calls *calls = calloc(1, sizeof *calls);

    FLY_CHECK(calls != NULL);
    fly_list_init(&calls->list);
    return calls;
}

static void release(struct open_call *c)
{
    fly_list_drop(&c->link);
    rpc_call_drop(c->call);
    free(c->owner);
    free(c->name);
    free(c->labels);
    free(c);
}

void open_calls_close(struct open_calls *calls)
{
    struct fly_list *next = NULL;

    calls->closed = true;
    for (struct fly_list *at = calls->list.next; at != &calls->list; at = next) {
        next = at->next;
        release(FLY_CONTAINER(at, struct open_call, link));
    }
}

void open_calls_destroy(struct open_calls *calls)
{
    open_calls_close(calls);
    free(calls);
}

static bool is_over(const struct rpc_call *call)
{
    return rpc_call_finished(call) || rpc_call_cancelled(call);
}

/* Most calls end within a millisecond. Looking at two for each new one keeps the list short. */
static void release_some(struct open_calls *calls)
{
    for (int i = 0; i < 2 && !fly_list_empty(&calls->list); i++) {
        struct open_call *c = FLY_CONTAINER(calls->list.next, struct open_call, link);
        if (is_over(c->call)) {
            release(c);
        } else {
            fly_list_drop(&c->link);
            fly_list_append(&calls->list, &c->link);
        }
    }
}

static bool may_abort(const struct rpc_call *call)
{
    if ((rpc_call_method(call)->flags & (RPC_STREAM | RPC_CLIENT_STREAM | RPC_READ_ONLY)) != 0) {
        return true;
    }
    const uint64_t *wait_ms =
        message_field(rpc_call_request(call), "wait_ms", PROTOBUF_C_TYPE_UINT64);
    return wait_ms != NULL && *wait_ms > 0;
}

void open_calls_add(const struct front *f, struct rpc_call *call, const struct gate_peer *user,
                    const struct shared_vm *vm)
{
    struct open_calls *calls = f->open_calls;

    if (calls->closed || is_over(call) || !may_abort(call)) {
        return;
    }
    if (fly_list_empty(&calls->list)) {
        calls->due_ms = fly_clock_boot_ms() + REVIEW_MS;
    }
    release_some(calls);
    struct open_call *c = calloc(1, sizeof *c);
    FLY_CHECK(c != NULL);
    rpc_call_hold(call);
    c->call = call;
    c->user = *user;
    if (vm != NULL) {
        c->owner = strdup(vm->owner);
        c->name = strdup(vm->name);
        c->labels = strdup(vm->labels);
        FLY_CHECK(c->owner != NULL && c->name != NULL && c->labels != NULL);
    }
    fly_list_append(&calls->list, &c->link);
}

static enum fly_status check_access(struct front *f, const struct open_call *c, int64_t wall_ms,
                                    struct gate_refusal *why)
{
    if (wall_ms >= c->user.expires_ms) {
        return fly_error_set(&why->error, FLY_UNAUTHENTICATED, "the token has expired");
    }
    if (gate_revoked(&f->gate, &c->user, why) != FLY_OK) {
        return FLY_UNAUTHENTICATED;
    }
    if (c->owner != NULL &&
        !PLATFORM_ASK(f->config.hooks, shares_vm, f, &c->user, c->owner, c->name, c->labels)) {
        return fly_error_set(&why->error, FLY_PERMISSION_DENIED,
                             "%s no longer shares this app with %s", c->owner, c->user.subject);
    }
    return FLY_OK;
}

void open_calls_turn(struct front *f, struct owner_now now)
{
    struct open_calls *calls = f->open_calls;
    struct fly_list *next = NULL;
    struct gate_refusal why;

    if (now.boot_ms < open_calls_deadline(calls)) {
        return;
    }
    calls->due_ms = now.boot_ms + REVIEW_MS;
    for (struct fly_list *at = calls->list.next; at != &calls->list; at = next) {
        struct open_call *c = FLY_CONTAINER(at, struct open_call, link);
        next = at->next;
        if (!is_over(c->call) && check_access(f, c, front_wall_ms(f, now), &why) != FLY_OK) {
            rpc_call_abort(c->call, why.error.status, why.error.text);
        }
        if (is_over(c->call)) {
            release(c);
        }
    }
}

int64_t open_calls_deadline(const struct open_calls *calls)
{
    return fly_list_empty(&calls->list) ? INT64_MAX : calls->due_ms;
}

/*
 * set - Credentials.Set on an edge. A worker checks the credential against its server, from where
 * deploys will use it, and then stores it on a key holder.
 */
#include <jansson.h>
#include <string.h>

#include "node/auth/credentials/parts.h"
#include "proto/base/id.h"

enum { SETS_PER_USER_MAX = 2, REPLY_MARGIN_MS = 2000 };

/* NULL: the edge or the user runs too many. */
static struct credential_set *find_free(struct credentials *c, const char *subject)
{
    struct credential_set *found = NULL;
    size_t own = 0;

    for (size_t i = 0; i < CREDENTIAL_SETS_MAX; i++) {
        found = c->sets[i].cookie == 0 ? &c->sets[i] : found;
        own += c->sets[i].cookie != 0 && strcmp(c->sets[i].subject, subject) == 0;
    }
    return own < SETS_PER_USER_MAX ? found : NULL;
}

/* Returns the call, or NULL if it was answered. */
static struct rpc_call *release(struct credentials *c, struct credential_set *set)
{
    struct rpc_call *call = front_slot_give(&c->f->served, set->cookie);

    set->cookie = 0;
    c->set_count--;
    return call;
}

void credentials_serve_set(struct front *f, const struct front_request *in)
{
    Fly__V1__SetCredentialRequest *request = (void *)(uintptr_t)in->message;
    struct credentials *c = credentials_of(f);
    struct credential_target target;
    struct fly_error error;

    if (!front_may_be_in(in->call, in->user, "")) {
        return;
    }
    if (credential_request_check(request, &target, &error) != FLY_OK) {
        front_turn_away(in->call, error.status, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                        "%s", error.text);
        return;
    }
    struct credential_set *set = find_free(c, in->user->subject);
    const uint64_t cookie = set != NULL ? front_slot_take(&f->served, in->call) : 0;
    if (cookie == 0) {
        front_refuse_overloaded(in->call, "checks of credentials");
        return;
    }
    *set = (struct credential_set){
        .cookie = cookie, .until_ms = in->now.boot_ms + CREDENTIAL_SET_MS - REPLY_MARGIN_MS};
    (void)fly_copy_string(set->subject, sizeof set->subject, in->user->subject);
    c->set_count++;
    c->due_ms = 0;
    if (worker_start(&set->worker, f, &WORKER_ORDER(CREDENTIAL, credential, request), in->token, -1,
                     &error) != FLY_OK) {
        front_turn_away(release(c, set), error.status, FLY__V1__REASON__REASON_NONE, false, NULL,
                        "%s", error.text);
    }
}

/* The caller frees the result. NULL: the worker has reported none. */
static Fly__V1__CredentialChange *unpack_change(const char *hex)
{
    const size_t size = hex != NULL ? strlen(hex) / 2 : 0;
    struct pool pool = {0};
    uint8_t *bytes = pool_take(&pool, size + 1, 1);
    Fly__V1__CredentialChange *change = size > 0 && fly_hex_decode(hex, strlen(hex), bytes, size)
                                            ? fly__v1__credential_change__unpack(NULL, size, bytes)
                                            : NULL;

    pool_free(&pool);
    return change;
}

static void reply_outcome(struct rpc_call *call, struct deploy_output *output)
{
    char why[DEPLOY_LINE_SIZE];

    deploy_output_finish(output, why);
    json_t *result = json_loads(output->result != NULL ? output->result : "", 0, NULL);
    const json_t *error = json_object_get(result, "error");
    const json_int_t status = json_integer_value(json_object_get(error, "status"));
    Fly__V1__CredentialChange *change =
        unpack_change(json_string_value(json_object_get(result, "change")));
    if (change != NULL) {
        rpc_call_reply(call, &change->base);
    } else {
        front_refuse(call, status != 0 ? fly_status_from_wire((uint32_t)status) : FLY_ABORTED,
                     (Fly__V1__Reason)json_integer_value(json_object_get(error, "reason")), false,
                     json_string_value(json_object_get(error, "hint")), "%s", why);
    }
    message_free(change);
    json_decref(result);
}

static void poll_set(struct credentials *c, struct credential_set *set, int64_t now_ms)
{
    const bool ended = deploy_worker_poll(&set->worker, &set->output);

    if (!ended && (now_ms >= set->until_ms || c->f->stopping)) {
        struct rpc_call *call = front_slot_give(&c->f->served, set->cookie);
        deploy_worker_terminate(&set->worker); /* the entry stays until the process has ended */
        if (call != NULL) {
            front_refuse(call, FLY_ABORTED, FLY__V1__REASON__REASON_NONE, false,
                         "`flyrpc credentials list` shows whether it was stored",
                         "the edge stopped waiting for the credential");
        }
    } else if (ended) {
        struct rpc_call *call = release(c, set);
        if (call != NULL) {
            reply_outcome(call, &set->output);
        }
        deploy_output_fini(&set->output);
    }
}

void credentials_poll_sets(struct credentials *c, int64_t now_ms)
{
    for (size_t i = 0; i < CREDENTIAL_SETS_MAX && c->set_count > 0; i++) {
        if (c->sets[i].cookie != 0) {
            poll_set(c, &c->sets[i], now_ms);
        }
    }
}

void credentials_abandon_sets(struct credentials *c)
{
    for (size_t i = 0; i < CREDENTIAL_SETS_MAX; i++) {
        if (c->sets[i].cookie != 0) {
            deploy_worker_abandon(&c->sets[i].worker);
            deploy_output_fini(&c->sets[i].output);
        }
    }
}
